"""Lists the exit codes of a recovery, and the status of a shared or failing archive and backup."""
import json

from observe_commands import HTTP, observe_exit_code
from observe_http import observe_metrics, observe_status
from support import running

SEALED_FLAGS = ["-archive", "sealed-archive.json", "-auto-backup", "sealed-backup.json"]
RESTORE = "lockstep restore --archive sealed-archive.json"
UNDO = f"{RESTORE} --to-index BEFORE --cluster {HTTP}"
# These run in order, while the node at HTTP writes the encrypted archive and backup. Its table t
# was dropped after the index BEFORE.
COMMANDS = [
    f"{RESTORE} --events",
    f"{RESTORE} --events --since 2020-01-01T00:00:00Z --until 2099-01-01T00:00:00Z"
    " --min-size 64KiB --min-rows 5",
    f"{RESTORE} --verify --max-age 1d", f"{RESTORE} --verify --max-age 1ms",
    f"{RESTORE} --verify --latest", "lockstep restore --archive wrong-key.json --verify",
    "lockstep restore --archive wrong-key.json --latest never.sqlite",
    "lockstep restore --backup sealed-backup.json --verify --max-age 1d",
    "lockstep restore --backup sealed-backup.json plain.sqlite",
    "lockstep restore --backup plain.sqlite --verify",
    "lockstep restore --backup plain.sqlite --verify --max-age 1ms",
    "lockstep import plain.sqlite imported", "lockstep certs tls db1",
    "lockstep certs --ca tls renewed db1", UNDO, f"{UNDO} --dry-run",
    f"{UNDO} --table nowhere --yes", f"{UNDO} --table t --changed-rows keep --wait 1m --yes",
    f"{UNDO} --table t --changed-rows=revert --yes", f"{UNDO} --yes",
]
# These follow. The commit BEFORE is a wrong UPDATE, and a later one has changed one of its rows.
UNDO_COMMIT = f"{RESTORE} --undo-commit BEFORE --cluster {HTTP}"
UNDO_COMMIT_COMMANDS = [
    f"{UNDO_COMMIT} --yes", f"{UNDO_COMMIT} --changed-rows=keep --dry-run",
    f"{UNDO_COMMIT} --only inserted --changed-rows=keep --yes",
    f"{UNDO_COMMIT} --only nonsense --yes",
    f"{UNDO_COMMIT} --table plans --column plans.v --only updated --changed-rows=keep --user all"
    " --password-file password.txt --yes",
    f"{RESTORE} --undo-commit 999999 --cluster {HTTP} --yes",
]


def write_sealed_files(scratch):
    """Writes the keys, and the configuration files of SEALED_FLAGS and COMMANDS."""
    (scratch / "backup.key").write_text("0123456789abcdef" * 4 + "\n")
    (scratch / "other.key").write_text("fedcba9876543210" * 4 + "\n")
    for file, name, key in [("sealed-archive", "a", "backup"), ("sealed-backup", "b", "backup"),
                            ("wrong-key", "a", "other")]:
        (scratch / f"{file}.json").write_text(json.dumps({
            "version": 1, "type": "file", "interval": "100ms",
            "sub": {"dir": "$SCRATCH/sealed", "name": name},
            "encryption": {"key_file": f"$SCRATCH/{key}.key", "required": True}}))


def observe_recovery(node, scratch, lists):
    """The node has SEALED_FLAGS and a table t. This leaves certificates in the folder tls."""
    def observe_with(section, key):
        node.wait_until(lambda: key in node.status(section), f"the status key {section}.{key}")
        observe_status(node, section, lists)

    observe_with("archive", "restorable_until")
    observe_with("auto_backups", "last_backup_time")
    before = node.execute("CREATE TABLE kept(v)")
    dropped = node.execute("DROP TABLE t")
    node.wait_until(lambda: node.status("archive.archived_index") >= dropped, "the archive")
    for command in COMMANDS:
        observe_exit_code(node, scratch, lists, command, str(before))
    node.execute("CREATE TABLE plans(v)", "INSERT INTO plans VALUES(1), (2), (3)")
    wrong = node.execute("UPDATE plans SET v = 0")
    later = node.execute("UPDATE plans SET v = 9 WHERE rowid = 1")
    node.wait_until(lambda: node.status("archive.archived_index") >= later, "the archive")
    for command in UNDO_COMMIT_COMMANDS:
        observe_exit_code(node, scratch, lists, command, str(wrong))
    for section in "archive", "auto_backups":
        node.wait_until(lambda: node.status(section).get("encryption", {}).get("needed_keys"),
                        f"the needed keys in the status of {section}")
        observe_status(node, section, lists)

    # A second cluster writes to the same targets.
    flags = ["-node-id", "1", *SEALED_FLAGS, "-auto-restore", "sealed-archive.json"]
    with running(node.binaries, scratch, {"copy": flags}):
        observe_with("archive", "warning")
        observe_with("auto_backups", "warning")

    (scratch / "backup.key").unlink()
    node.execute("INSERT INTO kept VALUES(1)")
    observe_with("archive", "error")
    observe_with("auto_backups", "last_error")
    observe_metrics(node, lists)
