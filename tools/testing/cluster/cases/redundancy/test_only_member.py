# SPDX-License-Identifier: Apache-2.0
"""A volume without redundancy is no reason for an error that waiting would have avoided (L7)."""

from __future__ import annotations

import pytest

from cases.failover.test_owner_change import HOLDS, MultiNode
from stage import wait_until
from stage.host import argument_of
from stage.load import Load

CREATE = "volume create v1 --size 64M --node store1 --place 0.0=disk2"
WITHOUT_GATE = """
gate=$(dmsetup ls | grep -o '^dnvme-rdata-[^[:space:]]*') &&
dmsetup table $gate | sed 's/ 2 hold_on_error.*/ 0/' | dmsetup load $gate && dmsetup resume $gate
"""


class OnlyMemberTest(MultiNode):
    """store1 serves it, and store2 has its only member."""

    def test_connection_to_the_member_breaks(self) -> None:
        """For longer than the kernel keeps I/O to itself. The second time no gate holds."""
        first, second = self.nodes
        first.ctl(CREATE)
        line = first.ctl("volume attach v1 host1").stdout.strip()
        device = self.host.connect(line)
        load = Load(self.host, device)
        self.rig.partition(first.machine, second.machine)
        wait_until("it says so", lambda: "holds I/O" in first.ctl("volume show v1").stdout)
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
    def test_owner_that_was_replaced_goes_on_without_its_daemon(self) -> None:
        """Its kernel finds the member gone, and nobody has cut its host off yet."""
        first, second = self.nodes
        first.ctl(f"{CREATE} --standbys 1")
        device, nqn = self.connected_volume()
        load = Load(self.host, device)
        first.stop_daemon("KILL")
        wait_until("store1 is offline", lambda: self.presence("store1") == "offline")
        self.activate(second, 1, "--force")
        wait_until("its gate holds", lambda: first.machine.run(HOLDS).stdout != "")
        load.wait_writes()
        first.start_daemon()
        wait_until("store1 has let go", lambda: self.is_release_settled(second))
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
