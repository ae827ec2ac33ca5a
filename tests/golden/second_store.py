#!/usr/bin/env python3
"""Creates second-store-*.tar.xz: small clusters as the programs of release 74427e82 left them.

    tests/golden/second_store.py PROGRAMS LIBFAKETIME [STORE...]

PROGRAMS is the directory bin of a build of that release, with lib/libdfs.so beside it. LIBFAKETIME is
libfaketimeMT.so.1 (Debian: libfaketime), which puts all times in the stores years into the past. etcd and etcdctl
must be in PATH.

There is one archive for each of STORES. Each has a checkpoint and a journal that continues after it, and all its
servers were killed. Certificates are left out: tests/real/second_store.py, which opens the stores, issues new ones.

    expected.json   what the old programs reported, at the end ("last") and at the time of the backup ("backup")
    backup.tar      by `dfs meta backup`
    etcd.json       the keys and values in etcd, if the journal is there
    ...             what `dfs local up` keeps
"""

from __future__ import annotations

import base64
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "real"))

from second_store import STORES, describe, sha256  # noqa: E402 (that of tests/real)

# Less than the lifetime of the certificates, which etcd checks by the real clock.
PAST = "-1000d"

BLOCK = 600_000
CHUNK = 65_536

# A shorter file is stored anew when it is changed.
COMPOSED_MIN_BYTES = 2 * BLOCK

# Only an open file makes a composed version: what is appended becomes a block behind those of the old version.
APPEND = """
import ctypes, sys
library, dfs, file = ctypes.CDLL(sys.argv[1]), ctypes.c_void_p(), ctypes.c_void_p()
content, write_and_append = sys.stdin.buffer.read(), 2 | 32
assert library.dfs_connect(None, ctypes.byref(dfs), None) == 0
assert library.dfs_open(dfs, sys.argv[2].encode(), write_and_append, 0, ctypes.byref(file), None) == 0
assert library.dfs_write_at(file, content, ctypes.c_size_t(len(content)), ctypes.c_uint64(0), None) == 0
assert library.dfs_close(file, None) == 0
library.dfs_disconnect(dfs)
"""


def lines(name: str, size: int) -> bytes:
    """Content that compresses well, and differs in every block."""
    return b"".join(b"%s, line %d%s\n" % (name.encode(), at, b"." * 50_000) for at in range(0, size, 50_000))[:size]


