"""Failures of the daemons of a cluster, and the reactions of their operator. Each event is drawn from a seed, can be switched on by its name, and ends with
the cluster as it was: the process runs, with its own directory and settings.

An event is a generator: it does its harm, yields how many seconds that lasts, and mends it. Events of several daemons overlap. Those that destroy copies of blocks, or take them
away, do so on one data server only, and only when no copy is missing: with three copies no block may be lost.
"""

from __future__ import annotations

import contextlib
import json
import os
import random
import resource
import shutil
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator

from harness import PATIENCE_S, Cluster, wait_until
from model import Model, Path
from replica_rig import Replica

Event = Iterator[float]

# How many daemons may have a failure at a time: with five data servers there are three others to store blocks.
TROUBLES_MAX = 2

# How long a daemon is left alone after an event. After a start of metadata, clients wait until its data servers are back.
REST_S = {"auth": 2, "meta": 15, "data": 2}

ALL = ("auth", "meta", "data")
EVENTS: dict[str, tuple[Callable[[BadDays, str], Event], tuple[str, ...], bool]] = {}


def event(*roles: str, takes_copies: bool = False) -> Callable[[Callable[[BadDays, str], Event]], Callable[[BadDays, str], Event]]:
    """Adds an event that happens to daemons of these roles."""
    def add(function: Callable[[BadDays, str], Event]) -> Callable[[BadDays, str], Event]:
        EVENTS[function.__name__.replace("_", "-")] = (function, roles, takes_copies)
        return function
    return add


def has_ended(pid: int) -> bool:
    """Counts a zombie as ended, but not before its last thread: until then it holds its port."""
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:
            return file.read().rpartition(b")")[2].split()[0] in (b"Z", b"X") and len(os.listdir(f"/proc/{pid}/task")) == 1
    except OSError:
        return True


def move_files(source: str, target: str) -> None:
    """The marker last: with it a data server knows its store, and lists the rest."""
    for file in sorted(os.listdir(source), key=lambda name: name == "marker"):
        with contextlib.suppress(FileNotFoundError):  # a temporary one that has got its name
            os.rename(os.path.join(source, file), os.path.join(target, file))


def copy_files(source: str, target: str) -> None:
    """Of a directory in use."""
    os.mkdir(target, 0o700)
    for file in os.listdir(source):
        with contextlib.suppress(FileNotFoundError):
            shutil.copy2(os.path.join(source, file), target)


