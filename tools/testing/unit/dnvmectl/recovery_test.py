#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""`cluster scan` and `cluster recover` on simulated nodes.

    recovery_test.py BIN-DIRECTORY
"""

import json
from itertools import count
from pathlib import Path
from typing import Any

from sim_cluster import Node, SimClusterCase, main, nqn, wait_until

NUMBERS = count()


class RecoveryTest(SimClusterCase):
    """n1 to n3 have one disk each. Each test recovers their scans on further, empty nodes."""

    examiner: Node

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.form_cluster(3)
        cls.wait_for_voters(3)
        for node in cls.nodes:
            node.retry(f"disk create /dev/sim0 --name d{node.name[1]}")
        cls.nodes[0].retry(f"host create h1 --nqn {nqn('h1')}")
        cls.examiner = cls.start_node()

    def ctl(self, *commands: str) -> None:
        for command in commands:
            self.nodes[0].retry(command)

    def scan(self, number: int) -> Path:
        file = self.directory / f"{next(NUMBERS)}.scan"
        self.nodes[number - 1].ctl(f"cluster scan {file}")
        return file

    def report(self, *files: Path) -> Any:
        done = self.examiner.run(f"-o json cluster recover {' '.join(map(str, files))} --dry-run")
        return json.loads(done.stdout or "{}")

    def scan_when(self, number: int, **snapshots: int) -> Path:
        """A scan whose copy has exactly these volumes, with so many snapshots."""
        files = []

        def is_current() -> bool:
            files.append(self.scan(number))
            return snapshots == {volume["name"].partition("/")[0]: volume["snapshots"]
                                 for volume in self.report(files[-1]).get("volumes", [])}

        wait_until(f"disk {number} has {snapshots}", is_current)
        return files[-1]

    def tearDown(self) -> None:
        for name in self.nodes[0].ctl("-q snapshot list").split():
            self.ctl(f"snapshot delete {name} --yes")
        for name in self.nodes[0].names("volume"):
            self.nodes[0].run(f"volume detach {name} h1")
            self.ctl(f"volume delete {name} --yes")
        super().tearDown()

    def test_all_kinds_of_volumes_return(self) -> None:
        self.ctl("volume create a --size 1G --redundancy raid5", "volume attach a h1",
                 "volume create b --size 1G --redundancy raid1:3", "snapshot create b s",
                 "volume create c --from b@s", "volume create m --size 1G --replicas 3",
                 "volume create x --size 1G --redundancy raid1:3 --actives 2")
        files = [self.scan_when(number, a=0, b=1, c=0, m=0, x=0) for number in (1, 2, 3)]
        node, command = self.start_node(), f"cluster recover {' '.join(map(str, files))}"
        self.assertIn("--yes", node.run(command).stderr)
        self.assertEqual(node.names("volume"), [])
        node.ctl(f"{command} --yes")
        for noun in ("node", "disk", "host", "volume", "snapshot"):
            self.assertEqual(node.names(noun), self.nodes[0].names(noun))
        before, after = (one.json("volume show a")["volume"] for one in (self.nodes[0], node))
        self.assertEqual(after["hosts"], ["h1"])
        self.assertEqual(after["legs"][0]["members"], before["legs"][0]["members"])
        self.assertGreater(int(after["epoch"]), int(before["epoch"]))
        self.assertIn("empty store", node.run(f"{command} --yes").stderr)

    def test_outdated_copy_brings_nothing_back(self) -> None:
        mirror = "--size 1G --redundancy raid1 --place 0.0=d1 --place 0.1=d2"
        self.ctl(f"volume create a {mirror}", "snapshot create a s", f"volume create b {mirror}")
        old = self.scan_when(2, a=1, b=0)
        self.ctl("snapshot delete a@s --yes", "volume delete b --yes", "volume rename a c")
        report = self.report(old, self.scan_when(1, c=0), self.scan(3))
        self.assertEqual([(one["name"], one["snapshots"]) for one in report["volumes"]], [("c", 0)])
        self.assertRegex(report["left_out"][0], "^volume b ")
        self.assertEqual(report["undecided"], [])

    def test_encrypted_volume_is_pointed_out(self) -> None:
        self.ctl("volume create a --size 1G --redundancy raid1:3 --encrypt",
                 "volume create b --size 1G --redundancy raid1:3")
        report = self.report(*(self.scan_when(number, a=0, b=0) for number in (1, 2, 3)))
        self.assertEqual([one["name"] for one in report["volumes"]
                          if any("cluster.key" in note for note in one["notes"])], ["a"])

    def test_missing_disk_needs_force(self) -> None:
        self.ctl("volume create a --size 1G --redundancy raid1 --place 0.0=d1 --place 0.1=d2")
        node = self.start_node()
        command = f"cluster recover {self.scan_when(1, a=0)} {self.scan_when(3)} --yes"
        refused = node.run(command)
        self.assertIn("undecided: disk d2 of node n2: it was not scanned", refused.stdout)
        self.assertIn("undecided: volume a: d2 was not scanned", refused.stdout)
        self.assertEqual((refused.returncode != 0, node.names("volume")), (True, []))
        node.ctl(f"{command} --force")
        self.assertEqual(node.names("volume"), ["a"])

    def test_bad_input(self) -> None:
        self.assertIn("no disk has a copy", self.examiner.run("cluster recover").stderr)
        file = self.scan_when(1)
        self.assertIn("exists", self.nodes[0].run(f"cluster scan {file}").stderr)
        file.write_bytes(file.read_bytes()[:-2])
        self.assertIn("is damaged", self.examiner.run(f"cluster recover {file}").stderr)


if __name__ == "__main__":
    main()
