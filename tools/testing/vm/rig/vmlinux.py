# SPDX-License-Identifier: Apache-2.0
"""Extracts the ELF image from a bzImage. QEMU boots it directly (PVH), which avoids a decompression
that takes seconds under emulation."""

from __future__ import annotations

import lzma
import struct
import subprocess
from pathlib import Path

from rig.errors import RigError

# Offsets in the x86 boot protocol's setup header.
SETUP_SECTS = 0x1F1
HEADER_MAGIC = 0x202
PAYLOAD_OFFSET = 0x248
SECTOR = 512

ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
XZ_MAGIC = b"\xfd7zXZ\x00"
ELF_MAGIC = b"\x7fELF"
ARM64_MAGIC = b"ARM\x64"
ARM64_MAGIC_OFFSET = 0x38
SIZE_TRAILER = 4  # the kernel's build appends the unpacked size


def payload(image: bytes) -> bytes:
    """The compressed kernel inside a bzImage, without the appended size."""
    if image[HEADER_MAGIC:HEADER_MAGIC + 4] != b"HdrS":
        raise RigError("not a bzImage: the boot header's magic is missing")
    protected_mode = ((image[SETUP_SECTS] or 4) + 1) * SECTOR
    offset, length = struct.unpack_from("<II", image, PAYLOAD_OFFSET)
    start = protected_mode + offset
    return image[start:start + length - SIZE_TRAILER]


def decompress(data: bytes) -> bytes:
    """Decompresses xz or zstd data."""
    if data.startswith(XZ_MAGIC):
        return lzma.LZMADecompressor().decompress(data)
    if data.startswith(ZSTD_MAGIC):
        done = subprocess.run(["zstd", "-dqc"], input=data, stdout=subprocess.PIPE, check=True)
        return done.stdout
    raise RigError(f"the kernel is packed in an unknown way (starts with {data[:6].hex()})")


def extract(bzimage: Path, target: Path) -> None:
    """Writes the ELF image of `bzimage` to `target`. An arm64 image is copied unchanged."""
    image = bzimage.read_bytes()
    if image.startswith(ARM64_MAGIC, ARM64_MAGIC_OFFSET):
        target.write_bytes(image)
        return
    elf = decompress(payload(image))
    if not elf.startswith(ELF_MAGIC):
        raise RigError(f"{bzimage}: the decompressed kernel is not an ELF file")
    target.write_bytes(elf)
