# SPDX-License-Identifier: Apache-2.0
"""The disks of a guest: sparse files that it sees as virtio or NVMe disks."""

from __future__ import annotations

import errno
import os
import re
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from rig import cleanup
from rig.errors import RigError

UNITS = {"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}


def parse_size(text: str | int) -> int:
    """Converts a size such as 4096, "512M" or "20T" to bytes."""
    match = re.fullmatch(r"(\d+)([KMGT]?)(?:iB)?", str(text))
    if not match:
        raise RigError(f"bad disk size {text!r}: write a number and K, M, G or T, as in 20T")
    return int(match.group(1)) * UNITS[match.group(2)]


@dataclass
class Disk:
    """One disk.

    `serial` identifies the disk in the guest, and names its image file.
    `kind` is "virtio" or "nvme". QEMU 7.2 may lose a doorbell write of an NVMe disk, after which
    each I/O takes a minute.
    `path` names a raw image that outlives the rig.
    `can_hold` enables Machine.hold_next_write() and Machine.fail_disk().
    `volatile` makes a power cut lose unflushed writes. An nbdkit server provides that cache.
    `eui64` (16 hex digits) and `controllers` apply to NVMe disks only.
    """

    serial: str
    size: str | int = "2G"
    kind: str = "virtio"
    path: Path | None = None
    block_size: int = 512
    image_format: str = "raw"
    can_hold: bool = False
    volatile: bool = False
    eui64: str = ""
    controllers: int = 1
    server: subprocess.Popen[bytes] | None = None

    def create(self, directory: Path) -> None:
        """Creates the image file unless it exists."""
        if self.path is None:
            self.path = directory / f"{self.serial}.img"
        if self.path.exists():
            return
        try:
            with open(self.path, "wb") as image:
                os.truncate(image.fileno(), parse_size(self.size))
        except OSError as error:
            if error.errno != errno.EFBIG:
                raise
            self._create_qcow2(self.path)

    def _create_qcow2(self, path: Path) -> None:
        """Used if the size exceeds the file size limit of the file system (16 TiB for ext4)."""
        path.unlink()
        self.image_format = "qcow2"
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-o", "cluster_size=2M",
                        str(path), str(parse_size(self.size))], check=True)

    @property
    def socket(self) -> Path:
        """The socket of the nbdkit server."""
        assert self.path
        return self.path.with_suffix(".socket")

    def power_on(self, log: Path) -> None:
        """Must be called before QEMU starts."""
        if not self.volatile:
            return
        self.socket.unlink(missing_ok=True)
        self.server = cleanup.launch(
            ["nbdkit", "--foreground", "--unix", str(self.socket), "--filter=cache", "file",
             str(self.path), "cache=writeback"], log)
        while not self.socket.exists():
            if self.server.poll() is not None:
                raise RigError(f"disk {self.serial}: nbdkit has ended:\n{log.read_text()}")
            time.sleep(0.01)

    def power_cut(self) -> None:
        """Must be called after QEMU has exited."""
        if self.server:
            self.server.kill()
            self.server.wait()
        self.server = None

    def qemu_arguments(self, name: str) -> list[str]:
        """The QEMU options. A raw image needs no flush to survive a killed QEMU, because the writes
        are in this machine's page cache. A qcow2 image needs flushes for its metadata."""
        cache = "unsafe" if self.image_format == "raw" else "writeback"
        image = f"file={self.path},format={self.image_format}"
        if self.can_hold:
            image = (f"driver={self.image_format},node-name={name}-top,file.driver=blkdebug,"
                     f"file.node-name={name}-healthy,file.image.driver=file,"
                     f"file.image.filename={self.path}")
        if self.volatile:
            image, cache = f"driver=nbd,server.type=unix,server.path={self.socket}", "writeback"
        drive = f"if=none,id={name},{image},cache={cache},discard=unmap"
        blocks = f"logical_block_size={self.block_size},physical_block_size={self.block_size}"
        if self.kind == "virtio":
            device = f"virtio-blk-pci,drive={name},serial={self.serial},{blocks}"
            return ["-drive", drive, "-device", device]
        if self.kind == "nvme":
            return ["-drive", drive, *self._nvme_devices(name, blocks)]
        raise RigError(f"disk {self.serial}: unknown kind {self.kind!r}, use virtio or nvme")

    def _nvme_devices(self, name: str, blocks: str) -> list[str]:
        devices = [f"nvme,id={name}-ctrl,serial={self.serial}"]
        if self.controllers > 1:
            devices += [f"nvme,serial={self.serial}"] * (self.controllers - 1)
            devices = [f"nvme-subsys,id={name}-subsys,nqn={self.serial}",
                       *(f"{device},subsys={name}-subsys" for device in devices)]
        identity = f",eui64=0x{self.eui64}" if self.eui64 else ""
        devices.append(f"nvme-ns,drive={name},bus={name}-ctrl,nsid=1,{blocks}{identity}")
        return [word for device in devices for word in ("-device", device)]


def state_disk(directory: Path) -> Disk:
    """The disk that preserves /var/lib/dnvme and /etc/dnvme across power cuts."""
    disk = Disk("state", "256M", path=directory / "state.img")
    if not directory.joinpath("state.img").exists():
        disk.create(directory)
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-F", str(disk.path)], check=True)
    return disk
