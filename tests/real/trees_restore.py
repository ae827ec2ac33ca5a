#!/usr/bin/env python3
"""dfs snapshot restore near quotas, after renames and deletions, and from a snapshot that expires."""

from __future__ import annotations

import os
import sys

import harness
from harness import Cluster, expect, wait_until
from mirror import account
from mount_rig import Mount, skip_without_fuse, write
from trees_rig import (DOOMED, LARGE, changes, counts, download, ends, exists, expect_copy, expect_files, kill_when,
                       lose_doomed_blocks, make, make_share, outlast_snapshot, run_cases, same, site, snapshots, store,
                       unchanged)

COVERS = ["core/sync/*", "apps/cli/sync/*", "apps/cli/snapshot/*", "core/meta/snapshots/*", "core/meta/tree/clone.*"]
TIER = "soak"

RESTORE = ("snapshot", "restore")


def dry_run_and_rename(cluster: Cluster, name: str) -> None:
    files = {"photos/1": b"1", "edited": b"old", "deleted": b"2"}
    store(cluster, name, files, "s")
    photo = cluster.json("stat", f"{name}/photos/1")
    cluster.good("mv", f"{name}/photos", f"{name}/moved")
    cluster.good("rm", f"{name}/deleted")
    store(cluster, name, {"edited": b"new", "added": b"3"})
    with unchanged(cluster, name):
        same(cluster.good(*RESTORE, name, "s", "--dry-run").decode().splitlines(),
             ["- added", "+ deleted", "M edited", "R moved/ -> photos/"], "the dry run")
        same(ends(cluster, 0, *RESTORE, name, "s", "--dry-run")[-1],
             {"change": "R", "path": "photos/", "from": "moved/"}, "its JSON")
        same(changes(ends(cluster, 0, *RESTORE, name, "s", "edited", "--dry-run")), ["M edited"], "of one path")
    done = cluster.json(*RESTORE, name, "s")
    same((counts(done), done["moved"]), ((1, 1, 1, 0), 1), "the restore")
    same(cluster.json("stat", f"{name}/photos/1"), photo, "a file of the renamed directory")
    expect(b"moved" not in cluster.good("trash", "ls", name), "the renamed directory is in the trash")
    expect_files(cluster, name, files)
    cluster.good(*RESTORE, name, done["undo"])
    expect_files(cluster, name, {"moved/1": b"1", "edited": b"new", "added": b"3"})


def removals_come_last(cluster: Cluster, name: str) -> None:
    store(cluster, name, {"z/sub/file": b"1"}, "s")
    cluster.good("mv", f"{name}/z/sub/file", f"{name}/a")
    kill_when(cluster, (*RESTORE, name, "s"), lambda: not exists(cluster, f"{name}/a"))
    expect_files(cluster, name, {"z/sub/file": b"1"})
    cluster.good(*RESTORE, name, "s")
    same(snapshots(cluster, name)["s"]["holds"], 0, "holds after the repetition")


def deleted_project(cluster: Cluster, name: str) -> None:
    source, project = make_share(cluster.file(name)), f"{name}/projects/atlas"
    cluster.good("put", "-r", source, project)
    cluster.good("snapshot", "create", name, "nightly")
    cluster.good("rm", "-r", "--yes", f"{name}/projects")
    same(list(snapshots(cluster, project)), ["nightly"], "the snapshots")
    cluster.good(*RESTORE, project, "nightly")
    expect_copy(download(cluster, project), source)
    with unchanged(cluster, project):
        same(cluster.good("snapshot", "diff", project, "nightly"), b"", "the diff of restored hard links")
        done = cluster.json(*RESTORE, project, "nightly")
        same((counts(done), done["undo"]), ((0, 0, 0, 0), None), "a second restore")

    cluster.good("rm", f"{project}/second-name")
    undo = cluster.json(*RESTORE, project, "nightly")["undo"]
    expect_copy(download(cluster, project), source)
    row = snapshots(cluster, project)[undo]
    same((row["undo"], round((row["expires_ms"] - row["created_ms"]) / 3_600_000)), (True, 24), "the undo snapshot")
    cluster.good("rm", "-r", "--yes", project)
    expect(not exists(cluster, project), "the undo snapshot keeps its directory")


