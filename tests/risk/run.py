#!/usr/bin/env python3
"""Checks `dfs-sim risk` against closed forms, and with --long against brute force and a complete simulation.

usage: tests/risk/run.py DFS_SIM [--long]
"""

from __future__ import annotations

import concurrent.futures
import json
import math
import os
import random
import subprocess
import sys
import tempfile
from typing import Any

YEAR_S = 365.25 * 86400
DAY_S = 86400
RATE = 0.02  # the default of --disk-failures
DETECTION_S = 2  # 1.5 to 2.5 heartbeat intervals

SIM = os.path.abspath(sys.argv[1])


def expect(holds: object, words: str) -> None:
    if not holds:
        sys.exit(f"FAILED: {words}")


def scenario(name: str, cluster: dict[str, Any], **more: Any) -> str:
    with open(name, "w", encoding="utf-8") as file:
        json.dump({"dfs_scenario": 1, "cluster": {"capacity": "20TB", **cluster}, **more}, file)
    return name


def run(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([SIM, *words], capture_output=True, text=True, check=False)


def risk(*words: str) -> dict[str, Any]:
    done = run("risk", *words, "--json")
    expect(done.returncode == 0, f"risk {words}: {done.stderr}")
    return json.loads(done.stdout)["clusters"][0]


def expect_covers(estimate: dict[str, Any], losses: float, what: str) -> None:
    """The interval must also be narrow enough to mean something."""
    least, most = estimate["losses_interval"]
    print(f"{what}: {losses:.3g}; estimated {estimate['losses']:.3g} ({least:.3g} to {most:.3g})", flush=True)
    expect(least <= losses * (1 + 1e-5) and losses * (1 - 1e-5) <= most <= 2 * estimate["losses"], what)


def closed_forms() -> None:
    one = scenario("one.json", {"data": 4, "replication": 1, "holds": {"data": "10GB"}})
    expect_covers(risk(one), 4 * RATE, "one replica")

    # There is no spare server, so both other disks must fail before the first one is replaced.
    three = scenario("three.json", {"data": 3, "holds": {"data": "1GB"}})
    expect_covers(risk(three), 3 * RATE**3 * (DAY_S / YEAR_S)**2, "three servers")
    expect_covers(risk(three, "--replace", "7d"), 3 * RATE**3 * (7 * DAY_S / YEAR_S)**2, "replaced after a week")

    # The two survivors together send two thirds of the data, and each is fatal until it has sent its part.
    two = scenario("two.json", {"data": 3, "replication": 2, "holds": {"data": "10TB"},
                                "config": {"repair_bandwidth": "20MB/s"}})
    exposed_s = 2 / 3 * 10e12 / 20e6 + 2 * DETECTION_S
    expect_covers(risk(two), 3 * RATE**2 * exposed_s / YEAR_S, "two replicas, sampled")

    # A second disk fails during the grace period. The two survivors are fatal until that failure is detected.
    grace = scenario("grace.json", {"data": 4, "holds": {"data": "100MB", "file": "100KB"},
                                    "config": {"repair_grace": "1d", "heartbeat_interval": "1m"}})
    expect_covers(risk(grace, "--runs", "40"), 24 * RATE**3 * DAY_S * 60 * DETECTION_S / YEAR_S**2, "long grace period")

    # The repair after the loss of one zone puts all replicas into the other.
    zones = scenario("zones.json", {"data": 6, "zones": 2, "holds": {"data": "1GB"}})
    estimate = risk(zones, "--disk-failures", "0", "--zone-failures", "2%")
    expect_covers(estimate, 2 * RATE**2 * DAY_S / YEAR_S, "two zones")

    # Nearly all data is on two large disks, so a few runs must find them.
    unequal = scenario("unequal.json", {"data": 12, "replication": 2, "capacity": "2TB", "holds": {"data": "10TB"},
                                        "hosts": [{"host": ["d2", "d5"], "capacity": "40TB"}]})
    precise = risk(unequal, "--sample", "600", "--runs", "60")
    expect_covers(risk(unequal, "--sample", "600"), precise["losses"], "unequal disks")

    hosts = scenario("hosts.json", {"data": 6, "servers_per_host": 2, "zones": 1, "holds": {"data": "1GB"}})
    estimate = risk(hosts, "--disk-failures", "0", "--zone-failures", "0.1%")
    expect_covers(estimate, 0.001, "one zone")
    expect("in one zone" in run("risk", hosts, "--disk-failures", "0", "--zone-failures", "0.1%").stdout, "the note")
    expect(estimate["causes"] == [{"disks": 0, "hosts": 0, "zones": 1, "losses": 0.001}], f"the causes: {estimate}")


def unreadable_sectors() -> None:
    # Each disk holds 10 TB, and the repair must read the only other replica of all of it: 0.012 losses in a year.
    eight = scenario("eight.json", {"data": 8, "replication": 2, "holds": {"data": "40TB"}})
    estimate = risk(eight, "--runs", "4")
    expect_covers(estimate["sectors"], 8 * RATE * -math.expm1(-8 * 10e12 * 1e-15), "sectors, two replicas")
    expect(estimate["losses"] < 1e-4, f"the top level counts only failures: {estimate}")
    parts = estimate["losses"] + estimate["sectors"]["losses"] + estimate["metadata"]["losses"]
    expect(math.isclose(estimate["total"]["losses"], parts, rel_tol=1e-4), f"the total: {estimate}")

    # A second disk fails before the first is replaced, and the third must be read whole. Or one disk fails, and both
    # other replicas of one of the 1,000 blocks are unreadable.
    small = scenario("small.json", {"data": 3, "holds": {"files": 1000, "file": "1MB", "block": "1MB"}})
    for errors in (1e-15, 1e-11):
        two_disks = 3 * RATE * 2 * RATE * DAY_S / YEAR_S * -math.expm1(-8e9 * errors)
        one_disk = 3 * RATE * 1000 * (8e6 * errors)**2
        estimate = risk(small, "--sector-errors", str(errors))
        expect_covers(estimate["sectors"], two_disks + one_disk, f"sectors, three replicas, {errors}")
    perfect = risk(small, "--sector-errors", "0")
    expect(perfect["sectors"]["losses"] == 0 and perfect["losses"] == estimate["losses"], f"no errors: {perfect}")


def lost_metadata() -> None:
    day = DAY_S / YEAR_S
    zone_rate = ("--zone-failures", "1%")
    for servers, zones, losses, *words in (
            (1, 1, RATE), (1, 1, RATE + 0.01, "--host-failures", "1%"),
            (2, 1, 2 * RATE**2 * day), (3, 1, 3 * RATE**3 * day**2),
            (2, 1, 2 * RATE**2 * 7 * day, "--replace-control", "7d"),
            (1, 1, RATE, *zone_rate),  # the only zone counts as a loss of blocks, and not twice
            (1, 2, RATE + 0.01, *zone_rate), (2, 2, 2 * (RATE + 0.01)**2 * day, *zone_rate)):
        name = scenario("meta.json", {"data": 2, "replication": 1, "metadata": servers, "zones": zones,
                                      "holds": {"data": "1GB"}})
        found = risk(name, *words)["metadata"]["losses"]
        expect(math.isclose(found, losses, rel_tol=1e-3), f"{servers} servers, {zones} zones, {words}: {found}")

    # One metadata disk fails in 1 - exp(-0.02) of all years, however safe the blocks are.
    text = run("risk", "small.json", "--runs", "2", "--html", "small.html").stdout
    with open("small.html", encoding="utf-8") as file:
        page = file.read()
    for phrase in ("in a year is 1.98% ", "1.98%    the metadata is lost", "unreadable sector in", "With a backup",
                   "1e-15 unreadable sectors per bit read (assumed", "(assumed; see --replace-control)"):
        expect(phrase in text and phrase in page, f"{phrase!r} in the text and the page: {text}")
    expect(">1e-2</text>" in page and ">1e-6</text>" not in page, "the plot shows the total")


def outputs() -> None:
    safe = scenario("<b>&.json", {"data": 3, "holds": {"data": "1GB"}})
    done = run("risk", safe, "two.json", "--runs", "4", "--html", "risk.html")
    expect(done.returncode == 0 and "In total: two.json loses data 1.1" in done.stdout, f"the comparison: {done}")
    expect("Apart from the metadata: two.json loses data" in done.stdout, f"the comparison of blocks: {done}")
    expect(run("risk", safe, "two.json", "--runs", "4", "-j", "1").stdout == done.stdout, "the result depends on -j")
    with open("risk.html", encoding="utf-8") as file:
        page = file.read()
    expect(page.count("<polyline") == 2 and "nan" not in page, "the page has two curves")
    expect("<b>" not in page and "&#60;b&#62;&#38;.json" in page, "the page escapes the file name")


def refusals() -> None:
    empty = scenario("empty.json", {"data": 3})
    huge = scenario("huge.json", {"data": 1000, "holds": {"data": "1000TB"}})
    slow = scenario("slow.json", {"data": 4, "holds": {"data": "10GB"}}, network={"bandwidth": "1Mbps"})
    for code, cause, *words in ((2, "did not finish", slow),
                                (2, '"holds"', empty), (2, "--sample", huge), (7, "absent.json", "absent.json"),
                                (2, "--disk-failures", "one.json", "--disk-failures", "0.02"),
                                (2, "--host-failures", "one.json", "--host-failures", "nan%"),
                                (2, "--sector-errors", "one.json", "--sector-errors", "1e15"),
                                (2, "--sector-errors", "one.json", "--sector-errors", "nan"),
                                (7, "absent/page", "one.json", "--html", "absent/page")):
        done = run("risk", *words)
        expect(done.returncode == code and cause in done.stderr, f"risk {words}: {done}")


def against_the_whole_cluster() -> None:
    whole = scenario("whole.json", {"data": 6, "holds": {"data": "300GB"}}, network={"bandwidth": "1Gbps"})
    estimate = risk(whole, "--sample", "30000")
    expect(estimate["simulated_blocks"] == estimate["blocks"], "the whole cluster is simulated")
    expect_covers(risk(whole), estimate["losses"], "a sample against the whole cluster")


BRUTE_CLUSTER = {"data": 8, "clients": 1, "scale": 10000, "holds": {"files": 100, "file": "10MB", "block": "10MB"},
                 "config": {"repair_bandwidth": "2MB/s"}}
BRUTE_RATE = 70000
BRUTE_TRIALS = 1500


def trial(seed: int) -> bool:
    """Whether random failures lose a file before the repair of the first has finished. It uses only `dfs-sim run`."""
    draw = random.Random(seed)
    alive = [f"d{number + 1}" for number in range(BRUTE_CLUSTER["data"])]
    draw.shuffle(alive)
    faults: list[dict[str, str]] = []
    at_s = 30 + draw.random()
    while len(alive) > 3:
        faults.append({"at": f"{at_s * 1000:.0f}ms", "crash": alive.pop()})
        name = scenario(f"trial-{seed}.json", BRUTE_CLUSTER, duration=f"{at_s + 1:.0f}s", settle="1h", faults=faults,
                        expect=[{"lost": {"at_least": 0}}])
        result = json.loads(run("run", name, "--json").stdout)
        if result["stats"]["files_lost"] > 0:
            return True
        expect(result["verdict"] == "pass", f"{faults}: {result['reason']}")
        at_s += draw.expovariate(BRUTE_RATE * len(alive) / YEAR_S)
        if at_s * 1000 > result["repairs"]["last_at_ms"]:
            return False
    return True  # two servers cannot restore three replicas, and none is replaced


def against_brute_force() -> None:
    estimate = risk(scenario("brute.json", BRUTE_CLUSTER), "--disk-failures", f"{BRUTE_RATE * 100}%",
                    "--replace", "365d", "--runs", "100")
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        losses = sum(pool.map(trial, range(BRUTE_TRIALS)))
    least, most = (bound / (BRUTE_RATE * BRUTE_CLUSTER["data"]) * BRUTE_TRIALS for bound in estimate["losses_interval"])
    print(f"brute force: {losses} losses in {BRUTE_TRIALS} trials; estimated {least:.0f} to {most:.0f}")
    noise = 2 * math.sqrt(losses)
    expect(losses >= 50 and most <= 2 * least and least - noise <= losses <= most + noise, "brute force")


def main() -> None:
    long = sys.argv[2:] == ["--long"]
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        short = (closed_forms, unreadable_sectors, lost_metadata, outputs, refusals)
        for check in (against_brute_force, against_the_whole_cluster) if long else short:
            check()


if __name__ == "__main__":
    main()
