# SPDX-License-Identifier: Apache-2.0
"""A clone becomes independent of its source while a host uses it."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from cases.snapshots.test_snapshot_order import ACTIVE_ACTIVE, AT_ONCE, use_both_frontends
from stage import StorageNode, wait_until
from stage.growth import MIB
from stage.load import Load
from stage.node import BIN
from stage.snapshots import OrderedWriter, connect, connected, fill, holds

SIZE_MIB = 32
# The load writes here. The inherited data follows, and the rest is never written.
LOAD_MIB = 2
MIRROR = "--redundancy raid1 --node store1 --standbys 1 --place 0.0=disk1 --place 0.1=disk2"
NEW_MIRROR = "--place 0.0=disk1b --place 0.1=disk2b"
HOST_SOCKETS = ("ss -Htn state established '( dport >= :4420 and dport <= :5443 )' | "
                "awk '{print $3, $4}' | sort")
HAS_DESTINATION = (f"{BIN}/dnvmectl -q cluster backup --force /run/records && "
                   "grep -ac flatten: /run/records")


class Flatten(MultiNode):
    """Volume v1 is a clone of the volume `base`."""

    # At the rate of 1M, the copy takes as many seconds.
    inherited_mib = 4

    def loaded_clone(self, layout: str = MIRROR, attach: str = "") -> Load:
        first = self.nodes[0]
        first.ctl(f"volume create base --size {SIZE_MIB}M {layout}")
        with connected(first, self.host, "base", attach) as device:
            self.host.machine.run(f"{fill(device, 'old', self.inherited_mib)} seek={LOAD_MIB}")
        first.ctl("volume create v1 --from base")
        device, _ = connect(first, self.host, "v1", attach)
        return Load(self.host, device, fresh=LOAD_MIB * MIB)

    def start_copy(self, options: str) -> None:
        """Returns when the pass has begun on store1."""
        first = self.nodes[0]
        first.ctl(f"volume flatten v1 --rate 1M {options}")
        wait_until("the pass runs", lambda: first.machine.run(
            "dmsetup status --noflush --target dnvme-copy | grep -q 'dnvme-copy R [1-9]'",
            check=False).ok)

    def has_destination(self) -> bool:
        return int(self.nodes[1].machine.run(HAS_DESTINATION, check=False).stdout) > 0

    def wait_no_copy_is_left(self) -> None:
        wait_until("no copy is left", lambda: not self.has_destination() and not any(
            node.machine.run("dmsetup ls | grep -E '^dnvme-(stripe|copy)-'", check=False).ok
            for node in self.nodes))

    def delete_source(self) -> None:
        """Its pools are released, so the clone cannot depend on them."""
        self.wait_no_copy_is_left()
        self.nodes[1].ctl("volume delete base --yes")
        wait_until("the source is gone",
                   lambda: self.nodes[1].ctl("-q volume list").stdout == "v1\n")

    def assert_contents(self, load: Load) -> None:
        load.wait_writes()
        load.assert_verified()
        end = (LOAD_MIB + self.inherited_mib) * MIB
        self.host.machine.run(f"{holds(load.device, 'old', self.inherited_mib, LOAD_MIB)} && "
                              f"cmp -i {end}:0 -n {SIZE_MIB * MIB - end} {load.device} /dev/zero")
        wait_until("the used space is known",
                   lambda: "used_bytes" in self.nodes[1].ctl_json("volume show v1"))
        self.assertLessEqual(int(self.nodes[1].ctl_json("volume show v1")["used_bytes"]), end)


class FlattenTest(Flatten):
    """From one mirrored leg to two."""

    @pytest.mark.check
    def test_flatten_under_load(self) -> None:
        first = self.nodes[0]
        with self.states_if_it_fails():
            load = self.loaded_clone()
            sockets = self.host.machine.run(HOST_SOCKETS).stdout
            first.ctl("volume flatten v1 --legs 2 --thin --rate 1M --wait")
            self.assertEqual(len(first.record("v1")["legs"]), 2)
            self.delete_source()
            load.wait_writes()
            self.assertTrue(sockets)
            self.assertEqual(self.host.machine.run(HOST_SOCKETS).stdout, sockets)
            first.machine.pause()
            self.wait_served_by(1, "degraded")
            self.assert_contents(load)
            first.machine.resume()
            self.wait_whole()
            self.delete_all()


class FlattenFaultsTest(Flatten):
    """The copy is interrupted."""

    inherited_mib = 20

    def test_owner_loses_power(self) -> None:
        """The standby continues with the new legs, which are degraded until the node returns."""
        first, second = self.nodes
        with self.states_if_it_fails():
            load = self.loaded_clone()
            self.start_copy(NEW_MIRROR)
            device = self.wait_for_pass(first, LOAD_MIB + 2)
            first.machine.power_cut()
            self.assertEqual(self.wait_for_pass(second, SIZE_MIB), device)
            load.wait_writes()
            first.boot()
            self.finish_resumed(load)

    def test_only_controller_reboots(self) -> None:
        """The new legs get higher epochs than the volume, and are fenced again afterwards."""
        first, second = self.nodes
        with self.states_if_it_fails():
            load = self.loaded_clone("--redundancy none --node store1 --standbys 0 "
                                     "--place 0.0=disk1")
            self.start_copy(f"--redundancy raid1 {NEW_MIRROR}")
            device = self.wait_for_pass(first)
            for _ in range(2):
                first.machine.power_cut()
                first.boot()
                self.assertEqual(self.wait_for_pass(first), device)
            second.ctl("volume flatten v1 --wait")
            first.machine.power_cut()
            first.boot()
            self.finish_resumed(load)

    def test_switchover_and_back(self) -> None:
        with self.states_if_it_fails():
            load = self.loaded_clone()
            self.start_copy(NEW_MIRROR)
            device = self.wait_for_pass(self.nodes[0])
            for controller in (1, 0):
                self.nodes[0].ctl(f"volume activate base --controller {controller}")
                self.assertEqual(self.wait_for_pass(self.nodes[controller]), device)
            self.finish_resumed(load)

    def test_new_legs_lose_power(self) -> None:
        first, second = self.nodes
        with self.states_if_it_fails():
            load = self.loaded_clone()
            self.start_copy("--redundancy none --place 0.0=disk2b")
            self.cut_power_during_copy(second, first, load)
            second.boot()
            first.ctl("volume flatten v1 --wait")
            self.finish(load)

    def test_cancel_and_killed_daemon(self) -> None:
        first, second = self.nodes
        with self.states_if_it_fails():
            load = self.loaded_clone()
            self.start_copy("")
            waiter = second.machine.start(f"{BIN}/dnvmectl -v volume flatten v1 --wait")
            wait_until("the command shows progress", lambda: "left" in waiter.output("stderr"))
            first.ctl("volume flatten v1 --cancel")
            self.assertIn("the copy was cancelled", waiter.wait().stderr)
            self.assertFalse(waiter.wait().ok)
            self.wait_no_copy_is_left()
            load.wait_writes()

            self.start_copy("")
            self.assertTrue(self.has_destination())
            first.stop_daemon("KILL")
            load.wait_writes()
            first.start_daemon()
            second.ctl("volume flatten v1 --wait")
            self.assertNotIn("must be copied again", second.ctl("events").stdout.rpartition(
                "v1 is being flattened")[2])
            self.finish(load)

    @staticmethod
    def wait_for_pass(node: StorageNode, mib: int = 1) -> str:
        """Waits until the pass has reached an offset. The name of its device identifies the new
        legs, and is returned."""
        def name() -> str:
            return node.machine.run("dmsetup status --noflush --target dnvme-copy | "
                                    f"awk '$4 == \"dnvme-copy\" && $6 >= {mib * MIB // 512} "
                                    "{print $1}'").stdout

        wait_until(f"the pass has reached {mib} MiB", lambda: name() != "")
        return name()

    def finish_resumed(self, load: Load) -> None:
        second = self.nodes[1]
        wait_until("the flatten has ended", lambda: "flatten" not in second.record("v1"))
        events = second.ctl("events").stdout
        self.assertIn("v1 resumes its copy", events)
        self.assertNotIn("must be copied again", events.rpartition("v1 is being flattened")[2])
        self.finish(load)

    @staticmethod
    def cut_power_during_copy(victim: StorageNode, other: StorageNode, load: Load) -> None:
        victim.machine.power_cut()
        wait_until("the attempt has failed",
                   lambda: int(other.record("v1")["flatten"].get("failures", 0)) > 0)
        load.wait_writes()

    def finish(self, load: Load) -> None:
        self.delete_source()
        self.wait_whole()
        self.assert_contents(load)
        self.delete_all()


class FlattenVariantsTest(Flatten):
    """Other kinds of source."""

    def test_active_active(self) -> None:
        """The host uses both controllers, and each of them owns two legs."""
        with self.states_if_it_fails():
            load = self.loaded_clone(f"--redundancy none --standbys 0 {ACTIVE_ACTIVE}", AT_ONCE)
            use_both_frontends(self, "v1")
            sockets = self.host.machine.run(HOST_SOCKETS).stdout
            self.nodes[0].ctl("volume flatten v1 --redundancy raid1 --rate 1M --wait")
            self.delete_source()
            self.assert_contents(load)
            self.assertEqual(self.host.machine.run(HOST_SOCKETS).stdout, sockets)
            self.delete_all()

    def test_independent_clone_of_a_live_volume(self) -> None:
        first = self.nodes[0]
        with self.states_if_it_fails():
            first.ctl(f"volume create base --size {SIZE_MIB}M {MIRROR}")
            with connected(first, self.host, "base") as device:
                self.host.machine.run(fill(device, "old", LOAD_MIB))
                writer = OrderedWriter(self.host, device, 64 << 10)
                before = writer.acknowledged()
                first.ctl("volume create v1 --from base --independent --redundancy raid5 --wait")
                after = writer.acknowledged() + 1
                writer.wait_writes()
                writer.end()
            self.delete_source()
            with connected(first, self.host, "v1") as device:
                self.host.machine.run(holds(device, "old", LOAD_MIB))
                writer.assert_consistent(device, before, after)
            self.delete_all()
