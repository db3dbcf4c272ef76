"""Start and backup scripts for a database at app.db, each with the outcome that it must have.

A script starts in an empty folder, with a cluster that has three notes or no table. It sees:
  $RUN, $DISPOSABLE, $COPIES   `lockstep run --file ... --`, plain or with that option
  $DIRECTORY                   the same with --database
  $KEEP, $KEEP_DIRECTORY       $RUN and $DIRECTORY with the option keep_tables
  $VARIABLES, $PRELOADED       only the variables, without or with the preloaded library
  $MARKER                      the installed copy of the marker
  sql TEXT, count, set-up      commands; the last drops the table and creates it again
"""
import subprocess
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

from harness import ROOT, Node

NO_TABLE = "no such table: notes"
NOTES = ["CREATE TABLE notes (body)", "INSERT INTO notes VALUES (1), (2), (3)"]


@dataclass(frozen=True)
class Script:
    text: str
    error: str = ""  # It must fail and print this. Without an error, it must succeed.
    notes: int | str = 3  # What the cluster has afterwards.
    starts_empty: bool = False


def on_empty(text: str, error: str = "", notes: int | str = 0) -> Script:
    return Script(text, error, notes, starts_empty=True)


REFUSED = "DROP TABLE is refused"
DELETED = "was deleted, moved or emptied"
UNREADABLE = "holds no data, so reading it fails"
FOREIGN = "is not Lockstep's marker"
OTHER_SQLITE = "env -u LD_LIBRARY_PATH"
MISLED = "$VARIABLES count; $RUN"

SCRIPTS = [
    # Tests of the file tell the truth.
    Script("$RUN sh -ec '[ -e app.db ]; [ -f app.db ]; [ -s app.db ]; : < app.db; count'"),
    Script("$RUN true; [ -f app.db ] || $RUN set-up; cmp app.db $MARKER; [ -f .app.db.lockstep ]"),
    on_empty("$RUN sh -ec '[ ! -e app.db ]; [ -d app.db-wal ]; set-up; [ -s app.db ]; "
             "[ ! -e app.db-wal ]'"),
    on_empty("$RUN sh -ec 'touch app.db; [ -s app.db ] || set-up; count'"),
    on_empty("$RUN sh -ec 'sql \"CREATE TEMP TABLE t (a)\"; [ -f app.db ]; [ ! -s app.db ]'",
             notes=NO_TABLE),
    on_empty("cp $MARKER app.db; $RUN sh -ec '[ -f app.db ] || set-up; count'", NO_TABLE, NO_TABLE),
    on_empty("cp $MARKER app.db; $RUN true; rm app.db; $RUN sh -ec '[ -f app.db ] || set-up'"),
    Script("$RUN set-up", notes=0),
    # Harmless changes work.
    Script("$RUN sh -ec 'touch app.db; : >> app.db; chmod 600 app.db; flock app.db count; "
           "rm -f app.db-wal; set-up'", notes=0),
    Script("$RUN sh -ec 'exec 9< app.db; flock 9; count'"),
    Script("touch app.db; chmod 640 app.db; was=$(stat -c %i,%a app.db); $RUN count; "
           "[ $was = $(stat -c %i,%a app.db) ]"),
    # Copies fail.
    Script("$RUN cp -a app.db copy.db", UNREADABLE),
    Script("$RUN tar cf backup.tar app.db", UNREADABLE),
    Script("$RUN sh -ec 'cat < app.db'", UNREADABLE),
    Script("$RUN sh -ec 'head -c 15 app.db | grep -q SQLite || set-up'", REFUSED),
    Script("$RUN true; $PRELOADED cp app.db copy.db", UNREADABLE),
    Script("$COPIES sh -ec 'cp app.db copy.db; set-up'", notes=0),
    Script("$RUN sh -ec 'cp $MARKER copy.db; set-up'", notes=0),
    # After a deletion or a replacement, the next statement fails.
    Script("$RUN sh -ec 'rm app.db; set-up'", DELETED),
    Script("$RUN sh -ec 'mv app.db old.db; set-up'", DELETED),
    Script("$RUN sh -ec ': > app.db; count'", DELETED),
    Script("$RUN sh -ec 'head -c 4096 /dev/zero > app.db; count'", FOREIGN),
    Script("$RUN sh -ec 'echo >> app.db; count'", FOREIGN),
    Script("$RUN sh -ec 'rm app.db .app.db.lockstep; set-up'", REFUSED),
    Script("$RUN true; rm app.db; $RUN count 2> log; grep -q 'The marker is back' log"),
    Script("$RUN true; rm app.db; $RUN set-up", REFUSED),
    # Another SQLite cannot use the path.
    Script(f"$RUN {OTHER_SQLITE} count", "file is not a database"),
    on_empty(f"$RUN {OTHER_SQLITE} set-up", "disk I/O error", NO_TABLE),
    on_empty(f"$VARIABLES sql 'SELECT 1'; {OTHER_SQLITE} set-up", "disk I/O error", NO_TABLE),
    # Simultaneous starts keep the data.
    Script("for i in 1 2 3; do $RUN sh -ec '[ -s app.db ] || set-up; count' >> out & done; wait; "
           "[ $(grep -c 3 out) = 3 ]"),
    Script("for i in 1 2 3; do $VARIABLES set-up 2>> out & done; wait; "
           f"[ $(grep -c '^{REFUSED}' out) = 3 ]"),
    on_empty("for i in 1 2 3; do $RUN sql 'CREATE TABLE IF NOT EXISTS notes (body)' >> out && "
             "echo ok >> out & done; wait; [ $(grep -c ok out) = 3 ]; [ ! -s .app.db.lockstep ]"),
    # With variables only, everything works except a DROP TABLE that loses rows.
    Script("$VARIABLES sql 'INSERT INTO notes VALUES (4)'; cmp app.db $MARKER", notes=4),
    Script("$VARIABLES sh -ec '[ -e app.db ] || { count; set-up; }'", REFUSED),
    Script(f"{MISLED} set-up", REFUSED),
    Script("$VARIABLES count; rm .app.db.lockstep; $VARIABLES set-up", notes=0),
    Script("cp $MARKER app.db; $VARIABLES set-up", notes=0),
    Script(f"{MISLED} sql 'DELETE FROM notes; DROP TABLE notes'", notes=NO_TABLE),
    # The option keep_tables refuses a DROP TABLE that loses rows, without any sign of a mistake.
    Script("$KEEP sh -ec '[ $(stat -c %s app.db) -gt 9999 ] || set-up'", "the option keep_tables"),
    Script("$KEEP_DIRECTORY sh -ec '[ -f app.db ] || set-up'", "as in Laravel, repeats them"),
    Script("$KEEP set-up || $RUN set-up", notes=0),
    Script("$VARIABLES count; $KEEP set-up", ".app.db.lockstep. Then run the migration"),
    on_empty("$KEEP sh -ec 'set-up; set-up'"),
    # Only the option disposable lets a deletion empty the cluster.
    Script("$DISPOSABLE count; $DISPOSABLE count"),
    Script("$DISPOSABLE sh -ec 'rm app.db; sql \"CREATE TABLE notes (body)\"'", notes=0),
    Script("$DISPOSABLE sh -ec ': > app.db; sql \"CREATE TABLE notes (body)\"'", notes=0),
    Script("$DISPOSABLE true; rm app.db; $DISPOSABLE test ! -e app.db", notes=NO_TABLE),
    Script("$DISPOSABLE sh -ec 'cat app.db || set-up'", notes=0),
    Script("$DISPOSABLE sh -ec 'rm app.db; for i in 1 2 3; do sql \"CREATE TABLE IF NOT EXISTS "
           "notes (body); INSERT INTO notes VALUES (1), (2)\" & done; wait'", notes=6),
    # The directory of --database stays as it was, and the two forms refuse each other's path.
    Script("$DIRECTORY sh -ec '[ -d app.db ]; [ -z \"$LD_PRELOAD\" ]; set-up' 2> log; "
           "grep -q -e --file log", notes=0),
    Script("$DIRECTORY true; $RUN count", "remove it with `rm -r`"),
    Script("$RUN true; $DIRECTORY count", "is the marker that --file has made"),
    Script("mkdir app.db; touch app.db/.keep; $DIRECTORY count"),
    Script("$DIRECTORY sh -ec 'cp $MARKER app.db/.ht.sqlite; count'", "has restored nothing"),
    # One `lockstep run` can start another.
    Script("$RUN $RUN sh -ec '[ $(echo $LD_PRELOAD | grep -o preload | grep -c .) = 1 ]; set-up'",
           notes=0),
    Script("$RUN $COPIES cp app.db copy.db"),
]


