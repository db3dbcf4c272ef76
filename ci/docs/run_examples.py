#!/usr/bin/env python3
"""Runs the `sh` blocks of Markdown pages, in order, in one shell in a scratch directory.

A `json` or `text` block that follows an `sh` block is its expected output, in which "..." matches
any text and white space is ignored. A block after the line <!-- not run --> is skipped. The ports
4001 to 4008 are replaced by free ones.
"""
import argparse
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from harness import ROOT, free_port  # noqa: E402

BLOCK = re.compile(r"^(<!-- not run -->\n)?```(\w*)\n(.*?)^```$", re.M | re.S)
TIMEOUT = 240  # seconds, for all examples together


@dataclass
class Example:
    place: str
    commands: str
    expected: str | None = None


def read_examples(page: Path, ports: dict[str, str]) -> list[Example]:
    text = re.sub(r"\b400[1-8]\b", lambda port: ports[port[0]], page.read_text())
    examples: list[Example] = []
    follows_example = False
    for block in BLOCK.finditer(text):
        skipped, language, body = block.groups()
        if follows_example and language in ("json", "text"):
            examples[-1].expected = body
        follows_example = language == "sh" and not skipped
        if follows_example:
            line = text.count("\n", 0, block.start()) + 1
            examples.append(Example(f"{page}:{line}", body))
    if not examples:
        sys.exit(f"{page} has no example to run.")
    return examples


def matches(expected: str, output: str) -> bool:
    parts = ("".join(part.split()) for part in expected.split("..."))
    return re.fullmatch(".*".join(map(re.escape, parts)), "".join(output.split())) is not None


def run(examples: list[Example], binaries: Path, scratch: Path) -> int | None:
    """Writes the output of example N to N.out and N.err. Returns None after a timeout."""
    script = "".join(f"{{\n{example.commands}}} >~/{number}.out 2>~/{number}.err\n"
                     for number, example in enumerate(examples))
    environment = {**os.environ, "HOME": str(scratch), "PATH": f"{binaries}:{os.environ['PATH']}"}
    shell = subprocess.Popen(["bash", "-ec", script], cwd=scratch, env=environment,
                             stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        return shell.wait(TIMEOUT)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)  # The nodes that the examples started.


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("page", nargs="+", type=Path)
    options = parser.parse_args()
    ports = {str(port): str(free_port()) for port in range(4001, 4009)}
    examples = [example for page in options.page for example in read_examples(page, ports)]
    with tempfile.TemporaryDirectory(prefix="lockstep-docs.", ignore_cleanup_errors=True) as name:
        scratch = Path(name)
        shutil.copytree(ROOT / "docs/examples", scratch / "docs/examples")
        exit_code = run(examples, options.bin.resolve(), scratch)
        started = len(list(scratch.glob("*.out")))
        failures = 0
        for number, example in enumerate(examples[:started]):
            output = (scratch / f"{number}.out").read_text(errors="replace")
            if exit_code != 0 and number == started - 1:
                problem = "timed out" if exit_code is None else f"exited with code {exit_code}"
            elif example.expected is not None and not matches(example.expected, output):
                problem = f"should print\n{example.expected}but printed"
            else:
                continue
            failures += 1
            errors = (scratch / f"{number}.err").read_text(errors="replace")
            print(f"{example.place}: the example {problem}\n{output[:2000]}\n{errors[-500:]}")
    print(f"run_examples: ran {started} of {len(examples)} examples, {failures} failed")
    return 1 if failures or exit_code != 0 else 0


if __name__ == "__main__":
    sys.exit(main())
