#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Creates and removes files on a mounted file system, and marks each sync in the write logs.

ext4_work.py DIRECTORY STEPS SEED LOG-WRITES-DEVICE...

Step N ends with a sync, after which each device gets the mark N. The contents of a file depend only
on its step and the seed, so that ext4_replay.py can compute them.
"""
import os
import random
import sys

from dmctl import Device

KEEP = 4
SIZES = (1, 700, 4096, 9000, 40000)


def content(step: int, seed: int) -> bytes:
    """The contents of the file that this step creates."""
    rng = random.Random(seed * 1000 + step)
    return rng.randbytes(rng.choice(SIZES))


def required(step: int) -> set[int]:
    """The files that must exist from the mark of this step until the next step has ended."""
    return set(range(max(1, step + 3 - KEEP), step + 1))


def synced(path: str, flags: int, data: bytes = b"") -> None:
    file = os.open(path, flags, 0o600)
    if data:
        os.write(file, data)
    os.fsync(file)
    os.close(file)


def take_step(directory: str, step: int, seed: int) -> None:
    """Creates a file, and removes an old one so that at most KEEP exist."""
    synced(f"{directory}/{step}", os.O_WRONLY | os.O_CREAT, content(step, seed))
    if step >= KEEP:
        os.unlink(f"{directory}/{step - KEEP + 1}")
        synced(directory, os.O_RDONLY)


def main() -> None:
    directory, steps, seed = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    logs = [Device(name) for name in sys.argv[4:]]
    for step in range(1, steps + 1):
        take_step(directory, step, seed)
        for log in logs:
            log.message(f"mark {step}")


if __name__ == "__main__":
    main()
