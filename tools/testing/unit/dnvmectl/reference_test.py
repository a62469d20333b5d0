#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The committed CLI reference and man page match the output of tools/docs/cli-reference.

Set UPDATE_GOLDEN=1 in the environment to regenerate them.
"""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from helptext import read_verbs

ROOT = Path(__file__).resolve().parents[4]
MAN_PAGE = ROOT / "Documentation/man/dnvmectl.8"
REFERENCE = ROOT / "Documentation/reference/dnvmectl.md"
PROGRAM = sys.argv.pop(1)


class Reference(unittest.TestCase):
    maxDiff = None

    def assert_current(self, path: Path, option: str) -> None:
        command = [str(ROOT / "tools/docs/cli-reference"), PROGRAM, option]
        if os.environ.get("UPDATE_GOLDEN") == "1":
            subprocess.run(command, check=True)
        generated = subprocess.check_output([*command, "--stdout"], text=True)
        self.assertEqual(path.read_text(), generated, "Run this test with UPDATE_GOLDEN=1.")

    def test_markdown_is_current_and_complete(self) -> None:
        self.assert_current(REFERENCE, "--markdown")
        sections = dict(part.lstrip("# ").split("\n", 1)
                        for part in REFERENCE.read_text().split("\n##"))
        verbs = read_verbs(PROGRAM, aliases=False)
        self.assertGreater(len(verbs), 15)
        for verb, command in verbs.items():
            for option in command.options - {"-h", "--help"}:
                self.assertRegex(sections[verb], rf"\| `(-\w, )?{option}[ ,`]", verb)

    def test_man_page_is_current_and_well_formed(self) -> None:
        self.assert_current(MAN_PAGE, "--man")
        done = subprocess.run(["mandoc", "-T", "lint", "-W", "warning", MAN_PAGE],
                              capture_output=True, text=True, check=False)
        self.assertEqual((done.stdout, done.returncode), ("", 0))
        done = subprocess.run(["man", "--warnings", "-l", "-Tutf8", MAN_PAGE],
                              capture_output=True, text=True, check=False,
                              env={"PATH": "/usr/bin:/bin", "LC_ALL": "C.UTF-8"})
        self.assertEqual((done.stderr, done.returncode), ("", 0))


if __name__ == "__main__":
    unittest.main()
