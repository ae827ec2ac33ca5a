#!/usr/bin/env python3
"""The streamed journal on real daemons: failovers and backups. stream_soak.py has many more faults."""

from __future__ import annotations

import json
import os
import re
import shutil
import sys
import tarfile
import threading
from typing import Any

import harness
from etcd_rig import is_installed
from harness import NEVER_EVICTS, Cluster, expect, wait_until
from mount_rig import Mount, skip_without_fuse
from recovery import serve_alone

COVERS = ["core/meta/failover/stream.*", "core/meta/failover/in_sync.*", "core/meta/failover/receiver.*",
          "core/meta/failover/candidacy.*", "core/meta/failover/export.*", "core/meta/journal/mirror.*",
          "apps/cli/admin/cmd_features.c"]
TIER = "gate"

SERVERS = ("meta", "meta2", "meta3")
CONFIG = ["replication=1", NEVER_EVICTS]


class Writer:
    """Creates directories through a mount until it is stopped. `made` has those that were acknowledged."""

    def __init__(self, mount: Mount) -> None:
        self.mount = mount
        self.made: list[str] = []
        self.failure: OSError | None = None
        self.stops = threading.Event()
        self.thread = threading.Thread(target=self.work, daemon=True)

    def __enter__(self) -> Writer:
        os.mkdir(self.mount.file("work"))
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stops.set()
        self.thread.join(harness.PATIENCE_S)

    def change(self, name: str) -> None:
        os.mkdir(self.mount.file(f"work/{name}"))

    def work(self) -> None:
        while not self.stops.wait(0.005):
            name = str(len(self.made))
            try:
                self.change(name)
            except OSError as error:
                self.failure = error
                return
            self.made.append(name)

    def await_progress(self, count: int = 10) -> None:
        goal = len(self.made) + count
        wait_until(lambda: self.failure is not None or len(self.made) >= goal, 60, "changes are acknowledged")
        expect(self.failure is None, f"a change has failed: {self.failure}")

    def check(self, cluster: Cluster) -> None:
        made = set(self.made)
        found = {os.path.basename(name.rstrip("/")) for name in cluster.good("ls", "work").decode().split()}
        expect(made <= found, f"lost: {sorted(made - found)[:5]}")


def roles(cluster: Cluster) -> dict[str, str]:
    """The server of each role that one has: "leader", "in sync" and "spare"."""
    def role_of(server: dict[str, Any]) -> str:
        return "leader" if server["leads"] else "in sync" if server["in_sync"] else "spare"

    names = {daemon["port"]: name for name, daemon in cluster.daemons().items()}
    return {role_of(server): names[int(server["address"].rsplit(":", 1)[1])]
            for server in cluster.status().get("metadata", []) if "in_sync" in server}


def await_servers(cluster: Cluster, count: int) -> None:
    wait_until(lambda: len(cluster.status().get("metadata", [])) == count, 30, "every standby reports")


def await_roles(cluster: Cluster, count: int = 3) -> dict[str, str]:
    return wait_until(lambda: len(found := roles(cluster)) == count and found, 30, "the journal is streamed")


def test_failovers() -> None:
    with Cluster(data=1, metadata=3, config=CONFIG) as cluster, Mount(cluster) as mount, Writer(mount) as writer:
        first = await_roles(cluster)
        expect("standby (in sync)" in cluster.dfs("status")[1].decode(), "the status names the in-sync standby")
        writer.await_progress()

        cluster.kill(first["in sync"])
        writer.await_progress()
        expect(roles(cluster)["in sync"] == first["spare"], "the spare has replaced the standby")
        shutil.rmtree(cluster.path(first["in sync"]))
        os.mkdir(cluster.path(first["in sync"]), 0o700)
        cluster.up_without_waiting(first["in sync"])
        wait_until(lambda: any("lost journal entries" in note for note in cluster.status()["notes"]), 30,
                   "the emptied server is reported")

        cluster.kill(first["leader"])
        writer.await_progress()
        now = roles(cluster)
        expect((now["leader"], now["in sync"]) == (first["spare"], first["in sync"]), f"the roles have moved: {now}")
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        writer.check(cluster)


def test_a_backup_under_load_is_restored() -> None:
    """The changes that were made while the checkpoint was written are in the backup's journal."""
    class BusyWriter(Writer):
        def change(self, name: str) -> None:
            for index in range(20):
                super().change(f"<{name}.{index}>")

    def names_in_new_journal() -> set[bytes]:
        backup = cluster.file("backup.tar")
        cluster.good("meta", "backup", backup)
        with tarfile.open(backup) as archive:
            [journal] = [archive.extractfile(member).read() for member in archive if member.name.startswith("journal-")]
        return set(re.findall(rb"<\d+\.\d+>", journal))

    with Cluster(data=1, metadata=3, config=CONFIG) as cluster:
        await_roles(cluster)
        with Mount(cluster) as mount, BusyWriter(mount) as writer:
            writer.await_progress(1)
            late = wait_until(names_in_new_journal, 60, "a change is made during a backup")
        for name in SERVERS:
            cluster.stop(name)
        serve_alone(cluster, cluster.file("backup.tar"))
        found = set(re.findall(rb"<\d+\.\d+>", cluster.good("ls", "work")))
        expect(late | {b"<0.0>"} <= found, f"lost: {sorted(late - found)[:5]}")


def test_status_without_etcd() -> None:
    with Cluster(data=1, metadata=3, config=CONFIG) as cluster:
        await_roles(cluster)
        for name in ("etcd1", "etcd2"):
            cluster.kill(name)
        wait_until(lambda: not any(server["responding"] for server in cluster.status()["metadata"]
                                   if not server["leads"]), 60, "the standbys' reports are outdated")
        cluster.good("mkdir", "without-etcd")
        wait_until(lambda: cluster.checks() == ["JOURNAL_MEMBERS"], 60, "the status blames etcd alone")
        expect(b"there is no failover" in cluster.dfs("status")[1], "the status says what that means")


def test_two_servers_must_confirm() -> None:
    with Cluster(data=1, metadata=2, config=CONFIG) as cluster:
        await_servers(cluster, 2)
        code, _, err = cluster.dfs("features", "enable", "stream")
        expect(code != 0 and b"single disk" in err, f"it is refused: {err!r}")
        expect(not roles(cluster), "the journal of two servers stays in etcd")
        cluster.good("features", "enable", "stream", "--yes")
        standby = await_roles(cluster, 2)["in sync"]
        expect(json.loads(cluster.good("cluster", "scenario"))["cluster"]["stream_pair"], "drills use the stream too")
        cluster.kill(standby)
        cluster.good("mkdir", "alone")
        expect("JOURNAL_ONE_COPY" in cluster.checks(), "the status reports the single copy")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
