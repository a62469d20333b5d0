# SPDX-License-Identifier: Apache-2.0
"""dnvme-vm clean: removes the files of killed runs, and optionally the cache."""

from __future__ import annotations

import argparse
import shutil

from rig import cleanup
from rig.paths import cache_dir

CACHES = ("kernels", "modules", "initramfs", "built", "clang-tidy", "debian13")


def define(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--cache", action="store_true",
                        help="also remove kernels and the Debian 13 root from the cache")


def run(options: argparse.Namespace) -> int:
    for path in cleanup.sweep():
        print(f"removed {path}")
    if options.cache:
        for name in CACHES:
            shutil.rmtree(cache_dir() / name, ignore_errors=True)
        (cache_dir() / "kvm-probe").unlink(missing_ok=True)
        print(f"emptied {cache_dir()}")
    return 0
