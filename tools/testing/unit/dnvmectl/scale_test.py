#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Concurrent requests through different nodes, with a real etcd.

    scale_test.py BIN-DIRECTORY
"""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from sim_cluster import SimClusterCase, main, nqn

VOLUMES = 200
MIRROR = "--size 1G --redundancy raid1 --standbys 1"


class ConcurrencyTest(SimClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        for number in range(3):
            node = cls.start_node(config="[node]\nlease_s = 120\n", log_level="info")
            if number == 0:
                node.ctl(f"cluster init {node.options}")
            else:
                cls.join(node)
        cls.wait_for_voters(3)
        for node in cls.nodes:
            node.retry(f"disk create /dev/sim0 --name disk-{node.name}")

    def at_once(self, commands: list[str]) -> list[str]:
        """Returns the error of each command that fails."""
        with ThreadPoolExecutor(len(commands)) as pool:
            futures = [pool.submit(self.nodes[number % 3].run, command)
                       for number, command in enumerate(commands)]
        results = [future.result() for future in futures]
        return [result.stderr for result in results if result.returncode != 0]

    def test_1_a_name_is_given_once(self) -> None:
        errors = self.at_once([f"volume create same {MIRROR}"] * 6)
        self.assertEqual(["already exists" in error for error in errors], [True] * 5, errors)
        self.nodes[0].ctl("volume delete same --yes")

    def test_2_concurrent_creates_succeed_and_share_nothing(self) -> None:
        self.assertEqual(self.at_once([f"volume create v{n} {MIRROR}" for n in range(VOLUMES)]), [])
        views = self.nodes[1].json("volume list")["volumes"]
        self.assertEqual(len(views), VOLUMES)
        portals = Counter((portal["address"], portal["port"]) for view in views
                          for controller in view["controllers"] for portal in controller["portals"])
        self.assertEqual(set(portals.values()), {1})
        self.assertLess(max(port for _, port in portals), 4420 + 1000)
        slices = sorted((member["disk_uuid"], member["offset_bytes"], member["size_bytes"])
                        for view in views for member in view["volume"]["legs"][0]["members"])
        for (disk, offset, size), (next_disk, next_offset, _) in zip(slices, slices[1:]):
            self.assertTrue(disk != next_disk or offset + size <= next_offset)

    def test_3_a_host_is_not_deleted_during_its_attach(self) -> None:
        for number in range(6):
            self.nodes[0].ctl(f"host create h{number} --nqn {nqn(f'h{number}')}")
            errors = self.at_once([f"volume attach v{number} h{number}",
                                   f"host delete h{number} --yes"])
            self.assertEqual(len(errors), 1, errors)

    def test_4_a_full_port_range_is_reported(self) -> None:
        node = self.nodes[0]
        refusal = node.run(f"node set {node.name} --port-count 1").stderr
        needed = refusal.split("give at least ")[1].split(",")[0]
        self.assertNotIn("NODE_PORTS_LOW", node.run("status").stdout)
        node.ctl(f"node set {node.name} --port-count {needed}")
        self.assertIn("NODE_PORTS_LOW", node.run("status").stdout)


if __name__ == "__main__":
    main(failfast=True)
