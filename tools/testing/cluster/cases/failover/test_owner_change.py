# SPDX-License-Identifier: Apache-2.0
"""A volume whose owner changes from one node to another, with a stock host on both."""

from __future__ import annotations

import re
import time
from contextlib import contextmanager
from itertools import chain
from typing import Any, Iterable, Iterator

import pytest

from stage import StorageNode, wait_until
from stage.cluster import DEFAULT_PROBE, LONG_LEASE, ClusterCase, start
from stage.growth import fio_on_the_end, grow
from stage.host import argument_of
from stage.load import Load
from stage.node import BIN, GOES_ON

# Longer than the leader takes for a decision.
UNDISTURBED_S = 15
# Longer than a change in host connectivity must last before a volume moves because of it.
BELIEVED_S = 60

STATE = f"""
for what in status "job list" "-o json volume list"; do {BIN}/dnvmectl --timeout 30 $what; done
dmsetup table; dmsetup status --noflush
grep -H . /sys/block/dm-*/dm/name /sys/block/dm-*/inflight /sys/class/nvme/*/state
ss -Htn; echo w >/proc/sysrq-trigger; dmesg | tail -n 150
"""
LINES_OF_LOG = 80


def awaits_new_owner(volume: dict[str, Any]) -> bool:
    """Whether the record has an owner change whose new owner does not serve yet."""
    return "owner_change" in volume and not int(volume["owner_change"].get("served_unix_ms", 0))


class MultiNode(ClusterCase):
    """Controller 0 of volume v1 is on store1, controller 1 on store2."""

    etcd_with_host = True
    keep_state = True
    further_disks = ["b"]

    # --- helpers for tests ---

    def connected_volume(self) -> tuple[str, str]:
        """Connects the host to both controllers of v1. Returns the device and the subsystem NQN."""
        wait_until("the volume serves", lambda: self.nodes[1].health("v1") == "ok")
        return self.attached("v1")

    def attached(self, volume: str, controllers: int = 2) -> tuple[str, str]:
        """Connects the host to all controllers of a volume. Returns the device and the NQN."""
        lines = self.nodes[0].ctl(f"volume attach {volume} host1").stdout.splitlines()
        self.assertEqual(len(lines), controllers)
        (nqn,) = {argument_of(line, "-n") for line in lines}
        device = self.host.connect(lines[0])
        self.host.machine.run(" && ".join(lines[1:]))
        return device, nqn

    def connect_to(self, controller: int, nqn: str, options: str = "-l -1") -> None:
        """Connects the host to a controller that was added or moved after the attach."""
        (portal,) = self.nodes[1].ctl_json("volume show v1")["controllers"][controller]["portals"]
        self.host.machine.run(
            f"nvme connect -t tcp -a {portal['address']} -s {portal['port']} -n {nqn} {options}")

    def connected_mirror(self, options: str = "", size: int = 64 << 20) -> tuple[str, str]:
        """Creates and connects v1 with a member on each node. Returns the device and the NQN."""
        self.nodes[0].ctl(f"volume create v1 --size {size} --redundancy raid1 --node store1 "
                          f"--standbys 1 --place 0.0=disk1 --place 0.1=disk2 {options}")
        return self.connected_volume()

    def connected_far_mirror(self) -> tuple[str, str]:
        """Like connected_mirror(), but both members are on store2. store1 is the owner."""
        self.nodes[0].ctl("volume create v1 --size 64M --redundancy raid1 --node store1 "
                          "--standbys 1 --place 0.0=disk2 --place 0.1=disk2b")
        return self.connected_volume()

    def loaded_mirror(self) -> tuple[Load, str]:
        """Starts a load on a new mirror. Returns the load and the subsystem NQN."""
        device, nqn = self.connected_mirror()
        return Load(self.host, device), nqn

    def take_over(self, _asked: StorageNode) -> None:
        """Waits for the automatic failover, which starts once store1 has no connection to
        store2."""
        self.wait_served_by(1)

    def wait_served_by(self, controller: int, *health: str) -> None:
        """Waits until the controller owns v1, and v1 has one of these health values (default
        ok)."""
        def is_served() -> bool:
            view = self.nodes[1].ctl_json("volume show v1")
            return bool(view["volume"].get("owner", 0) == controller
                        and view["health"] in (health or ("ok",)))
        wait_until(f"controller {controller} serves", is_served)

    def wait_whole(self) -> None:
        wait_until("v1 is healthy", lambda: self.nodes[1].health("v1") == "ok" and not self.jobs(1))

    def activate(self, asked: StorageNode, controller: int, *more: str) -> None:
        """Switches v1 over to a controller. Retries, because a slow guest may briefly be
        offline."""
        words = ["volume activate v1 --controller", str(controller), *more]
        said: list[str] = []

        def has_served() -> bool:
            volume = asked.record("v1")
            if said and volume.get("owner", 0) == controller:
                return not awaits_new_owner(volume)
            activated = asked.ctl(" ".join(words), check=False)
            said.append(activated.stderr)
            if not activated.ok and "is offline" not in activated.stderr:
                self.assertEqual(activated.status, GOES_ON, activated.stderr)
            return activated.ok

        with self.states_if_it_fails(said):
            wait_until(f"controller {controller} takes over", has_served)
            self.wait_served_by(controller)

    @contextmanager
    def states_if_it_fails(self, said: Iterable[str] = ()) -> Iterator[None]:
        try:
            yield
        except Exception:
            for state in chain(said, self.states()):
                print(state, flush=True)
            raise

    def states(self) -> Iterator[str]:
        """Diagnostics that show what each node is waiting for."""
        for node in self.nodes:
            node.machine.allow(".", "the test has failed already, and these are printed")
            if node.machine.running:
                node.machine.resume()
                yield f"\n{node.machine.name} has:\n{node.machine.run(STATE).stdout}"
                yield "\n".join(node.log().splitlines()[-LINES_OF_LOG:])

    def owner_of(self, name: str) -> str:
        view = self.nodes[0].ctl_json(f"volume show {name}")
        return str(view["controllers"][view["volume"].get("owner", 0)]["node"])

    def give(self, name: str, node: str) -> None:
        controllers = self.nodes[0].ctl_json(f"volume show {name}")["controllers"]
        (number,) = [one.get("number", 0) for one in controllers if one["node"] == node]
        self.nodes[0].ctl(f"volume activate {name} --controller {number}", check=False)
        self.wait_whole()
        self.assertEqual(self.owner_of(name), node)

    def assert_served_by(self, controller: int) -> None:
        """Asserts that this controller is active, and that only its node has the array."""
        view = self.nodes[1].ctl_json("volume show v1")
        self.assertEqual(view["volume"].get("owner", 0), controller)
        roles = {one.get("number", 0): (one["role"], one["node"]) for one in view["controllers"]}
        self.assertEqual(roles[controller], ("active", f"store{controller + 1}"))
        self.assertEqual(roles[1 - controller], ("standby", f"store{2 - controller}"))
        for number, node in enumerate(self.nodes):
            arrays = node.machine.run("dmsetup ls --target raid").stdout
            self.assertEqual("dnvme-raid-" in arrays, number == controller, arrays)

    def presence(self, node: str) -> str:
        view = self.nodes[1].ctl_json(f"node show {node}")
        return str(view["registration"])

    @staticmethod
    def is_release_settled(asked: StorageNode) -> bool:
        return bool(asked.record("v1").get("owner_change", {}).get("released"))


