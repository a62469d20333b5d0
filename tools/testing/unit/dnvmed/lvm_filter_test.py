#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""dnvme-lvm-filter extends the configuration of LVM and keeps the administrator's filters."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

PROGRAM = Path(__file__).resolve().parents[4] / "dist/lvm/dnvme-lvm-filter"
OURS = '"r|^/dev/mapper/dnvme-|","r|^/dev/disk/dnvme/|"'


class LvmFilterTest(unittest.TestCase):
    """Each test has its own configuration directory."""

    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {**os.environ, "LVM_SYSTEM_DIR": str(self.directory),
                    "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}

    def configure(self, settings: str, name: str = "lvm.conf") -> None:
        (self.directory / name).write_text(
            f'devices {{\n\t# global_filter = [ "a|.*|" ]\n{settings}\n}}\nlog {{\n}}\n')

    def files(self) -> dict[str, str]:
        return {path.name: path.read_text() for path in self.directory.glob("*.conf*")}

    def run_program(self, *arguments: str) -> int:
        return subprocess.run([str(PROGRAM), *arguments], env=self.env, check=False).returncode

    def value(self, key: str) -> str:
        return subprocess.run(["lvmconfig", f"devices/{key}"], env=self.env, check=False, text=True,
                              capture_output=True).stdout.strip().partition("=")[2]

    def assert_extends(self, key: str, expected: str) -> None:
        """Also that a dry run and a second run change nothing, and that --remove undoes it."""
        before = self.files()
        self.assertEqual((self.run_program("--dry-run"), self.files()), (0, before))
        self.assertEqual(self.run_program(), 0)
        self.assertEqual(self.value(key), expected)
        after = self.files()
        self.assertEqual((self.run_program(), self.files()), (0, after))
        self.assertEqual((self.run_program("--remove"), self.files()), (0, before))

    def test_no_filter(self) -> None:
        self.configure("")
        self.assert_extends("global_filter", f"[{OURS}]")

    def test_reject_patterns_are_kept(self) -> None:
        self.configure('global_filter=[\n"r|/dev/sdb|",\n"r|/dev/sdc|" ]')
        self.assert_extends("global_filter", f'[{OURS},"r|/dev/sdb|","r|/dev/sdc|"]')

    def test_local_file_has_precedence(self) -> None:
        self.configure('global_filter = [ "r|/dev/sdb|" ]')
        self.configure('global_filter = [ "r|/dev/sdc|" ]', "lvmlocal.conf")
        self.assert_extends("global_filter", f'[{OURS},"r|/dev/sdc|"]')

    def test_filter_with_an_accept_pattern_is_left_alone(self) -> None:
        self.configure('global_filter = [ "r|/dev/sdb|", "a|.*|" ]')
        self.assert_extends("filter", f"[{OURS}]")

    def test_filter_that_is_added_later_is_kept(self) -> None:
        self.configure("")
        self.run_program()
        file = self.directory / "lvm.conf"
        file.write_text(file.read_text().replace('# global_filter = [ "a|.*|" ]',
                                                 'global_filter = [ "r|/dev/sdb|" ]'))
        self.assertEqual(self.value("global_filter"), '"r|/dev/sdb|"')
        self.run_program()
        self.assertEqual(self.value("global_filter"), f'[{OURS},"r|/dev/sdb|"]')

    def test_two_filters_with_accept_patterns_are_reported(self) -> None:
        self.configure('global_filter = [ "a|.*|" ]\nfilter = [ "a|/dev/sda|", "r|.*|" ]')
        before = self.files()
        self.assertEqual((self.run_program(), self.files()), (1, before))


unittest.main()
