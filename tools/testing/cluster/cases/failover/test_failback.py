# SPDX-License-Identifier: Apache-2.0
"""After a failover, a volume returns to its preferred node if failback is configured."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import OwnerCase
from stage.cluster import DEFAULT_PROBE


@pytest.mark.soak
class FailbackTest(OwnerCase):
    """Sets `failover.failback_s`, which is off by default."""

    timeouts = DEFAULT_PROBE._replace(failback_s=5)

    def test_volume_returns_to_the_preferred_node_once_healthy(self) -> None:
        """Afterwards both nodes can still show the history of the failover."""
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        first.machine.power_cut()
        self.wait_served_by(1, "degraded")
        load.wait_writes()
        first.boot()
        self.wait_served_by(0)
        self.assert_served_by(0)
        load.wait_writes()
        self.assertIn("the preferred owner, has been healthy",
                      second.ctl("failover show v1").stdout)
        self.assertRegex(second.ctl("events").stdout,
                         "(?s)is served under epoch 2, .*no receipt of disk disk1; receipt of disk "
                         "disk2.*the preferred owner")
        self.assertEqual([(one["epoch"], one["from_node"], one["node"])
                          for one in first.ctl_json("failover list")["failovers"]],
                         [(2, "store1", "store2"), (3, "store2", "store1")])
        self.assertRegex(first.ctl("failover show v1 --epoch 2").stdout,
                         "(?s)node store1 was offline.*receipt from disk disk2.*"
                         "store2 started serving")
        self.assertIn("see 'dnvmectl failover list v1'",
                      first.ctl("failover show v1 --epoch 9", check=False).stderr)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
