#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Less common ways to form a cluster, and to recover one. Each class has its own nodes.

    bootstrap_variants_test.py BIN-DIRECTORY [CLASS...]
"""

import os
import shutil
import signal
import subprocess
import time
import unittest
from collections.abc import Callable

from sim_cluster import (WAIT_LIMIT_S, Node, SimClusterCase, is_listening, main, nqn, tcp_socket,
                         wait_until)
from tls_client import etcd_accepts


def remove_store(node: Node) -> None:
    """`rm -rf cluster store.db*`, as in the manual."""
    shutil.rmtree(node.state)
    for path in node.directory.glob("store.db*"):
        path.unlink()


def create_host(node: Node, name: str) -> None:
    """The result of a change is unknown if an etcd member restarts meanwhile."""
    def exists() -> bool:
        node.run(f"host create {name} --nqn {nqn(name)}")
        return name in node.names("host")

    wait_until(f"host {name} is created", exists)


class VariantCase(SimClusterCase):
    def assert_one_cluster(self) -> None:
        """A change on the last node is visible on all, and all are online."""
        name = f"host{len(self.nodes[0].names('host'))}"
        create_host(self.nodes[-1], name)
        for node in self.nodes:
            self.assertIn(name, node.names("host"))
            self.assertEqual(node.names("node"), [other.name for other in self.nodes])
        wait_until("all nodes are online", lambda: "NODE_OFFLINE" not in self.nodes[0].problems())


class ExternalEtcdTest(VariantCase):
    def test_init_and_join_start_no_etcd(self) -> None:
        port = self.free_port()
        url, peer_url = (f"http://{self.address}:{number}" for number in (port, port - 1))
        etcd = self.enterContext(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "etcd", f"--data-dir={self.directory}/etcd",
             f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
             f"--listen-peer-urls={peer_url}", "--max-txn-ops=256"],
            env={**os.environ, "ETCD_UNSUPPORTED_ARCH": "arm64"}, stderr=subprocess.DEVNULL))
        self.addCleanup(etcd.kill)
        wait_until("etcd listens", lambda: is_listening(port))
        first, second = self.start_node(url), self.start_node(url)
        create_host(first, "early")
        first.ctl(f"cluster init {first.options}")
        self.assertIn("already initialized", second.run(f"cluster init {second.options}").stderr)
        self.join(second)
        self.assert_one_cluster()
        wait_until("n1 knows n2", lambda: first.store_roles() == {"n1": "client", "n2": "client"})
        self.create_credential("alice", "--role viewer")
        self.assertIn("early", self.remote("alice").names("host"))
        for node in self.nodes:
            self.assertNotIn("started etcd", node.log())

        with_sqlite = self.start_node()
        refused = with_sqlite.run(f"cluster join {self.create_token()} {with_sqlite.options}")
        self.assertIn("different kinds of store", refused.stderr)


class Ipv6Test(VariantCase):
    address = "::1"

    @classmethod
    def setUpClass(cls) -> None:
        try:
            with tcp_socket(cls.address) as probe:
                probe.bind((cls.address, 0))
        except OSError as error:
            raise unittest.SkipTest("the loopback interface has no IPv6 address") from error
        super().setUpClass()

    def test_three_nodes_and_a_context(self) -> None:
        self.form_cluster(3)
        self.wait_for_voters(3)
        self.assert_one_cluster()
        self.create_credential("alice", "--role viewer")
        self.assertIn(f"[::1]:{self.nodes[2].port}", self.context_file("alice").read_text())
        self.assertEqual(self.remote("alice").names("node"), ["n1", "n2", "n3"])


class FiveNodesTest(VariantCase):
    def test_store_survives_the_loss_of_two_nodes(self) -> None:
        self.form_cluster(5)
        self.wait_for_voters(5)
        self.assert_one_cluster()
        for node in self.nodes[:2]:
            node.stop(signal.SIGKILL)
        create_host(self.nodes[2], "during")
        for node in self.nodes[:2]:
            node.start()
            self.assertIn("during", node.names("host"))
        self.assert_one_cluster()


class InterruptionTest(VariantCase):
    def interrupt(self, node: Node, command: str, is_due: Callable[[], bool]) -> None:
        """Kills the daemon and the command as soon as is_due(), and starts the daemon again."""
        deadline = time.monotonic() + WAIT_LIMIT_S
        with subprocess.Popen([*node.command, *command.split()], stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as client:
            try:
                # The command ends early if the previous kill came after its last step.
                while not is_due() and client.poll() is None:
                    self.assertLess(time.monotonic(), deadline)
                    time.sleep(0.002)
                node.stop(signal.SIGKILL)
            finally:
                client.kill()
        node.start()

    def interrupt_at(self, node: Node, command: str, log_line: str) -> None:
        start = len(node.log())
        self.interrupt(node, command, lambda: log_line in node.log()[start:])

    def test_1_init_is_repeated_after_a_crash(self) -> None:
        node = self.start_node()
        create_host(node, "early")
        uuid = node.json("info")["cluster_uuid"]
        command = f"cluster init {node.options}"
        for log_line in ("issuing the certificate", "started etcd", "the store has moved",
                         "reopening the store"):
            self.interrupt_at(node, command, log_line)
            self.assertEqual(node.names("host"), ["early"], log_line)
        node.ctl(command)
        self.assertEqual(node.json("info")["cluster_uuid"], uuid)
        self.wait_for_voters(1)
        self.assert_one_cluster()

    def test_2_join_is_repeated_with_the_same_token_after_a_crash(self) -> None:
        first, second = self.nodes[0], self.start_node()
        command = f"cluster join {self.create_token()} {second.options}"
        self.interrupt(second, command, (second.state / "membership").exists)
        start = len(first.log())
        self.interrupt(second, command, lambda: "AdmitNode" in first.log()[start:])
        for log_line in ("issuing the certificate", "reopening the store"):
            self.interrupt_at(second, command, log_line)
        second.ctl(command)
        wait_until("n2 is a learner",
                   lambda: first.store_roles() == {"n1": "voter", "n2": "learner"})
        self.assert_one_cluster()


class RejoinTest(VariantCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.form_cluster(3)

    def test_1_reinstalled_node_needs_a_token_for_its_name(self) -> None:
        first, second, _ = self.nodes
        self.wait_for_voters(3)
        record, old = first.json("node show n2")["node"], second.etcd_identity()
        second.stop()
        remove_store(second)
        for name in ("etcd.seen", "cluster.key"):
            (second.directory / name).unlink()
        second.start()
        for options in ("", "--node n3"):
            refused = second.run(f"cluster join {self.create_token(options)} {second.options}")
            self.assertIn("the cluster refuses this node", refused.stderr)
        self.join(second, "--node n2")
        self.assertEqual(first.json("node show n2")["node"], record)
        probes = (second.etcd_identity(), old, second.etcd_identity())
        for node in self.nodes:
            wait_until(f"{node.name} accepts only the new certificate", lambda: [
                etcd_accepts(node.etcd_ports[0], who) for who in probes] == [True, False, True])
        self.wait_for_voters(3)
        self.assert_one_cluster()

    def test_2_deleted_node_joins_again_as_its_message_says(self) -> None:
        first, _, third = self.nodes
        delete = "node delete n3 --yes --request-id delete-n3"
        first.retry(delete)
        wait_until("n3 names the cause",
                   lambda: "probably removed" in third.problems().get("STORE_UNREACHABLE", ""))
        self.join(third)
        self.wait_for_voters(3)
        first.retry(delete)
        self.assertIn("n3", first.store_roles(), "the repeat has removed the new node")
        self.assert_one_cluster()


class TotalLossTest(VariantCase):
    """Follows Documentation/admin-guide/store.md. All nodes also lose the cluster key."""

    def test_backup_and_cluster_key_restore_the_cluster(self) -> None:
        self.form_cluster(3)
        self.wait_for_voters(3)
        first, second, _ = self.nodes
        first.retry(f"host create h1 --nqn {nqn('h1')} --authenticate")
        first.retry("cluster rotate-key")
        secret, uuid = first.retry("host secret h1"), first.json("info")["cluster_uuid"]
        self.secrets.append(secret.split(":")[2])
        self.create_credential("alice", "--role admin")
        backup, key = self.directory / "backup", self.directory / "key"
        first.retry(f"cluster backup {backup}")
        shutil.copy(first.directory / "cluster.key", key)

        for node in self.nodes:
            node.stop()
            remove_store(node)
            (node.directory / "cluster.key").unlink()
        shutil.copy(first.directory / "etcd.seen", first.directory / "store.db.seen")
        first.start()
        first.ctl(f"cluster restore {backup}")
        first.ctl(f"cluster init {first.options}")
        for node in self.nodes[1:]:
            node.start()
            self.join(node, f"--node {node.name}")
        self.wait_for_voters(3)
        self.assert_one_cluster()
        self.assertEqual(second.json("info")["cluster_uuid"], uuid)
        self.assertNotEqual(self.remote("alice").run("host list").returncode, 0)

        wait_until("the key is reported", lambda: "CLUSTER_KEY_MISSING" in first.problems())
        self.assertEqual(first.run("host secret h1").stdout, "")
        second.stop()
        shutil.copy(key, second.directory / "cluster.key")
        second.start()
        for node in self.nodes:
            wait_until(f"{node.name} has the key", lambda: node.run("host secret h1").stdout)
            self.assertEqual(node.retry("host secret h1"), secret)
        wait_until("no key is missing", lambda: "CLUSTER_KEY_MISSING" not in first.problems())


if __name__ == "__main__":
    main()
