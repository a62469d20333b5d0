#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The Python client, its examples and the code in the manual, on one simulated node.

    python_client_test.py BIN-DIRECTORY
"""

import re
import subprocess
import sys
from pathlib import Path
from typing import Any

from sim_cluster import WAIT_LIMIT_S, SimClusterCase, main, nqn
from staged_client import LIBRARY, ROOT

import dnvme

EXAMPLES = ROOT / "clients/python/examples"
GIB = 2**30


class PythonClientTest(SimClusterCase):
    client: dnvme.Client

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        node = cls.start_node()
        node.ctl("node create n1 --portal 192.0.2.10")
        for number in range(2):
            node.ctl(f"disk create /dev/sim{number}")
        cls.client = cls.enterClassContext(dnvme.Client(socket=node.directory / "socket"))

    def start_python(self, *arguments: str | Path) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            [sys.executable, *arguments], stdout=subprocess.PIPE, text=True,
            env={"PYTHONPATH": str(LIBRARY),
                 "DNVME_SOCKET": str(self.nodes[0].directory / "socket")}))
        self.addCleanup(process.kill)
        return process

    def run_python(self, *arguments: str | Path) -> str:
        process = self.start_python(*arguments)
        output = process.communicate(timeout=WAIT_LIMIT_S)[0]
        self.assertEqual(process.returncode, 0)
        return output

    def test_errors_are_typed(self) -> None:
        self.client.create_volume("typed", GIB)
        self.assertRaises(dnvme.AlreadyExists, self.client.create_volume, "typed", GIB)
        self.assertRaises(dnvme.InvalidArgument, self.client.create_volume, "No Name", GIB)
        self.assertRaises(dnvme.ResourceExhausted, self.client.create_volume, "huge", 2**45)
        self.assertRaises(dnvme.FailedPrecondition, self.client.change, "DeleteDisk", name="sim0")
        self.assertRaises(dnvme.NotFound, self.client.get_snapshot, "typed")
        self.assertRaises(dnvme.InvalidArgument, self.client.change, "RotateClusterKey",
                          request_id="a")

    def test_unreachable_daemon_yields_the_request_id(self) -> None:
        with dnvme.Client(socket=self.directory / "none", change_timeout=0.5) as client:
            with self.assertRaises(dnvme.TransientError) as caught:
                client.delete_volume("v1")
        self.assertEqual(len(caught.exception.request_id), 36)

    def test_context_without_an_authority_is_refused(self) -> None:
        path = self.context_file("broken")
        for text in ("{", "[]", '{"endpoints": ["a:1"], "ca_certificate": "", "certificate": "c", '
                                '"private_key": "k"}'):
            path.write_text(text)
            self.assertRaises(dnvme.InvalidArgument, dnvme.Client, context=path)

    def test_call_of_the_wrong_kind_changes_nothing(self) -> None:
        with self.assertRaises(dnvme.InvalidArgument):
            self.client.call("CreateHost", name="misused", nqn=nqn("misused"))
        self.assertRaises(dnvme.NotFound, self.client.get_host, "misused")
        self.assertRaises(dnvme.InvalidArgument, self.client.call, "BackupCluster")

    def test_dry_run_returns_the_plan(self) -> None:
        self.assertTrue(self.client.create_volume("planned", GIB, dry_run=True).actions)
        self.assertRaises(dnvme.NotFound, self.client.get_volume, "planned")

    def test_host_secret(self) -> None:
        self.client.create_host("secret", nqn("secret"), authenticate=True)
        self.assertEqual(self.client.host_secret("secret") + "\n",
                         self.nodes[0].ctl("host secret secret"))

    def test_wait_job(self) -> None:
        uuid = self.client.create_volume("scrubbed", 100 * GIB).volume.uuid
        self.client.change("ScrubVolume", name=uuid, bytes_per_s=2**20)
        job = dnvme.job_id("scrub", uuid)
        self.assertIn(job, [one.id for one in self.client.jobs()])
        self.assertRaises(dnvme.DeadlineExceeded, self.client.wait_job, job, timeout=0)
        reports: list[Any] = []

        def cancel(left: list[Any]) -> None:
            reports.extend(one.name for one in left)
            self.client.cancel_job(job)

        ended = self.client.wait_job(job, on_progress=cancel)
        self.assertEqual([one.state for one in ended], [dnvme.api.Job.CANCELLED])
        self.assertIn(job, [one.id for one in self.client.jobs(with_ended=True)])
        self.assertRaises(dnvme.FailedPrecondition, self.client.cancel_job, job)
        self.assertEqual(reports, ["scrubbed"])
        self.assertRaises(dnvme.InvalidArgument, self.client.wait_job, uuid)

    def test_dnvmectl_joins_pages(self) -> None:
        names = [f"many{number:03}" for number in range(501)]
        for name in names:
            self.client.create_host(name, nqn(name))
        self.assertEqual([name for name in self.nodes[0].names("host") if "many" in name], names)

    def test_example_provision(self) -> None:
        for _ in range(2):
            output = self.run_python(EXAMPLES / "provision.py", "db", "2", "app", nqn("app"))
            self.assertRegex(output, r"\Anqn\.\S+ 192\.0\.2\.10 \d+\n\Z")
        self.assertEqual(self.client.get_host("app").volumes, ["db"])

    def test_example_rotate_snapshots(self) -> None:
        self.client.create_volume("kept", GIB, labels={"backup": "yes"})
        outputs = [self.run_python(EXAMPLES / "rotate_snapshots.py", name, "2") for name in "abcc"]
        self.assertEqual(outputs, ["", "", "deleted kept@a\n", ""])
        self.assertEqual([view.snapshot.name for view in self.client.snapshots("kept")],
                         ["kept@b", "kept@c"])

    def test_example_log_events(self) -> None:
        token = self.directory / "token"
        token.write_text("other-1")
        output = self.start_python(EXAMPLES / "log_events.py", token).stdout
        assert output
        self.assertEqual(output.readline(), "some events are missing\n")
        self.client.create_host("logged", nqn("logged"))
        self.assertIn("host logged was created\n", output)

    def test_code_in_the_manual(self) -> None:
        page = (ROOT / "Documentation/admin-guide/automation.md").read_text()
        blocks = re.findall(r"(?ms)^```python\n(.*?)^```$", page)
        self.assertGreater(len(blocks), 3)
        self.run_python("-c", "".join(blocks))


if __name__ == "__main__":
    main()
