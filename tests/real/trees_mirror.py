#!/usr/bin/env python3
"""dfs mirror on bad days: pauses, work on the target, incomplete copies, lost files, and moving back."""

from __future__ import annotations

import errno
import glob
import os
import shutil
import subprocess
import sys
import time
from typing import Any

import harness
from file_types import make_sparse
from harness import Cluster, Skipped, expect, program, run, tree, wait_until
from mirror import to
from mount_rig import Mount, skip_without_fuse, write
from trees_rig import (DOOMED, LARGE, Mirror, both_mirrors, changes, counts, download, ends, exists,
                       expect_copy, expect_files, kill_when, locally_unchanged, lose_doomed_blocks, make, make_share,
                       outlast_snapshot, run_cases, same, site, snapshots, store, unchanged)

COVERS = ["core/sync/*", "apps/cli/sync/*", "apps/cli/snapshot/*", "apps/cli/transfer/tree_options.*"]
TIER = "gate"

KEEP = ("--keep", "1s")


def age_copies() -> None:
    """With KEEP, the next snapshot makes all present copies expire."""
    time.sleep(1.01)


def named(events: list[Any], key: str) -> list[str]:
    return [event[key] for event in events if isinstance(event.get(key), str)]


# Ordinary runs --------------------------------------------------------------------------------------------------------

def order_and_dry_runs(first: Cluster, second: Cluster, name: str) -> None:
    names = ["import", "review", "release"]
    for snapshot in names:
        store(first, name, {"report": snapshot.encode()}, snapshot)
    mirrors = local, remote = both_mirrors(first, second, name)
    for mirror in mirrors:
        same(set(named(mirror.run("--dry-run"), "would_copy")), set(names), "a first dry run")
    expect(not os.path.exists(local.path) and not exists(second, remote.path), "a dry run has created its target")
    for mirror in mirrors:
        mirror.run()
    same([(key, row["created_ms"]) for key, row in snapshots(second, remote.tree).items()],
         [(key, row["created_ms"]) for key, row in snapshots(first, name).items()], "the copies")
    expect_files(second, remote.tree, {"report": b"release"})
    with unchanged(second, remote.tree), locally_unchanged(local.copy("release")), unchanged(first, name):
        same([mirror.run() for mirror in mirrors], [[], []], "second runs")
    age_copies()
    store(first, name, {"new": b"1"}, "last")
    with unchanged(second, remote.path), locally_unchanged(local.path):
        plans = [mirror.run("--dry-run", *KEEP) for mirror in mirrors]
    for mirror, plan in zip(mirrors, plans):
        done = mirror.run(*KEEP)
        same((named(plan, "would_copy"), named(plan, "would_remove")), (["last"], names), "the dry run")
        same((named(done, "copied"), named(done, "removed")), (["last"], names), "the run")


def content_is_reused(first: Cluster, second: Cluster, name: str) -> None:
    files = {"atlas/a": os.urandom(LARGE)}
    mirrors = both_mirrors(first, second, name)

    def expect_sent(snapshot: str, count: int) -> None:
        first.good("snapshot", "create", mirrors[0].directory, snapshot)
        same([mirror.sent("--only", snapshot) for mirror in mirrors], [count, count], f"bytes sent for {snapshot}")

    store(first, name, files)
    expect_sent("friday", LARGE)
    first.good("snapshot", "delete", name, "friday")
    store(first, name, {"note": b"new"})
    expect_sent("pause", 3)
    first.good("rm", "-r", "--yes", f"{name}/atlas")
    expect_sent("deletion", 0)
    first.good("snapshot", "restore", name, "pause", "atlas")
    expect_sent("restore", 0)
    first.good("cp", f"{name}/atlas/a", f"{name}/clone")
    first.good("mv", name, f"{name}-renamed")
    for mirror in mirrors:
        mirror.directory = f"{name}-renamed"
    expect_sent("clone", 0)
    for mirror in mirrors:
        same(tree(mirror.copy("clone")), files | {"note": b"new", "clone": files["atlas/a"]}, "the last copy")


