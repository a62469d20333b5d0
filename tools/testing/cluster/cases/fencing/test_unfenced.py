# SPDX-License-Identifier: Apache-2.0
"""An owner that comes back with old writes, with fencing and without."""

from __future__ import annotations

from contextlib import suppress

import pytest

from cases.multi_active.test_frontends import ANSWER_AGAIN, LOSE_ANSWERS
from cases.failover.test_owner_change import MultiNode
from cases.multi_active.test_leg_heads import paths_of
from stage import StorageNode, wait_until
from stage.cluster import TAKES_HEADS
from stage.load import Load

# Matches the responses of all members, on any of their ports.
ANSWERS = "ip daddr {to} tcp sport 4420-5443"
# How long responses are dropped. Too short for a member to be marked as stale.
ATTEMPT_S = 2
# Counts the refused reconnects in the kernel log.
REFUSALS = "dmesg | grep -c 'Failed reconnect attempt\\|Removing ctrl\\|Removing controller'; true"
# The connections that a node still serves. It closes them after a few seconds without traffic.
CONNECTIONS = "ss -Htn state established 'sport >= 4420 and sport <= 5443' dst {to}"
# The load uses every eighth block, so it overwrites each of them eight times per round.
SIZE = 1 << 19
# The in-flight writes from an array to each of its members.
IN_FLIGHT = """
for name in $(grep -l ^dnvme-rdata /sys/block/dm-*/dm/name); do
    awk '{ sum += $2 } END { print sum }' ${name%/dm/name}/inflight
done
"""
# Otherwise a slow machine may fail the writes before it reconnects, and never resend them.
WAIT_FOR_THE_CONNECTION = "echo 600 | tee /sys/class/nvme/*/fast_io_fail_tmo"


def lose_answers(disks: StorageNode, to: StorageNode) -> None:
    """Drops the NVMe/TCP responses from the node `disks` to the node `to`."""
    disks.machine.run(LOSE_ANSWERS.format(answers=ANSWERS.format(to=to.machine.address)))


def return_after_overwrite(paused: StorageNode, disks: StorageNode, load: Load) -> None:
    """Resumes the paused node after the load has overwritten all blocks and has ended."""
    load.wait_writes(share=1)
    # End the load so that late writes stay visible. A write that got a response would not be
    # resent.
    load.end()
    wait_until("the old connections are closed", lambda: not disks.machine.run(
        CONNECTIONS.format(to=paused.machine.address)).stdout)
    disks.machine.run(ANSWER_AGAIN)
    paused.machine.resume()


class Returns(MultiNode):
    """store1 resumes after a pause. Its daemon is dead, so its kernel is unaware of the
    failover."""

    leaves_guests = False

    def make_volume(self) -> str:
        """store1 owns a mirror of two disks of store2. Returns the host's device."""
        return self.connected_far_mirror()[0]

    def wait_replaced(self) -> None:
        self.wait_served_by(1)

    def returned(self) -> Load:
        """Makes store1 resend unacknowledged writes after the host has overwritten their blocks."""
        first, second = self.nodes[:2]
        load = Load(self.host, self.make_volume(), size=SIZE, hot=100)
        wait_until("writes wait for an answer", lambda: self.catch_writes(load))
        first.stop_daemon("KILL")
        first.machine.run(WAIT_FOR_THE_CONNECTION)
        first.machine.pause()
        self.wait_replaced()
        return_after_overwrite(first, second, load)
        wait_until("the writes were resent or refused", self.are_through)
        return load

    def catch_writes(self, load: Load) -> bool:
        """Tries once to keep writes in flight. Fails if they are queued behind a bitmap write."""
        first, second = self.nodes[:2]
        lose_answers(second, to=first)
        with suppress(TimeoutError):
            wait_until("writes are in flight", lambda: self.in_progress() > 1, ATTEMPT_S)
            # Their responses may have arrived before the rule, and are processed by now.
            if self.in_progress() > 1:
                return True
        second.machine.run(ANSWER_AGAIN)
        load.wait_writes()
        self.wait_whole()
        return False

    def are_through(self) -> bool:
        return self.in_progress() == 0

    def in_progress(self) -> int:
        """The largest number of in-flight writes to any member."""
        counts = self.nodes[0].machine.run(IN_FLIGHT).stdout.split()
        return max((int(count) for count in counts), default=0)


class FencedTest(Returns):
    """With fencing, the old owner cannot reconnect to the members."""

    @pytest.mark.check
    def test_old_writes_do_not_land(self) -> None:
        self.returned().assert_verified()

    def are_through(self) -> bool:
        return int(self.nodes[0].machine.run(REFUSALS).stdout) > 1


class UnfencedTest(Returns):
    """Negative test: without fencing, the old owner can keep writing to the members."""

    program = "dnvmed-unfenced"

    @pytest.mark.check
    def test_old_writes_land(self) -> None:
        self.returned().assert_lost_writes()


class ReturnsBelowHead(Returns):
    """The mirror is a leg of a multi-active volume. store3 serves the host, and its head resends
    the writes."""

    storage_nodes = 3
    kernel_arguments = TAKES_HEADS

    def make_volume(self) -> str:
        self.nodes[0].ctl("volume create v1 --size 64M --legs 2 --redundancy raid1 --actives 2 "
                          "--standbys 2 --node store3 --place 0.0=disk3 --place 0.1=disk3b "
                          "--place 1.0=disk2 --place 1.1=disk2b")
        self.give("v1/1", "store1")
        self.wait_head_has(store1="active", store2="ready")
        return self.attached("v1", controllers=3)[0]

    def wait_replaced(self) -> None:
        self.wait_head_has(store2="active")

    def wait_head_has(self, **states: str) -> None:
        wait_until(f"the head has {states}",
                   lambda: states.items() <= paths_of(self.nodes[2]).items())


@pytest.mark.soak
class FencedBelowHeadTest(ReturnsBelowHead, FencedTest):
    """With fencing."""


@pytest.mark.soak
class UnfencedBelowHeadTest(ReturnsBelowHead, UnfencedTest):
    """Negative test: the activation is acknowledged although the old owner was not fenced."""
