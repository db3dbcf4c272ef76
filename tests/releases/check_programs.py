#!/usr/bin/env python3
"""Checks that the shell scripts, recipes and library scenarios of earlier releases still work.

Each NAME.sh in RELEASE/shell/ and RELEASE/recipes/ must do what NAME.expected says, the guide to
moving an application must print what it shows, and the SQLite library must pass the release's
table. The expectations come from the release itself. RELEASE/SHA256SUMS guards them, and only a
corrections.toml can replace one. $BIN names the folder of the programs, by default
build/release/bin. The exit code is 1 if anything differs.
"""
import argparse
import difflib
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
from support import RELEASES  # noqa: E402
import checksums  # noqa: E402
from corrections import corrected  # noqa: E402
from guides import FRAMEWORK_GUIDES, MOVE_GUIDE, follow  # noqa: E402
from harness import BIN, Failure  # noqa: E402
from library_table import TABLE, check_table  # noqa: E402
from requirements import require_packages  # noqa: E402
from transcript import transcript, without_new_messages  # noqa: E402
from verdicts import WrongData  # noqa: E402

# The slowest come first.
PROGRAMS = [TABLE, MOVE_GUIDE, "recipes/*.sh", "shell/*.sh"]
FRAMEWORK_PROGRAMS = [*FRAMEWORK_GUIDES, "frameworks/*.sh"]
PACKAGES = ["sqlite3", "ruby-activerecord", "ruby-sqlite3", "php-cli", "php-sqlite3",
            "nginx-light"]
JOBS = 4
RECORDING_RUNS = 3


def check_script(script, binaries):
    expected = corrected(script.with_suffix(".expected"))
    found = transcript(script, binaries)
    if without_new_messages(found, expected) != expected:
        raise WrongData("it behaves differently:\n" + "\n".join(difflib.unified_diff(
            expected.split("\n"), found.split("\n"), "expected", "found", lineterm="")))
    return "as recorded"


def passes(program):
    check = {".sh": check_script, ".txt": follow, ".toml": check_table}[program.suffix]
    try:
        text, has_passed = check(program, BIN), True
    except Failure as failure:
        text, has_passed = f"FAILED: {failure}", False
    print(f"{'/'.join(program.parts[-3:])}: {text}\n", end="", flush=True)
    return has_passed


def record(release):
    """Writes the missing transcripts. Only the release's own programs may make them."""
    for program in "lockstepd", "lockstep":
        version = subprocess.check_output([BIN / program, "-version"], text=True)
        if not re.search(rf"commit {release.name}[,)]", version):
            raise Failure(f"{BIN / program} is not of that release: {version.splitlines()[0]}")
    checksums.verify(release, allow_new=True)
    for script in sorted(release.glob("*/*.sh")):
        if not (expected := script.with_suffix(".expected")).exists():
            with ThreadPoolExecutor() as pool:
                found = set(pool.map(transcript, [script] * RECORDING_RUNS, [BIN] * RECORDING_RUNS))
            if len(found) > 1:
                raise Failure(f"{script.name} is not deterministic:\n" + "\n".join(found))
            expected.write_text(found.pop())
            print(f"Recorded {expected}.", flush=True)
    checksums.list_new_files(release)


def releases_with_programs(folder):
    return sorted({path.parent for name in ("shell", checksums.CHECKSUMS)
                   for path in folder.glob(f"*/{name}")})


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--releases", type=Path, default=RELEASES)
    parser.add_argument("--frameworks", action="store_true",
                        help="run the programs that need `ci/setup drivers` instead")
    parser.add_argument("-k", "--match", default="", metavar="REGEX",
                        help="run only the programs whose paths match, such as shell/temp")
    parser.add_argument("--record", metavar="RELEASE",
                        help="record new scripts with that release's programs in $BIN")
    options = parser.parse_args()
    folder = options.releases.resolve()
    if deleted := checksums.deleted_files(folder):
        sys.exit(f"FAILED: Git history has {', '.join(deleted)}, but {folder} does not. Recorded "
                 "files are never deleted, so restore them.")
    releases = [folder / options.record] if options.record else releases_with_programs(folder)
    for release in releases:
        try:
            (record if options.record else checksums.verify)(release)
        except Failure as failure:
            sys.exit(f"{release.name}: FAILED: {failure}")
    if options.record:
        return 0
    require_packages(*(["drivers"] if options.frameworks else ["full-tests", *PACKAGES]))
    programs = [file for pattern in (FRAMEWORK_PROGRAMS if options.frameworks else PROGRAMS)
                for release in releases for file in sorted(release.glob(pattern))
                if re.search(options.match, str(file.relative_to(folder)))]
    if not programs:
        parser.error(f"no program in {folder} matches '{options.match}'")
    with ThreadPoolExecutor(JOBS) as pool:
        results = list(pool.map(passes, programs))
    print(f"{sum(results)} of {len(results)} programs behave as recorded")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
