# SPDX-License-Identifier: Apache-2.0
"""The exceptions of the rig."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from rig.guest import Result


class RigError(Exception):
    """The base of all errors of the rig."""


class GuestGone(RigError):
    """The guest's QEMU has exited."""


class CommandTimeout(RigError):
    """A command in a guest timed out and was killed."""


class CommandFailed(RigError):
    """A command that was run with check=True has failed."""

    def __init__(self, result: Result) -> None:
        self.result = result
        super().__init__(
            f"{result.machine}: {result.command!r} ended with status {result.status}\n"
            f"{result.stdout}{result.stderr}")


class KernelReport(RigError):
    """A guest's kernel reported an oops, a warning, a hung task or the like."""
