#!/usr/bin/env python3
"""The current programs open the clusters that release 0.5 (c4fef269) created, recover their data logs, restore its
cluster backup, apply its bucket settings, and continue its mirrors.

tests/golden/fifth_store.py describes what is in them.
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

import fourth_store
import third_store
from fourth_store import STORES, expect_same, gateway, tree
from harness import Cluster, expect, wait_until
from mount_rig import Mount
from s3_harness import Client, Response
from second_store import differences, opened, read, sha256, unpack
from third_store import TOPS
from trees_rig import expect_files, make

COVERS = ["apps/cli/backup/*", "apps/cli/snapshot/*", "apps/cli/sync/*", "apps/common/backup/*",
          "apps/common/daemon/config.*", "apps/common/daemon/data_dir.*", "core/auth/store*", "core/data/store/*",
          "core/meta/journal/*", "core/meta/persist/*", "core/s3/rules/*", "core/s3/server/settings.*",
          "tests/golden/*store*"]
TIER = "gate"

DATA_SERVERS = ("d1", "d2", "d3")

# With a capacity of their own, the data servers keep their trash even if the test's disk is nearly full.
CAPACITY = 1 << 28
LOG_BYTES = CAPACITY // 256
SMALL_BLOCK = 90_000

# These files are more than both logs hold, so storing them moves all earlier blocks to packs.
FILLER = {str(at): str(at).encode().ljust(SMALL_BLOCK, b".") for at in range(0, 2 * LOG_BYTES, SMALL_BLOCK)}

ORIGIN = "https://example.org"
DAY_MS = 86_400_000


def files_with(cluster: Cluster, server: str, file_id: str) -> set[str]:
    """The kinds of the data server's files that mention this file's blocks: log, pack or block."""
    found = set()
    for path in pathlib.Path(cluster.path(server)).iterdir():
        if path.name.startswith(file_id):
            found.add("block")
        elif path.match("log-[12]") or path.match("pack-????????"):
            found |= {path.name.partition("-")[0]} if uuid.UUID(file_id).bytes in path.read_bytes() else set()
    return found


def retained(dfs: Callable[..., bytes], directory: str) -> list[Any]:
    return list(json.loads(dfs("snapshot", "list", directory, "--json"))["snapshots"])


def bucket_settings(s3: Callable[..., Response]) -> dict[str, str]:
    targets = [f"/{top}-bucket?{kind}" for top in TOPS for kind in ("policy", "lifecycle", "cors", "tagging")]
    return {target: s3("GET", target).body.decode() for target in targets}


def expect_retained(cluster: Cluster, expected: dict[str, Any], when: str) -> None:
    """Deadlines count only the time during which the cluster has run, so they have moved along with the date."""
    def without_deadlines(listed: list[Any]) -> list[Any]:
        return [{**one, **{key: bool(one[key]) for key in ("expires_ms", "held_until_ms")}} for one in listed]

    for top, old in expected["retained"].items():
        new = retained(cluster.good, f"retained/{top}")
        wrong = list(differences(without_deadlines(old), without_deadlines(new), f"{when} retained/{top}"))
        expect(not wrong, "\n".join(wrong))
        [left_ms] = (one["expires_ms"] - time.time() * 1000 for one in new if one["name"] == "postponed")
        expect(round(left_ms / DAY_MS) == 60, f"{when} the postponed snapshot expires in {left_ms} ms")


def expect_whole(cluster: Cluster, expected: dict[str, Any], when: str) -> None:
    fourth_store.expect_whole(cluster, expected, when)
    expect_retained(cluster, expected, when)
    cluster.good("fsck", "--deep")
    expect(b"packs" not in cluster.dfs("status")[1], f"{when} the status reports damaged packs")


def continue_trash(cluster: Cluster, expected: dict[str, Any]) -> None:
    """Deleted trees return with their empty directories and hard links, and the limits on the trash apply."""
    for directory in expected["deleted"]:
        cluster.good("restore", "-r", f"{directory}/tree")
    with Mount(cluster, name="all") as mount:
        for directory, old in expected["deleted"].items():
            expect_same(old, tree(mount.file(directory)), f"restored {directory}")
    for top in TOPS:
        cluster.good("put", "-", f"limited/{top}/new", stdin=bytes(2000))
        cluster.good("rm", f"limited/{top}/new")
        wait_until(lambda: cluster.json("trash", "ls", f"limited/{top}") == [], 10, f"the trash of {top} is limited")


def continue_retention(cluster: Cluster, expected: dict[str, Any]) -> None:
    """The undo snapshot undoes the restore, and an expired snapshot lasts as long as its hold."""
    for top, old in expected["retained"].items():
        directory = f"retained/{top}"
        held = cluster.good("get", f"{directory}/.snapshots/held/file", "-")
        expect(sha256(held) == expected["held"][top], f"the held snapshot of {top} has changed")
        [undo] = (one["name"] for one in old if one["undo"])
        cluster.good("snapshot", "restore", directory, undo)
        expect(cluster.good("get", f"{directory}/file", "-") == held, f"the undo snapshot of {top} has changed")
        cluster.good("snapshot", "release", directory, "held")
        wait_until(lambda: all(one["name"] != "held" for one in retained(cluster.good, directory)), 10,
                   f"the released snapshot of {top} is deleted")


def continue_buckets(cluster: Cluster, expected: dict[str, Any]) -> None:
    public = Client(cluster.setting("s3", "listen"))
    with gateway(cluster) as s3:
        expect_same(expected["buckets"], bucket_settings(s3), "setting")
        for bucket in (f"/{top}-bucket" for top in TOPS):
            expect(public.request("GET", f"{bucket}/public/page").expect(200).body == b"public/page", "a public object")
            public.request("GET", f"{bucket}/aged/other").expect(403)
            preflight = public.request("OPTIONS", f"{bucket}/new",
                                       fields={"origin": ORIGIN, "access-control-request-method": "PUT"})
            expect(preflight.expect(200).fields["access-control-max-age"] == "7", f"CORS: {preflight.fields}")
            wait_until(lambda: s3("GET", bucket).texts("Key") == ["aged/other", "public/page"], 10,
                       f"only aged/log expires in {bucket}")


def continue_packs(cluster: Cluster, expected: dict[str, Any]) -> None:
    """Old records move from the logs to packs, and are read from there after a crash. One data server stays down, so
    the last write needs `ack available`."""
    cluster.good("put", "-r", make(cluster.file("filler"), FILLER), "new")
    for server in DATA_SERVERS:
        cluster.kill(server)
    for server in DATA_SERVERS[1:]:
        for path in logged(expected):
            expect("pack" in files_with(cluster, server, expected["file_ids"][path]), f"{server} has not packed {path}")
        cluster.up_without_waiting(server)
    cluster.good("put", "-", "last", stdin=b"last")
    expect(cluster.good("get", "last", "-") == b"last", "the last file has changed")
    for directory in ("packed", "new"):
        expect_files(cluster, directory, FILLER)
    for path in logged(expected):
        old = expected["files"]["versions"][str(expected["files"]["entries"][path]["version"])]
        expect(sha256(cluster.good("get", path, "-")) == old["sha256"], f"{path} has changed")


def continue_work(cluster: Cluster, expected: dict[str, Any]) -> None:
    fourth_store.continue_work(cluster, expected)
    continue_trash(cluster, expected)
    continue_retention(cluster, expected)
    continue_buckets(cluster, expected)
    continue_packs(cluster, expected)


def logged(expected: dict[str, Any]) -> list[str]:
    return [path for path in expected["file_ids"] if path.startswith("logged/")]


def test_logs() -> None:
    """The other tests prove something about logs and packs only if the archives depend on them."""
    for store in STORES:
        with contextlib.ExitStack() as stack:
            cluster = stack.push(unpack(f"fifth-store-{store}"))
            expected = read(cluster, "expected.json")
            expect(len(logged(expected)) == 3, f"{store}: {expected['file_ids']}")
            for server in DATA_SERVERS:
                found = {path: files_with(cluster, server, one) for path, one in expected["file_ids"].items()}
                expect(all(found[path] == {"log"} for path in logged(expected)) and "pack" in found["packed/0"] and
                       found["limited/second/expired"] == {"pack", "log"}, f"{store}, {server}: {found}")


def test_local() -> None:
    fourth_store.check("fifth-store-local", expect_whole, continue_work)


def test_etcd_sealed() -> None:
    fourth_store.check("fifth-store-etcd-sealed", expect_whole, continue_work)


def test_cluster_backup() -> None:
    with third_store.restored("fifth-store-backup-sealed") as cluster:
        expected = third_store.expected_after_restore(cluster)
        expect_whole(cluster, expected, "from the backup:")
        continue_work(cluster, expected)


def test_mirrors() -> None:
    """The properties are read first, because a run would write them again."""
    with opened("fifth-store-local") as cluster, opened("fifth-store-mirror") as remote:
        fourth_store.unpack_mirror(cluster)
        cluster.good("put", "-r", "--archive", cluster.file("mirror/second-after"), "back")
        for site, directory in ((cluster, "back"), (remote, "backup/tree/.snapshots/second-after")):
            for top in TOPS:
                found = site.json("stat", f"{directory}/{top}/labelled")["properties"]
                expect(found == {"colour": "blue"}, f"{directory}/{top}/labelled has the properties {found}")
        fourth_store.continue_mirrors(cluster, remote)


if __name__ == "__main__":
    sys.exit(fourth_store.main(sys.modules[__name__]))
