#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The current build opens the stores, backups, keys and contexts that release 0.1.0 wrote.

    format1_test.py BIN-DIRECTORY

See tools/testing/fixtures/format-1/README.md.
"""

import subprocess
import time
import unittest
from contextlib import suppress
from typing import Any

import format1
import staged_client  # noqa: F401
from format1 import beside, expected, is_kept, shown, values
from sim_cluster import Client, Node, SimClusterCase, main, nqn, wait_until

import dnvme

DAY_S = 86400


class FixtureTests(unittest.TestCase):
    """The tests of both kinds of store."""

    archive: str

    def unpack(self, count: int = 1) -> list[Node]:
        return self.enterContext(format1.stopped_nodes(SimClusterCase.programs, count,
                                                       format1.FIXTURES / self.archive))

    def assert_shown(self, node: Node, scenario: str) -> None:
        """The node shows every value that the release showed, once it has examined its state."""
        wanted = expected(node, scenario)
        self.assertTrue(wanted["/host secret secret1/dhchap_secret"])
        differences: dict[str, Any] = {}

        def is_shown() -> bool:
            found = values(shown(node))
            differences.clear()
            differences.update({path: f"{found.get(path)!r} instead of {value!r}"
                                for path, value in wanted.items()
                                if not is_kept(path, value, found)})
            return not differences

        with suppress(TimeoutError):
            wait_until("the node shows the same as the release", is_shown)
        self.assertFalse(differences)

    def test_backup_is_restored_and_checked_against_the_rollback_guard(self) -> None:
        (node,) = self.unpack()
        format1.lose_store(node)
        node.start()
        refused = node.run(f"cluster restore {beside(node, 'outdated.backup')}")
        self.assertIn("--force", refused.stderr)
        format1.restore(node)
        self.assert_shown(node, "restored")

    def test_store_is_recovered_from_the_records_on_the_disks(self) -> None:
        (node,) = self.unpack()
        format1.lose_store(node)
        node.start()
        format1.recover(node)
        self.assert_shown(node, "recovered")


class SingleNodeTest(FixtureTests):
    archive = "single-node.tar.xz"

    def test_sqlite_store_opens_and_survives_a_change(self) -> None:
        (node,) = self.unpack()
        node.start()
        self.assert_shown(node, "reopened")
        wait_for_highest_level(node)
        node.ctl(f"host create new --nqn {nqn('new')}")
        node.ctl("host delete new --yes")
        node.stop()
        node.start()
        self.assert_shown(node, "reopened")

    def test_configuration_with_every_key_is_valid(self) -> None:
        (node,) = self.unpack()
        subprocess.run([node.programs / "dnvmed", "--check-config", "--config",
                        beside(node, "every-key.toml")], check=True)


class ClusterTest(FixtureTests):
    archive = "cluster.tar.xz"

    def test_managed_store_opens_and_contexts_survive_the_upgrade(self) -> None:
        self.enterContext(format1.reserved_ports())
        nodes = self.unpack(3)
        first = nodes[0]
        authority = (first.state / "ca.pem").read_text()
        format1.start(nodes)
        wait_for_highest_level(first)
        wait_until("each node has the rotated certificate authority", lambda: all(
            (node.state / "ca.pem").read_text().count("BEGIN") > authority.count("BEGIN")
            for node in nodes))
        self.assert_shown(first, "reopened")
        self.assertEqual(first.store_roles(), {"n1": "voter", "n2": "voter", "n3": "voter"})
        self.assert_contexts(first)

    def assert_contexts(self, node: Node) -> None:
        """A credential of format 1 lasts for at most ten years. The guest test of these fixtures
        sets its clock, and so uses a context at any date."""
        def info(name: str) -> subprocess.CompletedProcess[str]:
            return Client(node.programs, "--context", beside(node, f"{name}.context")).run(
                "-o json info")

        ends = [one["expires_unix_s"] for one in format1.credentials(node)]
        if time.time() > min(ends) - DAY_S:
            self.assertIn("CREDENTIAL_EXPIRING", node.problems())
            return
        with dnvme.Client(context=beside(node, "operator.context")) as client:
            self.assertEqual([view.host.name for view in client.hosts()], node.names("host"))
        for role in ("admin", "operator", "viewer", "host"):
            self.assertIn(f'"role": "{role}"', info(role).stdout)
        self.assertIn("revoked or unknown", info("revoked").stderr)


def wait_for_highest_level(node: Node) -> None:
    def has_risen() -> bool:
        level = node.json("cluster feature-level")
        return bool(level["level"] == level["supported"])

    wait_until("the feature level rises", has_risen)


del FixtureTests

if __name__ == "__main__":
    main()
