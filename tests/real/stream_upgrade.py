#!/usr/bin/env python3
"""A default cluster of the previous release with a million files is upgraded, and so gets the stream, while a mount of
that release keeps writing."""

from __future__ import annotations

import concurrent.futures
import os
import pathlib
import sys
import time

import harness
from etcd_rig import is_installed
from harness import Cluster, expect, wait_until
from mount_rig import Mount, read, skip_without_fuse, write
from releases import current_version, previous_programs
from stream import CONFIG, SERVERS, Writer, await_roles, await_servers, roles

COVERS = ["core/meta/failover/*", "core/meta/persist/earlier.*"]
TIER = "soak"

FILES = int(os.environ.get("DFS_FILES", 1_000_000))
TREE_FILES = 10_000
PATIENCE_S = 600


class FileWriter(Writer):
    """Stores files instead of directories, and measures the longest wait."""

    longest_s = 0.0

    def change(self, name: str) -> None:
        began = time.monotonic()
        write(self.mount.file("work", name), name.encode())
        self.longest_s = max(self.longest_s, time.monotonic() - began)

    def report(self, step: str) -> None:
        self.await_progress(100)
        print(f"{step}: {len(self.made)} files written, longest wait {self.longest_s:.2f} s", flush=True)
        self.longest_s = 0.0


def fill(cluster: Cluster) -> None:
    tree = pathlib.Path(cluster.file("tree"))
    for number in range(TREE_FILES):
        path = tree / str(number // 100) / f"file-{number}"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(b"content" if number % 100 == 0 else b"")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda copy: cluster.good("put", "-r", tree, f"old/{copy}", folder=cluster.folder,
                                                timeout=PATIENCE_S), range(FILES // TREE_FILES)))


def upgrade(cluster: Cluster, name: str) -> None:
    def is_current() -> bool:
        servers = cluster.status().get("metadata", [])
        port = f":{cluster.daemons()[name]['port']}"
        return any(server["address"].endswith(port) and server["version"] == current_version() for server in servers)

    cluster.stop(name)
    cluster.up_without_waiting(name, folder=harness.BIN)
    wait_until(is_current, PATIENCE_S, f"{name} runs the current release")
    wait_until(lambda: cluster.checks() == [], PATIENCE_S, "the cluster is well")


def test_upgrade_and_migration() -> None:
    old = previous_programs("mount.dfs", optimized=True)
    with Cluster(data=1, metadata=3, config=CONFIG, folder=old) as cluster:
        fill(cluster)
        with Mount(cluster, folder=old) as mount, FileWriter(mount) as writer:
            writer.report("before")
            expect(not roles(cluster), "the journal is in etcd")
            for name in reversed(SERVERS):
                upgrade(cluster, name)
            await_servers(cluster, len(SERVERS))
            leader = await_roles(cluster)["leader"]
            writer.report("upgrade")
            cluster.kill(leader)
            writer.report("failover")
            writer.check(cluster)
            expect(all(read(mount.file("work", name)) == name.encode() for name in writer.made[::10]), "the contents")
        expect(cluster.json("du", "old")[-1]["files"] == FILES, "all old files are there")
        expect(cluster.good("get", "old/0/0/file-0", "-") == b"content", "an old file is readable")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
