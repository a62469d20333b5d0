# SPDX-License-Identifier: Apache-2.0
"""dnvme-vm kernel-build: builds a test kernel unless it is cached."""

from __future__ import annotations

import argparse
import os
import sys

from rig import kbuild


def define(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", choices=kbuild.names(), help="the kernel to build")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, metavar="N",
                        help="compile N files at once (default: %(default)s)")


def run(options: argparse.Namespace) -> int:
    print(kbuild.build(options.name, options.jobs, say))
    return 0


def say(line: str) -> None:
    """Prints progress to standard error, because standard output is for the result."""
    print(line, file=sys.stderr, flush=True)
