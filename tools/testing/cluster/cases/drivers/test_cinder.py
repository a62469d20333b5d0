# SPDX-License-Identifier: Apache-2.0
"""Debian's Cinder and os-brick run on the host. The steps are in guest/cinder_scenario.py."""

from __future__ import annotations

import subprocess

from cases.hosts.test_discovery import DiscoveryCase, give_context
from cases.nodes.test_bootstrap import store_roles
from stage import SOURCE, wait_until


class CinderTest(DiscoveryCase):
    storage_nodes = 3
    disk_size = "4G"

    def test_life_cycle_with_a_failover(self) -> None:
        first, host = self.nodes[0], self.host.machine
        libraries = subprocess.run([SOURCE / "tools/setup/fetch-openstack"], check=True, text=True,
                                   stdout=subprocess.PIPE).stdout.strip()
        wait_until("the store survives the loss of a node",
                   lambda: store_roles(first) == ["voter"] * 3)
        give_context(first, "operator", "/run/operator.json", host)
        host.run("tools/setup/install-dnvme python")
        scenario = host.start(
            ["python3", "tools/testing/cluster/guest/cinder_scenario.py", "/run/operator.json"],
            env={"PYTHONPATH": libraries})

        def wait_for(word: str) -> list[str]:
            wait_until(f"the scenario prints {word}",
                       lambda: scenario.ended() or word in scenario.output("stdout"), 1800)
            self.assertFalse(scenario.ended(), scenario.output("stderr"))
            return scenario.output("stdout").split()

        name = wait_for("fail")[-1]
        (owner,) = (node for node in self.nodes if node.machine.name == first.record(name)["node"])
        owner.machine.power_cut()
        host.run("touch /run/failed")
        wait_for("served")
        owner.boot()
        wait_until("the volume is healthy", lambda: first.health(name) == "ok")
        host.run("touch /run/repaired")
        ended = scenario.wait(timeout=1800)
        self.assertEqual(ended.status, 0, ended.stderr)

        self.assertEqual((first.ctl("-q volume list").stdout, first.ctl("-q host list").stdout),
                         ("", ""))
        self.assertEqual(self.host.connections() + host.run("grep ^md /proc/mdstat; true").stdout,
                         "")
        wait_until("the nodes are empty", lambda: not any(node.leftovers() for node in self.nodes))
