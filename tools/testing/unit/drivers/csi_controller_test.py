#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The calls of dnvme-csi that need no device, with the status codes of the CSI specification.

    csi_controller_test.py BIN-DIRECTORY
"""

import subprocess
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from csi_client import call
from sim_cluster import SimClusterCase, main, nqn, wait_until

MIB, GIB = 2**20, 2**30
SITE = "topology.csi.dnvme.io/site"
FILE_SYSTEM: dict[str, Any] = {"mount": {}, "access_mode": {"mode": "SINGLE_NODE_WRITER"}}
SHARED_BLOCK: dict[str, Any] = {"block": {}, "access_mode": {"mode": "MULTI_NODE_MULTI_WRITER"}}
UNKNOWN = str(uuid.uuid4())


class CsiControllerTest(SimClusterCase):
    """Three nodes in the sites a, a and b. The driver has the role operator."""

    driver: subprocess.Popen[bytes]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.form_cluster(3)
        first = cls.nodes[0]
        for node, site in zip(cls.nodes, "aab"):
            node.retry(f"disk create /dev/sim0 --name {node.name}-disk")
            node.retry(f"node set {node.name} --label site={site}")
        for host in ("h1", "h2"):
            first.retry(f"host create {host} --nqn {nqn(host)}")
        cls.create_credential("csi", "--role operator")
        cls.start_driver("csi", "--host-name", "worker", "--site", "a")

    @classmethod
    def start_driver(cls, name: str, *options: str | Path) -> None:
        socket = cls.directory / f"{name}.sock"
        cls.driver = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", cls.programs / "dnvme-csi", "--endpoint",
             f"unix://{socket}", "--context", cls.context_file("csi"), "--root",
             cls.directory / name, "--log-level", "error", *options])
        cls.addClassCleanup(cls.driver.wait)
        cls.addClassCleanup(cls.driver.terminate)
        wait_until("the driver answers", lambda: call(str(socket), "Probe", {})[0] == "OK")

    def attempt(self, method: str, driver: str = "csi", **request: Any) -> tuple[str, Any]:
        return call(str(self.directory / f"{driver}.sock"), method, request)

    def ok(self, method: str, **request: Any) -> Any:
        code, response = self.attempt(method, **request)
        self.assertEqual(code, "OK", response)
        return response

    def refused(self, code: str, method: str, **request: Any) -> str:
        actual, message = self.attempt(method, **request)
        self.assertEqual(actual, code, message)
        return str(message)

    def create(self, name: str, size: int = 8 * MIB, **request: Any) -> str:
        request = {"volume_capabilities": [FILE_SYSTEM], "capacity_range": {"required_bytes": size},
                   **request}
        return str(self.ok("CreateVolume", name=name, **request)["volume"]["volume_id"])

    def show(self, volume: str) -> Any:
        return self.nodes[0].json(f"volume show {volume}")["volume"]

    def pages(self, method: str, size: int, **request: Any) -> list[list[Any]]:
        pages = []
        while True:
            page = self.ok(method, max_entries=size, **request)
            pages.append(page.get("entries", []))
            if "next_token" not in page:
                return pages
            request["starting_token"] = page["next_token"]

    def tearDown(self) -> None:
        """Everything is deleted through the driver, twice."""
        for entry in self.ok("ListSnapshots").get("entries", []) * 2:
            snapshot = entry["snapshot"]
            if "group_snapshot_id" in snapshot:
                self.ok("DeleteVolumeGroupSnapshot",
                        group_snapshot_id=snapshot["group_snapshot_id"])
            else:
                self.ok("DeleteSnapshot", snapshot_id=snapshot["snapshot_id"])
        for entry in self.ok("ListVolumes").get("entries", []) * 2:
            self.ok("ControllerUnpublishVolume", volume_id=entry["volume"]["volume_id"])
            self.ok("DeleteVolume", volume_id=entry["volume"]["volume_id"])
        wait_until("no volume is left", lambda: not self.nodes[0].names("volume"))
        super().tearDown()

    def test_missing_fields(self) -> None:
        volume = {"volume_id": UNKNOWN}
        capability = {"volume_capability": FILE_SYSTEM}
        complete: dict[str, dict[str, Any]] = {
            "CreateVolume": {"name": "a", "volume_capabilities": [FILE_SYSTEM]},
            "DeleteVolume": volume,
            "ControllerGetVolume": volume,
            "ControllerExpandVolume": {**volume, "capacity_range": {"required_bytes": 1}},
            "ValidateVolumeCapabilities": {**volume, "volume_capabilities": [FILE_SYSTEM]},
            "ControllerPublishVolume": {**volume, **capability, "node_id": "h1"},
            "ControllerUnpublishVolume": volume,
            "CreateSnapshot": {"name": "a", "source_volume_id": UNKNOWN},
            "DeleteSnapshot": {"snapshot_id": UNKNOWN},
            "CreateVolumeGroupSnapshot": {"name": "a", "source_volume_ids": [UNKNOWN]},
            "GetVolumeGroupSnapshot": {"group_snapshot_id": "a"},
            "DeleteVolumeGroupSnapshot": {"group_snapshot_id": "a"},
            "NodeStageVolume": {**volume, **capability, "staging_target_path": "/none"},
            "NodeUnstageVolume": {**volume, "staging_target_path": "/none"},
            "NodePublishVolume": {**volume, **capability, "target_path": "/none"},
            "NodeUnpublishVolume": {**volume, "target_path": "/none"},
            "NodeExpandVolume": {**volume, "volume_path": "/none"},
            "NodeGetVolumeStats": {**volume, "volume_path": "/none"}}
        for method, request in complete.items():
            for field in request:
                with self.subTest(method=method, field=field):
                    self.assertIn(field, self.refused("INVALID_ARGUMENT", method, **{
                        key: value for key, value in request.items() if key != field}))

    def test_unknown_ids(self) -> None:
        """The name of a volume is not its id."""
        self.create("named")
        for unknown in (UNKNOWN, "named", "Not an id/@~"):
            volume = {"volume_id": unknown}
            self.ok("DeleteVolume", **volume)
            self.ok("DeleteSnapshot", snapshot_id=unknown)
            self.ok("DeleteVolumeGroupSnapshot", group_snapshot_id=unknown)
            self.ok("ControllerUnpublishVolume", node_id="h1", **volume)
            self.assertEqual(self.ok("ListSnapshots", snapshot_id=unknown), {})
            self.assertEqual(self.ok("ListSnapshots", source_volume_id=unknown), {})
            absent: list[tuple[str, dict[str, Any]]] = [
                ("ControllerGetVolume", volume),
                ("ControllerExpandVolume", {**volume, "capacity_range": {"required_bytes": 1}}),
                ("ValidateVolumeCapabilities", {**volume, "volume_capabilities": [FILE_SYSTEM]}),
                ("ControllerPublishVolume",
                 {**volume, "node_id": "h1", "volume_capability": FILE_SYSTEM}),
                ("CreateSnapshot", {"name": "a", "source_volume_id": unknown}),
                ("GetVolumeGroupSnapshot", {"group_snapshot_id": unknown}),
                ("NodeExpandVolume", {**volume, "volume_path": "/"}),
                ("NodeGetVolumeStats", {**volume, "volume_path": "some/path"})]
            for method, request in absent:
                self.refused("NOT_FOUND", method, **request)
            for source in ({"volume": volume}, {"snapshot": {"snapshot_id": unknown}}):
                self.refused("NOT_FOUND", "CreateVolume", name="clone",
                             volume_capabilities=[FILE_SYSTEM], volume_content_source=source)
        self.assertEqual(self.nodes[0].names("volume"), ["named"])

    def test_create_is_idempotent(self) -> None:
        for name in ("pvc-1", "A name with spaces " + "ä" * 100, UNKNOWN):
            volume = self.create(name)
            self.assertEqual(self.create(name), volume)
            self.assertEqual(self.create(name, 7 * MIB), volume)
            others: list[dict[str, Any]] = [
                {"capacity_range": {"required_bytes": 16 * MIB}}, {"parameters": {"thin": "true"}},
                {"capacity_range": {"limit_bytes": MIB}},
                {"volume_content_source": {"volume": {"volume_id": volume}}}]
            for other in others:
                self.refused("ALREADY_EXISTS", "CreateVolume", name=name,
                             volume_capabilities=[FILE_SYSTEM], **other)
            self.ok("DeleteVolume", volume_id=volume)
            self.assertNotEqual(self.create(name), volume)
        self.nodes[0].ctl("volume create foreign --size 8M")
        self.refused("ALREADY_EXISTS", "CreateVolume", name="foreign",
                     volume_capabilities=[FILE_SYSTEM])

    def test_killed_driver_creates_one_volume(self) -> None:
        """A stopped node keeps the call in progress."""
        request: dict[str, Any] = {"name": "once", "volume_capabilities": [FILE_SYSTEM],
                                   "parameters": {"redundancy": "raid1:3"}}
        self.start_driver("mortal", "--controller")
        assert (stopped := self.nodes[2].daemon)
        with ThreadPoolExecutor() as pool:
            subprocess.run(["kill", "-STOP", str(stopped.pid)], check=True)
            first = pool.submit(lambda: self.attempt("CreateVolume", "mortal", **request))
            wait_until("the volume is recorded",
                       lambda: self.nodes[0].names("volume") or first.done())
            self.driver.kill()
            subprocess.run(["kill", "-CONT", str(stopped.pid)], check=True)
            self.assertNotEqual(first.result()[0], "OK")
        wait_until("the repeat succeeds",
                   lambda: self.attempt("CreateVolume", **request)[0] == "OK")
        self.assertEqual(self.nodes[0].names("volume"), ["once"])

    def test_sizes(self) -> None:
        def size_for(capability: Any = FILE_SYSTEM, **request: Any) -> int:
            return int(
                self.ok("CreateVolume", name=str(uuid.uuid4()), volume_capabilities=[capability],
                        **request)["volume"]["capacity_bytes"])

        self.assertEqual(size_for(), GIB)
        self.assertEqual(size_for(capacity_range={"limit_bytes": 5 * MIB + 1}), 5 * MIB)
        self.assertEqual(size_for(capacity_range={"required_bytes": 1}, parameters={"legs": "3"}),
                         3 * MIB)
        self.assertEqual(size_for({**FILE_SYSTEM, "mount": {"fs_type": "xfs"}},
                                  capacity_range={"required_bytes": 1}), 300 * MIB)
        for code, required, limit in (("OUT_OF_RANGE", 5, 5), ("INVALID_ARGUMENT", -1, 0),
                                      ("INVALID_ARGUMENT", 2 * MIB, MIB), ("RESOURCE_EXHAUSTED",
                                                                           2**44, 0)):
            self.refused(code, "CreateVolume", name="odd", volume_capabilities=[FILE_SYSTEM],
                         capacity_range={"required_bytes": required, "limit_bytes": limit})

    def test_parameters(self) -> None:
        volume = self.show(
            self.create(
                "all", parameters={
                    "redundancy": "raid1:2", "legs": "2", "standbys": "0", "thin": "true",
                    "encrypt": "true", "include": "site=a", "exclude": "rack=1,rack=2",
                    "antiAffinity": "db", "preferredSite": "a", "csi.storage.k8s.io/pvc/name":
                    "data", "checksums": "false"}))
        self.assertEqual([(len(leg["members"]), leg["thin"], leg["encrypted"], leg["checksums"])
                          for leg in volume["legs"]], [(2, True, True, False)] * 2)
        self.assertEqual((volume["standbys"], volume["labels"]["pvc/name"]), ([], "data"))
        self.assertEqual(sorted(volume["placement"]["rules"]), ["rack!=1", "rack!=2", "site=a"])
        for key, value in (("replicas", "2"), ("thin", "yes"), ("legs", "-1"), ("include", "a"),
                           ("redundancy", "raid0")):
            self.assertIn(
                key,
                self.refused("INVALID_ARGUMENT", "CreateVolume", name="bad",
                             volume_capabilities=[FILE_SYSTEM], parameters={key: value}))
        for capability in ({**SHARED_BLOCK, "block": None, "mount": {}}, {"block": {}},
                           {**FILE_SYSTEM, "mount": {"fs_type": "vfat"}}):
            self.refused("INVALID_ARGUMENT", "CreateVolume", name="bad",
                         volume_capabilities=[capability])
            self.assertNotIn(
                "confirmed",
                self.ok("ValidateVolumeCapabilities", volume_id=volume["uuid"],
                        volume_capabilities=[capability]))
        self.assertIn("confirmed", self.ok("ValidateVolumeCapabilities", volume_id=volume["uuid"],
                                           volume_capabilities=[FILE_SYSTEM, SHARED_BLOCK]))

    def test_topology_and_capacity(self) -> None:
        def capacity(site: str = "a", **parameters: str) -> int:
            return int(self.ok("GetCapacity", parameters=parameters, accessible_topology={
                "segments": {SITE: site}}).get("available_capacity", 0))

        def create_in(site: str, policy: str) -> tuple[str, Any]:
            return self.attempt(
                "CreateVolume", name=f"{policy}-{site}", volume_capabilities=[FILE_SYSTEM],
                parameters={"topology": policy},
                accessibility_requirements={"requisite": [{"segments": {SITE: site}}]})

        disk = capacity(redundancy="none", include="site=b")
        self.assertEqual([capacity(), capacity(redundancy="raid5"), capacity(topology="strict"),
                          capacity("b", topology="strict")], [3 * disk // 2, 2 * disk, disk, 0])
        strict = create_in("a", "strict")[1]["volume"]
        self.assertEqual(strict["accessible_topology"], [{"segments": {SITE: "a"}}])
        self.assertEqual(capacity(redundancy="none", include="site=b"), disk)
        self.assertLess(capacity(topology="strict"), disk - GIB * 0.9)
        preferred = create_in("b", "prefer")[1]["volume"]
        self.assertNotIn("accessible_topology", preferred)
        self.assertEqual(self.show(preferred["volume_id"])["node"], "n3")
        self.assertEqual(create_in("c", "strict")[0], "RESOURCE_EXHAUSTED")

    def test_publish(self) -> None:
        volume = self.create("v")
        single = {"volume_id": volume, "volume_capability": FILE_SYSTEM}
        self.refused("NOT_FOUND", "ControllerPublishVolume", node_id="no such node", **single)
        for _ in range(2):
            self.ok("ControllerPublishVolume", node_id="h1", **single)
        self.assertIn(
            "h1",
            self.refused("FAILED_PRECONDITION", "ControllerPublishVolume", node_id="h2", **single))
        self.refused("FAILED_PRECONDITION", "DeleteVolume", volume_id=volume)
        self.ok("ControllerPublishVolume", volume_id=volume, node_id="h2",
                volume_capability=SHARED_BLOCK)
        for _ in range(2):
            self.ok("ControllerUnpublishVolume", volume_id=volume, node_id="h1")
        self.assertEqual(self.ok("ControllerGetVolume", volume_id=volume)["status"],
                         {"published_node_ids": ["h2"], "volume_condition": {"message": "healthy"}})

    def test_expand(self) -> None:
        volume = self.create("v")
        for required in (16 * MIB, 16 * MIB, 9 * MIB):
            self.assertEqual(self.ok("ControllerExpandVolume", volume_id=volume,
                                     capacity_range={"required_bytes": required}),
                             {"capacity_bytes": str(16 * MIB), "node_expansion_required": True})
        self.refused("OUT_OF_RANGE", "ControllerExpandVolume", volume_id=volume,
                     capacity_range={"limit_bytes": 9 * MIB})

    def test_snapshots_and_clones(self) -> None:
        source, other = self.create("source"), self.create("other")
        taken = self.ok("CreateSnapshot", name="s", source_volume_id=source)["snapshot"]
        self.assertTrue(taken["ready_to_use"])
        self.assertEqual(
            self.ok("CreateSnapshot", name="s", source_volume_id=source)["snapshot"], taken)
        self.refused("ALREADY_EXISTS", "CreateSnapshot", name="s", source_volume_id=other)
        self.refused("INVALID_ARGUMENT", "CreateSnapshot", name="t", source_volume_id=source,
                     parameters={"a": "b"})
        linked = self.create("linked", volume_content_source={"volume": {"volume_id": source}},
                             parameters={"redundancy": "raid1", "standbys": "1"})
        self.assertEqual(self.show(linked)["leg_set"], source)

        self.ok("DeleteVolume", volume_id=source)
        self.assertEqual(self.ok("ListSnapshots", source_volume_id=source),
                         {"entries": [{"snapshot": taken}]})
        restore = {"volume_content_source": {"snapshot": {"snapshot_id": taken["snapshot_id"]}}}
        self.refused("OUT_OF_RANGE", "CreateVolume", name="small",
                     volume_capabilities=[FILE_SYSTEM], capacity_range={"limit_bytes":
                                                                        MIB}, **restore)
        self.refused("INVALID_ARGUMENT", "CreateVolume", name="secret",
                     volume_capabilities=[FILE_SYSTEM], parameters={"encrypt": "true"}, **restore)
        wider = self.create("wider", 12 * MIB, parameters={"legs": "2"}, **restore)
        wait_until("the clone has its own legs", lambda: len(self.show(wider)["legs"]) == 2)
        self.ok("DeleteSnapshot", snapshot_id=taken["snapshot_id"])
        self.assertEqual(self.create("wider", 12 * MIB, parameters={"legs": "2"}, **restore), wider)
        self.assertEqual([len(page) for page in self.pages("ListVolumes", 2)], [2, 1])

    def test_group_snapshots_and_pages(self) -> None:
        volumes = [self.create(f"v{number}") for number in range(3)]
        group = self.ok("CreateVolumeGroupSnapshot", name="G", source_volume_ids=volumes)
        ids = [snapshot["snapshot_id"] for snapshot in group["group_snapshot"]["snapshots"]]
        named = {"group_snapshot_id": group["group_snapshot"]["group_snapshot_id"]}
        self.assertEqual(
            self.ok("CreateVolumeGroupSnapshot", name="G", source_volume_ids=volumes[::-1]), group)
        self.assertEqual(self.ok("GetVolumeGroupSnapshot", snapshot_ids=ids, **named), group)
        self.refused("ALREADY_EXISTS", "CreateVolumeGroupSnapshot", name="G",
                     source_volume_ids=volumes[:2])
        self.refused("INVALID_ARGUMENT", "DeleteSnapshot", snapshot_id=ids[0])
        self.refused("INVALID_ARGUMENT", "DeleteVolumeGroupSnapshot", snapshot_ids=ids[:2], **named)
        for method in ("ListVolumes", "ListSnapshots"):
            self.assertEqual(sum(self.pages(method, 2), []), self.ok(method)["entries"])
            self.assertEqual([len(page) for page in self.pages(method, 2)], [2, 1])
            self.refused("ABORTED", method, starting_token="invalid-token")
            self.refused("INVALID_ARGUMENT", method, max_entries=-1)
        self.nodes[0].ctl(f"snapshot delete v0@{named['group_snapshot_id']} --yes"
                          )  # as an interrupted deletion does
        self.ok("DeleteVolumeGroupSnapshot", snapshot_ids=ids, **named)
        self.assertEqual(self.ok("ListSnapshots"), {})

    def test_refusal_keeps_the_connection(self) -> None:
        """A new connection would need the context file."""
        self.ok("ListVolumes")
        context = self.context_file("csi")
        context.rename(self.directory / "hidden")
        try:
            self.refused("RESOURCE_EXHAUSTED", "CreateVolume", name="huge",
                         volume_capabilities=[FILE_SYSTEM],
                         capacity_range={"required_bytes": 8192 * GIB})
            self.ok("ListVolumes")
        finally:
            (self.directory / "hidden").rename(context)

    def test_node_registration(self) -> None:
        for _ in range(2):
            self.assertEqual(
                self.ok("NodeGetInfo"),
                {"node_id": "worker", "accessible_topology": {"segments": {SITE: "a"}}})
        self.start_driver("plain", "--node", "--host-name", "plain", "--no-authenticate")
        self.assertEqual(self.attempt("NodeGetInfo", driver="plain")[0], "OK")
        self.assertEqual([self.nodes[0].json(f"host show {name}")["host"]["authenticates"]
                          for name in ("worker", "plain")], [True, False])
        self.start_driver("namesake", "--node", "--host-name", "worker")
        self.assertIn("another NQN",
                      self.refused("FAILED_PRECONDITION", "NodeGetInfo", driver="namesake"))
        self.refused("UNIMPLEMENTED", "ListVolumes", driver="namesake")
        (self.directory / "clone").symlink_to("csi")
        self.start_driver("clone", "--node", "--host-name", "copy")
        self.assertIn("is a clone",
                      self.refused("FAILED_PRECONDITION", "NodeGetInfo", driver="clone"))


if __name__ == "__main__":
    main()
