# SPDX-License-Identifier: Apache-2.0
"""An owner with a copy of its own stands still together with its clock, and is asked again."""

from __future__ import annotations

from rig.guest import Command

from cases.test_handover import Apart
from stage import wait_until
from stage.case import soak_only

# The longest. Two thirds of it are left when the owner goes on, for the host to connect and read;
# on a slow machine it may run out before.
LEASE_MS = 10000
TRIES = 4
FILL = "tr '\\0' {letter} </dev/zero | dd of={device} bs=4096 count=1 iflag=fullblock oflag=direct"
READ = "dd if={device} bs=4096 count=1 iflag=direct status=none | head -c 1"
CONTROLLER = "$(dirname $(grep -lF traddr={address}, /sys/class/nvme/*/address))"
HELD = "dmsetup status --noflush --target dnvme | awk '/^dnvme-leg-/ { print $9 }'"


@soak_only
class OldClockTest(Apart):
    """Its daemon is gone, so nothing but its kernel is between the host and that copy."""

    def test_host_that_connects_anew_reads_nothing_old(self) -> None:
        self.assertEqual(self.read_after_the_return(), "n")

    def test_without_the_module_it_does(self) -> None:
        self.assertTrue(any(self.read_after_the_return("rmmod nvmet-mpath-ext") == "o"
                            for _ in range(TRIES)))

    def read_after_the_return(self, before_the_pause: str = ":") -> str:
        """The letter in a block that was o when the owner stopped, and is n since."""
        first, second = self.nodes
        run = self.host.machine.run
        device, nqn = self.connected_mirror(f"--lease-ms {LEASE_MS}")
        run(FILL.format(letter="o", device=device))
        first.stop_daemon()
        first.machine.run(before_the_pause)
        first.machine.pause()
        self.wait_served_by(1, "degraded")
        run(FILL.format(letter="n", device=device))
        run(f"echo 1 >{CONTROLLER.format(address=second.machine.address)}/delete_controller")
        first.machine.resume()
        read = self.read_from_the_first(device)
        first.start_daemon()
        wait_until("store1 has let go", lambda: self.has_let_go(second))
        self.connect_to(1, nqn)
        letter = read.wait().stdout
        self.wait_served_by(1)
        self.delete_leaves_nothing(nqn)
        return letter

    def read_from_the_first(self, device: str) -> Command:
        """It has its answer, or waits there for the lease."""
        wait_until("the host has connected anew", lambda: self.host.states() == {"live"})
        read = self.host.machine.start(READ.format(device=device))
        wait_until("the read has arrived",
                   lambda: read.ended() or int(self.nodes[0].machine.run(HELD).stdout) > 0)
        return read
