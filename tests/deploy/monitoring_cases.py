"""Prints the promtool unit tests of docs/grafana.json and docs/alerts.yml.

usage: monitoring_cases.py METRICS   METRICS: a file with GET /metrics of a real follower with TLS

It fails if a panel or an alert has no case, or if METRICS lacks a metric or label that they use.
Series are in promtool's notation, with one sample a minute: "5+2x3" is 5, 7, 9, 11.
"""
import json
import re
import sys
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
GIB = 1 << 30
DAY = 86400
RESTORABLE = "lockstep_archive_restorable_from_timestamp_seconds"
Series = dict[str, str]  # values by metric, which may have labels
Cluster = dict[str, Series]  # by instance

FOLLOWER: Series = {
    "up": "1x30",
    'lockstep_info{version="1"}': "1x30",
    "lockstep_uptime_seconds": f"{2 * DAY}+60x30",
    "lockstep_ready": "1x30",
    "lockstep_raft_leader": "0x30",
    "lockstep_raft_has_leader": "1x30",
    "lockstep_raft_voter": "1x30",
    "lockstep_raft_term": "7x30",
    "lockstep_leader_changes_total": "1x30",
    "lockstep_raft_leader_contact_seconds": "0.05x30",
    # 1,000 entries a second, and scraped 50 s before the leader.
    "lockstep_raft_commit_index": "50000+60000x30",
    "lockstep_raft_applied_index": "50000+60000x30",
    'lockstep_comparison{result="equal"}': "1x30",
    'lockstep_member_reachable{id="c",suffrage="voter"}': "1x30",
    'lockstep_status_warning{key="store.waits_for"}': "0x30",
    "lockstep_disk_full": "0x30",
    "lockstep_disk_free_bytes": f"{16 * GIB}x30",
    "lockstep_disk_size_bytes": f"{100 * GIB}x30",
    "lockstep_disk_needed_bytes": f"{GIB}x30",
    "lockstep_snapshot_disk_needed_bytes": "0x30",
    "lockstep_scrub_findings_total": "0x30",
    "lockstep_repairs_total": "0x30",
    "lockstep_auto_backup_consecutive_failures": "0x30",
    'lockstep_auto_backups_total{result="failed"}': "0x30",
    "lockstep_auto_backup_overdue": "0x30",
    "lockstep_auto_backup_lag_seconds": "0x30",
    "lockstep_auto_backup_replaced_total": "0x30",
    "lockstep_archive_active": "0x30",
    RESTORABLE: "0x30",
    "lockstep_archive_backlog_bytes": "0x30",
    "lockstep_archive_lag_seconds": "0x30",
    "lockstep_archive_failures_total": "0x30",
    "lockstep_archive_gaps_total": "0x30",
    "lockstep_cdc_webhook_lag_seconds": "0x30",
    "lockstep_cdc_losses_total": "0x30",
    "lockstep_transaction_holder_age_seconds": "0x30",
    'lockstep_certificate_expires_seconds{for="http"}': f"{15 * DAY}x30",
    'lockstep_http_requests_total{endpoint="/db/query",code="200"}': "0+600x30",
    'lockstep_http_requests_total{endpoint="/db/query",code="503"}': "0+60x30",
    'lockstep_http_request_seconds_bucket{endpoint="/db/query",le="0.01"}': "0+300x30",
    'lockstep_http_request_seconds_bucket{endpoint="/db/query",le="0.11"}': "0+600x30",
    'lockstep_http_request_seconds_bucket{endpoint="/db/query",le="+Inf"}': "0+600x30",
    "lockstep_longest_turn_seconds": "0.004x30",
    "process_resident_memory_bytes": "9000x30",
    "lockstep_http_held_bytes": "800x30",
    "lockstep_wal_bytes": "4096x30",
    "lockstep_http_connections": "12x30",
}
LEADER = FOLLOWER | {
    "lockstep_raft_leader": "1x30",
    "lockstep_raft_leader_contact_seconds": "_",
    "lockstep_raft_commit_index": "100000+60000x30",
    "lockstep_raft_applied_index": "100000+60000x30",
    "lockstep_archive_active": "1x30",
    RESTORABLE: "200x30",
}
DEAD = {metric: "1 stale" for metric in FOLLOWER} | {"up": "1 0x30"}
LEADERLESS = FOLLOWER | {"lockstep_raft_has_leader": "1x15 0x15", "lockstep_ready": "1x15 0x15"}

