#!/usr/bin/env python3
"""Snapshots through dfs and the mount: they keep what was, refuse changes, and free their blocks when they go."""

from __future__ import annotations

import errno
import fcntl
import os
import stat
import subprocess
import sys
from pathlib import Path

import harness
from accounts import auth, login
from backup import start_metadata
from harness import Cluster, expect, wait_until
from mount_rig import Mount, expect_content, expect_error, read, skip_without_fuse, write

COVERS = ["apps/cli/snapshot/cmd_snapshot.c", "apps/cli/snapshot/listing.c", "core/files/calls/read_only.*",
          "core/meta/snapshots/*", "core/meta/tree/view.*", "core/meta/names/look_past.*"]
TIER = "gate"


def put(cluster: Cluster, path: str, content: bytes, profile: str | None = None) -> None:
    cluster.good("put", "-", path, stdin=content, profile=profile)


def names(cluster: Cluster, *words: str) -> list[str]:
    return [snapshot["name"] for snapshot in cluster.json("snapshot", "list", *words)["snapshots"]]


def add_account(cluster: Cluster, name: str, scope: str) -> str:
    password, profile = Path(cluster.file("password")), cluster.file(f"{name}/profile.json")
    password.write_text("correct horse\n", encoding="ascii")
    auth(cluster, "user", "add", name, "--scope", scope, "--password-file", password)
    expect(login(cluster, name, password, profile)[0] == 0, "login")
    return str(profile)


def test_commands() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        put(cluster, "p/sub/a", b"old")
        put(cluster, "p/b", b"removed")
        cluster.good("set", "p/sub/a", "note=old")
        cluster.good("snapshot", "create", "p", "one")
        cluster.good("set", "p/sub/a", "note=new")
        put(cluster, "p/sub/a", b"new")
        put(cluster, "p/c", b"added")
        cluster.good("rm", "p/b")
        cluster.good("trash", "empty", "--yes")
        cluster.good("mv", "p", "q")

        for path in ("q/.snapshots/one/sub/a", "q/sub/.snapshots/one/a"):
            expect(cluster.good("get", path, "-") == b"old", f"{path} has changed")
        expect(cluster.json("stat", "q/.snapshots/one/sub/a")["properties"] == {"note": "old"}, "the properties")
        listed = [entry["path"] for entry in cluster.json("ls", "-r", "q/.snapshots/")]
        expect(listed == ["q/.snapshots/one/b", "q/.snapshots/one/sub/a"], f"ls -r: {listed}")
        expect(b"snapshots" not in cluster.good("ls", "q"), "the index is listed")
        expect(cluster.json("fsck", "q/.snapshots/one")["files"] == 2, "fsck does not check the snapshot")
        cluster.good("get", "-r", "q/.snapshots/one", cluster.file("back"))
        expect(read(cluster.file("back/b")) == b"removed", "get -r")
        expect(cluster.json("cp", "q/.snapshots/one/b", "b")["transferred"] == 0, "a copy from a snapshot moves data")
        expect(names(cluster) == names(cluster, "q/sub") == ["one"], "the list")
        expect(cluster.status()["snapshots"]["count"] == 1 and b"1 snapshot," in cluster.dfs("status")[1], "status")

        cluster.good("rm", "b", "q/c", "q/sub/a")
        cluster.good("trash", "empty", "--yes")
        cluster.bad(3, "has snapshots", "rmdir", "q")
        cluster.good("snapshot", "delete", "q", "one")
        cluster.bad(3, "NOT_FOUND", "get", "q/.snapshots/one/b", "-")
        wait_until(lambda: not cluster.stored(), 30, "the snapshot's blocks are deleted")


def test_fsck_names_the_snapshots_that_it_cannot_check() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        for path in ("long/" + "/".join(["x" * 200] * 5) + "/" + "y" * 10, "real/.snapshots/file", "sound/file"):
            put(cluster, path, b"content")
        cluster.good("snapshot", "create", "long", "one")
        cluster.good("snapshot", "schedule", "real", "hourly", "--every", "1h", "--keep", "1d")
        wait_until(lambda: len(names(cluster)) == 2, 30, "the schedule takes a snapshot")
        cluster.good("snapshot", "create", "sound", "one")
        code, out, err = cluster.dfs("fsck", "--snapshots")
        expect(code == 3 and b"TOO_LARGE" in err and b"hides it" in err, f"exit {code}: {err!r}")
        expect(out.startswith(b"4 files"), f"the live files and the last snapshot: {out!r}")


