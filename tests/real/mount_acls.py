#!/usr/bin/env python3
"""POSIX ACLs on two mounts, compared with a local file system. ACL_SEEDS=FIRST:COUNT and ACL_STEPS run it longer."""

from __future__ import annotations

import collections
import contextlib
import errno
import os
import random
import stat
import struct
import sys
from collections.abc import Callable, Iterator

import harness
from harness import Cluster, expect, program, run
from mount import login
from mount_posix import link_open_file
from mount_rig import POSIX, PRIVATE, Mount, expect_content, expect_error, skip_without_fuse, write

COVERS = ["apps/cli/admin/cmd_features.c", "apps/cli/sync/attributes.c", "core/sync/write.c",
          "apps/mount/*", "core/files/behind/*", "core/files/cache/*", "core/files/calls/*", "core/meta/names/*",
          "core/wire/acl.*"]
TIER = "gate"

ACCESS, DEFAULT = "system.posix_acl_access", "system.posix_acl_default"
TAGS = {"u": 1, "g": 4, "m": 16, "o": 32}

# Each user's groups; the first is the primary one.
USERS = {0: [0], 5001: [6001], 5002: [6002, 6001], 5003: [6003, 6002]}
GROUPS = (6001, 6002, 6003)
SHARED = "u::7,u:5001:7,g::5,g:6003:5,m::7,o::0"


def encode(text: str) -> bytes:
    entries = (entry.split(":") for entry in text.split(","))
    return struct.pack("<I", 2) + b"".join(
        struct.pack("<HHi", TAGS[tag] << bool(name), int(rights), int(name or -1)) for tag, name, rights in entries)


def acls_of(path: str) -> dict[str, bytes]:
    names = os.listxattr(path, follow_symlinks=False)
    return {name: os.getxattr(path, name) for name in (ACCESS, DEFAULT) if name in names}


def describe(path: str) -> object:
    found = os.lstat(path)
    return oct(found.st_mode), found.st_uid, found.st_gid, {name: acl.hex() for name, acl in acls_of(path).items()}


def describe_tree(top: str) -> dict[str, object]:
    return {os.path.relpath(os.path.join(parent, name), top): describe(os.path.join(parent, name))
            for parent, directories, files in os.walk(top) for name in directories + files}


@contextlib.contextmanager
def acting_as(user: int, directory: str, umask: int = 0o022) -> Iterator[None]:
    """Paths are relative meanwhile, because only root can enter the test's directory."""
    before = os.getcwd(), os.umask(umask), os.getgroups(), os.getegid()
    os.chdir(directory)
    os.setgroups(USERS[user])
    os.setegid(USERS[user][0])
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(before[3])
        os.setgroups(before[2])
        os.umask(before[1])
        os.chdir(before[0])


def outcome(user: int, directory: str, call: Callable[[], object], umask: int = 0o022) -> object:
    with acting_as(user, directory, umask):
        try:
            return call()
        except OSError as error:
            return errno.errorcode[error.errno or 0]


def local_directory(cluster: Cluster, name: str) -> str:
    """Skips the test unless it can act as other users, and compare with local ACLs."""
    path = str(cluster.file(name))
    os.mkdir(path)
    if os.geteuid() != 0 or outcome(0, path, lambda: os.setxattr(".", DEFAULT, encode(SHARED))) is not None:
        raise harness.Skipped("this needs root, and ACLs in the temporary directory")
    os.removexattr(path, DEFAULT)
    return path


def create_unnamed(path: str, mode: int) -> None:
    with open(os.open(os.path.dirname(path) or ".", os.O_TMPFILE | os.O_WRONLY, mode), "wb") as file:
        link_open_file(file.fileno(), path)


def draw_acl(rng: random.Random) -> str:
    def rights() -> int:
        return rng.choice((7, 7, 7, 5, 6, rng.randrange(8)))

    users = [f"u:{user}:{rights()}" for user in USERS if user != 0 and rng.random() < 0.4]
    groups = [f"g:{group}:{rights()}" for group in GROUPS if rng.random() < 0.3]
    has_mask = rng.random() < (0.97 if users or groups else 0.3)  # a few are invalid
    return ",".join([f"u::{rights()}", *users, f"g::{rights()}", *groups, *([f"m::{rights()}"] * has_mask),
                     f"o::{rights()}"])


