#!/usr/bin/env python3
"""dfs put -r, get -r and cp -r: their options, interrupted and repeated runs, and awkward local trees."""

from __future__ import annotations

import contextlib
import itertools
import os
import pty
import re
import shutil
import struct
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import harness
from harness import Cluster, expect, program, run, tree, wait_until
from mirror import account
from mount_acls import ACCESS, DEFAULT
from mount_rig import Mount, skip_without_fuse, write
from stepping_rig import run_in_steps
from trees_rig import (LARGE, PRIVATE, changes, counts, describe, download, ends, exists, expect_copy, expect_files,
                       kill_when, locally_unchanged, make, make_share, need_root, run_cases, same, site, snapshots,
                       store, unchanged)

COVERS = ["core/sync/*", "apps/cli/sync/*", "apps/cli/transfer/*", "apps/cli/snapshot/subject.*"]
TIER = "gate"

CAP_NET_RAW = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)


# Options --------------------------------------------------------------------------------------------------------------

def check_options(cluster: Cluster, source: str, command: tuple[str, ...], publish: Callable[[], object],
                  target: Callable[[], str], untouched: Callable[[], contextlib.AbstractContextManager[None]]) -> None:
    """`publish` passes changes of the local `source` on to the command's source. `target` gives a local view."""
    make(source, {"equal": os.urandom(LARGE), "resized": b"1", "retimed": b"1", "gone/file": b"1"})
    publish()
    cluster.good(*command)
    time_ns = os.stat(f"{source}/resized").st_mtime_ns
    make(source, {"resized": b"22", "retimed": b"2", "new": b"4444"})
    os.utime(f"{source}/resized", ns=(0, time_ns))
    os.utime(f"{source}/retimed", (0, 1000))
    shutil.rmtree(f"{source}/gone")
    publish()
    updates, removals = ["+ new", "M resized", "M retimed"], ["- gone/", "- gone/file"]
    with untouched():
        same(changes(ends(cluster, 0, *command, "--dry-run")), ["M equal", *updates], "a plain dry run")
        same(cluster.good(*command, "--update", "--delete", "--dry-run").decode().splitlines(), removals + updates,
             "a dry run")
        same(changes(ends(cluster, 1, *command, "--verify")), updates, "--verify")
        same(changes(ends(cluster, 1, *command, "--verify", "--delete")), removals + updates, "--verify --delete")
    *files, summary = ends(cluster, 0, *command, "--update")
    same((len(files), "updated" in summary, counts(summary)), (3, True, (1, 2, 0, 7)), "--update")
    same(tree(target()), tree(source) | {"gone/file": b"1"}, "without --delete")
    exact = (*command, "--archive", "--delete")
    same(counts(ends(cluster, 0, *exact, "--update")[-1]), (0, 0, 2, 0), "--delete")
    expect_copy(target(), source)
    with untouched():
        same([counts(event) for event in ends(cluster, 0, *exact, "--update")], [(0, 0, 0, 0)], "a second run")
        expect(b"no differences" in cluster.good(*exact, "--verify"), "--verify does not state its result")

    # Only --verify sees an edit that keeps the size and time. New attributes need no transfer.
    write(f"{source}/retimed", b"3")
    os.utime(f"{source}/retimed", (0, 1000))
    os.chmod(f"{source}/equal", 0o400)
    publish()
    same(changes(ends(cluster, 1, *exact, "--verify")), ["M equal", "M retimed"], "hidden differences")
    same(counts(ends(cluster, 0, *exact, "--update")[-1]), (0, 1, 0, 0), "a new mode")


def upload_options(cluster: Cluster, name: str) -> None:
    source = cluster.file(name)
    check_options(cluster, source, ("put", "-r", source, name), lambda: None, lambda: download(cluster, name),
                  lambda: unchanged(cluster, name))


def download_options(cluster: Cluster, name: str) -> None:
    source, copy = cluster.file(name), cluster.file(f"{name}-copy")
    check_options(cluster, source, ("get", "-r", "--force", name, copy),
                  lambda: cluster.good("put", "-r", "--archive", "--delete", source, name), lambda: copy,
                  lambda: locally_unchanged(copy))
    same(snapshots(cluster, name), {}, "temporary snapshots")


