# SPDX-License-Identifier: Apache-2.0
"""A volume without redundancy comes to other disks while a stock host uses it."""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from typing import Iterator

import pytest

from cases.redundancy.test_caches import DO_NOT_WRITE_THROUGH
from cases.faults.test_faults import Fault, Faults, asked
from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.load import Load
from stage.node import CRAWL, HURRY

CREATE = "volume create v1 --size 16M --node store1 --place 0.0=disk1"
# In KiB a second.
WALK = 1500
# Far from the blocks of the load, and written once: only the copy can bring it along.
AT_REST = "dd bs=1M count=4 iflag=fullblock"
# The device with the data of the pool.
DATA = "$(dmsetup ls | grep -o '^dnvme-tdata-[^[:space:]]*')"
PAST_THE_MIRROR = f"""
member=$(dmsetup table --target raid | awk '{{ print $(NF - 2) }}')
dmsetup table {DATA} | awk -v member=$member '{{ $4 = member; print }}' | dmsetup load {DATA} &&
dmsetup resume {DATA}
"""


class Moves(MultiNode):
    """store1 owns it."""

    def created(self) -> tuple[str, str]:
        """The host's device, and the subsystem's NQN."""
        self.nodes[0].ctl(CREATE)
        return self.attached("v1", controllers=1)

    def disks(self) -> list[str]:
        return [disk for _, disk in self.members()]

    def mirror(self) -> str:
        return self.nodes[0].machine.run("dmsetup status --target raid").stdout

    def begin_move(self, disk: str) -> None:
        """It is being copied there, and gets nowhere before end_move()."""
        self.nodes[0].limit_resync(CRAWL)
        self.addCleanup(self.nodes[0].limit_resync, HURRY)
        self.nodes[0].ctl(f"disk replace {self.disks()[0]} {disk}")
        wait_until("it is being copied", lambda: " Aa " in self.mirror())

    def end_move(self, disk: str) -> None:
        self.nodes[0].limit_resync(HURRY)
        wait_until(f"it is on {disk}", lambda: self.disks() == [disk] and not self.is_mirrored())

    def is_mirrored(self) -> bool:
        return "dnvme-raid-" in self.mirror()

    def copy_without_the_daemon(self) -> None:
        self.nodes[0].limit_resync(HURRY)
        wait_until("all is copied", lambda: " AA " in self.mirror())

    def put_at_rest(self, device: str) -> str:
        self.host.machine.run(f"{AT_REST} if=/dev/urandom of={device} seek=8 oflag=direct")
        return self.at_rest(device)

    def at_rest(self, device: str) -> str:
        return self.host.machine.run(f"{AT_REST} if={device} skip=8 iflag=direct | md5sum").stdout


class MoveTest(Moves):
    """Nothing that was written before the copy, during it or after it is lost."""

    def test_to_another_node_and_back(self) -> None:
        device, nqn = self.created()
        written = self.put_at_rest(device)
        load = Load(self.host, device)
        self.begin_move("disk2")
        self.lose_the_successor(load)
        self.end_move("disk2")
        load.wait_writes()
        self.begin_move("disk1b")
        load.wait_writes()
        self.end_move("disk1b")
        load.wait_writes()
        load.assert_verified()
        self.assertEqual(self.at_rest(device), written)
        wait_until("the connection has ended", lambda: not self.connections(self.nodes[0]))
        self.wait_empty(self.nodes[1])
        self.delete_leaves_nothing(nqn)

    def lose_the_successor(self, load: Load) -> None:
        """The host goes on without it, and the copy begins anew when it is back."""
        owner, other = self.nodes
        self.rig.partition(owner.machine, other.machine)
        wait_until("the mirror has gone", lambda: not self.is_mirrored())
        load.wait_writes()
        self.assertIn("has stopped, and will restart", owner.ctl("volume show v1").stdout)
        self.rig.heal()
        wait_until("it is being copied again", lambda: " Aa " in self.mirror())
        load.wait_writes()

    def test_what_is_written_past_the_mirror_is_lost(self) -> None:
        """Which is why nothing is copied before the pool stands on it."""
        owner = self.nodes[0]
        device, nqn = self.created()
        load = Load(self.host, device)
        self.begin_move("disk1b")
        owner.stop_daemon("KILL")
        self.copy_without_the_daemon()
        table = owner.machine.run(f"dmsetup table {DATA}").stdout
        owner.machine.run(PAST_THE_MIRROR)
        load.wait_writes()
        load.end()
        owner.machine.run(f"dmsetup load {DATA} && dmsetup resume {DATA}", stdin=table.encode())
        owner.start_daemon()
        self.end_move("disk1b")
        load.assert_lost_writes()
        self.delete_leaves_nothing(nqn)


