#!/usr/bin/env python3
"""Folders, links, attributes and properties by the command line, with names as people type them."""

from __future__ import annotations

import contextlib
import grp
import os
import pty
import pwd
import signal
import subprocess
import sys

import harness
from harness import Cluster, expect

COVERS = ["apps/cli/files/cmd_names.c", "apps/cli/files/cmd_attributes.c", "apps/cli/files/cmd_ls.c",
          "apps/cli/files/cmd_df.c", "apps/cli/files/entry.*", "apps/cli/files/link.*", "apps/cli/files/paths.*",
          "apps/common/os/mode.*"]
TIER = "gate"

# 2001-02-03 04:05:06 and some nanoseconds.
LONG_AGO_NS = 981173106_123456789

ODD = ("with space", "it's", 'a "b"', "-dash", "\u00fcml\u00e4ut \u6f22\u5b57", "*?[x]$HOME`", "tab-less;rm", "trailing.")


def test_everything() -> None:
    os.umask(0o022)
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        folders(cluster)
        moves(cluster)
        beside_folders(cluster)
        links(cluster)
        attributes(cluster)
        properties(cluster)
        trees(cluster)
        private_folders(cluster)
        odd_names(cluster)
        room(cluster)
        completion(cluster)


def listed(cluster: Cluster, folder: str = "") -> list[str]:
    return [entry["path"] for entry in cluster.json("ls", folder)]


def stat(cluster: Cluster, path: str) -> dict[str, object]:
    found: dict[str, object] = cluster.json("stat", path)
    return found


def folders(cluster: Cluster) -> None:
    cluster.bad(3, "use -p", "mkdir", "a/b/c")
    cluster.good("mkdir", "-p", "-m", "750", "a/b/c/", "a/b")
    cluster.bad(3, "EXISTS", "mkdir", "a")
    expect([stat(cluster, path)["mode"] for path in ("a", "a/b/", "a/b/c")] == ["0755", "0755", "0750"], "modes of new folders")
    expect(listed(cluster, "a/b/c") == [] and listed(cluster, "a") == ["a/b/"], "an empty folder has nothing in it")
    cluster.good("put", "-", "a/b/c/file", stdin=b"x")
    cluster.bad(3, "dfs rm -r", "rmdir", "a/b/c")
    cluster.bad(3, "use -r", "rm", "a/b")
    cluster.bad(3, "use -r", "get", "a/b", cluster.file("out"))
    cluster.good("rm", "a/b/c/file")
    expect(listed(cluster, "a/b") == ["a/b/c/"], "a folder that somebody has made stays when it is empty")
    cluster.good("rmdir", "a/b/c", "a/b")
    expect(listed(cluster) == ["a/"], "the folder above stays")
    cluster.good("mkdir", "-p", "a/x/y")
    cluster.good("rm", "-r", "a", "--yes")
    expect(listed(cluster) == [], "a tree of empty folders is removed")
    cluster.bad(3, "NOT_FOUND", "rmdir", "a")


def moves(cluster: Cluster) -> None:
    for number in range(8):
        cluster.good("put", "-", f"old/deep/{number}", stdin=b"%d" % number)
    before = stat(cluster, "old/deep")["entry"]
    cluster.good("mv", "old", "new")
    expect(listed(cluster) == ["new/"] and len(listed(cluster, "new/deep")) == 8 and stat(cluster, "new/deep")["entry"] == before, "a folder moves with all that is in it")
    cluster.good("mv", "new/deep/7", "seven")
    cluster.good("mv", "seven", "new/")
    cluster.good("mv", "new/deep/", "/")
    expect(listed(cluster) == ["deep/", "new/"] and cluster.good("get", "new/seven", "-") == b"7", "TO/ is the folder into which it moves")
    cluster.bad(3, "into itself", "mv", "deep", "deep/er")
    cluster.bad(3, "NOT_EMPTY", "mv", "deep", "new")
    cluster.bad(3, "EXISTS", "mv", "--if-absent", "deep", "new")
    cluster.bad(3, "NOT_FOUND", "mv", "none", "x")
    cluster.good("rm", "-r", "deep", "--yes")
    cluster.good("rm", "-r", "new", "--yes")


