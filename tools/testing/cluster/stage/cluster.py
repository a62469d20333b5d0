# SPDX-License-Identifier: Apache-2.0
"""Several storage nodes over one etcd."""

from __future__ import annotations

import json
from typing import Any, NamedTuple

from rig import Disk, Machine

from stage.conditions import wait_until
from stage.etcd import Etcd
from stage.guests import SharedCase, kernel
from stage.host import Host
from stage.node import StorageNode

CONFIG_PATH = "/etc/dnvme/dnvmed.toml"
CONFIG = """[node]
name = "{name}"
lease_s = {lease_s}
[store]
kind = "etcd"
endpoints = {endpoints}
[member]
retry_s = {retry_s}
replace_after_s = {replace_after_s}
[failover]
automatic = {automatic}
failback_s = {failback_s}
offline_s = {offline_s}
"""
# Node kernel arguments that disable native NVMe multipath, so that the node uses heads.
TAKES_HEADS = ["nvme_core.multipath=N"]
# Prints each NVMe/TCP connection: controller, subsystem NQN, host NQN, controller ID and state.
CONNECTIONS = """
cd /sys/class/nvme && for c in *; do [ "$(cat $c/transport)" = tcp ] &&
    echo "$c $(cat $c/subsysnqn) $(cat $c/hostnqn) $(cat $c/cntlid) $(cat $c/state)"; done
true
"""


class Timeouts(NamedTuple):
    """The configuration of a daemon."""

    lease_s: int = 5
    # None omits the setting. A busy guest may be too slow for the daemon's default.
    liveness_probe_ms: int | None = 5000
    failback_s: int = 0
    offline_s: int = 0
    retry_s: int = 600
    replace_after_s: int = 0


# The node lease lasts as long as the wait limit of a test.
LONG_LEASE = Timeouts(lease_s=600)
# The liveness probe has its default timeout. All tests in cases/failover use this.
DEFAULT_PROBE = Timeouts(liveness_probe_ms=None)


def add_ipv6_address(machine: Machine) -> str:
    """Returns the address in a spelling that is not canonical."""
    address = f"FD77:0:0::00{machine.number}"
    machine.run(f"ip address replace {address}/64 dev eth0 nodad")
    return address


def start(node: StorageNode, endpoints: list[str], automatic: bool = True,
          timeouts: Timeouts = Timeouts()) -> None:
    """Starts the daemon with etcd as its store. The node is named after the machine."""
    config = CONFIG.format(name=node.machine.name, endpoints=json.dumps(endpoints),
                           automatic=json.dumps(automatic), **timeouts._asdict())
    if timeouts.liveness_probe_ms is not None:
        config += f"liveness_probe_ms = {timeouts.liveness_probe_ms}\n"
    # Sync the file, because a test may cut the power immediately.
    node.machine.run(f"mkdir -p /etc/dnvme && cat > {CONFIG_PATH} && sync {CONFIG_PATH}",
                     stdin=config.encode())
    node.start_daemon()


def configure(node: StorageNode, tables: str = "") -> None:
    """Restarts the daemon with extra TOML tables, which replace those of an earlier call."""
    node.machine.run(f"sed -i '/^# further/,$d' {CONFIG_PATH} && cat >> {CONFIG_PATH} && sync",
                     stdin=f"# further\n{tables}\n".encode())
    node.restart_daemon()


def trust_clock(node: StorageNode, trusts: bool = True) -> None:
    """Makes reads rely only on the lease, as on bare metal. False restores the default."""
    configure(node, "[gate]\nconfirm_reads = false" if trusts else "")


def join(node: StorageNode, endpoints: list[str], *disks: str, automatic: bool = True,
         asked: StorageNode | None = None, timeouts: Timeouts = Timeouts()) -> None:
    """Starts the daemon, and creates the node and its disks. Each disk is named by its serial
    number. `asked` is the node that runs `disk create`, by default the new node."""
    start(node, endpoints, automatic, timeouts)
    name, run = node.machine.name, node.machine.run
    node.ctl(f"node create {name} --portal {node.machine.address}")
    for disk in disks:
        device = run(f"echo /dev/$(basename $(dirname $(grep -lx {disk} /sys/block/*/serial)))")
        (asked or node).ctl(f"disk create {device.stdout.strip()} --name {disk} --node {name}")


