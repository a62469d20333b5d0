# SPDX-License-Identifier: Apache-2.0
"""A disk that fails for good, and whose copy is still in sync when the leg has to start."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.cluster import Timeouts
from stage.load import Load


@pytest.mark.soak
class WornDiskTest(MultiNode):
    """It answers reads and takes no more writes, as flash does at the end of its life."""

    leaves_guests = False
    timeouts = Timeouts(retry_s=10)
    fails_reads = False

    def wear_out(self, node: StorageNode, disk: str) -> None:
        node.machine.fail_disk(disk, reads=self.fails_reads)

    def wait_goes_on(self, controller: int, load: Load) -> None:
        self.wait_served_by(controller, "degraded")
        load.wait_writes()

    def assert_carries_all(self, load: Load, nqn: str, other: tuple[StorageNode, str]) -> None:
        """The disk that was mended, when the other one is gone."""
        self.wait_whole()
        node, disk = other
        node.pull_disk(disk)
        wait_until("the other copy is lost", lambda: self.nodes[1].health("v1") == "degraded")
        load.wait_writes()
        load.assert_verified()
        node.plug_disks()
        self.wait_whole()
        self.delete_leaves_nothing(nqn)

    def test_next_owner_does_without_it(self) -> None:
        first, second = self.nodes
        device, nqn = self.connected_far_mirror()
        load = Load(self.host, device)
        # In this order, so that nobody has heard of it.
        first.machine.power_cut()
        self.wear_out(second, "disk2")
        self.wait_goes_on(1, load)
        if not self.fails_reads:
            wait_until("a rebuild was tried and given up",
                       lambda: second.log().count("as stale, it returns I/O errors") > 1)
        second.machine.mend_disk("disk2")
        first.boot()
        self.assert_carries_all(load, nqn, other=(second, "disk2b"))

    def test_owner_that_restarts_does_without_it(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 64M --standbys 0 --redundancy raid1 --node store1 "
                  "--place 0.0=disk1 --place 0.1=disk2")
        device, nqn = self.attached("v1", controllers=1)
        load = Load(self.host, device)
        first.machine.power_cut()
        self.wear_out(second, "disk2")
        first.boot()
        self.wait_goes_on(0, load)
        second.machine.mend_disk("disk2")
        self.assert_carries_all(load, nqn, other=(first, "disk1"))

    def test_planned_change_does_without_it(self) -> None:
        """Here the owner lives, and has nothing to write before it lets go."""
        first, second = self.nodes
        device, nqn = self.connected_mirror()
        self.wear_out(second, "disk2")
        first.ctl("volume activate v1 --controller 1", check=False)
        self.wait_served_by(1, "degraded")
        load = Load(self.host, device)
        second.machine.mend_disk("disk2")
        self.assert_carries_all(load, nqn, other=(first, "disk1"))


@pytest.mark.soak
class DeadDiskTest(WornDiskTest):
    """It answers no read either, so that its label is lost when nothing has it open."""

    fails_reads = True
