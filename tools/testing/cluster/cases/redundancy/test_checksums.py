# SPDX-License-Identifier: Apache-2.0
"""A host gets the data that it wrote or an error, whatever the disks have done to it."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from rig import Machine
from rig.guest import Command

from cases.failover.test_owner_change import MultiNode
from cases.redundancy.test_scrub import Region, fill_with_garbage, scrub
from stage import StorageNode, wait_until
from stage.case import NodeCase
from stage.host import Host
from stage.load import Load
from stage.raid import MIB, RAID_METADATA

BLOCK = 4096
# The metadata of the checksums precedes the data of a member.
DATA = MIB
# Volumes have 32 MiB. The known data is written first, so it fills the first blocks of the pool.
KNOWN_AT, KNOWN = 12 * MIB, 20 * MIB
# With every layout, 4 MiB from this offset of a member lie within the known data.
DAMAGE_AT = DATA + RAID_METADATA + 8 * MIB
# Prints the ranges that fail, and fails if any other block is wrong.
COMPARE = f"""
import json, mmap, os, sys
device, known = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT), open("/tmp/known", "rb").read()
failed = []
def compare(at, size):
    buffer = mmap.mmap(-1, size)
    try:
        os.preadv(device, [buffer], {KNOWN_AT} + at)
        assert buffer[:] == known[at:at + size], f"wrong data at {{at}}"
    except OSError:
        if size > {BLOCK}:
            for part in range(at, at + size, size // 16):
                compare(part, size // 16)
        elif failed and sum(failed[-1]) == {KNOWN_AT} + at:
            failed[-1][1] += size
        else:
            failed.append([{KNOWN_AT} + at, size])
for at in range(0, len(known), {MIB}):
    compare(at, {MIB})
print(json.dumps(failed))
"""

# Changes eight bytes of one large packet, before the kernel computes its TCP checksum.
CORRUPT_A_PACKET = """nft -f - <<END
table ip corrupt {{
    chain output {{
        type filter hook output priority 0
        ip daddr {peer} tcp dport 4420-5443 meta length gt 20000 numgen inc mod 100000 0 \\
            @th,1920,64 set 0x5a5a5a5a5a5a5a5a
    }}
}}
END"""


class KnownData:
    """Random data in a volume, of which the host keeps a copy."""

    def __init__(self, host: Host, device: str) -> None:
        self.host, self.device = host, device
        host.machine.run(f"head -c {KNOWN} /dev/urandom >/tmp/known")
        self.write(KNOWN_AT, KNOWN, MIB)

    def write(self, offset: int, size: int, unit: int) -> None:
        self.host.machine.run(
            f"dd if=/tmp/known of={self.device} bs={unit} count={size // unit} iflag=skip_bytes "
            f"skip={offset - KNOWN_AT} oflag=direct,seek_bytes seek={offset}")

    def erase(self, command: str, offset: int, size: int) -> None:
        """Runs a variant of blkdiscard, after which the range must read as zeroes."""
        self.host.machine.run(
            f"{command} --force -o {offset} -l {size} {self.device} && "
            f"dd if=/dev/zero of=/tmp/known bs={size} count=1 conv=notrunc "
            f"oflag=seek_bytes seek={offset - KNOWN_AT}")

    def start_reading(self) -> Command:
        """The command fails if it gets wrong data."""
        return self.host.machine.start(f"python3 -c {shlex.quote(COMPARE)} {self.device}")

    def unreadable(self) -> list[list[int]]:
        """The offset and the size of each range that fails."""
        ran = self.start_reading().wait(timeout=1800)
        assert ran.ok, ran.stderr
        return list(json.loads(ran.stdout))


def listed_as_lost(node: StorageNode) -> list[list[int]]:
    ranges = node.ctl_json("volume show v1").get("damage", {}).get("lost", [])
    return [[int(one.get("offset_bytes", 0)), int(one["size_bytes"])] for one in ranges]


def repaired_bytes(node: StorageNode) -> int:
    return int(node.ctl_json("volume show v1").get("damage", {}).get("repaired_bytes", 0))


def assert_md_saw_no_error(node: StorageNode) -> None:
    lines = node.machine.run("dmesg | grep -E 'md/raid.*(read error|resched|redirect)' || :").stdout
    assert not lines, lines


class ChecksumCase(NodeCase):
    """One node."""

    def create(self, redundancy: str, members: int, options: str = "") -> KnownData:
        for i in range(members):
            fill_with_garbage(self.node, self.device_of(f"disk{i}"))
        places = " ".join(f"--place 0.{i}=d{i}" for i in range(members))
        self.node.ctl(f"volume create v1 --size 32M --redundancy {redundancy} "
                      f"{places} {options}")
        self.addCleanup(self.host[0].machine.run, "nvme disconnect-all")
        return KnownData(self.host[0], self.host[0].connect(self.attach("v1")))

    def wait_whole(self) -> None:
        wait_until("v1 is whole", lambda: self.node.health("v1") == "ok" and
                   not self.node.ctl_json("job list").get("jobs"))


class ChecksumTest(ChecksumCase):
    """Damage on one node."""

    def check_repair(self, data: KnownData, members: int) -> None:
        """Each member is damaged in another place, and the first one also in its pool metadata and
        in the metadata of md."""
        size = MIB // 2
        regions = [Region(self.node, "v1", i, DAMAGE_AT + i * size, size) for i in range(members)]
        regions.append(Region(self.node, "v1", 0, DATA + RAID_METADATA, 16 * BLOCK))
        before = [region.checksum() for region in regions[:-1]]
        for region in [*regions, Region(self.node, "v1", 0, DATA, 2 * BLOCK)]:
            region.overwrite()
        self.assertEqual(data.unreadable(), [])
        wait_until("a read has caused a repair", lambda: repaired_bytes(self.node) > 0)
        self.assertEqual(scrub(self.node, "volume scrub v1 --rate 1G"), (0, 0))
        self.assertEqual([region.checksum() for region in regions[:-1]], before)
        wait_until("all repairs are counted", lambda: repaired_bytes(self.node) > members * size)
        self.assertEqual(self.node.health("v1"), "ok")
        self.assertIn("DISK_DAMAGED_BLOCKS", self.node.problems())
        self.assertIn(f'dnvme_disk_damaged_blocks{{disk="d1",node="{self.node.machine.name}"}}',
                      self.node.ctl("metrics").stdout)
        self.assertIn("which was repaired", self.node.ctl("events").stdout)
        assert_md_saw_no_error(self.node)

    def lose(self, data: KnownData, members: int, columns: int = 1) -> list[list[int]]:
        """Damages the same two blocks of all members. Returns the ranges that fail."""
        for i in range(members):
            Region(self.node, "v1", i, DAMAGE_AT + 3 * MIB + BLOCK, 2 * BLOCK).overwrite()
        lost = data.unreadable()
        self.assertEqual([size for _, size in lost], [2 * BLOCK] * columns)
        wait_until("the ranges are listed", lambda: listed_as_lost(self.node) == lost)
        self.assertIn("VOLUME_DAMAGED", self.node.problems())
        return lost

    def heal(self, data: KnownData, lost: list[list[int]], sector: int = 512) -> None:
        for offset, size in lost:
            data.write(offset, BLOCK + sector, sector)
            data.write(offset + BLOCK, size - BLOCK, BLOCK)
        self.assertEqual(data.unreadable(), [])
        assert_md_saw_no_error(self.node)

    def check_layout(self, redundancy: str, members: int, columns: int, options: str = "") -> None:
        data = self.create(redundancy, members, options)
        self.wait_whole()
        self.check_repair(data, members)
        lost = self.lose(data, members, columns)
        spare = min(members, 3)
        if spare == members:
            self.node.ctl(f"disk replace d1 d{spare} --rebuild")
            self.wait_whole()
            self.assertEqual(data.unreadable(), lost)
        self.heal(data, lost, BLOCK if "4096" in options else 512)
        wait_until("no range is listed", lambda: "VOLUME_DAMAGED" not in self.node.problems())
        self.assertEqual(scrub(self.node), (0, 0))

    @pytest.mark.check
    def test_mirror(self) -> None:
        self.check_layout("raid1", members=2, columns=1)

    def test_encrypted_mirror_with_large_sectors(self) -> None:
        self.check_layout("raid1", members=2, columns=1, options="--encrypt --sector-size 4096")

    def test_encrypted_raid5(self) -> None:
        self.check_layout("raid5", members=3, columns=2, options="--encrypt")

    def test_raid6(self) -> None:
        self.check_layout("raid6", members=4, columns=2)

    def test_raid10(self) -> None:
        self.check_layout("raid10", members=4, columns=2)

    def test_only_copy_keeps_its_loss_through_a_move_a_snapshot_and_a_resize(self) -> None:
        data = self.create("none", members=1)
        lost = self.lose(data, members=1)
        self.node.ctl("disk replace d0 d1")
        self.wait_whole()
        self.node.ctl("snapshot create v1 s1")
        self.node.ctl("volume resize v1 --size +8M")
        # dm-thin copies the block that the snapshot shares, with its lost part.
        data.write(lost[0][0] - BLOCK, BLOCK, BLOCK)
        self.assertEqual(data.unreadable(), lost)
        self.heal(data, lost)
        wait_until("only the snapshot is damaged",
                   lambda: "v1@s1" in self.node.problems()["VOLUME_DAMAGED"])
        self.node.ctl("snapshot delete v1@s1 --yes")
        wait_until("nothing is damaged", lambda: "VOLUME_DAMAGED" not in self.node.problems())

    def test_discard_and_write_zeroes_heal_lost_blocks(self) -> None:
        for command in ("blkdiscard", "blkdiscard --zeroout"):
            data = self.create("raid1", members=2)
            ((offset, _),) = self.lose(data, members=2)
            data.erase(command, offset - offset % MIB, MIB)
            self.assertEqual(data.unreadable(), [])
            wait_until("no range is listed", lambda: "VOLUME_DAMAGED" not in self.node.problems())
            self.host[0].machine.run("nvme disconnect-all")
            self.delete("v1", 1)

    def test_failing_disk_is_emptied(self) -> None:
        self.node.ctl("volume create v1 --size 96M --redundancy raid1")
        self.addCleanup(self.host[0].machine.run, "nvme disconnect-all")
        data = KnownData(self.host[0], self.host[0].connect(self.attach("v1")))
        self.host[0].machine.run(
            f"yes | dd of={data.device} bs=1M seek=32 count=64 iflag=fullblock oflag=direct")
        self.wait_whole()
        failing = Region(self.node, "v1", 0, DATA + RAID_METADATA + 4 * MIB, 92 * MIB)
        failing.overwrite()
        self.node.ctl("volume scrub v1 --rate 1G")
        wait_until("the disk is failing", lambda: "DISK_FAILING" in self.node.problems())
        wait_until("the member has moved",
                   lambda: bool(Region(self.node, "v1", 0).disk != failing.disk))
        self.wait_whole()
        self.assertEqual(data.unreadable(), [])
        self.assertEqual(scrub(self.node, "volume scrub v1 --rate 1G"), (0, 0))
        self.assertIn(f"{failing.disk} is failing", self.node.ctl("events").stdout)
        self.assert_refused(f"disk replace {Region(self.node, 'v1', 0).disk} {failing.disk}",
                            "is failing")
        self.node.ctl(f"disk set {failing.disk} --clear-errors")
        self.assertNotIn("DISK_FAILING", self.node.problems())
        assert_md_saw_no_error(self.node)

    def test_power_cut_of_all_members_causes_no_error(self) -> None:
        for redundancy, members in (("none", 1), ("raid1", 2), ("raid5", 3)):
            data = self.create(redundancy, members)
            load = Load(self.host[0], data.device)
            load.wait_writes()
            self.node.machine.power_cut()
            self.node.boot()
            load.wait_writes()
            load.assert_verified()
            self.assertEqual(data.unreadable(), [])
            wait_until("all extents are checked", lambda: self.node.machine.run(
                "dmsetup status --target dnvme-member | cut -d ' ' -f 7").stdout == "0\n" * members)
            self.assertEqual(scrub(self.node), (0, 0))
            self.assertEqual(repaired_bytes(self.node), 0)
            self.assertNotIn("VOLUME_DAMAGED", self.node.problems())
            self.host[0].machine.run("nvme disconnect-all")
            self.delete("v1", 1)


class ChecksumConversionTest(ChecksumCase):
    """A volume gets checksums while it is in use."""

    def converted(self) -> list[bool]:
        return [bool(member.get("checksums"))
                for member in self.node.record("v1")["legs"][0]["members"]]

    def check_conversion(self, redundancy: str, members: int, options: str = "") -> None:
        """The last member lacks the space at first."""
        data = self.create(redundancy, members, f"--no-checksums {options}")
        self.node.ctl("snapshot create v1 s1")
        self.addCleanup(self.node.ctl, "snapshot delete v1@s1 --yes")
        last = f"d{members - 1}"
        free = int(self.node.ctl_json(f"disk show {last}")["free_bytes"])
        self.node.ctl(f"volume create filler --size {free * 9 // 10 // MIB}M --redundancy none "
                      f"--place 0.0={last}")
        load = Load(self.host[0], data.device)
        self.node.ctl("volume set v1 --checksums")
        wait_until("only the last member is left", lambda: "VOLUME_NOT_CONVERTED" in
                   self.node.problems() and self.converted() == [True] * (members - 1) + [False])
        self.assertIn("the conversion lacks space", self.node.ctl("volume show v1").stdout)
        if members > 1:
            self.assertIn("waiting for space", self.node.ctl("job list").stdout)
            Region(self.node, "v1", 0, DAMAGE_AT, MIB).overwrite()
            self.assertEqual(data.unreadable(), [])
            self.assertEqual(scrub(self.node, "volume scrub v1 --rate 1G"), (0, 0))
            wait_until("the repair is counted", lambda: repaired_bytes(self.node) == MIB)

        self.node.ctl("volume delete filler --yes")
        wait_until("all members are converted", lambda: all(self.converted()))
        self.wait_whole()
        load.assert_verified()
        self.assertNotIn("VOLUME_NOT_CONVERTED", self.node.problems())
        self.assertEqual(scrub(self.node, "volume scrub v1 --rate 1G"), (0, 0))
        self.assertEqual(data.unreadable(), [])
        for i in range(members):
            Region(self.node, "v1", i, DAMAGE_AT, BLOCK).overwrite()
        self.assertEqual({size for _, size in data.unreadable()}, {BLOCK})
        assert_md_saw_no_error(self.node)

    def test_mirror(self) -> None:
        self.check_conversion("raid1", members=2)

    def test_encrypted_raid5(self) -> None:
        self.check_conversion("raid5", members=3, options="--encrypt")

    def test_only_copy(self) -> None:
        self.check_conversion("none", members=1)


class ChecksumsOnClusterTest(MultiNode):
    """Each of two nodes has one member."""

    leaves_guests = False

    def tearDown(self) -> None:
        self.delete_all()

    def test_remote_member_is_repaired_before_and_after_a_failover(self) -> None:
        first, second = self.nodes
        device, _ = self.connected_mirror(size=32 * MIB)
        data = KnownData(self.host, device)
        load = Load(self.host, device, fresh=8 * MIB)
        Region(first, "v1", 0, DAMAGE_AT, MIB).overwrite()
        Region(second, "v1", 1, DAMAGE_AT + MIB, MIB).overwrite()
        self.assertEqual(data.unreadable(), [])
        self.assertEqual(scrub(second), (0, 0))
        wait_until("the repairs are counted", lambda: repaired_bytes(second) == 2 * MIB)

        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        # The only good copy of this block is on the node that is down.
        Region(second, "v1", 1, DAMAGE_AT + 2 * MIB, BLOCK).overwrite()
        self.assertEqual([size for _, size in data.unreadable()], [BLOCK])
        first.boot()
        self.wait_whole()
        wait_until("the block is restored", lambda: "VOLUME_DAMAGED" not in second.problems())
        self.activate(first, 0)
        first.ctl("volume resize v1 --size +8M")
        load.assert_verified()
        self.assertEqual(data.unreadable(), [])
        self.assertEqual(scrub(second), (0, 0))
        assert_md_saw_no_error(second)

    @contextmanager
    def corrupting(self, sender: Machine, receiver: Machine) -> Iterator[None]:
        sender.run(CORRUPT_A_PACKET.format(peer=receiver.address))
        yield
        sender.run("nft delete table ip corrupt")

    def test_corrupt_packet_between_nodes_does_harm_only_until_the_conversion(self) -> None:
        first, second = self.nodes
        device, _ = self.connected_mirror("--no-checksums", size=32 * MIB)
        data = KnownData(self.host, device)
        with self.corrupting(first.machine, second.machine):
            data.write(KNOWN_AT, MIB, MIB)
        self.assertNotEqual(scrub(second, "volume scrub v1 --rate 1G"), (0, 0))
        data.write(KNOWN_AT, MIB, MIB)
        self.assertEqual(scrub(second, "volume scrub v1 --rate 1G"), (0, 0))

        load = Load(self.host, device)
        first.ctl("volume set v1 --checksums")
        wait_until("v1 is converted", lambda: all(
            member.get("checksums") for member in first.record("v1")["legs"][0]["members"]))
        self.wait_whole()
        self.assertNotIn("digest error", second.machine.run("dmesg").stdout)
        with self.corrupting(first.machine, second.machine):
            data.write(KNOWN_AT, MIB, MIB)
        self.assertIn("data digest error", second.machine.run("dmesg").stdout)
        self.wait_whole()
        load.assert_verified()
        self.assertEqual(scrub(second, "volume scrub v1 --rate 1G"), (0, 0))
        self.assertEqual(data.unreadable(), [])

    def test_multi_active_volume_is_converted_under_load(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 32M --legs 2 --actives 2 --redundancy raid1 "
                  "--standbys 1 --node store1 --no-checksums --place 0.0=disk1 --place 0.1=disk2 "
                  "--place 1.0=disk2 --place 1.1=disk1")
        device, _ = self.connected_volume()
        data = KnownData(self.host, device)
        load = Load(self.host, device)
        first.ctl("volume set v1 --checksums")
        wait_until("both legs are converted", lambda: all(
            member.get("checksums") for leg in ("v1/0", "v1/1")
            for member in first.record(leg)["legs"][0]["members"]))
        self.wait_whole()
        load.assert_verified()
        Region(second, "v1/1", 0, DAMAGE_AT, MIB).overwrite()
        self.assertEqual(data.unreadable(), [])
        self.assertEqual(scrub(second), (0, 0))
        wait_until("the repair is counted", lambda: repaired_bytes(second) == MIB)

    def test_corrupt_packet_of_a_host_with_digests_is_sent_again(self) -> None:
        first = self.nodes[0]
        first.ctl("host set host1 --digests")
        self.addCleanup(first.ctl, "host set host1 --no-digests")
        device, _ = self.connected_mirror(size=32 * MIB)
        with self.corrupting(self.host.machine, first.machine):
            data = KnownData(self.host, device)
        self.assertIn("data digest error", first.machine.run("dmesg").stdout)
        self.assertEqual(data.unreadable(), [])
