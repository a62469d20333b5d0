# SPDX-License-Identifier: Apache-2.0
"""How long a cluster of four storage nodes and a host takes for what people wait for."""

from __future__ import annotations

import re
import subprocess
import sys
import time
from functools import partial
from pathlib import Path
from typing import Callable

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "cluster"))

from stage import Host, StorageNode, wait_until  # noqa: E402  (found through the path set above)
from stage.cluster import Timeouts, join  # noqa: E402
from stage.etcd import Etcd  # noqa: E402
from stage.latency import read_log  # noqa: E402
from rig import Disk, Rig  # noqa: E402

from bench import SOURCE  # noqa: E402

NODES = 4
WIDE = "--size 64M --legs 16 --redundancy raid1 --standbys 0"
MIRROR = ("--redundancy raid1 --node store1 --standby-nodes store2 --place 0.0=disk1 "
          "--place 0.1=disk2")
# Before and after what is measured.
WRITES = 200
# A program of many small steps, as everything is that a daemon does.
STARTS = 10
START = f"for i in $(seq {STARTS}); do build/user/bin/dnvmectl --version >&2; done"
IDLE_S = 10
OUTAGE_S = 60


def took(action: Callable[[], object]) -> float:
    """Seconds."""
    began = time.monotonic()
    action()
    return time.monotonic() - began


def clock_ahead(node: StorageNode) -> float:
    """Seconds, beside this machine's clock; of several answers the quickest counts."""
    return max(float(node.machine.run(["date", "+%s.%N"]).stdout) - time.time() for _ in range(10))