def install_commands(folder: Path) -> None:
    """Builds the commands of the scripts. They use whichever SQLite the dynamic linker finds."""
    subprocess.run(["cc", "-o", folder / "probe", ROOT / "tests/deploy/package/sqlite_probe.c",
                    "-lsqlite3"], check=True)
    for name, text in [("sql", 'exec probe app.db "$1"'),
                       ("count", "exec probe app.db 'SELECT count(*) FROM notes'"),
                       ("set-up", "exec probe app.db 'DROP TABLE IF EXISTS notes; "
                                  "CREATE TABLE notes (body)'")]:
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)


def variables_for(prefix: Path, folder: Path, addresses: str) -> dict[str, str]:
    """`prefix` holds bin/lockstep and lib/lockstep, and the script runs in `folder`."""
    run, libraries = f"{prefix}/bin/lockstep run", prefix / "lib/lockstep"
    only = f"env LD_LIBRARY_PATH={libraries} LOCKSTEP_FILES={folder}/app.db={addresses}"
    before_option = f"app.db={addresses}{'&' if '?' in addresses else '?'}"
    return {"RUN": f"{run} --file app.db={addresses} --",
            "DISPOSABLE": f"{run} --file {before_option}disposable --",
            "KEEP": f"{run} --file {before_option}keep_tables --",
            "KEEP_DIRECTORY": f"{run} --database {before_option}keep_tables --",
            "COPIES": f"{run} --file app.db={addresses} --allow-copies --",
            "DIRECTORY": f"{run} --database app.db={addresses} --",
            "VARIABLES": only, "PRELOADED": f"{only} LD_PRELOAD={libraries}/liblockstep-preload.so",
            "MARKER": f"{libraries}/marker.db"}


def wrong_outcomes(scripts: Iterable[Script], node: Node,
                   run: Callable[[str], subprocess.CompletedProcess[str]]) -> list[str]:
    """`run` runs a script's text in a new folder, and captures both output streams as one."""
    wrong = []
    for script in scripts:
        node.execute("DROP TABLE IF EXISTS notes", *([] if script.starts_empty else NOTES))
        done = run(script.text)
        rows = node.rows("SELECT count(*) FROM notes")
        notes = rows if isinstance(rows, str) else rows[0][0]
        if (bool(done.returncode), notes) != (bool(script.error), script.notes) or (
                script.error not in done.stdout):
            wrong.append(f"{script} exited with {done.returncode}, left {notes}: {done.stdout}")
    return wrong
