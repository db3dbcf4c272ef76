#!/usr/bin/python3
"""Measures Django's `migrate` on a large table, on one node. See docs/testing/benchmarks.md.

usage: [BIN=DIR] tests/bench/measure_migration.py [ROWS]

It runs one command for each migration, and prints the command's time, the time that Django reports
for the migration, the node's CPU time, and all that the node wrote to files in pages of 4 KiB.
"""
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from harness import ROOT, Node  # noqa: E402

BATCH = 500_000
OPERATIONS = {
    "create": "CreateModel('Item', [('id', models.AutoField(primary_key=True)), "
              "('name', models.TextField(null=True)), "
              "('boss', models.ForeignKey('shop.Item', models.CASCADE, null=True))])",
    "add_field_with_default": "AddField('Item', 'stock', models.IntegerField(default=7))",
    "set_not_null": "AlterField('Item', 'name', models.TextField())",
    "rebuild": "AlterField('Item', 'stock', models.BigIntegerField(default=7))"}
MIGRATION = """from django.db import migrations, models
class Migration(migrations.Migration):
    dependencies = {}
    operations = [migrations.{}]
"""


def write_project(folder: Path, host: str) -> None:
    (folder / "settings.py").write_text(
        "SECRET_KEY, INSTALLED_APPS = 'unused', ['shop']\n"
        f"DATABASES = {{'default': {{'ENGINE': 'lockstep.django', 'HOST': '{host}', "
        "'OPTIONS': {'timeout': 600, 'node_timeout': 600}}}\n")
    migrations = folder / "shop/migrations"
    migrations.mkdir(parents=True)
    (folder / "shop/__init__.py").touch()
    (migrations / "__init__.py").touch()
    previous: list[tuple[str, str]] = []
    for name, operation in OPERATIONS.items():
        (migrations / f"{name}.py").write_text(MIGRATION.format(previous, operation))
        previous = [("shop", name)]


def migrate(folder: Path, name: str) -> float:
    """Returns the seconds that Django reports for the migration."""
    modules = filter(None, [str(ROOT / "clients/python"), os.environ.get("PYTHONPATH")])
    output = subprocess.run(
        [sys.executable, "-B", "-m", "django", "migrate", "--settings=settings", "-v2", "shop",
         name], cwd=folder, env=os.environ | {"PYTHONPATH": ":".join(modules)}, check=True,
        text=True, stdout=subprocess.PIPE).stdout
    return float(re.findall(rf"{name}\.\.\. OK \(([\d.]+)s\)", output)[0])


def written_bytes(node: Node) -> int:
    assert node.process
    return int(re.findall(r"wchar: (\d+)", Path(f"/proc/{node.process.pid}/io").read_text())[0])


def wait_until_idle(node: Node) -> None:
    """A checkpoint of earlier writes would count as the next migration's."""
    before = -1
    while (now := written_bytes(node)) - before > 4096:
        before = now
        time.sleep(3)


def measure(folder: Path, node: Node, rows: int) -> None:
    write_project(folder, node.http)
    first, *names = OPERATIONS
    migrate(folder, first)
    for start in range(0, rows, BATCH):
        node.execute(f"WITH RECURSIVE n(i) AS (SELECT {start + 1} UNION ALL SELECT i + 1 FROM n "
                     f"WHERE i < {min(start + BATCH, rows)}) INSERT INTO shop_item (id, name, "
                     "boss_id) SELECT i, 'item ' || i, i FROM n")
    print(f"{rows:,} rows in {node.rows('PRAGMA page_count')[0][0]:,} pages")
    for name in names:
        wait_until_idle(node)
        cpu, written = node.metric("process_cpu_seconds_total"), written_bytes(node)
        began = time.monotonic()
        reported = migrate(folder, name)
        print(f"{name}: command {time.monotonic() - began:.2f} s, migration {reported:.3f} s, "
              f"node's CPU {node.metric('process_cpu_seconds_total') - cpu:.2f} s, "
              f"{(written_bytes(node) - written) // 4096:,} pages written", flush=True)
        if (found := node.rows("SELECT count(*) FROM shop_item WHERE stock = 7")) != [[rows]]:
            sys.exit(f"expected the default in {rows} rows, but the count is {found}")


def main() -> None:
    if len(sys.argv) > 2 or not all(map(str.isdigit, sys.argv[1:])):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="lockstep-measure.") as scratch:
        node = Node(Path(scratch, "node"))
        try:
            measure(Path(scratch), node.start().ready(),
                    int(sys.argv[1]) if sys.argv[1:] else 10_000_000)
        finally:
            node.kill()


if __name__ == "__main__":
    main()
