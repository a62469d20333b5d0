# SPDX-License-Identifier: Apache-2.0
"""Names, stores, ports, portals and other software change on nodes that serve a volume."""

from __future__ import annotations

from functools import partial

from rig.guest import Command

from cases.failover.test_owner_change import MultiNode
from cases.hosts.test_host_connect import Forwarded
from stage import StorageNode, wait_until
from stage.cluster import CONFIG_PATH, add_ipv6_address
from stage.host import argument_of
from stage.load import Load
from stage.node import NVMET
from stage.two_writes import TwoWrites

NAME_FILE = "/var/lib/dnvme/node-name"
LISTEN = """
import socket, sys, signal
sockets = [socket.create_server(("::", int(port)), family=socket.AF_INET6, dualstack_ipv6=True)
           for port in sys.argv[1:]]
print("ready", flush=True)
signal.pause()
"""
# As `nvmetcli clear`.
CLEAR_NVMET = f"""
cd {NVMET}
rm -f ports/*/subsystems/* subsystems/*/allowed_hosts/*
rmdir ports/*/referrals/* ports/* subsystems/*/namespaces/* subsystems/* hosts/*
"""
# A scan hangs on a device that holds I/O.
LVM_TIMEOUT_S = 120
START_UDEV = """
mkdir -p /etc/udev/rules.d && cp dist/udev/*.rules /etc/udev/rules.d
/lib/systemd/systemd-udevd --daemon >/dev/null 2>&1
udevadm control --ping && udevadm trigger --subsystem-match=block && udevadm settle
"""


