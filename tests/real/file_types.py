#!/usr/bin/env python3
"""The command line with sparse files, hard links, special files, extended attributes, odd names and early times."""

from __future__ import annotations

import json
import os
import shutil
import stat
import subprocess
import sys
import tempfile
from pathlib import Path

import harness
from accounts import auth, login
from backup import start_metadata
from harness import NEVER_EVICTS, Cluster, expect

COVERS = ["apps/cli/transfer/*", "apps/cli/files/*", "apps/cli/sync/*", "core/sync/*",
          "apps/lib/files.c", "net_real/sparse.*", "core/meta/tree/links.*", "core/meta/names/*"]
TIER = "gate"

MIB = 1 << 20
ODD = os.fsdecode(b"\x1b[2J\n\xe4")


def make_sparse(path: Path, size: int, ranges: dict[int, int]) -> Path:
    """`ranges`: the offsets and lengths of random data."""
    with open(path, "wb") as file:
        file.truncate(size)
        for offset, length in ranges.items():
            os.pwrite(file.fileno(), os.urandom(length), offset)
    return path


def pages(path: Path) -> dict[int, int]:
    """The hashes of the pages that are not all zeros."""
    found: dict[int, int] = {}
    with open(path, "rb") as file:
        at = 0
        while True:
            try:
                at = os.lseek(file.fileno(), at, os.SEEK_DATA)
            except OSError:
                return found
            page = os.pread(file.fileno(), 4096, at)
            if any(page):
                found[at] = hash(page)
            at += 4096


def describe(top: Path) -> dict[str, object]:
    found: dict[str, object] = {}
    first_names: dict[int, str] = {}
    for path in sorted(top.rglob("*")):
        info, name = path.lstat(), str(path.relative_to(top))
        content = os.readlink(path) if path.is_symlink() else (info.st_size, pages(path)) if path.is_file() else None
        xattrs = {key: os.getxattr(path, key) for key in os.listxattr(path, follow_symlinks=False)
                  if key.startswith("user.")}
        found[name] = (info.st_mode, info.st_mtime_ns, first_names.setdefault(info.st_ino, name), xattrs, content)
    return found


def make_tree(top: Path) -> Path:
    (top / ODD).mkdir(parents=True)
    for name in ("a", "c", f"{ODD}/{ODD}", "\U0010ff0a", "\n"):
        (top / name).write_bytes(os.urandom(100))
    make_sparse(top / "sparse", 3 * MIB, {MIB: 5000})
    os.mkfifo(top / "fifo")
    os.mknod(top / "socket", stat.S_IFSOCK | 0o750)
    os.symlink(f"../{ODD}", top / "symlink")
    for old, new in (("a", "b"), ("a", f"{ODD}/a"), ("fifo", "fifo2"), ("symlink", "symlink2"), ("sparse", "sparse2")):
        os.link(top / old, top / new, follow_symlinks=False)
    for name in ("", "a", "c", ODD):
        os.setxattr(top / name, "user.a", b"\0\xff")
        os.setxattr(top / name, f"user.{ODD}", b"")
    os.setxattr(top / "c", "user.z", bytes(3000))
    os.chmod(top / "a", 0o444)
    os.chmod(top / "fifo", 0o666)
    for name, ns in (("a", -1_500_000_001), ("c", 0), (ODD, -10**18), ("fifo", -1), ("symlink", -5), ("socket", 0)):
        os.utime(top / name, ns=(0, ns), follow_symlinks=False)
    return top


def copy(cluster: Cluster, *words: object) -> None:
    code, out, err = cluster.dfs(*words)
    expect(code == 0 and not err and "\x1b" not in out.decode(), f"dfs {words}: exit {code}: {err!r} {out!r}")


def expect_download(cluster: Cluster, source: Path, target: Path) -> None:
    copy(cluster, "get", "-r", "--force", "--sync", "t", target)
    wanted, found = describe(source), describe(target)
    wrong = {name: (wanted.get(name), found.get(name)) for name in wanted | found
             if wanted.get(name) != found.get(name)}
    expect(not wrong, f"{target} differs: {wrong!a}")


