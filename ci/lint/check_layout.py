#!/usr/bin/env python3
"""Checks the include order of sub-folders (ci/lint/layers.txt).

Prints one line for each violation. The exit code is 1 if there is one.
"""
import argparse
import re
import sys
from collections.abc import Iterator
from pathlib import Path

INCLUDE = re.compile(r'\s*#\s*include\s+"([^"]+)"')


def read_layers(root: Path) -> dict[Path, list[str]]:
    lines = (root / "ci/lint/layers.txt").read_text().splitlines()
    pairs = (line.split(":") for line in lines if line and not line.startswith("#"))
    return {Path(module): order.split() for module, order in pairs}


def sub_folders(root: Path) -> Iterator[Path]:
    for path in sorted([*root.glob("sim/*/*"), *root.glob("src/*/*")]):
        if path.is_dir():
            yield path.relative_to(root)


def order_violations(root: Path, module: Path, order: list[str]) -> Iterator[str]:
    for path in sorted((root / module).rglob("*")):
        if path.suffix not in (".cc", ".h"):
            continue
        file = path.relative_to(root)
        layer = str(file.parent.relative_to(module))
        if layer not in order:
            yield f"{file}: its folder has no place in the order. Add it to ci/lint/layers.txt."
            continue
        for number, line in enumerate(path.read_text().splitlines(), start=1):
            if not (match := INCLUDE.match(line)):
                continue
            # Headers are named relative to the root of the tree, or to src/.
            for header in (Path(match[1]), Path("src", match[1])):
                if (header.is_relative_to(module) and str(header.parent.relative_to(module))
                        in order[order.index(layer) + 1:]):
                    yield (f"{file}:{number}: {match[1]} is in a higher layer. Move the shared "
                           "code down (the order is in ci/lint/layers.txt).")


def violations(root: Path) -> Iterator[str]:
    layers = read_layers(root)
    for folder in sub_folders(root):
        if folder.parent not in layers:
            yield f"{folder}: {folder.parent} has sub-folders but no line in ci/lint/layers.txt."
    for module, order in layers.items():
        yield from order_violations(root, module, order)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("root", nargs="?", type=Path, default=Path(__file__).resolve().parents[2])
    found = list(violations(parser.parse_args().root))
    print("\n".join(found) if found else "check_layout: the include order is valid")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
