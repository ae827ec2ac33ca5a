#!/usr/bin/env python3
"""Programs never reach the directory beneath a mount: before the cluster is up, after a refusal, or after a crash."""

from __future__ import annotations

import concurrent.futures
import contextlib
import errno
import os
import signal
import struct
import subprocess
import sys
import threading

import harness
from harness import COMMAND_S, Cluster, expect, run, wait_until
from mount import HASTY, profile_with
from mount_rig import Mount, expect_content, expect_error, mounts_at, read, skip_without_fuse, unmounts, write

COVERS = ["apps/mount/*", "apps/cli/cmd_mount.c", "core/files/calls/defaults.c"]
TIER = "gate"

ACL = "system.posix_acl_access"
DENIED, ALLOWED = 1234, 1235
UNCONNECTED = "mounted but not connected"


def new_cluster() -> Cluster:
    if os.geteuid() != 0:
        raise harness.Skipped("mounts at boot belong to root")
    cluster = Cluster(data=1, config=[harness.NEVER_EVICTS])
    os.chmod(cluster.top, 0o755)
    return cluster


def acl_that_denies(user: int) -> bytes:
    entries = ((1, 7, -1), (2, 0, user), (4, 5, -1), (16, 5, -1), (32, 5, -1))
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


def start_cat(path: str, user: int) -> subprocess.Popen[bytes]:
    return subprocess.Popen(["cat", path], user=user, group=user, extra_groups=[], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, env={**os.environ, "LC_ALL": "C"})


def waiting_cat(path: str, user: int) -> subprocess.Popen[bytes]:
    cat = start_cat(path, user)
    wait_until(lambda: cat.poll() is not None or b"(cat) S" in read(f"/proc/{cat.pid}/stat"), 5, "cat blocks")
    expect(cat.poll() is None, f"cat {path} did not wait for the cluster")
    return cat


def expect_output(cat: subprocess.Popen[bytes], text: bytes) -> None:
    out, _ = cat.communicate(timeout=COMMAND_S)
    expect(text in out, f"{cat.args!r} printed {out!r} instead of {text!r}")


def test_before_the_cluster() -> None:
    with new_cluster() as cluster:
        with Mount(cluster, "--kernel-batching", name="first") as mount:
            expect("ignoring --kernel-batching" in mount.log(), f"the posix mode accepts it: {mount.log()}")
            os.mkdir(mount.file("top"))
            write(mount.file("top", "f"), b"secret")
            os.chmod(mount.file("top", "f"), 0o644)
            os.setxattr(mount.file("top"), ACL, acl_that_denies(DENIED))
        hasty = profile_with(cluster, "hasty.json", token="", **HASTY)
        # On a slow machine, hashing the password takes longer than the hasty timeout.
        patient = profile_with(cluster, "patient.json", token="")
        cluster.kill("auth")
        cluster.kill("meta")
        with Mount(cluster, "--bg", "--path", "top", profile=patient, ready=UNCONNECTED) as mount:
            denied, allowed, killed = (waiting_cat(mount.file("f"), user) for user in (DENIED, ALLOWED, ALLOWED))
            expect(os.path.ismount(mount.path), "root cannot inspect the mount point")
            killed.terminate()
            expect(killed.wait(COMMAND_S) == -signal.SIGTERM, "a waiting program cannot be killed")
            cluster.bad(3, "has not connected", "mount", "--replace", mount.path)
            with Mount(cluster, "-o", "bg,soft", name="soft", profile=hasty, ready=UNCONNECTED) as soft:
                expect_error(errno.EIO, lambda: os.listdir(soft.path), "a soft mount without a cluster")
                expect(run("umount", soft.path)[0] == 0 and soft.wait() == 0, f"umount(8): {soft.log()}")
            cluster.up()
            expect_output(denied, b"Permission denied")
            expect_output(allowed, b"secret")
            expect(os.stat(mount.path).st_mode & 0o777 == 0o755, "the placeholder of the root is still cached")
            wait_until(lambda: "posix, from the cluster" in mount.log(), 1, "the mount adopts the cluster's mode")


