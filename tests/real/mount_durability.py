#!/usr/bin/env python3
"""What the kernel has acknowledged survives the end of a mount: synchronous writes a crash, cached pages a SIGTERM."""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import mmap
import os
import platform
import signal
import struct
import subprocess
import sys
from collections.abc import Callable, Iterator

import harness
from harness import PATIENCE_S, Cluster, expect, wait_until
from mount_rig import PRIVATE, Mount, skip_without_fuse, write

COVERS = ["apps/mount/*", "core/files/drain.*", "core/files/dirty/pages.*", "core/files/*/write*"]
TIER = "quick"

LIBC = ctypes.CDLL(None, use_errno=True)
PAGE = 4096
PAGES = 1000
APPENDS = os.O_WRONLY | os.O_APPEND
AIO_CALLS = {"x86_64": (206, 209, 208), "aarch64": (0, 2, 4)}  # io_setup, io_submit, io_getevents
IOCB_CMD_PWRITE = 1

# Increments a counter in every page in turn until it gets SIGBUS, and records its progress in a local file.
MAPPED_WRITER = f"""
import mmap, os, struct, sys
table, progress = (mmap.mmap(os.open(path, os.O_RDWR), 0) for path in sys.argv[1:])
for turn in range(1, 1 << 60):
    table[turn % {PAGES} * {PAGE}:turn % {PAGES} * {PAGE} + 8] = struct.pack("Q", turn)
    progress[:8] = struct.pack("Q", turn)
"""

Writer = Callable[[int, mmap.mmap], object]


def with_flag(flag: int) -> Writer:
    return lambda fd, data: os.pwritev(fd, [data], 0, flag)


def after_clearing_append(fd: int, data: mmap.mmap) -> None:
    fcntl.fcntl(fd, fcntl.F_SETFL, 0)
    os.write(fd, data)


def by_aio(fd: int, data: mmap.mmap) -> None:
    setup, submit, wait = AIO_CALLS[platform.machine()]
    context, one = ctypes.c_ulong(), ctypes.c_long(1)
    address = ctypes.addressof(ctypes.c_char.from_buffer(data))
    block = ctypes.create_string_buffer(struct.pack("QQHhIQQq16x", 0, 0, IOCB_CMD_PWRITE, 0, fd, address, len(data), 0))
    event = (ctypes.c_int64 * 4)()
    expect(LIBC.syscall(setup, one, ctypes.byref(context)) == 0, "io_setup")
    expect(LIBC.syscall(submit, context, one, ctypes.byref(ctypes.c_void_p(ctypes.addressof(block)))) == 1, "io_submit")
    expect(LIBC.syscall(wait, context, one, one, event, None) == 1 and event[2] == len(data), "io_getevents")


SYNCHRONOUS: dict[str, tuple[int, Writer]] = {
    "append-sync": (APPENDS | os.O_SYNC, os.write),
    "append-dsync": (APPENDS | os.O_DSYNC, os.write),
    "append-rwf-sync": (APPENDS, with_flag(os.RWF_SYNC)),
    "append-rwf-dsync": (APPENDS, with_flag(os.RWF_DSYNC)),
    "append-cleared": (APPENDS | os.O_SYNC, after_clearing_append),
    "append-readable": (os.O_RDWR | os.O_APPEND | os.O_SYNC, os.write),
    "overwrite": (os.O_WRONLY | os.O_DSYNC, os.write),
    "direct": (os.O_WRONLY | os.O_DIRECT | os.O_DSYNC, os.write),
    **({"direct-aio": (os.O_WRONLY | os.O_DIRECT | os.O_DSYNC, by_aio)} if platform.machine() in AIO_CALLS else {}),
}


@contextlib.contextmanager
def descriptors() -> Iterator[list[int]]:
    """They outlive their mount, so closing them fails."""
    opened: list[int] = []
    try:
        yield opened
    finally:
        for fd in opened:
            with contextlib.suppress(OSError):
                os.close(fd)