def expiring_snapshot(first: Cluster, second: Cluster, name: str) -> None:
    mirror = Mirror(first, name, second)

    def prepare(keep: str) -> tuple[str, ...]:
        first.good("snapshot", "create", name, "short", "--keep", keep)
        return mirror.words()

    store(first, name, {"sub/file": b"1"})
    outlast_snapshot(first, name, prepare)
    same(tree(mirror.copy("short")), {"sub/file": b"1"}, "the copy")


def progress_outlives_its_snapshot(first: Cluster, second: Cluster, name: str) -> None:
    files, mirror = {"a": os.urandom(LARGE), "z/z/z/z/z/z/z": b"1"}, Mirror(first, name, second)
    store(first, name, files, "old")
    kill_when(first, mirror.words(), lambda: exists(second, f"{mirror.tree}/a"))
    first.good("snapshot", "delete", name, "old")
    first.good("snapshot", "create", name, "new")
    expect(mirror.sent() <= 1, "a finished file was sent again")
    same(tree(mirror.copy("new")), files, "the copy")


def holes(first: Cluster, second: Cluster, name: str) -> None:
    first.good("put", make_sparse(first.file(name), 1 << 40, {0: 8192}), f"{name}/image")
    first.good("snapshot", "create", name, "s")

    def verify(mirror: Mirror) -> int:
        """Reading the holes would take many minutes of CPU time."""
        return int(run("prlimit", "--cpu=20", "--core=0", program("dfs"), *mirror.words(), "--verify",
                       "--profile", first.path("profile.json"))[0])

    local, remote = both_mirrors(first, second, name)
    same([verify(local), verify(remote)], [0, 0], "exit codes")
    image = f"{local.copy('s')}/image"
    time_ns = os.stat(image).st_mtime_ns
    for byte, code in ((b"\0", 0), (b"x", 1)):
        with open(image, "r+b") as file:
            os.pwrite(file.fileno(), byte, 1 << 39)
        os.utime(image, ns=(0, time_ns))
        same(verify(local), code, f"the exit code with {byte!r} in a hole")


def work_on_the_target(first: Cluster, second: Cluster, name: str) -> None:
    files, mirror = {"sub/report": b"old", "sub/deleted": b"1", "sub/private": b"2"}, Mirror(first, name, second)
    store(first, name, files, "s1")
    mirror.run()
    store(second, mirror.tree, {"sub/report": b"new", "thesis": b"a week of work"})
    second.good("rm", f"{mirror.tree}/sub/deleted")
    second.good("chmod", "400", f"{mirror.tree}/sub/private")
    store(first, name, {"added": b"3"}, "s2")
    with unchanged(second, mirror.tree), unchanged(first, name):
        for options in ((), (), ("--dry-run",)):
            mirror.run(*options, code=3, says=(*files, "thesis", "--discard", "--adopt"))
        same(changes(mirror.run("--discard", "--dry-run")),
             ["+ added", "+ sub/deleted", "M sub/private", "M sub/report", "- thesis"], "the dry run")
    same(counts(mirror.run("--discard")[0])[:3], (1, 0, 0), "the changes since the previous copy")
    expect_copy(mirror.copy("s2"), download(first, name))


def refusal_expires_nothing(first: Cluster, second: Cluster, name: str) -> None:
    mirror = Mirror(first, name, second)
    for snapshot in ("s1", "s2"):
        store(first, name, {snapshot: b""}, snapshot)
    mirror.run()
    age_copies()
    store(second, mirror.tree, {"thesis": b""})
    first.good("snapshot", "create", name, "s3")
    with unchanged(second, mirror.tree):
        mirror.run(*KEEP, code=3, says=("nothing was changed",))


