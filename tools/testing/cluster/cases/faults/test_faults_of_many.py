# SPDX-License-Identifier: Apache-2.0
"""Random faults on three nodes with several kinds of volume, while management requests run."""

from __future__ import annotations

from contextlib import AbstractContextManager, contextmanager
from typing import Iterator

import pytest

from cases.faults.test_faults import Fault, Faults, asked
from rig.guest import Command
from stage import StorageNode, wait_until
from stage.cluster import TAKES_HEADS

VOLUMES = {
    "copies": "--size 64M --redundancy raid1:3 --node store1 --standbys 2",
    "thin": "--size 512M --redundancy raid1 --thin --node store2 --standbys 1",
    "spread": "--size 64M --legs 3 --redundancy raid1 --actives 3 --node store3 --standbys 1",
    "plain": "--size 64M --node store1 --standbys 1 --place 0.0=disk3",
}
CONTROLLERS = {"copies": 3, "thin": 2, "spread": 3, "plain": 2}
# Fills a range of the thin volume beyond the blocks of the load. The data is not zeroes, because a
# block whose mapping is lost reads as zeroes.
FILL = "yes {at} | dd of={device} bs=1M seek={at} count=32 iflag=fullblock oflag=direct"
IS_FILLED = ("cmp <(yes {at} | head -c 32M) "
             "<(dd if={device} bs=1M skip={at} count=32 iflag=direct status=none)")
MOST_FILLS = 6
# The volumes and legs for which the test requests owner changes.
MOVED = (*VOLUMES, "spread/0", "spread/1", "spread/2")
# An unused volume that the test creates and deletes.
VISITOR = "visitor"


@pytest.mark.soak
class FaultsOfManyTest(Faults):
    """All three nodes may have a fault at the same time."""

    storage_nodes = 3
    further_disks = []

    def test_no_write_is_lost_or_lands_late(self) -> None:
        for name, options in VOLUMES.items():
            self.nodes[0].ctl(f"volume create {name} {options}")
        self.connected = {name: self.attached(name, CONTROLLERS[name]) for name in VOLUMES}
        self.fills: list[Command] = []
        self.endure(*(device for device, _ in self.connected.values()))
        self.assertTrue(self.fills, "the thin volume was never filled")
        for fill in self.fills:
            self.assertTrue(fill.wait().ok, "a thin volume has run full")
        for number in range(min(len(self.fills), MOST_FILLS)):
            self.host.machine.run(self.of_fill(IS_FILLED, number))
        self.delete_all()

    def hurt(self, numbers: range) -> None:
        """Starts a fill with the first fault, because the random choice may never pick one."""
        if not self.fills:
            self.start_fill()
        super().hurt(numbers)

    def healths(self) -> dict[str, str]:
        views = self.nodes[1].ctl_json("volume list")["volumes"]
        return {view["volume"]["name"]: view["health"] for view in views}

    def are_volumes_well(self) -> bool:
        return (set(self.healths().values()) == {"ok"}
                and not self.jobs(asked=1))

    # --- additional faults and requests ---

    def faults(self) -> list[Fault]:
        return [*super().faults(), self.moves_another_one, self.is_in_maintenance,
                self.resizes_a_volume, self.creates_a_volume, self.deletes_a_volume,
                self.has_a_disk_that_hangs, self.sees_a_volume_fill]

    def gets_the_volume(self, node: StorageNode) -> AbstractContextManager[None]:
        return asked(node, f"volume activate copies --controller {self.nodes.index(node)}")

    def moves_another_one(self, node: StorageNode) -> AbstractContextManager[None]:
        return asked(node, f"volume activate {self.chance.choice(MOVED)} "
                           f"--controller {self.chance.randrange(2)}")

    def resizes_a_volume(self, node: StorageNode) -> AbstractContextManager[None]:
        return asked(node, f"volume resize {self.chance.choice(list(VOLUMES))} --size +8M")

    def creates_a_volume(self, node: StorageNode) -> AbstractContextManager[None]:
        return asked(node, f"volume create {VISITOR} --size 16M --redundancy raid1 --standbys 1")

    def deletes_a_volume(self, node: StorageNode) -> AbstractContextManager[None]:
        return asked(node, f"volume delete {VISITOR} --yes")

    @contextmanager
    def sees_a_volume_fill(self, _node: StorageNode) -> Iterator[None]:
        self.start_fill()
        yield

    def start_fill(self) -> None:
        self.fills.append(self.host.machine.start(self.of_fill(FILL, len(self.fills))))

    def of_fill(self, script: str, number: int) -> str:
        device, _ = self.connected["thin"]
        return script.format(device=device, at=1 + 32 * (number % MOST_FILLS))

    @contextmanager
    def is_in_maintenance(self, node: StorageNode) -> Iterator[None]:
        name = node.machine.name
        with asked(node, f"node maintenance {name} on"):
            yield

        def has_ended() -> bool:
            node.ctl(f"node maintenance {name} off", check=False)
            return "evacuation" not in node.ctl_json(f"node show {name}")["node"]

        wait_until(f"the maintenance of {name} has ended", has_ended)


@pytest.mark.soak
class FaultsWithHeadsTest(FaultsOfManyTest):
    """The nodes use heads over the legs of the volume `spread`."""

    kernel_arguments = TAKES_HEADS
