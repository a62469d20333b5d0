# SPDX-License-Identifier: Apache-2.0
"""Measures the frequency of the time stamp counter, which guests share with this machine.

On a busy machine, a guest's own calibration can be wrong by a factor of fifty. Its clock then runs
at the wrong speed.
"""

from __future__ import annotations

import ctypes
import functools
import mmap
import time
from typing import Callable

# rdtsc; shl rdx, 32; or rax, rdx; ret
READ = bytes.fromhex("0f31 48c1e220 4809d0 c3")
MEASURED_SECONDS = 0.05


@functools.cache
def frequency_khz() -> int:
    """The TSC frequency of this machine, accurate to a few parts in 100000."""
    may = mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC
    with mmap.mmap(-1, mmap.PAGESIZE, prot=may) as code:
        code.write(READ)
        start = ctypes.c_char.from_buffer(code)
        counter = ctypes.CFUNCTYPE(ctypes.c_uint64)(ctypes.addressof(start))
        ticks, began = _moment(counter)
        time.sleep(MEASURED_SECONDS)
        more_ticks, ended = _moment(counter)
        del start
    return (more_ticks - ticks) * 1_000_000 // (ended - began)


def _moment(counter: Callable[[], int]) -> tuple[int, int]:
    """A counter value and its time in nanoseconds, from the fastest of many readings."""
    readings = []
    for _ in range(50):
        before = time.perf_counter_ns()
        ticks = counter()
        readings.append((time.perf_counter_ns() - before, ticks, before))
    _, ticks, at = min(readings)
    return ticks, at
