#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""`host setup --root`, against a simulated node. The guest tests use the files that it writes.

    host_setup_test.py BIN-DIRECTORY
"""

import json
import tempfile
from pathlib import Path

from sim_cluster import Client, SimClusterCase, main, nqn, wait_until

FOREIGN = "--transport=tcp --traddr=192.0.2.99\n"


class HostSetupTest(SimClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.form_cluster(1)
        wait_until("the level has risen",
                   lambda: cls.nodes[0].json("status")["feature_level"]["level"] > 1)
        for role in ("admin", "operator"):
            cls.create_credential(role, f"--role {role}")

    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.nvme = self.root / "etc/nvme"
        self.nvme.mkdir(parents=True)
        self.setup = f"host setup --root {self.root}"

    def files(self) -> dict[str, str]:
        return {str(path.relative_to(self.root)): path.read_text()
                for path in self.root.rglob("*") if path.is_file()}

    def assert_refused(self, client: Client, options: str, words: str) -> None:
        """Compares only the names of credentials, because their use can postpone their expiry."""
        before = self.files(), self.nodes[0].names("host"), set(self.credentials())
        self.assertIn(words, client.run(f"{self.setup} {options}").stderr)
        self.assertEqual((self.files(), self.nodes[0].names("host"), set(self.credentials())),
                         before)

    def test_admin_registers_the_host_and_leaves_only_its_credential(self) -> None:
        (self.nvme / "discovery.conf").write_text(FOREIGN)
        self.remote("admin").ctl(f"{self.setup} h1")
        files, secret = self.files(), self.nodes[0].ctl("host secret h1").strip()
        self.assertEqual(self.nodes[0].json("host show h1")["host"]["nqn"] + "\n",
                         files["etc/nvme/hostnqn"])
        self.assertTrue(files["etc/nvme/discovery.conf"].startswith(FOREIGN))
        self.assertIn("--traddr=127.0.0.1 --trsvcid=8009 --persistent",
                      files["etc/nvme/discovery.conf"])
        self.assertEqual(json.loads(files["etc/nvme/config.json"])[0]["dhchap_key"], secret)
        for name, text in files.items():
            if secret in text or "PRIVATE KEY" in text:
                self.assertEqual((self.root / name).stat().st_mode & 0o077, 0, name)
        own = Client(self.programs, "--context", self.root / "etc/dnvme/host.json")
        self.assertEqual(own.json("info")["role"], "host")

        own.ctl(self.setup)
        self.assertEqual(self.files(), files)
        self.nodes[0].ctl("host set h1 --rotate-secret")
        self.remote("admin").ctl(self.setup)
        self.assertNotIn(secret, "".join(self.files().values()))
        self.assertEqual(sum(name.startswith("host-h1-") for name in self.credentials()), 1)
        self.assert_refused(self.remote("admin"), "h9", "belongs to host 'h1'")

    def test_host_without_secret_is_a_visible_choice_that_a_repeat_keeps(self) -> None:
        self.remote("admin").ctl(f"{self.setup} h5 --no-authenticate")
        self.remote("admin").ctl(self.setup)
        self.assertFalse(self.nodes[0].json("host show h5")["host"]["authenticates"])
        self.assertNotIn("etc/nvme/dnvme.secret", self.files())
        self.assert_refused(self.remote("admin"), "--authenticate", "host set h5 --authenticate")

    def test_clone_does_not_adopt_the_original(self) -> None:
        (self.root / "etc/machine-id").write_text("original\n")
        self.remote("admin").ctl(f"{self.setup} h6")
        (self.root / "etc/machine-id").write_text("clone\n")
        stored = Client(self.programs, "--context", self.root / "etc/dnvme/host.json")
        for is_from_first_release in (False, True):
            if is_from_first_release:
                (self.nvme / "dnvme.machine").unlink()
            for client in (self.remote("admin"), stored):
                self.assert_refused(client, "", "belongs to host 'h6'")
        self.remote("admin").ctl(f"{self.setup} h6")
        self.remote("admin").ctl(self.setup)
        for name in ("hostnqn", "hostid"):
            (self.nvme / name).unlink()
        self.remote("admin").ctl(f"{self.setup} h7")
        secret = self.nodes[0].ctl("host secret h6").strip()
        self.assertNotIn(secret, "".join(self.files().values()))
        self.assertEqual(len({self.nodes[0].json(f"host show {name}")["host"]["nqn"]
                              for name in ("h6", "h7")}), 2)

    def test_nvme_cli_3_gets_its_own_file_and_unit(self) -> None:
        for name in ("usr/lib64/libnvme3.so.1", "usr/lib/systemd/system/nvme-discoverd.service"):
            (self.root / name).parent.mkdir(parents=True)
            (self.root / name).touch()
        (self.root / "etc/machine-id").write_text("original\n")
        done = self.remote("admin").run(f"{self.setup} h10")
        self.assertIn("enable nvme-discoverd.service", done.stderr)
        files, name = self.files(), "etc/nvme/nvme-fabrics.conf.d/dnvme.conf"
        self.assertFalse({"etc/nvme/discovery.conf", "etc/nvme/config.json"} & set(files))
        self.assertIn(f"kxchap-secret = {self.nodes[0].ctl('host secret h10')}", files[name])
        self.assertIn("controller = transport=tcp;traddr=127.0.0.1;trsvcid=8009\n", files[name])
        self.assertNotIn("hostnqn", files[name])
        self.assertEqual((self.root / name).stat().st_mode & 0o077, 0)
        self.assertIn("grep -qxF original /etc/machine-id\n",
                      files["etc/systemd/system/nvme-discoverd.service.d/dnvme.conf"])

    def test_attach_to_host_that_is_set_up_prints_only_a_comment(self) -> None:
        node = self.nodes[0]
        (self.nvme / "hostnqn").write_text(nqn("h8"))
        for name in ("h8", "other"):
            node.ctl(f"host create {name} --nqn {nqn(name)}")
        self.create_credential("h8", "--role host --host h8")
        self.remote("h8").ctl(self.setup)
        node.retry("disk create /dev/sim0")
        uuid = node.json("volume create v1 --size 8M")["volume"]["uuid"]
        attached = node.run("volume attach v1 h8")
        self.assertRegex(attached.stdout, rf"\A# .*/dev/disk/by-id/nvme-uuid.{uuid}\n\Z")
        self.assertNotRegex(attached.stderr, "h8|nvme")
        self.assertRegex(node.ctl("volume attach v1 other"), r"\Anvme connect ")

    def test_truncated_key_in_context_is_named(self) -> None:
        context = json.loads(self.context_file("admin").read_text())
        for key, words in (("private_key", "the private key is truncated"),
                           ("certificate", "the certificate is truncated")):
            (self.root / "cut.json").write_text(json.dumps({**context, key: context[key][:-60]}))
            refused = Client(self.programs, "--context", self.root / "cut.json").run("info")
            self.assertEqual((refused.returncode, words in refused.stderr), (1, True))

    def test_operator_can_set_up_only_a_host_without_the_service(self) -> None:
        self.assert_refused(self.remote("operator"), "h2", "--no-service")
        self.assert_refused(self.remote("operator"), "h2 --no-service --authenticate",
                            "needs the host service")
        self.assertIn("the host does not authenticate",
                      self.remote("operator").run(f"{self.setup} h2 --no-service").stderr)
        self.assertIn("h2", self.nodes[0].names("host"))
        self.assertEqual([name for name in self.files() if name.startswith("etc/dnvme")], [])

    def test_dry_run_and_bad_input_change_nothing(self) -> None:
        plan = self.remote("admin").ctl(f"{self.setup} h3 --heads --dry-run")
        self.assertIn("register host h3", plan)
        self.assertEqual(self.files(), {})
        self.assertNotIn("h3", self.nodes[0].names("host"))
        self.nodes[0].ctl(f"host create taken --nqn {nqn('taken')}")
        self.assert_refused(self.remote("admin"), "taken", "already exists")
        self.assert_refused(self.remote("admin"), "Bad/Name", "name")

    def test_secret_for_other_storage_is_kept(self) -> None:
        (self.nvme / "hostnqn").write_text(nqn("h4"))
        (self.nvme / "config.json").write_text(
            json.dumps([{"hostnqn": nqn("h4"), "dhchap_key": "DHHC-1:00:other:"}]))
        self.assert_refused(self.remote("admin"), "h4 --authenticate", "has another secret")


if __name__ == "__main__":
    main()
