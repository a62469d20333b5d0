# SPDX-License-Identifier: Apache-2.0
"""Runs kernel selftests in a guest, prints KTAP, and checks that each script has cleaned up."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable

from rig import ktap, leaks
from rig.console import NEW_LEAKS, Allowed
from rig.errors import CommandTimeout, GuestGone, KernelReport, RigError
from rig.guest import GUEST_SHARE
from rig.machine import Machine
from rig.paths import GUEST_DIR, SOURCE
from rig.session import Rig

SELFTESTS = SOURCE / "tools" / "testing" / "selftests"
LEFTOVERS_TIMEOUT = 30.0
INDENT = "  "

Print = Callable[[str], None]


@dataclass
class Totals:
    """The sums over all scripts."""

    passed: int = 0
    failed: int = 0
    skipped: int = 0

    def add(self, report: ktap.Report) -> None:
        self.passed += report.passed
        self.failed += report.failed
        self.skipped += report.skipped

    def line(self) -> str:
        """The last line of a test runner."""
        return f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"


def all_directories() -> list[Path]:
    """The selftest directories, one for each group of modules."""
    return sorted(path for path in SELFTESTS.iterdir() if path.is_dir())


def name_of(script: Path) -> str:
    """The unique name of a script: DIRECTORY/NN-NAME."""
    return f"{script.parent.name}/{script.stem}"


def find_scripts(directories: list[Path], only: list[str],
                 left_out: list[str] | None = None) -> list[Path]:
    """The scripts of directories in order. `only` has prefixes of file names, or unique names."""
    scripts = [script for directory in directories
               for script in sorted(directory.glob("[0-9][0-9]-*.sh"))
               if not script.name.startswith(tuple(left_out or ()))]
    if only:
        scripts = [s for s in scripts if s.name.startswith(tuple(only)) or name_of(s) in only]
    if not scripts:
        wanted = f" that match {', '.join(only)}" if only else ""
        places = ", ".join(map(str, directories))
        raise RigError(f"there are no selftests NN-name.sh{wanted} in {places}")
    return scripts


@dataclass
class LinePrinter:
    """Prints complete lines, indented, as they arrive."""

    out: Print
    rest: bytes = field(default=b"")

    def __call__(self, _stream: str, data: bytes) -> None:
        *lines, self.rest = (self.rest + data).split(b"\n")
        for line in lines:
            self.out(INDENT + line.decode(errors="replace"))

    def finish(self) -> None:
        """Prints the last line if it has no newline."""
        if self.rest:
            self("stdout", b"\n")


class Runner:
    """Runs scripts sequentially in one guest. Reboots it if a script leaves it in a bad state."""

    # Whether the modules are built with gcov. The counters of each boot go to results/gcov.
    collects_coverage = False
    # Receives a line for each script: seconds, name and skip reason, separated by tabs.
    report_file: Path | None = None

    def __init__(self, rig: Rig, machine: Machine, timeout: float, out: Print) -> None:
        self.rig = rig
        self.machine = machine
        self.timeout = timeout
        self.out = out
        self.totals = Totals()
        self.boots = 0

    def run_all(self, scripts: list[Path]) -> Totals:
        """Runs all scripts and prints KTAP."""
        self.out("KTAP version 1")
        self.out(f"1..{len(scripts)}")
        for number, script in enumerate(scripts, 1):
            report = self.run_script(script)
            self.totals.add(report)
            self.out(summary_line(number, script.stem, report))
        return self.totals

    def run_script(self, script: Path) -> ktap.Report:
        """Runs one script. Failures of the script or the kernel are returned, not raised."""
        self._make_ready()
        log_start = self.machine.console.size()
        began = time.monotonic()
        report = self._execute(script)
        seconds = time.monotonic() - began
        self._comment(f"{seconds:.0f} s")
        if self.report_file:
            with self.report_file.open("a", encoding="utf-8") as file:
                file.write(f"{seconds:.1f}\t{name_of(script)}\t{report.skip_reason or ''}\n")
        if report.failed:
            self._show_failure(report, log_start)
        return report

    def _make_ready(self) -> None:
        if not self.machine.running:
            self.rig.boot()
            self.boots += 1

    def _execute(self, script: Path) -> ktap.Report:
        command = self.machine.start([str(script)])
        printer = LinePrinter(self.out)
        try:
            result = command.wait(self.timeout, printer)
            report = ktap.judge(result.stdout, result.status)
            report.problems += self._check_cleanup(leaks.announced(result.stdout))
        except (CommandTimeout, GuestGone, KernelReport) as error:
            report = ktap.cut_short(command.output("stdout"), first_lines(str(error)))
            self.machine.power_cut()
        printer.finish()
        return report

    def _check_cleanup(self, leaking: set[str]) -> list[str]:
        """The leftovers and unexpected leaks of a script. After any leftover or leak, the guest is
        powered off."""
        self.machine.check_log()
        left = self._wait_until_clean().splitlines()
        found = self._find_leaks(leaking)
        if self.collects_coverage:
            self.machine.run([str(GUEST_DIR / "gcov"), f"{GUEST_SHARE}/results/gcov/{self.boots}"])
        problems = [f"left behind: {thing}" for thing in left]
        unexpected = [leak for leak in found if not leaks.is_expected(leak, leaking)]
        if unexpected:
            problems.append(f"leaked memory:\n{''.join(unexpected)}")
        if len(found) > len(unexpected):
            self._comment(f"leaks that were expected: {len(found) - len(unexpected)}")
        if problems or found:
            self.machine.power_cut()
        return problems

    def _find_leaks(self, leaking: set[str]) -> list[str]:
        """Scans for leaks. If some are expected, ignores kmemleak's summary line in the log."""
        counted = Allowed(rf"\A.*{NEW_LEAKS}", "each leak is judged by itself")
        # An expected leak ends this guest, so no later scan would find the most recent leaks.
        command = [str(GUEST_DIR / "kmemleak"), *(["--all"] if leaking else [])]
        with self.machine.console.allowing([counted] if leaking else []):
            text = self.machine.run(command).stdout
            self.machine.check_log()
        return leaks.split(text)

    def _wait_until_clean(self) -> str:
        """Waits for the kernel to release the script's objects. Returns those that remain."""
        deadline = time.monotonic() + LEFTOVERS_TIMEOUT
        while True:
            left = self.machine.run([str(GUEST_DIR / "leftovers")]).stdout
            if not left or time.monotonic() > deadline:
                return left

    def _show_failure(self, report: ktap.Report, log_start: int) -> None:
        for problem in report.problems:
            self._comment("problem: " + problem)
        self._comment("kernel log of this script:\n" + self.machine.console.text(log_start))

    def _comment(self, text: str) -> None:
        for line in text.rstrip().splitlines():
            self.out(f"{INDENT}# {line}")


def first_lines(text: str) -> str:
    """The start of an error message. The rest repeats the kernel log."""
    return "\n".join(text.splitlines()[:2])


def summary_line(number: int, name: str, report: ktap.Report) -> str:
    """The result line of a whole script."""
    if report.failed:
        return f"not ok {number} {name}"
    if report.skip_reason is not None:
        return f"ok {number} {name} # SKIP {report.skip_reason}"
    return f"ok {number} {name}"
