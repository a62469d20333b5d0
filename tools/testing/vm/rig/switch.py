# SPDX-License-Identifier: Apache-2.0
"""An Ethernet switch for guests: TAP devices on a bridge, in a private network namespace.

The bridge forwards each packet to its destination only, and does not segment large packets. The
namespace belongs to a user namespace, so it needs no privileges. It has no external connection, and
disappears when its last device is closed. make() runs this file as a program in the namespace.
"""

from __future__ import annotations

import fcntl
import os
import socket
import struct
import subprocess
import sys

PORTS = 16
TUNSETIFF = 0x400454CA
IFF_TAP, IFF_NO_PI, IFF_VNET_HDR = 0x0002, 0x1000, 0x4000


def make() -> list[int]:
    """The open TAP devices, one for each guest. The list is empty if they cannot be created."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        done = subprocess.run(
            ["unshare", "--user", "--map-root-user", "--net", sys.executable, __file__,
             str(theirs.fileno())], pass_fds=[theirs.fileno()], check=False, capture_output=True)
        return socket.recv_fds(ours, 1, PORTS)[1] if done.returncode == 0 else []


def _open_tap(name: str) -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(),
                                            IFF_TAP | IFF_NO_PI | IFF_VNET_HDR))
    return tap


def _main() -> None:
    names = [f"port{number}" for number in range(1, PORTS + 1)]
    taps = [_open_tap(name) for name in names]
    commands = ["link add switch type bridge", "link set switch up",
                *(f"link set {name} master switch up" for name in names)]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)
    with socket.socket(fileno=int(sys.argv[1])) as rig:
        socket.send_fds(rig, [b"."], taps)


if __name__ == "__main__":
    _main()
