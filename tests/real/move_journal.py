#!/usr/bin/env python3
"""The journal of a metadata server moves to etcd and back. Every file stays whole."""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import sys

import harness
from etcd_rig import Etcd, is_installed
from harness import Cluster, expect, program, run, wait_until

COVERS = ["apps/dfs_meta.c", "core/meta/journal/check.*", "net_real/etcd/*"]
TIER = "gate"
SANITIZED_TIER = "gate"


def files_of(cluster: Cluster) -> dict[str, str]:
    """Each file with the digest of what `dfs get` gives."""
    found = {}
    for name in cluster.good("ls", "-r").decode().splitlines():
        found[name] = hashlib.sha256(cluster.good("get", name, "-")).hexdigest()
    return found


def move(cluster: Cluster, to: str) -> None:
    code, _, err = run(program("dfs-meta"), "--config", cluster.path("meta.json"), "--move-journal", to, timeout=harness.COMMAND_S)
    expect(code == 0 and b"the journal was moved" in err, f"--move-journal {to}: exit {code}: {err.decode()}")


def use_etcd(cluster: Cluster, etcd: Etcd) -> None:
    for key, value in (("journal", "etcd"), ("journal_servers", etcd.urls), ("journal_ca", etcd.file("ca.pem")),
                       ("journal_certificate", etcd.file("node.pem")), ("journal_key", etcd.file("node.key")), ("checkpoint_copies", 1)):
        cluster.set("meta", key, value)


def share_journal(cluster: Cluster, etcd: Etcd) -> None:
    """Metadata stops, and its journal moves to etcd."""
    cluster.stop("meta")
    use_etcd(cluster, etcd)
    move(cluster, "etcd")


def use_none(cluster: Cluster) -> None:
    with open(cluster.path("meta.json"), encoding="utf-8") as file:
        config = json.load(file)
    with open(cluster.path("meta.json"), "w", encoding="utf-8") as file:
        json.dump({key: value for key, value in config.items() if not key.startswith("journal")}, file)


@harness.tier(sanitized="soak")
def test_there_and_back() -> None:
    with Etcd() as etcd, Cluster(data=3) as cluster:
        for number in range(20):
            cluster.good("put", cluster.random_file(f"f{number}", 1000 + 30000 * number), f"folder/f{number}")
        cluster.good("rm", "folder/f3")
        before = files_of(cluster)
        share_journal(cluster, etcd)
        cluster.up()
        expect(files_of(cluster) == before, "the files are whole with the journal in etcd")
        expect(len(cluster.status()["metadata"]) == 1, "dfs status names the metadata server")

        cluster.good("put", cluster.file("f5"), "new")
        cluster.good("mv", "folder/f4", "moved")
        there = files_of(cluster)
        cluster.kill("meta")  # what was acknowledged is in etcd, not in the directory
        cluster.up()
        expect(files_of(cluster) == there, "the files are whole after a crash")
        cluster.stop("meta")
        use_none(cluster)
        code, _, err = run(program("dfs-meta"), "--config", cluster.path("meta.json"), timeout=harness.COMMAND_S)
        expect(code != 0 and b"--move-journal" in err, f"a directory without its journal is not served: exit {code}: {err.decode()}")
        use_etcd(cluster, etcd)
        move(cluster, "local")
        use_none(cluster)
        cluster.up()
        expect(files_of(cluster) == there, "the files are whole with the journal in the directory again")
        cluster.good("rm", "moved")
        del there["moved"]
        share_journal(cluster, etcd)
        cluster.up()
        expect(files_of(cluster) == there, "the journal moves into the same etcd a second time")


@harness.tier(sanitized="soak")
def test_backup() -> None:
    """A backup of a server with a shared journal is one like any other."""
    with Etcd(members=1) as etcd, Cluster(data=3) as cluster:
        share_journal(cluster, etcd)
        cluster.up()
        for number in range(5):
            cluster.good("put", cluster.random_file(f"f{number}", 100000), f"f{number}")
        before = files_of(cluster)
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        cluster.good("put", cluster.file("f1"), "newer")
        cluster.stop("meta")
        use_none(cluster)
        cluster.set("meta", "data_dir", "restored")
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("restored"))
        cluster.up()
        expect(files_of(cluster) == before, "the files of the backup are whole")

        cluster.stop("meta")
        use_etcd(cluster, etcd)
        command = (program("dfs-meta"), "--config", cluster.path("meta.json"), "--move-journal", "etcd")
        code, _, err = run(*command)
        expect(code != 0 and b"--force" in err, f"the newer journal in etcd is kept: exit {code}: {err.decode()}")
        expect(run(*command, "--force")[0] == 0, "--force replaces it")
        cluster.up()
        expect(files_of(cluster) == before, "the newer journal is not replayed over the backup")

        with Etcd(members=1) as other:
            cluster.stop("meta")
            cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("again"))
            cluster.set("meta", "data_dir", "again")
            use_etcd(cluster, other)
            move(cluster, "etcd")
            cluster.up()
            expect(files_of(cluster) == before, "the files of the backup are whole with a new shared journal")
            wait_until(lambda: not os.path.exists(cluster.path("again/restored")), 10, "only the first start is that of a restored directory")


def test_restart_before_data_servers_join() -> None:
    """Data servers have seen a newer journal than the backup, and meet only the second leader after the restore."""
    with Etcd(members=1) as etcd, Cluster(data=3) as cluster:
        cluster.good("put", cluster.random_file("f", 1000), "f")
        before = files_of(cluster)
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        cluster.good("put", cluster.file("f"), "newer")
        for name in ("meta", "d1", "d2", "d3"):
            cluster.stop(name)
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("restored"))
        cluster.set("meta", "data_dir", "restored")
        use_etcd(cluster, etcd)
        move(cluster, "etcd")
        with subprocess.Popen([program("dfs-meta"), "--config", cluster.path("meta.json")]) as first:
            try:
                wait_until(lambda: not os.path.exists(cluster.path("restored/restored")), 120, "the first start serves")
            finally:
                first.kill()
        cluster.up()
        expect(files_of(cluster) == before, "the files of the backup are whole")


def test_advertise_leads_to_this_host_only() -> None:
    """Debian's /etc/hosts has 127.0.1.1 for the name of the host."""
    with Cluster(data=1) as cluster:
        cluster.set("meta", "journal", "etcd")
        cluster.set("meta", "journal_servers", "http://127.0.0.1:1")
        cluster.set("meta", "listen", "0.0.0.0:7401")
        cluster.set("meta", "advertise", "localhost:7401")
        code, _, err = run(program("dfs-meta"), "--config", cluster.path("meta.json"), "--check-config")
        expect(code != 0 and b"advertise" in err and b"IP address" in err, f"exit {code}: {err.decode()}")


def test_etcd_is_lost() -> None:
    """All members of etcd are gone for good. The newest checkpoint of a metadata server is left."""
    with Cluster(data=3) as cluster:
        for number in range(5):
            cluster.good("put", cluster.random_file(f"f{number}", 100000), f"f{number}")
        with Etcd(members=1) as etcd:
            share_journal(cluster, etcd)
            cluster.up()
            cluster.good("put", cluster.file("f1"), "newer")
            before = files_of(cluster)
            cluster.stop("meta")  # writes a checkpoint
        use_none(cluster)
        cluster.good("meta", "restore", cluster.daemons_file("meta", "data_dir"), "--dir", cluster.path("again"))
        cluster.set("meta", "data_dir", "again")
        cluster.up()
        expect(files_of(cluster) == before, "the files of the checkpoint are whole")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
