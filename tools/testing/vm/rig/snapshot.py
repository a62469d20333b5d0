# SPDX-License-Identifier: Apache-2.0
"""Snapshots of a booted kernel, from which emulated guests start.

The emulator spends more than half of a boot translating kernel code that runs once. So a guest
without devices is booted until its initramfs waits for devices, and is then saved. Other guests
resume from that state with their own devices. They reread the clock, and QEMU's VM generation ID
reseeds their random number generator.
"""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import time
from pathlib import Path

from rig import cleanup, qemu
from rig.console import ConsoleLog
from rig.errors import RigError
from rig.kernels import STOCK, Kernel
from rig.paths import cache_dir, cache_lock, remove_unused, hash_of
from rig.qmp import Monitor
from rig.tsc import frequency_khz

# guest/initramfs-init prints this line before each sleep, and another line after it.
SLEEP_MARKER = "rig: no devices yet"
# Do not save the stopped state, so that a guest runs as soon as it is restored.
OMIT_RUN_STATE = ["-global", "migration.store-global-state=off"]
TIMEOUT = 600.0
POLL = 0.05


def resume_arguments(kernel: Kernel, initramfs: Path, accelerator: str,
                     hardware: qemu.Hardware) -> list[str]:
    """The QEMU options that restore a snapshot, which is created unless it is cached.

    The list is empty if the guest must boot. With KVM a boot is just as fast. The boot of a
    self-built kernel is part of the test. QEMU cannot restore a guest with an NVMe disk, and the
    arm64 board has no VM generation ID.
    """
    if (accelerator != "tcg" or kernel.name not in STOCK or kernel.is_arm64 or hardware.cpus != 1
            or hardware.qemu_arguments or any(disk.kind == "nvme" for disk in hardware.disks)):
        return []
    target = cache_dir() / "snapshots" / f"{kernel.release}-{key(kernel, initramfs, hardware)}"
    try:
        os.utime(target)
    except FileNotFoundError:
        with cache_lock("snapshots"):
            if not target.exists():
                remove_unused(target.parent)
                save(qemu.bare_machine(kernel, initramfs, accelerator, hardware), target)
    return ["-incoming", f"exec:cat {shlex.quote(str(target))}"]


def key(kernel: Kernel, initramfs: Path, hardware: qemu.Hardware) -> str:
    """The cache key of a snapshot. The TSC frequency is rounded, because its measurements vary."""
    programs = [Path(shutil.which(qemu.PROGRAM) or qemu.PROGRAM), kernel.image]
    return hash_of(*(str(program.stat().st_mtime_ns) for program in programs),
                   Path(qemu.__file__).read_bytes(), str(initramfs), hardware.memory,
                   *qemu.kernel_arguments(kernel, hardware), str(round(frequency_khz() / 1000)))


def save(machine: list[str], target: Path) -> None:
    """Boots a guest without devices, and saves its state to `target`."""
    target.parent.mkdir(exist_ok=True)
    new = target.with_name(f"{target.name}.new")
    run = cleanup.RunDirectory()
    files = qemu.Files(run.path, run.path / "console.log")
    process = cleanup.launch([*machine, *qemu.console_and_monitor(files), *OMIT_RUN_STATE],
                             run.path / "qemu.log")
    try:
        monitor = stop_during_sleep(process, files)
        monitor.call("migrate-set-parameters", **{"max-bandwidth": 1 << 40})
        monitor.call("migrate", uri=f"exec:cat >{shlex.quote(str(new))}")
        while (status := monitor.call("query-migrate")["return"]["status"]) != "completed":
            if status == "failed":
                raise RigError(f"QEMU could not write {new}: is its file system full?")
            time.sleep(POLL)
        monitor.close()
        new.rename(target)
    finally:
        process.kill()
        process.wait()
        run.remove()


def stop_during_sleep(process: subprocess.Popen[bytes], files: qemu.Files) -> Monitor:
    """Stops the guest while its initramfs sleeps. If it were restored in the middle of a PCI scan,
    it would find its devices in the wrong order."""
    console = ConsoleLog(files.console)
    deadline = time.monotonic() + TIMEOUT
    while process.poll() is None and time.monotonic() < deadline and not console.new_reports():
        if console.text().rstrip().endswith(SLEEP_MARKER):
            monitor = Monitor(files.monitor)
            monitor.call("stop")
            if console.text().rstrip().endswith(SLEEP_MARKER):
                return monitor
            monitor.call("cont")
            monitor.close()
        time.sleep(POLL)
    raise RigError("a guest did not reach its initramfs:\n"
                   f"{(files.directory / 'qemu.log').read_text()}{console.text()[-2000:]}")
