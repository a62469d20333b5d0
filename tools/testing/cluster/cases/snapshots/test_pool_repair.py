# SPDX-License-Identifier: Apache-2.0
"""`volume check-pool` finds and repairs damaged pool metadata."""

from __future__ import annotations

import json

from cases.failover.test_owner_change import MultiNode
from stage import StorageNode, wait_until
from stage.case import NodeCase
from stage.host import Host
from stage.node import BIN
from stage.snapshots import connected, delete_snapshots, fill, holds

FOUND_ERROR = 6
REPAIR = "volume check-pool v1 --repair --yes"
# Sets $leg to the uuid of one leg, and removes its pool and all devices above.
STOP_POOL = """
leg=$(dmsetup ls | sed -n 's/^dnvme-pool-\\(\\S*\\).*/\\1/p' | head -n 1)
for namespace in /sys/kernel/config/nvmet/subsystems/*/namespaces/*; do
    if grep -q frontend $namespace/device_path; then rmdir $namespace; fi
done
dmsetup remove $(dmsetup ls | grep -o '^dnvme-frontend-\\S*')
for layer in leg thin; do dmsetup remove dnvme-$layer-$leg || true; done
"""
# Bytes 208 to 215 of the superblock locate the index of the metadata space map.
DESTROY_SPACE_MAP = STOP_POOL + """dmsetup remove dnvme-pool-$leg &&
meta=/dev/mapper/dnvme-tmeta-$leg &&
block=$(dd if=$meta bs=4k count=1 iflag=direct status=none | od -An -tu8 -j208 -N8 | xargs) &&
yes | dd of=$meta bs=4k seek=$block count=1 iflag=fullblock oflag=direct conv=nocreat
"""
# thin_ls is the last tool before the write-back, whose first write then blocks.
BLOCK_WRITE_BACK = """cat > /usr/local/sbin/thin_ls <<'END' && chmod +x /usr/local/sbin/thin_ls
#!/bin/sh
case "$*" in *.tmp)
    rm $0
    dmsetup suspend $(dmsetup ls | grep -o '^dnvme-tmeta-\\S*')
esac
exec /usr/sbin/thin_ls "$@"
END
"""


def write_data(node: StorageNode, host: Host) -> None:
    with connected(node, host, "v1") as device:
        host.machine.run(fill(device, "old", 2))
        node.ctl("snapshot create v1 s1")
        host.machine.run(fill(device, "new", 1))
        assert set(verdicts(node, "volume check-pool v1")) == {"healthy"}


def verify_data(node: StorageNode, host: Host) -> None:
    wait_until("the volume serves", lambda: node.health("v1") in ("ok", "degraded"))
    with connected(node, host, "v1") as device:
        host.machine.run(holds(device, "new", 1) + " && " + holds(device, "old", 1, 1))
        # The repaired pool must still know that this block is shared.
        host.machine.run(fill(device, "end", 2))
    with connected(node, host, "v1@s1") as device:
        host.machine.run(holds(device, "old", 2))


def verdicts(node: StorageNode, arguments: str, status: int = 0) -> list[str]:
    result = node.ctl(f"-o json {arguments}", check=False)
    assert result.status == status, result.stdout + result.stderr
    return sorted(pool["check"]["verdict"] for pool in json.loads(result.stdout)["pools"])


def damage(node: StorageNode, script: str) -> None:
    node.stop_daemon()
    node.machine.run(script)
    node.start_daemon()


def wait_problem(node: StorageNode, words: str) -> None:
    wait_until(f"the problem says '{words}'",
               lambda: words in node.ctl_json("volume show v1")["problem"])