# A dashboard of three nodes, of which b has had trouble and c is dead.
DASHBOARD = {"c": DEAD, "a": LEADER | {
    "lockstep_auto_backup_lag_seconds": "90x30",
    "lockstep_archive_lag_seconds": "2x30",
    "lockstep_cdc_webhook_lag_seconds": "3x30",
    "lockstep_archive_backlog_bytes": "5000x30",
    "lockstep_transaction_holder_age_seconds": "4x30",
}, "b": FOLLOWER | {
    'lockstep_auto_backups_total{result="failed"}': "0x10 3x20",
    'lockstep_auto_backups_total{result="uploaded"}': "0x10 9x20",
    "lockstep_auto_backup_replaced_total": "0x10 1x20",
    "lockstep_archive_failures_total": "0x10 4x20",
    "lockstep_archive_gaps_total": "0x10 2x20",
    "lockstep_leader_changes_total": "1+1x30",
    "lockstep_scrub_findings_total": "0x10 2x20",
    "lockstep_repairs_total": "0x10 1x20",
    "lockstep_disk_full": "1x30",
}}
# For each panel, its lines: the legend as Grafana renders it, and the value at minute 20.
PANELS: dict[str, dict[str, float]] = {
    "Nodes that serve": {"ready": 2, "all": 3},
    "Leader": {"a": 1},
    "Replica consistency check": {"a: equal": 1, "b: equal": 1},
    "Backup, archive and webhook lag": {"backup": 90, "archive": 2, "webhook": 3},
    "Restorable range of the archive": {"oldest restorable moment": 1000},
    "Backup and archive problems (1 h)": {"failed backups": 3, "replaced backups": 1,
                                          "failed archive requests": 4, "archive gaps": 2},
    "Archive backlog": {"backlog": 5000},
    "Writer held by a transaction": {"held for": 4},
    "Request rate": {"/db/query": 22},
    "Error rate": {"/db/query 503": 2},
    "Request latency": {"median": 0.01, "p99": 0.108},
    "Behind the leader": {"a": 0, "b": 50000},
    "Leader changes (15 min)": {"a": 0, "b": 15},
    "Time since leader contact": {"b": 0.05},
    "Longest event loop stall": {"a": 0.004, "b": 0.004},
    "Memory": {"a": 9000, "b": 9000, "a request buffers": 800, "b request buffers": 800},
    "WAL size": {"a": 4096, "b": 4096},
    "Connections": {"a": 12, "b": 12},
    "Corruption (24 h)": {"a scrub findings": 0, "b scrub findings": 2,
                          "a repairs": 0, "b repairs": 1},
    "Disk full": {"a": 0, "b": 1},
    "Free disk space": {"a": 16 * GIB, "b": 16 * GIB},
    "Raft term": {"a": 7, "b": 7},
}


def with_b(changes: Series) -> Cluster:
    return {"a": LEADER, "b": FOLLOWER | changes, "c": FOLLOWER}


def across_an_election(metric: str, value: int) -> Cluster:
    """The leader dies after minute 16, and its successor reports the problem from minute 19."""
    return {"a": {name: "_" for name in FOLLOWER} | {metric: f"{value}x16 stale"},
            "b": LEADER | {metric: f"0x18 {value}x11"}}


def restarted_with(metric: str) -> Cluster:
    """The counter of b is 1 already at the first scrape after its start."""
    return with_b({metric: "_x10 1x20", "lockstep_uptime_seconds": "_x10 20+60x20"})


def idle_at(index: int) -> Series:
    return FOLLOWER | {"lockstep_raft_commit_index": f"{index}x30",
                       "lockstep_raft_applied_index": f"{index}x30"}


def documented_warnings() -> list[str]:
    """Returns the keys in the table of warnings, which tests/e2e/health/trouble_test checks."""
    section = (DOCS / "reference/status.md").read_text().split("## Warnings")[1].split("\n## ")[0]
    keys = re.findall(r"^\| `([\w.]+)` \|", section, re.M)
    if not keys:
        sys.exit("docs/reference/status.md lists no warnings")
    return keys


def warning_at(key: str, values: str) -> Cluster:
    return with_b({f'lockstep_status_warning{{key="{key}"}}': values})


def losing(suffrage: str, values: str) -> Series:
    return {f'lockstep_member_reachable{{id="d",suffrage="{suffrage}"}}': values}


