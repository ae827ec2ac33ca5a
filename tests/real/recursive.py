#!/usr/bin/env python3
"""Recursive commands at every step: no copy is more open than its source, and no renamed directory is left out."""

from __future__ import annotations

import itertools
import json
import os
import shutil
import stat
import struct
import sys
from collections.abc import Callable
from typing import NamedTuple

import harness
from harness import Cluster, expect
from mount_acls import ACCESS, DEFAULT, acls_of, encode
from mount_rig import write
from releases import previous_programs
from stepping_rig import run_in_steps

COVERS = ["apps/cli/files/below.*", "apps/cli/transfer/*", "apps/cli/sync/*", "core/sync/*", "core/wire/acl.*"]
TIER = "gate"

# A request that the test holds back must not time out on a busy machine.
PATIENT = [harness.NEVER_EVICTS, "request_timeout=5m", "connect_timeout=5m"]


# Permissions ----------------------------------------------------------------------------------------------------------

class Permissions(NamedTuple):
    mode: int
    acl: bytes | None = None
    default: bytes | None = None


def make_source(top: str) -> dict[str, Permissions]:
    """Returns the permissions that each entry has in a cluster without ACLs."""
    entries = {
        ".": ("directory", 0o700, "u::7,u:5001:7,g::0,m::7,o::0"),
        "shared": ("directory", 0o2750, "u::7,u:5001:7,g::5,m::7,o::0"),
        "shared/masked": ("file", 0o600, "u::6,u:5001:6,g::0,m::6,o::0"),
        "shared/user-denied": ("file", 0o600, "u::6,u:5001:0,g::4,m::4,o::4"),
        "shared/group-denied": ("file", 0o640, "u::6,g::4,g:6001:0,m::4,o::4"),
        "shared/fifo": ("fifo", 0o600, "u::6,u:5001:6,g::0,m::6,o::0"),
        "shared/tagged": ("file", 0o444, None),
        "private": ("directory", 0o700, None),
        "private/plain": ("file", 0o644, None),
    }
    for name, (kind, mode, acl) in entries.items():
        path = os.path.normpath(f"{top}/{name}")
        {"directory": os.mkdir, "fifo": os.mkfifo, "file": lambda path: write(path, b"salaries")}[kind](path)
        if name == "shared/tagged":
            os.setxattr(path, "user.tag", b"1")
        os.chmod(path, mode)
        if acl is not None:
            os.setxattr(path, ACCESS, encode(acl))
    os.link(f"{top}/shared/masked", f"{top}/shared/second-name")
    os.setxattr(f"{top}/shared", DEFAULT, encode("u::7,u:5002:7,g::7,m::7,o::7"))
    return {name: Permissions(mode) for name, (_, mode, _) in entries.items()} | {
        "shared/second-name": Permissions(0o600)}


def local_permissions(top: str) -> dict[str, Permissions]:
    """The command may be changing them, so the mode is read before the ACL, and a vanished file is left out."""
    found = {}
    for parent, _, files in os.walk(top):
        for path in [parent, *(os.path.join(parent, name) for name in files if not name.startswith("."))]:
            try:
                mode, acls = stat.S_IMODE(os.lstat(path).st_mode), acls_of(path)
            except FileNotFoundError:
                continue
            found[os.path.relpath(path, top)] = Permissions(mode, acls.get(ACCESS), acls.get(DEFAULT))
    return found


def stored_permissions(cluster: Cluster, top: str, names: list[str]) -> dict[str, Permissions]:
    found = {}
    rest = cluster.dfs("stat", *(os.path.normpath(f"{top}/{name}") for name in names), "--json")[1].decode()
    while rest.strip():
        entry, end = json.JSONDecoder().raw_decode(rest, rest.index("{"))
        acls = {key: bytes.fromhex(value) for key, value in entry.get("xattrs", {}).items()}
        found[os.path.relpath(entry["path"], top)] = Permissions(int(entry["mode"], 8), acls.get(ACCESS),
                                                                 acls.get(DEFAULT))
        rest = rest[end:]
    return found


