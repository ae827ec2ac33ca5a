#!/usr/bin/env python3
"""What mounts without any option guarantee on a cluster without any option."""

from __future__ import annotations

import errno
import os
import shutil
import signal
import sqlite3
import struct
import subprocess
import sys

import harness
from harness import COMMAND_S, Cluster, expect, run, wait_until
from mount import HASTY, profile_with
from mount_rig import PRIVATE, Mount, Place, expect_content, expect_error, run_cases, skip_without_fuse, write

COVERS = ["apps/mount/options.c", "apps/mount/handlers/*.c", "core/files/locks/database.c", "core/meta/sharing/lock.c"]
TIER = "gate"

ACL = "system.posix_acl_access"
NO_ID = 0xFFFFFFFF

# Leaves the database open until its input ends.
WRITER = """
import sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.execute("pragma synchronous=off")
for line in sys.stdin:
    db.execute("insert into t values(?)", (int(line),))
    print(flush=True)
db.close()
"""


def a_close_keeps_a_synced_write(place: Place) -> None:
    write(place.a("f"), b"old")
    with open(place.a("f"), "wb", buffering=0) as first:
        first.write(b"AAAA")
        with open(place.b("f"), "r+b", buffering=0) as second:
            os.pwrite(second.fileno(), b"BBBB", 4)
            os.fsync(second.fileno())
    expect_content(place.b("f"), b"AAAABBBB")


def a_full_quota_fails_the_write(place: Place) -> None:
    place.cluster.good("quota", "set", place.name(), "--size", "100KB")
    for mount in place.mounts:
        with open(mount.file(place.name("log")), "ab", buffering=0) as log:
            # A mount learns of the first quota when it renews its session, or creates a file.
            write(mount.file(place.name(os.path.basename(mount.path))), b"")
            expect_error(errno.EDQUOT, lambda: log.write(bytes(500_000)), f"a write through {mount.path}")
    place.cluster.good("quota", "unset", place.name())


def a_move_keeps_acls_and_attributes(place: Place) -> None:
    entries = ((0x01, 6, NO_ID), (0x02, 6, 1001), (0x04, 0, NO_ID), (0x10, 6, NO_ID), (0x20, 0, NO_ID))
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)
    write(place.a("pay"), b"secret")
    os.setxattr(place.a("pay"), ACL, acl)
    os.setxattr(place.a("pay"), "user.origin", b"payroll")
    expect(run("mv", place.a("pay"), place.b("moved"))[0] == 0, "mv between two mounts fails")
    expect(os.getxattr(place.a("moved"), ACL) == acl, "the ACL has changed")
    expect(os.getxattr(place.a("moved"), "user.origin") == b"payroll", "the attribute has changed")
    if os.geteuid() != 0:
        return
    os.chown(place.a("moved"), 1000, 2000)
    for user, may_read in ((1001, True), (1002, False)):
        done = subprocess.run(["cat", "moved"], cwd=place.a(), user=user, group=2000, extra_groups=[],
                              capture_output=True, timeout=COMMAND_S)
        expect((done.returncode == 0) == may_read, f"user {user} of the file's group: {done}")


def inode_numbers_have_32_bits(place: Place) -> None:
    os.mkdir(place.a("d"))
    write(place.a("f"), b"")
    listed = {entry.name: entry.inode() for entry in os.scandir(place.a())}
    expect(listed == {name: os.stat(place.b(name)).st_ino for name in "df"}, f"stat and readdir differ: {listed}")
    numbers = {*listed.values(), os.stat(place.a()).st_ino}
    expect(len(numbers) == 3 and max(numbers) < 2**32, numbers)


