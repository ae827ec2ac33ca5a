#!/usr/bin/env python3
"""Creates sixth-store-*.tar.xz: small clusters as the programs of release 0.6 (b0df510b) left them.

    tests/golden/sixth_store.py PROGRAMS LIBFAKETIME [STORE...]

The arguments, requirements and files are those of fourth_store.py.

    local          a default cluster with the contents of third_store.py. Its administrator has chosen two of the
                   earlier defaults: mount_mode in the cluster, and ack in meta.json.
    etcd           the same with two metadata servers, and without those choices
    etcd-stream    a recommended cluster with the contents of fifth_store.py, and with object versions and locks. It has
                   three metadata servers that stream the journal, storage labels and shards.
    mirror         the cluster to which etcd-stream has been mirrored
    backup-sealed  the backup of a recommended cluster with object versions and locks

Each kind of entry is in the checkpoint and in the journal after it.
"""

from __future__ import annotations

import json
import sys
from typing import Any

from store_maker import Maker, lines, main

from erasure_rig import HOSTS
from golden.fifth_store import FifthMaker
from golden.third_store import ThirdMaker
from harness import program, run, wait_until
from sixth_store import STORES, labels, object_versions  # that of tests/real
from trace_host import Call

CODED_BYTES = 1_600_003

# No test runs after this date, and retention_max allows it.
RETAINED_UNTIL = "2100-01-01T00:00:00Z"
DEFAULT_RETENTION = ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
                     "<Mode>GOVERNANCE</Mode><Years>70</Years></DefaultRetention></Rule></ObjectLockConfiguration>")


class DefaultMaker(ThirdMaker):
    release = "sixth"

    def preload(self, top: str) -> None:
        super().preload(top)
        if self.store == "local":
            self.dfs("config", "set", "mount_mode", "default")
            self.write("meta.json", {**self.read("meta.json"), "ack": "all"})


class RecommendedMaker(FifthMaker):
    release = "sixth"
    mirrored = "etcd-stream"

    def set_versioning(self, bucket: str, status: str) -> None:
        xml = f"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
        self.s3("PUT", f"/{bucket}?versioning", xml.encode())

    def store_versions(self, bucket: str) -> None:
        """Null versions from before and after the versioning, earlier versions, and a delete marker."""
        self.s3("PUT", f"/{bucket}")
        self.s3("PUT", f"/{bucket}/replaced", b"before versioning")
        self.set_versioning(bucket, "Enabled")
        for number, key in enumerate(("replaced", "replaced", "deep/deleted", "suspended")):
            self.s3("PUT", f"/{bucket}/{key}", lines(f"{key} {number}", 100), {"x-amz-tagging": "a=b"})
        self.s3("DELETE", f"/{bucket}/deep/deleted", status=204)
        self.set_versioning(bucket, "Suspended")
        self.s3("PUT", f"/{bucket}/suspended", b"while suspended")

    def lock_objects(self, bucket: str) -> None:
        """Every version is protected, each in another way."""
        self.s3("PUT", f"/{bucket}", fields={"x-amz-bucket-object-lock-enabled": "true"})
        for mode in ("GOVERNANCE", "COMPLIANCE"):
            self.s3("PUT", f"/{bucket}/retained", mode.encode(),
                    {"x-amz-object-lock-mode": mode, "x-amz-object-lock-retain-until-date": RETAINED_UNTIL})
        self.s3("PUT", f"/{bucket}/held", b"held", {"x-amz-object-lock-legal-hold": "ON"})
        self.s3("PUT", f"/{bucket}?object-lock", DEFAULT_RETENTION.encode())
        self.s3("PUT", f"/{bucket}/by-default", b"by default")

    def work(self, top: str, calls: list[Call]) -> None:
        self.dfs("config", "set", "retention_max", "36500d")
        self.store_versions(f"{top}-versions")
        self.lock_objects(f"{top}-locks")
        super().work(top, calls)

    def described(self) -> dict[str, Any]:
        return {**super().described(), "object_versions": object_versions(self.s3)}


class StreamMaker(RecommendedMaker):
    def __init__(self, programs: str, faketime: str, top: str, store: str) -> None:
        super().__init__(programs, faketime, top, store)
        self.data, self.metadata = 6, 3

    def ask(self, *words: str) -> Any:
        return json.loads(self.dfs(*words, "--json"))

    def preload(self, top: str) -> None:
        if top == "first":
            for host, names in HOSTS.items():
                for name in names:
                    self.write(f"{name}.json", {**self.read(f"{name}.json"), "host": host})
            self.restart()
        super().preload(top)

    def work(self, top: str, calls: list[Call]) -> None:
        self.dfs("features", "enable", "erasure")
        self.dfs("config", "set", "erasure_after", "0s")
        self.dfs("mkdir", "-p", f"cold/{top}/kept")
        self.dfs("storage", "set", f"cold/{top}/kept", "replicated")
        self.dfs("storage", "set", f"cold/{top}", "coded", "--yes")
        self.dfs("put", "-", f"cold/{top}/coded", content=lines(top, CODED_BYTES))
        wait_until(lambda: self.ask("stat", f"cold/{top}/coded").get("coded_blocks"), 60, "the file is coded")
        super().work(top, calls)

    def described(self) -> dict[str, Any]:
        status = json.loads(run(program("dfs", self.programs), "status", "--json", env=self.environment)[1])
        assert any(server.get("in_sync") and not server["leads"] for server in status["metadata"]), status
        return {**super().described(), "labels": labels(self.dfs)}


def maker(programs: str, faketime: str, top: str, store: str) -> Maker:
    kinds = {"etcd-stream": StreamMaker, "backup-sealed": RecommendedMaker}
    return kinds.get(store, DefaultMaker)(programs, faketime, top, store)


if __name__ == "__main__":
    sys.exit(main(maker, STORES, __doc__))
