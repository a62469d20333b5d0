# SPDX-License-Identifier: Apache-2.0
"""A snapshot shows one point in time across all legs and all active controllers."""

from __future__ import annotations

from itertools import count

from cases.failover.test_owner_change import MultiNode
from cases.nodes.test_deaths import STEPS_TO_LIVE
from stage import StorageNode, wait_until
from stage.cluster import LONG_LEASE
from stage.host import argument_of
from stage.snapshots import (OrderedWriter, connect, connected, delete_snapshots, has_gap,
                             snapshot_states)

ACTIVE_ACTIVE = "--legs 4 --actives 2 --mode active-active"
AT_ONCE = "--retries at-once"
TWIN_ID = "7e57ab1e-0000-4000-8000-000000000002"


def use_both_frontends(case: MultiNode, name: str) -> None:
    """Each host gets one frontend, so the guest also connects as a second host."""
    first, run = case.nodes[0], case.host.machine.run
    first.ctl(f"host create twin --nqn nqn.2014-08.org.nvmexpress:uuid:{TWIN_ID}")
    case.addCleanup(first.ctl, "host delete twin --yes", check=False)
    # nvme-cli 2.3 refuses a second connection to a portal, even for another host.
    for line in first.ctl(f"volume attach {name} twin").stdout.splitlines():
        address, port, nqn, host = (argument_of(line, key) for key in ("-a", "-s", "-n", "-q"))
        run(f"echo transport=tcp,traddr={address},trsvcid={port},nqn={nqn},hostnqn={host},"
            f"hostid={TWIN_ID},reconnect_delay=2,ctrl_loss_tmo=-1 > /dev/nvme-fabrics")
    wait_until("two paths are optimized", lambda: run(
        "cat /sys/class/nvme/*/nvme*/ana_state").stdout.split().count("optimized") == 2)
    run("echo round-robin | tee /sys/class/nvme-subsystem/*/iopolicy")


class Ordered(MultiNode):
    """Volume v1 has no redundancy and no standby."""

    def start_writer(self, layout: str) -> OrderedWriter:
        """Creates the volume. The host uses all its controllers in turn."""
        first = self.nodes[0]
        first.ctl(f"volume create v1 --size 16M --redundancy none --standbys 0 {layout}")
        self.attach_options = AT_ONCE if layout == ACTIVE_ACTIVE else ""
        device, _ = connect(first, self.host, "v1", self.attach_options)
        if layout == ACTIVE_ACTIVE:
            use_both_frontends(self, "v1")
        return OrderedWriter(self.host, device, int(first.record("v1")["chunk_bytes"]))

    def delete_all(self) -> None:
        delete_snapshots(self.nodes[0])
        super().delete_all()


class SnapshotOrderTest(Ordered):
    """Both nodes serve the volume, and each owns two legs."""

    def test_no_gap_under_load(self) -> None:
        with self.states_if_it_fails():
            writer = self.start_writer(ACTIVE_ACTIVE)
            bounds = {}
            for number in range(3):
                before = writer.acknowledged()
                self.nodes[number % 2].ctl(f"snapshot create v1 s{number}")
                # One more write may be in flight.
                bounds[f"v1@s{number}"] = before, writer.acknowledged() + 1
                writer.wait_writes()
            writer.end()
            for node in self.nodes:
                self.assertGreater(writes_of_frontends(node), 0, "a controller was not used")
            for name, (least, most) in bounds.items():
                with connected(self.nodes[0], self.host, name, AT_ONCE) as device:
                    writer.assert_consistent(device, least, most)
            self.delete_all()


class SnapshotWithoutPauseTest(Ordered):
    """The negative run of SnapshotOrderTest."""

    program = "dnvmed-unpaused"

    def test_gap_is_found(self) -> None:
        writer = self.start_writer(ACTIVE_ACTIVE)

        def finds_gap(name: str) -> bool:
            self.nodes[0].ctl(f"snapshot create v1 {name}")
            with connected(self.nodes[0], self.host, f"v1@{name}", AT_ONCE) as device:
                return has_gap(writer.numbers_in(device))

        self.assertTrue(any(finds_gap(f"s{number}") for number in range(5)),
                        "all snapshots are consistent without a pause")
        writer.end()
        self.delete_all()


class SnapshotDeathsTest(Ordered):
    """The daemon of store1 gets SIGKILL at each step of a snapshot in turn."""

    program = "dnvmed-mortal"
    timeouts = LONG_LEASE

    def test_one_owner(self) -> None:
        self.die_at_each_step("--legs 2 --node store1 --place 0.0=disk1 --place 1.0=disk1b")

    def test_two_owners(self) -> None:
        """The legs on store2 are paused, too, and wait for a node that no longer responds."""
        self.die_at_each_step(ACTIVE_ACTIVE)

    def die_at_each_step(self, layout: str) -> None:
        first = self.nodes[0]
        writer = self.start_writer(layout)
        fatal_steps = []
        for steps in count():
            with self.states_if_it_fails():
                before = writer.acknowledged()
                fatal_steps.append(self.take_snapshot_and_die(steps))
                writer.wait_writes()  # without a daemon
                if not fatal_steps[-1]:
                    self.assertEqual(snapshot_states(first), {"v1@s": True})
                else:
                    first.start_daemon()
                wait_until("the snapshot is complete or gone",
                           lambda: all(snapshot_states(first).values()))
                for name in snapshot_states(first):
                    with connected(first, self.host, name, self.attach_options) as device:
                        writer.assert_consistent(device, before, writer.acknowledged() + 1)
                    first.ctl(f"snapshot delete {name} --yes")
                wait_until("the pools have no leftovers", self.has_deleted_thins)
            if not fatal_steps[-1]:
                break
        self.assertRegex("\n".join(fatal_steps), "as a copy of thin volume|resume the I/O",
                         "the daemon never died during the pause")
        writer.end()
        self.delete_all()

    def take_snapshot_and_die(self, steps: int) -> str:
        """Returns the step at which the daemon died, or an empty string if it survived."""
        first = self.nodes[0]
        assert first.daemon
        first.machine.run(f"echo {steps} > {STEPS_TO_LIVE}")
        first.ctl("snapshot create v1 s", check=False)
        # The daemon removes the file when it dies.
        if first.machine.run(f"rm {STEPS_TO_LIVE}", check=False).ok:
            return ""
        wait_until("the daemon has died", first.daemon.ended)
        step = first.daemon.output("stdout").strip()
        print("\n   ", steps, step, end="", flush=True)
        return step

    def has_deleted_thins(self) -> bool:
        names = [f"v1/{leg}" for leg in range(4)] if self.attach_options else ["v1"]
        return not any(self.nodes[0].record(name)["frees_space"] for name in names)


def writes_of_frontends(node: StorageNode) -> int:
    """The writes that the least used frontend of a node has completed."""
    stats = node.machine.run("for name in $(grep -l ^dnvme-frontend /sys/block/dm-*/dm/name); do "
                             "cat ${name%/dm/name}/stat; done").stdout
    return min(int(line.split()[4]) for line in stats.splitlines())