class Cluster:
    """Nodes with a disk each, and a host; the store is in the host's guest."""

    def __init__(self, rig: Rig, kernel: str, nodes: int = NODES,
                 host_arguments: list[str] | None = None, timeouts: Timeouts = Timeouts()) -> None:
        machines = [rig.machine(f"store{i}", kernel=kernel, keep_state=True,
                                disks=[Disk(f"disk{i}", "8G", can_hold=True)])
                    for i in range(1, nodes + 1)]
        guest = rig.machine("host1", kernel=kernel, kernel_arguments=host_arguments)
        rig.boot()
        self.machines = [*machines, guest]
        self.nodes = [StorageNode(machine) for machine in machines]
        self.host = Host(guest)
        self.etcd = Etcd([guest], patient=False)
        for i, node in enumerate(self.nodes, 1):
            join(node, self.etcd.endpoints, f"disk{i}", timeouts=timeouts)
        self.nodes[0].ctl(f"host create host1 --nqn {self.host.nqn}")

    def pause(self) -> None:
        """Its clocks stop too."""
        for machine in self.machines:
            machine.pause()

    def resume(self) -> None:
        for machine in self.machines:
            machine.resume()

    def create(self, rounds: int) -> list[float]:
        """Seconds until a volume of 16 mirrors over all nodes can be used."""
        times = []
        before = self._devices()
        for _ in range(rounds):
            times.append(took(partial(self.nodes[0].ctl, f"volume create wide {WIDE}")))
            self.nodes[0].ctl("volume delete wide --yes")
            wait_until("the other nodes have removed their parts, too",
                       lambda: self._devices() == before)
        return times

    def own_share(self, rounds: int) -> list[float]:
        """Seconds that the daemon which builds such a volume computes outside the kernel."""
        def computed() -> float:
            stat = self.nodes[0].machine.run("cat /proc/$(pidof dnvmed)/stat").stdout
            return int(stat.split()[13]) / 100

        times = []
        for _ in range(rounds):
            before = computed()
            self.nodes[0].ctl(f"volume create wide {WIDE}")
            times.append(computed() - before)
            self.nodes[0].ctl("volume delete wide --yes")
        return times

    def fill(self, count: int) -> None:
        """With so many small volumes, which stay."""
        for number in range(count):
            self.nodes[number % len(self.nodes)].ctl(f"volume create small{number} --size 4M "
                                                     "--redundancy none")

    def add_mirrors(self, count: int) -> None:
        """As v1, but small, and the host does not connect."""
        for number in range(count):
            self.nodes[0].ctl(f"volume create mirror{number} --size 4M {MIRROR}")
            self.nodes[0].ctl(f"volume attach mirror{number} host1")

    def connect(self, options: str = "") -> str:
        """The host, to a mirror on store1 and store2 with a controller on each; its device."""
        self.nodes[0].ctl(f"volume create v1 --size 64M {MIRROR}")
        lines = self.nodes[0].ctl("volume attach v1 host1").stdout.splitlines()
        device = self.host.connect(f"{lines[0]} {options}")
        self.host.machine.run(f"{lines[1]} {options}")
        return device

    def owner(self) -> StorageNode:
        """Of that mirror."""
        return self.nodes[int(self.nodes[0].record("v1").get("owner", 0))]

    def mend(self) -> None:
        """Nodes without power come back, and the mirror can lose its owner again."""
        for node in self.nodes:
            if not node.machine.running:
                node.boot()
        wait_until("the mirror is whole", lambda: self.nodes[0].health("v1") == "ok")
        self._wait_paths()

    def start(self) -> float:
        """Seconds that a program takes to start in a guest."""
        return took(partial(self.nodes[1].machine.run, START)) / STARTS

    def start_outside(self) -> float:
        """The same on the machine itself."""
        return took(partial(subprocess.run, START, shell=True, check=True, cwd=SOURCE,
                            capture_output=True)) / STARTS

    def idle(self, device: str, rounds: int) -> list[float]:
        """Seconds that the slowest write takes while nothing changes."""
        return [self.slowest(device, partial(time.sleep, IDLE_S)) for _ in range(rounds)]

    def without_store(self, device: str) -> float:
        """The same while etcd stands still for a minute, and when it is back."""
        def outage() -> None:
            self.etcd.stop()
            time.sleep(OUTAGE_S)
            self.etcd.resume()
            time.sleep(IDLE_S)

        return self.slowest(device, outage)

    def switch(self, device: str, rounds: int) -> list[float]:
        """Seconds that the slowest write takes while the owner changes as planned, there and back
        so many times."""
        return [self._switch(device, number) for number in [1, 0] * rounds]

    def follow(self, rounds: int) -> list[float]:
        """Seconds from a request to one node until two others have carried it out, and it has said
        so: a host is attached to a volume of theirs, and detached."""
        asked = self.nodes[2]
        asked.ctl(f"volume create followed --size 4M {MIRROR}")
        times = [took(partial(asked.ctl, f"volume {verb} followed host1"))
                 for verb in ["attach", "detach"] * rounds]
        asked.ctl("volume delete followed --yes")
        return times

    def fence(self, rounds: int) -> tuple[list[float], list[float]]:
        """Of 64 idle members: seconds from the first fence command of a node until its last gate
        has answered, for the slowest node; and from when the owner has let go until all receipts
        are in the store."""
        asked = self.nodes[0]
        asked.ctl("volume create wide --size 128M --legs 32 --redundancy raid1 --standbys 1")
        ahead = {node.machine.name: clock_ahead(node) for node in self.nodes}
        fences, times = [], []
        for _ in range(rounds):
            asked.ctl("volume failover wide")
            receipts = asked.record("wide")["owner_change"]["receipts"]
            fences.append(max(int(receipt["fence_us"]) for receipt in receipts) / 1e6)
            moments = [step["at_unix_ms"] / 1000 - ahead[re.findall(r"store\d", step["step"])[0]]
                       for step in asked.ctl_json("failover show wide")["steps"]
                       if re.search("released the legs|receipt", step["step"])]
            times.append(max(moments) - min(moments))
        asked.ctl("volume delete wide --yes")
        return fences, times

    def lose(self, device: str) -> tuple[float, list[float]]:
        """The same while the owner's node, with one of both copies, loses its power; and for each
        mirror the seconds from then until the next owner has told its hosts."""
        cut: list[float] = []

        def power_cut() -> None:
            cut.append(time.time())
            self.nodes[0].machine.power_cut()

        ahead = clock_ahead(self.nodes[1])
        slowest = self.slowest(device, power_cut)
        wait_until("all mirrors are served", lambda: all(self._openings()))
        return slowest, sorted(told - ahead - cut[0] for told in self._openings())

    def timeline(self) -> list[list[str]]:
        """Of the last change of owner: the moment in seconds, and what happened."""
        steps = self.nodes[1].ctl_json("failover show v1")["steps"]
        first = min(step["at_unix_ms"] for step in steps if step.get("at_unix_ms"))
        return [[f"{(step['at_unix_ms'] - first) / 1000:.1f}", step["step"]]
                for step in steps if step.get("at_unix_ms")]

    def slowest(self, device: str, action: Callable[[], object]) -> float:
        """Of the writes that one fio job after the other does meanwhile, one at a time."""
        log = self.host.machine.results / "writes.log"
        log.unlink(missing_ok=True)
        fio = self.host.start_fio_again_and_again(
            f"cat w_lat.1.log >> $DNVME_RESULTS/{log.name}", name="writes", filename=device,
            size=4 << 20, bs=4 << 10, rw="randwrite", direct=1, write_lat_log="w")
        self._wait_writes(device)
        action()
        self._wait_writes(device)
        self.host.stop_fio()
        fio.wait(timeout=600)
        return max(end - begin for begin, end in read_log(log.read_text(encoding="ascii")))

    def _devices(self) -> list[str]:
        return [node.machine.run("ls /sys/block").stdout for node in self.nodes[1:]]

    def _openings(self) -> list[float]:
        """When store2 has made each mirror optimized, by its clock; 0: not yet."""
        return [int(view.get("resumption", {}).get("optimized_unix_ms", 0)) / 1000
                for view in self.nodes[1].ctl_json("volume list")["volumes"]
                if view["volume"]["name"].startswith("mirror")]

    def _switch(self, device: str, number: int) -> float:
        self._wait_paths()
        return self.slowest(device, partial(self.nodes[1].ctl,
                                            f"volume activate v1 --controller {number}"))

    def _wait_paths(self) -> None:
        """A host comes back to the controller before after some seconds, and could not use that
        one until then."""
        wait_until("the host reaches both", lambda: self.host.states() == {"live"})

    def _wait_writes(self, device: str) -> None:
        before = self.host.writes_done(device)
        wait_until("fio writes", lambda: self.host.writes_done(device) > before + WRITES)
