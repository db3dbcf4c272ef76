#!/usr/bin/env python3
"""Runs CTest for ci/test, and gives a failed test with real processes one more run.

  run_ctest.py BUILD STATE run [CTEST_ARGUMENT...]     runs tests; a repeatable failure is put off
  run_ctest.py BUILD STATE strict [CTEST_ARGUMENT...]  runs tests; every failure is final
  run_ctest.py BUILD STATE repeat                      runs each test that was put off, alone
  run_ctest.py BUILD STATE report                      lists the flaky and the failed tests

BUILD is CTest's folder, and the file STATE keeps the results between these calls. A failure is
repeatable if the test has the label "repeatable" and its output shows nothing that repeats.py
calls final. The exit code is 1 after a final failure.
"""
import json
import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from dataclasses import asdict, dataclass
from pathlib import Path

sys.dont_write_bytecode = True
from repeats import final_failure  # noqa: E402

# With more flaky tests than this, the machine or the product has a fault that a user would notice.
FLAKY_MAX = 3
OUTPUT_BYTES_MAX = 1 << 28
SHOWN_LINES_MAX = 60


@dataclass
class Result:
    # One of passed, skipped, failed, waiting (for its second run) and flaky.
    verdict: str
    reason: str = ""
    output: str = ""


Results = dict[str, Result]


def ctest(build: Path, *arguments: str) -> list[str]:
    return ["ctest", "--test-dir", str(build), "-C", "ci", *arguments]


def repeatable_tests(build: Path) -> set[str]:
    listing = subprocess.check_output(ctest(build, "--show-only=json-v1", "-L", "^repeatable$"))
    return {test["name"] for test in json.loads(listing)["tests"]}


def show_notes(name: str, output: str) -> None:
    """CTest hides the output of a test that passes, but these lines of it are of interest."""
    for reason in re.findall(r"SKIPPED: (.*)", output):
        print(f"SKIPPED {name}: {reason}")
    if name.startswith("ci.sweep."):
        for note in re.findall(r"^note: .* took the defensive branch .*", output, re.MULTILINE):
            print(f"{name}: {note}")


def run_once(build: Path, arguments: list[str]) -> Results:
    report = build / "Testing/results.xml"
    # The report calls a test whose program is missing skipped, so this list names the failures.
    failures = build / "Testing/Temporary/LastTestsFailed.log"
    report.unlink(missing_ok=True)
    failures.unlink(missing_ok=True)
    # CTest has two slots for each core; see tests/process_tests.cmake.
    exit_code = subprocess.call(ctest(
        build, f"-j{2 * len(os.sched_getaffinity(0))}", "--output-on-failure", "--no-tests=error",
        "--output-junit", str(report), "--test-output-size-passed", str(OUTPUT_BYTES_MAX),
        "--test-output-size-failed", str(OUTPUT_BYTES_MAX), *arguments))
    failed = re.findall(r"\d+:(.*)", failures.read_text()) if failures.exists() else []
    if exit_code != 0 and not failed:
        sys.exit(f"run_ctest: CTest exited with code {exit_code}, and named no failed test")
    results = {}
    for case in ElementTree.parse(report).iter("testcase"):
        name, output = case.attrib["name"], case.findtext("system-out") or ""
        show_notes(name, output)
        if name in failed:
            results[name] = Result("failed", final_failure(output) or "", output)
        else:
            is_skipped = case.attrib["status"] != "run" or "SKIPPED: " in output
            results[name] = Result("skipped" if is_skipped else "passed")
    return {name: Result("failed") for name in failed} | results


def put_off_repeatable(build: Path, results: Results) -> None:
    open_failures = {name for name, result in results.items()
                     if result.verdict == "failed" and not result.reason}
    for name in sorted(open_failures and open_failures & repeatable_tests(build)):
        results[name].verdict = "waiting"
        print(f"{name} failed, and runs once more at the end, alone.")


def repeat(build: Path, earlier: Results) -> Results:
    waiting = {name: result for name, result in earlier.items() if result.verdict == "waiting"}
    for name, result in waiting.items():
        if len(waiting) > FLAKY_MAX:
            result.verdict = "failed"
            result.reason = f"{len(waiting)} tests need a second run, and only {FLAKY_MAX} get one"
            continue
        second = run_once(build, ["-R", f"^{re.escape(name)}$"])[name]
        if second.verdict == "passed":
            result.verdict = "flaky"
        else:
            result.verdict, result.reason = "failed", second.reason or "it did not pass alone"
    return waiting


def print_report(results: Results) -> None:
    for name, result in results.items():
        if result.verdict == "flaky":
            print(f"\nFLAKY {name}: it failed, and then passed alone. Fix it next. "
                  "Its first output ended with:")
            for line in result.output.splitlines()[-SHOWN_LINES_MAX:]:
                print(f"    {line}")
    print()
    verdicts = [result.verdict for result in results.values()]
    for name, result in results.items():
        if result.verdict in ("failed", "waiting"):
            print(f"FAILED {name}" + (f" ({result.reason})" if result.reason else ""))
    skipped = verdicts.count("skipped")
    print(f"tests: {verdicts.count('passed') + verdicts.count('flaky')} passed, "
          f"{verdicts.count('failed') + verdicts.count('waiting')} failed"
          + (f", {skipped} skipped" if skipped else ""))


def main() -> int:
    if len(sys.argv) < 4 or sys.argv[3] not in ("run", "strict", "repeat", "report"):
        sys.exit(__doc__)
    build, state, action = Path(sys.argv[1]).resolve(), Path(sys.argv[2]), sys.argv[3]
    stored = json.loads(state.read_text()) if state.exists() else {}
    earlier = {name: Result(**fields) for name, fields in stored.items()}
    if action == "report":
        if earlier:
            print_report(earlier)
        return 0
    results = repeat(build, earlier) if action == "repeat" else run_once(build, sys.argv[4:])
    if action == "run":
        put_off_repeatable(build, results)
    # A test that has failed keeps that result if a later step runs it again.
    kept = {name: result for name, result in earlier.items() if result.verdict == "failed"}
    state.write_text(json.dumps({name: asdict(result)
                                 for name, result in (earlier | results | kept).items()}))
    return int(any(result.verdict == "failed" for result in results.values()))


if __name__ == "__main__":
    sys.exit(main())