def named_entries(acl: bytes | None) -> list[tuple[int, int, int]]:
    """The others are bits of the mode."""
    return [entry for entry in struct.iter_unpack("<HHi", (acl or b"")[4:]) if entry[0] in (2, 4, 8)]


def expect_no_more_open(copy: dict[str, Permissions], source: dict[str, Permissions],
                        without_acls: dict[str, Permissions]) -> None:
    for name, (mode, acl, _) in copy.items():
        allowed = source[name] if acl is not None else without_acls[name]
        is_within = mode & 0o77 & ~allowed.mode == 0 and named_entries(acl) == named_entries(allowed.acl)
        expect(is_within or mode & 0o77 == 0,
               f"{name} has the mode {mode:o} and the ACL {acl!r}, but its source has {source[name]}")


def copy_in_steps(cluster: Cluster, words: tuple[str, ...], check: Callable[[], None]) -> str:
    """What holds at every step also holds after Ctrl-C or a crash. Returns standard error."""
    code, _, err = run_in_steps(cluster, words, check)
    expect(code == 0, f"dfs {' '.join(words)}: exit {code}: {err}")
    return err


def new_source(cluster: Cluster) -> tuple[str, dict[str, Permissions], dict[str, Permissions]]:
    top = cluster.file("source")
    try:
        without_acls = make_source(top)
    except OSError as error:
        raise harness.Skipped(f"this needs ACLs and user attributes in the temporary directory: {error}") from error
    return top, local_permissions(top), without_acls


def upload_in_steps(cluster: Cluster, top: str, target: str, without_acls: dict[str, Permissions],
                    expected: dict[str, Permissions]) -> str:
    """Returns the warnings."""
    source = local_permissions(top)
    err = copy_in_steps(cluster, ("put", "-r", top, target), lambda: expect_no_more_open(
        stored_permissions(cluster, target, list(source)), source, without_acls))
    stored = stored_permissions(cluster, target, list(source))
    expect(stored == expected, f"{target}: {stored}")
    return err


def test_upload_before_acls_begin() -> None:
    """A cluster of the previous release may lack them until its upgrade is finished."""
    with Cluster(data=1, config=PATIENT, folder=previous_programs()) as cluster:
        top, _, without_acls = new_source(cluster)
        err = upload_in_steps(cluster, top, "plain", without_acls, without_acls)
        expect(err.count("ACLs were not copied") == 1, f"one warning: {err}")


def test_upload_is_never_more_open() -> None:
    with Cluster(data=1, config=PATIENT) as cluster:
        top, source, without_acls = new_source(cluster)
        expect(upload_in_steps(cluster, top, "new", without_acls, source) == "", "no warning")
        cluster.good("put", "-r", "--if-absent", top, "absent")
        expect(stored_permissions(cluster, "absent", list(source)) == source, "--if-absent")

        # A directory that has become private is closed before it gets the file. The other entries are replaced.
        cluster.good("rm", "new/private/plain")
        cluster.good("chmod", "755", "new/private")

        def check_again() -> None:
            found = stored_permissions(cluster, "new", ["private/plain", "private", "shared/masked", "shared"])
            expect_no_more_open({name: found[name] for name in found if name != "private" or "private/plain" in found},
                                source, without_acls)

        copy_in_steps(cluster, ("put", "-r", top, "new"), check_again)
        expect(stored_permissions(cluster, "new", list(source)) == source, "the second upload")

        cluster.good("put", "-r", f"{top}/shared/masked", "single/")
        expect(stored_permissions(cluster, "single", ["masked"]) == {"masked": source["shared/masked"]}, "one file")


def test_download_is_never_more_open() -> None:
    with Cluster(data=1, config=PATIENT) as cluster:
        top, source, without_acls = new_source(cluster)
        cluster.good("put", "-r", top, "t")
        copy = cluster.file("copy")
        for _ in range(2):
            copy_in_steps(cluster, ("get", "-r", "t", copy),
                          lambda: expect_no_more_open(local_permissions(copy), source, without_acls))
            expect(local_permissions(copy) == source, f"{local_permissions(copy)}")
        cluster.good("get", "-r", "t/shared/masked", f"{copy}/single")
        expect(local_permissions(copy)["single"] == source["shared/masked"], "one file")


