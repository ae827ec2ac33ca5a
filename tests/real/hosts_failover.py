#!/usr/bin/env python3
"""Under load, each control host is killed, frozen, cut off and replaced, each time while it is the leader.

Prints the longest stalls. They fail the test only with DFS_CHECK_STALLS=1, which ci/bench sets.
"""

from __future__ import annotations

import os
import pathlib
import random
import signal
import sys
import threading
import time
from collections.abc import Callable

import harness
from harness import expect, wait_until
from hosts import DATA_HOSTS, PACKAGES, active, set_up
from hosts_control import add_control_hosts, move_leader, replace, wait_until_redundant
from hosts_rig import Host, Site

# The fault, its repair, and the longest stall allowed in seconds.
FAULTS: dict[str, tuple[Callable[[Host], object], Callable[[Host], object], int]] = {
    "kill": (Host.kill, Host.boot, 5),
    "freeze": (lambda host: host.signal(signal.SIGSTOP), lambda host: host.signal(signal.SIGCONT), 10),
    "cut": (lambda host: host.plug(False), lambda host: host.plug(True), 10),
}


def content(number: int) -> bytes:
    return random.Random(number).randbytes(number % 7 * 20000 + 100)


class Load(threading.Thread):
    """Stores numbered files. No operation may fail."""

    def __init__(self, name: str, store: Callable[[str, bytes], object], pause_s: float) -> None:
        super().__init__(name=name, daemon=True)
        self.store, self.pause_s = store, pause_s
        self.stored, self.longest = 0, 0.0
        self.done = threading.Event()
        self.has_finished = False
        self.start()

    def run(self) -> None:
        while not self.done.wait(self.pause_s):
            began = time.monotonic()
            self.store(f"load/{self.name}-{self.stored}", content(self.stored))
            self.longest = max(self.longest, time.monotonic() - began)
            self.stored += 1
        self.has_finished = True

    def goes_on(self) -> None:
        goal = self.stored + 3
        wait_until(lambda: self.stored >= goal or not self.is_alive(), 20, f"{self.name} stores files again")
        expect(self.is_alive(), f"an operation of {self.name} failed")


def start_loads(client: Host, mount_pause_s: float = 0.05, put_pause_s: float = 0.3) -> list[Load]:
    client.run("dfs mkdir load && dfs mount /mnt >/var/log/mount.log 2>&1")
    mount = pathlib.Path(f"/proc/{client.init}/root/mnt")  # only its own mount namespace has it

    def write(path: str, data: bytes) -> None:
        with open(mount / path, "wb", buffering=0) as file:
            file.write(data)
            os.fsync(file.fileno())

    def put(path: str, data: bytes) -> None:
        pathlib.Path(client.root, "tmp/file").write_bytes(data)
        client.run(f"dfs put /tmp/file {path}")

    return [Load("mount", write, mount_pause_s), Load("put", put, put_pause_s)]


def check_loads(client: Host, loads: list[Load]) -> None:
    """Ends the loads, and reads back all that they stored."""
    for load in loads:
        load.done.set()
        load.join()
        expect(load.has_finished, f"an operation of {load.name} failed")
    client.run("dfs get -r load /tmp/back")
    found = {path.name: path for path in pathlib.Path(client.root, "tmp/back").rglob("*")}
    for load in loads:
        for number in range(load.stored):
            name = f"{load.name}-{number}"
            expect(name in found and found[name].read_bytes() == content(number), f"{name} is lost or changed")
    print(f"    {sum(load.stored for load in loads)} acknowledged files are intact")


def longest_stall(loads: list[Load], what: str) -> float:
    """Since the previous call."""
    stalls = {}
    for load in loads:
        load.goes_on()
        stalls[load.name], load.longest = load.longest, 0
    print(f"    {what:20}", *(f"{name} {stall:4.1f} s " for name, stall in stalls.items()), flush=True)
    return max(stalls.values())


def test_no_original_host_is_left() -> None:
    too_long = []
    with Site(PACKAGES, with_etcd=True) as site:
        set_up(site)
        client = site["client1"]
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "all data servers are active")
        data_servers = [site[name].pids() for name in DATA_HOSTS]
        loads = start_loads(client)
        add_control_hosts(site)
        longest_stall(loads, "move the journal")
        for number in (1, 2, 3):
            old, via, new = (f"meta{number + step}" for step in (0, 1, 3))
            for name, (fail, repair, limit_s) in FAULTS.items():
                move_leader(site, old)
                loads[0].goes_on()
                fail(site[old])
                for load in loads:
                    load.goes_on()
                repair(site[old])
                wait_until_redundant(site, via)
                if longest_stall(loads, f"{name} {old}") > limit_s:
                    too_long.append(f"{name} {old}")
            move_leader(site, old)
            if number == 2:
                site[old].plug(False)
            replace(site, old, via, new)
            site[old].plug(True)
            wait_until(lambda: len(site[old].pids()) == 1, 20, f"only the idle agent is left on {old}")
            site[old].kill()
            if longest_stall(loads, f"replace {old}") > FAULTS["cut"][2]:
                too_long.append(f"replace {old}")

        check_loads(client, loads)
        expect([site[name].pids() for name in DATA_HOSTS] == data_servers, "the data servers kept running")
    expect(not too_long or not os.environ.get("DFS_CHECK_STALLS"), f"stalled for too long: {too_long}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
