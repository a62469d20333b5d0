#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Creates a volume for a host, and prints where the host connects. It can be run again.

    provision.py VOLUME SIZE-IN-GIB HOST HOST-NQN
"""

import sys
from contextlib import suppress

import dnvme


def main(volume: str, size_gib: str, host: str, nqn: str) -> None:
    with dnvme.Client() as client:
        if not any((view.host.name, view.host.nqn) == (host, nqn) for view in client.hosts()):
            client.create_host(host, nqn)
        size = int(size_gib) * 2**30
        with suppress(dnvme.AlreadyExists):
            client.create_volume(volume, size, labels={"host": host})
        if client.get_volume(volume).volume.size_bytes != size:
            sys.exit(f"volume {volume} exists with another size")
        with suppress(dnvme.AlreadyExists):
            client.attach_volume(volume, host)
        for controller in client.get_volume(volume).controllers:
            for portal in controller.portals:
                print(controller.subsystem_nqn, portal.address, portal.port)


if __name__ == "__main__":
    main(*sys.argv[1:])
