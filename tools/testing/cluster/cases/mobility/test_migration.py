# SPDX-License-Identifier: Apache-2.0
"""A volume moves between two clusters while a stock host with discovery uses it."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from rig import Disk
from rig.guest import Command

from cases.drivers.test_csi import GET, PUT
from cases.fencing.test_unfenced import CONNECTIONS, WAIT_FOR_THE_CONNECTION, lose_answers
from cases.hosts.test_discovery import INSTALL, DiscoveryCase
from cases.multi_active.test_frontends import ANSWER_AGAIN
from stage import StorageNode, wait_until
from stage.guests import kernel
from stage.host import Host, fio_results
from stage.load import Load
from stage.managed import form_cluster, give_context
from stage.node import BIN
from stage.snapshots import fill, holds
from stage.two_writes import directory_of, has_write

CONTEXT = "/run/operator.json"
# Data that only the copy can transfer. It follows the blocks of the load.
AT_REST_MIB, AT_REST_START = 4, 8
LINK_CONTROLLER = """
for dir in /sys/class/nvme/*; do
    [ "$(cat $dir/hostnqn)" != "$(cat $dir/subsysnqn)" ] || basename $dir
done
"""
LINK_WRITES = """
name=$(grep -l ^dnvme-link /sys/block/dm-*/dm/name)
awk '{ print $2 }' ${name%/dm/name}/inflight
"""


class MigrationCase(DiscoveryCase):
    """The first node of each cluster has its store. `nodes` is the source."""

    storage_nodes = 1
    destination_nodes = 1
    can_hold = False
    destination_program = "dnvmed"
    destination: list[StorageNode]
    link: str

    @classmethod
    def make_guests(cls) -> None:
        old, new = ([cls.rig.machine(f"{side}{i}", kernel=kernel(i), keep_state=True,
                                     disks=[Disk(f"{side}{i}", "1G", can_hold=cls.can_hold)])
                     for i in range(1, count + 1)]
                    for side, count in (("old", cls.storage_nodes), ("new", cls.destination_nodes)))
        guest = cls.rig.machine("host1", kernel=kernel(), kernel_arguments=["rig.systemd"])
        cls.rig.boot()
        cls.nodes = form_cluster(old)
        cls.destination = form_cluster(new, program=cls.destination_program)
        cls.host = Host(guest)
        give_context(cls.nodes[0], "admin", "/run/admin.json", guest)
        give_context(cls.destination[0], "operator", CONTEXT, old[0])
        guest.run(INSTALL)
        guest.run("dnvmectl --timeout 600 --context /run/admin.json host setup")

    def create(self, options: str) -> str:
        """Returns the device of the new volume v1."""
        self.link, _ = self.attach("v1", f"--size 32M {options}")
        self.host.machine.run(f"{fill(self.link, 'old', AT_REST_MIB)} seek={AT_REST_START}")
        return self.host.machine.run(["readlink", "-f", self.link]).stdout.strip()

    def migration(self) -> dict[str, Any]:
        return dict(self.nodes[0].ctl_json("volume show v1").get("migration", {}))

    def wait_in_sync(self, in_sync: bool = True) -> None:
        wait_until(f"in_sync is {in_sync}", lambda: self.migration()["in_sync"] is in_sync)

    def decide(self, decision: str) -> None:
        """Repeats the command while it is refused, for example for a missing path."""
        wait_until(f"the {decision} succeeds",
                   lambda: self.nodes[0].ctl(f"migration {decision}", check=False).ok)

    def refusal(self, decision: str) -> str:
        done = self.nodes[0].ctl(f"migration {decision}", check=False)
        self.assertFalse(done.ok, done.stdout)
        return done.stderr

    def put(self, letter: str) -> Command:
        """Starts a write of one block."""
        return self.host.machine.start(PUT.format(letter=letter, path=self.link, block=9))

    def get(self) -> str:
        return self.host.machine.run(GET.format(path=self.link, block=9)).stdout

    def cut_link(self) -> None:
        for old in self.nodes:
            for new in self.destination:
                self.rig.partition(old.machine, new.machine)

    def assert_contents(self, load: Load) -> None:
        load.wait_writes()
        load.assert_verified()
        self.host.machine.run(holds(load.device, "old", AT_REST_MIB, AT_REST_START))

    def wait_no_volume(self, nodes: list[StorageNode]) -> None:
        wait_until("the volume is gone", lambda: not nodes[0].ctl("-q volume list").stdout
                   and not any(node.leftovers() for node in nodes))

    def delete(self, nodes: list[StorageNode]) -> None:
        nodes[0].ctl("volume detach v1 host1 --force")
        nodes[0].ctl("volume delete v1 --yes")
        self.wait_no_volume(nodes)


class MigrationTest(MigrationCase):
    def test_cutover_abort_and_commit_under_load(self) -> None:
        source, destination = self.nodes[0], self.destination[0]
        load = Load(self.host, self.create("--redundancy none"))
        source.ctl(f"migration start v1 --to {CONTEXT} --wait")
        self.decide("cutover v1")
        load.wait_writes()
        self.decide("abort v1")
        self.wait_no_volume(self.destination)
        load.wait_writes()

        source.ctl(f"migration start v1 --to {CONTEXT} --legs 2 --thin --encrypt --wait")
        self.decide("cutover v1")
        load.wait_writes()
        self.decide("commit v1 --yes")
        self.wait_no_volume(self.nodes)
        source.machine.power_cut()
        self.assert_contents(load)
        wait_until("the used space is known",
                   lambda: "used_bytes" in destination.ctl_json("volume show v1"))
        self.assertLess(int(destination.ctl_json("volume show v1")["used_bytes"]), 8 << 20)


class MigrationFaultsTest(MigrationCase):
    """Each cluster has a mirror on its two nodes, whose owner is the node without the store."""

    storage_nodes = destination_nodes = 2

    def start(self, options: str = "--wait") -> Load:
        load = Load(self.host, self.create("--redundancy raid1 --node old2 --standbys 1"))
        self.nodes[0].ctl(f"migration start v1 --to {CONTEXT} --node new2 --standbys 1 {options}")
        wait_until("the destination has the volume",
                   lambda: self.destination[0].ctl("volume show v1", check=False).ok)
        return load

    def lose_owner(self, nodes: list[StorageNode], load: Load) -> None:
        """The second node gets the volume, loses its power, and returns."""
        first, second = nodes
        wait_until("the second node owns the volume",
                   lambda: first.health("v1") == "ok" and (
                       not first.record("v1").get("owner")
                       or first.ctl("volume activate v1 --controller 0", check=False).ok))
        second.machine.power_cut()
        wait_until("the first node owns the volume", lambda: first.record("v1").get("owner") == 1)
        load.wait_writes()
        second.boot()

    def test_1_owners_lose_power_in_each_phase(self) -> None:
        load = self.start("--rate 1M")
        for phase in ("copying", "ready", "cut over"):
            if phase == "cut over":
                self.decide("cutover v1")
            for nodes in (self.destination, self.nodes):
                self.lose_owner(nodes, load)
                if phase != "copying":
                    self.wait_in_sync()
        self.decide("abort v1")
        self.wait_no_volume(self.destination)
        self.assert_contents(load)
        self.delete(self.nodes)

    def test_2_link_is_cut_before_and_after_the_cutover(self) -> None:
        load = self.start()
        for decision in ("cutover v1", "abort v1"):
            self.wait_in_sync()
            self.cut_link()
            load.wait_writes()
            self.assertRegex(self.refusal(decision), "not available|not in sync")
            self.rig.heal()
            self.decide(decision)
        self.wait_no_volume(self.destination)
        self.assert_contents(load)
        self.delete(self.nodes)

    def test_3_owners_lose_power_while_switching(self) -> None:
        """A switchover that is refused or declined is repeated."""
        first = self.nodes[0]
        load = self.start()
        for decision, owner in (("cutover", self.destination[1]), ("abort", self.nodes[1])):
            self.decide(f"{decision} v1 --dry-run")
            command = first.machine.start(f"{BIN}/dnvmectl migration {decision} v1")
            wait_until("the switch has begun", partial(self.is_decided, command))
            owner.machine.power_cut()
            load.wait_writes()
            owner.boot()
            if not command.wait(timeout=600).ok:
                self.decide(f"{decision} v1")
        self.wait_no_volume(self.destination)
        self.assert_contents(load)
        self.delete(self.nodes)

    def is_decided(self, command: Command) -> bool:
        return command.ended() or self.migration().get("state") == "switching"

    def test_4_owner_is_frozen_across_the_cutover(self) -> None:
        first, owner = self.nodes
        load = self.start()
        wait_until("a cutover is possible",
                   lambda: first.ctl("migration cutover v1 --dry-run", check=False).ok)
        owner.machine.pause()
        self.decide("cutover v1")
        load.wait_writes()
        owner.machine.resume()
        wait_until("the old owner has rejoined", lambda: first.health("v1") == "ok")
        self.decide("commit v1 --dry-run")
        wait_until("the destination can fail over",
                   lambda: self.destination[0].health("v1") == "ok")
        commit = first.machine.start(f"{BIN}/dnvmectl migration commit v1 --yes")
        owner.machine.power_cut()
        self.destination[1].machine.power_cut()
        if not commit.wait(timeout=600).ok:
            self.decide("commit v1 --yes")
        self.assert_contents(load)


class MigrationLinkFenceTest(MigrationCase):
    """A write of an interrupted link waits in the disk of the destination."""

    can_hold = True

    def test_late_write_completes_before_the_resync(self) -> None:
        disk = self.destination[0].machine
        self.create("--redundancy none")
        self.put("0").wait()
        self.nodes[0].ctl(f"migration start v1 --to {CONTEXT} --wait")
        disk.hold_next_write("new1")
        write = self.put("A")
        wait_until("the disk has the write", lambda: has_write(disk, directory_of(disk, "new1")))
        self.cut_link()
        self.assertTrue(write.wait(timeout=600).ok)
        self.assertTrue(self.put("B").wait(timeout=600).ok)
        self.rig.heal()
        wait_until("the destination waits for the write",
                   lambda: "NODE_ACTION_FAILED" in self.destination[0].problems())
        self.assertIn("not in sync", self.refusal("cutover v1"))
        disk.release_write("new1")
        self.decide("cutover v1")
        self.assertEqual(self.get(), "B")


class FrozenOwnerCase(MigrationCase):
    """The owner in the source is frozen across the cutover, and then repeats a write."""

    storage_nodes = 2

    def read_after_late_write(self) -> str:
        """The host writes "A" before the cutover, and "B" after it."""
        (first, owner), (new,) = self.nodes, self.destination
        self.create("--redundancy raid1 --node old2 --standbys 1")
        first.ctl(f"migration start v1 --to {CONTEXT} --redundancy none --wait")
        self.decide("cutover v1 --dry-run")
        controller = owner.machine.run(LINK_CONTROLLER).stdout.strip()
        owner.machine.run(WAIT_FOR_THE_CONNECTION)
        lose_answers(new, to=owner)
        write = self.put("A")
        wait_until("the link has the write",
                   lambda: int(owner.machine.run(LINK_WRITES).stdout) > 0)
        owner.stop_daemon("KILL")
        owner.machine.pause()

        self.decide("cutover v1")
        self.assertTrue(write.wait(timeout=600).ok)
        self.assertTrue(self.put("B").wait(timeout=600).ok)
        wait_until("the first attempt cannot be answered", lambda: not new.machine.run(
            CONNECTIONS.format(to=owner.machine.address)).stdout)
        new.machine.run(ANSWER_AGAIN)
        owner.machine.resume()
        refused = f"dmesg | grep -E '{controller}: (Failed reconnect attempt 2|Removing c)'"
        wait_until("the write was repeated, or refused",
                   lambda: not int(owner.machine.run(LINK_WRITES).stdout)
                   or owner.machine.run(refused, check=False).ok)
        return self.get()


class CutoverFencedTest(FrozenOwnerCase):
    def test_late_write_is_refused(self) -> None:
        self.assertEqual(self.read_after_late_write(), "B")


class CutoverUnfencedTest(FrozenOwnerCase):
    destination_program = "dnvmed-unfenced"

    def test_late_write_is_found(self) -> None:
        self.assertEqual(self.read_after_late_write(), "A")


@pytest.mark.soak
class MigrationStallTest(MigrationCase):
    """Reports the longest stall of a switchover and of a cutover. It asserts no time."""

    storage_nodes = destination_nodes = 2

    def longest_stall_s(self, device: str, command: str) -> float:
        writes = self.host.writes_done(device)
        fio = self.host.start_fio(name="stall", filename=device, rw="randwrite", direct=1,
                                  size="1M", rate_iops=50, time_based=1, runtime=60)
        wait_until("fio writes", lambda: self.host.writes_done(device) > writes + 50)
        self.nodes[0].ctl(command)
        (job,) = fio_results(fio.wait(timeout=600).stdout)
        return float(job["write"]["clat_ns"]["max"]) / 1e9

    def test_stalls(self) -> None:
        device = self.create("--redundancy raid1 --standbys 1")
        switchover = self.longest_stall_s(device, "volume activate v1 --controller 1")
        self.nodes[0].ctl(f"migration start v1 --to {CONTEXT} --standbys 1 --wait")
        self.decide("cutover v1 --dry-run")
        cutover = self.longest_stall_s(device, "migration cutover v1")
        print(f"\n    switchover {switchover:.2f} s, cutover {cutover:.2f} s", flush=True)
