# SPDX-License-Identifier: Apache-2.0
"""Volumes are created and deleted many times without leaks, so the module can be reloaded."""

from __future__ import annotations

import os
import re

from stage import wait_until
from stage.case import NodeCase
from stage.host import argument_of

CYCLES = int(os.environ.get("DNVME_TEST_CYCLES", "6"))  # 200 in make soak
CONNECT_EVERY = 5
MODULE = "$(modinfo -n dm-dnvme)"
# Replaces dm-dnvme with a copy that differs only in its version.
OLD_MODULE = f"""
set -e
modprobe -r dm-dnvme
LC_ALL=C sed 's/\\bversion=[0-9]\\./version=0./' {MODULE} >/run/old.ko
mount --bind /run/old.ko {MODULE}
"""
# dm-dnvme has no slab cache of its own. The kernel records the call site of each object in these
# caches. Those for smaller objects are omitted, because recording them would slow the guest down.
TRACKED_CACHES = [f"kmalloc-{size}" for size in (256, 512, "1k", "2k", "4k", "8k")]


class CyclesTest(NodeCase):
    """One node, and one host of two."""

    kernel_arguments = [f"slub_debug=U,{','.join(TRACKED_CACHES)}"]

    def test_cycles_leave_nothing(self) -> None:
        self.node.ctl("volume create v1 --size 16M --redundancy none")
        self.assertGreater(self.objects_of_module(), 0, "the leak check does not see the module")
        self.node.ctl("volume delete v1 --yes")
        for number in range(CYCLES):
            self.cycle(connect=number % CONNECT_EVERY == 0)
        self.assertEqual(self.node.leftovers(), "")
        self.assertEqual(self.host[0].connections(), "")
        self.assertEqual(self.references(), 0)
        wait_until("the module has freed its objects", lambda: self.objects_of_module() == 0)
        self.node.machine.run("modprobe -r dm-dnvme && modprobe dm-dnvme")

    def test_old_module_is_refused(self) -> None:
        machine = self.node.machine
        machine.run(OLD_MODULE)
        self.assert_refused("volume create v1 --size 16M "
                            "--redundancy none", "dm-dnvme has version 0.", "dnvme-dkms")
        machine.run("test ! -e /sys/module/dm_dnvme && modprobe dm-dnvme")
        with self.assertRaisesRegex(RuntimeError, "dm-dnvme has version 0"):
            self.node.restart_daemon()
        machine.run(f"rmmod dm-dnvme && umount {MODULE}")
        self.node.start_daemon()
        self.cycle(connect=False)

    def cycle(self, connect: bool) -> None:
        self.node.ctl("volume create v1 --size 16M --redundancy none")
        line = self.attach("v1")
        if connect:
            device = self.host[0].connect(line)
            self.host[0].machine.run(f"dd if=/dev/zero of={device} bs=4k count=16 oflag=direct "
                                     "conv=nocreat status=none")
            self.host[0].disconnect(argument_of(line, "-n"))
        self.node.ctl("volume detach v1 host1")
        self.node.ctl("volume delete v1 --yes")

    def references(self) -> int:
        """The reference count of the module."""
        text = self.node.machine.run("cat /sys/module/dm_dnvme/refcnt").stdout
        return int(text)

    def objects_of_module(self) -> int:
        """The number of objects in TRACKED_CACHES that dm-dnvme has allocated and not freed."""
        files = [f"/sys/kernel/debug/slab/{cache}/alloc_traces" for cache in TRACKED_CACHES]
        text = self.node.machine.run(["cat", *files]).stdout
        # Each call site has a line such as "2 dnvme_ctr+0x9c/0x5e0 [dm_dnvme] age=...".
        return sum(map(int, re.findall(r"(?m)^ *(\d+) \S+ \[dm_dnvme\b", text)))
