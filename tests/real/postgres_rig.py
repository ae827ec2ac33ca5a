"""A PostgreSQL server of the test's own, which listens only on a socket in its directory."""

from __future__ import annotations

import contextlib
import copy
import glob
import os
import pwd
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

from harness import COMMAND_S, Skipped, expect, wait_until
from mount_rig import read

# Few buffers and frequent checkpoints make it read and write its files all the time.
SETTINGS = ("listen_addresses=", "shared_buffers=2MB", "min_wal_size=2MB", "max_wal_size=8MB",
            "restart_after_crash=off")


class Postgres:
    def __init__(self, directory: str, log: str) -> None:
        found = sorted(glob.glob("/usr/lib/postgresql/*/bin/initdb"))
        if not found:
            raise Skipped("PostgreSQL is not installed")
        self.programs = os.path.dirname(found[-1])
        self.log = log
        self.directory = directory
        self.options: dict[str, Any] = {
            "cwd": "/", "env": {"PGDATA": directory, "PGHOST": directory, "PGDATABASE": "postgres"}}
        os.mkdir(directory)
        if os.geteuid() == 0:  # it refuses to run as root
            user = pwd.getpwnam("nobody")
            os.chown(directory, user.pw_uid, user.pw_gid)
            self.options.update(user=user.pw_uid, group=user.pw_gid, extra_groups=[])
        self.good("initdb", "--data-checksums", "--wal-segsize=1")

    def at(self, directory: str) -> Postgres:
        """A server for a copy of the database."""
        other = copy.copy(self)
        other.directory = directory
        other.options = {**self.options, "env": {**self.options["env"], "PGDATA": directory, "PGHOST": directory}}
        return other

    def run(self, name: str, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([os.path.join(self.programs, name), *words], capture_output=True, text=True,
                              timeout=COMMAND_S, check=False, **self.options)

    def log_tail(self) -> str:
        return read(self.log)[-2000:].decode(errors="replace") if os.path.exists(self.log) else ""

    def good(self, name: str, *words: str) -> str:
        done = self.run(name, *words)
        expect(done.returncode == 0, f"{name}: exit {done.returncode}: {done.stdout}{done.stderr}{self.log_tail()}")
        return done.stdout

    def number(self, query: str) -> int:
        return int(self.good("psql", "-XAtc", query))

    @contextlib.contextmanager
    def background(self, stop: int, name: str, *words: str) -> Iterator[subprocess.Popen[bytes]]:
        """The program must keep running until it gets the signal `stop`."""
        with open(self.log, "ab") as log:
            process = subprocess.Popen([os.path.join(self.programs, name), *words], stdout=log, stderr=log,
                                       **self.options)
        try:
            yield process
            expect(process.poll() is None, f"{name}: exit {process.returncode}: {self.log_tail()}")
        finally:
            process.send_signal(stop)
            process.wait(timeout=COMMAND_S)

    @contextlib.contextmanager
    def running(self, crashes: bool = False) -> Iterator[None]:
        with self.background(signal.SIGQUIT if crashes else signal.SIGINT, "postgres", "-k", self.directory,
                             *(f"--{setting}" for setting in SETTINGS)) as server:
            wait_until(lambda: server.poll() is not None or self.run("pg_isready").returncode == 0, 30,
                       "PostgreSQL starts")
            yield
