#!/usr/bin/env python3
"""Runs the GoogleTest tests that CTest selects, with many tests in each process.

Usage: run_shards.py BUILD_FOLDER [CTEST_SELECTION...]

CTest starts one process for each test. Under the address sanitizer, starting a process and checking
it for leaks takes longer than most tests do. The exit code is 1 if a test fails or does not run.
"""
import json
import os
import re
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

TESTS_PER_SHARD = 40
SHARD_SECONDS = 900
FILTER = "--gtest_filter="


@dataclass(frozen=True)
class Program:
    path: str
    folder: str
    environment: tuple[str, ...]


@dataclass
class Shard:
    program: Program
    tests: list[str]


def list_shards(build_folder: str, selection: list[str]) -> list[Shard]:
    listing = subprocess.check_output(["ctest", "--test-dir", build_folder, "--show-only=json-v1",
                                       *selection])
    tests_of: dict[Program, list[str]] = defaultdict(list)
    for test in json.loads(listing)["tests"]:
        command = test.get("command", [])
        if len(command) < 2 or not command[1].startswith(FILTER):
            sys.exit(f"{test['name']} is not a GoogleTest test, or its program is not built")
        properties = {each["name"]: each["value"] for each in test["properties"]}
        program = Program(command[0], properties["WORKING_DIRECTORY"],
                          tuple(properties.get("ENVIRONMENT", [])))
        tests_of[program].append(command[1].removeprefix(FILTER))
    shards = []
    for program, tests in tests_of.items():
        # Slow tests are usually neighbours, so neighbours go to different shards.
        count = -(-len(tests) // TESTS_PER_SHARD)
        shards += [Shard(program, tests[first::count]) for first in range(count)]
    return shards


def run(shard: Shard) -> bool:
    program = shard.program
    command = [program.path, FILTER + ":".join(shard.tests)]
    result = subprocess.run(["timeout", "-v", "-k", "10", str(SHARD_SECONDS), "env",
                             *program.environment, *command],
                            cwd=program.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            text=True, errors="replace")
    finished = set(re.findall(r"\[ +(?:OK|SKIPPED) +\] ([^\s,]+)", result.stdout))
    unfinished = [test for test in shard.tests if test not in finished]
    if result.returncode == 0 and not unfinished:
        return True
    print(f"{result.stdout}\nFAILED with exit code {result.returncode}:",
          *program.environment, *command, "\nThese tests failed or did not run:",
          *unfinished or ["none"], flush=True)
    return False


def main() -> int:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    shards = list_shards(sys.argv[1], sys.argv[2:])
    if not shards:
        sys.exit(f"CTest selected no test in {sys.argv[1]}")
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        failed = list(pool.map(run, shards)).count(False)
    tests = sum(len(shard.tests) for shard in shards)
    print(f"{tests} tests in {len(shards)} shards, of which {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
