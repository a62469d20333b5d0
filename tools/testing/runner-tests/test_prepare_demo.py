# SPDX-License-Identifier: Apache-2.0
"""The build steps and output of prepare-demo, in a tree whose tools only print their arguments."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from step import ROOT

SCRIPT = "tools/testing/cluster/prepare-demo"
TOOLS = ("make", "cmake", "tools/setup/install-packages", "tools/setup/stock-kernel",
         "tools/testing/vm/dnvme-vm")
TOOL = '#!/bin/sh\necho "${0##*/}" "$@"\n[ "$1" != "$FAILING" ]\n'
PACKAGES = "tools/setup/packages.txt"
# The C++ build does not end, and the build of the modules fails once that has started.
OVERLAPPING = {"cmake": "#!/bin/sh\nexec 9>lock\nflock 9\n: >started\nsleep 600\n",
               "make": "#!/bin/sh\nuntil [ -e started ]; do sleep 0.1; done\nexit 1\n"}


def prepare(root: Path, failing: str, **tools: str) -> subprocess.CompletedProcess[str]:
    for name in (*TOOLS, SCRIPT):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(tools.get(name, TOOL), encoding="ascii")
        (root / name).chmod(0o755)
    for name in (SCRIPT, PACKAGES):
        shutil.copy(ROOT / name, root / name)
    env = {"PATH": f"{root}:{os.environ['PATH']}", "FAILING": failing}
    return subprocess.run([root / SCRIPT, "6.12", "2"], env=env, check=False, capture_output=True,
                          text=True, timeout=300)


def test_one_kernel_is_built_and_the_output_goes_to_the_log(tmp_path: Path) -> None:
    done = prepare(tmp_path, failing="nothing")
    assert (done.returncode, done.stderr) == (0, "")
    assert re.fullmatch(r".*build/demo.log.\n(\[\d/4\] [\w. ]+ done \(\d+ s\)\n){4}", done.stdout)
    log = (tmp_path / "build/demo.log").read_text(encoding="ascii")
    assert re.findall(r"(?m)^(?!==|cmake -S|install-packages).+", log) == [
        "stock-kernel fetch 6.12", "dnvme-vm fetch 6.12",
        "make -C kernel modules KDIR=stock-kernel kdir 6.12 STRICT=1 -j2",
        "cmake --build build/demo --parallel 2 --target dnvmed dnvmectl"]


def test_failed_phase_stops_the_demo_and_shows_the_log(tmp_path: Path) -> None:
    done = prepare(tmp_path, failing="-C")
    assert done.returncode == 1
    assert done.stdout.endswith("Building the kernel modules ... failed\n")
    assert "make -C kernel modules" in done.stderr


def test_failed_background_build_stops_the_demo(tmp_path: Path) -> None:
    assert prepare(tmp_path, failing="nothing").returncode == 0
    done = prepare(tmp_path, failing="--build")
    assert done.returncode == 1
    assert done.stdout.endswith("Building dnvmed and dnvmectl ... failed\n")
    assert "cmake --build" in done.stderr


def test_failed_phase_kills_the_background_build(tmp_path: Path) -> None:
    assert prepare(tmp_path, failing="nothing", **OVERLAPPING).returncode == 1
    subprocess.run(["flock", "--timeout", "300", tmp_path / "lock", "true"], check=True)


def test_packages_for_tests_and_lint_are_not_installed(tmp_path: Path) -> None:
    prepare(tmp_path, failing="nothing")
    log = (tmp_path / "build/demo.log").read_text(encoding="ascii")
    (line,) = re.findall(r"(?m)^install-packages (.+)", log)
    packages = set(line.split())
    assert {"build-essential", "prometheus-cpp-dev", "etcd-server", "util-linux"} <= packages
    assert not {"clang", "prometheus", "lintian", "spin", "python3-sphinx", "sparse"} & packages