class BadDays:
    def __init__(self, cluster: Cluster, model: Model, seed: int, names: list[str]) -> None:
        self.cluster, self.model, self.names = cluster, model, names
        self.draw = random.Random(f"{seed} operator")
        self.daemons = {name: daemon["role"] for name, daemon in cluster.daemons().items()}
        self.troubles: dict[str, tuple[float, Event]] = {}  # daemon -> when its event goes on
        self.rests_until = dict.fromkeys(self.daemons, 0.0)
        # By server and block, the replicas that were damaged here: their digest, and how often they were called bad.
        self.rotten: dict[tuple[str, str], tuple[int | None, int]] = {}
        self.happened: list[str] = []
        self.counts: Counter[str] = Counter()
        self.begun = time.monotonic()

    # What events are made of ------------------------------------------------------------------------------------------------

    def say(self, words: str) -> None:
        self.happened.append(f"{time.monotonic() - self.begun:7.1f} s  {words}")

    def end(self, name: str, number: int = signal.SIGKILL) -> None:
        pid = self.cluster.pid(name)
        os.kill(pid, number)
        wait_until(lambda: has_ended(pid), 30, f"{name} ends by signal {number}")

    def start(self, name: str, *options: str) -> subprocess.Popen[bytes]:
        return self.cluster.up_without_waiting(name, *options)

    def end_somehow(self, name: str) -> None:
        self.end(name, self.draw.choice((signal.SIGKILL, signal.SIGTERM)))

    def blocks(self, name: str, count: int) -> list[Replica]:
        replicas = self.cluster.replicas(name)
        return self.draw.sample(replicas, min(count, len(replicas)))

    def digest_of(self, server: str, name: str) -> int | None:
        """Of a replica that may be replaced, removed or moved to a pack at any time."""
        with contextlib.suppress(FileNotFoundError):
            return next((hash(each.read()) for each in self.cluster.replicas(server) if each.name == name), None)
        return None

    def move_away(self, name: str) -> None:
        """Renames the directory of a daemon and puts an empty one in its place."""
        place = self.cluster.path(name)
        os.rename(place, f"{place}.away")
        os.mkdir(place, 0o700)

    def move_back(self, name: str) -> None:
        place = self.cluster.path(name)
        shutil.rmtree(place)
        os.rename(f"{place}.away", place)

    def called_bad(self, server: str, name: str) -> int:
        """Counts the server's reports that this replica is bad. An orphaned one is never replaced."""
        block = f" file={name[:36]} index={int(name[37:45], 16)} generation={int(name[46:], 16)}"
        lines = self.cluster.log(server).splitlines()
        return sum("BLOCK_CORRUPT" in line and line.endswith(block) for line in lines)

    def refuses(self, name: str) -> None:
        """Starts a daemon on the empty directory in the place of its own: it must end with exit code 2 and leave the directory empty."""
        place = self.cluster.path(name)
        process = self.start(name)
        try:
            code = process.wait(timeout=PATIENCE_S)
            if code != 2 or os.listdir(place):
                self.model.complain(f"{name} on an empty directory: exit {code}, and it wrote {os.listdir(place)}")
        except subprocess.TimeoutExpired:
            self.model.complain(f"{name} serves an empty directory")
            self.end(name)

    def check_restored(self, had: dict[Path, int]) -> None:
        """After a restore: files that were not changed since the backup are readable, and a new file can be stored."""
        same = [path for path, changes in had.items() if len(path.past) == changes]
        for path in self.draw.sample(same, min(10, len(same))):
            code, content, err = self.cluster.dfs("get", path.name, "-")
            self.model.check_read(path, path.now, code, content, err.decode(errors="replace").strip())
        content = self.draw.randbytes(200_000)
        if self.cluster.dfs("put", "-", "on the backup", stdin=content)[0] == 0:
            code, back, err = self.cluster.dfs("get", "on the backup", "-")
            if (code == 0 and back != content) or b"NOT_FOUND" in err or b"DATA_LOST" in err:
                self.model.complain(f"a file that was stored after a restore: {len(back)} bytes, {err.decode()}")

    # The course -------------------------------------------------------------------------------------------------------------

    def copies_missing(self) -> bool:
        """Tells whether a copy is missing or bad, including those damaged here that no server has noticed yet."""
        self.rotten = {key: was for key, was in self.rotten.items()
                       if was[0] is not None and was == (self.digest_of(*key), self.called_bad(*key))}
        if self.rotten:
            return True
        code, out, _ = self.cluster.dfs("node", "list", "--json")
        if code != 0 or {node["state"] for node in json.loads(out)} != {"ACTIVE"}:
            return True
        return self.cluster.dfs("fsck")[0] != 0

    def begin(self) -> None:
        """The next event, when there is room for one."""
        name = self.draw.choice(self.names)
        function, roles, takes_copies = EVENTS[name]
        daemon = self.draw.choice([daemon for daemon, role in self.daemons.items() if role in roles])
        if daemon in self.troubles or len(self.troubles) >= TROUBLES_MAX or time.monotonic() < self.rests_until[daemon]:
            return
        if takes_copies:
            if self.troubles or self.copies_missing():
                return
        self.say(f"{name} {daemon}")
        self.counts[name] += 1
        self.go_on(daemon, function(self, daemon))

    def go_on(self, daemon: str, happening: Event) -> None:
        try:
            self.troubles[daemon] = (time.monotonic() + next(happening), happening)
        except StopIteration:
            self.troubles.pop(daemon, None)
            self.rests_until[daemon] = time.monotonic() + REST_S[self.daemons[daemon]]
            self.say(f"{daemon} is itself again")

    def step(self) -> None:
        for daemon, (until, happening) in list(self.troubles.items()):
            if time.monotonic() >= until:
                self.go_on(daemon, happening)
        for daemon in self.daemons:
            if daemon not in self.troubles and has_ended(self.cluster.pid(daemon)):
                self.model.complain(f"{daemon} ended by itself: {self.cluster.log(daemon)[-500:]}")
                self.start(daemon)

    def mend(self) -> None:
        """Ends all events."""
        while self.troubles:
            for daemon, (_, happening) in list(self.troubles.items()):
                self.go_on(daemon, happening)
            time.sleep(0.1)


