# SPDX-License-Identifier: Apache-2.0
"""A single node grows into a cluster with `cluster init` and `cluster join`, while it serves."""

from __future__ import annotations

from rig import Disk

from stage import StorageNode, wait_until
from stage.cluster import CONFIG_PATH
from stage.guests import SharedCase, kernel
from stage.host import Host
from stage.load import Load
from stage.managed import CONFIG, create_disk


def store_roles(node: StorageNode) -> list[str]:
    rows = node.ctl("cluster members", check=False).stdout.splitlines()[1:]
    return [row.split()[-1] for row in rows]


class BootstrapTest(SharedCase):
    """store1 to store3 have one disk each, and start with the embedded store."""

    leaves_guests = False
    nodes: list[StorageNode]
    host: Host

    @classmethod
    def needs(cls) -> str:
        return cls.__name__

    @classmethod
    def make_guests(cls) -> None:
        machines = [cls.rig.machine(f"store{i}", kernel=kernel(i), disks=[Disk(f"disk{i}", "1G")])
                    for i in (1, 2, 3)]
        guest = cls.rig.machine("host1", kernel=kernel())
        cls.rig.boot()
        cls.nodes = [StorageNode(machine) for machine in machines]
        cls.host = Host(guest)
        for node in cls.nodes:
            node.machine.run(f"mkdir -p /etc/dnvme && cat > {CONFIG_PATH}", stdin=CONFIG.encode())
            node.start_daemon()

    def test_single_node_grows_into_a_cluster_under_load(self) -> None:
        first, second, third = self.nodes
        first.ctl(f"node create store1 --portal {first.machine.address}")
        create_disk(first, "disk1")
        first.ctl(f"host create host1 --nqn {self.host.nqn}")
        first.ctl("volume create v1 --size 64M --redundancy none")
        load = self.start_load("v1")
        before = first.kernel_objects(events=False)

        first.ctl(f"cluster init --address {first.machine.address}")
        self.assertEqual(first.ctl_json("status")["store"]["kind"], "etcd")
        load.wait_writes()
        for node in (second, third):
            token = first.ctl("cluster token").stdout.strip()
            node.ctl(f"cluster join {token} --address {node.machine.address}")
        wait_until("each node reports three voters",
                   lambda: all(store_roles(node) == ["voter"] * 3 for node in self.nodes))
        load.wait_writes()
        self.assertEqual(first.kernel_objects(events=False), before)

        create_disk(second, "disk2")
        create_disk(third, "disk3")
        third.ctl("volume create v2 --size 64M --redundancy raid1 --node store2 --standbys 0 "
                  "--place 0.0=disk2 --place 0.1=disk1")
        wait_until("the mirror is in sync", lambda: third.health("v2") == "ok")
        mirror_load = self.start_load("v2")

        third.machine.power_cut()
        wait_until("store3 is offline", lambda: "NODE_OFFLINE" in second.problems())
        second.ctl("host create host2 --nqn nqn.2026-01.example.com:host2")
        self.assertEqual(first.ctl_json("host show host2")["host"]["name"], "host2")
        for each in (load, mirror_load):
            each.wait_writes()
            each.assert_verified()

    def start_load(self, volume: str) -> Load:
        line = self.nodes[0].ctl(f"volume attach {volume} host1").stdout.strip()
        return Load(self.host, self.host.connect(line))
