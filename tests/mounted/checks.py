"""What ordinary programs do with files, tried in an empty folder of a mounted directory.

Each check_NAME(directory) raises harness.Failed with what was wrong, and Skipped when a program is not installed. Checks with a parameter `times` work that many times
as long, to find what is rare. Nothing here needs more than a file system of a disk does, so that a check that fails there is wrong itself.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import pathlib
import random
import sqlite3
import stat
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator

from support import LONG_AGO_NS, Skipped, expect_same, first_difference, good, harness, make_tree, needs

expect = harness.expect

Call = Callable[[], object]


@contextlib.contextmanager
def scratch() -> Iterator[pathlib.Path]:
    """A folder outside the mount."""
    with tempfile.TemporaryDirectory(prefix="dfs-mounted-") as folder:
        yield pathlib.Path(folder)


def expect_content(path: pathlib.Path, content: bytes, words: str) -> None:
    found = path.read_bytes()
    if found != content:
        differs = first_difference(found, content)
        raise harness.Failed(f"{words}: {path.name} has {len(found)} bytes instead of {len(content)}, and differs from byte {differs} on")


def expect_error(number: int, call: Call, words: str) -> None:
    """The call must fail, and with this error."""
    try:
        call()
    except OSError as error:
        expect(error.errno == number, f"{words}: expected {errno.errorcode[number]}, got {errno.errorcode.get(error.errno or 0, error.errno)}")
        return
    raise harness.Failed(f"{words}: expected {errno.errorcode[number]}, but it was done")


# Copies and archives


def check_cp(directory: pathlib.Path) -> None:
    """To the mount, inside it and over a longer file."""
    with scratch() as local:
        make_tree(local)
        for name in ("deep/large", "page", "empty"):
            good("cp", local / name, directory / "copy")
            good("cmp", local / name, directory / "copy")
            good("cp", directory / "copy", directory / "again")
            good("cmp", local / name, directory / "again")


def check_cp_p(directory: pathlib.Path) -> None:
    """cp -p sets owner, mode and times before it closes the file."""
    with scratch() as local:
        make_tree(local / "tree")
        (directory / "tree").mkdir()
        for path in (path for path in (local / "tree").iterdir() if path.is_file() and not path.is_symlink()):
            good("cp", "-p", path, directory / "tree")
            before, after = path.stat(), (directory / "tree" / path.name).stat()
            for what in ("st_mode", "st_uid", "st_gid", "st_size", "st_mtime_ns"):
                expect(getattr(before, what) == getattr(after, what), f"cp -p {path.name}: {what} was {getattr(before, what)} and is {getattr(after, what)}")


def check_cp_a(directory: pathlib.Path) -> None:
    with scratch() as local:
        make_tree(local / "tree")
        good("cp", "-a", local / "tree", directory / "tree")
        good("diff", "-r", "--no-dereference", local / "tree", directory / "tree")
        expect_same(local / "tree", directory / "tree", "cp -a to the mount")
        good("cp", "-a", directory / "tree", directory / "again")
        expect_same(local / "tree", directory / "again", "cp -a inside the mount")
        good("cp", "-a", directory / "again", local / "back")
        expect_same(local / "tree", local / "back", "cp -a from the mount")


def check_tar(directory: pathlib.Path) -> None:
    """An archive is unpacked into the mount, compared, and packed again there."""
    with scratch() as local:
        make_tree(local / "tree")
        good("tar", "--format=posix", "-cf", local / "there.tar", "-C", local, "tree")
        good("tar", "-xpf", local / "there.tar", "-C", directory)
        expect(good("tar", "-df", local / "there.tar", "-C", directory) == "", "tar -d finds differences")
        expect_same(local / "tree", directory / "tree", "tar x")
        good("tar", "--format=posix", "-czf", directory / "back.tar.gz", "-C", directory, "tree")
        (local / "back").mkdir()
        good("tar", "-xpf", directory / "back.tar.gz", "-C", local / "back")
        good("diff", "-r", "--no-dereference", local / "tree", local / "back" / "tree")
        expect_same(local / "tree", local / "back" / "tree", "tar x of an archive on the mount")


def check_rsync(directory: pathlib.Path) -> None:
    """A second run finds nothing to do, by times and by checksums; after a change it copies one file."""
    needs("rsync")
    with scratch() as local:
        make_tree(local / "tree")
        copy = ("rsync", "-ai", f"{local}/tree/", f"{directory}/tree/")
        good(*copy)
        expect_same(local / "tree", directory / "tree", "rsync -a")
        again = good(*copy)
        expect(again == "", f"the second rsync -a copies again: {again}")
        again = good(*copy, "--checksum")
        expect(again == "", f"rsync --checksum finds differences: {again}")
        (local / "tree" / "one").chmod(0o600)
        (local / "tree" / "one").write_bytes(b"2")
        again = good(*copy)
        expect([line.split()[1] for line in again.splitlines()] == ["one"], f"rsync after a change of \"one\": {again}")
        expect_same(local / "tree", directory / "tree", "rsync after a change")
        good("rsync", "-a", "--inplace", "--append-verify", f"{local}/tree/", f"{directory}/tree/")


# Programs with files of their own


def check_git(directory: pathlib.Path) -> None:
    """Commits, clones inside the mount, a push, a collection of garbage; every repository is sound and has nothing left to commit."""
    needs("git")
    person = {f"GIT_{role}_{what}": value for role in ("AUTHOR", "COMMITTER") for what, value in (("NAME", "Ann"), ("EMAIL", "ann@example.org"))}

    def git(where: str, *words: object) -> str:
        return good("git", "-C", directory / where, *words, env={"GIT_CONFIG_NOSYSTEM": "1", "GIT_CONFIG_GLOBAL": os.devnull, **person})

    make_tree(directory / "work")
    git("work", "init", "-q", "-b", "main")
    git("work", "add", "-A")
    git("work", "commit", "-qm", "one")
    git(".", "clone", "-q", "--bare", "work", "bare")
    git(".", "clone", "-q", "bare", "clone")
    (directory / "clone" / "new").write_text("new\n", encoding="ascii")
    git("clone", "add", "new")
    git("clone", "commit", "-qm", "two")
    git("clone", "push", "-q")
    git("work", "pull", "-q", "../bare", "main")
    git("work", "gc", "-q")
    for where in ("work", "bare", "clone"):
        git(where, "fsck", "--full", "--strict")
        expect(git(where, "log", "--format=%s").split() == ["two", "one"], f"git log in {where}")
    for where in ("work", "clone"):
        left = git(where, "status", "--porcelain")
        expect(left == "", f"git status in {where}, where all is committed: {left}")
    good("diff", "-r", "--no-dereference", "-x", ".git", "-x", "nothing in it", directory / "work", directory / "clone")


def sound(database: pathlib.Path) -> None:
    """Asks another process than the one that wrote."""
    found = good("sqlite3", database, "pragma integrity_check").strip()
    expect(found == "ok", f"sqlite3 {database.name}: integrity_check says {found}")


def sqlite(database: pathlib.Path, journal: str) -> None:
    """Transactions that end, one that is taken back, and a second connection that sees them."""
    needs("sqlite3")
    first, second = (sqlite3.connect(database, isolation_level=None, timeout=harness.COMMAND_S) for _ in range(2))
    with contextlib.closing(first), contextlib.closing(second):
        got = first.execute(f"pragma journal_mode={journal}").fetchone()[0]
        expect(got == journal, f"sqlite3: journal_mode={journal} is answered by {got}")
        first.execute("create table t (n integer primary key, words text)")
        first.execute("begin")
        first.executemany("insert into t values (?, ?)", ((number, f"{number}" * 50) for number in range(3000)))
        first.execute("commit")
        expect(second.execute("select count(*) from t").fetchone()[0] == 3000, "sqlite3: a second connection misses what the first wrote")
        second.execute("delete from t where n % 3 = 0")
        first.execute("begin")
        first.execute("delete from t")
        first.execute("rollback")
        first.execute("vacuum")
        expect(first.execute("select count(*), sum(n) from t").fetchone() == (2000, 3_000_000), "sqlite3: rows are missing after a rollback and vacuum")
    sound(database)


def check_sqlite_rollback(directory: pathlib.Path) -> None:
    sqlite(directory / "rollback.db", "delete")


def check_sqlite_wal(directory: pathlib.Path) -> None:
    """With a write-ahead log sqlite shares memory through a mapped file."""
    sqlite(directory / "wal.db", "wal")


# Inserts the next numbers, each in a transaction, and says so after each.
WRITER = """
import sqlite3, sys
base = sqlite3.connect(sys.argv[1], isolation_level=None)
base.execute("pragma journal_mode=" + sys.argv[2])
base.execute("pragma synchronous=full")
base.execute("create table if not exists t (n integer primary key, filling blob)")
number = base.execute("select coalesce(max(n), 0) from t").fetchone()[0]
while True:
    number += 1
    base.execute("insert into t values (?, randomblob(9000))", (number,))
    print(number, flush=True)
