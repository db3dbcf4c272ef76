"""A throwaway lockstepd on loopback, for tests."""
from __future__ import annotations

import atexit
import http.client
import os
import re
import shutil
import subprocess
import sysconfig
import tempfile
import time
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

from ._clock import monotonic

START_TIMEOUT = 60  # seconds
ADDRESSES = ["-http-addr", "127.0.0.1:0", "-raft-addr", "127.0.0.1:0"]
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


class StartError(Exception):
    """The node did not become ready."""


def find_server() -> str | None:
    """Looks on the PATH, and then where pip installs programs: as usual, --user and --target."""
    folders = [sysconfig.get_path("scripts"), sysconfig.get_path("scripts", f"{os.name}_user"),
               str(Path(__file__).parents[1] / "bin")]
    return shutil.which("lockstepd") or shutil.which("lockstepd", path=os.pathsep.join(folders))


class Node:
    """A cluster of one node with an empty database. It is ready when the constructor returns."""

    address: str  # HOST:PORT, which lockstep.connect() accepts.

    def __init__(self, program: str, flags: Sequence[str] = ()) -> None:
        for flag in flags:
            if re.match(r"--?((http|raft)-addr|http-cert|join)(=|$)", flag):
                raise StartError(f"A private node cannot have the flag {flag}. It runs alone, on "
                                 "free ports and without TLS.")
        self._owner = os.getpid()
        folder = Path(tempfile.mkdtemp(prefix="lockstep-test."))
        with (folder / "log").open("ab") as output, (folder / "log").open(errors="replace") as log:
            # Its own session keeps Ctrl-C from ending the node before the runner has cleaned up.
            self._process = subprocess.Popen(
                ["/bin/sh", "-c", SUPERVISOR, "sh", folder, program, *ADDRESSES, *flags],
                stdin=subprocess.PIPE, stdout=output, stderr=output, start_new_session=True)
            atexit.register(self.stop)
            deadline = monotonic() + START_TIMEOUT
            while not self._is_ready(log.read()):
                log.seek(0)
                if self._process.poll() is not None or monotonic() > deadline:
                    text = log.read()
                    self.stop()
                    raise StartError(f"{program} did not start for the tests. Its log is:\n{text}")
                time.sleep(0.02)

    @property
    def url(self) -> str:
        return f"http://{self.address}"

    def stop(self) -> None:
        """Ends the node and removes its data. A forked worker leaves that to its parent."""
        if os.getpid() == self._owner and self._process.stdin and not self._process.stdin.closed:
            self._process.communicate(b"\n")

    def _is_ready(self, log: str) -> bool:
        match = re.search(r"HTTP on (127\.0\.0\.1:\d+),", log)
        if match is None:
            return False
        self.address = match[1]
        try:
            self._request("/readyz")
        except PermissionError:
            return True  # With -auth. The client waits for the election.
        except OSError:
            return False
        return True

    def _request(self, path: str, body: bytes | None = None) -> bytes:
        with closing(http.client.HTTPConnection(self.address, timeout=600)) as connection:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            content = response.read()
        if response.status != 200:
            kind = PermissionError if response.status == 401 else OSError
            raise kind(f"The test node responded to {path} with {response.status}: "
                       f"{content.decode(errors='replace')}")
        return content
