# SPDX-License-Identifier: Apache-2.0
"""A set of guests on one network."""

from __future__ import annotations

import contextlib
import shutil
from pathlib import Path
from types import TracebackType

from rig import cleanup, network, qemu
from rig.disks import Disk
from rig.errors import RigError
from rig.machine import Machine


class Rig:
    """Guests on one network. Use it in a `with` block. At the end, it checks all kernel logs,
    powers the guests off, copies logs and results to `results` if that is set, and removes all
    other files. `cpus` is the default for each guest."""

    def __init__(self, results: Path | None = None, cpus: int = 1) -> None:
        self.results = results
        self.cpus = cpus
        self.directory = cleanup.RunDirectory()
        self.network = network.Network()
        self.machines: list[Machine] = []

    def machine(self, name: str, *, kernel: str = "6.1", memory: str = "1G",
                cpus: int | None = None, disks: list[Disk] | None = None, keep_state: bool = False,
                kernel_arguments: list[str] | None = None, counting: bool = False) -> Machine:
        """Defines a guest. Start it with its boot(), or with Rig.boot(). With `counting`, its clock
        counts one nanosecond for each instruction."""
        if any(machine.name == name for machine in self.machines):
            raise RigError(f"a machine named {name} already exists")
        files = qemu.Files(self._make_directory(self.directory.path / name),
                           self._make_directory(self._log_directory(name)) / "console.log")
        machine = Machine(name, len(self.machines) + 1, self.network, files, kernel=kernel,
                          memory=memory, cpus=cpus or self.cpus, disks=disks, keep_state=keep_state,
                          kernel_arguments=kernel_arguments, counting=counting)
        machine.console.checked = machine.console.size()  # skip the log of an earlier run
        self.machines.append(machine)
        return machine

    def boot(self) -> None:
        """Boots all guests that are off, in parallel."""
        starting = [machine for machine in self.machines if not machine.running]
        hosts = [f"{machine.address} {machine.name}" for machine in self.machines]
        for machine in starting:
            machine.hosts = hosts
            machine.power_on()
        for machine in starting:
            machine.wait_ready()

    def partition(self, one: Machine, other: Machine) -> None:
        """Blocks all traffic between two guests. One of them may be off, because the rules of the
        other drop both directions. This replaces any earlier partition of these guests; use
        Machine.cut_off_from() for several peers."""
        for machine, peer in ((one, other), (other, one)):
            if machine.running:
                machine.cut_off_from([peer])

    def heal(self) -> None:
        """Ends all partitions."""
        for machine in self.machines:
            if machine.running:
                machine.cut_off_from([])

    def check_logs(self) -> None:
        """Raises KernelReport if any guest has reported a kernel bug. Call it after every test."""
        for machine in self.machines:
            machine.check_log()

    def close(self) -> None:
        """Powers all guests off and cleans up, without checking the logs."""
        with cleanup.signals_blocked():
            for machine in self.machines:
                machine.power_cut()
                self._collect(machine)
            self.network.close()
            self.directory.remove()

    def __enter__(self) -> Rig:
        return self

    def __exit__(self, kind: type[BaseException] | None, _error: BaseException | None,
                 _trace: TracebackType | None) -> None:
        try:
            if kind is None:
                self.check_logs()
        finally:
            self.close()

    def _log_directory(self, name: str) -> Path:
        return (self.results or self.directory.path / "logs") / name

    @staticmethod
    def _make_directory(directory: Path) -> Path:
        directory.mkdir(parents=True, exist_ok=True)
        return directory

    def _collect(self, machine: Machine) -> None:
        """Copies the guest's results to the directory of its console log."""
        if self.results is None:
            return
        target = self._log_directory(machine.name)
        shutil.copytree(machine.results, target, dirs_exist_ok=True)
        with contextlib.suppress(FileNotFoundError):
            shutil.copy2(machine.files.share / "dmesg-boot.log", target)
