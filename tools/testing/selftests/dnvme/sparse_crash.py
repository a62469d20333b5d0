#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Cuts the power of a sparse member at each write to its disk, while it allocates, frees and moves.

sparse_crash.py work DISK           writes through the dm-log-writes device "log", which is DISK
sparse_crash.py replay LOG DISK     replays the log to DISK, and checks the member after each step
"""
import os
import sys

from dmctl import Device
from logwrites import DISCARD, MARK, Log
from member_checks import same
from member_device import (BLOCK, EXTENT, FIRST_CELLS, FIRST_MAP, FIRST_TABLE, RAW, SECOND_CELLS,
                           SECOND_MAP, SECTOR, Member, letters, place, window)
from sparse_checks import at, create, load, shrink

SPACE = 4
# A step writes a letter to a block, or shrinks the member to a limit and lets it grow again.
STEPS: tuple[tuple[int, str] | int, ...] = (
    (at(10), "a"), (at(20, 1), "b"), (at(30, 2), "c"), (at(40, 3), "d"), (at(50, 4), "e"),
    (at(20, 1), "0"), 1, (at(30, 2), "f"), (at(60) + 1, "g"), (at(10), "0"),
    (at(70, 2) + 1, "h"), 2)
# This extent has data in all pieces, so it moves as a whole.
WHOLE = 80
BLOCKS = sorted({step[0] for step in STEPS if not isinstance(step, int)} |
                {at(60), at(70, 2), at(WHOLE), at(WHOLE, 15)})
METADATA = (FIRST_MAP, SECOND_MAP, FIRST_CELLS, SECOND_CELLS, FIRST_TABLE, FIRST_TABLE + BLOCK)
FRESH = at(90)


def work(m: Member) -> None:
    log = Device("log")
    create(m, SPACE)
    m.get(0)
    log.message("mark formatted")
    for step in STEPS:
        if step == STEPS[-1]:
            log.message(f"mark begin:{at(WHOLE)},{at(WHOLE, 15)}:w")
            m.write(WHOLE * EXTENT, letters("w", EXTENT))
        elif not isinstance(step, int):
            log.message(f"mark begin:{step[0]}:{step[1]}")
            m.put(*step)
        log.message("mark end")
        if isinstance(step, int):
            assert shrink(m, SPACE, step)
            os.fsync(m.disk.file)  # dm-log-writes logs a discard only at the next flush
            load(m, SPACE)


def recover(m: Member) -> tuple[dict[int, str], str]:
    """Returns the letters of the blocks, and those around a new write. No step rewrites more than
    one block, so a suspect one has the data of that step."""
    load(m, SPACE)
    found = {}
    for block in BLOCKS:
        found[block] = m.get(block)
        if found[block] == "!" and m.verdicts(block, 1) == "S":
            found[block] = chr((m.read(window(RAW, block), BLOCK) or b"!")[0])
    m.put(FRESH + 2, "n")
    fresh = m.get(FRESH, 3) + "".join(m.get(FRESH + at(0, piece)) for piece in (1, 2, 3))
    m.unload()
    return found, fresh


def replay(log: Log, m: Member) -> None:
    image = bytearray((SPACE + 1) * EXTENT)
    acknowledged = dict.fromkeys(BLOCKS, "0")
    in_flight = dict(acknowledged)
    is_formatted, cuts = False, 0
    wrong, old = [], []
    for entry in log:
        if entry.flags & MARK:
            is_formatted |= entry.text == "formatted"
            if entry.text.startswith("begin:"):
                _, blocks, letter = entry.text.split(":")
                in_flight = acknowledged | {int(block): letter for block in blocks.split(",")}
            elif entry.text == "end":
                acknowledged = in_flight
        if not entry.length:
            continue
        data = letters("X", entry.length) if entry.flags & DISCARD else entry.data
        is_used = entry.offset in METADATA or entry.offset >= place(0)
        for length in (SECTOR, entry.length) if is_formatted and is_used else ():
            if length == SECTOR and entry.offset not in METADATA:
                continue
            m.disk.write(entry.offset, data[:length])
            found, fresh = recover(m)
            cuts += 1
            wrong += [(cuts, block, got) for block, got in found.items()
                      if got not in (acknowledged[block], in_flight[block])]
            old += [(cuts, fresh)] if fresh != "00n000" else []
            # No step uses the third block of a piece, which recover() has written.
            for start in METADATA:
                m.disk.write(start, image[start:start + BLOCK])
        image[entry.offset:entry.offset + entry.length] = data
        m.disk.write(entry.offset, data)
    print(f"# {cuts} power cuts")
    same("each block has its acknowledged or its in-flight data", [], wrong)
    same("a new place exposes no old data", [], old)
    same("all steps were replayed", "0fdegh", "".join(
        acknowledged[block]
        for block in (at(10), at(30, 2), at(40, 3), at(50, 4), at(60) + 1, at(70, 2) + 1)))


def main() -> None:
    member = Member(sys.argv[-1])
    if sys.argv[1] == "work":
        work(member)
    else:
        replay(Log(sys.argv[2]), member)
    member.unload()


if __name__ == "__main__":
    main()
