#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Loads a table repeatedly, and makes a different kernel allocation fail each time.

fail_loads.py DEVICE TABLE

Allocation N fails in load N. The test ends when a load makes fewer than N allocations. A load may
succeed despite the failure. A load that fails must leave no table in the inactive slot.
"""
import os
import sys

from dmctl import Device

# Each allocation of this thread decrements this counter. The one that reaches 0 fails.
COUNTDOWN = "/proc/thread-self/fail-nth"
LIMIT = 2000


def load_without(device: Device, table: str, countdown: int, number: int) -> tuple[bool, bool]:
    """Loads the table once. Returns whether the load failed, and whether it reached the
    allocation."""
    failed = False
    os.write(countdown, str(number).encode())
    try:
        device.load(table)
    except (OSError, MemoryError):
        failed = True
    reached = int(os.pread(countdown, 16, 0)) == 0
    os.write(countdown, b"0")
    return failed, reached


def main() -> None:
    device, table = Device(sys.argv[1]), sys.argv[2]
    # Open the file only once, because opening it also allocates memory.
    countdown = os.open(COUNTDOWN, os.O_RDWR)
    failures = 0
    for number in range(1, LIMIT):
        failed, reached = load_without(device, table, countdown, number)
        if not reached:
            break
        failures += failed
        if failed and device.has_inactive_table():
            sys.exit(f"the load without allocation {number} failed and left a table")
        device.clear()
    else:
        sys.exit(f"a load makes more than {LIMIT} allocations")
    print(f"{number - 1} allocations, {failures} loads failed")
    if not failures:
        sys.exit("no load has failed")
    device.clear()


if __name__ == "__main__":
    main()
