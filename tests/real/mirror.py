#!/usr/bin/env python3
"""dfs mirror, dfs cp -r, and the diff, du and restore of snapshots. rsync judges whether two trees are equal."""

from __future__ import annotations

import concurrent.futures
import glob
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from typing import Any

import harness
from accounts import auth, login
from harness import Cluster, Skipped, expect, program, run, wait_until
from mount_rig import Mount, expect_content, read, skip_without_fuse, write

COVERS = ["apps/cli/snapshot/*", "apps/cli/sync/*", "apps/cli/transfer/cmd_cp.c", "core/sync/*"]
TIER = "gate"

MB = 1000 * 1000
DOCS = "/usr/share/doc"
DOCS_FILES = int(os.environ.get("DFS_MIRROR_FILES", "400"))
DOCS_BYTES = DOCS_FILES * 30000
KILLS = 20
ACL = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", tag, rights, who & 0xffffffff) for tag, rights, who in (
    (1, 6, -1), (2, 4, 1234), (4, 4, -1), (16, 4, -1), (32, 0, -1)))


def new_cluster() -> Cluster:
    return Cluster(data=1, config=[harness.NEVER_EVICTS, "replication=1"])


def rsync(*words: str) -> str:
    if shutil.which("rsync") is None:
        raise Skipped("rsync is not installed")
    code, out, err = run("rsync", "-aHAX", "--modify-window=-1", *words)
    expect(code == 0, f"rsync {' '.join(words)}: exit {code}: {err.decode()}")
    return str(out.decode(errors="replace"))


def expect_equal(original: str, copy: str) -> None:
    differences = rsync("-nci", "--delete", original + "/", copy + "/")
    expect(differences == "", f"{copy} differs from {original}:\n{differences[:2000]}")


def lines(cluster: Cluster, *words: str) -> list[Any]:
    return [json.loads(line) for line in cluster.good(*words, "--json").splitlines()]


def to(other: Cluster, target: str = "backup") -> tuple[str, ...]:
    return (target, "--to-profile", other.path("profile.json"))


def stored_bytes(cluster: Cluster) -> int:
    return sum(replica.size for replica in cluster.replicas())


def add_docs(top: str) -> None:
    files = size = 0
    for name in sorted(os.listdir(DOCS)) if os.path.isdir(DOCS) else []:
        sizes = [os.lstat(f"{at}/{file}").st_size for at, _, names in os.walk(f"{DOCS}/{name}") for file in names]
        if files + len(sizes) <= DOCS_FILES and size + sum(sizes) <= DOCS_BYTES:
            rsync(f"{DOCS}/{name}", f"{top}/doc/")
            files, size = files + len(sizes), size + sum(sizes)


def add_oddities(top: str) -> None:
    os.makedirs(f"{top}/odd/empty")
    os.makedirs(f"{top}/far")
    write(f"{top}/odd/linked", b"one inode")
    os.link(f"{top}/odd/linked", f"{top}/far/linked")
    write(f"{top}/odd/nothing", b"")
    write(os.fsdecode(os.fsencode(top) + b"/odd/\xff\n\x1b"), b"an odd name")
    os.symlink(b"../\xfe", os.fsencode(f"{top}/odd/symlink"))
    os.mkfifo(f"{top}/odd/fifo")
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(f"{top}/odd/socket")
    with open(f"{top}/odd/sparse", "wb") as file:
        file.seek(20 * MB)
        file.write(os.urandom(300000))
        file.truncate(30 * MB)
    write(f"{top}/odd/large", os.urandom(3 * MB))
    os.setxattr(f"{top}/odd/large", "user.tag", b"\0\1")
    os.setxattr(f"{top}/odd/large", "system.posix_acl_access", ACL)
    os.setxattr(f"{top}/odd", "system.posix_acl_default", ACL)
    os.setxattr(f"{top}/far", "user.tag", b"far")
    os.utime(f"{top}/odd/nothing", ns=(0, -1234567890))
    if os.geteuid() == 0:
        os.chown(f"{top}/odd/nothing", 1234, 5678)
    os.chmod(f"{top}/odd/nothing", 0o4550)


def change_oddities(top: str) -> None:
    os.rename(f"{top}/odd", f"{top}/moved")  # far/linked stays in a directory that no diff reads
    os.symlink("far", f"{top}/odd")
    with open(f"{top}/moved/large", "r+b") as file:
        file.seek(MB)
        file.write(b"edit")
    os.removexattr(f"{top}/moved/large", "user.tag")
    with open(f"{top}/moved/sparse", "r+b") as file:
        file.truncate(20 * MB + 100000)
        file.seek(25 * MB)
        file.write(b"after a new hole")
    os.rmdir(f"{top}/moved/empty")
    write(f"{top}/moved/empty", b"was a directory")


def change_at_random(top: str, draw: random.Random) -> None:
    files = sorted(os.path.join(at, name) for at, _, names in os.walk(f"{top}/doc") for name in names)
    files = [path for path in files if not os.path.islink(path)]
    for number, path in enumerate(draw.sample(files, min(len(files), 18))):
        if number % 6 == 0:
            write(path, draw.randbytes(50000), "ab")
        elif number % 6 == 1:
            os.remove(path)
        elif number % 6 == 2:
            os.rename(path, f"{top}/doc/renamed-{draw.getrandbits(32)}")
        elif number % 6 == 3:
            os.link(path, f"{top}/doc/linked-{draw.getrandbits(32)}")
        elif number % 6 == 4:
            os.chmod(path, 0o600)
        else:
            os.setxattr(path, "user.round", draw.randbytes(4))
    directories = sorted(entry.path for entry in os.scandir(f"{top}/doc") if entry.is_dir(follow_symlinks=False))
    if directories:
        os.rename(draw.choice(directories), f"{top}/doc/moved-{draw.getrandbits(32)}")
    write(f"{top}/doc/new-{draw.getrandbits(32)}", draw.randbytes(300000))


