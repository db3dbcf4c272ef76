"""The processes of a hunt: one that starts sweep after sweep, the sweep, and its workers.

They form one process group, and all hold the lock of the file `running`, which names that group. So
the lock is free exactly when all have ended, and a stale file never names another program.
"""
import contextlib
import fcntl
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from .store import HuntError, Source, Store

# On a busy machine, a process of the lowest priority may wait for seconds before it can exit.
STOP_WAIT_S = 20


def process_group(store: Store) -> int | None:
    """Returns the process group of the running hunt."""
    try:
        with store.running.open() as file:
            try:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return int(file.read())
    except FileNotFoundError:
        pass
    return None


def wait_until(condition: Callable[[], bool], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() >= deadline:
            return False
        time.sleep(0.05)
    return True


def stop(store: Store) -> bool:
    """Returns whether a hunt was running."""
    group = process_group(store)
    if group is None:
        return False
    for number in signal.SIGTERM, signal.SIGKILL:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(group, number)
            # The hunt may have been suspended.
            os.killpg(group, signal.SIGCONT)
        if wait_until(lambda: process_group(store) is None, STOP_WAIT_S):
            return True
    raise HuntError(f"process group {group} has not ended after SIGKILL. Try again later, or on "
                    "the machine that runs it.")


def lower_priority() -> None:
    # Linux shares the processors between sessions first, so the session needs a low priority too.
    # It permits ten such changes a second, and may be built without this file.
    for _ in range(10):
        try:
            Path("/proc/self/autogroup").write_text("19")
        except BlockingIOError:
            time.sleep(0.1)
            continue
        except OSError:
            pass
        break
    os.nice(19)
    with contextlib.suppress(OSError):
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def sweep_forever(store: Store, source: Source, jobs: int, lock: int) -> None:
    """Returns only if a sweep has ended without a verdict."""
    status = 0
    while status in (0, 1):
        seeds = store.take_seeds()
        record = source.records / f"{seeds[0]}.json"
        status = subprocess.run(
            [source.simulator, "--seeds", f"{seeds[0]}..{seeds[-1]}", "--jobs", str(jobs),
             "--record", record, "--failures", source.failures], pass_fds=[lock]).returncode
        if not record.exists():
            break
    how = f"signal {-status}" if status < 0 else f"exit status {status}"
    print(f"the hunt has ended, because its sweep ended with {how}")


def run_detached(store: Store, source: Source, jobs: int, is_ready: int) -> None:
    """Becomes the hunt's first process, and closes `is_ready` once it holds the lock."""
    os.setsid()
    os.chdir("/")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    log = os.open(store.log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o666)
    os.dup2(log, 1)
    os.dup2(log, 2)
    lock = os.open(store.running, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o666)
    os.write(lock, f"{os.getpid()}\n".encode())
    fcntl.flock(lock, fcntl.LOCK_EX)
    os.close(is_ready)
    # The caller's pipes and locks must not stay open for the length of the hunt.
    os.closerange(3, lock)
    os.closerange(lock + 1, max(map(int, os.listdir("/proc/self/fd"))) + 1)
    lower_priority()
    sweep_forever(store, source, jobs, lock)


def start(store: Store, source: Source, jobs: int) -> None:
    """Starts the hunt, and returns once it is running. No other hunt may be running."""
    try:
        subprocess.run([source.simulator, "--version"], check=True, capture_output=True)
    except FileNotFoundError:
        raise HuntError(f"{source.simulator} is missing. Build it again with ci/hunt.") from None
    except (OSError, subprocess.CalledProcessError):
        raise HuntError(f"{source.simulator} does not run. Delete it, and run ci/hunt.") from None
    source.records.mkdir(exist_ok=True)
    store.set_latest(source)
    sys.stdout.flush()
    waiting, is_ready = os.pipe()
    if os.fork() == 0:
        try:
            run_detached(store, source, jobs, is_ready)
        except (HuntError, OSError) as error:
            print(f"the hunt has ended: {error}")
        finally:
            with contextlib.suppress(OSError):
                sys.stdout.flush()
            os._exit(1)
    os.close(is_ready)
    os.read(waiting, 1)
    if process_group(store) is None:
        raise HuntError(f"the hunt did not start; see {store.log}")
