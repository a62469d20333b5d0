#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Fences and opens a gate under load, with an observer of every bio below it.

fence_rounds.py GATE LEG-DISK LOAD-PID ROUNDS IN-FLIGHT SEED

The gate must be held at the start, so that the trace begins with no bio in flight. Each round opens
the gate, waits until IN-FLIGHT bios are below it, and fences it. Every bio that reached the leg
must complete before the fence returns. No bio may reach the leg from then until the next open.
"""
import os
import random
import signal
import sys
import time

from dmctl import Device
from observer import ARRIVED, RETURNED, Observer

WAIT_LIMIT = 2 * int(os.environ["DNVME_WAIT_LIMIT"])


def wrong_in(record: str, epoch: int) -> str:
    """Describes the violation in the trace of one round. Returns an empty string if there is
    none."""
    before, mark, after = record.partition(f"fenced {epoch}\n")
    if not mark:
        return f"the mark of epoch {epoch} is not in the trace: {record[-500:]}"
    arrived, returned = before.count(ARRIVED), before.count(RETURNED)
    if arrived != returned:
        return (f"late: {arrived} bios had reached the leg and {returned} had completed when "
                f"fence {epoch} reported drained")
    if ARRIVED in after or RETURNED in after:
        return f"late: fence {epoch} reported drained before these events:\n{after[:2000]}"
    return ""


class Rounds:
    """A gate and its load, with counts of the bios that were in flight or held at the fences."""

    def __init__(self, gate: Device, load: int, depth: int, seed: int) -> None:
        self.gate = gate
        self.load = load
        self.depth = depth
        self.rng = random.Random(seed)
        self.epoch = int(gate.status()[0])
        self.closed = self.held = 0
        os.kill(load, signal.SIGSTOP)

    def one(self, observer: Observer) -> None:
        """One round, which leaves the gate fenced."""
        self._open()
        self._await_load()
        time.sleep(self.rng.random() / 100)
        self._fence(observer)
        if wrong := wrong_in(observer.take(), self.epoch):
            sys.exit(f"{wrong}\n{observer.lost()}".rstrip())

    def _fence(self, observer: Observer) -> None:
        self.epoch += 1
        answer = self.gate.message(f"fence {self.epoch}")
        observer.mark(f"fenced {self.epoch}")
        words = answer.split()
        if words[:2] != [str(self.epoch), "drained"]:
            sys.exit(f"not drained: fence {self.epoch} answered {answer}")
        # Give a late bio time to appear in the trace.
        time.sleep(self.rng.random() / 50)
        os.kill(self.load, signal.SIGSTOP)
        self.closed += int(words[2])
        self.held += int(self.gate.status()[4])

    def _await_load(self) -> None:
        deadline = time.monotonic() + WAIT_LIMIT
        while int(self.gate.status()[3]) < self.depth:
            if time.monotonic() > deadline:
                sys.exit(f"the load did not reach {self.depth} bios in flight")
            time.sleep(0.002)

    def _open(self) -> None:
        """Opens the gate and resumes the load, which is stopped because a held bio prevents an
        open."""
        self.epoch += 1
        while True:
            self.gate.message("fail_held")
            try:
                self.gate.message(f"open {self.epoch}")
                break
            except OSError:
                time.sleep(0.001)
        os.kill(self.load, signal.SIGCONT)


def main() -> None:
    leg, (load, count, depth, seed) = sys.argv[2], map(int, sys.argv[3:7])
    rounds, observer = Rounds(Device(sys.argv[1]), load, depth, seed), Observer(leg)
    began = time.monotonic()
    try:
        for _ in range(count):
            rounds.one(observer)
        missed = observer.missed()
    finally:
        observer.close()
    print(f"{count} rounds in {time.monotonic() - began:.1f} s, 0 late: {observer.arrived} bios "
          f"traced, {rounds.closed} in flight when it closed, {rounds.held} held")
    if missed or not rounds.closed or not rounds.held:
        sys.exit(missed or "no bio was in flight at a fence, or none was held")


if __name__ == "__main__":
    main()
