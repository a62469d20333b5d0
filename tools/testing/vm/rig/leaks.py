# SPDX-License-Identifier: Apache-2.0
"""What kmemleak has found, and which of it a test has said to be somebody else's."""

from __future__ import annotations

import re

ANNOUNCEMENT = re.compile(r"^# expected leaks: (\w+)$", re.MULTILINE)
BEGINNING = re.compile(r"^(?=unreferenced object )", re.MULTILINE)
# As in "name.constprop.0+0x43/0x36c [module]".
FRAME = re.compile(r"\s*(?:\[<\w+>\] )?(\w+)[\w.]*\+0x\w+/0x\w+(?: \[(\w+).*\])?")
OUR_MODULES = {"dm_dnvme", "nvme_mpath_ext", "nvmet_mpath_ext"}


def announced(output: str) -> set[str]:
    """The functions that a test has named in its output."""
    return set(ANNOUNCEMENT.findall(output))


def split(text: str) -> list[str]:
    """One text for each object in kmemleak's file."""
    return [leak for leak in BEGINNING.split(text) if leak.strip()]


def is_expected(leak: str, functions: set[str]) -> bool:
    """Its stack has one of the functions, and nothing that is ours. A frame without a name may
    be: it is of a module that has been unloaded."""
    names = set()
    for line in leak.partition("  backtrace")[2].rstrip().splitlines()[1:]:
        frame = FRAME.fullmatch(line)
        if not frame or frame[2] in OUR_MODULES:
            return False
        names.add(frame[1])
    return bool(names & functions)
