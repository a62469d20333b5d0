#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""An NVMe/TCP host with only admin queues, which ignores the limits that Linux's host observes.

raw_host.py HOSTNQN SUBSYSNQN COMMANDS PORT...

Connects to each port of 127.0.0.1 in turn and prints "connect STATUS". On each connection it
then sends COMMANDS activations at once, and prints "answered N": how many the target completed
without its agent. At the end it prints "ready", and keeps the connections until it is killed.
"""
import signal
import socket
import struct
import sys

IC_REQUEST, COMMAND_CAPSULE = 0, 4
FABRICS, PROPERTY_SET, CONNECT = 0x7F, 0, 1
KEEP_ALIVE, SET_NAMESPACE_ACTIVE = 0x18, 0xFE
USES_SGL, INLINE_DATA, TRANSPORT_DATA = 0x40, 0x01, 0x5A
QUEUE_ENTRIES = 1024
REGISTER_CC, ENABLED = 0x14, 0x460001
LAST_ID = 0xFFFF


def send(link: socket.socket, opcode: int, ident: int, nsid: int, dwords: bytes,
         data: bytes = b"", expected: int = 0) -> None:
    """For a fabrics command nsid is its type. `expected` is the size of the response's data."""
    command = struct.pack("<BBHI16x8xI3xB24s", opcode, USES_SGL, ident, nsid, len(data) or expected,
                          INLINE_DATA if data else TRANSPORT_DATA, dwords)
    header = struct.pack("<BBBBI", COMMAND_CAPSULE, 0, 72, 72 if data else 0, 72 + len(data))
    link.sendall(header + command + data)


def receive(link: socket.socket) -> tuple[int, int]:
    """The identifier and the status of the next completion."""
    ident, status = struct.unpack("<20xHH", link.recv(24, socket.MSG_WAITALL))
    return ident, status >> 1


def connect(link: socket.socket, host: str, subsystem: str) -> int:
    link.sendall(struct.pack("<BBBBI120x", IC_REQUEST, 0, 128, 0, 128))
    link.recv(128, socket.MSG_WAITALL)
    data = struct.pack("<16xH238x256s256s256x", 0xFFFF, subsystem.encode(), host.encode())
    send(link, FABRICS, 0, CONNECT, struct.pack("<HHH", 0, 0, QUEUE_ENTRIES - 1), data)
    return receive(link)[1]


def flood(link: socket.socket, commands: int) -> int:
    """The target executes commands in order, so the answer to a Keep Alive comes last."""
    send(link, FABRICS, 0, PROPERTY_SET, struct.pack("<IIQ", 0, REGISTER_CC, ENABLED))
    receive(link)
    for ident in range(commands):
        send(link, SET_NAMESPACE_ACTIVE, ident, 1, struct.pack("<I", 1))
    answered = 0
    # The transport may reorder completions that are ready together; a second round trip cannot.
    for _ in range(2):
        send(link, KEEP_ALIVE, LAST_ID, 0, b"")
        while receive(link)[0] != LAST_ID:
            answered += 1
    return answered


def main() -> None:
    host, subsystem, commands, *ports = sys.argv[1:]
    links = []
    for port in ports:
        links.append(socket.create_connection(("127.0.0.1", int(port))))
        status = connect(links[-1], host, subsystem)
        print(f"connect {status:#x}", flush=True)
        if status == 0 and int(commands):
            print("answered", flood(links[-1], int(commands)), flush=True)
    print("ready", flush=True)
    signal.pause()


if __name__ == "__main__":
    main()
