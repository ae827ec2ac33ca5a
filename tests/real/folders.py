#!/usr/bin/env python3
"""Folders of the cluster: read them into local folders, remove them, and bring them back."""

import os
import pty
import subprocess
import sys

import harness
from harness import Cluster, expect, tree

COVERS = ["apps/cli/sync/*", "apps/cli/files/below.*", "apps/cli/files/cmd_rm.c",
          "apps/cli/trash/cmd_trash.c", "apps/cli/trash/cmd_restore.c", "apps/cli/trash/trash.*"]
TIER = "gate"

FILES = {"1": b"one", "sub/2": b"two", "sub/deep/empty": b"", "sub-3": b"three", "\u00fcber/4": bytes(3_000_000)}


def test_everything():
    with Cluster(data=3) as cluster:
        make_tree(cluster)
        read_back(cluster)
        listings(cluster)
        paths_that_a_terminal_would_obey(cluster)
        places_that_are_taken(cluster)
        remove(cluster)
        trash(cluster)


def test_long_names_and_old_times():
    with Cluster(data=3) as cluster:
        write(cluster.file("in/" + "f" * 255), b"file")
        os.symlink("target", cluster.file("in/" + "l" * 255))
        times = {"old": -10 ** 8, "zero": 0}
        for name, seconds in times.items():
            write(cluster.file(f"in/{name}"), b"")
            os.utime(cluster.file(f"in/{name}"), (seconds, seconds))
        cluster.good("put", "-r", cluster.file("in"), "in")
        cluster.good("get", "-r", "in", cluster.file("out"))
        expect(sorted(os.listdir(cluster.file("out"))) == sorted(os.listdir(cluster.file("in"))), "the names")
        expect(os.readlink(cluster.file("out/" + "l" * 255)) == "target", "a link with the longest name")
        for name, seconds in times.items():
            expect(os.stat(cluster.file(f"out/{name}")).st_mtime == seconds, f"the time of {name} has changed")


def write(path, content):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)


def paths(cluster, prefix=""):
    return [entry["path"] for entry in cluster.json("ls", "-r", prefix)]


def make_tree(cluster):
    for name, content in FILES.items():
        write(cluster.file(f"tree/{name}"), content)
    cluster.good("put", "-r", cluster.file("tree"), "a")
    cluster.good("put", cluster.file("tree/1"), "ab")


def read_back(cluster):
    for folder, out in (("a", "out"), ("/a/", "out"), ("a", "new/out/"), ("", "all")):
        cluster.good("get", "-r", folder, cluster.file(out))
    expect(tree(cluster.file("out")) == FILES, f"a tree came back different: {list(tree(cluster.file('out')))}")
    expect(tree(cluster.file("new/out")) == FILES, "a tree in a new folder")
    expect(sorted(os.listdir(cluster.file("all"))) == ["a", "ab"], "the whole cluster")
    cluster.good("get", "-r", "a/1", cluster.file("one"))
    with open(cluster.file("one"), "rb") as file:
        expect(file.read() == b"one", "a single file with -r")
    cluster.bad(3, "NOT_FOUND", "get", "-r", "none", cluster.file("nothing"))
    cluster.bad(2, "must be a directory", "get", "-r", "a", cluster.file("one"))
    cluster.bad(2, "must be a directory", "get", "-r", "a", "-")


def listings(cluster):
    """The name of a folder lists what is in it."""
    for typed in ("a", "a/", "/a"):
        expect(cluster.good("ls", typed).decode().split() == ["a/1", "a/sub-3", "a/sub/", "a/\u00fcber/"], f"ls {typed}")
    expect(cluster.good("ls", "a/s").decode().split() == ["a/sub-3", "a/sub/"], "a part of a name")
    expect(cluster.good("ls", "ab").decode().split() == ["ab"], "a file")


def places_that_are_taken(cluster):
    """Files that cannot be written are named; all others are written, and nothing outside the folder is."""
    out = cluster.file("taken")
    outside = cluster.file("outside")
    os.makedirs(outside)
    write(os.path.join(out, "1"), b"the old one, which is longer")
    os.symlink(outside, os.path.join(out, "sub"))
    os.symlink(os.path.join(outside, "3"), os.path.join(out, "sub-3"))
    code, _, err = cluster.dfs("get", "-r", "--force", "a", out)
    expect(code == 3 and b"3 written, 1 not written (1 failed)" in err and err.count(b"but found a link") == 1,
           f"taken places: {code}: {err.decode()}")
    expect(os.listdir(outside) == [] and tree(out) == {name: FILES[name] for name in ("1", "sub-3", "\u00fcber/4")}, f"{tree(out).keys()}")

    cluster.good("put", cluster.file("tree/1"), "a/sub")
    code, _, err = cluster.dfs("get", "-r", "a", cluster.file("both"))
    expect(code == 3 and b"a/sub: IS_A_FOLDER: a directory has the same name" in err,
           f"a file and a folder: {code}: {err.decode()}")
    expect(tree(cluster.file("both")) == FILES, "the others are written")
    cluster.good("rm", "a/sub")


