# SPDX-License-Identifier: Apache-2.0
"""Many volumes fail over when their node dies."""

from __future__ import annotations

import os

from cases.failover.test_owner_change import OwnerCase, awaits_new_owner
from stage import wait_until
from stage.load import RATE, Load

# A hundred in `make soak`.
COUNT = int(os.environ.get("DNVME_TEST_VOLUMES", "6"))
# The number of volumes that a daemon can assemble in parallel (sys::kWorkers).
AT_ONCE = 16


class ManyVolumesTest(OwnerCase):
    """store1 owns all of them, and each has a copy on store2, which takes over."""

    def test_all_volumes_fail_over(self) -> None:
        first, second = self.nodes
        for number in range(COUNT):
            first.ctl(f"volume create v{number} --size 4M --redundancy raid1 --node store1 "
                      "--standbys 1")
        used = dict.fromkeys(f"v{number}" for number in (0, COUNT // 2, COUNT - 1))
        loads = [self.loaded(name) for name in used]
        first.machine.power_cut()
        wait_until("all volumes are assembled",
                   lambda: len(self.after_loss("assembled")) == COUNT, 1800)
        wait_until("store2 serves all volumes", lambda: not any(
            awaits_new_owner(view["volume"]) for view in second.ctl_json("volume list")["volumes"]))
        built = self.after_loss("assembled")
        print(f"\n    {COUNT} volumes: the first after {min(built):.1f} s, the last after "
              f"{max(built):.1f} s", end="", flush=True)
        for load in loads:
            load.wait_writes()
            load.assert_verified()
        if COUNT > 2 * AT_ONCE:
            self.assertLess(min(self.after_loss("optimized")), max(built), "all wait for the last")
        first.boot()
        self.delete_all()

    def loaded(self, name: str) -> Load:
        return Load(self.host, self.attached(name)[0], rate=RATE // 3)

    def after_loss(self, step: str) -> list[float]:
        """The seconds from the node loss to this step, for each volume that has reached the
        step."""
        views = self.nodes[1].ctl_json("volume list")["volumes"]
        taken = [(int(view.get("resumption", {}).get(f"{step}_unix_ms", 0)), view["volume"])
                 for view in views]
        return [(at - int(volume["owner_change"]["lost_unix_ms"])) / 1000
                for at, volume in taken if at]
