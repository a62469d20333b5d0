# SPDX-License-Identifier: Apache-2.0
"""The next owner connects to the members while the previous owner still serves."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Iterator

import pytest

from stage import StorageNode, wait_until

from cases.faults.test_faults import Faults
from cases.failover.test_owner_change import OwnerCase, awaits_new_owner

KEEP_OPEN = "exec 3<$(echo /dev/mapper/dnvme-thin-*) && echo open && exec sleep infinity"
# The inode number changes when a connection is recreated.
CONTROLLERS = "stat -c '%n %i' /sys/class/nvme/*"


class PreconnectTest(Faults, OwnerCase):
    """The owner cannot release its leg at first, because a process has the thin device open."""

    def test_connection_has_no_namespace_until_the_owner_has_released(self) -> None:
        second = self.nodes[1]
        with self.invited() as connection:
            self.assertNotIn("nvme", second.machine.run("ls /sys/block").stdout)
            self.user.kill()
            self.wait_served_by(1)
            self.assertEqual(second.machine.run(CONTROLLERS).stdout, connection)

    @pytest.mark.soak
    def test_owner_is_lost_before_it_has_released(self) -> None:
        with self.invited(), self.loses_power(self.nodes[0]):
            self.wait_served_by(1, "degraded")

    @pytest.mark.soak
    def test_paused_successor_returns_with_its_connection(self) -> None:
        first, second = self.nodes
        with self.invited(), self.stands_still(second):
            self.user.kill()
            wait_until("store1 serves again", lambda: self.has_it_back(first))

    def has_it_back(self, node: StorageNode) -> bool:
        volume = node.record("v1")
        return not volume.get("owner", 0) and not awaits_new_owner(volume)

    @contextmanager
    def invited(self) -> Iterator[str]:
        """Starts a blocked switchover under load, and yields the output of CONTROLLERS on store2.
        Afterwards the cluster must become healthy."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        self.user = first.machine.start(KEEP_OPEN)
        wait_until("the thin device is open", lambda: "open" in self.user.output("stdout"))

        def is_decided() -> bool:
            second.ctl("volume activate v1 --controller 1", check=False)
            return bool(second.record("v1").get("owner", 0))

        with self.states_if_it_fails():
            wait_until("the change is recorded", is_decided)
            wait_until("store2 is connected", lambda: " live" in self.connections(second))
            connection = second.machine.run(CONTROLLERS).stdout
            load.wait_writes()
            yield connection
            wait_until("the cluster is healthy", self.is_well)
            load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
