# SPDX-License-Identifier: Apache-2.0
"""Finds bug reports in kernel logs."""

from __future__ import annotations

import contextlib
import re
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator

# This report has one line. The leaks are listed before it, or in kmemleak's debugfs file.
NEW_LEAKS = r"\bkmemleak: \d+ new suspected memory leaks"
# First lines of what a kernel prints when something is wrong with it.
REPORTS = re.compile("|".join([
    r"------------\[ cut here \]------------",
    r"\bBUG: ",
    r"\bkernel BUG at ",
    r"\bOops: ",
    r"\bOops\b.*\[#\d+\]",
    r"\bKernel panic - not syncing",
    r"\bgeneral protection fault\b",
    r"\bunable to handle kernel\b",
    r"\bWARNING: .*(?:at |lock|deadlock|suspicious|inconsistent|irq)",
    r"\bINFO: task .* blocked for more than",
    r"\bINFO: (?:rcu_\w+ |rcu: )?.*(?:self-detected stall|detected stalls|stall on)",
    r"\brcu: INFO: ",
    r"\bINFO: possible recursive locking",
    r"\bINFO: trying to register non-static key",
    r"\bpossible circular locking dependency",
    r"\bsuspicious RCU usage",
    r"\bUBSAN: ",
    r"\bKASAN: ",
    r"\bKCSAN: ",
    NEW_LEAKS,
    r"\bsoft lockup - CPU#",
    r"\bhard LOCKUP",
    r"\bworkqueue lockup",
    r"\bdouble fault\b",
    r"\bBad page state\b",
    r"\bsleeping function called from invalid context",
    r"\bscheduling while atomic",
    r"\brefcount_t: ",
    r"\blist_(?:add|del) corruption",
    r"\bINFO: lockdep is turned off",
    r"\bOut of memory: Killed process",
]))
REPORT_END = re.compile(r"---\[ end (?:trace|Kernel panic)|\] =+$")
CONTEXT_LINES = 60
SETTLE_PAUSE = 0.3
SETTLE_ROUNDS = 30


@dataclass(frozen=True)
class Allowed:
    """An expected report and the reason for it. The pattern may match anywhere in the report."""

    pattern: str
    reason: str


def find_reports(text: str, allowed: list[Allowed] | None = None) -> list[str]:
    """The reports in a kernel log that are not allowed, each with all its lines."""
    lines = text.splitlines()
    reports = []
    position = 0
    while position < len(lines):
        if not REPORTS.search(lines[position]):
            position += 1
            continue
        end = report_end(lines, position)
        reports.append("\n".join(lines[position:end]))
        position = end
    return [report for report in reports if not is_allowed(report, allowed or [])]


def report_end(lines: list[str], start: int) -> int:
    """The index after the last line of a report: its end marker, or at most CONTEXT_LINES lines."""
    if re.search(NEW_LEAKS, lines[start]):
        return start + 1
    limit = min(start + CONTEXT_LINES, len(lines))
    for position in range(start + 1, limit):
        if REPORT_END.search(lines[position]):
            return position + 1
    return limit


def is_allowed(report: str, allowed: list[Allowed]) -> bool:
    return any(re.search(entry.pattern, report) for entry in allowed)


class ConsoleLog:
    """The console log of a guest, which is read incrementally."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.checked = 0
        self.allowed: list[Allowed] = []

    def text(self, start: int = 0) -> str:
        """The log, starting at a byte offset."""
        if not self.path.exists():
            return ""
        with open(self.path, "rb") as file:
            file.seek(start)
            return file.read().decode(errors="replace").replace("\r", "")

    def size(self) -> int:
        """The offset at which the next line will be written."""
        return self.path.stat().st_size if self.path.exists() else 0

    @contextlib.contextmanager
    def allowing(self, entries: list[Allowed]) -> Iterator[None]:
        """Also allows these reports, within a `with` block."""
        before, self.allowed = self.allowed, self.allowed + entries
        try:
            yield
        finally:
            self.allowed = before

    def new_reports(self) -> list[str]:
        """Reports since the last call."""
        if not find_reports(self.text(self.checked)):
            self.checked = self._last_line_end()
            return []
        self._settle()
        start, self.checked = self.checked, self.size()
        return find_reports(self.text(start), self.allowed)

    def _settle(self) -> None:
        """Waits until the kernel has finished printing a report."""
        for _ in range(SETTLE_ROUNDS):
            before = self.size()
            time.sleep(SETTLE_PAUSE)
            if self.size() == before:
                return

    def _last_line_end(self) -> int:
        """The offset after the last complete line."""
        if not self.path.exists():
            return 0
        with open(self.path, "rb") as file:
            file.seek(self.checked)
            return self.checked + file.read().rfind(b"\n") + 1
