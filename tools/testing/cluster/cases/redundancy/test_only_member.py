# SPDX-License-Identifier: Apache-2.0
"""A volume without redundancy must not return an error that waiting would avoid (invariant 7)."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import HOLDS, MultiNode
from stage import wait_until
from stage.host import argument_of
from stage.load import Load

CREATE = "volume create v1 --size 64M --node store1 --place 0.0=disk2"
WITHOUT_GATE = """
gate=$(dmsetup ls | grep -o '^dnvme-rdata-[^[:space:]]*') &&
dmsetup table $gate | sed 's/ [0-9] hold_on_error.*/ 1 stable_writes/' | dmsetup load $gate &&
dmsetup resume $gate
"""


class OnlyMemberTest(MultiNode):
    """store1 serves it, and store2 has its only member."""

    def test_connection_to_the_member_breaks(self) -> None:
        """The outage exceeds the kernel's fast I/O fail timeout. A second run without the gate
        fails."""
        first, second = self.nodes
        first.ctl(CREATE)
        line = first.ctl("volume attach v1 host1").stdout.strip()
        device = self.host.connect(line)
        load = Load(self.host, device)
        self.rig.partition(first.machine, second.machine)
        wait_until("held I/O is reported",
                   lambda: "holds I/O" in first.ctl("volume show v1").stdout)
        self.rig.heal()
        load.wait_writes()
        load.assert_verified()

        first.stop_daemon()
        first.machine.run(WITHOUT_GATE)
        self.rig.partition(first.machine, second.machine)
        read = self.host.machine.run(f"dd if={device} of=/dev/null bs=1M count=1 iflag=direct",
                                     check=False)
        self.assertIn("Input/output error", read.stderr)
        self.rig.heal()
        first.start_daemon()
        self.delete_leaves_nothing(argument_of(line, "-n"))

    @pytest.mark.soak
    def test_replaced_owner_keeps_running_without_its_daemon(self) -> None:
        """The old owner's kernel loses the member while the host is still connected to it."""
        first, second = self.nodes
        first.ctl(f"{CREATE} --standbys 1")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        first.stop_daemon("KILL")
        wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
        self.activate(second, 1, "--force")
        wait_until("the gate holds I/O", lambda: first.machine.run(HOLDS).stdout != "")
        load.wait_writes()
        first.start_daemon()
        wait_until("store1 has released v1", lambda: self.is_release_settled(second))
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
