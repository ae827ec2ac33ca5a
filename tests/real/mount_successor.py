#!/usr/bin/env python3
"""A mount ends the session of its dead predecessor, which it finds beside the cache directory."""

import contextlib
import fcntl
import os
import pathlib
import sys

import harness
from harness import Cluster, expect
from mount_rig import Mount, skip_without_fuse, write

COVERS = ["apps/mount/system/predecessor.*", "core/files/cache/predecessor.*", "core/meta/sharing/reclaim.c"]
TIER = "gate"


def die_with_lock(mount: Mount, name: str) -> None:
    write(mount.file(name), b"")
    file = os.open(mount.file(name), os.O_RDWR)
    fcntl.flock(file, fcntl.LOCK_EX)
    mount.kill()
    with contextlib.suppress(OSError):
        os.close(file)


def is_free(path: str) -> bool:
    with open(path, "rb") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
    return True


def test_locks_after_a_crash() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        with Mount(cluster) as mount:
            die_with_lock(mount, "db")
            mount.start()
            expect(is_free(mount.file("db")), f"the dead mount still has its lock: {mount.log()}")
            die_with_lock(mount, "other")
            [record] = pathlib.Path(cluster.file("cache")).glob(".*.session")
            record.write_bytes(b"\xff" * 100)
            mount.start()
            write(mount.file("new"), b"1")
            expect(record.read_text().strip().isdigit(), "the damaged record was not replaced")
        expect(not record.exists(), "the record has outlived a clean unmount")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
