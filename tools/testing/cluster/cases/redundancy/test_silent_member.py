# SPDX-License-Identifier: Apache-2.0
"""A member on a dead node is dropped without waiting for the keep-alive. A busy one is kept."""

from __future__ import annotations

import time

from cases.failover.test_owner_change import MultiNode
from stage import wait_until

CLOSED = "node store2 is offline and does not respond"
FAST_IO_FAIL = "cat /sys/class/nvme/*/fast_io_fail_tmo"
# Several times timers::kSilentNode, and below the I/O timeout of the connection.
STALL_S = 8


class SilentMemberTest(MultiNode):
    """store1 owns a mirror over both nodes. The daemon of store2 is dead from the start, so only
    the kernel of store2 shows whether that node lives."""

    def test_busy_member_is_kept_and_dead_member_is_dropped(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        second.stop_daemon("KILL")
        wait_until("store2 is offline",
                   lambda: str(first.ctl_json("node show store2")["registration"]) == "offline")
        second.machine.stall_disk("disk2")
        time.sleep(STALL_S)
        second.machine.stall_disk("disk2", False)
        load.wait_writes()
        self.assertEqual(len(self.members(sync="in-sync")), 2)
        self.assertNotIn(CLOSED, first.log())

        second.machine.power_cut()
        wait_until("the member is stale", lambda: len(self.members(sync="stale")) == 1)
        load.wait_writes()
        self.assertIn(CLOSED, first.log())
        second.boot()
        self.wait_served_by(0)
        wait_until("the timeout is restored",
                   lambda: set(first.machine.run(FAST_IO_FAIL).stdout.split()) == {"4"})
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