"""


def check_sqlite_killed(directory: pathlib.Path, times: int = 1) -> None:
    """The writing process is killed. The database is sound, and has every row that was written, and at most one more."""
    needs("sqlite3")
    for journal in ("delete", "wal"):
        database = directory / f"{journal}.db"
        for kill in range(2 * times):
            with subprocess.Popen([sys.executable, "-c", WRITER, database, journal], stdout=subprocess.PIPE) as writer:
                assert writer.stdout is not None
                told = [int(writer.stdout.readline() or b"0") for _ in range(3 + kill % 5)]
                writer.kill()
                told += [int(line) for line in writer.stdout.read().split()]
            sound(database)
            rows = int(good("sqlite3", database, "select count(*) from t"))
            expect(told[-1] > 0, "the writing process failed")
            expect(rows in (told[-1], told[-1] + 1), f"killed while it wrote with journal_mode={journal}: {rows} rows, {told[-1]} were written")


def check_two_writers(directory: pathlib.Path) -> None:
    """Two processes add to one number in a database; locks inside the mount keep them apart."""
    needs("sqlite3")
    database = directory / "counter.db"
    good("sqlite3", database, "create table t (n integer); insert into t values (0)")
    add = f".timeout {1000 * harness.COMMAND_S}\n" + "begin immediate; update t set n = n + 1; commit;\n" * 10
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for code, _, err in pool.map(lambda _: harness.run("sqlite3", "-bail", database, stdin=add.encode()), range(2)):
            expect(code == 0, f"sqlite3 beside another writer: {err.decode()}")
    found = int(good("sqlite3", database, "select n from t"))
    expect(found == 20, f"two processes added 10 each, and the sum is {found}")


def check_locks(directory: pathlib.Path) -> None:
    """flock: another process waits, or is told that the file is locked."""
    needs("flock")
    with open(directory / "lock", "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        expect(harness.run("flock", "-n", directory / "lock", "true")[0] == 1, "flock gives a lock that another process holds")
        fcntl.flock(file, fcntl.LOCK_UN)
        good("flock", "-n", directory / "lock", "true")


def check_programs_run(directory: pathlib.Path) -> None:
    """A program and a script are started from the mount."""
    good("cp", "/bin/echo", directory / "say")
    expect(good(directory / "say", "hello") == "hello\n", "a program that was copied to the mount")
    (directory / "script").write_text("#!/bin/sh\necho \"$1\"\n", encoding="ascii")
    expect_error(errno.EACCES, lambda: harness.run(directory / "script"), "a script that is not executable is started")
    (directory / "script").chmod(0o755)
    expect(good(directory / "script", "hello") == "hello\n", "a script on the mount")


def check_fio(directory: pathlib.Path, times: int = 1) -> None:
    """fio writes files in order, at random places and through a mapping, and verifies a checksum in each block."""
    needs("fio")
    common = (f"--directory={directory}", f"--size={8 * times}m", "--verify=crc32c", "--verify_fatal=1", "--verify_state_save=0", "--end_fsync=1", "--minimal", "--thread")
    for name, *options in (("ordered", "--rw=write", "--bs=128k", "--numjobs=2"), ("random", "--rw=randwrite", "--bsrange=4k-64k", "--bs_unaligned"),
                           ("mapped", "--rw=randwrite", "--bs=16k", "--ioengine=mmap")):
        good("fio", f"--name={name}", *options, *common)


def check_restic(directory: pathlib.Path) -> None:
    """A repository on the mount, of a folder on the mount."""
    needs("restic")
    make_tree(directory / "tree")
    with scratch() as local:
        def restic(*words: object) -> str:
            return good("restic", "--no-cache", "-q", "-r", directory / "repository", *words, env={"RESTIC_PASSWORD": "secret"})

        restic("init")
        restic("backup", directory / "tree")
        restic("check", "--read-data")
        restic("restore", "latest", "--target", local)
        good("diff", "-r", "--no-dereference", directory / "tree", f"{local}{directory}/tree")


def check_borg(directory: pathlib.Path) -> None:
    """A repository on the mount, of a folder on the mount."""
    needs("borg")
    make_tree(directory / "tree")
    with scratch() as local:
        (local / "back").mkdir()

        def borg(*words: object) -> str:
            return good("env", "-C", local / "back", "borg", *words,
                        env={"BORG_REPO": str(directory / "repository"), "BORG_BASE_DIR": str(local), "BORG_UNKNOWN_UNENCRYPTED_REPO_ACCESS_IS_OK": "yes"})

        borg("init", "--encryption=none")
        borg("create", "::one", directory / "tree")
        borg("check", "--verify-data")
        borg("extract", "::one")
        good("diff", "-r", "--no-dereference", directory / "tree", f"{local}/back{directory}/tree")


# Changing files


def check_editor(directory: pathlib.Path) -> None:
    """Editors write a temporary file, sync it and rename it over the old one. Whoever reads meanwhile sees one whole version."""
    path = directory / "text"

    def version(number: int) -> bytes:
        return f"{number:9}\n".encode() * (1000 * number)

    path.write_bytes(version(1))
    ended = threading.Event()
    torn: list[str] = []

    def read() -> None:
        while not ended.is_set():
            found = path.read_bytes()
            if found != version(int(found[:9] or b"0")):
                torn.append(f"{len(found)} bytes that begin with {found[:9]!r}")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        reader = pool.submit(read)
        try:
            for number in range(2, 12):
                with open(directory / ".text.new", "wb") as file:
                    file.write(version(number))
                    file.flush()
                    os.fsync(file.fileno())
                os.rename(directory / ".text.new", path)
                folder = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
                os.fsync(folder)
                os.close(folder)
                expect_content(path, version(number), "after an editor saved")
        finally:
            ended.set()
        reader.result()
    expect(not torn, f"a reader saw no whole version while an editor saved: {torn[:3]}")
    os.rename(path, directory / "text~")  # as others do: the old file steps aside first
    path.write_bytes(b"new\n")
    (directory / "text~").unlink()
    expect([entry.name for entry in directory.iterdir()] == ["text"], "an editor's other files are still there")


def check_sed(directory: pathlib.Path) -> None:
    path = directory / "text"
    path.write_text("one two\n" * 10_000, encoding="ascii")
    path.chmod(0o640)
    good("sed", "-i", "s/two/three/", path)
    expect_content(path, b"one three\n" * 10_000, "sed -i")
    expect(stat.S_IMODE(path.stat().st_mode) == 0o640, "sed -i changed the mode")
    good("sed", "-i.old", "1,9999d", path)
    expect_content(path, b"one three\n", "sed -i.old")
    expect_content(directory / "text.old", b"one three\n" * 10_000, "the file that sed -i.old keeps")


def check_append(directory: pathlib.Path) -> None:
    """A shell appends with >>. A log that is still open shows what was written."""
    for number in range(10):
        good("sh", "-c", f"echo {number} >>\"$1\"", "sh", directory / "log")
    expect_content(directory / "log", b"".join(b"%d\n" % number for number in range(10)), "after ten times >>")
    with open(directory / "open", "ab", buffering=0) as log:
        for number in range(1, 4):
            log.write(b"line\n")
            expect(good("cat", directory / "open") == "line\n" * number, f"another process misses what an open log got: line {number}")


def check_append_together(directory: pathlib.Path, times: int = 1) -> None:
    """Four processes append to one file. Each line is there once."""
    count = 12 * times
    loop = f"for i in $(seq {count}); do echo \"$2 $i\" >>\"$1\"; done"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda who: good("sh", "-c", loop, "sh", directory / "log", who), "abcd"))
    found = sorted((directory / "log").read_text(encoding="ascii").splitlines())
    wanted = sorted(f"{who} {number}" for who in "abcd" for number in range(1, count + 1))
    missing, strange = sorted(set(wanted) - set(found)), sorted(set(found) - set(wanted))
    expect(found == wanted, f"{len(found)} lines instead of {len(wanted)}; missing {missing[:5]}, strange {strange[:5]}")


def check_seek_and_write(directory: pathlib.Path) -> None:
    """In the middle, over the end, and behind it."""
    draw = random.Random(2)
    wanted = bytearray(draw.randbytes(1_000_000))
    path = directory / "file"
    path.write_bytes(wanted)
    for at, length in ((500_001, 4), (0, 1), (999_000, 5000), (1_100_000, 100), (65_535, 65_538)):
        piece = draw.randbytes(length)
        with open(path, "r+b") as file:
            file.seek(at)
            file.write(piece)
            file.seek(max(at - 10, 0))
            wanted.extend(bytes(max(at - len(wanted), 0)))
            wanted[at:at + length] = piece
            expect(file.read(length + 20) == wanted[max(at - 10, 0):][:length + 20], f"{length} bytes at {at}, read back before the close")
        expect_content(path, bytes(wanted), f"{length} bytes were written at {at}")


def check_truncate(directory: pathlib.Path) -> None:
    """Shorter, longer with zeros, to nothing by O_TRUNC; by name and while the file is open."""
    path = directory / "file"
    wanted = random.Random(3).randbytes(300_000)
    path.write_bytes(wanted)
    for length in (200_001, 250_000, 1, 4096, 0, 100_000):
        os.truncate(path, length)
        wanted = wanted[:length].ljust(length, b"\0")
        expect_content(path, wanted, f"truncate to {length}")
    with open(path, "r+b", buffering=0) as file:
        file.write(b"begin")
        file.truncate(3)
        file.truncate(10)
        expect(os.fstat(file.fileno()).st_size == 10, "an open file that was truncated has another length")
        expect(os.pread(file.fileno(), 20, 0) == b"beg" + bytes(7), "an open file that was truncated has another content")
    expect_content(path, b"beg" + bytes(7), "truncated while it was open")
    with open(path, "wb"):
        expect(path.stat().st_size == 0, "O_TRUNC leaves something")
    expect_content(path, b"", "O_TRUNC and nothing written")


def check_append_flag(directory: pathlib.Path) -> None:
    """O_APPEND applies to write() while the flag is set, and never to a shared mapping."""
    path = directory / "file"
    wanted = bytearray(8192)
    with open(path, "a+b", buffering=0) as file:
        file.truncate(len(wanted))
        with mmap.mmap(file.fileno(), 0) as memory:
            memory[:5] = wanted[:5] = b"first"
            memory.flush()
    expect_content(path, bytes(wanted), "a mapping of a file that is open with O_APPEND")
    with open(path, "r+b", buffering=0) as file, mmap.mmap(file.fileno(), 0) as memory:
        with open(path, "a+b", buffering=0) as other, mmap.mmap(other.fileno(), 0):
            memory[4096:4102] = wanted[4096:4102] = b"second"
            memory.flush()
    expect_content(path, bytes(wanted), "a mapping while another handle has O_APPEND")
    with open(path, "ab", buffering=0) as file:
        flags = fcntl.fcntl(file, fcntl.F_GETFL)
        fcntl.fcntl(file, fcntl.F_SETFL, flags & ~os.O_APPEND)
        os.pwrite(file.fileno(), b"third", 100)
        fcntl.fcntl(file, fcntl.F_SETFL, flags)
        os.write(file.fileno(), b"last")
    wanted[100:105] = b"third"
    expect_content(path, bytes(wanted) + b"last", "writes after fcntl has cleared and set O_APPEND")


def check_mmap(directory: pathlib.Path) -> None:
    """A shared mapping: other handles see what is written through it, and it sees what they write."""
    path = directory / "file"
    wanted = bytearray(random.Random(4).randbytes(300_000))
    path.write_bytes(wanted)
    with open(path, "r+b", buffering=0) as file, mmap.mmap(file.fileno(), 0) as memory:
        for at, piece in ((0, b"first"), (4094, b"over a page"), (299_998, b"zz")):
            memory[at:at + len(piece)] = piece
            wanted[at:at + len(piece)] = piece
        expect_content(path, bytes(wanted), "read while a mapping is written")
        memory.flush()
        os.pwrite(file.fileno(), b"by a write", 100_000)
        wanted[100_000:100_010] = b"by a write"
        expect(memory[100_000:100_010] == b"by a write", "a mapping misses what was written to the file")
        memory[200_000:200_004] = b"last"
        wanted[200_000:200_004] = b"last"
    expect_content(path, bytes(wanted), "after a mapping was closed")


def check_preallocate(directory: pathlib.Path) -> None:
    """posix_fallocate: the C library writes zeros itself where the file system has no call for it."""
    with open(directory / "file", "w+b", buffering=0) as file:
        file.write(b"begin")
        os.posix_fallocate(file.fileno(), 0, 300_000)
    expect_content(directory / "file", b"begin" + bytes(299_995), "posix_fallocate")


def check_two_descriptors(directory: pathlib.Path) -> None:
    """One of two descriptors of an open file is closed, as shells do it, and writing goes on."""
    with open(directory / "file", "wb", buffering=0) as file:
        for number in range(3):
            file.write(b"%d" % number)
            os.close(os.dup(file.fileno()))
            expect_content(directory / "file", b"012"[:number + 1], "after a second descriptor was closed")
    expect_content(directory / "file", b"012", "after the last descriptor was closed")


# Names and folders


def check_replace(directory: pathlib.Path) -> None:
    """os.replace: the new content has the name at once; an open file keeps the old one."""
    (directory / "a").write_bytes(b"old")
    (directory / "b").write_bytes(b"new one")
    with open(directory / "a", "rb") as old:
        os.replace(directory / "b", directory / "a")
        expect_content(directory / "a", b"new one", "after os.replace")
        expect(old.read() == b"old", "a file that was open before os.replace changed")
    expect(os.listdir(directory) == ["a"], f"after os.replace there are {os.listdir(directory)}")


def check_unlinked(directory: pathlib.Path) -> None:
    """An open file without a name is read and written on, and its name is free."""
    content = random.Random(5).randbytes(500_000)
    (directory / "file").write_bytes(content)
    with open(directory / "file", "r+b", buffering=0) as file:
        expect(file.read(1000) == content[:1000], "before unlink")
        (directory / "file").unlink()
        (directory / "file").write_bytes(b"another")
        expect(os.pread(file.fileno(), len(content), 0) == content, "a file that was unlinked while it was open changed")
        os.pwrite(file.fileno(), b"more", len(content))
        expect(os.pread(file.fileno(), 10, len(content) - 2) == content[-2:] + b"more", "writing to an unlinked file")
    expect_content(directory / "file", b"another", "the new file of that name")
    with tempfile.TemporaryFile(dir=directory) as file:
        file.write(content)
        file.seek(0)
        expect(file.read() == content, "a temporary file without a name")


def check_folders(directory: pathlib.Path) -> None:
    """mkdir, rmdir, rm -r. A folder stays when its last file goes."""
    good("mkdir", "-p", directory / "a/b/c")
    (directory / "a/b/c/file").write_bytes(b"")
    (directory / "a/b/c/file").unlink()
    expect((directory / "a/b/c").is_dir(), "a folder went with its last file")
    good("env", "-C", directory, "rmdir", "-p", "a/b/c")
    expect(os.listdir(directory) == [], "rmdir -p left a folder")
    make_tree(directory / "tree")
    good("rm", "-r", directory / "tree")
    expect(os.listdir(directory) == [], "rm -r left something")


def check_mv(directory: pathlib.Path) -> None:
    """A folder moves with all that is in it, also with a file that is being written, and over an empty folder."""
    with scratch() as local:
        make_tree(local / "tree")
        good("cp", "-a", local / "tree", directory / "tree")
        with open(directory / "tree" / "deep" / "new", "wb", buffering=0) as file:
            file.write(b"before ")
            good("mv", directory / "tree", directory / "moved")
            file.write(b"after")
        expect_content(directory / "moved" / "deep" / "new", b"before after", "written while its folder moved")
        (directory / "moved" / "deep" / "new").unlink()
        expect(os.listdir(directory) == ["moved"], f"after mv there are {os.listdir(directory)}")
        (directory / "into").mkdir()
        good("mv", directory / "moved", directory / "into")
        (directory / "tree").mkdir()
        os.rename(directory / "into" / "moved", directory / "tree")
        os.utime(directory / "tree" / "deep", ns=(LONG_AGO_NS, (local / "tree" / "deep").stat().st_mtime_ns))
        expect_same(local / "tree", directory / "tree", "after mv")


def check_symlinks(directory: pathlib.Path) -> None:
    (directory / "folder").mkdir()
    (directory / "folder" / "file").write_bytes(b"text")
    for name, target in (("relative", "folder/file"), ("absolute", f"{directory}/folder/file"), ("through", "to/file"), ("to", "folder"), ("nowhere", "no/" * 300),
                         ("loop", "loop")):
        (directory / name).symlink_to(target)
        expect(os.readlink(directory / name) == target, f"readlink {name}")
        expect((directory / name).lstat().st_size == len(target), f"the length of {name}")
    for name in ("relative", "absolute", "through", "to/file"):
        expect_content(directory / name, b"text", f"read through {name}")
    (directory / "relative").write_bytes(b"new")
    expect_content(directory / "folder" / "file", b"new", "written through a link")
    expect_error(errno.ENOENT, (directory / "nowhere").read_bytes, "a link to nothing is read")
    expect_error(errno.ELOOP, (directory / "loop").read_bytes, "a link to itself is read")
    (directory / "relative").unlink()
    expect((directory / "folder" / "file").exists(), "the file went with a link to it")


def check_attributes(directory: pathlib.Path) -> None:
    """chmod, chown and times to the nanosecond, on closed and open files, folders and links."""
    (directory / "file").write_bytes(b"text")
    (directory / "folder").mkdir()
    (directory / "link").symlink_to("file")
    for name in ("file", "folder"):
        for mode in (0o600, 0o777, 0o000, 0o1750):
            (directory / name).chmod(mode)
            expect(stat.S_IMODE((directory / name).stat().st_mode) == mode, f"chmod {mode:o} of a {name}")
        (directory / name).chmod(0o755)
    created_ns = (directory / "file").stat().st_mtime_ns
    os.utime(directory / "file", ns=(created_ns, LONG_AGO_NS))  # as tar -x does
    expect((directory / "file").stat().st_atime_ns > LONG_AGO_NS, "an unpacked file looks unused")
    for name in ("file", "folder", "link"):
        os.utime(directory / name, ns=(LONG_AGO_NS, LONG_AGO_NS), follow_symlinks=False)
        found = (directory / name).lstat().st_mtime_ns
        expect(found == LONG_AGO_NS, f"the time of a {name} was set to {LONG_AGO_NS} ns and is {found}")
        if os.geteuid() == 0:
            os.chown(directory / name, 1234, 4321, follow_symlinks=False)
            found_owner = ((directory / name).lstat().st_uid, (directory / name).lstat().st_gid)
            expect(found_owner == (1234, 4321), f"chown 1234:4321 of a {name} gives {found_owner}")
    with open(directory / "file", "ab", buffering=0) as file:
        file.write(b"more")
        expect(os.fstat(file.fileno()).st_mtime_ns != LONG_AGO_NS, "a write leaves the old time")
        os.utime(file.fileno(), ns=(LONG_AGO_NS + 1, LONG_AGO_NS + 1))
        os.fchmod(file.fileno(), 0o640)
    after = (directory / "file").stat()
    expect((after.st_mtime_ns, stat.S_IMODE(after.st_mode), after.st_size) == (LONG_AGO_NS + 1, 0o640, 8), f"set before the close, and then {after}")


def check_group_folder(directory: pathlib.Path) -> None:
    """What is made in a folder with the bit setgid belongs to the folder's group. Folders inherit the bit."""
    if os.geteuid() != 0:
        raise Skipped("only root belongs to every group")
    os.chown(directory, -1, 4321)
    directory.chmod(0o2775)
    (directory / "file").write_bytes(b"text")
    (directory / "link").symlink_to("file")
    (directory / "folder").mkdir()
    (directory / "folder" / "file").write_bytes(b"text")
    for name in ("file", "link", "folder", "folder/file"):
        expect((directory / name).lstat().st_gid == 4321, f"{name} belongs to group {(directory / name).lstat().st_gid}, and its folder to 4321")
    expect((directory / "folder").stat().st_mode & stat.S_ISGID != 0, "a folder did not inherit the bit setgid")


