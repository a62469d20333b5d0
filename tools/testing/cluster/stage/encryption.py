# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests of encrypted volumes."""

from __future__ import annotations

from stage.node import StorageNode

# A word for stage.snapshots.fill() that no test writes to an unencrypted volume.
MARKER = "secret-contents"


def crypt_tables(node: StorageNode) -> str:
    """One line for each crypt device, with the key if the table has one."""
    return node.machine.run("dmsetup table --showkeys --target crypt").stdout


def disks_with(nodes: list[StorageNode], volume: str, word: str) -> list[str]:
    """The names of the disks on which the first slice of a member of the volume has the word."""
    disks = {view["disk"]["uuid"]: view for view in nodes[0].ctl_json("disk list")["disks"]}
    machines = {node.machine.name: node.machine for node in nodes}
    found = set()
    for member in (one for leg in nodes[0].record(volume)["legs"] for one in leg["members"]):
        view = disks[member["disk_uuid"]]
        lines = machines[view["disk"]["node"]].run(
            f"set -o pipefail; dd if={view['current_path']} bs=1M status=none "
            f"iflag=direct,skip_bytes,count_bytes skip={member['offset_bytes']} "
            f"count={member['size_bytes']} | (LC_ALL=C grep -acF {word} || true)").stdout
        if int(lines):
            found.add(view["disk"]["name"])
    return sorted(found)
