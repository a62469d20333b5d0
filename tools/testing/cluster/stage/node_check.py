# SPDX-License-Identifier: Apache-2.0
"""Runs `dnvmectl node check` in a guest."""

from __future__ import annotations

import json

from rig import Machine

from stage.node import BIN

FAILED = 6


def findings(machine: Machine, *options: str) -> dict[str, str]:
    """The message and fix of each check that is not ok. Guests have no synchronized clock."""
    done = machine.run([f"{BIN}/dnvmectl", "node", "check", "-o", "json", *options], check=False)
    assert done.status in (0, FAILED), done.stderr
    checks = json.loads(done.stdout)["checks"]
    assert (done.status == FAILED) == any(one["result"] == "failed" for one in checks), checks
    return {one["check"]: f"{one['result']}: {one['message']}: {one['fix']}" for one in checks
            if one["result"] != "ok" and one["check"] != "clock"}