def names_in_pieces(directory: pathlib.Path) -> Iterator[str]:
    """The names in a folder, asked for a page at a time. The C library would ask for a megabyte where the file system likes large requests."""
    library = ctypes.CDLL(None, use_errno=True)
    piece = ctypes.create_string_buffer(4096)
    folder = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        while (length := library.getdents64(folder, piece, ctypes.c_size_t(len(piece)))) > 0:
            records = piece.raw[:length]
            while records:
                size = int.from_bytes(records[16:18], sys.byteorder)
                name = os.fsdecode(records[19:size].split(b"\0", 1)[0])
                if name not in (".", ".."):
                    yield name
                records = records[size:]
        expect(length == 0, f"getdents64: {os.strerror(ctypes.get_errno())}")
    finally:
        os.close(folder)


def check_listing(directory: pathlib.Path, times: int = 1) -> None:
    """ls -l shows each of many files once, and all can be removed while they are listed."""
    count = 2000 * times
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: (directory / f"file-{number:06}").write_bytes(bytes(number % 7)), range(count)))
    lines = [line.split() for line in good("ls", "-l", directory).splitlines()[1:]]
    expect([(words[-1], int(words[4])) for words in lines] == [(f"file-{number:06}", number % 7) for number in range(count)],
           f"ls -l of {count} files shows {len(lines)}, {len({words[-1] for words in lines})} of them different, or wrong lengths")
    for name in names_in_pieces(directory):
        (directory / name).unlink()
    expect(os.listdir(directory) == [], f"{len(os.listdir(directory))} of {count} files were not listed while others were removed")


