# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions that a 4 KiB rewrite costs on each role of a real cluster.

There are four guests: a host, two nodes without disks, and a disk node with both members of every
leg. The clock of each counts instructions, but runs in real time while the guest is idle. The
timeouts between the guests therefore work as usual. The cost of a node is its time outside the
idle loop while the host rewrites the volume, less that time in an equally long period without I/O.
The subtraction removes dnvmed, keep-alive commands and the reading of the counters. The result
includes interrupts, the network driver and NVMe/TCP.

disk node
    The cost of that guest, for both members.
frontend, one active controller
    The cost of the first node when it exports a stripe of as many legs over null_blk instead.
leg owner, one active controller
    The remainder of the first node's cost.
leg owner, two active controllers
    The cost of the second node, plus the previous figure for the half of the writes whose legs are
    on the first node. The first node has the frontend. With --mode active-active, each frontend
    would do the same work for the writes that it receives.
frontend, two active controllers
    The remainder of the first node's cost.

The roles always add up to the measured nodes. The counts are not exactly repeatable, because the
size of network batches depends on how this machine schedules the guests.
"""

from __future__ import annotations

import json
import sys
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator, Sequence

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "cluster"))

from rig import Rig  # noqa: E402  (found through the path set above)
from stage import Host, StorageNode, wait_until  # noqa: E402
from stage.cluster import LONG_LEASE, join  # noqa: E402
from stage.etcd import Etcd  # noqa: E402
from stage.host import fio_results  # noqa: E402

from bench import GUEST, SOURCE  # noqa: E402
from bench.cases import Case  # noqa: E402
from bench.instructions import EVEN  # noqa: E402

LEGS = (4, 8, 16, 32)
MEMBERS = 2
# An instruction takes 2 ** SHIFT ns. The clock of a busy guest then roughly keeps up with real
# time, so that its keep-alive commands reach an idle guest in time.
SHIFT = 3
WRITES = 2000
# The host writes to this range, which has at least two pool blocks on each leg.
HOT_BYTES = 4 << 20
TCP_PORT = 30000
# By number of active controllers. The second one starts on the disk node, because that node has
# the most members. Its legs are then switched over, so every node needs a controller for each leg.
CONTROLLERS = {1: "--standbys 1 --standby-nodes second", 2: "--actives 2 --standbys 2"}


@dataclass(frozen=True)
class RoleCost:
    """Instructions for each write of the host. `md` and `unbound` are the parts of `owner` that
    run in md threads and in unbound workers, which include the worker of dm-thin."""

    legs: int
    actives: int
    frontend: float
    owner: float
    disk_node: float
    md: float
    unbound: float


class Meter:
    """Reads the counters of a node through a process that keeps running in its guest."""

    def __init__(self, node: StorageNode) -> None:
        self.machine = node.machine
        self.machine.run("mkfifo /run/meter.in /run/meter.out")
        self.machine.start([str(GUEST / "volume_io.py"), "--serve", "/run/meter"])
        self.read()

    def read(self) -> Counter[str]:
        """The nanoseconds since the previous call."""
        return Counter(json.loads(self.machine.run(
            'echo >/run/meter.in; read -r line </run/meter.out; echo "$line"').stdout))


class Cluster:
    """The four guests. The store is in the guest of the host."""

    def __init__(self, rig: Rig, kernel: str, fraction: float) -> None:
        self.writes = int(WRITES * fraction)
        *machines, guest = [rig.machine(name, kernel=kernel, memory="2G", counting=True)
                            for name in ("first", "second", "disks", "host1")]
        for machine in rig.machines:
            machine.hardware.qemu_arguments += ["-cpu", EVEN, "-icount", f"shift={SHIFT},sleep=on"]
        rig.boot()
        self.host = Host(guest)
        self.nodes = self.first, _, disks = [StorageNode(machine) for machine in machines]
        etcd = Etcd([guest])
        for node in self.nodes:
            join(node, etcd.endpoints, automatic=False, timeouts=LONG_LEASE)
        for number in range(MEMBERS):
            disks.machine.run([str(GUEST / "make-nullb"), f"/run/disk{number}", "memory_backed=1"])
            disks.ctl(f"disk create /run/disk{number} --name disk{number}")
        self.first.ctl(f"host create host1 --nqn {self.host.nqn}")
        self.meters = [Meter(node) for node in self.nodes]

    def count_frontends(self, all_legs: Sequence[int]) -> Iterator[float]:
        """The cost of nvmet and a stripe without legs below it."""
        run, address = self.first.machine.run, self.first.machine.address
        run("modprobe dm-dnvme")
        run([str(GUEST / "make-nullb"), "/run/null"])
        tables = [Case("dnvme", legs, ("write_through",)).table(["/run/null"], 1 << 17)
                  for legs in all_legs]
        run(["dmsetup", "create", "stripe", "--table", tables[0]])
        run([str(GUEST / "export-tcp"), "/dev/mapper/stripe", address, str(TCP_PORT)])
        device = self.host.connect(f"nvme connect -t tcp -a {address} -s {TCP_PORT} -n bench")
        for table in tables:
            run(f"dmsetup reload stripe --table '{table}' && dmsetup resume stripe")
            yield self._count(device)[0]["total"]
        self.host.disconnect("bench")

    def count_volume(self, legs: int, actives: int) -> list[Counter[str]]:
        """The cost of each node with a real volume."""
        name = f"v{legs}-{actives}"
        self.first.ctl(f"volume create {name} --size {legs * 4}M --legs {legs} --redundancy raid1 "
                       f"--node first --lease-ms 10000 {CONTROLLERS[actives]}")
        self._move_legs_off_disk_node(name)
        connect = self.first.ctl(f"volume attach {name} host1").stdout.splitlines()[0]
        costs = self._count(self.host.connect(f"{connect} --keep-alive-tmo=120"))
        assert self.first.health(name) == "ok", f"volume {name} has failed during the run"
        owned = [node.machine.run("dmsetup ls --target raid").stdout.count("dnvme")
                 for node in self.nodes]
        assert owned[:actives] == [legs // actives] * actives, f"the nodes own {owned} legs"
        self.host.machine.run("nvme disconnect-all")
        self.first.ctl(f"volume detach {name} host1 --force")
        self.first.ctl(f"volume delete {name} --yes")
        wait_until("the volume is removed from all nodes", lambda: not any(
            "dnvme" in node.machine.run("dmsetup ls").stdout for node in self.nodes))
        return costs

    def _move_legs_off_disk_node(self, name: str) -> None:
        for leg in self.first.ctl_json(f"volume show {name}").get("legs", []):
            controllers = {controller["node"]: controller for controller in leg["controllers"]}
            if controllers["disks"]["role"] == "active":
                self.first.ctl(f"leg activate {leg['volume']['name']} "
                               f"--controller {controllers['second']['number']}")
        wait_until("the volume is healthy", lambda: self.first.health(name) == "ok")

    def _count(self, device: str) -> list[Counter[str]]:
        """Instructions for each rewrite, on each node."""
        self._fio(device, rw="write", bs="64k", iodepth=4)
        self._read_meters()
        began = time.monotonic()
        self._fio(device, rw="randwrite", bs="4k", iodepth=32, norandommap=1,
                  io_size=self.writes * 4096)
        duration = time.monotonic() - began
        busy = self._read_meters()
        time.sleep(duration)
        return list(map(self._per_write, busy, self._read_meters()))

    def _per_write(self, busy: Counter[str], idle: Counter[str]) -> Counter[str]:
        return Counter({kind: max(0, busy[kind] - idle[kind]) // 2 ** SHIFT // self.writes
                        for kind in ("total", "md", "unbound")})

    def _read_meters(self) -> list[Counter[str]]:
        return [meter.read() for meter in self.meters]

    def _fio(self, device: str, **options: object) -> None:
        fio = self.host.start_fio(name="bench", filename=device, size=HOT_BYTES, direct=1,
                                  ioengine="libaio", thread=1, **options)
        (job,) = fio_results(fio.wait(timeout=600).stdout)
        assert not job["error"], f"fio has failed with error {job['error']}"


def count(kernel: str, all_legs: Sequence[int], fraction: float) -> Iterator[RoleCost]:
    """Boots the cluster and counts each number of legs with one and two active controllers."""
    with Rig(results=SOURCE / "build/results/bench-volume-roles") as rig:
        cluster = Cluster(rig, kernel, fraction)
        for legs, frontend in zip(all_legs, list(cluster.count_frontends(all_legs))):
            first, _, disks = cluster.count_volume(legs, 1)
            owner = first["total"] - frontend
            yield RoleCost(legs, 1, frontend, owner, disks["total"], first["md"], first["unbound"])
            first, second, disks = cluster.count_volume(legs, 2)
            yield RoleCost(legs, 2, first["total"] - owner / 2, second["total"] + owner / 2,
                           disks["total"], first["md"] + second["md"],
                           first["unbound"] + second["unbound"])
