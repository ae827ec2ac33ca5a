#!/usr/bin/env python3
"""Home directories on a mount: files that are replaced while open, full quotas, lost locks and old programs."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator

import harness
from harness import COMMAND_S, Cluster, expect, run
from mount_locks import session_lost
from mount_replace import installation, replace
from mount_rig import Mount, Place, expect_content, run_cases, run_on_two_mounts, skip_without_fuse, write
from trees_rig import make, need_root

COVERS = ["apps/mount/system/processes.*", "apps/mount/handlers/attributes.c", "core/files/state/fences.*",
          "core/files/calls/quota.*",
          "apps/cli/trash/backup_name.*"]
TIER = "gate"

AS_ANN = ("setpriv", "--reuid", "2001", "--regid", "2001", "--clear-groups")

# After a line of input, this tries to create the file $0, and prints the exit code.
SAVE = 'echo; while read -r line; do touch "$0"; echo $?; done'

# Runs the script $0 in an orphan, and waits until that ends.
ORPHAN = 'exec 3<&0 4>&1; (sh -c "$0" "$1" <&3 5>&1 >&4 &) | cat'

MAPPER = """
import mmap, sys
with open(sys.argv[1], "r+b", 0) as file:
    file.write(b"a")
    with mmap.mmap(file.fileno(), 0) as pages:
        pages[:] = b"b"
        pages.flush()
"""

RETRIER = """
import fcntl, sys
with open(sys.argv[1], "w") as data, open(sys.argv[2], "w") as lock:
    fcntl.flock(lock, fcntl.LOCK_EX)
    input("\\n")
    print("stale", file=data, flush=True)
"""


def readers_keep_replaced_files(place: Place) -> None:
    size, path = 4_000_000, place.name("f")
    source = make(place.cluster.file("source"), {"f": b"r" * size})
    write(place.a("other"), b"c" * size)
    write(place.a("f"), b"a" * size)
    place.cluster.good("snapshot", "create", place.name(), "first")
    for new, words in ((b"p", ("put", "-", path)), (b"r", ("put", "-r", "--force", source, place.name())),
                       (b"c", ("cp", place.name("other"), path)), (b"r", ("restore", path)),
                       (b"a", ("snapshot", "restore", place.name(), "first"))):
        with open(place.b("f"), "rb", 0) as reader:
            old = reader.read(1)
            place.cluster.good(*words, stdin=new * size)
            expect_content(place.b("f"), new * size)
            expect(old != new and reader.readall() == old * (size - 1), f"dfs {words} has changed an open file")


def jobs_fail_at_a_full_quota(place: Place) -> None:
    write(place.a("data"), b"x" * 1000)
    place.cluster.good("quota", "set", place.name(), "--size", "1000B")
    job = f"cd {place.a()} && {{ read -r line; echo $line; }} <data >new && mv new data"
    expect(run("sh", "-c", job)[0] != 0, "the job has succeeded")
    expect_content(place.b("data"), b"x" * 1000)
    place.cluster.good("quota", "set", place.name(), "--size", "3000B")
    expect(run("sh", "-c", job)[0] == 0, "the job fails although there is room")


def editors_leave_versions(place: Place) -> None:
    write(place.a("f"), b"first")
    os.rename(place.a("f"), place.a("f~"))
    write(place.a("f"), b"second")
    os.unlink(place.a("f~"))
    (line,) = [line for line in place.cluster.good("versions", place.name("f")).splitlines() if b"f~" in line]
    place.cluster.good("restore", place.name("f"), "--version", int(line.split()[0]))
    expect_content(place.b("f"), b"first")
    place.cluster.good("restore", place.name("f"))
    expect_content(place.b("f"), b"second")
    expect(os.listdir(place.b()) == ["f"], f"the files are {os.listdir(place.b())}")


def snapshots_leave_their_name_free(place: Place) -> None:
    os.mkdir(place.a("tests"))
    place.cluster.good("config", "set", "snapshots_directory", "top")
    place.cluster.good("snapshot", "create", place.name(), "first")
    make(place.a("tests"), {".snapshots/TestMain": b"1"})
    expect_content(place.b("tests/.snapshots/TestMain"), b"1")
    expect(os.listdir(place.b(".snapshots/first")) == ["tests"], "the top directory lacks its snapshot")


def inode_numbers_are_small(place: Place) -> None:
    make(place.a(), {"d/f": b"", "f": b""})
    listed = {entry.inode() for entry in os.scandir(place.b())}
    found = {os.stat(place.b(name)).st_ino for name in ("", "d", "d/f", "f")}
    expect(len(found) == 4 and listed < found and max(found) < 1 << 32, f"the numbers are {found} and {listed}")


def test_files() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS, "replication=1"]) as cluster:
        run_on_two_mounts(cluster, ("--inode32",), readers_keep_replaced_files, jobs_fail_at_a_full_quota,
                          editors_leave_versions, snapshots_leave_their_name_free, inode_numbers_are_small)


class Program:
    """A program of one Unix user that runs SAVE."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self.process = process
        self.answer()

    def answer(self) -> bytes:
        assert self.process.stdout is not None
        return self.process.stdout.readline()

    def can_save(self) -> bool:
        assert self.process.stdin is not None
        self.process.stdin.write(b"\n")
        return int(self.answer()) == 0


@contextlib.contextmanager
def started(*words: str) -> Iterator[Program]:
    with subprocess.Popen([*AS_ANN, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, bufsize=0, start_new_session=True) as process:
        yield Program(process)


def lost_locks_fence_their_programs(place: Place) -> None:
    os.chmod(place.a(), 0o777)
    with started("sh", "-c", SAVE, place.a("letter")) as unrelated:
        with started("flock", "--close", place.a("one"), "sh", "-c", SAVE, place.a("child")) as child, \
                started("flock", "--close", place.a("three"), "sh", "-c", ORPHAN, SAVE, place.a("worker")) as worker, \
                started("sh", "-c", f'exec 9>"$1"; flock 9; {SAVE}', place.a("shell"), place.a("two")) as shell:
            with session_lost(place):
                expect(all(run("flock", place.b(name), "true")[0] == 0 for name in ("one", "two", "three")), "lock")
            for _ in ("before", "after the replacement"):
                found = [program.can_save() for program in (child, worker, shell, unrelated)]
                expect(found == [False, False, False, True], f"the four programs can save: {found}")
                replace(place.mounts[0])
            expect(run(*AS_ANN, sys.executable, "-c", MAPPER, place.a("letter"))[0] == 0, "another program's mapping")
    expect_content(place.b("letter"), b"b")


def refused_writes_are_not_retried(place: Place) -> None:
    """Python closes the lock file first, and then flushes the data again."""
    os.chmod(place.a(), 0o777)
    with started(sys.executable, "-c", RETRIER, place.a("data"), place.a("lock")) as program:
        with session_lost(place):
            write(place.b("data"), b"successor")
        program.process.communicate(b"\n", timeout=COMMAND_S)
    expect_content(place.b("data"), b"successor")


def test_fences() -> None:
    need_root()
    with Cluster(data=1, config=[harness.NEVER_EVICTS, "replication=1"]) as cluster, \
            Mount(cluster, name="a", folder=installation(cluster)) as a, Mount(cluster, name="b") as b:
        os.chmod(cluster.top, 0o755)
        run_cases(cluster, [a, b], lost_locks_fence_their_programs, refused_writes_are_not_retried)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
