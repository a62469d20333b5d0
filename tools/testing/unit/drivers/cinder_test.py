#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The Cinder driver under Debian's Cinder, on simulated nodes.

    cinder_test.py BIN-DIRECTORY
"""

import subprocess
import sys
import threading
import uuid
from typing import Any
from unittest import mock

from staged_client import ROOT

sys.path.append(subprocess.run([ROOT / "tools/setup/fetch-openstack"], stdout=subprocess.PIPE,
                               text=True, check=True).stdout.strip())

from openstack import BACKEND, Cloud, cinder  # noqa: E402
from sim_cluster import WAIT_LIMIT_S, SimClusterCase, main, nqn, wait_until  # noqa: E402

GIB = 2**30
# Recent releases of Cinder can run without the monkey patches of eventlet.
NATIVE_THREADS = """
import sys
from concurrent.futures import ThreadPoolExecutor
import cinder.objects
cinder.objects.register_all()
from dnvme_cinder import driver
clients = driver._Clients(sys.argv[1])
assert set(ThreadPoolExecutor(8).map(lambda _: clients.call("GetInfo").role, range(64))) == {
    "operator"}
"""


def connector(host: str) -> dict[str, Any]:
    return {"host": host, "nqn": nqn(host)}


class CinderTest(SimClusterCase):
    cloud: Cloud

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.form_cluster(2)
        for node in cls.nodes:
            node.retry(f"disk create /dev/sim0 --name {node.name}-disk")
        cls.create_credential("cinder", "--role operator")
        cls.cloud = Cloud(cls.directory, cls.context_file("cinder"))

    def show(self, volume: Any) -> Any:
        return self.nodes[0].json(f"volume show {volume.name}")["volume"]

    def tearDown(self) -> None:
        wait_until("nothing is left",
                   lambda: not any(map(self.nodes[0].names, ("volume", "snapshot", "host"))))
        super().tearDown()

    def test_capacity(self) -> None:
        (pool,) = self.cloud.pools()
        disk = self.nodes[0].json("disk show n1-disk")["disk"]
        self.assertEqual(pool["capabilities"]["total_capacity_gb"], disk["size_bytes"] / GIB)

    def test_thick_volume_is_scheduled_by_free_space(self) -> None:
        cloud = self.cloud
        too_large = int(cloud.pools()[0]["capabilities"]["total_capacity_gb"]) + 1
        with mock.patch.object(cloud.driver, "create_volume") as create:
            unscheduled = cloud.create(too_large, status="error")
        create.assert_not_called()
        cloud.delete(unscheduled)

    def test_thin_backend_creates_thin_volumes(self) -> None:
        cloud = self.cloud
        with mock.patch.object(cloud.driver.configuration, "dnvme_thin_provision", True,
                               create=True):
            self.assertTrue(cloud.driver.get_volume_stats(True)["thin_provisioning_support"])
            types = cloud.volume_type(), cloud.volume_type(**{"provisioning:type": "thick"})
            volumes = [cloud.create(volume_type=one) for one in types]
        self.assertEqual([self.show(one)["legs"][0]["thin"] for one in volumes], [True, False])
        cloud.delete(*volumes)

    def test_copies_write_their_zeroes(self) -> None:
        """The volume manager queries this capability on the destination of a retype."""
        self.assertFalse(cinder("volume.rpcapi").VolumeAPI().get_capabilities(
            self.cloud.context, BACKEND, False).get("sparse_copy_volume"))

    def test_driver_works_in_native_threads(self) -> None:
        subprocess.run([sys.executable, "-c", NATIVE_THREADS, self.context_file("cinder")],
                       env={"PYTHONPATH": ":".join(sys.path)}, check=True, timeout=WAIT_LIMIT_S)

    def test_host_that_authenticates_is_refused(self) -> None:
        self.nodes[0].ctl(f"host create secret --nqn {nqn('secret')} --authenticate")
        volume = self.cloud.create()
        with self.assertRaisesRegex(Exception, "host set secret --no-authenticate"):
            self.cloud.driver.initialize_connection(volume, connector("secret"))
        self.nodes[0].ctl("host delete secret --yes")
        self.cloud.delete(volume)

    def test_concurrent_detaches_end_the_access_of_their_host(self) -> None:
        cloud = self.cloud
        for is_deleted_at_once in (False, True):
            volume = cloud.create(volume_type=cloud.volume_type(multiattach="<is> True"))
            attachments = [cloud.attach(volume, connector("both")) for _ in range(2)]
            volume = cloud.settle(volume, "in-use")
            # Each call comes before Cinder has deleted the attachment of the other one.
            for _ in attachments:
                self.assertTrue(cloud.driver.terminate_connection(volume, connector("both")))
            volume.finish_detach(attachments[0].id)
            cloud.driver.get_volume_stats(refresh=True)
            self.assertEqual(len(self.show(volume)["hosts"]), 1)
            volume.finish_detach(attachments[1].id)
            if not is_deleted_at_once:
                cloud.driver.get_volume_stats(refresh=True)
                shown = self.show(volume)
                self.assertEqual((shown["hosts"], list(shown["labels"])), ([], ["cinder/volume"]))
            cloud.delete(volume)

    def test_saved_portals_are_recorded_for_drains(self) -> None:
        cloud = self.cloud
        volume = cloud.create()
        attachment = cloud.attach(volume, connector("nova"))
        shown = self.show(volume)
        self.assertEqual(shown["labels"][f"dnvme/saved-portals.{shown['hosts'][0]}"], "01")
        self.assertEqual(len(attachment.connection_info["portals"]), 2)
        cloud.detach(attachment)
        self.assertEqual(list(self.show(volume)["labels"]), ["cinder/volume"])
        cloud.delete(volume)

    def test_new_attach_cancels_a_deferred_detach(self) -> None:
        cloud = self.cloud
        volume = cloud.create(volume_type=cloud.volume_type(multiattach="<is> True"))
        attachments = [cloud.attach(volume, connector("again")) for _ in range(2)]
        volume = cloud.settle(volume, "in-use")
        cloud.driver.terminate_connection(volume, connector("again"))
        for attachment in attachments:
            volume.finish_detach(attachment.id)
        cloud.driver.initialize_connection(volume, connector("again"))
        cloud.driver.get_volume_stats(refresh=True)
        self.assertEqual(len(self.show(volume)["hosts"]), 1)
        cloud.driver.terminate_connection(volume, connector("again"))
        cloud.delete(volume)

    def test_detach_spares_an_instance_that_is_being_attached(self) -> None:
        cloud = self.cloud
        volume = cloud.create(volume_type=cloud.volume_type(multiattach="<is> True"))
        leaving = cloud.attach(volume, connector("busy"))
        volume = cloud.settle(volume, "in-use")
        joining = cloud.volumes.attachment_create(cloud.context, volume, str(uuid.uuid4()))
        cloud.driver.initialize_connection(volume, connector("busy"))
        cloud.detach(leaving)
        cloud.driver.get_volume_stats(refresh=True)
        self.assertEqual(len(self.show(volume)["hosts"]), 1)
        joining.connector, joining.attach_status = connector("busy"), "attached"
        joining.save()
        cloud.detach(joining)
        self.assertEqual(list(self.show(volume)["labels"]), ["cinder/volume"])
        cloud.delete(volume)

    def test_image_upload_on_a_compute_node_spares_its_instance(self) -> None:
        cloud = self.cloud
        volume = cloud.create()
        attachment = cloud.attach(volume, connector("c1") | {"mountpoint": "/dev/vdb"})
        volume = cloud.settle(volume, "in-use")
        cloud.driver.initialize_connection(volume, connector("c1"))
        cloud.driver.terminate_connection(volume, connector("c1"), force=True)
        cloud.driver.get_volume_stats(refresh=True)
        self.assertEqual(len(self.show(volume)["hosts"]), 1)
        cloud.detach(attachment)
        self.assertEqual(self.show(volume)["hosts"], [])
        cloud.delete(volume)

    def test_concurrent_calls_survive_an_outage(self) -> None:
        """The calls are retried in native threads, which must not share an eventlet lock."""
        for node in self.nodes:
            node.stop()
        ended: list[None] = []
        for _ in range(16):
            threading.Thread(target=lambda: ended.append(self.cloud.driver.check_for_setup_error()),
                             daemon=True).start()
        for node in self.nodes:
            node.start()
        wait_until("all calls have succeeded", lambda: len(ended) == 16)
        wait_until("both nodes are online", lambda: "NODE_OFFLINE" not in self.nodes[0].problems())
        for node in self.nodes:  # a simulated disk loses its label with its daemon
            node.retry(f"disk delete {node.name}-disk --yes")
            node.retry(f"disk create /dev/sim0 --name {node.name}-disk")

    def test_extra_specs(self) -> None:
        cloud = self.cloud
        volume = cloud.create(volume_type=cloud.volume_type(
            _redundancy="none", _legs="2", _encrypt="<is> True", _include="node=n2",
            _checksums="<is> False", **{"provisioning:type": "thin"}))
        shown = self.show(volume)
        self.assertEqual((shown["redundancy"], shown["placement"]["rules"]), ("none", ["node=n2"]))
        self.assertEqual(
            [(leg["thin"], leg["encrypted"], leg["checksums"]) for leg in shown["legs"]],
            [(True, True, False)] * 2)
        failed = cloud.create(volume_type=cloud.volume_type(_stripes="2"), status="error")
        self.assertIn("cannot use the extra spec dnvme:stripes=2", cloud.log.read_text())
        cloud.delete(volume, failed)

    def test_snapshots_and_clones(self) -> None:
        cloud = self.cloud
        volume = cloud.create()
        snapshot = cloud.snapshot(volume)
        volume.refresh()
        cloud.volumes.revert_to_snapshot(cloud.context, volume, snapshot)
        cloud.settle(volume)
        snapshot = cloud.settle(snapshot)
        wait_until("the revert is audited",
                   lambda: any(f'@{snapshot.name}": ok' in node.log() for node in self.nodes))
        restored = cloud.create(2, snapshot=snapshot)
        self.assertEqual((self.show(restored)["leg_set"], self.show(restored)["size_bytes"]),
                         (self.show(volume)["uuid"], 2 * GIB))
        clone = cloud.create(source_volume=cloud.settle(volume),
                             volume_type=cloud.volume_type(_legs="2"))
        self.assertEqual((self.show(clone)["leg_set"], len(self.show(clone)["legs"])), ("", 2))
        cloud.delete(snapshot, volume)
        cloud.extend(restored, 3)
        self.assertEqual(self.show(restored)["size_bytes"], 3 * GIB)
        cloud.delete(restored, clone)

    def test_multi_attach(self) -> None:
        cloud = self.cloud
        self.nodes[0].ctl(f"host create known --nqn {nqn('known')}")
        volume = cloud.create(volume_type=cloud.volume_type(multiattach="<is> True"))
        first, second, other = (cloud.attach(volume, connector(host))
                                for host in ("new", "new", "known"))
        self.assertEqual(
            (first.connection_info["driver_volume_type"], len(first.connection_info["portals"])),
            ("nvmeof", 2))
        cloud.extend(volume, 2)
        cloud.detach(first)
        self.assertEqual(len(self.show(volume)["hosts"]), 2)
        cloud.detach(second)
        self.assertEqual(self.show(volume)["hosts"], ["known"])
        cloud.detach(other)
        self.assertEqual(self.nodes[0].names("host"), ["known"])
        self.nodes[0].ctl("host delete known --yes")
        cloud.driver.initialize_connection(volume, connector("lost"))
        cloud.driver.terminate_connection(cloud.settle(volume), None, force=True)
        cloud.delete(volume)

    def test_replicas(self) -> None:
        cloud = self.cloud
        volume = cloud.create(volume_type=cloud.volume_type(_replicas="2"))
        attachment = cloud.attach(volume, connector("one"))
        self.assertEqual(len(attachment.connection_info["volume_replicas"]), 2)
        with self.assertRaisesRegex(Exception, "only one host may use it"):
            cloud.driver.initialize_connection(volume, connector("two"))
        cloud.extend(volume, 2)
        cloud.detach(attachment)
        cloud.delete(volume)

    def test_consistency_groups(self) -> None:
        cloud, groups, context = self.cloud, self.cloud.groups, self.cloud.context

        def members(group: Any) -> Any:
            return cinder("objects").VolumeList.get_all_by_generic_group(context, group.id)

        kind = cinder("volume.group_types").create(
            context, str(uuid.uuid4()), {"consistent_group_snapshot_enabled": "<is> True"})
        group = cloud.settle(groups.create(context, "", "", kind["id"], [cloud.default_type.id]))
        cloud.create(group=group)
        groups.update(context, cloud.settle(group), None, None, cloud.create().id, None)
        taken = cloud.settle(groups.create_group_snapshot(context, cloud.settle(group), "", ""))
        snapshots = self.nodes[0].json("snapshot list")["snapshots"]
        self.assertEqual([view["snapshot"]["group"] for view in snapshots],
                         [snapshots[0]["snapshot"]["group"]] * 2)
        copies = [cloud.settle(groups.create_from_src(context, "", "", **source))
                  for source in ({"group_snapshot_id": taken.id}, {"source_group_id": group.id})]
        for copy in copies:
            self.assertEqual({self.show(volume)["leg_set"] for volume in members(copy)},
                             {self.show(volume)["uuid"] for volume in members(group)})
        groups.delete_group_snapshot(context, taken)
        cloud.settle(taken, "deleted")
        for each in (group, *copies):
            groups.delete(context, cloud.settle(each), delete_volumes=True)
            cloud.settle(each, "deleted")

    def test_manage_and_unmanage(self) -> None:
        cloud, pool = self.cloud, f"{BACKEND}#dnvme"

        def manage(name: str, volume_type: Any, status: str) -> Any:
            return cloud.settle(cloud.volumes.manage_existing(
                cloud.context, pool, None, {"source-name": name}, volume_type=volume_type), status)

        def is_safe() -> list[bool]:
            return [entry["safe_to_manage"] for entry in cloud.volumes.get_manageable_volumes(
                cloud.context, pool, None, limit=9, sort_keys=["size"], sort_dirs=["asc"])]

        made = self.nodes[0].json("volume create old --size 100M")["volume"]
        self.assertEqual(is_safe(), [True])
        cloud.delete(manage("old", cloud.volume_type(_legs="2"), "error_managing"),
                     manage("absent", cloud.default_type, "error_managing"))
        volume = manage("old", cloud.default_type, "available")
        self.assertEqual((self.show(volume)["uuid"], self.show(volume)["size_bytes"]),
                         (made["uuid"], GIB))
        self.assertEqual(is_safe(), [False])
        cloud.volumes.delete(cloud.context, volume, unmanage_only=True)
        cloud.settle(volume, "deleted")
        self.assertEqual(is_safe(), [True])
        self.nodes[0].ctl(f"volume delete {made['uuid']} --yes")


if __name__ == "__main__":
    main(failfast=True)
