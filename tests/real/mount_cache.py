#!/usr/bin/env python3
"""A mount whose cache directory is removed or full, and whose cache of names evicts directories."""

from __future__ import annotations

import contextlib
import glob
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator

import harness
from harness import Cluster, expect, run, wait_until
from mount_rig import Mount, skip_without_fuse, write

COVERS = ["core/files/state/stage.c", "apps/mount/system/submounts.c"]
TIER = "gate"

PIECE = random.Random(1).randbytes(1_000_003)


@contextlib.contextmanager
def mounted(*arguments: str) -> Iterator[None]:
    if os.geteuid() != 0:
        raise harness.Skipped("needs root")
    os.mkdir(arguments[-1])
    subprocess.run(["mount", *arguments], check=True)
    try:
        yield
    finally:
        run("umount", "--lazy", arguments[-1])


@contextlib.contextmanager
def written_backward(path: str, pieces: int) -> Iterator[None]:
    """Such a file cannot be streamed, so it waits in the cache. It is closed and compared after the block."""
    with open(path, "wb", buffering=0) as file:
        for number in reversed(range(pieces)):
            os.pwrite(file.fileno(), PIECE, number * len(PIECE))
        yield
    with open(path, "rb") as stored:
        os.posix_fadvise(stored.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        expect(all(stored.read(len(PIECE)) == PIECE for _ in range(pieces)), f"{path} has other content")


def test_removed_while_in_use() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, "--no-posix") as mount:
        cache = cluster.file("cache")
        with written_backward(mount.file("first"), 100):
            wait_until(lambda: any(name.startswith("stage-") for _, _, names in os.walk(cache) for name in names), 5,
                       "the cache has a file")
            mount.send(signal.SIGSTOP)
            shutil.rmtree(cache)
            write(cache, b"a file keeps the mount from creating the directory again")
            mount.send(signal.SIGCONT)
        with written_backward(mount.file("second"), 300):
            wait_until(lambda: f"cache directory {cache}" in mount.log(), 5, "the log names the directory")
            os.unlink(cache)
            wait_until(lambda: glob.glob(f"{cache}/.*.session"), 10, "the session is recorded again")


def test_full() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, \
            mounted("-t", "tmpfs", "-o", "size=5500k", "none", cluster.file("cache")), \
            Mount(cluster, "--no-posix", "--cache-size", "10GB") as mount, written_backward(mount.file("file"), 300):
        wait_until(lambda: "its disk is full" in mount.log(), 5, "the log says why")


def test_eviction_spares_the_source_of_a_bind() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, \
            Mount(cluster, "--write-behind", "--cached-names", 1000) as mount:
        for name in "volumes/bound", "volumes/unbound", "many":
            os.makedirs(mount.file(name))
        unbound = os.open(mount.file("volumes", "unbound"), os.O_PATH)
        with mounted("--bind", mount.file("volumes", "bound"), cluster.file("bind")):
            def evicts() -> bool:
                for _ in range(3000):  # only new names cause evictions
                    tempfile.mkdtemp(dir=mount.file("many"))
                return "deleted" in os.readlink(f"/proc/self/fd/{unbound}")

            wait_until(evicts, 5, "directories are evicted")
            os.close(unbound)
            with mounted("--bind", cluster.file("bind"), cluster.file("again")):
                expect(os.listdir(cluster.file("again")) == [], "the second bind shows another directory")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
