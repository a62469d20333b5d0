#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""An NVMe/TCP host that performs the steps of a connection in any order, as an attacker might.

raw_session.py SOURCE TARGET PORT HOSTNQN SUBSYSNQN STEP...

Prints "STEP STATUS" for each step. The steps use the connection that was opened last.

connect[=KATO]   opens an admin queue, with a keep-alive timeout in ms (default: none)
flood=COUNT      opens that many admin queues; prints each distinct status once
queue=CNTLID:QID opens an I/O queue
auth=SECRET      authenticates with DH-HMAC-CHAP; prints "accepted" or "rejected"
enable           enables the controller
read             reads the first block on an I/O queue
activate         sends Set Namespace Active
garbage          violates the transport protocol, and waits until the target disconnects
pause            prints "paused", and waits for SIGUSR1
"""
import base64
import hmac
import signal
import socket
import struct
import sys

from raw_host import (CONNECT, ENABLED, FABRICS, IC_REQUEST, LAST_ID, PROPERTY_SET, REGISTER_CC,
                      SET_NAMESPACE_ACTIVE, send)

READ = 2
AUTH_SEND, AUTH_RECEIVE = 5, 6
RESPONSE_CAPSULE = 5
# The security protocol of DH-HMAC-CHAP, as the first dword of both commands.
DHCHAP = bytes([0, 1, 1, 0xE9])
REPLY, SUCCESS1 = 2, 3
SHA256, DIGEST_BYTES = 1, 32
NO_GROUP, FFDHE2048 = 0, 1
TRANSACTION = 1


class Session:
    """The connections, which stay open until the program ends."""

    def __init__(self, source: str, target: str, port: str, host: str, subsystem: str) -> None:
        self.source, self.target = (source, 0), (target, int(port))
        self.host, self.subsystem = host.encode(), subsystem.encode()
        self.links: list[socket.socket] = []

    def receive(self) -> tuple[str, bytes]:
        """The status and the data of the next response."""
        link, data = self.links[-1], b""
        while True:
            kind, _, _, offset, length = struct.unpack("<BBBBI", link.recv(8, socket.MSG_WAITALL))
            rest = link.recv(length - 8, socket.MSG_WAITALL)
            if kind == RESPONSE_CAPSULE:
                return hex(int.from_bytes(rest[-2:], "little") >> 1), data
            data += rest[offset - 8:]

    def open(self, cntlid: int, qid: int, kato: int = 0) -> str:
        link = socket.create_connection(self.target, source_address=self.source)
        self.links.append(link)
        link.sendall(struct.pack("<BBBBI120x", IC_REQUEST, 0, 128, 0, 128))
        link.recv(128, socket.MSG_WAITALL)
        send(link, FABRICS, 0, CONNECT, struct.pack("<HHH2xI", 0, qid, 31, kato),
             struct.pack("<16xH238x256s256s256x", cntlid, self.subsystem, self.host))
        return self.receive()[0]

    def exchange(self, message: bytes) -> bytes:
        """Sends one message of the authentication, and returns the target's next one."""
        link, size = self.links[-1], 4096
        send(link, FABRICS, 0, AUTH_SEND, DHCHAP + struct.pack("<I", len(message)), message)
        self.receive()
        send(link, FABRICS, 0, AUTH_RECEIVE, DHCHAP + struct.pack("<I", size), expected=size)
        return self.receive()[1]

    def connect(self, kato: str) -> str:
        return self.open(LAST_ID, 0, int(kato or 0))

    def flood(self, count: str) -> str:
        return " ".join(sorted({self.connect("") for _ in range(int(count))}))

    def queue(self, which: str) -> str:
        return self.open(*map(int, which.split(":")))

    def auth(self, secret: str) -> str:
        """For a secret that begins with DHHC-1:00, and a target without a Diffie-Hellman group."""
        key = base64.b64decode(secret.split(":")[2])[:-4]
        # nvmet requires an offer of a real group, even if it uses none.
        challenge = self.exchange(struct.pack("<4xHxBBxBBB29x2B28x", TRANSACTION, 1, 1, 1, 2,
                                              SHA256, NO_GROUP, FFDHE2048))
        signed = (challenge[16:16 + DIGEST_BYTES] + challenge[12:16]
                  + struct.pack("<Hx", TRANSACTION) + b"HostHost" + self.host + b"\0"
                  + self.subsystem)
        reply = struct.pack("<BB2xHB9x32s32x", 1, REPLY, TRANSACTION, DIGEST_BYTES,
                            hmac.digest(key, signed, "sha256"))
        try:
            return "accepted" if self.exchange(reply)[1] == SUCCESS1 else "rejected"
        except (struct.error, ConnectionResetError):
            return "rejected"  # nvmet may disconnect before it has sent the failure message

    def enable(self, _: str) -> str:
        send(self.links[-1], FABRICS, 0, PROPERTY_SET, struct.pack("<IIQ", 0, REGISTER_CC, ENABLED))
        return self.receive()[0]

    def read(self, _: str) -> str:
        send(self.links[-1], READ, 0, 1, b"", expected=512)
        return self.receive()[0]

    def activate(self, _: str) -> str:
        send(self.links[-1], SET_NAMESPACE_ACTIVE, 0, 1, struct.pack("<I", 1))
        return self.receive()[0]

    def garbage(self, _: str) -> str:
        self.links[-1].sendall(b"\xff" * 8)
        try:
            self.links[-1].recv(1)
        except ConnectionResetError:
            pass
        return "sent"

    def pause(self, _: str) -> str:
        print("paused", flush=True)
        signal.sigwait([signal.SIGUSR1])
        return "over"


def main() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    session = Session(*sys.argv[1:6])
    for step in sys.argv[6:]:
        name, _, argument = step.partition("=")
        print(name, getattr(session, name)(argument), flush=True)


if __name__ == "__main__":
    main()