def damaged_local_copy(first: Cluster, _: Cluster, name: str) -> None:
    files, mirror = {"sub/edited": os.urandom(LARGE), "intact": os.urandom(LARGE)}, Mirror(first, name)
    store(first, name, files, "s0")
    mirror.run()
    write(f"{mirror.copy('s0')}/sub/edited", b"drill", "r+b")
    first.good("snapshot", "create", name, "s1")
    same(mirror.sent(), LARGE, "bytes sent after an edit")
    same(tree(mirror.copy("s1")), files, "the copy after an edit")

    # Without a shared snapshot, only the manifest says what the copy has.
    damages = (lambda path: write(path, os.urandom(os.path.getsize(path))), lambda path: os.truncate(path, 5),
               lambda path: shutil.rmtree(os.path.dirname(path), ignore_errors=True), None)
    first.good("snapshot", "delete", name, "s0")
    for number, damage in enumerate(damages, 2):
        for path in glob.glob(f"{mirror.path}/.manifest/*") if damage else []:
            damage(path)
        first.good("snapshot", "delete", name, f"s{number - 1}")
        first.good("snapshot", "create", name, f"s{number}")
        same(mirror.sent(), 2 * LARGE if damage else 0, f"bytes sent for s{number}")
        same(tree(mirror.copy(f"s{number}")), files, f"the copy s{number}")


def test_runs() -> None:
    run_cases(order_and_dry_runs, content_is_reused, expiring_snapshot, progress_outlives_its_snapshot, holes,
              work_on_the_target, refusal_expires_nothing, damaged_local_copy, sites=2)


def use_up_links(path: str, directory: str) -> None:
    os.mkdir(directory)
    try:
        for number in range(1 << 16):
            os.link(path, f"{directory}/{number}")
    except OSError as error:
        expect(error.errno == errno.EMLINK, str(error))
        return
    raise Skipped("the temporary directory allows more hard links than ext4")


def test_scattered_changes() -> None:
    """A transfer takes at most 2,048 ranges, so each pair of changed pages is sent with the page between them."""
    skip_without_fuse()
    content = bytearray(os.urandom(40_000_000))
    with site() as first, site() as second:
        mirror = Mirror(first, "data", second)
        store(first, "data", {"db": bytes(content)}, "before")
        mirror.run()
        with Mount(first) as mount, open(mount.file("data/db"), "r+b", buffering=0) as file:
            for offset in (pair * 32768 + second_page for pair in range(1100) for second_page in (0, 8192)):
                content[offset:offset + 4096] = os.urandom(4096)
                os.pwrite(file.fileno(), content[offset:offset + 4096], offset)
        first.good("snapshot", "create", "data", "after")
        same(mirror.sent(), 1100 * 3 * 4096, "bytes sent")
        expect(second.good("get", f"{mirror.tree}/db", "-") == content, "the mirror differs")


@harness.tier("soak")
def test_link_limit() -> None:
    with site() as cluster:
        source, mirror = make_share(cluster.file("source")), Mirror(cluster, "data")
        cluster.good("put", "-r", source, "data")
        cluster.good("snapshot", "create", "data", "s1")
        mirror.run()
        use_up_links(f"{mirror.copy('s1')}/second-name", cluster.file("links"))
        os.remove(cluster.file("links/0"))  # leaves room for only one of the two names
        for snapshot in ("s2", "s3"):
            cluster.good("snapshot", "create", "data", snapshot)
            mirror.run()
            expect_copy(mirror.copy(snapshot), source)
        expect(os.path.samefile(f"{mirror.copy('s2')}/second-name", f"{mirror.copy('s3')}/second-name"),
               "later copies do not share the new inode")


# Bad entries ----------------------------------------------------------------------------------------------------------

def long_path(first: Cluster, second: Cluster, name: str) -> None:
    mirror = Mirror(first, name, second)
    store(first, name, {"report": b"1", ("/".join(["d" * 200] * 6))[:1020 - len(name)]: b"deep"}, "s")
    done, = mirror.run(code=3, says=("longer than 1024 bytes",))
    same((done.get("incomplete"), done["omitted"]), ("s.incomplete", 1), "the result")
    same(second.good("get", f"{mirror.tree}/.snapshots/s.incomplete/report", "-"), b"1", "the other file")


