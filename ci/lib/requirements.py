"""Ends a test whose machine lacks something. With CI=true that is a failure, as in lib.sh."""
import os
import shutil
import sys
from typing import NoReturn


def skip(reason: str) -> NoReturn:
    if os.environ.get("CI") == "true":
        sys.exit(f"FAILED: {reason}. With CI=true, a test may not be skipped.")
    print(f"SKIPPED: {reason}")
    sys.exit(0)


def require_browser() -> None:
    if not shutil.which("chromium"):
        skip("Chromium is not installed; run ci/setup browser")
