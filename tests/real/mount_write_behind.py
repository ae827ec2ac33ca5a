#!/usr/bin/env python3
"""A program writes through a mount with --write-behind while the mount and the servers fail.

After each fault, another mount must find all that was synced, only whole files, and no removal that overtook a lost
file. Without options, each kind of fault occurs once.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import ctypes
import errno
import glob
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

import harness
from harness import Cluster, expect, run, wait_until
from mount_rig import (Mount, begin_burst, end_write_leases, expect_error, is_mounted, read, skip_without_fuse,
                       sync_directory, write)

COVERS = ["apps/mount/*", "apps/cli/cmd_mount.c", "core/files/*", "core/meta/sessions/write_lease.*"]
TIER = "gate"

FAULTS = ("kill the mount", "end its session", "pause the mount", "kill meta", "kill d1")
DATA_SERVERS = ("d1", "d2", "d3")
QUEUE_MAX = 512
FILES_PER_DIRECTORY = 10


def name_of(number: int) -> str:
    return f"{number // FILES_PER_DIRECTORY}/{number}"


def content_of(number: int) -> bytes:
    return random.Random(number).randbytes(1 + number * 7919 % 20_000)


class Writer:
    """Writes numbered files, and removes some that were synced."""

    def __init__(self, top: str, seed: float) -> None:
        self.top = top
        self.random = random.Random(seed)
        self.written = 0
        self.synced = 0
        self.removed: dict[int, int] = {}  # how many files had been written by then
        self.stops = threading.Event()

    def sync(self) -> None:
        sync_directory(self.top)
        self.synced = self.written

    def step(self) -> None:
        if self.synced and self.random.random() < 0.3:
            if (number := self.random.randrange(self.synced)) not in self.removed:
                self.removed[number] = self.written
                os.unlink(os.path.join(self.top, name_of(number)))
        path = os.path.join(self.top, name_of(self.written))
        if self.written % FILES_PER_DIRECTORY == 0:
            os.mkdir(os.path.dirname(path))
        if self.random.random() < 0.5:
            write(path, content_of(self.written))
        else:
            write(f"{path}.tmp", content_of(self.written), "xb")
            os.chmod(f"{path}.tmp", 0o600)
            os.rename(f"{path}.tmp", path)
        self.written += 1
        if self.random.random() < 0.04:
            self.sync()

    def run(self) -> OSError | None:
        try:
            while not self.stops.wait(0.01):
                self.step()
            self.sync()
        except OSError as error:
            return error
        return None

    def check(self, top: str) -> int:
        """Returns the number of lost files."""
        found = set()
        for directory in os.listdir(top):
            for name in os.listdir(os.path.join(top, directory)):
                number = int(name.removesuffix(".tmp"))
                expect(read(os.path.join(top, directory, name)) == content_of(number), f"{name} is not whole")
                if name.isdigit():
                    found.add(number)
        lost = sorted(set(range(self.written)) - found - set(self.removed))
        first = lost[0] if lost else self.written
        expect(first >= self.synced, f"{self.synced} files were synced, but these are lost: {lost}")
        expect(len(lost) <= QUEUE_MAX, f"{len(lost)} files are lost")
        for number, written in self.removed.items():
            expect(number in found or written <= first, f"the removal of {number} has overtaken the lost file {first}")
            expect(number not in found or written >= self.synced, f"the synced removal of {number} is lost")
        return len(lost)


def inject(cluster: Cluster, mount: Mount, fault: str, directory: str) -> None:
    if fault == "kill the mount":
        mount.kill()
        end_write_leases(cluster, directory)
    elif fault.startswith("kill"):
        cluster.kill(fault.split()[1])
        cluster.up()
    else:
        mount.send(signal.SIGSTOP)
        try:
            if fault == "end its session":
                end_write_leases(cluster, directory)
            else:
                time.sleep(3)
        finally:
            mount.send(signal.SIGCONT)
    time.sleep(0.2)


def unshare_descriptors() -> None:
    """Otherwise a child process would inherit this thread's open file, and hang closing it on a stopped mount."""
    clone_files = 0x400
    expect(ctypes.CDLL(None).unshare(clone_files) == 0, "the thread gets descriptors of its own")


def run_round(cluster: Cluster, reader: Mount, directory: str, fault: str, draw: random.Random) -> None:
    name = f"writer-{directory}"  # a mount reports the losses of a killed one in its place
    with Mount(cluster, "--write-behind", name=name) as mount, concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = Writer(mount.file(directory), draw.random())
        os.mkdir(writer.top)
        pool.submit(unshare_descriptors).result()
        running = pool.submit(writer.run)
        goal = draw.randrange(20, 80)
        try:
            wait_until(lambda: writer.written >= goal or running.done(), 10, "the writer makes progress")
            expect(not running.done(), f"the writer failed before the fault: {mount.log()[-2000:]}")
            inject(cluster, mount, fault, directory)
        finally:
            writer.stops.set()
        error = running.result()
        expect(error is None or fault in FAULTS[:2], f"{fault}: {error}: {mount.log()[-2000:]}")
        lost = writer.check(reader.file(directory))
    print(f"{fault}: {writer.written} files written, {writer.synced} synced, {lost} lost", flush=True)
    shutil.rmtree(reader.file(directory))


def check_listed(cluster: Cluster) -> None:
    with Mount(cluster, "--write-behind", name="writer") as mount:
        def is_listed() -> bool:
            begin_burst(mount.file("listed"))
            return b"    listed/: write lease\n" in cluster.good("sessions")

        os.mkdir(mount.file("listed"))
        wait_until(is_listed, 10, "dfs sessions shows the write lease")


