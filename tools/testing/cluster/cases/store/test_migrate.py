# SPDX-License-Identifier: Apache-2.0
"""A single node moves to etcd, as Documentation/admin-guide/store.md describes."""

from __future__ import annotations

import json

import pytest

from cases.nodes.test_systemd import Installed
from stage import wait_until
from stage.cluster import CONFIG_PATH, join
from stage.host import argument_of
from stage.load import Load

ETCD = """
systemd-run --unit=external-etcd --service-type=notify /usr/bin/etcd \\
    --data-dir=/var/lib/external-etcd --max-txn-ops=256 \\
    --listen-client-urls=http://{address}:2379 --advertise-client-urls=http://{address}:2379
"""
NEW_PATH = "/etc/dnvme/etcd.toml"
NEW = """[store]
kind = "etcd"
endpoints = {endpoints}
"""


class SingleNode(Installed):
    """store1 is installed, and has the embedded store."""

    @classmethod
    def make_guests(cls) -> None:
        cls.boot_guests()

    def volume_of_a_single_node(self) -> str:
        """The line with which the host connects."""
        first = self.nodes[0]
        first.start_daemon()
        first.ctl(f"node create store1 --portal {first.machine.address}")
        disk = first.machine.run("grep -lx disk1 /sys/block/*/serial").stdout.split("/")[3]
        first.ctl(f"disk create /dev/{disk} --name disk1")
        first.ctl(f"host create host1 --nqn {self.host.nqn}")
        first.ctl("volume create v1 --size 64M --redundancy none")
        return first.ctl("volume attach v1 host1").stdout.strip()


@pytest.mark.soak
class MigrateTest(SingleNode):
    def test_store_moves_to_etcd_under_load(self) -> None:
        first, second = self.nodes
        line = self.volume_of_a_single_node()
        load = Load(self.host, self.host.connect(line))
        before = first.kernel_objects()
        endpoints = [f"http://{first.machine.address}:2379"]
        first.machine.run(ETCD.format(address=first.machine.address))
        first.machine.run(f"cat > {NEW_PATH}",
                          stdin=NEW.format(endpoints=json.dumps(endpoints)).encode())
        first.ctl(f"cluster migrate-store {NEW_PATH} --yes")
        self.assertIn("has moved", first.ctl("volume list", check=False).stderr)
        first.machine.run(f"mv {NEW_PATH} {CONFIG_PATH} && systemctl restart dnvmed")
        self.assertEqual(first.health("v1"), "ok")
        self.assertEqual(first.kernel_objects(), before)

        join(second, endpoints, "disk2")
        second.ctl("disk replace disk1 disk2")
        wait_until("the volume is on the new node's disk",
                   lambda: [disk for _, disk in self.members()] == ["disk2"])
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(argument_of(line, "-n"))


class InitInSandboxTest(SingleNode):
    def test_daemon_runs_etcd_under_systemd(self) -> None:
        first = self.nodes[0]
        load = Load(self.host, self.host.connect(self.volume_of_a_single_node()))
        first.ctl(f"cluster init --address {first.machine.address}")
        self.assertEqual(first.machine.run("systemctl show -P NRestarts dnvmed").stdout, "0\n")
        self.assertRegex(first.machine.run("cat /proc/$(pidof etcd)/status").stdout,
                         r"CapPrm:\s+0+\n")
        first.machine.run("systemctl stop dnvmed && ! pidof etcd && systemctl start dnvmed")
        wait_until("the store answers", lambda: first.ctl("volume list", check=False).ok)
        first.ctl("credential create alice --role viewer --file /tmp/alice.json")
        status = first.ctl_json("--context /tmp/alice.json status")
        self.assertEqual(status["store"]["kind"], "etcd")
        load.wait_writes()
        load.assert_verified()
