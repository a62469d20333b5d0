# SPDX-License-Identifier: Apache-2.0
"""A load on a host that finds every write that was lost, and every one that came late."""

from __future__ import annotations

import os
import random
import time
from itertools import count

from rig import Result

from stage.conditions import wait_until
from stage.host import Host
from stage.node import BIN

BLOCK = 4096
TORTURE = f"{BIN}/dnvme-torture"
# I/Os a second, in bursts. At full speed the emulated CPUs would do nothing else, and whatever a
# test waits for would take several times as long.
RATE = 50
# Percent of all I/O, to every eighth block: what comes late lands on something newer there.
HOT = 90
# Tells where I/O is that does not come back.
WHEREABOUTS = (
    "grep . /sys/class/nvme/nvme*/state /sys/block/nvme*/inflight /sys/block/nvme*/stat;"
    "grep -r . /sys/kernel/debug/block/nvme* 2>/dev/null | grep -E 'state|busy|dispatch|requeue';"
    "grep -H . /proc/$(pidof dnvme-torture)/task/*/stack; true")
# What it ends with where it finds something.
VIOLATED = 3
NUMBERS = count(1)
# How often each case is run, with other pauses before its faults; 0: once, and without any.
TIMINGS = int(os.environ.get("DNVME_TEST_TIMINGS", "0"))
# At most: a fault then comes at any moment between two keep-alive commands or statuses of a node.
PAUSE_S = 10


class Load:
    """dnvme-torture on the first blocks of a device, until assert_verified()."""

    def __init__(self, host: Host, device: str, size: int = 1 << 20, depth: int = 4,
                 flushes: bool = True, rate: int = RATE, fresh: int = 0) -> None:
        """`depth` writes and as many reads are in flight. Without flushes nothing asks the volume
        to put anything on its disks. `fresh`: it is scattered over so many bytes that were never
        written instead, so that most writes need a new mapping of the pool."""
        self.host = host
        self.device = device
        self.blocks = size // BLOCK
        self.history = f"/run/torture-{next(NUMBERS)}"
        durable = [] if flushes else ["--flush", "0", "--fua", "0"]
        where = (["--blocks", str(fresh // BLOCK), "--hot", "0", "--no-fill"] if fresh
                 else ["--blocks", str(self.blocks), "--hot", str(HOT)])
        self.command = host.machine.start([
            TORTURE, "run", device, "--history", self.history, *where,
            "--writers", "1", "--readers", "1", "--depth", str(depth), "--rate", str(rate),
            "--apart", "--quiet", *durable])
        self.wait_writes()

    def wait_writes(self, share: int = 4) -> None:
        """Wait until so many writes are done as a quarter of the blocks, or another share."""
        wanted = self.host.writes_done(self.device) + self.blocks // share
        try:
            wait_until("the load writes", lambda: self.command.ended()
                       or self.host.writes_done(self.device) > wanted)
        except TimeoutError as error:
            found = self.host.machine.run(WHEREABOUTS).stdout
            raise TimeoutError(f"{error}; the host has:\n{found}") from None
        assert not self.command.ended(), f"the load has ended: {self.command.wait()}"
        self.go_on()

    def go_on(self) -> None:
        """For any time, if timings are to be varied."""
        if TIMINGS:
            pause = random.uniform(0, PAUSE_S)
            print(f" [{pause:.2f} s]", end="", flush=True)
            time.sleep(pause)

    def stop(self) -> None:
        """Send nothing more; what is in progress may take as long as it likes."""
        self.command.kill("TERM")

    def end(self) -> None:
        """Send nothing more, and wait until everything has its answer: there was no error."""
        if not self.command.ended():
            self.stop()
        ran = self.command.wait(timeout=1800)
        assert ran.status == 0 and ", 0 failed," in ran.stdout, ran.stdout + ran.stderr

    def assert_verified(self) -> None:
        """End it: there was no error, and each block was at all times what was written last."""
        found = self._verify()
        assert found.status == 0, found.stdout + found.stderr

    def assert_verified_with(self, other: Load, clock_error_ms: int) -> None:
        """The same of both together. `other` ran on another host, on the same blocks."""
        other.end()
        history = bytes.fromhex(other.host.machine.run(f"od -An -v -tx1 {other.history}").stdout)
        self.host.machine.run(f"cat > {other.history}", stdin=history)
        found = self._verify(other.history, "--clock-error-ms", str(clock_error_ms))
        assert found.status == 0, found.stdout + found.stderr

    def assert_lost_writes(self) -> None:
        """End it: there was no error, and yet some blocks are not what was written last."""
        assert self.has_lost_writes(), "every block is what was written last"

    def has_lost_writes(self) -> bool:
        """End it, without an error: whether some blocks are not what was written last."""
        found = self._verify()
        assert found.status in (0, VIOLATED), found.stdout + found.stderr
        return found.status == VIOLATED

    def _verify(self, *more: str) -> Result:
        self.end()
        found = self.host.machine.run([TORTURE, "verify", self.device, self.history, *more,
                                       "--quiet"], check=False)
        self.host.machine.run(["rm", self.history])
        return found
