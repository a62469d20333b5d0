# SPDX-License-Identifier: Apache-2.0
"""The writes that a member has missed are still known after the owner has lost power.

These tests run without a load, because another write to the same region would mark it dirty again.
"""

from __future__ import annotations

import struct

import pytest

from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.growth import fio_on_the_end
from stage.node import CRAWL, HURRY
from stage.raid import MEMBER, RAID_METADATA, REGION, SECTOR, wait_unmarked

CREATE = ("volume create v1 --size 64M --standbys 0 --node store1 --place 0.0=disk1 "
          "--place 0.1=disk2")
WRITE = ("yes {word} | dd of=/dev/mapper/$(dmsetup ls | grep -o '^dnvme-frontend-[^[:space:]]*') "
         "bs=4k count=1 iflag=fullblock oflag=direct")
# Prints which of the two marker words are on the node's member.
WORDS = (f"dd if={MEMBER} bs=1M count=16 "
         "iflag=direct | grep -axE '(old|new)-{mark}' | sort -u")
METADATA = "/dev/mapper/dnvme-rmeta-{member}"
PAGE = 4096
# Offsets in dm-raid's superblock, and in the bitmap on the following page.
ARRAY_EVENTS_AT = 16
EVENTS_AT = PAGE + 24
CLEARED_AT = PAGE + 32
# The bitmap regions of a member.
REGIONS = 16
STOCK = """
set -e
disk=/dev/$(basename $(dirname $(grep -lx disk1 /sys/block/*/serial)))
modprobe dm-raid
dmsetup create s-meta --table "0 {meta} linear $disk {start}"
dmsetup create s-data --table "0 {data} linear $disk $(({start} + {meta}))"
dmsetup create s-raid --table \\
    "0 {data} raid raid1 3 0 region_size 8192 2 /dev/mapper/s-meta /dev/mapper/s-data - -"
dmsetup remove s-raid s-meta s-data
"""


def number_at(head: bytes, at: int) -> int:
    """The little-endian 64-bit number at this offset."""
    return int(struct.unpack_from("<Q", head, at)[0])


class Missed(MultiNode):
    """store1 owns a mirror with one member on store2. One block is "old", and then "new"."""

    more_options = "--redundancy raid1"

    def setUp(self) -> None:
        super().setUp()
        self.owner, self.other = self.nodes
        self.owner.ctl(f"{CREATE} {self.more_options}")
        # A unique mark, because the disks still have data of earlier volumes.
        self.mark = self.owner.record("v1")["uuid"]
        (self.near, _), (self.far, _), *_ = self.members()
        self.owner.machine.run(self.write("old"))
        wait_unmarked(self.owner)

    def delete(self) -> None:
        self.owner.ctl("volume delete v1 --yes")
        self.wait_empty(*self.nodes)

    def write(self, word: str) -> str:
        return WRITE.format(word=f"{word}-{self.mark}")

    def words(self, node: StorageNode) -> list[str]:
        lines = node.machine.run(WORDS.format(mark=self.mark)).stdout.split()
        return [line.partition("-")[0] for line in lines]

    def head(self) -> bytes:
        return bytes.fromhex(self.owner.machine.run(
            f"dd if={METADATA.format(member=self.near)} bs={PAGE} count=2 iflag=direct | "
            "od -An -v -tx1").stdout)

    def write_without_it(self) -> None:
        """Writes while store2 is off, and waits until the array is reloaded without its member."""
        self.other.machine.power_cut()
        self.owner.machine.run(self.write("new"))
        wait_until("the member's gates are removed",
                   lambda: self.far not in self.owner.machine.run("dmsetup ls").stdout)

    def miss_a_write(self) -> None:
        """Misses a write, and cuts the power while the bitmap is older than the superblock. A table
        reload causes that state briefly. The test creates it by hand while md is suspended."""
        self.write_without_it()
        head = self.head()
        self.assertGreaterEqual(number_at(head, EVENTS_AT), number_at(head, ARRAY_EVENTS_AT))
        self.owner.stop_daemon("KILL")
        self.owner.machine.run("dmsetup suspend $(dmsetup ls --target raid | cut -f 1)")
        self.set_beside_events(EVENTS_AT, -1)
        self.owner.machine.power_cut()

    def words_after_its_return(self) -> list[list[str]]:
        """The marker words on each member, after the owner has started alone and store2 has
        returned."""
        wait_until("the volume serves degraded", lambda: self.owner.health("v1") == "degraded")
        self.other.boot()
        wait_until("v1 is healthy", lambda: self.owner.health("v1") == "ok")
        found = [self.words(node) for node in self.nodes]
        self.delete()
        return found

    def set_beside_events(self, at: int, more: int) -> None:
        """Sets a field of the bitmap to the superblock's event count plus `more`."""
        head = bytearray(self.head())
        struct.pack_into("<Q", head, at, number_at(head, ARRAY_EVENTS_AT) + more)
        self.owner.machine.run(f"dd of={METADATA.format(member=self.near)} bs={PAGE} seek=1 "
                               "iflag=fullblock oflag=direct", stdin=bytes(head[PAGE:]))


