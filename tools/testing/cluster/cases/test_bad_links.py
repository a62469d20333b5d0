# SPDX-License-Identifier: Apache-2.0
"""Links to a member that are neither sound nor cut."""

from __future__ import annotations

from cases.test_faults import Faults
from stage import wait_until
from stage.case import soak_only

RECONNECTS = "dmesg | grep -c 'Successfully reconnected'; true"


@soak_only
class SmallMtuTest(Faults):
    """Large packets from the owner of a mirror to store2 are lost, and nobody is told."""

    leaves_guests = False

    def test_writes_wait_until_tcp_probes(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        first.machine.run("sysctl -w net.ipv4.tcp_mtu_probing=0")
        with self.states_if_it_fails(), self.gets_no_large_packets(second):
            self.wait_reconnect()
            self.wait_reconnect()
            self.assertEqual(len(self.members(asked=1, sync="in-sync")), 2)
            self.assertEqual(second.health("v1"), "down")
            first.apply_sysctls()
            load.wait_writes()
            self.wait_whole()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)

    def wait_reconnect(self) -> None:
        """Of the owner, after its writes have timed out."""
        machine = self.nodes[0].machine
        before = machine.run(RECONNECTS).stdout
        wait_until("it has connected anew", lambda: machine.run(RECONNECTS).stdout != before)
