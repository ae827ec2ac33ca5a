#!/usr/bin/env python3
"""A full cluster fails a mount's writes, dfs df points to the trash, and emptying that lets programs continue."""

from __future__ import annotations

import errno
import os
import sys

import harness
from harness import Cluster, expect, wait_until
from mount_rig import Mount, expect_error, skip_without_fuse

COVERS = ["apps/cli/files/cmd_df.c", "core/files/calls/space.c"]
TIER = "gate"

RECORD = b"x" * 1_000_000


def notes_trash(cluster: Cluster) -> bool:
    code, out, err = cluster.dfs("df")
    expect(code == 0 and len(out.splitlines()) == 2, f"dfs df: exit {code}: {out!r} {err!r}")
    return b"dfs trash empty" in err


def accepts(fd: int) -> bool:
    try:
        return os.write(fd, RECORD) > 0  # the kernel splits a write, and a refused part gives a short count
    except OSError as error:
        expect(error.errno == errno.ENOSPC, f"write: {error}")
        return False


def test_trash_fills_the_cluster() -> None:
    config = [harness.NEVER_EVICTS, "replication=1", "capacity=10MB", "trash_when_full=keep"]
    with Cluster(data=1, config=config) as cluster, Mount(cluster) as mount:
        cluster.good("put", cluster.random_file("big", 9_000_000), "big")
        expect(not notes_trash(cluster), "dfs df mentions an empty trash")
        os.unlink(mount.file("big"))
        expect(notes_trash(cluster), "dfs df does not mention the trash")

        log = os.open(mount.file("log"), os.O_WRONLY | os.O_CREAT)
        try:
            expect(accepts(log) and accepts(log), "the first writes are not buffered")
            expect_error(errno.ENOSPC, lambda: os.fsync(log), "fsync")
            expect(not accepts(log), "a write succeeded after a refused commit")

            cluster.good("trash", "empty", "--yes")
            wait_until(lambda: accepts(log), 20, "writes succeed again")
            written = os.lseek(log, 0, os.SEEK_CUR)
        finally:
            os.close(log)
        stored = len(cluster.good("get", "log", "-"))
        expect(stored == written > 2 * len(RECORD), f"{written} bytes were accepted, and {stored} stored")


def test_deleting_makes_room_at_once() -> None:
    config = [harness.NEVER_EVICTS, "replication=1", "capacity=10MB", "trash_when_full=expire"]
    with Cluster(data=1, config=config) as cluster, Mount(cluster) as mount:
        def store(name: str) -> None:
            with open(mount.file(name), "wb") as file:
                file.write(RECORD * 6)

        store("first")
        expect_error(errno.ENOSPC, lambda: store("second"), "a file that does not fit")
        os.unlink(mount.file("first"))
        store("third")
        expect(cluster.good("get", "third", "-") == RECORD * 6, "the last file is incomplete")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
