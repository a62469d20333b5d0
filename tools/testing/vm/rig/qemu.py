# SPDX-License-Identifier: Apache-2.0
"""The command line of one QEMU."""

from __future__ import annotations

import shlex
from dataclasses import dataclass, field
from pathlib import Path

from rig.disks import Disk
from rig.kernels import Kernel
from rig.paths import GUEST_DIR, SOURCE, cache_dir
from rig.tsc import frequency_khz

PROGRAM = "qemu-system-x86_64"
# This processor has no pointer authentication, which is slow to emulate.
ARM64_BOARD = ["qemu-system-aarch64", "-machine", "virt", "-accel", "tcg", "-cpu", "cortex-a72"]
# Emulated guests are slow and share cores. These long timeouts prevent false watchdog reports.
WATCHDOGS = [
    "rcupdate.rcu_cpu_stall_timeout=300", "rcupdate.rcu_task_stall_timeout=600000",
    "watchdog_thresh=60", "nmi_watchdog=0", "workqueue.watchdog_thresh=240",
    "sysctl.kernel.hung_task_timeout_secs=240",
]
# loglevel=5 prints warnings from the start, without slowing down the boot. QEMU caches translated
# code by address, so programs start twice as fast without address randomization. Disabling the
# zeroing and accounting of allocations saves 5 to 10 % of the instructions of short operations.
BASIC = ["loglevel=5", "panic=-1", "mitigations=off", "nokaslr", "norandmaps",
         "init_on_alloc=0", "psi=0", "cgroup_disable=memory"]
# With this accelerator, the guest's clock counts one nanosecond for each instruction, regardless of
# the load on this machine. Idle time is skipped.
COUNTING = "tcg-counting"
# QEMU spends a quarter of its time looking up translated code in a table on its heap. Huge pages
# speed that up.
HUGE_HEAP = "GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.arena_max=1"


@dataclass
class Hardware:
    """The virtual hardware of a guest, and its extra kernel and QEMU arguments."""

    memory: str = "1G"
    cpus: int = 1
    disks: list[Disk] = field(default_factory=list)
    kernel_arguments: list[str] = field(default_factory=list)
    qemu_arguments: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Files:
    """The files of one guest on this machine."""

    directory: Path
    console: Path

    @property
    def share(self) -> Path:
        """The directory the guest may write to."""
        return self.directory / "share"

    @property
    def monitor(self) -> Path:
        """Socket of QEMU's monitor."""
        return self.directory / "monitor"

    @property
    def agent(self) -> Path:
        """Socket of the guest agent."""
        return self.directory / "agent"

    @property
    def terminal(self) -> Path:
        """Socket of the guest's terminal (hvc0)."""
        return self.directory / "terminal"


def command_line(name: str, kernel: Kernel, initramfs: Path, accelerator: str,
                 hardware: Hardware, files: Files, network: list[str]) -> list[str]:
    """The complete QEMU command for a guest."""
    return [*bare_machine(kernel, initramfs, accelerator, hardware), "-name", f"dnvme-{name}",
            *console_and_monitor(files), *shares(files), *channels(files), *network,
            *disks(hardware.disks), *hardware.qemu_arguments]


def bare_machine(kernel: Kernel, initramfs: Path, accelerator: str,
                 hardware: Hardware) -> list[str]:
    """The QEMU command for a guest without PCI devices."""
    if kernel.is_arm64:
        board, arguments = ARM64_BOARD, ["console=ttyAMA0"]
    else:
        board = [PROGRAM, "-machine", "q35", *acceleration(accelerator), "-device", "vmgenid"]
        arguments = ["console=ttyS0", *clock(accelerator)]
    return [
        "env", HUGE_HEAP, *board, "-smp", str(hardware.cpus), "-m", hardware.memory,
        "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
        "-kernel", str(kernel.image), "-initrd", str(initramfs),
        "-append", shlex.join([*arguments, *kernel_arguments(kernel, hardware)]),
    ]


def acceleration(accelerator: str) -> list[str]:
    if accelerator == "kvm":
        return ["-accel", "kvm", "-cpu", "host"]
    if accelerator == COUNTING:
        return ["-accel", "tcg,thread=single", "-icount", "shift=0,sleep=off",
                "-rtc", "base=utc,clock=vm", "-seed", "1"]
    # Disable cmpxchg16b: its emulation occasionally corrupts the flags, and an interrupt right
    # after it then causes a double fault. Enable rdrand: without it a guest has no entropy, and
    # libuuid waits a second for each UUID.
    return ["-accel", "tcg", "-cpu", "qemu64,-cx16,+rdrand"]


def kernel_arguments(kernel: Kernel, hardware: Hardware) -> list[str]:
    """The kernel's command line."""
    root = [f"rig.root={kernel.root}", f"rig.bind={SOURCE}:{cache_dir()}"] if kernel.root else []
    basic = [one for one in BASIC
             if one.replace("cgroup_disable", "cgroup_enable") not in hardware.kernel_arguments]
    return [*basic, *WATCHDOGS, f"rig.init={GUEST_DIR}/init", *root, *kernel.arguments,
            *hardware.kernel_arguments]


def clock(accelerator: str) -> list[str]:
    """Kernel arguments that skip the clock calibration, which is unreliable on a busy machine."""
    if accelerator == COUNTING:
        return []
    return ["no_timer_check", f"tsc_early_khz={frequency_khz()}"]


def shares(files: Files) -> list[str]:
    """Shares this machine's root read-only, and the guest's own directory writable."""
    common = "local,security_model=none,multidevs=remap"
    return ["-virtfs", f"{common},path=/,mount_tag=root,readonly=on",
            "-virtfs", f"{common},path={files.share},mount_tag=share"]


def socket(name: str, path: Path) -> list[str]:
    """A character device that the rig connects to."""
    return ["-chardev", f"socket,id={name},path={path},server=on,wait=off"]


def console_and_monitor(files: Files) -> list[str]:
    """The options for the console and the monitor, which need no PCI device."""
    return ["-chardev", f"file,id=console,path={files.console},append=on",
            "-serial", "chardev:console",
            *socket("monitor", files.monitor), "-mon", "chardev=monitor,mode=control"]


def channels(files: Files) -> list[str]:
    """The options for the guest agent and the terminal."""
    # Limit the ports: QEMU polls two descriptors for each possible one, on every packet and timer.
    return [*socket("agent", files.agent), *socket("terminal", files.terminal),
            "-device", "virtio-serial-pci,max_ports=2",
            "-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0",
            "-device", "virtconsole,chardev=terminal"]


def disks(all_disks: list[Disk]) -> list[str]:
    return [argument for number, disk in enumerate(all_disks)
            for argument in disk.qemu_arguments(f"disk{number}")]
