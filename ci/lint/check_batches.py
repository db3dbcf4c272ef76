#!/usr/bin/env python3
"""Finds private names that hide a header's name from another folder of their unity batch.

A file's anonymous namespace stays visible in the rest of its batch (ci/lib/batches.txt). If it has
`is_control(char)`, a later file calls that instead of the `is_control(uint32_t)` of a header, and
the compiler says nothing. The exit code is 1 if there is such a name.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMMENT_OR_STRING = re.compile(r'//.*|"(?:\\.|[^"\\\n])*"')
ANONYMOUS_NAMESPACE = re.compile(r"^namespace \{$.*?^\}  // namespace$", re.M | re.S)
BASE_CLASSES = re.compile(r"(?: final)? : (?:public|private) [^{]*\{")
# clang-format indents only what is inside a class or a function.
DECLARED_NAME = re.compile(
    r"^(?=[\w\[])(?!namespace|using namespace|static_assert)(?:[^(={\n]*?[ *&])?(\w+) ?[(={]", re.M)


def declared_names(code: str) -> set[str]:
    return set(DECLARED_NAME.findall(BASE_CLASSES.sub(" {", COMMENT_OR_STRING.sub("", code))))


def free_names(code: str) -> set[str]:
    return set(re.findall(r"(?<![\w.])(?<!->)(?<!::)\w+", COMMENT_OR_STRING.sub("", code)))


def included_names(file: Path, known: dict[Path, set[str]]) -> set[str]:
    """The names that the project's headers declare for this file."""
    names: set[str] = set()
    for name in re.findall(r'^#include "(.*)"', file.read_text(), re.M):
        for header in filter(Path.is_file, [ROOT / name, ROOT / "src" / name]):
            if header not in known:
                known[header] = declared_names(header.read_text())
                known[header] |= included_names(header, known)
            names |= known[header]
    return names


def violations() -> Iterator[str]:
    known: dict[Path, set[str]] = {}
    for line in (ROOT / "ci/lib/batches.txt").read_text().splitlines():
        folders = [] if line.startswith("#") else line.split()
        files = [file for folder in folders for file in sorted((ROOT / folder).glob("*.cc"))]
        private = {file: declared_names("".join(ANONYMOUS_NAMESPACE.findall(file.read_text())))
                   for file in files}
        for user in files:
            used = (free_names(user.read_text()) & included_names(user, known)) - private[user]
            for owner in files:
                if owner.parent != user.parent:
                    yield from (f"{owner.relative_to(ROOT)}: the private name {name} can hide the "
                                f"one that {user.relative_to(ROOT)} takes from a header. Rename "
                                "it, or put the two folders into different batches."
                                for name in sorted(used & private[owner]))


def main() -> int:
    found = list(violations())
    print("\n".join(found) if found else "check_batches: no private name hides a header's name")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
