#!/usr/bin/env python3
"""Runs the linters of each language on all but the exempt files.

Files that existed in release 0.1.0 are exempt, and ci/lint/exempt.txt lists them. mypy skips
tests. The exit code is 1 if a linter reports a problem.
"""
import argparse
import os
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/support"))
from requirements import lacks_go  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
SOURCE_ROOTS = [".ci", "chaos", "ci", "clients", "deps", "docs", "fuzz", "jepsen", "sim", "src",
                "tests"]
DATA_FOLDERS = ["clients/python/build", "fuzz/corpus", "tests/data"]
# This package is checked as a whole, with the settings in its pyproject.toml.
PYTHON_CLIENT = Path("clients/python")
# These scripts are joined into one page and share their globals, so they cannot be checked alone.
JOINED_SCRIPTS = "sim/report/page/*.js"
# Scripts import modules from tests/support, and ci/hunt imports the package beside it.
SHARED_MODULES = "tests/support:ci"
# The harnesses and benchmarks in these folders are not tests themselves, so mypy checks them.
TYPED_TEST_FOLDERS = ["tests/bench", "tests/deploy", "tests/e2e", "tests/support"]
LANGUAGES = {".c": "C++", ".cc": "C++", ".h": "C++", ".go": "Go", ".js": "JavaScript",
             ".py": "Python", ".sh": "shell", ".ts": "TypeScript", ".java": "Java",
             ".php": "PHP", ".pl": "Perl", ".rb": "Ruby"}
INTERPRETERS = {b"python": "Python", b"ruby": "Ruby", b"perl": "Perl"}
EXEMPT_LIST = "ci/lint/exempt.txt"
BATCH_LIST = "ci/lib/batches.txt"
# The preset compiles each file alone, so its compilation database has an entry for each.
CONFIGURE = ["cmake", "--preset", "clang", "-Wno-dev"]
DATABASE = "build/clang"
# The programs that were written against earlier releases. Their files must not change.
RELEASED_PROGRAMS = "tests/releases/*/clients/*"
CLANG_TIDY = "clang-tidy-22"


def language_of(file: Path) -> str | None:
    if file.suffix:
        return LANGUAGES.get(file.suffix)
    with file.open("rb") as stream:
        first_line = stream.readline()
    if not first_line.startswith(b"#!"):
        return None
    return next((name for program, name in INTERPRETERS.items() if program in first_line), "shell")


def new_files() -> list[Path]:
    lines = Path(EXEMPT_LIST).read_text().splitlines()
    exempt = {Path(line) for line in lines if not line.startswith("#")}
    if gone := sorted(str(file) for file in exempt if not file.is_file()):
        sys.exit(f"{EXEMPT_LIST} lists files that do not exist: {' '.join(gone)}\n"
                 "Update the line of a moved file, and remove the line of a deleted one.")
    return [file for top in SOURCE_ROOTS for file in sorted(Path(top).rglob("*"))
            if file.is_file() and not file.is_symlink() and file not in exempt
            and not file.match(JOINED_SCRIPTS)
            and not any(file.is_relative_to(data) for data in DATA_FOLDERS)]


def is_test(file: Path) -> bool:
    typed = any(file.is_relative_to(folder) for folder in TYPED_TEST_FOLDERS)
    return file.stem.endswith("_test") or ("tests" in file.parts[:-1] and not typed)


def batches(files: list[Path]) -> list[list[Path]]:
    """Groups C++ files, because parsing library headers is most of clang-tidy's time.

    The groups follow those of the unity build, so their names do not collide. Fuzz targets, test
    support code and files with a main function stay alone.
    """
    lines = [line.split() for line in Path(BATCH_LIST).read_text().splitlines()
             if not line.startswith("#")]
    batch_of = {Path(folder): Path(line[0]) for line in lines for folder in line}
    groups: dict[Path, list[Path]] = defaultdict(list)
    for file in files:
        in_tests = file.parts[0] == "tests"
        alone = file.suffix != ".h" and (
            file.parts[0] in ("deps", "fuzz") or file.stem.endswith("main") or file.suffix == ".c"
            or (in_tests and not file.stem.endswith("_test")))
        batch = Path(*file.parts[:2]) if in_tests else batch_of.get(file.parent, file.parent)
        groups[file if alone else batch].append(file)
    return [main_file_first(group) for group in groups.values()]


def with_neighbours(changed: list[Path]) -> list[Path]:
    """Returns the new files that a full run checks together with one of `changed`."""
    files = new_files()
    touched = set(changed) & set(files)
    cpp = [file for file in files if language_of(file) == "C++"]
    folders = {(file.parent, language_of(file)) for file in touched}
    return ([file for batch in batches(cpp) if touched.intersection(batch) for file in batch]
            + [file for file in files
               if file not in cpp and (file.parent, language_of(file)) in folders])


def main_file_first(group: list[Path]) -> list[Path]:
    """`#pragma once` does not protect the main file, so no other file may include it."""
    text = "".join(file.read_text() for file in group)
    return sorted(group, key=lambda file: (file.suffix == ".h", f'/{file.name}"' in text))


def write_prelude(first: Path, others: list[Path]) -> Path:
    """Writes a header that includes `others`, giving each test its own `namespace THIS_FILE`."""
    prelude = ROOT / DATABASE / "lint" / f"{re.sub(r'[^a-z0-9]', '_', str(first))}.h"
    prelude.parent.mkdir(exist_ok=True)
    name = "#undef THIS_FILE\n#define THIS_FILE file_{}\n"
    includes = (f'{name.format(number)}#include "{file.resolve()}"\n'
                for number, file in enumerate(others, 1))
    prelude.write_text("".join(includes) + name.format(0))
    return prelude


