#!/usr/bin/env python3
"""The CPU time of idle daemons, which bounds the cost of their rehearsals, and the duration of a pass over the store.

Goals: under 1% of a core for each daemon, children included, and a pass within an hour. etcd itself is not counted.
"""

from __future__ import annotations

import argparse
import json
import os
import pathlib
import re
import sys
import time

import harness
import ports
from control import Host, Site
from etcd_rig import is_installed
from harness import expect, program, run, wait_until
from rehearsal import add_data_server, expect_named, fetch, problems

PERCENT_GOAL = 1
PASS_GOAL_S = 3600
FILES_PER_PUT = 10_000


def cpu_seconds(pid: int) -> tuple[float, float]:
    """Of the process, and of the children that have exited."""
    ticks = [int(field) for field in pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:15]]
    return sum(ticks[:2]) / os.sysconf("SC_CLK_TCK"), sum(ticks[2:]) / os.sysconf("SC_CLK_TCK")


def measure_idle(site: Site, seconds: int) -> bool:
    pids = {f"{host.name} dfs-{role}": each.pid for host in site.all for role, each in host.processes.items()}
    before = {name: cpu_seconds(pid) for name, pid in pids.items()}
    time.sleep(seconds)
    worst = 0.0
    for name, pid in pids.items():
        own, children = (100 * (now - then) / seconds for now, then in zip(cpu_seconds(pid), before[name]))
        worst = max(worst, own + children)
        print(f"  {name:16} {own + children:.2f}% of a core, of which children {children:.2f}%"
              f"{'  MISSED' if own + children >= PERCENT_GOAL else ''}", flush=True)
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


def add_gateway(site: Site, host: Host) -> None:
    (host.etc / "password").write_text("the gateway's password")
    code, _, err = run(program("dfs-auth"), "gateway", "add", "gw", "--root", "/before", "--config",
                       host.etc / "auth.json", stdin=(host.etc / "password").read_bytes())
    expect(code == 0, err.decode())
    admin = json.loads((site.top / "profile.json").read_text())
    (host.etc / "gw.json").write_text(json.dumps({"auth": admin["auth"], "metadata": admin["metadata"], "ca": "ca.pem",
                                                  "user": "gw", "password_file": "password"}))
    (host.etc / "s3.json").write_text(json.dumps({"profile": "gw.json", "listen": f"127.0.0.1:{ports.reserve()[0]}"}))
    host.start("s3")
    wait_until(lambda: "serving requests" in host.log("s3"), 30, "the gateway starts")


def fill(site: Site, files: int) -> None:
    """Empty files are the quickest to create. Their long names make up for the missing blocks."""
    for i in range(min(files, FILES_PER_PUT)):
        (site.top / f"tree/{i // 1000}").mkdir(parents=True, exist_ok=True)
        (site.top / f"tree/{i // 1000}/{i:040}").touch()
    for i in range(-(-files // FILES_PER_PUT)):
        site.client("put", "-r", str(site.top / "tree"), f"tree{i}")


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
        met = measure_idle(site, options.seconds)
        for name in "h2", "h3":
            site.host(name).join(first)
        first.wait_for_voters(3)
        time.sleep(30)
        print("three control hosts:", flush=True)
        met &= measure_idle(site, options.seconds)
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())
