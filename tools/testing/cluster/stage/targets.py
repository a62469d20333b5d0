# SPDX-License-Identifier: Apache-2.0
"""Two target machines that export one disk, and a host with a head over both.

The disk is on the host, so that it survives the loss of either target. Each target reaches the disk
over NVMe/TCP through its own gate (a or b), which guest/gatekeeper.py controls. The target exports
the disk back to the host over NVMe/TCP, and supports the command Set Namespace Active.
"""

from __future__ import annotations

import re

from rig import Machine, Result
from rig.guest import Command

from stage.conditions import wait_until
from stage.node import NVMET

GUEST = "tools/testing/cluster/guest"
STAMPER = "tools/testing/selftests/nvme-mpath-ext/stamper.py"
HEAD = "/sys/kernel/config/nvme_mpath_ext/h"
IDENTITY = "6f1b0c52-8a3e-4b0f-9d0a-3c1f5f7a0001"
SIZE_MIB = 64
# The last MiB is reserved for I/O that bypasses the head.
SPARE_BLOCK = (SIZE_MIB - 1) * 256
NQN = "nqn.2014-08.org.nvmexpress:uuid:2f8b4a6e-0c9d-4f0a-9f53-6f1d6e7c"
STORE = {"a": (NQN + "10aa", 4431), "b": (NQN + "10bb", 4432)}
EXPORT = {"a": (NQN + "20aa", 4420), "b": (NQN + "20bb", 4420)}
GATEKEEPER_PORT = 7000
MOODS = "/run/gatekeeper"
# Below both gates.
DISK = "/dev/nullb7"
# The keep-alive timeout is 5 s. A lost connection is retried every second for an hour.
CONNECT = "-k 5 -c 1 -l 3600"
WRITERS = 4

EXPORT_DEVICE = """
nvmet=/sys/kernel/config/nvmet
mkdir $nvmet/subsystems/{nqn} $nvmet/ports/{id}
echo dnvme > $nvmet/subsystems/{nqn}/attr_model
echo 1 > $nvmet/subsystems/{nqn}/attr_allow_any_host
mkdir $nvmet/subsystems/{nqn}/namespaces/1
echo {device} > $nvmet/subsystems/{nqn}/namespaces/1/device_path
# Else it would be another one after each boot, and the host would not take it again.
nqn={nqn}; echo "${{nqn##*:}}" > $nvmet/subsystems/{nqn}/namespaces/1/device_uuid
echo 1 > $nvmet/subsystems/{nqn}/namespaces/1/enable
echo {state} > $nvmet/ports/{id}/ana_groups/1/ana_state
echo tcp > $nvmet/ports/{id}/addr_trtype
echo ipv4 > $nvmet/ports/{id}/addr_adrfam
echo {address} > $nvmet/ports/{id}/addr_traddr
echo {port} > $nvmet/ports/{id}/addr_trsvcid
ln -s $nvmet/subsystems/{nqn} $nvmet/ports/{id}/subsystems/
"""
DROP = """nft -f - <<'end'
table ip lost {{
    chain output {{ type filter hook output priority 0; tcp dport {port} drop; }}
}}
end"""
LOAD_MODULES = """
modprobe nvme-core multipath=N
modprobe -a dm-mod nvme-tcp nvmet-tcp nvme-mpath-ext
if [ "{without}" ]; then
    modprobe -q libcrc32c || : # newer kernels have no such module
    insmod "$DNVME_BREAK_MODULES/break-{without}/dm-dnvme.ko"
else
    modprobe dm-dnvme
fi
"""
MAKE_GATES = f"""
modprobe null_blk nr_devices=0
mkdir /sys/kernel/config/nullb/nullb7
cd /sys/kernel/config/nullb/nullb7
echo 7 > index; echo {SIZE_MIB} > size; echo 1 > memory_backed; echo 1 > power
for side in a b; do
    dmsetup create $side --table "0 {SIZE_MIB * 2048} dnvme 1 8 1 {DISK} 0 2 mode held"
done
"""


def device_of(nqn: str) -> str:
    """A shell command that prints the namespace device of this subsystem."""
    return (f"grep -lx {nqn} /sys/class/nvme/nvme*/subsysnqn 2>/dev/null | "
            "sed -E 's,.*/(nvme[0-9]+)/subsysnqn,/dev/\\1n1,'")


