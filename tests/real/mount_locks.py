#!/usr/bin/env python3
"""Locks between two mounts, through a restart of the metadata server, and after a mount has lost its session."""

from __future__ import annotations

import concurrent.futures
import contextlib
import errno
import fcntl
import os
import signal
import sqlite3
import sys
from collections.abc import Iterator

import harness
from harness import COMMAND_S, Cluster, expect, run, wait_until
from mount_rig import (POSIX, PRIVATE, Place, end_silent_sessions, expect_content, expect_error, read,
                       run_on_two_mounts, skip_without_fuse, write)
from trace_host import Host

COVERS = ["apps/mount/*", "core/files/*", "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*"]
TIER = "gate"


def on_two_mounts(*cases, private=()) -> None:
    """The cases run in both modes, and those of `private` only in that mode."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        run_on_two_mounts(cluster, POSIX, *cases)
        run_on_two_mounts(cluster, PRIVATE, *cases, *private)


def can_lock(path: str) -> bool:
    with open(path, "rb") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        fcntl.flock(file, fcntl.LOCK_UN)
        return True


def flock_excludes_other_host(place: Place) -> None:
    write(place.a("lock"), b"")
    with open(place.a("lock"), "rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        expect(not can_lock(place.b("lock")), "two hosts hold one exclusive lock")
    wait_until(lambda: can_lock(place.b("lock")), 1, "the close releases the lock")


def lock_survives_replacement(place: Place) -> None:
    """As in `exec 9>lock; flock 9`, where each contender truncates the file."""
    for content in (b"", b"pid"):
        with open(place.a("lock"), "wb", 0) as file:
            file.write(content)
            os.fsync(file.fileno())
            fcntl.flock(file, fcntl.LOCK_EX)
            write(place.b("lock"), b"")
            expect(not can_lock(place.a("lock")), "two programs of one host hold one exclusive lock")
            expect(not can_lock(place.b("lock")), "two hosts hold one exclusive lock")


def locked_file_has_one_content(place: Place) -> None:
    """After a replacement, the old descriptor and new ones are different inodes in the kernel."""
    for name, has_twin in (("alone", False), ("twin", True)):
        write(place.a(name), b"old")
        with open(place.b(name), "r+b", 0) as old, contextlib.ExitStack() as stack:
            write(place.a(name), b"1111")
            expect_content(place.b(name), b"1111")
            if has_twin:
                stack.enter_context(open(place.b(name), "rb"))
            fcntl.flock(old, fcntl.LOCK_EX)
            os.pwrite(old.fileno(), b"22222222", 0)
            expect_content(place.b(name), b"22222222")
            write(place.b(name), b"33", "ab")
            expect(os.pread(old.fileno(), 99, 0) == b"2222222233", f"{name}: the old descriptor misses an append")
            os.pwrite(old.fileno(), b"4", 0)
            write(place.b(name), b"55")
        expect_content(place.a(name), b"55")


def lock_shows_truncation(place: Place) -> None:
    """The kernel's reads ahead, of which some lie beyond the new end, are in flight together."""
    write(place.a("f"), b"x" * 2_200_000)
    with open(place.b("f"), "r+b", 0) as file:
        os.pread(file.fileno(), 2_200_000, 0)
        os.truncate(place.a("f"), 1_360_440)
        fcntl.flock(file, fcntl.LOCK_EX)
        found = len(os.pread(file.fileno(), 2_200_000, 0))
        expect(found == 1_360_440, f"read {found} bytes")


def unlock_commits_for_waiter(place: Place) -> None:
    """The waiter has the old content in its page cache, with the same size."""
    def wait_and_read() -> bytes:
        fcntl.flock(b, fcntl.LOCK_EX)
        return os.pread(b.fileno(), 9, 0)

    write(place.a("f"), b"old")
    with concurrent.futures.ThreadPoolExecutor(1) as pool, \
            open(place.b("f"), "rb", 0) as b, open(place.a("f"), "r+b", 0) as a:
        b.read()
        fcntl.flock(a, fcntl.LOCK_EX)
        waiter = pool.submit(wait_and_read)
        expect(not concurrent.futures.wait([waiter], timeout=1.5).done, "the waiter did not wait")
        a.write(b"new")
        fcntl.flock(a, fcntl.LOCK_UN)
        expect((found := waiter.result(COMMAND_S)) == b"new", f"the next holder read {found}")