def check_incomplete_source(first: Cluster, second: Cluster, local: Mirror, remote: Mirror) -> None:
    onward, incomplete = Mirror(second, remote.tree), "s3.incomplete"
    same(sorted(named(onward.run("--only", "s"), "copied")), ["s0", "s1"], "copies of copies")
    onward.run("--only", "s3", code=3, says=("NOT_FOUND",))
    adopt = ("mirror", remote.tree, *to(first, "recovered"), "--adopt")
    same(named(ends(second, 0, *adopt), "adopted"), ["s1"], "the newest source")
    store(first, "recovered", {"scratch": b"survivor"})
    same(named(ends(second, 0, *adopt, "--only", incomplete, "--discard"), "adopted"), [incomplete], "the full name")
    expect_files(first, "recovered", {"report": b"two", "scratch": b"survivor"})
    copy = download(first, "recovered")
    with unchanged(first, "recovered"), locally_unchanged(copy):
        first.bad(2, "incomplete", "put", "-r", "--delete", f"{local.copy(incomplete)}/.", "recovered")
        second.bad(2, "incomplete", "get", "-r", "--delete", f"{remote.tree}/.snapshots/{incomplete}", copy)
    store(second, remote.tree, {"scratch": b"survivor"})
    done = second.json("snapshot", "restore", remote.tree, incomplete)
    same(done["removed"], 0, "removals of a restore")
    if done["undo"]:
        second.good("snapshot", "delete", remote.tree, done["undo"])
    second.good("rm", f"{remote.tree}/scratch")
    age_copies()
    _, out, _ = second.dfs(*onward.words(), "--only", incomplete, "--json")
    same(tree(onward.copy(incomplete)), {"report": b"two"}, "a copy of the incomplete copy")
    same(named(onward.run(*KEEP), "removed"), [], "complete copies that it has made expire")
    expect(b'"copied"' not in out, f"it counts as complete: {out!r}")


def incomplete_copies(first: Cluster, second: Cluster, name: str) -> None:
    mirrors = both_mirrors(first, second, name)
    store(first, name, {"report": b"one"}, "s0")
    first.good("snapshot", "create", name, "s1")
    for mirror in mirrors:
        mirror.run()
    age_copies()
    store(first, name, {"report": b"two", "scratch": DOOMED}, "s2")
    lose_doomed_blocks(first, f"{name}/scratch")
    for mirror in mirrors:
        done, = mirror.run(code=3, says=("scratch", "DATA_LOST"))
        same((done.get("incomplete"), done.get("copied"), done["omitted"]), ("s2.incomplete", None, 1), "the result")
    first.good("snapshot", "create", name, "s3")
    for mirror in mirrors:
        for _ in range(2):
            same(named(mirror.run(*KEEP, "--max-age", "1h", code=3), "copied"), [], "complete copies")
        same(mirror.copies() - {"s2.incomplete"}, {"s0", "s1", "s3.incomplete"}, "the copies")
        same(tree(mirror.copy("s3.incomplete")), {"report": b"two"}, "the incomplete copy")
    check_incomplete_source(first, second, *mirrors)
    age_copies()
    store(first, name, {"scratch": b"again"}, "s4")
    for mirror in mirrors:
        mirror.run(*KEEP, "--max-age", "1h")
        same(mirror.copies(), {"s4"}, "the copies after a complete one")
        same(tree(mirror.copy("s4")), {"report": b"two", "scratch": b"again"}, "the complete copy")


