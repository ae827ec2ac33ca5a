#!/usr/bin/env python3
"""The commands do what Linux users expect, or say why not; each subcommand has its own help."""

import json
import re
import sys

import harness
from harness import Cluster, expect, program, run

COVERS = ["apps/cli/commands.*", "apps/cli/driver.c", "apps/cli/cli.c", "apps/cli/files/*", "apps/options/*"]
TIER = "gate"

LISTED = re.compile(r"^  ([a-z][a-z-]*) ", re.MULTILINE)
COMMON = {"--profile", "--json", "--help"}


def offline(*words: str) -> tuple[int, str, str]:
    code, out, err = run(program("dfs"), *words, env={"DFS_PROFILE": "/nonexistent/profile.json"})
    return code, out.decode(), err.decode()


def options_in(text: str) -> set[str]:
    return set(re.findall(r"^  (?:-\w, |    )(--[a-z0-9-]+)", text, re.MULTILINE))


def said(cluster: Cluster, code: int, *words: str) -> str:
    got, _, err = cluster.dfs(*words)
    expect(got == code, f"dfs {' '.join(words)}: exit {got}: {err.decode()}")
    return err.decode()


def paths(cluster: Cluster, *words: str) -> list[str]:
    return cluster.good("ls", *words).decode().split()


def test_each_subcommand_has_its_own_help() -> None:
    count = 0
    for group in LISTED.findall(offline("--help")[1]):
        for name in LISTED.findall(offline(group, "--help")[1]):
            code, text, _ = offline(group, name, "--help")
            usage = text.splitlines()[0]
            expect(code == 0 and usage.startswith(f"usage: dfs {group} {name}"), text)
            expect(options_in(text) >= COMMON | set(re.findall(r"--[a-z0-9-]+", usage)), f"missing options: {text}")
            expect(offline("help", group, name)[1] == text, f"dfs help {group} {name}")
            count += 1
    expect(count > 50, f"only {count} subcommands")
    backup = options_in(offline("cluster", "--json", "backup", "--help")[1]) - COMMON
    expect(backup == {"--config-dir", "--passphrase-file", "--recipient", "--keep", "--every"}, f"{backup}")


def test_h_beside_arguments_is_no_success() -> None:
    cases = {"rm -h": 0, "trash ls -h": 0, "rm a --help": 0, "rm -h a": 2, "trash empty a -h": 2}
    for words, wanted in cases.items():
        code, out, _ = offline(*words.split())
        expect(code == wanted and out.startswith("usage: "), f"{words}: exit {code}")


def check_spellings(cluster: Cluster) -> None:
    for group in ("trash", "lost", "sessions", "features", "config", "quota", "snapshot"):
        expect(cluster.good(group, "ls") == cluster.good(group, "list"), f"dfs {group} ls and list differ")
    names = [line.split()[0] for line in cluster.good("node", "ls").decode().splitlines()[1:]]
    expect(names == ["d1", "d2", "d3", "d4"], f"{names}")
    expect("does not apply to" in said(cluster, 2, "trash", "ls", "--yes"), "an option of another subcommand")
    expect("does not apply" in said(cluster, 2, "quota", "list", "--size", "1GB"), "a foreign option")


def check_missing_paths(cluster: Cluster) -> None:
    for words in ("rm", "stat", "get -", "mv x", "cp x", "chmod", "chown", "du", "df", "rmdir", "versions", "explain"):
        command, *rest = words.split()
        before = {"chmod": ["600"], "chown": ["1"]}.get(command, [])
        error = said(cluster, 3, command, *before, "nope", *rest)
        expect(error.startswith(f"dfs: {command}") and "nope" in error and ": NOT_FOUND: " in error and
               "user or node" not in error and error.count("\n") == 1, f"{words}: {error}")
    expect(said(cluster, 3, "rm", "nope") == "dfs: rm nope: NOT_FOUND: no such file or directory\n", "rm")
    cluster.good("mkdir", "empty")
    for command in ("ls", "fsck"):
        expect('did you mean "empty"?' in said(cluster, 0, command, "./empty"), f"{command} ./empty")
        expect('nothing matches "nope"' in said(cluster, 0, command, "nope"), f"{command} nope")
        expect(said(cluster, 0, command, "empty") + said(cluster, 0, command, "empty/") == "", f"{command} empty")


