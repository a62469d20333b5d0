# SPDX-License-Identifier: Apache-2.0
"""A disk fails permanently, and its member is still recorded as in-sync when the leg starts."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.cluster import Timeouts
from stage.load import Load


@pytest.mark.soak
class WornDiskTest(MultiNode):
    """The disk serves reads but fails writes, like flash at the end of its life."""

    leaves_guests = False
    timeouts = Timeouts(retry_s=10)
    fails_reads = False

    def wear_out(self, node: StorageNode, disk: str) -> None:
        node.machine.fail_disk(disk, reads=self.fails_reads)

    def wait_goes_on(self, controller: int, load: Load) -> None:
        self.wait_served_by(controller, "degraded")
        load.wait_writes()

    def assert_carries_all(self, load: Load, nqn: str, other: tuple[StorageNode, str]) -> None:
        """Removes the other disk, and verifies that the repaired disk has all data."""
        self.wait_whole()
        node, disk = other
        node.pull_disk(disk)
        wait_until("the other copy is lost", lambda: self.nodes[1].health("v1") == "degraded")
        load.wait_writes()
        load.assert_verified()
        node.plug_disks()
        self.wait_whole()
        self.delete_leaves_nothing(nqn)

    def test_next_owner_starts_without_the_failed_disk(self) -> None:
        first, second = self.nodes
        device, nqn = self.connected_far_mirror()
        load = Load(self.host, device)
        # Cut the power first, so that the disk failure is not detected before the failover.
        first.machine.power_cut()
        self.wear_out(second, "disk2")
        self.wait_goes_on(1, load)
        if not self.fails_reads:
            wait_until("a rebuild has failed",
                       lambda: second.log().count("as stale, it returns I/O errors") > 1)
        second.machine.restore_disk("disk2")
        first.boot()
        self.assert_carries_all(load, nqn, other=(second, "disk2b"))

    def test_owner_restarts_without_the_failed_disk(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 64M --standbys 0 --redundancy raid1 --node store1 "
                  "--place 0.0=disk1 --place 0.1=disk2")
        device, nqn = self.attached("v1", controllers=1)
        load = Load(self.host, device)
        first.machine.power_cut()
        self.wear_out(second, "disk2")
        first.boot()
        self.wait_goes_on(0, load)
        second.machine.restore_disk("disk2")
        self.assert_carries_all(load, nqn, other=(first, "disk1"))

    def test_planned_change_succeeds_without_the_failed_disk(self) -> None:
        """The owner is running, and writes nothing before it releases the leg."""
        first, second = self.nodes
        device, nqn = self.connected_mirror()
        self.wear_out(second, "disk2")
        first.ctl("volume activate v1 --controller 1", check=False)
        self.wait_served_by(1, "degraded")
        load = Load(self.host, device)
        second.machine.restore_disk("disk2")
        self.assert_carries_all(load, nqn, other=(first, "disk1"))


@pytest.mark.soak
class DeadDiskTest(WornDiskTest):
    """The disk also fails reads, so its label is lost once the device is closed."""

    fails_reads = True
