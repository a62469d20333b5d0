# SPDX-License-Identifier: Apache-2.0
"""Guests that outlive their class: the next one that wants the same goes on with them."""

from __future__ import annotations

import os
import unittest

from rig import Rig
from stage import SOURCE

# Another place for each run, where several are in progress.
RESULTS = SOURCE / os.environ.get("DNVME_TEST_RESULTS", "build/results/cluster")
# Of each guest; and so the I/O queues of each connection.
CPUS = int(os.environ.get("DNVME_TEST_CPUS", "1"))


def kernel(number: int = 0) -> str:
    """The kernel of a guest, by its number: the runner was told one for all, or several that take
    turns."""
    kernels = os.environ.get("DNVME_TEST_KERNEL", "6.12").split(",")
    return kernels[number % len(kernels)]


def make_rig(name: str) -> Rig:
    """For the guests of the test or class of this name."""
    return Rig(results=RESULTS / kernel() / name, cpus=CPUS)


class SharedCase(unittest.TestCase):
    """Its guests are booted once for all classes in a row that want the same; each test leaves them
    as found."""

    # What a class wants of them, by the names of its attributes.
    wanted: tuple[str, ...] = ()
    # Whether the next class may have them.
    leaves_guests = True
    rig: Rig

    @classmethod
    def make_guests(cls) -> None:
        """Boot them, and keep what tests need in attributes of the class."""
        raise NotImplementedError

    @classmethod
    def resume_guests(cls) -> None:
        """Another class has used them."""
        raise NotImplementedError

    @classmethod
    def needs(cls) -> str:
        """The same for classes that can share their guests."""
        return f"{cls.wanted} {[getattr(cls, name) for name in cls.wanted]}"

    @classmethod
    def setUpClass(cls) -> None:
        if not cls.leaves_guests:
            cls.addClassCleanup(_there.close)
        if _there.is_for(cls.needs()):
            _there.give(cls)
            cls.resume_guests()
            return
        _there.close()
        cls.rig = make_rig(cls.__name__)
        _there.rig = cls.rig
        own = set(vars(cls))
        cls.make_guests()
        _there.take(cls, own)

    def tearDown(self) -> None:
        self.rig.check_logs()


class _There:
    """The guests that are there."""

    def __init__(self) -> None:
        self.rig: Rig | None = None
        self.needs = ""
        self.attributes: dict[str, object] = {}
        self.spoiled = False

    def is_for(self, needs: str) -> bool:
        return self.rig is not None and self.needs == needs and not self.spoiled

    def take(self, case: type[SharedCase], own: set[str]) -> None:
        """From the class that has made them."""
        self.needs, self.spoiled = case.needs(), False
        self.attributes = {name: value for name, value in vars(case).items() if name not in own}

    def give(self, case: type[SharedCase]) -> None:
        """To the next one."""
        assert self.rig
        case.rig = self.rig
        for name, value in self.attributes.items():
            setattr(case, name, value)

    def close(self) -> None:
        if self.rig:
            self.rig.close()
        self.rig, self.needs = None, ""


_there = _There()


def spoil() -> None:
    """A test has failed: no other class shall have these guests."""
    _there.spoiled = True


def close() -> None:
    """At the end of all tests."""
    _there.close()


def rank(classes: list[type]) -> dict[type, tuple[int, bool]]:
    """A sort key for each test class. Classes that never share guests come first. Classes that can
    share guests are adjacent, and those among them that do not leave the guests usable are last."""
    first: dict[str, int] = {}

    def key(case: type) -> tuple[int, bool]:
        if not issubclass(case, SharedCase):
            return -1, False
        return first.setdefault(case.needs(), len(first)), not case.leaves_guests

    return {case: key(case) for case in classes}
