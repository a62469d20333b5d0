# SPDX-License-Identifier: Apache-2.0
"""The features of a pool, on top of dm-crypt."""

from __future__ import annotations

from cases.redundancy.test_scrub import Region, scrub
from cases.snapshots.test_pool_repair import (
    DESTROY_SPACE_MAP, REPAIR, damage, verdicts, verify_data, wait_problem, write_data)
from stage import wait_until
from stage.case import NodeCase
from stage.encryption import MARKER, crypt_tables, disks_with
from stage.growth import grow
from stage.node import BIN
from stage.raid import RAID_METADATA
from stage.snapshots import connect, connected, delete_snapshots, disconnect, fill, holds

KEY_FILE = "/var/lib/dnvme/cluster.key"


class EncryptedPoolTest(NodeCase):
    """One node and one host."""

    hosts = 1

    def setUp(self) -> None:
        super().setUp()
        self.addCleanup(delete_snapshots, self.node)
        self.addCleanup(self.host[0].machine.run, "nvme disconnect-all")

    def test_zeroes_and_scrub_with_small_sectors(self) -> None:
        self.check_zeroes_and_scrub("--sector-size 512 --redundancy raid10")

    def test_zeroes_and_scrub_with_large_sectors(self) -> None:
        self.check_zeroes_and_scrub("--sector-size 4096 --redundancy raid1")

    def check_zeroes_and_scrub(self, options: str) -> None:
        """Zeroes on a member decrypt to random bytes, and must never reach a host that way."""
        node, host, run = self.node, self.host[0], self.host[0].machine.run
        node.ctl(f"volume create v1 --size 16M --encrypt --no-checksums {options}")
        device, _ = connect(node, host, "v1")
        run(fill(device, MARKER, 3))
        run(f"blkdiscard -f -o 1M -l 1M {device} && blkdiscard -fz -o 2M -l 1M {device}")
        # These writes map a block, and the rest of it must be zeroed.
        run(f"for at in 1 8; do dd if=/dev/zero of={device} bs=4k count=1 "
            "seek=$((at * 256)) oflag=direct; done")
        grow(node, "v1", host, device, 4)
        run(f"{holds(device, MARKER, 1)} && cmp -i 1M:0 -n 19M {device} /dev/zero")
        self.assertEqual(disks_with([node], "v1", MARKER), [])

        self.assertEqual(scrub(node, "volume scrub v1 --rate 1G"), (0, 0))
        superblock = Region(node, "v1", 0, RAID_METADATA, 4096)
        superblock.overwrite()
        self.assertEqual(scrub(node, "volume scrub v1 --rate 1G"), (4096, 0))
        self.assertIn(f"corrupt on disk {superblock.disk}", node.problems()["VOLUME_MISMATCH"])

    def test_thin_growth_and_preallocation(self) -> None:
        node, host = self.node, self.host[0]
        node.ctl("volume create v1 --size 256M --encrypt --thin --redundancy none")
        before = crypt_tables(node)
        with connected(node, host, "v1") as device:
            host.machine.run(f"{fill(device, MARKER, 132)} && {holds(device, MARKER, 8, 124)}")
        self.assertNotEqual(crypt_tables(node), before)
        node.ctl("volume create v2 --size 8M --encrypt --preallocate")
        wait_until("it is preallocated", lambda: bool(
            node.ctl_json("volume show v2").get("preallocation_left_bytes") == 0))
        with connected(node, host, "v2") as device:
            host.machine.run(f"cmp -n 8M {device} /dev/zero")

    def test_repair_export_and_import(self) -> None:
        node, host = self.node, self.host[0]
        node.ctl("volume create v1 --size 16M --encrypt --redundancy none")
        write_data(node, host)
        damage(node, DESTROY_SPACE_MAP)
        wait_problem(node, "dnvmectl volume check-pool v1")
        self.assertEqual(verdicts(node, REPAIR), ["repaired"])
        verify_data(node, host)

        with connected(node, host, "v1") as device:
            host.machine.run(fill(device, MARKER, 2))
        self.assert_copy_is_encrypted()

    def assert_copy_is_encrypted(self) -> None:
        """Exports v1, which starts with the marker, and imports it as v2."""
        node, host = self.node, self.host[0]
        node.ctl("snapshot create v1 s2")
        node.machine.run(f"set -o pipefail; modprobe nvme-tcp && {BIN}/dnvmectl snapshot export "
                         f"v1@s2 | {BIN}/dnvmectl snapshot import v2 --encrypt")
        with connected(node, host, "v2") as device:
            host.machine.run(holds(device, MARKER, 2))
        self.assertEqual(disks_with([node], "v2", MARKER), [])

    def test_cluster_key_is_lost_and_restored(self) -> None:
        node, host, run = self.node, self.host[0], self.node.machine.run
        node.ctl("volume create v1 --size 16M --encrypt")
        device, nqn = connect(node, host, "v1")
        node.stop_daemon()
        run(f"mv {KEY_FILE} {KEY_FILE}.saved && sync")
        node.start_daemon()
        host.machine.run(fill(device, MARKER, 2))
        self.assertEqual(node.health("v1"), "ok")
        self.assert_copy_is_encrypted()
        node.ctl("snapshot delete v2@s2 --yes")
        node.ctl("volume delete v2 --yes")
        self.assertIn("waits for cluster key",
                      node.ctl("volume resize v1 --size +4M", check=False).stderr)
        host.machine.run(holds(device, MARKER, 2))
        disconnect(node, host, "v1", nqn)

        node.stop_daemon()
        run(f"{BIN}/dnvmed --halt && dmsetup table --target crypt | cut -d: -f1 | "
            "xargs -n1 dmsetup suspend")
        node.machine.power_cut()
        node.boot()
        wait_problem(node, "waits for cluster key")
        self.assertIn("CLUSTER_KEY_MISSING", node.problems())
        node.stop_daemon()
        run(f"mv {KEY_FILE}.saved {KEY_FILE}")
        node.start_daemon()
        wait_until("the volume serves", lambda: node.health("v1") == "ok")
        with connected(node, host, "v1") as device:
            host.machine.run(holds(device, MARKER, 2))
