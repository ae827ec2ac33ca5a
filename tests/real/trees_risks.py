#!/usr/bin/env python3
"""Slips with dfs put -r, get -r and cp -r, which must change nothing, and the intended copies that resemble them."""

from __future__ import annotations

import os
import pty
import shutil
import subprocess
import sys
import time

import harness
from harness import Cluster, expect, tree
from mount_rig import Mount, skip_without_fuse
from trees_rig import ends, exists, expect_files, locally_unchanged, make, need_root, run_cases, same, site, unchanged
from trees_select import tmpfs

COVERS = ["core/sync/risks.c", "core/sync/plan.c", "apps/cli/sync/risks.*", "apps/cli/mounts.*", "apps/cli/transfer/*"]
TIER = "gate"

FILES = {f"{directory}/{number}": b"x" * number for directory in "ab" for number in range(8)}
UPDATE = ("-r", "--archive", "--update", "--delete")


def dated(top: str, seconds: int = 1_000_000_000) -> str:
    for directory, _, names in os.walk(top):
        for path in (directory, *(f"{directory}/{name}" for name in names)):
            os.utime(path, (seconds, seconds))
    return top


def imported(cluster: Cluster, name: str) -> str:
    local = dated(make(cluster.file(name), FILES))
    cluster.good("put", *UPDATE, local, name)
    return local


def refused(cluster: Cluster, says: str, *words: object) -> None:
    ends(cluster, 3, *words, says=(says, "--force"))


def silent(cluster: Cluster, *words: object) -> None:
    code, _, err = cluster.dfs(*words)
    expect(code == 0 and b"warning" not in err, f"dfs {words}: exit {code}: {err.decode()}")


def empty_sources(cluster: Cluster, name: str) -> None:
    local, empty = imported(cluster, name), cluster.file(f"{name}-empty")
    os.mkdir(empty)
    cluster.good("mkdir", f"{name}-empty")
    with unchanged(cluster, name), locally_unchanged(local):
        refused(cluster, "16 files would be removed", "put", *UPDATE, empty, name)
        refused(cluster, "16 files would be removed", "get", *UPDATE, f"{name}-empty", local)
        refused(cluster, "16 files would be removed", "cp", "-r", "--exact", f"{name}-empty/.", name)
        ends(cluster, 0, "put", *UPDATE, "--dry-run", empty, name, says=("16 files would be removed",))
    silent(cluster, "put", *UPDATE, "--force", empty, name)
    expect_files(cluster, name, {})


def newer_work(cluster: Cluster, name: str) -> None:
    local = imported(cluster, name)
    make(local, {"a/1": b"a day's work"})
    with locally_unchanged(local):
        refused(cluster, "1 newer file", "get", "-r", "--update", name, local)
    make(local, {"a/new": b"more work"})
    with locally_unchanged(local):
        refused(cluster, "a/new", "get", *UPDATE, "--keep-newer", name, local)
    silent(cluster, "put", *UPDATE, local, name)


def local_originals(cluster: Cluster, name: str) -> None:
    """Their modification times do not show that they are missing from the source."""
    local = imported(cluster, name)
    os.rename(dated(make(cluster.file("camera"), {"photo": b"1"})), f"{local}/a/photos")
    make(local, {"b/draft": b"2"})
    cluster.good("put", "-", f"{name}/b/of-a-colleague", stdin=b"3")
    with locally_unchanged(local):
        refused(cluster, "2 files that no copy has put there", "get", *UPDATE, name, local)


def single_files(cluster: Cluster, name: str) -> None:
    local = make(imported(cluster, name), {"a/1": b"a day's work"})
    with locally_unchanged(local):
        refused(cluster, "1 newer file", "get", f"{name}/a/1", f"{name}/a/2", f"{local}/a")
    silent(cluster, "get", f"{name}/a/2", f"{local}/a")
    silent(cluster, "get", "--force", f"{name}/a/1", f"{local}/a")


