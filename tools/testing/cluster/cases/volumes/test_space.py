# SPDX-License-Identifier: Apache-2.0
"""Space returns to the disks, and growth and rebuilds cost only what was written."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from cases.redundancy.test_scrub import scrub
from stage import StorageNode, wait_until
from stage.cluster import configure
from stage.growth import MIB, grow
from stage.load import Load
from stage.node import CRAWL, HURRY
from stage.snapshots import connected, fill, holds

# What a thin pool may have beyond its data: two margins, and the metadata of all layers.
SLACK = 128 + 16 + 12
RAID_STATUS = "dmsetup status --target raid"


def discarded_mib(node: StorageNode, serial: str) -> int:
    stat = node.machine.run(f"cat $(dirname $(grep -lx {serial} /sys/block/*/serial))/stat")
    return int(stat.stdout.split()[13]) * 512 // MIB


class SpaceCase(MultiNode):
    """store1 owns v1."""

    def return_soon(self) -> None:
        for node in self.nodes:
            self.addCleanup(configure, node)
            configure(node, "[space]\nreturn_after_s = 1\ndiscard_after_s = 1")

    def member_mib(self) -> int:
        """The disk space of the largest member."""
        (leg,) = self.nodes[0].record("v1")["legs"]
        return max(int(member["size_bytes"]) for member in leg["members"]) // MIB

    def wait_shrunk(self, mib: int) -> None:
        try:
            wait_until(f"the members have at most {mib} MiB", lambda: self.member_mib() <= mib)
        except TimeoutError as error:
            for node in self.nodes:
                error.add_note(node.machine.run("dmsetup status").stdout + node.log()[-4000:])
            error.add_note(str(self.nodes[0].record("v1")["legs"]))
            raise

    def on_host(self, *commands: str) -> None:
        self.host.machine.run(" && ".join(commands))

    def assert_copies_agree(self) -> None:
        self.wait_whole()
        self.assertEqual(scrub(self.nodes[0], "volume scrub v1 --rate 1G"), (0, 0))


class ReturnTest(SpaceCase):
    """Volumes give back what they no longer need."""

    def check_clones(self, options: str = "") -> None:
        self.return_soon()
        owner = self.nodes[0]
        device, nqn = self.connected_mirror(options, size=32 * MIB)
        alone = self.member_mib()
        self.on_host(fill(device, "old", 8))
        owner.ctl("snapshot create v1 s1")
        owner.ctl("volume create c1 --from v1@s1")
        self.assertGreaterEqual(self.member_mib(), alone + 32 + 8)
        with connected(owner, self.host, "c1") as clone:
            self.on_host(fill(clone, "new", 24))
        # These blocks lie beyond the limit that the members will have.
        self.on_host(fill(device, "top", 4))
        before = discarded_mib(self.nodes[1], "disk2")

        owner.ctl("snapshot delete v1@s1 --yes")
        owner.ctl("volume delete c1 --yes")
        self.wait_shrunk(alone + 2)
        shrunk = self.member_mib()
        self.assertGreaterEqual(discarded_mib(self.nodes[1], "disk2") - before, 32)
        self.on_host(holds(device, "top", 4), holds(device, "old", 4, 4),
                     f"cmp -n 24M -i 8M:0 {device} /dev/zero")
        self.on_host(fill(device, "all", 32), holds(device, "all", 32))
        self.assertEqual(self.member_mib(), shrunk, "a fully provisioned volume has grown")

        owner.ctl("volume create c2 --from v1")
        with connected(owner, self.host, "c2") as clone:
            self.on_host(fill(clone, "two", 32), holds(clone, "two", 32), holds(device, "all", 32))
        self.assert_copies_agree()
        before, size = discarded_mib(self.nodes[1], "disk2"), self.member_mib()
        owner.ctl("volume delete c2 --yes")
        self.delete_leaves_nothing(nqn)
        wait_until("the disk has discarded the member",
                   lambda: discarded_mib(self.nodes[1], "disk2") - before >= size)

    @pytest.mark.check
    def test_clones_and_snapshots(self) -> None:
        self.check_clones()

    def test_encrypted_clones_and_snapshots(self) -> None:
        self.check_clones("--encrypt")

    def test_discards_in_a_thin_volume_under_load(self) -> None:
        self.return_soon()
        device, nqn = self.connected_mirror("--thin", size=1 << 40)
        self.assertLessEqual(self.member_mib(), 256)
        load = Load(self.host, device)
        write = f"yes two | dd of={device} bs=1M seek=1 count=160 iflag=fullblock oflag=direct"
        for controller in (1, 0):
            self.on_host(write, holds(device, "two", 160, 1))
            self.assertGreater(self.member_mib(), 160 + 64)
            self.on_host(f"blkdiscard --force -o 9M -l 152M {device}")
            self.activate(self.nodes[0], controller)
            self.wait_shrunk(9 + SLACK)
            self.on_host(holds(device, "two", 8, 1), f"cmp -n 152M -i 9M:0 {device} /dev/zero")
        load.assert_verified()
        self.assert_copies_agree()
        self.delete_leaves_nothing(nqn)

    def test_power_cut_while_the_balloon_fills(self) -> None:
        self.return_soon()
        first, second = self.nodes
        device, nqn = self.connected_mirror(size=256 * MIB)
        alone = self.member_mib()
        self.on_host(fill(device, "old", 8))
        first.ctl("volume create c1 --from v1")
        first.ctl("volume delete c1 --yes")
        first.machine.run("until dmsetup status --target dnvme-balloon | grep -q ' F [1-9]'; do :; "
                          "done", timeout=300)
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        self.assertGreater(int(second.record("v1")["legs"][0]["members"][1]["size_bytes"]),
                           (alone + 255) * MIB, "space was returned while a member was stale")
        first.boot()
        self.wait_whole()
        self.wait_shrunk(alone + 2)
        self.on_host(holds(device, "old", 8), fill(device, "new", 256), holds(device, "new", 256))
        self.assert_copies_agree()
        self.delete_leaves_nothing(nqn)


class RebuildTest(SpaceCase):
    """Rebuilds and moves of a volume with little data."""

    further_disks = ["b", "c"]

    def received_mib(self) -> int:
        return int(self.nodes[1].machine.run("cat /sys/class/net/eth0/statistics/rx_bytes").stdout
                   ) // MIB

    def rebuilt_mib(self) -> int:
        """The position of the running rebuild, or 0."""
        words = self.nodes[0].machine.run(RAID_STATUS).stdout.split()
        return int(words[words.index("recover") - 1].split("/")[0]) // 2048 \
            if "recover" in words else 0

    def create(self, redundancy: str, disks: str, options: str) -> tuple[str, str]:
        places = " ".join(f"--place 0.{i}={disk}" for i, disk in enumerate(disks.split()))
        self.nodes[0].ctl(f"volume create v1 --node store1 --standbys 0 --redundancy {redundancy} "
                          f"{places} {options}")
        self.wait_whole()
        return self.attached("v1", controllers=1)

    def test_only_allocated_blocks_are_copied(self) -> None:
        for redundancy, disks in (("raid1", "disk1 disk2"), ("raid5", "disk1 disk2 disk1b"),
                                  ("raid6", "disk1 disk2 disk1b disk1c"),
                                  ("raid10", "disk1 disk2 disk1b disk1c")):
            columns = 1 if redundancy == "raid1" else 2
            device, nqn = self.create(redundancy, disks, f"--size {900 * columns}M")
            self.on_host(fill(device, "old", 90 * columns))
            for replace in ("disk2 disk2b --rebuild", "disk2b disk2"):
                before = self.received_mib()
                self.nodes[0].ctl(f"disk replace {replace}")
                self.wait_whole()
                copied = self.received_mib() - before
                print(f" [{redundancy}, {replace}: {copied} of 900 MiB]", end="", flush=True)
                self.assertLessEqual(copied, 0.15 * 900)
                self.assert_copies_agree()
            self.on_host(holds(device, "old", 90 * columns))
            self.delete_leaves_nothing(nqn)

    def test_growth_does_not_disturb_a_rebuild(self) -> None:
        owner = self.nodes[0]
        device, nqn = self.create("raid1", "disk1 disk2", "--size 512M --thin")
        self.on_host(fill(device, "old", 48))
        owner.ctl("volume set v1 --rebuild-rate 1M")
        owner.limit_resync(CRAWL)
        self.addCleanup(owner.limit_resync, HURRY)
        owner.ctl("disk replace disk2 disk2b --rebuild")
        wait_until("a part is rebuilt", lambda: self.rebuilt_mib() > 0)
        table = owner.machine.run("dmsetup table --target raid").stdout
        position, size = self.rebuilt_mib(), self.member_mib()
        starts = owner.log().count("as rebuilding\n")

        self.on_host(fill(device, "new", 96))
        wait_until("the pool has grown", lambda: self.member_mib() > size)
        grow(owner, "v1", self.host, device, 512)
        self.assertEqual(owner.machine.run("dmsetup table --target raid").stdout, table)
        self.assertGreaterEqual(self.rebuilt_mib(), position)
        self.assertEqual(owner.log().count("as rebuilding\n"), starts)
        before = self.received_mib()
        owner.ctl("volume set v1 --rebuild-rate 1G")
        self.wait_whole()
        self.assertLess(self.received_mib() - before, 128, "the new table has ignored the bitmap")
        self.assert_copies_agree()
        self.delete_leaves_nothing(nqn)

    def test_array_grows_while_a_member_is_away(self) -> None:
        first, second = self.nodes
        device, nqn = self.create("raid1", "disk1 disk2", "--size 32M")
        self.on_host(fill(device, "old", 32))
        second.pull_disk("disk2")
        self.on_host(fill(device, "new", 4))
        grow(first, "v1", self.host, device, 288)
        self.on_host(f"yes end | dd of={device} bs=1M seek=160 count=160 iflag=fullblock "
                     "oflag=direct")
        second.plug_disks()
        self.assert_copies_agree()
        self.on_host(holds(device, "new", 4), holds(device, "old", 28, 4),
                     holds(device, "end", 160, 160))
        self.delete_leaves_nothing(nqn)

    def test_rebuild_continues_after_a_failover(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 128M --redundancy raid1 --node store1 --standbys 1 "
                  "--place 0.0=disk2 --place 0.1=disk2b --rebuild-rate 2M")
        device, nqn = self.connected_volume()
        self.on_host(fill(device, "old", 128))
        first.limit_resync(CRAWL)
        second.ctl("disk replace disk2b disk2c --rebuild")
        wait_until("most is rebuilt", lambda: self.rebuilt_mib() > 96)
        first.machine.power_cut()
        before = second.bytes_written("disk2c")
        self.wait_served_by(1)
        copied = (second.bytes_written("disk2c") - before) // MIB
        print(f" [{copied} of 128 MiB after the failover]", end="", flush=True)
        self.assertLess(copied, 96)
        first.boot()
        self.assert_copies_agree()
        self.on_host(holds(device, "old", 128))
        self.delete_leaves_nothing(nqn)


class FullNodeTest(SpaceCase):
    """One of three nodes has no room left."""

    storage_nodes = 3
    further_disks = []

    def disks_of_members(self) -> set[str]:
        names = {disk["disk"]["uuid"]: disk["disk"]["name"]
                 for disk in self.nodes[0].ctl_json("disk list")["disks"]}
        (leg,) = self.nodes[0].record("v1")["legs"]
        return {names[member["disk_uuid"]] for member in leg["members"]}

    def test_thin_member_moves_to_a_node_with_room(self) -> None:
        owner = self.nodes[0]
        owner.ctl("volume create v1 --size 512M --thin --node store1 --standbys 0")
        device, nqn = self.attached("v1", controllers=1)
        self.on_host(fill(device, "old", 32))
        full = max(self.disks_of_members())
        owner.ctl(f"volume create ballast --size 850M --redundancy none --place 0.0={full}")
        wait_until("the member has moved", lambda: full not in self.disks_of_members())
        self.on_host(holds(device, "old", 32), fill(device, "new", 256), holds(device, "new", 256))
        self.assert_copies_agree()
        owner.ctl("volume delete ballast --yes")
        self.delete_leaves_nothing(nqn)