def beside_folders(cluster: Cluster) -> None:
    """A file may have the path of a folder. Who types that has mostly meant the folder, and hears of it."""
    cluster.good("mkdir", "albums")
    ours, theirs = pty.openpty()
    for command in (["put", harness.program("dfs"), "albums"], ["mv", "albums", "albums/"], ["put", harness.program("dfs"), "other"], ["mv", "other", "albums"]):
        subprocess.run([harness.program("dfs"), *command], stdout=subprocess.DEVNULL, stderr=theirs, check=True, timeout=harness.COMMAND_S,
                       env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")})
    os.close(theirs)
    said = ""
    with contextlib.suppress(OSError):  # one read may return only a part, and EIO marks the end
        while piece := os.read(ours, 10000):
            said += piece.decode()
    os.close(ours)
    expect(said.count("dfs mv albums albums/") == 2 and said.count('warning: "albums" is now a file beside') == 2,
           f"on a terminal: {said}")
    expect(listed(cluster) == ["albums", "albums/"] and listed(cluster, "albums") == ["albums/albums"], "the path is what was typed")
    cluster.good("chmod", "600", "albums")
    cluster.good("chmod", "g-x", "albums/")
    expect([stat(cluster, path)["mode"] for path in ("albums", "albums/")] == ["0600", "0745"], "a '/' says that the folder is meant")
    cluster.good("rm", "albums")
    cluster.good("rm", "-r", "albums", "--yes")


def links(cluster: Cluster) -> None:
    cluster.good("put", "-", "l/file", stdin=b"x")
    cluster.good("ln", "-s", "file", "l/link")
    cluster.good("ln", "-s", "../l/file", "l/more/")
    expect(stat(cluster, "l/link")["target"] == "file" and stat(cluster, "l/more/file")["target"] == "../l/file", "where links lead")
    expect(b"l/link -> file\n" in cluster.good("ls", "-l", "l"), "ls -l says where a link leads")
    cluster.bad(3, "use -f", "ln", "-s", "other", "l/link")
    cluster.good("ln", "-sf", "other", "l/link")
    expect(stat(cluster, "l/link")["target"] == "other" and len(listed(cluster, "l")) == 3, "a link is replaced")
    cluster.bad(3, "this is a symbolic link", "get", "l/link", "-")
    cluster.bad(3, "TOO_LARGE", "ln", "-s", "x" * 1025, "l/long")
    cluster.good("rm", "-r", "l", "--yes")


def attributes(cluster: Cluster) -> None:
    local, back = cluster.file("local"), cluster.file("back")
    with open(local, "w", encoding="ascii") as file:
        file.write("x")
    os.chmod(local, 0o640)
    os.utime(local, ns=(0, LONG_AGO_NS))
    cluster.good("put", local, "m/file")
    known = stat(cluster, "m/file")
    expect((known["mode"], known["uid"], known["gid"], known["modified_ns"]) == ("0640", os.getuid(), os.stat(local).st_gid, LONG_AGO_NS), f"put keeps attributes: {known}")
    cluster.good("get", "m/file", back)
    expect((os.stat(back).st_mode & 0o777, os.stat(back).st_mtime_ns) == (0o640, LONG_AGO_NS), "get keeps mode and time")

    cluster.good("chmod", "u+x,o=r", "m/file")
    cluster.good("chown", "12345:54321", "m/file")
    known = stat(cluster, "m/file")
    expect((known["mode"], known["uid"], known["gid"]) == ("0744", 12345, 54321), f"chmod and chown: {known}")
    cluster.good("chown", f"{pwd.getpwuid(0).pw_name}:{grp.getgrgid(0).gr_name}", "m/file")
    expect(f"{pwd.getpwuid(0).pw_name}:{grp.getgrgid(0).gr_name}" in cluster.good("ls", "-l", "m").decode(), "names of users and groups")
    expect(known["version"] == stat(cluster, "m/file")["version"], "attributes make no new version")
    cluster.good("chmod", "-r", "go=", "m")
    expect((stat(cluster, "m")["mode"], stat(cluster, "m/file")["mode"]) == ("0700", "0700"), "chmod -r")

    cluster.good("touch", "--date", "2001-02-03 04:05:06", "m/file", "m/new")
    expect("2001-02-03 04:05:06" in cluster.good("ls", "-l", "m/new").decode() and cluster.good("get", "m/new", "-") == b"", "touch makes empty files")
    os.umask(0o077)
    cluster.good("put", "-", "m/secret", stdin=b"x")
    cluster.good("put", "-", "m/file", stdin=b"x")
    cluster.good("touch", "m/own")
    os.umask(0o022)
    expect([(stat(cluster, path)["mode"], stat(cluster, path)["uid"]) for path in ("m/secret", "m/own", "m/file")]
           == [("0600", os.getuid()), ("0600", os.getuid()), ("0700", 0)], "umask decides about new files, and about no others")

    cluster.good("touch", "--no-create", "m/none")
    cluster.bad(3, "NOT_FOUND", "stat", "m/none")
    cluster.bad(3, "NOT_FOUND", "chmod", "644", "m/none")
    cluster.good("rm", "-r", "m", "--yes")


def properties(cluster: Cluster) -> None:
    cluster.good("touch", "p")
    cluster.good("set", "p", "type=text/plain", "note=a=b c")
    cluster.good("set", "p", "type=")
    expect(stat(cluster, "p")["properties"] == {"note": "a=b c"}, f"properties: {stat(cluster, 'p')}")
    expect(b"note=a=b c\n" in cluster.good("stat", "p"), "stat shows them")
    cluster.bad(3, "at most 32 properties", "set", "p", f"x={'y' * 4096}")
    cluster.good("rm", "p")


def tree(top: str) -> dict[str, tuple[int, int, str]]:
    """Mode, time, and content or target of everything below a local folder, and of the folder."""
    found = {}
    for folder, folders_in, files in os.walk(top):
        for name in [".", *files, *(name for name in folders_in if os.path.islink(os.path.join(folder, name)))]:
            path = os.path.join(folder, name)
            status = os.lstat(path)
            text = ""
            if os.path.islink(path):
                text = os.readlink(path)
            elif name != ".":
                with open(path, encoding="utf-8") as file:
                    text = file.read()
            found[os.path.relpath(path, top)] = (status.st_mode, status.st_mtime_ns, text)
    return found


def trees(cluster: Cluster) -> None:
    """A tree comes back with its folders, empty ones too, and with links, which nobody follows."""
    top, out = cluster.file("top"), cluster.file("out")
    os.makedirs(os.path.join(top, "sub", "empty"))
    os.mkdir(os.path.join(top, "private"), 0o700)
    with open(os.path.join(top, "sub", "file"), "w", encoding="utf-8") as file:
        file.write("x")
    os.symlink("sub/file", os.path.join(top, "inside"))
    os.symlink("/etc", os.path.join(top, "sub", "outside"))
    os.symlink("nowhere", os.path.join(top, "dangling"))
    for folder, _, files in os.walk(top, topdown=False):
        for name in [*files, "."]:
            os.utime(os.path.join(folder, name), ns=(0, LONG_AGO_NS + len(name)), follow_symlinks=False)
    os.utime(os.path.join(top, "sub", "outside"), ns=(0, LONG_AGO_NS), follow_symlinks=False)
    os.utime(os.path.join(top, "sub"), ns=(0, LONG_AGO_NS))
    os.utime(top, ns=(0, LONG_AGO_NS))
    cluster.good("put", "-r", top, "t/tree")
    cluster.good("get", "-r", "t/tree", out)
    expect(tree(out) == tree(top), f"{tree(out)}\nis not\n{tree(top)}")

    # Once more, with everything there: the folder that is named may be a home or /tmp, and stays as it is.
    cluster.good("chmod", "711", "t/tree")
    os.chmod(out, 0o1777)
    cluster.good("put", "-r", top, "t/tree")
    cluster.good("get", "-r", "t/tree", out)
    expect({**tree(out), ".": None} == {**tree(top), ".": None}, f"{tree(out)}\nis not\n{tree(top)}")
    expect(stat(cluster, "t/tree")["mode"] == "0711" and os.stat(out).st_mode & 0o7777 == 0o1777, "modes of folders that were there")
    code, _, err = cluster.dfs("put", "-r", "--if-absent", top, "t/tree")
    expect(code == 3 and err.count(b"EXISTS") == 4, f"--if-absent replaces neither the file nor the three links: {err.decode()}")
    expect(stat(cluster, "t/tree/sub/empty")["kind"] == "folder", "an empty folder")

    # The place of a link may have something else, which is not followed or lost.
    cluster.good("rm", "t/tree/sub/outside")
    cluster.good("put", "-", "t/tree/sub/outside/passwd", stdin=b"planted")
    code, _, err = cluster.dfs("get", "-r", "t/tree", out)
    expect(code == 3 and b"expected a directory, but found a link" in err, f"{code}: {err.decode()}")
    cluster.good("rm", "-r", "t", "--yes")


def private_folders(cluster: Cluster) -> None:
    """Nobody else reads the files of a private folder while the others are on their way."""
    top, pipe, out = cluster.file("secrets"), cluster.file("pipe"), cluster.file("secrets-back")
    os.mkdir(top, 0o700)
    with open(os.path.join(top, "x"), "w", encoding="ascii") as file:
        file.write("x")
    os.mkfifo(pipe)

    def start(*words: str) -> subprocess.Popen[bytes]:
        return subprocess.Popen([harness.program("dfs"), *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")})

    with start("put", "-r", top, pipe, "s/") as process:  # waits for the pipe
        harness.wait_until(lambda: listed(cluster, "s/secrets") == ["s/secrets/x"], 5, "the first file is stored")
        mode = stat(cluster, "s/secrets")["mode"]
        with open(pipe, "wb"):
            pass
        expect(process.wait(harness.COMMAND_S) == 0 and mode == "0700", f"a folder in the cluster: {mode}")

    servers = [name for name, facts in cluster.daemons().items() if facts["role"] == "data"]
    for name in servers:
        cluster.kill(name, signal.SIGSTOP)
    with start("get", "-r", "s/secrets", out) as process:
        harness.wait_until(lambda: os.path.isdir(out) and os.listdir(out), 5, "the file is begun")
        modes = [os.stat(path).st_mode & 0o777 for path in (out, os.path.join(out, os.listdir(out)[0]))]
        process.send_signal(signal.SIGINT)
    for name in servers:
        cluster.kill(name, signal.SIGCONT)
    expect(modes == [0o700, 0o600], f"a local folder and its unfinished file: {modes}")
    cluster.good("rm", "-r", "s", "--yes")


def odd_names(cluster: Cluster) -> None:
    for name in ODD:
        cluster.good("put", "--", "-", name, stdin=name.encode())
        cluster.good("mkdir", "-p", "--", f"odd/{name}/")
        cluster.good("mv", "--", name, f"odd/{name}/")
        expect(cluster.good("get", "--", f"odd/{name}/{name}", "-") == name.encode(), f"{name}: comes back")
        expect(listed(cluster, f"odd/{name}") == [f"odd/{name}/{name}"], f"{name}: is listed")
    expect(listed(cluster, "odd") == sorted((f"odd/{name}/" for name in ODD), key=str.encode), "all are listed")
    for command, typed, meant in ((["mkdir"], "odd/../x", "x"), (["rmdir"], "./x", "x"), (["touch"], "x/./y", "x/y"), (["ln", "-s", "z"], "x//y", "x/y"),
                                  (["chmod", "644"], "x/..//y", "y"), (["mv", "y"], "../x", "x")):
        cluster.bad(2, f'did you mean "{meant}"?', *command, typed)
    cluster.good("rm", "-r", "odd", "--yes")


def room(cluster: Cluster) -> None:
    before = cluster.json("df")
    cluster.good("put", cluster.random_file("big", 1_000_000), "big")
    after = cluster.json("df")
    expect(after["files"] == before["files"] + 1 and 0 < after["usable"] < after["capacity"], f"df: {before}, then {after}")
    expect(b"free" in cluster.good("df") and b"trash" not in cluster.good("df"), "df for people")
    cluster.good("rm", "big")
    removed = cluster.json("df")
    expect((removed["trash"], removed["trash_versions"]) == (after["trash"] + 1_000_000, after["trash_versions"] + 1),
           f"df: {after}, then {removed}")
    expect(b"\ntrash: " in cluster.good("df", "--trash"), "df --trash")


def completed(cluster: Cluster, *words: str) -> list[str]:
    """What bash offers for the last word."""
    script = f"""source {os.path.join(os.path.dirname(harness.__file__), '..', '..', 'apps', 'packages', 'dfs.bash')}
        COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _dfs; printf '%s\\n' "${{COMPREPLY[@]}}" """
    done = subprocess.run(["bash", "-c", script, "bash", "dfs", *words], capture_output=True, text=True, check=True, timeout=harness.COMMAND_S,
                          env={**os.environ, "PATH": f"{harness.BIN}:{os.environ['PATH']}", "DFS_PROFILE": cluster.path("profile.json")})
    return done.stdout.split("\n")[:-1]


def completion(cluster: Cluster) -> None:
    cluster.good("touch", "c/one two", "c/other", "c/d/x")
    expect(completed(cluster, "mk") == ["mkdir"], "commands")
    expect("--parents" in completed(cluster, "mkdir", "--pa"), "options")
    expect(completed(cluster, "ls", "c/o") == ["c/one two", "c/other"], f"paths: {completed(cluster, 'ls', 'c/o')}")
    expect(completed(cluster, "rm", "c/d") == ["c/d/"], "folders")
    cluster.good("touch", "c/my dir/report")
    for typed in (r"c/my\ dir/re", '"c/my dir/re', "'c/my dir/re", '"c/my dir"/re'):
        expect(completed(cluster, "get", typed) == ["c/my dir/report"], f"{typed}: {completed(cluster, 'get', typed)}")
    cluster.good("rm", "-r", "c", "--yes")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
