#!/usr/bin/env python3
"""The mount, libdfs and command line of release 0.2 beside the current ones, and new clients on its servers.

Also the mounts of releases 0.3 to 0.5 beside the current one, while the servers are upgraded.
"""

from __future__ import annotations

import errno
import fcntl
import os
import sys

import harness
from harness import Cluster, expect, run, wait_until
from mount_posix import ZERO_RANGE, fallocate
from mount_rig import (Mount, Place, expect_content, expect_error, is_mounted, read, run_cases, skip_without_fuse,
                       unmounts, write)
from releases import FIFTH, FOURTH, SECOND, THIRD, old_programs, old_source
from trace_host import Host

COVERS = ["apps/mount/*", "apps/lib/*", "core/files/*", "core/wire/version.*", "core/meta/admit/*",
          "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*"]
TIER = "soak"


def released(commit: str = SECOND) -> str:
    directory = old_programs(commit, "mount.dfs", "dfs_shared")
    if directory is None:
        raise harness.Skipped(f"this clone lacks commit {commit[:8]}")
    return directory


def append_with_library(cluster: Cluster, programs: str, path: str, line: str) -> bytes:
    """Runs the released example program with the libdfs that belongs to `programs`. Returns the file as it read it."""
    example = cluster.file("log-example")
    if not os.path.exists(example):
        source = os.path.join(old_source(SECOND), "apps", "lib")
        code, _, err = run("cc", "-I", source, os.path.join(source, "examples", "log.c"), "-o", example,
                           "-L", os.path.join(released(), "..", "lib"), "-ldfs")
        expect(code == 0, f"cc: {err.decode()}")
    code, out, err = run(example, path, line, env={"DFS_PROFILE": cluster.path("profile.json"),
                                                   "LD_LIBRARY_PATH": os.path.join(programs, "..", "lib")})
    expect(code == 0, f"the libdfs of {programs}: exit {code}: {err.decode()}")
    return out


def close_to_open(place: Place) -> None:
    """In all cases, `a` is the current mount and `b` the released one."""
    write(place.a("f"), b"")
    inode = os.stat(place.a("f")).st_ino
    for number in range(1, 9):
        writer, reader = (place.a, place.b) if number % 2 else (place.b, place.a)
        content = os.urandom(number * 50_000)
        write(writer("f"), content)
        expect_content(reader("f"), content)
    write(place.a("f"), b"edit", "r+b")
    expect_content(place.b("f"), b"edit" + content[4:])
    expect(os.stat(place.a("f")).st_ino == inode, "the released mount's commits changed the inode number")


def all_append(place: Place) -> None:
    """Often enough for the current mount to compact the file."""
    expected = b""
    for number in range(12):
        write(place.a("log"), b"new mount\n", "ab")
        write(place.b("log"), b"old mount\n", "ab")
        expected += b"new mount\nold mount\n"
        for programs in (released(), harness.BIN) if number % 4 == 0 else ():
            expected += b"library\n"
            found = append_with_library(place.cluster, programs, place.name("log"), "library")
            expect(found == expected, f"the libdfs of {programs} read {found}")
    expect_content(place.a("log"), expected)
    kinds = [session["kind"] for session in place.cluster.json("sessions")]
    expect(kinds == ["mount"], f"programs that have disconnected left sessions behind: {kinds}")
    expect_content(place.b("log"), expected)
    expect(place.cluster.good("get", place.name("log"), "-", folder=released()) == expected, "the released dfs get")


def old_changes_recall_leases(place: Place) -> None:
    old = released()
    expect(not os.path.exists(place.a("f")), "the directory is new")
    place.cluster.good("put", "-", place.name("f"), stdin=b"old", folder=old)
    with open(place.a("f"), "r+b", 0) as file:
        place.cluster.good("mv", place.name("f"), place.name("g"), folder=old)
        expect(os.listdir(place.a()) == ["g"], "the current mount missed the released dfs mv")
        file.write(b"O")
    expect_content(place.b("g"), b"Old")
    os.unlink(place.b("g"))
    expect(not os.path.exists(place.a("g")), "the current mount missed the released mount's unlink")


def old_clients_respect_reservations(place: Place) -> None:
    with Host() as host:
        host.run({"call": "open", "handle": 1, "path": place.a("new"), "flags": "WRONLY|CREAT|EXCL", "commit": None})
        expect(place.cluster.good("ls", place.name(), folder=released()) == b"", "dfs ls lists an uncommitted file")
        code, _, _ = place.cluster.dfs("put", "--if-absent", "-", place.name("new"), stdin=b"1", folder=released())
        expect(code != 0, "the released dfs put --if-absent took a reserved name")
        expect_error(errno.EEXIST, lambda: os.mkdir(place.b("new")), "mkdir of a reserved name")
        expect(host.run({"call": "close", "handle": 1}) is None, "the close of the new file")
    wait_until(lambda: os.path.exists(place.b("new")), 1, "the released mount sees the committed file")


def old_reader_keeps_its_version(place: Place) -> None:
    """It has no session, so nothing pins the version that it reads."""
    content = os.urandom(1_000_000)
    write(place.a("f"), content)
    with open(place.b("f"), "rb") as file:
        before = set(place.cluster.stored())
        write(place.a("unseen"), b"1")
        unseen = set(place.cluster.stored()) - before
        write(place.a("f"), bytes(len(content)), "r+b")
        os.unlink(place.a("unseen"))
        place.cluster.good("trash", "empty", "--yes", place.name("unseen"))
        wait_until(lambda: not unseen & set(place.cluster.stored()), 20, "versions that are due have been freed")
        expect(file.read() == content, "the released mount's open file changed")
    expect(read(place.b("f")) == bytes(len(content)), "the released mount does not see the overwrite")


