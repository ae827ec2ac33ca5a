#!/usr/bin/env python3
"""The trash yields to a directory's limit and to writes on a full disk, and the commands say so."""

from __future__ import annotations

import sys

import harness
from harness import Cluster, expect, wait_until

COVERS = ["core/meta/reclaim/*", "core/meta/content/shortage.*", "apps/cli/files/cmd_quota.c", "apps/cli/trash/gaps.*"]
TIER = "gate"


def check_directory(cluster: Cluster) -> None:
    cluster.good("mkdir", "small")
    cluster.bad(2, "--trash is for directories", "quota", "set", "--account", "admin", "--trash", "1KB")
    expect(b"(at most 2.0 KB of trash)" in cluster.good("quota", "set", "small", "--trash", "2KB"), "the table")
    expect(cluster.json("quota", "set", "small", "--size", "1MB")[0]["max_trash"] == 2000, "an omitted limit stays")
    for _ in range(5):
        cluster.good("put", "-", "small/f", stdin=bytes(1000))
    wait_until(lambda: cluster.json("quota", "list")[0]["trash"] == 2000, 10, "the excess expires")
    cluster.good("put", "-", "small/large", stdin=bytes(3000))
    cluster.good("rm", "small/large")
    wait_until(lambda: b"small/large" not in cluster.good("trash", "ls", "small"), 10, "the large file expires")
    expect(cluster.json("quota", "list")[0]["trash"] == 2000, "older versions have expired with it")
    expect(b"trash of /small is limited to 2.0 KB" in cluster.dfs("restore", "-r", "small")[2], "restore warns")
    expect(b"warning" not in cluster.dfs("restore", "-r", "other")[2], "the limit does not apply there")
    cluster.good("quota", "unset", "small")
    expect(cluster.json("quota", "list") == [], "unset removes the limit")


def test_limits() -> None:
    with Cluster(data=1, config=["capacity=10MB", harness.EVICTS]) as cluster:
        check_directory(cluster)
        source = cluster.random_file("source", 2_000_000)
        for number in range(7):
            cluster.good("put", source, f"f{number}")
            cluster.good("rm", f"f{number}")
        expect(b"expire early when writes need" in cluster.dfs("df")[2], "df names the trash")
        expect("TRASH_EXPIRED_EARLY" in cluster.checks(), f"{cluster.checks()}")
        expect(b"reaches back only to" in cluster.dfs("status", "--timeout", "2m")[1], "the status names the trash")
        expect(b"have expired early" in cluster.dfs("restore", "-r", "--dry-run", "/")[2], "restore warns")
        cluster.good("restore", "f6")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
