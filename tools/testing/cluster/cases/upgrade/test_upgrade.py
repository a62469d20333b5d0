# SPDX-License-Identifier: Apache-2.0
"""The rolling upgrade of the manual, from the last release to the current build, under load."""

from __future__ import annotations

import json
import re
import unittest
from typing import Any, Callable

from rig import Disk

from cases.drivers.test_csi import BLOCK, CONTEXT, GET, PUT, Driver
from cases.nodes.test_bootstrap import store_roles
from stage import SOURCE, Host, wait_until
from stage.guests import make_rig
from stage.load import Load
from stage.managed import CONFIG, form_cluster_of, give_context
from stage.node import BIN
from stage.release import KERNEL, ReleaseNode, build_release
from stage.snapshots import connect, connected, holds

OLD = "0.1.0"
OLD_LEVEL = 1
NEW = (SOURCE / "VERSION").read_text(encoding="ascii").split()[-1]
NEW_LEVEL = 2
# An emulated node can be slow to renew its lease while another one boots.
LEASE = "[node]\nlease_s = 20\n"
# The MiB of v1 that snapshots are checked by. The load uses only the first one.
MARKED_MIB = 4
MARK = (f"yes {{word}} | dd of={{device}} bs=1M seek={MARKED_MIB} count=1 iflag=fullblock "
        "oflag=direct")
PYTHON_CLIENT = f"""
import sys, dnvme
assert dnvme.__file__.startswith(sys.argv[1])
with dnvme.Client(context="{CONTEXT}", query_timeout=600) as client:
    client.create_snapshot("v1", sys.argv[2])
    print(*(view.snapshot.name for view in client.snapshots("v1")))
    client.delete_snapshot("v1@" + sys.argv[2])
"""
MODULE_LEVEL = "/sys/module/dm_dnvme/parameters/feature_level"
MODULE_VERSIONS = "cd /sys/module && grep -sH . {dm_dnvme,nvme*_mpath_ext}/version"
# The log lines of etcd and gRPC.
NOISE = re.compile(r"(?m)^({|E\d{4} ).*\n")
# All authorities of a cluster have the same name, so only the key id tells them apart.
AUTHORITY = ("openssl s_client -connect {}:4419 -alpn h2 </dev/null | "
             "openssl x509 -noout -ext authorityKeyIdentifier")


