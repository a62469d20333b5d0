# SPDX-License-Identifier: Apache-2.0
"""The next owner connects while the one before still serves."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Iterator

import pytest

from stage import StorageNode, wait_until

from cases.faults.test_faults import Faults
from cases.failover.test_owner_change import awaits_new_owner

KEEP_OPEN = "exec 3<$(echo /dev/mapper/dnvme-thin-*) && echo open && exec sleep infinity"
# Its inode is another one if a connection was made anew.
CONTROLLERS = "stat -c '%n %i' /sys/class/nvme/*"


class PreconnectTest(Faults):
    """The owner cannot let go at first: somebody has a device of its leg open."""

    def test_connection_leads_nowhere_until_the_owner_has_let_go(self) -> None:
        second = self.nodes[1]
        with self.invited() as connection:
            self.assertNotIn("nvme", second.machine.run("ls /sys/block").stdout)
            self.user.kill()
            self.wait_served_by(1)
            self.assertEqual(second.machine.run(CONTROLLERS).stdout, connection)

    @pytest.mark.soak
    def test_owner_is_lost_before_that(self) -> None:
        with self.invited(), self.loses_power(self.nodes[0]):
            self.wait_served_by(1, "degraded")

    @pytest.mark.soak
    def test_so_is_the_next_one_which_returns_with_its_connection(self) -> None:
        first, second = self.nodes
        with self.invited(), self.stands_still(second):
            self.user.kill()
            wait_until("store1 serves again", lambda: self.has_it_back(first))

    def has_it_back(self, node: StorageNode) -> bool:
        volume = node.record("v1")
        return not volume.get("owner", 0) and not awaits_new_owner(volume)

    @contextmanager
    def invited(self) -> Iterator[str]:
        """Under a load; gives CONTROLLERS as they were at first. Afterwards all has to be well."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        self.user = first.machine.start(KEEP_OPEN)
        wait_until("it is open", lambda: "open" in self.user.output("stdout"))

        def is_decided() -> bool:
            second.ctl("volume activate v1 --controller 1", check=False)
            return bool(second.record("v1").get("owner", 0))

        with self.states_if_it_fails():
            wait_until("the change is on record", is_decided)
            wait_until("store2 is connected", lambda: " live" in self.connections(second))
            connection = second.machine.run(CONTROLLERS).stdout
            load.wait_writes()
            yield connection
            wait_until("all is well", self.is_well)
            load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
