# SPDX-License-Identifier: Apache-2.0
"""A cluster of two kernels, when the runner was told so: store1 has 6.12, all others 6.1."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import MultiNode
from stage.load import Load


@pytest.mark.mixed_kernels
class KernelsTest(MultiNode):
    """Each node has a member that the other one writes to while it owns the volume."""

    def test_volumes_of_both(self) -> None:
        """One volume, served by the one and by the other."""
        old = self.nodes[1]
        old.ctl("volume create v1 --size 32M --redundancy raid1 --node store1 --standbys 1 "
                "--place 0.0=disk1 --place 0.1=disk2")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        for controller in (1, 0):
            self.activate(old, controller)
            self.assert_served_by(controller)
            load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
