# SPDX-License-Identifier: Apache-2.0
"""Exports by the kernel's own target alone, to show what happens without dnvme."""

from __future__ import annotations

from rig import Machine

from stage.targets import EXPORT_DEVICE

# Two more digits make the NQN of a subsystem.
NQN = "nqn.2014-08.org.nvmexpress:uuid:7c1d0b52-3e5f-4a86-9d21-5b0f6e3a00"


def export(machine: Machine, port: int, nqn: str, device: str, state: str = "optimized") -> str:
    """To anybody. Returns the command by which a host connects."""
    machine.run("set -e; modprobe nvmet-tcp\n" + EXPORT_DEVICE.format(
        nqn=nqn, id=port, device=device, port=port, address=machine.address, state=state))
    return f"nvme connect -t tcp -a {machine.address} -s {port} -n {nqn}"


def export_as_second_path(machine: Machine, port: int, nqn: str, device: str) -> str:
    """The same, for hosts that have lost the other one. They take two targets for one only if the
    identifiers of their controllers differ."""
    line = export(machine, port, nqn, device, "non-optimized")
    machine.run(f"echo 1000 > /sys/kernel/config/nvmet/subsystems/{nqn}/attr_cntlid_min")
    return line
