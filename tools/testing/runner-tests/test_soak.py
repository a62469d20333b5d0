# SPDX-License-Identifier: Apache-2.0
"""The reports of soak, in a tree whose only test step prints a fixed result."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from step import ROOT

SCRIPT = "tools/testing/soak"
RUN = "bad-input-simulator"
RESULT = "3 passed, 0 failed, 0 skipped"


def soak(root: Path, commit: str) -> str:
    for name, output in (("git", commit), ("tools/testing/steps/unit", RESULT)):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(f"#!/bin/sh\necho {output}\n", encoding="ascii")
        (root / name).chmod(0o755)
    shutil.copy(ROOT / SCRIPT, root / SCRIPT)
    return subprocess.run([root / SCRIPT, RUN], env={"PATH": f"{root}:{os.environ['PATH']}"},
                          check=True, capture_output=True, text=True).stdout


def test_result_is_printed_and_only_the_build_directory_is_written(tmp_path: Path) -> None:
    assert f"{RUN}: {RESULT}; see build/soak/{RUN}.md\n" in soak(tmp_path, "abc")
    assert {path.name for path in tmp_path.iterdir()} == {"build", "git", "tools"}


def test_run_is_repeated_only_for_another_commit(tmp_path: Path) -> None:
    soak(tmp_path, "abc")
    assert soak(tmp_path, "abc").endswith("0 passed, 0 failed, 1 skipped\n")
    assert soak(tmp_path, "def").endswith("1 passed, 0 failed, 0 skipped\n")
