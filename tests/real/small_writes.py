#!/usr/bin/env python3
"""What small writes and holes cost. DFS_FULL_SIZE=1 (ci/bench small-writes) uses full sizes and also checks speed."""

from __future__ import annotations

import contextlib
import os
import random
import re
import sqlite3
import statistics
import sys
import time
import urllib.request

import harness
from harness import COMMAND_S, Cluster, expect, wait_until
from mount_rig import Mount, skip_without_fuse
from replica_rig import BLOCK_FILE, LOGS, PACK_FILE

COVERS = ["core/files/*", "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*"]
TIER = "gate"

FULL = bool(os.environ.get("DFS_FULL_SIZE"))
MIB = 1 << 20
PAGE = 4096
SIZE, FIRST_WRITES, WRITES, UPDATES = (1024 * MIB, 10_000, 100_000, 3600) if FULL else (64 * MIB, 600, 1200, 200)


def new_cluster(*config: str) -> Cluster:
    return Cluster(data=3, config=[harness.NEVER_EVICTS, *config])


def received(cluster: Cluster) -> int:
    """What the mount has sent, and a little more: each of the three data servers receives every block once."""
    total = 0
    for name in ("d1", "meta"):
        with urllib.request.urlopen(f"http://{cluster.setting(name, 'http')}/metrics", timeout=COMMAND_S) as reply:
            total += int(re.findall(r"^dfs_host_received_bytes_total (\d+)", reply.read().decode(), re.M)[0])
    return total


def stored(cluster: Cluster) -> int:
    """The disk space of one replica of everything. The logs have a fixed size, so only their live blocks count."""
    total = sum(replica.size for replica in cluster.replicas("d1") if os.path.basename(replica.path) in LOGS)
    for entry in os.scandir(cluster.path("d1")):
        with contextlib.suppress(FileNotFoundError):
            if BLOCK_FILE.fullmatch(entry.name) or PACK_FILE.fullmatch(entry.name):
                total += -(-entry.stat().st_size // PAGE) * PAGE
    return total


def expect_stored(cluster: Cluster, limit: int, what: str) -> None:
    time.sleep(10 if FULL else 0)  # so that the figure is the final one
    wait_until(lambda: stored(cluster) <= limit, 10, f"{what} takes at most {limit} bytes")
    print(f"    {what}: {stored(cluster) / 1e6:.1f} MB on each replica")


def read_seconds(cluster: Cluster, name: str, content: bytearray) -> float:
    with Mount(cluster, name="reader") as mount, open(mount.file(name), "rb", buffering=0) as file:
        started = time.monotonic()
        for offset in range(0, len(content) + 1, MIB):
            expect(file.read(MIB) == content[offset:offset + MIB], f"{name} differs after offset {offset}")
        return time.monotonic() - started


@harness.tier("soak")
def test_random_writes() -> None:
    draws = random.Random(1)
    content = bytearray()
    while len(content) < SIZE:
        content += draws.randbytes(MIB)
    with new_cluster("trash_keep=1s") as cluster, Mount(cluster) as mount:
        with open(mount.file("image"), "wb") as file:
            file.write(content)
        before, started = received(cluster), time.monotonic()
        with open(mount.file("image"), "r+b", buffering=0) as image:
            for count in range(1, WRITES + 1):
                offset = draws.randrange(SIZE // PAGE) * PAGE
                content[offset:offset + PAGE] = draws.randbytes(PAGE)
                os.pwrite(image.fileno(), content[offset:offset + PAGE], offset)
                os.fsync(image.fileno())
                if count in (FIRST_WRITES, WRITES):
                    each = (received(cluster) - before) / count
                    print(f"    {count} writes: {each / 1000:.0f} KB and "
                          f"{(time.monotonic() - started) / count * 1000:.1f} ms each", flush=True)
                    expect(each <= 150_000, f"a write of {PAGE} bytes sends {each:.0f}")
        expect_stored(cluster, 2 * SIZE, f"a file of {SIZE / 1e6:.0f} MB")
        wait_until(lambda: len(cluster.json("stat", "image")["blocks"]) < SIZE // 50_000, 10, "the file is compacted")
        read_seconds(cluster, "image", content)
        if FULL:
            with open(mount.file("fresh"), "wb") as file:
                file.write(content)
            rounds = [[read_seconds(cluster, name, content) for name in ("fresh", "image")] for _ in range(5)]
            fresh, written = (statistics.median(times) for times in zip(*rounds))
            print(f"    sequential read: {SIZE / written / 1e6:.0f} MB/s, {fresh / written:.2f} of a fresh file's rate")
            expect(written <= 2 * fresh, "the read has less than half the rate")


def test_sqlite_updates() -> None:
    draws = random.Random(2)
    rows = [draws.randbytes(90) for _ in range(10_000)]
    with new_cluster() as cluster, Mount(cluster) as mount:
        with contextlib.closing(sqlite3.connect(mount.file("db"))) as db:
            with db:
                db.execute("create table t (id integer primary key, value blob)")
                db.executemany("insert into t values (?, ?)", enumerate(rows))
            for _ in range(UPDATES):
                row = draws.randrange(len(rows))
                rows[row] = draws.randbytes(90)
                with db:
                    db.execute("update t set value = ? where id = ?", (rows[row], row))
        expect_stored(cluster, 5_000_000 + 12_500 * UPDATES, f"a database of 1 MB after {UPDATES} updates, with trash")
        cluster.good("get", "db", cluster.file("copy"))
        with contextlib.closing(sqlite3.connect(cluster.file("copy"))) as db:
            expect([value for value, in db.execute("select value from t order by id")] == rows, "the rows differ")


def test_sparse_terabyte() -> None:
    with new_cluster() as cluster, Mount(cluster) as mount:
        started = time.monotonic()
        with open(mount.file("sparse"), "wb") as file:
            file.truncate(10 ** 12)
        seconds = time.monotonic() - started
        print(f"    a sparse file of 1 TB: {seconds * 1000:.0f} ms")
        expect(os.stat(mount.file("sparse")).st_size == 10 ** 12 and stored(cluster) == 0, "the hole takes space")
        expect(not FULL or seconds < 1, "it takes more than a second")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
