#!/usr/bin/env python3
"""Quotas through three mounts."""

from __future__ import annotations

import concurrent.futures
import errno
import os
import random
import sys

import harness
from harness import Cluster, expect
from mount_rig import Mount, Place, expect_content, expect_error, run_cases, skip_without_fuse, write

COVERS = ["core/meta/content/quota.c", "core/files/calls/space.c", "core/files/*/write*.c",
          "apps/mount/handlers/attributes.c"]
TIER = "gate"

RECORD = 40_960
FITTING = 60


def fill(place: Place, appends: bool) -> None:
    """Each mount writes until it is refused. One unjust refusal would show in the usage that it then sees."""
    def work(number: int) -> int:
        for count in range(FITTING + 1):
            path = place.mounts[number].file(place.name("log" if appends else f"{number}-{count}"))
            try:
                write(path, bytes([number]) * RECORD, "ab" if appends else "wb")
            except OSError as error:
                used = place.cluster.json("du", place.name())[0]["size"]
                expect(error.errno == errno.EDQUOT and used > (FITTING - len(place.mounts)) * RECORD, (error, used))
                return count
        raise harness.Failed("no write was refused")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        counts = list(pool.map(work, range(len(place.mounts))))
    stored = sum(row["size"] for row in place.cluster.json("ls", place.name("")))
    expect(FITTING <= sum(counts) <= 2 * FITTING and stored == sum(counts) * RECORD,
           f"{counts} writes succeeded; {stored} bytes")


def writers_fill_an_account(place: Place) -> None:
    place.cluster.good("quota", "set", "--account", "admin", "--size", f"{FITTING * RECORD}B")
    fill(place, appends=False)
    expect(os.statvfs(place.a()).f_bavail == 0, "df ignores the account's quota")
    place.cluster.good("quota", "unset", "--account", "admin")


def overwrites_fill_an_account(place: Place) -> None:
    """The trash keeps the overwritten data. If it could expire, a slow enough writer would never be refused."""
    def used() -> int:
        return int(place.cluster.json("du", "--account", "admin")[0]["size"])

    def overwrite(count: int) -> None:
        for _ in range(count):
            offset, data = draw.randrange(len(content) - RECORD), draw.randbytes(RECORD)
            os.pwrite(file, data, offset)
            content[offset:offset + RECORD] = data
            os.fsync(file)

    draw, content = random.Random(1), bytearray(b"x" * 2_000_000)
    place.cluster.good("config", "set", "trash_when_full", "keep")
    write(place.a("f"), bytes(content))
    limit = used() + FITTING * RECORD
    place.cluster.good("quota", "set", "--account", "admin", "--size", f"{limit}B")
    file = os.open(place.a("f"), os.O_WRONLY)
    expect_error(errno.EDQUOT, lambda: overwrite(10 * FITTING), "overwrite")
    expect(used() <= limit, "overwrites or compaction exceed the quota")
    place.cluster.good("quota", "unset", "--account", "admin")
    os.fsync(file)
    os.close(file)
    expect_content(place.b("f"), bytes(content))
    os.truncate(place.a("f"), 10**10)
    os.unlink(place.a("f"))
    usage = place.cluster.json("du", "--account", "admin")[0]
    expect(0 < usage["trash"] <= usage["size"], f"the trash is a part of the account's usage: {usage}")
    place.cluster.good("config", "set", "trash_when_full", "expire")


def writers_fill_a_directory(place: Place) -> None:
    place.cluster.good("quota", "set", place.name(), "--size", f"{FITTING * RECORD}B")
    fill(place, appends=False)


def appenders_fill_a_directory(place: Place) -> None:
    place.cluster.good("quota", "set", place.name(), "--size", f"{FITTING * RECORD}B")
    fill(place, appends=True)


def df_shows_the_tightest(place: Place) -> None:
    os.mkdir(place.a("in"))
    place.cluster.good("quota", "set", place.name(), "--size", "400KiB", "--files", 9)
    place.cluster.good("quota", "set", place.name("in"), "--size", "1MB", "--files", 1)
    write(place.a("in", "f"), bytes(4096))
    for path, files in ((place.b("in"), 1), (place.b(), 9), (place.b("in", "f"), 1)):
        df = os.statvfs(path)
        expect((df.f_blocks, df.f_bavail, df.f_files, df.f_ffree) == (100, 99, files, files - 1), (path, df))
    expect(os.statvfs(place.mounts[1].path).f_blocks > 1000, "the root shows a subdirectory's quota")
    expect_error(errno.EDQUOT, lambda: os.open(place.a("in", "g"), os.O_CREAT), "create")
    expect_error(errno.EDQUOT, lambda: os.link(place.a("in", "f"), place.a("in", "g")), "link")
    expect_error(errno.EDQUOT, lambda: os.truncate(place.a("in", "f"), 500_000), "truncate")
    expect_content(place.a("in", "f"), bytes(4096))


def a_cached_tree_is_removed(place: Place) -> None:
    """A directory's removal waits for the mount's lease, and that of its parent must not overtake it."""
    place.cluster.good("mkdir", "-p", place.name("p/b/a/in"))
    place.cluster.good("quota", "set", place.name("p/b/a"), "--size", "1MB")
    expect(os.listdir(place.a("p/b/a/in")) == [], "the mount lists the directory")
    place.cluster.good("touch", place.name("other"), place.name("p/f"))  # recalls the leases of the upper directories
    place.cluster.good("rm", "-r", "--yes", place.name("p"))


def endless_writer_is_stopped(place: Place) -> None:
    """It keeps its file open, and the mount must continue to store other files."""
    write(place.a("f"), b"old")
    place.cluster.good("quota", "set", place.name(), "--size", "25MB")
    file = os.open(place.a("f"), os.O_WRONLY | os.O_TRUNC)
    expect_error(errno.EDQUOT, lambda: [os.write(file, b"x" * 1_000_000) for _ in range(150)], "write")
    write(place.mounts[0].file("other"), b"y" * 35_000_000)
    if place.is_private():
        expect_error(errno.EDQUOT, lambda: os.close(file), "close")
        expect_content(place.b("f"), b"old")
    else:
        os.close(file)
        expect_content(place.b("f"), b"x" * 25_000_000)
    expect_content(place.mounts[1].file("other"), b"y" * 35_000_000)
    write(place.a("f"), b"z" * 25_000_000)


def test_three_mounts() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, \
            Mount(cluster, "--cache-size", "32MB", name="a") as a, Mount(cluster, name="b") as b, \
            Mount(cluster, name="c") as c:
        run_cases(cluster, [a, b, c], writers_fill_an_account, writers_fill_a_directory, appenders_fill_a_directory,
                  overwrites_fill_an_account, df_shows_the_tightest, a_cached_tree_is_removed,
                  endless_writer_is_stopped)


def test_private_mounts() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "mount_mode=private"]) as cluster, \
            Mount(cluster, "--cache-size", "32MB", name="a") as a, Mount(cluster, name="b") as b:
        run_cases(cluster, [a, b], writers_fill_a_directory, endless_writer_is_stopped)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
