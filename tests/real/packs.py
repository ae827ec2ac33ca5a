#!/usr/bin/env python3
"""Small blocks in logs and packs on real disks: damage, drains, a full disk, and the erasure of deleted blocks."""

from __future__ import annotations

import contextlib
import os
import pathlib
import sys

import harness
from disk_rig import own_disk
from harness import NEVER_EVICTS, Cluster, expect, run, tree, wait_until

COVERS = ["core/data/store/*", "core/meta/copies/packing.*"]
TIER = "gate"


def make_files(cluster: Cluster, name: str, count: int, size: int) -> str:
    os.mkdir(cluster.file(name))
    for number in range(count):
        pathlib.Path(cluster.file(name), f"f{number:06}").write_bytes(os.urandom(size))
    return cluster.file(name)


def wait_for_logs(cluster: Cluster) -> None:
    wait_until(lambda: all(os.path.exists(cluster.path(f"d{number + 1}/pack-reserve"))
                           for number in range(cluster.data)), 10, "the data servers have their logs")


def packs(cluster: Cluster, name: str) -> list[pathlib.Path]:
    return sorted(pathlib.Path(cluster.path(name)).glob("pack-????????"))


def expect_files(cluster: Cluster, name: str) -> None:
    copy = cluster.file(f"copy-{os.urandom(4).hex()}")
    cluster.good("get", "-r", name, copy)
    expect(tree(copy) == tree(cluster.file(name)), f"{name} is unchanged")


def test_damage_and_drain() -> None:
    with Cluster(data=3, config=[NEVER_EVICTS, "replication=2"]) as cluster:
        wait_for_logs(cluster)
        cluster.good("put", "-r", make_files(cluster, "in", 400, 60000), "in")
        expect([replica.is_packed for replica in cluster.replicas()] == [True] * 800, "no small block has a file")
        with wait_until(lambda: packs(cluster, "d1"), 10, "d1 has a pack")[0].open("r+b") as pack:
            pack.seek(1000)
            pack.write(b"damaged")
        code, out, _ = cluster.dfs("fsck", "--deep")
        expect(code != 0, f"fsck finds the damage: {out!r}")
        wait_until(lambda: cluster.dfs("fsck", "--deep")[0] == 0, 30, "the replica is replaced")
        cluster.good("node", "drain", "d2", "--wait")
        cluster.stop("d2")
        cluster.stop("d3")
        expect_files(cluster, "in")


def test_a_full_disk_can_delete() -> None:
    config = [NEVER_EVICTS, "replication=1", "trash_keep=1s"]
    with Cluster(data=1, config=config) as cluster, own_disk(cluster, "d1", "ext4", 128) as disk:
        cluster.up()
        wait_for_logs(cluster)
        cluster.stop("d1")
        os.truncate(f"{disk.path}/pack-reserve", 0)  # as in a copy of the directory
        cluster.up()
        source = make_files(cluster, "in", 900, 20000)
        cluster.good("put", "-r", source, "in")
        run("dd", "if=/dev/zero", f"of={disk.path}/lost+found/filler", "bs=4k", "conv=fsync")
        expect(os.statvfs(disk.path).f_bavail < 200, "the disk is full")
        full = disk.used()
        doomed = sorted(os.listdir(source))[::3]  # no pack becomes half empty
        cluster.good("rm", *(f"in/{name}" for name in doomed))
        for name in doomed:
            os.unlink(f"{source}/{name}")
        wait_until(lambda: disk.used() < full - 5000000, 60, "the space has returned")
        expect_files(cluster, "in")


@harness.tier("soak")
def test_deleted_blocks_are_erased() -> None:
    def purge(name: str) -> None:
        path = pathlib.Path(cluster.file(name))
        secret = path.read_bytes()[:64]
        path.unlink()
        cluster.good("rm", name)
        cluster.good("trash", "empty", "--yes")
        logs = [pathlib.Path(cluster.path(f"d1/log-{number}")) for number in (1, 2)]

        def is_erased() -> bool:
            with contextlib.suppress(FileNotFoundError):  # a file was just replaced
                return not any(secret in file.read_bytes() for file in logs + packs(cluster, "d1"))
            return False

        wait_until(is_erased, 120, f"{name} is erased")

    def restart() -> None:
        cluster.stop("d1")
        cluster.up_without_waiting("d1")
        cluster.wait_state("d1", "ACTIVE", 20)

    with Cluster(data=1, config=[NEVER_EVICTS, "replication=1"]) as cluster:
        wait_for_logs(cluster)
        cluster.good("put", "-r", make_files(cluster, "first", 200, 60000), "first")
        purge("first/f000010")
        restart()
        cluster.good("put", "-r", make_files(cluster, "second", 200, 60000), "second")
        names = packs(cluster, "d1")
        purge("second/f000010")
        restart()
        expect({pack for pack in names if pack.exists()} >= set(names[:2]), "no pack is taken for a foreign one")
        expect(b"packs" not in cluster.dfs("status")[1], "no pack is damaged")
        cluster.good("fsck", "--deep")
        expect(len(cluster.replicas()) == 398, "no deleted block has returned")
        for name in ("first", "second"):
            expect_files(cluster, name)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
