# SPDX-License-Identifier: Apache-2.0
"""Without checksums, a scrub finds damage and nothing else, and a repair removes it."""

from __future__ import annotations

import json
from typing import Any

from rig import Disk

from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.case import NodeCase
from stage.host import Host
from stage.load import Load
from stage.raid import MIB, RAID_METADATA, raid_is_idle

HEALTH_ERROR = 6
# Volumes have 32 MiB. The known data is written first, so it fills the first blocks of the pool.
KNOWN = "bs=1M count=20"
KNOWN_AT_MIB = 12
# With every layout, 4 MiB from this offset of a member lie within the known data.
DAMAGE_AT = RAID_METADATA + 8 * MIB
DAMAGE = 4 * MIB
# See struct dnvme_member_report.
PIECE = 1 << 16
REPORT_CELLS = 4 + 256 * 5


def fill_with_garbage(node: StorageNode, device: str) -> None:
    """Overwrites the disk after its label, up to the end of the first member."""
    node.machine.run(f"dd if=/dev/urandom of={device} bs=1M seek=1 count=44 oflag=direct")


def write_known_data(host: Host, device: str) -> str:
    """Returns its checksum."""
    host.machine.run(f"dd if=/dev/urandom of={device} {KNOWN} seek={KNOWN_AT_MIB} oflag=direct")
    return known_data(host, device)


def known_data(host: Host, device: str) -> str:
    return host.machine.run(
        f"dd if={device} {KNOWN} skip={KNOWN_AT_MIB} iflag=direct | md5sum").stdout


