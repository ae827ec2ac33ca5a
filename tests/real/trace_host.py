"""One host of a system-call trace: a process that makes the calls it is sent, relative to a directory.

Each host is a process because POSIX locks belong to processes. A call is a dictionary such as
{"host": 1, "call": "pwrite", "handle": 4, "offset": 4095, "size": 2, "tag": 17, "commit": "fsync"}.
Its result is a value, or the name of an errno.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import os
import pickle
import random
import select
import socket
import stat
import struct
import subprocess
import sys
from typing import Any

from harness import COMMAND_S, expect

Call = dict[str, Any]

# Longer than any file of a trace.
WHOLE_FILE = 1 << 22

FLOCK_TYPES = {"shared": fcntl.LOCK_SH, "exclusive": fcntl.LOCK_EX, "unlock": fcntl.LOCK_UN}
RANGE_TYPES = {"shared": fcntl.F_RDLCK, "exclusive": fcntl.F_WRLCK, "unlock": fcntl.F_UNLCK}
STRUCT_FLOCK = struct.Struct("hhqqi4x")
FALLOCATE_MODES = {"extend": 0, "punch": 0x03, "zero": 0x10, "zero within": 0x11}
XATTR_FLAGS = {"any": 0, "create": os.XATTR_CREATE, "replace": os.XATTR_REPLACE}
AT_FDCWD = -100
RENAME_EXCHANGE = 2

# Traces set only times before this one.
RECENT_NS = 10 ** 18

LIBC = ctypes.CDLL(None, use_errno=True)


def checked(returned: int) -> None:
    if returned != 0:
        raise OSError(ctypes.get_errno(), "")


def open_file(path: str, flags: int, at: int | None = None) -> int:
    """A FIFO's data never leaves the kernel, so opening one fails here as for a socket."""
    fd = os.open(path, flags | os.O_NONBLOCK, 0o644, dir_fd=at)
    if stat.S_ISFIFO(os.fstat(fd).st_mode):
        os.close(fd)
        raise OSError(errno.ENXIO, "")
    return fd


def content(call: Call) -> bytes:
    """The bytes of a write. They differ for each tag."""
    return random.Random(call["tag"]).randbytes(call["size"])


def attributes(status: os.stat_result) -> dict[str, Any]:
    """What every file system must agree on. The size, link count and time of a directory are not."""
    found = {"ino": status.st_ino, "type": stat.filemode(status.st_mode)[0], "mode": oct(stat.S_IMODE(status.st_mode))}
    if not stat.S_ISDIR(status.st_mode):
        found.update(size=status.st_size, links=status.st_nlink,
                     modified=status.st_mtime_ns if status.st_mtime_ns < RECENT_NS else "recently")
    return found


def sparse_read(fd: int, start: int) -> bytes | str:
    """Skips holes, as cp does. The result does not depend on which zeros count as data."""
    size = os.fstat(fd).st_size
    found = os.pread(fd, os.lseek(fd, start, os.SEEK_HOLE) - start, start)
    emptied = -1
    while True:
        try:
            data = os.lseek(fd, start + len(found), os.SEEK_DATA)
        except OSError as error:
            if error.errno != errno.ENXIO:
                raise
            return found.ljust(size - start, b"\0")
        hole = os.lseek(fd, data, os.SEEK_HOLE)
        if hole == data > emptied:  # zeros count as data during a commit, which may end between the two calls
            emptied = data
            continue
        if not start + len(found) <= data < hole <= size:
            return f"data from {data} to {hole}, after offset {start + len(found)} of {size}"
        found = found.ljust(data - start, b"\0") + os.pread(fd, hole - data, data)


def lock_range(call: Call) -> bytes:
    return STRUCT_FLOCK.pack(RANGE_TYPES[call["type"]], os.SEEK_SET, call["offset"], call["size"], 0)


