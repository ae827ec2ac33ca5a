#!/usr/bin/env python3
"""A cluster of the last release is upgraded, and then gets extents, while that release's clients keep using it."""

from __future__ import annotations

import errno
import json
import os
import sys
from pathlib import Path

import harness
from backup import start_metadata
from file_types import MIB, make_tree
from harness import Cluster, expect
from mount_released import append_with_library, released
from mount_rig import Mount, expect_content, expect_error, read, skip_without_fuse, write
from releases import FIRST, old_programs

COVERS = ["apps/cli/admin/cmd_features.c", "apps/cli/transfer/*", "apps/lib/files.c", "core/files/commit/patch.*",
          "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*"]
TIER = "soak"


def old_server(cluster: Cluster, source: Path) -> None:
    cluster.bad(3, "too old", "features")
    code, _, err = cluster.dfs("put", "-r", source, "before")
    for words in (b"stored as zeros", b"stored as separate files", b"attributes were not copied", b"FIFOs or sockets"):
        expect(code == 1 and err.count(words) == 1, f"put -r: exit {code}, expected {words!r} once in {err!r}")
    cluster.bad(3, "too old", "ln", "before/a", "link")
    cluster.good("get", "-r", "before", cluster.file("before"))
    for name in ("a", "b", "sparse2", "\n"):
        expect_content(cluster.file(f"before/{name}"), (source / name).read_bytes())


def edit(mount: Mount, name: str) -> bytes:
    content = os.urandom(2 * MIB)
    write(mount.file(name), content)
    write(mount.file(name), b"edit", "r+b")
    os.truncate(mount.file(name), 4 * MIB)
    return b"edit" + content[4:] + bytes(2 * MIB)


def expect_readable(cluster: Cluster, old: Mount, name: str, content: bytes) -> None:
    expect(cluster.good("get", name, "-", folder=old.folder) == content, f"the released dfs get {name}")
    expect_content(old.file(name), content)


def expect_refused(cluster: Cluster, old: Mount, name: str, content: bytes) -> None:
    keys = json.loads(read(cluster.path("profile.json")))
    keys = {key: value for key, value in keys.items() if key not in ("login", "require_sealed")}
    write(cluster.path("old.json"), json.dumps(keys).encode())
    for programs in filter(None, (old.folder, old_programs(FIRST))):
        code, out, err = cluster.dfs("get", name, "-", folder=programs, profile=cluster.path("old.json"))
        expect(code == 3 and not out and b"extents" in err and b"upgrade" in err, f"{programs}/dfs get: {code} {err!r}")
    for call in (lambda: read(old.file(name)), lambda: write(old.file(name), b"old", "r+b"),
                 lambda: write(old.file(name), b"old", "ab"), lambda: os.truncate(old.file(name), MIB + 100)):
        expect_error(errno.EIO, call, f"the released mount with {name}")
    harness.wait_until(lambda: "upgrade dfs" in old.log(), 1, "the released mount logs the reason")
    expect(cluster.good("get", name, "-") == content, f"the released mount damaged {name}")


def enable(cluster: Cluster) -> None:
    code, _, err = cluster.dfs("features", "enable")
    expect(code == 2 and b"127.0.0.1" in err and b"--yes" in err, f"enable without --yes: {code} {err!r}")
    report = cluster.json("features")
    clients = [(client["account"], client["host"], client["protocol"]) for client in report["old_clients"]]
    expect(clients == [("admin", "127.0.0.1", 5)] and not any(report["features"].values()), f"{report}")
    expect(0 < report["since_ms"] <= report["old_clients"][0]["seen_ms"], f"{report}")
    features = cluster.json("features", "enable", "--yes")["features"]
    expect(features == {"extents": True, "acls": False, "snapshots": False, "format7": False, "packs": False,
                        "format8": False, "stream": False, "erasure": False},
           f"--yes: {features}")
    expect(b"extents: enabled" in cluster.good("features", "enable"), "a second enable")


def old_clients_and_links(cluster: Cluster, old: Mount, content: bytes) -> None:
    expect(len(os.listdir(old.file("t"))) == len(cluster.json("ls", "t")), "the released mount's listing")
    expect(os.stat(old.file("t/a")).st_mtime == 0, "old clients see early times as 1970")
    expect_readable(cluster, old, "t/fifo", b"")
    for writer, reader in (("t/a", "t/b"), ("t/b", "t/a")):
        os.chmod(old.file(writer), 0o644)
        write(old.file(writer), b"mount\n", "ab")
        append_with_library(cluster, old.folder, reader, "library")
        content += b"mount\nlibrary\n"
        expect_readable(cluster, old, reader, content)
    os.rename(old.file("t/b"), old.file("t/moved"))
    os.unlink(old.file("t/a"))
    os.unlink(old.file("t/fifo"))
    expect_readable(cluster, old, "t/moved", content)
    info = cluster.json("stat", "t/moved")
    expect(info["links"] == 2 and "user.a" in info["xattrs"], f"after the released mount's changes: {info}")


def restart_metadata(cluster: Cluster) -> None:
    cluster.stop("meta")
    start_metadata(cluster)


def test_upgrade() -> None:
    programs = released()
    with Cluster(data=3, config=[harness.NEVER_EVICTS], folder=programs, released_defaults=True) as cluster:
        source = make_tree(Path(cluster.file("source")))
        sparse = (source / "sparse").read_bytes()
        old_server(cluster, source)
        cluster.folder = harness.BIN
        restart_metadata(cluster)
        expect(cluster.json("features")["old_clients"] == [], "current clients are listed as old")
        with Mount(cluster, name="old", folder=programs) as old:
            with Mount(cluster, name="new") as new:
                plain = edit(new, "plain")
                cluster.bad(0, "see dfs features", "put", "-r", source, "t")
                enable(cluster)
                harness.wait_until(lambda: edit(new, "probe") and cluster.json("stat", "probe")["extents"], 5,
                                   "the running mount uses extents")
                sliced = edit(new, "sliced")
                write(new.file("whole"), plain)
            cluster.good("put", source / "sparse", "sparse")
            for name, content in (("plain", plain), ("whole", plain), ("t/sparse", sparse)):
                expect_readable(cluster, old, name, content)
            expect_refused(cluster, old, "sliced", sliced)
            expect_refused(cluster, old, "sparse", sparse)
            write(old.file("sliced"), b"replaced")
            expect_readable(cluster, old, "sliced", b"replaced")
            old_clients_and_links(cluster, old, (source / "a").read_bytes())
        restart_metadata(cluster)
        expect(cluster.json("features")["features"]["extents"], "the features after a restart")
        expect(cluster.good("get", "sparse", "-") == sparse, "the sparse file after a restart")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
