# SPDX-License-Identifier: Apache-2.0
"""Builds a dnvme volume or a stock stack in one counting guest, and counts workloads on it."""

from __future__ import annotations

import json
import subprocess
import sys
from collections import defaultdict
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Callable, Iterator, Sequence

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "cluster"))

from rig import Machine, Rig  # noqa: E402  (found through the path set above)
from stage import Host, StorageNode, wait_until  # noqa: E402
from stage.tls import give_keys, start_tlshd  # noqa: E402

from bench import GUEST, SOURCE, workloads  # noqa: E402
from bench.instructions import EVEN, TIMEOUT  # noqa: E402
from bench.workloads import LARGE_MIB, SMALL_MIB, Workload  # noqa: E402

RAID, THIN, DNVME = STACKS = ("dm-raid", "dm-thin", "dnvme")
MIB = 2048  # sectors
DISK = [f"size={LARGE_MIB + 4096}", "memory_backed=1", "irqmode=2", "completion_nsec=100000",
        "hw_queue_depth=1024"]
RAID_METADATA_MIB, POOL_METADATA_MIB = 4, 128
STOCK_REGION_MIB = 4
REGIONS_MIB = (4, 32, 128, 256, 1024)
# dm-raid passes daemon_sleep to md in jiffies. The default is 5 s, and Debian's HZ is 250.
SCALED_DAEMON_SLEEP = 5 * 250 // workloads.TIME_SCALE
TCP_PORT = 30000
# An idle counting guest skips time, so keep-alive commands should be rare.
RARE_KEEP_ALIVE = "--keep-alive-tmo=86400"
CONNECT = f"nvme connect -t tcp -a 127.0.0.1 -s {TCP_PORT} -n bench {RARE_KEEP_ALIVE}"
MAPPINGS = """<superblock uuid="" time="0" transaction="{transaction}" data_block_size="{block}"
    nr_data_blocks="{pool_blocks}">
  <device dev_id="{thin_id}" mapped_blocks="{blocks}" transaction="0" creation_time="0"
      snap_time="0">
    <range_mapping origin_begin="0" data_begin="0" length="{blocks}" time="0"/>
  </device>
</superblock>
"""


@dataclass(frozen=True)
class Cost:
    """The result of one workload. Disk counts are means over the members, and the last four fields
    are instructions for each I/O."""

    part: str
    workload: str
    stack: str
    iops: float
    latency_us: float
    disk_writes: float
    bytes_per_byte: float
    total: float
    unbound: float
    bound: float
    md: float

    @property
    def workers(self) -> float:
        return self.unbound + self.bound


