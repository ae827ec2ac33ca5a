#!/usr/bin/env python3
"""Long tests of the mount, for ci/soak: every program, random work for long, and servers that come and go meanwhile."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
import threading

import etcd_rig
import harness
from harness import Cluster, expect, wait_until
from mount_rig import Mount, read, skip_without_fuse
from postgres_rig import Postgres
from two_metadata import killed

# What works on through lost servers.
PROGRAMS = ("git", "tar", "rsync", "sqlite_killed", "editor", "append_together", "fio", "random_content", "random_names")


def test_programs() -> None:
    """DFS_FSX and DFS_PJDFSTEST name tests of other projects, which run too then."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, "--durability", "async") as mount:
        mount.programs()
        expect(cluster.good("ls", "-r") == b"", "the cluster is empty afterwards")


def test_random_work() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, "--durability", "async") as mount:
        mount.programs("sqlite_killed", "append_together", "random_content", "random_names", soak=True)


def soak_fsx(check: str, *config: str) -> None:
    if not os.environ.get("DFS_FSX"):
        raise harness.Skipped("DFS_FSX is not set")
    with Cluster(data=3, config=[harness.NEVER_EVICTS, *config]) as cluster, Mount(cluster) as mount:
        mount.programs(check, soak=True)


def test_fsx() -> None:
    soak_fsx("fsx")


def test_fsx_sealed() -> None:
    soak_fsx("fsx_variants", "data_transport=sealed")


def test_system_trees() -> None:
    """rsync copies them to one host, and back from another."""
    def rsync(*words: str) -> str:
        code, out, err = harness.run("rsync", "-aHXi", "--filter=-x! user.*", *words, timeout=5 * harness.COMMAND_S)
        expect(code == 0, f"rsync {words}: exit {code}: {err[-2000:]!r}")
        return str(out[:2000].decode(errors="replace"))

    if os.geteuid() != 0 or not shutil.which("rsync"):
        raise harness.Skipped("needs root and rsync")
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        with Mount(cluster, name="a") as a, Mount(cluster, name="b") as b:
            for tree, name in (("/usr/bin/", "bin/"), ("/usr/share/doc/", "doc/")):
                for source, copy in ((tree, a.file(name)), (b.file(name), cluster.file(name))):
                    expect(rsync(source, copy), f"nothing was copied to {copy}")
                    expect(not (changes := rsync(source, copy)), f"a second run changes {copy}: {changes}")
                changes = rsync("--checksum", "--delete", "--dry-run", tree, cluster.file(name))
                expect(not changes, f"the copy of {tree} differs: {changes}")


def transactions(postgres: Postgres) -> int:
    return postgres.number("SELECT count(*) FROM pgbench_history")


def work(postgres: Postgres, count: int) -> int:
    """Waits for so many more transactions, and returns how many are committed at least."""
    goal = transactions(postgres) + count
    wait_until(lambda: transactions(postgres) >= goal, 60, "pgbench makes progress")
    return goal


def check_database(postgres: Postgres, committed: int) -> None:
    with postgres.running():
        postgres.good("pg_amcheck", "--install-missing", "--heapallindexed", "--parent-check")
        expect(transactions(postgres) >= committed, "committed transactions were lost")
        sums = {postgres.number(f"SELECT sum({column}) FROM pgbench_{table}") for column, table in (
            ("abalance", "accounts"), ("bbalance", "branches"), ("tbalance", "tellers"), ("delta", "history"))}
        expect(len(sums) == 1, f"the balances disagree: {sums}")
    postgres.good("pg_checksums", "--check")


def test_postgres() -> None:
    """pgbench runs while a data server and the leader are killed. Then the database recovers on a fresh mount."""
    if not etcd_rig.is_installed():
        raise harness.Skipped("etcd is not installed")
    with Cluster(data=4, metadata=3, config=[harness.EVICTS]) as cluster:
        os.chmod(cluster.top, 0o711)
        with Mount(cluster) as mount:
            postgres = Postgres(mount.file("db"), cluster.file("postgres.log"))
            with postgres.running(crashes=True):
                postgres.good("pgbench", "--initialize", "--scale=2")
                with postgres.background(signal.SIGTERM, "pgbench", "--no-vacuum", "--client=4", "--time=86400"):
                    work(postgres, 1000)
                    cluster.kill("d1")
                    work(postgres, 1000)
                    killed(cluster)
                    committed = work(postgres, 1000)
                    expect(b"ERROR:" not in read(postgres.log), f"a query failed: {postgres.log_tail()}")
        with Mount(cluster):
            check_database(postgres, committed)


def test_postgres_snapshots() -> None:
    """Each of 20 snapshots that are taken under pgbench, with a failover among them, is a database that recovers."""
    if not etcd_rig.is_installed():
        raise harness.Skipped("etcd is not installed")
    with Cluster(data=3, metadata=3, config=[harness.NEVER_EVICTS]) as cluster:
        os.chmod(cluster.top, 0o711)
        with Mount(cluster) as mount:
            postgres, committed = Postgres(mount.file("db"), cluster.file("postgres.log")), []
            with postgres.running(crashes=True):
                postgres.good("pgbench", "--initialize")
                with postgres.background(signal.SIGTERM, "pgbench", "--no-vacuum", "--client=4", "--time=86400"):
                    for number in range(20):
                        committed.append(work(postgres, 100))
                        cluster.good("snapshot", "create", "db", f"s{number}")
                        if number == 9:
                            killed(cluster)
            for number, goal in enumerate(committed):
                copy = cluster.file("copy")
                subprocess.run(["cp", "-a", mount.file(f"db/.snapshots/s{number}"), copy], check=True)
                check_database(postgres.at(copy), goal)
                shutil.rmtree(copy)


def test_writeback() -> None:
    """The kernel collects small writes, which only the private mode allows."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "mount_mode=private"]) as cluster, \
            Mount(cluster, "--durability", "async", "--kernel-batching") as mount:
        mount.programs()


def test_bad_days() -> None:
    """One server after the other is killed and started again, metadata too. No program hears of it."""
    with Cluster(data=4, config=[harness.EVICTS]) as cluster, Mount(cluster) as mount:
        ended = threading.Event()

        def kill() -> None:
            names = [name for name in cluster.daemons() if name != "auth"]
            while not ended.wait(3):
                names.append(names.pop(0))
                cluster.kill(names[0])
                ended.wait(1)
                cluster.up()

        killer = threading.Thread(target=kill)
        killer.start()
        try:
            mount.programs(*PROGRAMS)
        finally:
            ended.set()
            killer.join()


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