def refusals(cluster: Cluster, name: str) -> None:
    local, absent = make(cluster.file(name), {"local": b"1"}), cluster.file("absent")
    store(cluster, name, {"stored": b"1"})
    with unchanged(cluster, name), locally_unchanged(local):
        for option in ("--update", "--archive", "--delete", "--dry-run", "--verify"):
            cluster.bad(2, f"{option} needs -r", "put", option, f"{local}/local", f"{name}/")
            cluster.bad(2, f"{option} needs -r", "get", option, f"{name}/stored", local)
        cluster.bad(2, "--repair needs -r", "put", "--repair", f"{local}/local", f"{name}/")
        for option in ("--update", "--delete", "--verify"):
            cluster.bad(2, option, "put", "-r", "--repair", option, local, name)
        cluster.bad(2, "contradict", "put", "-r", "--verify", "--dry-run", local, name)
        cluster.bad(2, "contradict", "get", "-r", "--dry-run", "--verify", name, local)
        cluster.bad(2, "contradict", "put", "--if-absent", "--if-version", "1", f"{local}/local", f"{name}/")
        for parent in (f"{local}/", f"{local}/."):
            cluster.bad(2, "final slash", "get", "-r", "--delete", name, parent)
        # A missing source is not an empty one.
        ends(cluster, 3, "put", "-r", "--delete", absent, name)
        ends(cluster, 3, "get", "-r", "--delete", "absent", local, says=("NOT_FOUND",))
    for option, code in (("--dry-run", 0), ("--verify", 1)):
        expect("+ local" in changes(ends(cluster, code, "put", "-r", option, local, "absent")), f"put {option}")
        expect("+ stored" in changes(ends(cluster, code, "get", "-r", option, name, absent)), f"get {option}")
    ends(cluster, 3, "put", "-r", "--repair", local, "absent", says=("the target does not exist",))
    expect(not exists(cluster, "absent") and not os.path.exists(absent), "a target was created")


def changed_kinds(cluster: Cluster, name: str) -> None:
    copy = cluster.file(f"{name}-copy")
    for number, files in enumerate(({"a": b"1", "b/file": b"2"}, {"a/file": b"3", "b": b"4"})):
        source = make(cluster.file(f"{name}-{number}"), files)
        cluster.good("put", "-r", "--archive", "--delete", source, name)
        cluster.good("get", "-r", "--archive", "--delete", name, copy)
        expect_copy(copy, source)


def test_options() -> None:
    run_cases(upload_options, download_options, refusals, changed_kinds)


def test_attributes_are_kept_or_reported() -> None:
    need_root()
    skip_without_fuse()
    with site() as cluster:
        source = make_share(cluster.file("source"))
        for path in (source, f"{source}/team", f"{source}/z", f"{source}/symlink"):
            os.lchown(path, 1001, 100)
        os.chmod(f"{source}/team", 0o2770)
        os.chmod(f"{source}/z", 0o6755)
        os.setxattr(f"{source}/z", "security.capability", CAP_NET_RAW)
        os.setxattr(f"{source}/z", "trusted.origin", b"1")
        ends(cluster, 0, "put", "-r", source, "share", says=("capabilities and trusted.*", "--archive"))
        cluster.good("chmod", "777", "share")
        same(changes(ends(cluster, 1, "put", "-r", "--archive", "--verify", source, "share")), ["M ./", "M z"],
             "what --archive would correct")
        cluster.good("put", "-r", "--archive", "--update", source, "share")
        with Mount(cluster, "--xattrs") as mount:
            expect_copy(mount.file("share"), source)
        expect_copy(download(cluster, "share"), source)
        ends(cluster, 0, "get", "-r", "share", cluster.file("plain"), says=("owners were not copied", "capabilities"))
        same(os.stat(cluster.file("plain/z")).st_mode & 0o7777, 0o755, "the mode of a file that root now owns")
        for path in (f"{source}/z", f"{source}/team/large"):
            os.setxattr(path, "security.NTACL", b"1")
        ends(cluster, 0, "put", "-r", "--archive", source, "share",
             says=("some extended attributes were not copied", "further entries: 1"))


# Repetitions ----------------------------------------------------------------------------------------------------------

def expect_merged(copy: str, original: str) -> None:
    """Without --archive, an existing top directory does not get the source's time."""
    os.utime(copy, ns=(0, os.stat(original).st_mtime_ns))
    expect_copy(copy, original)


def check_killed(cluster: Cluster, words: tuple[str, ...], source: str, name: str) -> None:
    """What a killed run has made is whole, and its repetition makes the rest."""
    wanted = describe(source)
    for path in (name, f"{name}/team"):
        kill_when(cluster, (*words, name), lambda: exists(cluster, path))
        found = {key: value for key, value in describe(download(cluster, name)).items() if key[1] != "time"}
        same(found, {key: value for key, value in wanted.items() if (key[0], "mode") in found and key[1] != "time"},
             "after the kill")
    cluster.good(*words, name)
    expect_merged(download(cluster, name), source)