# The events -----------------------------------------------------------------------------------------------------------------


@event(*ALL)
def kill(days: BadDays, name: str) -> Event:
    days.end(name)
    yield days.draw.uniform(0, 10)
    days.start(name)


@event(*ALL)
def terminate(days: BadDays, name: str) -> Event:
    days.end(name, signal.SIGTERM)
    yield days.draw.uniform(0, 10)
    days.start(name)


@event(*ALL)
def stop(days: BadDays, name: str) -> Event:
    """The process stops for a while, as on a host that swaps or is migrated."""
    os.kill(days.cluster.pid(name), signal.SIGSTOP)
    yield days.draw.uniform(0, 12)
    os.kill(days.cluster.pid(name), signal.SIGCONT)


@event("data")
def full(days: BadDays, name: str) -> Event:
    """A disk without room, and later one with room again."""
    days.end_somehow(name)
    used = sum(replica.size for replica in days.blocks(name, 1 << 30))
    days.cluster.set(name, "capacity", f"{used + days.draw.randrange(1, 1_000_000)}B")
    days.start(name)
    yield days.draw.uniform(3, 12)
    days.end_somehow(name)
    days.cluster.set(name, "capacity", "0B")
    days.start(name)


@event(*ALL)
def no_growth(days: BadDays, name: str) -> Event:
    """No file may grow for a while. A running daemon takes that for a full disk, apart from its log."""
    pid = days.cluster.pid(name)
    before = resource.prlimit(pid, resource.RLIMIT_FSIZE)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (days.draw.choice((0, 1000, 100_000, 1_000_000)), before[1]))
    yield days.draw.uniform(2, 12)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, before)


@event("data", takes_copies=True)
def fresh_disk(days: BadDays, name: str) -> Event:
    """A disk broke. The operator puts in a new one and starts the server with --fresh-store."""
    days.end(name)
    shutil.rmtree(days.cluster.path(name))
    yield days.draw.uniform(0, 5)
    days.start(name, "--fresh-store")


@event("data", takes_copies=True)
def flip(days: BadDays, name: str) -> Event:
    """Bytes of replicas change on the disk. The server notices when it reads them for a client, a copy or a scrub."""
    for replica in days.blocks(name, 3):
        with contextlib.suppress(FileNotFoundError):
            replica.flip(days.draw.randrange(replica.size), days.draw.randrange(8))
            days.rotten[name, replica.name] = days.digest_of(name, replica.name), days.called_bad(name, replica.name)
    yield 1


@event("data", takes_copies=True)
def delete(days: BadDays, name: str) -> Event:
    """Replicas are gone after a repair of the file system; the server lists what it has when it starts."""
    days.end(name)
    for replica in days.blocks(name, 5):
        replica.destroy()
    yield days.draw.uniform(0, 5)
    days.start(name)


@event(*ALL)
def few_descriptors(days: BadDays, name: str) -> Event:
    pid = days.cluster.pid(name)
    before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")) + days.draw.randrange(3), before[1]))
    yield days.draw.uniform(2, 10)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, before)


@event(*ALL)
def not_mounted(days: BadDays, name: str) -> Event:
    """The daemon starts before its disk is mounted."""
    days.end_somehow(name)
    days.move_away(name)
    days.refuses(name)
    days.move_back(name)
    yield days.draw.uniform(0, 5)
    days.start(name)