def expiring_snapshot(cluster: Cluster, name: str) -> None:
    def prepare(keep: str) -> tuple[str, ...]:
        store(cluster, name, {"sub/file": b"clean"})
        cluster.good("snapshot", "create", name, "short", "--keep", keep)
        store(cluster, name, {"sub/file": b"encrypted"})
        return (*RESTORE, name, "short")

    outlast_snapshot(cluster, name, prepare)
    expect_files(cluster, name, {"sub/file": b"clean"})


def account_quota(cluster: Cluster, name: str) -> None:
    """A colleague's files need no space, whether they were moved or deleted."""
    files = {"data/moved": os.urandom(LARGE), "deleted": os.urandom(LARGE)}
    ann, bob = (account(cluster, user, f"rw:/{name}") for user in ("ann", "bob"))
    for user, size in (("ann", "1KB"), ("bob", "1GB")):
        cluster.good("quota", "set", "--account", user, "--size", size)
    cluster.good("put", "-r", make(cluster.file(name), files), name, profile=bob)
    cluster.good("snapshot", "create", name, "s")
    cluster.good("mv", f"{name}/data", f"{name}/misplaced")
    cluster.good("rm", f"{name}/deleted")
    blocks = set(cluster.stored())
    done, = ends(cluster, 0, *RESTORE, name, "s", profile=ann)
    expect_files(cluster, name, files)
    cluster.good(*RESTORE, name, done["undo"], profile=ann)
    expect_files(cluster, name, {"misplaced/moved": files["data/moved"]})
    same(set(cluster.stored()) - blocks, set(), "new blocks")


def directory_quota(cluster: Cluster, name: str) -> None:
    files, project = {"sub/a": os.urandom(LARGE), "sub/b": b"b"}, f"{name}/project"
    store(cluster, project, files, "s")
    cluster.good("rm", f"{project}/sub/a", f"{project}/sub/b")
    store(cluster, project, {"sub/later": b"later work"})
    for directory, limit in ((name, ("--size", "100KB")), (project, ("--files", 1)),
                             (f"{project}/sub", ("--size", "100KB"))):
        cluster.good("quota", "set", directory, *limit)
        with unchanged(cluster, project):
            for options in ((), ("--dry-run",)):
                ends(cluster, 3, *RESTORE, project, "s", *options,
                     says=("QUOTA_EXCEEDED", f"/{directory} would have", "nothing was changed"))
        cluster.good("quota", "set", directory, "--size", "1MB", "--files", 2)
    cluster.good(*RESTORE, project, "s")  # fits only if it removes first
    expect_files(cluster, project, files)


def lost_version(cluster: Cluster, name: str) -> None:
    """A readable file is not replaced with one that has lost blocks."""
    store(cluster, name, {"file": DOOMED}, "s")
    store(cluster, name, {"file": b"readable"})
    store(cluster, f"{name}-live", {"file": DOOMED})
    lose_doomed_blocks(cluster, f"{name}-live/file")
    ends(cluster, 3, *RESTORE, name, "s", says=("DATA_LOST", f"{name}/file"))
    expect_files(cluster, name, {"file": b"readable"})


@harness.tier("gate")
def test_restores() -> None:
    run_cases(dry_run_and_rename, removals_come_last, deleted_project, expiring_snapshot, account_quota,
              directory_quota, lost_version)


def test_replication_is_kept() -> None:
    skip_without_fuse()
    with site(data=2) as cluster:
        store(cluster, "vital", {"file": b"1"})
        cluster.good("replication", "set", 2, "vital", "-r", "--wait")
        cluster.good("snapshot", "create", "vital", "s")
        cluster.good("rm", "vital/file")
        cluster.good(*RESTORE, "vital", "s")
        expect(b"2 wanted" in cluster.good("stat", "vital/file"), "the file has the cluster's default")
        with Mount(cluster) as mount:
            write(mount.file("vital/file"), b"an edit", "ab")
        wait_until(lambda: cluster.copies("vital/file") == 2, 10, "the edit has two replicas")


def test_more_restores_than_an_account_has_snapshots() -> None:
    files = {f"sub/{number}": b"" for number in range(258)}
    with site() as cluster:
        cluster.good("put", "-r", make(cluster.file("share"), files), "share")
        cluster.good("snapshot", "create", "share", "clean", "--protect")
        cluster.good("rm", "-r", "--yes", "share/sub")
        for path in files:
            cluster.good(*RESTORE, "share", "clean", path)
        expect_files(cluster, "share", files)
        same(sum(row["undo"] for row in snapshots(cluster, "share").values()), len(files), "undo snapshots")
        cluster.good("snapshot", "create", "share", "ordinary")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