def test_bad_input() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        put(cluster, "p/a", b"a")
        put(cluster, "real/.snapshots/mine", b"mine")
        cluster.good("snapshot", "create", "/", "s")
        for name in ("", ".hidden", "a/b", "x" * 65, "tab\t"):
            cluster.bad(3, "BAD_REQUEST", "snapshot", "create", "p", name)
        cluster.bad(3, "EXISTS", "snapshot", "create", "/", "s")
        cluster.bad(3, "would hide the snapshot", "snapshot", "create", "real", "t")
        cluster.bad(3, "NOT_FOUND", "snapshot", "create", "missing", "t")
        cluster.bad(3, "NOT_A_FOLDER", "snapshot", "create", "p/a", "t")
        cluster.bad(3, "NOT_FOUND", "snapshot", "delete", "p", "s")
        cluster.bad(2, "--keep", "snapshot", "create", "p", "t", "--keep", "soon")
        cluster.bad(2, "--every and --keep", "snapshot", "schedule", "p", "t", "--every", "1h")
        cluster.bad(3, "1,024", "snapshot", "schedule", "p", "t", "--every", "1s", "--keep", "1d")
        cluster.bad(3, "NOT_FOUND", "snapshot", "schedule", "p", "t", "--off")
        inside = "p/.snapshots/s/a"
        for words in (("rm", inside), ("chmod", "600", inside), ("mv", inside, "b"), ("mv", "p/a", "p/.snapshots"),
                      ("ln", inside, "b"), ("mkdir", "p/.snapshots/t"), ("set", inside, "a=b"), ("cp", "p/a", inside)):
            cluster.bad(3, "READ_ONLY", *words)
        expect(cluster.good("get", "real/.snapshots/mine", "-") == b"mine", "the index hides a real directory")
        expect(names(cluster) == ["s"] and cluster.good("get", inside, "-") == b"a", "a refusal has changed something")


def test_schedule() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        put(cluster, "p/a", b"a")
        cluster.good("snapshot", "schedule", "p", "often", "--every", "1s", "--keep", "3s")
        first = wait_until(lambda: names(cluster), 30, "the schedule runs")[0]
        wait_until(lambda: (now := names(cluster)) and first not in now, 60, "its first snapshot expires")
        cluster.good("snapshot", "schedule", "p", "often", "--off")
        wait_until(lambda: not names(cluster), 60, "all snapshots expire")


def test_a_writer_cannot_harm_a_protected_snapshot() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        ann, content = add_account(cluster, "ann", "rw:/home"), bytearray(os.urandom(1 << 20))
        put(cluster, "secret/a", b"secret")
        with Mount(cluster, profile=ann) as mount:
            os.makedirs(mount.file("home/p"))
            write(mount.file("home/p/db"), content)
            cluster.good("snapshot", "create", "/", "all")
            cluster.good("snapshot", "create", "home/p", "safe", "--protect")
            blocks = set(cluster.stored())
            with open(mount.file("home/p/db"), "r+b", 0) as file:  # enough fragments to be compacted
                for offset in range(0, len(content), 2048):
                    os.pwrite(file.fileno(), b"ransom", offset)
                    os.fsync(file.fileno())
            os.truncate(mount.file("home/p/db"), 0)
        cluster.bad(3, "protected", "snapshot", "delete", "home/p", "safe", profile=ann)
        cluster.bad(3, "DENIED", "snapshot", "delete", "/", "all", profile=ann)
        cluster.bad(3, "DENIED", "snapshot", "create", "home", "mine", "--protect", profile=ann)
        cluster.bad(3, "DENIED", "snapshot", "schedule", "home", "s", "--every", "1h", "--keep", "1d", profile=ann)
        cluster.bad(3, "DENIED", "replication", "set", "1", "-r", "home", profile=ann)
        cluster.bad(3, "DENIED", "get", ".snapshots/all/secret/a", "-", profile=ann)
        cluster.good("snapshot", "delete", "/", "all")
        cluster.good("rm", "home/p/db", profile=ann)
        cluster.good("trash", "empty", "home", "--yes", profile=ann)
        cluster.good("mkdir", "home/empty", profile=ann)
        cluster.bad(3, "NOT_EMPTY", "rmdir", "home/p", profile=ann)
        cluster.bad(3, "NOT_EMPTY", "mv", "home/empty", "home/p", profile=ann)
        cluster.bad(3, "READ_ONLY", "mv", "home/empty", "home/p/.snapshots", profile=ann)
        wait_until(lambda: set(cluster.stored()) == blocks, 60, "only the snapshot's blocks are left")
        expect(cluster.good("get", "home/p/.snapshots/safe/db", "-", profile=ann) == content, "it has changed")


