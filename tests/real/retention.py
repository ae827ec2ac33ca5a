#!/usr/bin/env python3
"""Whole trees in the trash, dry runs of deletions, and the commands around a snapshot's life."""

from __future__ import annotations

import os
import signal
import struct
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import harness
from backup import start_metadata
from harness import Cluster, expect
from mount_rig import Mount, skip_without_fuse
from trash import groups, put, remove

COVERS = ["apps/cli/trash/*", "apps/cli/files/cmd_rm.c", "apps/cli/files/cmd_du.c", "apps/cli/operand.c",
          "apps/cli/snapshot/cmd_snapshot.c", "apps/cli/snapshot/listing.*", "core/meta/names/trash.c"]
TIER = "gate"

ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 7, -1, 2, 5, 1234, 4, 0, -1, 16, 5, -1, 32, 0, -1)
DAY_MS = 86_400_000


def small_cluster() -> Cluster:
    return Cluster(data=1, config=[harness.NEVER_EVICTS, "replication=1"])


def make_tree(top: Path) -> None:
    for name in ("refs/heads", "refs/tags", "private/empty", "links"):
        (top / name).mkdir(parents=True)
    for name in ("private/a", "shared", "twin"):
        (top / name).write_text("equal bytes")
    (top / "symlink").symlink_to("shared")
    for name, other in (("private/a", "links/b"), ("private/a", "links/c"), ("shared", "../outside")):
        os.link(top / name, top / other)
    for name in ("private", "private/empty", "links"):
        os.setxattr(top / name, "system.posix_acl_access", ACL)
        os.setxattr(top / name, "system.posix_acl_default", ACL)
    (top / "refs/tags").chmod(0o2710)
    if os.getuid() == 0:
        os.chown(top / "refs/heads", 1234, 5678)
    for number, path in enumerate([top, *top.rglob("*")]):
        os.utime(path, ns=(0, 10**18 + number), follow_symlinks=False)


def describe(top: Path) -> set[tuple[Any, ...]]:
    first: dict[int, Path] = {}
    return {(path, info.st_mode, info.st_uid, info.st_gid, info.st_mtime_ns, first.setdefault(info.st_ino, path),
             info.st_nlink, path.is_file() and path.read_bytes(), *(os.getxattr(path, x) for x in os.listxattr(path)))
            for path in sorted(top.rglob("*")) for info in [path.lstat()]}


def test_tree_returns() -> None:
    skip_without_fuse()
    with small_cluster() as cluster:
        with Mount(cluster) as mount:
            top = Path(mount.file("p/tree"))
            make_tree(top)
            before = describe(top.parent)
            subprocess.run(["rm", "-rf", top], check=True)
            cluster.stop("meta")
            start_metadata(cluster)
            listed = cluster.good("restore", "-r", "p/tree", "--dry-run")
            expect(b" p/tree/refs/tags/\n" in listed and not top.exists(), f"the dry run: {listed!r}")
            said = cluster.good("restore", "-r", "p/tree")
            expect(said == b"3 empty directories restored\n6 files restored\n", f"{said!r}")
            expect(describe(top.parent) == before, f"after rm -rf: {describe(top.parent) ^ before}")
            cluster.good(*remove(cluster, "p/tree"))
            expect(describe(top.parent) == before, f"after dfs rm -r: {describe(top.parent) ^ before}")
            expect(cluster.good("trash", "ls") == b"the trash is empty\n", "nothing stays behind")


def test_choice_of_directories() -> None:
    with small_cluster() as cluster:
        cluster.good("mkdir", "-p", "t/lock", "t/kept", "t/file/below", "only")
        put(cluster, "t/old")
        cluster.good("rmdir", "t/lock", "t/file/below", "t/file", "only")
        cluster.good("rm", "t/old")
        put(cluster, "t/file")
        time.sleep(0.05)
        undo = remove(cluster, "t")
        since = groups(cluster.good("restore", "-r", "t", "--dry-run"))[-1][:2]
        listed = cluster.good("restore", "-r", "t", "--dry-run", *since)
        expect(b"t/kept/" in listed and b"t/file/" not in listed, f"a later file has that name: {listed!r}")
        cluster.good(*undo)
        expect(cluster.good("ls", "t").split() == [b"t/file", b"t/kept/"], "--since omits earlier directories")
        cluster.good("restore", "-r", "t")
        expect(cluster.good("ls", "t").split() == [b"t/file", b"t/kept/", b"t/lock/", b"t/old"], "no file is hidden")
        expect(cluster.good("restore", "-r", "only") == b"1 empty directory restored\n", "a directory alone")
        cluster.good("rmdir", "only")
        expect(b" only/\n" in cluster.good("trash", "ls"), "trash ls shows it")
        cluster.good("trash", "empty", "--yes")
        cluster.bad(3, "NOT_FOUND", "restore", "-r", "only")