def draw_step(rng: random.Random, local: str) -> tuple[str, str, int, Callable[[], object]]:
    """Returns what the step does, the path that it may change, the user and the call."""
    known = sorted(describe_tree(local))
    directories = ["."] + [path for path in known if stat.S_ISDIR(os.lstat(f"{local}/{path}").st_mode)]
    new = os.path.normpath(os.path.join(rng.choice(directories), rng.choice("abcd")))
    old = rng.choice(known or [new])
    found = os.lstat(f"{local}/{old}") if known else None
    user = rng.choice(list(USERS))
    owner = found.st_uid if found and rng.random() < 0.8 else user
    mode = rng.choice((0o777, 0o777, 0o666, 0o750, rng.randrange(0o1000)))
    special = rng.choice((0, 0, stat.S_ISGID, stat.S_ISGID, stat.S_ISVTX))
    acl, name, group = draw_acl(rng), rng.choice((ACCESS, DEFAULT)), rng.choice(GROUPS)
    flags, wanted = rng.choice((os.O_RDONLY, os.O_WRONLY, os.O_RDWR)) | os.O_NONBLOCK, rng.randrange(1, 8)
    # FUSE keeps a set-group-ID bit without group execution at chown. Local file systems do so only for some callers.
    is_inert = found is not None and found.st_mode & (stat.S_ISGID | stat.S_IXGRP) == stat.S_ISGID
    steps: list[tuple[int, str, str, int, Callable[[], object]]] = [
        (3, f"mkdir {mode:o}", new, user, lambda: os.mkdir(new, mode)),
        (4, f"create {mode:o} {flags}", new, user, lambda: os.close(os.open(new, flags | os.O_CREAT, mode))),
        (1, f"O_TMPFILE {mode:o}", new, user, lambda: create_unnamed(new, mode)),
        (1, f"mkfifo {mode:o}", new, user, lambda: os.mkfifo(new, mode)),
        (6, f"setfacl {name} {acl}", old, owner, lambda: os.setxattr(old, name, encode(acl))),
        (1, f"removefacl {name}", old, owner, lambda: os.removexattr(old, name)),
        (2, f"chmod {mode | special:o}", old, owner, lambda: os.chmod(old, mode | special)),
        (1, f"chgrp {group}", old, 0 if is_inert else owner, lambda: os.chown(old, -1, group)),
        (2, "unlink", old, user, lambda: os.unlink(old)),
        (2, "rmdir", old, user, lambda: os.rmdir(old)),
        (5, f"open {flags}", old, user, lambda: os.close(os.open(old, flags))),
        (5, f"access {wanted}", old, user, lambda: os.access(old, wanted, effective_ids=True)),
        (2, "list", old, user, lambda: sorted(os.listdir(old)))]
    if old not in directories:  # the kernel can report ESTALE after another host has moved a directory
        steps.append((2, f"rename {old}", new, user, lambda: os.rename(old, new)))
    return rng.choices(steps, [step[0] for step in steps])[0][1:]


def compare(seed: int, steps: int, local: str, mounts: list[Mount]) -> collections.Counter[str]:
    rng = random.Random(seed)
    tops = [mount.file(str(seed)) for mount in mounts]
    counts: collections.Counter[str] = collections.Counter()
    history: list[str] = []
    for top in (local, tops[1]):
        os.makedirs(top, exist_ok=True)
        os.chmod(top, 0o777)
    host, switches = 1, (0.2, 0.005)[seed % 2]  # write-behind needs long runs on one host
    for _ in range(steps):
        what, path, user, call = draw_step(rng, local)
        umask = rng.choice((0, 0o002, 0o022, 0o077, rng.randrange(0o100)))
        host ^= rng.random() < switches
        history.append(f"mount {host}, user {user}, umask {umask:o}: {what} {path}")
        checks = [(user, host, call), (0, host ^ (rng.random() < switches / 2), lambda: describe(path))]
        for number, (caller, where, check) in enumerate(checks):
            wanted, found = (outcome(caller, top, check, umask) for top in (local, tops[where]))
            expect(found == wanted,
                   "\n".join([f"seed {seed}:", *history[-30:], f"mount {where}: {found}", f"local: {wanted}"]))
            if number == 0:
                counts["refused" if wanted in ("EACCES", "EPERM", False) else "other"] += 1
            elif isinstance(wanted, tuple):
                counts["with an ACL"] += bool(wanted[3])
    for top in tops:
        expect(describe_tree(top) == describe_tree(local), f"seed {seed}: the tree of {top} differs at the end")
    return counts


