"""Checks what the console's first page says about backups, the webhook, disks and the writer.

tests/e2e/console/console_test runs these tests too; its argument Safety selects them.
"""
import json
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e/backup"))
from harness import ADMIN, PASSWORD, Cluster, wait_until  # noqa: E402
from hrana import Refused, Stream  # noqa: E402
from mock_server import MockServer, Response  # noqa: E402
from pages import HOSTILE, PageTest  # noqa: E402

USERS = [ADMIN, {"username": "watcher", "password": PASSWORD, "perms": ["ui", "status"]}]
WARNINGS = "document.querySelector('.warnings').innerText"
NOW = "2026-03-01T12:00:00Z"
LAST_MONTH = "2026-02-01T12:00:00Z"


class Safety(PageTest):
    def start(self, *flags, size=3):
        self.nodes = Cluster(Path(tempfile.mkdtemp(dir=self.scratch)), *flags, users=USERS,
                             size=size)
        self.addCleanup(self.nodes.kill)
        self.nodes.start()

    def target(self, folder, **settings):
        path = self.scratch / f"{folder.name}.json"
        path.write_text(json.dumps(
            {"version": 1, "type": "file", "sub": {"dir": str(folder), "name": "db"}} | settings))
        return path

    def tile(self, name, pattern):
        """Waits until the tile matches the regular expression, and returns its text."""
        text = f"(document.querySelector('[data-tile=\"{name}\"]')?.innerText ?? '')"
        self.wait(f"new RegExp({json.dumps(pattern)}, 's').test({text})")
        return self.js(text)

    def pictures(self, name):
        for width, height, suffix in (400, 1500, "-narrow"), (1180, 980, ""):
            self.resize(width, height)
            self.assertLessEqual(self.js("document.documentElement.scrollWidth"), width)
            self.picture(name + suffix)

    def judge(self, disks=(), own=None, **parts):
        """Returns the findings, by name, for a leader whose status has these parts."""
        store = {"node_id": "1", "disks": disks}
        leader = {"node": {"current_time": NOW}, "store": {"node_id": "2"}} | parts
        arguments = json.dumps([{"store": store} | (own or {}), leader])
        found = self.js(f"import('./safety.js').then(each => each.judgeSafety(...{arguments}))")
        return {each["name"]: each for each in found}

    def test_every_node_warns_while_the_targets_fail(self):
        webhook = self.enterContext(MockServer(lambda _: Response(200)))
        targets = self.scratch / "targets"
        self.start("-auto-backup", self.target(targets / "backup", interval="500ms"),
                   "-archive", self.target(targets / "archive", interval="100ms"),
                   f"-cdc-config={webhook.url}")
        self.nodes.sql("CREATE TABLE t(a)")
        self.open("cluster", user="watcher")
        self.tile("Restorable", r"From 20\S+Z\s+to now")
        self.tile("Archive", "Up to date")
        self.tile("Webhook", "Up to date")
        self.tile("Free disk space", r"\d [GT]iB.*3 nodes")
        # The backup of an idle cluster grows older than its interval, and is still complete.
        self.tile("Last backup", r"backup\s+([3-9]|\d\d+) s ago")
        self.assertEqual(self.js(WARNINGS), "")
        self.assertNotIn("Term", self.js("document.querySelector('.facts').innerText"))
        self.pictures("healthy")

        webhook.fault = lambda _: Response(500)
        kept = targets.rename(self.scratch / "kept")
        targets.write_text("A file blocks the directory.")
        self.nodes.sql("INSERT INTO t VALUES(1)")
        for node in 1, 2, 3:
            self.open("cluster", user="watcher", node=node)
            self.see(f"Node {node}, ")
            for text in "backup is overdue", "The archive is failing", "The webhook is failing":
                self.wait(f"{WARNINGS}.includes('{text}')")
        self.tile("Archive", r"\d s behind")
        self.tile("Webhook", r"\d s behind")
        self.pictures("failing")
        self.go("query")
        self.wait("/^\\d warnings$/.test(document.querySelector('header a.bad')?.innerText)")
        self.go("cluster")

        webhook.fault = lambda _: None
        targets.unlink()
        shutil.copytree(kept, targets, dirs_exist_ok=True)
        self.wait(f"!{WARNINGS} && !document.querySelector('header a.badge')")
        self.nodes.kill(1, 2)
        self.see("No voter can be replaced without a majority")
        for name in "Last backup", "Archive", "Restorable", "Webhook", "Writer":
            self.tile(name, "Unknown")
        self.assertEqual(self.js("document.querySelector('.warnings').children.length"), 1)
        self.pictures("leaderless")

    def test_an_unreachable_voter_is_a_warning_in_every_view(self):
        self.start()
        self.open("query", node=1)
        self.nodes.kill(3)
        self.wait("/^\\d warnings?$/.test(document.querySelector('header a.bad')?.innerText)")
        self.go("cluster")
        self.see("Voter 3 is unreachable from node 1. If one more voter fails, all writes stop.")
        self.nodes.start(3)
        self.wait(f"!{WARNINGS}")

        members = [{"id": name, "voter": name < "f", "reachable": name not in "af"}
                   for name in "abcdef"]
        found = self.js(f"import('./safety.js').then(it => it.judgeMembers({json.dumps(members)}))")
        self.assertEqual([each["tone"] for each in found], ["warn", "warn"])
        self.assertIn("can lose 1 more voter.", found[0]["text"])
        self.assertIn("Read replica f is unreachable", found[1]["text"])

    def test_a_move_that_the_preferred_leaders_would_undo_gets_a_warning(self):
        self.start()
        leader = self.nodes.leader()
        self.nodes[leader].call("/settings", {"preferred_leaders": [str(leader)]})
        self.open("cluster")
        self.wait(f"/Preferred leaders\\s+{leader}/i.test(document.body.innerText)")
        self.see("Make leader")
        self.js("document.querySelector('.members button').click()")
        self.see(f"The cluster prefers node {leader}, and moves leadership back")
        self.picture("preferred")

    def test_the_charts_count_the_requests_of_hrana_clients(self):
        self.start(size=1)
        self.open("cluster", node=1)
        legends = "[...document.querySelectorAll('.chart')].map(each => each.innerText).join()"

        def has_counted():
            Stream(self.nodes[1]).run("SELECT 1")
            return self.js(f"/Hrana (?!0\\/s)\\d.*p99 \\d/s.test({legends})")

        wait_until(has_counted, "the charts")

    def test_the_holder_of_the_writer_is_named_only_to_users_who_may_query(self):
        self.start("-transaction-idle-timeout=0")
        self.nodes.sql("CREATE TABLE t(a)")
        self.open("cluster")
        self.tile("Writer", "Free")
        stream = Stream(self.nodes[self.nodes.leader()])
        stream.run("BEGIN IMMEDIATE", f"INSERT INTO t VALUES('{HOSTILE}')")
        self.assertIn(HOSTILE, self.tile("Writer", r"Held for \d.*transaction of admin from 127"))
        self.pictures("writer")
        self.browser.open_tab(self.downloads)
        self.open("cluster", user="watcher")
        self.assertNotRegex(self.tile("Writer", r"Held for \d.*By a transaction"), "admin|INSERT")
        stream.run("COMMIT")
        self.tile("Writer", "No transaction")

    def test_conflicting_statements_are_shown_only_to_users_who_may_query(self):
        card = "document.querySelector('[data-card=transactions]')"
        self.start()
        self.nodes.sql("CREATE TABLE t(a)", "INSERT INTO t VALUES(0)")
        self.open("cluster")
        self.tile("Writer", "Free")
        self.assertFalse(self.js(f"{card}.offsetHeight"))
        node = self.nodes[self.nodes.leader() % 3 + 1]
        node.call("/settings", {"concurrent_transactions": True})
        stream = Stream(node)
        stream.run("BEGIN", f"UPDATE t SET a = a + 1 RETURNING a, '{HOSTILE}'")
        node.execute("UPDATE t SET a = 10")
        self.wait(f"/Suspended now\\s+1/i.test({card}.innerText)")
        self.assertRaises(Refused, stream.run, "COMMIT")
        self.wait(f"{card}.innerText.includes({json.dumps(HOSTILE)})")
        self.pictures("conflicts")
        self.browser.open_tab(self.downloads)
        self.open("cluster", user="watcher")
        self.wait(f"{card}?.innerText.includes('needs the permission')")
        self.assertNotIn("UPDATE", self.js(f"{card}.innerText"))

    def test_states_that_take_long_to_bring_about_are_judged_from_the_status(self):
        self.start("-cdc-config=feed", size=1)
        self.open("cluster", node=1)
        for name in "Last backup", "Archive", "Webhook":
            self.tile(name, "Not configured")
        self.assertEqual(self.js(WARNINGS), "")

        def expect(name, tone, value, warning="", **parts):
            finding = self.judge(**parts)[name]
            self.assertEqual((finding["tone"], finding["value"]), (tone, value))
            self.assertRegex(" ".join(finding["warnings"]), warning or "^$")

        backup = {"upload_interval": "5m0s", "last_backup_time": LAST_MONTH, "up_to_date_at": NOW}
        expect("Last backup", "good", "28 days ago", auto_backups=backup)
        expect("Last backup", "warn", "28 days ago", "replaced",
               auto_backups=backup | {"warning": "it was replaced"})
        expect("Last backup", "bad", "Not running", "while node 2 leads",
               own={"auto_backups": backup})
        expect("Archive", "bad", "2 min behind", "too slow",
               archive={"active": True, "lag": "2m0.5s"})
        expect("Archive", "good", "900 ms behind", archive={"active": True, "lag": "900ms"})
        expect("Restorable", "bad", "None known", archive={"error": "refused"})
        archive = {"restorable_from": LAST_MONTH, "restorable_until": NOW, "gaps": 1}
        expect("Restorable", "warn", "28 days", "1 gap", archive=archive | {"retention": "720h"})
        expect("Restorable", "good", "28 days", archive=archive | {"retention": "72h"})
        expect("Restorable", "bad", "Key missing",
               archive=archive | {"encryption": {"missing_keys": ["ab"]}})
        expect("Archive", "warn", "Up to date", "file of node 2 lacks",
               archive={"active": True, "lag": "0s", "warning": "the file of this node lacks it"})
        expect("Webhook", "bad", "1 h 0 min behind", "too slow",
               cdc={"sink": "http://a", "lag": "1h0m0s"})
        for tone, mib in ("warn", 500), ("bad", 100):
            expect("Free disk space", tone, f"{mib} MiB", "^Node 3 has only",
                   disks=[{"id": "1", "free_bytes": 1 << 40}, {"id": "3", "free_bytes": mib << 20}])
        expect("Free disk space", "bad", "Full", "node 2 is full",
               store={"node_id": "2", "disk_full": True})
        expect("Free disk space", "bad", "Full", "^Node 2: .he disks of others",
               store={"node_id": "2", "disk_full": True,
                      "disk_full_warning": "the disks of others are full"})
        expect("Free disk space", "warn", "900 MiB", "^Node 2: .row the disk",
               disks=[{"id": "2", "free_bytes": 900 << 20}],
               store={"node_id": "2", "disk_capacity_warning": "grow the disk"})

        # A leader of 0.2.0 reports less.
        expect("Last backup", "plain", "None known",
               auto_backups={"upload_interval": "5m0s", "last_upload_time": "0001-01-01T00:00:00Z"})
        expect("Restorable", "plain", "Unknown", archive={"active": True, "last_base": NOW})
        expect("Webhook", "warn", "Behind", "refused",
               cdc={"sink": "http://a", "fifo": {"has_next": True}, "last_error": "refused"})

        leader = json.dumps({"transactions": {"holder": {"age_ms": 31000, "user": "ada"}}})
        held = self.js(f"import('./writer.js').then(each => each.judgeWriter({leader}))")
        self.assertIn("a transaction of ada has held the writer", held["warnings"][0])