def signal_ends_wait(place: Place) -> None:
    """flock(1) implements its timeout with a signal. The cancelled wait must not take the lock later."""
    with open(place.a("lock"), "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        code, _, err = run("flock", "--timeout", "0.5", "--conflict-exit-code", "9", place.b("lock"), "true")
        expect(code == 9, f"flock --timeout: exit {code}: {err.decode()}")
    wait_until(lambda: can_lock(place.a("lock")), 1, "the lock is free")


def sqlite_takes_turns(place: Place) -> None:
    def execute(path: str, statement: str) -> list[tuple[str]]:
        with contextlib.closing(sqlite3.connect(path, timeout=COMMAND_S, isolation_level=None)) as database:
            return database.execute(statement).fetchall()

    execute(place.b("db"), "CREATE TABLE t(x)")
    with contextlib.closing(sqlite3.connect(place.a("db"), timeout=COMMAND_S, isolation_level=None)) as service:
        service.execute("INSERT INTO t VALUES ('a1')")
        execute(place.b("db"), "INSERT INTO t VALUES ('b1')")
        service.execute("INSERT INTO t VALUES ('a2')")
    rows = [row for row, in execute(place.b("db"), "SELECT x FROM t")]
    expect(rows == ["a1", "b1", "a2"], f"the rows are {rows}")


def holds_survive_restart(place: Place) -> None:
    write(place.a("lock"), b"")
    with open(place.a("lock"), "rb") as file, reserved(place.a("new")):
        fcntl.flock(file, fcntl.LOCK_EX)
        place.cluster.kill("meta")
        place.cluster.up()
        expect(not can_lock(place.b("lock")), "the restart released a lock")
        expect_error(errno.EEXIST, lambda: open(place.b("new"), "xb").close(), "O_EXCL on a reserved name")
    expect_content(place.b("new"), b"")


@contextlib.contextmanager
def reserved(path: str) -> Iterator[None]:
    """Keeps a new file open in another process, where no child of this one commits it."""
    with Host() as host:
        host.run({"call": "open", "handle": 1, "path": path, "flags": "WRONLY|CREAT|EXCL", "commit": None})
        yield
        expect((error := host.run({"call": "close", "handle": 1})) is None, f"close of {path}: {error}")


@harness.tier("quick")
def test_locks() -> None:
    on_two_mounts(locked_file_has_one_content, lock_shows_truncation,
                  flock_excludes_other_host, lock_survives_replacement, unlock_commits_for_waiter, signal_ends_wait,
                  sqlite_takes_turns, holds_survive_restart)


@contextlib.contextmanager
def session_lost(place: Place) -> Iterator[None]:
    """The first mount is stopped and has no session until the block ends."""
    with open(place.b("busy"), "wb"):
        place.mounts[0].send(signal.SIGSTOP)
        try:
            end_silent_sessions(place.cluster, running=1)
            yield
        finally:
            place.mounts[0].send(signal.SIGCONT)


def expect_fenced(place: Place, host: Host) -> None:
    """Every change fails, also to other files, until handle 1 is closed."""
    journal = place.a("journal")
    for call in ({"call": "unlink", "path": journal},
                 {"call": "rename", "path": journal, "to": place.a("moved")},
                 {"call": "truncate", "path": journal, "size": 1},
                 {"call": "chmod", "path": journal, "mode": "600"},
                 {"call": "mkdir", "path": place.a("directory")},
                 {"call": "symlink", "path": place.a("link"), "target": "x"},
                 {"call": "open", "handle": 2, "path": place.a("new"), "flags": "WRONLY|CREAT"},
                 {"call": "open", "handle": 2, "path": journal, "flags": "WRONLY|TRUNC"},
                 {"call": "pwrite", "handle": 1, "offset": 0, "size": 3, "tag": 2, "commit": "fsync"}):
        expect((result := host.run(call)) == "EIO", f"{call} on a fenced mount: {result}")
    host.run({"call": "close", "handle": 1})
    expect_content(place.b("journal"), b"of the successor")
    expect_content(place.b("f"), b"successor")
    expect(sorted(os.listdir(place.b())) == ["busy", "f", "journal"], f"the files are {os.listdir(place.b())}")
    wait_until(lambda: host.run({"call": "unlink", "path": journal}) is None, 1, "the close lifts the fence")
    expect(read(place.a("f")) == b"successor", "the fenced mount kept its uncommitted write")


def lost_lock(place: Place) -> None:
    write(place.a("f"), b"old")
    with Host() as host:
        host.run({"call": "open", "handle": 1, "path": place.a("f"), "flags": "RDWR"})
        expect(host.run({"call": "setlk", "handle": 1, "type": "exclusive", "offset": 0, "size": 0}) is None, "lock")
        expect(host.run({"call": "pwrite", "handle": 1, "offset": 0, "size": 3, "tag": 1}) == 3, "write")
        with session_lost(place), open(place.b("f"), "r+b", 0) as file:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            file.write(b"successor")
            write(place.b("journal"), b"of the successor")
        expect_fenced(place, host)


def lost_lock_file(place: Place) -> None:
    with Host() as host:
        host.run({"call": "open", "handle": 1, "path": place.a("f"), "flags": "RDWR|CREAT|EXCL", "commit": None})
        with session_lost(place):
            write(place.b("f"), b"successor", "xb")
            write(place.b("journal"), b"of the successor")
        expect_fenced(place, host)


def lost_session_without_locks(place: Place) -> None:
    write(place.a("f"), b"old")
    with Host() as host:
        host.run({"call": "open", "handle": 1, "path": place.a("f"), "flags": "RDWR"})
        with session_lost(place):
            write(place.b("other"), b"new")
        expect_content(place.a("other"), b"new")
        result = host.run({"call": "pwrite", "handle": 1, "offset": 3, "size": 2, "tag": 1, "commit": "fsync"})
        expect(result == 2, f"a write through a handle that lost nothing: {result}")
    expect(len(read(place.b("f"))) == 5, "the write is not stored")


def test_fence() -> None:
    on_two_mounts(lost_lock, lost_session_without_locks, private=[lost_lock_file])


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