def closed_directories(cluster: Cluster, name: str) -> None:
    local = imported(cluster, name)
    time.sleep(0.02)  # the kernel's clock advances in ticks
    os.chmod(f"{local}/a", 0o700)
    with locally_unchanged(local):
        refused(cluster, "opened again", "get", *UPDATE, name, local)
    silent(cluster, "put", *UPDATE, local, name)
    time.sleep(0.02)
    os.chmod(f"{local}/a", 0o755)
    silent(cluster, "put", *UPDATE, local, name)


def absolute_patterns(cluster: Cluster, name: str) -> None:
    local = imported(cluster, name)
    cluster.bad(2, "would match nothing", "get", *UPDATE, "--exclude", f"{local}/a", name, local)


def parent_as_target(cluster: Cluster, name: str) -> None:
    imported(cluster, name)
    cluster.good("chmod", "700", name)
    parent = make(cluster.file(f"{name}-homes"), {"bob/notes": b"1"})
    with locally_unchanged(parent):
        refused(cluster, "other permissions", "get", "-r", "--archive", name, f"{parent}/")
    silent(cluster, "get", *UPDATE, name, f"{parent}/{name}")
    with locally_unchanged(dated(parent)):
        refused(cluster, "with the name of the source", "get", "-r", "--delete", name, parent)


def slashes_of_rsync(cluster: Cluster, name: str) -> None:
    local = imported(cluster, name)
    with unchanged(cluster, name):
        refused(cluster, "add /. to the source", "put", "-r", "--update", f"{local}/", f"{name}/")
    silent(cluster, "put", "-r", "--update", f"{local}/.", name)
    silent(cluster, "put", "-r", local, f"{name}-archive/")


def ordinary_updates(cluster: Cluster, name: str) -> None:
    """Edits, deletions and the rename of every directory, in both directions."""
    local, copy = imported(cluster, name), cluster.file(f"{name}-copy")
    silent(cluster, "get", *UPDATE, name, copy)
    make(local, {"a/1": b"edited", "a/new": b"new"})
    os.unlink(f"{local}/b/2")
    for step in ("edits", "renames"):
        silent(cluster, "put", *UPDATE, local, name)
        silent(cluster, "get", *UPDATE, name, copy)
        same(tree(copy), tree(local), f"the copy after {step}")
        for directory in os.listdir(local):
            os.rename(f"{local}/{directory}", f"{local}/{directory}-moved")


def rotations_and_reverts(cluster: Cluster, name: str) -> None:
    local = make(cluster.file(name), {"monday": b"1"})
    silent(cluster, "put", *UPDATE, local, name)
    os.unlink(f"{local}/monday")
    silent(cluster, "put", *UPDATE, make(local, {"tuesday": b"22"}), name)
    time.sleep(0.02)  # the kernel's clock advances in ticks
    silent(cluster, "put", *UPDATE, dated(make(local, {"tuesday": b"old"})), name)


def quotas(cluster: Cluster, name: str) -> None:
    local = dated(make(cluster.file(name), {"old/data": bytes(60_000)}))
    cluster.good("put", *UPDATE, local, name)
    cluster.good("quota", "set", name, "--size", "100000B")
    os.rename(f"{local}/old", f"{local}/new")
    silent(cluster, "put", *UPDATE, local, name)
    expect_files(cluster, name, {"new/data": bytes(60_000)})
    make(local, {"a": b"1", "more": bytes(60_000)})
    with unchanged(cluster, name):
        refused(cluster, "its quota allows 100000", "put", *UPDATE, local, name)


def terminal_asks(cluster: Cluster, name: str) -> None:
    local = imported(cluster, name)
    shutil.rmtree(local)
    os.mkdir(local)
    for answer, code, files in ((b"\n", 3, FILES), (b"y\n", 0, {})):
        master, terminal = pty.openpty()
        os.write(master, answer)
        done = subprocess.run([harness.program("dfs"), "put", *UPDATE, local, name, "--profile",
                               cluster.path("profile.json")], stdin=terminal, stderr=terminal,
                              stdout=subprocess.DEVNULL, timeout=harness.COMMAND_S, check=False)
        os.close(terminal)
        os.close(master)
        expect(done.returncode == code, f"exit {done.returncode} after the answer {answer!r}")
        expect_files(cluster, name, files)


