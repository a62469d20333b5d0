# SPDX-License-Identifier: Apache-2.0
"""The life of a volume, used by real hosts."""

from __future__ import annotations

import pytest

from stage import wait_until
from stage.case import NodeCase, without_uuids
from stage.host import FIO, Host, argument_of
from stage.load import Load
from stage.node import BIN, NVMET
from stage.node_check import findings

CREATE = "volume create v1 --size 256M --legs 2 --redundancy raid1"
CONNECTIONS = "ss -Htn state established | awk '{print $3, $4}' | sort"


class VolumeTest(NodeCase):
    """One node, two hosts."""

    def test_dry_run_lists_the_actions_that_are_logged(self) -> None:
        before = self.everything()
        told = self.node.ctl(f"{CREATE} --dry-run -v").stdout
        self.assertEqual(self.everything(), before)
        logged_before = len(self.node.log())
        self.node.ctl(CREATE)
        wait_until("the actions are logged",
                   lambda: "create namespace" in self.node.log()[logged_before:])
        log = self.node.log()[logged_before:]
        for words in ("create dm device", "wipe", "create thin volume"):
            self.assertGreater(len(sentences(told, words)), 1)
            self.assertEqual(sorted(sentences(without_uuids(log), words)),
                             sorted(sentences(without_uuids(told), words)))
        self.delete("v1")

    @pytest.mark.check
    def test_only_attached_hosts_connect(self) -> None:
        self.node.ctl(CREATE)
        line = self.attach("v1", 1)
        nqn = argument_of(line, "-n")
        self.assertEqual(findings(self.node.machine), {})
        self.assertEqual(findings(self.host[0].machine, "--role", "host"), {})
        stranger = line.replace(self.host[0].nqn, self.host[1].nqn)
        refused = self.host[1].machine.run(stranger, check=False)
        self.assertNotEqual(refused.status, 0)
        self.host[0].connect(line)
        self.assertEqual(self.host[1].device(nqn), "")
        self.host[0].disconnect(nqn)
        self.delete("v1", 1)

    def test_export_limits_its_queues(self) -> None:
        """test_queues.py shows why the limit is needed."""
        self.node.ctl(CREATE)
        limits = self.node.machine.run(f"cat {NVMET}/subsystems/*/attr_qid_max")
        self.assertEqual(limits.stdout.split(), ["8"])
        self.delete("v1")

    def test_daemon_is_protected_from_memory_pressure(self) -> None:
        self.assertEqual(self.node.missing_memory_protections(), [])

    def test_module_stays_while_a_volume_is_exported(self) -> None:
        """Also while the daemon is stopped."""
        self.node.ctl(CREATE)
        self.node.stop_daemon()
        refused = self.node.machine.run("rmmod nvmet-mpath-ext", check=False)
        self.node.start_daemon()
        self.assertIn("in use", refused.stderr)
        self.delete("v1")
        self.node.machine.run("rmmod nvmet-mpath-ext")

    def test_node_is_a_host_as_well(self) -> None:
        """dnvmectl makes the connection. dnvmed must not touch a connection that it did not
        make."""
        itself = Host(self.node.machine)
        self.node.ctl(CREATE)
        self.node.ctl(f"host create itself --nqn {itself.nqn}")
        nqn = argument_of(self.node.ctl("volume attach v1 itself").stdout, "-n")
        self.node.ctl("host connect v1")
        wait_until("the device appears", lambda: bool(itself.device(nqn)))
        self.node.restart_daemon()
        written = itself.start_fio(filename=itself.device(nqn), size="2m", **FIO).wait(timeout=600)
        self.assertEqual(written.status, 0, written.stdout + written.stderr)
        self.node.ctl("snapshot create v1 s1")
        frozen = argument_of(self.node.ctl("volume attach v1@s1 itself").stdout, "-n")
        self.node.ctl("host connect v1@s1")
        flags = itself.machine.run(f"blockdev --getro {itself.device(nqn)} {itself.device(frozen)}")
        self.assertEqual(flags.stdout.split(), ["0", "1"], "only the snapshot is read-only")
        self.node.ctl("host disconnect v1@s1")
        self.node.ctl("volume detach v1@s1 itself")
        self.node.ctl("snapshot delete v1@s1 --yes")
        self.node.ctl("host disconnect v1")
        self.assertEqual(itself.device(nqn), "")
        self.node.ctl("volume detach v1 itself")
        self.node.ctl("host delete itself --yes")
        self.delete("v1")

    def test_no_other_daemon_takes_the_socket(self) -> None:
        for option in ("--sim", "--socket /run/other.sock"):
            other = self.node.machine.run(f"timeout 120 {BIN}/dnvmed {option}", check=False)
            self.assertIn("another dnvmed", other.stderr, option)
        self.assertNotIn("simulated", self.node.ctl("info").stdout)

    def test_daemon_killed_under_load(self) -> None:
        device, nqn = self.connected_volume()
        for signal in ("KILL", "TERM"):
            with self.subTest(signal=signal):
                load = Load(self.host[0], device)
                before = self.node.kernel_objects()
                self.node.stop_daemon(signal)
                load.wait_writes()
                self.node.start_daemon()
                self.assertEqual(self.node.kernel_objects(), before)
                self.assertEqual(sentences(self.node.first_run(), "dm device"), [])
                load.assert_verified()
        self.host[0].disconnect(nqn)
        self.delete("v1", 1)

    @pytest.mark.check
    def test_power_cut_under_load(self) -> None:
        device, nqn = self.connected_volume()
        load = Load(self.host[0], device)
        self.node.machine.power_cut()
        self.node.boot()
        load.assert_verified()
        self.host[0].disconnect(nqn)
        self.delete("v1", 1)

    def test_forced_detach_fails_one_host_and_spares_the_other(self) -> None:
        device, nqn = self.connected_volume()
        line = self.attach("v1", 2)
        read = f"dd if={self.host[1].connect(line)} of=/dev/null count=1 iflag=direct"
        load = Load(self.host[0], device)
        connections = self.host[0].machine.run(CONNECTIONS).stdout
        self.assertIn(self.node.machine.address, connections)
        self.assert_refused("volume detach v1 host2 --dry-run", "still connected", "--force")
        record, objects = self.node.record("v1"), self.node.kernel_objects()
        refused = self.node.ctl("volume detach v1 host2", check=False)
        self.assertFalse(refused.ok)
        self.assertRegex(refused.stderr, "still connected.*--force")
        self.assertEqual(self.node.record("v1"), {**record, "detaching_hosts": ["host2"]})
        self.assertEqual(self.node.kernel_objects(), objects)
        self.host[1].machine.run(read)

        self.node.ctl("volume detach v1 host2 --force")
        self.assertFalse(self.host[1].machine.run(read, check=False).ok)
        wait_until("the detached host has lost its connection",
                   lambda: "live" not in self.controller_states(1))
        self.host[1].disconnect(nqn)
        self.assertFalse(self.host[1].machine.run(line, check=False).ok)
        load.wait_writes()
        load.assert_verified()
        self.assertEqual(self.host[0].machine.run(CONNECTIONS).stdout, connections)
        self.host[0].disconnect(nqn)
        self.node.ctl("volume detach v1 host1")
        self.delete("v1")

    def connected_volume(self) -> tuple[str, str]:
        """Volume v1 on host 1: its device there and the subsystem's NQN."""
        self.node.ctl(CREATE)
        line = self.attach("v1", 1)
        return self.host[0].connect(line), argument_of(line, "-n")

    def controller_states(self, index: int) -> str:
        return self.host[index].machine.run("cat /sys/class/nvme/*/state; true").stdout


def sentences(text: str, words: str) -> list[str]:
    """From each line that has the words, the part that starts with them."""
    return [line[line.index(words):] for line in text.splitlines() if words in line]
