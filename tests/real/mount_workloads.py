"""Programs that share files from several hosts, and the invariants that their files must satisfy afterwards.

Each worker is a process that repeats one step. It logs to a local file what it is about to commit ("try"), what was
acknowledged ("done"), errors ("error"), and observations that no fault can explain ("wrong").
"""

from __future__ import annotations

import collections
import contextlib
import errno
import fcntl
import glob
import json
import os
import random
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

from harness import COMMAND_S, expect, run
from mount_rig import read, write

ACCOUNTS = 20
BALANCE = 1000

GIT = ("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "gc.auto=0",
       "-c", "maintenance.auto=false")
GIT_ENVIRONMENT = {"LC_ALL": "C", "GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_SYSTEM": os.devnull}
GIT_CONTENTION = (".lock': File exists", "but expected")

# The values of each kind of event, from all workers of one workload.
Events = dict[str, list[Any]]


class Worker:
    """`gate` is a local file. Its shared lock tells the test that lock files in the mount may be in use."""

    def __init__(self, directory: str, name: str, log: str, gate: str) -> None:
        self.directory = directory
        self.name = name
        self.log_file = log
        self.gate = gate
        self.serial = 0
        self.kept: Any = None  # a file or database that stays open between steps

    def path(self, *names: str) -> str:
        return os.path.join(self.directory, *names)

    def unique(self) -> str:
        self.serial += 1
        return f"{self.name}-{self.serial}"

    def log(self, kind: str, value: Any) -> None:
        write(self.log_file, json.dumps([time.monotonic(), kind, value]).encode() + b"\n", "ab")

    def close_kept(self) -> None:
        kept, self.kept = self.kept, None
        if kept is not None:
            kept.close()


@contextlib.contextmanager
def gate_held(gate: str, how: int) -> Iterator[None]:
    """The turnstile keeps shared holders from starving an exclusive one."""
    with open(gate, "ab") as file:
        with open(f"{gate}.turnstile", "ab") as turnstile:
            fcntl.flock(turnstile, fcntl.LOCK_EX)
            fcntl.flock(file, how)
        yield


def expect_between(found: list[Any], events: Events, what: str) -> None:
    """Everything acknowledged is there once. What was only tried is there at most once."""
    repeated = [value for value, count in collections.Counter(found).items() if count > 1]
    expect(not repeated, f"{what} that are there twice: {repeated[:5]}")
    expect(not (lost := set(events["done"]) - set(found)), f"{len(lost)} {what} are lost: {sorted(lost)[:5]}")
    expect(not (alien := set(found) - set(events["try"])), f"{what} that nobody wrote: {sorted(alien)[:5]}")


class Transfers:
    """SQLite with a rollback journal."""

    def connect(self, directory: str) -> sqlite3.Connection:
        return sqlite3.connect(os.path.join(directory, "db"), timeout=1, isolation_level=None)

    def set_up(self, directory: str) -> None:
        with contextlib.closing(self.connect(directory)) as database:
            database.execute("CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance, padding)")
            database.execute("CREATE TABLE transfers(name)")
            database.execute("BEGIN")
            # The padding gives each account its own page, so that a torn transaction changes the sum.
            database.executemany("INSERT INTO accounts VALUES (?, ?, zeroblob(3000))",
                                 [(number, BALANCE) for number in range(ACCOUNTS)])
            database.execute("COMMIT")

    def step(self, worker: Worker) -> None:
        database = worker.kept = worker.kept or self.connect(worker.directory)
        name, amount = worker.unique(), random.randint(1, 50)
        try:
            database.execute("BEGIN IMMEDIATE")
            (total,), = database.execute("SELECT sum(balance) FROM accounts")
            if total != ACCOUNTS * BALANCE:
                worker.log("wrong", f"a transaction saw the sum {total}")
            for change in (amount, -amount):
                database.execute("UPDATE accounts SET balance = balance + ? WHERE id = ?",
                                 (change, random.randrange(ACCOUNTS)))
            database.execute("INSERT INTO transfers VALUES (?)", (name,))
            worker.log("try", name)
            database.execute("COMMIT")
            worker.log("done", name)
        except sqlite3.OperationalError as error:
            if "database is locked" not in str(error):
                raise
            database.rollback()

    def check(self, directory: str, events: Events) -> None:
        with contextlib.closing(self.connect(directory)) as database:
            database.execute(f"PRAGMA busy_timeout = {COMMAND_S * 1000}")
            expect((found := database.execute("PRAGMA integrity_check").fetchall()) == [("ok",)], f"SQLite: {found}")
            (total,), = database.execute("SELECT sum(balance) FROM accounts")
            expect(total == ACCOUNTS * BALANCE, f"the sum of the balances is {total}")
            expect_between([name for name, in database.execute("SELECT name FROM transfers")], events, "transfers")


class Counter:
    """A file with a number and the name of each increment, so that an unacknowledged one can be accounted for."""

    def set_up(self, directory: str) -> None:
        write(os.path.join(directory, "counter"), b"%9d\n" % 0)

    def increment(self, worker: Worker, fd: int) -> str:
        content = os.pread(fd, 1 << 24, 0)
        name = worker.unique()
        worker.log("try", name)
        os.pwrite(fd, name.encode() + b"\n", len(content))
        os.pwrite(fd, b"%9d\n" % (int(content[:9]) + 1), 0)
        return name

    def check(self, directory: str, events: Events) -> None:
        count, *names = read(os.path.join(directory, "counter")).decode().split()
        expect(int(count) == len(names), f"the counter is {count} after {len(names)} increments")
        expect_between(names, events, "increments")


