"""A throw-away lockstepd on loopback, for tests that are given no cluster."""
import atexit
import http.client
import os
import re
import shutil
import subprocess
import tempfile
import time
from contextlib import closing
from pathlib import Path
from typing import Optional

from django.core.exceptions import ImproperlyConfigured

START_TIMEOUT = 60  # seconds
# A TestCase keeps one transaction open for its whole class, and on a terminal also at a breakpoint.
# Elsewhere the idle timeout stays, so that a test that waits for its own transaction ends.
FLAGS = ["-http-addr", "127.0.0.1:0", "-raft-addr", "127.0.0.1:0", "-transaction-timeout", "0",
         "-transaction-idle-timeout", "0" if os.isatty(0) else "1m"]
# Ends the node and removes its data when standard input has a line or is closed. That happens even
# if the tests are killed.
SUPERVISOR = """
data=$1; shift
exec 3<&0
"$@" "$data/node" & node=$!
{ read -r _ <&3; kill -9 $node; } & reader=$!
wait $node
kill $reader 2>/dev/null
rm -rf "$data"
"""


class PrivateNode:
    """A cluster of one node with an empty database. It is ready when the constructor returns."""

    def __init__(self) -> None:
        program = shutil.which("lockstepd")
        if program is None:
            raise ImproperlyConfigured(
                "Tests never use the configured Lockstep cluster, and no other is available. Put "
                "lockstepd on the PATH, run the tests under `lockstep-sim test`, or name an empty "
                'cluster in DATABASES[...]["TEST"]["HOST"].')
        self._owner = os.getpid()
        folder = Path(tempfile.mkdtemp(prefix="lockstep-test."))
        with (folder / "log").open("ab") as output, (folder / "log").open(errors="replace") as log:
            # Its own session keeps Ctrl-C from ending the node before the runner has cleaned up.
            self._process = subprocess.Popen(
                ["/bin/sh", "-c", SUPERVISOR, "sh", folder, program, *FLAGS],
                stdin=subprocess.PIPE, stdout=output, stderr=output, start_new_session=True)
            atexit.register(self.stop)
            deadline = time.monotonic() + START_TIMEOUT
            while not self._is_ready(log.read()):
                log.seek(0)
                if self._process.poll() is not None or time.monotonic() > deadline:
                    text = log.read()
                    self.stop()
                    raise ImproperlyConfigured(
                        f"{program} did not start for the tests. Its log is:\n{text}")
                time.sleep(0.02)

    def stop(self) -> None:
        """Ends the node and removes its data. A forked worker leaves that to its parent."""
        if os.getpid() == self._owner and self._process.returncode is None:
            self._process.communicate(b"\n")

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

    def _is_ready(self, log: str) -> bool:
        match = re.search(r"HTTP on (127\.0\.0\.1:\d+),", log)
        if match is None:
            return False
        self.address = match[1]
        try:
            self._request("/readyz")
        except OSError:
            return False
        return True

    def _request(self, path: str, body: Optional[bytes] = None) -> bytes:
        with closing(http.client.HTTPConnection(self.address, timeout=600)) as connection:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            content = response.read()
        if response.status != 200:
            raise OSError(f"The test node responded to {path} with {response.status}: "
                          f"{content.decode(errors='replace')}")
        return content
