#!/usr/bin/env python3
"""Checks that the code still contains each message that the troubleshooting page quotes."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = "docs/operations/troubleshooting.md"


def main() -> int:
    files = (file for top in ("src", "sim", "chaos") for file in (ROOT / top).rglob("*"))
    code = "".join(file.read_text() for file in files if file.suffix in (".cc", ".h"))
    code = re.sub(r'"\s*\n\s*"', "", code)  # Joins string literals that continue on the next line.
    first_cells = re.findall(r"^\| (`[^|]*)\|", (ROOT / PAGE).read_text(), re.M)
    messages = [message for cell in first_cells for message in re.findall(r"`([^`]+)`", cell)]
    missing = [message for message in messages if message not in code]
    for message in missing:
        print(f"{PAGE}: no source file contains the message '{message}'")
    print(f"check_messages: found {len(messages) - len(missing)} of {len(messages)} messages")
    return 1 if missing or not messages else 0


if __name__ == "__main__":
    sys.exit(main())
