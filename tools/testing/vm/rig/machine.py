# SPDX-License-Identifier: Apache-2.0
"""One virtual machine: power, commands, faults, logs."""

from __future__ import annotations

import contextlib
import errno
import itertools
import os
import shlex
import shutil
import signal
import subprocess
import time
import uuid
from pathlib import Path

from rig import accel, cleanup, initramfs, kernels, modules, network, qemu, snapshot
from rig.agent import Agent
from rig.console import Allowed, ConsoleLog
from rig.disks import Disk, state_disk
from rig.errors import CommandFailed, GuestGone, KernelReport, RigError
from rig.guest import DEFAULT_TIMEOUT, GUEST_SHARE, Command, Result, Sink, program
from rig.network import Network
from rig.paths import MODULES_BUILD, SOURCE, cache_dir
from rig.qmp import Monitor

BOOT_TIMEOUT = 600.0
POLL = 0.05


class Machine:
    """A guest, created by Rig.machine(). `number` determines its address."""

    def __init__(self, name: str, number: int, net: Network, files: qemu.Files, *,
                 kernel: str = "6.1", memory: str = "1G", cpus: int = 1,
                 disks: list[Disk] | None = None, keep_state: bool = False,
                 kernel_arguments: list[str] | None = None, counting: bool = False) -> None:
        self.name = name
        self.number = number
        self.net = net
        self.files = files
        self.address = network.address(number)
        self.kernel = kernels.find(kernel)
        self.compiler: tuple[str, ...] = ("gcc",)
        if self.kernel.is_arm64:
            self.compiler = (*self.kernel.builder, "aarch64-linux-gnu-gcc")
        self.hardware = qemu.Hardware(memory, cpus, list(disks or []),
                                      list(kernel_arguments or []))
        self.keep_state = keep_state
        self.counting = counting
        self.env: dict[str, str] = {}
        self.hosts: list[str] = []
        self.console = ConsoleLog(files.console)
        self.agent = Agent(files.agent)
        self.process: subprocess.Popen[bytes] | None = None
        self.commands = itertools.count(1)
        self._monitor: Monitor | None = None
        self._prepare_files()

    # --- power ---

    def power_on(self) -> None:
        """Starts QEMU without waiting for the guest."""
        if self.running:
            raise RigError(f"{self.name} is already running")
        tree = modules.tree_for(self.kernel)
        self._write_environment(tree)
        (self.files.share / "ready").unlink(missing_ok=True)
        for disk in self.hardware.disks:
            disk.power_on(self._qemu_log)
        initrd = initramfs.initramfs_for(self.kernel, tree)
        accelerator = qemu.COUNTING if self.counting else accel.choose()
        argv = qemu.command_line(self.name, self.kernel, initrd, accelerator, self.hardware,
                                 self.files, self.net.qemu_arguments(self.number))
        argv += snapshot.resume_arguments(self.kernel, initrd, accelerator, self.hardware)
        self.process = cleanup.launch(argv, self._qemu_log, self.net.files(self.number))

    def wait_ready(self, timeout: float = BOOT_TIMEOUT) -> None:
        """Waits until the guest accepts commands."""
        deadline = time.monotonic() + timeout
        while not (self.files.share / "ready").exists():
            self.watch()
            if time.monotonic() > deadline:
                raise RigError(f"{self.name} did not come up within {timeout:.0f} s; its "
                               f"console ends with:\n{self.console.text()[-2000:]}")
            time.sleep(POLL)

    def boot(self, timeout: float = BOOT_TIMEOUT) -> None:
        """Starts the guest and waits until it accepts commands."""
        self.power_on()
        self.wait_ready(timeout)

    def power_cut(self) -> None:
        """Kills QEMU without any warning to the guest."""
        if self.process:
            self.process.kill()
            self.process.wait()
        self._clean_up_after_exit()

    def shut_down(self, timeout: float = 300.0) -> None:
        """Syncs and unmounts the file systems, and powers the guest off."""
        self.run("sync; umount -a -t ext4,xfs", timeout=timeout)
        with contextlib.suppress(RigError):  # the agent may be gone before it has answered
            self.agent.start(["/bin/busybox", "poweroff", "-f"])
        self.wait_off(timeout)

    def wait_off(self, timeout: float = BOOT_TIMEOUT) -> None:
        """Waits until the guest has powered itself off."""
        try:
            if self.process:
                self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            raise RigError(f"{self.name} did not switch off within {timeout:.0f} s") from None
        self._clean_up_after_exit()

    @property
    def running(self) -> bool:
        """Whether QEMU is running. A paused guest counts as running."""
        return self.process is not None and self.process.poll() is None

    # --- commands ---

    def run(self, command: str | list[str], *, timeout: float = DEFAULT_TIMEOUT,
            check: bool = True, stdin: bytes = b"", env: dict[str, str] | None = None,
            sink: Sink | None = None) -> Result:
        """Runs a command and waits for it. A string is run by bash. With `check`, a failure raises
        CommandFailed."""
        result = self.start(command, stdin=stdin, env=env).wait(timeout, sink)
        if check and not result.ok:
            raise CommandFailed(result)
        return result

    def start(self, command: str | list[str], *, stdin: bytes = b"",
              env: dict[str, str] | None = None) -> Command:
        """Starts a command without waiting for it. Commands can run concurrently."""
        argv = ["/bin/bash", "-c", command] if isinstance(command, str) else command
        shown = command if isinstance(command, str) else shlex.join(command)
        directory = self.files.share / "exec" / str(next(self.commands))
        process = Command(self, shown, directory)
        process.start(argv, stdin, {**self.env, **(env or {})})
        return process

    def start_process(self, argv: list[str]) -> None:
        """Starts a process in the guest, and discards its output and exit status."""
        self.agent.start(argv)

    # --- faults ---

    def pause(self) -> None:
        """Stops the virtual CPUs and the guest's clock."""
        self.monitor.call("stop")

    def resume(self) -> None:
        """Ends a pause()."""
        self.monitor.call("cont")

    def freeze(self) -> None:
        """Stops QEMU with SIGSTOP, like a hypervisor that stalls. The guest's clock keeps
        running."""
        self._signal(signal.SIGSTOP)

    def thaw(self) -> None:
        """Ends a freeze(). The guest sees its clock jump forward."""
        self._signal(signal.SIGCONT)

    def set_link(self, up: bool) -> None:
        """Connects or disconnects the network cable."""
        self.monitor.call("set_link", name="nic0", up=up)

    def cut_off_from(self, others: list[Machine]) -> None:
        """Drops all packets from and to these guests. An empty list ends the partition."""
        rules = network.partition_rules([other.address for other in others])
        self.run(["/usr/sbin/nft", "-f", "-"], stdin=rules.encode())

    def hold_next_write(self, serial: str) -> None:
        """Holds the next write to the disk, while other I/O continues. Requires can_hold=True."""
        if not any(disk.serial == serial and disk.can_hold for disk in self.hardware.disks):
            raise RigError(f"{self.name} has no disk {serial} that was made with can_hold=True")
        self._run_qemu_io(serial, "break write_aio held")

    def release_write(self, serial: str) -> None:
        """Executes the held write, after all writes that have overtaken it, and stops holding."""
        self._run_qemu_io(serial, "remove_break held")

    def stall_disk(self, serial: str, stalls: bool = True) -> None:
        """Throttles the disk to one byte per second. With stalls=False, removes the limit, so that
        the pending I/O completes."""
        unlimited = dict.fromkeys(("bps_rd", "bps_wr", "iops", "iops_rd", "iops_wr"), 0)
        self.monitor.call("block_set_io_throttle", device=self._drive(serial), bps=int(stalls),
                          **unlimited)

    def fail_disk(self, serial: str, reads: bool = True, writes: bool = True) -> None:
        """Fails reads, writes or both with EIO, until restore_disk() or a power cut. Requires
        can_hold=True. Flushes never fail, because QEMU could not restore the disk afterwards."""
        kinds = ["read"] * reads + ["write", "write-zeroes", "discard"] * writes
        drive = self._drive(serial)
        rules = [{"event": "none", "iotype": kind, "errno": errno.EIO} for kind in kinds]
        self.monitor.call("blockdev-add", driver="blkdebug", image=f"{drive}-healthy",
                          **{"node-name": f"{drive}-failing", "inject-error": rules})
        self._switch_block_node(drive, "failing")

    def restore_disk(self, serial: str) -> None:
        """Ends a fail_disk(). The disk has the data of all writes that succeeded."""
        drive = self._drive(serial)
        self._switch_block_node(drive, "healthy")
        self.monitor.call("blockdev-del", **{"node-name": f"{drive}-failing"})

    # --- logs ---

    def allow(self, pattern: str, reason: str) -> None:
        """Allows kernel reports that match the pattern."""
        self.console.allowed.append(Allowed(pattern, reason))

    def check_log(self) -> None:
        """Raises KernelReport if the kernel has reported a bug since the last call."""
        reports = self.console.new_reports()
        if reports:
            raise KernelReport(f"{self.name} ({self.kernel.release}): the kernel reported\n"
                               + "\n\n".join(reports))

    def watch(self) -> None:
        """Raises an exception if QEMU has exited or the kernel has reported a bug."""
        self.check_log()
        if not self.running:
            raise GuestGone(f"{self.name} is switched off\n{self._qemu_log.read_text()}"
                            f"{self.console.text()[-2000:]}")

    @property
    def results(self) -> Path:
        """The directory that the guest sees as $DNVME_RESULTS."""
        return self.files.share / "results"

    @property
    def monitor(self) -> Monitor:
        if self._monitor is None:
            self._monitor = Monitor(self.files.monitor)
        return self._monitor

    # --- internals ---

    @property
    def _qemu_log(self) -> Path:
        return self.files.directory / "qemu.log"

    def _drive(self, serial: str) -> str:
        """The drive ID of the disk in QEMU."""
        return f"disk{[disk.serial for disk in self.hardware.disks].index(serial)}"

    def _switch_block_node(self, drive: str, node: str) -> None:
        self.monitor.call("blockdev-reopen", options=[{
            "driver": "raw", "node-name": f"{drive}-top", "file": f"{drive}-{node}",
            "discard": "unmap", "cache": {"no-flush": True}}])

    def _run_qemu_io(self, serial: str, command: str) -> None:
        self.monitor.call("human-monitor-command",
                          **{"command-line": f'qemu-io {self._drive(serial)} "{command}"'})

    def _signal(self, number: signal.Signals) -> None:
        if self.process is None:
            raise GuestGone(f"{self.name} is switched off")
        os.kill(self.process.pid, number)

    def _clean_up_after_exit(self) -> None:
        self.process = None
        for disk in self.hardware.disks:
            disk.power_cut()
        self.agent.close()
        if self._monitor:
            self._monitor.close()
        self._monitor = None

    def _prepare_files(self) -> None:
        self.results.mkdir(parents=True)
        for disk in self.hardware.disks:
            disk.create(self.files.directory)
        if self.keep_state:
            self.hardware.disks.append(state_disk(self.files.directory))
        for build in MODULES_BUILD.glob(f"{self.kernel.release}-break-*"):
            name = build.name.removeprefix(f"{self.kernel.release}-")
            target = self.files.share / "break" / name
            target.mkdir(parents=True)
            for module in build.glob("*.ko"):
                shutil.copy2(module, target)

    def _write_environment(self, tree: Path) -> None:
        """Writes guest.env, from which the guest's init reads its identity and paths."""
        identity = uuid.uuid5(uuid.NAMESPACE_DNS, f"{self.name}.dnvme.test")
        values = {
            "RIG_HOSTNAME": self.name, "RIG_ADDRESS": f"{self.address}/24",
            "RIG_HOSTS": "\n".join(self.hosts), "RIG_HOSTID": str(identity),
            "RIG_NVME_DISKS": str(sum(d.kind == "nvme" for d in self.hardware.disks)),
            "RIG_MODULES": str(tree), "RIG_CACHE": str(cache_dir()),
            "RIG_MODPROBE": str(program("modprobe", self.compiler)),
            "RIG_PROGRAMS": str(self.kernel.programs or ""),
            "RIG_PROGRAMS_AT": str(SOURCE / os.environ.get("DNVME_TEST_BIN", "build/user/bin")),
            "DM_DISABLE_UDEV": "1", "DNVME_SRC": str(SOURCE),
            "DNVME_RESULTS": f"{GUEST_SHARE}/results",
            "DNVME_BREAK_MODULES": f"{GUEST_SHARE}/break",
        }
        lines = [f"{name}={shlex.quote(value)}\n" for name, value in values.items()]
        (self.files.share / "guest.env").write_text("".join(lines), encoding="utf-8")
