# SPDX-License-Identifier: Apache-2.0
"""The base of the tests with one storage node."""

from __future__ import annotations

import re

from rig import Disk, Result

from stage.guests import SharedCase, kernel
from stage.host import Host
from stage.node import StorageNode

UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def without_uuids(text: str) -> str:
    """Replaces every UUID with a placeholder, because a dry run generates different UUIDs."""
    return UUID.sub("<uuid>", text)


class NodeCase(SharedCase):
    """A storage node with four disks given to dnvme, d0 to d3, and hosts beside it."""

    wanted = ("disks", "hosts", "kernel_arguments", "host_arguments")
    # Additional disks, starting at /dev/vda.
    disks: list[Disk] = []
    hosts = 2
    # Kernel arguments of the node, and of the hosts.
    kernel_arguments: list[str] = []
    host_arguments: list[str] = []
    node: StorageNode
    host: list[Host]
    all_disks: list[Disk]

    @classmethod
    def make_guests(cls) -> None:
        dnvme_disks = [Disk(f"disk{i}", "1G") for i in range(4)]
        machine = cls.rig.machine("store1", kernel=kernel(), keep_state=True,
                                  disks=cls.disks + dnvme_disks,
                                  kernel_arguments=cls.kernel_arguments)
        guests = [cls.rig.machine(f"host{i + 1}", kernel=kernel(), memory="1G",
                                  kernel_arguments=cls.host_arguments) for i in range(cls.hosts)]
        cls.rig.boot()
        cls.all_disks = list(machine.hardware.disks)
        cls.node = StorageNode(machine)
        cls.host = [Host(guest) for guest in guests]
        cls._give_disks()

    @classmethod
    def resume_guests(cls) -> None:
        cls.node.restart_daemon()

    def setUp(self) -> None:
        self.addCleanup(self._remove_volumes)

    def _remove_volumes(self) -> None:
        """Removes the volumes that a failed test has left, so that the next test is not
        affected."""
        for view in self.node.ctl_json("volume list")["volumes"]:
            name = view["volume"]["name"]
            for host in view["volume"].get("hosts", []):
                self.node.ctl(f"volume detach {name} {host} --force")
            self.node.ctl(f"volume delete {name} --yes")

    @classmethod
    def _give_disks(cls) -> None:
        cls.node.start_daemon()
        portals = " ".join(f"--portal {address}" for address in cls.portals())
        cls.node.ctl(f"node create store1 {portals}")
        for i in range(4):
            cls.node.ctl(f"disk create {cls.device_of(f'disk{i}')} --name d{i}")
        for number, host in enumerate(cls.host, 1):
            cls.node.ctl(f"host create host{number} --nqn {host.nqn}")

    @classmethod
    def portals(cls) -> list[str]:
        """The addresses at which hosts reach the node."""
        return [cls.node.machine.address]

    @classmethod
    def device_of(cls, serial: str) -> str:
        """The device path of a disk, which can change when another disk is removed."""
        return cls.node.machine.run(
            f"echo /dev/$(basename $(dirname $(grep -lx {serial} /sys/block/*/serial)))"
        ).stdout.strip()

    # --- helpers for tests ---

    def boot_without(self, *serials: str) -> None:
        """Cuts the power, and boots with all disks except these."""
        machine = self.node.machine
        machine.power_cut()
        machine.hardware.disks[:] = [disk for disk in self.all_disks if disk.serial not in serials]
        self.node.boot()

    def attach(self, volume: str, number: int = 1) -> str:
        """Attach a volume to host<number>; returns the line that the host runs to connect."""
        return self.node.ctl(f"volume attach {volume} host{number}").stdout.strip()

    def delete(self, volume: str, *hosts: int) -> None:
        """Detaches and deletes a volume, and asserts that no device or export is left."""
        for number in hosts:
            self.node.ctl(f"volume detach {volume} host{number} --force")
        self.node.ctl(f"volume delete {volume} --yes")
        self.assertEqual(self.node.leftovers(), "")

    def assert_refused(self, arguments: str, *words: str) -> Result:
        """The command fails, its error contains the words, and nothing has changed."""
        before = self.everything()
        result = self.node.ctl(arguments, check=False)
        self.assertNotEqual(result.status, 0, f"{arguments} was accepted")
        for word in words:
            self.assertIn(word, result.stderr)
        self.assertEqual(self.everything(), before, f"{arguments} failed and changed something")
        return result

    def everything(self) -> str:
        """The records in the store and the objects in the kernel, as text."""
        lists = [self.node.ctl(f"-o json {noun} list").stdout
                 for noun in ("node", "disk", "volume", "host")]
        return "".join(lists) + self.node.kernel_objects()
