# SPDX-License-Identifier: Apache-2.0
"""dnvme-csi with real devices. The test makes the calls of an orchestrator."""

from __future__ import annotations

import json
import re
from itertools import count
from typing import Any

import pytest

from rig import Disk, Machine
from rig.guest import Command

from stage import StorageNode, wait_until
from stage.cluster import LONG_LEASE
from stage.guests import SharedCase, kernel
from stage.managed import form_cluster, give_context
from stage.node import BIN
from stage.two_writes import directory_of, has_write

MIB = 2**20
SOCKET, PIPE, CONTEXT = "/run/csi.sock", "/run/csi.pipe", "/run/operator.json"
ASK = f"cat > {PIPE}; until [ -e $0 ]; do sleep 0.2; done; cat $0"
BLOCK = {"block": {}, "access_mode": {"mode": "MULTI_NODE_MULTI_WRITER"}}
# Stands in for a program, runs COMMAND instead, and then kills the driver.
TRAP = "#!/bin/sh\nrm $0; for device; do :; done\n{command}\nkill -KILL $PPID\n"
PUT = ("head -c 4096 /dev/zero | tr '\\0' {letter} | dd of={path} bs=4096 seek={block} "
       "oflag=direct iflag=fullblock conv=nocreat,notrunc status=none")
GET = "dd if={path} bs=4096 skip={block} count=1 iflag=direct status=none | head -c 1"
ANSWERS = count()
NO_STORE = re.compile("store is unreachable|etcd runs and has a quorum")


def file_system(kind: str, mode: str = "SINGLE_NODE_WRITER") -> dict[str, Any]:
    return {"mount": {"fs_type": kind, "mount_flags": ["noatime"]}, "access_mode": {"mode": mode}}


class Driver:
    """dnvme-csi with all its services in a guest. Volume ID is published at /run/pods/ID."""

    def __init__(self, machine: Machine, programs: str = BIN) -> None:
        self.machine = machine
        self.program = f"{programs}/dnvme-csi"
        machine.start(["python3", "tools/testing/cluster/guest/csi_client.py", PIPE])
        wait_until("the client is ready", lambda: machine.run(["test", "-p", PIPE], check=False).ok)
        self.start()
        self.node_id = self.ok("NodeGetInfo")["node_id"]

    def start(self) -> None:
        self.process = self.machine.start(
            f"PATH=/run/traps:$PATH exec {self.program} --endpoint {SOCKET} --context {CONTEXT}")
        wait_until("the driver answers", lambda: self.attempt("Probe")[0] == "OK")

    def kill(self) -> None:
        self.process.kill("KILL")
        self.process.wait()

    def attempt(self, method: str, **request: Any) -> tuple[str, Any]:
        """Like an orchestrator, repeats the call while the store does not answer."""
        answers = []

        def is_answered() -> bool:
            answers.append(self._call(method, request))
            return not NO_STORE.search(str(answers[-1][1]))

        wait_until(f"the store answers for {method}", is_answered)
        return answers[-1]

    def _call(self, method: str, request: Any) -> tuple[str, Any]:
        file = f"/run/answer-{next(ANSWERS)}"
        line = json.dumps([file, SOCKET, method, request]) + "\n"
        code, response = json.loads(
            self.machine.run(["sh", "-c", ASK, file], stdin=line.encode(), timeout=900).stdout)
        return code, response

    def ok(self, method: str, **request: Any) -> Any:
        code, response = self.attempt(method, **request)
        assert code == "OK", f"{method}: {code}: {response}"
        return response

    def create(self, name: str, mib: int, capability: Any, **request: Any) -> str:
        return str(self.ok("CreateVolume", name=name, capacity_range={"required_bytes": mib * MIB},
                           volume_capabilities=[capability], **request)["volume"]["volume_id"])

    def attach(self, volume: str, capability: Any) -> tuple[str, Any]:
        return self.attempt("ControllerPublishVolume", volume_id=volume, node_id=self.node_id,
                            volume_capability=capability)

    def stage(self, volume: str, capability: Any) -> tuple[str, Any]:
        return self.attempt("NodeStageVolume", volume_id=volume, volume_capability=capability,
                            staging_target_path=f"/run/staged/{volume}")

    def publish(self, volume: str, capability: Any, suffix: str = "",
                readonly: bool = False) -> str:
        """Returns the status code."""
        return self.attempt("NodePublishVolume", volume_id=volume, volume_capability=capability,
                            staging_target_path=f"/run/staged/{volume}", readonly=readonly,
                            target_path=f"/run/pods/{volume}{suffix}")[0]

    def use(self, volume: str, capability: Any) -> str:
        """Makes each call twice, and returns the target path."""
        for step in (self.attach, self.attach, self.stage, self.stage):
            code, message = step(volume, capability)
            assert code == "OK", message
        assert [self.publish(volume, capability) for _ in range(2)] == ["OK"] * 2
        return f"/run/pods/{volume}"

    def release(self, volume: str, *suffixes: str) -> None:
        """Undoes use(), and makes each call twice."""
        for suffix in ("", "", *suffixes):
            self.ok("NodeUnpublishVolume", volume_id=volume,
                    target_path=f"/run/pods/{volume}{suffix}")
        for _ in range(2):
            self.ok("NodeUnstageVolume", volume_id=volume,
                    staging_target_path=f"/run/staged/{volume}")
        self.ok("ControllerUnpublishVolume", volume_id=volume, node_id=self.node_id)

    def stats(self, volume: str) -> Any:
        return self.ok("NodeGetVolumeStats", volume_id=volume, volume_path=f"/run/pods/{volume}")

    def health(self, volume: str) -> list[str]:
        found = self.ok("NodeGetVolumeHealth", volume_id=volume,
                        volume_publish_path=f"/run/pods/{volume}")["volume_health"]
        return [entry["status"] for entry in found.get("health_statuses", [])]


