# SPDX-License-Identifier: Apache-2.0
"""The interface between run-check and the steps that are written in Python."""

from __future__ import annotations

import functools
import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# Removed from the environment, so that a test that starts a runner does not pass them on.
_SELECTION = os.environ.pop("DNVME_TEST_SELECTION", "")
_REPORT = os.environ.pop("DNVME_TEST_REPORT", "")


@functools.cache
def _selected_names() -> frozenset[str]:
    return frozenset(Path(_SELECTION).read_text(encoding="utf-8").split())


def is_selected(name: str) -> bool:
    """Whether run-check has selected this test. Always true if the step was started directly."""
    return not _SELECTION or name in _selected_names()


def report(name: str, seconds: float, skip_reason: str = "") -> None:
    """Record a finished test for the summary of run-check."""
    if _REPORT:
        with open(_REPORT, "a", encoding="utf-8") as file:
            print(f"{seconds:.1f}", name, " ".join(skip_reason.split()), sep="\t", file=file)


def print_counts(passed: int, failed: int, skipped: int) -> None:
    """Print the line with which every step ends."""
    print(f"{passed} passed, {failed} failed, {skipped} skipped", flush=True)
