# SPDX-License-Identifier: Apache-2.0
"""Runs the KUnit suites of the modules in a guest, and evaluates their output."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path
from typing import Callable

from rig import coverage, kbuild, kernels, modules, suites
from rig.paths import GUEST_DIR, MODULES_BUILD, SOURCE, VM_DIR
from rig.session import Rig

MODULES = ("dm-dnvme.ko", "nvme-mpath-ext.ko")
RESULTS = SOURCE / "build" / "kunit"
# `dnvme-vm selftests --coverage` merges this file with its own coverage.
LINES = RESULTS / "coverage.json"
# kmemleak scans all memory, so the guest is small.
MEMORY = "512M"
GUEST_TIMEOUT = 1800.0

Print = Callable[[str], None]


def run_on_debug_kernel(protection: str, out: Print) -> suites.Totals:
    """Runs the suites on the debug kernel, which is built if necessary, and reports line coverage.
    `protection` names a protection to disable in the modules, or is empty."""
    kbuild.build("debug", os.cpu_count() or 1, out)
    kernel = kernels.find("debug")
    built = modules.build_variant(kernel, gcov=True, kunit=True, protection=protection)
    results = run_guest(kernel, built, {}, out)
    totals = judge(results, out)
    report_coverage(built, results, out)
    return totals


def run_on_stock_kernel(protection: str, out: Print) -> suites.Totals:
    """Runs the suites on the stock kernel 6.12, for which KUnit is built as an external module."""
    kernel = kernels.find("6.12")
    sources = Path(subprocess.run([SOURCE / "tools/setup/kernel-sources"], check=True,
                                  stdout=subprocess.PIPE, text=True).stdout.strip())
    framework = MODULES_BUILD / f"{kernel.release}-kunit-framework"
    for part in (sources / "lib/kunit", VM_DIR / "kunit"):
        shutil.copytree(part, framework, dirs_exist_ok=True)
    modules.make("-C", str(kernel.build_dir), f"M={framework}")
    built = modules.build_variant(kernel, f"DNVME_DM_HEADERS={sources}/drivers/md",
                                  f"KBUILD_EXTRA_SYMBOLS={framework}/Module.symvers",
                                  kunit=True, protection=protection)
    return judge(run_guest(kernel, built, {"DNVME_KUNIT_KO": f"{framework}/kunit.ko"}, out), out)


def run_guest(kernel: kernels.Kernel, built: Path, env: dict[str, str], out: Print) -> Path:
    """Loads the modules of a build in a guest. Returns the directory with the guest's results."""
    out(f"modules with KUnit suites: {built}")
    results = RESULTS / kernel.name
    shutil.rmtree(results, ignore_errors=True)
    # A build without a protection contains only the module that has this protection.
    files = [str(built / name) for name in MODULES if (built / name).exists()]
    with Rig(results) as rig:
        guest = rig.machine("guest", kernel=kernel.name, memory=MEMORY,
                            kernel_arguments=["log_buf_len=4M"])
        out("booting a guest")
        rig.boot()
        out("loading the modules, which runs their suites")
        guest.run([str(GUEST_DIR / "kunit"), *files], timeout=GUEST_TIMEOUT, env=env)
    return results / "guest"


def judge(results: Path, out: Print) -> suites.Totals:
    """Counts the results of the suites. A memory leak is a problem."""
    log = (results / "kunit.log").read_text(encoding="utf-8", errors="replace")
    out(log.rstrip())
    totals = suites.parse(log)
    leaks = (results / "leaks.log").read_text(encoding="utf-8", errors="replace")
    if leaks:
        totals.problems.append(f"leaked memory:\n{leaks}")
    return totals


def report_coverage(built: Path, results: Path, out: Print) -> None:
    """Prints the line coverage, and writes it to a file."""
    lines = coverage.collect(built / "src", results / "gcov")
    table = coverage.table(lines)
    coverage.save(lines, LINES)
    (RESULTS / "coverage.txt").write_text(table, encoding="utf-8")
    out(f"\nLines that ran:\n\n{table}")