def start_mirror(cluster: Cluster, *words: str) -> subprocess.Popen[bytes]:
    process = subprocess.Popen([program("dfs"), "mirror", "data", *words], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")})
    cluster.children.append(process)
    return process


def kill_mirror(cluster: Cluster, target: tuple[str, ...], after_s: float, *words: str) -> bool:
    """Whether the run was still going on."""
    process = start_mirror(cluster, *target, *words)
    try:
        process.wait(after_s)
    except subprocess.TimeoutExpired:
        process.kill()
    _, err = process.communicate(timeout=harness.COMMAND_S)
    expect(process.returncode in (0, -signal.SIGKILL), f"exit {process.returncode}: {err.decode()}")
    return process.returncode != 0


def fill_and_kill(source: Cluster, top: str, targets: list[tuple[str, ...]], expected: str) -> list[str]:
    """Takes snapshots of a changing tree, and kills each mirror KILLS times. Returns their names."""
    draw = random.Random(1)
    names: list[str] = []
    kills = [0] * len(targets)
    while min(kills) < KILLS:
        if names:
            change_at_random(top, draw)
        if len(names) == 2:
            change_oddities(top)
        names.append(f"s{len(names)}")
        source.good("snapshot", "create", "data", names[-1])
        rsync("-S", top + "/", f"{expected}/{names[-1]}/")
        for at, target in enumerate(targets):
            # Each run gets longer than the one before, until one finishes, so every phase is hit at any speed.
            after_s = draw.uniform(0.02, 0.05)
            while kills[at] < KILLS * len(names) / 4 + 4 and kill_mirror(source, target, after_s):
                kills[at] += 1
                after_s *= draw.uniform(1.3, 2.2) if len(names) == 1 else draw.uniform(1.1, 1.7)
    return names


@harness.tier("soak")
def test_killed_mirrors_survive_the_source() -> None:
    with new_cluster() as second, new_cluster() as third:
        local, expected = second.file("local"), second.file("expected")
        os.mkdir(expected)
        with new_cluster() as source:
            with Mount(source) as mount:
                os.makedirs(mount.file("data/doc"))
                add_docs(mount.file("data"))
                add_oddities(mount.file("data"))
                names = fill_and_kill(source, mount.file("data"), [(local, "--local"), to(second)], expected)
            for target in ((local, "--local"), to(second)):
                expect(lines(source, "mirror", "data", *target, "--verify")[-1] == {"verified": names[-1]}, "verify")

        expect(sorted(name for name in os.listdir(local) if name[0] != ".") == sorted(names), str(os.listdir(local)))
        with Mount(second) as mount:
            for name in names:
                expect_equal(f"{expected}/{name}", f"{local}/{name}")
                expect_equal(f"{expected}/{name}", mount.file("backup/tree/.snapshots", name))
            for top in (f"{local}/s0", mount.file("backup/tree/.snapshots/s0")):
                expect(os.stat(f"{top}/odd/sparse").st_blocks * 512 < MB, f"{top} has filled the holes")

        # The procedures of docs/mirror.md.
        last = names[-1]
        second.good("mirror", "backup/tree", *to(third, "data"), "--adopt", "--verify")
        third.good("put", "-r", "--archive", "--update", f"{local}/{last}", "from-disk")
        with Mount(third) as mount:
            expect_equal(f"{expected}/{last}", mount.file("data"))
            expect_equal(f"{expected}/{last}", mount.file("from-disk"))


def test_the_manuals_repair_restores_lost_files() -> None:
    """A lost file keeps its size and time."""
    with open(os.path.abspath(f"{__file__}/../../../docs/mirror.md"), encoding="utf-8") as page:
        command, = (line.split() for line in page if line.startswith("dfs put -r --repair"))
    with new_cluster() as cluster:
        source, content = cluster.file("source"), b"precious" * 600
        os.mkdir(source)
        write(f"{source}/thesis", content)
        write(f"{source}/other", b"intact")
        cluster.good("put", "-r", source, "projects")
        cluster.good("snapshot", "create", "projects", "NAME")
        cluster.good("mirror", "projects", cluster.file("mirror"), "--local")
        cluster.stop("d1")
        for replica in cluster.replicas():
            if b"precious" in replica.read():
                replica.destroy()
        cluster.up()
        wait_until(lambda: b"thesis" in cluster.dfs("fsck")[1], 10, "dfs fsck lists the lost file")
        cluster.good(*(word.replace("/srv/mirror", cluster.file("mirror")) for word in command[1:]))
        expect(cluster.good("get", "projects/thesis", "-") == content, "the lost file has other content")
        expect(cluster.good("get", "projects/other", "-") == b"intact", "the intact file has other content")


def test_only_changes_are_transferred() -> None:
    size = int(os.environ.get("DFS_MIRROR_BYTES", 130 * MB))
    with new_cluster() as source, new_cluster() as second, Mount(source) as mount:
        local = source.file("local")
        source.good("put", source.random_file("large", size), "data/a")

        def mirror(name: str, most: int) -> None:
            source.good("snapshot", "create", "data", name)
            for target in ((local, "--local"), to(second)):
                before = stored_bytes(second)
                done = source.json("mirror", "data", *target)
                expect(done["transferred"] <= most, f"{target}: {done}")
                expect(stored_bytes(second) - before <= 1.01 * most + 100000, "stored too much")

        mirror("first", size)
        with open(mount.file("data/a"), "r+b") as file:
            file.seek(size // 2 + 1)
            file.write(os.urandom(4096))
        mirror("edit", MB)
        os.renames(mount.file("data/a"), mount.file("data/new/b"))
        mirror("rename", 0)
        expect(os.path.samefile(f"{local}/edit/a", f"{local}/rename/new/b"), "the renamed file takes space twice")
        for target in ((local, "--local"), to(second)):
            source.good("mirror", "data", *target, "--verify")
        expect(harness.digest(f"{local}/first/a") == harness.digest(source.file("large")), "the base was written to")


def test_large_file_resumes_and_runs_exclude_each_other() -> None:
    with new_cluster() as source, new_cluster() as second:
        local = source.file("local")
        source.good("put", source.random_file("large", 119 * MB), "data/a")
        source.good("snapshot", "create", "data", "s")

        def has_part(target: tuple[str, ...]) -> bool:
            if target[0] == local:
                return os.path.isdir(f"{local}/.staging") and len(os.listdir(f"{local}/.staging")) > 1
            return bool(second.dfs("ls", "backup/staging/")[1].strip())

        for target in ((local, "--local"), to(second)):
            process = start_mirror(source, *target, "--bandwidth", "20MB/s")
            wait_until(lambda: has_part(target) or process.poll() is not None, 10, "a part is staged")
            process.kill()
            process.wait()
            done = source.json("mirror", "data", *target) if process.returncode != 0 else {"transferred": 0}
            expect(done["transferred"] <= 59 * MB, f"{target} started over: {done}")
            source.good("mirror", "data", *target, "--verify")

        source.good("put", source.random_file("small", 50 * MB), "data/b")
        source.good("snapshot", "create", "data", "t")
        for target, has_begun in (((local, "--local"), lambda: os.path.exists(f"{local}/.partial")),
                                  (to(second), lambda: b'"pid":0' not in second.good("get", "backup/lock", "-"))):
            process = start_mirror(source, *target, "--bandwidth", "1KB/s")
            wait_until(has_begun, 10, "the first run has begun")
            source.bad(3, "LOCKED", "mirror", "data", *target)
            process.terminate()
            expect(process.wait(harness.COMMAND_S) == 3, f"an interrupted run has exit code {process.returncode}")
            source.good("mirror", "data", *target, "--verify")


def test_names_retention_and_damage() -> None:
    with new_cluster() as source, new_cluster() as second:
        local = source.file("local")
        targets = ((local, "--local"), to(second))
        source.good("put", "-", "data/a", stdin=b"old")
        source.good("put", "-", "data/x/inside", stdin=b"inside")
        source.good("put", "-", "data/x", stdin=b"beside")
        source.good("put", "-", "data/x.dfs-file", stdin=b"in the way")
        source.good("put", "-", "data/y/inside", stdin=b"inside")
        source.good("set", "data/a", "color=blue")
        source.good("snapshot", "create", "data", "daily")
        source.good("snapshot", "create", "data", "other")
        for target in targets:
            expect(source.json("mirror", "data", *target, "--only", "d")["copied"] == "daily", "--only")
        expect_content(f"{local}/daily/x.dfs-file", b"beside")
        expect_content(f"{local}/daily/x.dfs-file.dfs-file", b"in the way")
        expect(os.stat(local).st_mode & 0o777 == 0o700, "others can enter the target")
        expect(b"blue" in second.good("stat", "backup/tree/a"), "a property is lost")

        second.good("put", "-", "backup/tree/stray", stdin=b"stray")
        source.good("snapshot", "delete", "data", "daily")
        source.good("put", "-", "data/a", stdin=b"new")
        source.good("ln", "-s", "nowhere", "link")
        source.good("rm", "data/x")
        source.good("mv", "link", "data/x")
        time.sleep(1.1)
        source.good("snapshot", "create", "data", "daily")
        for target in targets:
            code, out, err = source.dfs("mirror", "data", *target, "--only", "d", "--keep", "1s", "--discard", "--json")
            made, removed = map(json.loads, out.splitlines())
            expect((code, err, removed) == (0, b"", {"removed": "daily"}), f"{out!r} {err!r}")
            expect((made["added"], made["modified"], made["transferred"]) == (0, 2, 3), f"{made}")
            expect(made["copied"] == f"daily-{made['tick']}", f"a reused name: {made}")
        second.bad(3, "NOT_FOUND", "stat", "backup/tree/stray")
        expect(not os.path.exists(f"{local}/daily"), "the expired copy is still there")

        # Damage is found, a symbolic link in the base is not followed, and what the base lacks is transferred again.
        base = f"{local}/{made['copied']}"
        write(f"{base}/a", b"bad")
        write(f"{base}/y/extra", b"extra")
        code, _, err = source.dfs("mirror", "data", local, "--local", "--only", "d", "--verify")
        expect(code == 1 and b"a: the copy differs" in err and b"y/extra: only the copy" in err, f"{code}: {err!r}")
        os.remove(f"{base}/a")
        os.rename(f"{base}/y", source.file("outside"))
        os.symlink(source.file("outside"), f"{base}/y")
        source.good("put", "-", "data/a/inside", stdin=b"a directory beside a file")
        source.good("snapshot", "create", "data", "healed")
        for target in targets:
            source.good("mirror", "data", *target, "--only", "h", "--verify")
        expect(os.stat(source.file("outside/inside")).st_nlink == 1, "a symbolic link was followed")


def test_verify_hard_links() -> None:
    with new_cluster() as cluster:
        local = cluster.file("copies")
        cluster.good("put", "-", "data/a", stdin=b"the same bytes")
        cluster.good("ln", "data/a", "data/linked")
        cluster.good("cp", "data/a", "data/separate")
        cluster.good("snapshot", "create", "data", "first")
        cluster.good("mirror", "data", local, "--local", "--verify")

        os.remove(f"{local}/first/linked")
        shutil.copy2(f"{local}/first/a", f"{local}/first/linked")
        os.remove(f"{local}/first/separate")
        os.link(f"{local}/first/a", f"{local}/first/separate")
        code, _, err = cluster.dfs("mirror", "data", local, "--local", "--verify")
        expect(code == 1 and b"linked: the original is a hard link" in err and b"separate: the copy is a hard" in err,
               f"{code}: {err!r}")

        # The manual's remedy is to delete what was reported.
        os.remove(f"{local}/first/linked")
        os.remove(f"{local}/first/separate")
        cluster.good("snapshot", "create", "data", "second")
        cluster.good("mirror", "data", local, "--local", "--verify")


def account(cluster: Cluster, name: str, scope: str) -> str:
    """Returns its profile."""
    password, profile = cluster.file("password"), str(cluster.file(f"{name}/profile.json"))
    write(password, b"correct horse\n")
    expect(auth(cluster, "user", "add", name, "--scope", scope, "--password-file", password)[0] == 0, "user add")
    expect(login(cluster, name, password, profile)[0] == 0, "login")
    return profile


def test_least_rights_and_takeover() -> None:
    with new_cluster() as source, new_cluster() as second:
        reader = account(source, "reader", "r:/data")
        target = ("mirrors/data", "--to-profile", account(second, "writer", "rw:/mirrors/data"))
        source.good("put", "-", "data/a", stdin=b"a")
        source.good("snapshot", "create", "/", "s")
        source.good("mirror", "data", *target, "--verify", profile=reader)
        source.bad(3, "DENIED", "mirror", "/", source.file("all"), "--local", profile=reader)
        source.good("mirror", "/", source.file("all"), "--local", "--verify")

        # A run that hangs loses the lock, and stops when it is resumed.
        source.good("put", source.random_file("large", 20 * MB), "data/a")
        source.good("snapshot", "create", "/", "t")
        process = start_mirror(source, *target, "--bandwidth", "1KB/s")
        wait_until(lambda: json.loads(second.good("get", "mirrors/data/state", "-"))["working"], 10, "the run begins")
        process.send_signal(signal.SIGSTOP)
        wait_until(lambda: source.dfs("mirror", "data", *target)[0] == 0, 20, "another run takes over")
        process.send_signal(signal.SIGCONT)
        _, err = process.communicate(timeout=harness.COMMAND_S)
        expect(process.returncode == 3 and b"LOCKED" in err, f"exit {process.returncode}: {err!r}")
        source.good("mirror", "data", *target, "--verify")


def copied(cluster: Cluster, *words: str) -> list[str]:
    return [event["copied"] for event in lines(cluster, "mirror", *words) if "copied" in event]


def test_older_snapshots_are_copied_too() -> None:
    with new_cluster() as cluster:
        for name in ("v1", "v10", "w"):
            time.sleep(1.1 * (name == "w"))  # for --keep
            cluster.good("put", "-", "data/a", stdin=name.encode())
            cluster.good("snapshot", "create", "data", name)
        for target in ((cluster.file("local"), "--local"), to(cluster)):
            expect(copied(cluster, "data", *target, "--only", "w") == ["w"], "--only")
            events = lines(cluster, "mirror", "data", *target, "--only", "v1", "--verify")
            expect([event["copied"] for event in events[:2]] == ["v10", "v1"], f"{events}")
            expect(events[2:] == [{"verified": "v10"}, {"verified": "v1"}], f"{events}")
        cluster.good("snapshot", "delete", "backup/tree", "v10")
        expect(copied(cluster, "data", *to(cluster)) == ["v10"], "a deleted copy has not come back")
        expect(cluster.good("get", "backup/tree/.snapshots/v10/a", "-") == b"v10", "wrong content")
        time.sleep(1.1)
        expect(lines(cluster, "mirror", "data", *to(cluster), "--only", "w", "--keep", "1s") == [], "--only is ignored")
        removed = lines(cluster, "mirror", "data", *to(cluster), "--keep", "1s")
        expect(removed == [{"removed": "v1"}, {"removed": "v10"}], f"{removed}")
        expect(lines(cluster, "mirror", "data", *to(cluster), "--keep", "1s") == [], "an expired copy has come back")


def keep_many_copies(scope: str, count: int) -> None:
    """The mirror reaches `count` copies, and from then on loses only those that --keep has let expire."""
    def copy(numbers: range, *options: str) -> list[str]:
        """Returns what it has removed."""
        for number in numbers:
            if number % 100 == 0:
                source.good("put", "-", "data/a", stdin=b"%d" % number)
            source.good("snapshot", "create", "data", f"hourly-{number}")
        events = lines(source, "mirror", "data", *target, "--only", "hourly", *options)
        expect(sum("copied" in event for event in events) == len(numbers), f"{numbers}: {events}")
        return [event["removed"] for event in events if "copied" not in event]

    with new_cluster() as source, new_cluster() as second:
        profile = account(second, "writer", scope)
        target = ("mirrors/data", "--to-profile", profile)
        copy(range(2))
        between = time.time()
        time.sleep(2)
        for first in range(2, count, 250):  # the source's account may have only 256 snapshots
            batch = range(first, min(first + 250, count))
            expect(copy(batch, "--keep", "90d", "--every", "1h") == [], "a copy was removed early")
            for number in range(first - 1, batch.stop - 1):
                source.good("snapshot", "delete", "data", f"hourly-{number}")
        second.good("snapshot", "create", "mirrors/data", "ordinary", profile=profile)
        source.good("snapshot", "create", "data", "hourly-last")
        events = lines(source, "mirror", "data", *target, "--keep", f"{int((time.time() - between - 1.5) * 1000)}ms")
        expect([event.get("copied") or event["removed"] for event in events]
               == ["hourly-0", "hourly-1", "hourly-last"], f"{events}")
        listed = set(re.findall(r"hourly-(\d+)", second.good("ls", "mirrors/data/tree/.snapshots").decode()))
        expect(listed == set(map(str, range(2, count))), f"the target has {len(listed)} copies")
        for number in range(2, count, 100):
            expect(second.good("get", f"mirrors/data/tree/.snapshots/hourly-{number}/a", "-") == b"%d" % (number - 2),
                   f"the copy {number} differs")


@harness.tier("soak")
def test_the_manuals_timer_keeps_90_days() -> None:
    keep_many_copies("rw:/mirrors", 90 * 24 + 4)


@harness.tier("soak")
def test_protected_copies_exceed_a_directorys_limit() -> None:
    keep_many_copies("rwa:/", 1030)


@harness.tier("soak")
def test_limit_of_copies() -> None:
    """Copies do not count as the account's snapshots, and options that need too many are named at once."""
    with new_cluster() as cluster:
        profile = account(cluster, "writer", "rw:/mirrors")
        cluster.good("put", "-", "data/a", stdin=b"a")
        cluster.good("mkdir", "-p", "mirrors/other")
        for number in range(256):
            cluster.good("snapshot", "create", "mirrors/other", f"s{number}", profile=profile)
        cluster.bad(3, "QUOTA_EXCEEDED", "snapshot", "create", "mirrors/other", "more", profile=profile)
        for number, (options, advice) in enumerate((("--every 1h --keep 1y", None), ("--every 1d", None),
                                                    ("--every 1h --keep 2y", b"shorten"), ("--every 1h", b"add"))):
            cluster.good("snapshot", "create", "data", f"s{number}")
            code, out, err = cluster.dfs("mirror", "data", "mirrors/data", "--to-profile", profile, *options.split())
            expect(code == 0 and out.startswith(b"copied") and b"removed s" not in out, f"{options}: {out!r} {err!r}")
            expect(b"16,384 copies; %s --keep" % advice in err if advice else b"limit" not in err, f"{err!r}")


def test_first_run_outlasts_old_snapshots() -> None:
    with new_cluster() as cluster:
        local = cluster.file("local")
        cluster.good("put", cluster.random_file("old", MB), "data/a")
        for name in ("expires", "old1", "old2"):
            cluster.good("snapshot", "create", "data", name)
        cluster.good("put", cluster.random_file("new", 20 * MB), "data/a")
        cluster.good("snapshot", "create", "data", "new")
        process = start_mirror(cluster, local, "--local", "--bandwidth", "5MB/s", "--json")
        wait_until(lambda: os.path.exists(f"{local}/.partial") or os.path.exists(f"{local}/new"), 10, "it has begun")
        process.send_signal(signal.SIGSTOP)
        cluster.good("snapshot", "delete", "data", "expires")
        process.send_signal(signal.SIGCONT)
        out, err = process.communicate(timeout=harness.COMMAND_S)
        done = [(event["copied"], event["transferred"]) for event in map(json.loads, out.splitlines())]
        expect(process.returncode == 0 and done[:3] == [("new", 20 * MB), ("old2", MB), ("old1", 0)], f"{done} {err!r}")


def test_equal_names_of_snapshots() -> None:
    with new_cluster() as cluster:
        ann, local = account(cluster, "ann", "rw:/home/ann"), cluster.file("local")
        cluster.good("put", "-", "home/ann/f", stdin=b"good")
        cluster.good("snapshot", "create", "home", "nightly", "--protect")
        cluster.good("put", "-", "home/ann/f", stdin=b"evil", profile=ann)
        cluster.good("snapshot", "create", "home/ann", "nightly", profile=ann)
        listed = cluster.json("snapshot", "list", "home/ann")["snapshots"]
        expect([one["path"] for one in listed] == ["home", "home/ann"], f"{listed}")
        cluster.bad(3, "hides a protected one of /home", "snapshot", "restore", "home/ann", "nightly")
        expect(copied(cluster, "home/ann", local, "--local") == [f"nightly-{listed[1]['tick']}", "nightly"], "both")
        expect_content(f"{local}/nightly/f", b"good")
        expect([one["bytes"] for one in lines(cluster, "snapshot", "du", "home/ann")] == [4, 0], "du confuses them")

        # The snapshots of the target's own cluster are no copies.
        cluster.good("mirror", "home/ann", *to(cluster))
        cluster.good("snapshot", "create", "/", "weekly")
        cluster.bad(3, "begins with", "mirror", "backup/tree", cluster.file("back"), "--local", "--only", "weekly")


def test_real_entries_named_snapshots() -> None:
    with new_cluster() as cluster:
        inside = {"a": "/.snapshots/x", "b": "/.snapshots"}
        for name in inside:
            cluster.good("put", "-", f"data/{name}/old", stdin=b"old")
        cluster.good("snapshot", "create", "data", "without")
        for name, path in inside.items():
            cluster.good("put", "-", f"new{path}", stdin=b"real")
            cluster.good("rm", "-r", "--yes", f"data/{name}")
            cluster.good("mv", "new", f"data/{name}")
        cluster.good("snapshot", "create", "data", "with")
        cluster.good("mirror", "data", *to(cluster), "--verify")
        cluster.good("snapshot", "restore", "data", "without")
        cluster.good("snapshot", "restore", "data", "with")
        for name, path in inside.items():
            expect(cluster.good("get", f"data/{name}{path}", "-") == b"real", f"{name}{path} was not restored")
        cluster.bad(3, "READ_ONLY", "mv", "--if-absent", "data/b", "data/.snapshots")

        # A copy cannot have one at its top, but that does not keep newer snapshots from being copied.
        cluster.good("mirror", "data/a", *to(cluster, "top"), "--only", "without")
        cluster.good("snapshot", "restore", "data", "without")
        cluster.good("snapshot", "create", "data", "with-none")
        code, out, err = cluster.dfs("mirror", "data/a", *to(cluster, "top"), "--only", "with")
        expect(code == 3 and b'"with" is incomplete' in err and b"copied with-none" in out, f"{code}: {out!r} {err!r}")


def test_restore_keeps_what_belongs_to_a_directory() -> None:
    with new_cluster() as cluster:
        cluster.good("put", "-", "data/a", stdin=b"a")
        cluster.good("snapshot", "create", "data", "s")
        for what, command in (("a quota", ("quota", "set", "data/new", "--size", "1MB")),
                              ("snapshots of its own", ("snapshot", "create", "data/new", "own"))):
            cluster.good("put", "-", "data/new/b", stdin=b"b")
            cluster.good(*command)
            code, _, err = cluster.dfs("snapshot", "restore", "data", "s")
            expect(code == 3 and what.encode() in err and b"nothing was changed" in err, f"exit {code}: {err!r}")
            expect(cluster.good("get", "data/new/b", "-") == b"b", "the directory was emptied")
            cluster.good("mv", "data/new", f"aside-{command[0]}")
            cluster.good("snapshot", "restore", "data", "s")


def test_restore_fits_a_quota() -> None:
    with new_cluster() as cluster:
        large = cluster.random_file("large", 900000)
        cluster.good("put", large, "data/a")
        cluster.good("put", "-", "data/z", stdin=b"z")
        cluster.good("quota", "set", "data", "--size", "1MB")
        cluster.good("snapshot", "create", "data", "s")
        cluster.good("put", "-", "data/a", stdin=b"a")
        cluster.good("put", large, "data/z")
        cluster.good("snapshot", "restore", "data", "s")
        expect(cluster.good("snapshot", "diff", "data", "s") == b"", "the restore is incomplete")


def test_unreadable_file() -> None:
    with new_cluster() as source:
        local = source.file("local")
        source.good("put", "-", "data/lost", stdin=b"lost")
        replica, = source.replicas()
        replica.destroy()
        source.good("put", "-", "data/good", stdin=b"good")
        source.good("snapshot", "create", "data", "s")
        source.set("profile", "request_timeout", "5s")
        code, _, err = source.dfs("mirror", "data", local, "--local")
        expect(code == 3 and b"mirror lost" in err and b"incomplete" in err, f"exit {code}: {err!r}")
        expect(not os.path.exists(f"{local}/s"), "an incomplete copy was published")
        expect_content(f"{local}/s.incomplete/good", b"good")
        source.good("rm", "data/lost")
        wait_until(lambda: b"  data/.snapshots/s/lost" in source.dfs("fsck", "--snapshots")[1], 30, "fsck names it")


def test_diff_du_restore_and_cp() -> None:
    with new_cluster() as cluster:
        with Mount(cluster) as mount:
            top, before, after = mount.file("data"), cluster.file("before"), cluster.file("after")
            add_oddities(top)
            write(f"{top}/shared", b"old")
            os.link(f"{top}/shared", mount.file("outside"))
            cluster.good("snapshot", "create", "data", "a")
            rsync(top + "/", before)
            change_oddities(top)
            write(f"{top}/shared", b"new")
            os.chmod(f"{top}/far", 0o700)
            cluster.good("snapshot", "create", "data", "b")
            rsync(top + "/", after)

            diff = cluster.good("snapshot", "diff", "data", "a", "b").decode().splitlines()
            expect({"M far/", "+ moved/", "+ moved/empty", "- odd/empty/", "+ odd", "M shared"} <= set(diff), f"{diff}")
            expect(len(diff) == 23 and "M far/linked" not in diff, f"{diff}")
            expect(cluster.good("snapshot", "diff", "data", "b") == b"", "the live tree differs from its snapshot")
            expect(lines(cluster, "snapshot", "diff", "data", "b", "a")[0] == {"change": "M", "path": "far/"}, "--json")
            used = lines(cluster, "snapshot", "du", "data")
            expect(200000 <= used[0]["bytes"] < MB and used[0]["files"] == 3 and used[1]["bytes"] == 0, f"du: {used}")

            blocks = sorted(cluster.stored())
            cluster.good("cp", "-r", "--share-all", "data", "copy")
            cluster.good("cp", "-r", "--share-all", "data/.snapshots/a", "outside", "copy/far")
            code, out, err = cluster.dfs("snapshot", "restore", "data", "a", "--json")
            expect((code, err) == (0, b""), f"exit {code}: {err!r}")
            undo = json.loads(out)["undo"]
            expect(set(cluster.stored()) <= set(blocks), "restore or cp -r has moved data")
            expect_equal(before, top)
            expect_equal(before, mount.file("copy/far/a"))
            expect(read(mount.file("outside")) == b"new", "restore has written to a hard link outside")
            cluster.good("snapshot", "restore", "data", undo)
            expect_equal(after, top)
            cluster.good("cp", "-r", "data", "second")
            expect_equal(after, mount.file("second"))

            cluster.good("rm", "-r", "--yes", "data/moved")
            cluster.good("snapshot", "restore", "data", "b", "moved/large")
            expect(os.listdir(f"{top}/moved") == ["large"], "restore has not kept to its path")
            cluster.good("snapshot", "restore", "data", "b", "moved")
            expect(read(f"{top}/moved/sparse") == read(f"{after}/moved/sparse"), "the directory was not restored")


def test_attributes_that_are_easily_lost() -> None:
    if os.geteuid() != 0:
        raise Skipped("only root can set a file capability")
    capability = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)
    with new_cluster() as cluster, Mount(cluster) as mount:
        top = mount.file("data")
        os.mkdir(top)
        write(f"{top}/program", b"code")
        os.setxattr(f"{top}/program", "security.capability", capability)
        write(f"{top}/tagged", b"content")
        os.setxattr(f"{top}/tagged", "user.large", bytes(4050))  # more than ext4 stores
        cluster.good("snapshot", "create", "data", "s")
        cluster.good("cp", "-r", "data", "copy")
        os.remove(f"{top}/program")
        cluster.good("snapshot", "restore", "data", "s")
        for path in (f"{top}/program", mount.file("copy/program")):
            expect(os.getxattr(path, "security.capability") == capability, f"the capability of {path}")
        cluster.good("mirror", "data", cluster.file("local"), "--local")
        expect_content(cluster.file("local/s/tagged"), b"content")


def test_wrong_attributes_and_old_snapshots_are_noticed() -> None:
    with new_cluster() as cluster:
        local = cluster.file("local")
        cluster.good("put", "-", "data/a", stdin=b"a")
        cluster.good("chmod", "600", "data/a")
        cluster.good("snapshot", "create", "data", "first")
        cluster.good("mirror", "data", local, "--local")
        os.chmod(f"{local}/first/a", 0o666)
        cluster.good("snapshot", "create", "data", "second")
        cluster.bad(3, "no mirror yet", "mirror", "data", cluster.file("unmounted"), "--local", "--existing")
        time.sleep(1.1)
        cluster.bad(3, "older than --max-age", "mirror", "data", local, "--local", "--max-age", "1s")
        expect(os.stat(f"{local}/second/a").st_mode & 0o777 == 0o600, "the copy has inherited a wrong mode")
        cluster.good("mirror", "data", local, "--local", "--existing", "--max-age", "100d", "--keep", "100d")
        with open(f"{local}/.state", encoding="utf-8") as file:
            state = file.read()
        with open(f"{local}/.state", "w", encoding="utf-8") as file:  # as if this host's clock had jumped ahead
            file.write(re.sub(r'("copied_ms": *)\d+', r"\g<1>1", state))
        removed = lines(cluster, "mirror", "data", local, "--local", "--keep", "100d")
        expect(removed == [], "a wrong clock removes copies")
        code, _, err = cluster.dfs("mirror", "data", *to(cluster))
        expect(code == 0 and b"in the same cluster" in err, f"exit {code}: {err!r}")


def test_awkward_names_stop_nothing() -> None:
    with new_cluster() as cluster:
        for path in ("data/a", "data/" + "\u00e9" * 150 + "/" + "x" * 256):
            cluster.good("put", "-", path, stdin=b"content")
        cluster.good("ln", "data/a", "data/c")
        for path in ("a/b", "y" * 250, "y" * 250 + "/b"):
            cluster.good("put", "-", f"data/{path}", stdin=b"beside")
        cluster.good("snapshot", "create", "data", "s")
        cluster.good("cp", "-r", "data", "copy")
        expect(cluster.good("get", "copy/c", "-") == b"content", "a hard link of a file that has a directory's name")
        code, _, err = cluster.dfs("mirror", "data", cluster.file("local"), "--local", "--verify")
        expect(code == 0 and b"are shortened" in err, f"exit {code}: {err!r}")
        expect([read(path) for path in glob.glob(cluster.file("local/s/*long*/*long*"))] == [b"content"], "long names")


def test_restore_spares_open_files() -> None:
    with new_cluster() as cluster, Mount(cluster) as mount:
        cluster.good("put", "-", "data/f", stdin=b"secret")
        cluster.good("snapshot", "create", "data", "s")
        cluster.good("rm", "data/f")
        with open(mount.file("data/f"), "w+b", buffering=0) as other:
            other.write(b"another file")
            os.fsync(other.fileno())
            cluster.good("snapshot", "restore", "data", "s")
            expect(read(mount.file("data/f")) == b"secret", "the file was not restored")
            expect(os.pread(other.fileno(), 100, 0) == b"another file", "the descriptor shows the restored file")


def test_cp_overwrites_open_files_in_place() -> None:
    with new_cluster() as cluster, Mount(cluster) as mount:
        cluster.good("put", "-", "data/log", stdin=b"old")
        cluster.good("put", "-", "new/log", stdin=b"copied")
        with open(mount.file("data/log"), "ab", buffering=0) as log:
            cluster.good("cp", "-r", "new/.", "data")
            log.write(b", appended")
        expect(cluster.good("get", "data/log", "-") == b"copied, appended", "the writer has lost its file")


def test_restore_without_effect_keeps_no_snapshot() -> None:
    with new_cluster() as cluster:
        cluster.good("put", "-", "data/f", stdin=b"x")
        cluster.good("snapshot", "create", "data", "s")
        expect(cluster.json("snapshot", "restore", "data", "s")["undo"] is None, "there is nothing to undo")
        expect(b"before-restore" not in cluster.good("snapshot", "list"), "the snapshot was kept")


def test_another_directory_takes_the_name() -> None:
    """Their parent's snapshot then shows the other one, so its copy is no base."""
    with new_cluster() as cluster:
        cluster.good("put", "-", "top/a/f", stdin=b"first")
        cluster.good("put", "-", "top/b/f", stdin=b"other")
        cluster.good("snapshot", "create", "top", "before")
        cluster.good("mirror", "top/a", cluster.file("local"), "--local")
        cluster.good("mv", "top/a", "top/old")
        cluster.good("mv", "top/b", "top/a")
        cluster.good("snapshot", "create", "top", "after")
        cluster.good("mirror", "top/a", cluster.file("local"), "--local")
        expect_content(cluster.file("local/before/f"), b"first")
        expect_content(cluster.file("local/after/f"), b"other")


def test_local_mirror_without_root() -> None:
    if os.geteuid() != 0:
        raise Skipped("only root can act as another user")
    with new_cluster() as cluster, Mount(cluster) as mount, tempfile.TemporaryDirectory() as home:
        os.mkdir(mount.file("data"))
        write(mount.file("data/f"), b"content")
        os.setxattr(mount.file("data/f"), "user.tag", b"x")
        os.chmod(mount.file("data/f"), 0o444)
        with open(f"{home}/password", "w", encoding="utf-8") as file:
            file.write("a long password")
        auth(cluster, "user", "add", "ann", "--scope", "r:/", "--password-file", f"{home}/password")
        shutil.copy(program("dfs"), home)
        expect(login(cluster, "ann", f"{home}/password", f"{home}/profile.json")[0] == 0, "the login")
        profile = read(f"{home}/profile.json").decode()
        ca = shutil.copy(cluster.path("ca.pem"), home)
        write(f"{home}/profile.json", profile.replace(cluster.path("ca.pem"), ca).encode())
        run("chown", "-R", "1234", home)
        for name in ("first", "second"):
            cluster.good("snapshot", "create", "data", name)
            subprocess.run([f"{home}/dfs", "mirror", "data", f"{home}/local", "--local", "--profile",
                            f"{home}/profile.json"], user=1234, check=True, timeout=harness.COMMAND_S)
        expect(os.stat(f"{home}/local/second/f").st_mode & 0o777 == 0o444, "the mode")


def test_target_that_ignores_case() -> None:
    with new_cluster() as cluster:
        cluster.good("put", "-", "data/f", stdin=b"x")
        cluster.good("snapshot", "create", "data", "s")
        cluster.good("mirror", "data", cluster.file("local"), "--local")
        os.link(cluster.file("local/.state"), cluster.file("local/.STATE"))  # as FAT would show it
        cluster.bad(2, "ignores the case", "mirror", "data", cluster.file("local"), "--local")


def test_unmounted_disk() -> None:
    """The commands see their own /etc/fstab, in a mount namespace."""
    if not os.path.exists("/etc/fstab") or run("unshare", "-m", "true")[0] != 0:
        raise Skipped("this needs /etc/fstab and mount namespaces")
    with new_cluster() as cluster:
        disk, absent, fstab = (cluster.file(name) for name in ("disk", "absent", "fstab"))

        def mirror(target: str, prepare: str = "true") -> tuple[int, bytes]:
            script = f'mount --bind {fstab} /etc/fstab && {prepare} && exec "$@"'
            code, _, err = run("unshare", "-m", "sh", "-c", script, "sh", program("dfs"), "mirror", "data", target,
                               "--local", "--profile", cluster.path("profile.json"))
            return code, err

        cluster.good("put", "-", "data/f", stdin=b"x")
        cluster.good("snapshot", "create", "data", "s")
        os.mkdir(disk)
        os.symlink(disk, cluster.file("link"))
        write(fstab, f"/dev/sdx / ext4\n/dev/sdy {disk}/ ext4 nofail 0 2\n/dev/sdz {absent} xfs\n".encode())
        for target in (disk, f"{disk}/copies", cluster.file("link/copies/"), absent):
            code, err = mirror(target)
            expect(code == 3 and b"is in /etc/fstab, but not mounted" in err, f"{target}: exit {code}: {err!r}")
        expect(os.listdir(disk) == [] and not os.path.exists(absent), "the refused runs have written something")
        expect(mirror(f"{disk}/copies", f"mount --bind {disk} {disk}") == (0, b""), "the disk is mounted")
        expect(mirror(f"{disk}/copies") == (0, b""), "a mirror that exists continues")
        expect(mirror(f"{disk}-beside") == (0, b""), "a name that only begins like the mount point")


def test_encrypted_files_stay_encrypted() -> None:
    secret = b"the text of an encrypted file"
    with new_cluster() as first, new_cluster() as second:
        def expect_refused(*options: str) -> None:
            code, _, err = first.dfs("mirror", "data", *options)
            expect(code == 3 and b"--allow-unencrypted" in err, f"{options}: exit {code}: {err!r}")
            expect(not is_readable(), f"{options}: the target has the text")

        def is_readable() -> bool:
            return any(secret in replica.read() for replica in second.replicas())

        first.good("cluster", "secret", "--config-dir", first.dir)
        second.good("cluster", "secret", "--config-dir", second.dir)
        for cluster in (first, second):
            cluster.good("local", "down", "--dir", cluster.dir)
            cluster.up()
        first.good("put", "-", "data/plain", stdin=b"plain")
        first.good("snapshot", "create", "data", "plain")
        first.good("mirror", "data", *to(second))
        first.good("config", "set", "data_transport", "sealed")
        first.good("put", "-", "data/deep/secret", stdin=secret)
        first.good("snapshot", "create", "data", "sealed")
        for options in (to(second), to(second, "new"), (*to(second, "new"), "--adopt")):
            expect_refused(*options)
        expect(second.dfs("stat", "new")[0] == 3, "a refused run has created its target")

        first.good("config", "set", "data_transport", "tls")  # the file stays encrypted
        for options in ((), ("--discard",), ("--dry-run",)):
            expect_refused(*to(second), *options)
        expect_refused(*to(second, "new"), "--adopt")

        second.good("config", "set", "data_transport", "sealed")
        first.good("mirror", "data", *to(second), "--verify")
        expect(not is_readable(), "a target that encrypts has the text")
        second.good("config", "set", "data_transport", "tls")
        first.good("put", "-", "data/later", stdin=b"plain")
        first.good("snapshot", "create", "data", "later")
        first.good("mirror", "data", *to(second), "--verify")  # it sends no encrypted file
        first.good("mirror", "data", *to(second, "allowed"), "--allow-unencrypted")
        expect(is_readable(), "the option has no effect")
        first.bad(2, "requires --to-profile", "mirror", "data", first.file("local"), "--local", "--allow-unencrypted")


def test_a_running_restore_passes_no_acl_on() -> None:
    """The directory has got a default ACL since the snapshot."""
    with new_cluster() as cluster:
        with Mount(cluster) as mount:
            top = mount.file("data")
            os.mkdir(top)
            for number in range(300):
                write(f"{top}/{number}", b"")
                os.chmod(f"{top}/{number}", 0o640)
            cluster.good("snapshot", "create", "data", "s")
            for number in range(300):
                os.remove(f"{top}/{number}")
            os.setxattr(top, "system.posix_acl_default", ACL)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                restore = pool.submit(cluster.good, "snapshot", "restore", "data", "s")
                moments: list[str] = []
                while not restore.done() and len(moments) < 10:
                    moments.append(f"during{len(moments)}")
                    cluster.good("snapshot", "create", "data", moments[-1])
                restore.result()
            for path in (path for moment in moments for path in glob.glob(f"{top}/.snapshots/{moment}/*")):
                has_acl = "system.posix_acl_access" in os.listxattr(path)
                expect(not has_acl or os.stat(path).st_mode & 0o070 == 0, f"user 1234 could read {path}")
            expect(cluster.good("snapshot", "diff", "data", "s") == b"", "the restore is incomplete")


def test_partial_results_are_named() -> None:
    with new_cluster() as cluster:
        for path in ("albums/2025/a", "albums/2026/b", "albums/old"):
            cluster.good("put", "-", path, stdin=b"x")
        expect(cluster.json("fsck", "albums/20")["files"] == 2, "fsck does not match a prefix")
        code, _, err = cluster.dfs("get", "-r", "albums", cluster.file("got"),
                                   profile=account(cluster, "ann", "r:/albums/2025"))
        expect(code == 0 and b"may read only part" in err, f"exit {code}: {err!r}")


def test_a_running_restore_opens_nothing() -> None:
    """Once a directory has files, it must grant no more than it did in the snapshot."""
    denies_group = struct.pack("<I", 2) + b"".join(
        struct.pack("<HHI", tag, rights, who & 0xffffffff)
        for tag, rights, who in ((1, 7, -1), (2, 7, 1234), (4, 0, -1), (16, 7, -1), (32, 0, -1)))
    with new_cluster() as cluster:
        with Mount(cluster) as mount:
            top = mount.file("data")
            for name in ("removed", "opened"):
                os.makedirs(f"{top}/{name}", 0o700)
                for number in range(300):
                    write(f"{top}/{name}/{number}", b"")
            os.setxattr(f"{top}/removed", "system.posix_acl_access", denies_group)
            cluster.good("snapshot", "create", "data", "s")
            cluster.good("rm", "-r", "--yes", "data/removed", "data/opened")
            os.mkdir(f"{top}/opened")
            os.chmod(f"{top}/opened", 0o777)
            with subprocess.Popen([program("dfs"), "snapshot", "restore", "data", "s"], stdout=subprocess.DEVNULL,
                                  env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as restore:
                while restore.poll() is None:
                    for path in (f"{top}/removed", f"{top}/opened"):
                        is_filled = os.path.exists(f"{path}/0")
                        is_open = is_filled and os.stat(path).st_mode & 0o077 != 0
                        expect(not is_open or "system.posix_acl_access" in os.listxattr(path), f"{path} is open")
            expect(cluster.good("snapshot", "diff", "data", "s") == b"", "the restore is incomplete")


def test_cp_keeps_properties_with_their_bytes() -> None:
    with new_cluster() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        os.mkdir(cluster.file("many"))
        for number in range(200):  # they delay the copy of z
            write(cluster.file(f"many/{number}"), b"")
        cluster.good("put", "-r", cluster.file("many"), "data")
        for edition in "ab":
            cluster.good("put", "-", edition, stdin=edition.encode())
            cluster.good("set", edition, f"edition={edition}")
        cluster.good("cp", "a", "data/z")
        for number in range(6):
            copying = pool.submit(cluster.good, "cp", "-r", "data", f"copy{number}")
            for edition in itertools.takewhile(lambda _, job=copying: not job.done(), itertools.cycle("ba")):
                cluster.good("cp", edition, "data/z")
            copying.result()
            edition = cluster.json("stat", f"copy{number}/z")["properties"]["edition"]
            expect(cluster.good("get", f"copy{number}/z", "-") == edition.encode(), "the properties of another version")


def test_bad_input() -> None:
    with new_cluster() as cluster:
        local = cluster.file("local")
        for path in ("data/a", "other/a", "file"):
            cluster.good("put", "-", path, stdin=b"x")
        cluster.bad(3, "has no snapshots", "mirror", "data", local, "--local")
        cluster.good("snapshot", "create", "/", "s")
        cluster.bad(2, "--local or --to-profile", "mirror", "data", local)
        cluster.bad(2, "--bandwidth", "mirror", "data", local, "--local", "--bandwidth", "fast")
        cluster.bad(2, "--keep", "mirror", "data", local, "--local", "--keep", "0")
        cluster.bad(3, "begins with", "mirror", "data", local, "--local", "--only", "t")
        cluster.bad(3, "NOT_FOUND", "mirror", "missing", local, "--local")
        cluster.bad(3, "NOT_FOUND", "mirror", "data", f"{local}/unmounted", "--local")
        expect(not os.path.exists(local), "a refused mirror has made its target")
        cluster.bad(2, "is no mirror", "mirror", "data", cluster.top, "--local")
        cluster.bad(2, "is no mirror", "mirror", "data", *to(cluster, "other"))
        cluster.bad(2, "overlap", "mirror", "data", *to(cluster, "data/backup"))
        cluster.good("mirror", "data", local, "--local")
        cluster.bad(2, "is a mirror of", "mirror", "other", local, "--local")
        write(f"{local}/.state", b"{")
        cluster.bad(2, "damaged", "mirror", "data", local, "--local")

        cluster.bad(2, "OLD", "snapshot", "diff", "data")
        cluster.bad(3, 'no snapshot "t"', "snapshot", "diff", "data", "s", "t")
        cluster.bad(3, 'no snapshot "t"', "snapshot", "restore", "data", "t")
        cluster.bad(3, 'has no "b"', "snapshot", "restore", "data", "s", "b")
        cluster.bad(2, "..", "snapshot", "restore", "data", "s", "../other")
        expect(b"before-restore" not in cluster.good("snapshot", "list"), "a refused restore has taken a snapshot")

        cluster.bad(2, "is a file", "cp", "data/a", "file", "other/a")
        cluster.bad(2, "is a file", "cp", "-r", "data", "file")
        cluster.bad(2, "into itself", "cp", "-r", "data", "data/below")
        cluster.bad(2, "name one of them", "cp", "-r", "data/.snapshots", "all")
        cluster.bad(3, "use -r", "cp", "data", "copy")
        cluster.bad(3, "NOT_FOUND", "cp", "-r", "missing/", "copy")
        cluster.bad(3, "READ_ONLY", "cp", "-r", "--force", "data", "other/.snapshots/s")
        code, _, err = cluster.dfs("cp", "-r", "--if-absent", "data/.", "other")
        expect(code == 3 and b"EXISTS" in err, f"exit {code}: {err!r}")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
