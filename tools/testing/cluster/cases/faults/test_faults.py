# SPDX-License-Identifier: Apache-2.0
"""Random overlapping faults of every kind, under a load that detects lost and late writes."""

from __future__ import annotations

import os
import random
import time
from contextlib import AbstractContextManager, contextmanager
from functools import wraps
from typing import Callable, Iterator

import pytest

from cases.multi_active.test_frontends import HEAD, REMOVE_HEAD, AskedFrontends
from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.cluster import Timeouts
from stage.load import RATE, Load
from stage.node import BIN
from stage.snapshots import (OrderedWriter, connected, delete_snapshots, snapshot_states,
                             volume_names)

COUNT = int(os.environ.get("DNVME_TEST_FAULTS", "4"))
SEED = int(os.environ.get("DNVME_TEST_SEED", "1"))
BEYOND_KEEP_ALIVE_S = 12
# How long a daemon stays stopped after its machine resumes. The kernel reconnects every 2 s.
WAKES_S = 6
# Delays between two faults. The longest is enough for a failover.
APART_S = (0, 0, 1, 4, 15)
# The number of faults in a burst. After each burst the cluster must become healthy.
OF_ONE_BURST = 8
# The number of faults for each load, whose history must fit into the host's memory.
OF_ONE_LOAD = 40
# A member that has failed twice in a row is not retried for ten minutes.
WELL_S = 1200

BAD = "delay 200ms 50ms loss 30%"
# Drops the packets to a peer, but not those from it.
MUTE = """nft -f - <<END
table inet mute {{
    chain output {{ type filter hook output priority -300; ip daddr {peer} drop; }}
}}
END"""

# Drops NVMe/TCP in both directions, but not the traffic of the store.
NO_STORAGE = """nft -f - <<END
table inet storage {
    chain lose { tcp dport 4420-5443 drop; tcp sport 4420-5443 drop; }
    chain input { type filter hook input priority 0; jump lose; }
    chain output { type filter hook output priority 0; jump lose; }
}
END"""

# Imitates a switch whose MTU is too small: connects and keep-alives work, but no data block arrives
# from the peer. GRO is disabled, because it would merge small packets into large ones.
SMALL_PACKETS = """ip link set eth0 gro_max_size 0 && nft -f - <<END
table inet mtu {{
    chain input {{ type filter hook input priority 0; ip saddr {peer} meta length gt 1400 drop; }}
}}
END"""

NO_STORE = """nft -f - <<END
table inet store {
    chain output { type filter hook output priority 0; tcp dport 2379 drop; }
}
END"""

Fault = Callable[[StorageNode], AbstractContextManager[None]]


@contextmanager
def asked(node: StorageNode, request: str) -> Iterator[None]:
    """Runs a dnvmectl request in the background. The request may fail."""
    command = node.machine.start(f"{BIN}/dnvmectl --timeout 60 {request}")
    yield
    command.wait()


class InProgress:
    """A fault that has begun."""

    def __init__(self, fault: AbstractContextManager[None], seconds: float) -> None:
        self.fault = fault
        fault.__enter__()
        self.until = time.monotonic() + seconds

    def is_over(self) -> bool:
        return time.monotonic() >= self.until

    def end(self) -> None:
        """Ends the fault once its duration has passed."""
        time.sleep(max(0.0, self.until - time.monotonic()))
        self.fault.__exit__(None, None, None)


