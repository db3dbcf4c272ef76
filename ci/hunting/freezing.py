"""Builds the simulator from the committed source, and copies it where no later build changes it."""
import hashlib
import os
import shutil
import subprocess
from pathlib import Path

from .store import HuntError, Source, Store

# What decides the result of a seed. A commit that changes only other files keeps its source.
SOURCE_PATHS = ["CMakeLists.txt", "deps", "sim", "src"]
CHANGES_SHOWN = 5


def git(root: Path, *arguments: str) -> str:
    done = subprocess.run(["git", *arguments], cwd=root, text=True, capture_output=True)
    if done.returncode != 0:
        raise HuntError(f"a hunt needs a Git checkout, but git {arguments[0]} failed in {root}: "
                        f"{done.stderr.strip()}")
    return done.stdout


def committed_source(root: Path) -> str:
    trees = git(root, "ls-tree", "HEAD", "--", *SOURCE_PATHS)
    return hashlib.sha256(trees.encode()).hexdigest()[:12]


def uncommitted_changes(root: Path) -> list[str]:
    return git(root, "status", "--porcelain", "--untracked-files=all", "--",
               *SOURCE_PATHS).splitlines()


def require_committed(root: Path) -> None:
    if changes := uncommitted_changes(root):
        shown = "".join(f"  {change}\n" for change in changes[:CHANGES_SHOWN])
        more = f"  and {len(changes) - CHANGES_SHOWN} more\n" if changes[CHANGES_SHOWN:] else ""
        raise HuntError(
            f"the source has uncommitted changes, so no commit would repeat its seeds:\n{shown}"
            f"{more}Commit them, or go on with the last frozen simulator: ci/hunt resume")


def freeze(root: Path, store: Store, tuned: bool) -> Source:
    """Returns the source of HEAD. It builds only if the store lacks a suitable simulator."""
    name = committed_source(root)
    source = store.source(name)
    if source.simulator.exists() and (source.build()[1] or not tuned):
        if uncommitted_changes(root):
            print("hunt: the frozen simulator does not test your uncommitted changes")
        return source
    require_committed(root)
    commit = git(root, "rev-parse", "--short=8", "HEAD").strip()
    # An unusable folder should fail before the build, and not after it.
    source.folder.mkdir(parents=True, exist_ok=True)
    command, built = (["ci/tune"], "tuned") if tuned else (["ci/build", "lockstep-sim"], "release")
    if subprocess.run(command, cwd=root).returncode != 0:
        raise HuntError(f"{' '.join(command)} failed; see its output above")
    require_committed(root)
    if committed_source(root) != name:
        raise HuntError("another source was committed during the build. Run ci/hunt again.")
    temporary = source.folder / f".lockstep-sim.{os.getpid()}"
    shutil.copy(root / "build" / built / "bin/lockstep-sim", temporary)
    temporary.replace(source.simulator)
    source.describe_build(commit, tuned)
    return source
