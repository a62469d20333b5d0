# SPDX-License-Identifier: Apache-2.0
"""Snapshots are exported as streams, and imported into other volumes."""

from __future__ import annotations

import json
from typing import Any

from cases.failover.test_owner_change import MultiNode
from stage import wait_until
from stage.case import NodeCase
from stage.node import BIN
from stage.snapshots import connected, delete_snapshots, snapshot_states, volume_names

CTL = f"{BIN}/dnvmectl"
FULL, CHANGES, BAD = "/tmp/full", "/tmp/changes", "/tmp/bad"
# 25 MiB are 400 pool blocks.
DATA_MIB = 25
BLOCK = 65536
STALLED = "/tmp/stalled"
# Passes on 2 MiB, and the rest when the file STALLED is removed.
STALL = (f"(dd bs=1M count=2 iflag=fullblock status=none; touch {STALLED}; "
         f"while [ -e {STALLED} ]; do sleep 0.2; done; cat)")


class SnapshotTransferTest(NodeCase):
    """One node and one host."""

    hosts = 1

    def test_full_and_incremental_streams(self) -> None:
        node, run = self.node, self.node.machine.run
        self.addCleanup(delete_snapshots, node)
        self.addCleanup(run, ["rm", "-f", FULL, CHANGES, BAD])
        run("modprobe nvme-tcp")
        first, second = self.take_snapshots()
        node.ctl(f"snapshot export v1@s1 {FULL}")
        run(f"{CTL} snapshot export v1@s2 --since s1 > {CHANGES}")
        full, changes = map(int, run(["stat", "-c", "%s", FULL, CHANGES]).stdout.split())
        print(f"after 1 % of the blocks changed, the stream is {changes / full:.2%} of a full one")
        self.assertLessEqual(changes, full * 0.02)
        self.assertLess(full, (DATA_MIB + 1) << 20)

        # A snapshot with the name of the base is not the base.
        node.ctl("volume create v2 --size 16M --thin --redundancy none --legs 3")
        node.ctl("snapshot create v2 s1")
        self.assert_import_refused(f"v2 {CHANGES}", "only the changes since 'v1@s1'")
        node.ctl("snapshot delete v2@s1 --yes")
        run(f"head -c 2M {FULL} > {BAD}")
        self.assert_import_refused(f"v3 {BAD}", "truncated")
        run(f"printf damage | dd of={BAD} bs=1 seek=500000 conv=notrunc")
        self.assert_import_refused(f"v2 {BAD}", "damaged")

        node.ctl(f"snapshot import v2 {FULL}")
        run(f"cat {CHANGES} | {CTL} snapshot import v2")
        self.assertEqual([self.digest("v2@s1"), self.digest("v2@s2")], [first, second])
        zeroes = run("head -c 32M /dev/zero | md5sum").stdout
        self.assertEqual(self.digest("v2"), zeroes)

        # The identity survives a second export.
        run(f"set -o pipefail; {CTL} snapshot export v2@s1 | {CTL} snapshot import v3")
        node.ctl(f"snapshot import v3 {CHANGES}")
        self.assertEqual([self.digest("v3"), self.digest("v3@s2")], [first, second])

        self.cancel_export()
        self.interrupt_import()
        delete_snapshots(node)
        for name in ("v1", "v2"):
            node.ctl(f"volume delete {name} --yes")
        self.delete("v3")
        self.assertEqual(volume_names(node), [])
        self.assertEqual(run("ls /sys/class/nvme-fabrics/ctl | grep nvme || true").stdout, "")

    def test_export_ends_if_the_metadata_cannot_be_read(self) -> None:
        node, tool = self.node, "/usr/local/sbin/thin_dump"
        self.addCleanup(delete_snapshots, node)
        self.addCleanup(node.machine.run, ["rm", "-f", tool])
        node.ctl("volume create v1 --size 16M --redundancy none")
        node.ctl("snapshot create v1 s1")
        node.machine.run(["ln", "-s", "/bin/false", tool])
        result = node.ctl(f"snapshot export v1@s1 {FULL}", check=False)
        self.assertIn("volume check-pool", result.stderr)
        self.assertEqual(volume_names(node), ["v1"])

    def take_snapshots(self) -> tuple[str, str]:
        """Takes v1@s1 and v1@s2, and returns their digests. In between, 1 % of the blocks get new
        data, and two lose theirs."""
        host, run = self.host[0], self.host[0].machine.run
        self.node.ctl("volume create v1 --size 32M --thin --redundancy none --legs 2 --chunk 128K")
        with connected(self.node, host, "v1") as device:
            write = f"dd of={device} iflag=fullblock oflag=direct"
            run(f"{write} if=/dev/urandom bs=1M count={DATA_MIB}")
            self.node.ctl("snapshot create v1 s1")
            first = self.digest_of(device)
            for block in (3, 4, 302, 450):
                run(f"{write} if=/dev/urandom bs={BLOCK} seek={block} count=1")
            run(f"{write} if=/dev/zero bs={BLOCK} seek=100 count=1")
            run(f"blkdiscard -f -o {201 * BLOCK} -l {BLOCK} {device}")
            self.node.ctl("snapshot create v1 s2")
            return first, self.digest_of(device)

    def jobs(self, kind: str) -> list[dict[str, Any]]:
        """The running jobs of this kind, and then the ended ones, oldest first."""
        listed = json.loads(self.node.ctl("-o json job list --all").stdout)["jobs"]
        return [job for job in listed if job["kind"] == kind]

    def cancel_export(self) -> None:
        """The export saves its progress, and can be cancelled while it waits for its pipe."""
        self.assertEqual({job["state"] for job in self.jobs("export")[-3:]}, {"succeeded"})
        self.assertFalse(self.node.ctl("snapshot export v1@s1 /dev/full", check=False).ok)
        self.assertIn("No space left", self.jobs("export")[-1]["error"])
        exporter = self.node.machine.start(
            f"set -o pipefail; {CTL} snapshot export v1@s1 | {STALL} > /dev/null")
        wait_until("the export has saved its progress",
                   lambda: 0 < int(self.jobs("export")[0].get("percent", 0)) < 100)
        job = self.jobs("export")[0]["id"]
        self.node.ctl(f"job cancel {job}")
        self.assertIn("cancelled", self.node.ctl(f"job wait {job}").stdout)
        self.node.machine.run(["rm", STALLED])
        self.assertIn("the job was cancelled", exporter.wait().stderr)

    def interrupt_import(self) -> None:
        """The next daemon removes the volume that an import has created."""
        run = self.node.machine.run
        stalled = f"head -c 2M {FULL}; while [ -e {BAD} ]; do sleep 1; done"
        importer = self.node.machine.start(f"({stalled}) | {CTL} snapshot import v4")
        wait_until("the import is connected",
                   lambda: run("ls -d /sys/class/nvme-fabrics/ctl/nvme*/nvme*", check=False).ok)
        self.assert_refused("volume attach v4 host1", "being imported")
        self.assertIn("being imported", self.node.ctl("job list").stdout)
        self.node.stop_daemon("KILL")
        # Otherwise a write would wait for the volume that the next daemon removes.
        wait_until("the import has disconnected",
                   lambda: not run("ls -d /sys/class/nvme-fabrics/ctl/nvme*", check=False).ok)
        run(["rm", BAD])
        self.assertFalse(importer.wait().ok)
        self.node.start_daemon()
        wait_until("the volume is removed", lambda: "v4" not in volume_names(self.node))
        wait_until("the job has failed", lambda: any(
            "has stopped" in job["error"] and job["name"] == "v4" for job in self.jobs("import")))

    def assert_import_refused(self, arguments: str, reason: str) -> None:
        def state() -> object:
            return (volume_names(self.node), snapshot_states(self.node),
                    self.node.record("v2")["size_bytes"])

        before = state()
        result = self.node.ctl(f"snapshot import {arguments}", check=False)
        self.assertFalse(result.ok)
        self.assertIn(reason, result.stderr)
        self.assertEqual(state(), before)

    def digest(self, name: str) -> str:
        with connected(self.node, self.host[0], name) as device:
            return self.digest_of(device)

    def digest_of(self, device: str) -> str:
        command = f"dd if={device} bs=1M count=32 iflag=direct status=none | md5sum"
        return self.host[0].machine.run(command).stdout


