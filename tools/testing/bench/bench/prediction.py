# SPDX-License-Identifier: Apache-2.0
"""Predicts the write IOPS of one mirrored volume on real hardware from instruction counts. Pure."""

from __future__ import annotations

from bench.roles import MEMBERS, RoleCost

# The published prototype of this architecture, by number of legs.
PUBLISHED_IOPS = {4: 400_000, 8: 700_000, 16: 1_200_000, 32: 2_000_000}

CORES = 32
GHZ = 3.0
# Instructions per cycle. Kernel I/O paths miss the caches often.
IPC = 1.0
NIC_GBIT = 100
# A 4 KiB write with its NVMe/TCP, TCP, IP and Ethernet headers, with jumbo frames.
WIRE_BYTES = 4300
SSD_IOPS = 200_000
DISK_NODES = 8

ASSUMPTIONS = [
    f"Each node has {CORES} cores at {GHZ} GHz that complete {IPC} instructions per cycle, and "
    f"one full-duplex link of {NIC_GBIT} Gbit/s. A write takes {WIRE_BYTES} bytes on the wire.",
    f"Each of the {MEMBERS} members of a leg has its own SSD, which sustains {SSD_IOPS:,} durable "
    "random 4 KiB writes per second.",
    f"The SSDs are spread evenly over {DISK_NODES} disk nodes. Each active controller has a "
    "further node without disks. Two controllers are active-active and receive equal loads.",
    "All writes are rewrites of mapped blocks, and cause no bitmap update.",
    "The hosts and `export.io_queues` provide enough queues to use all cores. Locks and cache "
    "line transfers cost nothing beyond the assumed instructions per cycle.",
    "All work of unbound kernel workers is charged to the one dm-thin worker of each leg.",
]


def limits(cost: RoleCost) -> dict[str, float]:
    """The IOPS at which each resource is saturated."""
    core = GHZ * 1e9 * IPC
    link = NIC_GBIT * 1e9 / 8 / WIRE_BYTES
    # A controller sends each write to the members of its legs, or else to the other controller.
    copies_sent = MEMBERS + (cost.actives - 1) / cost.actives
    return {
        "controller CPU": cost.actives * CORES * core / (cost.frontend + cost.owner),
        "disk node CPU": DISK_NODES * CORES * core / cost.disk_node,
        "md thread": cost.legs * core / max(cost.md, 1),
        "dm-thin worker": cost.legs * core / max(cost.unbound, 1),
        "controller NIC": cost.actives * link / copies_sent,
        "disk node NIC": DISK_NODES * link / MEMBERS,
        "SSD": cost.legs * SSD_IOPS,
    }


def bottlenecks(cost: RoleCost) -> list[tuple[str, float]]:
    """The limits, lowest first."""
    return sorted(limits(cost).items(), key=lambda limit: limit[1])
