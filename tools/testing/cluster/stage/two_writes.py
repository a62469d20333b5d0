# SPDX-License-Identifier: Apache-2.0
"""Two writes to one block, the first of which is held back by the disk below: whether its first
copy can land after the second one shows what orders them."""

from __future__ import annotations

from rig import Machine
from rig.guest import Command

from stage.conditions import wait_until

# Writes a block of A, as often as it takes until that is done, and then a block of B.
COMMAND = """
put() {{ head -c 4096 /dev/zero | tr '\\0' $1 |
    dd of=$2 bs=4096 seek={block} oflag=direct iflag=fullblock conv=nocreat status=none; }}
for letter in A B; do
    until put $letter {device}; do sleep 1; done
done
"""


def directory_of(machine: Machine, serial: str) -> str:
    """Of a disk, in sysfs."""
    return machine.run(f"dirname $(grep -lx {serial} /sys/block/vd*/serial)").stdout.strip()


def has_write(machine: Machine, directory: str) -> bool:
    return machine.run(["cat", f"{directory}/inflight"]).stdout.split()[1] != "0"


def hang(machine: Machine, serial: str, cause: str = "true") -> Command:
    """Returns when a disk has a write that it keeps until release_write(). Where it has no load,
    the command `cause` brings that about, and is returned."""
    disk = directory_of(machine, serial)
    machine.hold_next_write(serial)
    started = machine.start(cause)
    wait_until(f"{serial} has a write", lambda: has_write(machine, disk))
    return started


class TwoWrites:
    """In flight from the start, with the first one in the disk."""

    def __init__(self, client: Machine, device: str, store: Machine, serial: str) -> None:
        """`device` of the client, whose last block nobody else uses: a word of the shell, expanded
        anew for each write. `serial`: of the disk, in `store`."""
        self.client = client
        self.device = device
        self.store = store
        self.serial = serial
        self.disk = directory_of(store, serial)
        self.block = int(client.run(f"blockdev --getsz {device}").stdout) // 8 - 1
        store.hold_next_write(serial)
        self.writes = client.start(COMMAND.format(device=device, block=self.block))
        wait_until("the disk has the first write", self.is_disk_busy)

    def is_disk_busy(self) -> bool:
        return has_write(self.store, self.disk)

    def are_done(self) -> bool:
        """As far as the client knows."""
        return self.writes.ended()

    def releases(self) -> None:
        """Have the disk do what it holds, and wait until nobody has anything more to do."""
        self.store.release_write(self.serial)
        ran = self.writes.wait(timeout=600)
        assert ran.status == 0, ran.stderr
        wait_until("the disk is idle", lambda: not self.is_disk_busy())

    def last(self) -> str:
        """What is there now. CommandFailed: it cannot be read."""
        return self.client.run(f"set -o pipefail; dd if={self.device} bs=4096 skip={self.block} "
                               "count=1 iflag=direct status=none | cut -b 1").stdout[0]
