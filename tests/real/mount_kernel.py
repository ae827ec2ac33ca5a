#!/usr/bin/env python3
"""Cases that depend on how Linux's FUSE client behaves. old_kernel.py also runs them on Debian's kernel."""

from __future__ import annotations

import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

import harness
from harness import COMMAND_S, Cluster, expect, program, run, wait_until
from mount_rig import (POSIX, PRIVATE, Mount, Place, expect_content, expect_error, read, run_on_two_mounts,
                       skip_without_fuse, write)

COVERS = ["apps/mount/*", "core/files/dirty/pages.c", "core/files/fence.c", "core/files/locks/*",
          "core/files/calls/xattrs.c"]
TIER = "gate"

PAGES, STEP = 1000, 8192

LIBC = ctypes.CDLL(None)
LIBC.mmap.restype = ctypes.c_void_p
LIBC.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
LIBC.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]


@contextlib.contextmanager
def opened(path: str, flags: int) -> Iterator[int]:
    fd = os.open(path, flags)
    try:
        yield fd
    finally:
        os.close(fd)


def needs_root() -> None:
    if os.geteuid() != 0:
        raise harness.Skipped("it needs root")


def change_pages(fd: int, byte: int) -> None:
    """Python's mmap module would close a duplicate of the descriptor, which waits for the writes."""
    at = LIBC.mmap(None, PAGES * STEP, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, fd, 0)
    for page in range(PAGES):
        ctypes.memset(at + page * STEP, byte, 1)
    LIBC.munmap(at, PAGES * STEP)


def seek_finds_unmapped_pages(place: Place) -> None:
    with opened(place.a("table"), os.O_RDWR | os.O_CREAT) as fd:
        os.ftruncate(fd, PAGES * STEP)
        os.fsync(fd)
        change_pages(fd, 1)
        expect(os.lseek(fd, (PAGES - 1) * STEP, os.SEEK_DATA) == (PAGES - 1) * STEP, "SEEK_DATA skips the last page")


def unlock_commits_unmapped_pages(place: Place) -> None:
    write(place.a("table"), bytes(PAGES * STEP))
    with opened(place.a("table"), os.O_RDWR) as a, opened(place.b("table"), os.O_RDONLY) as b:
        for byte in range(1, 4):
            fcntl.flock(a, fcntl.LOCK_EX)
            change_pages(a, byte)
            fcntl.flock(a, fcntl.LOCK_UN)
            fcntl.flock(b, fcntl.LOCK_SH)
            seen = os.pread(b, PAGES * STEP, 0).count(byte)
            fcntl.flock(b, fcntl.LOCK_UN)
            expect(seen == PAGES, f"the next holder sees {seen} of {PAGES} changed pages")


def overwrite_after_clearing_append(place: Place) -> None:
    write(place.a("log"), b"old")
    with opened(place.a("log"), os.O_RDONLY) as reader, opened(place.a("log"), os.O_WRONLY | os.O_APPEND) as writer:
        expect(os.pread(reader, 3, 0) == b"old", "the first read")
        fcntl.fcntl(writer, fcntl.F_SETFL, 0)
        os.pwrite(writer, b"new", 0)
        expect(os.pread(reader, 3, 0) == b"new", "a reader keeps the old page")


def dots_have_inode_numbers(place: Place) -> None:
    os.mkdir(place.a("sub"))
    entries = ctypes.create_string_buffer(4096)
    with opened(place.a("sub"), os.O_RDONLY) as fd:
        expect(LIBC.getdents64(fd, entries, len(entries)) > 0, "getdents64")
    own, _, length = struct.unpack_from("QqH", entries)
    found = own, struct.unpack_from("Q", entries, length)[0]
    expect(found == (os.stat(place.a("sub")).st_ino, os.stat(place.a()).st_ino), f". and .. are {found}")


def access_time_changes_ctime(place: Place) -> None:
    write(place.a("file"), b"")
    before = os.stat(place.a("file"))
    time.sleep(1.1)
    subprocess.run(["touch", "-a", place.a("file")], check=True)
    after = os.stat(place.a("file"))
    expect(after.st_ctime_ns > before.st_ctime_ns and after.st_mtime_ns == before.st_mtime_ns, f"{before} {after}")


def ofd_locks_do_not_deadlock(place: Place) -> None:
    """Two open files wait for each other, but a third thread releases a lock."""
    def lock(fd: int, kind: int, byte: int) -> None:
        try:
            fcntl.fcntl(fd, fcntl.F_OFD_SETLKW, struct.pack("hhqqi4x", kind, os.SEEK_SET, byte, 1, 0))
        except OSError as error:
            errors.append(error)

    errors: list[OSError] = []
    with opened(place.a("file"), os.O_RDWR | os.O_CREAT) as one, opened(place.a("file"), os.O_RDWR) as two:
        lock(one, fcntl.F_WRLCK, 0)
        lock(two, fcntl.F_WRLCK, 1)
        waiters = [threading.Thread(target=lock, args=(fd, fcntl.F_WRLCK, byte)) for fd, byte in ((one, 1), (two, 0))]
        for waiter in waiters:
            waiter.start()
        time.sleep(1)
        lock(one, fcntl.F_UNLCK, 0)
        lock(two, fcntl.F_UNLCK, 1)
        for waiter in waiters:
            waiter.join(COMMAND_S)
    expect(not errors, f"{errors}")