def expect_crash_loses_nothing(cluster: Cluster, prefix: str, cases: dict[str, tuple[int, Writer]],
                               *options: str) -> None:
    data = mmap.mmap(-1, PAGE)  # aligned, for O_DIRECT
    data.write(b"n" * PAGE)
    with Mount(cluster, *options) as mount, descriptors() as opened:
        for name, (flags, writer) in cases.items():
            write(mount.file(prefix + name), b"" if flags & os.O_APPEND else b"o" * PAGE)
            opened.append(os.open(mount.file(prefix + name), flags))
            writer(opened[-1], data)
        mount.kill()
    lost = [name for name in cases if cluster.good("get", prefix + name, "-") != data[:]]
    expect(not lost, f"with the options {options}, a crash has lost these synchronous writes: {lost}")


def test_synchronous_writes() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        expect_crash_loses_nothing(cluster, "plain-", SYNCHRONOUS)
        expect_crash_loses_nothing(cluster, "private-", SYNCHRONOUS, *PRIVATE)
        expect_crash_loses_nothing(cluster, "writeback-", SYNCHRONOUS, *PRIVATE, "--kernel-batching")
        expect_crash_loses_nothing(cluster, "option-", {"append": (APPENDS, os.write)}, "-o", "sync")


def map_and_modify(mount: Mount, name: str) -> mmap.mmap:
    write(mount.file(name), b"o" * (PAGES * 2 * PAGE))
    with open(mount.file(name), "r+b") as file:
        pages = mmap.mmap(file.fileno(), 0)
    for page in range(PAGES):
        pages[page * 2 * PAGE] = ord("N")  # not adjacent, so each needs a request
    return pages


def test_sigterm_stores_cached_pages() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        for name, options in (("plain", ()), ("private", PRIVATE), ("writeback", (*PRIVATE, "--kernel-batching"))):
            with Mount(cluster, *options) as mount, descriptors() as opened:
                pages = map_and_modify(mount, name)
                opened.append(os.open(mount.file(f"{name}-written"), os.O_WRONLY | os.O_CREAT))
                os.write(opened[-1], b"N" * PAGE)
                mount.send(signal.SIGTERM)
                expect(mount.wait() == 0, f"SIGTERM: {mount.log()}")
                pages.close()
            stored = cluster.good("get", name, "-").count(b"N")
            expect(stored == PAGES, f"{name}: {stored} of {PAGES} modified pages were stored")
            expect(cluster.good("get", f"{name}-written", "-") == b"N" * PAGE, f"{name}: the written page")


def test_sigterm_under_a_busy_mapping() -> None:
    """Every store that completed is kept, also one that the program makes while the mount shuts down."""
    def turn() -> int:
        with open(cluster.file("progress"), "rb") as file:
            return int(struct.unpack("Q", file.read())[0])

    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        write(mount.file("table"), bytes(PAGES * PAGE))
        write(cluster.file("progress"), bytes(8))
        writer = subprocess.Popen([sys.executable, "-c", MAPPED_WRITER, mount.file("table"), cluster.file("progress")],
                                  cwd=cluster.top)
        cluster.children.append(writer)
        wait_until(lambda: turn() > 2 * PAGES, 5, "the program has modified every page")
        mount.send(signal.SIGTERM)
        expect(mount.wait() == 0, f"SIGTERM: {mount.log()}")
        expect(writer.wait(timeout=PATIENCE_S) == -signal.SIGBUS, "the program gets SIGBUS")
        table = cluster.good("get", "table", "-")
        stored = sorted(struct.unpack_from("Q", table, page * PAGE)[0] for page in range(PAGES))
        # memcpy writes eight bytes with two stores, so the assignment that got SIGBUS may have taken effect.
        expect(any(stored == list(range(last - PAGES + 1, last + 1)) for last in (turn(), turn() + 1)),
               f"the last store was {turn()}, but the file has {stored[0]} to {stored[-1]}")


def test_sigterm_reports_lost_pages() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        with open(mount.file("sparse"), "w+b") as file:
            file.truncate(PAGES * PAGE)
            os.fsync(file.fileno())
            pages = mmap.mmap(file.fileno(), 0)
        cluster.good("quota", "set", "--account", "admin", "--size", "100KB")
        pages.write(b"N" * (PAGES * PAGE))
        mount.send(signal.SIGTERM)
        expect(mount.wait() == 3 and "sparse: " in mount.log(), f"SIGTERM beyond a quota: {mount.log()}")
        pages.close()


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