def place_of(node: StorageNode, member: str, offset: int) -> int:
    """Where a sparse member stores the data at this offset, according to its inspect window."""
    window = (1 << 52) + (offset // MIB * 8 + 1) * MIB
    cell = int(node.machine.run(
        f"dd if=/dev/mapper/dnvme-sums-{member} bs=4096 count=1 iflag=direct,skip_bytes "
        f"skip={window} | od -An -tu4 -N4 -j{REPORT_CELLS + offset % MIB // PIECE * 4}").stdout)
    return (cell - 1) * PIECE + offset % PIECE if cell else offset


class Region:
    """A range of a member of the first leg, accessed directly on its disk. With checksums, the data
    starts at 1 MiB, and a range within one extent is found wherever the member stores it."""

    def __init__(self, node: StorageNode, volume: str, member: int, offset: int = DAMAGE_AT,
                 size: int = DAMAGE) -> None:
        record = node.record(volume)["legs"][0]["members"][member]
        view = next(view for view in node.ctl_json("disk list")["disks"]
                    if view["disk"]["uuid"] == record["disk_uuid"])
        self.node, self.size = node, size
        self.disk, self.path = view["disk"]["name"], view["current_path"]
        if record.get("checksums") and offset >= MIB >= offset % MIB + size:
            offset = place_of(node, record["uuid"], offset - MIB) + MIB
        self.offset = int(record["offset_bytes"]) + offset

    def overwrite(self, start: int = 0, size: int = 0) -> None:
        """Without arguments, the whole region is overwritten."""
        self.node.machine.run(f"dd if=/dev/urandom of={self.path} bs={size or self.size} count=1 "
                              f"iflag=fullblock oflag=direct,seek_bytes seek={self.offset + start}")

    def checksum(self) -> str:
        return self.node.machine.run(f"dd if={self.path} bs={self.size} count=1 "
                                     f"iflag=direct,skip_bytes skip={self.offset} | md5sum").stdout


def scrub(node: StorageNode, command: str = "volume scrub v1") -> tuple[int, int]:
    """Runs it to the end; returns the mismatching and the unreadable bytes."""
    ran = node.ctl(f"-o json {command} --wait", check=False)
    assert ran.stdout, ran.stderr
    found = totals(json.loads(ran.stdout)["scrub"])
    assert ran.status == (HEALTH_ERROR if any(found) else 0), ran.stdout + ran.stderr
    return found


def totals(view: dict[str, Any]) -> tuple[int, int]:
    return int(view.get("mismatch_bytes", 0)), int(view.get("unreadable_bytes", 0))


class ScrubTest(NodeCase):
    """One node."""

    def volume_on_garbage(self, redundancy: str, members: int) -> str:
        """Returns the device on the host."""
        for i in range(members):
            fill_with_garbage(self.node, self.device_of(f"disk{i}"))
        places = " ".join(f"--place 0.{i}=d{i}" for i in range(members))
        self.node.ctl(f"volume create v1 --size 32M --no-checksums --redundancy {redundancy} "
                      f"{places}")
        self.addCleanup(self.host[0].machine.run, "nvme disconnect-all")
        return self.host[0].connect(self.attach("v1"))

    def check_scrub_and_repair(self, redundancy: str, members: int, bad: int) -> None:
        device = self.volume_on_garbage(redundancy, members)
        written = write_known_data(self.host[0], device)
        load = Load(self.host[0], device, rate=400, fresh=8 * MIB)
        self.assertEqual(scrub(self.node, "volume scrub v1 --rate 16M"), (0, 0))
        load.assert_verified()

        region = Region(self.node, "v1", bad)
        region.overwrite()
        damaged = region.checksum()
        self.assertEqual(scrub(self.node, "volume scrub v1 --rate 1G"), (DAMAGE, 0))
        problem = self.node.problems()["VOLUME_MISMATCH"]
        self.assertIn(region.disk, problem)
        self.assertEqual("corrupt" in problem, redundancy in ("raid1:3", "raid6"), problem)
        self.assertIn(f'dnvme_volume_scrub_mismatch_bytes{{volume="v1"}} {DAMAGE}\n',
                      self.node.ctl("metrics").stdout)
        self.assertRegex(self.node.ctl("events").stdout, f"scrub finished.*{region.disk}")
        self.assertEqual(region.checksum(), damaged, "it was repaired without a request")

        wait_until("the volume is ok", lambda: self.node.ctl(
            f"volume repair v1 --disk {region.disk} --dry-run", check=False).ok)
        self.assertEqual(scrub(self.node, f"volume repair v1 --disk {region.disk} --yes"), (0, 0))
        self.assertEqual(known_data(self.host[0], device), written)
        self.assertNotIn("VOLUME_MISMATCH", self.node.problems())

    def test_mirror(self) -> None:
        self.check_scrub_and_repair("raid1", members=2, bad=0)

    def test_three_copies(self) -> None:
        self.check_scrub_and_repair("raid1:3", members=3, bad=0)

    def test_raid10(self) -> None:
        self.check_scrub_and_repair("raid10", members=4, bad=2)

    def test_raid5(self) -> None:
        self.check_scrub_and_repair("raid5", members=3, bad=1)

    def test_raid6(self) -> None:
        self.check_scrub_and_repair("raid6", members=4, bad=1)

    def test_parity_is_recomputed(self) -> None:
        device = self.volume_on_garbage("raid5", members=3)
        written = write_known_data(self.host[0], device)
        wait_until("parity is computed", lambda: raid_is_idle(self.node))
        # Member 0 has the parity of stripe 128.
        parity = Region(self.node, "v1", 0, size=64 << 10)
        correct = parity.checksum()
        parity.overwrite()
        self.assertEqual(scrub(self.node), (parity.size, 0))
        wait_until("the volume is ok",
                   lambda: self.node.ctl("volume repair v1 --parity --dry-run", check=False).ok)
        self.assertEqual(scrub(self.node, "volume repair v1 --parity --yes"), (0, 0))
        self.assertEqual(parity.checksum(), correct)
        self.assertEqual(known_data(self.host[0], device), written)

    def test_scrub_of_a_thin_volume_survives_a_disk_replacement(self) -> None:
        for i in range(3):
            fill_with_garbage(self.node, self.device_of(f"disk{i}"))
        self.node.ctl("volume create v1 --size 1G --thin --no-checksums --redundancy raid1 "
                      "--place 0.0=d0 --place 0.1=d1")
        self.addCleanup(self.host[0].machine.run, "nvme disconnect-all")
        device = self.host[0].connect(self.attach("v1"))
        written = write_known_data(self.host[0], device)
        self.node.ctl("volume scrub v1 --rate 1M")
        self.node.ctl("disk replace d1 d2 --rebuild")
        self.assertEqual(scrub(self.node, "volume scrub v1 --rate 1G"), (0, 0))
        self.assertEqual(known_data(self.host[0], device), written)
        region = Region(self.node, "v1", 1, size=MIB, offset=RAID_METADATA + MIB + int(
            self.node.record("v1")["legs"][0]["pool_metadata_bytes"]))
        self.assertEqual(region.disk, "d2")
        region.overwrite()
        self.assertEqual(scrub(self.node), (MIB, 0))

    def test_checksums_identify_the_bad_copy_of_the_pool_metadata(self) -> None:
        device = self.volume_on_garbage("raid1", members=2)
        write_known_data(self.host[0], device)
        region = Region(self.node, "v1", 0, offset=RAID_METADATA)
        region.overwrite()
        self.assertGreater(scrub(self.node)[0], 0)
        self.assertIn("corrupt on disk d0", self.node.problems()["VOLUME_MISMATCH"])
        summary = self.node.ctl_json("volume show v1")["scrub"]
        self.assertGreater(int(summary["checked_bytes"]), 40 * MIB)
        self.assert_refused("volume repair v1 --disk d1 --yes", "would read from disk d0")
        self.assertEqual(scrub(self.node, "volume repair v1 --disk d0 --yes"), (0, 0))


class ScrubOfBadSectorsTest(NodeCase):
    """Disk `worn` is a device-mapper device, of which 4 KiB can be made to fail."""

    disks = [Disk("extra", "128M")]
    hosts = 1

    def load_table(self, verb: str, bad_sector: int = 0) -> None:
        below, sectors = self.device_of("extra"), 100 * MIB // 512
        table = f"0 {sectors} linear {below} 2048"
        if bad_sector:
            rest = bad_sector + 8
            table = (f"0 {bad_sector} linear {below} 2048\n{bad_sector} 8 error\n"
                     f"{rest} {sectors - rest} linear {below} {2048 + rest}")
        self.node.machine.run(f"dmsetup {verb} worn && dmsetup resume worn", stdin=table.encode())

    def test_unreadable_sector_is_reported_and_fails_no_member(self) -> None:
        self.node.machine.run("modprobe dm-mod")
        self.load_table("create")
        self.node.ctl("disk create /dev/mapper/worn --name worn")
        for layout in ("none --place 0.0=worn", "raid1 --place 0.0=worn --place 0.1=d0"):
            self.node.ctl(f"volume create v1 --size 32M --no-checksums --redundancy {layout}")
            write_known_data(self.host[0], self.host[0].connect(self.attach("v1")))
            self.host[0].machine.run("nvme disconnect-all")
            self.assertEqual(scrub(self.node), (0, 0))
            offset = Region(self.node, "v1", 0).offset
            self.load_table("load", offset // 512)
            self.assertEqual(scrub(self.node), (0, 4096))
            self.assertIn(f"on disk worn (leg 0, first at disk offset {offset})",
                          self.node.problems()["VOLUME_UNREADABLE"])
            self.assertEqual(self.node.health("v1"), "ok")
            self.load_table("load")
            self.assertEqual(scrub(self.node), (0, 0))
            self.node.ctl("volume detach v1 host1 --force")
            self.node.ctl("volume delete v1 --yes")
        self.node.ctl("disk delete worn --yes")
        self.node.machine.run("dmsetup remove worn")


class ScrubOnClusterTest(MultiNode):
    """Each of two nodes has one member."""

    leaves_guests = False

    def tearDown(self) -> None:
        self.delete_all()

    def state(self) -> dict[str, Any]:
        return dict(self.nodes[1].ctl_json("volume show v1")["scrub"])

    def test_scrub_survives_restart_switchover_resize_and_failover(self) -> None:
        first, second = self.nodes
        fill_with_garbage(first, "/dev/vda")
        device, _ = self.connected_mirror("--no-checksums", size=32 * MIB)
        written = write_known_data(self.host, device)
        load = Load(self.host, device, fresh=8 * MIB)
        second.ctl("volume scrub v1 --rate 1M")
        started = second.ctl_json("volume show v1")["scrub"]["started_unix_ms"]
        first.restart_daemon()
        self.activate(first, 1)
        self.assertEqual(second.ctl_json("volume show v1")["scrub"]["started_unix_ms"], started)
        self.activate(first, 0)
        first.ctl("volume resize v1 --size +8M")
        wait_until("the scrub ends", lambda: not self.state().get("running"))
        self.assertEqual(totals(self.state()), (0, 0))
        self.assertIn("completed_unix_s", self.state())

        second.ctl("volume scrub v1")
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        wait_until("the scrub pauses", lambda: "disk1 is not" in self.state().get("paused", ""))
        self.assertIn("degraded", second.ctl("volume repair v1 --disk disk2 -y", False).stderr)
        first.boot()
        self.assertEqual(scrub(second, "volume scrub v1 --rate 100M"), (0, 0))
        load.assert_verified()

        Region(first, "v1", 0).overwrite()
        self.assertEqual(scrub(second), (DAMAGE, 0))
        wait_until("the repair is accepted",
                   lambda: first.ctl("volume repair v1 --disk disk1 --yes", check=False).ok)
        self.assertEqual(scrub(second), (0, 0))
        self.activate(first, 0)
        self.assertEqual(known_data(self.host, device), written)

    def test_scrub_waits_for_a_write_that_has_reached_only_one_member(self) -> None:
        first, second = self.nodes
        device, _ = self.connected_mirror("--no-checksums", size=32 * MIB)
        write = f"dd if=/dev/urandom of={device} bs=4096 count=1 oflag=direct"
        self.host.machine.run(write)
        data = RAID_METADATA + int(first.record("v1")["legs"][0]["pool_metadata_bytes"])
        near, far = (Region(node, "v1", i, data, 4096) for i, node in enumerate(self.nodes))

        def is_torn() -> bool:
            """The disk may have caught a write of md's bitmap instead."""
            second.machine.release_write("disk2")
            self.host.machine.run(write)
            second.machine.hold_next_write("disk2")
            self.host.machine.start(write)
            return any(near.checksum() != far.checksum() for _ in range(5))

        wait_until("the members differ", is_torn)
        first.ctl("volume scrub v1")
        first.wait_stuck_in("dm_wait_for_")
        second.machine.release_write("disk2")
        wait_until("the scrub ends", lambda: not self.state().get("running"))
        self.assertEqual(totals(self.state()), (0, 0))
        self.assertNotIn("scrub found", first.ctl("events").stdout.split("v1 was created")[-1])

    def test_scrub_with_two_active_controllers(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 64M --legs 2 --redundancy raid1 --actives 2 "
                  "--standbys 1 --node store1 --no-checksums")
        device, _ = self.connected_volume()
        self.host.machine.run(f"dd if=/dev/urandom of={device} bs=1M count=20 oflag=direct")
        self.assertEqual(scrub(second), (0, 0))
        disk = Region(first, "v1/1", 0).disk
        Region(first if disk.startswith("disk1") else second, "v1/1", 0,
               offset=RAID_METADATA + 6 * MIB).overwrite()
        self.assertEqual(scrub(second), (DAMAGE, 0))
        self.assertIn("(leg 1,", first.problems()["VOLUME_MISMATCH"])
        self.assertEqual(scrub(second, f"volume repair v1 --disk {disk} --yes"), (0, 0))
