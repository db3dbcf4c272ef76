"""Makes idempotency keys that name a log index from before their first use.

The server drops old keys. From the index it can tell a key that was never stored from one that it
may have dropped, and refuses the second kind instead of running the request again.
"""
from __future__ import annotations

import os

from ._clock import monotonic
from ._http import Response

# With an older index, the server of a busy cluster may have dropped keys that were stored after it.
_INDEX_AGE_MAX = 60.0


class Keys:
    """Has no lock: threads that race can only leave an older index, which is safe."""

    def __init__(self) -> None:
        self._indexes: dict[str, int] = {}  # By the cluster's ID. Release 0.4.0 reports none.
        self._noted_at: dict[str, float] = {}

    def is_stale(self, cluster_id: str) -> bool:
        """The next commit should first ask for the index.

        That includes the time in which another thread has noted an index, but not chosen a cluster.
        """
        noted_at = self._noted_at.get(cluster_id)
        return noted_at is None or monotonic() - noted_at > _INDEX_AGE_MAX

    def note(self, response: Response) -> None:
        """Learns from a response of /v3/pipeline."""
        index, cluster_id = response.header("x-lockstep-index"), response.cluster_id
        if index.isdecimal():
            self._indexes[cluster_id] = max(self._indexes.get(cluster_id, 0), int(index))
        if index or (response.status in (200, 301) and not response.parts):
            self._noted_at[cluster_id] = monotonic()

    def make(self, cluster_id: str) -> bytes:
        random, index = os.urandom(16).hex().encode(), self._indexes.get(cluster_id)
        if index is None and cluster_id in self._noted_at:
            return random
        # Before any response, only index 0 is known to precede the key.
        return b"lockstep-after.%d.%b" % (index or 0, random)