def test_random_calls() -> None:
    first, count = map(int, os.environ.get("ACL_SEEDS", "1:4").split(":"))
    steps = int(os.environ.get("ACL_STEPS", "250"))
    counts: collections.Counter[str] = collections.Counter()
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        for half, mode in enumerate((POSIX, PRIVATE)):
            with Mount(cluster, *mode, name="a") as a, Mount(cluster, *mode, "--write-behind", name="b") as b:
                for seed in (seed for seed in range(first, first + count) if seed // 2 % 2 == half):
                    counts += compare(seed, steps, local_directory(cluster, f"local{seed}"), [a, b])
    print(f"    {count * steps} calls: {counts['refused']} refused, {counts['with an ACL']} on a path with an ACL")
    expect(counts["refused"] > 0 and counts["with an ACL"] > 0, f"the calls tested too little: {counts}")


def test_narrow_scope() -> None:
    """The ACL of a directory above the account's scope is enforced, and its other attributes stay hidden."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        local_directory(cluster, "local")
        password, ann = cluster.file("password"), cluster.file("ann/profile.json")
        write(password, b"correct horse\n")
        expect(run(program("dfs-auth"), "user", "add", "ann", "--scope", "rw:/home/ann", "--password-file", password,
                   "--config", cluster.path("auth.json"))[0] == 0, "user add")
        cluster.good(*login(cluster, "ann", password), profile=ann)
        cluster.good("put", "-", "home/ann/f", stdin=b"content")
        with Mount(cluster, name="all") as whole, Mount(cluster, name="narrow", profile=ann) as narrow:
            os.setxattr(whole.file("home"), ACCESS, encode(SHARED))
            os.setxattr(whole.file("home"), "user.secret", b"")
            expect(os.listxattr(narrow.file("home")) == [ACCESS], "the attributes above the scope")
            found = [outcome(user, narrow.path, lambda: os.stat("home/ann/f").st_size) for user in (5001, 5002)]
            expect(found == [7, "EACCES"], f"passing through: {found}")


def check_cp(cluster: Cluster, mount: Mount) -> None:
    write(mount.file("secret"), b"content")
    os.setxattr(mount.file("secret"), ACCESS, encode("u::6,u:5001:6,g::0,m::6,o::0"))
    cluster.good("cp", "secret", "plain")
    cluster.good("cp", "-r", "secret", "whole")
    expect(cluster.json("stat", "plain")["mode"] == "0600", "the group must not get the mask")
    expect(acls_of(mount.file("whole")) == acls_of(mount.file("secret")), "cp -r of a file")


def test_put_and_get() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        source = local_directory(cluster, "source")
        os.mkdir(f"{source}/d")
        write(f"{source}/d/plain", b"")
        os.setxattr(f"{source}/d", DEFAULT, encode(SHARED))
        os.mkdir(f"{source}/d/e")
        os.mkfifo(f"{source}/d/fifo")
        write(f"{source}/d/f", b"content")
        os.setxattr(f"{source}/d/f", "user.x", b"")
        os.chmod(f"{source}/d/f", 0o440)
        cluster.good("put", "-r", source, "t")
        cluster.good("get", "-r", "t", cluster.file("copy"))
        expect(describe_tree(cluster.file("copy")) == describe_tree(source), f"{describe_tree(cluster.file('copy'))}")
        cluster.good("put", f"{source}/d/plain", "t/d/new")
        with Mount(cluster) as mount:
            expect(describe(mount.file("t/d/f")) == describe(f"{source}/d/f"), "the file in a mount")
            expect(acls_of(mount.file("t/d/new")) == {ACCESS: encode("u::6,u:5001:7,g::5,g:6003:5,m::4,o::0")}, "put")
            expect_content(mount.file("t/d/f"), b"content")
            check_cp(cluster, mount)
            users = ",".join(f"u:{user}:7" for user in range(1, 250))
            large = encode(f"u::7,{users},g::5,m::7,o::0")
            expect_error(errno.ENOSPC, lambda: os.setxattr(mount.path, DEFAULT, large), "253 default entries")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
