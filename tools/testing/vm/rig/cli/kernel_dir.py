# SPDX-License-Identifier: Apache-2.0
"""dnvme-vm kernel-dir: prints the build directory of a kernel, for KDIR=."""

from __future__ import annotations

import argparse

from rig import kernels
from rig.cli.common import KERNEL_HELP


def define(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", help=KERNEL_HELP)


def run(options: argparse.Namespace) -> int:
    print(kernels.find(options.name).build_dir)
    return 0
