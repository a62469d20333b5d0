# SPDX-License-Identifier: Apache-2.0
"""Disks fail I/O or are unplugged, at random among node and network faults.

Each disk returns with its data, so the host must see no error, even if the last copy is affected.
"""

from __future__ import annotations

from contextlib import AbstractContextManager, contextmanager
from typing import Iterator

import pytest

from cases.faults import test_faults, test_faults_of_many
from cases.faults.test_faults import Fault, Faults
from stage import StorageNode
from stage.cluster import Timeouts


class FaultsOfDisks(Faults):
    """Adds twelve disk faults to the default list, so about every second fault affects a disk."""

    further_disks = []
    # So that a member is also tried again while its disk still fails.
    timeouts = Timeouts(retry_s=10)
    durations = (0.2, 1, 3, 8, 20, 45)

    def faults(self) -> list[Fault]:
        of_disks: list[Fault] = [self.has_a_disk_that_fails, self.has_a_disk_that_fails_reads,
                                 self.has_a_disk_that_fails_writes, self.has_a_disk_pulled_out]
        return super().faults() + 3 * of_disks

    @contextmanager
    def failing(self, node: StorageNode, reads: bool, writes: bool) -> Iterator[None]:
        node.machine.fail_disk(self.disk_of(node), reads, writes)
        yield
        node.machine.restore_disk(self.disk_of(node))

    def has_a_disk_that_fails(self, node: StorageNode) -> AbstractContextManager[None]:
        return self.failing(node, reads=True, writes=True)

    def has_a_disk_that_fails_reads(self, node: StorageNode) -> AbstractContextManager[None]:
        return self.failing(node, reads=True, writes=False)

    def has_a_disk_that_fails_writes(self, node: StorageNode) -> AbstractContextManager[None]:
        return self.failing(node, reads=False, writes=True)

    @contextmanager
    def has_a_disk_pulled_out(self, node: StorageNode) -> Iterator[None]:
        node.pull_disk(self.disk_of(node))
        yield
        node.plug_disks()


@pytest.mark.soak
class FaultsOfDisksTest(FaultsOfDisks, test_faults.FaultsTest):
    """A mirror over both nodes."""


@pytest.mark.soak
class FaultsOfDisksOfFrontendsTest(FaultsOfDisks, test_faults.FaultsOfFrontendsTest):
    """Both nodes serve a host that has a head."""


@pytest.mark.soak
class FaultsOfDisksOfManyTest(FaultsOfDisks, test_faults_of_many.FaultsWithHeadsTest):
    """Three nodes with volumes of several kinds, and requests meanwhile."""
