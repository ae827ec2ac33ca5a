#!/usr/bin/env python3
"""dfs put -r and get -r with --exclude, --exclude-from, --one-file-system and --keep-newer.

DFS_SELECT_NAMES sets the size of the tree whose copies are compared with those of rsync.
"""

from __future__ import annotations

import contextlib
import os
import random
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

import harness
from harness import Cluster, expect, run, tree
from trees_rig import changes, download, ends, expect_files, make, need_root, run_cases, same

COVERS = ["core/sync/select.c", "apps/cli/sync/patterns.*", "apps/cli/transfer/*"]
TIER = "gate"

NAMES = ("a", "ab", "abc", "b.o", "b.c", ".git", "tmp", "log.1", "log.x", "x y", "[x]", "a*", "\u00e4", "#n#", "cache")
PATTERNS = ("*.o", "tmp/", "/cache", "/a/ab", "ab/abc", "a/**/b.c", "**/log.x", "log.[0-9]", "log.[![:digit:]]", "a?",
            "a/*/tmp", "/*/.git/", "x y", "\\[x]", "a\\*", "??", "abc/***", "/ab/**", "a**c", "- cache/a*", "**.c",
            "[#]*", "+ b.o", "+ /a/***", "+ */", "*/a", "/**/tmp", "a*b*c", "ab/**/", "\u00e4")


def names_in(top: str) -> list[str]:
    return sorted(str(path.relative_to(top)) for path in Path(top).rglob("*"))


def grow(top: str, count: int, draw: random.Random) -> str:
    directories = [Path(top)]
    directories[0].mkdir()
    while count > 0:
        path = draw.choice(directories) / draw.choice(NAMES)
        if not path.exists():
            count -= 1
            if draw.random() < 0.25:
                path.mkdir()
                directories.append(path)
            else:
                path.touch()
    return top


def test_rsync_selects_the_same() -> None:
    """Each pattern alone, and then all in random orders, in both directions."""
    if not shutil.which("rsync"):
        raise harness.Skipped("rsync is not installed")
    draw = random.Random(1)
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        source = grow(cluster.file("source"), int(os.environ.get("DFS_SELECT_NAMES", 600)), draw)
        cluster.good("put", "-r", source, "all")
        mixtures = [draw.sample(PATTERNS, count) for count in (4, 4, 8, 8, 16, len(PATTERNS))]
        for patterns in [[pattern] for pattern in PATTERNS] + mixtures:
            options = [f"--exclude={pattern}" for pattern in patterns]
            listed = run("rsync", "-rn8", "--out-format=%n", *options, f"{source}/", cluster.file("none"))[1]
            wanted = sorted(f"+ {line}" for line in listed.decode().splitlines() if not line.startswith("created "))
            for words in (("put", source, "none"), ("get", "all", cluster.file("none"))):
                found = cluster.good(words[0], "-r", "--dry-run", *options, *words[1:]).decode().splitlines()
                same(set(found) ^ set(wanted), set(), f"{words[0]} with {patterns} differs in")
        run("rsync", "-r", *options, f"{source}/", cluster.file("wanted"))
        cluster.good("put", "-r", *options, source, "some")
        same(names_in(download(cluster, "some")), names_in(cluster.file("wanted")), "the copy")


def deletion_spares(cluster: Cluster, name: str) -> None:
    kept = {"a": b"1", "x.log": b"2", "gone/deep/y.log": b"3"}
    source = make(cluster.file(name), {"a": b"1", "new.log": b"0"})
    copy = make(cluster.file(f"{name}-copy"), {**kept, "gone/deep/extra": b"4", "empty/extra": b"5"})
    cluster.good("put", "-r", copy, name)
    options = ("-r", "--update", "--delete", "--force", "--exclude", "*.log")
    cluster.good("put", *options, source, name)
    expect_files(cluster, name, kept)
    cluster.good("put", *options, "--verify", source, name)
    cluster.good("put", "-r", source, f"{name}-source")
    cluster.good("get", *options, f"{name}-source", copy)
    same(tree(copy), kept, copy)
    expect(not os.path.exists(f"{copy}/empty"), "a directory without excluded entries was kept")
    cluster.good("get", *options, "--verify", f"{name}-source", copy)


