"""Runs a trace in a local directory, whose results the mounts must reproduce.

A strict trace uses only what dfs promises between hosts (docs/sharing.md). A change is committed at once, or with
"commit": "later" before another host's next call. In the default mode, a handle is reopened or locked before it reads
another host's change. The reference adds the commits and skips the calls that these rules require. Any list of calls is
therefore a strict trace, and shrinking can drop any of them.

With --posix, creations and truncations get no commit, and every handle must come to show every change.
"""

from __future__ import annotations

import dataclasses
import os
import stat
from typing import Any

from trace_host import RECENT_NS, Call, Host, content

LOCKS = ("flock", "setlk", "ofd_setlk")
OVERWRITES = ("pwrite", "scatter", "ftruncate", "fallocate")
READS = ("pread", "sparse_read", "fstat")
COMMANDS = ("dfs put", "dfs mv", "dfs trash empty")


@dataclasses.dataclass(frozen=True)
class Mode:
    is_posix: bool = False
    write_behind: bool = False

    def options(self) -> list[str]:
        return ["--posix"] * self.is_posix + ["--write-behind"] * self.write_behind


@dataclasses.dataclass
class Handle:
    host: int
    inode: int
    flags: list[str]
    is_directory: bool
    is_stale: bool = False  # another host has changed the file since it was opened or locked
    is_replaced: bool = False  # dfs put has done so, and a reader may keep the old content
    is_dirty: bool = False  # it has changes that other hosts need not see yet
    has_locked: bool = False  # with a lock that only its last close releases

    def can_write(self) -> bool:
        return "RDONLY" not in self.flags


@dataclasses.dataclass
class Step:
    """may_lag: the call may be repeated until it has this result.

    Either it reads another host's change without a lock, or it needs a lock that an earlier close has released. The
    kernel reports a close to the mount asynchronously.
    """
    call: Call
    result: Any
    may_lag: bool = False


def is_error(result: Any) -> bool:
    return isinstance(result, str) and result.isupper()


def has_defined_time(call: Call, status: os.stat_result | None) -> bool:
    """File systems disagree on whether a call that changes no byte sets the modification time."""
    if status is None or status.st_mtime_ns >= RECENT_NS:
        return True
    if call["call"] != "fallocate":
        return call["call"] != "truncate" or call["size"] != status.st_size
    if call["mode"] == "extend":
        return call["offset"] + call["size"] > status.st_size
    return call["mode"] == "zero" or call["offset"] < status.st_size


