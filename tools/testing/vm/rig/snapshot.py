# SPDX-License-Identifier: Apache-2.0
"""A kernel that has booted already, for emulated guests to begin with.

More than half of a boot is the emulator translating code of the kernel that runs once. So a guest
without any device is booted as far as its initramfs, which waits for some, and saved. Others go on
from there, with the devices that they have; they read their clock anew, and QEMU's generation
identifier gives each random numbers of its own.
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
from rig.paths import cache_dir, cache_lock, forget_old, hash_of
from rig.qmp import Monitor
from rig.tsc import frequency_khz

# What guest/initramfs-init says before each pause; behind it, it says something else.
WAITS = "rig: no devices yet"
# Whoever goes on from a snapshot runs at once.
NOT_THAT_IT_STOOD = ["-global", "migration.store-global-state=off"]
TIMEOUT = 600.0
POLL = 0.05


def resume_arguments(kernel: Kernel, initramfs: Path, accelerator: str,
                     hardware: qemu.Hardware) -> list[str]:
    """With which QEMU goes on from a snapshot, which is made if the cache has none. Nothing where
    it has to boot: with KVM that is as quick, a kernel of our own is there to be watched, and QEMU
    resumes no machine with an NVMe disk. The arm64 board has no generation identifier."""
    if (accelerator != "tcg" or kernel.name not in STOCK or kernel.is_arm64 or hardware.cpus != 1
            or hardware.qemu_arguments or any(disk.kind == "nvme" for disk in hardware.disks)):
        return []
    target = cache_dir() / "snapshots" / f"{kernel.release}-{key(kernel, initramfs, hardware)}"
    try:
        os.utime(target)
    except FileNotFoundError:
        with cache_lock("snapshots"):
            if not target.exists():
                forget_old(target.parent)
                save(qemu.bare_machine(kernel, initramfs, accelerator, hardware), target)
    return ["-incoming", f"exec:cat {shlex.quote(str(target))}"]


def key(kernel: Kernel, initramfs: Path, hardware: qemu.Hardware) -> str:
    """Of all that is in a snapshot. The clock's speed differs a little with each measurement."""
    programs = [Path(shutil.which(qemu.PROGRAM) or qemu.PROGRAM), kernel.image]
    return hash_of(*(str(program.stat().st_mtime_ns) for program in programs),
                   Path(qemu.__file__).read_bytes(), str(initramfs), hardware.memory,
                   *qemu.kernel_arguments(kernel, hardware), str(round(frequency_khz() / 1000)))


def save(machine: list[str], target: Path) -> None:
    """Boot the machine, which has no devices, and write it to the file."""
    target.parent.mkdir(exist_ok=True)
    new = target.with_name(f"{target.name}.new")
    run = cleanup.RunDirectory()
    files = qemu.Files(run.path, run.path / "console.log")
    process = cleanup.launch([*machine, *qemu.console_and_monitor(files), *NOT_THAT_IT_STOOD],
                             run.path / "qemu.log")
    try:
        monitor = stop_in_a_pause(process, files)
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


def stop_in_a_pause(process: subprocess.Popen[bytes], files: qemu.Files) -> Monitor:
    """Not while it looks for devices: it would find the last ones first."""
    console = ConsoleLog(files.console)
    deadline = time.monotonic() + TIMEOUT
    while process.poll() is None and time.monotonic() < deadline and not console.new_reports():
        if console.text().rstrip().endswith(WAITS):
            monitor = Monitor(files.monitor)
            monitor.call("stop")
            if console.text().rstrip().endswith(WAITS):
                return monitor
            monitor.call("cont")
            monitor.close()
        time.sleep(POLL)
    raise RigError("a guest did not get as far as its initramfs:\n"
                   f"{(files.directory / 'qemu.log').read_text()}{console.text()[-2000:]}")
