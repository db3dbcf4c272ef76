"""Keeps a release's programs and results as they were recorded, by a list of their checksums."""
import subprocess
from pathlib import Path

from corrections import CORRECTIONS, read_corrections
from support import Failure, sha256

CHECKSUMS = "SHA256SUMS"
# Any other correction would change a program, and not what is expected of it.
CORRECTABLE = (".expected", ".toml", ".txt")


def listed(release):
    path = release / CHECKSUMS
    lines = path.read_text().splitlines() if path.exists() else []
    return {name: checksum for checksum, name in (line.split("  ", 1) for line in lines)}


def present(release):
    return {str(file.relative_to(release)): sha256(file.read_bytes())
            for file in sorted(release.rglob("*"))
            if file.is_file() and file.name not in (CHECKSUMS, CORRECTIONS)}


def verify(release, allow_new=False):
    """Refuses a changed, missing or unlisted file, and a correction that is not valid."""
    old, new = listed(release), present(release)
    problems = [f"{name} {'has changed' if name in new else 'is missing'}"
                for name in old if new.get(name) != old[name]]
    problems += [f"{name} is not in {CHECKSUMS}" for name in new
                 if name not in old and not allow_new]
    if problems:
        raise Failure(f"{', '.join(problems)}. Recorded files never change. Mark a wrong result "
                      f"in {CORRECTIONS}, as docs/releases.md describes.")
    for path in release.rglob(CORRECTIONS):
        for mark in read_corrections(path.parent):
            if not mark["file"].endswith(CORRECTABLE) or "/" in mark["file"]:
                raise Failure(f"{path}: {mark['file']} is not a file of results in that folder")


def deleted_files(folder):
    """Returns the missing files of the releases that have ever had checksums.

    A file can be deleted together with its checksum, so this asks Git. It finds nothing outside a
    repository, and in a shallow clone only what its commits have had.
    """
    try:
        log = subprocess.run(["git", "log", "--diff-filter=A", "--no-renames", "--name-only", "-z",
                              "--relative", "--format=", "--", "."],
                             cwd=folder, capture_output=True, text=True).stdout
    except FileNotFoundError:
        return []
    added = {Path(name) for name in log.split("\0") if name}
    return sorted(str(file) for file in added
                  if Path(file.parts[0], CHECKSUMS) in added and file.name != CORRECTIONS
                  and not (folder / file).exists())


def list_new_files(release):
    checksums = present(release) | listed(release)
    (release / CHECKSUMS).write_text("".join(f"{checksums[name]}  {name}\n"
                                             for name in sorted(checksums)))
