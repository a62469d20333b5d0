# SPDX-License-Identifier: Apache-2.0
"""A second failure occurs before the first one is repaired."""

from __future__ import annotations

import pytest

from cases.faults.test_faults import FaultsBelowHead
from cases.faults.test_faults_of_disks import FaultsOfDisks
from cases.multi_active.test_frontends import ANSWER_AGAIN, LOSE_ANSWERS, REMOVE_HEAD
from cases.fencing.test_unfenced import ANSWERS
from stage import wait_until
from stage.cluster import DEFAULT_PROBE, ClusterCase
from stage.host import argument_of
from stage.load import Load


@pytest.mark.soak
class TwoLossesTest(ClusterCase):
    """Each of three nodes has a copy and a controller."""

    storage_nodes = 3
    etcd_with_host = True
    keep_state = True
    timeouts = DEFAULT_PROBE

    def test_third_node_takes_over(self) -> None:
        """store1 is only paused, with writes in flight, and resumes at the end."""
        first, second, third = self.nodes
        first.ctl("volume create v1 --size 64M --redundancy raid1:3 --node store1 "
                  "--standby-nodes store2,store3")
        lines = first.ctl("volume attach v1 host1").stdout.splitlines()
        device = self.host.connect(lines[0])
        self.host.machine.run(" && ".join(lines[1:]))
        load = Load(self.host, device)
        first.machine.pause()
        self.wait_for(1, "degraded")
        self.assertEqual(self.in_sync(), 2, "whoever gives a receipt keeps its copy")
        load.wait_writes()
        second.machine.power_cut()
        self.wait_for(2, "degraded")
        load.wait_writes()
        first.machine.resume()
        second.boot()
        self.wait_for(2, "ok")
        third.ctl("volume activate v1 --controller 0")
        load.wait_writes()
        load.assert_verified()
        self.host.disconnect(argument_of(lines[0], "-n"))
        third.ctl("volume detach v1 host1")
        third.ctl("volume delete v1 --yes")
        wait_until("nothing is left", lambda: not any(map(self.leftovers, self.nodes)))

    def wait_for(self, owner: int, health: str) -> None:
        def is_so() -> bool:
            view = self.nodes[2].ctl_json("volume show v1")
            return (view["volume"].get("owner", 0), view["health"]) == (owner, health)

        wait_until(f"controller {owner} serves, {health}", is_so)

    def in_sync(self) -> int:
        (leg,) = self.nodes[2].record("v1")["legs"]
        return sum(member["sync"] == "in-sync" for member in leg["members"])


@pytest.mark.soak
class StandbyWithoutItsDiskTest(FaultsOfDisks, FaultsBelowHead):
    """A head loses the owner, and activates a standby whose member disk is missing."""

    policy = "active-standby"
    timeouts = FaultsOfDisks.timeouts._replace(liveness_probe_ms=None)

    def test_standby_takes_over_once_its_member_is_stale(self) -> None:
        first, second = self.nodes
        first.ctl("volume create v1 --size 64M --redundancy raid1 --node store1 --standbys 1")
        device, nqn = self.make_head()
        load = Load(self.host, device)
        first.machine.run(LOSE_ANSWERS.format(answers=ANSWERS.format(to=self.host.machine.address)))
        with self.states_if_it_fails(), self.has_a_disk_pulled_out(second):
            self.wait_served_by(1, "degraded")
            load.wait_writes()
        first.machine.run(ANSWER_AGAIN)
        wait_until("the cluster has recovered", self.is_well)
        load.assert_verified()
        self.host.machine.run(REMOVE_HEAD)
        self.delete_leaves_nothing(nqn)
