# SPDX-License-Identifier: Apache-2.0
"""The rig detects each kind of bug report of a real kernel."""

from __future__ import annotations

import shutil
import subprocess
import unittest

from rig import KernelReport, Machine, Rig
from rig.guest import GUEST_SHARE
from rig.paths import VM_DIR

WAIT = 300.0


class Reports(unittest.TestCase):
    """Each test boots its own guest, because a kernel is unreliable after a bug."""

    kernel = "6.1"
    rig: Rig
    guest: Machine

    def setUp(self) -> None:
        self.rig = Rig()
        self.addCleanup(self.rig.close)
        self.guest = self.rig.machine("patient", kernel=self.kernel)
        self.build_module()
        self.rig.boot()

    def build_module(self) -> None:
        """Compile the faulty module into the guest's share."""
        target = self.guest.files.share / "faulty"
        shutil.copytree(VM_DIR / "faulty", target)
        done = subprocess.run(["make", "-s", "-C", str(self.guest.kernel.build_dir),
                               f"M={target}", "modules"], capture_output=True, text=True,
                              check=False)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)

    def trigger(self, fault: str) -> None:
        """Loads the module, which triggers the fault."""
        self.guest.run(f"insmod {GUEST_SHARE}/faulty/faulty.ko what={fault}", check=False,
                       timeout=WAIT)
        self.rig.check_logs()

    def assert_reported(self, fault: str, quoted: str) -> None:
        """Asserts that the fault raises an error that quotes the kernel's report."""
        with self.assertRaisesRegex(KernelReport, quoted):
            self.trigger(fault)

    def test_nothing_is_reported_without_a_fault(self) -> None:
        self.trigger("none")

    def test_warning(self) -> None:
        self.assert_reported("warn", r"(?s)cut here.*faulty: as asked for.*faulty_init")

    def test_only_an_allowed_warning_is_ignored(self) -> None:
        self.guest.allow("faulty: as asked for", "provoked by this test")
        self.trigger("warn")
        self.guest.run("rmmod faulty")
        self.assert_reported("list", "(?s)list_del corruption.*faulty")

    def test_oops(self) -> None:
        self.assert_reported("oops", r"(?s)NULL pointer dereference.*faulty")

    def test_bug(self) -> None:
        self.assert_reported("bug", r"(?s)kernel BUG at .*faulty\.c")

    def test_hung_task_ends_the_wait(self) -> None:
        self.guest.run("echo 5 >/proc/sys/kernel/hung_task_timeout_secs")
        self.assert_reported("hang", r"(?s)INFO: task insmod:\d+ blocked.*faulty")

    def test_panic(self) -> None:
        with self.assertRaisesRegex(KernelReport, "sysrq triggered crash"):
            self.guest.run("echo c >/proc/sysrq-trigger", timeout=WAIT)

    def test_logs_are_checked_when_the_with_block_ends(self) -> None:
        with self.assertRaisesRegex(KernelReport, "faulty: as asked for"):
            with self.rig:
                job = self.guest.start(f"insmod {GUEST_SHARE}/faulty/faulty.ko what=warn")
                while not job.ended():
                    self.assertTrue(self.guest.running)
        self.assertFalse(self.guest.running)