def only_the_setting_consents(cluster: Cluster, name: str) -> None:
    local = imported(cluster, name)
    cluster.good("config", "set", "risky_copies", "warn")
    ends(cluster, 0, "get", *UPDATE, name, make(local, {"a/1": b"newer"}), says=("1 newer file",))
    same(tree(local), FILES, local)
    cluster.good("config", "unset", "risky_copies")
    with locally_unchanged(make(local, {"a/1": b"newer"})):
        refused(cluster, "1 newer file", "get", *UPDATE, name, local)


def test_slips() -> None:
    run_cases(empty_sources, newer_work, local_originals, single_files, closed_directories, absolute_patterns,
              parent_as_target, slashes_of_rsync, ordinary_updates, rotations_and_reverts, quotas, terminal_asks,
              only_the_setting_consents)


def test_unreadable_setting_is_no_consent() -> None:
    config = [harness.NEVER_EVICTS, "risky_copies=warn"]
    with Cluster(data=1, config=config, faults=True) as cluster:
        local = make(imported(cluster, "data"), {"a/1": b"newer"})
        for key, value in (("request_timeout", "4s"), ("connect_timeout", "3s")):
            cluster.set("profile", key, value)
        cluster.fault("meta", {"drop": {"message": "MOUNT_DEFAULTS_DONE"}})
        with locally_unchanged(local):
            refused(cluster, "1 newer file", "get", *UPDATE, "data", local)


def test_other_users_and_disks() -> None:
    need_root()
    with site() as cluster, tmpfs(cluster.file("disk")) as disk, tmpfs(cluster.file("usb/stick")) as stick:
        for uid, name in enumerate(("ann", "bob"), 2001):
            harness.run("chown", "-R", uid, dated(make(cluster.file(name), {".profile": b"1"})))
        silent(cluster, "put", *UPDATE, cluster.file("ann"), "ann")
        refused(cluster, "another owner", "get", "-r", "--archive", "ann", cluster.file("bob"))
        refused(cluster, "of other users", "get", "-r", "ann", cluster.file("ann"))
        silent(cluster, "put", cluster.file("bob/.profile"), "ann/")
        cluster.good("chmod", "600", "ann/.profile")
        refused(cluster, "of other users", "put", cluster.file("ann/.profile"), "ann/")
        silent(cluster, "put", "--force", cluster.file("ann/.profile"), "ann/")
        os.mkdir(f"{disk}/lost+found")
        silent(cluster, "get", "-r", "--archive", "ann", disk)
        cluster.good("mkdir", "-p", "usb/stick")
        dated(make(stick, {"photo": b"1"}))
        refused(cluster, "would be emptied", "get", "-r", "--delete", "usb", cluster.file("usb"))


def test_mounts_of_the_cluster() -> None:
    with site() as cluster, site() as other, Mount(cluster, name="home/dfs") as mount:
        home = make(cluster.file("home"), {"notes": b"1"})
        imported(cluster, "projects")
        ends(cluster, 0, "put", *UPDATE, home, "backup", says=("the cluster itself is mounted there",))
        expect(not exists(cluster, "backup/dfs/projects"), "the import has entered the mount")
        cluster.good("get", *UPDATE, "--force", "backup", home)
        expect_files(cluster, "projects", FILES)
        ends(cluster, 3, "put", *UPDATE, "--verify", mount.file("projects"), "projects", says=("nothing to compare",))
        with unchanged(cluster, "projects"):
            refused(cluster, "overlap", "put", "-r", mount.file("projects"), "projects/copy")
        other.good("put", "-r", "--exclude", "backup/", home, "all")
        expect_files(other, "all/dfs/projects", FILES)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
