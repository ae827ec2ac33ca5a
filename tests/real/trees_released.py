#!/usr/bin/env python3
"""The tree commands and the releases: each continues the other's mirrors, and the commands work with old servers."""

from __future__ import annotations

import functools
import glob
import os
import re
import sys
from collections.abc import Callable

import harness
from harness import Cluster, Skipped, expect, tree, wait_until
from mirror import to
from mount_rig import Mount, read, skip_without_fuse
from recursive import PATIENT
from releases import FIFTH, FIRST, FOURTH, NUMBERS, old_programs
from trees_rig import (DOOMED, LARGE, Mirror, both_mirrors, changes, counts, download, ends, expect_copy, kill_when,
                       lose_doomed_blocks, make, make_share, run_cases, same, site, store)

COVERS = ["core/sync/*", "apps/cli/sync/*", "apps/cli/snapshot/*"]
TIER = "soak"

FILES = 80  # more than release 0.4 transfers at once
FILE_BYTES = 1000


@functools.cache
def released(commit: str) -> str:
    folder = old_programs(commit)
    if folder is None:
        raise Skipped(f"this checkout lacks release {NUMBERS[commit]}")
    return str(folder)


def run_with(old: str, *cases: Callable[..., None]) -> None:
    """Runs cases on two clusters, and passes them the directory with the programs of a release."""
    run_cases(*(functools.wraps(case)(functools.partial(case, old=old)) for case in cases), sites=2)


def publish(cluster: Cluster, name: str, snapshot: str) -> str:
    """Creates the tree, or adds one byte to it, and takes a snapshot. Returns its local original."""
    source = str(cluster.file(name))
    make(source if os.path.exists(source) else make_share(source), {snapshot: b"1"})
    cluster.good("put", "-r", "--archive", "--update", source, name)
    cluster.good("snapshot", "create", name, snapshot)
    return source


def expect_one_byte(mirrors: tuple[Mirror, ...], snapshot: str, folder: str = harness.BIN) -> None:
    source = publish(mirrors[0].source, mirrors[0].directory, snapshot)
    for mirror in mirrors:
        same(mirror.sent(folder=folder), 1, f"bytes sent to {mirror.path} for {snapshot}")
        expect_copy(mirror.copy(snapshot), source)


def taking_turns(first: Cluster, second: Cluster, name: str, old: str) -> None:
    """The first run of 0.4 copies backward, and leaves the oldest state in the tree."""
    mirrors = both_mirrors(first, second, name)
    for snapshot in ("s0", "s1"):
        publish(first, name, snapshot)
    for mirror in mirrors:
        mirror.run(folder=old)
    expect_one_byte(mirrors, "new")
    for snapshot in ("s0", "s1", "new"):
        first.good("snapshot", "delete", name, snapshot)
    expect_one_byte(mirrors, "after-expiry")
    expect_one_byte(mirrors, "old-again", old)
    expect_one_byte(mirrors, "new-again")


def finished_files(mirror: Mirror, directory: str) -> int:
    if mirror.other:
        return int(mirror.other.dfs("ls", "-r", f"{mirror.tree}/{directory}/")[1].count(b"/file-"))
    return len(glob.glob(f"{mirror.path}/.partial/{directory}/file-*"))


def cursor(mirror: Mirror) -> bytes:
    """Release 0.4 saves its progress every second."""
    return (mirror.other.good("get", f"{mirror.path}/lock", "-") if mirror.other
            else b"".join(map(read, glob.glob(f"{mirror.path}/.cursor"))))


def check_killed(mirrors: tuple[Mirror, ...], killed: str, continuing: str, needs_cursor: bool = False,
                 saves_cursor: bool = False) -> None:
    """Kills a first and a later run. No more is sent than is new. A cursor of 0.4 in a cluster saves what was
    finished. Without one, nothing tells its files there from a user's work, so the run is refused."""
    cluster, name = mirrors[0].source, mirrors[0].directory
    source = make_share(cluster.file(name))
    for snapshot, other_bytes in (("s1", LARGE + 100), ("s2", 1)):
        directory = f"new-in-{snapshot}"
        make(source, {f"{directory}/file-{number}": os.urandom(FILE_BYTES) for number in range(FILES)})
        publish(cluster, name, snapshot)
        for mirror in mirrors:
            kill_when(cluster, mirror.words(), lambda: finished_files(mirror, directory) and (
                not saves_cursor or wait_until(lambda: b'"done":[[' in cursor(mirror), 5, "it is saved")), killed)
            missing = FILES - (finished_files(mirror, directory) if saves_cursor and mirror.other else 0)
            options = []
            if needs_cursor and mirror.other and not re.search(rb'"copy":"\w', cursor(mirror)):
                mirror.run(code=3, says=(directory, "--discard"))
                options = ["--discard"]
            sent = mirror.sent(*options, folder=continuing)
            expect(sent <= missing * FILE_BYTES + other_bytes, f"{mirror.path}: {sent} bytes for {missing} files")
            expect_copy(mirror.copy(snapshot), source)


def killed_with_a_cursor(first: Cluster, second: Cluster, name: str, old: str) -> None:
    check_killed(both_mirrors(first, second, name), old, harness.BIN, needs_cursor=True, saves_cursor=True)


def killed_without_a_cursor(first: Cluster, second: Cluster, name: str, old: str) -> None:
    check_killed(both_mirrors(first, second, name), old, harness.BIN, needs_cursor=True)


