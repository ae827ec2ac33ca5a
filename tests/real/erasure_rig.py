"""Shared by the tests of erasure coding: a local cluster whose data servers pose as three hosts with two disks each."""

from __future__ import annotations

import os
import shutil
from typing import Any

from harness import Cluster, Failed, expect, tree, wait_until

CONFIG = ("erasure_after=0s", "rebalance_bandwidth=500MB/s", "repair_grace=0s", "heartbeat_interval=2s")
HOSTS = {"left": ("d1", "d2"), "middle": ("d3", "d4"), "right": ("d5", "d6")}
SHARD_BIT = 1 << 31


def form_hosts(cluster: Cluster, hosts: dict[str, tuple[str, ...]] = HOSTS, **keys: dict[str, Any]) -> None:
    """Each of `keys` is a key of the configuration, with its values by data server."""
    cluster.good("local", "down", "--dir", cluster.dir)
    for host, names in hosts.items():
        for name in names:
            cluster.set(name, "host", host)
    for key, values in keys.items():
        for name, value in values.items():
            cluster.set(name, key, value)
    cluster.up()


def put_tree(cluster: Cluster, directory: str, *sizes: int) -> dict[str, bytes]:
    source = cluster.file("source")
    os.mkdir(source)
    for number, size in enumerate(sizes):
        cluster.random_file(f"source/{number}", size)
    cluster.good("put", "-r", source, directory)
    files = dict(tree(source))
    shutil.rmtree(source)
    return files


def expect_tree(cluster: Cluster, directory: str, files: dict[str, bytes]) -> None:
    cluster.good("get", "-r", directory, cluster.file("copy"))
    expect(tree(cluster.file("copy")) == files, f"{directory} has other contents")
    shutil.rmtree(cluster.file("copy"))


def is_shard(name: str) -> bool:
    return int(name[-8:], 16) & SHARD_BIT != 0


def stored_bytes(cluster: Cluster, shards: bool, *servers: str) -> int:
    """Of the shards, or of the replicas, with their footers."""
    while True:
        try:
            return sum(replica.size for replica in cluster.replicas(*servers) if is_shard(replica.name) == shards)
        except FileNotFoundError:  # a conversion has just deleted it
            continue


def label(cluster: Cluster, directory: str) -> None:
    cluster.good("storage", "set", directory, "coded", "--yes")


def wait_converted(cluster: Cluster, replica_bytes_max: int = 0, seconds: int = 120) -> None:
    try:
        wait_until(lambda: stored_bytes(cluster, False) <= replica_bytes_max, seconds, "the replicas are deleted")
    except Failed as failure:
        left = [(replica.name, replica.size) for replica in cluster.replicas() if not is_shard(replica.name)]
        state = b"".join(cluster.dfs(*words)[1] for words in (("storage", "list"), ("node", "list"), ("status",)))
        raise Failed(f"{failure}; {len(left)} are left, such as {left[:6]}\n{state.decode()}") from None


def wait_well(cluster: Cluster) -> None:
    wait_until(lambda: cluster.status()["health"] == "well", 120, "the cluster is well")
