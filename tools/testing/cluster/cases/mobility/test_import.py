# SPDX-License-Identifier: Apache-2.0
"""Data comes from a plain nvmet target, from a device and from images; a layout changes in use."""

from __future__ import annotations

from cases.failover.test_owner_change import MultiNode
from stage import wait_until
from stage.load import Load
from stage.node import NVMET
from stage.snapshots import connect, connected, fill, holds
from stage.stock import NQN, export

OLD_NQN = NQN + "82"
MIRROR = "--redundancy raid1 --node store1 --standbys 1"
# The old array has one port for the host, and one for the nodes.
HOST_PORT, NODES_PORT = 6001, 6002
ADD_PORT = f"""
set -e; cd {NVMET}/ports; mkdir {NODES_PORT}
for name in trtype adrfam traddr; do cat {HOST_PORT}/addr_$name > {NODES_PORT}/addr_$name; done
echo {NODES_PORT} > {NODES_PORT}/addr_trsvcid
ln -s {NVMET}/subsystems/{OLD_NQN} {NODES_PORT}/subsystems/
"""
CLOSE_PORT = f"rm {NVMET}/ports/{{0}}/subsystems/* && rmdir {NVMET}/ports/{{0}}"
LOOP = "modprobe loop && truncate -s 16M /run/old.img && losetup --show -f /run/old.img"


class ImportCase(MultiNode):
    def wait_until_filled(self) -> None:
        wait_until("the copy has ended", lambda: "flatten" not in self.nodes[0].record("v1"))


class ImportNamespaceTest(ImportCase):
    """The old array is the kernel's own target. It shares the guest of the host."""

    def test_host_keeps_its_device_under_load(self) -> None:
        first, array, host = self.nodes[0], self.host.machine, self.host.machine
        backing = array.run(LOOP).stdout.strip()
        device = self.host.connect(export(array, HOST_PORT, OLD_NQN, backing) + " -l -1")
        array.run(ADD_PORT)
        old_path = self.host.controller_to(array)
        host.run(f"{fill(device, 'old', 8)} seek=8")
        load = Load(self.host, device)
        source = f"--subsystem {OLD_NQN} --portal {array.address}:{NODES_PORT} --keep-identity"
        with self.states_if_it_fails():
            array.run(CLOSE_PORT.format(HOST_PORT))
            frozen = array.run("md5sum /run/old.img").stdout
            first.ctl(f"volume import v1 {source} {MIRROR} --rate 1M")
            self.assertEqual(connect(first, self.host, "v1"), (device, OLD_NQN))
            host.run(f"echo 1 > {old_path}/delete_controller")
            load.wait_writes()
            self.wait_until_filled()
            array.run(f"{CLOSE_PORT.format(NODES_PORT)} && cd {NVMET}/subsystems/{OLD_NQN} && "
                      f"rmdir namespaces/1 $PWD && losetup -d {backing}")
            load.wait_writes()
            load.assert_verified()
            host.run(holds(device, "old", 8, 8))
            self.assertEqual(array.run("md5sum /run/old.img && rm /run/old.img").stdout, frozen)
            self.delete_leaves_nothing(OLD_NQN)


class ImportVariantsTest(ImportCase):
    def test_device_is_used_at_once(self) -> None:
        first = self.nodes[0]
        backing = first.machine.run(LOOP).stdout.strip()
        first.machine.run(f"{fill(backing, 'old', 12)} seek=4")
        first.ctl(f"volume import v1 --device {backing} {MIRROR} --rate 1M")
        device, nqn = connect(first, self.host, "v1")
        load = Load(self.host, device)
        first.restart_daemon()
        self.wait_until_filled()
        holders = f"ls /sys/block/{backing.removeprefix('/dev/')}/holders"
        wait_until("the device is free", lambda: not first.machine.run(holders).stdout)
        first.machine.run(f"losetup -d {backing} && rm /run/old.img")
        load.assert_verified()
        self.host.machine.run(holds(device, "old", 12, 4))
        self.delete_leaves_nothing(nqn)

    def test_import_resumes_after_a_failover(self) -> None:
        first, second, array = *self.nodes, self.host.machine
        backing = array.run(LOOP).stdout.strip()
        array.run(f"{fill(backing, 'old', 14)} seek=2")
        export(array, HOST_PORT, OLD_NQN, backing)
        with self.states_if_it_fails():
            first.ctl(f"volume import v1 --subsystem {OLD_NQN} --portal "
                      f"{array.address}:{HOST_PORT} {MIRROR} --rate 1M")
            wait_until("the copy has begun",
                       lambda: int(first.ctl_json("volume show v1")["flattened_bytes"]) > 0)
            first.machine.power_cut()
            wait_until("the copy has resumed",
                       lambda: "v1 resumes its copy" in second.ctl("events").stdout)
            first.boot()
            self.wait_until_filled()
            self.assertNotIn("must be copied again", second.ctl("events").stdout)
            array.run(f"{CLOSE_PORT.format(HOST_PORT)} && cd {NVMET}/subsystems/{OLD_NQN} && "
                      f"rmdir namespaces/1 $PWD && losetup -d {backing} && rm /run/old.img")
            with connected(first, self.host, "v1") as device:
                self.host.machine.run(holds(device, "old", 14, 2))
            self.delete_all()

    def test_images_are_read_and_written(self) -> None:
        first, run = self.nodes[0], self.nodes[0].machine.run
        run("truncate -s 32M /run/a.img && dd if=/dev/urandom of=/run/a.img bs=512 seek=4099 "
            "count=1001 conv=notrunc && qemu-img convert -O qcow2 /run/a.img /run/a.qcow2 && "
            "qemu-img create -q -f qcow2 -b /run/a.img -F raw /run/backed.qcow2 && "
            "head -c 512K /run/a.qcow2 >/run/cut.qcow2")
        for name, why in (("backed", "another file"), ("cut", "truncated")):
            refused = first.ctl(f"volume import v1 --image /run/{name}.qcow2", check=False)
            self.assertIn(why, refused.stderr)
        first.ctl("volume import v1 --image /run/a.qcow2 --thin")
        with connected(first, self.host, "v1") as device:
            self.assertEqual(self.host.machine.run(f"md5sum < {device}").stdout,
                             run("md5sum < /run/a.img").stdout)
        for image in ("/run/b.img", "/run/b.qcow2"):
            first.ctl(f"volume export v1 {image}")
            run(f"qemu-img compare /run/a.img {image}")
        self.assertEqual(first.ctl("-q snapshot list").stdout, "")
        run("rm /run/*.img /run/*.qcow2")
        self.delete_all()


class LayoutChangeTest(ImportCase):
    def test_redundancy_and_legs_change_under_load(self) -> None:
        first = self.nodes[0]
        first.ctl("volume create v1 --size 16M --redundancy none --node store1 --standbys 1")
        device, nqn = connect(first, self.host, "v1")
        self.host.machine.run(f"{fill(device, 'old', 4)} seek=8")
        load = Load(self.host, device)
        with self.states_if_it_fails():
            first.ctl("volume set v1 --redundancy raid1 --legs 2 --wait")
            self.assertEqual([len(leg["members"]) for leg in first.record("v1")["legs"]], [2, 2])
            first.machine.pause()
            self.wait_served_by(1, "degraded")
            load.wait_writes()
            load.assert_verified()
            self.host.machine.run(holds(device, "old", 4, 8))
            first.machine.resume()
            self.wait_whole()
            self.delete_leaves_nothing(nqn)
