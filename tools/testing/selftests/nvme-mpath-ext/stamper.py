#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A verifying load that detects lost writes and late writes.

stamper.py DEV WRITERS SEED [BELOW]     runs until SIGTERM, then verifies all blocks

Each writer has its own blocks. It writes one block at a time with an increasing number, and reads
some back. A block must contain the last acknowledged number, and no I/O may fail. Prints "ready"
once every block has been written. At the end it prints "<n> writes, <n> reads, <n> wrong" and the
violations, and exits with 1 if there are any.

With BELOW, DEV is expected to be removed. A writer ends at its first error, closes DEV and prints
"error <name>" (EOF: nothing was read). The final verification reads from BELOW, where a failed
write may or may not be present.
"""
import errno
import mmap
import os
import random
import signal
import struct
import sys
import threading
import time

BLOCK = 4096
BLOCKS_EACH = 16
# The longest pause between two writes, which leaves processor time for the rest of the guest.
PAUSE_S = 0.05
STAMP = struct.Struct("<QQ")


class Writer(threading.Thread):
    """A thread that writes and verifies its own range of blocks."""

    def __init__(self, path: str, below: str, number: int, seed: int,
                 stop: threading.Event) -> None:
        super().__init__()
        self.below = below
        self.fd = os.open(path, os.O_RDWR | os.O_DIRECT)
        self.number = number
        self.rng = random.Random(seed * 1000 + number)
        self.stop = stop
        self.buffer = mmap.mmap(-1, BLOCK)
        self.acknowledged = [0] * BLOCKS_EACH
        self.sent = [0] * BLOCKS_EACH
        self.begun = threading.Event()
        self.writes = self.reads = 0
        self.wrong: list[str] = []

    def run(self) -> None:
        try:
            for index in range(BLOCKS_EACH):
                self.write(index)
            self.begun.set()
            while not self.stop.is_set() and not self.wrong:
                self.write(self.rng.randrange(BLOCKS_EACH))
                if self.rng.random() < 0.2:
                    self.read(self.rng.randrange(BLOCKS_EACH))
                time.sleep(self.rng.random() * PAUSE_S)
        except OSError as error:
            self.end_with(error)
        finally:
            self.begun.set()

    def end_with(self, error: OSError) -> None:
        if self.below:
            os.close(self.fd)
            name = errno.errorcode[error.errno] if error.errno else "EOF"
            os.write(sys.stdout.fileno(), f"error {name}\n".encode())
        else:
            self.wrong.append(f"writer {self.number}: {error} after {self.writes} writes")

    def stamps(self, index: int, number: int) -> bytes:
        return STAMP.pack(self.offset(index), number) * (BLOCK // STAMP.size)

    def write(self, index: int) -> None:
        number = self.sent[index] = self.acknowledged[index] + 1
        self.buffer[:] = self.stamps(index, number)
        if os.pwritev(self.fd, [self.buffer], self.offset(index)) != BLOCK:
            raise OSError(f"a short write at {self.offset(index)}")
        self.acknowledged[index] = number
        self.writes += 1

    def read(self, index: int) -> None:
        if os.preadv(self.fd, [self.buffer], self.offset(index)) != BLOCK:
            raise OSError(f"a short read at {self.offset(index)}")
        expected = {self.acknowledged[index], self.sent[index]}
        self.reads += 1
        if self.buffer[:] not in (self.stamps(index, number) for number in expected):
            found = STAMP.unpack_from(self.buffer)
            self.wrong.append(f"at {self.offset(index)}: acknowledged was "
                              f"{self.acknowledged[index]}, found {found}")

    def read_all(self) -> None:
        try:
            if self.below:
                self.fd = os.open(self.below, os.O_RDONLY | os.O_DIRECT)
            for index in range(BLOCKS_EACH):
                self.read(index)
        except OSError as error:
            self.wrong.append(f"writer {self.number}: {error} at the end")

    def offset(self, index: int) -> int:
        return (self.number * BLOCKS_EACH + index) * BLOCK


def main() -> None:
    path, count, seed = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    below = sys.argv[4] if len(sys.argv) > 4 else ""
    stop = threading.Event()
    # Poll for the signal. A handler could deadlock by setting an event that its thread waits for.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    writers = [Writer(path, below, number, seed, stop) for number in range(count)]
    for writer in writers:
        writer.start()
    for writer in writers:
        writer.begun.wait()
    print("ready", flush=True)
    # In Python 3.11, sigtimedwait() returns a bogus signal if it is interrupted after its timeout.
    while signal.SIGTERM not in signal.sigpending() and not any(w.wrong for w in writers):
        time.sleep(0.2)
    stop.set()
    for writer in writers:
        writer.join()
        writer.read_all()
    wrong = [text for writer in writers for text in writer.wrong]
    print(f"{sum(w.writes for w in writers)} writes, {sum(w.reads for w in writers)} reads, "
          f"{len(wrong)} wrong", *wrong, sep="\n", flush=True)
    sys.exit(bool(wrong))


if __name__ == "__main__":
    main()
