#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Checks of dnvme-member. Prints "ok TEXT" or "not ok TEXT" for each.

member_checks.py DISK SCENARIO...
"""
import mmap
import os
import random
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from member_device import (BLOCK, EXTENT, EXTENT_BLOCKS, FIRST_MAP, FIRST_TABLE, GROUP_EXTENTS, RAW,
                           REPAIR, REPLACE, SECOND_MAP, SECTOR, SUBSTITUTE, UUID, Member, letters,
                           place, window)

MIB = 8


def same(text: str, expected: object, actual: object) -> None:
    print(f"ok {text}" if expected == actual else
          f"not ok {text}\n# expected {expected!r:.200}\n# but got  {actual!r:.200}", flush=True)


def fails(action: Callable[[], object]) -> bool:
    try:
        action()
    except OSError:
        return True
    return False


def crc32c(data: bytes) -> int:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc


def damage(m: Member) -> None:
    same("a new member reads as zeroes", "00", m.get(0, 2))
    m.put(1, "abcdef")
    m.put(10, "z")
    m.put(10, "00")
    m.put(12, "0")
    same("zeroes replace data, and leave an unwritten block so", "000GG-",
         m.get(10, 3) + m.verdicts(10, 3))
    same("unwritten blocks beside written ones read as zeroes", letters("0abcdef0"),
         m.read(0, 8 * BLOCK))
    same("the report has the CRC32C of a block", crc32c(letters("a")), m.report(0)[1][1])
    m.disk.write(place(2) + SECTOR, letters("X", SECTOR))
    m.disk.write(place(4), letters("c"))
    same("a changed block and a misdirected write are errors", "0a!c!ef0", m.get(0, 8))
    same("a read that includes one fails", None, m.read(0, 64 * BLOCK))
    same("the report names both", "-GBGBGG-", m.verdicts(0, 8))
    same("the raw window returns the changed data", letters("cc"),
         m.read(window(RAW, 3), 2 * BLOCK))

    m.write(window(SUBSTITUTE, 1), letters("sssss"))
    same("a substitute is returned once, for damaged blocks only", "ascs!",
         m.get(1, 4) + m.get(2))
    m.write(window(REPAIR, 1), letters("rbrrr"))
    same("a repair stores only the data that matches the checksum", "abc!e", m.get(1, 5))
    m.write(window(REPLACE, 1), letters("rrrrr"))
    same("a replacement stores any data, in damaged blocks only", "abcre", m.get(1, 5))
    same("both are counted", 2, m.counter("repaired"))
    m.disk.write(place(5), letters("X"))
    m.put(5, "w")
    same("a write heals a block", "w", m.get(5))
    same("the gap before the windows is an error", True, fails(lambda: m.read(MIB * EXTENT, BLOCK)))
    same("a write to the raw window is an error", True,
         fails(lambda: m.write(window(RAW, 0), letters("r"))))

    m.load(MIB, "format")
    same("a reload keeps the data, also with the option format", "0abcrwf0", m.get(0, 8))
    same("and leaves nothing unchecked", (0, None), m.unchecked())
    m.load(MIB, uuid=UUID.replace("6", "7"))
    same("another member does not get the data", "!!", m.get(1) + m.get(2000))


def partial(m: Member) -> None:
    m.put(0, "abc")
    m.write(7 * SECTOR, letters("p" * 10, SECTOR))
    m.write(3 * BLOCK + SECTOR, letters("q", SECTOR))
    same("a partial write keeps the rest of its blocks",
         letters("aaaaaap" + "p" * 8 + "pccccccc" + "0q0", SECTOR), m.read(SECTOR, 26 * SECTOR))
    m.disk.write(place(0), letters("X"))
    same("a partial write to a damaged block fails", True,
         fails(lambda: m.write(0, letters("w", SECTOR))))
    m.write(window(SUBSTITUTE, 0), letters("s"))
    m.write(0, letters("w", SECTOR))
    same("it uses a substitute", letters("wsssssss", SECTOR), m.read(0, BLOCK))


def metadata(m: Member) -> None:
    m.put(63, "ab")
    for position in (FIRST_MAP, SECOND_MAP):
        m.unload()
        m.disk.write(position, letters("X"))
        m.load(MIB)
        same("one copy of the map is enough, and restores the other", "0ab0", m.get(62, 4))
    m.unload()
    m.disk.write(FIRST_MAP, letters("0"))
    m.disk.write(SECOND_MAP, letters("0"))
    m.load(MIB)
    same("the tables are used without a map", "0ab0", m.get(62, 4))

    m.unload()
    table = m.disk.read(FIRST_TABLE, BLOCK) or b""
    m.disk.write(FIRST_TABLE, letters("0", SECTOR) + table[SECTOR:])
    m.load(MIB)
    same("a damaged table sector loses its 64 blocks", "!!b0", m.get(62, 4))
    same("the report says so", "LLG-", m.verdicts(62, 4))
    m.write(window(REPAIR, 63), letters("rr"))
    m.load(MIB)
    same("a repair stores any data in a lost block", "!rb0", m.get(62, 4))

    m.unload()
    m.disk.write(FIRST_TABLE + BLOCK, m.disk.read(FIRST_TABLE, BLOCK) or b"")
    m.load(MIB)
    same("a misdirected table is not accepted", "!", m.get(2 * EXTENT_BLOCKS + 100))


def dropped(m: Member) -> None:
    """The disk acknowledges writes, but keeps the old contents."""
    m.put(0, "a")
    m.load(MIB)
    table, data = (m.disk.read(position, BLOCK) or b"" for position in (FIRST_TABLE, place(0)))
    m.put(0, "bc")
    m.put(2 * EXTENT_BLOCKS, "d")
    m.unload()
    m.disk.write(FIRST_TABLE, table)
    m.disk.write(place(0), data)
    m.load(MIB)
    same("a dropped table write exposes neither zeroes nor old data", "!!", m.get(0, 2))
    same("other tables are not affected", "d0", m.get(2 * EXTENT_BLOCKS, 2))
    m.write(window(REPAIR, 0), letters("bc"))
    m.load(MIB)
    same("a repair makes the table valid again", "bc!", m.get(0, 3))


@contextmanager
def failing(m: Member, position: int, size: int = BLOCK) -> Iterator[None]:
    """Reads and writes of this part of the disk fail with a general error."""
    bad = Path("/sys/kernel/config/nullb") / Path(m.disk.path).name / "badblocks"
    # Linux 6.1 sorts the parts of a range wrongly if that has more than 512 sectors.
    first, end = position // SECTOR, (position + size) // SECTOR
    ranges = [f"{start}-{min(start + 512, end) - 1}" for start in range(first, end, 512)]
    for sectors in ranges:
        bad.write_text(f"+{sectors}")
    try:
        yield
    finally:
        for sectors in ranges:
            bad.write_text(f"-{sectors}")


def unreadable(m: Member) -> None:
    m.put(0, "abcd")
    with failing(m, place(1)):
        same("an unreadable sector is a medium error of its block", "a!c", m.get(0, 3))
        same("the report names it", "GBG", m.verdicts(0, 3))
    with failing(m, place(0), EXTENT):
        same("a disk that reads nothing causes a general error", True, fails(lambda: m.get(2)))
    m.disk.write(place(1), letters("X"))
    with failing(m, place(2)):
        same("a write to an unreadable sector fails", True, fails(lambda: m.put(2, "w")))
        m.disk.write(place(3), letters("X"))
        same("only a block that was bad before stays bad then", "GBLS", m.verdicts(0, 4))
        m.put(3, "d")
        m.verdicts(0, 4)
        same("an unreadable block keeps the extent unchecked", (1, 0), m.unchecked())
    m.disk.write(place(1), letters("b"))
    same("the data is back with the disk", "abcd", m.get(0, 4))

    for position, text, expected in ((FIRST_MAP, "an unreadable map does no harm", "a"),
                                     (FIRST_TABLE, "an unreadable table loses its blocks", "!")):
        m.unload()
        with failing(m, position):
            m.load(MIB)
            same(text, expected, m.get(0))
    m.load(MIB)
    m.get(0)
    with failing(m, FIRST_TABLE):
        same("a first write fails for as long as its table cannot be saved", [True] * 20,
             [fails(lambda: m.put(9, "w")) for _ in range(20)])


def growth(m: Member) -> None:
    second = GROUP_EXTENTS * EXTENT_BLOCKS
    m.put(MIB * EXTENT_BLOCKS - 1, "a")
    m.unload()
    m.disk.write(place(second) - EXTENT, letters("X", 2 * EXTENT))
    m.load(GROUP_EXTENTS + 1)
    same("a grown member has its data, and zeroes", "a0" + "00",
         m.get(MIB * EXTENT_BLOCKS - 1, 2) + m.get(second - 1, 2))
    m.put(second - 1, "bc")
    m.load(MIB)
    m.put(0, "d")
    m.load(GROUP_EXTENTS + 1)
    same("a smaller table in between loses nothing", "bc0", m.get(second - 1, 3))
    same("the data is at the documented place", letters("c"), m.disk.read(place(second), BLOCK))


def cleaning(m: Member) -> None:
    m.put(0, "a")
    same("a write marks its region dirty", 1, m.counter("dirty"))
    deadline = time.monotonic() + float(os.environ["DNVME_WAIT_LIMIT"])
    while m.counter("dirty") and time.monotonic() < deadline:
        time.sleep(0.2)
    same("an idle region becomes clean", 0, m.counter("dirty"))


def small_cache(m: Member) -> None:
    """The member has 224 + 32 tables, and the cache has room for 227."""
    size = Path("/sys/module/dm_dnvme/parameters/checksum_cache_mib")
    size.write_text("1")
    m.load(512)
    blocks = range(0, 512 * EXTENT_BLOCKS, 2 * EXTENT_BLOCKS)
    for letter in "ab":
        for block in blocks:
            m.put(block, letter)
    before = m.counter("table_reads")
    same("evicted tables keep their checksums", "b" * len(blocks), "".join(map(m.get, blocks)))
    same("the cache is bounded", True, m.counter("table_reads") - before >= len(blocks) - 242)
    size.write_text("0")


def unstable(m: Member) -> None:
    """Writers overlap and change their buffers, and readers share one buffer."""
    unit = int(Path(f"/sys/block/{Path(m.disk.path).name}/queue/logical_block_size").read_text())
    shared, errors = mmap.mmap(-1, 16 * BLOCK), []

    def work(seed: int) -> None:
        chance = random.Random(seed)
        for _ in range(150):
            step = chance.choice((unit, BLOCK))
            offset = EXTENT - 8 * BLOCK + chance.randrange(16 * BLOCK // step) * step
            view = memoryview(shared)[:chance.randint(1, 16) * step]
            try:
                (os.pwritev if chance.random() < 0.6 else os.preadv)(m.file, [view], offset)
            except OSError as error:
                errors.append(error)
            shared[chance.randrange(BLOCK)] = chance.randrange(256)

    m.put(EXTENT_BLOCKS - 8, "abcdefghijklmnop")
    threads = [threading.Thread(target=work, args=(seed,)) for seed in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    same("changing buffers and overlapping writes cause no error", [], errors)
    m.load(MIB)
    same("and leave no damaged block", {"G", "-"}, set(m.report(0)[0] + m.report(1)[0]))


def main() -> None:
    member = Member(sys.argv[1])
    for name in sys.argv[2:]:
        member.format(MIB)
        globals()[name](member)
    member.unload()


if __name__ == "__main__":
    main()