# A situation, and all alerts that fire in it at minute 20, each with its instance if it has one.
SITUATIONS: list[tuple[str, Cluster, list[str]]] = [
    ("healthy under load", with_b({}), []),
    ("no quorum", {"a": DEAD, "b": LEADERLESS, "c": DEAD},
     ["NoLeader", "NodeDown a", "NodeDown c"]),
    ("all nodes down", {"a": DEAD}, ["NoLeader", "NodeDown a"]),
    ("all pods replaced", {"a": DEAD | {"up": "1 stale"}, "b": {"up": "_ 0x30"}}, ["NoLeader"]),
    ("all pods pending", {"a": DEAD | {"up": "1 stale"}}, ["NoLeader"]),
    ("a pod replaced", {"a": DEAD | {"up": "1 stale"}, "b": LEADER}, []),
    ("only a read replica remembers a leader",
     {"a": LEADERLESS, "b": FOLLOWER | {"lockstep_raft_voter": "0x30"}}, ["NoLeader"]),
    ("an election", {"a": FOLLOWER | {"lockstep_raft_has_leader": "1x19 0 1"}}, []),
    ("the leader is not scraped", {"a": DEAD, "b": FOLLOWER}, ["NodeDown a"]),
    ("a restart", with_b({"up": "1x18 0 0 1", "lockstep_ready": "1x17 0 _ _ 1"}), []),
    ("not ready", with_b({"lockstep_ready": "0x30"}), ["NodeNotReady b"]),
    ("a voter that is not scraped", {"a": LEADER | losing("voter", "0x30")}, ["VoterUnreachable"]),
    ("a voter restarts", {"a": LEADER | losing("voter", "1x17 0x12")}, []),
    ("a dead read replica", {"a": LEADER | losing("nonvoter", "0x30")}, []),
    ("a follower misses a voter", with_b(losing("voter", "0x30")), []),
    *((f"a warning in {key}", warning_at(key, "0x9 1x20"), ["StatusWarning b"])
      for key in [*documented_warnings(), "of_a_later_release.warning"]),
    ("a short wait", warning_at("store.waits_for", "0x17 1x12"), []),
    ("a stuck follower", with_b({"lockstep_raft_applied_index": "50000x30"}),
     ["FollowerLagging b"]),
    ("one entry behind when idle", {"a": idle_at(9), "b": idle_at(8)}, ["FollowerLagging b"]),
    ("a rolling restart", with_b({"lockstep_leader_changes_total": "1x10 2 3 1 2x10"}), []),
    ("flapping", with_b({"lockstep_leader_changes_total": "1+1x30"}), ["LeaderUnstable"]),
    ("14 % free", with_b({"lockstep_disk_free_bytes": f"{14 * GIB}x30"}), ["DiskLow b"]),
    ("a small disk", with_b({"lockstep_disk_free_bytes": f"{GIB // 4}x30",
                             "lockstep_disk_size_bytes": f"{GIB}x30"}), ["DiskLow b"]),
    ("a large temporary file", with_b({"lockstep_disk_free_bytes": f"{16 * GIB}x18 9 9"}), []),
    ("a full disk", with_b({"lockstep_disk_full": "0x15 1x15"}), ["DiskFull b"]),
    ("no room for a restore", with_b({"lockstep_disk_needed_bytes": f"{101 * GIB}x30"}),
     ["DiskTooSmall b"]),
    ("no room for a snapshot", with_b({"lockstep_snapshot_disk_needed_bytes": f"0x15 {GIB}x15"}),
     ["SnapshotDoesNotFit b"]),
    ("a repair at start", restarted_with("lockstep_repairs_total"), ["Corruption b"]),
    ("a scrub finding", with_b({"lockstep_scrub_findings_total": "0x9 1x20"}), ["Corruption b"]),
    ("a repair", with_b({"lockstep_repairs_total": "0x9 1x20"}), ["Corruption b"]),
    ("an old repair", with_b({"lockstep_repairs_total": "1x30"}), []),
    ("diverged", with_b({'lockstep_comparison{result="equal"}': "_",
                         'lockstep_comparison{result="undecided"}': "1x30"}), ["ReplicasDiffer b"]),
    ("backups fail", with_b({"lockstep_auto_backup_consecutive_failures": "0+1x30"}),
     ["BackupFailing"]),
    ("backups fail across an election",
     across_an_election("lockstep_auto_backup_consecutive_failures", 1), ["BackupFailing"]),
    ("an overdue backup", across_an_election("lockstep_auto_backup_overdue", 1), ["BackupOverdue"]),
    ("a late backup", with_b({"lockstep_auto_backup_overdue": "0x13 1x3 0x12"}), []),
    ("a backup that has caught up", with_b({"lockstep_auto_backup_overdue": "1x15 0x14"}), []),
    ("a daily backup", with_b({"lockstep_auto_backup_lag_seconds": "80000+60x30"}), []),
    ("a replaced backup", with_b({"lockstep_auto_backup_replaced_total": "0x9 1x20"}),
     ["BackupReplaced b"]),
    ("a backup found replaced at start", restarted_with("lockstep_auto_backup_replaced_total"),
     ["BackupReplaced b"]),
    ("a backup replaced long ago", with_b({"lockstep_auto_backup_replaced_total": "1x30"}), []),
    ("one backup failed", with_b({"lockstep_auto_backup_consecutive_failures": "0x15 1x15"}), []),
    ("a slow archive", with_b({"lockstep_archive_lag_seconds": "0+30x30"}), ["ArchiveBehind"]),
    ("a slow archive across an election", across_an_election("lockstep_archive_lag_seconds", 900),
     ["ArchiveBehind"]),
    ("the longest archive interval", with_b({"lockstep_archive_lag_seconds": "65x30"}), []),
    ("bases fail", with_b({"lockstep_archive_failures_total": "0+60x30"}), ["ArchiveFailing"]),
    ("bases fail across an election",
     {"a": FOLLOWER | {"lockstep_archive_failures_total": "0+60x13 780x16"},
      "b": LEADER | {"lockstep_archive_failures_total": "0x14 60+60x15"}}, ["ArchiveFailing"]),
    ("a short archive outage", with_b({"lockstep_archive_lag_seconds": "0x16 60 120 180 240 0x9",
                                       "lockstep_archive_failures_total": "0x16 60+60x13"}), []),
    ("old archive failures", with_b({"lockstep_archive_failures_total": "0 60x29"}), []),
    ("an archive gap", with_b({"lockstep_archive_gaps_total": "0x9 1x20"}), ["ArchiveGap b"]),
    ("a gap found at start", restarted_with("lockstep_archive_gaps_total"), ["ArchiveGap b"]),
    ("no base across an election",
     {"a": FOLLOWER | {"lockstep_archive_active": "1x16 0x13"},
      "b": FOLLOWER | {"lockstep_archive_active": "0x18 1x11"}}, ["ArchiveNotRestorable"]),
    ("the first base is being uploaded", {"a": LEADER | {RESTORABLE: "0x9 200x20"}}, []),
    ("a leader of 0.2.0", {"a": LEADER | {RESTORABLE: "_"}, "b": FOLLOWER}, []),
    ("no archive", {"a": LEADER | {RESTORABLE: "_", "lockstep_archive_active": "_"}}, []),
    ("a long transaction", with_b({"lockstep_transaction_holder_age_seconds": "0x19 45"}),
     ["WriterHeld b"]),
    ("short transactions", with_b({"lockstep_transaction_holder_age_seconds": "4x30"}), []),
    ("a dead webhook", with_b({"lockstep_cdc_webhook_lag_seconds": "0+60x30"}), ["WebhookStalled"]),
    ("a dead webhook across an election",
     across_an_election("lockstep_cdc_webhook_lag_seconds", 900), ["WebhookStalled"]),
    ("a webhook outage", with_b({"lockstep_cdc_webhook_lag_seconds": "0x16 60+60x3 0x9"}), []),
    ("dropped changes", with_b({"lockstep_cdc_losses_total": "0x9 1x20"}), ["ChangesDropped b"]),
    ("changes dropped at start", restarted_with("lockstep_cdc_losses_total"), ["ChangesDropped b"]),
    ("a restart after an old loss", with_b({"lockstep_cdc_losses_total": "3x9 0x20"}), []),
    ("13 days left", with_b({'lockstep_certificate_expires_seconds{for="http"}': f"{13 * DAY}x30"}),
     ["CertificateExpiring b"]),
]
# Every test also has these, which must neither raise an alert, hide one, nor show in a panel.
OTHER_CLUSTER = {"x": idle_at(9000000) | {"lockstep_raft_leader": "1x30"}}
OTHER_SERVICE = {"y": {"up": "0x30"}}


