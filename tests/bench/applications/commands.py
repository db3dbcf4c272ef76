"""The loop of the workers that are written in Python. workers.py describes the commands."""
import itertools
import json
import sys
import time
from collections.abc import Callable


def serve(five_reads: Callable[[int], int], **others: Callable[[int], int]) -> None:
    ids = (7 * count % 1990 for count in itertools.count(1))

    def page(reads: int) -> int:
        return sum(five_reads(next(ids)) for _ in range(reads // 5))

    works: dict[str, Callable[[int], int]] = {"page": page, **others}
    for work, size in map(str.split, sys.stdin):
        start = time.perf_counter()
        result = works[work](int(size))
        print(json.dumps([time.perf_counter() - start, result]), flush=True)