class Faults(MultiNode):
    """Injects faults into the nodes. etcd runs on the host."""

    # The volume or leg for which the test requests owner changes.
    moved = "v1"
    # Minimum fault durations in seconds, both shorter and longer than the leases and timeouts.
    durations: tuple[float, ...] = (0.2, 1, 3, 8, 20)

    def setUp(self) -> None:
        super().setUp()
        self.chance = random.Random(SEED)

    def endure(self, *devices: str) -> None:
        """Injects COUNT faults, under a load on each of these devices of the host."""
        for load in self.loads(OF_ONE_LOAD, *devices):
            load.assert_verified()

    def loads(self, faults: int, *devices: str) -> Iterator[Load]:
        """Yields each load after it has run through `faults` faults, or through the remaining
        ones."""
        for done in range(0, COUNT, faults):
            loads = [Load(self.host, device, rate=RATE // len(devices)) for device in devices]
            last = min(done + faults, COUNT)
            for number in range(done, last, OF_ONE_BURST):
                with self.states_if_it_fails():
                    self.hurt(range(number + 1, min(number + OF_ONE_BURST, last) + 1))
                    for load in loads:
                        load.wait_writes()
            yield from loads

    def hurt(self, numbers: range) -> None:
        """Injects a fault for each number, one at a time per victim, and waits for recovery."""
        chance = self.chance
        began = time.monotonic()
        in_progress: dict[str, InProgress] = {}
        for number in numbers:
            for free in [victim for victim, fault in in_progress.items() if fault.is_over()]:
                in_progress.pop(free).end()
            node, fault = chance.choice(self.nodes), chance.choice(self.faults())
            victim, seconds = self.victim(node, fault), chance.choice(self.durations)
            if victim in in_progress:
                in_progress.pop(victim).end()
            print(f"\n    {number}: {victim} {fault.__name__.replace('_', ' ')} for {seconds} s",
                  end="", flush=True)
            in_progress[victim] = InProgress(fault(node), seconds)
            time.sleep(chance.choice(APART_S))
        for fault_in_progress in in_progress.values():
            fault_in_progress.end()
        wait_until("the cluster has recovered", self.is_well, WELL_S)
        print(f", well after {time.monotonic() - began:.0f} s", end="", flush=True)

    def victim(self, node: StorageNode, _fault: Fault) -> str:
        """The name of the component that this fault affects if it is drawn for this node."""
        return node.machine.name

    def is_well(self) -> bool:
        return (all(self.presence(node.machine.name) == "online" for node in self.nodes)
                and self.are_volumes_well())

    def are_volumes_well(self) -> bool:
        return self.nodes[1].health("v1") == "ok"

    def next_to(self, node: StorageNode) -> StorageNode:
        """The next node, in cyclic order."""
        return self.nodes[(self.nodes.index(node) + 1) % len(self.nodes)]

    def disk_of(self, node: StorageNode) -> str:
        """The name of the node's first disk."""
        return f"disk{self.nodes.index(node) + 1}"

    # --- faults of a node ---

    def faults(self) -> list[Fault]:
        return [self.stands_still, self.wakes_without_its_daemon, self.loses_power,
                self.is_cut_off, self.loses_the_other_node, self.loses_the_host,
                self.is_not_heard_by_the_other, self.has_a_bad_network, self.has_a_dead_daemon,
                self.has_a_daemon_that_hangs, self.gets_the_volume, self.loses_time]

    @contextmanager
    def stands_still(self, node: StorageNode) -> Iterator[None]:
        node.machine.pause()
        yield
        node.machine.resume()

    @contextmanager
    def loses_time(self, node: StorageNode) -> Iterator[None]:
        """Freezes the node. Its clock jumps forward when it resumes."""
        node.machine.freeze()
        yield
        node.machine.thaw()

    @contextmanager
    def wakes_without_its_daemon(self, node: StorageNode) -> Iterator[None]:
        """Pauses the node. Its kernel resumes first and sends old I/O before the daemon can
        react."""
        assert node.daemon
        node.daemon.kill("STOP")
        with self.stands_still(node):
            yield
        time.sleep(WAKES_S)
        node.daemon.kill("CONT")

    @contextmanager
    def loses_power(self, node: StorageNode) -> Iterator[None]:
        node.machine.power_cut()
        yield
        node.boot()

    @contextmanager
    def is_cut_off(self, node: StorageNode) -> Iterator[None]:
        node.machine.set_link(False)
        yield
        node.machine.set_link(True)

    @contextmanager
    def loses_the_other_node(self, node: StorageNode) -> Iterator[None]:
        node.machine.cut_off_from([self.next_to(node).machine])
        yield
        node.machine.cut_off_from([])

    @contextmanager
    def is_isolated(self, node: StorageNode) -> Iterator[None]:
        """Cuts the node off from all other nodes."""
        node.machine.cut_off_from([other.machine for other in self.nodes if other is not node])
        yield
        node.machine.cut_off_from([])

    @contextmanager
    def loses_the_host(self, node: StorageNode) -> Iterator[None]:
        """Also cuts the node off from etcd, which runs on the host."""
        node.machine.cut_off_from([self.host.machine])
        yield
        node.machine.cut_off_from([])

    @contextmanager
    def is_not_heard_by_the_other(self, node: StorageNode) -> Iterator[None]:
        node.machine.run(MUTE.format(peer=self.next_to(node).machine.address))
        yield
        node.machine.run("nft delete table inet mute")

    @contextmanager
    def has_a_bad_network(self, node: StorageNode) -> Iterator[None]:
        node.machine.run(f"tc qdisc add dev eth0 root netem {BAD}")
        yield
        node.machine.run("tc qdisc delete dev eth0 root")

    @contextmanager
    def has_a_dead_daemon(self, node: StorageNode) -> Iterator[None]:
        """Its process may remain: a thread can wait for I/O that another fault holds up, and only
        the next daemon or the end of that fault releases it."""
        node.end_daemon_with_stuck_threads("KILL")
        yield
        node.start_daemon()

    @contextmanager
    def has_a_daemon_that_hangs(self, node: StorageNode) -> Iterator[None]:
        assert node.daemon
        node.daemon.kill("STOP")
        yield
        node.daemon.kill("CONT")

    @contextmanager
    def has_a_disk_that_hangs(self, node: StorageNode) -> Iterator[None]:
        """Holds one write. This fault is not in the default list."""
        node.machine.hold_next_write(self.disk_of(node))
        yield
        node.machine.release_write(self.disk_of(node))

    @contextmanager
    def loses_the_storage_network(self, node: StorageNode) -> Iterator[None]:
        node.machine.run(NO_STORAGE)
        yield
        node.machine.run("nft delete table inet storage")

    @contextmanager
    def gets_no_large_packets(self, node: StorageNode) -> Iterator[None]:
        """Drops large packets from the next node."""
        node.machine.run(SMALL_PACKETS.format(peer=self.next_to(node).machine.address))
        yield
        node.machine.run("nft delete table inet mtu && ip link set eth0 gro_max_size 65536")

    @contextmanager
    def gets_no_blocks(self, node: StorageNode) -> Iterator[None]:
        """Like gets_no_large_packets(), but the sender does not probe for a smaller MTU."""
        other = self.next_to(node)
        other.machine.run("sysctl -w net.ipv4.tcp_mtu_probing=0")
        with self.gets_no_large_packets(node):
            yield
        other.apply_sysctls()

    @contextmanager
    def loses_the_store(self, node: StorageNode) -> Iterator[None]:
        node.machine.run(NO_STORE)
        yield
        node.machine.run("nft delete table inet store")

    @contextmanager
    def has_a_disk_that_stalls(self, node: StorageNode) -> Iterator[None]:
        node.machine.stall_disk(self.disk_of(node))
        yield
        node.machine.stall_disk(self.disk_of(node), stalls=False)

    def gets_the_volume(self, node: StorageNode) -> AbstractContextManager[None]:
        return asked(node, f"volume activate {self.moved} --controller {self.nodes.index(node)}")


class FaultsTest(Faults):
    """A mirror over both nodes, which either can own."""

    def test_no_write_is_lost_or_lands_late(self) -> None:
        device, nqn = self.connected_mirror()
        self.endure(device)
        self.delete_leaves_nothing(nqn)


class FaultsOfSnapshotsTest(Faults):
    """Each fault meets a request that creates or deletes a snapshot, or creates a clone that
    may be independent."""

    def test_snapshots_and_clones_are_consistent(self) -> None:
        device, nqn = self.connected_mirror()
        self.writer = OrderedWriter(self.host, device, 64 << 10)
        # The writes that each snapshot or clone must contain, by name.
        self.least: dict[str, int] = {}
        self.nodes[0].ctl(self.snapshot_request())
        self.endure(device)
        self.writer.end()
        delete_snapshots(self.nodes[1])
        self.delete_leaves_nothing(nqn)

    def faults(self) -> list[Fault]:
        return [self.with_request(fault) for fault in super().faults()]

    def with_request(self, fault: Fault) -> Fault:
        @wraps(fault)
        @contextmanager
        def both(node: StorageNode) -> Iterator[None]:
            request = self.chance.choice([self.snapshot_request, self.snapshot_request,
                                          self.clone_request, self.delete_request])()
            command = node.machine.start(f"{BIN}/dnvmectl --timeout 60 {request}")
            time.sleep(self.chance.uniform(0, 2))
            with fault(node):
                yield
            if fault != self.loses_power:
                command.wait()
        return both

    def snapshot_request(self) -> str:
        name = f"s{len(self.least)}"
        self.least[f"v1@{name}"] = self.writer.acknowledged()
        return f"snapshot create v1 {name}"

    def clone_request(self) -> str:
        name, source = f"c{len(self.least)}", self.chance.choice(["v1", self.recent_snapshot()])
        self.least[name] = self.writer.acknowledged() if source == "v1" else self.least[source]
        return f"volume create {name} --from {source} {self.chance.choice(['', '--independent'])}"

    def delete_request(self) -> str:
        return f"snapshot delete {self.recent_snapshot()} --yes"

    def recent_snapshot(self) -> str:
        """It may have failed, or may have been deleted."""
        return self.chance.choice([name for name in self.least if name.startswith("v1@s")][-3:])

    def are_volumes_well(self) -> bool:
        views = self.nodes[1].ctl_json("volume list")["volumes"]
        return ({view["health"] for view in views} == {"ok"}
                and not any("flattened_bytes" in view for view in views)
                and all(snapshot_states(self.nodes[1]).values()))

    def hurt(self, numbers: range) -> None:
        """Afterwards verifies each clone, and each snapshot through a clone. The random requests
        may leave neither, so this first creates one of each that they never delete."""
        node, kept = self.nodes[1], f"kept{numbers.start}"
        self.least[kept] = self.least[f"v1@{kept}"] = self.writer.acknowledged()
        node.change(f"snapshot create v1 {kept}")
        node.change(f"volume create {kept} --from v1@{kept}")
        super().hurt(numbers)
        self.assertIn(kept, volume_names(node))
        self.assertIn(f"v1@{kept}", snapshot_states(node))
        for name in set(volume_names(node)) - {"v1"}:
            self.verify_and_delete(name, self.least[name])
        for name in snapshot_states(node):
            node.ctl(f"volume create clone --from {name}")
            self.verify_and_delete("clone", self.least[name])
        for name in list(snapshot_states(node))[:-1]:
            node.ctl(f"snapshot delete {name} --yes")

    def verify_and_delete(self, clone: str, least: int) -> None:
        with connected(self.nodes[1], self.host, clone) as device:
            self.writer.assert_consistent(device, least, self.writer.acknowledged() + 1)
        self.nodes[1].ctl(f"volume delete {clone} --yes")


class OneOfEachTest(Faults):
    """A fixed sequence of the faults that have no other test in `make check-full`."""

    def test_owner_suffers_each_fault_in_turn(self) -> None:
        first = self.nodes[0]
        load, nqn = self.loaded_mirror()
        with self.states_if_it_fails():
            with self.has_a_daemon_that_hangs(first):
                wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
                load.wait_writes(share=2)
            with self.loses_time(first):
                self.wait_served_by(1, "degraded")
                load.wait_writes()
            wait_until("the cluster has recovered", self.is_well)
            with self.gets_no_large_packets(first):
                load.wait_writes()
            for fault in (self.is_not_heard_by_the_other, self.has_a_bad_network):
                InProgress(fault(self.nodes[1]), BEYOND_KEEP_ALIVE_S).end()
                load.wait_writes()
            wait_until("the cluster has recovered", self.is_well, WELL_S)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


@pytest.mark.soak
class FaultsInHasteTest(FaultsTest):
    """Uses the shortest lease and the default liveness probe, so a slow guest can count as dead."""

    timeouts = Timeouts(lease_s=2, liveness_probe_ms=500)


@pytest.mark.soak
class FaultsWithoutFencingTest(Faults):
    """Negative test: without fencing, a previous owner can keep writing to the members."""

    program = "dnvmed-unfenced"

    def test_old_writes_land(self) -> None:
        device, _ = self.connected_mirror()
        self.assertTrue(any(load.has_lost_writes() for load in self.loads(OF_ONE_BURST, device)),
                        f"{COUNT} faults have done no harm")


# A path whose device was removed stays off until it is enabled again.
TAKE_PATHS = f"""
for path in {HEAD}/paths/*; do
    [ $(cat $path/state) != off ] || echo 1 > $path/enable
done
"""


class FaultsBelowHead(Faults, AskedFrontends):
    """The host uses a head. The test enables the paths again when their devices return."""

    def is_well(self) -> bool:
        self.host.machine.run(TAKE_PATHS, check=False)
        return super().is_well() and self.are_paths_well()


@pytest.mark.soak
class FaultsOfFrontendsTest(FaultsBelowHead):
    """Both nodes serve the volume, and each owns a leg."""

    moved = "v1/0"

    def test_no_write_is_lost_or_lands_late(self) -> None:
        self.create()
        device, nqn = self.make_head()
        self.endure(device)
        self.host.machine.run(REMOVE_HEAD)
        self.delete_leaves_nothing(nqn)
