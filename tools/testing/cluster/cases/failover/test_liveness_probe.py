# SPDX-License-Identifier: Apache-2.0
"""A dead owner whose connections are closed is replaced before its node lease expires."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import OwnerCase
from stage.cluster import start
from stage.load import Load

NO_NEW_CONNECTIONS = """nft 'table ip closed {
    chain input { type filter hook input priority 0; tcp flags == syn drop; }
}'"""


@pytest.mark.soak
class LivenessProbeTest(OwnerCase):
    """A mirror over both nodes under load; store1 owns it."""

    def test_owner_that_does_not_answer_is_replaced(self) -> None:
        first, second = self.nodes
        self.restart_with_long_lease(first)
        device, nqn = self.connected_mirror("--lease-ms 3000")
        self.assertIn("lease_ms 3000", first.machine.run("dmsetup table --target dnvme").stdout)
        load = Load(self.host, device)
        load.wait_writes()
        # The kernel runs until the power cut, so no connection times out earlier, even in slow
        # guests.
        first.stop_daemon("KILL")
        second.machine.run(f"{NO_NEW_CONNECTIONS} && ss --tcp --kill dst {first.machine.address}")
        first.machine.power_cut()
        second.machine.run("nft delete table ip closed")
        self.wait_served_by(1, "degraded")
        self.assertIn("node store1 is offline: it has not answered a liveness probe", second.log())
        load.wait_writes()
        first.machine.boot()
        start(first, self.etcd.endpoints, timeouts=self.timeouts)
        self.wait_served_by(1)
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
