# SPDX-License-Identifier: Apache-2.0
"""What a member has missed is still known when its owner has lost its power since.

There is no load: whatever wrote to the same region again would have marked it anew.
"""

from __future__ import annotations

import struct

from cases.test_handover import Apart
from stage import StorageNode, wait_until
from stage.case import soak_only
from stage.raid import MEMBER, RAID_METADATA, SECTOR

CREATE = ("volume create v1 --size 64M --redundancy raid1 --node store1 --place 0.0=disk1 "
          "--place 0.1=disk2")
WRITE = ("yes {word} | dd of=/dev/mapper/$(dmsetup ls | grep -o '^dnvme-front-[^[:space:]]*') "
         "bs=4k count=1 iflag=fullblock oflag=direct")
# Those of the two words that are on the node's member.
WORDS = (f"dd if={MEMBER} bs=1M count=16 "
         "iflag=direct | grep -axE '(old|new)-{mark}' | sort -u")
METADATA = "/dev/mapper/dnvme-rmeta-{member}"
PAGE = 4096
# In dm-raid's superblock; and in the bitmap, which is in the page behind it.
ARRAY_EVENTS_AT = 16
EVENTS_AT = PAGE + 24
CLEARED_AT = PAGE + 32
MARKS_AT = PAGE + 256
# Of a member.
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


class MissedTest(Apart):
    """store1 owns a mirror with a member on store2. One block is "old", and then "new"."""

    def setUp(self) -> None:
        super().setUp()
        self.owner, self.other = self.nodes
        self.owner.ctl(CREATE)
        # The disks have what earlier volumes left.
        self.mark = self.owner.ctl_json("volume show v1")["volume"]["uuid"]
        (self.near, _), (self.far, _) = self.members()
        self.owner.machine.run(self.write("old"))
        wait_until("the marks of a new array are gone", lambda: not self.has_marks())

    def test_write_that_was_acknowledged_without_it(self) -> None:
        self.miss_a_write()
        self.owner.boot()
        self.assertEqual(self.words_after_its_return(), [["new"], ["new"]])

    @soak_only
    def test_dm_raid_by_itself_forgets_that(self) -> None:
        """The negative run: the array is assembled once as by anybody, before dnvmed is there."""
        near, _ = self.owner.ctl_json("volume show v1")["volume"]["legs"][0]["members"]
        self.miss_a_write()
        self.owner.machine.boot()
        start, size = (int(near[key]) // SECTOR for key in ("offset_bytes", "size_bytes"))
        meta = RAID_METADATA // SECTOR
        self.owner.machine.run(STOCK.format(start=start, meta=meta, data=size - meta))
        self.owner.start_daemon()
        self.assertEqual(self.words_after_its_return(), [["new"], ["old"]])

    @soak_only
    def test_write_that_was_under_way_when_both_failed(self) -> None:
        """Nobody was told that it is done, but reads must not find now one and now the other.

        Under steady writes the last mark was cleared under the present superblock; here the bitmap
        is made to say so."""
        self.owner.stop_daemon("KILL")
        self.owner.machine.run(f"dmsetup message dnvme-rdata-{self.far} 0 hold")
        self.owner.machine.start(self.write("new"))
        wait_until("one member has it", lambda: self.words(self.owner) == ["new"])
        self.assertEqual(self.words(self.other), ["old"])
        self.set_beside_events(CLEARED_AT, 0)
        self.owner.machine.power_cut()
        self.other.machine.power_cut()
        self.owner.boot()
        self.assertEqual(self.words_after_its_return(), [["new"], ["new"]])

    def miss_a_write(self) -> None:
        """Then the power goes, with a bitmap that is older than the superblock. The array of the
        table before leaves it so if it ends late; here that is done by hand, once md is at rest."""
        self.other.machine.power_cut()
        self.owner.machine.run(self.write("new"))
        wait_until("the array has its next table", lambda: " A- " in self.array())
        self.owner.stop_daemon("KILL")
        self.owner.machine.run("dmsetup suspend $(dmsetup ls --target raid | cut -f 1)")
        self.set_beside_events(EVENTS_AT, -1)
        self.owner.machine.power_cut()

    def words_after_its_return(self) -> list[list[str]]:
        """On each member, after the owner has started alone."""
        wait_until("it serves", lambda: self.owner.health("v1") == "degraded")
        self.other.boot()
        wait_until("it is whole", lambda: self.owner.health("v1") == "ok")
        found = [self.words(node) for node in self.nodes]
        self.owner.ctl("volume delete v1 --yes")
        for node in self.nodes:
            self.wait_empty(node)
        return found

    def write(self, word: str) -> str:
        return WRITE.format(word=f"{word}-{self.mark}")

    def words(self, node: StorageNode) -> list[str]:
        lines = node.machine.run(WORDS.format(mark=self.mark)).stdout.split()
        return [line.partition("-")[0] for line in lines]

    def head(self) -> bytes:
        return bytes.fromhex(self.owner.machine.run(
            f"dd if={METADATA.format(member=self.near)} bs={PAGE} count=2 iflag=direct | "
            "od -An -v -tx1").stdout)

    def has_marks(self) -> bool:
        return any(self.head()[MARKS_AT:MARKS_AT + REGIONS // 8])

    def set_beside_events(self, at: int, more: int) -> None:
        """A number of the bitmap becomes the events of the superblock, and so many more."""
        head = bytearray(self.head())
        struct.pack_into("<Q", head, at, struct.unpack_from("<Q", head, ARRAY_EVENTS_AT)[0] + more)
        self.owner.machine.run(f"dd of={METADATA.format(member=self.near)} bs={PAGE} seek=1 "
                               "iflag=fullblock oflag=direct", stdin=bytes(head[PAGE:]))

    def array(self) -> str:
        return self.owner.machine.run("dmsetup status --target raid").stdout
