# SPDX-License-Identifier: Apache-2.0
"""A member of a mirror is lost under load, returns, and must then provide all data alone.

A stopped store demonstrates "commit before degrade": until the member is recorded as stale, no
write that it has missed is acknowledged. Without member gates, such a write would be acknowledged.
"""

from __future__ import annotations

import time

import pytest

from stage import wait_until
from stage.cluster import ClusterCase
from stage.host import argument_of
from stage.load import Load
from stage.raid import wait_unmarked

CREATE = ("volume create v1 --size 512M --standbys 0 --redundancy raid1 --node store1 "
          "--place 0.0=disk1 --place 0.1=disk2")
# A quarter of the volume. The member has missed far less.
MOST_BYTES = 128 << 20
# Long enough for dozens of writes, short enough for the time-out of the host's I/O.
A_WHILE = 3


class MemberTest(ClusterCase):
    """store1 serves the volume; store2 has a member only."""

    leaves_guests = False
    etcd_with_host = True
    keep_state = True
    further_disks = ["b"]

    @pytest.mark.check
    def test_member_is_lost_and_comes_back(self) -> None:
        first, second = self.nodes
        first.ctl(CREATE)
        wait_until("the volume serves", lambda: self.nodes[0].health("v1") == "ok")
        line = first.ctl("volume attach v1 host1").stdout.strip()
        device = self.host.connect(line)
        wait_unmarked(first)
        load = Load(self.host, device)
        near, far = (next(uuid for uuid, disk in self.members() if disk == name)
                     for name in ("disk1", "disk2"))

        before = first.log()
        self.etcd.stop()
        second.machine.power_cut()
        wait_until("a member gate holds", lambda: "H" in self.gates(far))
        self.assert_no_write_is_acknowledged(device)
        self.assertNotIn("as stale", first.log().removeprefix(before))
        self.etcd.resume()
        load.wait_writes()
        self.assertEqual(self.sync(far), "stale")
        self.assertEqual(self.sync(near), "in-sync")
        self.assertEqual(self.nodes[0].health("v1"), "degraded")
        self.assertIn("is stale since", first.ctl("volume show v1").stdout)
        load.wait_writes()

        self.second_comes_back(far)
        self.lose_member_without_gates(far, load)
        self.second_comes_back(far)

        self.nodes[0].pull_disk("disk1")
        wait_until("the other half is stale", lambda: self.sync(near) == "stale")
        load.wait_writes()
        load.assert_verified()
        self.host.disconnect(argument_of(line, "-n"))
        first.ctl("volume detach v1 host1")
        first.ctl("volume delete v1 --yes")
        self.assertEqual(self.leftovers(first), "")

    @pytest.mark.soak
    def test_disk_of_a_member_hangs(self) -> None:
        """The disk completes no I/O. The connection is dropped, and the volume continues without
        the member. The hung write does no harm when it completes."""
        first, second = self.nodes
        first.ctl(CREATE)
        wait_until("the volume serves", lambda: self.nodes[0].health("v1") == "ok")
        line = first.ctl("volume attach v1 host1").stdout.strip()
        load = Load(self.host, self.host.connect(line))
        far = next(uuid for uuid, disk in self.members() if disk == "disk2")
        second.machine.hold_next_write("disk2")
        wait_until("the member is stale", lambda: self.sync(far) == "stale")
        load.wait_writes()
        second.machine.release_write("disk2")
        wait_until("the member is rebuilt", lambda: self.sync(far) == "in-sync")
        load.assert_verified()
        self.host.disconnect(argument_of(line, "-n"))
        first.ctl("volume detach v1 host1")
        first.ctl("volume delete v1 --yes")
        self.assertEqual(self.leftovers(first), "")

    def second_comes_back(self, member: str) -> None:
        second = self.nodes[1]
        second.boot()
        wait_until("the member is rebuilt", lambda: self.sync(member) == "in-sync")
        wait_until("the volume is healthy", lambda: self.nodes[0].health("v1") == "ok")
        self.assertLess(second.bytes_written("disk2"), MOST_BYTES, "all of it was copied")

    def lose_member_without_gates(self, member: str, load: Load) -> None:
        """Negative run: without the gates, writes are acknowledged while no daemon can record the
        loss."""
        first, second = self.nodes
        first.stop_daemon("KILL")
        for kind in ("rmeta", "rdata"):
            gate = f"dnvme-{kind}-{member}"
            first.machine.run(f"dmsetup table {gate} | "
                              "sed 's/ [0-9] hold_on_error.*/ 1 stable_writes/' | "
                              f"dmsetup load {gate} && dmsetup resume {gate}")
        second.machine.power_cut()
        wait_until("dm-raid has failed the member", lambda: "D" in first.machine.run(
            "dmsetup status --target raid").stdout.split()[6])
        load.wait_writes()
        first.start_daemon()
        wait_until("the member is recorded as stale", lambda: self.sync(member) == "stale")

    def sync(self, uuid: str) -> str:
        """The sync state of a member in the store."""
        (leg,) = self.nodes[0].record("v1")["legs"]
        return str(next(member["sync"] for member in leg["members"] if member["uuid"] == uuid))

    def gates(self, uuid: str) -> str:
        """States of the member gates before metadata and data: a write of either may fail first."""
        states = ""
        for kind in ("rmeta", "rdata"):
            status = self.nodes[0].machine.run(f"dmsetup status dnvme-{kind}-{uuid}").stdout.split()
            states += status[status.index("dnvme") + 7]
        return states

    def assert_no_write_is_acknowledged(self, device: str) -> None:
        done = self.host.writes_done(device)
        time.sleep(A_WHILE)
        self.assertEqual(self.host.writes_done(device), done)
