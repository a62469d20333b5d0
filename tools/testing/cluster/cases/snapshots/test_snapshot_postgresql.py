# SPDX-License-Identifier: Apache-2.0
"""ext4 and PostgreSQL recover from the clones of a group snapshot that was taken under load."""

from __future__ import annotations

import subprocess

from cases.failover.test_owner_change import MultiNode
from stage import SOURCE, wait_until
from stage.snapshots import connect, delete_snapshots

# The server does not run as root, and other users may be unable to reach the cache.
PROGRAMS = "/run/postgresql-programs"
AS_USER = ("cd /; setpriv --reuid=nobody --regid=nogroup --clear-groups "
           f"env LC_ALL=C PGHOST=/tmp PGDATABASE=postgres PGDATA=/run/data/pg {PROGRAMS}/"
           "usr/lib/postgresql/*/bin/")
START = ("pg_ctl start --wait --timeout 600 --log /tmp/postgresql.log "
         "-o '-k /tmp -c listen_addresses= -c jit=off -c shared_buffers=1MB'")
# Each transaction of pgbench keeps these four sums equal.
SUMS = ("select (select sum(abalance) from pgbench_accounts), "
        "(select sum(tbalance) from pgbench_tellers), "
        "(select sum(bbalance) from pgbench_branches), (select sum(delta) from pgbench_history)")


class SnapshotPostgresqlTest(MultiNode):
    """store1 owns the volume with the data, and store2 the one with the write-ahead log."""

    leaves_guests = False

    def test_recovery_from_clones(self) -> None:
        first, run = self.nodes[0], self.host.machine.run
        self.provide_programs()
        for name, node in (("data", "store1"), ("wal", "store2")):
            first.ctl(f"volume create {name} --size 192M --legs 2 --redundancy none --standbys 0 "
                      f"--node {node}")
            device, _ = connect(first, self.host, name)
            run(f"mkfs.ext4 -q {device} && mkdir -p /run/{name} && mount {device} /run/{name} && "
                f"chown nobody /run/{name}")
        self.postgresql("initdb --waldir /run/wal/pg --wal-segsize 1 --data-checksums --no-sync")
        run("sync")
        self.postgresql(START)
        self.postgresql("pgbench --initialize --quiet --init-steps dtGp")

        pgbench = self.host.machine.start(f"{AS_USER}pgbench --no-vacuum --client 2 --time 3600")
        self.wait_transactions(50)
        committed = self.transactions()
        first.ctl("snapshot create data,wal s1")
        self.wait_transactions(50)
        self.assertFalse(pgbench.ended(), pgbench.output("stderr"))
        pgbench.kill()
        self.postgresql("pg_ctl stop --wait --timeout 600 --mode immediate")
        run("umount /run/data /run/wal")

        self.recover(committed)
        delete_snapshots(first)
        self.delete_all()

    def recover(self, committed: int) -> None:
        first, run = self.nodes[0], self.host.machine.run
        for name in ("data", "wal"):
            first.ctl(f"volume create {name}-clone --from {name}@s1")
            device, _ = connect(first, self.host, f"{name}-clone")
            # The first mount replays the journal.
            run(f"mount {device} /run/{name} && umount /run/{name} && e2fsck -f -n {device} && "
                f"mount {device} /run/{name}")
        run("rm /tmp/postgresql.log /run/data/pg/postmaster.pid")
        self.postgresql(START)
        self.assertIn("redo done", run("cat /tmp/postgresql.log").stdout)
        self.assertGreaterEqual(self.transactions(), committed)
        self.assertEqual(len(set(self.query(SUMS).split("|"))), 1, "the balances differ")
        self.postgresql("pg_ctl stop --wait --timeout 600")
        self.postgresql("pg_checksums --check")
        run("umount /run/data /run/wal")

    def provide_programs(self) -> None:
        fetched = subprocess.run([SOURCE / "tools/setup/fetch-postgresql"], capture_output=True,
                                 text=True, check=False)
        if fetched.returncode != 0:
            self.skipTest(f"PostgreSQL is missing: {fetched.stderr.strip()}")
        self.host.machine.run(f"mkdir -p {PROGRAMS} && chmod 1777 /tmp /dev/shm && "
                              f"mount --bind {fetched.stdout.strip()} {PROGRAMS}")

    def postgresql(self, command: str) -> str:
        return self.host.machine.run(AS_USER + command).stdout.strip()

    def query(self, statement: str) -> str:
        return self.postgresql(f"psql --no-psqlrc --tuples-only --no-align -c '{statement}'")

    def transactions(self) -> int:
        return int(self.query("select count(*) from pgbench_history"))

    def wait_transactions(self, more: int) -> None:
        wanted = self.transactions() + more
        wait_until("pgbench makes progress", lambda: self.transactions() >= wanted)
