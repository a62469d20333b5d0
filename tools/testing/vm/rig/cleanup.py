# SPDX-License-Identifier: Apache-2.0
"""Ends all QEMU processes and removes temporary files, however this process exits.

Signals become exceptions, so that `with` blocks unwind. After SIGKILL, the kernel kills the QEMU
processes, and the next run removes the directory.
"""

from __future__ import annotations

import contextlib
import fcntl
import shutil
import signal
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import FrameType
from typing import IO, Iterator, Sequence

RUN_PREFIX = "dnvme-vm."
ENDING_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

# The parent-death signal fires when the forking thread exits, so fork from a permanent thread.
_launcher = ThreadPoolExecutor(max_workers=1, thread_name_prefix="launcher")


def launch(argv: list[str], log: Path, files: Sequence[int] = ()) -> subprocess.Popen[bytes]:
    """Starts a process that dies with this one and does not receive the terminal's Ctrl-C. It
    inherits the file descriptors in `files`."""
    def start() -> subprocess.Popen[bytes]:
        with open(log, "ab") as output:
            return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *argv],
                                    stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                    start_new_session=True, pass_fds=files)
    return _launcher.submit(start).result()


class RunDirectory:
    """A temporary directory that stays locked while this process runs."""

    def __init__(self) -> None:
        sweep()
        self.path = Path(tempfile.mkdtemp(prefix=RUN_PREFIX))
        self.lock: IO[str] = open(self.path / "lock", "w", encoding="ascii")
        fcntl.flock(self.lock, fcntl.LOCK_EX)

    def remove(self) -> None:
        shutil.rmtree(self.path, ignore_errors=True)
        self.lock.close()


def sweep() -> list[Path]:
    """Removes the directories of killed runs, which are no longer locked. Returns their paths."""
    removed = []
    for path in Path(tempfile.gettempdir()).glob(f"{RUN_PREFIX}*"):
        with contextlib.suppress(OSError):
            with open(path / "lock", "r+", encoding="ascii") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                shutil.rmtree(path, ignore_errors=True)
                removed.append(path)
    return removed


class Terminated(KeyboardInterrupt):
    """A terminating signal arrived. This is a KeyboardInterrupt, because test runners treat
    SystemExit as a failed test and continue."""

    def __init__(self, number: int) -> None:
        self.number = number
        super().__init__(f"ended by signal {number}")


def exit_on_signals() -> None:
    """Makes terminating signals raise Terminated. This includes SIGINT, which a shell sets to be
    ignored in background processes."""
    def leave(number: int, _frame: FrameType | None) -> None:
        raise Terminated(number)
    for number in ENDING_SIGNALS:
        signal.signal(number, leave)


@contextlib.contextmanager
def signals_blocked() -> Iterator[None]:
    """Blocks the terminating signals during a cleanup."""
    old = signal.pthread_sigmask(signal.SIG_BLOCK, ENDING_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, old)
