"""Decides which cluster a process belongs to, from what its addresses report. It sends nothing.

A lone node is the only member of a cluster that did not come from a forced recovery. It may be an
ordinary single node, or a member of a larger cluster that lost its disk and bootstrapped again.
"""
from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Mapping

from ._http import Node, Response

Reports = Mapping[Node, Response]  # Responses of /v3/pipeline.

_log = logging.getLogger("lockstep")


class WrongCluster(Exception):
    """Nothing ran, because a node is in another cluster, or it is unclear which one is meant."""


class WrongChoice(WrongCluster):
    """The process has used a lone node, and another address leads to a larger cluster."""


class Identity:
    """Has no lock: threads that race can only repeat a decision or its warning."""

    def __init__(self, nodes: list[Node]) -> None:
        self.id = ""  # It stays empty with servers of release 0.3.0.
        self.is_established = False  # The cluster has been seen as other than a lone node.
        self.is_provisional = False  # The ID is a lone node's, and no majority has reported it.
        self.strangers: dict[Node, Response] = {}  # The nodes that last reported another ID.
        self._nodes = nodes
        self._wrong_choice = ""  # The message with which every statement fails.

    def note(self, node: Node, response: Response) -> None:
        """Learns from a response of /v3/pipeline."""
        if self.id and response.is_alone:
            return
        if not self.id and response.cluster_id:
            self._take(response.cluster_id, {node: response})
        elif self.id and response.cluster_id == self.id:
            self.is_established = True

    def check(self, node: Node, response: Response) -> None:
        """Raises WrongCluster if the response comes from another cluster."""
        if self.id and response.cluster_id not in ("", self.id):
            self.strangers[node] = response
            node.close_idle()
            raise WrongCluster(f"{node.url} is in another cluster")
        self.strangers.pop(node, None)

    def has_majority(self, cluster_id: str, reports: Reports) -> bool:
        return 2 * len(_members(cluster_id, reports)) > len(self._nodes)

    def elect(self, reports: Reports) -> None:
        """Takes as the first ID the one that most addresses report. A tie raises WrongCluster."""
        winners = _most_reported(reports)
        if self.id or not winners:
            return
        if len(winners) > 1:
            raise WrongCluster("the addresses lead to different clusters, and none has the most: "
                               f"{_describe(reports)}. List only the nodes of one cluster")
        self._take(winners[0], reports)

    def review(self, reports: Reports) -> None:
        """Confirms a provisional ID, replaces it, or raises WrongChoice."""
        old = self.id
        if not self.is_provisional:
            return
        own = _members(old, reports)
        rivals = {node: report for node, report in reports.items()
                  if report.cluster_id not in ("", old) and not report.is_alone}
        if not self._wrong_choice:
            if self.has_majority(old, reports) or not all(each.is_alone for each in own.values()):
                self._take(old, reports)
                return
            if not rivals:
                return
            self._wrong_choice = (
                f"this process chose cluster {old}, a lone node, while its other addresses did not "
                f"respond, but {_describe(rivals)}. Earlier writes of this process went to the "
                "lone node, and are missing from the other cluster")
            _log.error("Lockstep: %s", self._wrong_choice)
        if not own and len(winners := _most_reported(rivals)) == 1:
            self._replace(old, winners[0], reports, "The lone node is gone, and the addresses")
        elif message := self._wrong_choice:
            raise WrongChoice(
                f"{message}. Statements fail until the lone node is gone and the other cluster "
                f"responds. Copy those writes from {', '.join(n.url for n in own) or 'that node'}, "
                "then stop it, or join it to the cluster with an empty data directory")

    def successor(self, strangers: Reports) -> str:
        """Returns the ID that every address reports, if the process may adopt it."""
        ids = {report.cluster_id for report in strangers.values()}
        is_unanimous = len(strangers) == len(self._nodes) and len(ids) == 1
        return ids.pop() if is_unanimous and not self._refuses(strangers) else ""

    def adopt(self, old: str, strangers: Reports) -> None:
        if new := self.successor(strangers):
            self._replace(old, new, strangers, "All addresses")

    def describe_strangers(self) -> str:
        """Returns what the message of a failure should end with."""
        if not (strangers := dict(self.strangers)):
            return ""
        rule = ("A lone node never replaces a larger cluster, because it may have lost its data. "
                "If the change is intended, restart this process" if self._refuses(strangers)
                else "A new cluster is accepted once every address reports it")
        return (f". This process uses cluster {self.id} at "
                f"{', '.join(node.url for node in self._nodes)}, but {_describe(strangers)}. Join "
                "such a node to the cluster with an empty data directory, or remove its address. "
                f"{rule}")

    def _refuses(self, strangers: Reports) -> bool:
        return self.is_established and any(report.is_alone for report in strangers.values())

    def _take(self, new: str, reports: Reports) -> None:
        own = _members(new, reports)
        self.is_established = not all(report.is_alone for report in own.values())
        self.is_provisional = not self.is_established and not self.has_majority(new, reports)
        self.id, self._wrong_choice = new, ""
        if self.is_provisional:
            _log.warning("Lockstep: %s, which has no other member, and no majority of the %d "
                         "addresses confirms it. This process uses that node for now. If it has "
                         "lost its data, writes go to the wrong cluster; check it and the other "
                         "addresses", _describe(own), len(self._nodes))

    def _replace(self, old: str, new: str, reports: Reports, witnesses: str) -> None:
        if self.id == old:  # Otherwise another thread has been faster.
            self._take(new, reports)
            self.strangers.clear()
            _log.warning("%s now report Lockstep cluster %s instead of %s. This process uses the "
                         "new cluster from now on, which may lack earlier writes",
                         witnesses, new, old)


def _members(cluster_id: str, reports: Reports) -> Reports:
    return {node: report for node, report in reports.items() if report.cluster_id == cluster_id}


def _most_reported(reports: Reports) -> list[str]:
    counts = Counter(filter(None, (report.cluster_id for report in reports.values())))
    return [found for found, count in counts.items() if count == max(counts.values())]


def _describe(reports: Reports) -> str:
    return ", ".join(f"{node.url} is in cluster {report.cluster_id}"
                     for node, report in reports.items() if report.cluster_id)
