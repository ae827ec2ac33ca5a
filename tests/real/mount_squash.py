#!/usr/bin/env python3
"""Under root_squash, root gets the results that the kernel's own checks give to the user nobody."""

from __future__ import annotations

import collections
import contextlib
import errno
import os
import random
import struct
import sys
from collections.abc import Callable, Iterator

import harness
from harness import Cluster, expect
from mount_rig import Mount, expect_error, read, skip_without_fuse, write

COVERS = ["core/files/calls/squash.c"]
TIER = "gate"

NOBODY = 65534
ROUNDS = 30
CALLS_PER_ROUND = 25
ACL = "system.posix_acl_access"
DIRECTORIES = ["a", "b", "a/c"]
FILES = ["a/f", "b/g", "a/c/h"]
NAMES = [*DIRECTORIES, *FILES, *FILES, "a/new", "b/new"]


def acl_of(*entries: tuple[int, int, int]) -> bytes:
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


CALLS: dict[str, Callable[[str, str], object]] = {
    "read": lambda path, _: read(path),
    "append": lambda path, _: write(path, b"x", "ab"),
    "overwrite": lambda path, _: write(path, b"y"),
    "truncate": lambda path, _: os.truncate(path, 3),
    "list": lambda path, _: os.listdir(path),
    "mkdir": lambda path, _: os.mkdir(f"{path}.d"),
    "symlink": lambda path, _: os.symlink("target", f"{path}.l"),
    "unlink": lambda path, _: os.unlink(path),
    "rename": os.rename,
    "chmod": lambda path, _: os.chmod(path, 0o750),
    "chown": lambda path, _: os.chown(path, 0, -1),
    "chgrp": lambda path, _: os.chown(path, -1, 7),
    "touch": lambda path, _: os.utime(path),
    "getxattr": lambda path, _: os.getxattr(path, "user.a"),
    "setxattr": lambda path, _: os.setxattr(path, "user.a", b"new"),
    "setacl": lambda path, _: os.setxattr(path, ACL, acl_of((1, 7, -1), (4, 5, -1), (32, 5, -1))),
}


@contextlib.contextmanager
def as_nobody() -> Iterator[None]:
    os.setgroups([])
    os.setegid(NOBODY)
    os.seteuid(NOBODY)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


def make_tree(top: str, seed: int) -> None:
    draw = random.Random(seed)

    def rights() -> int:
        return draw.choice([7, 7, 7, 5, draw.randrange(8)])

    os.mkdir(top)
    for name in DIRECTORIES + FILES:
        path = os.path.join(top, name)
        if name in DIRECTORIES:
            os.mkdir(path)
        else:
            write(path, b"content")
        os.setxattr(path, "user.a", b"old")
        os.chown(path, draw.choice([0, 7, NOBODY]), draw.choice([0, 7, NOBODY]))
        if draw.random() < 0.4:
            user, group = draw.choices([7, NOBODY], k=2)
            os.setxattr(path, ACL, acl_of((1, 7, -1), (2, rights(), user), (4, rights(), -1), (8, rights(), group),
                                          (16, 7, -1), (32, 0, -1)))
        os.chmod(path, draw.choice([0, 0o1000]) | rights() << 6 | rights() << 3 | rights())


def succeeds(top: str, call: str, names: list[str]) -> bool:
    try:
        CALLS[call](*(os.path.join(top, name) for name in names))
    except OSError:
        return False
    return True


def describe(top: str) -> list[tuple[object, ...]]:
    found = {os.path.join(parent, name) for parent, *names in os.walk(top) for name in sum(names, [])}
    return sorted((path[len(top):], (has := os.lstat(path)).st_mode, has.st_uid, has.st_gid, has.st_size)
                  for path in found)


def compare(plain: Mount, squashed: Mount, seed: int, outcomes: collections.Counter[tuple[str, bool]]) -> None:
    draw = random.Random(seed)
    for who in "nobody", "root":
        make_tree(plain.file(f"{who}{seed}"), seed)
    for _ in range(CALLS_PER_ROUND):
        call, names = draw.choice(list(CALLS)), draw.sample(NAMES, 2)
        if names[0] == names[1]:
            continue
        with as_nobody():
            expected = succeeds(squashed.file(f"nobody{seed}"), call, names)
        found = succeeds(squashed.file(f"root{seed}"), call, names)
        expect(found == expected, f"seed {seed}: {call} {names}: success is {found} for root, {expected} for nobody")
        outcomes[call, found] += 1


def test_root_is_nobody() -> None:
    if os.geteuid() != 0:
        raise harness.Skipped("needs root")
    outcomes: collections.Counter[tuple[str, bool]] = collections.Counter()
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        os.chmod(cluster.file(""), 0o755)
        with Mount(cluster, name="plain") as plain, Mount(cluster, "-o", "root_squash") as squashed:
            for seed in range(ROUNDS):
                compare(plain, squashed, seed, outcomes)
            expect_error(errno.EACCES, lambda: os.mkdir(squashed.file("top")), "mkdir")
            expect_error(errno.EPERM, lambda: os.chmod(squashed.file("root0"), 0o777), "chmod")
            expect("DENIED" not in squashed.log(), f"ordinary refusals were logged: {squashed.log()}")
        with Mount(cluster, name="fresh") as fresh:
            for seed in range(ROUNDS):
                trees = describe(fresh.file(f"root{seed}")), describe(fresh.file(f"nobody{seed}"))
                expect(trees[0] == trees[1], f"seed {seed}: the trees differ: {set(trees[0]) ^ set(trees[1])}")
    missing = {(call, result) for call in CALLS for result in (True, False)} - set(outcomes) - {("chown", True)}
    expect(not missing, f"these outcomes never occurred: {missing}")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