class OwnerCase(MultiNode):
    """The base of the failover tests, whose daemons use the default liveness probe."""

    timeouts = DEFAULT_PROBE

    def restart_with_long_lease(self, node: StorageNode) -> None:
        node.stop_daemon()
        start(node, self.etcd.endpoints, self.automatic,
              self.timeouts._replace(lease_s=LONG_LEASE.lease_s))


class OwnerChangeTest(OwnerCase):
    """Both nodes are healthy, or store1 is paused for a while."""

    def test_owner_changes_under_load(self) -> None:
        """Switches a mirror over both nodes to store2 and back."""
        self.nodes[0].ctl("volume create v1 --size 64M --redundancy raid1 --node store1 "
                          "--standbys 1 --place 0.0=disk1 --place 0.1=disk2")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        for controller in (1, 0):
            self.activate(self.nodes[0], controller)
            self.assert_served_by(controller)
            # After the resize both controllers report the new size, so the host's device cannot
            # shrink again.
            grow(self.nodes[0], "v1", self.host, device, 16)
            fio_on_the_end(self.host, device, 2)
            load.wait_writes()
        self.assertIn("controller 1 on node store2 started serving",
                      self.nodes[0].ctl("failover show v1 --epoch 2").stdout)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_frozen_owner_returns(self) -> None:
        """The owner is paused with writes in flight, and resumes after a failover.

        The host overwrites the same blocks in the meantime. The old owner is unaware of the
        failover, but none of its writes may reach a member. The host must see no error.
        """
        first, second = self.nodes
        device, nqn = self.connected_far_mirror()
        load = Load(self.host, device)
        first.machine.pause()
        wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
        self.take_over(second)
        load.wait_writes()
        first.machine.resume()
        wait_until("store1 is back", lambda: self.presence("store1") == "online")
        wait_until("store1 has released v1", lambda: self.is_release_settled(second))
        self.assert_served_by(1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


@pytest.mark.soak
class OwnerChangeByHandTest(OwnerChangeTest):
    """Automatic failover is disabled, so the operator must force it."""

    automatic = False

    def take_over(self, asked: StorageNode) -> None:
        refused = asked.ctl("volume activate v1 --controller 1", check=False)
        self.assertEqual(refused.status, 2)
        self.assertIn("'store1' is offline", refused.stderr)
        self.activate(asked, 1, "--force")


@pytest.mark.soak
class DaemonLossTest(OwnerCase):
    """The owner's daemon is dead, but its kernel still serves hosts."""

    automatic = False

    def test_owner_is_replaced_while_it_writes(self) -> None:
        """The writes of the old owner stop at fenced gates, and do not block the new owner."""
        first, second = self.nodes
        device, nqn = self.connected_far_mirror()
        load = Load(self.host, device)
        first.stop_daemon("KILL")
        wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
        load.wait_writes()
        self.activate(second, 1, "--force")
        load.wait_writes()
        first.start_daemon()
        wait_until("store1 has released v1", lambda: self.is_release_settled(second))
        self.assert_served_by(1)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


# Makes the gate of a member fail all I/O for a second.
FAIL_ONCE = """
name=$(dmsetup ls | grep -o '^dnvme-gate-[^[:space:]]*') &&
dmsetup message $name 0 leg 0 fail && sleep 1 && dmsetup message $name 0 leg 0 release
"""
HOLDS = "dmsetup status --noflush | grep '^dnvme-rdata-.* H [0-9]* [1-9][0-9]* [0-9]*$'; true"


@pytest.mark.soak
class MemberHoldsTest(OwnerCase):
    """A switchover is requested while writes wait at the gate of a member that has recovered."""

    automatic = False
    leaves_guests = False

    def test_owner_releases_the_leg_despite_held_writes(self) -> None:
        first, second = self.nodes
        # A long lease keeps the stopped daemon online. An offline node is not asked to release a
        # leg.
        self.restart_with_long_lease(first)
        load, nqn = self.loaded_mirror()
        assert first.daemon
        first.daemon.kill("STOP")
        second.machine.run(FAIL_ONCE)
        wait_until("a gate holds", lambda: first.machine.run(HOLDS).stdout != "")
        asked = second.machine.start(f"{BIN}/dnvmectl volume activate v1 --controller 1")
        wait_until("the new owner is recorded", lambda: bool(
            second.record("v1").get("owner", 0)) or asked.ended())
        first.daemon.kill("CONT")
        activated = asked.wait()
        self.assertIn(activated.status, (0, GOES_ON), activated.stderr)
        self.wait_served_by(1)
        self.assert_served_by(1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


class NodeLossTest(OwnerCase):
    """A mirror over both nodes; one of them loses its power, and comes back."""

    @pytest.mark.soak
    def test_standby_is_lost_with_a_copy(self) -> None:
        """I/O that waits for the lease must not fail when the member is marked as stale."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        second.machine.power_cut()
        wait_until("the volume is degraded", lambda: first.health("v1") == "degraded")
        load.wait_writes()
        second.boot()
        self.wait_served_by(0)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    @pytest.mark.check
    def test_owner_is_lost_with_a_copy(self) -> None:
        """The daemon dies first, which causes no failover. Then the node loses power."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        events = second.machine.start(f"{BIN}/dnvmectl events -f")
        first.stop_daemon("KILL")
        wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
        time.sleep(UNDISTURBED_S)
        load.wait_writes()
        self.assertEqual(second.record("v1").get("owner", 0), 0)
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        wait_until("the timeline is complete", lambda: "first host I/O completed" in
                   second.ctl("failover show v1").stdout)
        timeline = second.ctl("failover show v1").stdout
        self.assertRegex(timeline, "(?s)was offline.*fence at disk disk2.*receipt from disk disk2.*"
                                   "assembled the legs.*ANA state changed to optimized.*"
                                   "first host I/O")
        self.assertRegex(second.ctl("metrics").stdout,
                         r'(?m)^dnvme_volume_failover_seconds\{.*"v1".*\} \d')
        wait_until("`events -f` reports the offline node",
                   lambda: "node store1 is offline" in events.output("stdout"))
        events.kill("TERM")
        idle = re.findall(r"receipt from disk disk2 on node store2, idle for (\d+) ms", timeline)
        self.assertGreater(int(idle[0]), 2500, "nothing is left of the lease")
        first.boot()
        wait_until("store1 has released v1", lambda: self.is_release_settled(second))
        self.wait_served_by(1)
        self.assert_served_by(1)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


@pytest.mark.soak
class HostViewTest(OwnerCase):
    """All nodes are healthy, but the host has lost its path to the owner. etcd runs on store1."""

    etcd_with_host = False

    def test_volume_follows_its_host(self) -> None:
        """The volume does not move back when the host reaches both nodes again."""
        second = self.nodes[1]
        load, nqn = self.loaded_mirror()
        self.rig.partition(self.host.machine, self.nodes[0].machine)
        self.wait_served_by(1)
        self.assert_served_by(1)
        load.wait_writes()
        self.assertIn("hosts connected: 1 to node store2, 0 to node store1",
                      second.ctl("events").stdout)
        self.rig.heal()
        wait_until("the host has both paths", lambda: self.host.states() == {"live"})
        time.sleep(BELIEVED_S)
        load.wait_writes()
        self.assertEqual(second.record("v1")["epoch"], 2)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
