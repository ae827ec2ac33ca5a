#!/usr/bin/env python3
"""Creates third-store-*.tar.xz: small clusters as the programs of release 0.3 (825c8e74) left them.

    tests/golden/third_store.py PROGRAMS LIBFAKETIME [STORE...]

The arguments are those of second_store.py, but PROGRAMS must have mount.dfs. Run it as root, with etcd, etcdctl and age
in PATH, and a temporary directory that supports extended attributes.

Beside what that script stores, these stores have hard links, sparse and overwritten files, extended attributes, special
files, quotas and a cluster-wide setting. Two mounts were killed while they had open files, locks and a reserved name.
Each of these is in the checkpoint (directory "first") and in the journal after it ("second").

    expected.json     what the old programs reported at the end
    etcd.json         the keys and values in etcd, if the journal is there
    backup.tar.age    by `dfs cluster backup`; that store has no other files of the auth and metadata servers
    backup.identity   the key that opens it
    ...               what `dfs local up` keeps
"""

from __future__ import annotations

import glob
import os
import shutil
import sys
from typing import Any

from store_maker import BLOCK, Maker, main

from mount_rig import Mount, write
from second_store import describe
from third_store import STORES, administered, tree_of  # that of tests/real
from trace_host import Call, Host

# Until about the year 9700. The backup contains the CA, so the test cannot replace it.
CA_DAYS = 2_800_000


def edit(path: str, *calls: Call) -> list[Call]:
    """The calls on one file, with a single commit."""
    return [{"call": "open", "handle": 1, "path": path, "flags": "RDWR|CREAT", "commit": None},
            *({"handle": 1, **call} for call in calls), {"call": "close", "handle": 1}]


def pwrite(offset: int, size: int) -> Call:
    return {"call": "pwrite", "offset": offset, "size": size, "tag": offset + size}


def setxattr(path: str, name: str, size: int) -> Call:
    return {"call": "setxattr", "path": path, "name": f"user.{name}", "size": size, "tag": name, "if": "any"}


def changes(top: str) -> list[Call]:
    """What a mount does in the directory `top`, which already has the file "overwritten"."""
    def at(name: str) -> str:
        return f"{top}/{name}"

    return [
        *edit(at("overwritten"), pwrite(10, 100), pwrite(BLOCK - 50, 100)),
        *edit(at("overwritten"), pwrite(60, 20), {"call": "fallocate", "mode": "punch", "offset": 8192, "size": 70_000},
              {"call": "ftruncate", "size": 2 * BLOCK - 7}),
        *edit(at("sparse"), pwrite(1_000_000, 300), pwrite(3_000_000, 200), {"call": "ftruncate", "size": 5_000_000}),
        *edit(at("sparse"), pwrite(1_000_100, 50)),
        *edit(at("fragmented"), *(pwrite(20_000 * number, 3) for number in range(150))),  # several pages of extents
        {"call": "mkdir", "path": at("directory")},
        *edit(at("linked"), pwrite(0, 100)),
        *({"call": "link", "path": at("linked"), "to": at(name)} for name in ("directory/link", "link", "unlinked")),
        {"call": "unlink", "path": at("unlinked")},
        *edit(at("link"), pwrite(100, 30)),
        {"call": "link", "path": at("sparse"), "to": at("directory/sparse")},
        *(setxattr(at(name), *rest) for name, *rest in (("linked", "binary", 300), ("linked", "empty", 0),
                                                        ("linked", "removed", 5), ("directory", "caf\u00e9", 20),
                                                        ("overwritten", "kept", 10))),
        {"call": "removexattr", "path": at("link"), "name": "user.removed"},
        {"call": "mkfifo", "path": at("fifo")},
        {"call": "bind", "path": at("socket")},
        *edit(at("locked"), pwrite(0, 40)),
    ]


def holds(top: str) -> list[Call]:
    """What a mount holds when it is killed. Nothing of it is committed."""
    return [{"call": "open", "handle": 1, "path": f"{top}/locked", "flags": "RDWR"},
            {"call": "flock", "handle": 1, "type": "exclusive"},
            {"call": "open", "handle": 2, "path": f"{top}/linked", "flags": "RDWR"},
            {"call": "setlk", "handle": 2, "type": "shared", "offset": 10, "size": 20},
            {"call": "open", "handle": 3, "path": f"{top}/sparse", "flags": "RDONLY"},
            {"call": "open", "handle": 4, "path": f"{top}/reserved", "flags": "WRONLY|CREAT|EXCL", "commit": None}]