def failed_direct_write_keeps_appends(place: Place) -> None:
    write(place.a("data"), b"a" * 4096)
    with opened(place.a("data"), os.O_RDWR | os.O_DIRECT) as fd:
        write(place.b("data"), b"b" * 4096, "ab")
        unreadable = mmap.mmap(-1, 4096, prot=0)
        expect_error(errno.EFAULT, lambda: os.pwrite(fd, unreadable, 8192), "a write from an unreadable buffer")
    expect_content(place.b("data"), b"a" * 4096 + b"b" * 4096)
    with opened(place.a("data"), os.O_RDWR | os.O_DIRECT) as fd:
        os.ftruncate(fd, 10)
    expect_content(place.b("data"), b"a" * 10)


def test_calls() -> None:
    traces_callers = [ofd_locks_do_not_deadlock, failed_direct_write_keeps_appends] if os.geteuid() == 0 else []
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        run_on_two_mounts(cluster, POSIX, seek_finds_unmapped_pages, unlock_commits_unmapped_pages,
                          overwrite_after_clearing_append, dots_have_inode_numbers, access_time_changes_ctime,
                          *traces_callers)
        run_on_two_mounts(cluster, PRIVATE, seek_finds_unmapped_pages, overwrite_after_clearing_append, *traces_callers)


