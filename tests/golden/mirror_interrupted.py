#!/usr/bin/env python3
"""Creates mirror-interrupted-store-*.tar.xz: mirrors that release 0.4 (3a34e1a1) has left in awkward states.

    tests/golden/mirror_interrupted.py PROGRAMS LIBFAKETIME

The arguments are those of second_store.py. Each directory of the store "source" has a mirror in the store "target", and
a local one in mirrors.tar. tests/real/trees_released.py describes the directories.
"""

from __future__ import annotations

import glob
import json
import os
import subprocess
import sys
import types
from typing import Any

from store_maker import Maker, main

from harness import wait_until
from mount_rig import read
from trees_released import FILES, content
from trees_rig import kill_when, make


class SingleMaker(Maker):
    release = "mirror-interrupted"

    def up(self, *options: str) -> None:
        self.dfs("local", "up", "--data", 1, "--dir", self.dir, "--config", "request_timeout=5m", *options)


class SourceMaker(SingleMaker):
    def __init__(self, programs: str, faketime: str, top: str, store: str) -> None:
        super().__init__(programs, faketime, top, store)
        self.top = top
        self.environment |= {"NO_FAKE_STAT": "1", "FAKE_UTIME": "0"}  # the mirror's files keep the times of dfs
        self.target = SingleMaker(programs, faketime, os.path.join(top, "target"), "target")

    def publish(self, directory: str, snapshot: str, count: int) -> None:
        local = make(f"{self.top}/{directory}-{snapshot}", content(snapshot, count))
        self.dfs("put", "-r", f"{local}/{snapshot}", f"{directory}/")
        self.dfs("snapshot", "create", directory, snapshot)

    def commands(self, directory: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
        return (("mirror", directory, f"{self.top}/{directory}-mirror", "--local"),
                ("mirror", directory, f"mirrors/{directory}", "--to-profile", self.target.path("profile.json")))

    def interrupt(self, directory: str, snapshot: str) -> None:
        """Kills both runs after they have finished a file and saved their progress, which they do every second."""
        local = f"{self.top}/{directory}-mirror"

        def is_local_due() -> object:
            return glob.glob(f"{local}/.partial/{snapshot}/file-*") and wait_until(
                lambda: b'"done":[[' in b"".join(map(read, glob.glob(f"{local}/.cursor"))), 5, "it is saved")

        def is_remote_due() -> object:
            listing = subprocess.run([f"{self.programs}/dfs", "ls", "-r", f"mirrors/{directory}/tree/{snapshot}/"],
                                     env=self.target.environment, capture_output=True, check=False).stdout
            return b"/file-" in listing and wait_until(
                lambda: b'"done":[[' in self.target.dfs("get", f"mirrors/{directory}/lock", "-"), 5, "it is saved")

        [meta] = (daemon for daemon in self.read("cluster.json")["daemons"] if daemon["role"] == "meta")
        cluster: Any = types.SimpleNamespace(path=self.path, daemons=lambda: {"meta": meta})
        for words, is_due in zip(self.commands(directory), (is_local_due, is_remote_due)):
            kill_when(cluster, words, is_due, self.programs)
        os.remove(self.path("stepping.json"))
        lock = json.loads(self.target.dfs("get", f"mirrors/{directory}/lock", "-"))
        assert lock["value"]["copy"], lock

    def make_mirrors(self) -> None:
        for directory, snapshots in (("backward", ("s1", "s2")), ("edited", ("s1",)), ("later", ("s1",))):
            for snapshot in snapshots:
                self.publish(directory, snapshot, 2)
            for words in self.commands(directory):
                self.dfs(*words)
        for directory in ("first", "later"):
            self.publish(directory, "s2", FILES)
            self.interrupt(directory, "s2")

    def make(self) -> None:
        os.mkdir(os.path.dirname(self.target.dir))
        os.environ.update(self.environment)  # for the runs that are killed
        self.up()
        try:
            self.target.up()
            self.make_mirrors()
        finally:
            self.target.down()
        self.target.pack()
        self.run("tar", "--numeric-owner", "--format=posix", "-cf", self.path("mirrors.tar"), "-C", self.top,
                 *glob.glob("*-mirror", root_dir=self.top))


if __name__ == "__main__":
    sys.exit(main(SourceMaker, ("source",), __doc__))
