"""Runs a shell script against a new node, and describes all that it did as text.

A transcript has the exit code, both output streams, the files that the script wrote, and the
schema and rows of the node's database. Python's SQLite reads those from a backup.
"""
import re
import sqlite3
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

from guides import make_application
from harness import TIMEOUT, Node, node_environment
from verdicts import WrongData

STANDARD_ERROR = "standard error"
OBJECTS = """SELECT type, name, sql FROM sqlite_master
             WHERE sql NOT NULL AND tbl_name NOT GLOB 'sqlite_lockstep_*' ORDER BY name"""


def escaped(data):
    """Keeps every byte visible. Each line starts with "|", so none can pass for a heading."""
    text = data.replace(b"\\", b"\\\\").decode(errors="backslashreplace")
    text = re.sub(r"[\x00-\x09\x0b-\x1f\x7f]| $", lambda found: f"\\x{ord(found[0]):02x}", text,
                  flags=re.M)
    *lines, rest = text.split("\n")
    return [f"|{line}" for line in lines] + ([f"|{rest}", "(no newline)"] if rest else [])


def contents(file):
    with closing(sqlite3.connect(f"{file.as_uri()}?immutable=1", uri=True)) as database:
        lines = [f"user_version {database.execute('PRAGMA user_version').fetchone()[0]}"]
        for kind, name, sql in database.execute(OBJECTS).fetchall():
            lines += escaped(f"{sql}\n".encode())
            if kind == "table":
                quoted = name.replace('"', '""')
                lines += [f"  {row!r}" for row in database.execute(f'SELECT * FROM "{quoted}"')]
        return lines


def written_files(folder):
    for file in sorted(folder.rglob("*")):
        if file.is_file() and not file.is_relative_to(folder / "input"):
            data, name = file.read_bytes(), file.relative_to(folder)
            if data.startswith(b"SQLite format 3\0"):
                yield f"SQLite file {name}", contents(file)
            else:
                yield f"file {name}", escaped(data)


def run_script(script, node, scratch):
    release, folder = script.parents[1], scratch / "script"
    (folder / "input").mkdir(parents=True)
    make_application(release, scratch / "application")
    environment = node_environment(scratch)
    environment |= {"PATH": f"{node.binaries}:{environment['PATH']}", "NODE": node.http,
                    "LANG": "C.UTF-8", "APPLICATION": str(scratch / "application"),
                    "GUIDES": str(release / "guides"),
                    "LIBRARIES": str(node.binaries.parent / "lib")}
    # Unlike Python, timeout(1) also ends the script's children.
    done = subprocess.run(["timeout", "--signal=KILL", str(2 * TIMEOUT), "sh", script], cwd=folder,
                          env=environment, stdin=subprocess.DEVNULL, capture_output=True)
    backup = scratch / "backup.sqlite"
    backup.write_bytes(node.call("/db/backup"))
    return [(f"exit code {done.returncode}", []), ("standard output", escaped(done.stdout)),
            (STANDARD_ERROR, escaped(done.stderr)), *written_files(folder),
            ("database", contents(backup))]


def transcript(script, binaries):
    """The node starts with the start.sql of the script's folder."""
    with tempfile.TemporaryDirectory(prefix="lockstep-programs.") as name:
        scratch = Path(name).resolve()
        node = Node(scratch / "node", binaries=binaries)
        try:
            node.start().ready().execute(*script.with_name("start.sql").read_text().splitlines())
            sections = run_script(script, node, scratch)
        except sqlite3.Error as error:
            raise WrongData(f"a database cannot be read: {error}") from None
        finally:
            node.kill()
    text = "".join(f"{line}\n" for title, lines in sections for line in [f"== {title}", *lines])
    return text.replace(node.http, "$NODE").replace(str(scratch), "$SCRATCH")


def without_new_messages(found, expected):
    """Drops the lines of standard error that `expected` lacks, because a release may warn more."""
    section = re.compile(rf"(?<=^== {STANDARD_ERROR}\n)(?:(?!== ).*\n)*", re.M)
    known = {line for text in section.findall(expected) for line in text.split("\n")}
    return section.sub(lambda lines: "".join(f"{line}\n" for line in lines[0].split("\n")[:-1]
                                             if line in known), found)
