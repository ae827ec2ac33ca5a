#!/usr/bin/env python3
"""Two metadata servers that share a journal: the active one is killed, or stopped and continued, while clients work."""

import signal
import sys
import threading

import harness
from etcd_rig import is_installed
from harness import Cluster, expect, wait_until

COVERS = ["apps/cli/local/*", "apps/dfs_meta.c"]
TIER = "quick"

SERVERS = ("meta", "meta2")


def answer(cluster, name, path):
    return harness.http_status(f"127.0.0.1:{cluster.daemons()[name]['http']}", path)


def active(cluster, without=None):
    """The server that leads, or None."""
    return next((name for name in cluster.metadata_servers()
                 if name != without and answer(cluster, name, "/readyz") == 200), None)


def leader(cluster):
    """The same; on a busy machine one may be taking over right now."""
    return wait_until(lambda: active(cluster), 10, "a server leads")


class Client(threading.Thread):
    """Stores a file, moves it, replaces it and reads it, again and again. Each command must succeed, however long it takes."""

    def __init__(self, cluster, name):
        super().__init__()
        self.cluster = cluster
        self.name = name
        self.files = {}
        self.done = threading.Event()
        self.failure = None

    def run(self):
        number = 0
        try:
            while not self.done.is_set() or number < 3:
                self.once(f"{self.name}/{number}")
                number += 1
        except Exception as error:  # pylint: disable=broad-except
            self.failure = error

    def put(self, count, path):
        """The bytes of a new file. They come from a local file, which `dfs put` can read again when a takeover ends the upload."""
        local = self.cluster.random_file(self.name, count)
        self.cluster.good("put", local, path)
        with open(local, "rb") as file:
            return file.read()

    def once(self, path):
        first = self.put(3000, f"{path}-new")
        self.cluster.good("mv", f"{path}-new", path)
        self.files[path] = first
        expect(self.cluster.good("get", path, "-") == first, f"{path} as it was stored")
        self.files[path] = second = self.put(300_000, path)
        expect(self.cluster.good("get", path, "-") == second, f"{path} as it was replaced")


def while_clients_work(cluster, trouble):
    """Three clients work before, in and after the trouble. All that they stored is there, and nothing else."""
    clients = [Client(cluster, f"client{number}-{trouble.__name__}") for number in range(3)]
    for client in clients:
        client.start()
    try:
        trouble(cluster)
    finally:
        for client in clients:
            client.done.set()
        for client in clients:
            client.join()
    for client in clients:
        expect(client.failure is None, f"{client.name}: {client.failure}")
        listed = {entry["path"] for entry in cluster.json("ls", client.name)}
        expect(listed == set(client.files), f"{client.name}: {listed ^ set(client.files)} should not differ")
        for path, content in client.files.items():
            expect(cluster.good("get", path, "-") == content, f"{path} at the end")


def killed(cluster):
    """The active server dies, and comes back when the other one leads."""
    first = leader(cluster)
    cluster.kill(first)
    other = wait_until(lambda: active(cluster), 10, "the other server leads")
    expect(other != first, f"{other} leads after {first} was killed")
    cluster.up_without_waiting(first)
    wait_until(lambda: answer(cluster, first, "/healthz") == 200, 10, f"{first} is back")


def stopped(cluster):
    """The active server stands still for so long that the other one takes over. It goes on as its standby, in the same process."""
    first = leader(cluster)
    process = cluster.pid(first)
    cluster.kill(first, signal.SIGSTOP)
    wait_until(lambda: active(cluster, without=first), 10, "the other server leads")
    cluster.kill(first, signal.SIGCONT)
    wait_until(lambda: "SUPERSEDED" in cluster.log(first), 10, f"{first} learns it")
    expect(answer(cluster, first, "/healthz") == 200, f"{first} is well")
    expect(cluster.pid(first) == process and cluster.is_running(first), f"{first} is the same process")


def journal_member_killed(cluster):
    """Two of three members of etcd are enough, also when the one that led is lost."""
    for name in ("etcd1", "etcd2"):
        cluster.kill(name)
        for _ in range(3):
            cluster.good("put", cluster.random_file("more", 1000), "more")
        cluster.up()


def journal_stands_still(cluster):
    """Without a majority of etcd nothing is changed. Clients wait, and all goes on afterwards."""
    def complaints():
        return sum(cluster.log(name).count("cannot read the shared journal") for name in SERVERS)

    before = complaints()
    for name in ("etcd1", "etcd2"):
        cluster.kill(name, signal.SIGSTOP)
    wait_until(lambda: complaints() > before, 20, "the standby says why it cannot follow")
    for name in ("etcd1", "etcd2"):
        cluster.kill(name, signal.SIGCONT)
    leader(cluster)


def test_the_active_one_is_lost():
    with Cluster(data=3, metadata=2, config=(harness.EVICTS,)) as cluster:
        for trouble in (killed, stopped, journal_member_killed, journal_stands_still):
            while_clients_work(cluster, trouble)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
