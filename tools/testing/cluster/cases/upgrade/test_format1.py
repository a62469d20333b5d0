# SPDX-License-Identifier: Apache-2.0
"""The current build starts on the disks and the state directory that release 0.1.0 wrote.

See tools/testing/fixtures/format-1/README.md.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

from stage import StorageNode, format1, wait_until
from stage.guests import kernel, make_rig

UNPACK = "tar -xf $DNVME_RESULTS/state.tar -C /"


class Format1Test(unittest.TestCase):
    """The clock of the guest continues from the time of the fixture, so nothing has expired."""

    def setUp(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dnvme-")))
        subprocess.run(["tar", "--no-same-owner", "-xf", format1.ARCHIVE, "-C", directory],
                       check=True)
        expected = json.loads((directory / "expected.json").read_text())
        self.digests: dict[str, str] = expected["md5"]
        machine = format1.boot(self.enterContext(make_rig(self.id())), directory, kernel())
        for file in (directory / "state.tar", *directory.glob("*.stream")):
            shutil.copy(file, machine.results)
        machine.run(f"date -s @{expected['unix_s'] + 3600} && {UNPACK}")
        self.node = StorageNode(machine)

    def assert_contents(self) -> None:
        wait_until("all volumes serve", lambda: {"ok"} == {
            view["health"] for view in self.node.ctl_json("volume list")["volumes"]})
        self.assertEqual(format1.digests(self.node, *self.digests), self.digests)

    @pytest.mark.check
    def test_volumes_snapshots_and_streams_have_their_data(self) -> None:
        """The host uses its context file and its secret of format 1. The volumes get checksums."""
        node = self.node
        node.start_daemon()
        self.assert_contents()
        wait_until("all members are converted", lambda: all(
            member.get("checksums") for view in node.ctl_json("volume list")["volumes"]
            for leg in view["volume"]["legs"] for member in leg["members"]))
        self.assert_contents()

        for stream in ("full", "incremental"):
            node.machine.run(f"{node.bin}/dnvmectl snapshot import copy "
                             f"$DNVME_RESULTS/{stream}.stream")
        for name in ("s1", "s2"):
            node.change(f"volume attach copy@{name} store1")
        self.assertEqual(format1.digests(node, "copy@s1", "copy@s2"),
                         {f"copy@{name}": self.digests[f"striped@{name}"] for name in ("s1", "s2")})

    def test_lost_store_is_recovered_from_the_disks(self) -> None:
        node = self.node
        node.machine.run("cd /var/lib/dnvme && rm -r cluster store.db* /etc/dnvme/host.json")
        node.start_daemon()
        node.ctl("cluster recover --yes")
        node.ctl(f"cluster init --address {node.machine.address}")
        node.ctl("credential create new --role host --host store1 --file /etc/dnvme/host.json")
        self.assert_contents()
