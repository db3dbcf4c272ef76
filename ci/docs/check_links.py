#!/usr/bin/env python3
"""Checks the links between Markdown pages, and the pages that code and messages name.

Every relative link must lead to a file and, if it has an anchor, to a heading. Every page below
docs/ must be listed in docs/README.md, but an old changelog in CHANGELOG.md. The exit code is 1 if
something is wrong.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ["chaos", "ci", "clients", "deps", "docs", "fuzz", "jepsen", "sim", "src", "tests"]
LINK = re.compile(r"\]\((?!\w+:)([^)\s]+)\)")
NAMED_PAGE = re.compile(r"\bdocs/[\w/-]+\.md(?:#[\w-]+)?")
URL = re.compile(r"\bhttps?://\S+")
CODE_BLOCK = re.compile(r"^```.*?^```", re.M | re.S)


def anchors(page: Path) -> set[str]:
    """Returns the anchors that GitHub and GitLab generate for the headings of a page."""
    headings = re.findall(r"^#+ (.*)", CODE_BLOCK.sub("", page.read_text()), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def references(file: Path) -> Iterator[tuple[str, Path]]:
    """Yields each reference, with the path that it names."""
    text = file.read_text(errors="replace")
    if file.suffix == ".md":
        for link in LINK.findall(re.sub(r"`[^`\n]*`", "", CODE_BLOCK.sub("", text))):
            yield link, (file.parent / (link.partition("#")[0] or file.name)).resolve()
    for name in NAMED_PAGE.findall(URL.sub("", text)):
        yield name, ROOT / name.partition("#")[0]


def problems() -> Iterator[str]:
    files = [*ROOT.iterdir(), *(file for top in FOLDERS for file in (ROOT / top).rglob("*"))]
    for file in sorted(file for file in files if file.is_file()):
        for reference, target in references(file):
            anchor = reference.partition("#")[2]
            if not target.exists():
                yield f"{file.relative_to(ROOT)}: {reference} does not exist"
            elif anchor and anchor not in anchors(target):
                yield f"{file.relative_to(ROOT)}: {reference} names no heading"
    index = ROOT / "docs/README.md"
    listed = {index, *(target for _, target in references(index))}
    listed |= {target for _, target in references(ROOT / "CHANGELOG.md")
               if target.parent.name == "changelog"}
    for page in sorted(set((ROOT / "docs").rglob("*.md")) - listed):
        yield f"docs/README.md: {page.relative_to(ROOT)} is not listed"


def main() -> int:
    found = list(problems())
    print("\n".join(found) if found else "check_links: all links are valid")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
