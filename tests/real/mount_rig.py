"""Shared by the tests of the mount: a mount of a test cluster that ends with the test."""

from __future__ import annotations

import contextlib
import errno
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import harness
from harness import COMMAND_S, PATIENCE_S, expect, program, run, wait_until

# Checks of ordinary programs in a mounted folder.
PROGRAMS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "mounted", "run.py")

# The options of a mount in each mode, on a default cluster.
POSIX: tuple[str, ...] = ()
PRIVATE = ("--no-posix",)


def skip_without_fuse() -> None:
    """Ends the script, and says why, where nothing can be mounted."""
    if not os.access("/dev/fuse", os.R_OK | os.W_OK):
        print("skipped: /dev/fuse is missing, or this user may not open it")
        sys.exit(harness.SKIPPED)
    if not os.path.exists(program("mount.dfs")):
        print("skipped: mount.dfs was not built, because libfuse3 is missing")
        sys.exit(harness.SKIPPED)


def mounts_at(path: str) -> int:
    """Asks the kernel's list, never the mount itself."""
    listed = path.replace("\\", "\\134").replace(" ", "\\040")
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        return sum(line.split()[4] == listed for line in file)


def is_mounted(path: str) -> bool:
    return mounts_at(path) > 0


@contextlib.contextmanager
def unmounts(path: str) -> Iterator[None]:
    """Whatever fails, nothing is mounted there afterwards."""
    try:
        yield
    finally:
        for _ in range(mounts_at(path)):
            run("fusermount3", "-u", "-z", path)


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def write(path: str, content: bytes, mode: str = "wb") -> None:
    with open(path, mode) as file:
        file.write(content)


def expect_content(path: str, content: bytes) -> None:
    found = read(path)
    expect(found == content, f"{path} has {found[:40]!r} ({len(found)} bytes), not {content[:40]!r} ({len(content)})")


def expect_error(number: int, call: Callable[[], object], words: str) -> None:
    try:
        call()
    except OSError as error:
        found = errno.errorcode.get(error.errno or 0)
        expect(error.errno == number, f"{words}: {found} instead of {errno.errorcode[number]}")
    else:
        raise harness.Failed(f"{words}: no error instead of {errno.errorcode[number]}")


def end_silent_sessions(cluster: Any, running: int) -> None:
    """Ends the session of a mount that was killed or stopped. `running` other mounts are using theirs."""
    def silent() -> list[Any]:
        start = time.monotonic()
        while time.monotonic() < start + PATIENCE_S:
            time.sleep(0.5)
            elapsed_ms = (time.monotonic() - start) * 1000
            sessions = cluster.json("sessions")
            found = [session["id"] for session in sessions if session["silent_ms"] >= elapsed_ms]
            if len(sessions) - len(found) >= running:
                return found
        return []

    for session in wait_until(silent, 10, "only the stopped mount's session is silent"):
        cluster.good("sessions", "end", "--yes", session)


def begin_burst(directory: str) -> None:
    """Makes enough changes that write-behind queues the next one, unless this machine stalls for a second."""
    for _ in range(10):
        os.mkdir(os.path.join(directory, "burst"))
        os.rmdir(os.path.join(directory, "burst"))


def end_write_leases(cluster: Any, directory: str) -> None:
    """Ends the sessions that hold a write lease, name or lock in this directory or below it."""
    for session in cluster.json("sessions"):
        if any(hold["path"].startswith(f"{directory}/") for hold in session["holds"]):
            cluster.good("sessions", "end", "--yes", session["id"])


def sync_directory(path: str) -> None:
    fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