class NodeChangesTest(MultiNode):
    """store1 serves a mirror, and store2 has its standby."""

    def listen(self, node: StorageNode, *ports: int) -> Command:
        """Another program takes these TCP ports."""
        program = node.machine.start(["python3", "-c", LISTEN, *map(str, ports)])
        self.addCleanup(lambda: None if program.ended() else program.kill("TERM"))
        wait_until("the program listens", lambda: "ready" in program.output("stdout"))
        return program

    def restart_with(self, node: StorageNode, change: str, code: str = "") -> None:
        """The daemon reports this health code, and leaves all devices as they are."""
        before = node.kernel_objects(events=False)
        node.stop_daemon()
        node.machine.run(change)
        node.start_daemon()
        node.first_run()
        wait_until(f"status reports {code}", lambda: not code or code in node.problems())
        self.assertEqual(node.kernel_objects(events=False), before)

    def test_node_keeps_its_identity(self) -> None:
        first = self.nodes[0]
        load, nqn = self.loaded_mirror()
        first.machine.run(f"cp {CONFIG_PATH} /run/saved.toml")
        self.restart_with(first, f"sed -i '/^name =/d' {CONFIG_PATH}; hostname other")
        self.assertEqual(first.ctl_json("info")["node"], "store1")
        self.restart_with(first, f"sed s/store1/other/ /run/saved.toml >{CONFIG_PATH}",
                          "NODE_NAME_IGNORED")
        self.restart_with(first, f"rm {NAME_FILE}", "NODE_IDENTITY_MISMATCH")
        self.restart_with(first, f"""printf '[node]\\nname = "store1"\\n[store]\\n"""
                          f"""path = "/run/empty.db"\\n' >{CONFIG_PATH}""",
                          "NODE_IDENTITY_MISMATCH")
        self.assertIn("belong to cluster", first.problems()["NODE_IDENTITY_MISMATCH"])
        self.restart_with(first, f"cp /run/saved.toml {CONFIG_PATH}; hostname store1")
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_busy_ports_are_avoided(self) -> None:
        first, second = self.nodes
        self.listen(first, 4420)
        # The leader may learn that this port is busy only after assigning it to the member on
        # store2.
        self.listen(second, 4421)
        first.ctl("volume create v1 --size 64M --node store1")
        ports = [view["portals"][0]["port"]
                 for view in first.ctl_json("volume show v1")["controllers"]]
        self.assertNotEqual(ports[0], 4420)
        self.listen(second, ports[1])
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        self.activate(first, 1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_cleared_exports_return(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        first.machine.run(CLEAR_NVMET)
        load.wait_writes()
        self.wait_whole()

        # This time another program takes the ports of the standby and of the member.
        ports = second.machine.run(f"cat {NVMET}/ports/*/addr_trsvcid").stdout.split()
        second.stop_daemon()
        second.machine.run(CLEAR_NVMET)
        program = self.listen(second, *map(int, ports))
        second.start_daemon()
        wait_until("the busy port is reported", lambda: "NODE_PORT_BUSY" in first.problems())
        load.wait_writes()
        self.wait_whole()
        program.kill("TERM")
        wait_until("the host has both paths", lambda: self.host.states() == {"live"})
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


class PortalChangeTest(Forwarded):
    """Both nodes move from IPv4 to IPv6."""

    leaves_guests = False

    def test_member_write_is_not_overtaken_at_the_new_portal(self) -> None:
        """Invariant 6: the disk holds the first copy of a write while its node changes portal."""
        first, second = self.nodes
        add_ipv6_address(first.machine)
        address = add_ipv6_address(second.machine)
        first.ctl("volume create v1 --size 64M --redundancy none --standbys 0 --node store1 "
                  "--place 0.0=disk2")
        device, nqn = self.attached("v1", controllers=1)
        self.host.machine.run(f"dd if=/dev/zero of={device} bs=1M seek=63 count=1 oflag=direct")
        writes = TwoWrites(self.host.machine, device, second.machine, "disk2")
        first.ctl(f"node set store2 --portal {address}")
        first.log(up_to="fd77::2 port")
        self.assertFalse(writes.are_done())
        writes.releases()
        self.assertEqual(writes.last(), "B")
        first.ctl(f"node set store2 --portal {second.machine.address}")
        self.delete_leaves_nothing(nqn)

    def test_network_is_renumbered_under_load(self) -> None:
        load, nqn = self.loaded_mirror()
        add_ipv6_address(self.host.machine)
        addresses = [add_ipv6_address(node.machine) for node in self.nodes]
        for node, asked, address in zip(self.nodes, reversed(self.nodes), addresses):
            change = f"node set {node.machine.name}"
            for portal, why in (("fd77::99", "no active interface"), (address, "only path")):
                self.assertIn(why, asked.ctl(f"{change} --portal {portal}", check=False).stderr)
            self.assertIn("host connect", asked.ctl(f"{change} --add-portal {address}").stderr)
            self.ctl("host connect --all")
            asked.ctl(f"{change} --remove-portal {node.machine.address}")
            load.wait_writes()
            self.ctl("host connect --all")
        paths = "cat /sys/class/nvme/*/address"
        wait_until("store1 uses the new portal", lambda: "traddr=fd77::2," in
                   self.nodes[0].machine.run(paths, check=False).stdout)
        self.wait_whole()
        self.assertEqual(self.host.machine.run(paths).stdout.count("traddr=fd77::"), 2)
        self.assertEqual(len(self.host.connections().splitlines()), 2)
        self.activate(self.nodes[0], 1)
        self.wait_served_by(1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


class LvmTest(MultiNode):
    """The host puts a physical volume on the volume."""

    leaves_guests = False

    def test_lvm_sees_no_device_of_dnvme(self) -> None:
        first = self.nodes[0]
        first.ctl("volume create v1 --size 64M --node store1")
        line = first.ctl("volume attach v1 host1").stdout.splitlines()[0]
        self.host.machine.run(f"pvcreate {self.host.connect(line)}", timeout=LVM_TIMEOUT_S)
        run = partial(first.machine.run, timeout=LVM_TIMEOUT_S)
        run(START_UDEV)

        def scanned() -> set[str]:
            return {word for word in run("lvmdiskscan").stdout.split() if word.startswith("/dev/")}

        before = scanned()
        ours = {name for name in before if "nvme" in name}
        self.assertTrue(any(name.startswith("/dev/mapper/dnvme-") for name in ours), before)
        self.assertTrue(any(name.startswith("/dev/nvme") for name in ours), before)
        self.assertIn("/dev/vdb", before)
        self.assertIn("dnvme-", run("pvs").stdout)
        run("dist/lvm/dnvme-lvm-filter")
        self.assertEqual(run("pvs").stdout, "")
        self.assertEqual(scanned(), before - ours)
        self.host.disconnect(argument_of(line, "-n"))