def killed_upload(cluster: Cluster, name: str) -> None:
    source = make_share(cluster.file(name))
    check_killed(cluster, ("put", "-r", source), source, name)


def killed_copy(cluster: Cluster, name: str) -> None:
    source = make_share(cluster.file(name))
    if os.geteuid() == 0:
        run("chown", "-hR", "1001:100", source)
    cluster.good("put", "-r", source, f"{name}-old")
    cluster.good("snapshot", "create", f"{name}-old", "s")
    check_killed(cluster, ("cp", "-r", "--share-all", f"{name}-old/.snapshots/s/."), source, name)


def killed_download(cluster: Cluster, name: str) -> None:
    source, copy = make_share(cluster.file(name)), cluster.file(f"{name}-copy")
    cluster.good("put", "-r", source, name)
    for options in ((), ("--update",)):
        kill_when(cluster, ("get", "-r", name, copy), lambda: list(Path(copy).glob("team/.dfs-part-*")))
        cluster.good("get", "-r", *options, name, copy)
        expect_merged(copy, source)
    with subprocess.Popen([program("dfs"), "--version"], stdout=subprocess.DEVNULL) as zombie:
        os.waitid(os.P_PID, zombie.pid, os.WEXITED | os.WNOWAIT)
        make(copy, {f".dfs-part-{pid}-1-0": b"part" for pid in (zombie.pid, os.getpid())})
        code, _, err = run("sh", "-c", 'touch "$1/.dfs-part-$$-1-0" && exec "$0" get -r --update "$2" "$1"',
                           program("dfs"), copy, name, env={"DFS_PROFILE": cluster.path("profile.json")})
    left = list(Path(copy).glob(".dfs-part-*"))
    expect(code == 0 and not left, f"parts of a zombie or of a reused process ID: exit {code}, {left}: {err!r}")
    cluster.good("rm", "-r", "--yes", name)  # despite the temporary snapshots of the killed runs


def default_acls(cluster: Cluster, name: str) -> None:
    """Entries inherit a default ACL of the target's own, but never one that came from their source directory."""
    source, copy = make_share(cluster.file(name)), cluster.file(f"{name}-copy")
    for _ in range(2):
        cluster.good("put", "-r", source, name)
        cluster.good("get", "-r", name, copy)
    expect_merged(download(cluster, name), source)
    expect_merged(copy, source)
    plain = make(cluster.file(f"{name}-plain"), {"file": b"1"})
    cluster.good("put", "-r", plain, f"{name}-plain")
    for target, options in (("inherits", ()), ("exact", ("--archive",))):
        cluster.good("put", "-r", *options, plain, f"{name}/{target}")
        cluster.good("get", "-r", *options, f"{name}-plain", f"{copy}/{target}")
    for top in (download(cluster, name), copy):
        found = describe(top)
        expect(("inherits/file", ACCESS) in found and found.get(("inherits", DEFAULT)) == PRIVATE, f"{top}/inherits")
        expect_copy(f"{top}/exact", plain)


def test_repetitions() -> None:
    run_cases(killed_upload, killed_copy, killed_download, default_acls)


def listing_fails_once(cluster: Cluster, name: str) -> None:
    """Only the first pass misses the directory, and with it the one name to delete."""
    source = make(cluster.file(name), {"sub/kept": b"1", "sub/gone": b"2"})
    command = ("put", "-r", "--update", "--delete", source, name)
    cluster.good(*command)
    os.remove(f"{source}/sub/gone")
    code, _, err = run("strace", "-f", "-o", cluster.file("strace"), "-P", f"{source}/sub", "-e",
                       "inject=getdents64:error=EIO:when=1", program("dfs"), *command,
                       env={"DFS_PROFILE": cluster.path("profile.json")})
    expect(code != 0 and b"sub/gone" in err, f"the name that was kept is not reported: exit {code}: {err.decode()}")
    cluster.good(*command)
    expect_files(cluster, name, {"sub/kept": b"1"})


def test_transient_errors() -> None:
    if shutil.which("strace") is None:
        raise harness.Skipped("strace is not installed")
    run_cases(listing_fails_once)


# Sources and targets --------------------------------------------------------------------------------------------------

def busy_directory(cluster: Cluster, name: str) -> None:
    store(cluster, name, {"new/job/file": b"job", "done/12/other": b"other"})
    moves = itertools.cycle(itertools.permutations((f"{name}/new/job", f"{name}/done/12/job")))
    code, _, err = run_in_steps(cluster, ("cp", "-r", name, f"{name}-copy"), lambda: cluster.good("mv", *next(moves)))
    expect(code == 0, f"exit {code}: {err}")
    same(sorted(tree(download(cluster, f"{name}-copy")).values()), [b"job", b"other"], "the copy")
    same(snapshots(cluster, name), {}, "temporary snapshots")


