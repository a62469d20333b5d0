#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Takes the active target away from all heads, again and again, and says what they took.

failover_times.py HEADS cut|silent|chosen|reset BUSY_MS ROUNDS

With chosen nothing is lost: all heads are told to change their path. With reset the connections of
their active paths end, wherever the target is, and cannot be made again until the next round.

Prints for each round "failover HEADS WAY BUSY_MS DETECTED SENT ACKNOWLEDGED COMPLETED": nanoseconds
from the loss until the slowest head knew, asked, was answered, and had its first I/O done. A round
before the first is not counted: it loads modules and programs, during which the guest's clock,
which counts instructions, jumps from timer to timer.
"""
import random
import subprocess
import sys
import time
from pathlib import Path
from typing import Callable

SELFTESTS = Path(__file__).resolve().parents[2] / "selftests/nvme-mpath-ext"
sys.path.append(str(SELFTESTS))
from keeper import PORT, PORTS  # noqa: E402

SILENCE = SELFTESTS / "silence"
CONFIG = Path("/sys/kernel/config/nvme_mpath_ext")
WAIT_LIMIT_S = 600
# Between two writes of a head: the loss comes at any moment between them.
PAUSE_S = 0.05
# The kernel has noted the times: a look at all heads is not to be a load of its own.
POLL_S = 1.0
# A head calls the path that it has left ready until a probe has met the cut there.
NOTICED_S = 2.0


class Head:
    """One of them."""

    def __init__(self, name: str) -> None:
        self.config = CONFIG / name
        self.disk = Path("/sys/block") / (self.config / "disk").read_text().strip()
        self.sysfs = self.disk / "head"

    def active(self) -> str:
        return (self.config / "active_path").read_text().strip()

    def is_well(self) -> bool:
        """Both paths."""
        states = {(self.config / "paths" / side / "state").read_text().strip() for side in PORTS}
        return states == {"active", "ready"}

    def is_written_to(self) -> bool:
        """A head without I/O loses nothing, and has no first I/O."""
        return int((self.disk / "stat").read_text().split()[4]) > 0

    def port(self, side: str) -> str:
        """Of the target's, for TCP."""
        device = Path((self.config / "paths" / side / "device").read_text().strip()).name
        address = Path("/sys/class/nvme", device.rpartition("n")[0], "address").read_text()
        return address.partition("trsvcid=")[2].partition(",")[0]

    def last(self) -> list[str]:
        return (self.sysfs / "last_failover").read_text().split()


def await_all(heads: list[Head], condition: Callable[[Head], bool]) -> None:
    deadline = time.monotonic() + WAIT_LIMIT_S
    while not all(condition(head) for head in heads):
        if time.monotonic() > deadline:
            sys.exit("a head is not what it should be")
        time.sleep(POLL_S)


def cut(side: str) -> Callable[[], None]:
    link = next((PORT / str(PORTS[side]) / "subsystems").iterdir())
    target = link.resolve()
    link.unlink()
    return lambda: link.symlink_to(target)


def silent(side: str) -> Callable[[], None]:
    subprocess.run([SILENCE, str(PORTS[side])], check=True)
    return speak


def speak() -> None:
    subprocess.run([SILENCE, "end"], check=True)


def choose(heads: list[Head]) -> Callable[[str], Callable[[], None]]:
    def change(side: str) -> Callable[[], None]:
        (other,) = set(PORTS) - {side}
        for head in heads:
            (head.config / "active_path").write_text(other)
        return lambda: time.sleep(NOTICED_S)

    return change


def reset(heads: list[Head]) -> Callable[[str], Callable[[], None]]:
    """For one round. nft runs by then: its start is not to count."""
    ports = ", ".join(head.port(head.active()) for head in heads)
    rule = f"type filter hook output priority 0; tcp dport {{ {ports} }} reject with tcp reset"
    nft = subprocess.Popen(["nft", "-f", "-"], stdin=subprocess.PIPE, text=True)
    time.sleep(POLL_S)

    def lose(_side: str) -> Callable[[], None]:
        nft.communicate(f"table inet lost {{ chain ports {{ {rule}; }}; }}\n")
        if nft.returncode:
            sys.exit("nft has failed")
        return connect_again

    return lose


def connect_again() -> None:
    subprocess.run(["nft", "delete", "table", "inet", "lost"], check=True)


def one(heads: list[Head], lose: Callable[[str], Callable[[], None]]) -> list[int]:
    """The times of the slowest head, for each part of the way."""
    side = heads[0].active()
    before = [int(head.last()[0]) for head in heads]
    time.sleep(random.uniform(0, PAUSE_S))
    begun = time.monotonic_ns()
    regain = lose(side)
    for head, number in zip(heads, before):
        await_all([head], lambda head: int(head.last()[0]) > number and head.last()[7] != "0")
    times = [[int(word) - begun for word in head.last()[4:8]] for head in heads]
    regain()
    return [max(column) for column in zip(*times)]


def main() -> None:
    count, way, busy, rounds = int(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4])
    heads = [Head(f"h{number}") for number in range(1, count + 1)]
    await_all(heads, Head.is_written_to)
    for number in range(rounds + 1):
        await_all(heads, Head.is_well)
        times = one(heads, reset(heads) if way == "reset" else
                    {"cut": cut, "silent": silent, "chosen": choose(heads)}[way])
        if number > 0:
            print("failover", count, way, busy, *times, flush=True)
    await_all(heads, Head.is_well)


if __name__ == "__main__":
    main()
