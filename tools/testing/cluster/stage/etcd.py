# SPDX-License-Identifier: Apache-2.0
"""An etcd of several members, for tests that hurt it."""

from __future__ import annotations

import base64
import json
import shlex
from functools import partial

from rig import Machine
from rig.guest import Command

from stage.conditions import wait_until

# An emulated guest stands still now and then: nobody shall be taken for dead for that.
PROGRAM = "/usr/bin/etcd"
LONG_TIMEOUTS = ["--heartbeat-interval=500", "--election-timeout=5000"]


def endpoint(address: str, port: int) -> str:
    """Address and port as in a URL."""
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


class Etcd:
    """A member on each of the machines; one that is named twice has two. No lease is shorter than
    one and a half times what its members wait for a dead leader."""

    def __init__(self, machines: list[Machine], patient: bool = True) -> None:
        self.machines = machines
        self.timeouts = LONG_TIMEOUTS if patient else []
        self.members: list[Command] = []
        self.parted: set[Machine] = set()
        for number in range(len(machines)):
            self.members.append(self.start(number))
        wait_until("etcd answers", self._answers)

    @property
    def endpoints(self) -> list[str]:
        """Where clients reach the members."""
        return [self._url(2379, i) for i in range(len(self.machines))]

    def stop(self) -> None:
        """All members stand still: connections stay, and nobody answers."""
        for member in self.members:
            member.kill("STOP")

    def resume(self) -> None:
        """All members that live go on."""
        for member in self.members:
            member.kill("CONT")

    def kill(self, number: int) -> None:
        """One member dies."""
        self.members[number].kill("KILL")

    def leader(self) -> int:
        """The number of the member that all follow; all of them must live. Waits for one: a member
        that comes back from a partition calls an election, also after the others have answered."""
        leaders: list[int] = []

        def agreed() -> bool:
            views = [json.loads(self._ask(number, "/v3/maintenance/status", "{}") or "{}")
                     for number in range(len(self.members))]
            followed = {view.get("leader") for view in views}
            leaders[:] = [number for number, view in enumerate(views)
                          if view and followed == {view["header"]["member_id"]}]
            return bool(leaders)

        wait_until("the members of etcd agree on a leader", agreed)
        return leaders[0]

    def value(self, key: str) -> bytes:
        """Of a key that is there."""
        request = json.dumps({"key": base64.b64encode(key.encode()).decode()})
        (entry,) = json.loads(self._ask(0, "/v3/kv/range", request))["kvs"]
        return base64.b64decode(entry["value"])

    def part(self) -> None:
        """The members hear nothing of each other, though clients reach all of them."""
        self.part_off(set(self.machines))

    def part_off(self, machines: set[Machine]) -> None:
        """The same of those on these machines only."""
        ports = ", ".join(self._url(2380, i).rpartition(":")[2] for i in range(len(self.members)))
        # Each also answers on connections that the others made.
        rules = ("type filter hook input priority 0; "
                 f"tcp dport {{ {ports} }} drop; tcp sport {{ {ports} }} drop")
        self.parted = machines
        for machine in self.parted:
            machine.run(["nft", "-f", "-"],
                        stdin=f"table inet etcd {{ chain input {{ {rules}; }}; }}".encode())

    def join(self) -> None:
        """They hear each other again."""
        for machine in self.parted:
            machine.run(["nft", "delete", "table", "inet", "etcd"])

    def replace(self, number: int) -> None:
        """A member that has lost its data joins as a new one, as the admin guide says."""
        other = (number + 1) % len(self.members)
        members = json.loads(self._ask(other, "/v3/cluster/member/list", "{}"))["members"]
        (lost,) = (member["ID"] for member in members if member["name"] == f"m{number}")
        for verb, request in (("remove", {"ID": lost}),
                              ("add", {"peerURLs": [self._url(2380, number)]})):
            ask = partial(self._ask, other, f"/v3/cluster/member/{verb}", json.dumps(request))
            wait_until(f"etcd takes the {verb}", lambda: bool(ask()))
        self.members[number] = self.start(number, "--initial-cluster-state=existing")

    def _url(self, port: int, number: int) -> str:
        return f"http://{endpoint(self.machines[number].address, port + 10 * number)}"

    def start(self, number: int, *options: str) -> Command:
        """One member; on a machine that was rebooted it joins the others again."""
        client, peer = self._url(2379, number), self._url(2380, number)
        peers = ",".join(f"m{i}={self._url(2380, i)}" for i in range(len(self.machines)))
        member = shlex.join([
            PROGRAM, f"--name=m{number}", f"--data-dir=/var/lib/dnvme/etcd-m{number}",
            f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
            f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster={peers}", *self.timeouts, *options])
        # As a service manager does: 3.4 falls over a reader when it loses its leader.
        return self.machines[number].start(f"until {member}; do sleep 1; done")

    def _answers(self) -> bool:
        for member in self.members:
            if member.ended():
                raise RuntimeError(f"a member of etcd ended at once:\n{member.output('stderr')}")
        return '"health":"true"' in self._ask(0, "/health")

    def _ask(self, number: int, path: str, body: str = "") -> str:
        """What a member answers to a client; an empty text if it does not."""
        post = ["--post-data", body] if body else []
        read = ["/bin/busybox", "wget", "-qO-", "-Y", "off", *post, self.endpoints[number] + path]
        return self.machines[0].run(["timeout", "60", *read], check=False).stdout
