#!/usr/bin/env python3
"""The current programs open the clusters that release 0.3 (825c8e74) created, and restore its cluster backup.

tests/golden/third_store.py describes what is in them.
"""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import json
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import harness
from control import Site
from first_store import expect_migrated, make_certificates
from harness import Cluster, expect, wait_until
from mount_rig import Mount, expect_content, read as read_bytes, skip_without_fuse, write
from second_store import differences, drop_daemons, expect_state, opened, read, sha256, unpack
from trace_host import Host

COVERS = ["apps/cli/backup/*", "apps/common/backup/*", "apps/common/daemon/config.*", "apps/common/daemon/data_dir.*",
          "apps/control/restored.*", "core/base/seal.*", "core/data/store/*", "core/meta/journal/*",
          "core/meta/persist/*", "core/wire/xattrs.*", "net_real/disk*", "net_real/etcd/*", "tests/golden/*store*"]
TIER = "gate"

STORES = ("local", "etcd-sealed", "backup-sealed")

TOPS = ("first", "second")

# After this long, a silent session loses its locks to the first host that wants them.
SESSION_S = 60


def tree_of(directory: str) -> dict[str, Any]:
    """What system calls show of every entry, with digests in place of bytes."""
    with Host() as host:
        host.run({"call": "enter", "path": directory})
        tree = host.run({"call": "tree"})
    if not isinstance(tree, dict):  # printing a tree with its contents would take seconds
        raise harness.Failed(f"reading {directory}: {tree}")
    return dict(json.loads(json.dumps(tree, default=sha256)))


def administered(dfs: Callable[..., bytes]) -> dict[str, Any]:
    """Quotas, usage, features, stored settings and sessions. Left out is what only a running mount reports."""
    def ask(*words: object) -> Any:
        return json.loads(dfs(*words, "--json"))

    sessions = [{**session, "silent_ms": None, "open_files": None} for session in ask("sessions") if session["holds"]]
    return {"quotas": sorted(ask("quota", "list"), key=lambda quota: quota.get("path", "")),
            "usage": ask("du", "mounted", *TOPS), "features": ask("features")["features"], "sessions": sessions,
            "settings": {one["name"]: one["value"] for one in ask("config", "list") if one["source"] == "cluster"}}


def migrated(old: dict[str, Any]) -> dict[str, Any]:
    """What `administered` shows after the migration. The private mode was called "default"."""
    settings = dict(old["settings"])
    if settings.get("mount_mode") == "default":
        settings["mount_mode"] = "private"
    return {**old, "features": dict.fromkeys(old["features"], True), "settings": settings}


def renumbered(tree: dict[str, Any]) -> dict[str, Any]:
    """Mounts now show the inode numbers of directories from 2^31 on, where the releases began at 2^52."""
    return {path: {**entry, "ino": entry["ino"] - (1 << 52) + (1 << 31)} if entry["ino"] >= 1 << 52 else entry
            for path, entry in tree.items()}


def mounted(cluster: Cluster) -> Mount:
    return Mount(cluster, "--path", "mounted")


def expect_whole(cluster: Cluster, expected: dict[str, Any], when: str) -> None:
    expect_state(cluster, expected["files"], when)
    wrong = list(differences(migrated(expected["administered"]), administered(cluster.good), when))
    with mounted(cluster) as mount:
        old, new = renumbered(expected["tree"]), tree_of(mount.path)
    wrong += [f"{when} {path}: expected {old.get(path)}, found {new.get(path)}"
              for path in sorted({*old, *new}) if old.get(path) != new.get(path)]
    expect(not wrong, "\n".join(wrong))


def can_lock(path: str) -> bool:
    with open(path, "rb") as file, contextlib.suppress(BlockingIOError):
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return True
    return False


