# SPDX-License-Identifier: Apache-2.0
"""Connects pytest to run-check: test names, tiers, selection, and the final line of counts."""

from __future__ import annotations

import os
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import pytest

import step
from rig import cleanup

TIERS = ("check", "full", "soak")


@dataclass
class Outcome:
    """The result of one test, including its setup, subtests and teardown."""

    seconds: float = 0
    failed: bool = False
    skip_reason: str = ""


class Results:
    """A pytest plugin that records each test for run-check."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self.current = Outcome()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.current.seconds += report.duration
        if report.failed:
            self.current.failed = True
            # Print at once: a time limit may end the run before pytest prints its summary.
            print(f"\n{report.longreprtext}", flush=True)
        elif report.skipped and isinstance(report.longrepr, tuple):
            self.current.skip_reason = report.longrepr[2].removeprefix("Skipped: ")

    def pytest_runtest_logfinish(self, nodeid: str) -> None:
        outcome, self.current = self.current, Outcome()
        result = "failed" if outcome.failed else "skipped" if outcome.skip_reason else "passed"
        self.counts[result] += 1
        if outcome.failed:
            print(f"\nnot ok {name_of(nodeid)}", flush=True)
        step.report(name_of(nodeid), outcome.seconds, outcome.skip_reason)

    def pytest_unconfigure(self) -> None:
        if self.counts:
            step.print_counts(self.counts["passed"], self.counts["failed"], self.counts["skipped"])


def name_of(nodeid: str) -> str:
    """The name of a test in the form module.Class.method."""
    path, *parts = nodeid.split("::")
    return ".".join([Path(path).stem, *parts])


def tier_of(item: pytest.Item, default: str) -> str:
    """The highest tier that the test or its classes are marked with."""
    return next((tier for tier in reversed(TIERS) if item.get_closest_marker(tier)), default)


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("dnvme")
    group.addoption("--name", action="append", default=[], metavar="TEXT",
                    help="run only tests whose module.Class.method contains TEXT; may be repeated")
    group.addoption("--except", action="append", default=[], metavar="TEXT", dest="excluded",
                    help="deselect tests whose module.Class.method contains TEXT; may be repeated")
    group.addoption("--default-tier", default="full", choices=TIERS,
                    help="tier of the tests without a tier marker (default: full)")
    group.addoption("--list-to", type=Path, metavar="FILE",
                    help="with --collect-only: write name and tier of each test to FILE")


def pytest_configure(config: pytest.Config) -> None:
    cleanup.exit_on_signals()
    config.pluginmanager.register(Results())


def is_wanted(item: pytest.Item, config: pytest.Config) -> bool:
    name, options = name_of(item.nodeid), config.option
    if item.get_closest_marker("soak") and not (os.environ.get("DNVME_TEST_SOAK")
                                                or options.list_to):
        return False
    return (step.is_selected(name) and any(text in name for text in options.name or [""])
            and not any(text in name for text in options.excluded))


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    config.hook.pytest_deselected(items=[item for item in items if not is_wanted(item, config)])
    items[:] = [item for item in items if is_wanted(item, config)]


def pytest_collection_finish(session: pytest.Session) -> None:
    options = session.config.option
    if options.list_to:
        with options.list_to.open("a", encoding="utf-8") as file:
            for item in session.items:
                print(name_of(item.nodeid), tier_of(item, options.default_tier), file=file)