class CsiCase(SharedCase):
    """Two storage nodes and a host."""

    program = "dnvmed"
    nodes: list[StorageNode]
    driver: Driver

    @classmethod
    def make_guests(cls) -> None:
        machines = [cls.rig.machine(f"store{i}", kernel=kernel(i), keep_state=True,
                                    disks=[Disk(f"disk{i}", "2G", can_hold=True)]) for i in (1, 2)]
        host = cls.rig.machine("host1", kernel=kernel())
        cls.rig.boot()
        cls.nodes = form_cluster(machines, f"[node]\nlease_s = {LONG_LEASE.lease_s}\n",
                                 cls.program)
        give_context(cls.nodes[0], "operator", CONTEXT, host, machines[0])
        cls.driver = Driver(host)

    @classmethod
    def needs(cls) -> str:
        return f"csi with {cls.program}"

    @classmethod
    def resume_guests(cls) -> None:
        pass

    def run_on_host(self, command: str) -> str:
        return self.driver.machine.run(command).stdout

    def delete(self, *volumes: str) -> None:
        """Afterwards, the host has no mount, no target path, no connection and no loop device."""
        for volume in volumes:
            self.driver.ok("DeleteVolume", volume_id=volume)
        self.assertEqual(self.run_on_host(
            "grep /run/[sp] /proc/mounts; ls /run/pods; ls /sys/class/nvme; losetup; true"), "")

    def cut_off_with_a_write_in_the_disk(self) -> tuple[str, str, Command]:
        """Returns the volume, its path on the host and the write of "A" to block 9. A third host
        keeps the port open, whose removal would also wait for that write."""
        old, disk = self.driver, self.nodes[1].machine
        volume = old.create("raw", 8, BLOCK,
                            parameters={"redundancy": "none", "include": "node=store2"})
        self.nodes[0].ctl("host create idle --nqn nqn.2026-01.example.com:idle")
        self.nodes[0].ctl("volume attach raw idle")
        path = old.use(volume, BLOCK)
        old.machine.run(PUT.format(letter="0", path=path, block=9))
        old.kill()
        disk.hold_next_write("disk2")
        write = old.machine.start(PUT.format(letter="A", path=path, block=9))
        wait_until("the disk has the write", lambda: has_write(disk, directory_of(disk, "disk2")))
        old.machine.set_link(False)
        return volume, path, write

    def use_grow_and_clone(self, kind: str, mib: int) -> None:
        driver, run, capability = self.driver, self.run_on_host, file_system(kind)
        volume = driver.create(kind, mib, capability, parameters={"thin": "true"})
        path = driver.use(volume, capability)
        self.assertRegex(run(f"findmnt -no FSTYPE,OPTIONS {path}"), f"{kind} +rw,noatime")
        self.assertEqual(run("cat /sys/class/nvme/*/state"), "live\nlive\n")
        run(f"echo first > {path}/file && sync -f {path}")
        snapshot = driver.ok("CreateSnapshot", name=kind,
                             source_volume_id=volume)["snapshot"]["snapshot_id"]
        run(f"echo second > {path}/file")

        self.assertEqual(driver.publish(volume, capability, readonly=True), "ALREADY_EXISTS")
        self.assertEqual(
            driver.publish(volume, file_system(kind, "SINGLE_NODE_SINGLE_WRITER"), "-2"),
            "FAILED_PRECONDITION")
        self.assertEqual(driver.publish(volume, capability, "-ro", readonly=True), "OK")
        self.assertEqual(run(f"touch {path}-ro/new || cat {path}-ro/file"), "second\n")
        larger = {"volume_id": volume, "capacity_range": {"required_bytes": 2 * mib * MIB}}
        driver.ok("ControllerExpandVolume", **larger)
        driver.ok("NodeExpandVolume", volume_path=f"{path}-ro", **larger)
        stats = driver.stats(volume)
        self.assertGreater(int(stats["usage"][0]["total"]), 1.5 * mib * MIB)
        self.assertEqual((stats["usage"][1]["unit"], stats["volume_condition"]),
                         ("INODES", {"message": "healthy"}))
        self.assertEqual(driver.health(volume), [])

        clone = driver.create(f"{kind}-clone", 2 * mib, capability,
                              volume_content_source={"snapshot": {"snapshot_id": snapshot}})
        self.assertEqual(run(f"cat {driver.use(clone, capability)}/file"), "first\n")
        self.assertGreater(int(driver.stats(clone)["usage"][0]["total"]), 1.5 * mib * MIB)
        driver.release(volume, "-ro")
        driver.release(clone)
        driver.ok("DeleteSnapshot", snapshot_id=snapshot)
        self.delete(volume, clone)