def end_sessions(cluster: Cluster, sessions: list[Any], started: float) -> None:
    """Their locks hold until then. `started`: before the metadata servers were."""
    with mounted(cluster) as mount:
        for top in TOPS:
            expect(not can_lock(mount.file(top, "locked")) or time.monotonic() - started >= SESSION_S,
                   f"the old session's lock on {top}/locked is ignored")
    for session in {one["id"] for one in sessions} & {one["id"] for one in cluster.json("sessions")}:
        cluster.good("sessions", "end", "--yes", session)


def continue_work(cluster: Cluster) -> None:
    """The old sessions have ended. Old quotas apply, and old links and extents can be changed."""
    with mounted(cluster) as mount:
        for top in TOPS:
            cluster.bad(3, "QUOTA_EXCEEDED", "put", "-", f"{top}/full/another", stdin=b"1")
            cluster.good("put", "--if-absent", "-", f"mounted/{top}/reserved", stdin=b"free")
            cluster.good("chmod", "666", f"mounted/{top}/sparse")  # it belongs to root
            expect(can_lock(mount.file(top, "locked")), f"{top}/locked is still locked")
            before = read_bytes(mount.file(top, "sparse"))
            write(mount.file(top, "directory/sparse"), b"new", "r+b")
            expect_content(mount.file(top, "sparse"), b"new" + before[3:])
            expect(cluster.good("get", f"mounted/{top}/sparse", "-") == b"new" + before[3:], "the edit is stored")


def check(store: str) -> None:
    with opened(store) as cluster:
        expected = read(cluster, "expected.json")
        expect_whole(cluster, expected, "as opened:")
        expect(cluster.json("lost", "ls") == [], "every block belongs to a file")
        cluster.good("local", "down", "--dir", cluster.dir)
        started = time.monotonic()
        cluster.up()
        expect_whole(cluster, expected, "from a new checkpoint:")
        end_sessions(cluster, expected["administered"]["sessions"], started)
        continue_work(cluster)


@contextlib.contextmanager
def restored(store: str) -> Iterator[Cluster]:
    """A new host replaces the control host. The data servers and the client get certificates from the restored CA."""
    if shutil.which("age") is None:
        raise harness.Skipped("age is not installed")
    with Site() as site, contextlib.ExitStack() as stack:
        cluster, host = stack.push(unpack(store)), site.host("new")
        archive = (cluster.path("backup.tar.age"), "--identity", cluster.path("backup.identity"))
        host.good("cluster", "verify", *archive)
        host.good("cluster", "restore", *archive, *host.layout)
        host.start()
        for name in ("auth", "meta"):
            drop_daemons(cluster, name)
        for name in ("ca.pem", "ca.key"):
            shutil.copy(host.etc / name, cluster.dir)
        make_certificates(cluster, has_ca=True)
        cluster.set("profile", "auth", host.address)
        for name in ("profile", *cluster.daemons()):
            cluster.set(name, "metadata", host.config("meta")["listen"].replace("0.0.0.0", "127.0.0.1"))
        for name in cluster.daemons():
            cluster.up_without_waiting(name)
        wait_until(lambda: not (host.etc / "restored.json").exists(), 10, "the agent completes the restore")
        expect_migrated(cluster, store)
        yield cluster


def expected_after_restore(cluster: Cluster) -> dict[str, Any]:
    """A restore ends the sessions. Their reserved files leave the account's usage, and change directory times."""
    expected: dict[str, Any] = read(cluster, "expected.json")
    expected["administered"]["sessions"] = []
    expected["administered"]["quotas"][0]["files"] -= len(TOPS)
    for top, key in itertools.product(TOPS, ("modified_ms", "modified_ns", "changed_ns")):
        del expected["files"]["entries"][f"mounted/{top}/"][key]
    return expected


def test_local() -> None:
    check("third-store-local")


def test_etcd_sealed() -> None:
    check("third-store-etcd-sealed")


def test_cluster_backup() -> None:
    with restored("third-store-backup-sealed") as cluster:
        expected = expected_after_restore(cluster)
        expect_whole(cluster, expected, "from the backup:")
        continue_work(cluster)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
