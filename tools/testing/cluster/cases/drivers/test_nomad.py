# SPDX-License-Identifier: Apache-2.0
"""Nomad runs dnvme-csi with the files in dist/csi/examples, and moves a workload."""

from __future__ import annotations

import json
import subprocess
import unittest
from typing import Any

from rig import Disk, Machine

from cases.nodes.test_bootstrap import store_roles
from stage import SOURCE, StorageNode, wait_until
from stage.guests import SharedCase, kernel
from stage.managed import form_cluster, give_context
from stage.node import BIN

EXAMPLES = "dist/csi/examples"
DATA = "/run/nomad"
# Each number is on the volume before it is printed. A new instance first verifies the old ones.
WORKLOAD = """
cd /data; touch numbers; next=$(wc -l < numbers)
[ "$(cat numbers)" = "$(seq 1 $next)" ] || exit 1
echo verified $next
while next=$((next + 1)); do echo $next >> numbers; sync numbers; echo $next; sleep 1; done
"""
JOB = {"Job": {"ID": "writer", "TaskGroups": [{
    "Name": "writer",
    "Volumes": {"data": {"Name": "data", "Type": "csi", "Source": "data",
                         "AccessMode": "single-node-writer", "AttachmentMode": "file-system"}},
    "ReschedulePolicy": {"Unlimited": True, "Delay": 5 * 10**9, "DelayFunction": "constant"},
    "Tasks": [{"Name": "writer", "Driver": "exec", "User": "root",
               "Config": {"command": "/bin/busybox", "args": ["sh", "-c", WORKLOAD]},
               "Resources": {"CPU": 100, "MemoryMB": 64},
               "VolumeMounts": [{"Volume": "data", "Destination": "/data"}]}]}]}}
START = """
mount -t cgroup2 none /sys/fs/cgroup && mount --make-rshared / && cat > /run/nomad.json &&
    DNVME_PROGRAMS={programs} tools/setup/install-dnvme csi &&
    exec {nomad} agent -config /run/nomad.json
"""


class NomadTest(SharedCase):
    """store1 and store2 are also the clients of Nomad, and store3 is its server."""

    leaves_guests = False
    nodes: list[StorageNode]
    nomad: str

    @classmethod
    def needs(cls) -> str:
        return cls.__name__

    @classmethod
    def make_guests(cls) -> None:
        fetched = subprocess.run([SOURCE / "tools/setup/fetch-orchestrators"], capture_output=True,
                                 text=True, check=False)
        if fetched.returncode != 0:
            raise unittest.SkipTest(fetched.stderr.strip())
        cls.nomad = f"{fetched.stdout.strip()}/nomad"
        machines = [cls.rig.machine(f"store{i}", kernel=kernel(i), keep_state=True, memory="2G",
                                    kernel_arguments=["cgroup_enable=memory"],
                                    disks=[Disk(f"disk{i}", "1G")]) for i in (1, 2, 3)]
        cls.rig.boot()
        cls.nodes = form_cluster(machines)
        give_context(cls.nodes[0], "operator", "/etc/dnvme/csi.json", *machines[:2])

    def start_agent(self, machine: Machine) -> None:
        server = self.nodes[2].machine
        config: dict[str, Any] = {
            "data_dir": DATA, "disable_update_check": True, "advertise": dict.fromkeys(
                ("http", "rpc", "serf"), machine.address), "consul":
            {"auto_advertise": False, "client_auto_join": False, "server_auto_join": False}}
        if machine is server:
            config["server"] = {"enabled": True, "bootstrap_expect": 1, "heartbeat_grace": "45s",
                                "csi_volume_claim_gc_interval": "10s",
                                "csi_volume_claim_gc_threshold": "10s"}
        else:
            config["plugin"] = {"raw_exec": {"config": {"enabled": True}}}
            config["client"] = {
                "enabled": True, "servers": [server.address], "network_interface": "eth0",
                "cpu_total_compute": 1000, "chroot_env": {"/bin/busybox": "/bin/busybox"},
                "options": {
                    "driver.allowlist": "exec,raw_exec", "user.denylist": "none",
                    "fingerprint.denylist":
                    "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"}}
        machine.start(START.format(nomad=self.nomad, programs=BIN),
                      stdin=json.dumps(config).encode())

    def api(self, path: str, body: Any = None) -> Any:
        """Returns None after an error."""
        post = ["--post-data", json.dumps(body)] if body is not None else []
        done = self.nodes[2].machine.run(
            ["busybox", "wget", "-qO-", *post, f"http://127.0.0.1:4646/v1/{path}"], check=False)
        return json.loads(done.stdout) if done.ok else None

    def output_on(self, node: StorageNode) -> list[str]:
        return node.machine.run(f"cat {DATA}/alloc/*/alloc/logs/writer.stdout.*",
                                check=False).stdout.splitlines()

    def test_workload_moves_with_its_data(self) -> None:
        asked = self.nodes[2]
        for node in self.nodes:
            self.start_agent(node.machine)
        wait_until("the store survives the loss of a node",
                   lambda: store_roles(asked) == ["voter"] * 3)
        wait_until("both clients are ready",
                   lambda: [node["Status"] for node in self.api("nodes") or []] == ["ready"] * 2)
        asked.machine.run([
            self.nomad, "job", "run", "-detach", "-var", f"data_dir={DATA}",
            f"{EXAMPLES}/nomad-plugin.hcl"])
        wait_until(
            "both plugins are healthy", lambda: all(
                (self.api("plugin/csi/dnvme") or {}).get(f"{kind}Healthy") == 2
                for kind in ("Nodes", "Controllers")))
        asked.machine.run([self.nomad, "volume", "create", f"{EXAMPLES}/nomad-volume.hcl"])
        self.assertTrue(self.api("jobs", JOB))
        wait_until("the workload writes",
                   lambda: any("3" in self.output_on(node) for node in self.nodes[:2]))

        lost, other = sorted(self.nodes[:2], key=lambda node: not self.output_on(node))
        (number, ) = (controller["number"]
                      for controller in asked.ctl_json("volume show data")["controllers"]
                      if controller["node"] == lost.machine.name)
        if asked.record("data")["owner"] != number:
            asked.ctl(f"volume activate data --controller {number}")
        acknowledged = int(self.output_on(lost)[-1])
        lost.machine.power_cut()
        wait_until("the workload writes on the other node", lambda: len(self.output_on(other)) > 2)
        self.assertGreaterEqual(int(self.output_on(other)[0].removeprefix("verified ")),
                                acknowledged)
        self.assertEqual(asked.record("data")["hosts"], [other.machine.name])