class CsiTest(CsiCase):
    @pytest.mark.check
    def test_ext4(self) -> None:
        self.use_grow_and_clone("ext4", 32)

    def test_fenced_node_returns_with_writes_in_flight(self) -> None:
        """One write of the old node is in the disk, and one is queued in that node."""
        old, new = self.driver, Driver(self.nodes[0].machine)
        disk = self.nodes[1].machine
        volume, path, write = self.cut_off_with_a_write_in_the_disk()
        writes = [write, old.machine.start(PUT.format(letter="B", path=path, block=9))]

        new.ok("ControllerUnpublishVolume", volume_id=volume, node_id=old.node_id)
        self.assertIn("still has I/O in flight", str(new.attach(volume, BLOCK)[1]))
        disk.release_write("disk2")
        wait_until("the new node is admitted", lambda: new.attach(volume, BLOCK)[0] == "OK")
        new.machine.run(PUT.format(letter="C", path=new.use(volume, BLOCK), block=9))
        new.release(volume)
        self.nodes[0].ctl("volume detach raw idle")

        # The port is closed now, so the old node keeps reconnecting with its writes.
        old.machine.set_link(True)
        back = {"volume_id": volume, "node_id": old.node_id, "volume_capability": BLOCK}
        self.assertIn("was fenced", new.attempt("ControllerPublishVolume", **back)[1])
        old.start()
        self.assertEqual([write.wait(timeout=600).ok for write in writes], [False, False])
        self.assertTrue(old.stats(volume)["volume_condition"]["abnormal"])
        self.assertIn("INACCESSIBLE", old.health(volume))
        wait_until("the old node is admitted", lambda: old.attach(volume, BLOCK)[0] == "OK")
        self.assertEqual(self.run_on_host(GET.format(path=old.use(volume, BLOCK), block=9)), "C")
        old.release(volume)
        new.kill()
        self.delete(volume)


class CsiUnfencedTest(CsiCase):
    program = "dnvmed-unfenced"

    def test_write_of_the_old_node_lands_late(self) -> None:
        new = Driver(self.nodes[0].machine)
        disk = self.nodes[1].machine
        volume, _, _ = self.cut_off_with_a_write_in_the_disk()
        new.ok("ControllerUnpublishVolume", volume_id=volume, node_id=self.driver.node_id)
        path = new.use(volume, BLOCK)
        write = new.machine.start(PUT.format(letter="C", path=path, block=9))
        # The block layer defers the flush of a FUA write while another one is in flight. A further
        # write ends that delay once it has lasted for five seconds.
        other = PUT.format(letter="D", path=path, block=10)
        new.machine.start(f"for i in 1 2 3 4 5; do sleep 3; {other} & done; wait")
        self.assertTrue(write.wait(timeout=120).ok)
        disk.release_write("disk2")
        wait_until("the old write has replaced the new one",
                   lambda: new.machine.run(GET.format(path=path, block=9)).stdout == "A")


