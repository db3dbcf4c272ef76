#!/usr/bin/env python3
"""Runs the `sh` blocks of Markdown pages, in order, in one shell in a scratch directory.

A `json` or `text` block that follows an `sh` block is its expected output, in which "..." matches
any text and white space is ignored. A block after the line <!-- not run --> is skipped. A block
after <!-- runs until Ctrl-C --> runs in the background once it has printed "Ctrl-C", and is stopped
before the block that follows <!-- after Ctrl-C -->. A block after <!-- file NAME --> is appended to
that file, and one after <!-- new file NAME --> replaces it. The ports 4001 to 4008 and 4101 to 4108
are replaced by free ones. The last command of a block after <!-- fails --> must exit with code 1.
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
sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/support"))
from harness import ROOT, free_port  # noqa: E402
from verdicts import WrongData  # noqa: E402

BLOCK = re.compile(r"^((?:<!-- [^\n]* -->\n)*)```(\w*)\n(.*?)^```$", re.M | re.S)
FILE_MARK = re.compile(r"<!-- (new )?file (\S+) -->")
TIMEOUT = 240  # seconds, for all examples together


@dataclass
class Example:
    place: str
    commands: str
    expected: str | None = None


def with_marks(commands: str, marks: str) -> str:
    if "<!-- runs until Ctrl-C -->" in marks:
        return (f": >~/background.log\n{commands.strip()} >~/background.log 2>&1 &\n"
                "background=$!\n"
                "until grep -qs Ctrl-C ~/background.log; do\n"
                "kill -0 $background || { cat ~/background.log; exit 1; }; sleep 0.2; done\n")
    if "<!-- after Ctrl-C -->" in marks:
        return f"kill $background; wait $background\n{commands}"
    if "<!-- fails -->" in marks:
        return f"exit_code=0\n{commands.strip()} || exit_code=$?\ntest $exit_code = 1\n"
    if file := FILE_MARK.search(marks):
        return (f"mkdir -p {Path(file[2]).parent}\n"
                f"cat {'>' if file[1] else '>>'}{file[2]} <<'END_OF_FILE'\n{commands}END_OF_FILE\n")
    return commands


def choose_ports() -> dict[str, str]:
    firsts = {4001: free_port(8), 4101: free_port(8)}
    return {str(written + offset): str(free + offset)
            for written, free in firsts.items() for offset in range(8)}


def read_examples(page: Path, ports: dict[str, str]) -> list[Example]:
    text = re.sub(r"\b4[01]0[1-8]\b", lambda port: ports[port[0]], page.read_text())
    examples: list[Example] = []
    follows_example = False
    for block in BLOCK.finditer(text):
        marks, language, body = block.groups()
        if follows_example and language in ("json", "text"):
            examples[-1].expected = body
        follows_example = language == "sh" and "<!-- not run -->" not in marks
        if follows_example or FILE_MARK.search(marks):
            line = text.count("\n", 0, block.start()) + 1
            examples.append(Example(f"{page}:{line}", with_marks(body, marks)))
    if not examples:
        sys.exit(f"{page} has no example to run.")
    return examples


def matches(expected: str, output: str) -> bool:
    parts = ("".join(part.split()) for part in expected.split("..."))
    return re.fullmatch(".*".join(map(re.escape, parts)), "".join(output.split())) is not None


def run(examples: list[Example], variables: dict[str, str], scratch: Path,
        timeout: int) -> int | None:
    """Writes the output of example N to N.out and N.err. Returns None after a timeout."""
    script = "".join(f"{{\n{example.commands}}} >~/{number}.out 2>~/{number}.err\n"
                     for number, example in enumerate(examples))
    environment = {**os.environ, "HOME": str(scratch), **variables}
    shell = subprocess.Popen(["bash", "-ec", script], cwd=scratch, env=environment,
                             stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        return shell.wait(timeout)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)  # The nodes that the examples started.
        # The nodes of ci/start have process groups of their own.
        for pid_file in scratch.glob("**/build/*/node?.pid"):
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid_file.read_text()), signal.SIGKILL)


def passes(examples: list[Example], variables: dict[str, str], scratch: Path,
           timeout: int = TIMEOUT) -> bool:
    """Runs the examples, and prints those that fail."""
    exit_code = run(examples, variables, scratch, timeout)
    started = len(list(scratch.glob("*.out")))
    failures = 0
    for number, example in enumerate(examples[:started]):
        output = (scratch / f"{number}.out").read_text(errors="replace")
        if exit_code != 0 and number == started - 1:
            problem = "it timed out" if exit_code is None else f"it exited with code {exit_code}"
        elif example.expected is not None and not matches(example.expected, output):
            problem = str(WrongData(f"it should print\n{example.expected}but printed"))
        else:
            continue
        failures += 1
        errors = (scratch / f"{number}.err").read_text(errors="replace")
        print(f"{example.place}: the example failed: {problem}\n{output[:2000]}\n{errors[-500:]}")
    print(f"run_examples: ran {started} of {len(examples)} examples, {failures} failed")
    return failures == 0 and exit_code == 0


def imitate_checkout(scratch: Path, first_port: int) -> dict[str, str]:
    """Links the scripts and programs into `scratch`, and returns the variables that they need."""
    (scratch / "ci").mkdir()
    for script in "build", "start":
        (scratch / "ci" / script).write_text(f'#!/bin/sh\nexec "{ROOT}/ci/{script}" "$@"\n')
        (scratch / "ci" / script).chmod(0o755)
    (scratch / "build").mkdir()
    (scratch / "build/release").symlink_to(ROOT / "build/release")
    return {"LOCKSTEP_PORT": str(first_port), "LOCKSTEP_DATA": str(scratch / "build/cluster"),
            "XDG_CACHE_HOME": os.environ.get("XDG_CACHE_HOME") or str(Path.home() / ".cache")}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "build/release/bin")
    parser.add_argument("--from-checkout", action="store_true",
                        help="provide ci/start and build/release, and leave the PATH alone")
    parser.add_argument("page", nargs="+", type=Path)
    options = parser.parse_args()
    ports = choose_ports()
    examples = [example for page in options.page for example in read_examples(page, ports)]
    with tempfile.TemporaryDirectory(prefix="lockstep-docs.", ignore_cleanup_errors=True) as name:
        scratch = Path(name)
        shutil.copytree(ROOT / "docs/examples", scratch / "docs/examples")
        variables = (imitate_checkout(scratch, int(ports["4001"])) if options.from_checkout else
                     {"PATH": f"{options.bin.resolve()}:{os.environ['PATH']}"})
        return 0 if passes(examples, variables, scratch) else 1


if __name__ == "__main__":
    sys.exit(main())
