# SPDX-License-Identifier: Apache-2.0
"""Faults while an array grows or while its parity is being computed."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from cases.redundancy.test_parity import FORCE, parity_misfits, wait_for_the_way_out
from stage import StorageNode, wait_until
from stage.case import NodeCase
from stage.growth import MIB, fio_on_the_end, resize_behind_its_back, size_of
from stage.load import Load
from stage.node import CRAWL, GOES_ON, HURRY
from stage.raid import raid_is_idle

# A resync speed in KiB/s at which 128 MiB take longer than the daemon's longest retry delay.
WALK = 500
SCATTERED = {"bs": 4096, "rw": "randwrite", "io_size": "2M"}
# Writes garbage after the label of each disk. With zeroes, the parity would already be correct.
# A member with checksums would hide the garbage.
LITTER = """
for serial in $(grep -l ^disk /sys/block/*/serial); do
    yes $RANDOM$RANDOM | dd of=/dev/$(basename $(dirname $serial)) bs=1M seek=1 count=64 \\
        iflag=fullblock oflag=direct status=none
done
"""


class InterruptedGrowthTest(NodeCase):
    """One node. md marks the new part of an array as dirty only in memory."""

    def test_parity_of_the_new_part_is_computed_after_a_power_cut(self) -> None:
        machine = self.node.machine
        machine.run(LITTER)
        self.node.ctl("volume create v1 --size 32M --redundancy raid5 --no-checksums")
        wait_until("parity is computed", lambda: raid_is_idle(self.node))
        self.node.limit_resync(CRAWL)
        self.node.ctl("volume resize v1 --size +64M")
        self.assertFalse(raid_is_idle(self.node))
        self.assertRegex(self.node.ctl("job list").stdout,
                         r"resync +volume v1 +store1 +\d+% .* the parity of leg 0")
        machine.power_cut()
        self.node.boot()
        self.assertEqual(parity_misfits(self.node), 0)
        wait_until("the job is done", lambda: not self.node.ctl_json("job list")["jobs"])
        self.delete("v1")


@pytest.mark.soak
class LostWhileGrowingTest(MultiNode):
    """store1 owns a volume, usually a raid5. store2 has one member, and loses its power."""

    def test_member_is_lost_before_it_has_grown(self) -> None:
        second = self.nodes[1]
        load, nqn = self.loaded()
        self.lose_before_it_has_grown(second)
        self.wait_degraded(load)
        second.boot()
        self.finish(load, nqn)

    def test_member_is_lost_before_it_has_grown_and_then_the_owner(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded()
        self.lose_before_it_has_grown(second)
        self.wait_degraded(load)
        load.end()
        first.machine.power_cut()
        first.boot()
        wait_for_the_way_out(first)
        wait_until("a forced start is possible",
                   lambda: first.ctl(f"{FORCE} 0 --dry-run", check=False).status != GOES_ON)
        first.ctl(f"{FORCE} 0")
        self.assertEqual(first.health("v1"), "degraded")
        second.boot()
        self.finish(load, nqn)

    def test_owner_is_lost_before_the_array_has_grown(self) -> None:
        """The array starts at the new size. dm-raid's check ends where its resync ended, so the
        test restarts the array before the check."""
        first, second = self.nodes
        load, nqn = self.loaded()
        resize_behind_its_back(first, second, 96)
        first.machine.power_cut()
        second.stop_daemon("KILL")
        second.start_daemon()
        first.boot()
        wait_until("the volume grows", lambda: size_of(self.host, load.device) == 96 * MIB)
        load.end()
        wait_until("parity is computed", lambda: raid_is_idle(first))
        first.machine.run("dmsetup ls --target raid | cut -f 1 | xargs dmsetup suspend")
        first.machine.power_cut()
        first.boot()
        self.finish(load, nqn)

    def test_member_is_lost_before_the_new_part_has_parity(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded()
        first.limit_resync(CRAWL)
        first.ctl("volume resize v1 --size +64M")
        second.machine.power_cut()
        self.wait_degraded(load)
        first.limit_resync(HURRY)
        second.boot()
        self.finish(load, nqn)

    def test_member_of_a_mirror_gets_writes_to_the_new_part(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded("raid1", "disk1", "disk2")
        self.lose_before_it_has_grown(second)
        self.wait_degraded(load)
        wait_until("the volume grows", lambda: size_of(self.host, load.device) == 96 * MIB)
        fio_on_the_end(self.host, load.device, 64, do_verify=0)
        load.assert_verified()
        second.boot()
        wait_until("v1 is healthy", lambda: first.health("v1") == "ok")
        first.ctl("disk replace disk1 disk1b --rebuild")
        wait_until("v1 is healthy again", lambda: first.health("v1") == "ok")
        fio_on_the_end(self.host, load.device, 64, verify_only=1)
        self.delete_leaves_nothing(nqn)

    def loaded(self, redundancy: str = "raid5", *disks: str) -> tuple[Load, str]:
        first = self.nodes[0]
        places = " ".join(f"--place 0.{number}={disk}"
                          for number, disk in enumerate(disks or ("disk1", "disk1b", "disk2")))
        for node in self.nodes:
            node.machine.run(LITTER)
        first.ctl(f"volume create v1 --size 32M --standbys 0 --redundancy {redundancy} "
                  f"--no-checksums --node store1 {places}")
        device, nqn = self.attached("v1", controllers=1)
        wait_until("parity is computed", lambda: raid_is_idle(first))
        return Load(self.host, device), nqn

    def lose_before_it_has_grown(self, node: StorageNode) -> None:
        resize_behind_its_back(self.nodes[0], node, 96)
        node.machine.power_cut()

    def wait_degraded(self, load: Load) -> None:
        wait_until("the member is stale", lambda: bool(self.members(sync="stale")))
        load.wait_writes()

    def finish(self, load: Load, nqn: str) -> None:
        first = self.nodes[0]
        wait_until("the host sees the new size",
                   lambda: size_of(self.host, load.device) == 96 * MIB)
        self.assertEqual(parity_misfits(first), 0)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


@pytest.mark.soak
class LostWhileSyncingTest(MultiNode):
    """A raid6 with a standby, and therefore a lease. md continues its resync without a member."""

    further_disks = ["b", "c"]

    def test_hosts_do_not_wait_for_the_resync(self) -> None:
        first = self.nodes[0]
        first.limit_resync(CRAWL)
        first.ctl("volume create v1 --size 128M --redundancy raid6 --node store1 --standbys 1 "
                  "--place 0.0=disk1 --place 0.1=disk1b --place 0.2=disk2 --place 0.3=disk2b")
        device, nqn = self.attached("v1")
        load = Load(self.host, device)
        first.ctl("disk replace disk1b disk1c --rebuild", check=False)
        self.assertEqual([disk for _, disk in self.members(sync="stale")], ["disk1c"])
        load.wait_writes(share=1)
        self.assertFalse(raid_is_idle(first))
        first.limit_resync(WALK)
        wait_until("the resync has ended and the rebuild has begun",
                   lambda: not self.members(sync="stale"))
        first.limit_resync(HURRY)
        self.assertEqual(parity_misfits(first), 0)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_writes_during_the_resync_survive_a_second_loss(self) -> None:
        """The writes go to stripes whose parity was never computed, while one member is missing."""
        first, second = self.nodes
        for node in self.nodes:
            node.machine.run(LITTER)
        first.limit_resync(CRAWL)
        first.ctl("volume create v1 --size 96M --standbys 0 --redundancy raid6 --node store1 "
                  "--place 0.0=disk1 --place 0.1=disk1b --place 0.2=disk2 --place 0.3=disk1c "
                  "--no-checksums")
        device, nqn = self.attached("v1", controllers=1)
        first.ctl("disk replace disk1b disk2b --rebuild", check=False)
        self.assertEqual([disk for _, disk in self.members(sync="stale")], ["disk2b"])
        fio_on_the_end(self.host, device, 48, do_verify=0, **SCATTERED)
        self.rig.partition(first.machine, second.machine)
        fio_on_the_end(self.host, device, 48, verify_only=1, **SCATTERED)
        self.assertEqual(len(self.members(sync="stale")), 2)
        self.rig.heal()
        first.limit_resync(HURRY)
        self.assertEqual(parity_misfits(first), 0)
        self.delete_leaves_nothing(nqn)
