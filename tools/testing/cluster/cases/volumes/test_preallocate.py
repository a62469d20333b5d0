# SPDX-License-Identifier: Apache-2.0
"""A preallocated volume gets all its blocks while a host uses it."""

from __future__ import annotations

from cases.failover.test_owner_change import MultiNode
from stage import wait_until
from stage.growth import MIB, grow
from stage.load import Load

SIZE = 32 * MIB


class PreallocateTest(MultiNode):
    """A mirror over both nodes."""

    def wait_preallocated(self, size: int) -> None:
        """Waits until both nodes and dm-thin report that all blocks are mapped."""
        def is_complete() -> bool:
            views = [node.ctl_json("volume show v1") for node in self.nodes]
            return all(int(view.get("preallocation_left_bytes", -1)) == 0 for view in views)
        wait_until("all blocks are mapped", lambda: self.mapped_bytes() == size)
        wait_until("the preallocation is complete", is_complete)

    def mapped_bytes(self) -> int:
        # <name>: <start> <length> thin <mapped sectors> ...
        lines = [line.split() for node in self.nodes for line in
                 node.machine.run("dmsetup status --noflush --target thin").stdout.splitlines()]
        return sum(int(words[4]) * 512 for words in lines if "thin" in words)

    def test_resize_and_switchover_under_load(self) -> None:
        device, nqn = self.connected_mirror("--preallocate", SIZE)
        self.wait_preallocated(SIZE)
        self.host.machine.run(["blkdiscard", "--force", device])
        self.assertEqual(self.mapped_bytes(), SIZE, "discards are ignored")
        load = Load(self.host, device)
        grow(self.nodes[0], "v1", self.host, device, 32)
        self.activate(self.nodes[1], 1)
        self.wait_preallocated(2 * SIZE)
        load.wait_writes()
        load.assert_verified()
        self.assertRegex(self.nodes[0].ctl("volume show v1").stdout, r"preallocation +complete")
        self.delete_leaves_nothing(nqn)

    def test_power_cut_during_the_pass(self) -> None:
        """The next owner continues it, and replaces the blocks that the crash has leaked."""
        first = self.nodes[0]
        device, nqn = self.connected_mirror("--preallocate", SIZE)
        self.wait_preallocated(SIZE)
        grow(first, "v1", self.host, device, 480)
        wait_until("the pass is a job", lambda: "preallocate" in first.ctl("job list").stdout)
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load = Load(self.host, device, fresh=16 * SIZE)
        first.boot()
        self.wait_preallocated(16 * SIZE)
        load.assert_verified()
        self.wait_whole()
        self.delete_leaves_nothing(nqn)

    def test_multi_active_volume(self) -> None:
        self.nodes[0].ctl(f"volume create v1 --size {SIZE} --legs 2 --actives 2 --preallocate")
        self.wait_preallocated(SIZE)
        self.delete_all()