class FlockCounter(Counter):
    """The handle stays open, so only the lock revalidates it and only the unlock commits it."""

    def step(self, worker: Worker) -> None:
        file = worker.kept = worker.kept or open(worker.path("counter"), "r+b", 0)
        fcntl.flock(file, fcntl.LOCK_EX)
        name = self.increment(worker, file.fileno())
        fcntl.flock(file, fcntl.LOCK_UN)
        os.fsync(file.fileno())
        worker.log("done", name)


class LockFileCounter(Counter):
    """The lock is a file created with O_EXCL. Some holders keep it open, and some close it at once."""

    def step(self, worker: Worker) -> None:
        with gate_held(worker.gate, fcntl.LOCK_SH):
            try:
                lock = open(worker.path("counter.lock"), "xb")
            except FileExistsError:
                return
            with lock:
                if random.random() < 0.3:
                    lock.close()
                with open(worker.path("counter"), "r+b", 0) as file:
                    name = self.increment(worker, file.fileno())
                worker.log("done", name)
                os.unlink(worker.path("counter.lock"))


class RenamedCounter(Counter):
    """As Git updates a ref: the lock file receives the new content and is renamed, or is removed after an error."""

    def step(self, worker: Worker) -> None:
        with gate_held(worker.gate, fcntl.LOCK_SH):
            try:
                lock = open(worker.path("counter.lock"), "xb", 0)
            except FileExistsError:
                return
            try:
                with lock:
                    count, *names = read(worker.path("counter")).split()
                    worker.log("try", name := worker.unique())
                    lock.write(b"\n".join([b"%d" % (int(count) + 1), *names, name.encode()]))
            except OSError:
                os.unlink(worker.path("counter.lock"))
                raise
            os.rename(worker.path("counter.lock"), worker.path("counter"))
            worker.log("done", name)


class RotatedLog:
    def set_up(self, directory: str) -> None:
        write(os.path.join(directory, "log"), b"")

    def step(self, worker: Worker) -> None:
        line = worker.unique()
        worker.log("try", line)
        write(worker.path("log"), line.encode() + b"\n", "ab")
        worker.log("done", line)
        if random.random() < 0.05:
            with contextlib.suppress(FileNotFoundError):
                os.rename(worker.path("log"), worker.path(f"log.{line}"))

    def check(self, directory: str, events: Events) -> None:
        lines = [line for name in os.listdir(directory) for line in read(os.path.join(directory, name)).splitlines()]
        expect_between([line.decode() for line in lines], events, "lines")


class Commits:
    """All hosts commit to one branch of one working tree.

    The author identifies a commit. Git passes the message through .git/COMMIT_EDITMSG without a lock, so concurrent
    commits can swap or truncate their messages, even on a local disk.
    """

    def git(self, directory: str, *words: str) -> str:
        code, out, err = run(*GIT, "-C", directory, *words, env=GIT_ENVIRONMENT)
        if code != 0:
            raise subprocess.SubprocessError(f"git {words[0]}: exit {code}: {(err + out).decode(errors='replace')}")
        return out.decode()

    def set_up(self, directory: str) -> None:
        self.git(directory, "init", "--quiet", "--template=")
        self.git(directory, "commit", "--quiet", "--allow-empty", "--message", "first")

    def step(self, worker: Worker) -> None:
        name = worker.unique()
        write(worker.path(f"{worker.name}.new"), name.encode())
        os.rename(worker.path(f"{worker.name}.new"), worker.path(worker.name))
        with gate_held(worker.gate, fcntl.LOCK_SH):
            try:
                self.git(worker.directory, "add", worker.name)
                worker.log("try", name)
                self.git(worker.directory, "commit", "--quiet", "--allow-empty", "--allow-empty-message",
                         "--message", name, f"--author={name} <test@example.com>")
                worker.log("done", name)
            except subprocess.SubprocessError as error:
                if not any(words in str(error) for words in GIT_CONTENTION):
                    raise
        time.sleep(random.uniform(0, 1))

    def check(self, directory: str, events: Events) -> None:
        self.git(directory, "fsck", "--full", "--strict")
        expect_between(self.git(directory, "log", "--format=%an").split()[:-1], events, "commits")


WORKLOADS = {"sqlite": Transfers(), "flock": FlockCounter(), "excl": LockFileCounter(), "rename": RenamedCounter(),
             "log": RotatedLog(), "git": Commits()}


def remove_stale_lock_files(top: str, gate: str) -> None:
    """As on a local disk, a lock file that was closed outlives its holder, and an operator must remove it."""
    with gate_held(gate, fcntl.LOCK_EX):
        for pattern in ("excl/*.lock", "rename/*.lock", "git/.git/*.lock", "git/.git/refs/heads/*.lock"):
            for path in glob.glob(os.path.join(top, pattern)):
                try:
                    os.unlink(path)
                except OSError as error:
                    if error.errno != errno.EIO:  # a mount that has just lost this lock refuses for 10 s
                        raise


def work() -> None:
    """Arguments: the workload, the file whose existence ends the work, and those of Worker."""
    workload, stop, worker = WORKLOADS[sys.argv[1]], sys.argv[2], Worker(*sys.argv[3:])
    random.seed(f"{sys.argv[1]} {worker.name}")
    while not os.path.exists(stop):
        try:
            workload.step(worker)
            if random.random() < 0.05:
                worker.close_kept()
        except (OSError, sqlite3.Error, subprocess.SubprocessError) as error:
            worker.log("error", repr(error))
            with contextlib.suppress(OSError, sqlite3.Error):
                worker.close_kept()
        time.sleep(random.uniform(0, 0.1))
