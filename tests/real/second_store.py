#!/usr/bin/env python3
"""The present programs open the clusters that release 74427e82 created, continue with them, and restore their backups.

tests/golden/second_store.py describes what is in them.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import json
import os
import shutil
import sys
import tarfile
from collections.abc import Callable, Iterator
from typing import Any

import etcd_rig
import harness
import move_journal
from first_store import expect_migrated, make_certificates, take_an_address
from harness import NEVER_EVICTS, Cluster, expect, wait_until

COVERS = ["apps/common/daemon/config.*", "apps/common/daemon/data_dir.*", "apps/common/backup/restore.*",
          "core/base/seal.*", "core/data/store/*", "core/meta/journal/*", "core/meta/persist/*", "net_real/disk*",
          "net_real/etcd/*", "tests/golden/*store*"]
TIER = "gate"

GOLDEN = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "golden")

STORES = ("local", "local-sealed", "etcd", "etcd-sealed")


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def describe(dfs: Callable[..., bytes]) -> dict[str, Any]:
    """Every entry, and every version with its content. Left out is what changes by itself: replicas and deadlines."""
    def ask(*words: object) -> Any:
        return json.loads(dfs(*words, "--json"))

    entries, directories = {}, [""]
    for directory in directories:
        for entry in ask("ls", "-l", directory):
            entries[entry["path"]] = entry
            if entry["path"].endswith("/"):
                directories.append(entry["path"])
    trash = {str(entry["version"]): {**entry, "due_ms": None} for entry in ask("trash", "ls")}
    versions = {}
    for entry in (*entries.values(), *trash.values()):
        if entry.get("kind", "file") == "file":
            which = ("--version", entry["version"]) if "removed_ms" in entry else ()
            stat = ask("stat", entry["path"], *which)
            stat["blocks"] = [{**block, "replicas": None} for block in stat["blocks"]]
            versions[str(entry["version"])] = {"stat": stat, "sha256": sha256(dfs("get", entry["path"], "-", *which))}
    histories = {path: ask("versions", path) for path in {entry["path"] for entry in trash.values()}}
    return {"entries": entries, "trash": trash, "versions": versions, "histories": histories}


def differences(old: Any, new: Any, where: str) -> Iterator[str]:
    """The present programs may report more keys of an object."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key, value in old.items():
            yield from differences(value, new.get(key, "nothing"), f"{where} {key}")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for number, pair in enumerate(zip(old, new)):
            yield from differences(*pair, f"{where} {number}")
    elif old != new:
        yield f"{where}: expected {old}, found {new}"


def expect_state(cluster: Cluster, expected: dict[str, Any], when: str) -> dict[str, Any]:
    wait_until(lambda: cluster.dfs("fsck")[0] == 0, 20, f"{when}: dfs fsck finds all replicas")
    found = describe(cluster.good)
    wrong = [*differences(expected, found, when),
             *(f"{when} {part} {key}: not expected" for part in found for key in found[part].keys() - expected[part])]
    expect(not wrong, "\n".join(wrong))
    return found


def read(cluster: Cluster, name: str) -> Any:
    with open(cluster.path(name), encoding="utf-8") as file:
        return json.load(file)


def drop_daemons(cluster: Cluster, prefix: str) -> None:
    """`dfs local up` no longer starts them."""
    facts = read(cluster, "cluster.json")
    facts["daemons"] = [daemon for daemon in facts["daemons"] if not daemon["name"].startswith(prefix)]
    with open(cluster.path("cluster.json"), "w", encoding="utf-8") as file:
        json.dump(facts, file)


def load_etcd(cluster: Cluster, etcd: etcd_rig.Etcd) -> None:
    """One member of the test replaces the three of `dfs local up`."""
    for key, value in read(cluster, "etcd.json").items():
        pair = {"key": etcd_rig.encoded(key), "value": base64.b64encode(bytes.fromhex(value)).decode()}
        wait_until(lambda: etcd.ask("kv/put", pair), 5, f"etcd stores {key}")
    drop_daemons(cluster, "etcd")
    for name in cluster.metadata_servers():
        cluster.set(name, "journal_servers", etcd.urls)
        for key, pem in (("journal_ca", "ca.pem"), ("journal_certificate", "node.pem"), ("journal_key", "node.key")):
            cluster.set(name, key, etcd.file(pem) if etcd.tls else None)


def unpack(name: str) -> Cluster:
    """The cluster is not started, and has no certificates. It keeps the settings that are stored in it."""
    cluster = Cluster(config=(NEVER_EVICTS,))
    with tarfile.open(os.path.join(GOLDEN, f"{name}.tar.xz")) as archive:
        archive.extractall(cluster.top)
    cluster.data = len(cluster.data_servers())
    take_an_address(cluster)
    return cluster


@contextlib.contextmanager
def opened(store: str) -> Iterator[Cluster]:
    if "etcd" in store and not etcd_rig.is_installed():
        raise harness.Skipped("no etcd")
    with etcd_rig.Etcd(members=1) if "etcd" in store else contextlib.nullcontext() as etcd:
        cluster = unpack(store)
        if etcd is not None:
            load_etcd(cluster, etcd)
        make_certificates(cluster)
        with cluster:
            expect_migrated(cluster, store)
            yield cluster


def change_and_restart(cluster: Cluster, last: dict[str, Any]) -> None:
    """Old and new versions survive the checkpoint that the present programs write."""
    for version, entry in last["trash"].items():
        cluster.good("restore", entry["path"], "--version", version)
        expect(sha256(cluster.good("get", entry["path"], "-")) == last["versions"][version]["sha256"],
               f"{entry['path']} is restored with its content")
    cluster.good("put", "-", "first/moved/new", stdin=b"new")
    expect(cluster.json("stat", "first/moved/new")["version"] > max(map(int, last["versions"])), "a new version number")
    changed = describe(cluster.good)
    cluster.good("local", "down", "--dir", cluster.dir)
    cluster.up()
    expect_state(cluster, changed, "after a restart:")


def restore_backup(cluster: Cluster) -> None:
    """All metadata is lost. As the manual says, one server starts from the backup with a local journal."""
    cluster.good("local", "down", "--dir", cluster.dir)
    drop_daemons(cluster, "meta2")
    move_journal.use_none(cluster)
    shutil.rmtree(cluster.path("meta"))
    cluster.good("meta", "restore", cluster.path("backup.tar"), "--dir", cluster.path("meta"))
    cluster.up()


def check(store: str) -> None:
    with opened(f"second-store-{store}") as cluster:
        expected = read(cluster, "expected.json")
        expect_state(cluster, expected["last"], "as opened:")
        expect(cluster.json("lost", "ls") == [], "every block belongs to a file")
        expect(cluster.status()["last_backup_ms"] != 0, "the backup is remembered")
        change_and_restart(cluster, expected["last"])
        restore_backup(cluster)
        expect_migrated(cluster)
        expect_state(cluster, expected["backup"], "from the backup:")


def test_local() -> None:
    check("local")


def test_local_sealed() -> None:
    check("local-sealed")


def test_etcd() -> None:
    check("etcd")


def test_etcd_sealed() -> None:
    check("etcd-sealed")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
