# SPDX-License-Identifier: Apache-2.0
"""A host with systemd and udev finds its volumes by itself, after `dnvmectl host setup`."""

from __future__ import annotations

import json
from contextlib import contextmanager
from typing import Iterator

import pytest

from rig import Disk

from cases.nodes.test_bootstrap import store_roles
from stage import StorageNode, wait_until
from stage.guests import SharedCase, kernel
from stage.host import Host
from stage.load import Load
from stage.managed import form_cluster, give_context
from stage.node import BIN

INSTALL = f"DNVME_PROGRAMS={BIN} tools/setup/install-dnvme programs && systemctl daemon-reload"
# The root of a guest is new with each boot. This is what a real host would have kept.
SAVE = ("tar -cf /var/lib/dnvme/etc.tar /etc/nvme /etc/fstab /etc/udev/rules.d/*dnvme-host* "
        "/etc/systemd/system/*.wants /etc/systemd/system/nvmf-*.d && sync")
RESTORE_AND_START = f"""
set -e
tar -xf /var/lib/dnvme/etc.tar -C /
{INSTALL}
udevadm control --reload
systemctl start remote-fs.target $(ls /etc/systemd/system/*.wants | grep service)
"""
CONTROLLERS = """
for c in /sys/class/nvme/*; do cd $c && echo $(cat subsysnqn address state ctrl_loss_tmo); done
true
"""
DISCOVERY = "nqn.2014-08.org.nvmexpress.discovery"
OTHER_NQN = "nqn.2026-01.example.com:other"
OTHER_ID = "7e57ab1e-0000-4000-8000-000000000001"
MIRROR = "--size 64M --redundancy raid1 --node store1 --place 0.0=disk1 --place 0.1=disk2"


class DiscoveryCase(SharedCase):
    """A cluster made with `cluster init`, and a host that has the context of an admin."""

    wanted = ("storage_nodes", "host_arguments")
    leaves_guests = False
    storage_nodes = 2
    host_arguments: list[str] = []
    disk_size = "1G"
    nodes: list[StorageNode]
    host: Host

    @classmethod
    def needs(cls) -> str:
        return cls.__name__

    @classmethod
    def make_guests(cls) -> None:
        machines = [cls.rig.machine(f"store{i}", kernel=kernel(i), keep_state=True,
                                    disks=[Disk(f"disk{i}", cls.disk_size)])
                    for i in range(1, cls.storage_nodes + 1)]
        guest = cls.rig.machine("host1", kernel=kernel(), keep_state=True,
                                kernel_arguments=["rig.systemd", *cls.host_arguments])
        cls.rig.boot()
        cls.nodes = form_cluster(machines)
        cls.host = Host(guest)
        give_context(cls.nodes[0], "admin", "/run/admin.json", guest)
        guest.run(INSTALL)

    def set_up_host(self, options: str = "") -> None:
        self.host.machine.run(
            f"dnvmectl --timeout 600 --context /run/admin.json host setup {options}")

    def controllers(self, nqn: str) -> list[list[str]]:
        """The address, state and loss timeout of each connection to a subsystem."""
        lines = self.host.machine.run(CONTROLLERS, check=False).stdout.splitlines()
        return [words[1:] for words in map(str.split, lines) if len(words) == 4 and words[0] == nqn]

    def wait_for_paths(self, nqn: str, *nodes: StorageNode) -> None:
        """Waits for a live connection without a loss timeout to each of these nodes."""
        wanted = sorted(f"traddr={node.machine.address}" for node in nodes)
        wait_until(f"the host has paths to {wanted}", lambda: wanted == sorted(
            address.split(",")[0] for address, *rest in self.controllers(nqn)
            if rest == ["live", "off"]))

    def attach(self, name: str, options: str) -> tuple[str, str]:
        """Returns the stable name and the NQN of a new volume, once the host has it."""
        first = self.nodes[0]
        view = json.loads(first.change(f"-o json volume create {name} {options}"))
        first.change(f"volume attach {name} host1")
        link = f"/dev/disk/by-id/nvme-uuid.{view['volume']['uuid']}"
        wait_until(f"{link} exists", lambda: self.has_device(link))
        return link, view["subsystem_nqn"]

    def has_device(self, link: str) -> bool:
        return self.host.machine.run(["test", "-b", link], check=False).ok

    def load(self, link: str) -> Load:
        return Load(self.host, self.host.machine.run(["readlink", "-f", link]).stdout.strip())

    def discover(self, node: StorageNode, options: str = "") -> list[tuple[str, str]]:
        """The subsystem and the address of each entry in the log."""
        output = self.host.machine.run(
            f"nvme discover -t tcp -a {node.machine.address} --force -o json {options}").stdout
        return [(entry["subnqn"], entry["traddr"]) for entry in json.loads(output)["records"]]

    def assert_detach_is_refused(self, name: str) -> None:
        refused = self.nodes[0].ctl(f"volume detach {name} host1", check=False)
        self.assertIn("is still connected", refused.stderr)

    @contextmanager
    def kept_open(self, link: str) -> Iterator[None]:
        """The host service would remove a device that is being detached as soon as a load ends."""
        holder = self.host.machine.start(f"exec 3<{link} && echo open && exec sleep infinity")
        wait_until(f"{link} is open", lambda: "open" in holder.output("stdout"))
        yield
        holder.kill("TERM")

    def wait_for_detach(self, name: str) -> None:
        wait_until("the detach succeeds",
                   lambda: self.nodes[0].ctl(f"volume detach {name} host1", check=False).ok)

    def mount_at_boot(self, link: str) -> None:
        """With the entry that the manual shows."""
        self.host.machine.run(
            f"echo '{link} /mnt ext4 _netdev,x-systemd.device-timeout=300 0 2' > /etc/fstab && "
            f"mkfs.ext4 -q {link} && mount /mnt && echo kept > /mnt/file && umount /mnt")

    def reboot_host(self) -> None:
        machine = self.host.machine
        machine.run(SAVE)
        machine.power_cut()
        machine.boot()
        machine.run(RESTORE_AND_START)
        self.assertEqual(machine.run("cat /mnt/file").stdout, "kept\n")


