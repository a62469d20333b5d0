# SPDX-License-Identifier: Apache-2.0
"""A load on a host that detects lost writes and late writes."""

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
# I/Os per second, in bursts. At full speed the load would saturate the emulated CPUs, and tests
# would take several times as long.
RATE = 50
# The percentage of I/O that goes to every eighth block, so that a late write is likely to overwrite
# newer data.
HOT = 90
# Shows where I/O is stuck.
WHEREABOUTS = (
    "grep . /sys/class/nvme/nvme*/state /sys/block/nvme*/inflight /sys/block/nvme*/stat;"
    "grep -r . /sys/kernel/debug/block/nvme* 2>/dev/null | grep -E 'state|busy|dispatch|requeue';"
    "grep -H . /proc/$(pidof dnvme-torture)/task/*/stack; true")
# The exit status of dnvme-torture if it finds a violation.
VIOLATED = 3
NUMBERS = count(1)
# How often each test runs, with random delays before its faults. 0 means once, without delays.
TIMINGS = int(os.environ.get("DNVME_TEST_TIMINGS", "0"))
# The longest delay. It lets a fault occur at any point between two keep-alive commands or two
# status reports of a node.
PAUSE_S = 10


class Load:
    """dnvme-torture on the first blocks of a device, until assert_verified()."""

    def __init__(self, host: Host, device: str, size: int = 1 << 20, depth: int = 4,
                 flushes: bool = True, rate: int = RATE, fresh: int = 0, hot: int = HOT) -> None:
        """Keeps `depth` writes and `depth` reads in flight. With flushes=False, the load sends
        neither flushes nor FUA writes. If `fresh` is set, the load is instead spread over that many
        bytes that were never written, so that most writes need a new pool mapping."""
        self.host = host
        self.device = device
        self.blocks = size // BLOCK
        self.history = f"/run/torture-{next(NUMBERS)}"
        durable = [] if flushes else ["--flush", "0", "--fua", "0"]
        where = (["--blocks", str(fresh // BLOCK), "--hot", "0", "--no-fill"] if fresh
                 else ["--blocks", str(self.blocks), "--hot", str(hot)])
        self.command = host.machine.start([
            TORTURE, "run", device, "--history", self.history, *where,
            "--writers", "1", "--readers", "1", "--depth", str(depth), "--rate", str(rate),
            "--apart", "--quiet", *durable])
        self.wait_writes()

    def wait_writes(self, share: int = 4) -> None:
        """Waits until the number of further completed writes exceeds blocks / `share`."""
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
        """Lets the load run for a random time if DNVME_TEST_TIMINGS is set."""
        if TIMINGS:
            pause = random.uniform(0, PAUSE_S)
            print(f" [{pause:.2f} s]", end="", flush=True)
            time.sleep(pause)

    def stop(self) -> None:
        """Stops submitting I/O. Does not wait for in-flight I/O."""
        self.command.kill("TERM")

    def end(self) -> None:
        """Stops the load, waits for in-flight I/O, and asserts that no I/O failed."""
        if not self.command.ended():
            self.stop()
        ran = self.command.wait(timeout=1800)
        assert ran.status == 0 and ", 0 failed," in ran.stdout, ran.stdout + ran.stderr

    def assert_verified(self) -> None:
        """Ends the load, and asserts that no I/O failed and every read returned the latest
        write."""
        found = self._verify()
        assert found.status == 0, found.stdout + found.stderr

    def assert_verified_with(self, other: Load, clock_error_ms: int) -> None:
        """Like assert_verified(), together with a load on the same blocks from another host."""
        other.end()
        history = bytes.fromhex(other.host.machine.run(f"od -An -v -tx1 {other.history}").stdout)
        self.host.machine.run(f"cat > {other.history}", stdin=history)
        found = self._verify(other.history, "--clock-error-ms", str(clock_error_ms))
        assert found.status == 0, found.stdout + found.stderr

    def assert_lost_writes(self) -> None:
        """Ends the load, and asserts that no I/O failed but some blocks lack their latest write."""
        assert self.has_lost_writes(), "every block is what was written last"

    def has_lost_writes(self) -> bool:
        """Ends the load, which must have seen no error. True if a block lacks its latest write."""
        found = self._verify()
        assert found.status in (0, VIOLATED), found.stdout + found.stderr
        return found.status == VIOLATED

    def _verify(self, *more: str) -> Result:
        self.end()
        found = self.host.machine.run([TORTURE, "verify", self.device, self.history, *more,
                                       "--quiet"], check=False)
        self.host.machine.run(["rm", self.history])
        return found