def test_a_backup_has_readable_snapshots() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "data_transport=sealed"]) as cluster:
        put(cluster, "p/a", b"old")
        cluster.good("snapshot", "create", "p", "s")
        cluster.good("rm", "p/a")
        cluster.good("trash", "empty", "--yes")
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        cluster.kill("meta")
        os.rename(cluster.path("meta"), cluster.file("lost"))
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("meta"))
        start_metadata(cluster)
        expect(cluster.good("get", "p/.snapshots/s/a", "-") == b"old", "the restored snapshot differs")


def describe(top: str) -> dict[str, object]:
    found: dict[str, object] = {}
    for path in [Path(top), *Path(top).rglob("*")]:
        facts = path.lstat()
        content = path.read_bytes() if stat.S_ISREG(facts.st_mode) else os.readlink(path) if path.is_symlink() else None
        xattrs = [] if path.is_symlink() else [(name, os.getxattr(path, name)) for name in os.listxattr(path)]
        found[str(path.relative_to(top))] = (facts.st_mode, facts.st_nlink, facts.st_mtime_ns, content, xattrs)
    return found


def check_read_only(top: str, live: str) -> None:
    file = f"{top}/sub/a"
    for words, call in {"open": lambda: os.open(file, os.O_WRONLY), "create": lambda: write(f"{top}/new", b""),
                        "truncate": lambda: os.truncate(file, 0), "chmod": lambda: os.chmod(file, 0o600),
                        "unlink": lambda: os.unlink(file), "mkdir": lambda: os.mkdir(f"{top}/../new"),
                        "rmdir": lambda: os.rmdir(f"{live}/.snapshots"), "link": lambda: os.link(file, f"{live}/l"),
                        "rename": lambda: os.rename(file, f"{live}/r"),
                        "setxattr": lambda: os.setxattr(file, "user.b", b"b")}.items():
        expect_error(errno.EROFS, call, words)
    with open(file, "rb") as first, open(file, "rb") as second:
        fcntl.flock(first, fcntl.LOCK_EX)
        expect_error(errno.EAGAIN, lambda: fcntl.flock(second, fcntl.LOCK_SH | fcntl.LOCK_NB), "a second lock")
        os.fsync(first.fileno())


def check_mount(*options: str) -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, *options) as mount:
        live, top = mount.file("p"), mount.file("p/.snapshots/s")
        os.makedirs(f"{live}/sub/empty")
        write(f"{live}/sub/a", os.urandom(5 << 20))
        for number in range(700):
            write(f"{live}/n{number}", b"")
        os.link(f"{live}/sub/a", f"{live}/hard")
        os.symlink("sub/a", f"{live}/soft")
        os.mkfifo(f"{live}/fifo")
        os.setxattr(f"{live}/hard", "user.a", b"old")
        before = describe(live)
        expect(not os.path.exists(f"{live}/.snapshots"), "an index without snapshots")
        cluster.good("snapshot", "create", "p", "s")
        expect(os.listdir(f"{live}/.snapshots") == ["s"] and describe(live) == before, "the index")
        expect(os.stat(f"{top}/hard").st_ino == os.stat(f"{top}/sub/a").st_ino != os.stat(f"{live}/hard").st_ino,
               "the inode numbers")
        check_read_only(top, live)

        write(f"{live}/hard", b"edited", "r+b")
        os.setxattr(f"{live}/hard", "user.a", b"new")
        subprocess.run(["rm", "-r", f"{live}/sub/empty", f"{live}/soft", f"{live}/n7"], check=True)
        expect(describe(top) == before, "the snapshot differs from the tree as it was")
        expect(describe(f"{live}/sub/.snapshots/s") == describe(f"{top}/sub"), "the view from a subdirectory")
        subprocess.run(["cp", f"{top}/hard", f"{live}/hard"], check=True)
        expect_content(f"{live}/sub/a", read(f"{top}/hard"))
        cluster.good("snapshot", "delete", "p", "s")
        wait_until(lambda: not os.path.exists(f"{live}/.snapshots"), 30, "the index disappears")


def test_mount() -> None:
    check_mount("--no-posix")


def test_posix_mount() -> None:
    check_mount()


def test_write_behind_mount() -> None:
    check_mount("--write-behind")


def test_an_index_skips_no_private_directory() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        put(cluster, "p/sub/a", b"a")
        cluster.good("snapshot", "create", "p", "open")
        cluster.good("chmod", "700", "p")
        cluster.good("snapshot", "create", "p", "private")
        expect(os.listdir(mount.file("p/sub/.snapshots")) == ["open", "private"], "while the directory is private")
        cluster.good("chmod", "755", "p")
        expect(os.listdir(mount.file("p/sub/.snapshots")) == ["open"], "after it was opened")
        expect(stat.S_IMODE(os.stat(mount.file("p/.snapshots/private")).st_mode) == 0o700, "the mode of the snapshot")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