def old_run_killed(first: Cluster, second: Cluster, name: str, old: str) -> None:
    check_killed(both_mirrors(first, second, name), old, harness.BIN)


def new_run_killed(first: Cluster, second: Cluster, name: str, old: str) -> None:
    check_killed(both_mirrors(first, second, name), harness.BIN, old)


def work_on_an_old_mirror(first: Cluster, second: Cluster, name: str, old: str) -> None:
    mirror = Mirror(first, name, second)
    store(first, name, {"report": b"old"}, "s1")
    mirror.run(folder=old)
    store(second, mirror.tree, {"report": b"new"})
    first.good("snapshot", "create", name, "s2")
    mirror.run(code=3, says=("report", "--discard"))
    mirror.run("--discard")
    same(tree(mirror.copy("s2")), {"report": b"old"}, "the copy")


def incomplete_copy(first: Cluster, second: Cluster, name: str, old: str) -> None:
    mirrors = both_mirrors(first, second, name)
    store(first, name, {"report": b"1"}, "s1")
    for mirror in mirrors:
        mirror.run()
    store(first, name, {"report": b"2", "scratch": DOOMED}, "s2")
    lose_doomed_blocks(first, f"{name}/scratch")
    first.good("snapshot", "create", name, "t1")
    store(first, name, {"scratch": b"3"}, "u1")
    for mirror in mirrors:
        mirror.run("--only", "s", code=3)
        # With the incomplete copy as its base, 0.4 would see no change, and publish a copy without the file.
        mirror.run("--only", "t", code=3, says=("scratch",), folder=old)
        same(mirror.copies(), {"s1", "s2.incomplete"}, "the copies")
        mirror.run("--only", "u", "--verify", folder=old)
        same(tree(mirror.copy("u1")), {"report": b"2", "scratch": b"3"}, "the next copy of 0.4")


@harness.tier("gate")
def test_mirrors_of_0_5() -> None:
    run_with(released(FIFTH), taking_turns, work_on_an_old_mirror)


def test_interrupted_mirrors_of_0_5() -> None:
    run_with(released(FIFTH), old_run_killed, new_run_killed)


def test_mirrors_of_0_4() -> None:
    run_with(released(FOURTH), taking_turns, work_on_an_old_mirror, incomplete_copy)


def test_interrupted_mirrors_of_0_4() -> None:
    run_with(released(FOURTH), killed_with_a_cursor, killed_without_a_cursor, new_run_killed)


def check_commands(old: Cluster) -> None:
    source = publish(old, "data", "s")
    old.good("put", "-r", source, "plain")
    old.good("get", "-r", "plain", old.file("plain"))
    expect_copy(old.file("plain"), source)
    old.good("cp", "-r", "data", "copy")
    same(counts(ends(old, 0, "put", "-r", "--archive", "--update", source, "data")[-1]), (0, 0, 0, 0), "--update")
    for repair in (("snapshot", "restore", "data", "s"), ("put", "-r", "--archive", "--delete", source, "data")):
        old.good("rm", "-r", "--yes", "data/team")
        store(old, "data", {"z": b"edited", "extra": b"1"})
        found = changes(ends(old, 1, "put", "-r", "--delete", "--verify", source, "data"))
        expect({"- extra", "+ team/large", "M z"} <= set(found), f"--verify lists {found}")
        old.good(*repair)
        expect_copy(download(old, "data"), source)
    with Mount(old, "--xattrs") as mount:
        for directory in ("plain", "copy", "data"):
            expect_copy(mount.file(directory), source)


def check_mirrors(old: Cluster) -> None:
    with site() as new:
        for mirrors in (both_mirrors(old, new, "from-old"), (Mirror(new, "to-old", old),)):
            first, second, name = mirrors[-1].source, mirrors[-1].other, mirrors[-1].directory
            publish(first, name, "s1")
            for mirror in mirrors:
                mirror.run("--verify")
            expect_one_byte(mirrors, "s2")
            second.good("cp", "-r", "--share-all", f"{mirrors[-1].tree}/.snapshots/s2/.", name)
            store(second, name, {"note": b"note"}, "s3")
            second.good("mirror", name, *to(first, name), "--adopt")
            expect_copy(download(first, name), download(second, name))


@harness.tier("gate")
def test_servers_of_0_5() -> None:
    skip_without_fuse()
    with Cluster(data=1, config=[*PATIENT, "replication=1"], folder=released(FIFTH)) as old:
        check_commands(old)
        old.good("put", "-r", "--repair", old.file("data"), "data")
        check_mirrors(old)


def test_servers_of_0_4() -> None:
    skip_without_fuse()
    with site(folder=released(FOURTH)) as old:
        check_commands(old)
        old.bad(3, "too old", "put", "-r", "--repair", old.file("data"), "data")
        check_mirrors(old)
        ends(old, 0, "mirror", "from-old", old.file("unheld"), "--local", "--only", "s1", says=("not held",))


def test_servers_of_0_1() -> None:
    """They list whole paths, have no directories, and need several pages for this tree."""
    files = {f"d/{number}": b"%d" % number for number in range(300)} | {"d.x": b"1", "d/15.d/deep/f": b"2", "e/f": b""}
    with Cluster(data=1, config=[harness.NEVER_EVICTS, "replication=1"], folder=released(FIRST),
                 released_defaults=True) as old:
        old.good("put", "-r", make(old.file("source"), files), "data")
        store(old, "data2", {"other": b"3"})
        old.good("get", "-r", "data", old.file("copy"))
        same(tree(old.file("copy")), files, "the downloaded tree")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
