# SPDX-License-Identifier: Apache-2.0
"""The network of the guests. It is a bridge if TAP devices are available. Otherwise it is a
multicast group on the loopback interface, in which every guest receives every packet. Neither needs
privileges, and no packet leaves this machine."""

from __future__ import annotations

import contextlib
import os
import socket

from rig import switch
from rig.errors import RigError

GROUP = "230.0.0.1"
PREFIX = "10.77.0"


class Network:
    """An isolated network. Its socket reserves a port, so that other runs cannot use the same
    multicast group."""

    def __init__(self) -> None:
        self.taps = switch.make()
        self.reservation = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.reservation.bind(("127.0.0.1", 0))
        self.port: int = self.reservation.getsockname()[1]

    def files(self, number: int) -> list[int]:
        """The file descriptors that the QEMU of this guest inherits. Discards the packets that
        arrived while the guest was off."""
        if not self.taps:
            return []
        if number > len(self.taps):
            raise RigError(f"a network has room for {len(self.taps)} machines")
        tap = self.taps[number - 1]
        with contextlib.suppress(BlockingIOError):
            while os.read(tap, 1 << 17):
                pass
        return [tap]

    def qemu_arguments(self, number: int) -> list[str]:
        """The QEMU options that connect this guest to the network."""
        netdev = f"socket,id=net0,mcast={GROUP}:{self.port},localaddr=127.0.0.1"
        if self.taps:
            netdev = f"tap,id=net0,fd={self.taps[number - 1]}"
        device = f"virtio-net-pci,id=nic0,netdev=net0,mac={mac(number)},romfile="
        return ["-netdev", netdev, "-device", device]

    def close(self) -> None:
        while self.taps:
            os.close(self.taps.pop())
        self.reservation.close()


def address(number: int) -> str:
    return f"{PREFIX}.{number}"


def mac(number: int) -> str:
    return f"52:54:00:77:00:{number:02x}"


def partition_rules(others: list[str]) -> str:
    """An nftables script that drops all packets from and to these addresses. Rules on one side are
    enough to block both directions."""
    rules = ["table inet rig", "delete table inet rig", "table inet rig {"]
    for chain, field in (("input", "saddr"), ("output", "daddr")):
        rules.append(f"chain {chain} {{ type filter hook {chain} priority -300;")
        rules += [f"ip {field} {other} drop" for other in others]
        rules.append("}")
    return "\n".join([*rules, "}"]) + "\n"
