# SPDX-License-Identifier: Apache-2.0
"""Waiting for things to become true; the guests are slow, so the wait limit is long."""

from __future__ import annotations

import os
import time
from typing import Callable

# In seconds. A lower limit makes a failing test end sooner.
WAIT_LIMIT = float(os.environ.get("DNVME_TEST_WAIT_LIMIT", "600"))
PAUSE = 0.1


def wait_until(what: str, condition: Callable[[], bool], wait_limit: float = WAIT_LIMIT) -> None:
    """Wait for a condition; TimeoutError says in words what did not happen."""
    deadline = time.monotonic() + wait_limit
    asked = time.monotonic()
    while not condition():
        now = time.monotonic()
        if now > deadline:
            raise TimeoutError(f"not within {wait_limit:.0f} s: {what}")
        # To ask keeps the guest from what is waited for: it gets as much time to itself.
        time.sleep(max(PAUSE, now - asked))
        asked = time.monotonic()