class RollingUpgradeTest(unittest.TestCase):
    """Volume v1 has a member on each of the three nodes. Its controller 0 is on store2, and its
    controller 1 on store3. The host keeps the clients of the release throughout."""

    def setUp(self) -> None:
        self.release = build_release()
        self.rig = self.enterContext(make_rig(type(self).__name__))
        machines = [self.rig.machine(f"store{i}", kernel=KERNEL, keep_state=True,
                                     disks=[Disk(f"disk{i}", "1G")]) for i in (1, 2, 3)]
        guest = self.rig.machine("host1", kernel=KERNEL)
        self.rig.boot()
        self.host = Host(guest)
        self.nodes = [ReleaseNode(machine, self.release) for machine in machines]
        self.snapshots: list[str] = []

    def test_rolling_upgrade_under_load(self) -> None:
        for stage in (self.set_up_release, self.upgrade_first_node, self.postpone_second_reboot,
                      self.fail_over_in_both_directions, self.downgrade_first_node,
                      self.upgrade_last_node, self.raise_level, self.refuse_release,
                      self.verify_data):
            print(f"\n    {stage.__name__}", end="", flush=True)
            stage()

    # --- the stages ---

    def set_up_release(self) -> None:
        first = self.nodes[0]
        form_cluster_of(list(self.nodes), LEASE + CONFIG)
        self.wait_healthy()
        first.change(f"host create host1 --nqn {self.host.nqn}")
        first.change("volume create v1 --size 16M --redundancy raid1:3 --encrypt --node store2 "
                     "--standbys 1 --standby-nodes store3")
        self.device, _ = connect(first, self.host, "v1")
        self.load = Load(self.host, self.device)
        self.take_snapshot(first, "old")

        give_context(first, "operator", CONTEXT, self.host.machine)
        self.context = self.host.machine.run(["cat", CONTEXT]).stdout
        self.driver = Driver(self.host.machine, f"{self.release}/bin")
        self.claim = self.driver.create("claim", 8, BLOCK)
        self.host.machine.run(PUT.format(letter="A", block=0,
                                         path=self.driver.use(self.claim, BLOCK)))
        self.driver.release(self.claim)
        self.wait_healthy()
        first.ctl("cluster backup /run/before-upgrade.backup")
        self.authorities = self.presented_authorities()

    def upgrade_first_node(self) -> None:
        first = self.nodes[0]
        self.replace_software(first, current=True)
        self.assert_software(first, NEW)
        for node in self.nodes[1:]:
            self.assert_software(node, OLD)
        self.assert_level_waits_for("store2 runs dnvmed 0.1.0", "store3 runs dnvmed 0.1.0")
        refused = first.ctl("cluster rotate-ca", check=False)
        self.assertIn("needs feature level 2", refused.stderr)
        self.assertFalse(refused.ok)

    def postpone_second_reboot(self) -> None:
        """The new daemon owns v1 with the old modules, and an old daemon asks for a snapshot."""
        _, second, third = self.nodes
        second.install(current=True)
        self.assert_software(second, NEW, modules=OLD)
        self.assert_level_waits_for("store2 has loaded an earlier release", "store3 runs dnvmed")
        self.wait_healthy()
        self.activate(0)
        self.take_snapshot(third, "new")

    def fail_over_in_both_directions(self) -> None:
        first, second, third = self.nodes
        self.lose(second, new_owner=1)
        self.assert_software(second, NEW)
        self.take_snapshot(first, "mix")
        self.lose(third, new_owner=0)
        self.assert_software(third, OLD)
        self.use_old_clients("mixed")

    def downgrade_first_node(self) -> None:
        first = self.nodes[0]
        self.replace_software(first, current=False)
        self.assert_software(first, OLD)
        self.take_snapshot(first, "low")
        self.replace_software(first, current=True)

    def upgrade_last_node(self) -> None:
        """Each obstacle alone keeps the level: old modules, an offline node, and maintenance."""
        first, _, third = self.nodes
        third.install(current=True)
        self.assert_level_waits_for("store3 has loaded an earlier release")
        self.wait_healthy()
        first.change("node maintenance store3 on")
        third.machine.power_cut()
        self.assert_level_waits_for("store3 is offline")
        third.boot()
        third.ctl("node check --load")
        self.assert_software(third, NEW)
        self.assert_level_waits_for("store3 is in maintenance")
        self.assertTrue(first.ctl_json("cluster feature-level hold")["held"])
        first.change("node maintenance store3 off")
        self.wait_healthy()
        self.use_old_clients("held")
        self.assert_level_waits_for()
        self.assertEqual(self.presented_authorities(), self.authorities)

    def raise_level(self) -> None:
        first = self.nodes[0]
        self.assertFalse(first.ctl_json("cluster feature-level release")["held"])
        risen = {"level": NEW_LEVEL, "supported": NEW_LEVEL, "held": False, "waiting_for": []}
        self.wait_for("the level rises",
                      lambda: bool(first.ctl_json("status").get("feature_level") == risen))
        self.wait_for_new_authority()
        self.use_old_clients("raised")
        self.assertEqual(self.presented_authorities(), self.authorities)
        first.ctl("cluster rotate-ca")
        self.wait_for_new_authority()
        self.use_old_clients("rotated")
        self.take_snapshot(first, "top")
        self.wait_for("all members have checksums", lambda: all(
            member.get("checksums") for view in first.ctl_json("volume list")["volumes"]
            for leg in view["volume"]["legs"] for member in leg["members"]))
        self.wait_healthy()

    def refuse_release(self) -> None:
        """The old daemon exits, and changes no device."""
        first = self.nodes[0]
        before = first.kernel_objects(events=False)
        first.stop_daemon()
        first.bin = f"{self.release}/bin"
        daemon = first.launch_daemon()
        self.wait_for("the old daemon ends", daemon.ended)
        self.assertIn("newer dnvmed", daemon.output("stderr"))
        self.assertFalse(daemon.wait().ok)
        self.load.wait_writes()
        self.assertEqual(first.kernel_objects(events=False), before)
        first.bin = BIN
        first.start_daemon()
        self.wait_healthy()

    def verify_data(self) -> None:
        self.load.wait_writes()
        self.load.assert_verified()
        for word in self.snapshots:
            with connected(self.nodes[0], self.host, f"v1@{word}") as device:
                self.host.machine.run(holds(device, word, 1, MARKED_MIB))

    # --- helpers for the stages ---

    def wait_for(self, what: str, condition: Callable[[], bool]) -> None:
        """Adds the status and the log of each node to a timeout."""
        try:
            wait_until(what, condition)
        except TimeoutError as error:
            found = [node.ctl("--timeout 30 status", check=False).stdout
                     + NOISE.sub("", node.log())[-3000:]
                     for node in self.nodes if node.machine.running]
            raise TimeoutError("\n".join([str(error), *found])) from None

    def wait_healthy(self) -> None:
        first = self.nodes[0]
        self.wait_for("`status` reports no problems", lambda: store_roles(first) == ["voter"] * 3
                      and not first.problems() and not first.ctl_json("job list")["jobs"])

    def replace_software(self, node: ReleaseNode, current: bool) -> None:
        """The steps of the manual. For volumes, a reboot equals a power loss."""
        other, name = self.nodes[1], node.machine.name
        other.change(f"node maintenance {name} on")
        node.install(current)
        node.machine.run("sync")
        node.machine.power_cut()
        node.boot()
        node.ctl("node check --load")
        other.change(f"node maintenance {name} off")
        self.wait_healthy()
        self.load.wait_writes()

    def owner(self) -> int:
        return int(self.nodes[0].record("v1")["owner"])

    def activate(self, controller: int) -> None:
        """Switches over twice if necessary, so that the controller creates its devices anew."""
        for number in [1 - controller] * (self.owner() == controller) + [controller]:
            self.nodes[0].change(f"volume activate v1 --controller {number}")
            self.wait_healthy()
            self.load.wait_writes()

    def lose(self, node: ReleaseNode, new_owner: int) -> None:
        self.assertEqual(self.owner(), 1 - new_owner)
        node.machine.power_cut()
        self.wait_for("v1 fails over", lambda: self.owner() == new_owner)
        self.load.wait_writes()
        node.boot()
        self.wait_healthy()

    def take_snapshot(self, asked: ReleaseNode, word: str) -> None:
        self.host.machine.run(MARK.format(word=word, device=self.device))
        asked.change(f"snapshot create v1 {word}")
        self.host.machine.run(MARK.format(word="overwritten", device=self.device))
        self.snapshots.append(word)
        self.load.wait_writes()

    def assert_software(self, node: ReleaseNode, version: str, modules: str = "") -> None:
        """Asks a new daemon. `modules` is the release of the loaded modules, if it differs. Both
        releases have the same module versions, and only the new modules show a feature level."""
        asked = next(one for one in self.nodes if one.bin == BIN)
        is_current = (modules or version) == NEW
        self.assertEqual(node.machine.run(["test", "-e", MODULE_LEVEL], check=False).ok, is_current)

        def is_shown() -> bool:
            (software,) = [view.get("software") for view in asked.ctl_json("node list")["nodes"]
                           if view["node"]["name"] == node.machine.name]
            lines = node.machine.run(MODULE_VERSIONS).stdout.splitlines() if version == NEW else []
            loaded = dict(line.split("/version:") for line in lines)
            return bool(software) and bool(software["etcd_version"]) == (version == NEW) and (
                software | {"version": version, "modules": loaded,
                            "feature_level": NEW_LEVEL if is_current else OLD_LEVEL,
                            "outdated_modules": [] if is_current else sorted(loaded)} == software)

        self.wait_for(f"`node list` shows the software of {node.machine.name}", is_shown)

    def assert_level_waits_for(self, *reasons: str) -> None:
        def is_shown() -> bool:
            level = self.nodes[0].ctl_json("cluster feature-level")
            self.assertEqual((level["level"], level["supported"]), (OLD_LEVEL, NEW_LEVEL))
            return len(level["waiting_for"]) == len(reasons) and all(
                reason in sentence for reason, sentence in zip(reasons, level["waiting_for"])
            ) and self.nodes[0].ctl_json("status").get("feature_level") == level

        self.wait_for(f"the level waits for {reasons}", is_shown)

    def presented_authorities(self) -> set[str]:
        """The authority key IDs of the certificates that the nodes present on TCP."""
        return {node.machine.run(AUTHORITY.format(node.machine.address)).stdout
                for node in self.nodes}

    def wait_for_new_authority(self) -> None:
        def is_presented() -> bool:
            found = self.presented_authorities()
            return len(found) == 1 and found != self.authorities

        self.wait_for("all nodes have the next certificate authority", is_presented)
        self.authorities = self.presented_authorities()

    def old_cli(self, node: ReleaseNode, arguments: str) -> Any:
        """With a context that has only the endpoint of this node."""
        context = {**json.loads(self.context), "endpoints": [f"{node.machine.address}:4419"]}
        return json.loads(self.host.machine.run(
            f"cat > /run/one-node.json && {self.release}/bin/dnvmectl --context /run/one-node.json "
            f"--timeout 600 -o json {arguments}", stdin=json.dumps(context).encode()).stdout)

    def use_old_clients(self, name: str) -> None:
        """Each client makes a new connection, with the context file that the release wrote."""
        run = self.host.machine.run
        for node in self.nodes:
            self.old_cli(node, f"volume set v1 --label {name}={node.machine.name}")
            view = self.old_cli(node, "volume show v1")
            self.assertEqual(view["volume"]["labels"][name], node.machine.name)

        listed = run(["python3", "-B", "-c", PYTHON_CLIENT, str(self.release), name],
                     env={"PYTHONPATH": f"{self.release}/python"}).stdout
        self.assertCountEqual(listed.split(), [f"v1@{word}" for word in (*self.snapshots, name)])

        self.driver.kill()
        self.driver.start()
        clone = self.driver.create(name, 8, BLOCK,
                                   volume_content_source={"volume": {"volume_id": self.claim}})
        self.assertEqual(run(GET.format(path=self.driver.use(clone, BLOCK), block=0)).stdout, "A")
        self.driver.release(clone)
        self.driver.ok("DeleteVolume", volume_id=clone)
        self.assertEqual(run(["cat", CONTEXT]).stdout, self.context)
        self.load.wait_writes()
