#!/usr/bin/env python3
"""Which files dfs restore brings back, and what it says about the others."""

from __future__ import annotations

import ctypes
import json
import os
import shlex
import sys
import time
from typing import Any

import harness
from harness import Cluster, expect

COVERS = ["apps/cli/trash/cmd_restore.c", "apps/cli/files/cmd_rm.c", "apps/cli/trash/removals.*",
          "apps/cli/trash/trash.*", "apps/cli/files/cmd_versions.c"]
TIER = "gate"


def put(cluster: Any, *paths: str) -> None:
    for path in paths:
        cluster.good("put", "-", path, stdin=path.encode())


def files(cluster: Any, directory: str) -> list[str]:
    return [path for path in cluster.good("ls", "-r").decode().splitlines() if path.startswith(directory)]


def remove(cluster: Any, directory: str) -> list[str]:
    """The arguments of the command that dfs rm -r prints."""
    return shlex.split(cluster.good("rm", "-r", "--yes", directory).decode().split(": dfs ")[1])


def groups(text: bytes) -> list[list[str]]:
    return [shlex.split(line) for line in text.decode().splitlines() if line.startswith("  --since")]


def test_restore() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        earlier_removals(cluster)
        stalled_removal(cluster)
        exact_undo(cluster)
        name_is_reused(cluster)


def test_many_versions() -> None:
    """More than fit into one answer of the metadata server. A process for each would be slow, so libdfs stores them."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "durability=async"]) as cluster:
        os.environ["DFS_PROFILE"] = cluster.path("profile.json")
        library = ctypes.CDLL(os.path.join(harness.BIN, "..", "lib", "libdfs.so"))
        connection = ctypes.c_void_p()
        expect(library.dfs_connect(None, ctypes.byref(connection), None) == 0, "dfs_connect")
        for path in [b"many"] * 1010 + [b"many/other", b"many more"] * 2:
            expect(library.dfs_put_buffer(connection, b"", ctypes.c_size_t(0), path, None, None, None) == 0, "a put")
        library.dfs_disconnect(connection)
        versions = cluster.json("versions", "many")
        numbers = [version["version"] for version in versions]
        expect(len(set(numbers)) == 1010 and numbers == sorted(numbers, reverse=True), f"{len(numbers)} versions")
        expect(versions[-1].keys() == versions[1].keys() and versions[-1]["removed_ms"] > 0, f"{versions[-1]}")


def stalled_removal(cluster: Any) -> None:
    put(cluster, *(f"slow/{name}" for name in "abcdej"))
    began = time.monotonic()
    for name in "jabcde":
        cluster.good("rm", f"slow/{name}")
        time.sleep(0.02)
    was_brief = time.monotonic() - began < 3
    found = groups(cluster.good("restore", "-r", "slow", "--dry-run"))
    expect(found[-1][2:] == ["1", "file:", "slow/j"] and (int(found[0][2]) >= 4 or not was_brief), f"{found}")


def earlier_removals(cluster: Any) -> None:
    for directory in ("app", "all"):
        put(cluster, f"{directory}/db", f"{directory}/journal")
        cluster.good("rm", f"{directory}/journal")
        time.sleep(0.02)
        cluster.good("rm", f"{directory}/db")
    last, first = groups(cluster.good("restore", "-r", "app", "--dry-run"))
    expect(last[2:] == ["1", "file:", "app/db"] and first[2:] == ["1", "file:", "app/journal"], f"{last} {first}")
    for group, wanted in ((last, ["app/db"]), (first, ["app/db", "app/journal"])):
        lines = cluster.good("restore", "-r", "app", "--dry-run", "--json", *group[:2]).splitlines()
        expect([json.loads(line)["path"] for line in lines] == wanted, f"{group} selects {lines}")
    expect(files(cluster, "app") == [], "--dry-run restored files")
    code, _, err = cluster.dfs("restore", "-r", "app", *last[:2])
    expect(code == 0 and err == b"" and files(cluster, "app") == ["app/db"], f"the last group: {code}: {err}")

    announced = groups(cluster.good("restore", "-r", "all", "--dry-run"))
    code, _, err = cluster.dfs("restore", "-r", "all")
    expect(code == 0 and b"warning" in err and groups(err) == announced, f"without --since: {code}: {err}")
    expect(files(cluster, "all") == ["all/db", "all/journal"], "without --since, all files return")
    cluster.bad(2, "requires -r", "restore", "all/db", "--dry-run")
    for fraction in (".", ".1234", ".x"):
        cluster.bad(2, "invalid time", "restore", "-r", "all", "--since", "2026-03-01 12:00:00" + fraction)


def exact_undo(cluster: Any) -> None:
    kept = [f"undo/{number:02}" for number in range(20)]
    cluster.good("touch", "undo/earlier", *kept)
    cluster.good("rm", "undo/earlier")
    time.sleep(0.002)
    cluster.good(*remove(cluster, "undo"))
    expect(files(cluster, "undo") == kept, f"after the command that rm -r printed: {files(cluster, 'undo')}")


def name_is_reused(cluster: Any) -> None:
    for top, directory in (("site", "site"), ("www", "www/old")):
        put(cluster, f"{directory}/page", "next/page")
        undo = remove(cluster, directory)
        cluster.good("mv", "next", top)
        code, _, err = cluster.dfs(*undo)
        aside = files(cluster, f"{top} (removed ")
        expect(code == 0 and len(aside) == 1 and aside[0].removesuffix("/page").encode() in err, f"{aside}: {err}")
        expect(cluster.good("get", aside[0], "-") == f"{directory}/page".encode(), "the removed file")
        expect(cluster.good("get", f"{top}/page", "-") == b"next/page", "the new directory stays")
    put(cluster, "again/page")
    undo = remove(cluster, "again")
    put(cluster, "again/page")
    cluster.bad(3, "1 path has a newer file", *undo)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