def perform(host: Host, directory: str, calls: list[Call]) -> None:
    for call in ({"call": "enter", "path": directory}, *calls):
        result = host.run(call)
        assert not isinstance(result, str), (call, result)


def without_inodes(tree: dict[str, Any]) -> dict[str, Any]:
    return {path: {**entry, "ino": None} for path, entry in tree.items()}


class ThirdMaker(Maker):
    release = "third"
    mount_options: tuple[str, ...] = ()

    def file(self, name: str) -> str:
        """A scratch file, as of harness.Cluster."""
        return os.path.join(os.path.dirname(self.dir), name)

    def mount(self, name: str = "mnt") -> Mount:
        os.environ.update(self.environment)
        return Mount(self, "--xattrs", "--path", "mounted", *self.mount_options, name=name, folder=self.programs)

    def preload(self, top: str) -> None:
        """Before sealing begins, because ciphertext does not compress."""
        path = f"mounted/{top}/overwritten"
        self.put(path, 2 * BLOCK)
        os.makedirs(self.file(f"model/{top}"))
        write(self.file(f"model/{top}/overwritten"), self.contents[self.version(path)])

    def work(self, top: str, calls: list[Call]) -> None:
        self.fill(top)
        self.put(f"{top}/full/only", 100)
        self.dfs("quota", "set", f"{top}/full", "--files", 1)
        self.dfs("quota", "set", f"mounted/{top}", "--size", "1GB", "--files", 1000)
        with Host() as host:
            perform(host, self.file("model"), calls)
        with self.mount(top) as mount, Host() as host:  # a later mount at this path would end its session
            perform(host, mount.path, calls + holds(top))
            mount.kill()

    def described(self) -> dict[str, Any]:
        with self.mount() as mount:
            tree = tree_of(mount.path)
        assert without_inodes(tree) == without_inodes(tree_of(self.file("model")))
        state = {"files": describe(self.dfs), "tree": tree, "administered": administered(self.dfs)}
        assert [len(session["holds"]) for session in state["administered"]["sessions"]] == [3, 3], state
        assert state["files"]["entries"]["mounted/first/overwritten"]["extents"]
        return state

    def prepare_ca(self) -> None:
        self.write("auth.json", {**self.read("auth.json"), "ca_key": "ca.key"})
        certificate = self.run("openssl", "x509", "-in", self.path("ca.pem"), "-signkey", self.path("ca.key"),
                               "-days", str(CA_DAYS))
        write(self.path("ca.pem"), certificate)

    def back_up(self) -> None:
        write(self.path("backup.identity"), self.run("age-keygen"))
        recipient = self.run("age-keygen", "-y", self.path("backup.identity")).decode().strip()
        self.dfs("cluster", "backup", self.path("backup.tar.age"), "--config-dir", self.dir, "--recipient", recipient)

    def lose_control_host(self) -> None:
        for name in ("auth", "meta"):
            shutil.rmtree(self.path(name))
        for name in ("auth.json", "meta.json", "root.secret", "data.secrets"):
            os.remove(self.path(name))

    def make(self) -> None:
        self.up()
        for top in ("first", "second"):
            self.preload(top)
        if "backup" in self.store:
            self.prepare_ca()
        self.restart()
        self.dfs("config", "set", "trash_keep", "3d")
        self.dfs("quota", "set", "--account", "admin", "--size", "2GB")
        self.work("first", changes("first"))
        self.restart()
        self.dfs("quota", "set", "--account", "admin", "--files", 5000)
        # These change files of the checkpoint.
        self.work("second", [*changes("second"), *edit("first/overwritten", pwrite(BLOCK, 10)),
                             {"call": "link", "path": "first/overwritten", "to": "second/from-first"},
                             setxattr("first/directory", "later", 10)])
        self.write("expected.json", self.described())
        if "backup" in self.store:
            self.back_up()
        self.kill(("auth", "meta", "data"))
        assert glob.glob(self.path("meta*/checkpoint-*"))
        if "etcd" in self.store:
            self.save_etcd()
        if "backup" in self.store:
            self.lose_control_host()


if __name__ == "__main__":
    sys.exit(main(ThirdMaker, STORES, __doc__))
