#!/usr/bin/env python3
"""Checks dfs-sim drill on small clusters: planted mistakes, figures that can be calculated, and bad input.

usage: tests/drill/run.py DFS_SIM [TEST...]
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
from typing import Any

PROGRAM = os.path.abspath(sys.argv[1])
QUICK = ("--sample", "600", "--runs", "2", "-j", "1")
# Long timeouts only cost time, because clients are simulated until they have all expired.
CONFIG = {"request_timeout": "4s", "hop_timeout": "2s", "connect_timeout": "1s", "heartbeat_interval": "500ms"}
SOUND = {"data": 6, "zones": 3, "metadata": 3, "auth": 2, "capacity": "4TB", "holds": {"data": "3TB"}, "config": CONFIG}


def expect(holds: bool, words: object) -> None:
    if not holds:
        raise AssertionError(words)


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)


def write(changes: dict[str, Any], **top: Any) -> str:
    with open("cluster.json", "w", encoding="utf-8") as file:
        json.dump({"dfs_scenario": 1, "cluster": {**SOUND, **changes}, **top}, file)
    return "cluster.json"


def drill(code: int, changes: dict[str, Any], *options: str, **top: Any) -> dict[str, Any]:
    """The report, with the drills by name and the problems by id."""
    done = run("drill", write(changes, **top), "--json", *QUICK, *options)
    expect(done.returncode == code, f"exit {done.returncode}: {done.stdout}{done.stderr}")
    expect("[1/7] lose a disk\n" in done.stderr and "[7/7]" in done.stderr, f"no progress: {done.stderr}")
    report = json.loads(done.stdout)
    report["failed"] = [one["drill"] for one in report["drills"] if one["verdict"] == "fail"]
    report["problems"] = {one["id"]: one for one in report["problems"]}
    return {**report, **{one["drill"]: one for one in report["drills"]}}


def test_sound_cluster() -> None:
    hosts = [{"host": "d5", "label": "large", "stored": "2TB", "other": "400GB"}, {"host": "d2", "stored": "1TB"}]
    report = drill(0, {"hosts": hosts, "config": {**CONFIG, "repair_bandwidth": "10MB/s"}}, "--restart", "3s",
                   disk={"throughput": "100MB/s"})
    expect(report["verdict"] == "pass" and not report["problems"], report)
    expect([report[name]["target"] for name in ("disk", "host", "drain")] == ["large"] * 3, report)
    # Only d2 shares the zone of d5, so it receives all 2 TB at the throttled rate.
    expect(abs(report["disk"]["repair_s"] / (2e12 / 10e6) - 1) < 0.1, report["disk"])
    expect(report["disk"]["fullest_disk"]["server"] == "d2", report["disk"])
    expect(abs(report["disk"]["fullest_disk"]["used"] - 0.75) < 0.01, report["disk"])
    expect(abs(report["leader"]["fullest_disk"]["used"] - 0.6) < 0.02, report["leader"])
    expect(report["host"]["outage_s"]["writes"] < 6, report["host"])
    expect(all(2 < seconds < 6 for seconds in report["leader"]["outage_s"].values()), report["leader"])
    expect(report["leader"]["repair_s"] == 0 and 11 * 3 < report["restart"]["repair_s"] < 11 * 8, report)
    expect(max(report["restart"]["outage_s"].values()) < 2 and max(report["drain"]["outage_s"].values()) < 0.5, report)
    assumed = {figure["name"]: figure["assumed"] for figure in report["figures"]}
    expect(assumed["link speed of each server"] and assumed["disks that fail in a year"], assumed)
    expect(assumed["each data server's own reserve"], assumed)
    expect(not (assumed["disk speed"] or assumed["repair_bandwidth"] or assumed["downtime of a restart"]), assumed)
    expect(all(report["risk"][part]["chance"] > 0 for part in ("total", "sectors", "metadata")), report["risk"])


def test_one_zone() -> None:
    report = drill(1, {"zones": 1})
    expect(report["failed"] == ["zone"] and list(report["problems"]) == ["one_zone"], report)
    expect(report["zone"]["lost_bytes"] == 3e12 and "--zone" in report["problems"]["one_zone"]["fix"], report)


def test_skip_and_outage_limit() -> None:
    skips = [f"--skip={name}" for name in ("host", "zone", "drain", "restart")]
    report = drill(0, {"zones": 1}, *skips, "--max-outage", "10s")
    expect((report["verdict"], report["zone"]["verdict"]) == ("pass", "skipped"), report)
    report = drill(1, {"zones": 1}, *skips, "--max-outage", "1500ms")
    expect(report["failed"] == ["leader"] and list(report["problems"]) == ["long_outage"], report)
    for options, words in ((["--skip=rack"], "unknown drill"), ([*skips, "--skip=disk", "--skip=leader"], "no drill")):
        done = run("drill", write({}), *options)
        expect(done.returncode == 2 and words in done.stderr, done)


def test_shared_file_system() -> None:
    skips = [f"--skip={name}" for name in ("host", "zone", "leader", "drain", "restart")]
    report = drill(1, {"hosts": [{"host": "data", "filesystem": "pool"}]}, *skips)
    expect(list(report["problems"]) == ["shared_disk"] and report["disk"]["lost_bytes"] == 3e12, report)
    expect(report["risk"]["losses"] == 0.02, report["risk"])
    text = run("risk", "cluster.json", *QUICK).stdout
    expect("is 1.98% at the assumed" in text and "hosts are assumed never" in text and "interval" not in text, text)
    # These two form a zone, so they have one replica of each block.
    report = drill(0, {"hosts": [{"host": ["d1", "d4"], "filesystem": "pool"}]}, *skips)
    expect(report["disk"]["target"] == "pool" and report["risk"]["losses"] < 1e-4, report)


def test_too_little_space() -> None:
    """Four disks hold 15.2 TB beside their reserve, and 18 TB of replicas are needed."""
    report = drill(1, {"holds": {"data": "6TB"}})
    expect(report["failed"] == ["zone"] and list(report["problems"]) == ["no_space"], report)
    zone = report["zone"]
    expect(zone["repair_s"] is None and zone["outage_s"]["writes"] is None and zone["lost_bytes"] == 0, zone)
    expect(abs(zone["unrepaired_bytes"] / 2.8e12 - 1) < 0.1 and zone["fullest_disk"]["used"] > 0.94, zone)


def test_space_advice_suffices() -> None:
    full = {"data": 4, "zones": 4, "capacity": "1TB", "holds": {"data": "1TB"}}
    fix = drill(1, full)["problems"]["no_space"]["fix"]
    size = "".join(re.findall(r"Add 1 data server with at least ([\d.]+) (GB)", fix)[0])
    drill(0, {**full, "data": 5, "zones": 5, "hosts": [{"host": "d5", "capacity": size, "stored": "0B"}]})


def test_worst_host_is_not_the_largest() -> None:
    """The large disks have space, but already hold a replica of every block."""
    hosts = [{"host": ["d1", "d2"], "capacity": "10TB"}, {"host": ["d3", "d4"], "machine": "x", "zone": "zone-2"},
             {"host": "d5", "capacity": "100GB", "zone": "zone-3"},
             {"host": "d6", "capacity": "100GB", "zone": "zone-4"}]
    report = drill(1, {"zones": 5, "capacity": "1TB", "hosts": hosts, "holds": {"data": "900GB"}})
    expect(report["failed"] == ["host", "zone"] and list(report["problems"]) == ["no_space"], report)
    expect((report["host"]["target"], report["zone"]["target"]) == ("x", "zone-2"), report)


def test_few_blocks_follow_stored() -> None:
    hosts = [{"host": "data", "stored": "14MB"}, {"host": "d6", "stored": "15MB"}]
    report = drill(0, {"hosts": hosts, "holds": {"groups": [{"files": 1, "file": "30MB", "block": "7500KB"}]}})
    expect(report["disk"]["target"] == "d6", report["disk"])


def test_space_that_others_use() -> None:
    report = drill(1, {"hosts": [{"host": "data", "other": "1700GB"}]})
    expect(report["failed"] == ["zone"] and list(report["problems"]) == ["no_space"], report)


def test_one_control_host() -> None:
    done = run("drill", write({"metadata": 1, "auth": 1, "clients": 1}), *QUICK)
    expect(done.returncode == 1 and "5 of 6 drills passed, 1 failed" in done.stdout, done)
    expect("Problem: There is only one control host." in done.stdout and "dfs join" in done.stdout, done.stdout)
    rows = {line[:17].strip(): line[17:].split() for line in done.stdout.split("Targets:")[0].splitlines()}
    expect(rows["lose the leader"][:4] == ["fail", "lasting", "lasting", "never"], done.stdout)
    expect(10 <= float(rows["restart in turn"][1]) < 20, done.stdout)


def test_one_rare_replica() -> None:
    """One block in 30,000 has no other replica, which a proportional sample would miss."""
    groups = [{"files": 300000, "file": "10MB", "block": "10MB"},
              {"files": 10, "file": "1MB", "block": "1MB", "replication": 1}]
    report = drill(1, {"holds": {"groups": groups}})
    expect(report["failed"] == ["disk", "host", "zone"] and list(report["problems"]) == ["one_replica"], report)
    expect(2e6 <= report["disk"]["lost_bytes"] <= 10e6 and report["drain"]["lost_bytes"] == 0, report)


def test_shared_machines() -> None:
    hosts = [{"host": ["d1", "d4", "meta"], "machine": "a"}, {"host": ["d2", "d5", "meta2"], "machine": "b"},
             {"host": ["d3", "d6", "meta3"], "machine": "c"}]
    report = drill(0, {"hosts": hosts, "journal": {"machines": ["a", "b", "c"]}})
    expect(report["host"]["target"] in "abc" and report["host"]["repair_s"] == report["zone"]["repair_s"], report)
    report = drill(1, {"hosts": hosts, "journal": {"machines": ["a", "b", "b"]}})
    expect(report["failed"] == ["host", "zone"] and list(report["problems"]) == ["control_hosts_together"], report)
    expect(report["host"]["target"] == "b" and report["host"]["outage_s"]["writes"] is None, report["host"])


def test_control_hosts_that_are_down() -> None:
    hosts = [{"host": name, "machine": name} for name in ("meta", "meta2", "meta3")]
    report = drill(1, {"hosts": hosts, "journal": {"machines": ["meta", "meta2", "meta3"], "down": 2}})
    expect(report["failed"] == ["host"] and "down" in report["problems"]["control_hosts_together"]["fix"], report)


def test_two_control_hosts() -> None:
    report = drill(1, {"metadata": 2})
    expect("host" in report["failed"] and "witness" in report["problems"]["control_hosts_together"]["fix"], report)
    drill(0, {"metadata": 2, "journal": {"machines": ["a", "b", "c"]}})
    expect(drill(1, {"metadata": 2, "journal": {"machines": ["a", "b", "b"]}})["host"]["target"] == "b", "etcd's host")


def test_risk_follows_the_control_hosts() -> None:
    for place, option in (({"machine": "c"}, "--host-failures"), ({"zone": "zone-3"}, "--zone-failures")):
        report = drill(1, {"hosts": [{"host": "metadata", **place}]}, option, "5%")
        expect(abs(report["risk"]["metadata"]["losses"] - 0.05) < 1e-4, report["risk"])


def test_one_auth_server() -> None:
    report = drill(1, {"auth": 1})
    expect(report["failed"] == ["host"] and list(report["problems"]) == ["no_auth_server"], report)
    expect(any(one["name"] == "hosts of the auth servers" and one["assumed"] for one in report["figures"]), report)


def test_auth_servers_on_one_machine() -> None:
    report = drill(1, {"hosts": [{"host": ["auth", "auth2", "meta"], "machine": "a", "zone": "zone-1"}]})
    expect("host" in report["failed"] and "no_auth_server" in report["problems"], report)


def test_new_files_with_one_replica() -> None:
    changes = {"replication": 1, "holds": {"groups": [{"files": 3000, "file": "100MB", "replication": 3}]}}
    report = drill(1, changes, "--restart", "5m")
    expect(report["failed"] == ["disk", "host", "zone"], report)
    expect(list(report["problems"]) == ["new_files_one_replica"], report)
    # Only a part of the downtime is simulated with clients.
    expect(290 < report["restart"]["outage_s"]["reads"] < 6 * 310, report["restart"])


def test_host_in_two_zones() -> None:
    report = drill(1, {"hosts": [{"host": ["d1", "d2"], "machine": "a"}]})
    expect(report["failed"] == ["zone"] and list(report["problems"]) == ["host_in_several_zones"], report)


def test_fewer_servers_than_replicas() -> None:
    groups = [{"files": 3000, "file": "100MB"}, {"files": 1, "file": "2KB", "replication": 7}]
    for changes in ({"holds": {"groups": groups}}, {"data": 2, "zones": 2, "holds": {"data": "1GB"}}):
        report = drill(1, changes)
        expect("disk" in report["failed"] and all(one["verdict"] != "not judged" for one in report["drills"]), report)
        expect("too few data servers" in report["problems"]["too_few_servers"]["problem"], report["problems"])


def test_very_slow_repair() -> None:
    hosts = [{"host": "d5", "stored": "2TB"}, {"host": "d2", "stored": "1TB"}]
    report = drill(0, {"hosts": hosts, "config": {**CONFIG, "repair_bandwidth": "1KB/s"}}, "--sample", "200")
    expect(abs(report["disk"]["repair_s"] / (2e12 / 1e3) - 1) < 0.1, report["disk"])


def test_too_few_servers() -> None:
    report = drill(1, {"data": 3})
    expect(report["failed"] == ["disk", "host", "zone", "drain"], report)
    expect(list(report["problems"]) == ["too_few_servers"] and report["disk"]["lost_bytes"] == 0, report)


def test_sample_waits_as_long_as_the_cluster() -> None:
    """The delay before a repair must be neither cut nor stretched."""
    config = {**CONFIG, "repair_bandwidth": "10MB/s", "repair_grace": "10m"}
    changes = {"zones": 6, "capacity": "40GB", "holds": {"data": "24GB"}, "config": config}
    whole, sampled = (drill(0, changes, "--sample", blocks) for blocks in ("2400", "800"))
    expect((whole["simulated_blocks"], sampled["simulated_blocks"]) == (2400, 800), sampled)
    expect(600 + 200 < whole["disk"]["repair_s"] < 600 + 400, whole["disk"])
    expect(abs(sampled["disk"]["repair_s"] / whole["disk"]["repair_s"] - 1) < 0.1, (sampled["disk"], whole["disk"]))


def test_no_pass_without_a_run() -> None:
    """The total fits, but two of the three replicas do not."""
    report = drill(3, {"data": 3, "capacity": "1TB", "hosts": [{"host": "d1", "capacity": "20TB"}]})
    expect(report["verdict"] == "not judged" and "capacity" in report["risk"]["why"], report)
    expect(all(one["verdict"] == "not judged" and "capacity" in one["why"] for one in report["drills"]), report)


def test_groups_also_run() -> None:
    groups = [{"files": 20, "file": "20KB", "replication": 4}, {"files": 5, "file": "300KB", "replication": 2}]
    hosts = [{"host": ["d1", "d4"], "machine": "a", "stored": "1MB"}]
    done = run("run", write({"holds": {"groups": groups}, "hosts": hosts}, duration="20s",
                            faults=[{"at": "1s", "crash": "d1"}]), "--record", "recorded.json")
    expect(done.returncode == 0 and "25 files read back" in done.stdout, done)
    with open("recorded.json", encoding="utf-8") as file:
        cluster = json.load(file)["cluster"]
    expect(cluster["holds"]["groups"] == groups and cluster["hosts"] == hosts, cluster)


def test_bad_input() -> None:
    group = {"files": 1, "file": "1MB"}
    for changes, words in (({"data": "many"}, "cluster.data"), ({"holds": {"groups": [{"files": 1}]}}, '"file"'),
                           ({"holds": {"groups": [group], "file": "1MB"}}, "no other key"),
                           ({"hosts": [{"host": "meta", "stored": "1GB"}]}, "only valid for data servers"),
                           ({"hosts": [{"host": "d1", "machine": "a"}], "servers_per_host": 2}, "servers_per_host"),
                           ({"hosts": [{"host": "meta", "zone": "rack1"}]}, "zone_label"),
                           ({"hosts": [{"host": "d1", "zone": "zone-3"}]}, "zone-3 does not exist"),
                           ({"hosts": [{"host": "d1", "stored": "5TB"}]}, 'exceed its "capacity"'),
                           ({"hosts": [{"host": "d1", "other": "5TB"}]}, 'exceed its "capacity"'),
                           ({"config": {"heartbeat_interval": "1m"}}, "at most 10m"),
                           ({"hosts": [{"host": "d1", "joins": "1s"}]}, "joins")):
        done = run("drill", write(changes))
        expect(done.returncode == 2 and words in done.stderr and done.stdout == "", done)
    done = run("drill", write({"data": 64}), "--restart", "1h")
    expect(done.returncode == 2 and "for so many servers" in done.stderr, done)
    with open("empty.json", "w", encoding="utf-8") as file:
        json.dump({"dfs_scenario": 1}, file)
    for arguments, code, words in (((), 2, "dfs cluster scenario"), (("empty.json",), 2, "stores no data"),
                                   (("missing.json",), 7, "cannot read"), ((write({}), "--restart", "2h"), 2, "1h"),
                                   ((write({}), "--html", "missing/page.html"), 7, "cannot write")):
        done = run("drill", *arguments)
        expect(done.returncode == code and words in done.stderr and done.stdout == "", done)


def main() -> int:
    failed = 0
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        for name in sys.argv[2:] or [name for name in globals() if name.startswith("test_")]:
            try:
                globals()[name]()
                print(f"ok {name}", flush=True)
            except AssertionError as error:
                print(f"FAILED {name}: {error}", flush=True)
                failed = 1
    return failed


if __name__ == "__main__":
    sys.exit(main())
