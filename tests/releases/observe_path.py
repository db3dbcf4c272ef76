"""Lists what programs find at the path of `lockstep run --file`, and what may be done with it.

The lines have the placeholders of observe_library.py.
"""
import shlex

from observe_library import outcome
from support import sha256

FILE = "--file shop.db=NODE"
COUNT = "SELECT count(*) FROM orders"
FILE_TESTS = ("sh -c 'for t in e f s; do test -$t shop.db && echo $t; done; "
              "test -d shop.db-wal && echo wal; true'")
VARIABLES = {"LD_LIBRARY_PATH": "$LIBRARY", "LD_PRELOAD": "$LIBRARY/liblockstep-preload.so",
             "LOCKSTEP_FILES": "$HERE/shop.db=NODE"}


def guest(*steps, path="shop.db"):
    return f"GUEST {path} {shlex.join(steps)}"


def facts(node, folder):
    """Each step leaves its files and tables to the next."""
    library = node.binaries.parent / "lib/lockstep"
    names = {"$LIBRARY": str(library), "$HERE": str(folder), "NODE": node.http}
    marker, note = folder / "shop.db", folder / ".shop.db.lockstep"

    def start(line, variables):
        return outcome(node.binaries, folder, names, line, variables)

    def run(when, command, flags=FILE):
        return f"{when}, " + start(f"lockstep run {flags} -- {command}", {})

    yield from (f"the library's folder has {file.name}" for file in library.iterdir()
                if not file.suffix[1:].isdigit() or file.name.endswith(".so.0"))
    yield run("without tables", FILE_TESTS)
    yield run("without tables", guest(*(f"CREATE TABLE {table} AS SELECT 1 AS v"
                                        for table in ("orders", "first", "second"))))
    yield run("with tables", FILE_TESTS)
    for name, file in ("the marker", marker), ("marker.db", library / "marker.db"):
        if file.is_file():
            yield f"{name} has the SHA-256 {sha256(file.read_bytes())}"
    yield from (f"the note is {file.name}" for file in folder.glob(".shop.db*"))

    yield run("with the marker", guest(COUNT, "DROP TABLE first"))
    yield run("with the marker", "sh -c 'touch shop.db && chmod 600 shop.db && "
                                 "flock shop.db true && rm -f shop.db-wal'")
    yield run("with the marker", "printenv LD_LIBRARY_PATH LD_PRELOAD LOCKSTEP_FILES")
    yield run("with the marker", "cp shop.db allowed.db", f"--allow-copies {FILE}")
    yield run("with the marker", "true", "--database shop.db=NODE")
    yield start(guest(COUNT), VARIABLES)
    yield start(guest(COUNT, path="alias.db"),
                VARIABLES | {"LOCKSTEP_ALIASES": "$HERE/shop.db=$HERE/alias.db"})
    yield start(f"lockstep run --file shop.db -- {guest(COUNT)}", {"LOCKSTEP_URLS": "http://NODE"})

    yield run("with the marker", "cp shop.db refused.db")
    yield run("after a copy", guest("DROP TABLE second", COUNT))
    note.unlink(missing_ok=True)
    yield run("without the note", guest("DROP TABLE second"))
    (folder / "users.json").write_text("[]")
    yield run("with a file of another kind", "true", "--file users.json=NODE")
    marker.unlink(missing_ok=True)
    yield run("after a deletion", guest(COUNT, "DROP TABLE orders"))
    marker.unlink(missing_ok=True)
    yield run("after a deletion", guest(COUNT), f"{FILE}?disposable")


def observe_path(node, scratch, lists):
    """The node must have no tables."""
    folder = scratch.resolve() / "path"
    folder.mkdir()
    lists["library-path"] = set(facts(node, folder))
