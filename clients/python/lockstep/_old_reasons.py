"""Tells from its message why a stream or transaction ended, if X-Lockstep-Reason is missing.

Release 0.4.0 never sends that header. The reason decides only whether the client tries again.
Whether a write has happened follows from the error's code alone.
"""

# The first row that matches decides. tests/e2e/clients/outcome_texts_test compares the clients.
_REASONS = (
    ("by an operator", "operator"),
    ("was idle for", "idle"),
    ("disk is full", "limit"),
    ("execute timeout", "limit"),
    ("out of memory", "limit"),
)


def reason_in_message(message: str) -> str:
    """Returns a value of X-Lockstep-Reason, or "" for a message that is not listed."""
    return next((reason for part, reason in _REASONS if part in message), "")