class MissedTest(Missed):
    """With two copies."""

    def test_write_acknowledged_without_the_member_is_resynced(self) -> None:
        self.miss_a_write()
        self.owner.boot()
        self.assertEqual(self.words_after_its_return(), [["new"], ["new"]])

    @pytest.mark.soak
    def test_member_gets_only_the_regions_that_it_missed(self) -> None:
        self.write_without_it()
        self.owner.machine.power_cut()
        self.owner.boot()
        self.assertEqual(self.words_after_its_return(), [["new"], ["new"]])
        self.assertLess(self.other.bytes_written("disk2"), REGIONS * REGION // 2)

    @pytest.mark.soak
    def test_write_in_flight_when_both_nodes_fail_is_resynced(self) -> None:
        """The write was not acknowledged, but reads must not alternate between old and new data.
        Under steady writes, the bitmap was last cleared at the superblock's current event count.
        The test edits the bitmap to produce that state."""
        self.owner.stop_daemon("KILL")
        self.owner.machine.run(f"dmsetup message dnvme-rdata-{self.far} 0 hold")
        self.owner.machine.start(self.write("new"))
        wait_until("one member has the write", lambda: self.words(self.owner) == ["new"])
        self.assertEqual(self.words(self.other), ["old"])
        self.set_beside_events(CLEARED_AT, 0)
        self.owner.machine.power_cut()
        self.other.machine.power_cut()
        self.owner.boot()
        self.assertEqual(self.words_after_its_return(), [["new"], ["new"]])


@pytest.mark.soak
class MissedByStockRaidTest(Missed):
    """The members have no checksums, so that dm-raid can use them directly."""

    more_options = "--redundancy raid1 --no-checksums"

    def test_dm_raid_alone_forgets_the_missed_write(self) -> None:
        """Negative test: stock dm-raid assembles the array once before dnvmed starts."""
        near, _ = self.owner.record("v1")["legs"][0]["members"]
        self.miss_a_write()
        self.owner.machine.boot()
        start, size = (int(near[key]) // SECTOR for key in ("offset_bytes", "size_bytes"))
        meta = RAID_METADATA // SECTOR
        self.owner.machine.run(STOCK.format(start=start, meta=meta, data=size - meta))
        self.owner.start_daemon()
        self.assertEqual(self.words_after_its_return(), [["new"], ["old"]])


@pytest.mark.soak
class ThirdCopyTest(Missed):
    """While one member is absent, a third is rebuilt in full, for which dm-raid erases the
    bitmap."""

    further_disks = ["b", "c"]
    more_options = "--redundancy raid1:3 --place 0.2=disk1b"

    def test_write_acknowledged_without_the_member_is_resynced(self) -> None:
        self.rig.partition(self.owner.machine, self.other.machine)
        self.owner.machine.run(self.write("new"))
        self.owner.ctl("disk replace disk1b disk1c --rebuild")
        wait_until("disk1c is in sync", lambda: [
            disk for _, disk in self.members(sync="in-sync")] == ["disk1", "disk1c"])
        self.rig.heal()
        wait_until("v1 is healthy", lambda: self.owner.health("v1") == "ok")
        found = self.words(self.other)
        self.delete()
        self.assertEqual(found, ["new"])


@pytest.mark.soak
class LostAgainTest(MultiNode):
    """A member of a raid10 is lost again during its resync."""

    further_disks = ["b", "c"]

    def test_member_eventually_gets_all_missed_writes(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 128M --standbys 0 --redundancy raid10 --node store1 "
                  "--place 0.0=disk1 --place 0.1=disk2 --place 0.2=disk1b --place 0.3=disk1c")
        device, nqn = self.attached("v1", controllers=1)
        self.rig.partition(first.machine, second.machine)
        fio_on_the_end(self.host, device, 96, do_verify=0)
        first.limit_resync(CRAWL)
        self.rig.heal()
        wait_until("the resync is running",
                   lambda: " recover " in first.machine.run("dmsetup status --target raid").stdout)
        self.rig.partition(first.machine, second.machine)
        first.limit_resync(HURRY)
        wait_until("the member is stale", lambda: bool(self.members(sync="stale")))
        self.rig.heal()
        wait_until("v1 is healthy", lambda: first.health("v1") == "ok")
        first.ctl("disk replace disk1 disk2b --rebuild")
        wait_until("v1 is healthy again", lambda: first.health("v1") == "ok")
        fio_on_the_end(self.host, device, 96, verify_only=1)
        self.delete_leaves_nothing(nqn)
