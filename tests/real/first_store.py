#!/usr/bin/env python3
"""The present programs open a cluster that the first release made, and go on with it. tests/golden/first_store.py says what is in it.

All times in that store are years ago. Nothing may be lost for that.
"""

from __future__ import annotations

import contextlib
import json
import os
import random
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from typing import Any

import harness
from harness import NEVER_EVICTS, Cluster, expect, wait_until

COVERS = ["apps/common/daemon/config.*", "apps/common/daemon/data_dir.*", "net_real/disk*", "tests/golden/*store*"]
TIER = "gate"

ARCHIVE = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "golden", "first-store.tar.xz")

DEFAULTS = {"mount_mode": "posix", "ack": "available", "risky_copies": "refuse", "trash_when_full": "expire"}

# What the administrators of these stores have chosen instead.
CHOSEN = {"sixth-store-local": {"mount_mode": "private", "ack": "all"}}


def is_migrated(cluster: Cluster) -> bool:
    """ACLs begin last, when all metadata servers have reported their release."""
    return all(cluster.json("features")["features"].values())


def expect_migrated(cluster: Cluster, store: str = "") -> None:
    """The cluster has all features and the current defaults, without any command."""
    wait_until(lambda: is_migrated(cluster), 20, "all features are on")
    wanted = {**DEFAULTS, **CHOSEN.get(store, {})}
    found = {one["name"]: one["value"] for one in cluster.json("config", "list") if one["name"] in wanted}
    expect(found == wanted, f"the settings are {found} instead of {wanted}")


def make_certificates(cluster: Cluster, has_ca: bool = False) -> None:
    """Those of the store have expired, and are not kept in it."""
    def make(name: str, *words: str) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", f"/O=dfs/CN={name}",
                        "-keyout", cluster.path(f"{name}.key"), "-out", cluster.path(f"{name}.pem"), *words], stderr=subprocess.DEVNULL, check=True)

    with open(cluster.path("cluster.json"), encoding="utf-8") as file:
        facts = json.load(file)
    if not has_ca:
        make("ca")
    make("client")
    for daemon in facts["daemons"]:
        make(daemon["name"], "-CA", cluster.path("ca.pem"), "-CAkey", cluster.path("ca.key"), "-addext", "basicConstraints=critical,CA:FALSE",
             "-addext", f"subjectAltName=URI:urn:dfs:{facts['cluster']}:{daemon['role']}:{daemon['node']}")


def take_an_address(cluster: Cluster) -> None:
    """The store names ports of 127.0.0.1, which others may have by now. Those of another loopback address are free."""
    address = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}.{random.randint(1, 254)}"
    for name in os.listdir(cluster.dir):
        if name.endswith(".json"):
            with open(cluster.path(name), encoding="utf-8") as file:
                text = file.read()
            with open(cluster.path(name), "w", encoding="utf-8") as file:
                file.write(text.replace("127.0.0.1:", f"{address}:"))


def unpack(state: str) -> Cluster:
    """The cluster is not started, and has no certificates."""
    cluster = Cluster(data=3, config=(NEVER_EVICTS,))
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(cluster.top, [member for member in archive if member.name.partition("/")[0] == state])
    os.rename(cluster.file(state), cluster.dir)
    take_an_address(cluster)
    return cluster


@contextlib.contextmanager
def opened(state: str) -> Iterator[tuple[Cluster, dict[str, Any]]]:
    """Starts the present programs on a copy of the store. Yields the cluster and what the old programs reported."""
    cluster = unpack(state)
    with open(cluster.path("expected.json"), encoding="utf-8") as file:
        expected = json.load(file)
    make_certificates(cluster)
    with cluster:
        expect_migrated(cluster)
        yield cluster, expected


def expect_whole(cluster: Cluster, expected: dict[str, Any]) -> None:
    listing = cluster.json("ls", "-r")
    expect(listing == expected["listing"], f"other files are listed: {listing}")
    for path, versions in expected["versions"].items():
        kept = cluster.json("versions", path)
        expect(kept == versions, f"other versions of {path} are kept: {kept}")
    for entry in listing:
        cluster.good("get", entry["path"], cluster.file("back"))
        expect(harness.digest(cluster.file("back")) == expected["digests"][entry["path"]][str(entry["version"])], f"{entry['path']} has other bytes")
    wait_until(lambda: cluster.dfs("fsck")[0] == 0, 20, "dfs fsck finds all copies")
    expect(cluster.json("lost", "ls") == [], "every block has a file")


def expect_in_trash(cluster: Cluster, expected: dict[str, Any]) -> None:
    """Every removed or replaced version comes back with its bytes."""
    for path, versions in expected["versions"].items():
        for version in versions:
            if version["removed_ms"] != 0:
                cluster.good("restore", path, "--version", version["version"])
                cluster.good("get", path, cluster.file("back"))
                expect(harness.digest(cluster.file("back")) == expected["digests"][path][str(version["version"])], f"{path} comes back with other bytes")


def open_and_go_on(state: str) -> None:
    with opened(state) as (cluster, expected):
        expect(any(version["removed_ms"] != 0 for versions in expected["versions"].values() for version in versions), "there is trash")
        expect_whole(cluster, expected)

        ann = cluster.path("ann.json")  # logs in by itself
        cluster.good("get", "ann/letter", "-", profile=ann)
        expect(b"ann" in cluster.good("whoami", profile=ann), "the second user has logged in")
        cluster.bad(3, "DENIED", "get", "empty", "-", profile=ann)

        new = cluster.random_file("new", 250_000)
        version = cluster.json("put", "--block-size", "100KB", new, "new")["version"]
        expected["digests"]["new"] = {str(version): harness.digest(new)}
        expected["listing"] = sorted([*expected["listing"], *cluster.json("ls", "new")], key=lambda entry: entry["path"])
        cluster.good("local", "down", "--dir", cluster.dir)
        cluster.up()
        expect_whole(cluster, expected)
        expect_in_trash(cluster, expected)


@harness.tier("quick")
def test_journal() -> None:
    """Metadata was killed before it wrote a checkpoint."""
    open_and_go_on("journal")


def test_checkpoint() -> None:
    """Metadata has checkpoints, and a journal that goes on after them."""
    open_and_go_on("checkpoint")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
