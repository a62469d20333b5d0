# SPDX-License-Identifier: Apache-2.0
"""An owner with a copy of its own stands still together with its clock, and is asked again."""

from __future__ import annotations

from typing import Callable

import pytest

from rig.guest import Command

from cases.multi_active.test_frontends import LONG_TIMEOUTS, AskedFrontends
from cases.failover.test_owner_change import MultiNode
from stage import wait_until

# The longest. Two thirds of it are left when the owner goes on, for the host to connect and read;
# on a slow machine it may run out before.
LEASE_MS = 10000
TRIES = 4
FILL = "tr '\\0' {letter} </dev/zero | dd of={device} bs=1M count=4 iflag=fullblock oflag=direct"
READ = "dd if={device} bs=4096 count=1 iflag=direct status=none | head -c 1"
# All at once, so that the mirrors send some to each member.
READS = 16
READ_ALL = (f"for block in $(seq 0 61 {61 * (READS - 1)}); do dd if={{device}} bs=4096 skip=$block "
            "count=1 iflag=direct status=none | head -c 1 & done; wait")
READS_IN_FRONT = ("cat /sys/block/dm-$(dmsetup info -c --noheadings -o minor "
                  "$(dmsetup ls | grep -o '^dnvme-frontend-[^[:space:]]*'))/inflight")


@pytest.mark.soak
class OldClockTest(MultiNode):
    """Its daemon is gone, so nothing but its kernel is between the host and that copy."""

    def test_host_that_connects_anew_reads_nothing_old(self) -> None:
        self.assertEqual(self.read_after_the_return(), "n")

    def test_where_the_clock_is_trusted_it_does(self) -> None:
        self.trust_clock(self.nodes[0])
        self.assertTrue(any(self.read_after_the_return() == "o" for _ in range(TRIES)))

    def read_after_the_return(self) -> str:
        """The letter in a block that was o when the owner stopped, and is n since."""
        first, second = self.nodes
        run = self.host.machine.run
        device, nqn = self.connected_mirror(f"--lease-ms {LEASE_MS}")
        run(FILL.format(letter="o", device=device))
        first.stop_daemon()
        first.machine.pause()
        self.wait_served_by(1, "degraded")
        run(FILL.format(letter="n", device=device))
        run(f"echo 1 >{self.host.controller_to(second.machine)}/delete_controller")
        first.machine.resume()
        read = self.read_from_the_first(device)
        first.start_daemon()
        wait_until("store1 has let go", lambda: self.is_release_settled(second))
        self.connect_to(1, nqn)
        letter = read.wait().stdout
        self.wait_served_by(1)
        self.delete_leaves_nothing(nqn)
        return letter

    def read_from_the_first(self, device: str) -> Command:
        """It has its answer, or waits there: for the lease, or behind it for a pool that commits
        to a member that is fenced."""
        wait_until("the host has connected anew", lambda: self.host.states() == {"live"})
        read = self.host.machine.start(READ.format(device=device))
        wait_until("the read has arrived", lambda: read.ended() or int(
            self.nodes[0].machine.run(READS_IN_FRONT).stdout.split()[0]) > 0)
        return read


@pytest.mark.soak
class PausedFrontendTest(AskedFrontends):
    """Both nodes serve the volume, and the host keeps its connection to the one that stands still.
    Its daemon is gone, too."""

    def test_clock_that_has_stopped_lets_nothing_old_be_read(self) -> None:
        machine = self.nodes[1].machine
        self.assertNotIn("o", self.read_after_the_return(machine.pause, machine.resume))

    def test_where_it_is_trusted_it_does(self) -> None:
        machine = self.nodes[1].machine
        self.trust_clock(self.nodes[1])
        self.assertTrue(any("o" in self.read_after_the_return(machine.pause, machine.resume)
                            for _ in range(TRIES)))

    def test_clock_that_jumps_may_be_trusted(self) -> None:
        machine = self.nodes[1].machine
        self.trust_clock(self.nodes[1])
        self.assertNotIn("o", self.read_after_the_return(machine.freeze, machine.thaw))

    def read_after_the_return(self, stop: Callable[[], None], go_on: Callable[[], None]) -> str:
        """The letters that it answers, of blocks that were o when it stopped, and are n since."""
        second, run = self.nodes[1], self.host.machine.run
        self.create()
        nqn = self.connect_through_both("ask", LONG_TIMEOUTS)
        near, far = (self.host.controller_to(node.machine).rpartition("/")[2] + "n1"
                     for node in self.nodes)
        wait_until("both namespaces are there",
                   lambda: run(["ls", f"/dev/{near}", f"/dev/{far}"], check=False).ok)
        run(FILL.format(letter="o", device=f"/dev/{near}"))
        second.stop_daemon("KILL")
        stop()
        run(FILL.format(letter="n", device=f"/dev/{near}"))
        reads = self.host.machine.start(READ_ALL.format(device=f"/dev/{far}"))
        wait_until("all reads are on their way", lambda: reads.ended() or int(
            run(["cat", f"/sys/block/{far}/inflight"]).stdout.split()[0]) == READS)
        self.assertFalse(reads.ended(), "the host has given up its connection")
        go_on()
        second.start_daemon()
        letters = reads.wait().stdout
        self.wait_serving("store1", "store2")
        # Those may all have failed, which is right; but not because nothing can be read there.
        wait_until("it answers with what is new",
                   lambda: run(READ.format(device=f"/dev/{far}"), check=False).stdout == "n")
        self.delete_leaves_nothing(nqn)
        return letters
