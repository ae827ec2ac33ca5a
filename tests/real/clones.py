#!/usr/bin/env python3
"""dfs cp and copy_file_range share blocks, and the copy is independent of its source."""

from __future__ import annotations

import os
import sys

import harness
from harness import Cluster, expect, wait_until
from mount_rig import Mount, expect_content, read, skip_without_fuse, write

COVERS = ["apps/cli/transfer/cmd_cp.c", "apps/lib/copy.c", "apps/mount/handlers/handles.c", "core/client/clone*",
          "core/files/calls/copy.*", "core/meta/content/*clon*"]
TIER = "gate"

MIB = 1 << 20
SIZE = 24 * MIB + 123


def purge(cluster: Cluster, path: str) -> None:
    cluster.good("rm", path)
    cluster.good("trash", "empty", "--yes")


def test_command() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        content = read(cluster.random_file("local", SIZE))
        cluster.good("put", cluster.file("local"), "a")
        cluster.good("chmod", "640", "a")
        cluster.good("mkdir", "dir")
        blocks = sorted(cluster.stored())
        copy = cluster.json("cp", "a", "dir")
        expect((copy["path"], copy["size"], copy["transferred"]) == ("dir/a", SIZE, 0), f"dfs cp printed {copy}")
        expect(sorted(cluster.stored()) == blocks, "the copy has blocks of its own")
        source, target = cluster.json("stat", "a"), cluster.json("stat", "dir/a")
        expect(all(source[key] == target[key] for key in ("size", "mode")), f"{source} became {target}")

        cluster.bad(2, "both the source and the target", "cp", "a", "/")
        cluster.bad(3, "NOT_FOUND", "cp", "missing", "b")
        cluster.bad(3, "IS_A_FOLDER", "cp", "dir", "b")
        cluster.bad(3, "EXISTS", "cp", "--if-absent", "a", "dir/")
        cluster.good("ln", "-s", "a", "link")
        cluster.bad(3, "not a regular file", "cp", "link", "b")

        purge(cluster, "a")
        expect(cluster.good("get", "dir/a", "-") == content, "the copy has not outlived its source")
        purge(cluster, "dir/a")
        wait_until(lambda: not cluster.stored(), 30, "the shared blocks are deleted")


def test_weaker_blocks_are_transferred() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        content = read(cluster.random_file("local", SIZE))
        cluster.good("put", "--durability", "async", cluster.file("local"), "a")
        expect(cluster.json("cp", "--durability", "async", "a", "b")["transferred"] == 0, "an async copy moved data")
        expect(cluster.json("cp", "a", "c")["transferred"] == SIZE, "a synced copy shares unsynced blocks")
        expect(cluster.good("get", "c", "-") == content, "the transferred copy differs")


def copy_range(source: str, target: int, count: int, source_offset: int = 0, offset: int = 0) -> None:
    with open(source, "rb") as file:
        expect(os.copy_file_range(file.fileno(), target, count, source_offset, offset) == count, "a short copy")


def test_mount() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        content = os.urandom(SIZE)
        write(mount.file("a"), content)
        write(mount.file("b"), b"old")
        before = set(cluster.stored())
        with open(mount.file("b"), "wb", 0) as file:
            copy_range(mount.file("a"), file.fileno(), SIZE)
        expect(set(cluster.stored()) <= before, "copy_file_range has uploaded blocks")
        expect(cluster.good("get", "b", "-") == content, "the copy differs")

        expect_content(mount.file("b"), content)
        with open(mount.file("b"), "r+b", 0) as file:
            file.write(b"head")
            copy_range(mount.file("a"), file.fileno(), 20 * MIB, 5, 10 * MIB)
            changed = b"head" + content[4:10 * MIB] + content[5:20 * MIB + 5]
            expect(os.pread(file.fileno(), 2 * SIZE, 0) == changed, "the kernel has kept the pages of the old content")
        expect(cluster.good("get", "b", "-") == changed, "the copy at an offset differs")
        expect(cluster.json("cp", "b", "c")["transferred"] > 0, "a copy reveals overwritten bytes")
        expect(cluster.json("cp", "--share-all", "b", "d")["transferred"] == 0, "--share-all has moved data")
        expect(cluster.good("get", "c", "-") == cluster.good("get", "d", "-") == changed, "a copy of the edit differs")

        with open(mount.file("a"), "r+b", 0) as source, open(mount.file("e"), "wb", 0) as file:
            source.write(b"new!")
            expect(os.copy_file_range(source.fileno(), file.fileno(), SIZE, 0, 0) == SIZE, "a short copy")
        expect_content(mount.file("e"), b"new!" + content[4:])


def test_synchronous_copies() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        content = read(cluster.random_file("local", 5 * MIB))
        cluster.good("put", cluster.file("local"), "a")
        for name, flags, options in (("flag", os.O_SYNC, ()), ("option", 0, ("-o", "sync"))):
            with Mount(cluster, *options) as mount, open(mount.file("a"), "rb") as source:
                target = os.open(mount.file(name), os.O_WRONLY | os.O_CREAT | flags)
                os.copy_file_range(source.fileno(), target, len(content))
                expect(cluster.good("get", name, "-") == content, f"{name}: the copy was not committed")
                os.close(target)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