@pytest.mark.soak
class MoveCachesTest(Moves):
    """The disk that it has come to loses its power at once, and what it had in its cache."""

    further_disks = []
    volatile = True

    def test_what_was_copied_stays(self) -> None:
        self.assertTrue(self.outlives_the_power(writes_through=True))

    def test_what_is_written_afterwards_stays(self) -> None:
        """The pool has stepped onto a gate that had no cache just then, and drops FUA since."""
        device, nqn = self.created()
        self.begin_move("disk2")
        self.end_move("disk2")
        written = self.put_at_rest(device)
        self.assertEqual(self.after_power_cut(device, nqn), written)

    def test_without_write_through_it_is_lost(self) -> None:
        self.assertFalse(self.outlives_the_power(writes_through=False))

    def outlives_the_power(self, writes_through: bool) -> bool:
        owner, other = self.nodes
        device, nqn = self.created()
        written = self.put_at_rest(device)
        self.begin_move("disk2")
        owner.stop_daemon("KILL")
        other.stop_daemon("KILL")
        if not writes_through:
            for node in self.nodes:
                node.machine.run(DO_NOT_WRITE_THROUGH.format(kinds="gate rdata"))
        self.copy_without_the_daemon()
        owner.start_daemon()
        self.end_move("disk2")
        return self.after_power_cut(device, nqn) == written

    def after_power_cut(self, device: str, nqn: str) -> str:
        """What is at rest then. The volume is deleted."""
        other = self.nodes[1]
        other.machine.power_cut()
        other.boot()
        found = self.at_rest(device)
        self.delete_leaves_nothing(nqn)
        return found


@pytest.mark.soak
class FaultsOfMovesTest(Faults, Moves):
    """Either node can own it, and it is on its way to another disk most of the time."""

    def test_nothing_is_lost_and_nothing_comes_late(self) -> None:
        self.nodes[0].ctl(f"{CREATE} --standbys 1")
        device, nqn = self.connected_volume()
        written = self.put_at_rest(device)
        self.visited = {self.members()[0][0]}
        self.endure(device)
        self.assertEqual(self.at_rest(device), written)
        print(f"\n    it was on {len(self.visited)} members at the end of a burst", flush=True)
        self.assertGreater(len(self.visited), 1, "it never moved")
        self.delete_leaves_nothing(nqn)

    def hurt(self, numbers: range) -> None:
        """The copy takes a quarter of a minute, unless a node has been booted since."""
        for node in self.nodes:
            node.limit_resync(WALK)
        with self.moves_the_member(self.nodes[0]):
            pass
        super().hurt(numbers)
        self.visited.add(self.members()[0][0])

    def are_volumes_well(self) -> bool:
        return super().are_volumes_well() and not self.jobs(asked=1)

    def faults(self) -> list[Fault]:
        return [*super().faults(), *[self.moves_the_member] * 4, self.has_a_disk_that_hangs]

    @contextmanager
    def moves_the_member(self, node: StorageNode) -> Iterator[None]:
        """From wherever it is: all other requests are refused."""
        disks = ["disk1", "disk1b", "disk2", "disk2b"]
        to = disks.pop(self.chance.randrange(len(disks)))
        with ExitStack() as requests:
            for disk in disks:
                requests.enter_context(asked(node, f"disk replace {disk} {to}"))
            yield


@pytest.mark.soak
class DrainOfOnlyCopiesTest(Moves):
    """A stripe over three nodes, whose owner's node is emptied."""

    leaves_guests = False
    storage_nodes = 3
    further_disks = []

    def test_member_and_owner_leave_under_load(self) -> None:
        first, second, _ = self.nodes
        first.ctl("volume create v1 --size 48M --redundancy none --legs 3 --node store1 "
                  "--standby-nodes store2")
        device, nqn = self.connected_volume()
        written = self.put_at_rest(device)
        load = Load(self.host, device)
        self.assertRegex(second.ctl("node drain store1").stdout, r"member \d\.0 of volume v1 moves")
        wait_until("nothing is to be done any more", lambda: self.jobs() == [])
        self.wait_empty(first)
        load.wait_writes()
        load.assert_verified()
        self.assertEqual(self.at_rest(device), written)
        self.delete_leaves_nothing(nqn)
