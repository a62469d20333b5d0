# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of snapshots: a writer with dependent writes, and access to any volume."""

from __future__ import annotations

from contextlib import contextmanager
from itertools import count
from typing import Iterator

from stage.conditions import wait_until
from stage.host import Host, argument_of
from stage.node import StorageNode

ORDERED_WRITES = "tools/testing/cluster/guest/ordered_writes.py"
NUMBERS = count(1)
SLOTS = 8
# The slots are behind the blocks of stage.load.Load.
FIRST_SLOT = 4 << 20


class OrderedWriter:
    """Writes to consecutive chunks of a volume in turn, and so to all its legs. Each write waits
    for the one before it. See guest/ordered_writes.py."""

    def __init__(self, host: Host, device: str, chunk_bytes: int) -> None:
        self.host, self.chunk_bytes = host, chunk_bytes
        self.progress = f"/run/ordered-{next(NUMBERS)}"
        host.machine.run(f"echo 0 > {self.progress}")
        self.command = host.machine.start(
            [ORDERED_WRITES, "write", self.progress, *self._slots(device)])
        self.wait_writes()

    def acknowledged(self) -> int:
        """The number of acknowledged writes."""
        return int(self.host.machine.run(["cat", self.progress]).stdout)

    def wait_writes(self) -> None:
        """Waits until every slot has been written again."""
        wanted = self.acknowledged() + SLOTS
        wait_until("the writer makes progress",
                   lambda: self.command.ended() or self.acknowledged() >= wanted)
        assert not self.command.ended(), f"the writer has ended: {self.command.wait()}"

    def end(self) -> None:
        """Stops the writer, and asserts that it saw no I/O error."""
        self.host.machine.run(["rm", self.progress])
        result = self.command.wait()
        assert result.ok, result.stderr

    def numbers_in(self, device: str) -> list[int]:
        """The number of the write that each slot holds in a snapshot or a clone."""
        result = self.host.machine.run([ORDERED_WRITES, "read", *self._slots(device)])
        return [int(word) for word in result.stdout.split()]

    def assert_consistent(self, device: str, least: int, most: int) -> None:
        """The device has the first N writes and no others, for an N in the given range."""
        numbers = self.numbers_in(device)
        assert not has_gap(numbers), f"a write is missing before a later one: {numbers}"
        assert least <= max(numbers) + 1 <= most, f"expected {least} to {most} writes: {numbers}"

    def _slots(self, device: str) -> list[str]:
        return [f"{device}:{FIRST_SLOT + slot * self.chunk_bytes}" for slot in range(SLOTS)]


def has_gap(numbers: list[int]) -> bool:
    """Whether the slots differ from their state right after the latest write among them."""
    last = max(numbers)
    return numbers != [last - (last - slot) % SLOTS for slot in range(SLOTS)]


def connect(node: StorageNode, host: Host, name: str, options: str = "") -> tuple[str, str]:
    """Attaches a volume or a snapshot to host1 through all its controllers. Returns the device and
    the NQN of the subsystem."""
    lines = node.ctl(f"volume attach {name} host1 {options}").stdout.splitlines()
    # The device appears only with a path to an active controller.
    return host.connect(" && ".join(lines)), argument_of(lines[-1], "-n")


def disconnect(node: StorageNode, host: Host, name: str, nqn: str) -> None:
    host.disconnect(nqn)
    node.ctl(f"volume detach {name} host1 --force")


@contextmanager
def connected(node: StorageNode, host: Host, name: str, options: str = "") -> Iterator[str]:
    """Yields the device of a volume or a snapshot on host1."""
    device, nqn = connect(node, host, name, options)
    yield device
    disconnect(node, host, name, nqn)


def snapshot_states(node: StorageNode) -> dict[str, bool]:
    """Whether each snapshot is ready, by VOLUME@NAME."""
    return {view["snapshot"]["name"]: view.get("ready", False)
            for view in node.ctl_json("snapshot list").get("snapshots", [])}


def volume_names(node: StorageNode) -> list[str]:
    return [view["volume"]["name"] for view in node.ctl_json("volume list")["volumes"]]


def delete_snapshots(node: StorageNode) -> None:
    for name in snapshot_states(node):
        node.ctl(f"snapshot delete {name} --yes")


def fill(device: str, word: str, mib: int) -> str:
    """A command that fills the first MiBs with a word. Its length, with the newline, must be a
    power of two, so that every MiB looks the same."""
    return f"yes {word} | dd of={device} bs=1M count={mib} iflag=fullblock oflag=direct"


def holds(device: str, word: str, mib: int, start_mib: int = 0) -> str:
    """A command that fails unless so many MiB are as fill() wrote them."""
    return (f"dd if={device} bs=1M skip={start_mib} count={mib} iflag=direct status=none | "
            f"cmp - <(yes {word} | head -c {mib}M)")