class Mount:
    """The cluster as the folder `path`. The program stays a child of the test, and its log is a file."""

    def __init__(self, cluster: Any, *options: object, name: str = "mnt", profile: str | None = None,
                 folder: str = harness.BIN, ready: str = "mounted: ") -> None:
        """`ready`: the text in the log for which a start waits."""
        self.ready = ready
        self.cluster = cluster
        self.folder = folder
        self.path = str(cluster.file(name))
        self.options = options
        self.profile = profile or cluster.path("profile.json")
        self.log_file = f"{self.path}.log"
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Mount:
        os.makedirs(self.path, exist_ok=True)
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        if self.process is not None and self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(timeout=PATIENCE_S)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait(timeout=COMMAND_S)
        for _ in range(mounts_at(self.path)):
            run("fusermount3", "-u", "-z", self.path)

    def start(self) -> None:
        command = [program("dfs", self.folder), "mount", self.path, "--foreground",
                   "--cache", self.cluster.file("cache"), *map(str, self.options)]
        before = self.log().count(self.ready) if os.path.exists(self.log_file) else 0
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**os.environ, "DFS_PROFILE": self.profile})
        process = self.process
        wait_until(lambda: process.poll() is not None or self.log().count(self.ready) > before, 5,
                   f"{self.path} is mounted")
        expect(process.poll() is None, f"dfs mount: exit {process.returncode}: {self.log()}")

    def file(self, *names: str) -> str:
        return os.path.join(self.path, *names)

    def log(self) -> str:
        with open(self.log_file, encoding="utf-8", errors="replace") as file:
            return file.read()

    def send(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)

    def wait(self) -> int:
        """The exit code, when the program has ended."""
        assert self.process is not None
        return self.process.wait(timeout=COMMAND_S)

    def kill(self) -> None:
        self.send(signal.SIGKILL)
        self.wait()

    def programs(self, *names: str, soak: bool = False) -> None:
        """These checks of tests/mounted, or all of them. Each must pass, and leave nothing."""
        words = [sys.executable, PROGRAMS, self.path, *(["--only", *names] if names else []), *(["--soak"] if soak else [])]
        started = time.monotonic()
        code, out, err = run(*words, timeout=20 * COMMAND_S)
        print("".join(f"    {line}\n" for line in out.decode().splitlines()), end="")
        expect(code == 0, f"programs in the mount, after {time.monotonic() - started:.0f} s: {err.decode()}{self.log()[-2000:]}")


class Place:
    """A new directory, as the command line (`name`) and each mount (`a`, `b`) see it."""

    def __init__(self, cluster: Any, mounts: list[Mount], directory: str) -> None:
        self.cluster = cluster
        self.mounts = mounts
        self.directory = directory
        os.mkdir(self.a())

    def is_private(self) -> bool:
        return "mode: private" in self.mounts[0].log()

    def name(self, *names: str) -> str:
        return os.path.join(self.directory, *names)

    def a(self, *names: str) -> str:
        return self.mounts[0].file(self.directory, *names)

    def b(self, *names: str) -> str:
        return self.mounts[1].file(self.directory, *names)


def run_cases(cluster: Any, mounts: list[Mount], *cases: Callable[[Place], None], prefix: str = "") -> None:
    """Runs each case in its own directory, and reports all that fail."""
    failures = []
    for case in cases:
        try:
            case(Place(cluster, mounts, prefix + case.__name__))
        except (harness.Failed, OSError) as error:
            failures.append(f"\n    {prefix}{case.__name__}: {error}")
    logs = "".join(f"\n{mount.log_file}:\n{mount.log()[-1000:]}" for mount in mounts)
    expect(not failures, "".join(failures) + logs)


def run_on_two_mounts(cluster: Any, options: tuple[object, ...], *cases: Callable[[Place], None]) -> None:
    """Both mounts have these options. A case can run on one cluster with several sets of options."""
    prefix = "".join(str(option).lstrip("-") + "-" for option in options)
    with Mount(cluster, *options, name=f"{prefix}a") as a, Mount(cluster, *options, name=f"{prefix}b") as b:
        run_cases(cluster, [a, b], *cases, prefix=prefix)


__all__ = ["POSIX", "PRIVATE", "Mount", "Place", "end_silent_sessions", "end_write_leases", "expect_content",
           "expect_error", "harness", "is_mounted", "mounts_at", "read", "run_cases", "run_on_two_mounts",
           "skip_without_fuse", "sync_directory", "unmounts", "write"]
