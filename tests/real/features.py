#!/usr/bin/env python3
"""dfs features, on a new cluster and during an upgrade from the previous release."""

from __future__ import annotations

import sys

import etcd_rig
import harness
from harness import Cluster, expect, wait_until
from mount_rig import Mount, skip_without_fuse, write
from releases import PREVIOUS_VERSION, previous_programs

COVERS = ["apps/cli/admin/cmd_features.c", "core/meta/admin/features.c", "core/meta/sessions/*"]
TIER = "gate"

NAMES = ("extents", "acls", "snapshots", "format7", "packs", "format8", "stream", "erasure")


def need_etcd() -> None:
    if not etcd_rig.is_installed():
        raise harness.Skipped("no etcd")


def disabled(cluster: Cluster) -> set[str]:
    return {name for name, is_on in cluster.json("features")["features"].items() if not is_on}


def is_streamed(cluster: Cluster) -> bool:
    return all("in_sync" in server for server in cluster.status()["metadata"])


def test_new_cluster() -> None:
    with Cluster(data=6, config=[harness.NEVER_EVICTS]) as cluster:
        report = cluster.json("features")
        expect(report.pop("since_ms") > 0 and report == {
            "features": dict.fromkeys(NAMES, True), "old_metadata_servers": [], "old_clients": [],
            "more_old_clients": False, "mounts_without_acls": [], "more_mounts_without_acls": False}, f"{report}")
        text = cluster.good("features")
        expect(b"disabled" not in text and b"Metadata servers to upgrade: none" in text, f"{text!r}")
        cluster.good("mkdir", "cold")
        cluster.good("storage", "set", "cold", "coded", "--yes")
        expect(b"coded" in cluster.good("storage", "list"), "erasure coding needs no feature")
        for words in ((), *((name,) for name in NAMES), ("acls", "--yes")):
            expect(cluster.good("features", "enable", *words) == text, f"features enable {words}")
        cluster.bad(2, 'did you mean "acls"', "features", "enable", "acl")


def test_stream_with_two_servers() -> None:
    need_etcd()
    with Cluster(data=1, metadata=2, config=[harness.NEVER_EVICTS]) as cluster:
        wait_until(lambda: b"enable stream --yes" in cluster.good("features"), 30, "the report offers the stream")
        cluster.bad(2, "only two metadata servers", "features", "enable", "stream")
        expect(not is_streamed(cluster), "the journal has left etcd without consent")
        expect(b"enable stream" not in cluster.good("features", "enable", "stream", "--yes"), "the choice is shown")
        wait_until(lambda: is_streamed(cluster), 30, "the journal is streamed")
        cluster.good("features", "enable", "stream")


def upgrade(cluster: Cluster, name: str) -> None:
    cluster.stop(name)
    cluster.up_without_waiting(name, folder=harness.BIN)


def test_upgrade() -> None:
    need_etcd()
    skip_without_fuse()
    old = previous_programs("mount.dfs")
    with Cluster(data=1, metadata=2, config=[harness.NEVER_EVICTS], folder=old) as cluster, \
            Mount(cluster, folder=old) as mount:
        def behind() -> list[tuple[str, str]]:
            return sorted((one["name"], one["version"]) for one in cluster.json("features")["old_metadata_servers"])

        def old_mounts() -> list[tuple[str, str]]:
            write(mount.file("f"), b"the leader lists only mounts that are in use")
            return [(one["account"], one["host"]) for one in cluster.json("features")["mounts_without_acls"]]

        wait_until(lambda: behind() == [("meta", PREVIOUS_VERSION), ("meta2", PREVIOUS_VERSION)], 30, "both are old")
        expect(disabled(cluster) == {"acls", "packs", "format8", "stream", "erasure"}, f"{disabled(cluster)}")
        cluster.bad(3, "when the leader runs 0.7", "features", "enable", "packs")
        cluster.good("features", "enable", "snapshots")

        upgrade(cluster, "meta2")
        wait_until(lambda: cluster.dfs("meta", "leader", "meta2")[0] == 0, 30, "the new server leads")
        wait_until(lambda: behind() == [("meta", PREVIOUS_VERSION)], 30, "the standby is old")
        expect(disabled(cluster) == {"acls"}, f"{disabled(cluster)}")
        cluster.bad(3, "when every metadata server runs 0.7", "features", "enable", "acls", "--yes")
        text = cluster.good("features").decode()
        expect("acls: disabled" in text and f" runs {PREVIOUS_VERSION}\n" in text, text)

        upgrade(cluster, "meta")
        wait_until(lambda: not disabled(cluster) and not behind(), 30, "ACLs begin")
        wait_until(lambda: old_mounts() == [("admin", "127.0.0.1")], 30, "the old mount is listed")
        expect(b"they do not enforce ACLs" in cluster.good("features"), "the report explains it")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