def repairs(first: Cluster, second: Cluster, name: str) -> None:
    source = make(first.file(name), {"thesis": DOOMED, "edited": b"old", "deleted": b"1"})
    os.link(f"{source}/thesis", f"{source}/thesis-link")
    os.chmod(f"{source}/thesis", 0o640)
    mirrors = local, remote = both_mirrors(first, second, name)
    for directory in (name, f"{name}-2", f"{name}-3"):
        first.good("put", "-r", source, directory)
    first.good("snapshot", "create", name, "s")
    for mirror in mirrors:
        mirror.run()
    commands = {name: (second, "mirror", remote.tree, *to(first, name), "--repair"),
                f"{name}-2": (first, "put", "-r", local.copy("s"), f"{name}-2", "--repair")}
    for directory in commands:
        store(first, directory, {"edited": b"later work", "added": b"2", "unmirrored": DOOMED})
        first.good("rm", f"{directory}/deleted")
    lose_doomed_blocks(first, f"{name}-3/thesis")
    for directory, (cluster, *words) in commands.items():
        with unchanged(first, directory):
            same(changes(ends(cluster, 3, *words, "--dry-run")), ["M thesis", "M thesis-link"], "the dry run")
        same(counts(ends(cluster, 3, *words, says=("unmirrored", "DATA_LOST"))[-1])[:3], (0, 2, 0), words[0])
        first.good("rm", f"{directory}/unmirrored")
        with unchanged(first, directory):
            same(counts(ends(cluster, 0, *words)[-1]), (0, 0, 0, 0), "a second repair")
        copy = download(first, directory)
        same(tree(copy), {"thesis": DOOMED, "thesis-link": DOOMED, "edited": b"later work", "added": b"2"}, directory)
        expect_copy(f"{copy}/thesis", f"{source}/thesis")
        expect(os.path.samefile(f"{copy}/thesis", f"{copy}/thesis-link"), "the repair has split a hard link")
    same(counts(ends(first, 0, "put", "-r", "--update", "--archive", local.copy("s"), f"{name}-3")[-1]),
         (0, 2, 0, len(DOOMED)), "--update of a lost file with the same size and time")
    expect_copy(download(first, f"{name}-3"), source)


def completed_copy(first: Cluster, second: Cluster, name: str) -> None:
    mirror = Mirror(first, name, second)
    files = {f"file-{number}": b"1" for number in range(20)}
    store(first, name, files, "s")
    second.good("mkdir", "-p", mirror.path)
    second.good("quota", "set", mirror.path, "--files", "15")
    same(named(mirror.run(code=3, says=("QUOTA_EXCEEDED",)), "incomplete"), ["s.incomplete"], "within the quota")
    second.good("quota", "unset", mirror.path)
    mirror.run()
    same((mirror.copies(), tree(mirror.copy("s"))), ({"s"}, files), "without the quota")


