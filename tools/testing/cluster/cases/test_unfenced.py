# SPDX-License-Identifier: Apache-2.0
"""An owner that comes back with old writes, with fencing and without."""

from __future__ import annotations

from cases.test_fronts import LOSE_ANSWERS
from cases.test_handover import Apart
from stage import StorageNode, wait_until
from stage.case import soak_only
from stage.load import Load

# Of the members, whatever their ports.
ANSWERS = "ip daddr {to} tcp sport 4420-5443"
# How often the kernel was not let in again.
REFUSALS = "dmesg | grep -c 'Failed reconnect attempt\\|Removing ctrl\\|Removing controller'; true"
# Connections that a node still serves. It ends them some seconds after it has heard nothing more.
CONNECTIONS = "ss -Htn state established 'sport >= 4420 and sport <= 5443' dst {to}"
# So few that all of them are soon overwritten.
SIZE = 1 << 18
# Writes that an array has on their way to its members.
UNDER_WAY = """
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
    disks.machine.run("nft delete table inet answers")
    paused.machine.resume()


class Returns(Apart):
    """Of store1, whose kernel stood still and knows of nothing: its daemon is dead."""

    leaves_guests = False

    def returned(self) -> Load:
        """Some had got no answer: they are sent again. The host has overwritten them meanwhile."""
        first, second = self.nodes
        device, _ = self.connected_far_mirror()
        load = Load(self.host, device, size=SIZE)
        lose_answers(second, to=first)
        wait_until("writes wait for an answer", lambda: self.under_way() > 1)
        first.stop_daemon("KILL")
        first.machine.run(WAIT_FOR_THE_CONNECTION)
        first.machine.pause()
        self.wait_served_by(1)
        return_after_overwrite(first, second, load)
        wait_until("they were sent again, or refused", self.are_through)
        return load

    def are_through(self) -> bool:
        return self.under_way() == 0

    def under_way(self) -> int:
        """Of the member that has most."""
        counts = self.nodes[0].machine.run(UNDER_WAY).stdout.split()
        return max((int(count) for count in counts), default=0)


@soak_only
class FencedTest(Returns):
    """As it is: the kernel is not let in again."""

    def test_old_writes_do_not_land(self) -> None:
        self.returned().assert_verified()

    def are_through(self) -> bool:
        return int(self.nodes[0].machine.run(REFUSALS).stdout) > 1


class UnfencedTest(Returns):
    """Whoever had a member can go on writing to it."""

    program = "dnvmed-unfenced"

    def test_old_writes_land(self) -> None:
        self.returned().assert_lost_writes()
