# SPDX-License-Identifier: Apache-2.0
"""Traces the write commands that reach the targets, together with the marks of keeper.py.

The event nvmet_req_init shows an accepted write. A write that the ANA state refuses appears only in
nvmet_req_complete. Target a has the controllers 1 to 99, and b has 100 to 199.

No write may reach target X between the marks "standby X" and "acknowledged X". keeper.py writes
"standby X" at the first command from X on a new connection. The latest events of the heads are kept
for diagnosis.
"""
import os
import re
from collections import deque
from pathlib import Path

TRACING = Path("/sys/kernel/tracing/instances/arrivals")
BUFFER_KIB = 8192
FIRST_OF_B = 100
EVENT = re.compile(r"nvmet_req_init: nvmet(\d+):|tracing_mark_write: (\w+) ([ab])\d+|(LOST)")
REFUSED = re.compile(r"nvmet_req_complete: nvmet(\d+): .*status=(0x[0-9a-f]+)")
OF_A_HEAD = re.compile(r"mp_\w+: .*|tracing_mark_write: .*")
WRITE = 1
STATUS_MASK, ANA_INACCESSIBLE = 0x7FF, 0x302


class Arrivals:
    """The trace, which runs until close()."""

    def __init__(self) -> None:
        TRACING.mkdir()
        self._write("trace_clock", "mono")
        self._write("buffer_size_kb", str(BUFFER_KIB))
        self._write("events/nvmet/nvmet_req_init/filter", f"opcode == {WRITE} && qid > 0")
        self._write("events/nvmet/nvmet_req_complete/filter", "qid > 0 && status != 0")
        self.recent: deque[str] = deque(maxlen=60)
        self._enable("1")
        self.pipe = os.open(TRACING / "trace_pipe", os.O_RDONLY | os.O_NONBLOCK)
        self.closed: set[str] = set()
        self.writes = self.acknowledged = self.early = 0
        self.first = ""

    def take(self) -> None:
        """Evaluates the events since the last call."""
        rest = b""
        while True:
            try:
                chunk = os.read(self.pipe, 1 << 16)
            except BlockingIOError:
                break
            *lines, rest = (rest + chunk).split(b"\n")
            for line in lines:
                self.judge(line.decode())

    def judge(self, line: str) -> None:
        refused = REFUSED.search(line)
        if refused and int(refused[2], 16) & STATUS_MASK == ANA_INACCESSIBLE:
            self.arrive(refused[1], line)
        if OF_A_HEAD.search(line):
            self.recent.append(line.strip())
        found = EVENT.search(line)
        if not found:
            return
        controller, word, side, lost = found.groups()
        if lost:
            raise RuntimeError(f"the trace has lost events: {line}")
        if word:
            self.mark(word, side)
        elif controller:
            self.writes += 1
            self.arrive(controller, line)

    def mark(self, word: str, side: str) -> None:
        if word == "acknowledged":
            self.closed.discard(side)
            self.acknowledged += 1
        else:
            self.closed.add(side)

    def arrive(self, controller: str, line: str) -> None:
        side = "b" if int(controller) >= FIRST_OF_B else "a"
        if side in self.closed:
            self.early += 1
            self.first = self.first or line.strip()

    def close(self) -> None:
        os.close(self.pipe)
        self._enable("0")
        TRACING.rmdir()

    def _enable(self, on: str) -> None:
        for event in ("nvmet/nvmet_req_init", "nvmet/nvmet_req_complete", "nvme_mpath_ext"):
            self._write(f"events/{event}/enable", on)

    @staticmethod
    def _write(name: str, text: str) -> None:
        (TRACING / name).write_text(text)
