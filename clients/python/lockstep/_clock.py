"""The clock of all time limits, which keeps running in a test that has frozen the time.

freezegun replaces time.monotonic(), also where a module has imported it by name.
"""
from __future__ import annotations

import functools
import time
from collections.abc import Callable

monotonic: Callable[[], float] = (
    functools.partial(time.clock_gettime, time.CLOCK_MONOTONIC) if hasattr(time, "clock_gettime")
    else functools.partial(time.monotonic))