def test_sparse_files() -> None:
    """The local files are in memory, because a disk may take many seconds to free thousands of extents."""
    with Cluster(data=3, config=[NEVER_EVICTS, "data_transport=sealed"]) as cluster, \
            tempfile.TemporaryDirectory(dir="/dev/shm") as memory:
        source, back = Path(memory, "source"), Path(memory, "back")
        many = {i * 8192 + i // 1000 * MIB * 1000: 4096 for i in range(8300)}
        for size, ranges, data in ((10**12, {0: 4096, 1 << 39: 3 * MIB}, 4096 + 3 * MIB), (10**12, {}, 0),
                                   (10**12, many, (8300 + 108) * 4096), (2 * MIB, {8192: 2 * MIB - 8192}, 2 * MIB),
                                   (9 * MIB + 1, {2 * MIB: 4096, 9 * MIB: 1}, 4097)):
            expect(cluster.json("put", make_sparse(source, size, ranges), "f")["size"] == size, "the size in put")
            info = cluster.json("stat", "f")
            expect((size - info["hole_bytes"], info["extents"]) == (data, data < size), f"{info['hole_bytes']}, {data}")
            expect(info["sealed"] or data == 0, "the file is not sealed")
            wanted = pages(source)
            source.unlink()  # /dev/shm is small in containers
            cluster.good("get", "f", back)
            expect(back.stat().st_size == size and pages(back) == wanted, f"the file with {data} bytes of data")
            expect(back.stat().st_blocks * 512 < data + MIB, "get filled the holes")
            back.rename(source)
        content = source.read_bytes()
        expect(cluster.good("get", "f", "-") == content, "a pipe gets zeros for holes")
        cluster.good("get", "--range", f"5-{3 * MIB}", "f", back)
        expect(back.read_bytes() == content[5:3 * MIB + 1], "a range that begins and ends in holes")
        with open(source, "rb", 0) as file:
            file.seek(2 * MIB + 7)
            subprocess.run([harness.program("dfs"), "put", "-", "rest", "--profile", cluster.path("profile.json")],
                           stdin=file, stdout=subprocess.DEVNULL, check=True)
        expect(cluster.good("get", "rest", "-") == content[2 * MIB + 7:], "standard input from its position")
        expect(b"4.0 KB of data" in cluster.good("stat", "rest"), "stat shows the holes")
        cluster.good("fsck")


def test_totals_of_huge_files() -> None:
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster, tempfile.TemporaryDirectory(dir="/dev/shm") as memory:
        for number in range(4):
            cluster.good("put", make_sparse(Path(memory, "source"), 2**62, {}), f"huge/{number}")
        cluster.good("rm", "-r", "--yes", "huge")
        for words in (("df", "--trash"), ("trash", "ls")):
            out = cluster.good(*words)
            expect(b"9.2 EB" in out.splitlines()[-1], f"dfs {words}: {out!r}")


def change_tree(top: Path) -> None:
    """Splits and joins hard links, and changes types and attributes."""
    for name in ("b", "\n", "fifo2", "socket", "symlink2"):
        (top / name).unlink()
    (top / "b").write_bytes(b"no longer a")
    os.link(top / "c", top / "\n")
    os.mkfifo(top / "fifo2", 0o600)
    os.symlink("a", top / "socket")
    os.mkfifo(top / "symlink2")
    os.setxattr(top / "c", "user.z", b"short")
    os.setxattr(top / "c", "user.a", bytes(3000))
    os.removexattr(top / "c", f"user.{ODD}")
    for key in os.listxattr(top / ODD):
        os.removexattr(top / ODD, key)


def test_special_files_in_downloads() -> None:
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster:
        source, back = make_tree(Path(cluster.file("source"))), Path(cluster.file("back"))
        copy(cluster, "put", "-r", source, "t")
        expect_download(cluster, source, back)
        for name in ("fifo", "socket"):
            code, _, err = cluster.dfs("get", f"t/{name}", back / "new")
            expect(code != 0 and "FIFO or socket" in str(err) and not (back / "new").exists(), f"{name}: {err!r}")
        for name in ("fifo", "socket", "symlink"):
            (source / name).unlink()
            (source / name).write_bytes(b"now a file")
        copy(cluster, "put", "-r", source, "t")
        expect_download(cluster, source, back)


def test_trees() -> None:
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster:
        source, back = make_tree(Path(cluster.file("source"))), Path(cluster.file("back"))
        for run in range(3):
            if run == 2:
                change_tree(source)
            copy(cluster, "put", "-r", "--force", source, "t")
            expect_download(cluster, source, back)
        expect(os.getxattr(back, "user.a") == b"\0\xff", "the attributes of the top directory")
        unprivileged = ["setpriv", "--bounding-set=-dac_override"] if os.getuid() == 0 else []
        done = harness.run(*unprivileged, harness.program("dfs"), "get", "-r", "t", back,
                           "--profile", cluster.path("profile.json"))
        expect(done[0] == 0 and describe(back) == describe(source), f"attributes of a read-only file: {done[2]!r}")
        for words in (("put", source, "json"), ("get", "json", cluster.file("json"))):
            lines = [json.loads(line) for line in cluster.good(*words, "-r", "--json").splitlines()]
            expect(len(lines) == len(describe(source)) - 1 and all(line["version"] for line in lines), f"{lines}")

        cluster.good("meta", "backup", cluster.file("backup.tar"))
        cluster.kill("meta")
        shutil.rmtree(cluster.path("meta"))
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("meta"))
        start_metadata(cluster)
        expect_download(cluster, source, Path(cluster.file("restored")))
        features = cluster.json("features")["features"]
        expect(all(features.values()), f"the features after a restore: {features}")

        dots = "\U0010ff2e\U0010ff2e"
        cluster.good("touch", f"dots/{dots}/x", "dots/..\U0010ff2fx", "dots/..\U0010ff00")
        copy(cluster, "get", "-r", "dots", back / "dots")
        expect(len(describe(back / "dots")) == 4 and not (back / "x").exists(), "'.', '/' or NUL was unescaped")

        for number in range(33):
            os.setxattr(source / ODD, f"user.{number}", b"")
        code, _, err = cluster.dfs("put", "-r", source / ODD, "full")
        expect(code == 3 and b"the limit is 32" in err, f"exit {code}: {err!r}")
        expect(len(cluster.json("stat", "full")["xattrs"]) == 32, "the attributes that fit are stored")


