# SPDX-License-Identifier: Apache-2.0
"""Volumes whose replicas the host mirrors with md."""

from __future__ import annotations

from typing import Any

from rig import Machine, Result

from cases.hosts.test_discovery import DiscoveryCase
from cases.hosts.test_host_connect import FORWARD
from cases.nodes.test_bootstrap import store_roles
from stage import StorageNode, wait_until
from stage.cluster import ClusterCase
from stage.node import BIN

SOCKET = "/run/forwarded.sock"
PUT = "echo {text} | dd of={device} bs=4096 oflag=direct conv=sync,nocreat status=none"
GET = "dd if={device} bs=4096 count=1 iflag=direct status=none | head -n 1"


def replicas(node: StorageNode) -> list[tuple[str, str]]:
    """The node and the state of each replica of volume m."""
    return sorted((view["controllers"][0]["node"], view["volume"]["replica"]["state"])
                  for view in node.ctl_json("volume show m")["replicas"])


def array_of(properties: Any) -> str:
    return f"/dev/md/{properties['alias']}"


class ReplicaHealingTest(DiscoveryCase):
    """The host has systemd, udev and the host service."""

    storage_nodes = 3

    def test_host_service_replaces_a_lost_replica(self) -> None:
        first, second, _ = self.nodes
        run = self.host.machine.run
        wait_until("the store survives the loss of a node",
                   lambda: store_roles(first) == ["voter"] * 3)
        self.set_up_host()
        first.ctl("volume create m --size 8M --replicas 2 --exclude node=store1")
        array = array_of(first.ctl_json("volume attach m host1")["connection_properties"])
        self.assertIn("mdadm is missing",
                      run("PATH=/none /usr/bin/dnvmectl host connect m", check=False).stderr)
        self.assertIn(array, run("dnvmectl --timeout 600 host connect m").stdout)
        load = self.load(array)

        second.machine.power_cut()
        wait_until("the loss is recorded", lambda: ("store2", "stale") in replicas(first))
        load.wait_writes()
        second.boot()
        wait_until("the replica is replaced", lambda: replicas(first) == [("store2", "in-sync"),
                                                                          ("store3", "in-sync")])
        first.ctl("volume resize m --size 16M")
        wait_until("the array grows",
                   lambda: int(run(f"blockdev --getsize64 {array}").stdout) >= 16 << 20)
        self.assert_detach_is_refused("m")
        with self.kept_open(array):
            load.assert_verified()

        self.wait_for_detach("m")
        self.assertEqual(
            run("grep ^md /proc/mdstat; ls /dev/nvme*n* /var/lib/dnvme-host/*; true").stdout, "")
        self.assertEqual(first.health("m"), "ok")

        first.ctl("volume attach m host1")
        run("dnvmectl --timeout 600 host connect m")
        first.ctl("volume detach m host1 --force")
        wait_until("the dead array is stopped", lambda: "md" not in run("ls /sys/block").stdout)


class FourReplicasTest(ClusterCase):
    """Of four replicas, two drop out. The host crashes before it reports that, and then reaches
    only those two. The store is on store4."""

    storage_nodes = 4
    leaves_guests = False
    keep_state = True

    @classmethod
    def needs(cls) -> str:
        return cls.__name__

    @classmethod
    def etcd_machines(cls) -> list[Machine]:
        return [cls.nodes[3].machine]

    def forward_socket(self) -> None:
        self.host.machine.run("modprobe nvme-tcp")
        self.host.machine.start(
            FORWARD.format(listen=SOCKET, to=f"{self.nodes[3].machine.address}:7000"))
        wait_until("the daemon answers the host", lambda: self.on_host("info").ok)

    def on_host(self, arguments: str) -> Result:
        return self.host.machine.run(f"{BIN}/dnvmectl --timeout 600 --socket {SOCKET} {arguments}",
                                     check=False)

    def connect_with_stock_parts(self, properties: Any) -> list[bool]:
        """Whether each reachable replica admits the host, which connects as os-brick does."""
        reachable = [node.machine.address for node in self.nodes[2:]]
        return [self.host.machine.run(
            f"nvme connect -t tcp -a {address} -s {port} -n {replica['target_nqn']}",
            check=False).ok
            for replica in properties["volume_replicas"] for address, port, _ in replica["portals"]
            if address in reachable]

    def test_old_replicas_are_not_served(self) -> None:
        host, asked = self.host.machine, self.nodes[3]
        asked.machine.start(
            FORWARD.format(listen=f"{asked.machine.address}:7000", to="/run/dnvme/dnvmed.sock"))
        self.forward_socket()
        asked.ctl("volume create m --size 4M --replicas 4")
        properties = asked.ctl_json("volume attach m host1")["connection_properties"]
        array = array_of(properties)
        self.assertEqual(self.on_host("host connect m").stderr, "")
        host.run(PUT.format(text="old", device=array))
        for node in self.nodes[2:]:
            self.rig.partition(host, node.machine)
        host.run(PUT.format(text="new", device=array), timeout=600)
        for machine in (host, self.nodes[0].machine, self.nodes[1].machine):
            machine.power_cut()
        self.rig.heal()
        host.boot()
        self.forward_socket()
        self.assertEqual(self.connect_with_stock_parts(properties), [False, False])
        asked.log(up_to="could have the newest data")

        awaited = r"waits for replica m/r\d on node store[12] .*, replica m/r\d on node store[12] "
        wait_until("both nodes are offline",
                   lambda: self.on_host("host connect m").stderr.count("is offline") == 2)
        self.assertRegex(self.on_host("host connect m").stderr, awaited)
        self.assertEqual(self.host.connections(), "")
        asked.ctl("volume detach m host1 --force")
        self.assertRegex(asked.ctl("volume attach m host1", check=False).stderr, awaited)

        # Replica 1 shows that only replica 2 could be newer, and the operator accepts that.
        self.nodes[0].boot()
        wait_until("only store2 is awaited",
                   lambda: "store1" not in asked.ctl("volume attach m host1", check=False).stderr)
        offered = asked.ctl_json(
            "volume attach m host1 --force-stale --yes")["connection_properties"]
        self.assertEqual([replica["portals"][0][0] for replica in offered["volume_replicas"]],
                         [self.nodes[0].machine.address])
        self.assertEqual(self.on_host("host connect m").stderr, "")
        self.assertEqual(host.run(GET.format(device=array)).stdout, "new\n")

        self.nodes[1].boot()
        host.start(f"exec {BIN}/dnvmectl --socket {SOCKET} host service")
        wait_until("all replicas are replaced",
                   lambda: [state for _, state in replicas(asked)] == ["in-sync"] * 4)
        self.nodes[0].machine.power_cut()
        self.assertEqual(host.run(GET.format(device=array), timeout=600).stdout, "new\n")
