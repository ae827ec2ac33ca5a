#!/usr/bin/env python3
"""Clients and servers learn addresses and remember them; the leadership moves; etcd's members are replaced."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
from typing import Any

import harness
from etcd_cluster import check
from etcd_rig import Etcd, is_installed
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until
from mount_rig import Mount, expect_content
from ports import free_ports
from sealed import new_secret, sealing
from stream import SERVERS

COVERS = ["apps/common/map_file.*", "apps/cli/admin/cmd_leader.c", "net_real/learned.*", "net_real/etcd/member*"]
TIER = "soak"

SMALL = (NEVER_EVICTS, "replication=1")


def saved(file: object, key: str) -> Any:
    path = pathlib.Path(f"{file}.map")
    return json.loads(path.read_text())[key] if path.exists() else ""


def lead(cluster: Cluster, name: str) -> None:
    """On a busy machine, the standby may not have reported lately."""
    wait_until(lambda: cluster.dfs("meta", "leader", name)[0] == 0, 10, f"{name} takes over")


def restart(cluster: Cluster, name: str) -> None:
    cluster.kill(name)
    cluster.up_without_waiting(name)


def test_only_the_standby_is_configured() -> None:
    with Cluster(data=1, metadata=3, config=SMALL) as cluster:
        data, = cluster.states()
        lead(cluster, "meta")
        for name in ("profile", data):
            cluster.set(name, "metadata", cluster.setting("meta2", "listen"))
        before = saved(cluster.path(f"{data}.json"), "configured")
        restart(cluster, data)
        cluster.good("put", cluster.random_file("local", 1000), "file")
        content = pathlib.Path(cluster.file("local")).read_bytes()
        wait_until(lambda: saved(cluster.path(f"{data}.json"), "configured") != before, 5, "the map is saved")

        path, victim = pathlib.Path(cluster.path("profile.json.map")), pathlib.Path(cluster.file("victim"))
        good = json.loads(path.read_text())
        poisoned = good | {"revoked": [cluster.daemons()[name]["node"] for name in SERVERS]}
        for text, mode in (("", 0o600), (json.dumps(good)[:90], 0o600), ("[]", 0o600), (json.dumps(poisoned), 0o666),
                           (json.dumps(poisoned | {"cluster": "another"}), 0o600),
                           (json.dumps(poisoned | {"metadata_servers": ["[:1", 7]}), 0o600)):
            path.write_text(text)
            path.chmod(mode)
            cluster.good("ls")
            expect(json.loads(path.read_text())["revoked"] == [], f"{text!r} is ignored and replaced")
        path.unlink()
        path.mkdir()
        cluster.good("ls")
        expect(not list(path.parent.glob(".map*")), "a map that cannot be saved leaves nothing behind")
        path.rmdir()
        victim.write_text("untouched")
        path.symlink_to(victim)
        cluster.good("ls")
        expect(victim.read_text() == "untouched" and not path.is_symlink(), "a link is not followed")

        cluster.kill("meta2")
        restart(cluster, data)
        expect(cluster.good("get", "file", "-") == content, "both restart without their configured server")
        if os.access("/dev/fuse", os.R_OK | os.W_OK) and os.path.exists(program("mount.dfs")):
            with Mount(cluster) as mount:
                expect_content(mount.file("file"), content)


def test_handover_and_a_clone() -> None:
    """A server that becomes the leader again without a restart still has the secret that it loaded."""
    # With the default timeout, a stall of the machine would move the leadership, too.
    with Cluster(data=1, metadata=3, config=(*SMALL, "lead_timeout=1m")) as cluster:
        local = cluster.random_file("local", 1000)

        def secrets_in_use() -> object:
            cluster.good("put", local, "file")
            return sealing(cluster, "file")[1]

        wait_until(lambda: len(cluster.status().get("metadata", [])) == 3, 10, "all have reported")
        lead(cluster, "meta")
        wait_until(lambda: "meta2 (" in cluster.bad(3, "NOT_FOUND", "meta", "leader", "meta4"), 5, "all are listed")
        cluster.good("config", "set", "data_transport", "sealed")
        number = new_secret(cluster)
        wait_until(lambda: "loaded data secret" in cluster.log("meta"), 5, "the leader loads it")
        expect(secrets_in_use() == [1], "the standbys lack the new secret")
        for name in SERVERS[1:]:
            cluster.kill(name, signal.SIGHUP)
        wait_until(lambda: secrets_in_use() == [number], 10, "the new secret is used")
        for typed, name in ((cluster.setting("meta2", "listen"), "meta2"), ("META", "meta")):
            lead(cluster, typed)
            leader = cluster.json("meta", "leader")
            expect(leader["name"] == name, f"{name} leads when the command returns: {leader}")
            expect(secrets_in_use() == [number], f"{name} has the setting and the secret")

        shutil.copy(cluster.path("meta.json"), cluster.path("clone.json"))
        for key, value in (("listen", f"127.0.0.1:{free_ports(1)[0]}"), ("http", "off"), ("data_dir", "clone")):
            cluster.set("clone", key, value)
        cluster.children.append(subprocess.Popen([program("dfs-meta"), "--config", cluster.path("clone.json")],
                                                 stderr=subprocess.DEVNULL))
        expect(cluster.setting("clone", "listen") in check(cluster, "DUPLICATE_SERVER")["text"], "the clone is named")


@harness.tier("gate")
def test_every_etcd_member_is_replaced() -> None:
    def members() -> list[str]:
        return sorted(member["name"] for member in cluster.status()["etcd"] if member["failure"] is None)

    with Etcd(members=1) as etcd, Cluster(data=1, config=SMALL) as cluster:
        cluster.good("mkdir", "before")
        cluster.stop("meta")
        for key, value in {"journal": "etcd", "journal_servers": etcd.urls, "journal_ca": etcd.file("ca.pem"),
                           "journal_certificate": etcd.file("node.pem"), "journal_key": etcd.file("node.key")}.items():
            cluster.set("meta", key, value)
        code, _, err = run(program("dfs-meta"), "--config", cluster.path("meta.json"), "--move-journal", "etcd")
        expect(code == 0, err.decode())
        cluster.up_without_waiting("meta")
        etcd.add_learner("e2")
        etcd.change_member("promote", "e2")
        wait_until(lambda: members() == ["e1", "e2"], 10, "the new member is in use")
        etcd.change_member("remove", "e1")
        etcd.kill("e1")
        wait_until(lambda: saved(cluster.path("meta.json"), "journal_servers") == etcd.clients["e2"], 10, "it is saved")
        restart(cluster, "meta")
        cluster.good("mv", "before", "after")
        wait_until(lambda: members() == ["e2"] and cluster.status()["journal"]["members"] == 1, 10, "e1 is not missed")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
