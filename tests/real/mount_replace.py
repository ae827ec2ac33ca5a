#!/usr/bin/env python3
"""dfs mount --replace: what survives it, and that a refusal loses nothing."""

from __future__ import annotations

import contextlib
import errno
import fcntl
import mmap
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator

import harness
from harness import COMMAND_S, Cluster, expect, program, run, wait_until
from mount import profile_with
from mount_rig import Mount, expect_content, expect_error, is_mounted, read, skip_without_fuse, unmounts, write

COVERS = ["apps/mount/*", "apps/lib/account.*", "apps/lib/profile.*", "core/files/handover*"]
TIER = "gate"

# A separate process holds the pending writes, because each child of the test would flush its descriptors.
WRITER = """
import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
os.write(fd, b"x" * 100_000)
print(flush=True)
sys.stdin.read()
os.fsync(fd)
os.close(fd)
"""

# A fake installed program, which passes a damaged state to the real one.
DAMAGER = """#!{python}
import os, sys
state = os.pread(0, 1 << 30, 0)
def flip(name):
    at = state.index(name + b"\\0") + len(name) + 9
    return state[:at] + bytes([state[at] ^ 64]) + state[at + 1:]
os.dup2(os.memfd_create("state"), 0)
os.write(0, {damage})
os.execv({real!r}, sys.argv)
"""


def install(directory: str, content: bytes) -> None:
    write(f"{directory}/new", content)
    os.chmod(f"{directory}/new", 0o755)
    os.rename(f"{directory}/new", f"{directory}/mount.dfs")


def installation(cluster: Cluster) -> str:
    directory = str(cluster.file("bin"))
    os.mkdir(f"{directory}.1")
    os.symlink("bin.1", directory)
    for name in "dfs", "mount.dfs":
        shutil.copy(program(name), directory)
    return directory


def replace(mount: Mount, build: str = program("mount.dfs")) -> int:
    """Returns the reported pause in milliseconds."""
    assert mount.process is not None
    install(mount.folder, read(build))
    code, out, err = mount.cluster.dfs("mount", "--replace", mount.path)
    pauses = re.findall(rb"replaced version \d.* with \d.*; calls paused for (\d+) ms", out)
    expect(code == 0 and pauses, f"--replace: exit {code}: {out.decode()}{err.decode()}{mount.log()[-2000:]}")
    expect(os.path.samefile(f"/proc/{mount.process.pid}/exe", f"{mount.folder}/mount.dfs"), "the old program runs")
    return int(pauses[0])


def refused(mount: Mount, reason: str) -> None:
    mount.cluster.bad(3, reason, "mount", "--replace", mount.path)


