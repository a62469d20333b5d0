# SPDX-License-Identifier: Apache-2.0
"""The store is lost with all of /var/lib/dnvme, and is rebuilt from the disks."""

from __future__ import annotations

from typing import Any

import pytest

from rig import Disk

from stage import StorageNode, wait_until
from stage.guests import SharedCase, kernel
from stage.host import Host
from stage.managed import create_disk, form_cluster
from stage.snapshots import connect, connected, fill, holds

FORGET = "find /var/lib/dnvme -mindepth 1 ! -name cluster.key -delete && sync"
SAVE_COPY = "dd if={0} of=/var/lib/dnvme/copy bs=1M count=1 iflag=direct"
RESTORE_COPY = "dd if=/var/lib/dnvme/copy of={0} bs=1M count=1 oflag=direct"


class RecoveryTest(SharedCase):
    """One node with two disks. The host is a second machine."""

    leaves_guests = False
    node: StorageNode
    host: Host

    @classmethod
    def needs(cls) -> str:
        return cls.__name__

    @classmethod
    def make_guests(cls) -> None:
        machine = cls.rig.machine("store1", kernel=kernel(), keep_state=True,
                                  disks=[Disk("disk1", "1G"), Disk("disk2", "1G")])
        guest = cls.rig.machine("host1", kernel=kernel())
        cls.rig.boot()
        cls.host = Host(guest)
        (cls.node,) = form_cluster([machine])
        create_disk(cls.node, "disk2")
        cls.node.ctl(f"host create host1 --nqn {cls.host.nqn}")

    def path_of(self, serial: str) -> str:
        found = self.node.machine.run(f"grep -lx {serial} /sys/block/*/serial").stdout
        return "/dev/" + found.split("/")[3]

    def scan(self) -> list[Any]:
        self.node.machine.run("rm -f /run/scan")
        return list(self.node.ctl_json("cluster scan /run/scan")["disks"])

    @pytest.mark.check
    def test_stale_member_is_not_taken(self) -> None:
        """All copies are from before the member became stale, so only md knows about it."""
        node, run = self.node, self.node.machine.run
        node.ctl("volume create v1 --size 16M --place 0.0=disk2 --place 0.1=disk1")
        with connected(node, self.host, "v1") as device:
            self.host.machine.run(fill(device, "old", 4))
        node.ctl("snapshot create v1 before")
        node.ctl("volume create v2 --size 16M --encrypt")
        with connected(node, self.host, "v2") as device:
            self.host.machine.run(fill(device, "two", 4))
        wait_until("both copies have both volumes",
                   lambda: [len(disk["superblocks"]) for disk in self.scan()] == [2, 2])
        run(SAVE_COPY.format(self.path_of("disk1")))

        node.machine.allow("I/O error|md/raid1|device-mapper: raid", "a disk is pulled")
        device, nqn = connect(node, self.host, "v1")
        node.pull_disk("disk2")
        self.host.machine.run(fill(device, "new", 4))
        self.host.disconnect(nqn)
        node.stop_daemon("KILL")
        run(RESTORE_COPY.format(self.path_of("disk1")))
        run(FORGET)
        node.machine.power_cut()
        node.boot()

        report = node.ctl_json("cluster recover --dry-run")
        self.assertEqual(report["undecided"], [])
        self.assertEqual([(one["name"], one["snapshots"]) for one in report["volumes"]],
                         [("v1", 1), ("v2", 0)])
        self.assertIn("disk2 may have missed writes", report["volumes"][0]["notes"][0])
        self.assertEqual(node.ctl("-q volume list").stdout, "")
        node.ctl("cluster recover --yes")
        for name, word in (("v1", "new"), ("v1@before", "old"), ("v2", "two")):
            wait_until("the volumes serve", lambda: node.health("v1") == node.health("v2") == "ok")
            node.ctl(f"volume detach {name} host1 --force", check=False)
            with connected(node, self.host, name) as device:
                self.host.machine.run(holds(device, word, 4))
