#!/usr/bin/env python3
"""dfs config, and data secrets that are loaded while the cluster runs."""

from __future__ import annotations

import json
import os
import pathlib
import signal
import sys

import harness
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until
from mount_rig import Mount, expect_content, write
from sealed import blocks_with, new_secret, sealing, start_metadata

COVERS = ["apps/cli/admin/cmd_config.c", "apps/cli/admin/setting_value.*", "apps/common/daemon/secrets.*",
          "apps/cli/admin/cmd_replication.c", "apps/lib/replication.c"]
TIER = "gate"

ACCEPTED = {
    "trash_keep 7 days": "7d", "Trash-Keep=2weeks": "14d", "trash_keep = 1 Hour 30 min": "90m", "trash_keep 0": "0s",
    'trash_keep "36h"\r': "36h", "repair_bandwidth 50 MB/s": "50MB/s", "repair_bandwidth 80 Mbit/s": "10MB/s",
    "brake_share 12.5 %": "0.125", "checkpoint_every 32mib": "32MiB", "ack QUORUM": "quorum",
}
REFUSED = {
    "set trash_keep 7": "no unit", "set trash_keep 1M": "for months", "set trash_keep 1,5d": "1.5d",
    "set trash_keep 400d": "365d", "set repair_bandwidth 50mb/s": "unknown unit", "set repair_total 1 2": "whole",
    "set replication 0": "replication", "set brake_share 140%": "brake_share", "set ack 0": "quorum",
    "set data_transport seald": '"sealed"', "set trash_kep 1d": 'did you mean "trash_keep"', "set": "NAME",
    "set trash_keep": "config unset", "set heartbeat_interval 1s": "meta.json", "get log_level": "only in",
    "unset": "NAME", "lsit": '"list"', "set trash_keep " + "9" * 200 + "w": "trash_keep",
}


def source(cluster: Cluster, name: str) -> tuple[object, ...]:
    setting = cluster.json("config", "get", name)
    return setting["value"], setting["source"], setting["conflict"]


def test_replication_of_existing_files() -> None:
    with Cluster(data=3, config=(NEVER_EVICTS, "replication=1")) as cluster:
        for name in ("d/early", "d/scratch"):
            cluster.good("put", "-", name, stdin=b"one replica")
        expect(b"dfs replication raise" in cluster.good("config", "set", "replication", 3), "the command is named")
        expect([check["name"] for check in cluster.status()["checks"]] == ["LOW_REPLICATION"], cluster.status())
        expect(cluster.json("fsck")["low_replication"] == ["d/early", "d/scratch"], "fsck lists the files")
        expect(b"LOW_REPLICATION  d/early" in cluster.good("fsck", "d/"), "also for people")
        cluster.bad(2, "from 1 to 9", "replication", "set", "0", "d")
        cluster.bad(2, "PATH", "replication", "set", "2")
        cluster.bad(3, "--recursive", "replication", "set", "2", "d")
        cluster.bad(3, "fewer data servers", "replication", "set", "4", "d", "-r")
        cluster.bad(3, "NOT_FOUND", "replication", "missing")
        expect(b"changed 1 of 1 file" in cluster.good("replication", "set", "2", "/d/scratch"), "one file")
        raised = cluster.json("replication", "raise", "--wait")
        expect((raised["changed_files"], raised["low_files"], raised["short_blocks"]) == (1, 0, 0), raised)
        expect(raised["by_replicas"] == [{"replicas": 2, "files": 1}, {"replicas": 3, "files": 1}], raised)
        status = cluster.status()
        expect(status["checks"] == [] and status["losses_survivable"] == 1, status)
        expect(status["metadata_disk"]["state"] == "ok" and status["metadata_disk"]["free_bytes"] > 0, status)
        for name, value, loss in (("replication", "1", b"one disk"), ("trash_keep", "0s", b"restored"),
                                  ("durability", "async", b"power failure")):
            expect(loss in cluster.dfs("config", "set", name, value)[2], f"{name} {value} warns")
        expect(cluster.dfs("config", "set", "replication", "2")[2] == b"", "other values do not")


