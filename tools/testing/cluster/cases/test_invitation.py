# SPDX-License-Identifier: Apache-2.0
"""The next owner connects while the one before still serves."""

from __future__ import annotations

from stage import wait_until

from cases.test_handover import Apart

KEEP_OPEN = "exec 3<$(echo /dev/mapper/dnvme-thin-*) && echo open && exec sleep infinity"
# Its inode is another one if a connection was made anew.
CONTROLLERS = "stat -c '%n %i' /sys/class/nvme/*"


class InvitationTest(Apart):
    """The owner cannot let go at first: somebody has a device of its leg open."""

    def test_connection_leads_nowhere_until_the_owner_has_let_go(self) -> None:
        first, second = self.nodes
        load, nqn = self.loaded_mirror()
        user = first.machine.start(KEEP_OPEN)
        wait_until("it is open", lambda: "open" in user.output("stdout"))
        with self.states_if_it_fails():
            def is_decided() -> bool:
                second.ctl("volume activate v1 --controller 1", check=False)
                return bool(second.record("v1").get("owner", 0))

            wait_until("the change is on record", is_decided)
            wait_until("store2 is connected", lambda: " live" in self.connections(second))
            invited = second.machine.run(CONTROLLERS).stdout
            load.wait_writes()
            self.assertNotIn("nvme", second.machine.run("ls /sys/block").stdout)
            user.kill()
            self.wait_served_by(1)
        self.assertEqual(second.machine.run(CONTROLLERS).stdout, invited)
        load.wait_writes()
        load.assert_verified()
        self.delete_leaves_nothing(nqn)
