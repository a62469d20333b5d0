# SPDX-License-Identifier: Apache-2.0
"""Orders the cluster tests so that they can share guests, and shuts the guests down at the end.

Environment variables:

    DNVME_TEST_KERNEL=6.1    kernel of all guests (default 6.12); the guests take turns
                             with a list such as 6.1,6.12,backports
    DNVME_TEST_CPUS=N        processors of each guest (default 1)
    DNVME_TEST_TIMINGS=N     run each test N times, with a random delay before each fault
    DNVME_TEST_LATE=daemons  pause the threads of each dnvmed at random
"""

from __future__ import annotations

from typing import Iterator

import pytest

from stage import guests, load


@pytest.fixture(scope="session", autouse=True)
def close_guests() -> Iterator[None]:
    yield
    guests.close()


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    if report.failed:
        guests.spoil()


@pytest.hookimpl(trylast=True)  # type: ignore[misc]
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    if guests.kernel(1) == guests.kernel(2):
        mixed = [item for item in items if item.get_closest_marker("mixed_kernels")]
        config.hook.pytest_deselected(items=mixed)
        items[:] = [item for item in items if item not in mixed]
    if {guests.kernel(number) for number in range(3)} - {"trixie", "backports"}:
        newer = [item for item in items if item.get_closest_marker("debian13")]
        config.hook.pytest_deselected(items=newer)
        items[:] = [item for item in items if item not in newer]
    items.sort(key=lambda item: item.nodeid)
    items += [type(item).from_parent(item.parent, name=item.name)  # type: ignore[no-untyped-call]
              for _ in range(1, load.TIMINGS) for item in items]
    rank = guests.rank([item.cls for item in items])
    items.sort(key=lambda item: rank[item.cls])
