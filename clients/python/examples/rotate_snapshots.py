#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Takes a snapshot of each volume with the label backup=yes, and keeps only the newest ones.

    rotate_snapshots.py SNAPSHOT-NAME NUMBER-TO-KEEP

If the program is interrupted, it can be run again with the same name within an hour.
"""

import sys

import dnvme

LABELS = {"schedule": "rotation"}


def main(name: str, keep: str) -> None:
    with dnvme.Client() as client:
        for view in client.volumes(labels={"backup": "yes"}):
            uuid = view.volume.uuid
            client.create_snapshot(uuid, name, labels=LABELS, request_id=f"{uuid}.{name}")
            snapshots = list(client.snapshots(uuid, labels=LABELS))
            for old in snapshots[:max(0, len(snapshots) - int(keep))]:
                client.delete_snapshot(old.snapshot.uuid)
                print("deleted", old.snapshot.name)


if __name__ == "__main__":
    main(*sys.argv[1:])
