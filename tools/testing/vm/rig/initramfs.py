# SPDX-License-Identifier: Apache-2.0
"""Builds the initramfs: busybox, the modules that mount the shared root, and an init script."""

from __future__ import annotations

import stat
from pathlib import Path

from rig.errors import RigError
from rig.kernels import STOCK, Kernel
from rig.modules import closure
from rig.paths import GUEST_DIR, cache_dir, cache_lock, hash_of

BUSYBOX = Path("/bin/busybox")
ROOT_MODULES = ["virtio_pci", "9pnet_virtio", "9p", "overlay", "virtio_net", "virtio_console",
                "virtio_blk"]
# Most guests need these modules. Loading them in the initramfs puts them into the snapshot.
STOCK_MODULES = ["configfs", "crc32c_generic", "ext4"]


class Archive:
    """A cpio archive in the format the kernel unpacks (newc)."""

    def __init__(self) -> None:
        self.data = bytearray()
        self.inode = 0

    def add(self, name: str, mode: int, content: bytes = b"", device: tuple[int, int] = (0, 0)
            ) -> None:
        self.inode += 1
        path = name.encode() + b"\0"
        fields = (self.inode, mode, 0, 0, 1, 0, len(content), 0, 0, *device, len(path), 0)
        self.data += b"070701" + b"".join(b"%08X" % field for field in fields) + path
        self._pad()
        self.data += content
        self._pad()

    def directory(self, name: str) -> None:
        self.add(name, stat.S_IFDIR | 0o755)

    def finish(self) -> bytes:
        """Appends the trailer and returns the archive."""
        self.add("TRAILER!!!", 0)
        return bytes(self.data)

    def _pad(self) -> None:
        self.data += b"\0" * (-len(self.data) % 4)


def build(busybox: bytes, init: bytes, modules: list[Path]) -> bytes:
    """An initramfs with busybox, the script `init`, and the modules, numbered in load order."""
    archive = Archive()
    for directory in ("bin", "dev", "proc", "sys", "mnt", "modules"):
        archive.directory(directory)
    archive.add("dev/console", stat.S_IFCHR | 0o600, device=(5, 1))
    archive.add("bin/busybox", stat.S_IFREG | 0o755, busybox)
    archive.add("init", stat.S_IFREG | 0o755, init)
    for number, path in enumerate(modules):
        archive.add(f"modules/{number:02}-{path.name}", stat.S_IFREG | 0o644, path.read_bytes())
    return archive.finish()


def initramfs_for(kernel: Kernel, tree: Path) -> Path:
    """The initramfs for a kernel. It is cached by the hash of its contents."""
    program = kernel.root / "bin/busybox" if kernel.root and kernel.is_arm64 else BUSYBOX
    if not program.exists():
        raise RigError(f"no {program}: apt-get install busybox-static")
    init = (GUEST_DIR / "initramfs-init").read_bytes()
    busybox = program.read_bytes()
    modules = closure(tree, ROOT_MODULES, STOCK_MODULES if kernel.name in STOCK else [])
    key = hash_of(init, busybox, *(path.read_bytes() for path in modules))
    target = cache_dir() / "initramfs" / f"{kernel.release}-{key}.cpio"
    with cache_lock("initramfs"):
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            new = target.with_suffix(".new")
            new.write_bytes(build(busybox, init, modules))
            new.rename(target)
    return target
