#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compares a new volume with a reference file under random I/O. Runs on a host.

conformance.py DEVICE SEED

Reads, writes, Write Zeroes and discards are sent with sizes around every limit of the data path.
The reference is a sparse file of the volume's size. Reading gigabytes would take too long in an
emulated guest, so large ranges are seeded with data at their ends and at each limit, and everything
that was ever written is compared.
"""

from __future__ import annotations

import fcntl
import mmap
import os
import random
import struct
import sys
import tempfile
from typing import Iterator

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
BLKSSZGET, BLKDISCARD, BLKZEROOUT = 0x1268, 0x1277, 0x127F
LIMITS = (
    16 * KIB,   # in-capsule data of nvmet-tcp
    64 * KIB,   # the smallest pool block, and the default chunk
    MIB,        # the maximum transfer size that a volume announces
    4 * MIB,    # the largest transfer that nvmet-tcp accepts
    32 * MIB,   # the 16-bit block count of Write Zeroes, with 512-byte sectors
    256 * MIB,  # the same with 4096-byte sectors
    4 * GIB,    # the 32-bit byte count of a bio
)
# Larger ranges are only zeroed and discarded.
MAX_DATA = 64 * MIB
RANDOM_OPERATIONS = 40


class Mismatch(Exception):
    """The volume differs from the reference."""


class Comparison:
    """Applies each operation to both the volume and the reference."""

    def __init__(self, device: str, reference: int, rng: random.Random) -> None:
        self.volume = os.open(device, os.O_RDWR | os.O_DIRECT)
        self.reference = reference
        self.rng = rng
        self.size = os.lseek(self.volume, 0, os.SEEK_END)
        self.sector: int = struct.unpack("i", fcntl.ioctl(self.volume, BLKSSZGET, bytes(4)))[0]
        # A length that is no multiple of a sector makes misplaced data differ.
        self.pattern = rng.randbytes(MIB + 13)
        os.ftruncate(reference, self.size)

    def read(self, offset: int, size: int) -> None:
        self._compare(offset, size, discarded=False)

    def write(self, offset: int, size: int) -> None:
        first = self.rng.randrange(len(self.pattern))
        copies = (first + size) // len(self.pattern) + 1
        with mmap.mmap(-1, size) as data:
            data[:] = (self.pattern * copies)[first:first + size]
            for file in (self.volume, self.reference):
                if os.pwritev(file, [data], offset) != size:
                    raise OSError(f"short write at byte {offset}")

    def zero(self, offset: int, size: int) -> None:
        self._seed(offset, size)
        fcntl.ioctl(self.volume, BLKZEROOUT, struct.pack("QQ", offset, size))
        for start, length in self._written(offset, size):
            os.pwrite(self.reference, bytes(length), start)
        self._compare_around(offset, size)

    def discard(self, offset: int, size: int) -> None:
        """Afterwards each sector holds its old data or zeroes; the reference follows."""
        self._seed(offset, size)
        fcntl.ioctl(self.volume, BLKDISCARD, struct.pack("QQ", offset, size))
        for start, length in self._written(offset, size):
            self._compare(start, length, discarded=True)
        self._compare_around(offset, size)

    def compare_all(self) -> None:
        for start, length in self._written(0, self.size):
            self.read(start, length)

    def _probes(self, offset: int, size: int) -> Iterator[tuple[int, int]]:
        """The sectors on both sides of each end of a range, and of each limit within it."""
        for distance in {0, size, *(limit for limit in LIMITS if limit < size)}:
            start = max(offset + distance - self.sector, 0)
            yield start, min(offset + distance + self.sector, self.size) - start

    def _seed(self, offset: int, size: int) -> None:
        for start, length in self._probes(offset, size):
            self.write(start, length)

    def _compare_around(self, offset: int, size: int) -> None:
        for start, length in self._probes(offset, size):
            self.read(start, length)

    def _written(self, offset: int, size: int) -> Iterator[tuple[int, int]]:
        """The parts of a range that are no holes in the reference."""
        end = offset + size
        while offset < end:
            try:
                start = os.lseek(self.reference, offset, os.SEEK_DATA)
            except OSError:  # only a hole is left
                return
            offset = min(os.lseek(self.reference, start, os.SEEK_HOLE), end, start + MAX_DATA)
            if start < offset:
                yield start, offset - start

    def _compare(self, offset: int, size: int, discarded: bool) -> None:
        with mmap.mmap(-1, size) as buffer:
            if os.preadv(self.volume, [buffer], offset) != size:
                raise OSError(f"short read at byte {offset}")
            actual = buffer[:]
        expected = os.pread(self.reference, size, offset)
        if actual == expected:
            return
        zeroes = bytes(self.sector)
        for at in range(0, size, self.sector):
            sector = actual[at:at + self.sector]
            if not (discarded and sector == zeroes) and sector != expected[at:at + self.sector]:
                raise Mismatch(f"the sector at byte {offset + at} differs from the reference")
        os.pwrite(self.reference, actual, offset)


def operations(test: Comparison) -> list[tuple[str, int]]:
    """Name and size. Each limit is exceeded by every operation; other sizes are sampled."""
    def names(size: int) -> list[str]:
        return ["zero", "discard"] + (["read", "write"] if size <= MAX_DATA else [])

    above = [limit + test.sector for limit in (0, *LIMITS) if limit + test.sector <= test.size]
    chosen = [(name, size) for size in above for name in names(size)]
    near = [limit + sectors * test.sector for limit in LIMITS[:4] for sectors in (-1, 0, 7)]
    chosen += [(test.rng.choice(names(size)), size)
               for size in test.rng.choices(near, k=RANDOM_OPERATIONS)]
    test.rng.shuffle(chosen)
    return chosen


def choose_offset(test: Comparison, size: int) -> int:
    """Near either end of the volume, so that operations overlap; aligned or not."""
    alignment = test.rng.choice((test.sector, 64 * KIB, 4 * MIB))
    distance = test.rng.randrange(min(test.size - size, 8 * MIB) // alignment + 1) * alignment
    return distance if test.rng.random() < 0.8 else test.size - size - distance


def main() -> None:
    with tempfile.TemporaryFile() as reference:
        test = Comparison(sys.argv[1], reference.fileno(), random.Random(int(sys.argv[2])))
        for name, size in operations(test):
            offset = choose_offset(test, size)
            print(name, offset, size, flush=True)
            getattr(test, name)(offset, size)
        test.compare_all()


if __name__ == "__main__":
    main()
