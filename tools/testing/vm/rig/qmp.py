# SPDX-License-Identifier: Apache-2.0
"""A client of QEMU's monitor (QMP)."""

from __future__ import annotations

import itertools
import threading
from pathlib import Path

from rig.channel import Channel, Message
from rig.errors import RigError

TIMEOUT = 120.0


class Monitor:
    """A connection to one QEMU's monitor."""

    def __init__(self, path: Path) -> None:
        self.lock = threading.Lock()
        self.numbers = itertools.count(1)
        self.channel = Channel(path, TIMEOUT)
        self.channel.receive(TIMEOUT)  # the greeting
        self.call("qmp_capabilities")

    def call(self, command: str, **arguments: object) -> Message:
        """Runs a monitor command and returns its response. Skips events, and late responses to
        requests that timed out."""
        with self.lock:
            number = next(self.numbers)
            self.channel.send({"execute": command, "arguments": arguments, "id": number})
            answer = self.channel.receive(TIMEOUT)
            while answer.get("id") != number:
                answer = self.channel.receive(TIMEOUT)
        if "error" in answer:
            raise RigError(f"QEMU refused {command}: {answer['error'].get('desc')}")
        return answer

    def close(self) -> None:
        self.channel.close()
