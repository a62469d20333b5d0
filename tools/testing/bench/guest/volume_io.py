#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Runs fio workloads in a counting guest, and prints what each one cost as JSON.

    volume_io.py DEVICE DISK... < WORKLOADS
    volume_io.py --serve FIFO

WORKLOADS is a JSON list of bench.workloads.Workload. One process runs all of them, because the
clock of an idle guest jumps between two commands, and md would clear its bitmap in that time.

With --serve, the load comes from another guest. Each line written to FIFO.in is answered on
FIFO.out with the counts since the previous one.
"""

from __future__ import annotations

import fnmatch
import json
import os
import re
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any

FIO = ["fio", "--name=bench", "--direct=1", "--ioengine=libaio", "--randseed=7", "--norandommap",
       "--thread", "--allow_file_create=0", "--disk_util=0", "--clat_percentiles=0",
       "--output-format=json"]
# The first matching pattern decides.
THREADS = {"kworker/u*": "unbound", "kworker/*": "bound", "md*_raid*": "md"}

Counts = Counter[str]


def busy_ns() -> int:
    """The time that the only processor has spent outside the idle loop, interrupts included."""
    timers = Path("/proc/timer_list").read_text(encoding="ascii")
    now, *idle = map(int, re.findall(r"(?:now at|_sleeptime *:) (\d+)", timers))
    return now - sum(idle)


def thread_ns() -> Counts:
    """The run time of each kernel thread of interest, by "class pid"."""
    times: Counts = Counter()
    for process in Path("/proc").glob("[0-9]*"):
        try:
            name = (process / "comm").read_text(encoding="ascii")
            kinds = [kind for pattern, kind in THREADS.items() if fnmatch.fnmatch(name, pattern)]
            if kinds:
                times[f"{kinds[0]} {process.name}"] = int(
                    (process / "schedstat").read_bytes().split()[0])
        except (FileNotFoundError, ProcessLookupError):
            continue
    return times


def block_stat(device: str) -> list[int]:
    number = os.stat(device).st_rdev
    stat = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/stat")
    return [int(word) for word in stat.read_bytes().split()]


class Meter:
    """Counts the work of the guest between start() and stop()."""

    def __init__(self, device: str, disks: list[str]) -> None:
        self.device, self.disks = device, disks
        self.threads: Counts = Counter()
        self.before: Counts = Counter()

    def start(self) -> None:
        self.threads = thread_ns()
        self.before = self._sample()

    def stop(self) -> Counts:
        counts = self._sample() - self.before
        for thread, spent in (thread_ns() - self.threads).items():
            counts[thread.split()[0]] += spent
        return counts

    def _sample(self) -> Counts:
        disks = [block_stat(disk) for disk in self.disks]
        return Counter(ios=block_stat(self.device)[4] if self.device else 0,
                       disk_writes=sum(disk[4] for disk in disks),
                       disk_bytes=512 * sum(disk[6] for disk in disks), total=busy_ns(),
                       runtime_ns=time.monotonic_ns())


def wake_md() -> None:
    """Starts the periodic clearing of the bitmap. The md thread of a clean dm-raid array sleeps
    without a timeout, and a write does not always wake it. "resync" wakes it, and copies nothing
    because the array is in sync."""
    for line in subprocess.check_output(["dmsetup", "ls", "--target", "raid"]).splitlines():
        subprocess.run([b"dmsetup", b"message", line.split()[0], b"0", b"resync"], check=True)


def fio_command(device: str, options: str) -> list[str]:
    return [*FIO, f"--filename={device}", *options.split()]


def fio_job(report: bytes) -> Any:
    """The statistics of the only direction that the job used."""
    (job,) = json.loads(report[report.index(b"{"):])["jobs"]
    return max(job["read"], job["write"], key=lambda side: int(side["total_ios"]))


def run_counted(meter: Meter, options: str) -> dict[str, float]:
    """Counts a whole run of fio, including its start."""
    meter.start()
    report = subprocess.check_output(fio_command(meter.device, options))
    counts = meter.stop()
    job = fio_job(report)
    return {**counts, "ios": job["total_ios"], "bytes": job["io_bytes"],
            "runtime_ns": job["runtime"] * 1e6, "latency_ns": job["lat_ns"]["mean"]}


def run_steady(meter: Meter, options: str, ramp_s: float, window_s: float) -> dict[str, float]:
    """Counts a window in the middle of a write workload."""
    timing = f"--time_based --ramp_time={ramp_s * 1000:.0f}ms --runtime=1h"
    # Both device-mapper and md may account a write to a dm-raid device.
    before = block_stat(meter.device)[4]
    subprocess.check_output(fio_command(meter.device, "--rw=write --bs=4k --number_ios=1"))
    written = block_stat(meter.device)[4]
    with subprocess.Popen(fio_command(meter.device, f"{options} {timing}"),
                          stdout=subprocess.PIPE) as fio:
        while block_stat(meter.device)[4] == written and fio.poll() is None:
            time.sleep(0.01)
        wake_md()
        # The workload must not run while the counters are read.
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        time.sleep(ramp_s)
        meter.start()
        time.sleep(window_s)
        counts = meter.stop()
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
        fio.terminate()
        job = fio_job(fio.communicate()[0])
    ios = counts["ios"] / (written - before)
    return {**counts, "ios": ios, "bytes": ios * job["io_bytes"] / job["total_ios"],
            "latency_ns": job["lat_ns"]["mean"]}


def serve(fifo: str) -> None:
    meter = Meter("", [])
    while True:
        Path(f"{fifo}.in").read_bytes()
        counts = meter.stop()
        meter.start()
        Path(f"{fifo}.out").write_text(json.dumps(counts) + "\n", encoding="ascii")


def run_workloads(device: str, disks: list[str]) -> None:
    meter = Meter(device, disks)
    # The first run loads fio. The second one counts the start of fio, to subtract it later.
    for _ in range(2):
        overhead = run_counted(meter, "--rw=read --bs=4k --number_ios=1")["total"]
    results = []
    for workload in json.load(sys.stdin):
        if workload["idle_s"]:
            wake_md()
            time.sleep(workload["idle_s"])
        if workload["window_s"]:
            counts = run_steady(meter, workload["options"], workload["ramp_s"],
                                workload["window_s"])
        else:
            counts = run_counted(meter, workload["options"])
            counts["total"] -= overhead
        results.append(counts)
    json.dump(results, sys.stdout)


if __name__ == "__main__":
    if sys.argv[1] == "--serve":
        serve(sys.argv[2])
    else:
        run_workloads(sys.argv[1], sys.argv[2:])
