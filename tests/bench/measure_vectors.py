#!/usr/bin/python3
"""Measures the CPU time of a search for the ten nearest vectors, beside sqlite-vec in one node.

usage: [BIN=DIR] tests/bench/measure_vectors.py VEC0_LIBRARY [ROWS [ELEMENTS...]]

The defaults are 50,000 rows of 384, 768, 1,536 and 3,072 floats. The queries take turns, and each
figure is the median of the node's CPU time. The plain scan reads every vector and computes nothing.
The exit code is 1 if a search takes longer than sqlite-vec's, or 1.2 times as long below 768.
"""
import ctypes
import random
import statistics
import struct
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from harness import Failure, Node  # noqa: E402

ROUNDS = 9
BATCH_ROWS = 1024
METRICS = ("cosine", "l2")


def random_floats(count: int) -> str:
    numbers = (random.gauss(0, 1) for _ in range(count))
    return f"x'{struct.pack(f'<{count}f', *numbers).hex()}'"


def fill(node: Node, rows: int, elements: int) -> None:
    """The vectors of a batch are overlapping parts of one random sequence."""
    node.execute(f"CREATE TABLE docs(id INTEGER PRIMARY KEY, v F32_BLOB({elements}))",
                 *(f"CREATE INDEX {metric} ON docs(libsql_vector_idx(v, 'metric={metric}'))"
                   for metric in METRICS))
    for first in range(0, rows, BATCH_ROWS):
        count = min(BATCH_ROWS, rows - first)
        node.execute(f"WITH n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {count}) "
                     f"INSERT INTO docs SELECT {first} + i, "
                     f"substr({random_floats(elements + count)}, 4 * i + 1, {4 * elements}) FROM n")
    for metric in METRICS:
        node.execute(f"CREATE VIRTUAL TABLE vec_{metric} USING "
                     f"vec0(v float[{elements}] distance_metric={metric})")
        for first in range(0, rows, BATCH_ROWS):
            node.execute(f"INSERT INTO vec_{metric}(rowid, v) SELECT id, v FROM docs "
                         f"WHERE id >= {first} LIMIT {BATCH_ROWS}")
    node.call("/snapshot", b"")


def cpu_milliseconds(node: Node) -> float:
    assert node.process is not None
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(node.process.pid, ctypes.byref(clock)) != 0:
        raise node.failure("has no CPU clock")
    return 1000 * time.clock_gettime(clock.value)


def measure(node: Node, metric: str, elements: int) -> list[float]:
    """Returns the times of vector_top_k, of sqlite-vec and of the plain scan."""
    times: list[list[float]] = [[], [], []]
    for _ in range(ROUNDS):
        query = random_floats(elements)
        statements = (f"SELECT id FROM vector_top_k('{metric}', {query}, 10)",
                      f"SELECT rowid FROM vec_{metric} WHERE v MATCH {query} AND k = 10",
                      "SELECT count(*) FROM docs WHERE v > x''")
        results = []
        for samples, sql in zip(times, statements):
            before = cpu_milliseconds(node)
            results.append(node.rows(sql))
            samples.append(cpu_milliseconds(node) - before)
        if str in map(type, results) or sorted(results[0]) != sorted(results[1]):
            raise Failure(f"a query has failed, or the searches disagree: {results}")
    return [statistics.median(samples) for samples in times]


def main() -> int:
    if len(sys.argv) < 2 or not Path(sys.argv[1]).is_file():
        sys.exit(__doc__)
    rows = int(sys.argv[2]) if len(sys.argv) > 2 else 50_000
    random.seed(1)
    has_missed = False
    print("| Floats | Metric | `vector_top_k` | sqlite-vec | Speed-up | Plain scan |")
    print("|--:|---|--:|--:|--:|--:|")
    for elements in list(map(int, sys.argv[3:])) or [384, 768, 1536, 3072]:
        with tempfile.TemporaryDirectory() as scratch:
            node = Node(Path(scratch, "node"), "-extensions-path", Path(sys.argv[1]).resolve())
            try:
                fill(node.start().ready(), rows, elements)
                for metric in METRICS:
                    ours, theirs, scan = measure(node, metric, elements)
                    has_missed |= ours / theirs > (1.2 if elements < 768 else 1)
                    print(f"| {elements:,} | {metric} | {ours:.0f} ms | {theirs:.0f} ms | "
                          f"{theirs / ours:.2f} | {scan:.0f} ms |", flush=True)
            finally:
                node.kill()
    return int(has_missed)


if __name__ == "__main__":
    sys.exit(main())
