#!/usr/bin/env python3
"""What the rehearsals cost idle daemons, and the duration of a pass over the stored metadata.

Goals: under 1% of a core for each daemon, children included, and a pass within an hour. With one control host, all CPU
time counts. With three, the daemons also keep polling etcd, so the time of the daemons of an empty cluster, which runs
alongside, is subtracted. What remains is the time of the children, and all that grows with the metadata.
"""

from __future__ import annotations

import argparse
import os
import pathlib
import re
import sys
import time

import harness
from control import Host, Site
from etcd_rig import is_installed
from harness import expect, wait_until
from rehearsal import add_data_server, add_gateway, expect_named, fetch, problems

PERCENT_GOAL = 1
PASS_GOAL_S = 3600
FILES_PER_PUT = 10_000


def cpu_seconds(pid: int) -> tuple[float, float]:
    """Of the process, and of the children that have exited."""
    ticks = [int(field) for field in pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:15]]
    return sum(ticks[:2]) / os.sysconf("SC_CLK_TCK"), sum(ticks[2:]) / os.sysconf("SC_CLK_TCK")


def daemons(site: Site) -> dict[str, int]:
    return {f"{host.name} dfs-{role}": each.pid for host in site.all for role, each in host.processes.items()}


def measure_idle(site: Site, seconds: int, baseline: dict[str, int]) -> bool:
    before = {pid: cpu_seconds(pid) for pid in (*daemons(site).values(), *baseline.values())}
    time.sleep(seconds)
    used = {pid: [100 * (now - then) / seconds for now, then in zip(cpu_seconds(pid), before[pid])] for pid in before}
    worst = 0.0
    for name, pid in daemons(site).items():
        cost = sum(used[pid]) - (used[baseline[name]][0] if name in baseline else 0)
        worst = max(worst, cost)
        print(f"  {name:16} {cost:.2f}% of a core (children {used[pid][1]:.2f}%; with all other work "
              f"{sum(used[pid]):.2f}%){'  MISSED' if cost >= PERCENT_GOAL else ''}", flush=True)
    expect("CANNOT_RESTART" not in (said := problems(site)), f"a false alarm: {said}")
    return worst < PERCENT_GOAL


def await_pass(host: Host) -> float:
    def passes() -> list[str]:
        return re.findall(r"^dfs_meta_rereads_total .*", fetch(host.config("meta")["http"], "/metrics"), re.M)

    before, began = passes(), time.monotonic()
    while passes() == before:
        expect(time.monotonic() - began < PASS_GOAL_S, "a pass ends within an hour")
        time.sleep(1)
    return time.monotonic() - began


def fill(site: Site, files: int) -> None:
    """Empty files are the quickest to create. Their long names make up for the missing blocks."""
    for i in range(min(files, FILES_PER_PUT)):
        (site.top / f"tree/{i // 1000}").mkdir(parents=True, exist_ok=True)
        (site.top / f"tree/{i // 1000}/{i:040}").touch()
    for i in range(-(-files // FILES_PER_PUT)):
        site.client("put", "-r", str(site.top / "tree"), f"tree{i}")


def add_hosts(site: Site) -> None:
    for name in "h2", "h3":
        site.host(name).join(site.first)
    for host in site.all[1:]:  # moving the journal and fetching a large checkpoint take minutes
        wait_until(lambda: "resuming from it" in host.log("meta"), 300, f"{host.name} has the metadata")
    site.first.wait_for_voters(3)


def measure_beside_empty(site: Site, seconds: int) -> bool:
    with Site() as empty:
        empty.start()
        add_hosts(empty)
        time.sleep(45)  # the standbys load the metadata
        return measure_idle(site, seconds, daemons(empty))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=int, default=120, help="of each measurement")
    options = parser.parse_args()
    expect(is_installed(), "etcd is not installed")
    harness.end_in_order()
    with Site() as site:
        first = site.start()
        add_data_server(site, first)
        first.start("data")
        add_gateway(site, first)
        site.client("config", "set", "replication", "1")
        expect_named(site, "1 ACTIVE")
        fill(site, options.files)
        await_pass(first)
        print(f"{options.files:,} files: a pass and the pause after it take {await_pass(first):.0f} s")
        print("one control host:", flush=True)
        met = measure_idle(site, options.seconds, {})
        add_hosts(site)
        print("three control hosts:", flush=True)
        met &= measure_beside_empty(site, options.seconds)
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())
