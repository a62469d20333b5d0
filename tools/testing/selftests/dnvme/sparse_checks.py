#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Checks of a sparse dnvme-member. Prints "ok TEXT" or "not ok TEXT" for each.

sparse_checks.py DISK SCENARIO...
"""
import errno
import os
import random
import sys
import threading
import time
from collections.abc import Callable

from member_checks import failing, fails, same
from member_device import (BLOCK, EXTENT, EXTENT_BLOCKS, FIRST_CELLS, FIRST_MAP, FIRST_TABLE,
                           GROUP_EXTENTS, PIECE_BLOCKS, REPAIR, SECOND_CELLS, SECOND_MAP, SECTOR,
                           Member, letters, place, window)

TIB = 1 << 20  # in extents
PIECE = PIECE_BLOCKS * BLOCK


def at(extent: int, piece: int = 0) -> int:
    return extent * EXTENT_BLOCKS + piece * PIECE_BLOCKS


def load(m: Member, space: int, limit: int = 0, growths: int = 0) -> None:
    m.load(TIB, f"sparse {space} {limit or space} {growths}")


def create(m: Member, space: int) -> None:
    m.format(TIB, f"sparse {space} {space} 0")


def becomes(condition: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + 2 * float(os.environ["DNVME_WAIT_LIMIT"])
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.05)
    return condition()


def shrink(m: Member, space: int, limit: int) -> bool:
    """Lowers the limit, and then takes the space away."""
    load(m, space, limit)
    if not becomes(lambda: m.counter("needed") == limit):
        return False
    load(m, limit)
    return True


def fill(m: Member, extent: int, letter: str) -> None:
    m.write(extent * EXTENT, letters(letter, EXTENT))


def is_full(m: Member, block: int) -> bool:
    try:
        m.put(block, "w")
    except OSError as error:
        return error.errno == errno.ENOSPC
    return False


def allocation(m: Member) -> None:
    create(m, 2)
    same("a member of 1 TiB fits into 2 MiB, and reads as zeroes", "00",
         m.get(0) + m.get(at(TIB) - 1))
    m.put(at(7), "0" * 40)
    same("zeroes take no space", 0, m.counter("used"))
    m.put(at(TIB) - 1, "z")
    m.put(at(5) + 1, "a")
    same("a write takes a slot, and exposes no old data", ("0a0z", (0, 0xffff, 0)),
         (m.get(at(5), 3) + m.get(at(TIB) - 1), m.allocation(4, 3)))
    for number in range(30):
        m.put(at(100 + number, number % 16), "b")
    same("each 64 KiB can hold a piece of another extent", "b0" * 30,
         "".join(m.get(at(100 + number, number % 16), 2) for number in range(30)))
    same("the allocation window has the pieces", (1, 2, 4), m.allocation(100, 3))
    same("a full member refuses a new piece", True, is_full(m, at(9)))
    m.put(at(5), "c")
    m.put(at(9), "0")
    same("but not a write to an old one, or zeroes", "ca0", m.get(at(5), 2) + m.get(at(9)))
    m.put(at(5), "00")
    m.put(at(9) + 2, "d")
    same("a zeroed piece is reused, and reads as zeroes", "00" + "00d0",
         m.get(at(5), 2) + m.get(at(9), 4))
    load(m, 3)
    m.put(at(9, 1) - 1, "e" * 18)
    load(m, 3)
    same("a reload keeps the pieces, and adds space", letters("00d" + "0" * 12 + "e" * 18 + "0"),
         m.read(at(9) * BLOCK, 34 * BLOCK))
    m.write(at(9, 3) * BLOCK - SECTOR, letters("pq", SECTOR))
    same("a partial write can span two places", letters("0pq0", SECTOR),
         m.read(at(9, 3) * BLOCK - 2 * SECTOR, 4 * SECTOR))
    same("the report covers all places of an extent", "--G" + "-" * 12 + "G" * 18 + "-",
         m.verdicts(at(9), 34))
    load(m, 2)
    same("a table with too little space is refused", True, fails(lambda: m.get(0)))
    load(m, 3, growths=1)
    m.get(0)
    load(m, 3)
    same("and one from before a growth", True, fails(lambda: m.get(0)))
    m.load(3)
    same("and so is one that is not sparse", True, fails(lambda: m.get(0)))


def reuse(m: Member) -> None:
    create(m, 2)
    for extent, letter in enumerate("ab"):
        fill(m, extent, letter)
    fill(m, 0, "0")
    same("an idle member frees a zeroed extent", True, becomes(lambda: m.counter("used") == 1))
    load(m, 2, 1)
    becomes(lambda: m.counter("needed") == 1)
    load(m, 2)
    m.put(at(50), "n")
    same("the old place of moved data reads as zeroes", "n0b", m.get(at(50), 2) + m.get(at(1)))


def shrinking(m: Member) -> None:
    create(m, 12)
    for extent in range(12):
        fill(m, 1000 + extent, "abcdefghijkl"[extent])
    expected = bytearray(m.read(1000 * EXTENT, 12 * EXTENT) or b"")
    for piece in range(11 * 16):
        if piece % 4:
            m.write(1000 * EXTENT + piece * PIECE, bytes(PIECE))
            expected[piece * PIECE:(piece + 1) * PIECE] = bytes(PIECE)
    load(m, 12, 3)
    same("data that exceeds the limit stays", (True, 12, expected),
         (becomes(lambda: m.counter("used") <= 11), m.counter("needed"),
          m.read(1000 * EXTENT, 12 * EXTENT)))
    same("60 scattered pieces shrink to 4 MiB", True, shrink(m, 12, 4))
    same("the data is unchanged", expected, m.read(1000 * EXTENT, 12 * EXTENT))
    same("the rest is discarded", bytes(8 * EXTENT), m.disk.read(place(at(4)), 8 * EXTENT))


def damage(m: Member) -> None:
    create(m, 3)
    for extent, letter in enumerate("abc"):
        fill(m, extent, letter)
    fill(m, 0, "0")
    m.disk.write(place(at(2) + 1), letters("X"))
    with failing(m, place(at(2) + 3)):
        shrink(m, 3, 2)
    same("damaged blocks stay damaged when they move", "c!c!c", m.get(at(2), 5))
    m.write(window(REPAIR, at(2)), letters("rcrr"))
    same("and keep their checksums", "ccc!c", m.get(at(2), 5))


def duplicate(m: Member) -> None:
    """The move from the second region is undone there, as if the node had crashed."""
    create(m, 65)
    for extent in range(65):
        m.put(at(extent), "a")
    m.put(at(0), "0")
    fill(m, 64, "a")
    m.unload()
    old = [m.disk.read(position, BLOCK) or b"" for position in (FIRST_MAP, SECOND_MAP)]
    data = m.disk.read(place(at(64)), EXTENT) or b""
    shrink(m, 65, 64)
    m.put(at(64), "b")
    m.unload()
    m.disk.write(place(at(64)), data)
    for position, before in zip((FIRST_MAP, SECOND_MAP), old):
        now = m.disk.read(position, BLOCK) or b""
        m.disk.write(position, before[:SECTOR] + now[SECTOR:2 * SECTOR] + before[2 * SECTOR:])
    load(m, 65)
    same("of two places, the newer one counts", "b", m.get(at(64)))
    fill(m, 64, "0")
    becomes(lambda: m.allocation(64, 1) == (0,))
    load(m, 65)
    same("the older one does not return", "0", m.get(at(64)))


def conversion(m: Member) -> None:
    m.format(5)
    m.put(at(4), "a")
    load(m, 4)
    same("a conversion that would cut off data is refused", True, fails(lambda: m.get(0)))
    load(m, 6)
    m.put(at(20), "b")
    m.put(at(5), "c")
    load(m, 70)
    same("a member becomes sparse in place", "abc0",
         "".join(m.get(at(extent)) for extent in (4, 20, 5, 6)))
    same("and then shrinks", (True, "abc"),
         (shrink(m, 70, 1), "".join(m.get(at(extent)) for extent in (4, 20, 5))))


def groups(m: Member) -> None:
    space = GROUP_EXTENTS + 2
    create(m, space)
    for extent in range(space):
        m.put(at(extent), "a")
    m.unload()
    table = place(at(GROUP_EXTENTS)) - EXTENT + FIRST_TABLE
    old_table = m.disk.read(table, BLOCK) or b""
    same("a member gives a whole group back", True, shrink(m, space, 29))
    m.unload()
    m.disk.write(place(at(GROUP_EXTENTS)) - EXTENT, letters("X", 2 * EXTENT))
    load(m, space)
    for extent in range(space, 2 * space):
        m.put(at(extent), "b")
    load(m, space)
    same("and uses the space again", "a" * space + "b" * space,
         "".join(m.get(at(extent)) for extent in range(2 * space)))
    m.unload()
    m.disk.write(table, old_table)
    load(m, space)
    same("a table from before the shrink is not valid", True,
         "!" in "".join(m.get(at(extent) + 1) for extent in range(space, 2 * space)))


def lost_maps(m: Member) -> None:
    create(m, 2)
    for extent in range(3):
        m.put(at(extent), "a")
    for position in (FIRST_CELLS, SECOND_CELLS):
        m.unload()
        m.disk.write(position, letters("X"))
        load(m, 2)
        same("one copy of a cell map is enough, and restores the other", "aaa0",
             "".join(m.get(at(extent)) for extent in range(4)))
    m.unload()
    for position in (FIRST_CELLS, SECOND_CELLS):
        m.disk.write(position, letters("X"))
    load(m, 2)
    same("without both, data does not turn into zeroes", "!a!!",
         "".join(m.get(at(extent)) for extent in range(4)))
    m.write(window(REPAIR, at(0)), letters("a0"))
    load(m, 2)
    same("such blocks can be repaired, and the others stay lost", "a0!!",
         m.get(at(0), 3) + m.get(at(2)))


def failed_maps(m: Member) -> None:
    create(m, 2)
    fill(m, 0, "a")
    with failing(m, SECOND_MAP):
        same("after a failed write of a map, no write succeeds", [True, True],
             [fails(lambda: m.put(at(1), "b")), fails(lambda: m.put(at(0), "b"))])
    m.put(at(2), "c")
    load(m, 2)
    same("until the disk works again", "a0c", "".join(m.get(at(extent)) for extent in range(3)))


def churn(m: Member, number: int, stop: threading.Event, errors: list[str]) -> None:
    """Writes to four extents of its own, and keeps data in at most twelve pieces."""
    chance, start = random.Random(number), (number + 1) * 1000 * EXTENT
    expected = bytearray(4 * EXTENT)
    used: list[int] = []
    while not stop.is_set():
        piece = chance.choice(used) if used and chance.random() < 0.6 else chance.randrange(64)
        offset, data = piece * PIECE, bytes(PIECE)
        if piece not in used and len(used) == 12:
            offset = used.pop(chance.randrange(12)) * PIECE
        else:
            used += [] if piece in used else [piece]
            offset += chance.randrange(14) * BLOCK
            data = chance.randbytes(SECTOR) * chance.choice((8, 9, 16))
        expected[offset:offset + len(data)] = data
        first = chance.choice(used) * PIECE
        try:
            m.write(start + offset, data)
            wanted = expected[first:first + 2 * PIECE].ljust(2 * PIECE, b"\0")
            if m.read(start + first, 2 * PIECE) != wanted:
                errors.append(f"wrong data at {start + first}")
        except OSError as error:
            errors.append(str(error))
    if m.read(start, 4 * EXTENT) != expected:
        errors.append(f"wrong data in thread {number}")


def stress(m: Member) -> None:
    """The space alternates between plenty and just enough."""
    create(m, 16)
    stop = threading.Event()
    errors: list[str] = []
    threads = [threading.Thread(target=churn, args=(m, number, stop, errors))
               for number in range(4)]
    for thread in threads:
        thread.start()
    shrunk = []
    for _ in range(12):
        load(m, 16)
        becomes(lambda: m.counter("used") > 5 or bool(errors))
        shrunk.append(shrink(m, 16, 3))
    stop.set()
    for thread in threads:
        thread.join()
    same("a member shrinks while it is written", [True] * 12, shrunk)
    same("moves lose no write, and no read gets other data", [], errors)


def main() -> None:
    member = Member(sys.argv[1])
    for name in sys.argv[2:]:
        globals()[name](member)
    member.unload()


if __name__ == "__main__":
    main()
