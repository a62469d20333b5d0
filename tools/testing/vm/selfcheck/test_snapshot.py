# SPDX-License-Identifier: Apache-2.0
"""Guests that start from the same snapshot."""

from __future__ import annotations

import time
import unittest

from rig import Disk, Machine, Rig

SERIALS = ["first", "second", "third"]
# The real-time clock has a resolution of one second, and the guest needs time to set its own.
CLOCK_SLACK_S = 5


def boot_id(guest: Machine) -> str:
    return guest.run(["cat", "/proc/sys/kernel/random/boot_id"]).stdout


class Snapshots(unittest.TestCase):
    """A restored guest behaves like one that has booted."""

    def test_boots_differ_and_have_their_own_disks_and_the_time(self) -> None:
        for kernel in ("6.1", "6.12"):
            with self.subTest(kernel), Rig() as rig:
                one = rig.machine("one", kernel=kernel, disks=[Disk(name) for name in SERIALS])
                two = rig.machine("two", kernel=kernel)
                rig.boot()
                boots = {boot_id(one), boot_id(two)}
                one.power_cut()
                one.boot()
                self.assertEqual(len(boots | {boot_id(one)}), 3)
                self.assertEqual(one.run("grep -h . /sys/block/vd?/serial").stdout.split(), SERIALS)
                before = time.time()
                self.assertGreater(int(one.run(["date", "+%s"]).stdout), before - CLOCK_SLACK_S)
