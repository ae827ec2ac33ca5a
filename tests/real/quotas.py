#!/usr/bin/env python3
"""dfs du and dfs quota."""

from __future__ import annotations

import subprocess
import sys

import harness
from harness import Cluster, expect

COVERS = ["apps/cli/files/cmd_du.c", "apps/cli/files/cmd_quota.c", "apps/cli/files/usage.*", "apps/lib/quotas.c"]
TIER = "gate"


def check_du(cluster: Cluster) -> None:
    for path, size in (("p/a/f", 700), ("p/a/f", 300), ("p/b/deep/g", 600), ("p/c/h", 0)):
        cluster.good("put", "-", path, stdin=bytes(size))
    rows = [(row["path"], row["size"], row["files"], row["trash"]) for row in cluster.json("du", "/p/", "-d", 1)]
    expect(rows == [("p", 900, 3, 700), ("p/a", 300, 1, 700), ("p/b", 600, 1, 0), ("p/c", 0, 1, 0)], rows)
    expect(len(cluster.json("du", "-d", 9)) == 6 and len(cluster.json("du", "p/a/f", "-d", 1)) == 1, "du --depth")
    expect(cluster.json("du", "--account")[0]["size"] == 1600, "an account's usage includes its trash")
    code, out, err = cluster.dfs("du", "missing", "p")
    expect(code == 3 and b"NOT_FOUND" in err and out.endswith(b"  /p\n"), (code, out, err))


def check_bad_input(cluster: Cluster) -> None:
    for words in (["set", "p"], ["set", "--size", "1GB"], ["set", "", "--size", "1GB"], ["set", "p", "--size", "much"],
                  ["set", "p", "--files", "-1"], ["unset", "p", "--files", "1"], ["sett"], ["list", "p"],
                  ["set", "p", "--links", "1"]):
        cluster.bad(2, "dfs: quota", "quota", *words)
    cluster.bad(3, "NOT_FOUND", "quota", "set", "missing", "--size", "1GB")
    cluster.bad(3, "only a directory", "quota", "set", "p/a/f", "--size", "1GB")
    cluster.bad(3, "invalid account", "quota", "set", "--account", "a" * 65, "--size", "1GB")
    expect(cluster.json("quota", "list") == [], "a refused command has set a quota")


def check_limits(cluster: Cluster) -> None:
    cluster.good("quota", "set", "p", "--size", "1KB")
    cluster.good("quota", "set", "p", "--files", "10")
    cluster.good("quota", "set", "--account", "admin", "--size", "5MB")
    before = cluster.json("quota", "list")
    expect([(row["max_size"], row["max_files"]) for row in before] == [(1000, 10), (5_000_000, None)], before)
    cluster.kill("meta")
    cluster.up()
    expect(cluster.json("quota", "list") == before, "a restart has changed the quotas")
    expect(b" 90%  /p\n" in cluster.good("quota"), "the table lacks the directory")
    cluster.bad(3, "directory /p uses 900 B of 1.0 KB", "put", "-", "p/new", stdin=bytes(101))
    cluster.good("put", "-", "p/new", stdin=bytes(100))
    cluster.bad(3, "QUOTA_EXCEEDED", "restore", "p/a/f")
    with open("/dev/zero", "rb") as endless:
        done = subprocess.run([harness.program("dfs"), "put", "-", "zeros", "--profile", cluster.path("profile.json")],
                              stdin=endless, capture_output=True, timeout=harness.COMMAND_S, check=False)
    expect(done.returncode == 3 and b"account admin" in done.stderr, done)
    cluster.good("quota", "unset", "p")
    cluster.good("restore", "p/a/f")


def check_links(cluster: Cluster) -> None:
    row = cluster.json("quota", "set", "--account", "admin", "--links", "1")[0]
    expect((row["links"], row["max_links"], row["max_size"]) == (0, 1, 5_000_000), row)
    cluster.good("ln", "p/c/h", "p/c/second")
    cluster.bad(3, "account admin uses 1 of 1 hard links", "ln", "p/c/h", "p/c/third")
    expect(b"account admin (1 of 1 hard links)\n" in cluster.good("quota"), "the table lacks the links")
    cluster.good("quota", "set", "--account", "ann", "--links", "0")
    cluster.good("quota", "unset", "--account", "ann")
    expect([row["account"] for row in cluster.json("quota", "list", "--account")] == ["admin"], "unset left a limit")


def check_pages(cluster: Cluster) -> None:
    paths = [f"many/{number:02}{'x' * 1000}" for number in range(40)]
    cluster.good("mkdir", "-p", *reversed(paths))
    for path in paths:
        cluster.good("quota", "set", path, "--files", "1")
    expect([row.get("path") for row in cluster.json("quota", "list")] == [*paths, None], "a list of two pages")


def test_commands() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "list_page=2", "data_transport=sealed"]) as cluster:
        check_du(cluster)
        check_bad_input(cluster)
        check_limits(cluster)
        check_links(cluster)
        check_pages(cluster)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