class CsiVariantsTest(CsiCase):
    def test_xfs(self) -> None:
        self.use_grow_and_clone("xfs", 300)

    def test_publish_stages_again_after_fencing(self) -> None:
        """kubelet still counts the volume as staged when a fenced node returns."""
        driver, capability = self.driver, file_system("ext4")
        volume = driver.create("fenced", 16, capability)
        path = driver.use(volume, capability)
        self.run_on_host(f"echo kept > {path}/file && sync -f {path}")
        self.fence(volume)
        driver.ok("NodeUnpublishVolume", volume_id=volume, target_path=path)
        self.assertEqual(driver.publish(volume, capability), "FAILED_PRECONDITION")
        wait_until("the node is admitted", lambda: driver.attach(volume, capability)[0] == "OK")
        self.assertEqual(driver.publish(volume, capability), "OK")
        self.assertEqual(self.run_on_host(f"cat {path}/file"), "kept\n")
        driver.release(volume)
        self.delete(volume)

    def test_device_number_of_fenced_volume_is_not_reused(self) -> None:
        driver = self.driver
        fenced, other = (driver.create(name, 8, BLOCK) for name in ("fenced", "other"))
        path = driver.use(fenced, BLOCK)
        self.fence(fenced)
        numbers = self.run_on_host(f"stat -c %t:%T {path} {driver.use(other, BLOCK)}").split()
        self.assertNotEqual(*numbers)
        self.assertFalse(driver.machine.run(PUT.format(letter="A", path=path, block=0),
                                            check=False).ok)
        for volume in (fenced, other):
            driver.release(volume)
        self.delete(fenced, other)

    def fence(self, volume: str) -> None:
        self.driver.ok("ControllerUnpublishVolume", volume_id=volume, node_id=self.driver.node_id)
        wait_until("the driver has disconnected",
                   lambda: not self.run_on_host("ls /sys/class/nvme"))

    def test_data_is_never_formatted(self) -> None:
        driver, run = self.driver, self.run_on_host
        volume = driver.create("data", 16, BLOCK)
        path = driver.use(volume, BLOCK)
        self.assertEqual(driver.publish(volume, BLOCK, "-ro", readonly=True), "FAILED_PRECONDITION")
        run(PUT.format(letter="D", path=path, block=2000))
        driver.ok("NodeUnpublishVolume", volume_id=volume, target_path=path)
        self.assertIn("holds data", driver.stage(volume, file_system("ext4"))[1])

        self.assertEqual(driver.publish(volume, BLOCK, readonly=True), "OK")
        self.assertEqual(
            run(f"{PUT.format(letter='E', path=path, block=2000)}; " +
                GET.format(path=path, block=2000)), "D")
        driver.ok("NodeUnpublishVolume", volume_id=volume, target_path=path)
        run(f"mkfs.ext4 -q {driver.use(volume, BLOCK)}")
        driver.ok("NodeUnpublishVolume", volume_id=volume, target_path=path)
        self.assertIn("contains ext4", driver.stage(volume, file_system("xfs"))[1])
        driver.release(volume)
        self.delete(volume)

    def stage_and_die(self, volume: str, capability: Any, program: str, command: str) -> None:
        self.driver.machine.run(
            f"mkdir -p /run/traps && cd /run/traps && cat > {program} && chmod +x {program}",
            stdin=TRAP.format(command=command).encode())
        self.assertEqual(self.driver.stage(volume, capability)[0], "UNAVAILABLE")
        self.driver.start()

    def test_driver_is_killed_at_each_step(self) -> None:
        driver, capability = self.driver, file_system("ext4")
        volume = driver.create("killed", 16, capability)
        driver.attach(volume, capability)
        for program, command in (("mkfs.ext4", ":"), ("mkfs.ext4", "echo partial > $device"),
                                 ("mkfs.ext4", "mkfs.ext4 -qF -L kept $device"), ("e2fsck", ":"),
                                 ("resize2fs", ":")):
            self.stage_and_die(volume, capability, program, command)
        self.assertEqual(
            self.run_on_host(f"e2label $(findmnt -no SOURCE {driver.use(volume, capability)})"),
            "kept\n")
        driver.release(volume)

        xfs = driver.create("killed-xfs", 300, file_system("xfs"), parameters={"thin": "true"})
        driver.attach(xfs, file_system("xfs"))
        self.stage_and_die(
            xfs, file_system("xfs"), "mkfs.xfs",
            "mkfs.xfs -q $device && xfs_db -x -c 'sb 0' -c 'write inprogress 1' $device")
        driver.use(xfs, file_system("xfs"))
        driver.release(xfs)
        self.delete(volume, xfs)

    def test_staged_volume_gets_a_new_standby(self) -> None:
        driver, first = self.driver, self.nodes[0]
        volume = driver.create("moves", 8, BLOCK, parameters={"standbys": "0"})
        path = driver.use(volume, BLOCK)
        first.ctl("volume set moves --standbys 1")
        wait_until("the host has both paths",
                   lambda: self.run_on_host("cat /sys/class/nvme/*/state") == "live\nlive\n")
        first.ctl("volume activate moves --controller 1")
        self.run_on_host(PUT.format(letter="A", path=path, block=0))
        driver.release(volume)
        self.delete(volume)
