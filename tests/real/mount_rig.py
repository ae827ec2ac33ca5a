"""Shared by the tests of the mount: a mount of a test cluster that ends with the test."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import harness
from harness import COMMAND_S, PATIENCE_S, expect, program, run, wait_until

# Checks of ordinary programs in a mounted folder.
PROGRAMS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "mounted", "run.py")


def skip_without_fuse() -> None:
    """Ends the script, and says why, where nothing can be mounted."""
    if not os.access("/dev/fuse", os.R_OK | os.W_OK):
        print("skipped: /dev/fuse is missing, or this user may not open it")
        sys.exit(harness.SKIPPED)
    if not os.path.exists(program("mount.dfs")):
        print("skipped: mount.dfs was not built, because libfuse3 is missing")
        sys.exit(harness.SKIPPED)


def is_mounted(path: str) -> bool:
    """Asks the kernel's list, never the mount itself."""
    listed = path.replace("\\", "\\134").replace(" ", "\\040")
    with open("/proc/self/mountinfo", encoding="utf-8") as file:
        return any(line.split()[4] == listed for line in file)


@contextlib.contextmanager
def unmounts(path: str) -> Iterator[None]:
    """Whatever fails, nothing is mounted there afterwards."""
    try:
        yield
    finally:
        if is_mounted(path):
            run("fusermount3", "-u", "-z", path)


class Mount:
    """The cluster as the folder `path`. The program stays a child of the test, and its log is a file."""

    def __init__(self, cluster: Any, *options: object, name: str = "mnt", profile: str | None = None) -> None:
        self.cluster = cluster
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
        if is_mounted(self.path):
            run("fusermount3", "-u", "-z", self.path)

    def start(self) -> None:
        command = [program("dfs"), "mount", self.path, "--foreground", "--cache", self.cluster.file("cache"), *map(str, self.options)]
        before = self.log().count("mounted: ") if os.path.exists(self.log_file) else 0
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**os.environ, "DFS_PROFILE": self.profile})
        process = self.process
        wait_until(lambda: process.poll() is not None or self.log().count("mounted: ") > before, 5, f"{self.path} is mounted")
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


__all__ = ["Mount", "harness", "is_mounted", "skip_without_fuse", "unmounts"]