class Reference:
    def __init__(self, hosts: list[Host], top: str, mode: Mode) -> None:
        self.hosts = hosts
        self.mode = mode
        self.top = os.path.realpath(top)
        self.handles: dict[int, Handle] = {}
        self.steps: list[Step] = []
        self.pinned: dict[int, int] = {}
        self.released: set[int] = set()  # inodes on which a close has released locks
        for host in hosts:
            host.run({"call": "enter", "path": top})

    def __enter__(self) -> Reference:
        return self

    def __exit__(self, *_: object) -> None:
        for fd in self.pinned.values():
            os.close(fd)

    def status(self, path: str, follow: bool = False) -> os.stat_result | None:
        try:
            return os.stat(os.path.join(self.top, path), follow_symlinks=follow)
        except OSError:
            return None

    def kind(self, path: str) -> str | None:
        """The first letter of `ls -l`."""
        status = self.status(path)
        return stat.filemode(status.st_mode)[0] if status else None

    def is_plain(self, path: str) -> bool:
        """The command line follows no symbolic links, creates missing directories, and takes names as stored."""
        parent = os.path.dirname(os.path.join(self.top, path))
        return path.isprintable() and os.path.isdir(parent) and os.path.realpath(parent) == parent

    def admits_command(self, call: Call) -> bool:
        """Only where the command means the same as a system call."""
        if call["call"] == "dfs put":
            return self.is_plain(call["path"]) and self.kind(call["path"]) in (None, "-")
        if call["call"] == "dfs mv":
            path, to = call["path"], call["to"]
            if not self.is_plain(path) or not self.is_plain(to) or f"{to}/".startswith(f"{path}/"):
                return False
            return self.kind(path) is not None and (not self.kind(to) or "d" not in (self.kind(path), self.kind(to)))
        return True

    def admits(self, call: Call) -> bool:
        name = call["call"]
        if name in COMMANDS:
            return self.admits_command(call)
        if "at" in call and call["at"] not in self.handles:
            return False
        if name == "truncate":
            return has_defined_time(call, self.status(call["path"], follow=True))
        if name == "open" or "handle" not in call:
            return True
        handle = self.handles.get(call["handle"])
        if handle is None:
            return False
        if handle.is_directory:  # its locks never leave the kernel
            return name in ("close", "identify", "fsync")
        if name in READS:
            return not handle.is_replaced and (self.mode.is_posix or not handle.is_stale)
        if name in OVERWRITES:
            return has_defined_time(call, os.fstat(self.pinned[handle.inode]))
        return name != "append" or "APPEND" in handle.flags

    def run_command(self, call: Call) -> None:
        if call["call"] == "dfs put":
            with open(os.path.join(self.top, call["path"]), "wb") as file:
                file.write(content(call))
        elif call["call"] == "dfs mv":
            os.rename(os.path.join(self.top, call["path"]), os.path.join(self.top, call["to"]))

    def pin_inodes(self) -> None:
        """dfs never reuses an inode number. The local file system does not either while the inode is open."""
        for top, directories, files in os.walk(self.top):
            for path in (os.path.join(top, name) for name in directories + files):
                if (inode := os.lstat(path).st_ino) not in self.pinned:
                    self.pinned[inode] = os.open(path, os.O_PATH | os.O_NOFOLLOW)

    def changed(self, inode: int, call: Call) -> None:
        for handle in self.handles.values():
            if handle.inode == inode and handle.host != call.get("host"):
                handle.is_stale = True
                handle.is_replaced |= call["call"] == "dfs put"

    def is_private(self, call: Call, handle: Handle) -> bool:
        """Whether this call may leave a change that only its host sees."""
        name = call["call"]
        if call.get("commit") != "later":
            return False
        if name == "open":
            is_published = self.mode.is_posix and not self.mode.write_behind
            return not is_published and bool({"CREAT", "TRUNC"} & {*handle.flags})
        if name == "ftruncate":
            return not self.mode.is_posix or self.mode.write_behind
        return name == "fallocate" or not {"SYNC", "DSYNC"} & {*handle.flags}

    def commit(self, number: int) -> None:
        self.handles[number].is_dirty = False
        self.run({"host": self.handles[number].host, "call": "fsync", "handle": number, "implied": True})

    def defer_commit(self, call: Call) -> None:
        """A host that has missed a change cannot order its own, because it does not know where the file ends."""
        handle = self.handles[call["handle"]]
        handle.is_dirty = True
        if any(each.is_stale and (each.host, each.inode) == (handle.host, handle.inode)
               for each in self.handles.values()):
            self.commit(call["handle"])

    def note_handle_call(self, call: Call, handle: Handle) -> None:
        name = call["call"]
        if name in (*OVERWRITES, "append", "fchmod"):
            self.changed(handle.inode, call)
        elif name in LOCKS and call["type"] != "unlock":
            handle.is_stale = handle.is_replaced = False
            handle.has_locked |= name != "setlk"
        elif name == "close":
            del self.handles[call["handle"]]
            if handle.has_locked:
                self.released.add(handle.inode)

    def note_path_call(self, call: Call, result: Any) -> None:
        name = call["call"]
        if name == "open":
            flags = call["flags"].split("|")
            self.handles[call["handle"]] = Handle(call["host"], result["ino"], flags, result["type"] == "d")
            if "TRUNC" in flags:
                self.changed(result["ino"], call)
        elif name in ("chmod", "utime", "truncate", "dfs put"):
            inode = self.status(call["path"], follow=True).st_ino
            self.changed(inode, call)
            if name == "truncate" and not self.mode.is_posix:
                self.commit_writers(call["host"], inode)
        if name in ("open", "create", "mkdir", "symlink", "mkfifo", "bind", "dfs put"):
            self.pin_inodes()

    def commit_writers(self, host: int, inode: int) -> None:
        """A truncation by path may wait for the commit of a handle that the host has open for writing."""
        for number, handle in self.handles.items():
            if (handle.host, handle.inode) == (host, inode) and handle.can_write():
                self.commit(number)

    def links(self, inode: int) -> int:
        return os.fstat(self.pinned[inode]).st_nlink

    def run(self, call: Call) -> None:
        """Appends the call and its result to `steps`, unless it is skipped."""
        if not self.admits(call):
            return
        name = call["call"]
        handle = self.handles.get(call.get("handle"))
        for number, each in self.handles.items():
            if each.is_dirty and each.host != call.get("host"):
                self.commit(number)
        links = {each.inode: self.links(each.inode) for each in self.handles.values()}
        result = self.run_command(call) if name in COMMANDS else self.hosts[call["host"]].run(call)
        if result == "ENOTSUP":  # tmpfs cannot zero a range, and had no xattrs before Linux 6.6
            return
        may_lag = handle.is_stale if name in READS else name in (*LOCKS, "getlk") and handle.inode in self.released
        self.steps.append(Step(call, result, may_lag))
        if is_error(result):
            return
        if handle:
            self.note_handle_call(call, handle)
        else:
            self.note_path_call(call, result)
        for inode, before in links.items():
            if self.links(inode) != before:
                self.changed(inode, call)
        if "commit" in call and self.is_private(call, self.handles[call["handle"]]):
            self.defer_commit(call)

    def finish(self) -> list[Step]:
        """Each host closes its handles, and then reads the whole tree."""
        for number, handle in list(self.handles.items()):
            self.run({"host": handle.host, "call": "close", "handle": number, "implied": True})
        for host in range(len(self.hosts)):
            self.run({"host": host, "call": "tree", "implied": True})
        return self.steps
