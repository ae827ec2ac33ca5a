#!/usr/bin/env python3
"""Hard links, special files, holes, extended attributes and their limits, as two hosts see them."""

from __future__ import annotations

import ctypes
import errno
import mmap
import os
import re
import signal
import socket
import stat
import struct
import sys
import threading

import harness
from harness import Cluster, expect
from mount_rig import Mount, Place, expect_content, expect_error, run_cases, run_on_two_mounts, skip_without_fuse, write

COVERS = ["apps/mount/*", "core/files/*", "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*", "tests/mounted/*"]
TIER = "gate"

LIBC = ctypes.CDLL(None, use_errno=True)
KEEP_SIZE, PUNCH_HOLE, COLLAPSE_RANGE, ZERO_RANGE = 1, 2, 8, 16
AT_FDCWD, AT_SYMLINK_FOLLOW, RENAME_EXCHANGE = -100, 0x400, 2
MIB = 1 << 20


def libc(name: str, *arguments: object) -> None:
    if getattr(LIBC, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


def fallocate(file: int, mode: int, offset: int, count: int) -> None:
    libc("fallocate64", file, mode, ctypes.c_int64(offset), ctypes.c_int64(count))


def exchange(one: str, other: str) -> None:
    libc("renameat2", AT_FDCWD, os.fsencode(one), AT_FDCWD, os.fsencode(other), RENAME_EXCHANGE)


def expect_equal(found: object, wanted: object, what: str) -> None:
    expect(found == wanted, f"{what}: {found!r} instead of {wanted!r}")


def hard_links(place: Place) -> None:
    os.mkdir(place.a("d"))
    with open(place.a("f"), "wb", buffering=0) as file:
        file.write(b"uncommitted")
        os.link(place.a("f"), place.a("d/g"))
        expect_content(place.b("d/g"), b"uncommitted")
    paths = [host(name) for host in (place.a, place.b) for name in ("f", "d/g")]
    expect_equal(len({os.stat(path).st_ino for path in paths}), 1, "inode numbers")
    for number, changed in enumerate(paths):
        write(changed, b"%d" % number)
        os.chmod(changed, 0o600 + number)
        for path in paths:
            expect_equal((os.stat(path).st_nlink, os.stat(path).st_mode & 0o777), (2, 0o600 + number), path)
            expect_content(path, b"%d" % number)
    with open(place.a("f"), "ab", buffering=0) as file:
        file.write(b" before")
        os.unlink(place.a("f"))
        expect_equal(os.fstat(file.fileno()).st_nlink, 1, "links of the open file")
        file.write(b" after")
    expect_content(place.b("d/g"), b"3 before after")
    expect_equal(os.stat(place.b("d/g")).st_nlink, 1, "links on the other host")


def link_limit(place: Place) -> None:
    write(place.a("0"), b"content")
    for number in range(1, 1024):
        os.link(place.a("0"), place.a(str(number)))
    expect_error(errno.EMLINK, lambda: os.link(place.a("0"), place.a("more")), "link 1,025")
    expect_equal((os.stat(place.b("7")).st_nlink, len(os.listdir(place.b()))), (1024, 1024), "links and names")


def special_files(place: Place) -> None:
    for kind in (stat.S_IFIFO, stat.S_IFSOCK, stat.S_IFREG):
        os.mknod(place.a(str(kind)), kind | 0o600)
        expect_equal(os.stat(place.b(str(kind))).st_mode, kind | 0o600, "mode")
    with open(place.b(str(stat.S_IFIFO)), "r+b", buffering=0) as fifo:
        write(fifo.name, b"piped")
        expect_equal(fifo.read(5), b"piped", "read from the FIFO")
    with socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
        server.bind(place.a("s"))
        server.listen()
        expect_error(errno.ECONNREFUSED, lambda: client.connect(place.b("s")), "connect from another host")
        client.connect(place.a("s"))
    expect_error(errno.EPERM, lambda: os.mknod(place.a("null"), stat.S_IFCHR, os.makedev(1, 3)), "a device")


def link_open_file(file: int, path: str) -> None:
    libc("linkat", AT_FDCWD, b"/proc/self/fd/%d" % file, AT_FDCWD, os.fsencode(path), AT_SYMLINK_FOLLOW)


def unnamed_files(place: Place) -> None:
    if tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 1):
        return  # FUSE has no O_TMPFILE
    for content in (b"", b"small", os.urandom(3 * MIB)):
        name = str(len(content))
        with open(os.open(place.a(), os.O_TMPFILE | os.O_RDWR, 0o600), "r+b", buffering=0) as file:
            file.write(content)
            os.fchmod(file.fileno(), 0o640)
            before = os.fstat(file.fileno())
            expect_equal((before.st_nlink, os.listdir(place.a()), os.listdir(place.b())), (0, [], []), "names")
            expect_content(f"/proc/self/fd/{file.fileno()}", content)
            link_open_file(file.fileno(), place.a(name))
            after = os.stat(place.b(name))
            expect_equal((after.st_ino, after.st_nlink, after.st_mode & 0o777), (before.st_ino, 1, 0o640), "the file")
            expect_content(place.b(name), content)
            file.write(b"more")
        for host in (place.a, place.b):
            expect_content(host(name), content + b"more")
        os.unlink(place.a(name))
    with open(os.open(place.a(), os.O_TMPFILE | os.O_WRONLY | os.O_EXCL), "wb") as writer:
        expect_error(errno.ENOENT, lambda: link_open_file(writer.fileno(), place.a("f")), "linking after O_EXCL")