def operands_are_matched(cluster: Cluster, name: str) -> None:
    source = make(cluster.file(name), {"a.o": b"", "a.c": b"", "tmp/x": b"", "src/gen/x": b"", "src/x": b""})
    cluster.good("put", "-r", "--exclude=*.o", "--exclude=tmp/", "--exclude=/src/gen", *Path(source).iterdir(),
                 f"{name}/")
    expect_files(cluster, name, {"a.c": b"", "src/x": b""})
    cluster.good("put", "-rau", "--include=*.c", "--exclude=*", source, f"{name}-c")
    expect_files(cluster, f"{name}-c", {"a.c": b""})


def files_from_windows(cluster: Cluster, name: str) -> None:
    source, file = make(cluster.file(name), dict.fromkeys(("a", "b", "\u00e4", "# c"), b"")), Path(cluster.file("list"))
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        file.write_bytes("a\r\n\r\n# c\r\n; d\r\n\u00e4".encode(encoding))
        found = changes(ends(cluster, 0, "put", "-r", "--dry-run", "--exclude-from", file, source, name))
        expect(len(found) == 3 and found[-1].endswith("b"), f"{encoding}: {found}")
    for pattern in ("a\\b", "x\\ y", "./a", "a ", "!a", "*.{a,b}", "[a", "a//b", "~/a", "/", "a" * 1025):
        file.write_text(f"b\r\n{pattern}\r\n", encoding="utf-8")
        cluster.bad(2, ":2: invalid pattern", "put", "-r", "--exclude-from", file, source, name)
        cluster.bad(2, "invalid pattern", "get", "-r", f"--exclude={pattern}", name, source)
    file.write_bytes("a".encode("utf-16-le"))
    cluster.bad(2, "not a text file", "put", "-r", "--exclude-from", file, source, name)
    cluster.bad(2, "No such file", "put", "-r", "--exclude-from", cluster.file("missing"), source, name)
    cluster.bad(2, "needs -r", "put", "--exclude", "a", f"{source}/a", name)


def newer_files_stay(cluster: Cluster, name: str) -> None:
    local = make(cluster.file(name), {"here": b"old", "there": b"old"})
    for file in Path(local).iterdir():
        os.utime(file, (-1, -1))
    cluster.good("put", "-r", local, name)
    make(local, {"here": b"local work"})
    cluster.good("put", "-", f"{name}/there", stdin=b"remote work")
    ends(cluster, 0, "get", "-r", "--update", "--keep-newer", name, local, says=("here: kept",))
    same(tree(local), {"here": b"local work", "there": b"remote work"}, local)
    cluster.good("put", "-", f"{name}/there", stdin=b"more work")
    ends(cluster, 0, "put", "-r", "--keep-newer", local, name, says=("there: kept",))
    expect_files(cluster, name, {"here": b"local work", "there": b"more work"})
    cluster.good("put", "-r", "--keep-newer", "--verify", local, name)


def test_selections() -> None:
    run_cases(deletion_spares, operands_are_matched, files_from_windows, newer_files_stay)


@contextlib.contextmanager
def tmpfs(path: str) -> Iterator[str]:
    os.makedirs(path)
    if run("mount", "-t", "tmpfs", "tmpfs", path)[0] != 0:
        raise harness.Skipped("cannot mount a tmpfs")
    try:
        yield path
    finally:
        run("umount", path)


def test_one_file_system() -> None:
    need_root()
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, tmpfs(cluster.file("home/in/usb")) as usb:
        home = make(cluster.file("home"), {"notes": b"1", "in/usb/photo": b"2"})
        cluster.good("put", "-", "home/in/usb/stored", stdin=b"3")
        for options in ((), ("--verify",)):
            cluster.good("put", "-r", "-x", "--delete", *options, home, "home")
        expect_files(cluster, "home", {"notes": b"1", "in/usb/stored": b"3"})
        ends(cluster, 0, "get", "-r", "-x", "--delete", "home", home, says=("in/usb/: skipped",))
        cluster.good("rm", "-r", "--yes", "home/in")
        cluster.good("get", "-r", "-x", "--delete", "home", home)
        same(tree(home), {"notes": b"1", "in/usb/photo": b"2"}, home)
        cluster.good("put", "-r", "-x", usb, "usb")
        expect_files(cluster, "usb", {"photo": b"2"})


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
