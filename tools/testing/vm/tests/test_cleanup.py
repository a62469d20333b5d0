# SPDX-License-Identifier: Apache-2.0
"""Removal of the directories of earlier runs, and cleanup on signals."""

from __future__ import annotations

import os
import signal
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from rig import cleanup


class Directories(unittest.TestCase):
    """cleanup.sweep and cleanup.RunDirectory"""

    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.base = Path(directory.name)
        patch = mock.patch.object(tempfile, "tempdir", directory.name)
        patch.start()
        self.addCleanup(patch.stop)

    def test_sweep_keeps_directory_in_use(self) -> None:
        run = cleanup.RunDirectory()
        self.assertEqual([], cleanup.sweep())
        self.assertTrue(run.path.exists())
        run.remove()
        self.assertEqual([], list(self.base.iterdir()))

    def test_sweep_removes_directory_of_killed_run(self) -> None:
        run = cleanup.RunDirectory()
        run.lock.close()  # as the kernel does when a process dies
        self.assertEqual([run.path], cleanup.sweep())
        self.assertFalse(run.path.exists())

    def test_sweep_keeps_unrelated_directories(self) -> None:
        (self.base / "unrelated").mkdir()
        self.assertEqual([], cleanup.sweep())
        self.assertTrue((self.base / "unrelated").exists())


class Signals(unittest.TestCase):
    """cleanup.exit_on_signals"""

    def setUp(self) -> None:
        for number in cleanup.ENDING_SIGNALS:
            self.addCleanup(signal.signal, number, signal.getsignal(number))
        cleanup.exit_on_signals()

    def test_every_terminating_signal_raises_terminated(self) -> None:
        self.assertTrue(cleanup.ENDING_SIGNALS)
        for number in cleanup.ENDING_SIGNALS:
            with self.assertRaises(cleanup.Terminated) as caught:
                os.kill(os.getpid(), number)
            self.assertEqual(number, caught.exception.number)

    def test_signal_is_deferred_until_cleanup_ends(self) -> None:
        done = []
        with self.assertRaises(cleanup.Terminated):
            with cleanup.signals_blocked():
                os.kill(os.getpid(), signal.SIGTERM)
                done.append("all of it")
        self.assertEqual(["all of it"], done)


if __name__ == "__main__":
    unittest.main()
