#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Migration between two clusters of one simulated node each. No data is involved.

    migration_test.py BIN-DIRECTORY
"""

from typing import Any

from sim_cluster import Node, SimClusterCase, main, nqn, wait_until


class MigrationTest(SimClusterCase):
    source: Node
    destination: Node

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.source, cls.destination = cls.start_node(), cls.start_node()
        for node in cls.nodes:
            node.ctl(f"cluster init {node.options}")
            for number in (0, 1):
                node.retry(f"disk create /dev/sim{number} --name d{number}")
            node.retry(f"credential create other --role operator --file {cls.context(node)}")
        cls.source.retry(f"host create h1 --nqn {nqn('h1')} --authenticate")

    @classmethod
    def context(cls, node: Node) -> str:
        return str(cls.context_file(node.name))

    def setUp(self) -> None:
        self.source.retry("volume create v1 --size 1G")

    def tearDown(self) -> None:
        for node in self.nodes:
            node.run("migration abort --all --yes")
            for name in node.names("volume"):
                node.run(f"volume detach {name} h1")
                node.retry(f"volume delete {name} --yes")
        super().tearDown()

    def start(self, options: str = "v1") -> None:
        self.source.ctl(f"migration start {options} --to {self.context(self.destination)} --wait")

    def migration(self) -> Any:
        return self.source.json("volume show v1")["migration"]

    def refusal(self, node: Node, command: str) -> str:
        done = node.run(command)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def wait_only_in(self, node: Node, *names: str) -> None:
        wait_until(f"only {node.name} has the volumes", lambda: all(
            one.names("volume") == (list(names) if one is node else []) for one in self.nodes))
        self.assertEqual(node.json("migration list")["migrations"], [])

    def test_all_volumes_move_and_come_back(self) -> None:
        self.source.retry("volume create v2 --size 1G --redundancy none")
        before = self.source.json("volume show v1")
        self.start("--all --legs 2 --encrypt")
        self.assertIn("cutover", self.refusal(self.source, "migration commit --all --yes"))
        self.assertIn("source", self.refusal(self.destination, "migration cutover v1"))
        self.source.ctl("migration cutover --all")
        self.source.ctl("migration commit --all --yes")
        self.wait_only_in(self.destination, "v1", "v2")
        after = self.destination.json("volume show v1")
        self.assertEqual((after["subsystem_nqn"], after["volume"]["uuid"]),
                         (before["subsystem_nqn"], before["volume"]["uuid"]))
        self.assertEqual(len(after["volume"]["legs"]), 2)
        self.assertRegex(self.destination.log(),
                         f"audit: .*SyncMigration.*{after['volume']['uuid']}")

        self.destination.ctl(f"migration start --all --to {self.context(self.source)} --wait")
        self.destination.ctl("migration cutover --all")
        self.destination.ctl("migration commit --all --yes")
        self.wait_only_in(self.source, "v1", "v2")

    def test_options_and_the_result_are_kept(self) -> None:
        self.source.retry("volume create v2 --size 1G --preallocate --rebuild-rate 7M --label a=b")
        self.start("v2")
        job = "migration:" + self.source.json("volume show v2")["volume"]["uuid"]
        self.assertIn("migration abort", self.refusal(self.source, f"job cancel {job}"))
        self.source.ctl("migration cutover v2")
        self.source.ctl("migration commit v2 --yes")
        self.source.retry("volume delete v1 --yes")
        self.wait_only_in(self.destination, "v2")
        volume = self.destination.json("volume show v2")["volume"]
        leg = volume["legs"][0]
        self.assertEqual((leg["preallocate"], leg["rebuild_bytes_per_s"], volume["labels"]),
                         (True, 7 << 20, {"a": "b"}))
        for node in self.nodes:
            self.assertEqual([(one["state"], one["result"]) for one
                              in node.json("job list --all")["jobs"] if one["id"] == job],
                             [("succeeded", "committed")])

    def test_abort_before_and_after_the_cutover(self) -> None:
        for cuts_over in (False, True):
            self.start()
            if cuts_over:
                self.source.ctl("migration cutover v1")
                wait_until("the source is in sync", lambda: self.migration()["in_sync"])
            self.source.ctl("migration abort v1")
            self.wait_only_in(self.source, "v1")

    def test_only_current_copy_is_never_deleted(self) -> None:
        self.start()
        self.source.ctl("migration cutover v1")
        self.assertIn("only current copy",
                      self.refusal(self.destination, "migration abort v1 --force --yes"))
        self.destination.ctl("migration commit v1 --force --yes")
        self.destination.retry("volume delete v1 --yes")
        self.assertIn("not available", self.refusal(self.source, "migration commit v1 --yes"))
        self.source.ctl("migration abort v1 --force --yes")
        self.wait_only_in(self.source, "v1")

    def test_source_stops_serving_after_a_forced_commit(self) -> None:
        self.start()
        self.assertIn("is available", self.refusal(self.source, "migration abort v1 --force --yes"))
        wait_until("the destination knows that it is complete", lambda: self.destination.run(
            "migration commit v1 --force --yes").returncode == 0)
        wait_until("the source gives up", lambda: self.migration()["state"] == "on-destination")
        self.source.ctl("migration commit v1 --yes")
        self.wait_only_in(self.destination, "v1")

    def test_credential_can_be_replaced(self) -> None:
        context = self.context_file("short")
        self.destination.retry(f"credential create short --role operator --file {context}")
        self.source.ctl(f"migration start v1 --to {context} --wait")
        self.destination.retry("credential revoke short")
        wait_until("it is revoked", lambda: "revoked" in self.migration().get("problem", ""))
        self.assertIn("another cluster", self.refusal(
            self.source, f"migration start v1 --to {self.context(self.source)}"))
        self.start("--all")
        self.source.ctl("migration abort v1")
        self.wait_only_in(self.source, "v1")

    def test_cutover_needs_a_path_from_each_host(self) -> None:
        self.source.retry("volume attach v1 h1")
        self.start()
        self.assertEqual(self.destination.ctl("host secret h1"), self.source.ctl("host secret h1"))
        self.assertIn("h1 has no path", self.refusal(self.source, "migration cutover v1"))
        self.source.ctl("migration abort v1")
        self.wait_only_in(self.source, "v1")

    def test_other_changes_are_refused(self) -> None:
        self.start()
        for node in self.nodes:
            for command in ("volume resize v1 --size 2G", "snapshot create v1 s",
                            "volume delete v1 --yes", "volume set v1 --legs 2"):
                self.assertIn("migrat", self.refusal(node, command))
        self.source.ctl("migration abort v1")
        self.wait_only_in(self.source, "v1")

    def test_bad_destination_changes_nothing(self) -> None:
        start = "migration start v1 --to"
        self.assertIn("same identity",
                      self.refusal(self.source, f"{start} {self.context(self.source)}"))
        self.destination.retry("volume create v1 --size 1G")
        self.assertIn("exists",
                      self.refusal(self.source, f"{start} {self.context(self.destination)}"))
        self.assertEqual(self.source.json("migration list")["migrations"], [])


if __name__ == "__main__":
    main()
