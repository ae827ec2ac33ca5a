#!/usr/bin/env python3
"""etcd loses its data, or an old snapshot of it is put back, while clients work. The recovery of the manual returns
every acknowledged change. DFS_RECOVERY_ROUNDS sets how often that happens."""

import glob
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time

import harness
from etcd_rig import is_installed
from harness import Cluster, expect, program, run, wait_until
from move_journal import use_none
from two_metadata import SERVERS, leader

COVERS = ["core/meta/journal/mirror.*", "core/meta/failover/recovery.*", "apps/common/backup/mirror_copy.*",
          "apps/common/backup/restore.*"]
TIER = "gate"

MEMBERS = ("etcd1", "etcd2", "etcd3")
ROUNDS = int(os.environ.get("DFS_RECOVERY_ROUNDS", "2"))


class Client(threading.Thread):
    """Stores, overwrites, moves and removes files in a directory of its own, until it is stopped or a command fails."""

    def __init__(self, cluster, name):
        super().__init__(name=name)
        self.cluster = cluster
        self.random = random.Random(name)
        self.files = {}  # what was acknowledged
        self.unsure = None  # the same if the command that failed has taken effect
        self.changes = 0
        self.done = threading.Event()
        self.paused = False

    def run(self):
        while not self.done.is_set() and self.unsure is None:
            if self.paused:
                self.done.wait(0.05)
                continue
            path, other = (f"{self.name}/{number}" for number in self.random.sample(range(8), 2))
            after = dict(self.files)
            kind = self.random.choice(("put", "put", "mv", "rm")) if path in after else "put"
            if kind == "put":
                after[path] = self.random.randbytes(self.random.randrange(1, 3000))
                with open(self.cluster.file(self.name), "wb") as file:
                    file.write(after[path])
                code = self.cluster.dfs("put", self.cluster.file(self.name), path)[0]
            elif kind == "mv":
                after[other] = after.pop(path)
                code = self.cluster.dfs("mv", path, other)[0]
            else:
                del after[path]
                code = self.cluster.dfs("rm", path)[0]
            if code == 0:
                self.files = after
                self.changes += 1
            else:
                self.unsure = after

    def check(self):
        paths = [path for path in self.cluster.good("ls", "-r").decode().split() if path.startswith(f"{self.name}/")]
        found = {path: self.cluster.good("get", path, "-") for path in paths}
        expect(found in (self.files, self.unsure), f"{self.name}: found {sorted(found)}, stored {sorted(self.files)}")


def work(clients, changes):
    goal = sum(client.changes for client in clients) + changes
    wait_until(lambda: sum(client.changes for client in clients) >= goal, 20, f"{changes} more changes")


def snapshot_etcd(cluster):
    for name in MEMBERS:
        cluster.kill(name, signal.SIGSTOP)
    for name in MEMBERS:
        shutil.copytree(cluster.path(name), cluster.file(f"snapshot/{name}"), ignore=shutil.ignore_patterns("*.tmp"))
    for name in MEMBERS:
        cluster.kill(name, signal.SIGCONT)


def destroy_etcd(cluster):
    for name in MEMBERS:
        os.kill(cluster.pid(name), signal.SIGKILL)
    for name in MEMBERS:
        wait_until(lambda: not cluster.is_running(name), 10, f"{name} exits")
        shutil.rmtree(cluster.path(name))


def start_etcd(cluster):
    """On the snapshot if there is one, and empty otherwise."""
    for name in MEMBERS:
        if os.path.exists(cluster.file(f"snapshot/{name}")):
            os.rename(cluster.file(f"snapshot/{name}"), cluster.path(name))
        with open(cluster.path(f"{name}.log"), "ab") as log:
            process = subprocess.Popen(["etcd", "--config-file", cluster.path(f"{name}.json")], stdout=log, stderr=log)
        cluster.children.append(process)
        with open(cluster.path(f"{name}.pid"), "w", encoding="utf-8") as file:
            file.write(f"{process.pid}\n")


def advices(cluster):
    return {name: cluster.log(name).count("--recover-journal") for name in SERVERS}


def wait_for_advice(cluster, before):
    try:
        wait_until(lambda: any(advices(cluster)[name] > before[name] for name in SERVERS), 30,
                   "a server names the remedy")
    except harness.Failed as failure:
        logs = "".join(f"\n{name}: ...{cluster.log(name)[-2000:]}" for name in (*SERVERS, *MEMBERS))
        raise harness.Failed(f"{failure}{logs}") from None


def try_recovery(cluster, name, *options):
    cluster.stop(name)
    code, _, err = run(program("dfs-meta"), "--config", cluster.path(f"{name}.json"), "--recover-journal", *options)
    cluster.up_without_waiting(name)
    return code, err.decode()


def recover(cluster, order):
    """A server that is behind, or that has not heard the other one, refuses."""
    for name in order * 3:
        code, words = try_recovery(cluster, name)
        if code == 0:
            expect("recovering all changes up to" in words, words)
            return
        expect("run this command there" in words or "start it" in words or "start them all" in words, words)
    expect(False, "no server recovers")


def has_standby(cluster):
    servers = cluster.status()["metadata"]
    return len(servers) == 2 and all(server["behind"] == 0 for server in servers)


def let_standby_catch_up(cluster, clients):
    """A standby reports its position every few seconds, so under load it always appears to be behind."""
    for client in clients:
        client.paused = True
    wait_until(lambda: has_standby(cluster), 20, "the standby is past the snapshot")
    for client in clients:
        client.paused = False


