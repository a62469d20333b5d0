#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The managed etcd over years: its space, versions and voters. Each class has its own nodes.

    managed_store_test.py BIN-DIRECTORY [CLASS...]
"""

import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from sim_cluster import WAIT_LIMIT_S, Node, SimClusterCase, main, nqn, wait_until

ROOT = Path(__file__).resolve().parents[4]
MIB = 2**20
# The status of a node with several hundred volumes.
STATUS = bytes(25000)


def database_bytes(node: Node) -> int:
    return (node.state / "etcd/member/snap/db").stat().st_size


def heap_bytes(pid: int) -> int:
    found = re.search(r"RssAnon:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text())
    assert found
    return int(found[1]) * 1024


def voters(node: Node) -> set[str]:
    return {name for name, role in node.store_roles().items() if role == "voter"}


class StoreCase(SimClusterCase):
    def create_host(self, node: Node, name: str) -> None:
        node.ctl(f"host create {name} --nqn {nqn(name)}")
        self.assertIn(name, node.names("host"))


class SlowStoreTest(StoreCase):
    def test_commands_wait_until_their_timeout(self) -> None:
        self.form_cluster(1)
        node = self.nodes[0]
        self.create_credential("alice", "--role admin")
        os.kill(node.etcd_pids()[-1], signal.SIGSTOP)
        commands = [
            self.enterContext(subprocess.Popen(
                [*client.command, "--timeout", str(2 * WAIT_LIMIT_S), *command.split()], text=True,
                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
            for client, command in ((node, f"host create h1 --nqn {nqn('h1')}"),
                                    (node, "volume list"), (node, "cluster show"),
                                    (self.remote("alice"), f"host create h2 --nqn {nqn('h2')}"))]
        for command in commands:
            self.addCleanup(command.kill)
            assert command.stderr
            self.assertIn("waiting until --timeout", command.stderr.readline())
        refused = node.run(f"--timeout 2 host create h3 --nqn {nqn('h3')}")
        self.assertEqual(refused.returncode, 4)
        self.assertIn("STORE_UNREACHABLE", node.problems())
        self.assertEqual([command.poll() for command in commands], [None] * len(commands))
        os.kill(node.etcd_pids()[-1], signal.SIGCONT)
        self.assertEqual([command.wait() for command in commands], [0] * len(commands))
        self.assertEqual(node.names("host")[:2], ["h1", "h2"])


class FullStoreTest(StoreCase):
    """n1 is the voter, and n2 the learner."""

    def test_warning_then_alarm_then_recovery(self) -> None:
        self.form_cluster(2, config="quota_mib = 16\n")
        first, second = self.nodes
        wait_until("n2 is a learner", lambda: (second.state / "etcd/member/snap/db").exists())
        keys: list[str] = []
        with first.etcd_client() as etcd:
            def fill(size: int) -> bool:
                """Adds data until there is that much. Returns False if etcd refuses."""
                while len(keys) * len(STATUS) < size:
                    if etcd.put(f"/other/{len(keys)}", STATUS) != "OK":
                        return False
                    keys.append(f"/other/{len(keys)}")
                return True

            wait_until("two thirds are filled", lambda: fill(10 * MIB))
            wait_until("status warns", lambda: "STORE_NEARLY_FULL" in second.problems())
            self.create_host(second, "before")
            wait_until("status reports the alarm",
                       lambda: not fill(32 * MIB) and "STORE_FULL" in second.problems())
            for key in keys:
                wait_until("etcd deletes the key", lambda: etcd.delete(key) == "OK")
        wait_until("a change succeeds",
                   lambda: second.run(f"host create after --nqn {nqn('after')}").returncode == 0)
        # A learner that has joined late may keep a file of up to three quarters of the quota.
        wait_until("both databases have shrunk", lambda: all(
            (node.state / "etcd/member/snap/db").exists() and database_bytes(node) <= 12 * MIB
            for node in self.nodes))
        wait_until("status is clear", lambda: not {"STORE_FULL", "STORE_NEARLY_FULL"} &
                   first.problems().keys())
        self.assertIn("before", first.names("host"))


class ManyWritesTest(StoreCase):
    def test_memory_and_database_stay_bounded(self) -> None:
        self.form_cluster(1)
        node = self.nodes[0]
        pid, heap, database = node.etcd_pids()[-1], 0, 0
        with node.etcd_client() as etcd, ThreadPoolExecutor(8) as pool:
            for _ in range(200):
                codes = pool.map(lambda number: etcd.put(f"/other/{number % 100}", STATUS),
                                 range(1000))
                self.assertEqual(set(codes), {"OK"})
                heap, database = max(heap, heap_bytes(pid)), max(database, database_bytes(node))
        print(f"peak heap {heap // MIB} MiB, peak database {database // MIB} MiB")
        self.assertEqual(node.etcd_pids()[-1], pid)
        self.assertLess(heap, 400 * MIB)
        self.assertLess(database, 400 * MIB)
        self.create_host(node, "after")


class SitesTest(StoreCase):
    def test_third_location_saves_the_store(self) -> None:
        self.form_cluster(3)
        first = self.nodes[0]
        self.wait_for_voters(3)
        for name, site in (("n1", "a"), ("n2", "a"), ("n3", "b")):
            first.ctl(f"node set {name} --label site={site}")
        self.assertIn("site a is lost", first.problems()["STORE_SITE_CRITICAL"])
        self.join(self.start_node())
        first.ctl("node set n4 --label site=c")
        wait_until("each site has one voter", lambda: all(
            voters(node) == {"n1", "n3", "n4"} for node in self.nodes))
        self.assertNotIn("STORE_SITE_CRITICAL", first.problems())
        for lost in (self.nodes[:2], self.nodes[2:3]):
            for node in lost:
                node.stop(signal.SIGKILL)
            self.create_host(self.nodes[3], f"without-{lost[0].name}")
            for node in lost:
                node.start()


class DeadLearnerTest(StoreCase):
    def test_new_nodes_become_voters_and_damaged_member_is_replaced(self) -> None:
        self.form_cluster(2)
        first, second = self.nodes
        wait_until("n2 is a learner", lambda: first.store_roles()["n2"] == "learner")
        second.stop(signal.SIGKILL)
        for _ in range(2):
            self.join(self.start_node())
        wait_until("the new nodes vote", lambda: voters(first) == {"n1", "n3", "n4"})
        second.start()
        wait_until("n2 is a learner again", lambda: first.store_roles()["n2"] == "learner")

        third = self.nodes[2]
        third.stop()
        for path in (third.state / "etcd/member").glob("*/*"):
            path.write_bytes(b"damaged" * 10000)
        third.start()
        wait_until("n3 replaces its member", lambda: "removed the etcd member" in third.log())
        wait_until("all four are members again", lambda: sorted(
            first.store_roles().values()) == ["learner", "voter", "voter", "voter"])
        self.create_host(third, "after")


class VersionsTest(StoreCase):
    """Debian 12 has etcd 3.4, and Debian 13 has 3.5."""

    def start_with(self, etcd: Path) -> Node:
        link = self.directory / f"etcd-{len(self.nodes)}"
        link.symlink_to(etcd)
        return self.start_node(config=f'etcd_program = "{link}"\n')

    def upgrade(self, node: Node, etcd: Path) -> None:
        link = self.directory / f"etcd-{self.nodes.index(node)}"
        node.stop()
        link.unlink()
        link.symlink_to(etcd)
        node.start()
        wait_until(f"{node.name} runs 3.5", lambda: "version 3.5" in node.log())
        self.create_host(node, f"after-{node.name}")

    def test_upgrade_of_the_distribution(self) -> None:
        old, new = (Path(subprocess.run([ROOT / "tools/setup/fetch-etcd", suite], check=True,
                                        stdout=subprocess.PIPE, text=True).stdout.strip())
                    for suite in ("bookworm", "trixie"))
        first = self.start_with(old)
        first.ctl(f"cluster init {first.options}")
        for _ in range(2):
            self.join(self.start_with(old))
        self.wait_for_voters(3)
        for node in self.nodes:
            self.upgrade(node, new)
            wait_until("its member serves", lambda: self.serves(node))

        late = self.start_with(old)
        self.join(late)
        wait_until("status names the version", lambda: "cannot join members of version 3.5" in
                   first.problems().get("NODE_ETCD_UNUSABLE", ""))
        self.join(self.start_with(new))
        wait_until("n5 is a learner", lambda: first.store_roles().get("n5") == "learner")
        self.upgrade(late, new)
        self.wait_for_voters(5)
        self.assertEqual(len(first.names("host")), 4)

    @staticmethod
    def serves(node: Node) -> bool:
        with node.etcd_client() as etcd:
            return etcd.put("/other/probe", b"") == "OK"


if __name__ == "__main__":
    main()
