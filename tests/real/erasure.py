#!/usr/bin/env python3
"""Erasure coding and the storage class fast, on three hosts with two disks each."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import sys

import harness
from erasure_rig import (CONFIG, HOSTS, expect_tree, form_hosts, label, put_tree, stored_bytes, wait_converted,
                         wait_well)
from harness import NEVER_EVICTS, Cluster, Skipped, expect, program, run, wait_until
from mount_rig import Mount
from s3_harness import S3Cluster

COVERS = ["apps/cli/admin/cmd_storage.c", "core/data/shards/*", "core/meta/admin/storage.c",
          "core/meta/copies/conversion*"]
TIER = "gate"

MB = 1_000_000
SIZES = (4 * MB, 1_600_003, 11 * MB + 1)
STEADY = (*CONFIG[:-1], NEVER_EVICTS)


def coded(cluster: Cluster, *sizes: int) -> dict[str, bytes]:
    files = put_tree(cluster, "cold", *sizes or SIZES)
    label(cluster, "cold")
    wait_converted(cluster)
    return files


def test_conversion_and_reversal() -> None:
    with Cluster(data=6, config=STEADY) as cluster:
        form_hosts(cluster)
        files = put_tree(cluster, "cold", *SIZES, 1000)
        cluster.bad(2, "share one disk", "storage", "set", "cold", "coded")
        cluster.bad(2, "unknown label", "storage", "set", "cold", "cheap")
        cluster.bad(3, "this is a file", "storage", "set", "cold/0", "coded", "--yes")
        cluster.good("storage", "set", "cold", "coded", "--yes")
        wait_converted(cluster, replica_bytes_max=10_000)
        expect(1.5 < stored_bytes(cluster, True) / sum(SIZES) < 1.51, "shards take one and a half times the size")
        wait_until(lambda: cluster.json("storage", "list")["waiting_bytes"] == 0, 60, "nothing waits")
        listed, = cluster.json("storage", "list")["labels"]
        expect((listed["path"], listed["label"]) == ("/cold", "coded"), listed)
        expect(sum(SIZES) <= listed["done_bytes"] < 1.01 * sum(SIZES) and listed["small_bytes"] >= 1000, listed)
        expect_tree(cluster, "cold", files)
        expect(cluster.json("stat", "cold/0")["coded_blocks"] == len(cluster.json("explain", "cold/0")["blocks"]),
               "dfs stat counts the coded blocks")
        expect(b"6 of 6 shards" in cluster.good("explain", "cold/0"), "dfs explain counts the shards")
        cluster.good("fsck", "--deep")
        wait_well(cluster)
        cluster.good("node", "safe-to-stop", *HOSTS["left"])
        expect(cluster.dfs("node", "safe-to-stop", "d1", "d3", "d5")[0] != 0, "three disks are one too many")

        scenario = cluster.good("cluster", "scenario")
        groups = json.loads(scenario)["cluster"]["holds"]["groups"]
        expect(sum(group["files"] for group in groups if group.get("coded")) == len(SIZES), groups)
        cluster.good("node", "drain", "d1")
        for text in (scenario, cluster.good("cluster", "scenario")):
            pathlib.Path(cluster.file("scenario.json")).write_bytes(text)
            expect(run(program("dfs-sim"), "check", cluster.file("scenario.json"))[0] == 0, "the scenario is valid")
        cluster.good("node", "undrain", "d1")

        cluster.good("storage", "set", "cold", "replicated")
        wait_until(lambda: stored_bytes(cluster, True) == 0, 120, "the shards are deleted")
        replicas = [cluster.copies(f"cold/{name}") for name in files]
        # A block that is being moved has a fourth replica for a moment.
        expect(min(replicas) >= 3, f"all blocks have three replicas: {replicas}")
        wait_until(lambda: all(cluster.copies(f"cold/{name}") == 3 for name in files), 60, "no replica is in excess")
        expect_tree(cluster, "cold", files)
        cluster.good("storage", "unset", "cold")
        wait_until(lambda: cluster.json("storage", "list")["labels"] == [], 60, "the label is gone")


def test_a_photo_is_not_cut_too_small() -> None:
    with Cluster(data=6, config=STEADY) as cluster:
        form_hosts(cluster)
        cluster.good("mkdir", "cold")
        label(cluster, "cold")
        files = put_tree(cluster, "cold", 400_000, 790_000, 1_500_000)
        wait_converted(cluster)
        expect_tree(cluster, "cold", files)


def test_a_small_cluster_is_told_what_it_lacks() -> None:
    with Cluster(data=4, config=STEADY) as cluster:
        cluster.good("mkdir", "cold")
        expect(b"add 2 more" in cluster.dfs("storage", "set", "cold", "coded", "--yes")[2], "it lacks two disks")
        expect(b"no fast disk" in cluster.dfs("storage", "set", "cold", "fast")[2], "it lacks a fast disk")
        expect(cluster.json("storage", "list")["labels"] == [], "nothing was changed")


def read_without(cluster: Cluster, files: dict[str, bytes], names: tuple[str, ...]) -> None:
    """First these servers hang, and then they are dead."""
    for name in names:
        cluster.kill(name, signal.SIGSTOP)
    try:
        expect_tree(cluster, "cold", files)
    finally:
        for name in names:
            cluster.kill(name)
    expect_tree(cluster, "cold", files)
    cluster.up()
    wait_well(cluster)


def test_a_host_is_lost_and_a_disk_is_replaced() -> None:
    with Cluster(data=6, config=CONFIG) as cluster:
        form_hosts(cluster)
        files = coded(cluster)
        read_without(cluster, files, HOSTS["middle"])
        before = stored_bytes(cluster, True, "d1")
        cluster.stop("d1")
        for replica in cluster.replicas("d1"):
            replica.destroy()
        cluster.up()
        wait_until(lambda: stored_bytes(cluster, True, "d1") == before, 120, "its shards are rebuilt")
        cluster.replicas("d2")[0].flip(1000, 0)
        cluster.dfs("fsck", "--deep")
        wait_until(lambda: cluster.dfs("fsck", "--deep")[0] == 0, 120, "the corrupt shard is replaced")
        for name in HOSTS["right"]:
            cluster.kill(name)
        expect_tree(cluster, "cold", files)


@harness.tier("soak")
def test_any_two_disks() -> None:
    with Cluster(data=6, config=CONFIG) as cluster:
        form_hosts(cluster)
        files = coded(cluster, 4 * MB, 1_600_003)
        for pair in itertools.combinations(cluster.data_servers(), 2):
            read_without(cluster, files, pair)


@harness.tier("soak")
def test_full_disks() -> None:
    """A cluster that is 85% full converts. After it is filled up again, it is readable and deletes without a host."""
    with Cluster(data=6, config=(*CONFIG, "capacity=100MB", "trash_keep=0s")) as cluster:
        form_hosts(cluster)
        files = put_tree(cluster, "cold", *[10 * MB] * 16, *[2 * MB] * 5)
        wait_until(lambda: sum(node["free_bytes"] for node in cluster.json("node", "list")) <= 0.15 * 600 * MB, 30,
                   "the cluster is 85% full")
        label(cluster, "cold")
        wait_converted(cluster)
        for number in itertools.count():
            if cluster.dfs("put", cluster.random_file("filler", 2 * MB), f"filler/{number}")[0] != 0:
                break
        for name in HOSTS["left"]:
            cluster.kill(name)
        expect_tree(cluster, "cold", files)
        cluster.good("rm", "-r", "--yes", "cold")
        cluster.up()
        wait_until(lambda: stored_bytes(cluster, True) == 0, 120, "the shards are deleted")


@harness.tier("soak")
def test_an_older_backup_is_restored() -> None:
    """The backup knows neither the feature nor the label, and all replicas of its files are gone."""
    with Cluster(data=6, config=STEADY) as cluster:
        form_hosts(cluster)
        files = put_tree(cluster, "cold", *SIZES)
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        label(cluster, "cold")
        wait_converted(cluster)
        cluster.kill("meta")
        shutil.rmtree(cluster.path("meta"))
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("meta"))
        cluster.up()
        expect_tree(cluster, "cold", files)
        wait_well(cluster)
        cluster.good("fsck", "--deep")
        expect(stored_bytes(cluster, False) == 0, "the blocks stay coded")


@harness.tier("soak")
def test_space_of_mounts_and_s3() -> None:
    with S3Cluster(data=6, config=(*STEADY, "trash_keep=0s")) as cluster, contextlib.ExitStack() as stack:
        label(cluster, "/")

        def expect_ratio(what: str, size: int) -> None:
            def ratio() -> float:
                return (stored_bytes(cluster, True) + stored_bytes(cluster, False)) / size

            wait_until(lambda: 1.5 <= ratio() <= 1.6 and stored_bytes(cluster, False) < size / 10, 120, what)
            print(f"    {what}: {ratio():.3f} bytes per byte")

        target = "/bucket/a?uploadId=" + cluster.client.request("POST", "/bucket/a?uploads").texts("UploadId")[0]
        tags = [cluster.client.request("PUT", f"{target}&partNumber={number}", os.urandom(5 << 20)).fields["etag"]
                for number in (1, 2, 3)]
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>"
                        for number, tag in enumerate(tags, 1))
        cluster.client.request("POST", target, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())
        expect_ratio("S3 parts of 5 MiB", 15 << 20)
        cluster.good("rm", "s3/bucket/a")
        if not os.path.exists("/dev/fuse"):
            raise Skipped("it needs FUSE")
        mount = stack.enter_context(Mount(cluster))
        for size in (4 * MB, 4_500_000, (8 << 20) + 390_000, 30 * MB):
            wait_until(lambda: not cluster.stored(), 120, "the last file is deleted")
            content = os.urandom(size)
            with open(mount.file(str(size)), "wb", buffering=0) as file:
                for at in range(0, size, 65536):
                    file.write(content[at:at + 65536])
            expect_ratio(f"{size:,} bytes through a mount", size)
            expect(cluster.good("get", str(size), "-") == content, "the file has other contents")
            os.remove(mount.file(str(size)))


def test_fast_disks() -> None:
    fast = tuple(names[0] for names in HOSTS.values())
    slow = tuple(names[1] for names in HOSTS.values())
    with Cluster(data=6, config=STEADY) as cluster:
        form_hosts(cluster, fast=dict.fromkeys(fast, True), capacity=dict.fromkeys(fast, "40MB"))
        expect({row["name"] for row in cluster.json("node", "list") if row["fast"]} == set(fast), "the class is listed")
        expect(cluster.good("node", "list").count(b" fast-disk") == len(fast), "also in the table")
        old = put_tree(cluster, "hot/old", 2 * MB, 1000)
        expect(stored_bytes(cluster, False, *fast) == 0, "other data leaves the fast disks free")
        cluster.good("storage", "set", "hot", "fast")
        wait_until(lambda: stored_bytes(cluster, False, *slow) < 10_000, 120, "existing data is moved")
        before = stored_bytes(cluster, False, *slow)
        new = put_tree(cluster, "hot/new", 3 * MB, 50_000)
        expect(stored_bytes(cluster, False, *slow) <= before, "new data goes to the fast disks")
        for path in ("old/0", "old/1", "new/0", "new/1"):
            wait_until(lambda path=path: servers_of(cluster, f"hot/{path}") == set(fast), 120, f"{path} is fast")
        more = put_tree(cluster, "hot/more", *[10 * MB] * 5)
        expect(stored_bytes(cluster, False, *slow) > 30 * MB, "a full class overflows")
        for directory, files in (("old", old), ("new", new), ("more", more)):
            expect_tree(cluster, f"hot/{directory}", files)


def servers_of(cluster: Cluster, path: str) -> set[str]:
    names = {node["node"]: node["name"] for node in cluster.json("node", "list")}
    return {names[replica["node"]] for block in cluster.json("stat", path)["blocks"] for replica in block["replicas"]}


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
