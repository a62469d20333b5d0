# SPDX-License-Identifier: Apache-2.0
"""The owner measures the space of each snapshot with thin_ls."""

from __future__ import annotations

from stage import wait_until
from stage.case import NodeCase
from stage.snapshots import connected, delete_snapshots, fill


class SnapshotUsageTest(NodeCase):
    """One node and one host."""

    hosts = 1

    def test_used_and_exclusive_space(self) -> None:
        self.addCleanup(delete_snapshots, self.node)
        host = self.host[0]
        self.node.ctl("volume create v1 --size 32M --thin --redundancy none --legs 2")
        with connected(self.node, host, "v1") as device:
            host.machine.run(fill(device, "old", 8))
            self.node.ctl("snapshot create v1 s1")
            host.machine.run(fill(device, "new", 2))
        self.node.ctl("snapshot create v1 s2")
        wait_until("the snapshots are measured", lambda: self.usage_mib() == [(8, 2), (8, 0)])
        delete_snapshots(self.node)
        self.delete("v1")

    def usage_mib(self) -> list[tuple[int, int]]:
        return [(int(view.get("used_bytes", -1)) >> 20, int(view.get("exclusive_bytes", -1)) >> 20)
                for view in self.node.ctl_json("snapshot list")["snapshots"]]