def exchanged_names(place: Place) -> None:
    os.mkdir(place.a("d"))
    write(place.a("d/inner"), b"inner")
    expect_content(place.b("d/inner"), b"inner")
    with open(place.a("f"), "wb", buffering=0) as file:
        file.write(b"before")
        exchange(place.a("f"), place.a("d"))
        file.write(b" after")
    for host in (place.a, place.b):
        expect_content(host("d"), b"before after")
        expect_content(host("f/inner"), b"inner")
    exchange(place.b("d"), place.b("f/inner"))
    for host in (place.a, place.b):
        expect_content(host("d"), b"inner")
        expect_content(host("f/inner"), b"before after")


def times(place: Place) -> None:
    limit = 9223372036 * 10 ** 9
    for wanted in (0, -1, -10 ** 18 - 1, -2 * limit, 2 * limit):
        os.mkdir(place.a(f"d{wanted}"))
        os.utime(place.a(f"d{wanted}"), ns=(0, wanted))
        with open(place.a(f"f{wanted}"), "wb", buffering=0) as file:
            file.write(b"content")
            os.utime(file.fileno(), ns=(0, wanted))
        for path in (host(f"{kind}{wanted}") for host in (place.a, place.b) for kind in "df"):
            expect_equal(os.stat(path).st_mtime_ns, max(-limit, min(wanted, limit)), path)


def holes(place: Place) -> None:
    def expect_layout(file: int) -> None:
        expect_equal(os.fstat(file).st_size, 1 << 40, "size")
        expect_equal([os.lseek(file, offset, whence) // MIB for offset in (0, MIB, 2 * MIB)
                      for whence in (os.SEEK_DATA, os.SEEK_HOLE)], [0, 1, 2, 1, 2, 3], "data and holes, in MiB")
        expect_equal(os.pread(file, 2, MIB - 1) + os.pread(file, 2, 2 * MIB - 1), b"x\0\0x", "edges of the hole")
        expect_error(errno.ENXIO, lambda: os.lseek(file, 3 * MIB, os.SEEK_DATA), "data in the last hole")
        expect_error(errno.ENXIO, lambda: os.lseek(file, -1, os.SEEK_HOLE), "a negative offset")

    write(place.a("f"), b"x" * 4 * MIB)
    with open(place.a("f"), "r+b") as writer:
        fallocate(writer.fileno(), PUNCH_HOLE | KEEP_SIZE, MIB, MIB)
        fallocate(writer.fileno(), ZERO_RANGE, 3 * MIB, 2 * MIB)
        fallocate(writer.fileno(), KEEP_SIZE, 0, 9 * MIB)
        expect_equal(os.fstat(writer.fileno()).st_size, 5 * MIB, "size")
        fallocate(writer.fileno(), 0, 0, 1 << 40)
        expect_error(errno.EOPNOTSUPP, lambda: fallocate(writer.fileno(), COLLAPSE_RANGE, 0, MIB), "collapse")
        expect_layout(writer.fileno())
    for path in (place.a("f"), place.b("f")):
        with open(path, "rb") as reader:
            expect_layout(reader.fileno())
        expect_equal(os.stat(path).st_blocks * 512, 2 * MIB, f"space of {path}")