def input_series(cluster: Cluster) -> list[dict[str, str]]:
    inputs = []
    for job, nodes in (("db", cluster), ("other", OTHER_CLUSTER), ("web", OTHER_SERVICE)):
        for instance, series in nodes.items():
            for metric, values in series.items():
                name, _, labels = metric.rstrip("}").partition("{")
                inputs.append({"series": f'{name}{{job="{job}",instance="{instance}",{labels}}}',
                               "values": values})
    return inputs


def promtool_test(name: str, cluster: Cluster, expr: str, samples: dict[str, float]) -> object:
    expected = [{"labels": labels, "value": value} for labels, value in samples.items()]
    return {"name": name, "interval": "1m", "input_series": input_series(cluster),
            "promql_expr_test": [{"expr": expr, "eval_time": "20m", "exp_samples": expected}]}


def with_legend(expr: str, legend: str) -> str:
    """Returns `expr` with its legend rendered into the label `legend`."""
    labels = re.findall(r"{{(\w+)}}", legend)
    template = legend
    for number, label in enumerate(labels, 1):
        template = template.replace("{{" + label + "}}", f"${{{number}}}")
    joined = f'label_join({expr}, "legend", "|", ' + ", ".join(map(json.dumps, labels or ["none"]))
    pattern = "[|]".join("(.+)" for _ in labels)
    return f'label_replace({joined}), "legend", "{template}", "legend", "{pattern}")'


