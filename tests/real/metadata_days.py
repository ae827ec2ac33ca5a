#!/usr/bin/env python3
"""Two metadata servers and three members of etcd have bad days while clients work. Nothing is lost, no answer is old, and no operation fails.

    tests/real/metadata_days.py [--seconds N] [--seed N]
"""

from __future__ import annotations

import argparse
import json
import random
import signal
import sys
import time
from collections.abc import Callable

from etcd_rig import Etcd, is_installed
from harness import EVICTS, SKIPPED, Cluster, Failed, end_in_order, http_status, wait_until
from model import Client, Model, at_work, check_everything
from second_metadata import add_second, start

COVERS = ["net_real/etcd/*"]
TIER = "soak"

CLIENTS = 3
QUIET_S = 4  # between two troubles: the server that was lost follows again


class Servers:
    """Both metadata servers, each with its own process."""

    def __init__(self, cluster: Cluster, etcd: Etcd) -> None:
        self.cluster = cluster
        self.etcd = etcd
        self.processes = add_second(cluster, etcd)
        with open(f"{cluster.file('second')}/meta.json", encoding="utf-8") as file:
            self.addresses = {"meta": cluster.setting("meta", "http"), "second": json.load(file)["http"]}

    def start(self, name: str) -> None:
        self.processes[name] = self.cluster.up_without_waiting("meta") if name == "meta" else start(self.cluster, name)

    def leads(self, name: str) -> bool:
        return bool(http_status(self.addresses[name], "/readyz") == 200)

    def leader(self) -> str:
        return str(wait_until(lambda: next((name for name in self.addresses if self.leads(name)), None), 30, "one of the metadata servers leads"))

    def end(self, name: str, number: int) -> None:
        self.processes[name].send_signal(number)
        self.processes[name].wait()

    # Troubles

    def server_killed(self) -> None:
        name = self.leader()
        self.end(name, signal.SIGKILL)
        self.leader()
        self.start(name)

    def server_ended(self) -> None:
        name = self.leader()
        self.end(name, signal.SIGTERM)
        self.leader()
        self.start(name)

    def server_stands_still(self) -> None:
        process = self.processes[self.leader()]
        process.send_signal(signal.SIGSTOP)
        time.sleep(5)
        process.send_signal(signal.SIGCONT)

    def engine_killed(self) -> None:
        name = self.etcd.leader()
        self.etcd.kill(name)
        time.sleep(2)
        self.etcd.start(name)

    def engine_stands_still(self) -> None:
        name = self.etcd.leader()
        self.etcd.pause(name)
        time.sleep(4)
        self.etcd.resume(name)

    def both_killed(self) -> None:
        name, member = self.leader(), self.etcd.leader()
        self.end(name, signal.SIGKILL)
        self.etcd.kill(member)
        self.leader()
        self.start(name)
        self.etcd.start(member)


def troubles(servers: Servers) -> list[Callable[[], None]]:
    return [servers.server_killed, servers.engine_killed, servers.server_stands_still, servers.both_killed, servers.engine_stands_still, servers.server_ended]


def live(cluster: Cluster, servers: Servers, model: Model, seed: int, seconds: int) -> None:
    clients = [Client(cluster, model, number, seed) for number in range(1, CLIENTS + 1)]
    draw = random.Random(f"{seed} troubles")
    every = troubles(servers)
    until = time.monotonic() + seconds
    with at_work(clients):
        while not model.broken and time.monotonic() < until:
            draw.shuffle(every)
            for trouble in every:
                if model.broken or time.monotonic() > until:
                    break
                before = time.monotonic()
                trouble()
                print(f"    {trouble.__name__:20} {time.monotonic() - before:5.1f} s", flush=True)
                time.sleep(QUIET_S)


def run(seed: int, seconds: int) -> list[str]:
    """Everything that went wrong."""
    model = Model()
    with Etcd() as etcd, Cluster(data=4, config=(EVICTS,)) as cluster:
        servers = Servers(cluster, etcd)
        try:
            live(cluster, servers, model, seed, seconds)
        except Failed as error:
            model.complain(str(error))
        for _, _, words in model.outages:
            model.complain(f"an operation failed: {words}")
        if not model.broken:
            wait_until(lambda: cluster.dfs("fsck")[0] == 0, 60, "dfs fsck finds all copies")
            check_everything(cluster, model)
    print(f"seed {seed}: {model}")
    return model.broken


def main() -> int:
    parser = argparse.ArgumentParser(description="Metadata servers and etcd have bad days.")
    parser.add_argument("--seconds", type=int, default=45)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    end_in_order()
    if not is_installed():
        return SKIPPED
    broken = run(options.seed, options.seconds)
    for words in broken:
        print(f"FAILED: {words}")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
