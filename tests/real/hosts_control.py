#!/usr/bin/env python3
"""The commands in docs/reference/hosts.md, on hosts with the packages, and how many of them an operator types."""

from __future__ import annotations

import json
import pathlib
import re
import sys
import time
from typing import Any

import harness
from harness import expect, wait_until
from hosts import DATA_HOSTS, PACKAGES, active, set_up, stop_and_start
from hosts_rig import Site, page_commands, page_lines


def follow_manual(site: Site, heading: str, **names: str) -> int:
    """Types a section's commands, with other host names if given. Returns how many were typed."""
    tokens: dict[str, str] = {}
    places: list[str] = []
    typed = 0
    for line in page_lines("reference/hosts.md", heading):
        line = re.sub(r"meta\d", lambda found: names.get(found[0], found[0]), line)
        if line.startswith("#"):
            places = re.findall(r"meta\d", line)
            continue
        expect(re.fullmatch(r"(dfs|systemctl) [\w -]+", line), f"not a single command: {line}")
        for name in places:
            shown = site[name].run(line.replace("TOKEN", tokens.get(name, "")))
            tokens.update(re.findall(r"^(\S+) +(control-\S+)$", shown, re.MULTILINE))
            typed += 1
    return typed


def status(site: Site) -> Any:
    return json.loads(site["client1"].run("dfs status --json || true") or "{}")


def wait_until_redundant(site: Site, via: str) -> None:
    """Three voters, three metadata servers, and no failed check."""
    def is_redundant() -> bool:
        time.sleep(1)
        hosts = json.loads(site[via].run("dfs control list --json"))["hosts"]
        if [(host["etcd"], host["state"]) for host in hosts] != [("voter", "up")] * 3:
            return False
        now = status(site)
        return len(now.get("metadata", [])) == 3 and not now["checks"]

    try:
        wait_until(is_redundant, 30, "the cluster is redundant")
    except harness.Failed:
        print(site[via].run("dfs control list"), status(site), site[via].log("dfs-control")[-2000:])
        raise


def move_leader(site: Site, name: str) -> None:
    """A standby that has just returned is refused until its next report."""
    command = f"dfs meta leader {name} >/dev/null 2>&1; echo $?"
    wait_until(lambda: site["client1"].run(command) == "0\n", 10, f"{name} becomes the leader")


def add_control_hosts(site: Site) -> None:
    expect(follow_manual(site, "Add control hosts") <= 5, "two commands for each new host, and one more")
    wait_until_redundant(site, "meta1")


def replace(site: Site, old: str, via: str, new: str) -> None:
    expect(follow_manual(site, "Replace a control host", meta1=old, meta2=via, meta4=new) <= 4, "four commands")
    wait_until_redundant(site, via)


def test_the_commands_of_the_manual() -> None:
    times = {"every": 0, "first": 1, "data": 5, "client": 1}
    expect(sum(times[place] for place, _ in page_commands()) <= 13, "a first cluster of five disks takes 13 commands")
    with Site(PACKAGES, with_etcd=True) as site:
        set_up(site)
        client = site["client1"]
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "all data servers are active")
        client.run("echo readable-text | dfs put - plain")
        add_control_hosts(site)

        running = {name: host.pids() for name, host in site.hosts.items()}
        manual = (pathlib.Path(__file__).parents[2] / "docs/access.md").read_text()
        client.run(re.findall(r"dfs config set \w+ sealed", manual)[0])
        client.run("echo confidential-text | dfs put - sealed")
        stored = "".join(site[name].run("grep -rhoa '[a-z]*-text' /srv/disk1 || true") for name in DATA_HOSTS)
        expect("readable" in stored and "confidential" not in stored, f"one command encrypts new files: {stored}")
        expect(running == {name: host.pids() for name, host in site.hosts.items()}, "nothing has restarted")

        site["meta1"].kill()
        replace(site, "meta1", "meta2", "meta4")
        expect(client.run("dfs get plain - && dfs get sealed -").split() == ["readable-text", "confidential-text"],
               "the files are intact")
        site["data1"].run("dfs ca renew /etc/dfs/disk1.json")
        expect(all(site[name].pids() == running[name] for name in DATA_HOSTS), "the data servers kept running")

        stop_and_start(site, ("meta2", "meta3", "meta4"))
        expect(client.run("dfs get sealed -") == "confidential-text\n", "the whole cluster stops and starts")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
