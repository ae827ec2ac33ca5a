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

import glob
import json
import os
import sys
from typing import Any

from store_maker import BLOCK, Maker, lines, main

from second_store import STORES, describe, sha256  # that of tests/real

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


class SecondMaker(Maker):
    release = "second"

    def append(self, path: str, size: int) -> None:
        before, added = json.loads(self.dfs("stat", path, "--json")), lines("appended", size)
        self.run(sys.executable, "-c", APPEND, os.path.join(self.programs, "..", "lib", "libdfs.so"), path,
                 content=added)
        after = json.loads(self.dfs("stat", path, "--json"))
        assert after["blocks"][-1]["length"] == size and len(after["blocks"]) == len(before["blocks"]) + 1, after
        self.contents[after["version"]] = self.contents[before["version"]] + added

    def described(self) -> dict[str, Any]:
        state = describe(self.dfs)
        for version in state["versions"].values():
            written = self.contents.get(version["stat"]["version"])
            assert version["sha256"] in map(sha256, self.contents.values() if written is None else [written]), version
        return state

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


if __name__ == "__main__":
    sys.exit(main(SecondMaker, STORES, __doc__))
