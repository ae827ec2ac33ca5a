#!/usr/bin/env python3
"""The current programs open the clusters that release 0.6 (b0df510b) created, read its shards and object versions,
enforce its locks, restore its cluster backup, and continue its mirrors.

tests/golden/sixth_store.py describes what is in them.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from typing import Any

import fifth_store
import fourth_store
import third_store
from erasure_rig import HOSTS, stored_bytes
from fourth_store import expect_same, gateway
from harness import Cluster, expect
from s3_harness import Response
from second_store import opened, sha256
from stream import await_roles
from third_store import TOPS

COVERS = ["apps/cli/backup/*", "apps/cli/snapshot/*", "apps/common/backup/*", "apps/common/daemon/config.*",
          "apps/common/daemon/data_dir.*", "core/auth/store*", "core/data/store/*", "core/meta/journal/*",
          "core/meta/persist/*", "core/s3/operations/*", "tests/golden/*store*"]
TIER = "gate"

STORES = ("local", "etcd", "etcd-stream", "backup-sealed")

KEPT_FIELDS = (*fourth_store.KEPT_FIELDS, "x-amz-tagging-count", "x-amz-object-lock-mode",
               "x-amz-object-lock-retain-until-date", "x-amz-object-lock-legal-hold")


def labels(dfs: Callable[..., bytes]) -> dict[str, str]:
    return {one["path"]: one["label"] for one in json.loads(dfs("storage", "list", "--json"))["labels"]}


def object_versions(s3: Callable[..., Response]) -> dict[str, Any]:
    """By target: the buckets' settings and listings, and every version that has content."""
    found: dict[str, Any] = {}
    for bucket in (f"/{top}-{kind}" for top in TOPS for kind in ("versions", "locks")):
        for query in ("versioning", "versions", *(["object-lock"] if bucket.endswith("locks") else [])):
            found[f"{bucket}?{query}"] = s3("GET", f"{bucket}?{query}").body.decode()
        for text in s3("GET", f"{bucket}?versions").texts("Version"):
            version = Response(200, {}, text.encode())
            target = f"{bucket}/{version.texts('Key')[0]}?versionId={version.texts('VersionId')[0]}"
            reply = s3("GET", target)
            found[target] = {"sha256": sha256(reply.body), **{name: reply.fields.get(name) for name in KEPT_FIELDS}}
    return found


def continue_versions(cluster: Cluster, expected: dict[str, Any]) -> None:
    """Locked versions cannot be deleted, and deleting a marker brings its object back."""
    old = expected["object_versions"]
    fourth_store.renew_uploads(cluster)  # or the gateway would expire them
    with gateway(cluster) as s3:
        expect_same(old, object_versions(s3), "version")
        locked = [target for target in old if "-locks/" in target]
        expect(len(locked) == 4 * len(TOPS), f"the locked versions are {locked}")
        for target in locked:
            s3("DELETE", target, status=403)
        for bucket in (f"/{top}-versions" for top in TOPS):
            [marker] = s3("GET", f"{bucket}?versions").texts("DeleteMarker")
            [version] = Response(200, {}, marker.encode()).texts("VersionId")
            s3("DELETE", f"{bucket}/deep/deleted?versionId={version}", status=204)
            [digest] = (one["sha256"] for target, one in old.items() if target.startswith(f"{bucket}/deep/deleted?"))
            expect(sha256(s3("GET", f"{bucket}/deep/deleted").body) == digest, f"the deleted object of {bucket}")


def continue_shards(cluster: Cluster, expected: dict[str, Any]) -> None:
    """Whichever host is down, some data has to be computed from the old parity shards."""
    expect(labels(cluster.good) == expected["labels"], f"the labels are {labels(cluster.good)}")
    expect(all(stored_bytes(cluster, True, name) > 0 for name in cluster.data_servers()), "every server has shards")
    files = expected["files"]
    for names in HOSTS.values():
        for name in names:
            cluster.kill(name)
        for path in (f"cold/{top}/coded" for top in TOPS):
            old = files["versions"][str(files["entries"][path]["version"])]
            expect(sha256(cluster.good("get", path, "-")) == old["sha256"], f"{path} has changed without {names}")
        cluster.up()


def continue_stream(cluster: Cluster, expected: dict[str, Any]) -> None:
    continue_versions(cluster, expected)
    continue_shards(cluster, expected)
    cluster.kill(await_roles(cluster)["leader"])
    fourth_store.continue_work(cluster, expected)


def test_local() -> None:
    third_store.check("sixth-store-local")


def test_etcd() -> None:
    third_store.check("sixth-store-etcd")


def test_stream() -> None:
    fourth_store.check("sixth-store-etcd-stream", fifth_store.expect_whole, continue_stream)


def test_cluster_backup() -> None:
    with third_store.restored("sixth-store-backup-sealed") as cluster:
        expected = third_store.expected_after_restore(cluster)
        # The account still counted limited/second/expired, which had left the trash but was not deleted yet.
        expected["administered"]["quotas"][0]["files"] -= 1
        expected["administered"]["quotas"][0]["size"] -= 2000
        fifth_store.expect_whole(cluster, expected, "from the backup:")
        continue_versions(cluster, expected)
        fifth_store.continue_work(cluster, expected)


def test_mirrors() -> None:
    with opened("sixth-store-etcd-stream") as cluster, opened("sixth-store-mirror") as remote:
        fourth_store.unpack_mirror(cluster)
        fourth_store.continue_mirrors(cluster, remote)


if __name__ == "__main__":
    sys.exit(fourth_store.main(sys.modules[__name__]))
