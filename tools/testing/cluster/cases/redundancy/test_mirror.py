# SPDX-License-Identifier: Apache-2.0
"""After a power cut during writes, the members of a mirror must be resynchronized.

QEMU's disks lose no writes, so the test tears the mirror itself: it writes garbage to the second
member, in a region that is dirty in the write-intent bitmap. Stock dm-raid discards the dirty bits
and leaves the difference (the negative run). A dnvme volume must repair it.
"""

from __future__ import annotations

from stage import wait_until
from stage.case import NodeCase
from stage.raid import (REGION, SECTOR, Member, StockArray, dirty_regions, members_of,
                        raid_is_idle)


class MirrorTest(NodeCase):
    """One node whose hosts do nothing."""

    def test_torn_mirror_is_resynchronized(self) -> None:
        self.node.ctl("volume create v1 --size 64M --redundancy raid1 --no-checksums")
        members = members_of(self.node, "v1")
        self.cut_power_under_writes(members)
        self.tear(members)
        StockArray(self.node, members, "raid1 3 0", data_members=1).remove()
        self.assertFalse(self.halves_agree(members), "the test would not see a torn mirror")
        self.mend(members)
        self.assertTrue(self.halves_agree(members))

        self.node.start_daemon()
        self.cut_power_under_writes(members)
        self.tear(members)
        self.node.start_daemon()
        wait_until("dm-raid is in sync", lambda: raid_is_idle(self.node))
        self.node.ctl("volume delete v1 --yes")
        self.assertTrue(self.halves_agree(members))

    def cut_power_under_writes(self, members: list[Member]) -> None:
        run = self.node.machine.run
        frontend = run("ls /dev/mapper/dnvme-frontend-*").stdout.strip()
        number = run(f"dmsetup info -c --noheadings -o major,minor {frontend}").stdout.strip()
        stat = ["cat", f"/sys/dev/block/{number}/stat"]
        job = self.node.machine.start(
            f"fio --name=w --filename={frontend} --rw=randwrite --bs=4k --direct=1 --iodepth=32 "
            "--ioengine=libaio --time_based --runtime=3600 --size=48M --output=/dev/null")
        wait_until("fio writes", lambda: int(run(stat).stdout.split()[4]) > 500)
        self.node.machine.power_cut()
        self.assertFalse(job.ended())
        self.node.machine.boot()
        for member in members:
            member.disk = self.device_of(member.serial)

    def tear(self, members: list[Member]) -> None:
        """Writes garbage to the last dirty region of the second member."""
        dirty = dirty_regions(self.node, members[1])
        self.assertTrue(dirty, "no region is dirty: the power was cut too late")
        offset = dirty[-1] * REGION + 64 * 1024
        where = members[1].data_start * SECTOR + offset
        self.node.machine.run(f"dd if=/dev/urandom of={members[1].disk} bs=4096 count=4 "
                              f"oflag=direct,seek_bytes seek={where} conv=nocreat status=none")

    def mend(self, members: list[Member]) -> None:
        """Copies the first member to the second, because the power cut also tore other regions."""
        source, target = members
        self.node.machine.run(
            f"dd if={source.disk} of={target.disk} bs=1M conv=nocreat status=none "
            f"iflag=direct,skip_bytes,count_bytes skip={source.data_start * SECTOR} "
            f"count={source.data_sectors * SECTOR} "
            f"oflag=direct,seek_bytes seek={target.data_start * SECTOR}")

    def halves_agree(self, members: list[Member]) -> bool:
        first, second = members
        size = first.data_sectors * SECTOR
        result = self.node.machine.run(
            f"cmp -n {size} -i {first.data_start * SECTOR}:{second.data_start * SECTOR} "
            f"{first.disk} {second.disk}", check=False)
        return result.status == 0
