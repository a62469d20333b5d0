# SPDX-License-Identifier: Apache-2.0
"""Parses kmemleak reports, and recognizes the leaks of other code that a test has declared."""

from __future__ import annotations

import re

ANNOUNCEMENT = re.compile(r"^# expected leaks: (\w+)$", re.MULTILINE)
BEGINNING = re.compile(r"^(?=unreferenced object )", re.MULTILINE)
# As in "name.constprop.0+0x43/0x36c [module]".
FRAME = re.compile(r"\s*(?:\[<\w+>\] )?(\w+)[\w.]*\+0x\w+/0x\w+(?: \[(\w+).*\])?")
OUR_MODULES = {"dm_dnvme", "nvme_mpath_ext", "nvmet_mpath_ext"}


def announced(output: str) -> set[str]:
    """The functions whose leaks a test has declared in its output."""
    return set(ANNOUNCEMENT.findall(output))


def split(text: str) -> list[str]:
    """Splits the output of kmemleak into one report for each object."""
    return [leak for leak in BEGINNING.split(text) if leak.strip()]


def is_expected(leak: str, functions: set[str]) -> bool:
    """Whether the stack contains one of the functions, and no frame of a dnvme module. A frame
    without a symbol belongs to an unloaded module, which may be one of dnvme."""
    names = set()
    for line in leak.partition("  backtrace")[2].rstrip().splitlines()[1:]:
        frame = FRAME.fullmatch(line)
        if not frame or frame[2] in OUR_MODULES:
            return False
        names.add(frame[1])
    return bool(names & functions)