def connect(machine: Machine, nqn: str, address: str, port: int) -> None:
    """Connects with stock nvme-cli, and waits for the namespace."""
    machine.run(f"nvme connect -t tcp -n {nqn} -a {address} -s {port} {CONNECT}")
    wait_until(f"a namespace of {nqn}",
               lambda: machine.run(f'[ -b "$({device_of(nqn)})" ]', check=False).status == 0)


class Target:
    """A target machine, side a or b."""

    def __init__(self, machine: Machine, side: str, storage: Machine) -> None:
        self.machine, self.side, self.storage = machine, side, storage
        self.nqn, self.port = EXPORT[side]
        self.relay: Command | None = None

    def set_up(self) -> None:
        """Connects to the disk and exports it. Must be called after each boot."""
        run, (nqn, port) = self.machine.run, STORE[self.side]
        run("modprobe -a nvme-tcp nvmet-tcp nvmet-mpath-ext")
        connect(self.machine, nqn, self.storage.address, port)
        device = run("ls /dev/nvme*n1").stdout.strip()
        run("set -e\n" + EXPORT_DEVICE.format(nqn=self.nqn, id=1, device=device, port=self.port,
                                              address=self.machine.address, state="inaccessible"))
        self.start_relay()

    def start_relay(self) -> None:
        self.relay = relay = self.machine.start([f"{GUEST}/relay.py", self.side,
                                                 self.storage.address, str(GATEKEEPER_PORT)])
        wait_until(f"relay {self.side} is ready", lambda: is_ready(relay))

    def end_relay(self) -> None:
        assert self.relay
        self.relay.kill("KILL")
        wait_until(f"the relay of {self.side} is gone", self.relay.ended)

    def lose_disk(self) -> None:
        """Drops packets to the disk, so I/O stays in flight. Other connections are not affected."""
        self.machine.run(DROP.format(port=STORE[self.side][1]))

    def find_disk(self) -> None:
        self.machine.run("nft delete table ip lost")

    def close_port(self) -> None:
        """Closes all connections immediately. New connections get a TCP reset."""
        self.machine.run(f"rm {NVMET}/ports/1/subsystems/{self.nqn}")

    def open_port(self) -> None:
        """Hosts can connect again."""
        self.machine.run(f"ln -s {NVMET}/subsystems/{self.nqn} {NVMET}/ports/1/subsystems/")

    def is_idle(self) -> bool:
        """Whether the connection to the disk is live and has no I/O in flight."""
        state, *in_flight = self.machine.run(
            "cat /sys/class/nvme/nvme*/state; awk '{print $9}' /sys/block/nvme*n1/stat"
        ).stdout.split()
        return state == "live" and set(in_flight) == {"0"}


def is_ready(command: Command) -> bool:
    """Whether the program has printed "ready"."""
    if command.ended():
        raise RuntimeError(f"it ended at once: {command.output('stderr')}")
    return "ready" in command.output("stdout")


