# SPDX-License-Identifier: Apache-2.0
"""The metrics, `top` and `support-bundle` on a node that serves a real host."""

from __future__ import annotations

import re

from stage import wait_until
from stage.authentication import has_dhchap
from stage.case import NodeCase
from stage.cluster import CONFIG_PATH
from stage.host import argument_of
from stage.node import NVMET

SCRAPE = ("exec 3<>/dev/tcp/127.0.0.1/4416; printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3; "
          "cat <&3")
BLOCK = 4096


class MonitoringTest(NodeCase):
    def scrape(self) -> dict[str, float]:
        """The I/O metrics of v1, by the rest of their name and by their operation."""
        text = self.node.machine.run(["bash", "-c", SCRAPE]).stdout
        samples = re.findall(r'(?m)^dnvme_volume_(\w+){.*?(?:operation="(\w+)",)?volume="v1"} (.+)',
                             text)
        return {f"{name} {operation}".strip(): float(value) for name, operation, value in samples}

    def device(self, kind: str) -> str:
        return self.node.machine.run(f"dmsetup ls | grep -o '^dnvme-{kind}-\\S*'").stdout.split()[0]

    def test_counters_follow_real_and_held_io(self) -> None:
        node, host = self.node, self.host[0]
        node.machine.run(f"mkdir -p /etc/dnvme; printf '[metrics]\\nlisten = \"0.0.0.0:4416\"\\n' "
                         f">{CONFIG_PATH}")
        self.addCleanup(node.machine.run, f"rm {CONFIG_PATH}")
        node.restart_daemon()
        node.ctl("volume create v1 --size 64M --legs 1 --redundancy none")
        line = self.attach("v1")
        device = host.connect(line)
        self.addCleanup(host.disconnect, argument_of(line, "-n"))
        host.machine.run(f"dd if={device} of=/dev/null bs={BLOCK} count=1 iflag=direct; "
                         "udevadm settle || true")

        before = self.scrape()
        write = f"dd if=/dev/zero of={device} bs={BLOCK} oflag=direct"
        host.machine.run(f"dd if={device} of=/dev/null bs={2 * BLOCK} count=30 iflag=direct && "
                         f"{write} count=20")
        after = self.scrape()
        grown = {name: after[name] - before[name] for name in after if "io_" in name}
        self.assertEqual((grown["io_requests_total write"], grown["io_bytes_total write"]),
                         (20, 20 * BLOCK))
        # The host may read the partition table again when dd closes the device.
        self.assertGreaterEqual(grown["io_requests_total read"], 30)
        self.assertGreaterEqual(grown["io_bytes_total read"], 60 * BLOCK)
        self.assertEqual((after["in_flight_requests"], after["held_requests"]), (0, 0))

        # The first and the last gate on the way to the disk.
        for kind in ("frontend", "gate"):
            gate = self.device(kind)
            node.machine.run(f"dmsetup message {gate} 0 hold")
            try:
                held = host.machine.start(f"{write} count=1")
                wait_until(f"the {kind} holds the write",
                           lambda: self.scrape()["held_requests"] > 0)
                top = node.ctl_json("top --count 1 --interval 1")["volumes"][0]
            finally:
                node.machine.run(f"dmsetup message {gate} 0 release")
            self.assertTrue(held.wait().ok)
            self.assertEqual((top["held"], top["in_flight"], top["nodes"]), (1, 1, ["store1"]))
        last = self.scrape()
        self.assertEqual(last["held_requests"], 0)
        self.assertGreater(last["io_time_seconds_total write"],
                           after["io_time_seconds_total write"] + 1, "held time is latency")

    def test_support_bundle_has_the_kernel_state_but_no_secret(self) -> None:
        node = self.node
        if not has_dhchap(node.machine):
            self.skipTest("the kernel has no DH-HMAC-CHAP")
        node.ctl("host set host2 --authenticate")
        self.addCleanup(node.ctl, "host set host2 --no-authenticate")
        node.ctl("volume create v1 --size 64M --encrypt")
        self.attach("v1", 2)
        secret = node.ctl("host secret host2").stdout.strip()
        self.assertIn(secret, node.machine.run(f"cat {NVMET}/hosts/*/dhchap_key").stdout)
        node.machine.run(f"echo 'a careless tool logs {secret}' >/dev/kmsg")
        node.ctl("support-bundle --file /run/bundle.tar.gz")
        text = node.machine.run("tar -xzOf /run/bundle.tar.gz; rm /run/bundle.tar.gz").stdout
        for wanted in (r"dnvme-frontend-\S+: 0 \d+ dnvme \d+ L ", r" crypt \S+ :\d+:logon:",
                       f"allowed_hosts/{re.escape(self.host[1].nqn)}/", "a careless tool logs"):
            self.assertTrue(re.search(wanted, text), wanted)
        self.assertFalse(secret.split(":")[2] in text)
        self.assertNotIn("ciphertext", text)
