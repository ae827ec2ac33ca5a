#!/usr/bin/env python3
"""What programs and the kernel do with a mount while the metadata server does not respond."""

from __future__ import annotations

import contextlib
import errno
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import harness
from harness import COMMAND_S, Cluster, expect, program, run, wait_until
from mount import HASTY, profile_with
from mount_rig import Mount, expect_content, expect_error, is_mounted, skip_without_fuse, write

COVERS = ["apps/mount/*", "core/client/command.c", "core/files/calls/lookup.c", "core/files/state/request.c"]
TIER = "gate"

# Each prepares, reports that, and makes a call that needs the metadata server after a line of input.
WAITER = """
import fcntl, os, signal, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
os.fsync(fd)
signal.signal(signal.SIGUSR1, lambda *_: None)
print(flush=True)
sys.stdin.readline()
exec(sys.argv[2])
"""
CALLS = {
    "close": "os.write(fd, b'results'); os.close(fd)",
    "mkdir": "os.mkdir(sys.argv[1] + '.d')",
    "lock": "fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)",
    "write": "while True: os.write(fd, bytes(1 << 20))",
}


@contextlib.contextmanager
def outage(cluster: Any) -> Iterator[None]:
    with open(cluster.path("meta.pid"), encoding="ascii") as file:
        meta = int(file.read())
    os.kill(meta, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(meta, signal.SIGCONT)


def prepare(path: str, call: str) -> subprocess.Popen[bytes]:
    waiter = subprocess.Popen([sys.executable, "-c", WAITER, path, CALLS[call]], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE)
    expect(waiter.stdout is not None and waiter.stdout.readline() == b"\n", f"the program for {call} has started")
    return waiter


def begin(waiter: subprocess.Popen[bytes]) -> None:
    assert waiter.stdin is not None
    waiter.stdin.close()


def test_hard() -> None:
    """Calls outlast the timeout, their programs can be killed, and a lazy unmount returns."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        hasty = profile_with(cluster, "hasty.json", **HASTY)
        with Mount(cluster, "-o", "no-posix", "--cache-size", "2MiB", profile=hasty) as mount, \
                Mount(cluster, "--cache-size", "2MiB", name="posix", profile=hasty) as posix, \
                Mount(cluster, "-o", "soft", name="soft", profile=hasty) as soft:
            patient = [prepare(mount.file("hard"), "close"), prepare(posix.file("posix"), "close")]
            doomed = {(each.path, call): prepare(each.file(f"{number}-{call}"), call)
                      for number, each in enumerate((mount, posix)) for call in CALLS}
            with outage(cluster):
                for waiter in *patient, *doomed.values():
                    begin(waiter)
                expect_error(errno.EIO, lambda: os.mkdir(soft.file("soft")), "mkdir in a soft mount")
                wait_until(lambda: all(each.log().count("still waiting") > 1 for each in (mount, posix)), 10,
                           "the logs say why calls wait")
                for (path, call), waiter in doomed.items():
                    expect(waiter.poll() is None, f"{call} in {path} has not waited")
                    waiter.send_signal(signal.SIGKILL if call == "lock" else signal.SIGTERM)
                for (path, call), waiter in doomed.items():
                    wait_until(lambda: waiter.poll() is not None, 10, f"a program is killed in {call} in {path}")
                code, _, err = run(program("dfs"), "umount", "--lazy", posix.path)
                expect(code == 0 and not is_mounted(posix.path), f"dfs umount --lazy: exit {code}: {err.decode()}")
            for waiter, name in zip(patient, ("hard", "posix")):
                expect(waiter.wait(COMMAND_S) == 0, f"closing {name} has failed")
                expect(cluster.good("get", name, "-") == b"results", f"{name} is stored")
            expect(posix.wait() == 0, f"the detached mount exits: {posix.log()}")


def test_submount_stays() -> None:
    """A lookup that times out does not detach what is mounted below its name."""
    if os.geteuid() != 0:
        raise harness.Skipped("only root can mount a tmpfs")
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        # The kernel asks for the parent's attributes first if it checks permissions, but they stay valid for a second.
        with Mount(cluster, "--soft", profile=profile_with(cluster, "hasty.json", **HASTY)) as mount:
            scratch = mount.file("app", "scratch")
            os.makedirs(scratch)
            subprocess.run(["mount", "-t", "tmpfs", "none", scratch], check=True)
            try:
                write(os.path.join(scratch, "file"), b"local")
                for number in range(5):  # the mount loses its lease on the top directory
                    cluster.good("mkdir", f"other{number}")
                    os.stat(mount.file(f"other{number}"))
                time.sleep(1.1)  # until the kernel's entry for "app" has expired
                os.utime(mount.path)
                with outage(cluster):
                    wait_until(lambda: not os.path.exists(mount.file("app")), 5, "the cached entry expires")
                    expect_error(errno.EIO, lambda: os.stat(mount.file("app")), "stat in an outage")
                expect(is_mounted(scratch), "the tmpfs is no longer mounted")
                wait_until(lambda: os.path.isdir(scratch), 5, "the mount recovers")
                expect_content(os.path.join(scratch, "file"), b"local")
            finally:
                run("umount", "--lazy", scratch)


def test_own_pid_namespace() -> None:
    """A mount that cannot see its callers does not take a caught signal for a fatal one during a failover."""
    if run("unshare", "--pid", "--fork", "true")[0] != 0:
        raise harness.Skipped("cannot create a PID namespace")
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        place = cluster.file("mnt")
        os.mkdir(place)
        mount = subprocess.Popen(["unshare", "--pid", "--fork", "--kill-child", program("dfs"), "mount", place,
                                  "--foreground", "--cache", cluster.file("cache"), "--profile",
                                  cluster.path("profile.json")], stderr=subprocess.DEVNULL)
        try:
            wait_until(lambda: is_mounted(place), 5, "it is mounted")
            waiter = prepare(os.path.join(place, "file"), "mkdir")
            with outage(cluster):
                begin(waiter)
                for _ in range(10):
                    time.sleep(0.5)
                    waiter.send_signal(signal.SIGUSR1)
            expect(waiter.wait(COMMAND_S) == 0, "mkdir has failed")
        finally:
            run("umount", "--lazy", place)
            mount.kill()
            mount.wait()


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
