# SPDX-License-Identifier: Apache-2.0
"""Traces the submission and the completion of every bio of a block device.

The trace event block_bio_queue fires before the device sees a bio, and block_rq_complete fires at
its completion. The marks of the test go to the same buffer and use the same clock, so the trace is
ordered across CPUs. Merging is disabled, so that each bio completes as a separate request.
"""
import os
from pathlib import Path

TRACING = Path("/sys/kernel/tracing/instances")
BUFFER_KIB = 8192
ARRIVED, RETURNED = "block_bio_queue", "block_rq_complete"
NO_MERGES = "2"
READS, WRITES = 0, 4


def dev_number(disk: str) -> int:
    """The device number of a disk, in the encoding of trace filters."""
    major, minor = Path(f"/sys/block/{disk}/dev").read_text().split(":")
    return int(major) << 20 | int(minor)


def bios_of(disk: str) -> int:
    """The number of completed reads and writes in the statistics of the disk."""
    words = Path(f"/sys/block/{disk}/stat").read_text().split()
    return int(words[READS]) + int(words[WRITES])


class Observer:
    """Traces one disk until close()."""

    def __init__(self, disk: str) -> None:
        self.disk = disk
        self.arrived = 0
        Path(f"/sys/block/{disk}/queue/nomerges").write_text(NO_MERGES)
        self.counted_before = bios_of(disk)
        self.directory = TRACING / f"observe-{disk}"
        self.directory.mkdir()
        self._write("trace_clock", "mono")
        self._write("buffer_size_kb", str(BUFFER_KIB))
        for event in (ARRIVED, RETURNED):
            self._write(f"events/block/{event}/filter", f"dev == {dev_number(disk)}")
            self._write(f"events/block/{event}/enable", "1")
        self.pipe = os.open(self.directory / "trace_pipe", os.O_RDONLY | os.O_NONBLOCK)
        self.marker = os.open(self.directory / "trace_marker", os.O_WRONLY)

    def mark(self, text: str) -> None:
        """Writes a marker into the trace."""
        os.write(self.marker, text.encode())

    def take(self) -> str:
        """Consumes and returns the trace since the last call."""
        chunks = []
        while True:
            try:
                chunk = os.read(self.pipe, 1 << 16)
            except BlockingIOError:
                break
            chunks.append(chunk)
        record = b"".join(chunks).decode()
        self.arrived += record.count(ARRIVED)
        return record

    def lost(self) -> str:
        """Describes the events that a buffer overrun has lost, or returns an empty string."""
        for stats in self.directory.glob("per_cpu/cpu*/stats"):
            for line in stats.read_text().splitlines():
                name, _, count = line.partition(":")
                if name in ("overrun", "dropped events") and int(count):
                    return f"{stats.parent.name} lost events: {line}"
        return ""

    def missed(self) -> str:
        """Explains why the trace is incomplete, or returns an empty string. No I/O may be in
        flight."""
        if lost := self.lost():
            return lost
        counted = bios_of(self.disk) - self.counted_before
        if counted != self.arrived:
            return f"{self.arrived} bios were traced, but the block layer counted {counted}"
        return ""

    def close(self) -> None:
        os.close(self.pipe)
        os.close(self.marker)
        self.directory.rmdir()

    def _write(self, name: str, text: str) -> None:
        (self.directory / name).write_text(text)