class HostServiceTest(DiscoveryCase):
    """The default set-up, with the host service."""

    def test_host_follows_attach_rotation_and_detach(self) -> None:
        first, run = self.nodes[0], self.host.machine.run
        self.set_up_host()
        link, nqn = self.attach("v1", f"{MIRROR} --standbys 1")
        self.wait_for_paths(nqn, *self.nodes)
        self.assertIn("already connected", run("dnvmectl --timeout 600 host connect --all").stdout)

        load = self.load(link)
        first.ctl("host set host1 --rotate-secret")
        secret = first.ctl("host secret host1").stdout.strip()
        wait_until("both paths have the new secret", lambda: run(
            "cat /sys/class/nvme/*/dhchap_secret", check=False).stdout.count(secret) >= 2)
        self.assertIn(secret, run("cat /etc/nvme/config.json").stdout)
        self.assert_detach_is_refused("v1")  # the load does not open the device exclusively
        wait_until("the host service logs why", lambda: "volume v1 stays connected" in run(
            "journalctl -u dnvme-host").stdout)
        load.wait_writes()
        with self.kept_open(link):
            load.assert_verified()

        self.wait_for_detach("v1")
        self.assertEqual(self.controllers(nqn), [])
        self.assertFalse(self.has_device(link))


class StockHostTest(DiscoveryCase):
    """The host has only nvme-cli and its udev rules. Each test continues the previous one."""

    storage_nodes = 3
    link: str
    nqn: str

    def test_1_host_gets_a_volume_and_a_new_standby(self) -> None:
        first, second, third = self.nodes
        wait_until("the store survives the loss of a node",
                   lambda: store_roles(first) == ["voter"] * 3)
        self.set_up_host("--no-service")
        self.wait_for_paths(DISCOVERY, *self.nodes)
        link, nqn = type(self).link, type(self).nqn = self.attach("v1", f"{MIRROR} --standbys 0")
        self.wait_for_paths(nqn, first)
        first.change("volume set v1 --standbys 1 --standby-nodes store3")
        self.wait_for_paths(nqn, first, third)
        self.mount_at_boot(link)

        first.change(f"host create other --nqn {OTHER_NQN}")
        first.change("volume create v2 --size 4M --redundancy none --node store2")
        other = first.ctl_json("volume show v2")
        first.change("volume attach v2 other")
        own = [(nqn, first.machine.address), (nqn, third.machine.address)]
        for node in self.nodes:
            self.assertEqual(self.discover(node), own)
        self.assertEqual(self.discover(second, "--hdr-digest --data-digest"), own)
        self.assertEqual(self.discover(third, f"--hostnqn {OTHER_NQN} --hostid {OTHER_ID}"),
                         [(other["subsystem_nqn"], second.machine.address)])
        first.change("volume detach v2 other")
        first.change("volume delete v2 --yes")

    def test_2_host_boots_while_a_node_is_down(self) -> None:
        first, _, third = self.nodes
        third.machine.power_cut()
        self.reboot_host()
        self.wait_for_paths(self.nqn, first)
        link, nqn = self.attach("v3", "--size 4M --redundancy none --node store2")
        self.assert_detach_is_refused("v3")
        self.assertNotIn(nqn, dict(self.discover(first)))
        self.assertIn("HOST_DETACHING", first.problems())
        self.host.disconnect(nqn)
        self.wait_for_detach("v3")
        self.assertFalse(self.has_device(link))

        third.boot()
        self.wait_for_paths(self.nqn, first, third)

    def test_3_host_follows_a_moved_controller(self) -> None:
        first, second, _ = self.nodes
        self.host.machine.run("umount /mnt")
        load = self.load(self.link)
        first.change("node drain store3")
        self.wait_for_paths(self.nqn, first, second)
        wait_until("the standby takes over", lambda: first.ctl(
            "volume activate v1 --controller 1", check=False).ok)
        load.wait_writes()
        load.assert_verified()
        self.assertNotIn("Duplicate cntlid", self.host.machine.run("dmesg").stdout)


