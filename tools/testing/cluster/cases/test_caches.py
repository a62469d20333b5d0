# SPDX-License-Identifier: Apache-2.0
"""Disks with a cache that is lost with the power, and a host that never asks for a flush."""

from __future__ import annotations

from cases.test_handover import Apart
from stage import StorageNode
from stage.load import Load

# At most. md flushes its members whenever it writes their superblocks, as after 200 ms without a
# write, and a power cut that comes right then finds nothing to lose.
POWER_CUTS = 6
# What dnvmed would put back at once if it ran. From the bottom: each device looks whether those
# below it have a cache when it gets its table.
DO_NOT_WRITE_THROUGH = """
set -e
for kind in rmeta rdata raid tmeta tdata pool thin leg front; do
    for device in $(dmsetup ls | grep -oE "^dnvme-$kind-[^[:space:]]*"); do
        dmsetup suspend $device
        dmsetup table $device |
            sed 's/ 3 write_through / 2 /; s/ 2 hold_on_error write_through/ 1 hold_on_error/' |
            dmsetup reload $device
        dmsetup resume $device
    done
done
! dmsetup table | grep write_through
"""


class CachesTest(Apart):
    """A mirror over both nodes, on blocks that nobody has written before; store1 owns it."""

    further_disks = []
    volatile = True

    def test_what_was_acknowledged_stays(self) -> None:
        """The owner's node loses its power, and then the one that has taken over."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror(flushes=False)
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        second.machine.power_cut()
        self.boot(first, second)
        self.wait_served_by(1)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_without_write_through_some_is_lost(self) -> None:
        """Both nodes lose their power at once."""
        device, nqn = self.connected_mirror()
        self.assertTrue(any(self.loses_writes(device) for _ in range(POWER_CUTS)),
                        f"{POWER_CUTS} power cuts have done no harm")
        self.delete_leaves_nothing(nqn)

    def loses_writes(self, device: str) -> bool:
        """Of a new load, by one power cut."""
        load = Load(self.host, device, flushes=False)
        for node in self.nodes:
            node.stop_daemon("KILL")
        self.nodes[0].machine.run(DO_NOT_WRITE_THROUGH)
        load.wait_writes()
        for node in self.nodes:
            node.machine.power_cut()
        load.stop()
        self.boot(*self.nodes)
        self.wait_served_by(0)
        return load.has_lost_writes()

    @staticmethod
    def boot(*nodes: StorageNode) -> None:
        for node in nodes:
            node.machine.power_on()
        for node in nodes:
            node.machine.wait_ready()
            node.start_daemon()
