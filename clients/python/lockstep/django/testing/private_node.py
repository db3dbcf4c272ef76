"""A throw-away lockstepd on loopback, for tests that are given no cluster."""
import os
import tempfile
from pathlib import Path

from django.core.exceptions import ImproperlyConfigured

from ..._node import Node, StartError, find_server

# A TestCase keeps one transaction open for its whole class, and on a terminal also at a breakpoint.
# Elsewhere the idle timeout stays, so that a test that waits for its own transaction ends.
FLAGS = ["-transaction-timeout", "0", "-transaction-idle-timeout", "0" if os.isatty(0) else "1m"]


class PrivateNode(Node):
    """A node whose database can be saved, loaded and copied."""

    def __init__(self) -> None:
        program = find_server()
        if program is None:
            raise ImproperlyConfigured(
                "Tests never use the configured Lockstep cluster, and no other is available. Put "
                "lockstepd on the PATH, run the tests under `lockstep-sim test`, or name an empty "
                'cluster in DATABASES[...]["TEST"]["HOST"].')
        try:
            super().__init__(program, FLAGS)
        except StartError as error:
            raise ImproperlyConfigured(str(error)) from None

    def save(self, file: Path) -> None:
        """Replaces `file` with a copy of the database."""
        content = self._request("/db/backup")
        with tempfile.NamedTemporaryFile(dir=file.parent, delete=False) as partial:
            partial.write(content)
        os.replace(partial.name, file)

    def load(self, file: Path) -> None:
        self._request("/boot", file.read_bytes())

    def copy_from(self, other: "PrivateNode") -> None:
        self._request("/boot", other._request("/db/backup"))
