# SPDX-License-Identifier: Apache-2.0
"""Default volumes on a cluster: missing host paths, forced detach and automatic rebuild."""

from __future__ import annotations

from cases.failover.test_owner_change import MultiNode
from stage import wait_until
from stage.cluster import Timeouts
from stage.host import argument_of
from stage.load import Load

HEALTH_WARNING = 5


class HostPathsTest(MultiNode):
    """store1 serves the volume, and store2 has its standby."""

    def setUp(self) -> None:
        created = self.nodes[0].ctl("volume create v1 --size 64M --node store1")
        self.assertIn("redundancy raid1, 1 standby", created.stdout)
        self.assertEqual(created.stderr, "")

    def wait_problems(self, *codes: str) -> None:
        """Guests that were paused by earlier tests have wrong clocks."""
        wait_until(f"status reports exactly {codes}",
                   lambda: set(self.nodes[0].problems()) - {"NODE_CLOCK_SKEW"} == set(codes))

    def test_status_reports_a_missing_path(self) -> None:
        first, second = self.nodes
        to_owner, to_standby = first.ctl("volume attach v1 host1").stdout.splitlines()
        self.wait_problems("HOST_NOT_CONNECTED")
        self.host.connect(to_owner)
        self.assertIn("still connected", second.ctl("volume detach v1 host1", check=False).stderr)
        self.wait_problems("HOST_DETACHING")
        first.ctl("volume attach v1 host1")
        self.wait_problems("HOST_PATH_MISSING")
        self.assertEqual(first.ctl("status --check", check=False).status, HEALTH_WARNING)

        self.activate(first, 1)
        self.wait_problems("HOST_NO_ACTIVE_PATH")
        shown = first.ctl("volume show v1").stdout
        self.assertRegex(shown, r"\nnode +store2\n")
        self.assertRegex(shown, rf"\nportals +{second.machine.address}:\d+\n")
        self.host.machine.run(to_standby)
        self.wait_problems()
        self.host.disconnect(argument_of(to_owner, "-n"))
        first.ctl("volume detach v1 host1")
        self.delete_all()

    def test_umount_returns_after_a_forced_detach(self) -> None:
        device, _ = self.connected_volume()
        run = self.host.machine.run
        run(f"mkfs.ext4 -q {device} && mkdir -p /run/v1 && mount {device} /run/v1")
        run("echo cached >/run/v1/file")
        self.nodes[1].ctl("volume detach v1 host1 --force")
        self.nodes[1].ctl("volume delete v1 --yes")
        self.assertFalse(run("echo late | dd of=/run/v1/late conv=fsync", check=False).ok)
        run("umount /run/v1")
        self.delete_all()


class AutomaticRebuildTest(MultiNode):
    """Each node has a spare disk."""

    leaves_guests = False
    timeouts = Timeouts(replace_after_s=1)

    def test_member_of_a_lost_disk_is_rebuilt_on_another(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 32M --node store1")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        kept, lost = sorted(disk for _, disk in self.members())
        (spare,) = {"disk2", "disk2b"} - {lost}
        second.pull_disk(lost)
        wait_until("the spare disk has a copy",
                   lambda: {disk for _, disk in self.members(sync="in-sync")} == {kept, spare})
        first.pull_disk(kept)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
