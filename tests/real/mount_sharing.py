#!/usr/bin/env python3
"""Two mounts share names and file contents: what docs/mount.md promises between hosts, apart from locks.

A child process closes its copies of this process's descriptors, which commits their writes. So no case starts one while
it depends on uncommitted writes.
"""

from __future__ import annotations

import concurrent.futures
import ctypes
import errno
import mmap
import os
import random
import signal
import subprocess
import sys
import threading
import time

import harness
from harness import COMMAND_S, Cluster, expect, run, wait_until
from mount_rig import (POSIX, PRIVATE, Mount, Place, expect_content, expect_error, read, run_on_two_mounts,
                       skip_without_fuse, write)

COVERS = ["apps/mount/*", "core/files/*", "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*"]
TIER = "gate"

# Of d_name in struct dirent.
NAME_OFFSET = 19
LARGE_BYTES = 8 << 20


def on_two_mounts(*cases, private=(), config=(), faults=False) -> None:
    """The cases run in the posix mode, and then those of `private` in that mode."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS, *config], faults=faults) as cluster:
        for mode, chosen in ((POSIX, cases), (PRIVATE, private)):
            if chosen:
                run_on_two_mounts(cluster, mode, *chosen)


def exclusive_create(place: Place) -> None:
    """An uncommitted new file is invisible on other hosts, but its name is taken."""
    with open(place.a("lock"), "xb"):
        expect_error(errno.EEXIST, lambda: open(place.b("lock"), "xb").close(), "O_EXCL on the second host")
        expect_error(errno.EEXIST, lambda: os.mkdir(place.b("lock")), "mkdir of the name")
        expect_error(errno.EEXIST, lambda: os.symlink("x", place.b("lock")), "symlink of the name")
        expect_error(errno.ENOTEMPTY, lambda: os.rmdir(place.b()), "rmdir of its directory")
        expect(os.listdir(place.b()) == [], "the second host lists an uncommitted file")
    expect(os.listdir(place.b()) == ["lock"], "the second host does not list the file after its close")


def new_file_is_visible(place: Place) -> None:
    with open(place.a("lock"), "xb"):
        expect(os.listdir(place.b()) == ["lock"], "the second host does not list a new file that is still open")
        expect_error(errno.EEXIST, lambda: open(place.b("lock"), "xb").close(), "O_EXCL on the second host")


def joint_create(place: Place) -> None:
    with open(place.a("log"), "ab", 0) as a, open(place.b("log"), "ab", 0) as b:
        expect(os.fstat(a.fileno()).st_ino == os.fstat(b.fileno()).st_ino, "two hosts created two files of one name")
        a.write(b"a\n")
        b.write(b"b\n")
    expect(sorted(read(place.a("log")).split()) == [b"a", b"b"], f"the log has {read(place.a('log'))}")


def sticky_directory(place: Place) -> None:
    """The kernel cannot check who owns a name that another host has reserved, so a rename must not replace it."""
    os.chmod(place.a(), 0o1777)
    write(place.b("other"), b"other")
    wait_until(lambda: os.stat(place.b()).st_mode & 0o1000, COMMAND_S, "the second host sees the mode")
    with open(place.a("f"), "wb", 0) as file:
        file.write(b"mine")
        expect_error(errno.ESTALE, lambda: os.rename(place.b("other"), place.b("f")), "a rename over the name")
    expect_content(place.b("f"), b"mine")


def preallocation(place: Place) -> None:
    """Extending a file neither overwrites nor cuts off what another host writes meanwhile."""
    for extend in (lambda file: os.ftruncate(file, 8), lambda file: os.posix_fallocate(file, 0, 8)):
        write(place.a("f"), b"1")
        with open(place.a("f"), "r+b", 0) as a:
            extend(a.fileno())
            with open(place.b("f"), "r+b", 0) as b:
                os.pwrite(b.fileno(), b"BBBBBBBB", 4)
        expect_content(place.b("f"), b"1\0\0\0BBBBBBBB")
    with open(place.a("f"), "r+b", 0) as a:
        os.posix_fallocate(a.fileno(), 0, 2)
        os.posix_fallocate(a.fileno(), 12, 2)
    expect_content(place.b("f"), b"1\0\0\0BBBBBBBB\0\0")
    with open(place.a("f"), "r+b", 0) as a:
        os.truncate(place.b("f"), 1)
        os.posix_fallocate(a.fileno(), 0, 6)  # within the size that this host knows
    expect_content(place.b("f"), b"1" + bytes(5))


def writer_follows_rename(place: Place) -> None:
    write(place.a("f"), b"old")
    with open(place.a("f"), "r+b", 0) as file:
        os.rename(place.b("f"), place.b("f.bak"))
        write(place.b("f"), b"new work")
        file.write(b"O")
    expect_content(place.b("f"), b"new work")
    expect_content(place.b("f.bak"), b"Old")


def writer_follows_directory(place: Place) -> None:
    os.mkdir(place.a("job"))
    with open(place.a("job", "out"), "wb", 0) as file:
        file.write(b"first ")
        os.rename(place.b("job"), place.b("done"))
        file.write(b"second")
    expect_content(place.b("done", "out"), b"first second")
    expect(os.listdir(place.a()) == ["done"], "the commit brought the old directory back")


def moved_directory_during_renames(place: Place) -> None:
    """While any rename is in progress, the kernel cannot move its dentry of a directory to another parent."""
    def rename_back_and_forth() -> None:
        while not done.is_set():
            os.rename(place.a("here", "f"), place.a("there", "f"))
            os.rename(place.a("there", "f"), place.a("here", "f"))

    done = threading.Event()
    for name in ("here", "there", "0/job/inner", "1", "2", "3", "4"):
        os.makedirs(place.a(name))
    write(place.a("here", "f"), b"")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        renames = pool.submit(rename_back_and_forth)
        try:
            for old, new in zip("0123", "1234"):
                os.rename(place.b(old, "job"), place.b(new, "job"))
                if new in "24":
                    time.sleep(1.5)  # until leases are granted again, so that the listing carries inodes
                    expect(os.listdir(place.a(new)) == ["job"], "the listing of the new parent")
                expect(os.listdir(place.a(new, "job", "inner")) == [], "the listing of the moved directory")
        finally:
            done.set()
    renames.result()


def removed_file_stays_removed(place: Place) -> None:
    write(place.a("f"), b"old")
    with open(place.a("f"), "r+b", 0) as file:
        os.unlink(place.b("f"))
        file.write(b"O")
        os.fsync(file.fileno())
        expect(os.pread(file.fileno(), 9, 0) == b"Old", "the writer of a removed file does not see its write")
    expect(os.listdir(place.b()) == [], "the commit brought the file back")


def open_goes_by_name(place: Place) -> None:
    """One host saves as editors do, just after the other has used both names."""
    for name in "12345":
        write(place.a(name), b"old")
        read(place.b(name))
        os.rename(place.a(name), place.a(f"{name}.bak"))
        write(place.a(name), b"new")
        os.stat(place.b(f"{name}.bak"))
        expect_content(place.b(name), b"new")
        write(place.b(name), b"from b")
        expect_content(place.a(name), b"from b")
        expect_content(place.a(f"{name}.bak"), b"old")


def identity_is_stable(place: Place) -> None:
    def identity(path: str) -> tuple[int, int]:
        return os.stat(path).st_ino, os.stat(path).st_ctime_ns

    write(place.a("f"), b"1")
    first = identity(place.a("f"))
    with Mount(place.cluster, name="fresh") as fresh:
        found = identity(fresh.file(place.name("f")))
    expect(found == first, f"inode and ctime were {first}, and are {found} in a new mount")
    place.cluster.good("put", "-", place.name("f"), stdin=b"2")
    place.cluster.good("mv", place.name("f"), place.name("g"))
    expect(os.stat(place.b("g")).st_ino == first[0], "dfs put and dfs mv changed the inode number")


def seekdir_after_unlink(place: Place) -> None:
    """The directory is longer than one page of a listing."""
    libc = ctypes.CDLL(None)
    libc.opendir.restype = libc.readdir.restype = ctypes.c_void_p
    libc.telldir.restype = ctypes.c_long
    for number in range(1100):
        os.symlink("x", place.a(f"{number:04}"))
    stream = ctypes.c_void_p(libc.opendir(place.a().encode()))

    def next_name() -> bytes | None:
        entry = libc.readdir(stream)
        return ctypes.string_at(entry + NAME_OFFSET) if entry else None

    positions = {}
    while True:
        position = libc.telldir(stream)
        if (name := next_name()) is None:
            break
        positions[name] = position
    for number in range(10):
        os.unlink(place.a(f"{number:04}"))
    libc.seekdir(stream, ctypes.c_long(positions[b"0500"]))
    found = next_name()
    libc.closedir(stream)
    expect(found == b"0500", f"the position of 0500 leads to {found}")


def names_are_bytes(place: Place) -> None:
    """The third name is how the first is stored."""
    names = ["tab\t", "\udcff" * 200, "tab\U0010ff09", "\n", "new\nline\n"]
    for name in names:
        write(place.a(name), os.fsencode(name))
    expect(sorted(os.listdir(place.b())) == sorted(names), f"the other host lists {os.listdir(place.b())}")
    for name in names:
        expect_content(place.b(name), os.fsencode(name))
    # Many programs ignore the result of close.
    expect_error(errno.ENAMETOOLONG, lambda: os.open(place.a("\t" * 255), os.O_WRONLY | os.O_CREAT),
                 "a path that is too long when it is escaped")


def test_names() -> None:
    in_both = (joint_create, preallocation, writer_follows_rename, writer_follows_directory, removed_file_stays_removed,
               open_goes_by_name, names_are_bytes)
    on_two_mounts(*in_both, new_file_is_visible, moved_directory_during_renames, identity_is_stable,
                  seekdir_after_unlink, private=[*in_both, exclusive_create, sticky_directory])


def append_lines(path: str, writer: int, count: int) -> list[bytes]:
    lines = [b"%d-%d" % (writer, number) for number in range(count)]
    for line in lines:
        write(path, line + b"\n", "ab")
    return lines


def many_appenders(place: Place) -> None:
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        written = list(pool.map(lambda writer: append_lines((place.a, place.b)[writer % 2]("log"), writer, 15),
                                range(20)))
    found = read(place.a("log")).split()
    expect(len(found) == 300, f"the log has {len(found)} of 300 lines")
    for lines in written:
        expect([line for line in found if line in lines] == lines, f"lines are missing or out of order: {lines}")


def rotated_log(place: Place) -> None:
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        writers = [pool.submit(append_lines, path("log"), number, 150)
                   for number, path in enumerate((place.a, place.b))]
        rotations = 0
        while concurrent.futures.wait(writers, timeout=0.05).not_done:
            rotations += place.cluster.dfs("mv", place.name("log"), place.name(f"log.{rotations}"))[0] == 0
    written = sorted(line for writer in writers for line in writer.result())
    found = sorted(line for name in os.listdir(place.a()) for line in read(place.a(name)).split())
    expect(found == written, f"after {rotations} rotations, {len(set(written) - set(found))} lines are lost and "
                             f"{len(found) - len(set(found))} are repeated")


def rotation_sees_pending_lines(place: Place) -> None:
    write(place.a("log"), b"")
    with open(place.a("log"), "ab", 0) as log:
        time.sleep(0.2)
        for name in ("d", "e"):  # these requests follow the announcement of the writer
            os.mkdir(place.a(name))
        log.write(b"line\n")
        os.rename(place.b("log"), place.b("log.1"))
        expect_content(place.b("log.1"), b"line\n")


def open_log_is_committed(place: Place) -> None:
    with open(place.a("log"), "ab", 0) as log:
        log.write(b"line\n")
        wait_until(lambda: os.path.exists(place.b("log")) and read(place.b("log")) == b"line\n", 5,
                   "the other host sees a line of a log that stays open")


def reader_sees_edits(place: Place) -> None:
    write(place.a("f"), b"one\n")
    with open(place.b("f"), "rb", 0) as reader:
        expect(reader.read() == b"one\n", "the first line")
        write(place.a("f"), b"two\n", "ab")
        expect(wait_until(reader.read, 1, "an open file shows an append") == b"two\n", "the appended line")
        write(place.a("f"), b"ONE", "r+b")
        wait_until(lambda: os.pread(reader.fileno(), 9, 0) == b"ONE\ntwo\n", 1, "an open file shows an overwrite")


def appender_follows_truncation(place: Place) -> None:
    """As with logrotate's copytruncate. A reader on the appender's host keeps the old content."""
    write(place.a("log"), b"old line\n")
    with open(place.a("log"), "ab", 0) as log, open(place.a("log"), "rb", 0) as reader:
        os.truncate(place.b("log"), 0)
        log.write(b"new\n")
        os.fsync(log.fileno())
        expect_content(place.b("log"), b"new\n")
        expect_content(place.a("log"), b"new\n")
        expect((found := reader.read()) == b"old line\n", f"the reader of the replaced content got {found}")


def all_follow_truncation(place: Place) -> None:
    write(place.a("log"), b"old line\n")
    with open(place.a("log"), "ab", 0) as log, open(place.a("log"), "rb", 0) as reader:
        os.truncate(place.b("log"), 0)
        log.write(b"new\n")
        os.fsync(log.fileno())
        expect_content(place.b("log"), b"new\n")
        wait_until(lambda: os.pread(reader.fileno(), 99, 0) == b"new\n", 1, "the reader sees the new content")


def lost_commit_reply(place: Place) -> None:
    """The commit is retried after another host has appended to its result."""
    def first_host() -> None:
        with open(place.a("log"), "ab", 0) as log:
            log.write(b"a1\n")
            os.fsync(log.fileno())
            log.write(b"a2\n")

    expect(place.cluster.fault("meta", {"delay": {"message": "PUT_DONE_2", "nth": 1, "by": "20s"}})["ok"], "delay")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(first_host)
        wait_until(lambda: os.path.exists(place.b("log")) and os.path.getsize(place.b("log")) > 0, 5,
                   "the first commit is applied")
        write(place.b("log"), b"b1\n", "ab")
        expect(place.cluster.fault("meta", {"reset": {"addr": "127.0.0.1:0"}})["ok"], "reset")
        writer.result()
    found = read(place.b("log")).split()
    # On a very slow machine, the delay ends before the second host writes.
    expect(found in ([b"a1", b"b1", b"a2"], [b"a1", b"a2", b"b1"]), f"the log has {found}")


@harness.tier("quick")
def test_appends() -> None:
    in_both = many_appenders, open_log_is_committed, reader_sees_edits, rotation_sees_pending_lines
    on_two_mounts(*in_both, rotated_log, all_follow_truncation, lost_commit_reply,
                  private=[*in_both, appender_follows_truncation], faults=True)


def overwrites_merge(place: Place) -> None:
    write(place.a("f"), b"......")
    with open(place.a("f"), "r+b", 0) as a, open(place.b("f"), "r+b", 0) as b:
        os.pwrite(a.fileno(), b"AA", 0)
        os.pwrite(b.fileno(), b"BBB", 4)
        expect_content(place.a("f"), b"AA....")
    expect_content(place.a("f"), b"AA..BBB")
    expect_content(place.b("f"), b"AA..BBB")


def reader_outlives_trash(place: Place) -> None:
    """Needs an empty cluster."""
    cluster, content = place.cluster, random.Random(1).randbytes(2_000_000)
    for name in ("removed", "replaced"):
        write(place.b(name), content)
    before = set(cluster.stored())
    cluster.good("put", "-", place.name("unused"), stdin=content)
    unused = set(cluster.stored()) - before
    with open(place.a("removed"), "rb") as removed, open(place.a("replaced"), "rb") as replaced:
        os.unlink(place.a("removed"))
        write(place.b("replaced"), b"new")
        os.unlink(place.b("unused"))
        cluster.good("trash", "empty", "--yes")
        wait_until(lambda: not unused & set(cluster.stored()), 20, "the blocks of a file that is not open are deleted")
        expect(removed.read() == content, "a removed open file has lost its content")
        if place.is_private():
            expect(replaced.read() == content, "a replaced open file has lost its content")
        else:
            wait_until(lambda: os.pread(replaced.fileno(), 9, 0) == b"new", 1, "an open file follows a replacement")
    wait_until(lambda: not before & set(cluster.stored()), 20, "the blocks are deleted after the last close")


def signal_does_not_interrupt(place: Place) -> None:
    """The signal has a handler, and arrives while fsync waits for the metadata server. os.fsync would hide EINTR."""
    libc = ctypes.CDLL(None, use_errno=True)
    main = threading.get_ident()
    previous = signal.signal(signal.SIGUSR1, lambda *_: None)
    with open(place.a("f"), "wb", 0) as file:
        file.write(b"x")
        place.cluster.kill("meta", signal.SIGSTOP)
        threading.Timer(0.3, signal.pthread_kill, (main, signal.SIGUSR1)).start()
        resume = threading.Timer(2.5, place.cluster.kill, ("meta", signal.SIGCONT))
        resume.start()
        error = ctypes.get_errno() if libc.fsync(file.fileno()) else 0
        resume.join()
    signal.signal(signal.SIGUSR1, previous)
    expect(error == 0, f"fsync: {os.strerror(error)}")
    expect_content(place.b("f"), b"x")


def cached_bytes(fd: int) -> int:
    with mmap.mmap(fd, LARGE_BYTES, mmap.MAP_PRIVATE) as view:
        pages = ctypes.create_string_buffer(LARGE_BYTES // mmap.PAGESIZE)
        address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(view)))
        expect(ctypes.CDLL(None).mincore(address, ctypes.c_size_t(LARGE_BYTES), pages) == 0, "mincore")
    return sum(page & 1 for page in pages.raw) * mmap.PAGESIZE


def reader_keeps_unchanged_pages(place: Place) -> None:
    """On a busy machine the mount may give up waiting for the changed ranges, so one round in several is enough."""
    content = bytearray(os.urandom(LARGE_BYTES + 100))
    write(place.a("f"), content)
    with open(place.a("f"), "r+b", 0) as writer, open(place.b("f"), "rb", 0) as reader:
        def shows_content() -> bool:
            return os.pread(reader.fileno(), 2 * LARGE_BYTES, 0) == content

        def keeps_pages(offset: int) -> bool:
            content[offset:offset + 10] = os.urandom(10)
            os.pwrite(writer.fileno(), content[offset:offset + 10], offset)
            os.fsync(writer.fileno())
            os.close(os.open(place.b("f"), os.O_RDONLY))
            kept = cached_bytes(reader.fileno())
            expect(shows_content(), f"the reader does not see the write at {offset}")
            return kept > LARGE_BYTES // 2

        expect(shows_content(), "the reader does not see the file")
        expect(any(keeps_pages(4090) for _ in range(20)), "an overwrite has dropped the other cached pages")
        expect(any(keeps_pages(len(content)) for _ in range(20)), "an append has dropped the cached pages")


def backup_finds_pending_change(place: Place) -> None:
    changes = {"written": lambda file: file.write(b"new")}
    if place.is_private():  # otherwise a truncation is never pending
        changes["cut"] = lambda file: file.truncate(1)
    for name, change in changes.items():
        write(place.a(name), b"old")
        with open(place.a(name), "r+b", 0) as file:
            change(file)
            own = os.fstat(file.fileno())
            time.sleep(0.01)
            backup_ns = time.time_ns() - 1_000_000  # a ctime has whole milliseconds
            expect_content(place.b(name), b"old")
        here, there = os.stat(place.a(name)), os.stat(place.b(name))
        expect(min(there.st_mtime_ns, there.st_ctime_ns) >= backup_ns, f"{name} is older than the backup")
        expect((here.st_mtime_ns, here.st_ctime_ns) == (own.st_mtime_ns, own.st_ctime_ns), f"{name}: its times moved")


def test_content() -> None:
    on_two_mounts(reader_outlives_trash, overwrites_merge, signal_does_not_interrupt, reader_keeps_unchanged_pages,
                  backup_finds_pending_change)


def test_private_content() -> None:
    on_two_mounts(private=[reader_outlives_trash, overwrites_merge, backup_finds_pending_change])


def rewrite_in_two_steps(place: Place, script: str) -> bytes:
    """What the other host reads while the script has written only the first part of its input."""
    write(place.a("f"), b"old")
    with subprocess.Popen(["sh", "-c", script, "sh", place.a("f")], stdin=subprocess.PIPE, bufsize=0) as writer:
        writer.stdin.write(b"first ")
        wait_until(lambda: os.stat(place.a("f")).st_size == 6, 5, "the first part is written")
        seen = read(place.b("f"))
        writer.communicate(b"second", timeout=COMMAND_S)
    expect_content(place.b("f"), b"first second")
    return seen


def rewrite_without_space(place: Place, script: str) -> bytes:
    """What the other host reads after the script has failed to store its input. That is the old content or a prefix."""
    content = random.Random(1).randbytes(40_000_000)
    write(place.a("f"), b"old")
    code, _, _ = run("sh", "-c", script, "sh", place.a("f"), stdin=content)
    expect(code != 0, "a file was stored that is larger than the cluster")
    seen = read(place.b("f"))
    expect(seen == b"old" or content.startswith(seen), f"the {len(seen)} published bytes are no prefix of the input")
    return seen


def expect_old_version(place: Place) -> None:
    contents = [place.cluster.good("get", "--version", version["version"], place.name("f"), "-")
                for version in place.cluster.json("versions", place.name("f"))]
    expect(b"old" in contents, f"the old content is not among the versions: {[each[:20] for each in contents]}")


# The shell closes a duplicate of the descriptor before the program starts, which commits an empty file. The output is
# then committed in parts, like a log. cp closes once.
REDIRECT = 'cat > "$1"'
COPY = 'cp /dev/stdin "$1"'


def redirect(place: Place) -> None:
    seen = rewrite_in_two_steps(place, REDIRECT)
    expect(seen in (b"old", b"", b"first "), f"the other host read {seen}")
    expect_old_version(place)


def copy(place: Place) -> None:
    expect((seen := rewrite_in_two_steps(place, COPY)) == b"old", f"the other host read {seen}")


def failed_redirect(place: Place) -> None:
    rewrite_without_space(place, REDIRECT)
    expect_old_version(place)


def failed_copy(place: Place) -> None:
    expect((seen := rewrite_without_space(place, COPY)) == b"old", f"{len(seen)} bytes were published")


def test_all_or_nothing() -> None:
    on_two_mounts(redirect, private=[redirect, copy, failed_redirect], config=["capacity=30MB", "trash_when_full=keep"])
    on_two_mounts(private=[failed_copy], config=["capacity=30MB"])


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
