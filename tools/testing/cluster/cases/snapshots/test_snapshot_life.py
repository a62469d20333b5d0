# SPDX-License-Identifier: Apache-2.0
"""Snapshots and clones keep their contents while their volumes change."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from cases.redundancy.test_caches import Caches
from stage import wait_until
from stage.growth import MIB
from stage.load import Load
from stage.snapshots import (connect, connected, delete_snapshots, disconnect, fill, holds,
                             snapshot_states, volume_names)

MOUNT = "/run/mnt"
FILE_MIB = 2
# Each is also the name of a volume.
REDUNDANCIES = ("none", "raid1", "raid5", "raid6", "raid10")
NEW_DISKS = ("disk3", "disk3b", "disk3c")


class SnapshotLifeTest(MultiNode):
    """A mirror with ext4. store1 owns it, and store2 has the standby."""

    @pytest.mark.check
    def test_attach_clone_failover_revert_and_delete(self) -> None:
        with self.states_if_it_fails():
            self.snapshot_and_overwrite()
            self.check_read_only_attach()
            self.nodes[1].ctl("volume create c1 --from v1@s1")
            device, nqn = connect(self.nodes[1], self.host, "c1")
            self.host.machine.run(f"mount {device} {MOUNT}")
            self.fail_over_while_writing()
            self.revert()
            self.delete_source_and_trim()
            self.host.machine.run(f"umount {MOUNT} && e2fsck -f -n {device}")
            disconnect(self.nodes[1], self.host, "c1", nqn)
            self.nodes[1].ctl("volume delete c1 --yes")
            wait_until("no volume is left", lambda: not volume_names(self.nodes[1]))
            self.wait_empty(*self.nodes)

    def snapshot_and_overwrite(self) -> None:
        run = self.host.machine.run
        device, nqn = self.connected_mirror(size=16 * MIB)
        run(f"mkfs.ext4 -q -b 4096 {device} && mkdir -p {MOUNT} && mount {device} {MOUNT} && "
            f"{fill(f'{MOUNT}/file', 'old', FILE_MIB)} && umount {MOUNT}")
        self.nodes[0].ctl("snapshot create v1 s1")
        self.assertEqual(snapshot_states(self.nodes[1]), {"v1@s1": True})
        run(f"mount {device} {MOUNT} && {fill(f'{MOUNT}/file', 'new', FILE_MIB)} conv=notrunc && "
            f"umount {MOUNT}")
        self.assert_file(device, "new")
        disconnect(self.nodes[0], self.host, "v1", nqn)

    def check_read_only_attach(self) -> None:
        with connected(self.nodes[0], self.host, "v1@s1") as device:
            self.assertEqual(self.host.machine.run(f"blockdev --getro {device}").stdout, "1\n")
            self.assertFalse(self.host.machine.run(fill(device, "bad", 1), check=False).ok)
            self.assert_file(device, "old")

    def fail_over_while_writing(self) -> None:
        """The write waits until store2 serves the clone."""
        self.nodes[0].machine.pause()
        self.host.machine.run(f"{fill(f'{MOUNT}/more', 'own', 1)} conv=fsync")
        self.wait_served_by(1, "degraded")
        self.nodes[0].machine.resume()
        self.wait_whole()

    def revert(self) -> None:
        self.nodes[1].ctl("volume revert v1 s1 --yes")
        with connected(self.nodes[1], self.host, "v1") as device:
            self.assert_file(device, "old")

    def delete_source_and_trim(self) -> None:
        second, run = self.nodes[1], self.host.machine.run
        second.ctl("volume delete v1 --yes")
        self.assertEqual(len(snapshot_states(second)), 1)
        delete_snapshots(second)
        run(holds(f"{MOUNT}/file", "old", FILE_MIB) + " && " + holds(f"{MOUNT}/more", "own", 1))

        def used_bytes() -> tuple[int, int]:
            """The bytes used by the clone, and the bytes used in its pool."""
            view = second.ctl_json("volume show c1")
            return int(view.get("used_bytes", -1)), int(view["pool_space"].get("used_bytes", -1))

        def holds_only_the_clone() -> bool:
            clone, pool = used_bytes()
            return pool == clone > (FILE_MIB + 1) * MIB

        wait_until("the blocks of the source and the snapshot are free", holds_only_the_clone)
        before, _ = used_bytes()
        run(f"rm {MOUNT}/file && sync -f {MOUNT} && fstrim {MOUNT}")
        wait_until("the trimmed blocks are free",
                   lambda: all(0 < used <= before - MIB for used in used_bytes()))

    def assert_file(self, device: str, word: str) -> None:
        self.host.machine.run(f"mkdir -p /run/check && mount -o ro {device} /run/check && "
                              f"{holds('/run/check/file', word, FILE_MIB)} && umount /run/check")


class SnapshotCachesTest(Caches):
    """The disks lose their caches with the power, and the host never flushes."""

    def test_power_cut_after_rewrites(self) -> None:
        """The frontend knows all blocks as mapped. After the snapshot, a write moves its block, and
        must not be acknowledged before the pool has committed the new mapping."""
        size = 32 * MIB
        device, _ = self.connected_mirror(size=size)
        self.host.machine.run(f"dd if=/dev/zero of={device} bs=1M count=32 oflag=direct")
        self.nodes[0].ctl("snapshot create v1 s1")
        load = Load(self.host, device, flushes=False, fresh=size)
        for node in self.nodes:
            node.machine.power_cut()
        load.stop()
        self.boot(*self.nodes)
        wait_until("the volume serves", lambda: self.nodes[1].health("v1") == "ok")
        load.assert_verified()
        with connected(self.nodes[0], self.host, "v1@s1") as snapshot:
            self.host.machine.run(f"cmp -n {size} {snapshot} /dev/zero")
        delete_snapshots(self.nodes[0])
        self.delete_all()


class SnapshotSurvivalTest(MultiNode):
    """One volume of each redundancy on store1 and store2. store3 has the new disks."""

    leaves_guests = False
    storage_nodes = 3
    further_disks = ["b", "c"]

    def test_rebuild_resize_disk_replacement_and_drain(self) -> None:
        first, second, _ = self.nodes
        with self.states_if_it_fails():
            self.create_all()
            self.fill_all("old")
            first.ctl(f"snapshot create {','.join(REDUNDANCIES)} s1")
            self.fill_all("new")

            lost, *healthy = self.disks_in_use("store2")
            self.assertTrue(healthy, "the test would not replace a healthy disk")
            second.pull_disk(lost)
            wait_until("the disk is missing",
                       lambda: str(first.ctl_json(f"disk show {lost}")["health"]) != "ok")
            first.ctl(f"disk replace {lost} {NEW_DISKS[0]}")
            self.wait_all_whole()
            for name in REDUNDANCIES:
                first.ctl(f"volume resize {name} --size +8M")
            for old, new in zip(healthy, NEW_DISKS[1:]):
                first.ctl(f"disk replace {old} {new}")
                self.wait_all_whole()
            second.ctl("node drain store1")
            self.wait_empty(first)
            self.wait_all_whole()

            for name in REDUNDANCIES:
                for source, word in ((f"{name}@s1", "old"), (name, "new")):
                    with connected(second, self.host, source) as device:
                        self.host.machine.run(holds(device, word, FILE_MIB))
            delete_snapshots(second)
            self.delete_all()

    def create_all(self) -> None:
        """store3 has no disks meanwhile. A drain would not move members placed with --place."""
        first, _, third = self.nodes
        for disk in NEW_DISKS:
            first.ctl(f"disk delete {disk} --yes")
        for name in REDUNDANCIES:
            first.ctl(f"volume create {name} --size 8M --redundancy {name} --node store1 "
                      "--standby-nodes store2")
            if name == "none":
                self.assertEqual(self.disks_in_use("store2"), [], "the test would destroy it")
        for disk, letter in zip(NEW_DISKS, "abc"):
            third.ctl(f"disk create /dev/vd{letter} --name {disk} --node store3")

    def disks_in_use(self, node: str) -> list[str]:
        return [view["disk"]["name"] for view in self.nodes[0].ctl_json("disk list")["disks"]
                if view["disk"]["node"] == node and int(view["space"].get("allocated_bytes", 0))]

    def fill_all(self, word: str) -> None:
        for name in REDUNDANCIES:
            with connected(self.nodes[0], self.host, name) as device:
                self.host.machine.run(fill(device, word, FILE_MIB))

    def wait_all_whole(self) -> None:
        def are_whole() -> bool:
            views = self.nodes[1].ctl_json("volume list")["volumes"]
            return {view["health"] for view in views} == {"ok"} and not self.jobs(1)
        wait_until("all volumes are healthy", are_whole)