@contextlib.contextmanager
def pending_write(mount: Mount, name: str) -> Iterator[None]:
    with subprocess.Popen([sys.executable, "-c", WRITER, mount.file(name)], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as writer:
        assert writer.stdout is not None
        writer.stdout.readline()
        yield
    expect(writer.returncode == 0 and mount.cluster.good("get", name, "-") == b"x" * 100_000, f"{name} is lost")


def lock_waiter(directory: str) -> subprocess.Popen[bytes]:
    script = "from fcntl import *; f = open('log'); print(flush=True); flock(f, LOCK_EX); print(open('log').read())"
    waiter = subprocess.Popen([sys.executable, "-c", script], cwd=directory, stdout=subprocess.PIPE)
    assert waiter.stdout is not None
    waiter.stdout.readline()
    wait_until(lambda: b") S " in read(f"/proc/{waiter.pid}/stat"), 5, "the program waits for its lock")
    return waiter


@contextlib.contextmanager
def programs_continue(mount: Mount, other: Mount) -> Iterator[None]:
    """Holds one of everything that a program can hold in a mount, and checks it afterward."""
    os.makedirs(mount.file("job", "listed"))
    names = sorted(f"{number:0200}" for number in range(40))  # more than one reply holds
    for name in names:
        os.symlink("x", mount.file("job", "listed", name))
    for name in "mapped", "deleted":
        write(mount.file("job", name), b"-" * 8192)
    with (open(mount.file("job", "log"), "ab", buffering=0) as log, open(mount.file("job", "mapped"), "r+b") as mapped,
          mmap.mmap(mapped.fileno(), 0) as pages, open(mount.file("job", "deleted"), "rb") as deleted,
          os.scandir(mount.file("job", "listed")) as listing):
        fcntl.flock(log, fcntl.LOCK_EX)
        waiter, killed = lock_waiter(mount.file("job")), lock_waiter(mount.file("job"))
        os.unlink(deleted.name)
        first = next(listing).name
        log.write(b"1")
        pages[0:1] = b"a"
        yield
        expect(waiter.poll() is None and killed.poll() is None, "a wait for a held lock has ended")
        killed.terminate()
        expect(killed.wait(COMMAND_S) == -signal.SIGTERM, "a waiting program cannot be killed")
        with open(other.file("job", "log"), "rb") as rival:
            expect_error(errno.EAGAIN, lambda: fcntl.flock(rival, fcntl.LOCK_EX | fcntl.LOCK_NB), "another host's lock")
        log.write(b"2")
        pages[8191:] = b"z"
        pages.flush()
        os.posix_fadvise(deleted.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        expect(deleted.read() == b"-" * 8192, "the deleted file has changed")
        expect(sorted([first, *(entry.name for entry in listing)]) == names, "the listing lost its position")
    expect(waiter.communicate(timeout=COMMAND_S)[0] == b"12\n", "the waiting program did not get the lock and the log")
    expect_content(other.file("job", "mapped"), b"a" + b"-" * 8190 + b"z")


def rejected_states(mount: Mount) -> None:
    with pending_write(mount, "rejected"):
        for damage, reason in (("flip(b'format')", "has format 65"), ("flip(b'capabilities')", "other FUSE options"),
                               ("flip(b'machine')", "rejected the state"), ("state[:-9]", "field machine")):
            script = DAMAGER.format(python=sys.executable, damage=damage, real=program("mount.dfs"))
            install(mount.folder, script.encode())
            refused(mount, reason)
        for content, reason in ((read("/bin/true"), "without a message"), (b"junk", "cannot run"),
                                (b"#!/bin/sh\necho state accepted\n", "cannot execute")):
            install(mount.folder, content)
            refused(mount, reason)
        os.unlink(f"{mount.folder}/mount.dfs")
        refused(mount, "No such file")
    install(mount.folder, read(program("mount.dfs")))


def full_quota(mount: Mount) -> None:
    os.mkdir(mount.file("full"))
    with pending_write(mount, "full/f"):
        mount.cluster.good("quota", "set", "full", "--size", "1000B")
        replace(mount)
        replace(mount)
        mount.cluster.good("quota", "unset", "full")


def test_programs_continue() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, name="other") as other:
        # This client generates its certificate, so only the process has it.
        profile = profile_with(cluster, "own.json", certificate="", key="", token="")
        options = "-oposix,kernel-batching,xattrs,uid=77"
        with Mount(cluster, options, folder=installation(cluster), profile=profile) as mount:
            with programs_continue(mount, other), pending_write(mount, "pending"):
                replace(mount)
                shutil.copytree(mount.folder, f"{mount.folder}.2")  # an upgrade that redirects a link
                os.unlink(mount.folder)
                os.symlink("bin.2", mount.folder)
                os.unlink(profile)
                shutil.rmtree(cluster.file("cache"))
                replace(mount)
            expect(any(name.endswith("-mnt") for name in os.listdir(cluster.file("cache"))), "the cache is missing")
            appends_merge(mount, other)
            os.setxattr(mount.file("pending"), "user.x", b"1")
            cluster.good("put", "-", "implied/f", stdin=b"")
            expect(os.stat(mount.file("implied")).st_uid == 77, "--uid is lost")
            mount.send(signal.SIGTERM)
            expect(mount.wait() == 0 and not is_mounted(mount.path), f"SIGTERM: {mount.log()}")
        in_background(cluster)


def appends_merge(mount: Mount, other: Mount) -> None:
    """They would not if the kernel's writeback cache were on."""
    expect(mount.log().count("ignoring --kernel-batching") == 1, f"--posix with --kernel-batching: {mount.log()}")
    with open(mount.file("appended"), "ab", buffering=0) as log:
        log.write(b"1")
        os.fsync(log)
        write(other.file("appended"), b"2", "ab")
        log.write(b"3")
    expect_content(other.file("appended"), b"123")


def in_background(cluster: Cluster) -> None:
    """The mount has left the directory to which its arguments are relative."""
    with unmounts(cluster.file("mnt")):
        code, out, err = run("sh", "-ec", """cd "$0"
            bin/dfs mount job mnt --profile cluster/profile.json --cache cache --write-behind
            exec 3<mnt/log; bin/dfs mount --replace mnt; cat - mnt/log <&3""", cluster.top)
        expect(code == 0 and out.endswith(b"1212"), f"relative paths: exit {code}: {out.decode()}{err.decode()}")


def another_user(mount: Mount) -> None:
    device = os.stat(mount.path).st_dev
    name = re.findall(rb"@(dfs-mount/%d:%d/\w+)" % (os.major(device), os.minor(device)), read("/proc/net/unix"))[0]
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as control:
        os.seteuid(65534)
        try:
            control.connect(b"\0" + name)
        finally:
            os.seteuid(0)
        expect(control.recv(1000).startswith(b"-only the user"), "the mount listens to another user")


def test_refusals() -> None:
    with (Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster,
          Mount(cluster, folder=installation(cluster)) as mount):
        cluster.bad(2, "not a dfs mount", "mount", "--replace", cluster.top)
        if os.geteuid() == 0:
            another_user(mount)
        rejected_states(mount)
        full_quota(mount)
        replace(mount)
        install(mount.folder, b"#!/bin/sh\nkill $PPID\n")
        refused(mount, "exited without a message")
        expect(mount.wait() == 0, f"a signal during a replacement: {mount.log()}")


def test_private_mount() -> None:
    with (Cluster(data=1, config=[harness.NEVER_EVICTS, "mount_mode=private"]) as cluster,
          Mount(cluster, folder=installation(cluster)) as mount):
        full_quota(mount)
        with pending_write(mount, "pending"):
            replace(mount)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