def test_eviction_spares_mount_points() -> None:
    """In the mount's namespace and in a container's."""
    needs_root()
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, \
            Mount(cluster, "--write-behind", "--cached-names", 1000) as mount:
        local = cluster.file("local")
        write(local, b"local")
        for name in "host", "container":
            write(mount.file(name), b"shared")
        os.mkdir(mount.file("many"))
        script = 'mount --bind "$0" "$1" && echo && read -r _; cat "$1"'
        with subprocess.Popen(["unshare", "--mount", "sh", "-c", script, local, mount.file("container")],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as container:
            expect(container.stdout is not None and container.stdout.readline() == b"\n", "the container's bind mount")
            subprocess.run(["mount", "--bind", local, mount.file("host")], check=True)
            try:
                for number in range(3000):
                    write(mount.file("many", str(number)), b"")
                run("sync", mount.file("many"))
                found = read(mount.file("host")), container.communicate(b"\n", COMMAND_S)[0]
                expect(found == (b"local", b"local"), f"the host and the container read {found}")
            finally:
                run("umount", mount.file("host"))


def test_remount() -> None:
    needs_root()
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        def remount(path: str, options: str) -> tuple[int, bytes]:
            code, _, err = run(program("mount.dfs"), "dfs:/", path, "-o", f"remount,{options}")
            return code, err

        with open(mount.file("file"), "wb"):
            code, err = remount(mount.path, "ro")
            expect(code == 3 and b"open for writing" in err, f"with a writer: exit {code}: {err!r}")
        expect(remount(mount.path, "ro,relatime,user_id=0,group_id=0,allow_other,noexec") == (0, b""), "remount,ro")
        expect_error(errno.EROFS, lambda: write(mount.file("file"), b"x"), "a write after remount,ro")
        wanted = os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC
        expect(os.statvfs(mount.path).f_flag & wanted == wanted, "nosuid and nodev stay, and noexec is added")
        expect(remount(mount.path, "rw") == (0, b""), "remount,rw")
        write(mount.file("file"), b"x")
        code, err = remount(cluster.top, "ro")
        expect(code == 3 and b"not a dfs mount" in err, f"of another directory: exit {code}: {err!r}")


def test_access_in_a_users_mount() -> None:
    as_user = ["unshare", "--user", "--map-user=1000", "--map-group=1000", "--keep-caps", "--mount"]
    if run(*as_user, "true")[0] != 0:
        raise harness.Skipped("cannot create a user namespace")
    script = """ "$0" mount "$1" --cache "$2" || exit
        cd "$1" && stat . >/dev/null && : >plain && : >program && chmod 700 program && mkdir directory
        for name in plain program directory; do env test -x $name && echo $name; done
        cd /; "$0" umount "$1" """
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        os.mkdir(cluster.file("mnt"))
        code, out, err = run(*as_user, "sh", "-c", script, program("dfs"), cluster.file("mnt"), cluster.file("cache"),
                             env={"DFS_PROFILE": cluster.path("profile.json")})
        expect(code == 0 and out.split() == [b"program", b"directory"], f"executable: {out!r}; {err!r}")


def test_fence_spares_other_users() -> None:
    needs_root()

    def makes_directory(user: int, name: str) -> bool:
        return subprocess.run(["mkdir", name], cwd=mount.path, user=user, stderr=subprocess.DEVNULL).returncode == 0

    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, *PRIVATE) as mount:
        os.chmod(mount.path, 0o777)
        write(mount.file("lock"), b"")
        with subprocess.Popen(["flock", "--shared", "lock", "sh", "-c", "echo; read -r _"], cwd=mount.path, user=5001,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as holder:
            expect(holder.stdout is not None and holder.stdout.readline() == b"\n", "the lock is held")
            cluster.good("sessions", "end", "--yes", cluster.json("sessions")[0]["id"])
            wait_until(lambda: "the lock on this file was lost" in mount.log(), 5, "the mount notices")
            expect(makes_directory(5002, "other"), "another user is fenced")
            expect(not makes_directory(5001, "own"), "the lock's user is not fenced")
        wait_until(lambda: makes_directory(5001, "own"), 5, "the fence is lifted")


def test_fence_discards_mapped_pages() -> None:
    needs_root()

    def open_as(user: int, name: str) -> int:
        os.seteuid(user)
        try:
            return os.open(mount.file(name), os.O_RDWR)
        finally:
            os.seteuid(0)

    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        for name in "lock", "own", "other", "both":
            write(mount.file(name), b"0000")
            os.chmod(mount.file(name), 0o666)
        os.chmod(cluster.top, 0o755)
        lock, own, other = open_as(5001, "lock"), open_as(5001, "own"), open_as(5002, "other")
        os.close(open_as(5001, "other"))
        fenced, unfenced = open_as(5001, "both"), open_as(5002, "both")
        os.seteuid(5001)
        fcntl.flock(lock, fcntl.LOCK_EX)
        os.seteuid(0)
        session = cluster.json("sessions")[0]["id"]
        with mmap.mmap(own, 0) as own_pages, mmap.mmap(other, 0) as other_pages:
            cluster.good("sessions", "end", "--yes", session)
            wait_until(lambda: "the lock on this file was lost" in mount.log(), 5, "the mount notices")
            other_pages[0:1] = b"B"
            other_pages.flush()
            own_pages[0:1] = b"A"
            with mmap.mmap(fenced, 0) as pages:
                pages[0:1] = b"A"
                expect_error(errno.EIO, pages.flush, "msync by the fenced user")
            with contextlib.suppress(OSError):
                os.close(fenced)
            os.seteuid(5002)
            fcntl.flock(unfenced, fcntl.LOCK_EX)  # it waits until the refused page is gone
            os.seteuid(0)
            with mmap.mmap(unfenced, 0) as pages:
                pages[1:2] = b"B"
            with contextlib.suppress(OSError):
                os.close(lock)
            with opened(mount.file("lock"), os.O_RDWR) as again:
                fcntl.flock(again, fcntl.LOCK_EX)
                expect_error(errno.EIO, own_pages.flush, "msync of a page that was modified during the fence")
                own_pages[1:2] = b"C"
                own_pages.flush()
        for fd in own, other, unfenced:
            with contextlib.suppress(OSError):
                os.close(fd)
        found = [cluster.good("get", name, "-") for name in ("own", "other", "both")]
        expect(found == [b"0C00", b"B000", b"0B00"], f"the files hold {found}")


def test_capability_after_cached_writes() -> None:
    needs_root()
    name, capability = "security.capability", struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, \
            Mount(cluster, *PRIVATE, "--kernel-batching") as mount:
        with opened(mount.file("program"), os.O_WRONLY | os.O_CREAT) as fd:
            os.write(fd, b"x" * 9999)
            os.setxattr(fd, name, capability)
        expect(os.getxattr(mount.file("program"), name) == capability, "the capability")
        write(mount.file("program"), b"y", "r+b")
        expect_error(errno.ENODATA, lambda: os.getxattr(mount.file("program"), name), "the capability after a write")


def test_rename_publishes_cached_writes() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, \
            Mount(cluster, *PRIVATE, "--kernel-batching") as mount:
        write(mount.file("config"), b"old")
        fd = os.open(mount.file("config.new"), os.O_WRONLY | os.O_CREAT)
        os.write(fd, b"new")
        os.rename(mount.file("config.new"), mount.file("config"))
        mount.kill()  # first, because a child process closes the descriptor, and so flushes it
        expect_error(errno.ENOTCONN, lambda: os.close(fd), "closing the file")
        expect(cluster.good("get", "config", "-") == b"new", "the rename has published an incomplete file")


def test_cache_directory_of_a_starting_mount() -> None:
    """A mount that ends must not remove the directory that the next one at its mount point has chosen."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        place, cache, profile = cluster.file("mnt"), cluster.file("cache"), cluster.path("slow.json")
        command = [program("mount.dfs"), "dfs:/", place, "--foreground", "--cache", cache]
        os.mkdir(place)
        os.mkdir(cache)
        os.mkfifo(profile, 0o600)
        with subprocess.Popen(command, env={**os.environ, "DFS_PROFILE": profile}, stderr=subprocess.DEVNULL) as slow:
            try:
                wait_until(lambda: os.listdir(cache), 5, "the directory is created")
                chosen = os.listdir(cache)
                with open(profile, "wb"):  # it reads the profile after it has chosen the directory
                    expect(run(*command, env={"DFS_PROFILE": cluster.file("missing")})[0] != 0, "a missing profile")
                    expect(os.listdir(cache) == chosen, f"of {chosen}, {os.listdir(cache)} are left")
            finally:
                slow.kill()


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