class Calls:
    """A method for each call. Paths are relative to the working directory, or to the directory handle `at`."""

    def __init__(self) -> None:
        self.handles: dict[int, int] = {}

    def fd(self, call: Call) -> int:
        return self.handles[call["handle"]]

    def at(self, call: Call) -> int | None:
        return self.handles[call["at"]] if "at" in call else None

    def commit(self, fd: int, call: Call) -> None:
        if call.get("commit") == "close":
            os.close(os.dup(fd))
        elif call.get("commit") not in (None, "later"):
            {"fsync": os.fsync, "fdatasync": os.fdatasync}[call["commit"]](fd)

    def enter(self, call: Call) -> None:
        """Ends one trace and starts the next."""
        while self.handles:
            try:
                os.close(self.handles.popitem()[1])
            except OSError:
                pass  # only after a trace that has already failed
        os.chdir(call["path"])

    def open(self, call: Call) -> dict[str, Any]:
        flags = sum(getattr(os, f"O_{name}") for name in call["flags"].split("|"))
        fd = self.handles[call["handle"]] = open_file(call["path"], flags, self.at(call))
        if flags & (os.O_CREAT | os.O_TRUNC):
            self.commit(fd, {"commit": "fsync", **call})
        return attributes(os.fstat(fd))

    def close(self, call: Call) -> None:
        os.close(self.handles.pop(call["handle"]))

    def pread(self, call: Call) -> bytes:
        return os.pread(self.fd(call), call["size"], call["offset"])

    def pwrite(self, call: Call) -> int:
        count = os.pwrite(self.fd(call), content(call), call["offset"])
        self.commit(self.fd(call), call)
        return count

    def append(self, call: Call) -> int:
        count = os.write(self.fd(call), content(call))
        self.commit(self.fd(call), call)
        return count

    def scatter(self, call: Call) -> None:
        """Small committed writes all over a range. A few hundred make the mount compact the file."""
        draws = random.Random(call["tag"])
        for _ in range(call["writes"]):
            self.pwrite({**call, "offset": call["offset"] + draws.randrange(call["size"]),
                         "size": draws.randint(1, 200), "tag": draws.random()})

    def fallocate(self, call: Call) -> None:
        checked(LIBC.fallocate64(self.fd(call), FALLOCATE_MODES[call["mode"]], ctypes.c_int64(call["offset"]),
                                 ctypes.c_int64(call["size"])))
        self.commit(self.fd(call), call)

    def sparse_read(self, call: Call) -> bytes | str:
        return sparse_read(self.fd(call), call["offset"])

    def ftruncate(self, call: Call) -> None:
        os.ftruncate(self.fd(call), call["size"])
        self.commit(self.fd(call), call)

    def truncate(self, call: Call) -> None:
        os.truncate(call["path"], call["size"])

    def fsync(self, call: Call) -> None:
        os.fsync(self.fd(call))

    def fstat(self, call: Call) -> dict[str, Any]:
        return attributes(os.fstat(self.fd(call)))

    def identify(self, call: Call) -> dict[str, Any]:
        """The part of fstat that is never out of date."""
        return {key: value for key, value in self.fstat(call).items() if key in ("ino", "type")}

    def fchmod(self, call: Call) -> None:
        os.fchmod(self.fd(call), int(call["mode"], 8))

    def create(self, call: Call) -> None:
        """A whole new file, without fsync."""
        with open(call["path"], "xb", opener=open_file) as file:
            file.write(content(call))

    def cat(self, call: Call) -> bytes:
        with open(call["path"], "rb", opener=open_file) as file:
            return file.read()

    def stat(self, call: Call) -> dict[str, Any]:
        return attributes(os.stat(call["path"], dir_fd=self.at(call)))

    def lstat(self, call: Call) -> dict[str, Any]:
        return attributes(os.lstat(call["path"], dir_fd=self.at(call)))

    def chmod(self, call: Call) -> None:
        os.chmod(call["path"], int(call["mode"], 8))

    def rename(self, call: Call) -> None:
        os.rename(call["path"], call["to"])

    def exchange(self, call: Call) -> None:
        checked(LIBC.renameat2(AT_FDCWD, os.fsencode(call["path"]), AT_FDCWD, os.fsencode(call["to"]), RENAME_EXCHANGE))

    def link(self, call: Call) -> None:
        os.link(call["path"], call["to"], follow_symlinks=False)

    def mkfifo(self, call: Call) -> None:
        os.mkfifo(call["path"], 0o644, dir_fd=self.at(call))

    def bind(self, call: Call) -> None:
        with socket.socket(socket.AF_UNIX) as bound:
            bound.bind(os.fsencode(call["path"]))

    def utime(self, call: Call) -> None:
        os.utime(call["path"], ns=(call["ns"], call["ns"]))

    def setxattr(self, call: Call) -> None:
        os.setxattr(call["path"], call["name"], content(call), XATTR_FLAGS[call["if"]])

    def getxattr(self, call: Call) -> bytes:
        return os.getxattr(call["path"], call["name"])

    def removexattr(self, call: Call) -> None:
        os.removexattr(call["path"], call["name"])

    def xattrs(self, call: Call) -> dict[str, bytes]:
        names = os.listxattr(call["path"], follow_symlinks=False)
        return {name: os.getxattr(call["path"], name) for name in sorted(names) if name.startswith("user.")}

    def unlink(self, call: Call) -> None:
        os.unlink(call["path"], dir_fd=self.at(call))

    def mkdir(self, call: Call) -> None:
        os.mkdir(call["path"], 0o755, dir_fd=self.at(call))

    def rmdir(self, call: Call) -> None:
        os.rmdir(call["path"], dir_fd=self.at(call))

    def symlink(self, call: Call) -> None:
        os.symlink(call["target"], call["path"], dir_fd=self.at(call))

    def readlink(self, call: Call) -> str:
        return os.readlink(call["path"])

    def listdir(self, call: Call) -> dict[str, Any]:
        """With the inode numbers that readdir reports."""
        with os.scandir(call["path"]) as entries:
            return {f"./{entry.name}": {"ino": entry.inode()} for entry in sorted(entries, key=lambda each: each.name)}

    def flock(self, call: Call) -> None:
        fcntl.flock(self.fd(call), FLOCK_TYPES[call["type"]] | fcntl.LOCK_NB)

    def setlk(self, call: Call) -> None:
        fcntl.fcntl(self.fd(call), fcntl.F_SETLK, lock_range(call))

    def ofd_setlk(self, call: Call) -> None:
        fcntl.fcntl(self.fd(call), fcntl.F_OFD_SETLK, lock_range(call))

    def getlk(self, call: Call) -> str:
        """Which of several conflicting locks is reported is unspecified."""
        found = STRUCT_FLOCK.unpack(fcntl.fcntl(self.fd(call), fcntl.F_GETLK, lock_range(call)))
        return "free" if found[0] == fcntl.F_UNLCK else "locked"

    def tree(self, _: Call) -> dict[str, Any]:
        found = {}
        for top, directories, files in os.walk("."):
            for path in (os.path.join(top, name) for name in directories + files):
                item = found[path] = self.lstat({"path": path})
                item["xattrs"] = self.xattrs({"path": path})
                if item["type"] in "-l":
                    item["content"] = (self.readlink if item["type"] == "l" else self.cat)({"path": path})
                if item["type"] == "-" and item["size"] > 0:
                    with open(path, "rb") as file:
                        item["without holes"] = sparse_read(file.fileno(), 0)
        return dict(sorted(found.items()))


def serve() -> None:
    os.umask(0o022)
    calls = Calls()
    while sys.stdin.buffer.peek(1):
        call = pickle.load(sys.stdin.buffer)
        try:
            result = getattr(calls, call["call"])(call)
        except OSError as error:
            result = errno.errorcode[error.errno]
        pickle.dump(result, sys.stdout.buffer)
        sys.stdout.buffer.flush()


class Host:
    """The test's end of such a process."""

    def __init__(self) -> None:
        self.process = subprocess.Popen([sys.executable, "-c", "import trace_host; trace_host.serve()"],
                                        env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.abspath(__file__))},
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def __enter__(self) -> Host:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()

    def run(self, call: Call) -> Any:
        pickle.dump(call, self.process.stdin)
        self.process.stdin.flush()
        expect(select.select([self.process.stdout], [], [], COMMAND_S)[0], f"this call hangs: {call}")
        return pickle.load(self.process.stdout)
