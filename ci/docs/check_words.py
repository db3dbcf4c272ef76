#!/usr/bin/env python3
"""Checks that the README stays short. Words are counted as by `wc -w`."""
import sys
from pathlib import Path

README = Path(__file__).resolve().parents[2] / "README.md"
README_LIMIT = 900


def main() -> int:
    count = len(README.read_text().split())
    if count >= README_LIMIT:
        print(f"FAILED: README.md has {count} words, and must have fewer than {README_LIMIT}. "
              "Move details to the manual.")
        return 1
    print(f"check_words: README.md has {count} words")
    return 0


if __name__ == "__main__":
    sys.exit(main())
