#!/usr/bin/env python3
"""Programs, commands and metrics show the project's version. upgrade.py checks clusters of mixed versions."""

from __future__ import annotations

import os
import re
import sys

import harness
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until
from releases import current_version
from status_page import fetch

COVERS = ["CMakeLists.txt", "apps/common/release.*", "apps/common/status/versions.*", "apps/common/daemon/monitor.*",
          "apps/cli/admin/cmd_health.c", "apps/cli/admin/cmd_node.c", "apps/mount/options.c", "core/wire/release.*",
          "core/meta/access/releases.*"]
TIER = "quick"

VERSION = current_version()


def test_programs() -> None:
    """All name the same commit, unless the source is not a checkout."""
    line = run(program("dfs"), "--version")[1].decode()
    expect(re.fullmatch(rf"dfs {re.escape(VERSION)}( \([0-9a-f]+\))?\n", line), line)
    for name in ("dfs-auth", "dfs-meta", "dfs-data", "dfs-control", "mount.dfs"):
        if name != "mount.dfs" or os.path.exists(program(name)):
            found = run(program(name), "--version")[1].decode()
            expect(found == name + line.removeprefix("dfs"), f"{found} beside {line}")


def test_servers() -> None:
    with Cluster(data=2, config=(NEVER_EVICTS, "replication=1")) as cluster:
        for name in cluster.daemons():
            expect(f'\ndfs_build_info{{version="{VERSION}"}} 1\n' in fetch(cluster, "/metrics", name)[1], name)
        status = cluster.status()
        expect(status["versions"] == {"mixed": False, "metadata": {VERSION: 1}, "auth": {VERSION: 1},
                                      "data": {VERSION: 2}} and status["auth"][0]["version"] == VERSION, f"{status}")
        text = cluster.dfs("status", "--timeout", "2m")[1].decode()
        expect(f"\nversion  {VERSION} on all servers\n" in text, text)
        header, *rows = (line.split()[-2:] for line in cluster.good("node", "list").decode().splitlines())
        expect(header == ["DISK", "VERSION"] and [version for _, version in rows] == [VERSION] * 2, f"{rows}")

        # Versions are not journaled, so a new leader knows only those of the servers that have joined it.
        for name in ("d2", "meta"):
            cluster.stop(name)
        cluster.up_without_waiting("meta")
        wait_until(lambda: cluster.status()["versions"]["data"] == {VERSION: 1, "unknown": 1}, 10, "d1 rejoins")
        listed = {node["name"]: node["version"] for node in cluster.json("node", "list")}
        expect(listed == {"d1": VERSION, "d2": None}, f"{listed}")
        expect(cluster.status()["versions"]["mixed"] is None, "an unknown version is neither equal nor different")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
