# SPDX-License-Identifier: Apache-2.0
"""A cluster of three kernels: store1 has 6.12, store2 backports, and store3 and the host 6.1."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from stage import wait_until
from stage.load import Load


@pytest.mark.mixed_kernels
class KernelsTest(MultiNode):
    """Each node has a member that the other nodes write to while they own the volume."""

    storage_nodes = 3

    def test_each_kernel_serves_the_volume(self) -> None:
        """Each node takes the volume over from each other node, under load."""
        asked = self.nodes[2]
        asked.ctl("volume create v1 --size 32M --redundancy raid1:3 --node store1 --standbys 2 "
                  "--place 0.0=disk1 --place 0.1=disk2 --place 0.2=disk3")
        wait_until("the volume serves", lambda: asked.health("v1") == "ok")
        device, nqn = self.attached("v1", controllers=3)
        load = Load(self.host, device)
        for controller in (1, 2, 0, 2, 1, 0):
            self.activate(asked, controller)
            self.wait_served_by(controller)
            load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