class TransferFailoverTest(MultiNode):
    """The commands run on store2. store1 owns the volume, and freezes in the middle of each."""

    def test_owner_freezes_during_export_and_import(self) -> None:
        second, run = self.nodes[1], self.nodes[1].machine.run
        self.addCleanup(run, ["rm", "-f", FULL])
        with self.states_if_it_fails():
            run("modprobe nvme-tcp")
            device, nqn = self.connected_mirror(size=16 << 20)
            self.host.machine.run(f"dd if=/dev/urandom of={device} bs=1M count=12 oflag=direct")
            digest = self.digest_of(device)
            second.ctl("snapshot create v1 s1")

            self.fail_over_during(f"{CTL} snapshot export v1@s1 | {STALL} > {FULL}")
            second.ctl("snapshot delete v1@s1 --yes")
            self.activate(second, 0)
            self.fail_over_during(f"{STALL} < {FULL} | {CTL} snapshot import v1")

            with connected(second, self.host, "v1@s1") as imported:
                self.assertEqual(self.digest_of(imported), digest)
            delete_snapshots(second)
            self.delete_leaves_nothing(nqn)

    def fail_over_during(self, pipeline: str) -> None:
        """The command must succeed while store1 is frozen, and leave nothing behind."""
        first, second = self.nodes
        before = self.inventory()
        command = second.machine.start(f"set -o pipefail; {pipeline}")
        wait_until("the transfer is in progress", lambda: command.ended() or second.machine.run(
            ["test", "-e", STALLED], check=False).ok)
        self.assertFalse(command.ended(), command.output("stderr"))
        first.machine.pause()
        second.machine.run(["rm", STALLED])
        result = command.wait()
        self.assertTrue(result.ok, result.stderr)
        self.assertEqual(second.record("v1")["owner"], 1)
        first.machine.resume()
        self.wait_whole()
        wait_until("the transfer has left nothing", lambda: self.inventory() == before)

    def inventory(self) -> list[object]:
        """The numbers of volumes and hosts, including hidden ones, and of frontends."""
        cluster = self.nodes[1].ctl_json("cluster show")
        frontends = [node.machine.run("dmsetup ls | grep -c ^dnvme-frontend", check=False).stdout
                     for node in self.nodes]
        return [cluster["volumes"], cluster["hosts"], frontends]

    def digest_of(self, device: str) -> str:
        return self.host.machine.run(f"dd if={device} bs=1M iflag=direct | md5sum").stdout