def hidden_snapshot(cluster: Cluster, name: str) -> None:
    store(cluster, name, {"share/docs/report": b"clean"})
    cluster.good("snapshot", "create", name, "nightly", "--protect")
    store(cluster, name, {"share/docs/report": b"encrypted"})
    cluster.good("snapshot", "create", f"{name}/share", "nightly", profile=account(cluster, "ann", f"rw:/{name}/share"))
    for below in ("", "/docs"):
        for command, target in (("cp", "recovered"), ("get", cluster.file("recovered"))):
            cluster.bad(3, "hides a protected", command, "-r", f"{name}/share/.snapshots/nightly{below}", target)
    expect(not exists(cluster, "recovered") and not os.path.exists(cluster.file("recovered")), "a target was created")
    expect_files(cluster, f"{name}/.snapshots/nightly/share", {"docs/report": b"clean"})


def local_links(cluster: Cluster, name: str) -> None:
    """Links from one download must not lead the next out of its target."""
    outside, copy = make(cluster.file("outside"), {"file": b"outside"}), cluster.file(f"{name}-copy")
    links = make(cluster.file(f"{name}-first"), {"was-file": b"1", "was-directory/file": b"2"})
    for link, target in (("way", "../outside"), ("extra", outside), ("file", f"{outside}/file")):
        os.symlink(target, f"{links}/{link}")
    source = make(cluster.file(name), {"way/file": b"3", "way/sub/file": b"4", "file": b"5", "was-file/file": b"6"})
    os.symlink("nowhere", f"{source}/way/link")
    os.symlink("nowhere", f"{source}/was-directory")
    os.chmod(f"{source}/way", 0o710)
    cluster.good("put", "-r", links, f"{name}-first")
    cluster.good("put", "-r", source, name)
    with locally_unchanged(outside):
        cluster.good("get", "-r", "--archive", f"{name}-first", copy)
        expect_copy(copy, links)
        for options in ((), ("--archive", "--update")):
            ends(cluster, 3, "get", "-r", "--force", *options, name, copy, says=("way", "was-file", "was-directory"))
            same(tree(copy), tree(links) | {"file": b"5"}, "beside the names that are taken")
        cluster.good("get", "-r", "--archive", "--delete", "--force", name, copy)
        expect_copy(copy, source)


def unreadable_entries(cluster: Cluster, name: str) -> None:
    files = {"closed/file": b"1", "secret": b"2"}
    source = make(cluster.file(name), files)
    cluster.good("put", "-r", source, name)
    make(source, {"z": b"3"})
    for entry in ("closed", "secret"):
        os.chmod(f"{source}/{entry}", 0)
    unprivileged = ("setpriv", "--bounding-set=-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
    for options in (("--delete",), ("--verify",)):
        code, _, err = run(*unprivileged, program("dfs"), "put", "-r", *options, source, name,
                           "--profile", cluster.path("profile.json"))
        expect(code == 3 and re.search(b"closed.*Permission denied", err)
               and re.search(b"secret.*Permission denied", err), f"{options}: exit {code}: {err!r}")
    os.chmod(f"{source}/closed", 0o700)
    same({path: cluster.good("get", f"{name}/{path}", "-") for path in (*files, "z")}, files | {"z": b"3"}, name)


def progress(cluster: Cluster, name: str) -> None:
    """The bandwidth limit makes the run long."""
    cluster.good("put", "-r", make(cluster.file(name), {str(number): os.urandom(1000) for number in range(100)}), name)
    cluster.good("snapshot", "create", name, "s")
    words = ("mirror", name, cluster.file(f"{name}-copy"), "--local")
    ours, theirs = pty.openpty()
    os.set_blocking(ours, False)
    process = subprocess.Popen([program("dfs"), *words, "--bandwidth", "1KB/s", "--profile",
                                cluster.path("profile.json")], stdout=subprocess.DEVNULL, stderr=theirs)
    cluster.children.append(process)
    seen = bytearray()

    def has_estimate() -> object:
        with contextlib.suppress(BlockingIOError):
            seen.extend(os.read(ours, 1 << 16))
        return re.search(rb"\d+ of 10\d[^\r]* left", seen)

    wait_until(lambda: has_estimate() or process.poll() is not None, 10, "the remaining time is shown")
    expect(has_estimate(), f"the terminal shows {bytes(seen[-300:])!r}")
    process.kill()
    process.wait()
    os.close(ours)
    os.close(theirs)


def test_sources_and_targets() -> None:
    run_cases(busy_directory, hidden_snapshot, local_links, unreadable_entries, progress)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