class HeadHost:
    """The host, which has the disk, the gates and the head."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.gatekeeper: Command | None = None
        self.load: Command | None = None

    def set_up_storage(self, without: str) -> None:
        """Creates the disk, the gates and their exports. `without` names a protection to omit."""
        self.machine.run("set -e\n" + LOAD_MODULES.format(without=without) + MAKE_GATES)
        for number, (side, (nqn, port)) in enumerate(STORE.items(), 1):
            self.machine.run("set -e\n" + EXPORT_DEVICE.format(
                nqn=nqn, id=number, device=f"/dev/mapper/{side}", port=port,
                address=self.machine.address, state="optimized"))
        self.start_gatekeeper()

    def start_gatekeeper(self, *words: str) -> None:
        """Starts or restarts the gatekeeper, which reads its state from the gates."""
        if self.gatekeeper:
            self.gatekeeper.kill("KILL")
            wait_until("the gatekeeper is gone", self.gatekeeper.ended)
        self.gatekeeper = self.machine.start([f"{GUEST}/gatekeeper.py", str(GATEKEEPER_PORT),
                                              *words])
        wait_until("the gatekeeper is ready", lambda: self.gatekeeper is not None
                   and is_ready(self.gatekeeper))

    def set_mood(self, mood: str, side: str) -> None:
        """The gatekeeper refuses, ignores or holds the activations of a side."""
        self.machine.run(f": > {MOODS}/{mood}-{side}")

    def end_moods(self) -> None:
        self.machine.run(f"rm -f {MOODS}/*")

    def gatekeeper_said(self, words: str) -> int:
        """The number of output lines of the gatekeeper that start with these words."""
        assert self.gatekeeper
        return sum(line.startswith(words) for line in self.gatekeeper.output("stdout").splitlines())

    def connect(self, target: Target) -> None:
        connect(self.machine, target.nqn, target.machine.address, target.port)

    def add_path(self, target: Target) -> None:
        """Adds a path, or enables it again after its device was removed."""
        path = f"{HEAD}/paths/{target.side}"
        self.machine.run(f"mkdir -p {path} && echo {IDENTITY} > {path}/uuid && "
                         f"{device_of(target.nqn)} > {path}/device && echo 1 > {path}/enable")

    def make_head(self, targets: list[Target]) -> None:
        """Creates the head over targets that are already connected."""
        self.machine.run(f"mkdir {HEAD} && echo {IDENTITY} > {HEAD}/uuid && "
                         f"echo nvme > {HEAD}/activation")
        for target in targets:
            self.add_path(target)
        self.machine.run(f"echo 1 > {HEAD}/enable")
        wait_until("the head is up", lambda: self.of("state") == "up")

    def remove_head(self) -> None:
        self.machine.run(f"echo 0 > {HEAD}/enable && rmdir {HEAD}/paths/* {HEAD}")

    def remove_path(self, target: Target) -> None:
        self.machine.run(f"rmdir {HEAD}/paths/{target.side}")

    def write(self, name: str, value: object) -> None:
        """Writes a configfs attribute of the head."""
        self.machine.run(f"echo {value} > {HEAD}/{name}")

    def read(self, name: str) -> str:
        """Reads a configfs attribute of the head."""
        return self.machine.run(["cat", f"{HEAD}/{name}"]).stdout.strip()

    def of(self, name: str) -> str:
        """Reads a sysfs attribute of the head's disk."""
        return self.machine.run(f"cat /sys/block/$(cat {HEAD}/disk)/head/{name}").stdout.strip()

    def choose(self, side: str) -> bool:
        """Returns True if the path is active. Otherwise requests it and returns False."""
        if self.read("active_path") == side:
            return True
        self.machine.run(f"echo {side} > {HEAD}/active_path", check=False)
        return False

    def _stat_of(self, target: Target) -> list[int]:
        text = self.machine.run(f"cat /sys/block/$(basename $({device_of(target.nqn)}))/stat")
        return [int(word) for word in text.stdout.split()]

    def in_flight_to(self, target: Target) -> int:
        return self._stat_of(target)[8]

    def sent_to(self, target: Target) -> int:
        """The number of reads and writes sent to the target, completed or in flight."""
        stat = self._stat_of(target)
        return stat[0] + stat[4] + stat[8]

    def writes_done(self) -> int:
        return int(self.machine.run(f"cat /sys/block/$(cat {HEAD}/disk)/stat").stdout.split()[4])

    def writes_go_on(self) -> None:
        """Waits until ten more writes have completed."""
        before = self.writes_done()
        wait_until("more writes complete", lambda: self.writes_done() >= before + 10)

    def start_load(self, writers: int, outlives_head: bool = False) -> None:
        """With `outlives_head`, each writer ends at its first error, and the final verification
        reads the backing disk directly."""
        disk = self.read("disk")
        below = [DISK] if outlives_head else []
        self.load = self.machine.start([STAMPER, f"/dev/{disk}", str(writers), "1", *below])
        wait_until("the load is ready", lambda: self.load is not None and is_ready(self.load))

    def errors_of_load(self) -> list[str]:
        """The error name of each writer that has ended. Needs a load with `outlives_head`."""
        assert self.load
        return re.findall(r"^error (\w+)$", self.load.output("stdout"), re.MULTILINE)

    def pause_load(self) -> None:
        """Stops the load with SIGSTOP until end_load() or wrong_in_load()."""
        assert self.load
        self.load.kill("STOP")

    def _ended_load(self) -> Result:
        assert self.load
        self.load.kill("TERM")
        self.load.kill("CONT")
        return self.load.wait(timeout=900)

    def end_load(self) -> str:
        """Ends the load and returns the summary of its final verification, which must succeed."""
        result = self._ended_load()
        if result.status:
            raise AssertionError(f"the load has found: {result.stdout}{result.stderr}")
        return result.stdout.splitlines()[-1]

    def wrong_in_load(self) -> str:
        """Ends the load and returns its output, even if the verification fails."""
        return self._ended_load().stdout