class Bench:
    """A counting guest on which one stack after the other is built."""

    def __init__(self, machine: Machine, fraction: float) -> None:
        self.machine, self.fraction = machine, fraction
        self.node = StorageNode(machine)
        self.disks: list[str] = []
        self.host_options = ""  # of `host create`
        self.run("modprobe -a dm-raid dm-thin-pool")

    def run(self, command: str | list[str]) -> str:
        return self.machine.run(command, timeout=TIMEOUT).stdout.strip()

    def count(self, part: str, stack: str, device: str, loads: list[Workload]) -> Iterator[Cost]:
        request = json.dumps([asdict(load.limited(self.fraction)) for load in loads])
        answer = self.machine.run([str(GUEST / "volume_io.py"), device, *self.disks],
                                  stdin=request.encode(), timeout=TIMEOUT).stdout
        for load, result in zip(loads, json.loads(answer), strict=True):
            counts: dict[str, float] = defaultdict(float, result)
            ios, members = counts["ios"], len(self.disks)
            yield Cost(part, load.name, stack, ios * 1e9 / counts["runtime_ns"],
                       counts["latency_ns"] / 1000, counts["disk_writes"] / members / ios,
                       counts["disk_bytes"] / members / counts["bytes"],
                       *(counts[kind] / ios for kind in ("total", "unbound", "bound", "md")))

    @contextmanager
    def stack(self, stack: str, size_mib: int, level: str = "raid1", remote: bool = False,
              options: str = "", as_host: bool = False) -> Iterator[str]:
        """Yields the top device of an idle stack on new disks. The options are those of dm-raid,
        or of `volume create`. With remote, the last disk is reached over NVMe/TCP. With as_host,
        the volume is."""
        self.disks = [f"/run/bench{number}" for number in range(3 if level == "raid5" else 2)]
        for disk in self.disks:
            self.run([str(GUEST / "make-nullb"), disk, *DISK])
            self.run(f"echo none >/sys/block/$(basename $(realpath {disk}))/queue/scheduler")
        members = [*self.disks[:-1], self._connect(self.disks[-1])] if remote else self.disks
        if stack == DNVME:
            yield self._volume(members, size_mib, level, options, as_host)
        else:
            device = self._array(members, size_mib + POOL_METADATA_MIB, level, options)
            yield self._thin(device, size_mib) if stack == THIN else device
        self.run([str(GUEST / "remove-stack")])

    def create(self, name: str, sectors: int | str, target: str) -> str:
        self.run(["dmsetup", "create", name, "--table", f"0 {sectors} {target}"])
        return f"/dev/mapper/{name}"

    def table(self, target: str) -> tuple[str, list[str]]:
        """The name and the table of the only device that has this target."""
        name, *words = self.run(["dmsetup", "table", "--target", target]).split()
        return name.rstrip(":"), words

    def map_all_blocks(self) -> None:
        """Replaces the metadata of the pool by one that maps the whole thin device in order."""
        (pool, pool_table), (thin, thin_table) = self.table("thin-pool"), self.table("thin")
        metadata = "/dev/" + self.run(f"basename $(realpath /sys/dev/block/{pool_table[3]})")
        block = int(pool_table[5])
        mappings = MAPPINGS.format(
            transaction=self.run(["dmsetup", "status", pool]).split()[3], block=block,
            pool_blocks=int(pool_table[1]) // block, thin_id=thin_table[4],
            blocks=int(thin_table[1]) // block)
        image = self.machine.files.share / "metadata"
        restore_metadata(image, int(self.run(["blockdev", "--getsize64", metadata])), mappings)
        # dm-thin reads the metadata again only after the last table of the pool is gone.
        for name, table in ((thin, thin_table), (pool, pool_table)):
            self._reload(name, [*table[:2], "error"])
        self.run(f"dd if=/run/rig/{image.name} of={metadata} bs=1M oflag=direct conv=nocreat")
        image.unlink()
        for name, table in ((pool, pool_table), (thin, thin_table)):
            self._reload(name, table)
        mapped = self.run(["dmsetup", "status", thin]).split()[3]
        assert mapped == thin_table[1], f"only {mapped} of {thin_table[1]} sectors are mapped"

    def add_lease(self, frontend: str, name: str, options: str) -> str:
        """Returns a copy of the frontend over a lease gate. dnvmed adds that gate only if the
        volume has a standby on another node; see lease_device() for its table."""
        thin, (_, sectors, *_) = self.table("thin")
        probed = self.table("raid")[1][-3::2]
        words = f"lease_ms 1000 {options} probe {len(probed)} {' '.join(probed)}".split()
        gate = self.create(f"{name}-leg", sectors,
                           f"dnvme 1 8 1 /dev/mapper/{thin} 0 {len(words)} {' '.join(words)}")
        table = self.run(["dmsetup", "table", frontend]).split()
        table[6] = gate
        return self.create(name, sectors, " ".join(table[2:]))

    def _reload(self, name: str, table: list[str]) -> None:
        self.run(f"dmsetup reload {name} --table '{' '.join(table)}' && dmsetup resume {name}")

    def _connect(self, disk: str) -> str:
        self.run([str(GUEST / "export-tcp"), disk, "127.0.0.1", str(TCP_PORT)])
        return Host(self.machine).connect(CONNECT)

    def _array(self, members: list[str], size_mib: int, level: str, options: str) -> str:
        parity = level == "raid5"
        share = size_mib * MIB // (len(members) - 1 if parity else 1)
        start = RAID_METADATA_MIB * MIB
        devices = [self.create(f"{area}{number}", sectors, f"linear {member} {offset}")
                   for number, member in enumerate(members)
                   for area, sectors, offset in (("rmeta", start, 0), ("rdata", share, start))]
        # The disks are zeroed, so mirrors and parity are in sync.
        words = [str(128 if parity else 0), "nosync",
                 *(options or f"region_size {STOCK_REGION_MIB * MIB}").split()]
        return self.create("raid", size_mib * MIB, " ".join([
            "raid", "raid5_ls" if parity else level, str(len(words)), *words,
            str(len(members)), *devices]))

    def _thin(self, array: str, size_mib: int) -> str:
        sectors, start = size_mib * MIB, POOL_METADATA_MIB * MIB
        metadata = self.create("tmeta", start, f"linear {array} 0")
        data = self.create("tdata", sectors, f"linear {array} {start}")
        pool = self.create("pool", sectors, f"thin-pool {metadata} {data} 128 0")
        self.run("dmsetup message pool 0 create_thin 0")
        return self.create("thin", sectors, f"thin {pool} 0")

    def _volume(self, members: list[str], size_mib: int, level: str, options: str,
                as_host: bool) -> str:
        """Stops dnvmed once all background work is complete."""
        self.node.start_daemon()
        self.node.ctl(f"node create {self.machine.name} --portal 127.0.0.1")
        for number, member in enumerate(members):
            self.node.ctl(f"disk create {member} --name disk{number}")
        self.node.ctl(f"volume create v1 --size {size_mib}M --redundancy {level} {options}")
        if "--preallocate" in options:
            wait_until("the volume is preallocated", self._is_preallocated)
        wait_until("the array is in sync", self._is_in_sync)
        device = self._attach() if as_host else self.run("ls /dev/mapper/dnvme-front*")
        self.node.stop_daemon()
        return device

    def _attach(self) -> str:
        host, ctl = Host(self.machine), self.node.ctl
        ctl(f"host create host1 --nqn {host.nqn} --authenticate {self.host_options}")
        give_keys(self.machine, ctl("host secret host1").stdout,
                  ctl("host secret host1 --tls").stdout)
        commands = ctl("volume attach v1 host1").stdout.splitlines()
        self.run(" && ".join(commands[:-1]) or ":")
        return host.connect(f"{commands[-1]} {RARE_KEEP_ALIVE}")

    def _is_preallocated(self) -> bool:
        """The field is absent while the amount is unknown."""
        left: int | None = self.node.ctl_json("volume show v1").get("preallocation_left_bytes")
        return left == 0

    def _is_in_sync(self) -> bool:
        health, _, action = self.run("dmsetup status --target raid").split()[6:9]
        return (set(health), action) == ({"A"}, "idle")


def restore_metadata(image: Path, size: int, mappings: str) -> None:
    """Writes the used part of a metadata device. This would take minutes in a guest."""
    source = image.with_suffix(".xml")
    source.write_text(mappings, encoding="ascii")
    with image.open("wb") as file:
        file.truncate(size)
    subprocess.run(["/usr/sbin/thin_restore", "-q", "-i", source, "-o", image], check=True)
    source.unlink()
    used = len(image.read_bytes().rstrip(b"\0"))
    with image.open("r+b") as file:
        file.truncate(-(-used // 4096) * 4096)


def count_mirror(bench: Bench, stack: str) -> Iterator[Cost]:
    with bench.stack(stack, LARGE_MIB) as device:
        yield from bench.count("mirror", stack, device, workloads.MIRROR)


def count_mapped(bench: Bench, stack: str) -> Iterator[Cost]:
    with bench.stack(stack, LARGE_MIB) as device:
        bench.map_all_blocks()
        yield from bench.count("mapped", stack, device, [workloads.COLD, workloads.REPEATED])


def count_raid5(bench: Bench, stack: str) -> Iterator[Cost]:
    with bench.stack(stack, SMALL_MIB, "raid5") as device:
        yield from bench.count("raid5", stack, device, workloads.SHORT)


def count_tcp(bench: Bench, stack: str) -> Iterator[Cost]:
    with bench.stack(stack, SMALL_MIB, remote=True) as device:
        yield from bench.count("tcp", stack, device, workloads.SHORT)


def count_preallocated(bench: Bench, stack: str) -> Iterator[Cost]:
    with bench.stack(stack, SMALL_MIB, options="--preallocate") as device:
        yield from bench.count("preallocated", stack, device,
                               [workloads.PREALLOCATED, workloads.REWRITTEN])


def count_encrypted(bench: Bench, stack: str) -> Iterator[Cost]:
    bench.run("modprobe aesni-intel")
    for name, options in (("plain", ""), ("encrypted", "--encrypt"),
                          ("encrypted, 4k sectors", "--encrypt --sector-size 4096")):
        with bench.stack(stack, SMALL_MIB, options=options) as device:
            yield from bench.count("encrypted", f"{stack}, {name}", device, workloads.SHORT)


def count_checksums(bench: Bench, stack: str) -> Iterator[Cost]:
    loads = [workloads.FIRST_32, *workloads.SHORT]
    for name, options, digests in (("no checksums", "--no-checksums", False),
                                   ("checksums", "", False), ("checksums, digests", "", True)):
        bench.host_options = "--digests" if digests else ""
        with bench.stack(stack, LARGE_MIB, remote=True, options=options, as_host=True) as device:
            yield from bench.count("checksums", f"{stack}, {name}", device, loads)
            bench.run(f"nvme disconnect -n $(cat /sys/block/{Path(device).name}/device/subsysnqn)")
    bench.host_options = ""


def count_tls(bench: Bench, stack: str) -> Iterator[Cost]:
    bench.run("modprobe -a aesni-intel tls")
    start_tlshd(bench.machine)
    for name, options in (("plain", ""), ("TLS", "--tls hosts")):
        with bench.stack(stack, SMALL_MIB, options=options, as_host=True) as device:
            yield from bench.count("tls", f"{stack}, {name}", device, workloads.SHORT)
            bench.run("nvme disconnect-all")


def count_lease(bench: Bench, stack: str) -> Iterator[Cost]:
    reads = [workloads.READ_1, workloads.READ_32]
    with bench.stack(stack, SMALL_MIB) as frontend:
        bench.run(f"dd if=/dev/zero of={frontend} bs=1M count=64 oflag=direct conv=nocreat")
        for name, options in (("lease", ""), ("confirm_reads", "confirm_reads")):
            device = bench.add_lease(frontend, name, options)
            yield from bench.count("lease", f"{stack}, {name}", device, reads)
            bench.run(f"dmsetup remove {name} {name}-leg")


def count_regions(bench: Bench, stack: str) -> Iterator[Cost]:
    for region in REGIONS_MIB:
        options = f"daemon_sleep {SCALED_DAEMON_SLEEP} region_size {region * MIB}"
        with bench.stack(stack, LARGE_MIB, options=options) as device:
            yield from bench.count("regions", f"{stack}, {region} MiB", device,
                                   workloads.REGIONS)


@dataclass(frozen=True)
class Part:
    """Workloads that share a table in the report."""

    title: str
    stacks: tuple[str, ...]
    count: Callable[[Bench, str], Iterator[Cost]]
    # The kernel of its guest, if the part needs a particular one.
    kernel: str = ""


PARTS = {
    "mirror": Part("New mirror of 100 GiB", STACKS, count_mirror),
    "mapped": Part("Fully mapped mirror of 100 GiB", (THIN, DNVME), count_mapped),
    "raid5": Part("raid5 of three members", STACKS, count_raid5),
    "tcp": Part("Mirror with one member over NVMe/TCP", STACKS, count_tcp),
    "preallocated": Part("Preallocated mirror", (DNVME,), count_preallocated),
    "encrypted": Part("Mirror with and without encryption", (DNVME,), count_encrypted),
    "checksums": Part("Host over NVMe/TCP with and without checksums", (DNVME,), count_checksums),
    "tls": Part("Host over NVMe/TCP with and without TLS", (DNVME,), count_tls, "trixie"),
    "lease": Part("Reads with a lease", (DNVME,), count_lease),
    "regions": Part("Bitmap region sizes", (RAID,), count_regions),
}


def count(kernel: str, parts: Sequence[str], stacks: Sequence[str],
          fraction: float) -> Iterator[Cost]:
    """Counts the selected parts on the selected stacks, in one guest for each kernel."""
    by_kernel = defaultdict(list)
    for name, part in PARTS.items():
        for stack in part.stacks:
            if name in parts and stack in stacks:
                by_kernel[part.kernel or kernel].append((part, stack))
    for name, cases in by_kernel.items():
        with Rig(results=SOURCE / "build/results/bench-volume") as rig:
            machine = rig.machine("bench", kernel=name, memory="4G", counting=True)
            machine.hardware.qemu_arguments += ["-cpu", f"{EVEN},+aes,+pclmulqdq"]
            machine.boot(TIMEOUT)
            bench = Bench(machine, fraction)
            for part, stack in cases:
                yield from part.count(bench, stack)