class ClusterCase(SharedCase):
    """Nodes store1 and store2, with disk1 and disk2, and a host, host1."""

    wanted = ("storage_nodes", "kernel_arguments", "host_arguments", "host_cpus", "further_disks",
              "etcd_members", "etcd_with_host", "automatic", "keep_state", "volatile", "program",
              "timeouts", "ipv6_only")
    storage_nodes = 2
    kernel_arguments: list[str] = []
    host_arguments: list[str] = []
    # None: as many as a node has.
    host_cpus: int | None = None
    # Name suffixes of the additional disks of each node. With "b", store1 also has disk1b.
    further_disks: list[str] = []
    etcd_members = 1
    # Whether etcd runs on the host instead of store1, for tests that kill store1.
    etcd_with_host = False
    # Whether failover is automatic.
    automatic = True
    # Whether the nodes keep their state across a power cut.
    keep_state = False
    # Whether the disks lose unflushed writes in a power cut.
    volatile = False
    # Whether the guests have only IPv6 addresses, until they reboot.
    ipv6_only = False
    # The daemon program of the nodes.
    program = "dnvmed"
    timeouts = Timeouts()
    nodes: list[StorageNode]
    host: Host
    etcd: Etcd

    @classmethod
    def make_guests(cls) -> None:
        disks = [[f"disk{i}{end}" for end in ("", *cls.further_disks)]
                 for i in range(1, cls.storage_nodes + 1)]
        machines = [cls.rig.machine(f"store{i}", kernel=kernel(i), keep_state=cls.keep_state,
                                    disks=[Disk(name, "1G", can_hold=not cls.volatile,
                                                volatile=cls.volatile) for name in names],
                                    kernel_arguments=cls.kernel_arguments)
                    for i, names in enumerate(disks, 1)]
        guest = cls.rig.machine("host1", kernel=kernel(), kernel_arguments=cls.host_arguments,
                                cpus=cls.host_cpus)
        cls.rig.boot()
        for machine in (*machines, guest) if cls.ipv6_only else ():
            machine.address = add_ipv6_address(machine)
            machine.run("ip -4 address flush dev eth0")
        cls.nodes = [StorageNode(machine, cls.program) for machine in machines]
        cls.host = Host(guest)
        cls.etcd = Etcd(cls.etcd_machines(), patient=cls.timeouts.lease_s == Timeouts().lease_s)
        for node, names in zip(cls.nodes, disks):
            join(node, cls.etcd.endpoints, *names, automatic=cls.automatic, asked=cls.nodes[0],
                 timeouts=cls.timeouts)
        cls.nodes[0].ctl(f"host create host1 --nqn {cls.host.nqn}")

    @classmethod
    def etcd_machines(cls) -> list[Machine]:
        """The machine of each etcd member."""
        machine = cls.host.machine if cls.etcd_with_host else cls.nodes[0].machine
        return [machine] * cls.etcd_members

    @classmethod
    def resume_guests(cls) -> None:
        for node in cls.nodes:
            node.restart_daemon()

    # --- helpers for tests ---

    def trust_clock(self, node: StorageNode) -> None:
        """Makes the reads of the node rely only on the lease, until the test ends."""
        self.addCleanup(trust_clock, node, False)
        trust_clock(node)

    @staticmethod
    def connections(node: StorageNode) -> str:
        """The NVMe/TCP connections from this node to other nodes."""
        return node.machine.run(CONNECTIONS).stdout

    def members(self, asked: int = 0, sync: str = "") -> list[tuple[str, str]]:
        """The UUID and disk name of each member of v1, optionally only those in this sync state."""
        disks = {view["disk"]["uuid"]: view["disk"]["name"]
                 for view in self.nodes[asked].ctl_json("disk list")["disks"]}
        (leg,) = self.nodes[asked].record("v1")["legs"]
        return [(member["uuid"], disks[member["disk_uuid"]]) for member in leg["members"]
                if sync in ("", member["sync"])]

    def jobs(self, asked: int = 0) -> list[dict[str, Any]]:
        """The jobs of the cluster, as reported by the node with index `asked`."""
        return list(self.nodes[asked].ctl_json("job list")["jobs"])

    def objects(self, node: StorageNode) -> str:
        """The devices, exports and connections in the kernel of the node."""
        return node.kernel_objects() + self.connections(node)

    def leftovers(self, node: StorageNode) -> str:
        return node.leftovers() + self.connections(node)

    def wait_empty(self, *nodes: StorageNode) -> None:
        wait_until("nothing is left", lambda: not any(map(self.leftovers, nodes)))

    def delete_leaves_nothing(self, nqn: str) -> None:
        """Deletes v1, which must be the only volume, and waits until the nodes are empty."""
        self.host.disconnect(nqn)
        self.nodes[1].ctl("volume detach v1 host1 --force")
        self.nodes[1].ctl("volume delete v1 --yes")
        self.wait_empty(*self.nodes)

    def delete_all(self) -> None:
        """Deletes all volumes, and waits until the nodes are empty."""
        self.host.machine.run("nvme disconnect-all")
        for view in self.nodes[0].ctl_json("volume list")["volumes"]:
            name = view["volume"]["name"]
            for host in view["volume"].get("hosts", []):
                self.nodes[0].ctl(f"volume detach {name} {host} --force")
            self.nodes[0].ctl(f"volume delete {name} --yes")
        self.wait_empty(*self.nodes)