def refuse_name(path: pathlib.Path, other: pathlib.Path) -> None:
    """All calls with a name that is too long. `other`: a file that is there."""
    calls: dict[str, Call] = {"open": path.read_bytes, "create": lambda: path.write_bytes(b""), "mkdir": path.mkdir, "stat": path.stat,
                              "symlink": lambda: path.symlink_to("a"), "rename": lambda: other.rename(path)}
    for words, call in calls.items():
        expect_error(errno.ENAMETOOLONG, call, f"{words} with a name of {len(path.name.encode())} bytes")


def check_names(directory: pathlib.Path) -> None:
    """Names of 255 bytes, with blanks, quotes and other alphabets are kept as they are. Longer ones are refused."""
    names = {"n" * 255, "\u00e9" * 127, " ", "-rf", "a'b\"c\\d", "*?[x]", "A", "a", "\u00e4", "a\u0308", "...", "%41", "\U0001f600"}
    for name in names:
        (directory / name).write_text(name, encoding="utf-8")
    expect(set(os.listdir(directory)) == names, f"names were lost or changed: {set(os.listdir(directory)) ^ names}")
    for name in names:
        expect_content(directory / name, name.encode(), f"the file {name!r}")
    for name in ("n" * 256, "n" * 300, "\u00e9" * 128):
        refuse_name(directory / name, directory / "a")


