"""Runs a program on a file with Debian's SQLite, and on a node, and compares what it does."""
import sqlite3
import subprocess
from contextlib import closing
from pathlib import Path

from harness import BIN, TIMEOUT, NodeTest

SCHEMA = "SELECT type, name, sql FROM sqlite_master WHERE name NOT GLOB 'sqlite_*' ORDER BY name"


class DriverComparison(NodeTest):
    maxDiff = None

    def transcript(self, folder: str, *command: str | Path) -> list[str]:
        (self.scratch / folder).mkdir()
        done = subprocess.run(command, cwd=self.scratch / folder, capture_output=True,
                              errors="backslashreplace", timeout=TIMEOUT)
        self.assertEqual(done.returncode, 0, f"on a {folder}:\n{done.stdout}{done.stderr}")
        return done.stdout.splitlines()

    def compare(self, *command: str | Path) -> None:
        """The program uses app.db, prints its results, and leaves rows in each table."""
        node = self.node().start()
        expected = self.transcript("file", *command)
        self.assertTrue(expected)
        self.assertEqual(expected, self.transcript("cluster", BIN / "lockstep", "run", "--database",
                                                   f"app.db={node.ready().http}", "--", *command))
        with closing(sqlite3.connect(self.scratch / "file/app.db")) as file:
            queries = [SCHEMA]
            for table in [name for kind, name, _ in file.execute(SCHEMA) if kind == "table"]:
                columns = file.execute("SELECT name FROM pragma_table_info(?)", [table])
                values = ", ".join(f'typeof("{name}"), hex("{name}")' for name, in columns)
                queries.append(f'SELECT rowid, {values} FROM "{table}" ORDER BY rowid')
            for query in queries:
                rows = [list(row) for row in file.execute(query)]
                self.assertTrue(rows, query)
                self.assertEqual(rows, node.rows(query), query)
