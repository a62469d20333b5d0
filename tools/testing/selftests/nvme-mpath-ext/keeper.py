#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Controls the gates of two targets and answers Set Namespace Active, as dnvmed would.

keeper.py [FIELD=VALUE]...

linger    milliseconds between the fence and the answer (default: 0)
trace     a trace instance that receives marks
delay     seconds before each activation
holds     a directory; while it contains hold-<side>, the activations of that side wait, and
          "held <side><nsid>" is printed
status, state, retry, epoch
          a fixed answer to each activation, which is then not performed
only      the side to which the fixed answer applies (default: both)

A namespace has the gates a<nsid> and b<nsid>. At most one is open, and only its port accepts I/O.
An activation of the other side fences the open gate, unlinks its target from the port, and fails
the held I/O, whose errors can then no longer reach the host. It opens the other gate, restores the
link, and only then answers.

Prints "ready", each command as agent.py does, "owner NSID SIDE EPOCH" for each owner change, and
"two at a time" if a controller sends a command before the previous one is answered.
"""
import functools
import os
import re
import sys
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from agent import ANSWER, COMMAND, DEVICE, VERSION, text_of

sys.path.append(str(Path(__file__).resolve().parent.parent / "dnvme"))
from dmctl import Device  # noqa: E402

NVMET = Path("/sys/kernel/config/nvmet")
PORT = NVMET / "ports"
TRACING = Path("/sys/kernel/tracing/instances")
PORTS = {"a": 4421, "b": 4422}
SIDE = re.compile(r"([ab])\1$")
ACTIVATE = 1
LIVE = "L"
# The host reconnects one second after a disconnect. An earlier command is from the old connection.
STALE_S = 0.5
POLL_S = 0.05
STANDBY, ACTIVE = 1, 3


@functools.lru_cache(maxsize=None)
def ana_state(side: str, nsid: int) -> int:
    """The ana_state file of a namespace, which is opened only once."""
    return os.open(PORT / str(PORTS[side]) / "ana_groups" / str(nsid) / "ana_state", os.O_WRONLY)


def set_ana(side: str, nsid: int, state: str) -> None:
    os.pwrite(ana_state(side, nsid), state.encode(), 0)


def side_of(nqn: str) -> str:
    found = SIDE.search(nqn)
    assert found
    return found[1]


class Gates:
    """The state of the two gates of a namespace. It is read from the kernel, so it survives a
    restart of this program."""

    def __init__(self, nsid: int) -> None:
        status = {side: Device(f"{side}{nsid}").status() for side in PORTS}
        self.epoch = max(int(words[0]) for words in status.values())
        # The side whose gate is open, or an empty string.
        self.owner = next((side for side in PORTS if status[side][1] == LIVE), "")


class Keeper:
    """Performs owner changes, and writes the trace marks for arrivals.py."""

    def __init__(self, linger: float, trace: str) -> None:
        self.linger = linger
        self.marker = os.open(TRACING / trace / "trace_marker", os.O_WRONLY) if trace else -1
        self.linked_at: dict[str, float] = {}

    def mark(self, text: str) -> None:
        """Writes a marker into the trace, if there is one."""
        if self.marker >= 0:
            os.write(self.marker, f"{text}\n".encode())

    def is_new(self, side: str) -> bool:
        """Whether a command from this side arrives on a connection made after the last
        disconnect."""
        return time.monotonic() > self.linked_at.get(side, 0) + STALE_S

    def answer(self, nsid: int, action: int, nqn: str) -> tuple[int, int]:
        """Executes a command. Returns the state and the epoch for its answer."""
        side = side_of(nqn)
        gates = Gates(nsid)
        if gates.owner != side and self.is_new(side):
            self.mark(f"standby {side}{nsid}")
        if action == ACTIVATE:
            self.activate(nsid, side, nqn, gates)
        return ACTIVE if gates.owner == side else STANDBY, gates.epoch

    def activate(self, nsid: int, side: str, nqn: str, gates: Gates) -> None:
        if gates.owner == side:
            set_ana(side, nsid, "optimized")
            return
        self.change(nsid, side, nqn, gates)
        self.mark(f"acknowledged {side}{nsid}")

    def change(self, nsid: int, side: str, nqn: str, gates: Gates) -> None:
        epoch = gates.epoch + 1
        other = "b" if side == "a" else "a"
        link = self.link(other, nqn)
        self.fence_side(nsid, other, epoch, link if gates.owner == other else None)
        time.sleep(self.linger)
        Device(f"{side}{nsid}").open(epoch)
        set_ana(side, nsid, "optimized")
        if not link.is_symlink():
            link.symlink_to(NVMET / "subsystems" / link.name)
            self.linked_at[other] = time.monotonic()
        gates.owner, gates.epoch = side, epoch
        print("owner", nsid, side, epoch, flush=True)

    @staticmethod
    def link(side: str, nqn: str) -> Path:
        """The link from the port of this side to its subsystem. `nqn` may be that of either
        side."""
        return PORT / str(PORTS[side]) / "subsystems" / SIDE.sub(side * 2, nqn)

    def fence_side(self, nsid: int, side: str, epoch: int, link: Path | None) -> None:
        """Fences a side. Afterwards, each of its earlier writes has reached the disk or never
        will."""
        set_ana(side, nsid, "inaccessible")
        gate = Device(f"{side}{nsid}")
        receipt = gate.message(f"fence {epoch}")
        if receipt.split()[1] != "drained":
            sys.exit(f"{side}{nsid} did not drain: {receipt}")
        if link and link.is_symlink():
            link.unlink()
        gate.message("fail_held")


@dataclass
class Command:
    """The fields of a command that are needed to answer it."""

    ident: int
    nsid: int
    action: int
    cntlid: int
    nqn: str

    def controller(self) -> tuple[str, int]:
        return self.nqn, self.cntlid


class Agent:
    """/dev/nvmet-mpath-ext, and the controllers that are waiting for an answer."""

    def __init__(self) -> None:
        self.fd = os.open(DEVICE, os.O_RDWR)
        self.waiting: set[tuple[str, int]] = set()

    def take(self) -> Command:
        fields = COMMAND.unpack(os.read(self.fd, COMMAND.size))
        ident, epoch, nsid, flags, cntlid, action = fields[2:8]
        command = Command(ident, nsid, action, cntlid, text_of(fields[8]))
        print(nsid, action, flags, epoch, cntlid, command.nqn, text_of(fields[9]), flush=True)
        if command.controller() in self.waiting:
            print("two at a time from", cntlid, command.nqn, flush=True)
        self.waiting.add(command.controller())
        return command

    def answer(self, command: Command, epoch: int, status: int, state: int, retry: int) -> None:
        self.waiting.discard(command.controller())
        try:
            os.write(self.fd, ANSWER.pack(VERSION, ANSWER.size, command.ident, epoch, status,
                                          state, retry))
        except FileNotFoundError:
            print("late", flush=True)


class Responder:
    """Answers queries immediately, and activations as the command line specifies."""

    def __init__(self, words: dict[str, str]) -> None:
        self.delay = float(words.pop("delay", "0"))
        self.holds = words.pop("holds", "")
        self.sides = words.pop("only", "ab")
        self.keeper = Keeper(int(words.pop("linger", "0")) / 1000, words.pop("trace", ""))
        self.instead = {key: int(value, 0) for key, value in words.items()}
        self.agent = Agent()
        self.lock = threading.Lock()

    def serve_one(self) -> None:
        command = self.agent.take()
        if command.action == ACTIVATE and (self.delay or self.is_held(command)):
            threading.Thread(target=self.respond_later, args=[command], daemon=True).start()
        else:
            self.respond(command)

    def is_held(self, command: Command) -> bool:
        return bool(self.holds) and Path(self.holds, f"hold-{side_of(command.nqn)}").exists()

    def respond_later(self, command: Command) -> None:
        if self.is_held(command):
            os.write(sys.stdout.fileno(), f"held {side_of(command.nqn)}{command.nsid}\n".encode())
        while self.is_held(command):
            time.sleep(POLL_S)
        time.sleep(self.delay)
        self.respond(command)

    def respond(self, command: Command) -> None:
        with self.lock:
            if self.instead and command.action == ACTIVATE and side_of(command.nqn) in self.sides:
                words = ("epoch", "status", "state", "retry")
                self.agent.answer(command, *(self.instead.get(word, 0) for word in words))
            else:
                state, epoch = self.keeper.answer(command.nsid, command.action, command.nqn)
                self.agent.answer(command, epoch, 0, state, 0)


def main() -> None:
    responder = Responder(dict(word.split("=") for word in sys.argv[1:]))
    print("ready", flush=True)
    while True:
        responder.serve_one()


if __name__ == "__main__":
    main()
