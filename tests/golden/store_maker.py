"""Shared by the scripts that create stores with a release's programs. Importing it makes tests/real importable."""

from __future__ import annotations

import base64
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "real"))
sys.path.append(os.path.dirname(HERE))  # golden.NAME is a script here; NAME alone is its test

# Less than the lifetime of the certificates, which etcd checks by the real clock.
PAST = "-1000d"

BLOCK = 600_000


def lines(name: str, size: int) -> bytes:
    """Content that compresses well, and differs in every block."""
    return b"".join(b"%s, line %d%s\n" % (name.encode(), at, b"." * 50_000) for at in range(0, size, 50_000))[:size]


class Maker:
    release = ""  # begins the names of its archives
    up_options: tuple[str, ...] = ()

    def __init__(self, programs: str, faketime: str, top: str, store: str) -> None:
        self.programs, self.store = programs, store
        self.dir = os.path.join(top, "cluster")
        self.environment = {**os.environ, "LD_PRELOAD": faketime, "FAKETIME": PAST, "DONT_FAKE_MONOTONIC": "1",
                            "FAKETIME_FORCE_MONOTONIC_FIX": "0",  # or timed waits for condition variables end at once
                            "DFS_PROFILE": self.path("profile.json")}
        self.contents: dict[int, bytes] = {}  # by version
        self.data, self.metadata = 3, 2 if "etcd" in store else 1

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

    def up(self, *options: str) -> None:
        self.dfs("local", "up", "--data", self.data, "--metadata", self.metadata, "--dir", self.dir, *self.up_options,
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
        self.dfs("set", f"{top}/made/attributes", "colour=blue", f"origin={self.release} release")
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
        raise NotImplementedError

    def pack(self) -> None:
        left_out = shutil.ignore_patterns("*.pem", "*.key", "*.log", "*.pid", "*.control", "etcd[0-9]*")
        shutil.copytree(self.dir, f"{self.dir}.kept", ignore=left_out)
        path = os.path.join(HERE, f"{self.release}-store-{self.store}.tar.xz")
        with tarfile.open(path, "w:xz", preset=9) as archive:  # its window spans the replicas of a sealed block
            archive.add(f"{self.dir}.kept", "cluster")


def main(kind: Callable[[str, str, str, str], Maker], stores: tuple[str, ...], usage: str | None) -> int:
    if len(sys.argv) < 3:
        print(usage, file=sys.stderr)
        return 2
    for store in sys.argv[3:] or stores:
        with tempfile.TemporaryDirectory() as top:
            maker = kind(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), top, store)
            try:
                maker.make()
            finally:
                maker.down()
            maker.pack()
    return 0