def check_errors(directory: pathlib.Path) -> None:
    """Errors have the names that POSIX gives them."""
    file, full, empty, none = (directory / name for name in ("file", "full", "empty", "none"))
    file.write_bytes(b"")
    (full / "sub").mkdir(parents=True)
    empty.mkdir()
    refused: tuple[tuple[int, str, Call], ...] = (
        (errno.ENOENT, "read a file that is not there", none.read_bytes), (errno.ENOENT, "remove a file that is not there", none.unlink),
        (errno.ENOENT, "mkdir in a folder that is not there", (none / "a").mkdir), (errno.ENOENT, "rename what is not there", lambda: none.rename(directory / "a")),
        (errno.ENOTEMPTY, "rmdir of a full folder", full.rmdir), (errno.ENOTEMPTY, "rename a folder over a full one", lambda: empty.rename(full)),
        (errno.EISDIR, "write to a folder", lambda: full.write_bytes(b"")), (errno.EISDIR, "unlink a folder", full.unlink),
        (errno.EISDIR, "rename a file over a folder", lambda: file.rename(empty)), (errno.ENOTDIR, "rename a folder over a file", lambda: empty.rename(file)),
        (errno.ENOTDIR, "rmdir of a file", file.rmdir), (errno.ENOTDIR, "a file in a file", (file / "a").read_bytes), (errno.ENOTDIR, "list a file", lambda: os.listdir(file)),
        (errno.EEXIST, "mkdir over a file", file.mkdir), (errno.EEXIST, "mkdir over a folder", full.mkdir), (errno.EEXIST, "symlink over a file", lambda: file.symlink_to("a")),
        (errno.EEXIST, "create with O_EXCL what is there", lambda: os.open(file, os.O_CREAT | os.O_EXCL)),
        (errno.EINVAL, "rename a folder into itself", lambda: full.rename(full / "sub" / "a")), (errno.EINVAL, "readlink of a file", lambda: os.readlink(file)))
    for number, words, call in refused:
        expect_error(number, call, words)
    expect(sorted(os.listdir(directory)) == ["empty", "file", "full"], "refused operations changed something")


def check_space(directory: pathlib.Path) -> None:
    """df: programs that ask for room before they write must find some."""
    space = os.statvfs(directory)
    expect(0 < space.f_bavail <= space.f_bfree <= space.f_blocks, f"statvfs: {space}")
    expect(space.f_namemax == 255, f"statvfs: names of {space.f_namemax} bytes")
    good("df", directory)
