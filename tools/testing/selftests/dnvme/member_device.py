# SPDX-License-Identifier: Apache-2.0
"""A dnvme-member device and the disk below it, as include/uapi/linux/dm-dnvme-member.h has them."""
import errno
import mmap
import os
import struct

from dmctl import Device

SECTOR, BLOCK, EXTENT = 512, 4096, 1 << 20
EXTENT_BLOCKS, GROUP_EXTENTS, WINDOWS_START = EXTENT // BLOCK, 448, 1 << 52
SUMMARY, INSPECT, RAW, REPAIR, REPLACE, SUBSTITUTE, ALLOCATION = range(7)
VERDICTS = "-GBSL"  # unwritten, good, bad, suspect, lost
PIECE_BLOCKS, FIRST_CELLS, SECOND_CELLS = 16, BLOCK, 240 * BLOCK
FIRST_MAP, FIRST_TABLE, SECOND_MAP = 0, 16 * BLOCK, 255 * BLOCK
UUID = "6ba7b810-9dad-41d1-80b4-00c04fd430c8"


def letters(text: str, size: int = BLOCK) -> bytes:
    """One block, or @size bytes, for each letter. "0" stands for zeroes."""
    return b"".join(bytes([0 if letter == "0" else ord(letter)]) * size for letter in text)


def place(block: int) -> int:
    """The position of a data block on the disk."""
    return block * BLOCK + (block // EXTENT_BLOCKS // GROUP_EXTENTS + 1) * EXTENT


def window(number: int, block: int) -> int:
    extent, rest = divmod(block * BLOCK, EXTENT)
    return WINDOWS_START + (extent * 8 + number) * EXTENT + rest


class Direct:
    """A block device that is accessed without the page cache."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.file = os.open(path, os.O_RDWR | os.O_DIRECT)

    def read(self, offset: int, length: int) -> bytes | None:
        """Returns None after a medium error."""
        buffer = mmap.mmap(-1, length)
        try:
            assert os.preadv(self.file, [buffer], offset) == length
        except OSError as error:
            if error.errno != errno.ENODATA:
                raise
            return None
        return buffer[:]

    def write(self, offset: int, data: bytes) -> None:
        buffer = mmap.mmap(-1, len(data))
        buffer[:] = data
        assert os.pwritev(self.file, [buffer], offset) == len(data)


class Member(Direct):
    """The dm device "m". It must exist, and each load replaces its table."""

    def __init__(self, disk: str) -> None:
        super().__init__("/dev/mapper/m")
        self.device = Device("m")
        self.disk = Direct(disk)

    def load(self, mib: int, options: str = "", uuid: str = UUID) -> None:
        sectors = (WINDOWS_START + 8 * mib * EXTENT) // SECTOR
        self.device.exchange(f"0 {sectors} dnvme-member {self.disk.path} 0 {uuid} {options}")

    def unload(self) -> None:
        self.device.exchange("0 8 error")

    def format(self, mib: int, options: str = "") -> None:
        """Creates an empty member. Its first extents hold old data."""
        self.unload()
        self.disk.write(0, letters("X", 4 * EXTENT))
        os.fsync(self.disk.file)
        self.load(mib, f"{options} format")

    def put(self, block: int, text: str) -> None:
        self.write(block * BLOCK, letters(text))

    def get(self, block: int, count: int = 1) -> str:
        """A letter for each block: "!" if it cannot be read, and "?" if it is mixed."""
        result = ""
        for number in range(block, block + count):
            data = self.read(number * BLOCK, BLOCK)
            letter = "!" if data is None else chr(data[0] or ord("0"))
            result += letter if data in (None, letters(letter)) else "?"
        return result

    def report(self, extent: int) -> tuple[str, tuple[int, ...]]:
        """The verdicts and the checksums of an extent."""
        data = self.read(window(INSPECT, extent * EXTENT_BLOCKS), BLOCK)
        assert data is not None and data[:4] == b"rply"
        verdicts = data[4 + 4 * EXTENT_BLOCKS:][:EXTENT_BLOCKS]
        return ("".join(VERDICTS[verdict] for verdict in verdicts),
                struct.unpack_from(f"<{EXTENT_BLOCKS}I", data, 4))

    def verdicts(self, block: int, count: int) -> str:
        return self.report(block // EXTENT_BLOCKS)[0][block % EXTENT_BLOCKS:][:count]

    def unchecked(self, first: int = 0) -> tuple[int, int | None]:
        """The number of unchecked extents, and the next one."""
        data = self.read(window(SUMMARY, first * EXTENT_BLOCKS), BLOCK)
        assert data is not None
        count, following = struct.unpack_from("<2I", data, 4)
        return count, None if following == 0xffffffff else following

    def counter(self, name: str) -> int:
        names = ("state dirty unchecked table_reads table_writes failed repaired metadata used "
                 "needed")
        return int(self.device.status()[names.split().index(name)])

    def allocation(self, first: int, count: int) -> tuple[int, ...]:
        """For each extent, a bit for each piece that has a place."""
        data = self.read(window(ALLOCATION, first * EXTENT_BLOCKS), BLOCK)
        assert data is not None and data[:4] == b"rply"
        return struct.unpack_from(f"<{count}H", data, 4)
