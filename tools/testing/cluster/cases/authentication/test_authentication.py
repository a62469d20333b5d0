# SPDX-License-Identifier: Apache-2.0
"""Nodes and hosts authenticate, strangers are refused, and secrets change under I/O."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Iterator

import pytest

from cases.failover.test_owner_change import MultiNode
from cases.hosts.test_host_connect import Forwarded
from rig import Machine
from stage import wait_until
from stage.authentication import (INTERRUPTION, REAUTHENTICATED, Link, count_logged, has_dhchap,
                                  links)
from stage.host import Host
from stage.load import Load

SECRET_FILE = "/etc/nvme/dnvme.secret"
# Well-formed, and valid nowhere.
WRONG_SECRET = f"DHHC-1:00:{'A' * 48}:"
BUSY, AUTH_REQUIRED, NOT_ENABLED, INVALID_HOST = "0x181", "0x4191", "0x400c", "0x4184"


class AuthenticationCase(MultiNode):
    """All guests have DH-HMAC-CHAP."""

    def setUp(self) -> None:
        if not all(has_dhchap(machine) for machine in self.machines()):
            self.skipTest("the kernel of a guest has no DH-HMAC-CHAP")
        super().setUp()

    def machines(self) -> list[Machine]:
        return [self.host.machine, *(node.machine for node in self.nodes)]

    def give_host_a_secret(self) -> None:
        """As the manual describes it for a host with nvme-cli."""
        self.nodes[0].ctl("host set host1 --authenticate")
        secret = self.nodes[0].ctl("host secret host1").stdout
        self.host.machine.run(f"cat >{SECRET_FILE}", stdin=secret.encode())

    @contextmanager
    def undisturbed(self, load: Load) -> Iterator[None]:
        """No connection is interrupted, and the volume stays healthy."""
        def interruptions() -> list[int]:
            return [count_logged(machine, INTERRUPTION) for machine in self.machines()]

        before = interruptions()
        with self.states_if_it_fails():
            yield
            load.wait_writes()
            self.assertEqual(interruptions(), before)
            self.assertEqual(self.nodes[0].health("v1"), "ok")

    @contextmanager
    def reauthenticating(self, machine: Machine) -> Iterator[None]:
        """Each connection of the machine gets a new secret, and the old one stops working."""
        before, logged = links(machine), count_logged(machine, REAUTHENTICATED)
        self.assertTrue(before)
        yield
        wait_until("the connections authenticate again",
                   lambda: count_logged(machine, REAUTHENTICATED) >= logged + len(before))
        for old, new in zip(before, links(machine), strict=True):
            self.assertFalse(old.accepts(self.host.machine, old.secret))
            self.assertTrue(new.accepts(self.host.machine, new.secret))

    def break_and_wait(self, machine: Machine, link: Link) -> None:
        """Reset the TCP connections; the kernel must reconnect by itself."""
        before = count_logged(machine, "Successfully reconnected")
        machine.run(f"ss -K dst {link.address} dport = {link.port}")
        wait_until("the kernel reconnects",
                   lambda: count_logged(machine, "Successfully reconnected") > before)


class AuthenticationTest(AuthenticationCase):
    """store1 owns a mirror, and store2 has its second member and its standby."""

    @pytest.mark.check
    def test_strangers_are_refused_and_the_key_is_rotated(self) -> None:
        first, second = self.nodes
        self.give_host_a_secret()
        load, nqn = self.loaded_mirror()
        (member,) = links(first.machine)
        (volume,) = [link for link in links(self.host.machine)
                     if link.address == first.machine.address]
        with self.undisturbed(load):
            self.assert_stranger_is_refused(member, second.machine)
            self.assert_stranger_is_refused(volume, first.machine)
            with self.reauthenticating(first.machine):
                first.ctl("cluster rotate-key")
        self.break_and_wait(first.machine, member)
        self.wait_whole()
        self.activate(first, 1)
        load.wait_writes()
        self.assertNotIn("none", [link.secret for link in links(second.machine)])
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
        first.ctl("host set host1 --no-authenticate")

    def assert_stranger_is_refused(self, link: Link, target: Machine) -> None:
        """The stranger runs on the host, so for the volume it even has the right address."""
        stranger = self.host.machine
        steps = f"connect enable activate queue={link.cntlid}:8 garbage connect auth={WRONG_SECRET}"
        self.assertEqual(link.imitate(stranger, steps),
                         f"connect 0x0 enable {AUTH_REQUIRED} activate {NOT_ENABLED} queue {BUSY} "
                         "garbage sent connect 0x0 auth rejected")
        for message in (f"refused a connection from {stranger.address} to {link.subsystem}",
                        f"refused an I/O queue from {stranger.address}"):
            wait_until("the refusal is logged", lambda: count_logged(target, message) > 0)


class HostAuthenticationTest(AuthenticationCase, Forwarded):
    """The procedures of the manual, with `dnvmectl host connect`."""

    leaves_guests = False

    def test_secret_is_added_and_rotated_under_load(self) -> None:
        first, second = self.nodes
        host = self.host.machine
        load, nqn = self.loaded_mirror()
        first.ctl("host set host1 --authenticate")
        self.ctl("host connect --all --reconnect")
        load.wait_writes()
        secret = first.ctl("host secret host1").stdout.strip()
        wait_until("only the new connections are left",
                   lambda: [link.secret for link in links(host)] == [secret] * 2)
        with self.undisturbed(load), self.reauthenticating(host):
            first.ctl("host set host1 --rotate-secret")
            self.ctl("host connect --all")
        for link in links(host):
            self.break_and_wait(host, link)

        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        first.boot()
        self.wait_whole()
        wait_until("the host has both paths", lambda: self.host.states() == {"live"})
        self.assertEqual(len(links(host)), 2)
        self.assertTrue(links(second.machine), "the new owner has no connection to a member")
        for link in links(host) + links(second.machine):
            self.assertFalse(link.accepts(host, WRONG_SECRET))
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


class ThreeNodesAuthenticationTest(AuthenticationCase):
    """The tests run in the order of their names; the last one deletes store3."""

    leaves_guests = False
    storage_nodes = 3
    further_disks = []

    def test_multi_active_volume_during_rotation(self) -> None:
        """The frontend on store1 also connects to the leg that store2 owns."""
        first, second, _ = self.nodes
        first.ctl("volume create v1 --size 64M --legs 2 --redundancy raid1 --actives 2 "
                  "--standbys 1 --node store1 --place 0.0=disk1 --place 0.1=disk2 "
                  "--place 1.0=disk2 --place 1.1=disk3")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        self.wait_whole()
        with self.undisturbed(load), self.reauthenticating(first.machine), \
                self.reauthenticating(second.machine):
            first.ctl("cluster rotate-key")
        self.give("v1/1", "store1")
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_secrets_known_to_a_deleted_node_expire(self) -> None:
        """The deleted node keeps running, and has the old cluster key from which secrets derive."""
        first, _, third = self.nodes
        load, nqn = self.loaded_mirror()
        first.ctl("disk delete disk3 --yes")
        keys = third.machine.run("sha256sum /var/lib/dnvme/cluster.key").stdout
        with self.undisturbed(load), self.reauthenticating(first.machine):
            first.ctl("node delete store3 --yes")
        self.assertEqual(third.machine.run("sha256sum /var/lib/dnvme/cluster.key").stdout, keys)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)


@pytest.mark.mixed_kernels
class MixedAuthenticationTest(MultiNode):
    """store1 and one other node have DH-HMAC-CHAP; the third has Linux 6.1."""

    storage_nodes = 3

    def test_node_without_authentication_is_reported_and_admits_no_such_host(self) -> None:
        first, host = self.nodes[0], self.host.machine
        (old,) = [node.machine for node in self.nodes if not has_dhchap(node.machine)]
        (new,) = [node.machine for node in self.nodes[1:] if node.machine is not old]
        wait_until("status names the node", lambda: [
            problem["name"] for problem in first.ctl_json("status")["problems"]
            if problem["code"] == "NODE_UNAUTHENTICATED"] == [old.name])

        first.ctl("volume create v1 --size 32M --redundancy raid1:3 --node store1 "
                  "--place 0.0=disk1 --place 0.1=disk2 --place 0.2=disk3 "
                  f"--standby-nodes {old.name}")
        self.wait_whole()
        self.assertEqual({link.address: link.secret != "none" for link in links(first.machine)},
                         {new.address: True, old.address: False})
        first.ctl("host create guarded --nqn nqn.2014-08.com.example:guarded --authenticate")
        refused = first.ctl("volume attach v1 guarded", check=False)
        self.assertFalse(refused.ok)
        self.assertIn(old.name, refused.stderr)

        device, nqn = self.attached("v1")
        load = Load(self.host, device)
        self.assertFalse(first.ctl("host set host1 --authenticate", check=False).ok)
        (path,) = [link for link in links(host) if link.address == old.address]
        guarded = path._replace(host_nqn="nqn.2014-08.com.example:guarded")
        self.assertEqual(guarded.imitate(host, "connect"), f"connect {INVALID_HOST}")
        first.ctl("cluster rotate-key")
        self.activate(first, 1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
        first.ctl("host delete guarded --yes")

    def test_host_without_authentication_gets_a_clear_error(self) -> None:
        """The node with Linux 6.1 acts as the host."""
        first = self.nodes[0]
        (old,) = [node for node in self.nodes if not has_dhchap(node.machine)]
        first.ctl("volume create v1 --size 32M --node store1 --standbys 0 --place 0.0=disk1")
        first.ctl(f"host create old --nqn {Host(old.machine).nqn} --authenticate")
        first.ctl("volume attach v1 old")
        self.assertIn("its kernel lacks DH-HMAC-CHAP",
                      old.ctl("host connect v1", check=False).stderr)
        self.assertEqual(count_logged(old.machine, "DHHC"), 0)
        self.assertEqual(count_logged(old.machine, "authentication setup failed"), 1)
        self.delete_all()
        first.ctl("host delete old --yes")