def test_values_and_sources() -> None:
    with Cluster(data=2, config=(NEVER_EVICTS, "replication=1")) as cluster:
        before = cluster.json("config", "list")
        expect({one["name"]: one["source"] for one in before if one["source"] != "default"} ==
               {"replication": "file"}, before)
        for typed, message in REFUSED.items():
            cluster.bad(2, message, "config", *typed.split(" "))
        cluster.bad(3, "fewer data servers", "config", "set", "replication", 3)
        cluster.good("put", "-", "single", stdin=b"one replica")
        expect(b"0 under-replicated, 0 of them with one replica" in cluster.dfs("status")[1], "the blocks in status")
        pathlib.Path(cluster.file("password")).write_text("a long password")
        run(program("dfs-auth"), "user", "add", "ann", "--config", cluster.path("auth.json"), "--password-file",
            cluster.file("password"))
        ann = cluster.file("ann.json")
        cluster.good("login", "ann", "--auth", cluster.setting("profile", "auth"), "--ca", cluster.path("ca.pem"),
                     "--metadata", cluster.setting("profile", "metadata"), "--password-file", cluster.file("password"),
                     profile=ann)
        cluster.bad(3, "DENIED", "config", "set", "trash_keep", "1h", profile=ann)
        expect(cluster.json("config", "list") == before, "nothing has changed")
        for typed, value in ACCEPTED.items():
            found = cluster.json("config", "set", *typed.split(" "))["value"]
            expect(found == value, f"{typed}: {found}")
        for one in before:
            expect(cluster.json("config", "set", one["name"], one["value"])["value"] == one["value"], one)

        expect(b"overriding 1" in cluster.good("config", "set", "replication", 2), "the conflict is reported")
        wait_until(lambda: "replication from 1 to 2" in cluster.log("meta"), 5, "the audit line")
        cluster.good("put", "-", "file", stdin=b"text")
        expect(cluster.copies("file") == 2, "the setting is in effect")
        cluster.kill("meta")
        start_metadata(cluster)
        expect(source(cluster, "replication") == ("2", "cluster", True), "it survives a crash")
        expect(b"cluster, overriding 1" in cluster.good("config"), "the list shows the conflict")
        for _ in range(2):
            cluster.good("config", "unset", "replication")
        expect(source(cluster, "replication") == ("1", "file", False), "the file applies again")
        expect(cluster.good("config", "get", "replication") == b"1\n", "get prints only the value")
        expect(cluster.good("meta", "leader") == b"meta\n", "a single server is the leader")


def test_sealing_under_a_running_mount() -> None:
    def set_transport(value: str) -> None:
        cluster.good("config", "set", "data_transport", value)
        for name in ("profile", *cluster.states()):
            saved = pathlib.Path(cluster.path(f"{name}.json.map"))
            wait_until(lambda: saved.exists() and json.loads(saved.read_text())["data_transport"] == value, 5, name)

    if not os.access("/dev/fuse", os.R_OK | os.W_OK) or not os.path.exists(program("mount.dfs")):
        raise harness.Skipped("it needs FUSE")
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster, Mount(cluster) as mount:
        set_transport("plain")
        write(mount.file("before"), b"an open word " * 50_000)
        with open(mount.file("before"), "ab") as held:
            set_transport("sealed")
            held.write(b"a sealed word")
        write(mount.file("after"), b"a sealed word " * 50_000)
        expect(blocks_with(cluster, b"open word") > 0 and blocks_with(cluster, b"sealed word") == 0, "what is on disk")
        expect(cluster.good("get", "before", "-") == b"an open word " * 50_000 + b"a sealed word", "the mixed file")

        number = new_secret(cluster)
        cluster.kill("meta", signal.SIGHUP)
        wait_until(lambda: f"loaded data secret {number}" in cluster.log("meta"), 5, "the reload")
        secrets = pathlib.Path(cluster.path("data.secrets"))
        secrets.write_text(f"9 {'cd' * 32}\n1 {'ab' * 32}\n")
        cluster.kill("meta", signal.SIGHUP)
        wait_until(lambda: "data secret 1 differs" in cluster.log("meta"), 5, "a wrong file is refused whole")
        write(mount.file("rotated"), b"text")
        expect(sealing(cluster, "rotated") == (True, [number], []), "the new secret is in use")
        set_transport("tls")
        expect_content(mount.file("after"), b"a sealed word " * 50_000)
        expect(cluster.good("get", "after", "-") == b"a sealed word " * 50_000, "sealed files stay readable")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
