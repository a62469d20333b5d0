# SPDX-License-Identifier: Apache-2.0
"""A standby is added to a volume and removed again while a stock host writes."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import OwnerCase
from stage import wait_until
from stage.load import Load


@pytest.mark.soak
class StandbysTest(OwnerCase):
    """store1 owns the volume, store2 gets the standby."""

    def test_mirror(self) -> None:
        self.get_one_and_lose_it("--redundancy raid1 --place 0.0=disk1 --place 0.1=disk2")

    def test_volume_on_one_node(self) -> None:
        """Its only member gets a gate, below a thin pool that is in use."""
        self.get_one_and_lose_it("--place 0.0=disk1")

    def test_mirror_whose_owner_is_gone_already(self) -> None:
        """The host's writes wait until it has the new controller, and it sees no error."""
        first, second = self.nodes
        first.ctl("volume create v1 --size 64M --standbys 0 --node store1 --redundancy raid1 "
                  "--place 0.0=disk1 --place 0.1=disk2")
        device, nqn = self.attached("v1", controllers=1)
        load = Load(self.host, device)
        first.machine.power_cut()
        wait_until("the problem suggests a standby",
                   lambda: "--standbys 1" in second.ctl_json("volume show v1").get("problem", ""))
        second.ctl("volume set v1 --standbys 1")
        forced = second.ctl("volume activate v1 --controller 1 --force", check=False)
        self.assertIn("so no lease stops its owner", forced.stderr)
        second.ctl("volume activate v1 --controller 1 --force-stale -yy", check=False)
        self.wait_served_by(1, "degraded")
        self.connect_to(1, nqn)
        load.wait_writes()
        first.boot()
        self.wait_served_by(1)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def get_one_and_lose_it(self, options: str) -> None:
        first, second = self.nodes
        first.ctl(f"volume create v1 --size 64M --standbys 0 --node store1 {options}")
        device, nqn = self.attached("v1", controllers=1)
        load = Load(self.host, device)
        second.ctl("volume set v1 --standbys 1")
        self.assertTrue(self.has_lease())
        self.connect_to(1, nqn)
        for controller in (1, 0):
            load.wait_writes()
            wait_until("the last change is done", lambda: self.jobs() == [])
            self.activate(first, controller)
        load.wait_writes()
        wait_until("the last change is done", lambda: self.jobs() == [])
        second.ctl("volume set v1 --standbys 0")
        self.assertFalse(self.has_lease())
        self.assertNotIn("dnvme-frontend-", second.leftovers())
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def has_lease(self) -> bool:
        return "lease_ms" in self.nodes[0].machine.run("dmsetup table --target dnvme").stdout