def cached_pages_are_data(place: Place) -> None:
    """The kernel does not write modified pages back before it asks for holes, and cp skips what it is told is one."""
    with open(place.a("f"), "w+b") as file:
        file.truncate(4 * MIB)
        os.fsync(file.fileno())
        with mmap.mmap(file.fileno(), 0) as mapping:
            mapping[2 * MIB] = 1
            expect(os.stat(place.a("f")).st_blocks > 0, "tar takes a file without blocks for one hole")
            expect(os.lseek(file.fileno(), 0, os.SEEK_DATA) <= 2 * MIB, "a mapped page counts as a hole")
    with open(place.a("f"), "r+b") as file:
        os.pwrite(file.fileno(), b"x", MIB)
        expect(os.lseek(file.fileno(), 0, os.SEEK_DATA) <= MIB, "a written page counts as a hole")


def scattered_writes(place: Place) -> None:
    """More ranges than one commit can name must not fill the holes between them, even if uploads stall."""
    offsets = range(0, 20_000 * 16384, 16384)
    with open(place.a("f"), "wb") as file:
        place.cluster.kill("meta", signal.SIGSTOP)
        threading.Timer(2, place.cluster.kill, ("meta", signal.SIGCONT)).start()
        for offset in offsets:
            os.pwrite(file.fileno(), b"%16d" % offset, offset)
    expect_equal(os.stat(place.b("f")).st_blocks * 512, len(offsets) * 16, "space")
    with open(place.b("f"), "rb") as reader:
        for offset in offsets[::500]:
            expect_equal(os.pread(reader.fileno(), 17, offset), b"%16d\0" % offset, "content")


def largest_file(place: Place) -> None:
    largest = (1 << 63) - 1
    with open(place.a("f"), "wb") as file:
        os.pwrite(file.fileno(), b"x", 1 << 62)
        file.truncate(largest)
        expect_error(errno.EFBIG, lambda: fallocate(file.fileno(), 0, largest, 1), "fallocate")
    with open(place.b("f"), "rb") as reader:
        expect_equal(os.fstat(reader.fileno()).st_size, largest, "size")
        expect_equal(os.pread(reader.fileno(), 3, (1 << 62) - 1), b"\0x\0", "content")


def xattrs(place: Place) -> None:
    os.mkdir(place.a("d"))
    write(place.a("f"), b"old")
    for a, b in ((place.a(name), place.b(name)) for name in ("f", "d", "..")):
        expect_equal(os.listxattr(b), [], f"attributes of {b}")
        expect_error(errno.ENODATA, lambda: os.setxattr(a, "user.x", b"", os.XATTR_REPLACE), "replace")
        os.setxattr(a, "user.x", b"\0\xff", os.XATTR_CREATE)
        expect_equal(os.getxattr(b, "user.x"), b"\0\xff", "value")
        expect_error(errno.EEXIST, lambda: os.setxattr(b, "user.x", b"", os.XATTR_CREATE), "create")
        os.setxattr(b, "user.empty", b"")
        expect_equal(sorted(os.listxattr(a)), ["user.empty", "user.x"], "names")
        os.removexattr(b, "user.x")
        expect_error(errno.ENODATA, lambda: os.getxattr(a, "user.x"), "get")
        expect_error(errno.ENODATA, lambda: os.removexattr(a, "user.x"), "remove")
    for mode in ("ab", "r+b", "wb"):
        write(place.a("f"), b"new", mode)
        expect_equal(os.listxattr(place.b("f")), ["user.empty"], f"attributes after writing with mode {mode}")


