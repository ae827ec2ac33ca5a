#!/usr/bin/env python3
"""Creates fifth-store-*.tar.xz: small clusters as the programs of release 0.5 (c4fef269) left them.

    tests/golden/fifth_store.py PROGRAMS LIBFAKETIME [STORE...]

The arguments, requirements and files are those of fourth_store.py.

These clusters have the recommended settings. Beside what that script stores, they have directories and hard links in
the trash, limits on the trash, holds, postponed expiry, undo and temporary snapshots, and buckets with all four kinds
of settings, each in the checkpoint and in the journal after it. The mirrors have files with properties.

The data servers have packs, and were killed while their logs had the only replicas of some files, and the only record
that a packed block was deleted. The test `test_logs` of tests/real/fifth_store.py checks that in each archive.
"""

from __future__ import annotations

import json
import os
import sys
import types
from collections.abc import Callable
from typing import Any

from store_maker import main

from fifth_store import CAPACITY, FILLER, ORIGIN, SMALL_BLOCK, bucket_settings, retained  # that of tests/real
from fourth_store import STORES, tree
from golden.fourth_store import FourthMaker
from harness import program, run, wait_until
from s3_settings import allow
from second_store import sha256
from third_store import TOPS
from trace_host import Call
from trees_rig import kill_when, make

# The rule for "aged/" was not due when the store was created, and has been due for years when a test opens it.
LIFECYCLE = ("<LifecycleConfiguration><Rule><ID>aged</ID><Status>Enabled</Status><Filter><And><Prefix>aged/</Prefix>"
             "<Tag><Key>kind</Key><Value>log</Value></Tag></And></Filter><Expiration><Days>2</Days></Expiration></Rule>"
             "<Rule><ID>off</ID><Status>Disabled</Status><Prefix>public/</Prefix><Expiration><Days>2</Days>"
             "</Expiration></Rule></LifecycleConfiguration>")
CORS = (f"<CORSConfiguration><CORSRule><AllowedOrigin>{ORIGIN}</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>"
        "<MaxAgeSeconds>7</MaxAgeSeconds></CORSRule></CORSConfiguration>")
TAGGING = "<Tagging><TagSet><Tag><Key>release</Key><Value>fifth</Value></Tag></TagSet></Tagging>"


class FifthMaker(FourthMaker):
    release = "fifth"
    up_options = ("--recommended", "--config", f"capacity={CAPACITY}B")
    mount_options = ("--no-posix",)  # only the private mode reserves a name without committing the file

    def __init__(self, programs: str, faketime: str, top: str, store: str) -> None:
        super().__init__(programs, faketime, top, store)
        self.deleted: dict[str, Any] = {}  # by directory: its tree before the deletion
        self.file_ids: dict[str, str] = {}  # by path

    def note_file_id(self, path: str) -> None:
        self.file_ids[path] = json.loads(self.dfs("stat", path, "--json"))["file"]

    def preload(self, top: str) -> None:
        super().preload(top)
        self.put(f"limited/{top}/expired", 2000)
        self.note_file_id(f"limited/{top}/expired")
        if top == TOPS[-1]:
            self.dfs("put", "-r", make(self.file("filler"), FILLER), "packed")
            self.note_file_id("packed/0")

    def configure_bucket(self, bucket: str) -> None:
        self.s3("PUT", f"/{bucket}")
        for key, tags in (("aged/log", "kind=log"), ("aged/other", "kind=other"), ("public/page", "")):
            self.s3("PUT", f"/{bucket}/{key}", key.encode(), {"x-amz-tagging": tags})
        policy = json.dumps({"Statement": [allow("GetObject", f"{bucket}/public/*")]})
        for kind, document in (("policy", policy), ("lifecycle", LIFECYCLE), ("cors", CORS), ("tagging", TAGGING)):
            self.s3("PUT", f"/{bucket}?{kind}", document.encode(), status=204 if kind == "policy" else 200)

    def delete_tree(self, directory: str) -> None:
        self.put(f"{directory}/tree/file", 100)
        self.dfs("mkdir", "-p", f"{directory}/tree/deep/empty")
        with self.mount_all() as mount:
            os.link(mount.file(directory, "tree/file"), mount.file(directory, "tree/deep/link"))
            os.chown(mount.file(directory, "tree/deep"), 1234, 5678)
            os.chmod(mount.file(directory, "tree/deep/empty"), 0o1750)
            os.setxattr(mount.file(directory, "tree/deep/empty"), "user.origin", b"fifth")
            self.deleted[directory] = tree(mount.file(directory))
        self.dfs("rm", "-r", "--yes", f"{directory}/tree")

    def interrupt_download(self, source: str, is_due: Callable[[str], object]) -> None:
        """Kills `dfs get -r` once the condition holds for its target."""
        status = json.loads(run(program("dfs", self.programs), "status", "--json", env=self.environment)[1])
        standbys = [server["node"] for server in status.get("metadata", []) if not server["leads"]]
        [leader] = (daemon for daemon in self.read("cluster.json")["daemons"]
                    if daemon["role"] == "meta" and daemon["node"] not in standbys)
        cluster: Any = types.SimpleNamespace(path=self.path, daemons=lambda: {"meta": leader})
        target = self.file(source.replace("/", "-"))
        kill_when(cluster, ("get", "-r", source, target), lambda: is_due(target), self.programs)
        os.remove(self.path("stepping.json"))

    def retain_snapshots(self, directory: str) -> None:
        def held() -> Any:
            return next(one for one in retained(self.dfs, directory) if one["name"] == "held")

        self.put(f"{directory}/file", 100)
        self.dfs("snapshot", "create", directory, "postponed", "--keep", "1d")
        self.dfs("snapshot", "keep", directory, "postponed", "60d")
        self.put(f"{directory}/file", 200)
        self.dfs("snapshot", "create", directory, "held", "--keep", "10s")
        self.interrupt_download(f"{directory}/.snapshots/held", lambda _: held()["holds"])
        self.dfs("snapshot", "restore", directory, "postponed")  # takes an undo snapshot
        self.interrupt_download(directory, os.path.exists)  # leaves a temporary one
        wait_until(lambda: held()["expired"], 10, "only its hold keeps the snapshot")

    def work(self, top: str, calls: list[Call]) -> None:
        self.configure_bucket(f"{top}-bucket")
        self.delete_tree(f"deleted/{top}")
        self.retain_snapshots(f"retained/{top}")
        self.dfs("quota", "set", f"limited/{top}", "--trash", "1000B")
        self.dfs("rm", f"limited/{top}/expired")
        self.put(f"projects/{top}/labelled", 100)
        self.dfs("set", f"projects/{top}/labelled", "colour=blue")
        super().work(top, calls)

    def described(self) -> dict[str, Any]:
        for size in (1, 5000, SMALL_BLOCK if "sealed" not in self.store else 9000):
            self.put(f"logged/{size}", size)
            self.note_file_id(f"logged/{size}")
        return {**super().described(), "deleted": self.deleted, "file_ids": self.file_ids,
                "retained": {top: retained(self.dfs, f"retained/{top}") for top in TOPS},
                "held": {top: sha256(self.dfs("get", f"retained/{top}/.snapshots/held/file", "-")) for top in TOPS},
                "buckets": bucket_settings(self.s3)}


if __name__ == "__main__":
    sys.exit(main(FifthMaker, STORES, __doc__))
