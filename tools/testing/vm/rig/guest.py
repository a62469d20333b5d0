# SPDX-License-Identifier: Apache-2.0
"""Commands in a guest. Output and exit status go to files in the guest's shared directory, so the
rig can follow them without using the guest's processor."""

from __future__ import annotations

import functools
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Callable, Protocol

from rig.errors import CommandTimeout, RigError
from rig.paths import GUEST_DIR, cache_dir, cache_lock, hash_of

GUEST_SHARE = "/run/rig"
POLL = 0.02
WATCH_EVERY = 1.0
DEFAULT_TIMEOUT = 900.0

Sink = Callable[[str, bytes], None]


@dataclass(frozen=True)
class Result:
    """The exit status and the output of a command."""

    machine: str
    command: str
    status: int
    stdout: str
    stderr: str

    @property
    def ok(self) -> bool:
        return self.status == 0


class Host(Protocol):
    """The part of Machine that a command uses."""

    name: str
    compiler: tuple[str, ...]

    def start_process(self, argv: list[str]) -> None:
        """Starts a process in the guest."""

    def watch(self) -> None:
        """Raises an exception if QEMU has exited or the kernel has reported a bug."""


@functools.cache
def program(name: str, compiler: tuple[str, ...]) -> Path:
    """The path of a helper program for guests. Builds guest/NAME.c unless the result is cached."""
    source = GUEST_DIR / f"{name}.c"
    target = cache_dir() / "guest" / f"{name}-{hash_of(source.read_bytes(), compiler[-1])}"
    with cache_lock("guest"):
        if not target.exists():
            target.parent.mkdir(exist_ok=True)
            new = target.with_suffix(".new")
            command = [*compiler, "-O2", "-Wall", "-Werror", "-static", "-o", str(new),
                       str(source)]
            done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True, check=False)
            if done.returncode != 0:
                raise RigError(f"{source} does not build:\n{done.stdout}")
            new.rename(target)
    return target


class Command:
    """A command that was started in a guest."""

    def __init__(self, host: Host, command: str, directory: Path) -> None:
        self.host = host
        self.command = command
        self.directory = directory
        self.offsets = {"stdout": 0, "stderr": 0}

    def start(self, argv: list[str], stdin: bytes, settings: dict[str, str]) -> None:
        """Creates the files of the command and starts it. `settings` extends its environment."""
        self.directory.mkdir(parents=True)
        (self.directory / "stdin").write_bytes(stdin)
        (self.directory / "stdout").touch()
        (self.directory / "stderr").touch()
        place = f"{GUEST_SHARE}/exec/{self.directory.name}"
        words = [f"{name}={value}" for name, value in settings.items()]
        starter = program("exec", self.host.compiler)
        self.host.start_process([str(starter), place, *words, "--", *argv])

    def ended(self) -> bool:
        return self._read_number("status") is not None

    def wait(self, timeout: float = DEFAULT_TIMEOUT, sink: Sink | None = None) -> Result:
        """Waits until the command exits. `sink` receives the output as it appears, with the name of
        the stream ("stdout" or "stderr")."""
        deadline = time.monotonic() + timeout
        next_watch = 0.0
        while not self.ended():
            if time.monotonic() > next_watch:
                self.host.watch()
                next_watch = time.monotonic() + WATCH_EVERY
            if time.monotonic() > deadline:
                self.kill()
                raise CommandTimeout(f"{self.host.name}: {self.command!r} did not end within "
                                     f"{timeout:.0f} s\n{self._tail()}")
            self._forward_output(sink)
            time.sleep(POLL)
        self._forward_output(sink)
        return self.result()

    def result(self) -> Result:
        """The outcome of a command that has ended."""
        status = self._read_number("status")
        assert status is not None
        return Result(self.host.name, self.command, status, self.output("stdout"),
                      self.output("stderr"))

    def output(self, stream: str) -> str:
        """The output of the command so far."""
        return (self.directory / stream).read_text(encoding="utf-8", errors="replace")

    def kill(self, signal: str = "KILL") -> None:
        """Sends a signal to the process group of the command."""
        while (pid := self._read_number("pid")) is None:
            self.host.watch()
            time.sleep(POLL)
        self.host.start_process(["/bin/busybox", "kill", f"-{signal}", f"-{pid}"])

    def _read_number(self, name: str) -> int | None:
        """The number in the file "pid" or "status", or None if it has not been written yet."""
        try:
            return int((self.directory / name).read_text(encoding="ascii"))
        except (FileNotFoundError, ValueError):
            return None

    def _forward_output(self, sink: Sink | None) -> None:
        if sink is None:
            return
        for stream, offset in self.offsets.items():
            with open(self.directory / stream, "rb") as file:
                file.seek(offset)
                data = file.read()
            if data:
                self.offsets[stream] += len(data)
                sink(stream, data)

    def _tail(self) -> str:
        return (self.output("stdout") + self.output("stderr"))[-4000:]
