# SPDX-License-Identifier: Apache-2.0
"""A stretched cluster: two sites with a node each, and a witness, which is with the host."""

from __future__ import annotations

from cases.test_handover import Apart
from stage import wait_until
from stage.case import soak_only
from stage.load import Load


@soak_only
class SitesTest(Apart):
    """store1 is site a, which the volume prefers; store2 is site b."""

    leaves_guests = False

    def test_failures_of_a_stretched_cluster(self) -> None:
        """Each time the expected site serves, and all is well again without an operator."""
        first, second = self.nodes
        for node, site in ((first, "a"), (second, "b")):
            first.ctl(f"node set {node.machine.name} --label site={site}")
        first.ctl("volume create v1 --size 64M --redundancy raid1 --standbys 1 --preferred-site a")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        self.assert_served_by(0)

        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        first.boot()
        self.wait_served_by(0)

        # The links between the sites. Both reach the witness and the host.
        self.rig.partition(first.machine, second.machine)
        self.wait_served_by(0, "degraded")
        load.wait_writes()
        self.rig.heal()
        self.wait_served_by(0)

        # The switch between everybody.
        for node in self.nodes:
            node.machine.set_link(False)
        wait_until("the host reaches nobody", lambda: "live" not in self.host.states())
        for node in self.nodes:
            node.machine.set_link(True)
        load.wait_writes()
        self.wait_served_by(0)

        self.assert_served_by(0)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