def size_limit_without_extents(place: Place) -> None:
    with open(place.a("f"), "wb", 0) as file:
        file.write(b"kept")
        expect_error(errno.EFBIG, lambda: os.pwrite(file.fileno(), b"x", 1 << 50), "write")
        expect_error(errno.EFBIG, lambda: file.truncate(1 << 50), "ftruncate")
        expect_error(errno.EFBIG, lambda: os.posix_fallocate(file.fileno(), 0, 1 << 50), "fallocate")
    expect_error(errno.EFBIG, lambda: os.truncate(place.a("f"), 1 << 50), "truncate")
    expect_content(place.b("f"), b"kept")


def links_and_holes_without_extents(place: Place) -> None:
    write(place.a("f"), b"x" * 100_000)
    os.link(place.a("f"), place.a("g"))
    with open(place.a("f"), "r+b") as file:
        fallocate(file.fileno(), ZERO_RANGE, 50_000, 100_000)
    expect_content(place.b("g"), b"x" * 50_000 + bytes(100_000))
    write(place.b("g"), b"from the old mount")
    expect_content(place.a("f"), b"from the old mount")


def old_mount_cannot_read_extents(place: Place) -> None:
    content = os.urandom(1_000_000)
    write(place.a("f"), content)
    write(place.a("f"), b"edit", "r+b")
    expect_error(errno.EIO, lambda: read(place.b("f")), "reading a file with extents")
    write(place.a("f"), content)
    expect_content(place.b("f"), content)


def test_old_clients() -> None:
    """In an upgraded cluster, where extents are not enabled."""
    old = released()
    with Cluster(data=3, config=[harness.NEVER_EVICTS], folder=old, released_defaults=True) as cluster:
        cluster.good("local", "down", "--dir", cluster.dir, folder=old)
        cluster.folder = harness.BIN
        cluster.up()
        with Mount(cluster, name="new") as a, Mount(cluster, name="old", folder=old) as b:
            run_cases(cluster, [a, b], close_to_open, all_append, old_changes_recall_leases,
                      old_clients_respect_reservations, old_reader_keeps_its_version, size_limit_without_extents,
                      links_and_holes_without_extents)
            a.programs("fsx_variants")


def test_old_clients_in_new_cluster() -> None:
    """It lacks the recommended settings, because they require mounts of 0.4 or later."""
    old = released()
    with Cluster(data=3, config=[harness.NEVER_EVICTS], released_defaults=True) as cluster, \
            Mount(cluster, name="new") as a, Mount(cluster, name="old", folder=old) as b:
        run_cases(cluster, [a, b], all_append, old_mount_cannot_read_extents)


def test_old_command_removes_a_cached_tree() -> None:
    old = released()
    with Cluster(data=3, config=[harness.NEVER_EVICTS], released_defaults=True) as cluster, Mount(cluster) as mount:
        cluster.good("mkdir", "-p", "p/b/a/in")
        expect(os.listdir(mount.file("p/b/a/in")) == [], "the mount lists the directory")
        cluster.good("touch", "other", "p/f")  # recalls the leases of the upper directories
        cluster.good("rm", "-r", "--yes", "p", folder=old)


def test_old_servers() -> None:
    """The current mount refuses them and says what to do. The current libdfs works without a session."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS], folder=released(), released_defaults=True) as cluster:
        path = cluster.file("mnt")
        os.mkdir(path)
        with unmounts(path):
            code, _, err = cluster.dfs("mount", path, "--cache", cluster.file("cache"))
            expect(code == 3 and not is_mounted(path), f"dfs mount: exit {code}: {err.decode()}")
        expect(b"metadata server is too old" in err and b"upgrade" in err, f"dfs mount says: {err.decode()}")
        append_with_library(cluster, harness.BIN, "log", "one")
        append_with_library(cluster, released(), "log", "two")
        found = append_with_library(cluster, harness.BIN, "log", "three")
        expect(found == b"one\ntwo\nthree\n" == cluster.good("get", "log", "-"), f"the current libdfs read {found}")


def extents_are_shared(place: Place) -> None:
    content = bytearray(os.urandom(1_000_000))
    write(place.a("f"), bytes(content))
    for number, (writer, reader) in enumerate(((place.a, place.b), (place.b, place.a))):
        content[:4] = b"%04d" % number
        write(writer("f"), bytes(content[:4]), "r+b")
        expect_content(reader("f"), bytes(content))


def upgrade_under_mounts(old: str, recommended: bool = False) -> None:
    """The old mount keeps its session and its lock."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS], folder=old, released_defaults=not recommended) as cluster, \
            Mount(cluster, name="new") as a, Mount(cluster, name="old", folder=old) as b, Host() as host:
        run_cases(cluster, [a, b], close_to_open)
        host.run({"call": "open", "handle": 1, "path": b.file("locked"), "flags": "RDWR|CREAT"})
        expect(host.run({"call": "flock", "handle": 1, "type": "exclusive"}) is None, "the old mount locks")
        cluster.good("local", "down", "--dir", cluster.dir, folder=old)
        cluster.folder = harness.BIN
        cluster.up()
        run_cases(cluster, [a, b], extents_are_shared)
        with open(a.file("locked"), "rb") as file:
            expect_error(errno.EAGAIN, lambda: fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB), "a second lock")


def test_upgrade_under_mounts_of_0_3() -> None:
    upgrade_under_mounts(released(THIRD))


def test_upgrade_under_mounts_of_0_4() -> None:
    upgrade_under_mounts(released(FOURTH))


@harness.tier("gate")
def test_upgrade_under_mounts_of_0_5() -> None:
    upgrade_under_mounts(released(FIFTH), recommended=True)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
