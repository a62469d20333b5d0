# SPDX-License-Identifier: Apache-2.0
"""The fio workloads of bench-volume. Pure."""

from __future__ import annotations

from dataclasses import dataclass, replace

# md clears a bit of its bitmap within three periods of 5 s after the last write.
BITMAP_CLEAR_S = 20
# A steady state needs several of these periods, which takes minutes at full speed. The sweep
# therefore divides both the period and the written range by this factor. Each region still
# receives the same number of writes in each period.
TIME_SCALE = 10
LARGE_MIB = 100 << 10
SMALL_MIB = 128


@dataclass(frozen=True)
class Workload:
    """One run of fio, after idle_s seconds without I/O. It ends after a number of I/Os, or after
    ramp_s and window_s seconds. In that case only the window is counted."""

    name: str
    options: str
    ios: int = 0
    idle_s: float = 0
    ramp_s: float = 0
    window_s: float = 0

    def limited(self, fraction: float) -> Workload:
        """The same with its number of I/Os in the options, reduced to a fraction."""
        if not self.ios:
            return replace(self, ramp_s=self.ramp_s * fraction, window_s=self.window_s * fraction)
        return replace(self, options=f"{self.options} --number_ios={int(self.ios * fraction)}")


def _random(direction: str, depth: int, area: str) -> str:
    return f"--rw=rand{direction} --bs=4k --iodepth={depth} {area}"


_HOT = "--size=64M --io_size=1G"
_SPARSE = _random("write", 32, "--offset=1G --size=50G")
_SCATTERED = _random("write", 32, f"--size={LARGE_MIB}M")
_SCALED = _random("write", 32, f"--size={LARGE_MIB // TIME_SCALE}M")
# One write to each 64 KiB block of the pool.
_EACH_BLOCK = f"--rw=write:60k --bs=4k --iodepth=32 --size={SMALL_MIB}M"
_BLOCKS = SMALL_MIB * 16

FIRST_1 = Workload("first 4k write, depth 1", _random("write", 1, "--offset=60G --size=30G"), 500,
                   BITMAP_CLEAR_S)
FIRST_32 = Workload("first 4k write, depth 32", _SPARSE, 3000)
SPARSE = Workload("scattered rewrite, depth 32", _SPARSE, 3000, BITMAP_CLEAR_S)
# Writes each block of the hot range, so that the following workloads find it mapped.
FILL = Workload("first 128k sequential write, depth 8",
                "--rw=write --bs=128k --iodepth=8 --size=64M")
HOT_1 = Workload("hot 4k rewrite, depth 1", _random("write", 1, _HOT), 2000)
HOT_32 = Workload("hot 4k rewrite, depth 32", _random("write", 32, _HOT), 8000)
READ_1 = Workload("4k read, depth 1", _random("read", 1, _HOT), 2000)
READ_32 = Workload("4k read, depth 32", _random("read", 32, _HOT), 8000)
COLD = Workload("scattered rewrite, first pass", _SCATTERED, 8000, BITMAP_CLEAR_S)
REPEATED = replace(COLD, name="scattered rewrite, repeated pass")
PREALLOCATED = Workload("first 4k write, depth 32", _EACH_BLOCK, _BLOCKS, BITMAP_CLEAR_S)
REWRITTEN = replace(PREALLOCATED, name="4k rewrite, depth 32")
BURST = Workload("3000 writes to a clean bitmap", _SCATTERED, 3000)
STEADY_SLOW = Workload("steady state at 1000 IOPS", f"{_SCALED} --rate_iops=1000",
                       idle_s=BITMAP_CLEAR_S / TIME_SCALE, ramp_s=1.5, window_s=1.5)
STEADY = Workload("steady state at full speed", _SCALED, ramp_s=1.25, window_s=0.5)

MIRROR = [FIRST_1, FIRST_32, SPARSE, FILL, HOT_1, HOT_32, READ_32]
SHORT = [FILL, replace(HOT_1, ios=1000), replace(HOT_32, ios=3000), replace(READ_32, ios=3000)]
REGIONS = [BURST, STEADY_SLOW, STEADY]