def check_mv(cluster: Cluster) -> None:
    cluster.good("touch", "a", "b", "c", "x/c", "archive/kept")
    expect("dfs mv archive archive/a" in said(cluster, 0, "mv", "a", "archive"), "mv beside a directory")
    expect("in the trash" in said(cluster, 0, "put", __file__, "archive"), "put beside a directory")
    cluster.good("mv", "archive", "archive/a")
    expect("same target" in said(cluster, 2, "mv", "c", "x/c", "archive"), "two sources with one name")
    expect("not a directory" in said(cluster, 2, "mv", "b", "c", "nowhere"), "a target that is missing")
    expect("end it with /" in said(cluster, 3, "mv", "x", "archive"), "a directory onto a directory")
    expect(said(cluster, 0, "mv", "b", "c", "x", "archive") == "", "several sources")
    expect(paths(cluster, "archive") == [f"archive/{name}" for name in ("a", "b", "c", "kept", "x/")], "what was moved")


def check_linux_options(cluster: Cluster) -> None:
    cluster.good("touch", "-d", "2020-01-01", "d/f", "e/g")
    cluster.good("ln", "-s", "f", "d/link")
    cluster.good("chown", "-R", "4321", "d")
    cluster.good("chown", "-h", ":4322", "d/link")
    cluster.good("chmod", "-R", "go-r", "d")
    listing = cluster.good("ls", "-lh", "d", "e").decode()
    wanted = r"-rw------- +4321:.*2020-01-01 00:00:00.* d/f\n.* 4321:4322 .* d/link.*\n.* e/g\n"
    expect(re.search(wanted, listing), listing)
    expect(cluster.good("stat", "d/f", "e/g").count(b"version") >= 2, "stat of two files")
    expect(cluster.good("du", "-sh", "d") == cluster.good("du", "d"), "du -sh")
    expect(cluster.good("df", "-h").split()[0] == b"size", "df -h")
    cluster.good("quota", "set", "d", "--size", "1MB")
    expect(json.loads(cluster.good("df", "d", "--json"))["capacity"] == 1000000, "df PATH ignores the quota")
    cluster.good("quota", "unset", "d")
    expect("is a directory" in said(cluster, 3, "rm", "-f", "d"), "rm -f of a directory")
    expect(cluster.dfs("rm", "-f", "nope", "e/g") == (0, b"", b""), "rm -f")
    expect(cluster.dfs("rm", "-rf", "nope") == (0, b"", b""), "rm -rf of nothing")
    expect("--yes" in said(cluster, 2, "rm", "-rf", "/"), "rm -rf / must ask")
    cluster.good("touch", "both")
    cluster.good("touch", "both/f")
    cluster.good("rm", "-rf", "d", "archive", "empty", "both")
    cluster.good("rm", "both")
    expect(paths(cluster, "-R") == [], f"left: {paths(cluster, '-R')}")


def test_an_empty_argument_is_not_the_whole_cluster() -> None:
    for words in ("rm -r --yes", "trash empty --yes", "chmod -R 777", "chown -R 5", "replication set 1 -r", "touch"):
        code, _, err = offline(*words.split(), "")
        expect(code == 2 and "an argument is empty" in err, f"{words}: exit {code}: {err}")
    expect("an argument is empty" in offline("snapshot", "restore", "", "nightly")[2], "snapshot restore")


def test_nothing_is_hidden_or_opened_silently() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("mkdir", "-p", "src/sub", "private/sub", "empty", "v1")
        cluster.good("touch", "src/sub/f", "file", "x")
        cluster.good("chmod", "700", "private", "private/sub")
        cluster.good("cp", "-r", "src/.", "private")
        modes = [cluster.json("stat", path)["mode"] for path in ("private", "private/sub")]
        expect(modes == ["0700", "0700"] and paths(cluster, "-r", "private") == ["private/sub/f"], f"{modes}")

        cluster.good("snapshot", "create", "src", "s")
        cluster.good("mv", "src/sub", "src/moved")
        cluster.good("ln", "-s", "moved", "src/sub")
        expect("has the name of this directory" in said(cluster, 3, "snapshot", "restore", "src", "s", "sub/f"), "link")
        expect(paths(cluster, "src") == ["src/moved/", "src/sub"], "the restore has hidden the link")
        expect("hides the file or link" in said(cluster, 0, "cp", "file", "src/sub/"), "cp through a link")
        expect("hides the file or link" in said(cluster, 0, "mv", "v1", "file"), "a directory beside a file")
        expect("replaced the empty directory" in said(cluster, 0, "mv", "private", "empty"), "mv onto a directory")

        said(cluster, 3, "rm", "-rf", "src", "x/", "empty")  # the snapshot keeps src
        expect(paths(cluster) == ["file", "file/", "src/", "x"], f"left: {paths(cluster)}")


def test_files() -> None:
    with Cluster(config=[harness.NEVER_EVICTS]) as cluster:
        check_spellings(cluster)
        check_missing_paths(cluster)
        check_mv(cluster)
        check_linux_options(cluster)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
