#!/usr/bin/env python3
"""The tree commands continue the mirrors of earlier releases, and work with servers of the previous one."""

from __future__ import annotations

import concurrent.futures
import functools
import glob
import os
import sys
from collections.abc import Callable

import harness
from harness import Cluster, expect, run, tree
from mirror import to
from mount_rig import Mount, skip_without_fuse
from recursive import PATIENT
from releases import previous_programs
from second_store import opened
from trees_rig import (LARGE, Mirror, both_mirrors, changes, counts, download, ends, expect_copy, kill_when, make,
                       make_share, need_root, run_cases, same, site, store)

COVERS = ["core/sync/*", "apps/cli/sync/*", "apps/cli/snapshot/*"]
TIER = "soak"

FILES = 80  # more than a run transfers at once
FILE_BYTES = 1000


def content(snapshot: str, count: int) -> dict[str, bytes]:
    """The files that a snapshot adds."""
    return {f"{snapshot}/file-{number}": f"{snapshot} {number}".encode().ljust(FILE_BYTES) for number in range(count)}


def finished_files(mirror: Mirror, directory: str) -> int:
    if mirror.other:
        return int(mirror.other.dfs("ls", "-r", f"{mirror.tree}/{directory}/")[1].count(b"/file-"))
    return len(glob.glob(f"{mirror.path}/.partial/{directory}/file-*"))


# Release 0.4, whose mirrors had another format (tests/golden/mirror_interrupted.py) -----------------------------------

def continue_interrupted(mirror: Mirror, earlier: dict[str, bytes]) -> None:
    """The run was killed while it copied s2. What it has finished is neither sent again nor taken for a user's work."""
    missing = FILES - finished_files(mirror, "s2")
    expect(0 < missing < FILES, f"{mirror.path} lacks {missing} files")
    sent = mirror.sent("--verify")
    expect(sent <= (missing if mirror.other else FILES) * FILE_BYTES, f"{mirror.path}: {sent} bytes, {missing} files")
    same(tree(mirror.copy("s2")), earlier | content("s2", FILES), mirror.path)
    expect(not os.path.exists(f"{mirror.path}/.cursor"), "the progress of 0.4 is left behind")


def continue_backward(mirrors: tuple[Mirror, ...]) -> None:
    """The first run has copied s2 and then s1, so the work area has the older state."""
    files = content("s1", 2) | content("s2", 2)
    for snapshot, expired in (("s3", ("s1", "s2", "s3")), ("s4", ())):
        store(mirrors[0].source, "backward", {snapshot: b"1"}, snapshot)
        files[snapshot] = b"1"
        for mirror in mirrors:
            same(mirror.sent("--verify"), 1, f"bytes sent to {mirror.path} for {snapshot}")
            same(tree(mirror.copy(snapshot)), files, mirror.path)
        for name in expired:
            mirrors[0].source.good("snapshot", "delete", "backward", name)


def expect_work_is_kept(mirror: Mirror, other: Cluster) -> None:
    store(other, mirror.tree, {"s1/file-0": b"new"})
    mirror.source.good("snapshot", "create", mirror.directory, "s2")
    mirror.run(code=3, says=("s1/file-0", "--discard"))
    mirror.run("--discard")
    same(tree(mirror.copy("s2")), content("s1", 2), "the copy")


@harness.tier("gate")
def test_mirrors_of_0_4() -> None:
    need_root()
    with opened("mirror-interrupted-store-source") as first, opened("mirror-interrupted-store-target") as second:
        code, _, err = run("tar", "--numeric-owner", "-xpf", first.path("mirrors.tar"), "-C", first.top)
        expect(code == 0, f"tar: {err.decode()}")
        with concurrent.futures.ThreadPoolExecutor() as pool:  # each killed run's lock must first time out
            runs = [pool.submit(continue_interrupted, mirror, earlier)
                    for name, earlier in (("first", {}), ("later", content("s1", 2)))
                    for mirror in both_mirrors(first, second, name)]
            continue_backward(both_mirrors(first, second, "backward"))
            expect_work_is_kept(Mirror(first, "edited", second), second)
            for done in runs:
                done.result()


# The previous release -------------------------------------------------------------------------------------------------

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


def check_killed(mirrors: tuple[Mirror, ...], killed: str, continuing: str) -> None:
    """Kills a first and a later run. No more is sent than is new."""
    cluster, name = mirrors[0].source, mirrors[0].directory
    source = make_share(cluster.file(name))
    for snapshot, other_bytes in (("s1", LARGE + 100), ("s2", 1)):
        directory = f"new-in-{snapshot}"
        make(source, content(directory, FILES))
        publish(cluster, name, snapshot)
        for mirror in mirrors:
            kill_when(cluster, mirror.words(), lambda: finished_files(mirror, directory), killed)
            sent = mirror.sent(folder=continuing)
            expect(sent <= FILES * FILE_BYTES + other_bytes, f"{mirror.path}: {sent} bytes for {FILES} files")
            expect_copy(mirror.copy(snapshot), source)


def old_run_killed(first: Cluster, second: Cluster, name: str, old: str) -> None:
    check_killed(both_mirrors(first, second, name), old, harness.BIN)


def new_run_killed(first: Cluster, second: Cluster, name: str, old: str) -> None:
    check_killed(both_mirrors(first, second, name), harness.BIN, old)


def work_on_an_old_mirror(first: Cluster, second: Cluster, name: str, old: str) -> None:
    mirror = Mirror(first, name, second)
    store(first, name, content("s1", 2), "s1")
    mirror.run(folder=old)
    expect_work_is_kept(mirror, second)


@harness.tier("gate")
def test_previous_mirrors() -> None:
    run_with(previous_programs(), taking_turns, work_on_an_old_mirror)


def test_interrupted_previous_mirrors() -> None:
    run_with(previous_programs(), old_run_killed, new_run_killed)


def check_commands(old: Cluster) -> None:
    source = publish(old, "data", "s")
    old.good("put", "-r", source, "plain")
    old.good("get", "-r", "plain", old.file("plain"))
    expect_copy(old.file("plain"), source)
    old.good("cp", "-r", "data", "copy")
    same(counts(ends(old, 0, "put", "-r", "--archive", "--update", source, "data")[-1]), (0, 0, 0, 0), "--update")
    for repair in (("snapshot", "restore", "data", "s"),
                   ("put", "-r", "--archive", "--delete", "--force", source, "data")):
        old.good("rm", "-r", "--yes", "data/team")
        store(old, "data", {"z": b"edited", "extra": b"1"})
        found = changes(ends(old, 1, "put", "-r", "--delete", "--verify", source, "data"))
        expect({"- extra", "+ team/large", "M z"} <= set(found), f"--verify lists {found}")
        old.good(*repair)
        expect_copy(download(old, "data"), source)
    with Mount(old) as mount:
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
def test_previous_servers() -> None:
    skip_without_fuse()
    with Cluster(data=1, config=[*PATIENT, "replication=1"], folder=previous_programs(), recommended=True) as old:
        check_commands(old)
        old.good("put", "-r", "--repair", old.file("data"), "data")
        check_mirrors(old)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