@harness.tier("soak")
def test_under_load():
    draws = random.Random(1)
    everybody = []
    with Cluster(data=3, metadata=2, config=[harness.NEVER_EVICTS]) as cluster:
        for number in range(ROUNDS):
            clients = [Client(cluster, f"round{number}-{k}") for k in range(3)]
            everybody += clients
            before = advices(cluster)
            for client in clients:
                client.start()
            try:
                work(clients, draws.randrange(1, 30))
                if draws.random() < 0.5:
                    cluster.good("meta", "backup", cluster.file("backup.tar"))  # writes a checkpoint under load
                if number % 2 == 1:
                    snapshot_etcd(cluster)
                    work(clients, draws.randrange(10, 30))
                    let_standby_catch_up(cluster, clients)
                    work(clients, draws.randrange(1, 10))
                destroy_etcd(cluster)
                for client in clients:
                    client.done.set()
                start_etcd(cluster)
                wait_for_advice(cluster, before)
                recover(cluster, draws.sample(SERVERS, 2))
            finally:
                for client in clients:
                    client.done.set()
                    client.join()
            leader(cluster)
            for client in clients:
                client.check()
            wait_until(lambda: has_standby(cluster), 30, "the other server follows again by itself")
        for client in everybody:
            client.check()
        print(f"    {ROUNDS} recoveries, {sum(client.changes for client in everybody)} acknowledged changes")


def test_refusals():
    with Cluster(data=3, metadata=2, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("put", "-", "old", stdin=b"old")
        first = leader(cluster)
        second = next(name for name in SERVERS if name != first)
        wait_until(lambda: has_standby(cluster), 30, "the standby has the file")
        code, words = try_recovery(cluster, second)
        expect(code != 0 and "nothing to recover" in words, words)

        cluster.stop(second)
        cluster.good("put", "-", "new", stdin=b"new")
        destroy_etcd(cluster)
        cluster.kill(first)
        start_etcd(cluster)
        cluster.up_without_waiting(second)
        code, words = try_recovery(cluster, second)
        expect(code != 0 and "start them all" in words, words)

        # The operator insists. The loss is reported, and the server that has more keeps it.
        code, words = try_recovery(cluster, second, "--force")
        expect(code == 0, words)
        expect(cluster.good("ls") == b"old\n", "the forced recovery has what that server had")
        expect(cluster.up_without_waiting(first).wait(harness.COMMAND_S) != 0, f"{first} exits")
        expect("has changes that the cluster lacks" in cluster.log(first), cluster.log(first))
        code, words = run(program("dfs-meta"), "--config", cluster.path(f"{first}.json"), "--recover-journal")[::2]
        expect(code != 0 and b"--force" in words, words.decode())


def test_stale_standby_does_not_lead():
    """It has been down since before the snapshot, so only the other server's report tells it that etcd is old."""
    with Cluster(data=3, metadata=2, config=[harness.NEVER_EVICTS, "lead_timeout=10s"]) as cluster:
        first = leader(cluster)
        second = next(name for name in SERVERS if name != first)
        cluster.good("put", "-", "old", stdin=b"old")
        cluster.stop(second)
        snapshot_etcd(cluster)
        cluster.good("mv", "old", "new")
        destroy_etcd(cluster)
        cluster.stop(first)
        for name in SERVERS:
            cluster.up_without_waiting(name)
        start_etcd(cluster)
        wait_until(lambda: advices(cluster)[first] > 0, 30, f"{first} names the remedy")
        time.sleep(12)  # long enough for a takeover
        recover(cluster, [first, second])
        expect(cluster.good("ls") == b"new\n", "the rename has survived")


def test_interrupted():
    with Cluster(data=1, metadata=2, config=["replication=1"]) as cluster:
        cluster.stop("meta2")
        process = cluster.up_without_waiting("meta2", "--recover-journal")
        wait_until(lambda: "comparing" in cluster.log("meta2"), 30, "the recovery has begun")
        process.send_signal(signal.SIGINT)
        expect(process.wait(harness.COMMAND_S) != 0, "an interrupted recovery does not report success")


def serve_alone(cluster, source):
    """Restores a directory for one server with a local journal. Returns what the command has warned of."""
    target = cluster.path(f"restored-{os.path.basename(source)}")
    code, _, err = cluster.dfs("meta", "restore", source, "--dir", target)
    expect(code == 0, err.decode())
    use_none(cluster)
    cluster.set("meta", "data_dir", target)
    cluster.up_without_waiting("meta")
    return err


def test_directory_of_a_killed_server():
    """It has all files, with a checkpoint or without one. No number that a client knows is issued again."""
    with Cluster(data=3, metadata=2, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("put", "-", "a/first", stdin=b"1")
        source = cluster.daemons_file(leader(cluster), "data_dir")
        wait_until(lambda: any(b"first" in open(path, "rb").read() for path in glob.glob(f"{source}/batches-*")), 10,
                   "the batch is written")
        shutil.copytree(source, cluster.file("early"))
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        cluster.good("put", "-", "b/second", stdin=b"2")
        known = cluster.json("stat", "b/second")["version"]
        destroy_etcd(cluster)
        for name in SERVERS:
            cluster.stop(name)

        expect(serve_alone(cluster, source) == b"", "no warning")
        expect(cluster.good("ls", "-r").split() == [b"a/first", b"b/second"], "the files after the checkpoint too")
        cluster.stop("meta")
        serve_alone(cluster, cluster.file("early"))
        expect(cluster.good("ls", "-r").split() == [b"a/first"], "the files of a directory without a checkpoint")
        cluster.good("put", "-", "c/third", stdin=b"3")
        expect(cluster.json("stat", "c/third")["version"] > known, "version numbers are not issued again")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
