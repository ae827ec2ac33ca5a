#!/usr/bin/env python3
"""dfs cluster scenario, and dfs-sim drill on what it writes."""

from __future__ import annotations

import json
import pathlib
import subprocess
import sys
from typing import Any

import harness
import ports
from control import Site
from etcd_rig import is_installed
from harness import Cluster, Skipped, expect, program, run, wait_until

COVERS = ["apps/cli/admin/cmd_scenario.c", "apps/cli/admin/survey.*", "core/meta/admin/census.c"]
TIER = "gate"

PLACES = {"d1": ("<script>", "left", "rack \"1\""), "d2": ("zone-0", "left", "rack \"1\""),
          "d3": ("é" * 32, "right", "\\"), "d4": ("d1", "right", "\\")}


def export(cluster: Cluster) -> tuple[dict[str, Any], str]:
    """The scenario, which is also in the file scenario.json, and the notes."""
    code, out, err = cluster.dfs("cluster", "scenario")
    expect(code == 0, err)
    pathlib.Path(cluster.file("scenario.json")).write_bytes(out)
    code, said, refused = run(program("dfs-sim"), "check", cluster.file("scenario.json"))
    expect(code == 0, said + refused)
    return json.loads(out), err.decode()


def drill(cluster: Cluster) -> dict[str, Any]:
    code, out, err = run(program("dfs-sim"), "drill", cluster.file("scenario.json"), "--json", "--runs", "2", "-j", "1")
    expect(code == 1, out + err)
    return dict(json.loads(out))


def test_export_and_drill() -> None:
    with Cluster(data=4, config=("heartbeat_interval=5s", "replication=2", "capacity=1GB")) as cluster:
        expect("stores no data" in export(cluster)[1], "an empty cluster gets a note")
        for name, place in PLACES.items():
            cluster.stop(name)
            for key, value in zip(("name", "host", "zone"), place):
                cluster.set(name, key, value)
        cluster.up()
        cluster.good("config", "set", "repair_bandwidth", "3MB/s")
        cluster.good("put", cluster.random_file("large", 2_000_000), "private-directory/private-large")
        for number in range(3):
            cluster.good("put", "-", f"private-small-{number}", stdin=b"private content")
        cluster.good("replication", "set", "3", "private-small-0", "--wait")
        wait_until(lambda: export(cluster)[1].count("note:") == 1, 60, "a healthy cluster needs no other note")
        expect("do not report their file system" in export(cluster)[1], "a capacity hides the file system")
        scenario = export(cluster)[0]
        words = scenario["cluster"]
        servers = [host for host in words["hosts"] if "stored" in host]
        expect({(one["label"], one["machine"], one["zone_label"]) for one in servers} == set(PLACES.values()), servers)
        expect((words["data"], words["zones"], words["metadata"]) == (4, 2, 1), words)
        expect(all(words.get(key, True) for key in ("features", "acls", "packs")), words)
        expect([words["config"][key] for key in ("repair_bandwidth", "heartbeat_interval", "replication")]
               == ["3MB/s", "5s", 2], words["config"])
        expect(words["holds"]["groups"] == [{"files": 2, "file": "15B", "block": "15B", "replication": 2},
                                            {"files": 1, "file": "2MB", "block": "500KB", "replication": 2},
                                            {"files": 1, "file": "15B", "block": "15B", "replication": 3}], words)

        text = json.dumps(scenario)
        secrets = [word for name in ("root.secret", "data.secrets", "admin.password", "ca.key")
                   for word in pathlib.Path(cluster.path(name)).read_text(encoding="utf-8").split() if len(word) > 11]
        expect(len(secrets) > 3, "the secrets were found")
        for word in (*secrets, "private", "admin", cluster.top):
            expect(word not in text, f"the scenario contains {word[:4]}...")

        report = drill(cluster)
        verdicts = {one["drill"]: one["verdict"] for one in report["drills"]}
        expect(verdicts["disk"] == verdicts["drain"] == verdicts["restart"] == "pass" != verdicts["leader"], report)
        expect("one_control_host" in [one["id"] for one in report["problems"]], report["problems"])
        expect(report["drills"][1]["target"] in ("left", "right"), report["drills"][1])
        cluster.bad(2, "> FILE", "cluster", "scenario", "out.json")
        cluster.bad(2, "does not apply", "cluster", "scenario", "--keep", "1")


def test_shared_disk_and_stopped_server() -> None:
    with Cluster(data=4, config=("heartbeat_interval=5s",)) as cluster:
        cluster.good("put", cluster.random_file("large", 1_000_000), "large")
        wait_until(lambda: export(cluster)[1] == "", 60, "a healthy cluster needs no note")
        report = drill(cluster)
        expect(report["drills"][0]["lost_bytes"] == 1_000_000, report["drills"][0])
        expect("shared_disk" in [one["id"] for one in report["problems"]], report["problems"])
        cluster.stop("d2")
        scenario, notes = export(cluster)
        expect(scenario["cluster"]["data"] == 3 and "left out 1 data server that is down" in notes, notes)


@harness.tier("soak")
def test_control_hosts() -> None:
    """Two control hosts and a witness, all on the data server's machine."""
    if not is_installed():
        raise Skipped("etcd is not installed")
    with Site() as site:
        h1, data = site.start(), site.host("data")
        data.good("node", "join", h1.address, "--token", site.made["token"], "--disk", data.top / "disk",
                  "--name", "data", "--host", "box", "--port", ports.reserve()[0])
        data.processes["data"] = subprocess.Popen([program("dfs-data"), "--config", data.etc / "data.json"],
                                                  stderr=subprocess.DEVNULL)
        wait_until(lambda: "ACTIVE" in site.client("node", "list"), 30, "the data server joins")

        def exported() -> Any:
            return json.loads(site.client("cluster", "scenario"))["cluster"]

        def machines() -> dict[str, str]:
            return {host["host"]: host["machine"] for host in exported()["hosts"]}

        h2 = site.host("h2").join(h1)
        expect(exported()["metadata"] == 1 and "journal" not in exported(), "two hosts cannot fail over")
        expect(machines() == dict.fromkeys(("d1", "meta", "auth"), "box"), machines())
        site.host("w").join(h1, "--witness")
        h1.wait_for_voters(3)
        wait_until(lambda: (exported()["metadata"], exported()["auth"]) == (2, 2), 30, "the standby is listed")
        expect(exported()["journal"] == {"machines": ["box"] * 3}, exported())
        expect(machines() == dict.fromkeys(("d1", "meta", "meta2", "auth", "auth2"), "box"), machines())
        (site.top / "scenario.json").write_text(site.client("cluster", "scenario"))
        expect(run(program("dfs-sim"), "check", site.top / "scenario.json")[0] == 0, "the scenario is valid")

        h2.kill()
        journal = {"machines": ["box"] * 2, "down": 1}
        wait_until(lambda: exported()["metadata"] == 1 and exported()["journal"] == journal,
                   60, "a control host that is down is left out")
        expect("are down" in json.loads(site.client("cluster", "scenario"))["description"], "a note says so")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
