# SPDX-License-Identifier: Apache-2.0
"""Every command that a stock host may send gives the right result."""

from __future__ import annotations

import os
import random

import pytest

from cases.failover.test_owner_change import MultiNode
from rig import Machine
from stage import wait_until

CONFORMANCE = "tools/testing/cluster/stage/conformance.py"
MIRROR = "--redundancy raid1 --place 0.0=disk1 --place 0.1=disk2"
# As an administrator may do: requests are then as large as the controller allows.
LARGEST_REQUESTS = """
for queue in /sys/block/nvme*/queue; do cat $queue/max_hw_sectors_kb > $queue/max_sectors_kb; done
true
"""
# Each line fails, or leaves old data, if the volume does not announce its limits.
TOOLS = """
set -ex -o pipefail
cd $(mktemp -d)
trap 'rm -r $PWD' EXIT
same() {{ dd if={device} bs=16M count=3 iflag=direct status=none | cmp - $1; }}
fill() {{ dd if=data of={device} bs=16M conv=fsync,nocreat status=none; }}
head -c 48M <(yes 0123456789) > data
truncate -s 48M zeroes image
echo text | dd of=image bs=1M seek=47 conv=notrunc status=none
fill; same data
blkdiscard -f -z -l 48M {device}; same zeroes
fill
qemu-img convert -n -f raw -O raw -t none image {device}; same image
fill
nvme write-zeroes {device} --start-block=0 --block-count=65535
nvme write-zeroes {device} --start-block=65536 --block-count=32767; same zeroes
"""
# Commands that a volume does not offer, or that reach beyond its end.
REFUSED = (
    "nvme format {device} --force --ses=1",
    "nvme sanitize {device} --sanact=2",
    "nvme write-uncor {device} --start-block=0 --block-count=7",
    "nvme copy {device} --sdlba=0 --slbs=64 --blocks=7",
    "nvme write-zeroes {device} --start-block=1000000000 --block-count=7",
    "nvme dsm {device} --ad --slbs=1000000000 --blocks=128",
    "nvme read {device} --start-block=1000000000 --block-count=0 --data-size=512",
)


class Conformance(MultiNode):
    """Volume v1 is owned by one node and has a standby on the other."""

    def setUp(self) -> None:
        self.addCleanup(self.delete_all)

    def create(self, options: str, owner: str = "store1") -> str:
        """Returns the device of the volume on the host."""
        self.nodes[0].ctl(f"volume create v1 --node {owner} --standbys 1 {options}")
        device, _ = self.connected_volume()
        for machine in (self.host.machine, *(node.machine for node in self.nodes)):
            machine.run(LARGEST_REQUESTS)
        return device

    def assert_conforms(self, options: str, owner: str = "store1") -> None:
        device = self.create(options, owner)
        seed = os.environ.get("DNVME_SEED") or str(random.randrange(1 << 32))
        result = self.host.machine.run([CONFORMANCE, device, seed], check=False, timeout=3600)
        self.assertTrue(result.ok, f"DNVME_SEED={seed}\n{result.stdout}{result.stderr}")

    def assert_announced_limits(self, machine: Machine) -> None:
        """Checks all NVMe devices of the machine. There must be at least one."""
        for attribute, most in (("max_hw_sectors_kb", 4096), ("write_zeroes_max_bytes", 32 << 20)):
            limits = machine.run(f"cat /sys/block/nvme*/queue/{attribute}").stdout.split()
            self.assertLessEqual(max(map(int, limits)), most, f"{machine.name}: {attribute}")

    def mapped_bytes(self) -> int:
        """The mapped bytes of all thin devices on store1."""
        lines = self.nodes[0].machine.run("dmsetup status --target thin").stdout.splitlines()
        self.assertTrue(lines)
        return sum(int(line.split()[4]) * 512 for line in lines)


class ConformanceTest(Conformance):
    """One test for each layout."""

    def test_two_mirrors_with_large_chunks(self) -> None:
        self.assert_conforms(f"--size 4200M --thin --legs 2 --chunk 4M {MIRROR} "
                             "--place 1.0=disk2b --place 1.1=disk1b")
        self.assert_announced_limits(self.host.machine)
        self.assert_announced_limits(self.nodes[0].machine)

    def test_one_remote_member_with_large_sectors(self) -> None:
        self.assert_conforms("--size 4200M --thin --sector-size 4096 --redundancy none "
                             "--place 0.0=disk2")

    def test_parity(self) -> None:
        self.assert_conforms("--size 300M --sector-size 4096 --redundancy raid5:3")

    def test_three_legs_with_small_chunks(self) -> None:
        self.assert_conforms("--size 96M --legs 3 --chunk 16K --redundancy none")

    def test_several_active_controllers(self) -> None:
        self.assert_conforms("--size 96M --legs 2 --chunk 8M --redundancy raid1 --actives 2")

    def test_everyday_tools(self) -> None:
        device = self.create("--size 512M --legs 2 --chunk 4M --redundancy none")
        self.host.machine.run(TOOLS.format(device=device))
        self.assertEqual(self.mapped_bytes(), 0)

    def test_zeroing_unmapped_blocks_allocates_nothing(self) -> None:
        device = self.create("--size 256M --thin --legs 2 --redundancy raid1")
        self.host.machine.run(f"blkdiscard -z {device}")
        self.assertEqual(self.mapped_bytes(), 0)

    def test_other_commands_are_refused_and_change_nothing(self) -> None:
        device = self.create(f"--size 64M {MIRROR}")
        run = self.host.machine.run
        run(f"head -c 1M /dev/urandom >/run/data && dd if=/run/data of={device} oflag=direct bs=1M")
        for command in REFUSED:
            result = run(command.format(device=device), check=False)
            self.assertIn("NVMe status", result.stdout + result.stderr, command)
            self.assertFalse(result.ok, command)
        wait_until("the host has both paths", lambda: self.host.states() == {"live"})
        run(f"dd if={device} bs=1M count=1 iflag=direct | cmp - /run/data")


@pytest.mark.mixed_kernels
class OldHostConformanceTest(Conformance):
    """The host and store3 run 6.1, store1 runs 6.12, and store2 the kernel of backports."""

    storage_nodes = 3

    def test_both_sector_sizes_on_all_kernels(self) -> None:
        for sector, owner in ((512, "store1"), (4096, "store2"), (4096, "store3")):
            self.assert_conforms(f"--size 4200M --thin --sector-size {sector} {MIRROR}", owner)
            self.assert_announced_limits(self.host.machine)
            self.delete_all()
