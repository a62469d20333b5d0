# SPDX-License-Identifier: Apache-2.0
"""A client of the guest agent (qemu-ga), which starts processes in the guest."""

from __future__ import annotations

import itertools
import threading
from pathlib import Path

from rig.channel import Channel, Message
from rig.errors import RigError

TIMEOUT = 300.0


class Agent:
    """A connection to the agent of one guest. Thread-safe."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.lock = threading.Lock()
        self.tokens = itertools.count(1)
        self.channel: Channel | None = None

    def start(self, argv: list[str]) -> None:
        """Starts a process in the guest without waiting for it."""
        self.call("guest-exec", {"path": argv[0], "arg": argv[1:]})

    def call(self, command: str, arguments: Message) -> Message:
        """Sends a request and returns the response."""
        with self.lock:
            channel = self._synchronized()
            try:
                channel.send({"execute": command, "arguments": arguments})
                answer = channel.receive(TIMEOUT)
            except BaseException:
                # Disconnect, so that a late response is not matched to the next request.
                self._disconnect()
                raise
        if "error" in answer:
            raise RigError(f"the guest agent refused {command}: {answer['error'].get('desc')}")
        return answer

    def close(self) -> None:
        """Closes the connection. The next request opens a new one."""
        with self.lock:
            self._disconnect()

    def _disconnect(self) -> None:
        if self.channel:
            self.channel.close()
        self.channel = None

    def _synchronized(self) -> Channel:
        if self.channel is None:
            channel = Channel(self.path, TIMEOUT)
            token = next(self.tokens)
            channel.send({"execute": "guest-sync-delimited", "arguments": {"id": token}}, b"\xff")
            while channel.receive(TIMEOUT).get("return") != token:
                pass
            self.channel = channel
        return self.channel
