#!/usr/bin/env python3
"""Checks the word limits of the README, the manual and each release in the changelog.

Words are counted as by `wc -w`. The manual is every Markdown page below docs/ that is not in
docs/reference/. A release's heading and its section "Upgrading" do not count.
The script first checks itself on small trees at and above the limits.
"""
import re
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
README_LIMIT = 800
MANUAL_LIMIT = 50_000
RELEASE_LIMIT = 400
UPGRADE_STEPS = re.compile(r"^### Upgrading\n.*?(?=^### |\Z)", re.M | re.S)


def words(path: Path) -> int:
    return len(path.read_text().split())


def counts(root: Path) -> Iterator[tuple[str, int, int]]:
    """Yields the name, the words and the limit of each text."""
    yield "README.md", words(root / "README.md"), README_LIMIT
    pages = [page for page in (root / "docs").rglob("*.md")
             if not page.is_relative_to(root / "docs/reference")]
    yield "the manual outside docs/reference/", sum(map(words, pages)), MANUAL_LIMIT
    for release in re.split(r"^## ", (root / "CHANGELOG.md").read_text(), flags=re.M)[1:]:
        heading, _, text = release.partition("\n")
        yield f"CHANGELOG.md, {heading}", len(UPGRADE_STEPS.sub("", text).split()), RELEASE_LIMIT


def excess_in_sample(extra: int) -> list[int]:
    """Checks a tree whose texts each have `extra` words more than their limits."""
    unlimited = "word " * 1000
    files = {
        "README.md": "word " * (README_LIMIT + extra),
        str(Path("docs", "first.md")): "word " * (MANUAL_LIMIT - 1),
        str(Path("docs", "guide", "second.md")): "word\n" * (1 + extra),
        str(Path("docs", "reference", "table.md")): unlimited,
        "CHANGELOG.md": f"# Changelog\n## 2.0\n### Upgrading\n{unlimited}\n"
                        f"### Added\n{'word ' * (RELEASE_LIMIT - 2 + extra)}\n"
                        f"## 1.0\n{'word ' * (RELEASE_LIMIT + extra)}\n### Upgrading\n{unlimited}",
    }
    with tempfile.TemporaryDirectory() as directory:
        for name, text in files.items():
            Path(directory, name).parent.mkdir(parents=True, exist_ok=True)
            Path(directory, name).write_text(text)
        return [count - limit for _, count, limit in counts(Path(directory))]


def main() -> int:
    if any(excess_in_sample(extra) != [extra] * 4 for extra in (0, 1)):
        print("check_words: the self-test counted the words of its sample wrongly")
        return 1
    exit_code = 0
    for name, count, limit in counts(ROOT):
        print(f"check_words: {name}: {count} of at most {limit} words")
        if count > limit:
            print(f"FAILED: {name} is too long. Remove {count - limit} words from it.")
            exit_code = 1
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