def xattr_limits(place: Place) -> None:
    path = place.a("f")
    write(path, b"")
    for error, name, count in ((errno.ENOSPC, "user.0", 4091), (errno.E2BIG, "user.0", 65537),
                               (errno.ERANGE, "user." + "n" * 251, 0), (errno.EINVAL, "user.", 0),
                               (errno.EOPNOTSUPP, "other.x", 0)):
        expect_error(error, lambda: os.setxattr(path, name, bytes(count)), f"{name} with {count} bytes")
    os.setxattr(path, "user.0", bytes(4090))
    expect_equal(LIBC.getxattr(path.encode(), b"user.0", None, ctypes.c_size_t(0)), 4090, "size of the value")
    small = (ctypes.create_string_buffer(6), ctypes.c_size_t(6))
    expect_error(errno.ERANGE, lambda: libc("getxattr", path.encode(), b"user.0", *small), "a small buffer")
    expect_error(errno.ERANGE, lambda: libc("listxattr", path.encode(), *small), "a small list")
    expect_error(errno.ENOSPC, lambda: os.setxattr(path, "user.1", b""), "more than 4 KiB in total")
    for number in range(32):
        os.setxattr(path, f"user.{number}", b"")
    expect_error(errno.ENOSPC, lambda: os.setxattr(path, "user.32", b""), "attribute 33")


def privileged_xattrs(place: Place) -> None:
    if os.geteuid() != 0:
        return
    name, capability = "security.capability", struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)
    with open(place.a("f"), "wb", buffering=0) as file:
        file.write(b"program")
        os.setxattr(file.fileno(), name, capability)
    os.setxattr(place.a("f"), "trusted.x", b"1")
    for what, change in (("append", lambda: write(place.a("f"), b"x", "ab")),
                         ("overwrite", lambda: write(place.a("f"), b"x", "r+b")),
                         ("truncate", lambda: os.truncate(place.a("f"), 1)),
                         ("chown", lambda: os.chown(place.a("f"), 1, 1)),
                         ("put", lambda: place.cluster.good("put", "-", place.name("f"), stdin=b"x"))):
        for host in (place.a, place.b):
            expect_equal(os.getxattr(host("f"), name), capability, f"the capability before {what}")
        change()
        for host in (place.a, place.b):
            expect_error(errno.ENODATA, lambda: os.getxattr(host("f"), name), f"the capability after {what}")
            expect_equal(os.listxattr(host("f")), ["trusted.x"], f"attributes after {what}")
        os.setxattr(place.b("f"), name, capability)
    with open(place.b("f"), "rb") as reader:
        os.seteuid(65534)
        try:
            expect_equal(os.listxattr(reader.fileno()), [name], "the attributes that a user sees")
        finally:
            os.seteuid(0)
    expect_error(errno.EOPNOTSUPP, lambda: os.setxattr(place.a("f"), "security.other", b""), "another security name")


def test_calls() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        with Mount(cluster, name="a") as a, Mount(cluster, name="b") as b:
            run_cases(cluster, [a, b], hard_links, link_limit, special_files, exchanged_names, times, holes,
                      cached_pages_are_data, scattered_writes, largest_file, xattrs, xattr_limits,
                      privileged_xattrs, unnamed_files)


def test_calls_in_the_private_mode() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "mount_mode=private"]) as cluster:
        run_on_two_mounts(cluster, (), hard_links, exchanged_names, times, holes, scattered_writes,
                          largest_file, xattrs, privileged_xattrs, unnamed_files)


def test_writeback() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS, "mount_mode=private"]) as cluster:
        with Mount(cluster, "--kernel-batching", name="a") as a, Mount(cluster, name="b") as b:
            run_cases(cluster, [a, b], holes, cached_pages_are_data, unnamed_files)


def test_mount_mode() -> None:
    """The cluster's setting decides the mode of a new mount, unless an option does."""
    setting = "the cluster's setting mount_mode"
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        for value, options, line in (("default", (), f"private, from {setting}"),
                                     ("private", ("--posix",), "posix, from --posix"),
                                     ("posix", (), f"posix, from {setting}"),
                                     ("posix", ("-o", "no-posix"), "private, from --no-posix")):
            cluster.good("config", "set", "mount_mode", value)
            with Mount(cluster, *options, name=f"{value}{len(options)}") as mount:
                expect(line in mount.log(), f"{line!r} is missing from the log: {mount.log()}")


def test_programs() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        mount.programs("unusual_tree", "dpkg_deb", "git_clone_local", "ssh_keygen", "gpg", "fsx_variants")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
