# SPDX-License-Identifier: Apache-2.0
"""Old entries are removed from the cache."""

import os
import tempfile
import unittest
from pathlib import Path

from rig.paths import remove_unused


class RemoveUnusedTest(unittest.TestCase):
    def test_only_old_files_and_trees_are_removed(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for age in ("old", "new"):
            (folder / f"{age}-file").touch()
            (folder / f"{age}-tree" / "inner").mkdir(parents=True)
        for entry in folder.glob("old-*"):
            os.utime(entry, (0, 0))
        remove_unused(folder)
        self.assertCountEqual(os.listdir(folder), ["new-file", "new-tree"])
