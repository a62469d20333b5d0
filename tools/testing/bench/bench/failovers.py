# SPDX-License-Identifier: Apache-2.0
"""How long heads take to fail over: one, and many at once."""

from __future__ import annotations

import statistics
from dataclasses import asdict, dataclass
from typing import Any, Iterator

from bench import GUEST
from rig import Machine, Rig

TIMEOUT = 7200.0
ONE, MANY = 1, 64
# How the target is lost, what it takes for an activation in ms, and how often this is done. One
# head is lost as often as there are many: when it next writes is chance, as for each of them.
LOSSES = {ONE: [f"cut:0:{MANY}", f"cut:500:{MANY}", "silent:0:8"],
          MANY: ["cut:0:16", "cut:500:16", "silent:0:8"]}
PARTS = ("detected", "sent", "acknowledged", "completed")
WAYS = {"cut": "connections end", "silent": "answers no more", "reset": "connections end",
        "chosen": "is another one, as told", "lost": "loses its power"}


@dataclass(frozen=True)
class Loss:
    """One way to lose the target of so many heads."""

    heads: int
    way: str
    activation_ms: int


@dataclass(frozen=True)
class Times:
    """Milliseconds from the loss, of the slowest head, round by round."""

    kernel: str
    loss: Loss
    detected: list[float]
    sent: list[float]
    acknowledged: list[float]
    completed: list[float]

    def row(self, one: Times) -> list[str]:
        """Medians, and the whole beside that of one head."""
        medians = (statistics.median(getattr(self, part)) for part in PARTS)
        return [str(self.loss.heads), WAYS[self.loss.way], str(self.loss.activation_ms),
                str(len(self.completed)), *(f"{median:.1f}" for median in medians),
                f"{max(self.completed):.1f}", self.beside(one, "acknowledged"),
                self.beside(one, "completed"),
                f"{max(self.completed) / max(one.completed):.2f}"]

    def beside(self, one: Times, part: str) -> str:
        """How many times as long as it takes one head to come so far."""
        own, other = (statistics.median(getattr(times, part)) for times in (self, one))
        return f"{own / other:.2f}"

    def json(self) -> dict[str, Any]:
        """As build/bench/failover.json has it."""
        parts = {f"{part}_ms": getattr(self, part) for part in PARTS}
        return {"kernel": self.kernel, **asdict(self.loss), **parts}


HEADING = ["heads", "the target", "activation, ms", "rounds", "detected", "asked", "acknowledged",
           "first I/O", "slowest round", "acknowledged, beside one", "first I/O, beside one",
           "slowest round, beside one"]


def rows(times: list[Times]) -> list[list[str]]:
    """Each beside one head on the same terms."""
    return [found.row(next(t for t in times if t.loss.way == found.loss.way
                           and t.loss.activation_ms == found.loss.activation_ms))
            for found in times]


def parse(kernel: str, text: str) -> Iterator[Times]:
    """Lines of guest/failover_times.py."""
    found: dict[Loss, list[list[float]]] = {}
    for words in (line.split() for line in text.splitlines() if line.startswith("failover ")):
        loss = Loss(int(words[1]), words[2], int(words[3]))
        found.setdefault(loss, []).append([int(word) / 1e6 for word in words[4:]])
    for loss, rounds in found.items():
        parts: list[list[float]] = [list(part) for part in zip(*rounds)]
        yield Times(kernel, loss, *parts)


def run(machine: Machine, kernel: str, heads: int) -> Iterator[Times]:
    """All losses of so many heads."""
    result = machine.run([str(GUEST / "failovers"), str(heads), *LOSSES[heads]], timeout=TIMEOUT,
                         check=False)
    if result.status:
        raise RuntimeError(f"the guest says: {result.stdout}{result.stderr}")
    yield from parse(kernel, result.stdout)


def measure(kernel: str, wall: bool) -> Iterator[Times]:
    """One head, and many."""
    with Rig() as rig:
        machine = rig.machine("bench", kernel=kernel, counting=not wall)
        machine.boot(TIMEOUT)
        for heads in (ONE, MANY):
            yield from run(machine, kernel, heads)
