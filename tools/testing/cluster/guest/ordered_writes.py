#!/usr/bin/python3 -S
# SPDX-License-Identifier: Apache-2.0
"""Issues dependent writes, or reads what a snapshot has kept of them.

    ordered_writes.py write PROGRESS-FILE DEVICE:OFFSET...
    ordered_writes.py read DEVICE:OFFSET...

Each DEVICE:OFFSET is a slot of 4 KiB. Write number N fills slot N modulo the number of slots with
N, and is issued after write N - 1 was acknowledged. The progress file holds the number of
acknowledged writes. The writer stops when that file is removed, and fails on an I/O error.
"read" prints the number in each slot, or -1 for a slot that does not hold one whole write.
"""

import mmap
import os
import sys
import time

BLOCK = 4096
STAMP = 16
# Leaves processor time to the other guests.
PAUSE_S = 0.02


def open_slots(words: list[str], flags: int) -> list[tuple[int, int]]:
    return [(os.open(device, flags | os.O_DIRECT), int(offset))
            for device, offset in (word.split(":") for word in words)]


def stamp(number: int) -> bytes:
    return b"%*d\n" % (STAMP - 1, number)


def write(progress_path: str, slots: list[tuple[int, int]]) -> None:
    block = mmap.mmap(-1, BLOCK)  # aligned for O_DIRECT
    progress = os.open(progress_path, os.O_WRONLY)
    number = 0
    while os.path.exists(progress_path):
        descriptor, offset = slots[number % len(slots)]
        block[:] = stamp(number) * (BLOCK // STAMP)
        if os.pwrite(descriptor, block, offset) != BLOCK:
            sys.exit(f"write {number} was short")
        number += 1
        os.pwrite(progress, stamp(number), 0)
        time.sleep(PAUSE_S)


def read(slots: list[tuple[int, int]]) -> None:
    block = mmap.mmap(-1, BLOCK)
    for descriptor, offset in slots:
        is_whole = (os.preadv(descriptor, [block], offset) == BLOCK
                    and block[:] == block[:STAMP] * (BLOCK // STAMP))
        digits = block[:STAMP].strip()
        print(int(digits) if is_whole and digits.isdigit() else -1)


if __name__ == "__main__":
    if sys.argv[1] == "write":
        write(sys.argv[2], open_slots(sys.argv[3:], os.O_WRONLY))
    else:
        read(open_slots(sys.argv[2:], os.O_RDONLY))