def panel_tests(dashboard: str) -> list[object]:
    if re.search(r"rate\([^)]*\[\d+[smh]\]", dashboard):
        sys.exit("a fixed rate() window can be shorter than two scrapes; use $__rate_interval")
    # Grafana makes $__rate_interval at least four scrape intervals.
    panels = json.loads(dashboard.replace("$job", "db").replace("$__rate_interval", "4m"))["panels"]
    require_equal("panels", {panel["title"] for panel in panels}, set(PANELS))
    tests = []
    for panel in panels:
        lines = " or ".join(f'sum by (legend) ({with_legend(each["expr"], each["legendFormat"])})'
                            for each in panel["targets"])
        expected = {f'{{legend="{line}"}}': value for line, value in PANELS[panel["title"]].items()}
        tests.append(promtool_test(panel["title"], DASHBOARD, f"round({lines}, 0.001)", expected))
    return tests


def alert_tests(rules: str) -> list[object]:
    require_equal("alerts", set(re.findall(r"alert: Lockstep(\w+)", rules)),
                  {alert.split()[0] for _, _, alerts in SITUATIONS for alert in alerts})
    firing = 'count by (alertname, job, instance) (ALERTS{alertstate="firing"})'
    tests = []
    for name, cluster, alerts in SITUATIONS:
        expected = {}
        for alert, _, instance in (each.partition(" ") for each in alerts):
            where = f',instance="{instance}"' if instance else ""
            expected[f'{{alertname="Lockstep{alert}",job="db"{where}}}'] = 1.0
        tests.append(promtool_test(name, cluster, firing, expected))
    return tests


def require_equal(what: str, shipped: set[str], tested: set[str]) -> None:
    if shipped != tested:
        sys.exit(f"{what} without a case: {sorted(shipped - tested)}; "
                 f"cases for {what} that do not exist: {sorted(tested - shipped)}")


def label_names(series: str) -> set[str]:
    return set(re.findall(r'(\w+)="', series))


def check_against_node(scrape: str, queries: str) -> None:
    """Fails unless the node has a sample of each metric in `queries` and in the test data."""
    real = {re.split("[ {]", line)[0]: label_names(line) for line in scrape.splitlines()}
    real["up"] = set()
    for series in [*re.findall(r"\b(?:lockstep|process)_\w+", queries), *FOLLOWER]:
        name = series.partition("{")[0]
        if name not in real or not label_names(series) <= real[name]:
            sys.exit(f"a real node does not export {series}")


def main() -> None:
    dashboard, rules = (DOCS / "grafana.json").read_text(), (DOCS / "alerts.yml").read_text()
    check_against_node(Path(sys.argv[1]).read_text(), dashboard + rules)
    json.dump({"rule_files": [str(DOCS / "alerts.yml")], "evaluation_interval": "1m",
               "tests": panel_tests(dashboard) + alert_tests(rules)}, sys.stdout, indent=1)


if __name__ == "__main__":
    main()