class HostHeadTest(DiscoveryCase):
    """The host service creates heads."""

    host_arguments = ["nvme_core.multipath=N"]

    def test_head_has_the_name_of_the_volume(self) -> None:
        first, run = self.nodes[0], self.host.machine.run
        self.set_up_host("--heads")
        link, nqn = self.attach("v1", f"{MIRROR} --standbys 1")
        self.mount_at_boot(link)
        self.reboot_host()
        self.assertRegex(run("findmnt -no SOURCE /mnt").stdout, r"^/dev/nvmemp\d+$")
        self.assertEqual(run("find /dev/disk/by-* -lname '*/nvme[0-9]*'").stdout, "")
        self.wait_for_paths(nqn, *self.nodes)
        self.assertEqual(first.record("v1").get("owner", 0), 0)
        self.assert_detach_is_refused("v1")
        first.ctl("volume attach v1 host1")
        run("umount /mnt")

        load = self.load(link)
        paths = f"/sys/kernel/config/nvme_mpath_ext/{link.split('/')[-1]}/paths"
        wait_until("the head has both paths",
                   lambda: run(f"cat {paths}/*/enable").stdout.split() == ["1", "1"])
        first.ctl("volume activate v1 --controller 1")
        load.wait_writes()
        load.assert_verified()
        self.wait_for_detach("v1")
        self.assertEqual(run("ls /sys/kernel/config/nvme_mpath_ext").stdout, "features\n")

        first.ctl("snapshot create v1 s")
        first.ctl("volume attach v1@s host1")
        wait_until("the snapshot has a write-protected head", lambda: run(
            "cat /sys/block/nvmemp*/ro", check=False).stdout == "1\n")
        run("dd if=$(echo /dev/nvmemp*) of=/dev/null count=1 iflag=direct")
        self.wait_for_detach("v1@s")

        # After the revert, the host sees another NSID.
        first.ctl("volume revert v1 s --yes")
        first.ctl("volume attach v1 host1")
        wait_until(f"{link} exists", lambda: self.has_device(link))
        self.assertIn("+2", run(f"ls {paths}").stdout)
        load = self.load(link)
        load.wait_writes()
        load.assert_verified()


class CloneTest(DiscoveryCase):
    """The rig gives a guest its machine id at each boot, so the saved condition is changed."""

    storage_nodes = 1

    def test_clone_connects_nothing_when_it_boots(self) -> None:
        machine = self.host.machine
        self.set_up_host()
        link, _ = self.attach("v1", "--size 4M --redundancy none")
        machine.run("touch /etc/fstab && sed -i 's/-qxF [^ ]*/-qxF other/' "
                    f"/etc/systemd/system/nvmf-autoconnect.service.d/dnvme.conf && {SAVE}")
        machine.power_cut()
        machine.boot()
        machine.run(RESTORE_AND_START)
        wait_until("the host service logs why", lambda: "is a copy of a host" in machine.run(
            "journalctl -u dnvme-host").stdout)
        self.assertEqual(self.host.connections(), "")

        context = self.nodes[0].machine.run("cat /run/issued-admin.json").stdout
        machine.run("cat > /run/admin.json", stdin=context.encode())
        self.set_up_host("host1")
        wait_until(f"{link} exists", lambda: self.has_device(link))


@pytest.mark.debian13
class StasTest(DiscoveryCase):
    """nvme-stas instead of `host setup`, configured as in the manual."""

    def test_stas_connects_and_disconnects(self) -> None:
        first, second = self.nodes
        run = self.host.machine.run
        first.ctl(f"host create host1 --nqn {self.host.nqn}")
        controllers = "".join(f"controller=transport=tcp;traddr={node.machine.address}\n"
                              for node in self.nodes)
        timeouts = "[Global]\nctrl-loss-tmo=-1\nreconnect-delay=2\n"
        stafd = f"{timeouts}[Service Discovery]\nzeroconf=disabled\n[Controllers]\n{controllers}"
        run("cat > /etc/stas/stafd.conf", stdin=stafd.encode())
        run("cat > /etc/stas/stacd.conf && systemctl start stafd stacd", stdin=timeouts.encode())
        link, nqn = self.attach("v1", f"{MIRROR} --standbys 0")
        first.ctl("volume set v1 --standbys 1")
        self.wait_for_paths(nqn, first, second)
        self.wait_for_detach("v1")
        self.assertFalse(self.has_device(link))
