# SPDX-License-Identifier: Apache-2.0
"""The Debian packages from installation to purge, with the commands that the manual shows."""

from __future__ import annotations

import re
import unittest

from rig import Disk, Machine

from stage import SOURCE, wait_until
from stage.guests import kernel, make_rig
from stage.host import FIO, Host, argument_of, fio_results
from stage.packages import MODULES, Release, prepare_guest, releases

GUIDE = SOURCE / "Documentation/admin-guide"
# DKMS is slow in an emulated guest.
TIMEOUT_S = 3600
# The address and the disk names of the quick start.
NODE = """
set -e
ip address add 192.0.2.10/24 dev eth0
echo 'KERNEL=="vd?", ATTR{serial}=="?", SYMLINK+="disk/by-id/nvme-$attr{serial}"' \\
    >/etc/udev/rules.d/70-disks.rules
udevadm control --reload
udevadm trigger --settle --subsystem-match=block
"""
# A module that is loaded again gets a new directory.
LOADED = "stat -c '%n %i' /sys/module/{dm_dnvme,nvmet_mpath_ext}"
DAEMON = "systemctl show -P MainPID dnvmed"
LEFTOVERS = """
find /etc /lib/modules /usr/src /var/lib/{dkms/,systemd,dpkg/info} \\
    -name '*dnvme*' -o -name '*mpath-ext*'
grep -l dnvme /etc/lvm/*.conf /lib/modules/*/modules.dep
systemctl list-units --all --no-legend 'dnvme*'
dkms status
pgrep -a dnvmed
"""


def commands(page: str, heading: str = "") -> list[tuple[str, str]]:
    """The machine and the command of each example in a page, or in one of its sections."""
    text = (GUIDE / page).read_text(encoding="utf-8")
    if heading:
        text = text.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?m)^(\w+)# (.*)", text)


class InstallationTest(unittest.TestCase):
    maxDiff = None
    node: Machine
    host: Machine
    # What `volume attach` has printed.
    connect = ""

    def test_quick_start_upgrade_and_purge(self) -> None:
        with releases(kernel()) as (old, new), make_rig(type(self).__name__) as rig:
            self.node = rig.machine("n1", kernel=kernel(), memory="3G",
                                    disks=[Disk("A", "1T"), Disk("B", "1T")],
                                    kernel_arguments=["rig.systemd"])
            self.host = rig.machine("h1", kernel=kernel())
            rig.boot()
            quick_start = commands("getting-started.md")
            clean_up = commands("getting-started.md", "Clean up")
            self.prepare(old, argument_of(" ".join(line for _, line in quick_start), "--nqn"))

            self.follow(quick_start[:-len(clean_up)], old)
            self.assert_modules(old)
            self.follow(commands("installation.md", "Install on a host")[:2], old)
            self.assertFalse(self.host.run("command -v dnvmed", check=False).ok)
            self.upgrade_under_load(new)
            self.follow(clean_up, new)
            self.assert_unknown_key_is_rejected()
            self.purge(new)

    def prepare(self, release: Release, nqn: str) -> None:
        for machine in (self.node, self.host):
            prepare_guest(machine, release)
        self.node.run(NODE)
        self.host.run(f"ip address add 192.0.2.20/24 dev eth0 && echo {nqn} >/etc/nvme/hostnqn &&"
                      f"echo {nqn.rpartition(':')[2]} >/etc/nvme/hostid")

    def follow(self, examples: list[tuple[str, str]], release: Release) -> str:
        """Runs the examples, with the substitutions that the text asks for. Returns the output."""
        self.assertTrue(examples)
        output = ""
        for name, line in examples:
            if line.startswith("nvme connect "):
                line = self.connect
            elif "SUBSYSTEM-NQN" in line:
                line = line.replace("SUBSYSTEM-NQN", argument_of(self.connect, "-n"))
            print(f"{name}# {line}", flush=True)
            machine = self.host if name == "h1" else self.node
            result = machine.run(f"cd {release.directory} && {line}", timeout=TIMEOUT_S)
            output += result.stdout
            if " volume attach " in line:
                self.connect = result.stdout.strip()
            elif line == self.connect:
                wait_until("the host has the device",
                           lambda: self.host.run("test -b /dev/nvme0n1", check=False).ok)
        return output

    def assert_modules(self, release: Release) -> None:
        self.assertEqual(
            sorted(self.node.run("dkms status").stdout.splitlines()),
            [f"{module}/{release.version}, {self.node.kernel.release}, x86_64: installed"
             for module in MODULES])
        self.assertEqual(self.node.run(["modinfo", "-F", "signer", *MODULES]).stdout,
                         "DKMS module signing key\n" * len(MODULES))

    def upgrade_under_load(self, new: Release) -> None:
        """Without the maintenance and the reboot, which a single node cannot do under load."""
        host = Host(self.host)
        load = host.start_fio(**FIO, filename="/srv/load", size="1M", iodepth=4, rate_iops=10,
                              serialize_overlap=1, verify_backlog=32, verify_state_save=0,
                              time_based=1, runtime="1d")

        def wait_writes() -> None:
            wanted = host.writes_done("/dev/nvme0n1") + 100
            wait_until("fio writes",
                       lambda: load.ended() or host.writes_done("/dev/nvme0n1") > wanted)
            self.assertFalse(load.ended(), load.output("stderr"))

        wait_until("fio has its file", lambda: self.host.run("test -s /srv/load", check=False).ok)
        wait_writes()
        modules, daemon = self.node.run(LOADED).stdout, self.node.run(DAEMON).stdout
        self.follow([each for each in commands("upgrade.md") if "apt-get install" in each[1]], new)
        self.assert_modules(new)
        self.assertEqual(self.node.run(LOADED).stdout, modules)
        self.assertNotIn(self.node.run(DAEMON).stdout, (daemon, "0\n"))
        self.assertRegex(self.node.run("dnvmectl volume list").stdout, r"(?m)^v1 .* ok +h1 ")
        wait_writes()

        load.kill("TERM")
        job, = fio_results(load.wait().stdout)
        self.assertEqual(job["error"], 0)
        self.assertGreater(job["read"]["total_ios"], 0)
        self.assertNotRegex(self.host.run("dmesg").stdout, "I/O error|error recovery|Reconnecting")

    def assert_unknown_key_is_rejected(self) -> None:
        """Secure Boot enforces signatures in the same way. The key of DKMS is not enrolled."""
        refused = self.node.run("modprobe -r nvme-mpath-ext &&"
                                "echo 1 >/sys/module/module/parameters/sig_enforce &&"
                                "modprobe nvme-mpath-ext", check=False)
        self.assertIn("Key was rejected by service", refused.stderr)

    def purge(self, release: Release) -> None:
        purge, remove_state = commands("upgrade.md", "Uninstall")
        files = self.node.run(purge[1].replace("apt-get purge", "dpkg --listfiles")).stdout
        self.assertIn("/usr/sbin/dnvmed\n", files)
        self.assertIn("keeping /var/lib/dnvme,", self.follow([purge], release))
        self.node.run("test -s /var/lib/dnvme/store.db")
        self.follow([remove_state], release)
        left = self.node.run('while read -r f; do [ ! -f "$f" ] || echo "$f"; done' + LEFTOVERS,
                             stdin=files.encode(), check=False)
        self.assertEqual(left.stdout + left.stderr, "")
