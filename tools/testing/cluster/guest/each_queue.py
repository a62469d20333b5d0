#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""each_queue.py DEVICE...: a read and a write from each processor to each device, all at once."""

import mmap
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import product

BLOCK = 4096


def transfer(device: int, cpu: int, writes: bool) -> None:
    os.sched_setaffinity(0, {cpu})
    (os.pwritev if writes else os.preadv)(device, [mmap.mmap(-1, BLOCK)], cpu * BLOCK)


def main() -> None:
    devices = [os.open(path, os.O_RDWR | os.O_DIRECT) for path in sys.argv[1:]]
    jobs = list(product(devices, os.sched_getaffinity(0), (False, True)))
    with ThreadPoolExecutor(len(jobs)) as threads:
        list(threads.map(lambda job: transfer(*job), jobs))


if __name__ == "__main__":
    main()
