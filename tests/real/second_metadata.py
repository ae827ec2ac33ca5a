#!/usr/bin/env python3
"""An operator adds a second metadata server to a running cluster, as the manual says, and takes the first one away."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import harness
from etcd_rig import Etcd, is_installed
from harness import Cluster, expect, program, run, wait_until
from ports import free_ports
from move_journal import files_of, share_journal

COVERS = ["apps/cli/setup/cmd_another.c"]
TIER = "gate"


def add(cluster: Cluster, name: str) -> str:
    """Makes the files of another metadata server. Its address."""
    port, http = free_ports(2)
    address = f"127.0.0.1:{port}"
    cluster.set("auth", "ca_key", "ca.key")
    code, _, err = run(program("dfs"), "cluster", "metadata", address, "--config-dir", cluster.dir, "--out", cluster.file(name))
    expect(code == 0, f"dfs cluster metadata: exit {code}: {err.decode()}")
    for secrets in ("root.secret", "data.secrets"):
        expect(harness.digest(os.path.join(cluster.file(name), secrets)) == harness.digest(cluster.path(secrets)), f"it gets {secrets}")
    with open(os.path.join(cluster.file(name), "meta.json"), encoding="utf-8") as file:
        config = json.load(file)
    config.update(listen=address, http=f"127.0.0.1:{http}", data_dir=cluster.file(f"{name}-data"))
    with open(os.path.join(cluster.file(name), "meta.json"), "w", encoding="utf-8") as file:
        json.dump(config, file)
    return address


def start(cluster: Cluster, name: str) -> subprocess.Popen[bytes]:
    """Starts a metadata server that was added."""
    with open(cluster.file(f"{name}.log"), "ab") as log:
        process = subprocess.Popen([program("dfs-meta"), "--config", os.path.join(cluster.file(name), "meta.json")],
                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    cluster.children.append(process)
    return process


def add_second(cluster: Cluster, etcd: Etcd) -> dict[str, subprocess.Popen[bytes]]:
    """Adds the metadata server "second", which shares a journal in etcd with "meta". All data servers and the client know both. The processes of the two."""
    share_journal(cluster, etcd)
    first = cluster.setting("meta", "listen")
    cluster.set("meta", "advertise", first)
    processes = {"meta": cluster.up_without_waiting("meta")}
    cluster.up()  # the first one leads before the second one starts
    both = f"{first},{add(cluster, 'second')}"
    processes["second"] = start(cluster, "second")
    cluster.set("profile", "metadata", both)
    for name in [name for name, facts in cluster.daemons().items() if facts["role"] == "data"]:
        cluster.set(name, "metadata", both)
        cluster.stop(name)
        cluster.up()
    return processes


def test_second_server_takes_over() -> None:
    with Etcd() as etcd, Cluster(data=3) as cluster:
        for number in range(10):
            cluster.good("put", cluster.random_file(f"f{number}", 100000), f"f{number}")
        add_second(cluster, etcd)
        before = files_of(cluster)
        wait_until(lambda: len(cluster.status().get("metadata", [])) == 2, 10, "dfs status names both servers")
        cluster.kill("meta")
        cluster.good("put", cluster.file("f1"), "after")
        cluster.good("rm", "after")
        expect(files_of(cluster) == before, "the files are whole at the second server")
        gone = next(server["node"] for server in cluster.status()["metadata"] if not server["leads"])
        wait_until(lambda: cluster.dfs("node", "forget", gone)[0] == 0, 20, "the first server can be forgotten once it says nothing")
        wait_until(lambda: len(cluster.status().get("metadata", [])) == 1, 10, "nobody waits for the first server any more")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
