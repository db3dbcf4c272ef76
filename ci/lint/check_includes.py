#!/usr/bin/env python3
"""Parses the most recently changed C++ files one by one, to find missing includes.

The unity build hides a missing include when an earlier file of the batch has it. Parsing every
file alone takes half an hour, which `ci/test clang` does. The exit code is 1 if a file fails.
"""
import argparse
import json
import os
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DATABASE = ROOT / "build/clang/compile_commands.json"


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).splitlines()


def recent_files() -> list[str]:
    """Returns changed files, uncommitted and newest changes first."""
    return (git("ls-files", "--others", "--exclude-standard") + git("diff", "--name-only", "HEAD")
            + git("log", "--max-count=200", "--format=", "--name-only"))


def sources_among(names: list[str]) -> list[str]:
    """Returns the absolute paths of the C++ files. A header stands for its .cc."""
    return list(dict.fromkeys(str((ROOT / name).with_suffix(".cc"))
                              for name in names if name.endswith((".cc", ".h"))))


def parses(entry: dict[str, str]) -> bool:
    command = shlex.split(entry["command"])
    output = command.index("-o")
    command[output:output + 2] = ["-fsyntax-only"]
    command.remove("-c")
    return subprocess.run(command, cwd=entry["directory"]).returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=60, help="how many files (default 60)")
    parser.add_argument("--changed", nargs="+", metavar="FILE",
                        help="parse only the C++ files among these")
    options = parser.parse_args()
    subprocess.run(["cmake", "--preset", "clang", "-Wno-dev"], cwd=ROOT, check=True,
                   stdout=subprocess.DEVNULL)
    entries = {entry["file"]: entry for entry in json.loads(DATABASE.read_text())}
    sources = sources_among(options.changed or recent_files())
    chosen = [entries[file] for file in sources if file in entries][:options.count]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        failures = list(pool.map(parses, chosen)).count(False)
    print(f"check_includes: {failures} of {len(chosen)} files do not compile alone")
    return 1 if failures or not (chosen or options.changed) else 0


if __name__ == "__main__":
    sys.exit(main())
