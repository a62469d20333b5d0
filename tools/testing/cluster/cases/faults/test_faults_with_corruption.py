# SPDX-License-Identifier: Apache-2.0
"""A disk changes stored blocks, at random among node and network faults."""

from __future__ import annotations

from contextlib import contextmanager
from functools import wraps
from typing import Iterator

from rig.guest import Command

from cases.faults.test_faults import Fault, Faults
from cases.redundancy.test_checksums import BLOCK, DAMAGE_AT, KnownData, repaired_bytes
from cases.redundancy.test_scrub import Region, scrub
from stage import StorageNode, wait_until
from stage.raid import MIB


class FaultsWithCorruptionTest(Faults):
    """A mirror over both nodes. Each member is damaged in a region of its own, so every block has
    a good copy. The host reads those regions during the faults, and may get an error while that
    copy is unavailable, but never wrong data."""

    def test_host_gets_no_corrupt_data(self) -> None:
        device, nqn = self.connected_mirror(size=128 * MIB)
        # The known data is placed behind the first 64 MiB of the members. The load keeps those
        # dirty, and after a crash invariant 8 has an exception for them.
        self.host.machine.run(f"yes | dd of={device} bs=1M count=1 iflag=fullblock oflag=direct")
        self.host.machine.run(
            f"yes | dd of={device} bs=1M seek=64 count=63 iflag=fullblock oflag=direct")
        self.data = KnownData(self.host, device)
        self.regions = [Region(node, "v1", i, DAMAGE_AT + (64 + i) * MIB, MIB)
                        for i, node in enumerate(self.nodes)]
        wait_until("only the first region is dirty", lambda: all(int(node.machine.run(
            "dmsetup status --target dnvme-member | cut -d ' ' -f 6").stdout) <= 1
            for node in self.nodes))
        self.endure(device)
        self.assertEqual(scrub(self.nodes[1], "volume scrub v1 --rate 1G"), (0, 0))
        self.assertEqual(self.data.unreadable(), [])
        wait_until("the repairs are counted", lambda: repaired_bytes(self.nodes[1]) > 0)
        self.delete_leaves_nothing(nqn)

    def faults(self) -> list[Fault]:
        return [self.with_corruption(fault) for fault in super().faults()]

    def with_corruption(self, fault: Fault) -> Fault:
        @wraps(fault)
        @contextmanager
        def both(node: StorageNode) -> Iterator[None]:
            region = self.regions[self.nodes.index(node)]
            region.overwrite(self.chance.randrange(240) * BLOCK, self.chance.randint(1, 16) * BLOCK)
            self.readers.append(self.data.start_reading())
            with fault(node):
                yield
        return both

    def hurt(self, numbers: range) -> None:
        """Clears the counts, so that no disk is ever replaced."""
        self.readers: list[Command] = []
        super().hurt(numbers)
        for reader in self.readers:
            ran = reader.wait(timeout=1800)
            self.assertTrue(ran.ok, ran.stderr)
        for node in self.nodes:
            self.nodes[1].change(f"disk set {self.disk_of(node)} --clear-errors")
