# SPDX-License-Identifier: Apache-2.0
"""Parses the nested KTAP output of KUnit. Only the innermost results are counted."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

LINE = re.compile(r"(?P<indent> *)(?:(?P<plan>1\.\.(?P<count>\d+))|"
                  r"(?P<result>(?P<bad>not )?ok (?P<number>\d+)(?: -)? ?(?P<name>.*)))$")
SKIP = re.compile(r"# SKIP\b", re.IGNORECASE)


@dataclass
class Totals:
    """The counts of the innermost results, and the inconsistencies of the outer ones."""

    passed: int = 0
    failed: int = 0
    skipped: int = 0
    problems: list[str] = field(default_factory=list)

    def add(self, other: Totals) -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.problems += other.problems


@dataclass
class Level:
    """The lines at one indentation since the last result of an outer level."""

    indent: int
    plan: int | None = None
    results: int = 0
    totals: Totals = field(default_factory=Totals)


def parse(log: str) -> Totals:
    """Counts the results in a kernel log. A log without results is a problem."""
    levels: list[Level] = []
    for line in log.splitlines():
        match = LINE.match(line)
        if match:
            take(levels, match)
    top = close(levels, 0)
    if levels or not top.passed + top.failed + top.skipped:
        top.problems.append("there are no results, or they are cut off")
    return top


def take(levels: list[Level], match: re.Match[str]) -> None:
    """Processes one plan or result line."""
    indent = len(match["indent"])
    if match["plan"]:
        level = at(levels, indent)
        # Each module plans its own suites.
        level.plan = (level.plan or 0) + int(match["count"])
        return
    inner = close(levels, indent + 1)
    level = at(levels, indent)
    level.results += 1
    level.totals.add(judge(match, inner))


def judge(match: re.Match[str], inner: Totals) -> Totals:
    """The counts for a result line: those of its nested results if it has any, or its own."""
    bad = match["bad"] is not None
    if not inner.passed + inner.failed + inner.skipped:
        skipped = SKIP.search(match["name"]) is not None
        inner.add(Totals(int(not bad and not skipped), int(bad), int(skipped)))
    elif bad and not inner.failed:
        inner.problems.append(f"{match['name']} failed, but none of its cases did")
    return inner


def at(levels: list[Level], indent: int) -> Level:
    """The level for this indentation. Opens a new level if necessary."""
    if not levels or levels[-1].indent < indent:
        levels.append(Level(indent))
    return levels[-1]


def close(levels: list[Level], indent: int) -> Totals:
    """Closes all levels with at least this indentation, and returns their counts."""
    totals = Totals()
    while levels and levels[-1].indent >= indent:
        level = levels.pop()
        totals.add(level.totals)
        if level.plan is not None and level.plan != level.results:
            totals.problems.append(f"planned {level.plan} tests, but {level.results} ended")
    return totals