def test_commands() -> None:
    os.environ["TZ"] = "UTC"
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster:
        source = make_tree(Path(cluster.file("source")))
        cluster.good("put", "-r", source, "t")
        listed = {line.split()[-1]: line for line in cluster.good("ls", "-l", "t").decode().splitlines()}
        expect(listed["t/fifo"].startswith("prw-rw-rw-") and "1969-12-31 23:59:59" in listed["t/fifo"], f"{listed}")
        expect(listed["t/socket"].startswith("s") and "1970-01-01 00:00:00" in listed["t/socket"], f"{listed}")
        info = cluster.json("stat", "t/b")
        expect((info["links"], info["modified_ns"], info["xattrs"]["user.a"]) == (3, -1_500_000_001, "00ff"), f"{info}")
        copy(cluster, "stat", "t/b")
        expect(cluster.json("touch", "-d", "1969-12-31 23:59:59", "t/new")["modified_ns"] == -10**9, "touch")

        expect(cluster.json("ln", "t/c", "d")["links"] == 2, "ln")
        cluster.bad(3, "use -f", "ln", "t/a", "d")
        cluster.bad(3, "IS_A_FOLDER", "ln", "t", "e")
        for _ in range(2):
            expect(cluster.json("ln", "-f", "t/a", "d")["links"] == 4, "ln -f")
        cluster.good("put", "-", "d", stdin=b"new")
        expect(cluster.good("get", "t/b", "-") == b"new", "put changes the file under all names")

        cluster.good("mv", "t/fifo", "t/moved")
        before = {entry["path"]: (entry["kind"], entry["size"]) for entry in cluster.json("ls", "-l", "-r", "t/")}
        cluster.good("rm", "-r", "--yes", "t")
        expect(cluster.json("stat", "d")["links"] == 1, "the last name")
        expect(b"t/socket" in cluster.good("trash", "ls", "t"), "the trash lists a socket")
        cluster.good("restore", "-r", "t")
        cluster.good("rm", "d")
        cluster.good("trash", "empty", "--yes")
        after = {entry["path"]: (entry["kind"], entry["size"]) for entry in cluster.json("ls", "-l", "-r", "t/")}
        expect(before == after and after["t/moved"] == ("fifo", 0), f"restored {after} instead of {before}")
        for name in ("t/sparse", "t/sparse2"):
            expect(cluster.good("get", name, "-") == (source / "sparse").read_bytes(), f"the restored {name}")
        expect(cluster.json("stat", "t/b")["xattrs"] == info["xattrs"], "the restored attributes")
        expect(cluster.good("get", "t/b", "-") == b"new", "a restored name outlives the file's last name")
        cluster.good("fsck")


def test_scopes() -> None:
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster:
        source, ann = make_tree(Path(cluster.file("source"))), cluster.file("ann/profile.json")
        password = Path(cluster.file("password"))
        password.write_text("correct horse\n", encoding="ascii")
        auth(cluster, "user", "add", "ann", "--scope", "rw:/t/ann r:/shared w:/drop", "--password-file", password)
        expect(login(cluster, "ann", password, ann)[0] == 0, "login")
        cluster.good("put", "-r", source, "t")
        cluster.good("touch", "shared/f", "drop/f", "t/ann/f")
        for old, new in (("shared/f", "t/ann/g"), ("drop/f", "t/ann/g"), ("t/a", "t/ann/g"), ("t/ann/f", "shared/g")):
            cluster.bad(3, "DENIED", "ln", old, new, profile=ann)
        cluster.bad(3, "DENIED", "config", "set", "ack", "all", profile=ann)
        expect(b"user.a" not in cluster.good("stat", "t/", profile=ann), "attributes of a directory above the scope")

        cluster.good("ln", "t/sparse", "t/ann/given")
        cluster.good("get", "-r", "t", cluster.file("back"), profile=ann)
        expect(pages(Path(cluster.file("back/ann/given"))) == pages(source / "sparse"), "a link gives access")
        cluster.bad(3, "DENIED", "get", "t/sparse", "-", profile=ann)

        code, _, err = cluster.dfs("put", "-r", source, "drop/t", profile=ann)
        expect(code == 0 and err.count(b"hard links are stored as separate files") == 1, f"exit {code}: {err!r}")
        info = cluster.json("stat", "drop/t/b")
        expect(info["size"] == 100 and "user.a" in info["xattrs"], f"the upload of a write-only account: {info}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
