#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Authentication and roles of the API on TCP, in a cluster of one simulated node.

    access_test.py BIN-DIRECTORY [UNITTEST-ARGUMENT...]
"""

import re
import time
import unittest
from pathlib import Path

from sim_cluster import Node, SimClusterCase, main, nqn, wait_until
from tls_client import ApiClient, Identity, etcd_accepts, openssl, sign_again

PROTOS = Path(__file__).resolve().parents[4] / "user/proto/dnvme/v1"

# These lists restate the manual. Do not derive them from the daemon's table.
EVERY_ROLE = set("GetInfo ListHosts ListVolumes".split())
HOST = EVERY_ROLE | {"GetHostSecret", "ExamineReplicas", "ReportReplicas", "SetUpHost"}
VIEWER = EVERY_ROLE | set("""GetCluster GetMembership GetStatus ListDisks ListHeads ListJobs
    ListNodes ListSnapshots WaitJob WatchEvents GetIoStats GetMetrics GetFeatureLevel""".split())
OPERATOR = VIEWER | set("""ActivateVolume AttachVolume CreateHost CreateSnapshot CreateVolume
    DeleteHost DeleteSnapshot DeleteVolume DetachVolume ExportSnapshot FlattenVolume ImportSnapshot
    RenameVolume ResizeVolume RevertVolume SetVolume SetHost GetHostSecret
    GetConnectionProperties ExamineReplicas ReportReplicas ImportImage SyncMigration
    SetUpHost ReportTransfer""".split())
ADMIN = OPERATOR | set("""ActivatePath BackupCluster CheckPools CreateCredential CreateDisk
    CreateHead CreateNode CreatePath CreateToken DeleteDisk DeleteHead DeleteNode DeletePath
    DrainNode ListCredentials MigrateStore RebalanceNode RepairVolume ReplaceDisk RestoreCluster
    RevokeCredential ScrubVolume SetDisk SetHead SetMaintenance SetNode SetPath
    RotateClusterKey ImportVolume StartMigration DecideMigration ScanDisks
    RecoverCluster HoldFeatureLevel RotateAuthority CancelJob""".split())
JOIN = {"AdmitNode"}
UNIX_SOCKET_ONLY = {"InitCluster", "JoinCluster"}

REFUSAL = re.compile("access denied: |Handshake failed")


def all_methods() -> dict[str, str]:
    """Maps the name of each method of the API to "Service/Method"."""
    methods = {}
    for path in PROTOS.glob("*.proto"):
        for service, body in re.findall(r"^service (\w+) {(.*?)^}", path.read_text(), re.M | re.S):
            for name in re.findall(r"^\s*rpc (\w+)", body, re.M):
                assert name not in methods, f"two services have the method {name}"
                methods[name] = f"{service}/{name}"
    return methods


class AccessTest(SimClusterCase):
    """The volumes v1 and v2 are attached to the hosts h1 and h2. v3 is not attached."""

    node: Node
    authority: Identity
    identities: dict[str, Identity]

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.node = node = cls.start_node()
        node.ctl(f"cluster init {node.options}")
        node.ctl("disk create /dev/sim0")
        for volume in ("v1", "v2", "v3"):
            node.ctl(f"volume create {volume} --size 1G")
        for volume, host in (("v1", "h1"), ("v2", "h2")):
            node.ctl(f"host create {host} --nqn {nqn(host)}")
            node.ctl(f"volume attach {volume} {host}")
        cls.authority = node.authority()
        cls.identities = {role: cls.create_credential(f"the-{role}", f"--role {role}")
                          for role in ("admin", "operator", "viewer")}
        cls.identities["host"] = cls.create_credential("the-host", "--role host --host h1")
        cls.identities["join"] = Identity.of_token(cls.create_token())

    def connect(self, identity: Identity | None) -> ApiClient:
        return ApiClient(self.node.port, self.authority.certificate, identity)

    def call(self, identity: Identity | None, method: str = "Dnvme/GetInfo") -> str:
        with self.connect(identity) as client:
            return client.call(method)

    def assert_refused(self, identity: Identity | None, code: str) -> None:
        """A failed handshake is UNAVAILABLE, so a valid client shows that the API is up."""
        start = len(self.node.log())
        for method in ("Dnvme/GetInfo", "Dnvme/ListVolumes", "Transfers/ExportSnapshot",
                       "Access/CreateToken", "Access/AdmitNode"):
            self.assertEqual(self.call(identity, method), code, method)
        self.assertEqual(self.call(self.identities["viewer"]), "OK")
        wait_until("the refusal is logged", lambda: REFUSAL.search(self.node.log(), start))

    def test_node_of_a_lower_feature_level_cannot_join(self) -> None:
        """The empty request is examined only if the level is sufficient."""
        level = self.node.json("cluster feature-level")["level"]
        with self.connect(self.identities["join"]) as client:
            self.assertEqual(client.call("Access/AdmitNode"), "FAILED_PRECONDITION")
            for own, code in ((level - 1, "FAILED_PRECONDITION"), (level, "INVALID_ARGUMENT")):
                headers = {"dnvme-feature-level": str(own)}
                self.assertEqual(client.call("Access/AdmitNode", headers=headers), code, own)

    def test_every_method_has_an_expectation(self) -> None:
        self.assertEqual(set(all_methods()), ADMIN | JOIN | UNIX_SOCKET_ONLY)

    def test_each_role_against_each_method(self) -> None:
        expected = {"admin": ADMIN, "operator": OPERATOR, "viewer": VIEWER, "host": HOST,
                    "join": JOIN}
        for role, permitted in expected.items():
            with self.subTest(role), self.connect(self.identities[role]) as client:
                # The dry run keeps the authority of this class.
                codes = {name: client.call(path, b"\x08\x01" if name == "RotateAuthority" else b"")
                         for name, path in all_methods().items()}
                # These codes would not show that the call has passed the access check.
                self.assertEqual({name: code for name, code in codes.items() if code in (
                    "UNAUTHENTICATED", "UNAVAILABLE", "UNIMPLEMENTED", "DEADLINE_EXCEEDED")}, {})
                self.assertEqual({name for name in codes if codes[name] != "PERMISSION_DENIED"},
                                 permitted)

    def test_host_sees_only_its_own_objects(self) -> None:
        self.assertEqual(self.remote("the-viewer").names("volume"), ["v1", "v2", "v3"])
        host = self.remote("the-host")
        self.assertEqual((host.names("volume"), host.names("host")), (["v1"], ["h1"]))
        for command in ("volume list v2", "volume list v1 v3", "host list h2"):
            self.assertNotRegex(host.run(command).stdout, r"\b(v2|v3|h2)\b")

    def test_host_gets_only_its_own_secret(self) -> None:
        for name in ("h1", "h2"):
            self.node.ctl(f"host set {name} --authenticate")
        host = self.remote("the-host")
        self.assertRegex(host.run("host secret h1").stdout, r"^DHHC-1:00:")
        refused = host.run("host secret h2")
        self.assertNotEqual(refused.returncode, 0)
        self.assertNotIn("DHHC", refused.stdout + refused.stderr)

    def test_new_host_does_not_inherit_a_credential(self) -> None:
        self.node.ctl(f"host create h3 --nqn {nqn('h3')}")
        self.create_credential("old-host", "--role host --host h3")
        self.assertEqual(self.remote("old-host").names("host"), ["h3"])
        self.node.ctl("host delete h3 --yes")
        self.node.ctl(f"host create h3 --nqn {nqn('h3')}")
        self.assertNotIn("h3", self.remote("old-host").run("host list").stdout)

    def test_changes_and_refusals_are_logged_with_the_caller(self) -> None:
        self.assertNotEqual(
            self.remote("the-viewer").run(f"host create h4 --nqn {nqn('h4')}").returncode, 0)
        self.remote("the-operator").ctl(f"host create h4 --nqn {nqn('h4')}")
        for line in (r"audit: the-operator \(operator\) from \S+: CreateHost name=.h4.: ok",
                     r"audit: local socket: CreateHost name=.h1.( \S+)*: ok",
                     r"CreateCredential name=.the-operator. role=ACCESS_ROLE_OPERATOR: ok",
                     r"access denied: .CreateHost.: .*the-viewer"):
            wait_until(f"the log has '{line}'", lambda: re.search(line, self.node.log()))

    def test_revoked_certificate(self) -> None:
        identity = self.create_credential("revoked", "--role admin")
        with self.connect(identity) as client:
            self.assertEqual(client.call("Dnvme/GetInfo"), "OK")
            self.node.ctl("credential revoke revoked")
            self.assertEqual(client.call("Dnvme/GetInfo"), "UNAUTHENTICATED")
        self.assert_refused(identity, "UNAUTHENTICATED")
        self.context_file("revoked").unlink()
        self.assertEqual(self.call(self.create_credential("revoked", "--role admin")), "OK")
        self.assert_refused(identity, "UNAUTHENTICATED")

    def test_expired_certificate(self) -> None:
        def warnings() -> list[str]:
            return [problem["name"] for problem in self.node.json("status")["problems"]
                    if problem["code"] == "CREDENTIAL_EXPIRING"]

        self.assertEqual(warnings(), [])
        identity = self.create_credential("brief", "--role admin --ttl 2s")
        expiry = self.credentials()["brief"]["expires_unix_s"]
        with self.connect(identity) as client:
            client.call("Dnvme/GetInfo")  # connects before the expiry, unless the machine is slow
            wait_until("the credential expires", lambda: time.time() > expiry + 1)
            self.assertIn(client.call("Dnvme/GetInfo"), ("UNAUTHENTICATED", "UNAVAILABLE"))
        self.assert_refused(identity, "UNAVAILABLE")
        self.assertIn("credential 'brief' has expired", self.remote("brief").run("status").stderr)
        wait_until("status warns", lambda: warnings() == ["brief"])
        self.node.ctl("credential revoke brief")
        wait_until("the warning ends", lambda: not warnings())

    def test_no_certificate(self) -> None:
        self.assert_refused(None, "UNAVAILABLE")

    def test_certificate_of_a_foreign_authority(self) -> None:
        """The foreign authority has the name of the cluster's, and the client that of an admin."""
        path = self.directory / "foreign.key"
        openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", path)
        foreign = Identity(openssl("x509", "-signkey", path, stdin=self.authority.certificate),
                           path.read_bytes())
        self.assert_refused(sign_again(self.identities["admin"], foreign, days=1), "UNAVAILABLE")

    def test_key_of_the_authority_grants_no_access(self) -> None:
        key = openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")
        forged = sign_again(self.identities["admin"]._replace(key=key), self.authority, days=1)
        self.assert_refused(forged, "UNAUTHENTICATED")

    def test_etcd_accepts_only_nodes(self) -> None:
        server = self.node.api_identity()
        for port in self.node.etcd_ports:
            for stranger in (None, self.identities["admin"], self.identities["join"], server):
                start = len(self.node.log())
                self.assertIs(etcd_accepts(port, stranger), False)
                wait_until("etcd logs it", lambda: "rejected connection" in self.node.log()[start:])
            self.assertTrue(etcd_accepts(port, self.node.etcd_identity()))

    def test_files_with_keys_are_private(self) -> None:
        for path in (self.context_file("the-admin"), self.node.state / "membership",
                     self.node.state / "node.key"):
            self.assertEqual(path.stat().st_mode & 0o077, 0, path)


class PublicMessagesTest(unittest.TestCase):
    @staticmethod
    def public_files() -> dict[str, str]:
        """The files that define a service, and all that they import."""
        texts = {path.name: path.read_text() for path in PROTOS.glob("*.proto")}
        names = [name for name, text in texts.items() if re.search(r"(?m)^service ", text)]
        for name in names:
            names += set(re.findall(r'import "dnvme/v1/(.*)"', texts[name])) - set(names)
        return {name: texts[name] for name in names}

    def test_api_uses_no_stored_record(self) -> None:
        self.assertEqual({name.removesuffix(".proto") for name in self.public_files()},
                         {"access", "api", "backup", "migration", "monitoring", "objects",
                          "transfer", "types"})

    def test_only_known_messages_have_secrets(self) -> None:
        field = r"(?m)^ +(?:repeated )?(?:string|bytes) \w*(secret|private_key|psk|_keys?) = "
        found = {name for text in self.public_files().values()
                 for name, body in re.findall(r"(?ms)^message (\w+) \{$(.*?)^\}", text)
                 if re.search(field, body)}
        self.assertEqual(found, {"Admission", "ClientContext", "HostSecret", "TransferEvent"})


if __name__ == "__main__":
    main()