def check_umount_reports_a_loss(cluster: Cluster) -> None:
    """The setting is turned on after mounting, so the mount table does not show it."""
    with Mount(cluster, name="writer") as mount, concurrent.futures.ThreadPoolExecutor(1) as pool:
        def is_lost() -> bool:
            """A queued file is lost with the session while the data servers are paused."""
            begin_burst(mount.file("lossy"))
            for name in DATA_SERVERS:
                cluster.kill(name, signal.SIGSTOP)
            try:
                writing = pool.submit(write, mount.file("lossy", str(time.monotonic_ns())), bytes(2000))
                is_queued = bool(concurrent.futures.wait([writing], 1).done)
                if is_queued:
                    end_write_leases(cluster, "lossy")
            finally:
                for name in DATA_SERVERS:
                    cluster.kill(name, signal.SIGCONT)
            writing.result()
            return is_queued

        os.mkdir(mount.file("lossy"))
        cluster.good("config", "set", "write_behind", "on")
        wait_until(is_lost, 30, "a close succeeds without the data servers")
        cluster.good("config", "unset", "write_behind")
        code, _, error = cluster.dfs("umount", mount.path)
        expect(code == 3 and (b"lost changes" in error or b"cannot confirm" in error),
               f"dfs umount reports the loss: {code} {error!r}")
        expect(not os.path.ismount(mount.path), "it unmounts all the same")


def check_umount_needs_confirmation(cluster: Cluster) -> None:
    with Mount(cluster, "--write-behind", name="writer") as mount:
        cluster.good("umount", mount.path)
        expect(mount.wait() == 0, f"a clean unmount: {mount.log()}")
        mount.start()
        mount.kill()
        expect("cannot confirm" in cluster.bad(3, "IO", "umount", mount.path), "dfs umount of a killed mount")
        expect(not is_mounted(mount.path), "it unmounts all the same")


@contextlib.contextmanager
def slow_marker(mount: Mount) -> Iterator[None]:
    """Delays the system calls that create and remove the mount's marker of unconfirmed changes."""
    if shutil.which("strace") is None:
        print("skipped the delay of the marker: strace is not installed")
        yield
        return
    calls = "/^(mknod|unlink)(at)?$"
    pid = mount.process.pid
    with subprocess.Popen(["strace", "-qq", "--output=/dev/null", f"--trace={calls}", "--attach", str(pid),
                           f"--inject={calls}:delay_enter=200ms"]) as tracer:
        try:
            wait_until(lambda: b"TracerPid:\t0\n" not in read(f"/proc/{pid}/status"), 10, "strace is attached")
            yield
        finally:
            tracer.terminate()


def remount(cluster: Cluster, mount: Mount) -> None:
    end_write_leases(cluster, "job")
    run("fusermount3", "-u", "-z", mount.path)
    mount.start()


def check_next_mount_reports_a_crash(cluster: Cluster) -> None:
    with Mount(cluster, "--write-behind", name="crashing") as mount:
        def write_and_sync() -> None:
            begin_burst(mount.file("job"))
            write(mount.file("job", str(time.monotonic_ns())), b"")
            sync_directory(mount.path)

        def is_queued() -> bool:
            """The mount dies with this change, unless it had to ask for a lease."""
            write_and_sync()
            begin_burst(mount.file("job"))
            cluster.kill("meta", signal.SIGSTOP)
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                making = pool.submit(os.mkdir, mount.file("job", str(time.monotonic_ns())))
                is_done = bool(concurrent.futures.wait([making], 1).done)
                if is_done:
                    mount.kill()
                cluster.kill("meta", signal.SIGCONT)
            return is_done

        os.mkdir(mount.file("job"))
        with slow_marker(mount):
            write_and_sync()
            mount.kill()
        remount(cluster, mount)
        sync_directory(mount.path)  # nothing was lost
        with slow_marker(mount):
            wait_until(is_queued, 30, "a change is queued")
        remount(cluster, mount)
        expect_error(errno.EIO, lambda: sync_directory(mount.path), "the first sync after the crash")
        cluster.good("umount", mount.path)
        expect(mount.wait() == 0 and not glob.glob(cluster.file("cache/.*crashing*")), "it is reported only once")


def check_second_signal(cluster: Cluster) -> None:
    with Mount(cluster, "--write-behind", name="writer") as mount:
        file = os.open(mount.file("abandoned"), os.O_WRONLY | os.O_CREAT)
        cluster.kill("meta", signal.SIGSTOP)
        try:
            os.write(file, b"lost")
            mount.send(signal.SIGTERM)
            wait_until(lambda: "remain to be uploaded" in mount.log(), 10, "the mount starts to store the file")
            mount.send(signal.SIGTERM)
            expect(mount.wait() == 3 and "second signal" in mount.log(), f"the mount reports the loss: {mount.log()}")
        finally:
            cluster.kill("meta", signal.SIGCONT)
        expect_error(errno.ENOTCONN, lambda: os.close(file), "closing the lost file")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=0, help="go on with random faults for this long")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    skip_without_fuse()
    harness.end_in_order()
    draw = random.Random(options.seed)
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, name="reader") as reader:
        check_listed(cluster)
        check_umount_reports_a_loss(cluster)
        check_umount_needs_confirmation(cluster)
        check_next_mount_reports_a_crash(cluster)
        check_second_signal(cluster)
        end = time.monotonic() + options.seconds
        rounds = 0
        while rounds < len(FAULTS) or time.monotonic() < end:
            fault = FAULTS[rounds] if rounds < len(FAULTS) else draw.choice(FAULTS + FAULTS[:2])
            run_round(cluster, reader, f"round-{rounds}", fault, draw)
            rounds += 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
