# SPDX-License-Identifier: Apache-2.0
"""The command dnvme-vm."""

from __future__ import annotations

import argparse
import sys

from rig import cleanup
from rig.cli import clean, fetch, kernel_build, kernel_dir, kunit, run, selftests, shell
from rig.errors import RigError

VERBS = {
    "shell": (shell, "an interactive shell in a fresh guest"),
    "run": (run, "run a command in a fresh guest, and exit with its status"),
    "selftests": (selftests, "run the kernel selftests in a guest, and print KTAP"),
    "kunit": (kunit, "run the KUnit suites in a guest"),
    "fetch": (fetch, "download the stock kernels into the cache"),
    "kernel-build": (kernel_build, "build a test kernel, unless the cache has it"),
    "kernel-dir": (kernel_dir, "print the build directory of a kernel, for KDIR="),
    "clean": (clean, "remove the temporary files of killed runs"),
}


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(prog="dnvme-vm", description="Virtual machines for testing dnvme")
    verbs = top.add_subparsers(dest="verb", required=True, metavar="VERB")
    for name, (module, text) in VERBS.items():
        sub = verbs.add_parser(name, help=text, description=text)
        module.define(sub)
        sub.set_defaults(run=module.run)
    return top


def main() -> int:
    options = parser().parse_args()
    cleanup.exit_on_signals()
    try:
        status: int = options.run(options)
    except RigError as error:
        print(f"dnvme-vm: {error}", file=sys.stderr)
        return 2
    except cleanup.Terminated as signal:
        return 128 + signal.number
    return status
