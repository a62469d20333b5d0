# SPDX-License-Identifier: Apache-2.0
"""A node is lost at a critical moment that random faults rarely hit."""

from __future__ import annotations

import re
import time

import pytest

from cases.failover.test_owner_change import UNDISTURBED_S, OwnerCase
from stage import StorageNode, wait_until
from stage.load import Load
from stage.node import BIN, CRAWL
from stage.two_writes import hang

# A gate that is open cannot be removed, and gives no receipt.
KEEP_GATE = "exec sleep infinity < $(ls /dev/mapper/dnvme-gate-*)"
GATE_OPENS = "dmsetup info -c --noheadings -o open /dev/mapper/dnvme-gate-*"
LEG_STATUS = "dmsetup status /dev/mapper/dnvme-leg-*"


@pytest.mark.soak
class BadMomentsTest(OwnerCase):
    """A mirror over both nodes under load; store1 owns it."""

    def test_owner_is_lost_during_a_resync(self) -> None:
        """The standby has an incomplete copy, and must not serve from it (invariant 4)."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        second.machine.power_cut()
        wait_until("the volume is degraded", lambda: first.health("v1") == "degraded")
        load.wait_writes()
        first.limit_resync(CRAWL)
        second.boot()
        wait_until("the rebuild is running", lambda: "recover" in
                   first.machine.run("dmsetup status --noflush --target raid").stdout)
        wait_until("the job list shows progress",
                   lambda: re.search(r"\d ?%", second.ctl("job list").stdout) is not None)
        first.machine.power_cut()
        wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
        time.sleep(UNDISTURBED_S)
        self.assertIn("store1", second.ctl_json("volume show v1")["problem"])
        self.assertNotIn("dnvme-raid-", second.leftovers())
        first.boot()
        self.wait_served_by(0)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_standby_is_lost_during_its_promotion(self) -> None:
        """The owner has already released the volume, and gets it back."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        second.machine.start(KEEP_GATE)
        wait_until("the gate is held open", lambda: int(second.machine.run(GATE_OPENS).stdout) > 1)
        asked = first.machine.start(f"{BIN}/dnvmectl volume activate v1 --controller 1")
        wait_until("store1 has released v1", lambda: self.is_release_settled(first))
        second.machine.power_cut()
        wait_until("store1 serves degraded", lambda: first.health("v1") == "degraded")
        load.wait_writes()
        self.assertFalse(asked.wait().ok)
        second.boot()
        self.wait_served_by(0)
        self.assert_served_by(0)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_member_is_lost_just_before_a_planned_change(self) -> None:
        """The lease expires, and the frontend cannot drain until the leg has a new lease."""
        first, second = self.nodes
        device, nqn = self.connected_mirror()

        def leg_has(words: str) -> bool:
            return (re.search(words, first.machine.run(LEG_STATUS).stdout) is not None
                    or first.health("v1") == "degraded")

        first.machine.cut_off_from([second.machine])
        wait_until("the lease has expired", lambda: leg_has(" E "))
        write = self.host.machine.start(f"yes | dd of={device} bs=4k count=1 oflag=direct")
        wait_until("a write waits for the lease", lambda: leg_has(r" E \d+ [1-9]"))
        asked = first.machine.start(f"{BIN}/dnvmectl volume activate v1 --controller 1")
        wait_until("store1 has released v1", lambda: self.is_release_settled(first))
        first.machine.cut_off_from([])
        asked.wait()
        self.wait_served_by(1)
        self.assertTrue(write.wait().ok)
        self.host.machine.run(f"dd if={device} bs=4k count=1 iflag=direct | grep -q y")
        self.delete_leaves_nothing(nqn)


@pytest.mark.soak
class HungDiskTest(OwnerCase):
    """The owner dies while one of its writes hangs in a disk of another node."""

    leaves_guests = False
    storage_nodes = 3
    further_disks = []

    def test_member_that_does_not_drain_is_left_out(self) -> None:
        """Otherwise the hung write could overwrite data of the new owner."""
        first, second, third = self.nodes
        first.ctl("volume create v1 --size 64M --redundancy raid1:3 --node store1 "
                  "--standby-nodes store2")
        load, nqn = self.lose_owner_while_disk_hangs(third, "disk3")
        self.wait_served_by(1, "degraded")
        self.assertEqual(self.in_sync(), ["disk2"])
        self.assertIn("no fence receipt from disk disk3", second.ctl("failover show v1").stdout)
        load.wait_writes(share=1)
        self.assertEqual(self.in_sync(), ["disk2"], "it was taken back with that write in flight")
        third.machine.release_write("disk3")
        wait_until("disk3 is in sync again", lambda: self.in_sync() == ["disk2", "disk3"])
        self.end(load, nqn)

    def test_last_member_is_waited_for(self) -> None:
        first, second, third = self.nodes
        first.ctl("volume create v1 --size 64M --redundancy raid1 --node store1 "
                  "--standby-nodes store2 --place 0.0=disk1 --place 0.1=disk3")
        load, nqn = self.lose_owner_while_disk_hangs(third, "disk3")
        wait_until("the new owner is recorded",
                   lambda: bool(second.record("v1").get("owner")))
        time.sleep(UNDISTURBED_S)
        self.assertIn("disk3", self.in_sync())
        self.assertIn("disk3", second.ctl_json("volume show v1")["problem"])
        self.assertNotIn("dnvme-raid-", second.leftovers())
        third.machine.release_write("disk3")
        self.wait_served_by(1, "degraded")
        self.end(load, nqn)

    def lose_owner_while_disk_hangs(self, node: StorageNode, disk: str) -> tuple[Load, str]:
        """Returns the load and the subsystem NQN. Kills the owner's daemon first, so that it cannot
        mark a member as stale."""
        first = self.nodes[0]
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        first.stop_daemon("KILL")
        hang(node.machine, disk)
        first.machine.power_cut()
        return load, nqn

    def end(self, load: Load, nqn: str) -> None:
        self.nodes[0].boot()
        self.wait_served_by(1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def in_sync(self) -> list[str]:
        """The sorted disk names of the in-sync members."""
        return sorted(disk for _, disk in self.members(asked=1, sync="in-sync"))


@pytest.mark.soak
class AllLeadersTest(OwnerCase):
    """A mirror over both nodes, and an etcd with three members."""

    leaves_guests = False
    etcd_members = 3

    def test_owner_is_lost_with_the_leaders_of_cluster_and_store(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        second.stop_daemon()
        wait_until("store1 leads", lambda: str(first.ctl_json("status").get("leader")) == "store1")
        second.start_daemon()
        self.etcd.kill(self.etcd.leader())
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        first.boot()
        self.wait_served_by(1)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