def test_links_that_cannot_return() -> None:
    with small_cluster() as cluster:
        put(cluster, "outside")
        for name in ("t/a", "t/b"):
            cluster.good("ln", "outside", name)
        undo = remove(cluster, "t")
        cluster.good("put", "-", "outside", stdin=b"newer")
        cluster.good(*undo)
        expect(cluster.good("get", "t/b", "-") == b"outside", "a link returns with the content that it had")
        expect([cluster.json("stat", name)["links"] for name in ("t/a", "outside")] == [2, 1], "the link counts")
        undo = remove(cluster, "t")
        cluster.good("quota", "set", "--account", "admin", "--links", 0)
        cluster.bad(0, "separate", *undo)
        expect(cluster.good("get", "t/a", "-") == cluster.good("get", "t/b", "-") == b"outside", "both are back")


def test_dry_runs() -> None:
    with small_cluster() as cluster:
        put(cluster, "d/f", "d/f")
        cluster.good("snapshot", "create", "d", "s")
        questions = (("ls", "-r"), ("versions", "d/f"), ("ls", "d/.snapshots/"))
        before = [cluster.good(*words) for words in questions]
        for words, said in (("rm d/f", b"would remove d/f\n"), ("rm -r d", b"would remove d/f\nwould remove d/\n"),
                            ("trash empty", b"1 version, 3 B would be deleted\n"),
                            ("snapshot delete d s", b"would delete snapshot s of /d\n")):
            out = cluster.good(*words.split(), "--dry-run")
            expect(out.endswith(said), f"{words}: {out!r}")
        cluster.bad(3, "is a directory", "rm", "d", "--dry-run")
        cluster.bad(3, "NOT_FOUND", "rm", "missing", "--dry-run")
        cluster.bad(3, "NOT_FOUND", "snapshot", "delete", "d", "missing", "--dry-run")
        expect([cluster.good(*words) for words in questions] == before, "a dry run has changed something")
        expect(cluster.json("rm", "d/f", "--dry-run") == cluster.json("rm", "d/f"), "the JSON of a dry run")


def test_snapshot_commands() -> None:
    with small_cluster() as cluster:
        put(cluster, "v/data/f", "v/data/sub/g")
        cluster.good("ln", "-s", "f", "v/data/link")
        live = cluster.json("du", "-d", 1, "v/data", "v/data/f")
        cluster.good("snapshot", "create", "v", "s", "--keep", "4w")
        remove(cluster, "v/data")
        past = cluster.json("du", "-d", 1, "v/.snapshots/s/data", "v/.snapshots/s/data/f")
        expect([dict(row, path=row["path"].replace(".snapshots/s/", "")) for row in past] == live, f"{past} {live}")
        cluster.bad(3, "NOT_FOUND", "du", "v/.snapshots/s/missing")
        for keep, days in (("1d", 28), ("1y", 365)):
            cluster.good("snapshot", "keep", "v", "s", keep)
            row, = cluster.json("snapshot", "list", "v/data")["snapshots"]
            expect(round((row["expires_ms"] - row["created_ms"]) / DAY_MS) == days, f"after keep {keep}: {row}")
        cluster.bad(2, "months", "snapshot", "keep", "v", "s", "1M")
        cluster.bad(2, "DURATION", "snapshot", "keep", "v", "s")
        cluster.bad(3, "NOT_FOUND", "snapshot", "list", "v/never")
        code, _, err = cluster.dfs("snapshot", "schedule", "v", "hourly", "--every", "1h", "--keep", "30d")
        expect(code == 0 and b"warning" not in err, f"one schedule: {err!r}")
        cluster.bad(0, "1,024", "snapshot", "schedule", "v", "daily", "--every", "1d", "--keep", "1y")


def test_hold_of_a_killed_mirror() -> None:
    with small_cluster() as cluster:
        put(cluster, "d/f")
        cluster.good("snapshot", "create", "d", "s", "--keep", "1d")
        cluster.kill("d1", signal.SIGSTOP)
        with subprocess.Popen([harness.program("dfs"), "mirror", "d", cluster.file("copy"), "--local",
                               "--profile", cluster.path("profile.json")], stderr=subprocess.DEVNULL) as mirror:
            try:
                harness.wait_until(lambda: b"held by admin" in cluster.good("snapshot", "list"), 5, "the hold appears")
            finally:
                mirror.kill()
                cluster.kill("d1", signal.SIGCONT)
        expect(b"which is held" in cluster.good("snapshot", "delete", "d", "s", "--dry-run"), "the hold stays")
        cluster.good("snapshot", "release", "d", "s")
        expect(cluster.json("snapshot", "list")["snapshots"][0]["holds"] == 0, "the hold has ended")


def test_operands_in_mounts() -> None:
    skip_without_fuse()
    with small_cluster() as cluster:
        cluster.good("mkdir", "-p", "my share/docs")
        with Mount(cluster, "-o", "path=my share") as mount:
            for typed in (mount.file("docs/f"), "dfs:/my share/docs/f"):
                cluster.bad(0, 'did you mean "/my share/docs/f"', "put", "-", typed, stdin=b"x")
                for command in ("ls", "fsck", "rm"):
                    cluster.bad(0, "did you mean", command, typed)
            code, _, err = cluster.dfs("touch", mount.file("").rstrip("/") + "2/f")
            expect(code == 0 and b"warning" not in err, f"a path beside the mount: {err!r}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
