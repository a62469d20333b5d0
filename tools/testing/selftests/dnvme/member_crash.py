#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Cuts the power of a member at each write to its disk, and in the middle of each.

member_crash.py work DISK           writes through the dm-log-writes device "log", which is DISK
member_crash.py replay LOG DISK     replays the log to DISK, and checks the member after each step
"""
import sys
import time
from collections.abc import Iterator

from dmctl import Device
from logwrites import MARK, Entry, Log
from member_checks import same
from member_device import (BLOCK, EXTENT, FIRST_MAP, FIRST_TABLE, RAW, REPAIR, SECOND_MAP, SECTOR,
                           Member, letters, place, window)

MIB, BLOCKS = 2, 4
SECTORS = BLOCKS * BLOCK // SECTOR
# A write is its first sector and a letter for each sector.
STEPS: tuple[tuple[int, str] | str, ...] = (
    (0, "a" * 8), (0, "b" * 8), (4, "c" * 16), "save", (8, "d" * 16), (9, "e"), "clean",
    (0, "f" * 8), (25, "g"), (25, "h"), "clean")


def work(m: Member) -> None:
    log = Device("log")
    m.format(MIB)
    m.get(0)
    log.message("mark formatted")
    for step in STEPS:
        if step == "clean":
            m.load(MIB)
        elif step == "save":
            for letter in "xy":
                before = m.counter("table_writes")
                m.put(100, letter)
                while m.counter("table_writes") == before:
                    time.sleep(0.1)
        else:
            log.message(f"mark begin:{step[0]}:{step[1]}")
            m.write(int(step[0]) * SECTOR, letters(step[1], SECTOR))
            log.message("mark end")


def tears(entry: Entry) -> Iterator[tuple[int, bytes]]:
    """The parts of a write that may have reached the disk. The last one is the whole write."""
    half = entry.length // SECTOR // 2 * SECTOR
    is_new_table = FIRST_TABLE < entry.offset < SECOND_MAP
    parts = ((0, SECTOR), (SECTOR, entry.length), (0, half + SECTOR))
    for start, end in () if is_new_table else parts:
        if start < end < entry.length + start:
            yield entry.offset + start, entry.data[start:end]
    yield entry.offset, entry.data


def recover(m: Member) -> tuple[str, str]:
    """Accepts the suspect blocks, as for a volume without another copy. Returns the verdicts before
    that, and a letter for each sector after it."""
    m.load(MIB)
    verdicts = m.verdicts(0, BLOCKS)
    if "S" in verdicts:
        m.write(window(REPAIR, 0), m.read(window(RAW, 0), BLOCKS * BLOCK) or b"")
    data = m.read(0, BLOCKS * BLOCK) or b"!" * BLOCKS * BLOCK
    m.unload()
    return verdicts, data[::SECTOR].replace(b"\0", b"0").decode()


def restore(m: Member, image: bytearray, offset: int, data: bytes) -> None:
    """Undoes the writes of the last recovery, and applies a part of a write."""
    for start in (FIRST_MAP, SECOND_MAP, FIRST_TABLE):
        m.disk.write(start, image[start:start + BLOCK])
    m.disk.write(place(0), image[place(0):place(BLOCKS)])
    if data:
        m.disk.write(offset, data)


def replay(log: Log, m: Member) -> None:
    image = bytearray(4 * EXTENT)
    acknowledged = in_flight = "0" * SECTORS
    is_formatted, cuts = False, 0
    seen, false_errors, wrong = set(), [], []
    for entry in log:
        if entry.flags & MARK:
            is_formatted |= entry.text == "formatted"
            if entry.text.startswith("begin:"):
                _, first, text = entry.text.split(":")
                at = int(first)
                in_flight = acknowledged[:at] + text + acknowledged[at + len(text):]
            elif entry.text == "end":
                acknowledged = in_flight
        states = list(tears(entry)) if entry.length else [(0, b"")]
        for offset, data in states if is_formatted else ():
            restore(m, image, offset, data)
            verdicts, found = recover(m)
            cuts += 1
            seen |= set(verdicts)
            if set(verdicts) & set("BL"):
                false_errors.append((cuts, verdicts))
            elif any(got not in either for got, *either in zip(found, acknowledged, in_flight)):
                wrong.append((cuts, found, acknowledged, in_flight))
        if entry.length:
            image[entry.offset:entry.offset + entry.length] = entry.data
            m.disk.write(entry.offset, entry.data)
    print(f"# {cuts} power cuts")
    same("no power cut causes a false error", [], false_errors)
    same("each sector has its acknowledged or its in-flight data", [], wrong)
    same("the cuts left unwritten, good and suspect blocks", set(), set("-GS") - seen)
    m.load(MIB)
    same("a clean stop leaves nothing unchecked", (0, None), m.unchecked())


def main() -> None:
    member = Member(sys.argv[-1])
    if sys.argv[1] == "work":
        work(member)
    else:
        replay(Log(sys.argv[2]), member)
    member.unload()


if __name__ == "__main__":
    main()
