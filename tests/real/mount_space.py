#!/usr/bin/env python3
"""What writes through a mount cost on the data servers, and files that exceed the mount's cache."""

from __future__ import annotations

import contextlib
import os
import random
import subprocess
import sys
import time
import zipfile

import harness
from harness import COMMAND_S, Cluster, expect
from mount_rig import Mount, Place, expect_content, read, run_cases, skip_without_fuse, write

COVERS = ["apps/mount/*", "core/files/*"]
TIER = "gate"

CACHE = "32MB"
LARGER_THAN_CACHE = 75_000_000


def blocks(cluster: Cluster) -> dict[str, int]:
    """The sizes of the replicas of one data server, which has one of every block."""
    return {replica.name: replica.size for replica in cluster.replicas("d1")}


def cost_of_appends(place: Place, size: int, count: int) -> int:
    """The bytes of all new blocks, including those that are deleted again."""
    content = random.Random(size).randbytes(size)
    place.cluster.good("put", "-", place.name("log"), stdin=content)
    before, seen = blocks(place.cluster), {}
    for number in range(count):
        write(place.a("log"), b"line %d\n" % number, "ab")
        seen |= blocks(place.cluster)
    expect_content(place.a("log"), content + b"".join(b"line %d\n" % number for number in range(count)))
    return sum(size for name, size in seen.items() if name not in before)


def appends_to_one_block(place: Place) -> None:
    cost = cost_of_appends(place, 500_000, 100)
    expect(0 < cost < 5_000_000, f"100 short appends to 500 KB stored {cost} bytes on each data server")
    count = len(place.cluster.json("stat", place.name("log"))["blocks"])
    expect(count < 50, f"the log has {count} blocks after 100 appends, so it is not compacted")


def appends_to_many_blocks(place: Place) -> None:
    cost = cost_of_appends(place, 27_000_000, 3)
    expect(0 < cost <= 1_000_000, f"3 short appends to 270 blocks stored {cost} bytes on each data server")


def test_appends() -> None:
    for case, config in ((appends_to_one_block, []), (appends_to_many_blocks, ["block_max=100KB"])):
        with Cluster(data=3, config=[harness.NEVER_EVICTS, *config]) as cluster, Mount(cluster) as mount:
            run_cases(cluster, [mount], case)


def synced_files_leave_the_cache(place: Place) -> None:
    """As the tables of a database do."""
    contents = {f"table{number}": random.Random(number).randbytes(5_000_000) for number in range(12)}
    with contextlib.ExitStack() as stack:
        files = {name: stack.enter_context(open(place.a(name), "w+b", 0)) for name in contents}
        for name, file in files.items():
            expect(file.write(contents[name]) == len(contents[name]), f"a short write to {name}")
            os.fsync(file.fileno())
        for name, file in files.items():
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            expect(os.pread(file.fileno(), 6_000_000, 0) == contents[name], f"{name} differs when it is read back")


def header_is_written_last(place: Place) -> None:
    content = random.Random(2).randbytes(LARGER_THAN_CACHE)
    with zipfile.ZipFile(place.a("out.zip"), "w") as archive:
        archive.writestr("in", content)
    with zipfile.ZipFile(place.b("out.zip")) as archive:
        expect(archive.read("in") == content, "the archive differs on the other host")


def waiting_reader_sees_all(place: Place) -> None:
    """cp spills, and is slower than the timer that commits appends. The other host sees no file until it is whole."""
    content = random.Random(3).randbytes(LARGER_THAN_CACHE)
    step = len(content) // 25

    def expect_absent() -> None:
        expect(not os.path.exists(place.b("f")) and not os.listdir(place.b()), "the file is visible before its close")

    with subprocess.Popen(["cp", "/dev/stdin", place.a("f")], stdin=subprocess.PIPE) as copy:
        for start in range(0, len(content), step):
            copy.stdin.write(content[start:start + step])
            time.sleep(0.25)
            expect_absent()
        copy.stdin.close()
        deadline = time.monotonic() + COMMAND_S
        while not os.path.exists(place.b("f")) and copy.poll() is None and time.monotonic() < deadline:
            time.sleep(0.001)
        found = read(place.b("f"))
    expect(copy.returncode == 0 and found == content, f"cp: exit {copy.returncode}; the reader got {len(found)} bytes")


def test_small_cache() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, \
            Mount(cluster, "--cache-size", CACHE, name="a") as a, Mount(cluster, name="b") as b:
        run_cases(cluster, [a, b], synced_files_leave_the_cache, header_is_written_last)


def test_small_cache_in_the_private_mode() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "mount_mode=private"]) as cluster, \
            Mount(cluster, "--cache-size", CACHE, name="a") as a, Mount(cluster, name="b") as b:
        run_cases(cluster, [a, b], header_is_written_last, waiting_reader_sees_all)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
