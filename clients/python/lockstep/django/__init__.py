"""The Django back end: set ENGINE to "lockstep.django" and HOST to the addresses of the nodes."""
from .changes import follow_changes
from .retry import retry_atomic

__all__ = ["follow_changes", "retry_atomic"]
