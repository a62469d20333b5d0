# SPDX-License-Identifier: Apache-2.0
"""tlshd, the TLS keys in a kernel, and packet captures."""

from __future__ import annotations

import socket
import struct
from contextlib import contextmanager
from typing import Iterator

from rig import Machine
from rig.guest import Command

from stage.conditions import wait_until

PCAP_HEADER_BYTES, PACKET_HEADER = 24, struct.Struct("=8xI4x")
# The addresses are in this part of a frame, with or without a virtio header.
HEADERS_BYTES = 64


def start_tlshd(machine: Machine) -> Command:
    """Start tlshd, and wait until it has joined its netlink group."""
    tlshd = machine.start("modprobe nvme-tcp && exec tlshd --stderr")
    wait_until("tlshd listens", lambda: machine.run(
        "awk '$2 == 16 && $4 != \"00000000\"' /proc/net/netlink").stdout != "")
    return tlshd


def psks(machine: Machine) -> set[str]:
    """The identities of all TLS keys in the keyring of NVMe, and in the keyrings below it."""
    lines = machine.run("keyctl session - sh -c 'keyctl link %:.nvme @s && keyctl show @s'").stdout
    return {line.partition(" psk: ")[2] for line in lines.splitlines() if " psk: " in line}


def give_keys(host: Machine, secret: str, tls_key: str) -> None:
    """Create the files that the commands of `volume attach` read."""
    host.run("cat >/etc/nvme/dnvme.secret", stdin=secret.encode())
    host.run("cat >/etc/nvme/dnvme.psk", stdin=tls_key.encode())


class Capture:
    """The frames that one guest has sent and received."""

    def __init__(self) -> None:
        self.frames: list[bytes] = []

    def between(self, source: Machine, destination: Machine) -> bytes:
        addresses = socket.inet_aton(source.address) + socket.inet_aton(destination.address)
        return b"".join(frame for frame in self.frames if addresses in frame[:HEADERS_BYTES])


@contextmanager
def capturing(machine: Machine) -> Iterator[Capture]:
    """QEMU records the frames outside the guest. The capture is filled when the block ends."""
    path, capture = machine.files.share / "capture.pcap", Capture()
    machine.monitor.call("object-add", **{"qom-type": "filter-dump"}, id="capture", netdev="net0",
                         file=str(path), maxlen=1 << 17)
    try:
        yield capture
    finally:
        machine.monitor.call("object-del", id="capture")
    data, offset = path.read_bytes(), PCAP_HEADER_BYTES
    path.unlink()
    while offset < len(data):
        (length,) = PACKET_HEADER.unpack_from(data, offset)
        offset += PACKET_HEADER.size + length
        capture.frames.append(data[offset - length:offset])
