# SPDX-License-Identifier: Apache-2.0
"""dnvme-vm kunit: the KUnit suites of our modules, in a guest."""

from __future__ import annotations

import argparse

from rig import kunit, suites
from rig.errors import RigError

RUNS = {"6.12": kunit.run_on_stock_kernel, "debug": kunit.run_on_debug_kernel}


def define(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--kernel", choices=RUNS, default="debug",
                        help="debug adds KASAN, lockdep, kmemleak and line coverage, but has to be "
                             "built first (default: %(default)s)")
    parser.add_argument("--break", dest="protection", default="", metavar="PROTECTION",
                        help="disable a protection of the module (admission, drain, order); "
                             "the suites must then fail")


def run(options: argparse.Namespace) -> int:
    try:
        totals = RUNS[options.kernel](options.protection, say)
    except RigError as error:
        totals = suites.Totals(problems=[str(error)])
    for problem in totals.problems:
        say(f"problem: {problem}")
    failed = totals.failed + len(totals.problems)
    say(f"{totals.passed} passed, {failed} failed, {totals.skipped} skipped")
    return 1 if failed else 0


def say(line: str) -> None:
    """Prints without buffering, because the run takes minutes."""
    print(line, flush=True)