def go_module_flags(package: Path) -> list[str]:
    """Lets Go raise the requirements of a released program, in a copy of its go.mod."""
    if not package.match(RELEASED_PROGRAMS):
        return []
    copy = ROOT / "build/lint" / package
    copy.mkdir(parents=True, exist_ok=True)
    for name in "go.mod", "go.sum":
        shutil.copyfile(package / name, copy / name)
    return [f"-modfile={copy / 'go.mod'}", "-mod=mod"]


def commands(language: str, files: list[Path]) -> Iterator[list[str]]:
    names = [str(file) for file in files]
    if language == "C++":
        subprocess.run(CONFIGURE, check=True, stdout=subprocess.DEVNULL)
        for first, *others in batches(files):
            if first.suffix == ".c" and first.parts[0] == "tests":
                # Its test compiles it, and clang-tidy would guess the flags of a C++ file.
                yield [CLANG_TIDY, "--quiet", "--config-file=.clang-tidy", str(first), "--"]
                continue
            checked = "|".join(re.escape("/".join(file.parts[-2:])) for file in [first, *others])
            yield [CLANG_TIDY, "--quiet", "--config-file=.clang-tidy", "-p", DATABASE,
                   f"--extra-arg=-I{ROOT}", f"--header-filter=(^|/)({checked})$",
                   # A batch gets the flags of its first file, and another one may need this.
                   "--extra-arg=-DSQLITE_ENABLE_PREUPDATE_HOOK",
                   f"--extra-arg=-include{write_prelude(first, others)}", str(first)]
    elif language == "shell":
        yield ["shellcheck", "--external-sources", *names]
    elif language == "JavaScript":
        yield ["tsc", "--allowJs", "--checkJs", "--noEmit", "--strict", "--skipLibCheck",
               "--target", "es2021", "--lib", "es2021,dom,dom.iterable", *names]
        # A Node.js that is not Debian's does not look for modules in Debian's folders.
        yield ["env", "NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs", "eslint", "--no-eslintrc",
               "--no-ignore", "--config=ci/lint/eslintrc.json", "--format=unix", *names]
    elif language == "TypeScript":
        yield ["ci/lint/check_typescript", *names]
    elif language == "Ruby":
        yield ["rubocop", "--config=ci/lint/rubocop.yml", "--cache=false", "--format=emacs", *names]
    elif language == "PHP":
        yield ["phpcs", "--standard=ci/lint/phpcs.xml", "--report=emacs", "-s", *names]
    elif language == "Perl":
        yield ["perlcritic", "--noprofile", "--stern", *names]
    elif language == "Java":
        yield ["checkstyle", "-c", "ci/lint/checkstyle.xml", *names]
    elif language == "Go":
        for package in [] if lacks_go("go vet") else sorted({file.parent for file in files}):
            # With cgo, this driver would compile a SQLite that no test uses.
            uses_gorm = any('"gorm.io/driver/sqlite"' in file.read_text()
                            for file in package.glob("*.go"))
            yield ["env", f"--chdir={package}", *(["CGO_ENABLED=0"] if uses_gorm else []),
                   "go", "vet", *go_module_flags(package), "."]
    else:
        yield ["flake8", "--config=.flake8", *names]
        # Folders reuse module names, and runs in parallel can corrupt a shared cache.
        sources = [file for file in files if not is_test(file)]
        if client := [file for file in sources if file.is_relative_to(PYTHON_CLIENT)]:
            yield ["env", f"--chdir={PYTHON_CLIENT}", "mypy", "--strict",
                   f"--cache-dir={os.devnull}",
                   *(str(file.relative_to(PYTHON_CLIENT)) for file in client)]
        for folder in sorted({file.parent for file in sources if file not in client}):
            yield ["env", f"MYPYPATH={SHARED_MODULES}", "mypy", "--strict", "--scripts-are-modules",
                   f"--cache-dir={os.devnull}",
                   *(str(file) for file in sources if file.parent == folder)]


def passes(command: list[str]) -> bool:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        print(f"FAILED: {' '.join(command)}\n{done.stdout}", flush=True)
    return done.returncode == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", nargs="*", type=Path, help="check only these, exempt or not")
    parser.add_argument("--only", choices=["c++", "scripts"],
                        help="run only clang-tidy, which takes minutes, or only the other linters")
    parser.add_argument("--changed", action="store_true",
                        help="check what a change of the files can affect, but no exempt file")
    arguments = parser.parse_args()
    chosen = [Path(os.path.relpath(file, ROOT)) for file in arguments.file]
    os.chdir(ROOT)
    by_language: dict[str, list[Path]] = defaultdict(list)
    for file in with_neighbours(chosen) if arguments.changed else chosen or new_files():
        language = language_of(file)
        if language and arguments.only in (None, "c++" if language == "C++" else "scripts"):
            by_language[language].append(file)
    jobs = [command for item in by_language.items() for command in commands(*item)]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        failures = list(pool.map(passes, jobs)).count(False)
    counts = ", ".join(f"{len(files)} {name}" for name, files in sorted(by_language.items()))
    print(f"run_linters: checked {counts or 'no'} files; "
          f"{failures} of {len(jobs)} linter runs failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
