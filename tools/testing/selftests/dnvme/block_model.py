# SPDX-License-Identifier: Apache-2.0
"""A model of the contents that each block of a gated device may have.

Each write has a unique stamp. After an acknowledged write, the block must contain that stamp. A
failed write may or may not have reached the disk. The exception is a write that was submitted after
a fence had drained and that completed before the next open: it must not have reached the disk. A
read resolves the uncertainty, because the block must keep the stamp that was read.

A failed write cannot reach the disk after its completion, so it never overwrites a later write.
"""
import random
import struct
import threading
from typing import NamedTuple

BLOCK = 4096
STAMP = struct.Struct("<QQ")
NEVER_WRITTEN = 0


class Turn(NamedTuple):
    """Exclusive use of one block for one I/O."""

    block: int
    window: int | None
    stamp: int


def stamped(block: int, stamp: int) -> bytes:
    """The contents of a block with this stamp."""
    if stamp == NEVER_WRITTEN:
        return bytes(BLOCK)
    return STAMP.pack(block, stamp) * (BLOCK // STAMP.size)


class Model:
    """The state of all blocks. A window is a fenced period, which allows no write. Thread-safe."""

    def __init__(self, blocks: int) -> None:
        self.lock = threading.Lock()
        self.allowed: list[set[int]] = [{NEVER_WRITTEN} for _ in range(blocks)]
        self.free = set(range(blocks))
        self.stamps = 0
        self.windows = 0
        self.window: int | None = None
        self.wrong: list[str] = []
        self.seen = {"written": 0, "failed": 0, "refused": 0, "read": 0}

    def open_window(self) -> None:
        """Call this when a fence has drained."""
        with self.lock:
            self.windows += 1
            self.window = self.windows

    def close_window(self) -> None:
        """Call this before the gate is opened."""
        with self.lock:
            self.window = None

    def take_turn(self, rng: random.Random) -> Turn:
        with self.lock:
            block = rng.choice(sorted(self.free))
            self.free.remove(block)
            self.stamps += 1
            return Turn(block, self.window, self.stamps)

    def wrote(self, turn: Turn) -> None:
        with self.lock:
            if self._all_within_window(turn):
                self.wrong.append(f"block {turn.block}: a write was acknowledged behind a fence")
            self.allowed[turn.block] = {turn.stamp}
            self._end(turn, "written")

    def failed_to_write(self, turn: Turn) -> None:
        with self.lock:
            if self._all_within_window(turn):
                self._end(turn, "refused")
                return
            self.allowed[turn.block].add(turn.stamp)
            self._end(turn, "failed")

    def read(self, turn: Turn, data: bytes) -> None:
        with self.lock:
            self._settle(turn.block, data)
            self._end(turn, "read")

    def failed_to_read(self, turn: Turn) -> None:
        with self.lock:
            self._end(turn, "failed")

    def check_all(self, device: bytes) -> None:
        """Checks the whole device. No write may be in flight."""
        for block in range(len(self.allowed)):
            self._settle(block, device[block * BLOCK:(block + 1) * BLOCK])

    def _all_within_window(self, turn: Turn) -> bool:
        return turn.window is not None and turn.window == self.window

    def _settle(self, block: int, data: bytes) -> None:
        for stamp in self.allowed[block]:
            if data == stamped(block, stamp):
                self.allowed[block] = {stamp}
                return
        holder, stamp = STAMP.unpack_from(data)
        self.wrong.append(f"block {block} holds stamp {stamp} of block {holder}, allowed are "
                          f"{sorted(self.allowed[block])}")

    def _end(self, turn: Turn, outcome: str) -> None:
        self.free.add(turn.block)
        self.seen[outcome] += 1
