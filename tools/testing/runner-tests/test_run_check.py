# SPDX-License-Identifier: Apache-2.0
"""Selection and summary of run-check, in a copy of the tree whose steps only record their calls."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from step import ROOT

TESTING = ROOT / "tools/testing"
# Lists the tests in STEP.list, and passes the selected ones. A test takes as many seconds as its
# name has letters.
STEP = r"""#!/bin/bash
[ "$1" != --list ] || exec cat "$0.list"
basename "$0" >>ran
[ -s "$0.list" ] || exec echo "1 passed, 0 failed, 0 skipped"
awk '{ print length "\t" $0 "\t" (/skips/ ? "no etcd" : "") }' \
    "$DNVME_TEST_SELECTION" >"$DNVME_TEST_REPORT"
awk '/skips/ { s++ } END { printf "%d passed, 0 failed, %d skipped\n", NR - s, s }' \
    "$DNVME_TEST_SELECTION"
"""
# timeout(1) forwards signals only once it waits for its child. It signals the child and then the
# whole group, which would end a program that the trap has started.
ENDLESS_STEP = r"""#!/bin/bash
trap ': >ended; exit' TERM
until grep -q '^State:.S' "/proc/$PPID/status"; do :; done
echo >started
while :; do sleep 0.1; done
"""
LISTS = {
    "lint": "flake8 check\nskips check\n",
    "failover": "OwnerLoss check\nFrozenOwner full\nZombies soak\nRelease soak\n",
    "selftests-debug": "dnvme/36-faults full\n",
}


class Tree:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.steps = root / "tools/testing/steps"
        self.steps.mkdir(parents=True)
        for name in ("run-check", "features"):
            shutil.copy(TESTING / name, self.steps.parent)
        for real in (TESTING / "steps").iterdir():
            (self.steps / real.name).write_text(STEP, encoding="ascii")
            (self.steps / real.name).chmod(0o755)
            (self.steps / f"{real.name}.list").write_text(LISTS.get(real.name, ""), "ascii")

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.steps.parent / "run-check", *arguments], check=False,
                              capture_output=True, text=True)

    def listed(self, *arguments: str) -> list[str]:
        """The names of the selected tests of the step "failover"."""
        lines = self.run("--list", "failover", *arguments).stdout.splitlines()
        return [line.split()[2] for line in lines]

    def ran(self) -> set[str]:
        path = self.root / "ran"
        return set(path.read_text(encoding="ascii").split()) if path.exists() else set()


@pytest.fixture(name="tree")
def fixture_tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path)


def test_default_tier_deselects_the_others_and_builds_no_debug_kernel(tree: Tree) -> None:
    done = tree.run()
    assert done.returncode == 0
    assert tree.ran() == {"setup", "modules", "user", "packages", "model", "kunit", "lint",
                          "failover"}
    whole_steps = re.findall(r"(?m)^\S+ +full +\d", (TESTING / "run-check").read_text("utf-8"))
    assert done.stdout.splitlines()[-3:] == [
        f"deselected: {2 + len(whole_steps)} in tier full (run them with TIER=full)",
        "deselected: 3 in tier soak (run them with TIER=soak)",
        "8 passed, 0 failed, 1 skipped"]
    assert "skipped tests:\n  lint skips: no etcd\n" in done.stdout
    assert re.findall(r"(?m)^ +\d+\.\ds +\S+ +(\S+)$", done.stdout) == [
        "OwnerLoss", "flake8", "skips"]


def test_each_tier_includes_the_tiers_before_it(tree: Tree) -> None:
    assert tree.listed() == ["OwnerLoss"]
    assert tree.listed("--tier", "full") == ["OwnerLoss", "FrozenOwner"]
    assert tree.listed("--tier", "soak") == ["OwnerLoss", "FrozenOwner", "Zombies", "Release"]
    assert tree.ran() == {"setup"}


@pytest.mark.parametrize("arguments, expected", [
    ("--name owner$", ["FrozenOwner"]),
    ("--name ^owner --name zombies", ["OwnerLoss", "Zombies"]),
    ("--feature fencing", ["Zombies"]),
    ("--feature failover --name frozen|zombies", ["FrozenOwner"]),
], ids=["name", "two-names", "feature", "feature-and-name"])
def test_selection_by_name_and_feature(tree: Tree, arguments: str, expected: list[str]) -> None:
    assert tree.listed("--tier", "soak", *arguments.split()) == expected


def test_listing_keeps_the_selection_and_the_reports_of_a_run(tree: Tree) -> None:
    def files() -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in (tree.root / "build/check").glob("failover.*")}

    tree.run("failover")
    before = files()
    tree.listed("--tier", "full")
    assert before and files() == before


def test_only_steps_with_a_selected_test_run(tree: Tree) -> None:
    assert tree.run("--tier", "full", "--name", "36-faults").returncode == 0
    assert tree.ran() == {"setup", "user", "debug-kernel", "selftests-debug"}


def test_empty_selection_fails_and_names_the_tier_that_matches(tree: Tree) -> None:
    done = tree.run("--name", "zombies", "failover")
    assert done.returncode == 2
    assert "1 in tier soak" in done.stderr


def test_mistyped_name_among_others_is_refused(tree: Tree) -> None:
    done = tree.run("--name", "flake8", "--name", "skisp", "lint")
    assert done.returncode == 2
    assert "'skisp' matches no test" in done.stderr


def test_interrupt_ends_the_steps_when_the_output_is_a_closed_pipe(tree: Tree) -> None:
    os.mkfifo(tree.root / "started")
    (tree.steps / "setup").write_text(ENDLESS_STEP, "ascii")
    with subprocess.Popen([tree.steps.parent / "run-check", "setup"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as runner:
        (tree.root / "started").read_bytes()
        assert runner.stdout
        runner.stdout.close()
        runner.send_signal(signal.SIGTERM)
    assert (tree.root / "ended").exists()


def test_step_that_cannot_list_its_tests_fails_the_run(tree: Tree) -> None:
    (tree.steps / "failover.list").unlink()
    done = tree.run("failover")
    assert done.returncode == 1
    assert "failover.list: No such file" in done.stdout


@pytest.mark.parametrize("arguments", ["--tier=x", "--tier x", "--feature x", "--name (", "--name",
                                       "x"], ids=lambda text: str(text).replace(" ", "_"))
def test_bad_argument_runs_nothing(tree: Tree, arguments: str) -> None:
    done = tree.run(*arguments.split())
    assert done.returncode == 2
    assert "run-check: " in done.stderr
    assert not tree.ran()