class Maker:
    def __init__(self, programs: str, faketime: str, top: str, store: str) -> None:
        self.programs, self.store = programs, store
        self.dir = os.path.join(top, "cluster")
        self.environment = {**os.environ, "LD_PRELOAD": faketime, "FAKETIME": PAST, "DONT_FAKE_MONOTONIC": "1",
                            "DFS_PROFILE": self.path("profile.json")}
        self.contents: dict[int, bytes] = {}  # by version

    def path(self, name: str) -> str:
        return os.path.join(self.dir, name)

    def read(self, name: str) -> Any:
        with open(self.path(name), encoding="utf-8") as file:
            return json.load(file)

    def write(self, name: str, value: object) -> None:
        with open(self.path(name), "w", encoding="utf-8") as file:
            json.dump(value, file, indent=1)

    def run(self, *command: str, content: bytes = b"") -> bytes:
        return subprocess.run(command, input=content, stdout=subprocess.PIPE, env=self.environment, check=True).stdout

    def dfs(self, *words: object, content: bytes = b"") -> bytes:
        return self.run(os.path.join(self.programs, "dfs"), *map(str, words), content=content)

    def version(self, path: str) -> int:
        return json.loads(self.dfs("stat", path, "--json"))["version"]

    def put(self, path: str, size: int, *options: str) -> None:
        content = lines(f"{path} {len(self.contents)}", size)
        self.dfs("put", "--block-size", f"{BLOCK}B", *options, "-", path, content=content)
        self.contents[self.version(path)] = content

    def append(self, path: str, size: int) -> None:
        before, added = json.loads(self.dfs("stat", path, "--json")), lines("appended", size)
        self.run(sys.executable, "-c", APPEND, os.path.join(self.programs, "..", "lib", "libdfs.so"), path,
                 content=added)
        after = json.loads(self.dfs("stat", path, "--json"))
        assert after["blocks"][-1]["length"] == size and len(after["blocks"]) == len(before["blocks"]) + 1, after
        self.contents[after["version"]] = self.contents[before["version"]] + added

    def up(self, *options: str) -> None:
        self.dfs("local", "up", "--data", 3, "--metadata", 2 if "etcd" in self.store else 1, "--dir", self.dir,
                 *options)

    def down(self) -> None:
        self.dfs("local", "down", "--dir", self.dir)

    def restart(self) -> None:
        """The leader writes a checkpoint when it stops. A sealed store gets one more data secret."""
        self.down()
        if "sealed" in self.store:
            self.dfs("cluster", "secret", "--config-dir", self.dir)
            self.up("--config", "data_transport=sealed")
        else:
            self.up()

    def fill(self, top: str) -> None:
        """One of each kind of entry and change, below the directory `top`."""
        self.put(f"{top}/empty", 0)
        self.put(f"{top}/implied/deep/caf\u00e9 1", 200, "--ack", "quorum")
        self.dfs("mkdir", "-p", f"{top}/made/empty", f"{top}/removed")
        self.dfs("rmdir", f"{top}/removed")
        self.put(f"{top}/made/attributes", 100)
        for path, mode in ((f"{top}/made", "2750"), (f"{top}/made/attributes", "4711")):
            self.dfs("chown", "1234:5678", path)
            self.dfs("chmod", mode, path)
            self.dfs("touch", "-d", "2001-02-03 04:05:06", path)
        self.dfs("set", f"{top}/made/attributes", "colour=blue", "origin=second release")
        self.dfs("ln", "-s", "../empty", f"{top}/made/link")
        self.dfs("mv", f"{top}/made", f"{top}/moved")
        self.put(f"{top}/replaced", 150)
        self.put(f"{top}/replaced", 250)
        self.put(f"{top}/renamed-from", 120)
        self.dfs("mv", f"{top}/renamed-from", f"{top}/renamed")
        for name in ("trash/removed", "restored"):
            self.put(f"{top}/{name}", 130)
            self.dfs("rm", f"{top}/{name}")
        self.dfs("restore", f"{top}/restored")

    def described(self) -> dict[str, Any]:
        state = describe(self.dfs)
        for version in state["versions"].values():
            written = self.contents.get(version["stat"]["version"])
            assert version["sha256"] in map(sha256, self.contents.values() if written is None else [written]), version
        return state

    def kill(self, roles: tuple[str, ...]) -> None:
        """All stop at once, so that none reacts to the loss of another."""
        pids = [self.read(f"{one['name']}.pid") for one in self.read("cluster.json")["daemons"] if one["role"] in roles]
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                os.kill(pid, number)
        while any(os.path.exists(f"/proc/{pid}/exe") for pid in pids):
            time.sleep(0.1)

    def save_etcd(self) -> None:
        pairs = json.loads(self.run("etcdctl", "--endpoints", self.read("meta.json")["journal_servers"],
                                    "--cacert", self.path("ca.pem"), "--cert", self.path("meta.pem"),
                                    "--key", self.path("meta.key"), "-w", "json", "get", "--prefix", ""))["kvs"]
        self.write("etcd.json", {base64.b64decode(pair["key"]).decode(): base64.b64decode(pair.get("value", "")).hex()
                                 for pair in pairs})

    def make(self) -> None:
        self.up()
        for path in ("composed", "heir"):  # before sealing begins, because ciphertext does not compress
            self.put(path, COMPOSED_MIN_BYTES)
        self.restart()
        self.fill("first")
        self.append("composed", 100)
        self.append("heir", 100)
        self.dfs("trash", "empty", "heir", "--yes")  # its blocks outlive the version that wrote them
        if self.store == "local-sealed":  # for its size, only one store has a block of two chunks
            self.put("chunks", CHUNK + 1)
        self.dfs("meta", "backup", self.path("backup.tar"))
        backup = self.described()
        self.restart()
        self.fill("second")
        self.append("composed", 50)  # blocks of the checkpoint and the journal, under two secrets
        self.dfs("mv", "first/implied", "second/from-first")
        self.dfs("rm", "first/renamed")
        self.write("expected.json", {"backup": backup, "last": self.described()})
        self.kill(("auth", "meta", "data"))
        if "etcd" in self.store:
            self.save_etcd()
        assert glob.glob(self.path("meta*/checkpoint-*"))

    def pack(self) -> None:
        left_out = shutil.ignore_patterns("*.pem", "*.key", "*.log", "*.pid", "*.control", "etcd[0-9]*")
        shutil.copytree(self.dir, f"{self.dir}.kept", ignore=left_out)
        with tarfile.open(os.path.join(HERE, f"second-store-{self.store}.tar.xz"), "w:xz") as archive:
            archive.add(f"{self.dir}.kept", "cluster")


def main() -> int:
    if len(sys.argv) < 3:
        print(__doc__, file=sys.stderr)
        return 2
    for store in sys.argv[3:] or STORES:
        with tempfile.TemporaryDirectory() as top:
            maker = Maker(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), top, store)
            try:
                maker.make()
            finally:
                maker.down()
            maker.pack()
    return 0


if __name__ == "__main__":
    sys.exit(main())