def answer(cluster, words, text):
    """Runs a command on a terminal and answers its question. The exit code, and what was on the terminal."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen([harness.program("dfs"), *words], stdin=theirs, stdout=theirs, stderr=theirs,
                               env=dict(os.environ, DFS_PROFILE=cluster.path("profile.json")))
    os.close(theirs)
    seen = b""
    while b"[y/N]" not in seen:
        seen += os.read(ours, 1000)
    os.write(ours, text)
    try:
        while piece := os.read(ours, 1000):
            seen += piece
    except OSError:
        pass  # the terminal has no other end any more
    os.close(ours)
    return process.wait(harness.COMMAND_S), seen.decode()


def paths_that_a_terminal_would_obey(cluster):
    """Control characters beyond ASCII, and marks that turn the direction of text, are valid in paths, and are not printed."""
    path = "odd/\u009b31m\u202etxt"
    listed = [cluster.good(*words).decode() for words in
              (["put", cluster.file("tree/1"), path], ["ls", "odd"], ["ls", "-l", "odd/"], ["stat", path], ["explain", path], ["ls", "odd", "--json"])]
    expect(all("\\u009b31m\\u202etxt" in text and "\u009b" not in text and "\u202e" not in text for text in listed), f"{listed}")
    expect(paths(cluster, "odd") == [path], "JSON means the path itself")
    cluster.good("rm", path)
    expect("\u009b" not in cluster.good("trash", "ls", "odd").decode(), "the trash")
    cluster.good("trash", "empty", "odd", "--yes")


def remove(cluster):
    cluster.bad(2, "--yes", "rm", "-r", "a")
    code, seen = answer(cluster, ["rm", "-r", "a"], b"\n")
    expect(code == 2 and "5 files (3.0 MB) under a?" in seen and len(paths(cluster)) == 6, f"a question: {code}: {seen}")
    code, seen = answer(cluster, ["rm", "-r", "a"], b"y\n")
    expect(code == 0 and "5 files removed" in seen and paths(cluster) == ["ab"], f"after a yes: {code}: {seen}")
    cluster.bad(3, "NOT_FOUND", "rm", "-r", "a", "--yes")

    since = seen.split('--since "')[1].split('"')[0]
    cluster.bad(3, "NOT_FOUND", "restore", "-r", "a", "--since", "2999-01-01 00:00:00")
    cluster.bad(2, "invalid time", "restore", "-r", "a", "--since", "yesterday")
    cluster.bad(3, "NOT_FOUND", "restore", "-r", "a", "--since", "1ms")
    expect(b"a/1" in cluster.good("restore", "-r", "a", "--since", "1h", "--dry-run"), "--since with a duration")
    cluster.good("put", cluster.file("tree/1"), "a/1")
    cluster.good("restore", "-r", "a", "--since", since)
    cluster.dfs("rm", "a/sub")  # removed before the folder was, perhaps in the same second
    cluster.good("get", "-r", "a", cluster.file("restored"))
    expect(tree(cluster.file("restored")) == FILES, "restored files")


def trash(cluster):
    """What was removed is deleted for good, and its room is free at once."""
    cluster.good("rm", "ab")
    cluster.good("rm", "-r", "a", "--yes")
    removed = cluster.json("trash", "ls", "a")
    expect({version["path"] for version in removed} == {"a/sub", *(f"a/{name}" for name in FILES)}, f"{removed}")
    expect(len(cluster.json("trash", "ls")) == len(removed) + 1, "the whole trash")
    cluster.bad(2, "--yes", "trash", "empty")
    code, seen = answer(cluster, ["trash", "empty", "a"], b"n\n")
    expect(code == 2 and f"delete {len(removed)} versions (3.0 MB)" in seen, f"{code}: {seen}")
    expect(cluster.json("trash", "ls", "a") == removed, "nothing is deleted without a yes")
    cluster.good("trash", "empty", "a", "--yes")
    expect([version["path"] for version in cluster.json("trash", "ls")] == ["ab"], "a path that only begins so stays")
    harness.wait_until(lambda: len(cluster.stored()) == 3, 5, "the blocks leave the disks")
    cluster.good("restore", "ab")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
