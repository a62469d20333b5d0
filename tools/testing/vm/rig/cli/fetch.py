# SPDX-License-Identifier: Apache-2.0
"""dnvme-vm fetch: fill the cache with stock kernels."""

from __future__ import annotations

import argparse

from rig import kernels


def define(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("kernel", nargs="*", default=list(kernels.NATIVE), metavar="KERNEL",
                        help=f"one of {', '.join(kernels.STOCK)} (default: 6.1 and 6.12)")


def run(options: argparse.Namespace) -> int:
    for name in options.kernel:
        if name in kernels.DEBIAN13:
            kernels.run_setup("debian13", "fetch")
        if name == kernels.ARM64:
            kernels.run_setup("install-packages", "qemu-system-arm")
            kernels.run_setup("debian13", "arm64", "fetch")
            kernels.run_setup("debian13", "cross-arm64", "fetch")
        if name not in kernels.NATIVE:
            kernels.run_setup("stock-kernel", "fetch", name)
        kernel = kernels.fetch_stock(name)
        print(f"{name}: {kernel.release} in {kernel.image.parent}")
    return 0
