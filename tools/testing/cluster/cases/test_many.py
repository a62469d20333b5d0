# SPDX-License-Identifier: Apache-2.0
"""Many volumes whose node dies."""

from __future__ import annotations

import os

from cases.test_handover import Apart
from stage import wait_until
from stage.load import RATE, Load

# A hundred in `make soak`.
COUNT = int(os.environ.get("DNVME_TEST_VOLUMES", "6"))


class ManyVolumesTest(Apart):
    """store1 owns all of them, and each has a copy on store2, which takes over."""

    def test_all_of_them_come_back(self) -> None:
        first, second = self.nodes
        for number in range(COUNT):
            first.ctl(f"volume create v{number} --size 4M --redundancy raid1 --node store1 "
                      "--standbys 1")
        used = dict.fromkeys(f"v{number}" for number in (0, COUNT // 2, COUNT - 1))
        loads = [self.loaded(name) for name in used]
        first.machine.power_cut()
        wait_until("store2 serves all of them", lambda: len(self.waits()) == COUNT, 1800)
        waits = sorted(self.waits())
        print(f"\n    {COUNT} volumes: the first after {waits[0] / 1000:.1f} s, the last after "
              f"{waits[-1] / 1000:.1f} s", end="", flush=True)
        for load in loads:
            load.wait_writes()
            load.assert_verified()
        first.boot()
        self.delete_all()

    def loaded(self, name: str) -> Load:
        return Load(self.host, self.attached(name)[0], rate=RATE // 3)

    def waits(self) -> list[int]:
        """Milliseconds from the loss of the node until a volume was served again, for each one."""
        changes = [view["volume"].get("handover", {})
                   for view in self.nodes[1].ctl_json("volume list")["volumes"]]
        return [int(change["served_unix_ms"]) - int(change["lost_unix_ms"])
                for change in changes if int(change.get("served_unix_ms", 0)) != 0]
