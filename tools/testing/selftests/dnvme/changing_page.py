#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Writes one page again and again, while another thread keeps changing that page.

changing_page.py DEVICE
"""
import mmap
import os
import sys
from concurrent.futures import ThreadPoolExecutor

BLOCK = 4096
ROUNDS = 300


def main() -> None:
    device = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT)
    page = mmap.mmap(-1, BLOCK)

    def write(block: int) -> None:
        for _ in range(ROUNDS):
            os.pwritev(device, [page], block * BLOCK)

    with ThreadPoolExecutor() as threads:
        writers = [threads.submit(write, block) for block in range(8)]
        while not all(writer.done() for writer in writers):
            page[:] = os.urandom(BLOCK)
        for writer in writers:
            writer.result()


if __name__ == "__main__":
    main()