# Renames --------------------------------------------------------------------------------------------------------------

def at_each_step(cluster: Cluster, words: tuple[str, ...], change: Callable[[], object],
                 is_complete: Callable[[str], bool]) -> list[int]:
    """Runs the command on a new tree for each of its steps, with `change` before that step. Returns the exit codes."""
    source = cluster.file("source")
    os.makedirs(f"{source}/draft/inner", exist_ok=True)
    write(f"{source}/draft/inner/file", b"")
    codes = []
    for chosen in itertools.count():
        steps = itertools.count()
        cluster.good("rm", "-rf", "t")
        cluster.good("put", "-r", source, "t")
        shutil.rmtree(cluster.file("copy"), ignore_errors=True)

        def on_step() -> None:
            if next(steps) == chosen:
                change()

        code, out, err = run_in_steps(cluster, words, on_step)
        if next(steps) <= chosen:
            break
        expect(is_complete(out) if code == 0 else code == 3 and err, f"{words}, step {chosen}: exit {code}: {out}{err}")
        codes.append(code)
    expect(len(codes) >= 2, f"{words} has too few steps: {codes}")
    return codes


@harness.tier("soak")
def test_renamed_directory() -> None:
    with Cluster(data=1, config=PATIENT) as cluster:
        def rename() -> None:
            cluster.dfs("mv", "t/draft", "t/final")

        def rotate() -> None:
            rename()
            cluster.dfs("mkdir", "-p", "t/draft")

        def move_all() -> None:
            cluster.good("rm", "-rf", "u")
            cluster.good("mv", "t", "u")

        def is_copied(_: str) -> bool:
            return len(harness.tree(cluster.file("copy"))) == 1

        def is_changed(_: str) -> bool:
            return cluster.good("ls", "-lR", "t").startswith(b"-rwx------")

        download = ("get", "-r", "t", cluster.file("copy"))
        for change in (rename, rotate):
            at_each_step(cluster, download, change, is_copied)
            at_each_step(cluster, ("chmod", "-R", "700", "t"), change, is_changed)
            codes = at_each_step(cluster, ("ls", "-lR", "t/"), change, lambda out: "inner/file" in out)
            expect(not any(codes), f"a listing follows the directory: {codes}")
        at_each_step(cluster, ("rm", "-r", "--yes", "t"), rename, lambda _: b"file" not in cluster.good("ls", "-R"))
        at_each_step(cluster, download, move_all, is_copied)

        codes = at_each_step(cluster, ("ls", "-lR", "t/"), lambda: cluster.good("rm", "-rf", "t/draft"), lambda _: True)
        expect(not any(codes), f"a removed directory is no error: {codes}")


def test_directory_that_keeps_moving() -> None:
    with Cluster(data=1, config=PATIENT) as cluster:
        cluster.good("put", "-", "t/0/file", stdin=b"content")
        names = itertools.pairwise(itertools.count())

        def move() -> None:
            cluster.good("mv", *(f"t/{name}" for name in next(names)))

        code, out, err = run_in_steps(cluster, ("ls", "-lR", "t/"), move)
        expect(code == 3 and "was renamed while the tree was being listed" in err, f"exit {code}: {out}{err}")
        code, _, err = run_in_steps(cluster, ("get", "-r", "t", cluster.file("copy")), move)
        expect(code == 0 and list(harness.tree(cluster.file("copy")).values()) == [b"content"], f"exit {code}: {err}")

        cluster.good("snapshot", "create", "t", "monday")
        for number, path in enumerate(("t/.snapshots/monday", "t/.snapshots")):
            cluster.good("get", "-r", path, cluster.file(f"old{number}"))
            expect(list(harness.tree(cluster.file(f"old{number}")).values()) == [b"content"], path)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