def a_checkout_may_have_snapshots(place: Place) -> None:
    """The name `.snapshots` exists in every directory that an ancestor's snapshot has."""
    def git(*words: str) -> None:
        done = subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.org", *words], user=owner,
                              cwd=place.a("repo"), env={"PATH": os.defpath}, capture_output=True, timeout=COMMAND_S)
        expect(done.returncode == 0, done)

    if shutil.which("git", path=os.defpath) is None:
        return
    owner = 1000 if os.geteuid() == 0 else None
    os.chmod(os.path.dirname(place.mounts[0].path), 0o711)  # git resolves its absolute path
    os.makedirs(place.a("repo", ".snapshots"))
    write(place.a("repo", ".snapshots", "TestMain"), b"1")
    for name in ("", ".snapshots") if owner is not None else ():
        os.chown(place.a("repo", name), 1000, 1000)
    for command in ("init -b empty", "commit --allow-empty -m a", "checkout -b full", "add .", "commit -m b",
                    "checkout empty"):
        git(*command.split())
    place.cluster.good("snapshot", "create", place.name(), "s")
    wait_until(lambda: os.path.isdir(place.a("repo", ".snapshots", "s")), 5, "the snapshot appears")
    git("checkout", "full")
    expect(place.cluster.good("get", place.name("repo", ".snapshots", "TestMain"), "-") == b"1", "the file is missing")
    expect_error(errno.EROFS, lambda: write(place.a(".snapshots", "new"), b""), "a file beside the snapshots")


def hosts_take_turns_with_a_wal_database(place: Place) -> None:
    def insert(number: int) -> None:
        assert writer.stdin is not None and writer.stdout is not None
        print(number, file=writer.stdin, flush=True)
        expect(writer.stdout.readline() == "\n", "another process of the same host cannot insert")

    first = sqlite3.connect(place.a("db"), isolation_level=None)
    expect(first.execute("pragma journal_mode=wal").fetchone() == ("wal",), "one host cannot use WAL mode")
    first.execute("create table t(n)")
    with subprocess.Popen([sys.executable, "-c", WRITER, place.a("db")], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as writer:
        insert(1)
        first.execute("insert into t values(2)")
        first.close()
        second = sqlite3.connect(place.b("db"), timeout=0, isolation_level=None)
        try:
            second.execute("insert into t values(99)")
        except sqlite3.OperationalError:
            pass
        else:
            raise harness.Failed("a second host uses the database")
        insert(3)
    # The second host has had the log open since before that insert, which nobody has synced.
    second.execute("insert into t values(4)")
    second.close()
    first = sqlite3.connect(place.a("db"))
    rows = sorted(number for number, in first.execute("select n from t"))
    first.close()
    expect(rows == [1, 2, 3, 4], f"the database has the rows {rows}")


def check_outage_loses_no_output(cluster: Cluster) -> None:
    """A shell ignores the result of close. The private mode shows that mounts are hard in either mode."""
    with Mount(cluster, *PRIVATE, name="hasty", profile=profile_with(cluster, "hasty.json", **HASTY)) as mount:
        cluster.kill("meta", signal.SIGSTOP)
        try:
            job = subprocess.Popen(["sh", "-c", 'echo 41 >"$0"', mount.file("waited")])
            wait_until(lambda: mount.log().count("still waiting") > 1 or job.poll() is not None, 10, "the job waits")
        finally:
            cluster.kill("meta", signal.SIGCONT)
        expect(job.wait(COMMAND_S) == 0, f"the job has failed: {mount.log()}")
        cluster.kill("d1")
        expect(run("sh", "-c", 'echo 42 >"$0"', mount.file("result"))[0] == 0, "the job fails without one data server")
    expect(cluster.good("get", "waited", "-") + cluster.good("get", "result", "-") == b"41\n42\n", "output is lost")


def test_mounts_are_safe() -> None:
    with Cluster(data=3) as cluster, Mount(cluster, name="a") as a, Mount(cluster, name="b") as b:
        run_cases(cluster, [a, b], a_close_keeps_a_synced_write, a_move_keeps_acls_and_attributes,
                  inode_numbers_have_32_bits, a_checkout_may_have_snapshots, hosts_take_turns_with_a_wal_database)
        with Mount(cluster, *PRIVATE, "--acl", "--xattrs", name="private") as private:
            run_cases(cluster, [a, private], a_full_quota_fails_the_write)
        check_outage_loses_no_output(cluster)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
