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

# Of the members, whatever their ports.
ANSWERS = "ip daddr {to} tcp sport 4420-5443"
# Without answers; too short for a member to be given up.
ATTEMPT_S = 2
# How often the kernel was not let in again.
REFUSALS = "dmesg | grep -c 'Failed reconnect attempt\\|Removing ctrl\\|Removing controller'; true"
# Connections that a node still serves. It ends them some seconds after it has heard nothing more.
CONNECTIONS = "ss -Htn state established 'sport >= 4420 and sport <= 5443' dst {to}"
# So few that all of them are soon overwritten.
SIZE = 1 << 18
# Writes that an array has on their way to its members.
IN_FLIGHT = """
for name in $(grep -l ^dnvme-rdata /sys/block/dm-*/dm/name); do
    awk '{ sum += $2 } END { print sum }' ${name%/dm/name}/inflight
done
"""
# Else it may fail them first, on a slow machine, and sends nothing again.
WAIT_FOR_THE_CONNECTION = "echo 600 | tee /sys/class/nvme/*/fast_io_fail_tmo"


def lose_answers(disks: StorageNode, to: StorageNode) -> None:
    """Of the node that has the disks."""
    disks.machine.run(LOSE_ANSWERS.format(answers=ANSWERS.format(to=to.machine.address)))


def return_after_overwrite(paused: StorageNode, disks: StorageNode, load: Load) -> None:
    """The node whose answers were lost goes on, when the load has overwritten all and ended."""
    load.wait_writes(share=1)
    # What lands from now on stays. What is answered now would not be sent again.
    load.end()
    wait_until("nothing can be answered", lambda: not disks.machine.run(
        CONNECTIONS.format(to=paused.machine.address)).stdout)
    disks.machine.run(ANSWER_AGAIN)
    paused.machine.resume()


class Returns(MultiNode):
    """Of store1, whose kernel stood still and knows of nothing: its daemon is dead."""

    leaves_guests = False

    def make_volume(self) -> str:
        """store1 owns a mirror of two disks of store2. Returns the host's device."""
        return self.connected_far_mirror()[0]

    def wait_replaced(self) -> None:
        self.wait_served_by(1)

    def returned(self) -> Load:
        """Some had got no answer: they are sent again. The host has overwritten them meanwhile."""
        first, second = self.nodes[:2]
        load = Load(self.host, self.make_volume(), size=SIZE)
        wait_until("writes wait for an answer", lambda: self.catch_writes(load))
        first.stop_daemon("KILL")
        first.machine.run(WAIT_FOR_THE_CONNECTION)
        first.machine.pause()
        self.wait_replaced()
        return_after_overwrite(first, second, load)
        wait_until("they were sent again, or refused", self.are_through)
        return load

    def catch_writes(self, load: Load) -> bool:
        """One attempt. If the array writes its bitmap just then, all else waits behind that."""
        first, second = self.nodes[:2]
        lose_answers(second, to=first)
        with suppress(TimeoutError):
            wait_until("some are sent", lambda: self.in_progress() > 1, ATTEMPT_S)
            return True
        second.machine.run(ANSWER_AGAIN)
        load.wait_writes()
        self.wait_whole()
        return False

    def are_through(self) -> bool:
        return self.in_progress() == 0

    def in_progress(self) -> int:
        """Of the member that has most."""
        counts = self.nodes[0].machine.run(IN_FLIGHT).stdout.split()
        return max((int(count) for count in counts), default=0)


class FencedTest(Returns):
    """As it is: the kernel is not let in again."""

    @pytest.mark.check
    def test_old_writes_do_not_land(self) -> None:
        self.returned().assert_verified()

    def are_through(self) -> bool:
        return int(self.nodes[0].machine.run(REFUSALS).stdout) > 1


class UnfencedTest(Returns):
    """Whoever had a member can go on writing to it."""

    program = "dnvmed-unfenced"

    @pytest.mark.check
    def test_old_writes_land(self) -> None:
        self.returned().assert_lost_writes()


class ReturnsBelowHead(Returns):
    """That mirror is a leg. store3 serves the host, and its head sends the writes again."""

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
    """As it is."""


@pytest.mark.soak
class UnfencedBelowHeadTest(ReturnsBelowHead, UnfencedTest):
    """The head is acknowledged, though nobody was fenced."""
