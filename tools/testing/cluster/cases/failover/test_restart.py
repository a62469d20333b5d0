# SPDX-License-Identifier: Apache-2.0
"""A volume whose members are on another node than its owner, which loses its power."""

from __future__ import annotations

import pytest

from rig import Machine
from stage import wait_until
from stage.cluster import DEFAULT_PROBE, ClusterCase
from stage.guests import kernel
from stage.host import argument_of
from stage.load import Load
from stage.two_writes import TwoWrites


# The device of a remote namespace, as opposed to the device of one of its paths.
DEVICE = ("$(grep -lx {uuid} /sys/block/nvme*/uuid | grep -v /nvme[0-9]*c | "
          "sed -E 's,/sys/block/(.*)/uuid,/dev/\\1,')")


class RestartTest(ClusterCase):
    """store1 owns volume v1, without a standby; both halves of the mirror are on store2."""

    etcd_with_host = True
    keep_state = True
    further_disks = ["b"]
    timeouts = DEFAULT_PROBE

    @pytest.mark.soak
    def test_owner_loses_power_under_load(self) -> None:
        """Writes from before the power cut may still be in flight, so they are fenced first.

        A restart of only the daemon keeps the kernel state, and fences nothing.
        """
        first, second = self.nodes
        load, nqn = self.loaded_volume()
        before = self.epochs()
        first.stop_daemon("KILL")
        first.start_daemon()
        load.wait_writes()
        self.assertEqual(self.epochs(), before)
        self.assertNotIn("fence dm device", second.log())

        first.machine.power_cut()
        first.boot()
        wait_until("the volume serves again", lambda: first.health("v1") == "ok")
        self.assertEqual(self.epochs(), [epoch + 1 for epoch in before])
        self.assert_fenced_off()
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def test_write_is_sent_again(self) -> None:
        """The connection breaks while the disk holds a write, which must not overwrite the next
        write. The target prevents that by refusing new connections until the held write
        completes."""
        first, second = self.nodes
        first.ctl("volume create v1 --size 64M --redundancy raid1 --node store1 "
                  "--place 0.0=disk2 --place 0.1=disk2b")
        wait_until("the volume serves", lambda: first.health("v1") == "ok")
        member = next(uuid for uuid, disk in self.members() if disk == "disk2")
        # Retry if the member was dropped and rebuilt in the meantime, and so has neither write.
        while (last := self.last_of_two_writes(first.machine, member)) == "\0":
            pass
        self.assertEqual(last, "B", "a node writes to a member")

        second.ctl("volume create v2 --size 64M --node store2 --place 0.0=disk2")
        self.host.connect(second.ctl("volume attach v2 host1").stdout.strip())
        volume = second.record("v2")["uuid"]
        self.assertEqual(self.last_of_two_writes(self.host.machine, volume), "B",
                         "a host writes to a volume")

        # The target of Linux 6.1 already waits for all closed connections, whichever host they had.
        if kernel() != "6.1":
            second.stop_daemon()
            second.machine.run("echo N >/sys/module/nvmet_mpath_ext/parameters/pinned && "
                               "rmmod nvmet_mpath_ext")
            # Retry if the disk has held a write of dm-thin instead.
            wait_until("the first copy lands last",
                       lambda: self.last_of_two_writes(self.host.machine, volume) == "A")
            second.start_daemon()
        self.delete_all()

    def last_of_two_writes(self, first: Machine, uuid: str) -> str:
        """The letter in the block after both writes have completed and the disk is idle."""
        def refusals() -> int:
            """A host that authenticates is refused after its Connect, with the same status."""
            return sum(map(first.console.text().count,
                           ("controller is busy or not available", "Property Set error: 385")))

        before = refusals()
        writes = TwoWrites(first, DEVICE.format(uuid=uuid), self.nodes[1].machine, "disk2")
        controller = f"$(dirname $(grep -l {uuid} /sys/class/nvme/*/subsysnqn))"
        first.run(f"echo 1 > {controller}/reset_controller", check=False)
        wait_until("a new connection is there, or refused",
                   lambda: writes.are_done() or refusals() > before)
        writes.releases()
        # Both were done over the old connection if the disk has held a write of dm-raid instead.
        wait_until("the new connection is there",
                   lambda: first.run(f"cat {controller}/state").stdout.strip() == "live")
        return writes.last()

    def loaded_volume(self) -> tuple[Load, str]:
        """Starts a load on a new volume. Returns the load and the subsystem NQN."""
        first = self.nodes[0]
        first.ctl("volume create v1 --size 64M --redundancy raid1 --node store1 "
                  "--place 0.0=disk2 --place 0.1=disk2b")
        wait_until("the volume serves", lambda: first.health("v1") == "ok")
        line = first.ctl("volume attach v1 host1").stdout.strip()
        return Load(self.host, self.host.connect(line)), argument_of(line, "-n")

    def epochs(self) -> list[int]:
        """The epochs of the volume's frontend and of its leg."""
        volume = self.nodes[1].record("v1")
        return [int(volume["epoch"]), int(volume["legs"][0]["epoch"])]

    def assert_fenced_off(self) -> None:
        """Each member has its receipt, which its node gave after it had fenced the gate."""
        volume = self.nodes[1].record("v1")
        receipts = volume["owner_change"]["receipts"]
        self.assertEqual([receipt["drained"] for receipt in receipts], [True, True])
        for receipt in receipts:
            uuid = receipt["member"]
            log = self.nodes[1].log(up_to=f"record the receipt of member {uuid}")
            steps = [log.index(f"fence dm device dnvme-gate-{uuid}"),
                     log.index(f"remove dm device dnvme-gate-{uuid}"),
                     log.index(f"record the receipt of member {uuid}")]
            self.assertEqual(steps, sorted(steps))
