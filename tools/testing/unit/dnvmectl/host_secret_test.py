#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The secret of a host stays the same in a cluster, and only GetHostSecret reveals it.

    host_secret_test.py BIN-DIRECTORY

Each test continues with the cluster of the previous one, so the first failure ends the run.
"""

import base64
import re
from pathlib import Path

from sim_cluster import Node, SimClusterCase, main, nqn, wait_until
from tls_client import ApiClient

PROTOS = Path(__file__).resolve().parents[4] / "user/proto/dnvme/v1"
KEY_BYTES = 32


def queries() -> list[str]:
    """The calls that read the cluster and need no argument, as "Service/Method"."""
    return [f"{service}/{method}" for service, file in (("Dnvme", "api"), ("Access", "access"))
            for method in re.findall(r"rpc ((?:Get|List|Backup)\w+)",
                                     (PROTOS / f"{file}.proto").read_text())
            if method not in ("GetHostSecret", "GetConnectionProperties")]


class HostSecretTest(SimClusterCase):
    """The secret is created while n1 is a single node."""

    secret: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        first = cls.start_node()
        first.ctl("node create n1 --portal 127.0.0.1")
        first.ctl(f"host create h1 --nqn {nqn('h1')} --authenticate")
        cls.secret = first.ctl("host secret h1")
        cls.secrets.append(cls.secret.split(":")[2])
        first.ctl(f"cluster init {first.options}")
        cls.join(cls.start_node())

    def wait_for_secret(self, node: Node) -> None:
        wait_until(f"{node.name} has the cluster key", lambda: node.run("host secret h1").stdout)
        self.assertEqual(node.retry("host secret h1"), self.secret)

    def assert_no_secret(self, data: bytes, where: object) -> None:
        text = self.secret.split(":")[2]
        key = base64.b64decode(text)[:KEY_BYTES]
        for form in (text.encode(), key, key.hex().encode()):
            self.assertFalse(form in data, f"{where} contains the secret")

    def test_1_every_node_returns_the_same_secret(self) -> None:
        self.assertRegex(self.secret, r"\ADHHC-1:00:[A-Za-z0-9+/]{48}:\n\Z")
        for node in self.nodes:
            self.wait_for_secret(node)

    def test_2_secret_survives_a_rotation_of_the_cluster_key(self) -> None:
        first, second = self.nodes
        for command in ("disk create /dev/sim0", "volume create v1 --size 1G --redundancy none",
                        "volume attach v1 h1 --dry-run", "volume attach v1 h1",
                        "host set h1 --authenticate"):
            done = first.run(f"-v -o json {command}")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assert_no_secret((done.stdout + done.stderr).encode(), command)
        before = first.json("cluster show")["key_id"]
        after = second.json("cluster rotate-key")["key_id"]
        self.assertNotEqual(after, before)
        for node in self.nodes:
            self.assertEqual(node.json("cluster show")["key_id"], after)
            self.assertEqual(node.json("host show h1")["host"]["cluster_key_id"], after)
            self.assertEqual(node.retry("host secret h1"), self.secret)

    def test_3_no_other_response_and_no_file_contains_the_secret(self) -> None:
        identity = self.create_credential("alice", "--role admin")
        for node in self.nodes:
            with ApiClient(node.port, (node.state / "ca.pem").read_bytes(), identity) as client:
                responses = {method: client.read(method) for method in queries()}
            self.assertIn(nqn("h1").encode(), responses["Dnvme/BackupCluster"])
            for method, response in responses.items():
                self.assert_no_secret(response, method)
        # These include the logs, the SQLite store and the data of etcd.
        for path in filter(Path.is_file, self.directory.rglob("*")):
            self.assert_no_secret(path.read_bytes(), path)

    def test_4_secret_survives_restarts_and_the_loss_of_one_key_file(self) -> None:
        for node in reversed(self.nodes):
            node.stop()
            self.assertEqual((node.directory / "cluster.key").stat().st_mode & 0o777, 0o600)
        (self.nodes[0].directory / "cluster.key").unlink()
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            self.wait_for_secret(node)

    def test_5_secret_is_not_rotated_while_a_node_of_the_host_is_offline(self) -> None:
        first, second = self.nodes
        first.ctl("host create h2 --nqn " + nqn("h2") + " --authenticate")
        second.ctl("disk create /dev/sim1")
        second.ctl("volume create v2 --size 1G --redundancy none --include node=n2")
        second.ctl("volume attach v2 h2")
        second.stop()
        wait_until("n2 is offline", lambda: "offline" in first.ctl("node list"))
        self.assertIn("node 'n2' is offline", first.run("host set h2 --rotate-secret").stderr)
        first.ctl("host set h1 --rotate-secret")


if __name__ == "__main__":
    main(failfast=True)