def test_umask_and_acls() -> None:
    """The kernel was promised ACLs before the mount had reached the cluster."""
    with new_cluster() as cluster, Mount(cluster, "-o", "bg") as mount:
        path = mount.file("f")
        run("sh", "-c", 'umask 027; echo content >"$0"', path)
        expect(os.stat(path).st_mode & 0o777 == 0o640, "the umask is ignored")
        expect_output(start_cat(path, ALLOWED), b"Permission denied")
        os.setxattr(path, ACL, acl_that_denies(DENIED))
        expect(run("cp", "-a", path, f"{path}.copy") == (0, b"", b""), "cp -a complains")
        expect_output(start_cat(f"{path}.copy", ALLOWED), b"content")
        expect_output(start_cat(f"{path}.copy", DENIED), b"Permission denied")


def test_refusals() -> None:
    with new_cluster() as cluster, unmounts(place := cluster.file("mnt")):
        os.mkdir(place)
        write(cluster.path("other.password"), b"wrong password")
        write(cluster.file("bad.env"), b"OPTIONS=--nope\n")
        wrong = profile_with(cluster, "wrong.json", token="", password_file="other.password")

        def fails(text: str, *options: str, profile: str | None = None) -> None:
            code, _, err = cluster.dfs("mount", place, "--cache", cluster.file("cache"), *options, profile=profile)
            expect(code != 0 and text in err.decode(), f"{options}: exit {code}: {err.decode()}")

        fails("LOGIN_FAILED", profile=wrong)
        expect(mounts_at(place) == 0, "a failed mount without --bg left something")
        for text, *options in (("--nope", "--env-file", cluster.file("bad.env")), ("/none", "--profile", "/none")):
            fails(text, "--bg", *options)
            expect_error(errno.ENOTCONN, lambda: write(f"{place}/f", b""), f"a write after a mount with {options}")
            cluster.good("umount", place)
        code, _, err = cluster.dfs("mount", "later", place, "--cache", cluster.file("cache"), "--bg", profile=wrong)
        is_slow = b"wait for the cluster" in err  # on a busy machine, the refusal can arrive after the command's exit
        expect(is_slow or code == 3 and b"LOGIN_FAILED" in err, f"a refused login: exit {code}: {err.decode()}")
        expect_error(errno.EACCES, lambda: write(f"{place}/f", b""), "a write after a refused login")
        write(cluster.path("other.password"), read(cluster.path("admin.password")))
        wait_until(lambda: b"Input/output" in run("ls", place, env={"LC_ALL": "C"})[2], 5, "the directory is missing")
        cluster.good("put", "-", "later/f", stdin=b"1")
        wait_until(lambda: os.path.exists(f"{place}/f"), 5, "the mount recovers")
        cluster.good("umount", place)
        expect(os.listdir(place) == [], "the local directory is not clean")


def sees(path: str, done: threading.Event) -> bool:
    while not done.wait(0.0002):
        with contextlib.suppress(OSError):
            return bool(os.stat(path))
    return False


def test_crashes() -> None:
    with new_cluster() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        os.mkdir(cluster.file("mnt"))
        write(cluster.file("mnt/local"), b"")
        with Mount(cluster, "-o", "bg,noexec,write-behind") as mount:
            expect('hides local files such as "local"' in mount.log(), f"no warning: {mount.log()}")
            write(mount.file("f"), b"1")
            done = threading.Event()
            watcher = pool.submit(sees, mount.file("local"), done)
            try:
                for number in signal.SIGHUP, signal.SIGKILL, signal.SIGKILL:
                    mount.send(number)
                    mount.wait()
                    expect_error(errno.ENOTCONN, lambda: write(mount.file("g"), b""), f"a write after {number!r}")
                    mount.start()
                    expect_content(mount.file("f"), b"1")
            finally:
                done.set()
            expect(not watcher.result(), "the local directory was visible")
            listed = run("findmnt", "-rno", "SOURCE,FSTYPE,OPTIONS", "--mountpoint", mount.path)[1].splitlines()
            expect(len(listed) == 2 and listed[0] == listed[1], f"the dead mount and its cover: {listed}")
            mount.send(signal.SIGTERM)
            expect(mount.wait() == 0 and os.listdir(mount.path) == ["local"], f"after SIGTERM: {mount.log()}")
            for _ in range(2):
                mount.start()
                mount.kill()
            cluster.good("umount", "--lazy", mount.path)
            expect(os.listdir(mount.path) == ["local"], "dfs umount left a dead mount")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