def test_repair_after_read_errors() -> None:
    """The data server keeps running, and still lists the replica."""
    with site() as cluster:
        content = DOOMED * 3000  # too large for a pack, so a link can replace its block file
        source = make(cluster.file("data"), {"thesis": content})
        cluster.good("put", "-r", source, "data")
        replica, = cluster.replicas()
        os.symlink(replica.path, f"{replica.path}.loop")
        os.replace(f"{replica.path}.loop", replica.path)
        with subprocess.Popen([program("dfs"), "get", "data/thesis", "-", "--profile", cluster.path("profile.json")],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as reader:
            try:
                wait_until(lambda: b"M thesis" in cluster.good("put", "-r", "--repair", "--dry-run", source, "data"),
                           60, "the data server gives up on the replica")
            finally:
                reader.kill()
        same(counts(ends(cluster, 0, "put", "-r", "--repair", source, "data")[-1])[:3], (0, 1, 0), "the repair")
        same(cluster.good("get", "data/thesis", "-"), content, "the file")


def test_bad_entries() -> None:
    run_cases(completed_copy, long_path, incomplete_copies, repairs, sites=2)


# Moving back ----------------------------------------------------------------------------------------------------------

def fail_over(first: Cluster, second: Cluster, name: str) -> tuple[str, ...]:
    """Changes four bytes and deletes a file on the second site. Returns the command that moves back."""
    mirror = Mirror(first, name, second)
    first.good("put", "-r", make_share(first.file(name)), name)
    first.good("snapshot", "create", name, "s1")
    mirror.run()
    second.good("cp", "-r", "--share-all", f"{mirror.tree}/.snapshots/s1/.", name)
    second.good("rm", f"{name}/z")
    store(second, name, {"note": b"note"}, "s2")
    return ("mirror", name, *to(first, name), "--adopt")


def adopt_twice(first: Cluster, second: Cluster, name: str) -> None:
    adopt = fail_over(first, second, name)
    with unchanged(first, name):
        same(changes(ends(second, 0, *adopt, "--dry-run")), ["+ note", "- z"], "the dry run")
    done, verified = ends(second, 0, *adopt, "--verify")
    same((done["adopted"], counts(done), verified), ("s2", (1, 0, 1, 4), {"verified": "s2"}), "the result")
    same(snapshots(first, name)[done["undo"]]["expires_ms"], None, "the expiry of the undo snapshot")
    expect_copy(download(first, f"{name}/.snapshots/{done['undo']}"), first.file(name))
    store(second, name, {"note": b"later"})
    with unchanged(first, name):
        done, = ends(second, 0, *adopt, says=("the source has changed since",))
        same((counts(done), done["undo"]), ((0, 0, 0, 0), None), "a second run")
    second.good("snapshot", "create", name, "s3")
    same(counts(second.json(*adopt)), (0, 1, 0, 5), "the rest")
    expect_copy(download(first, name), download(second, name))


def both_sides_changed(first: Cluster, second: Cluster, name: str) -> None:
    adopt = fail_over(first, second, name)
    work = {"team/sub/plain": b"not mirrored", "thesis": b"not mirrored"}
    store(first, name, work)
    first.good("rm", f"{name}/symlink")
    before = download(first, name)
    with unchanged(first, name):
        ends(second, 3, *adopt, says=(*work, "symlink", "both sites have changed", "--discard"))
    done = second.json(*adopt, "--discard")
    expect(counts(done)[:3] == (2, 1, 2) and done["transferred"] <= len(b"note" + b"plain"), f"--discard: {done}")
    expect_copy(download(first, name), download(second, name))
    first.good("snapshot", "restore", name, done["undo"])
    expect_copy(download(first, name), before)


def no_common_snapshot(first: Cluster, second: Cluster, name: str) -> None:
    adopt = fail_over(first, second, name)
    first.good("snapshot", "delete", name, "s1")
    with unchanged(first, name):
        ends(second, 3, *adopt, says=("no snapshot in common", "--discard"))
    same(counts(second.json(*adopt, "--discard")), (1, 0, 1, 4), "--discard")
    expect_copy(download(first, name), download(second, name))


def new_cluster(first: Cluster, second: Cluster, name: str) -> None:
    """The first cluster is still empty. A killed run is not somebody's work."""
    source = make_share(second.file(name))
    second.good("put", "-r", source, name)
    second.good("snapshot", "create", name, "s")
    adopt = ("mirror", name, *to(first, name), "--adopt")
    for options in (("--repair",), ("--keep", "1d"), ("--existing",)):
        second.bad(2, options[0], *adopt, *options)
    for option in ("--adopt", "--repair"):
        second.bad(2, "--local", "mirror", name, source, "--local", option)
    second.bad(2, "--verify", *adopt[:-1], "--repair", "--verify")
    second.bad(3, "the target does not exist", *adopt[:-1], "--repair")
    second.good(*adopt, "--dry-run")
    expect(not exists(first, name), "the target was created")
    kill_when(second, adopt, lambda: exists(first, f"{name}/team"))
    second.good(*adopt)
    expect_copy(download(first, name), source)


def work_area_moved_back(first: Cluster, second: Cluster, name: str) -> None:
    mirror = Mirror(first, name, second)
    adopt = ("mirror", mirror.tree, *to(first, name), "--adopt")
    store(first, name, {"report": b"1"}, "s1")
    mirror.run()
    store(second, mirror.tree, {"work": b"1"})
    first.good("snapshot", "create", name, "while-cut-off")
    ends(second, 0, *adopt, says=("the source has changed since",))
    second.good("snapshot", "create", mirror.tree, "back")
    second.good(*adopt)
    store(first, name, {"work": b"2"}, "s2")
    mirror.run()
    expect_files(second, mirror.tree, {"report": b"1", "work": b"2"})
    same([copy for copy in mirror.copies() if copy.startswith("before")], [], "copies of the replaced state")


@harness.tier("soak")
def test_adopt() -> None:
    run_cases(work_area_moved_back, new_cluster, adopt_twice, both_sides_changed, no_common_snapshot, sites=2)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