@event(*ALL)
def moved(days: BadDays, name: str) -> Event:
    """The directory of a running daemon is moved away and back, as by an unmount that does not wait. The daemon has it open and goes on; one that is started meanwhile does not."""
    days.move_away(name)
    yield days.draw.uniform(1, 8)
    if written := os.listdir(days.cluster.path(name)):
        days.model.complain(f"{name} has written {written} where its directory was")
    restarts = days.draw.random() < 0.5
    if restarts:
        days.end_somehow(name)
        days.refuses(name)
    days.move_back(name)
    if restarts:
        days.start(name)


@event("data", takes_copies=True)
def emptied(days: BadDays, name: str) -> Event:
    """All files of a running server are gone, and come back, as on a mount that blinks. What was written in between is hidden by them."""
    place = days.cluster.path(name)
    away = f"{place}.away"
    os.mkdir(away)
    move_files(place, away)
    yield days.draw.uniform(0, 10)
    for file in os.listdir(place):
        with contextlib.suppress(FileNotFoundError):  # the server itself has removed or renamed it
            os.unlink(os.path.join(place, file))
    move_files(away, place)
    os.rmdir(away)


@event("meta")
def metadata_removed(days: BadDays, name: str) -> Event:
    """A user removes all files of running metadata. With its next write it notices that, and writes its state again."""
    place = days.cluster.path(name)
    for file in os.listdir(place):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(place, file))
    while {file.partition("-")[0] for file in os.listdir(place) if not file.endswith(".tmp")} != {"checkpoint", "journal"}:
        yield 0.1
    days.end(name)
    days.start(name)


@event("data", takes_copies=True)
def old_store(days: BadDays, name: str) -> Event:
    """The disk of a data server is put back from a copy that was made while it ran: it lacks newer blocks, and has some that were removed."""
    place = days.cluster.path(name)
    copy_files(place, f"{place}.old")
    yield days.draw.uniform(2, 10)
    days.end_somehow(name)
    shutil.rmtree(place)
    os.rename(f"{place}.old", place)
    days.start(name)


@event("meta")
def old_metadata(days: BadDays, name: str) -> Event:
    """A backup of metadata's directory is put back by mistake, and later the newest again."""
    place = days.cluster.path(name)
    days.end_somehow(name)
    shutil.copytree(place, f"{place}.old")
    days.start(name)
    yield days.draw.uniform(5, 15)
    days.end_somehow(name)
    os.rename(place, f"{place}.newest")
    os.rename(f"{place}.old", place)
    days.model.past_is_served += 1
    days.say("the older copy is put back")
    process = days.start(name)
    yield days.draw.uniform(5, 15)
    if process.poll() is None:
        days.end_somehow(name)
    shutil.rmtree(place)
    os.rename(f"{place}.newest", place)
    days.start(name)
    days.model.past_is_served += 1


@event("meta")
def backup(days: BadDays, name: str) -> Event:
    """Metadata's disk is lost and a backup restored. Its files are readable, and new ones can be stored. Then the newest directory is found and brings back all files."""
    place, file = days.cluster.path(name), days.cluster.file("backup.tar")
    had = days.model.certain()
    if days.cluster.dfs("meta", "backup", file)[0] != 0:
        return
    yield days.draw.uniform(0, 10)
    days.model.changes_held = True
    while days.model.changes_running > 0:
        yield 0.1
    days.end_somehow(name)
    days.model.past_is_served += 1
    os.rename(place, f"{place}.newest")
    days.cluster.good("meta", "restore", file, "--dir", place)
    days.say("the backup is restored")
    days.start(name)
    yield days.draw.uniform(8, 15)
    days.check_restored(had)
    days.end_somehow(name)
    shutil.rmtree(place)
    days.cluster.good("meta", "restore", f"{place}.newest", "--dir", place)
    shutil.rmtree(f"{place}.newest")
    days.start(name)
    days.model.past_is_served += 1
    days.model.changes_held = False