class PoolRepairTest(NodeCase):
    """One node and one host."""

    hosts = 1

    def setUp(self) -> None:
        super().setUp()
        self.addCleanup(delete_snapshots, self.node)
        self.node.ctl("volume create v1 --size 16M --redundancy none --legs 2")
        write_data(self.node, self.host[0])

    def test_destroyed_space_map(self) -> None:
        damage(self.node, DESTROY_SPACE_MAP)
        wait_problem(self.node, "dnvmectl volume check-pool v1")
        self.assertEqual(verdicts(self.node, "volume check-pool v1", FOUND_ERROR),
                         ["damaged", "healthy"])
        self.assertEqual(verdicts(self.node, REPAIR), ["healthy", "repaired"])
        verify_data(self.node, self.host[0])

    def test_pool_without_superblock_is_not_formatted(self) -> None:
        damage(self.node, STOP_POOL + """dmsetup remove dnvme-pool-$leg &&
            ln -sf /dev/mapper/dnvme-tmeta-$leg /tmp/meta &&
            dd if=/tmp/meta of=/tmp/superblock bs=4k count=1 iflag=direct &&
            dd if=/dev/zero of=/tmp/meta bs=4k count=1 oflag=direct""")
        wait_problem(self.node, "dnvmectl volume check-pool v1")
        damage(self.node, "cmp -n 4096 /tmp/meta /dev/zero && "
                          "dd if=/tmp/superblock of=/tmp/meta bs=4k oflag=direct")
        verify_data(self.node, self.host[0])

    def test_missing_thin_device(self) -> None:
        damage(self.node, STOP_POOL + "dmsetup message dnvme-pool-$leg 0 delete 0")
        wait_problem(self.node, "missing from a thin pool")
        self.assertIn("v1 is missing", self.node.ctl("volume check-pool v1", check=False).stdout)
        with connected(self.node, self.host[0], "v1@s1") as device:
            self.host[0].machine.run(holds(device, "old", 2))
        self.node.ctl("volume revert v1 s1 --yes")
        with connected(self.node, self.host[0], "v1") as device:
            self.host[0].machine.run(holds(device, "old", 2))


class InterruptedPoolRepairTest(MultiNode):
    """The daemon of store1 dies in the first write of the write-back."""

    def interrupt_repair(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 16M --redundancy raid1 --node store1 --standbys 1 "
                  "--place 0.0=disk1 --place 0.1=disk2")
        self.wait_whole()
        write_data(first, self.host)
        damage(first, DESTROY_SPACE_MAP)
        first.machine.run(BLOCK_WRITE_BACK)
        second.machine.start([f"{BIN}/dnvmectl", *REPAIR.split()])
        first.wait_stuck_in("blkdev_direct_IO|submit_bio_wait")
        first.end_daemon_with_stuck_threads("KILL")

    def finish(self) -> None:
        wait_until("the repair has ended",
                   lambda: not self.nodes[1].record("v1")["legs"][0]["repair"]["active"])
        result = self.nodes[1].record("v1")["legs"][0]["repair"]["result"]
        self.assertEqual(result["verdict"], "repaired")
        verify_data(self.nodes[0], self.host)
        delete_snapshots(self.nodes[0])
        self.delete_all()

    def test_next_daemon_waits_for_the_late_write(self) -> None:
        with self.states_if_it_fails():
            self.interrupt_repair()
            self.nodes[0].start_daemon()
            self.finish()

    def test_another_node_starts_no_pool(self) -> None:
        with self.states_if_it_fails():
            self.interrupt_repair()
            first, second = self.nodes
            first.machine.run("dmsetup resume $(dmsetup ls | grep -o '^dnvme-tmeta-\\S*')")
            assert first.daemon
            wait_until("the write has ended", first.daemon.ended)
            first.machine.power_cut()
            wait_problem(second, "only node store1 has the repaired metadata")
            self.assertNotIn("dnvme-pool-", second.machine.run("dmsetup ls").stdout)
            first.boot()
            wait_until("the mirror is in sync", lambda: all(
                member["sync"] == "in-sync"
                for member in second.record("v1")["legs"][0]["members"]))
            self.activate(second, 0)
            self.finish()
