#!/usr/bin/env python3
"""Compares the predictions of dfs-sim drill with a real cluster on this host, whose repair is throttled.

    ci/benches/drill.py [--bin DIR] [real|large]

Goals: outage and repair time within 25 %. Drills for 20 servers with 100 TB in two minutes and 2 GB.
A disk is lost by SIGKILL. A host and the leader are lost by SIGSTOP, because a dead host closes no connection.
"""

from __future__ import annotations

import argparse
import ctypes
import json
import os
import pathlib
import random
import resource
import signal
import subprocess
import tempfile
import threading
import time
from typing import Any

from takeover import Cluster

SERVERS = 6
FILES = 120
FILE_BYTES = 1_000_000
PROBE_FILES = 40
PROBES_PER_S = 10
NO_OUTAGE_S = 0.5
LARGE = {"data": 20, "zones": 5, "metadata": 3, "auth": 2, "capacity": "24TB", "holds": {"data": "100TB"}}


class Probes:
    """Reads and writes small files through libdfs, and notes the longest wait for each."""

    def __init__(self, cluster: Cluster) -> None:
        os.environ["DFS_PROFILE"] = cluster.environment["DFS_PROFILE"]
        self.library = ctypes.CDLL(str(cluster.programs.parent / "lib" / "libdfs.so"))
        self.clients = {"reads": ctypes.c_void_p(), "writes": ctypes.c_void_p()}
        for client in self.clients.values():
            if self.library.dfs_connect(None, ctypes.byref(client), None) != 0:
                raise SystemExit("libdfs cannot connect")
        self.longest = {"reads": 0.0, "writes": 0.0}
        self.threads: list[threading.Thread] = []

    def request(self, kind: str, path: bytes) -> None:
        buffer, size, count = ctypes.create_string_buffer(1000), ctypes.c_size_t(1000), ctypes.c_size_t()
        client = self.clients[kind]
        started = time.monotonic()
        while (self.library.dfs_put_buffer(client, buffer, size, path, None, None, None) if kind == "writes" else
               self.library.dfs_get_buffer(client, path, buffer, size, ctypes.byref(count), None, None, None)) != 0:
            time.sleep(0.1)
        self.longest[kind] = max(self.longest[kind], time.monotonic() - started)

    def run(self, seconds: float) -> None:
        """As in the drill, requests do not wait for each other, and reads and writes have a client each."""
        for _ in range(int(seconds * PROBES_PER_S)):
            for kind, directory in (("reads", "read"), ("writes", "write")):
                path = f"{directory}/{random.randrange(PROBE_FILES)}".encode()
                self.threads.append(threading.Thread(target=self.request, args=(kind, path), daemon=True))
                self.threads[-1].start()
            time.sleep(1 / PROBES_PER_S)

    def close(self) -> None:
        for thread in self.threads:
            thread.join()
        for client in self.clients.values():
            self.library.dfs_disconnect(client)


class DrilledCluster(Cluster):
    """Each data server counts as a host and a zone of its own."""

    def up(self) -> None:
        self.run("local", "up", "--data", str(SERVERS), "--metadata", str(self.metadata), "--dir", self.dir)

    def fill(self) -> None:
        self.run("local", "down", "--dir", self.dir)
        for number in range(1, SERVERS + 1):
            file = self.dir / f"d{number}.json"
            file.write_text(json.dumps({**json.loads(file.read_text()), "host": f"d{number}", "zone": f"z{number}"}))
        self.up()
        self.run("config", "set", "repair_bandwidth", "400KB/s")
        for name, count, size in (("data", FILES, FILE_BYTES), ("read", PROBE_FILES, 1000)):
            directory = self.dir.parent / name
            directory.mkdir(exist_ok=True)
            for number in range(count):
                (directory / str(number)).write_bytes(os.urandom(size))
            self.run("put", "-r", directory, name)

    def status(self) -> dict[str, Any]:
        done = subprocess.run([self.dfs, "status", "--json"], env=self.environment, capture_output=True, check=False)
        return dict(json.loads(done.stdout))

    def predict(self, kind: str) -> dict[str, Any]:
        scenario = json.loads(self.run("cluster", "scenario"))
        # The metadata servers and etcd share this machine, but are not lost with a data server.
        scenario["cluster"]["hosts"] = [host for host in scenario["cluster"]["hosts"] if "stored" in host]
        scenario["cluster"]["auth"] = 2  # or the host drill would choose the only auth server
        file = self.dir.parent / "scenario.json"
        file.write_text(json.dumps(scenario))
        done = subprocess.run([self.programs / "dfs-sim", "drill", file, "--json", "--runs", "2", "-j", "1"],
                              capture_output=True, check=False)
        return dict(next(one for one in json.loads(done.stdout)["drills"] if one["drill"] == kind))

    def wait_for_repair(self, started: float) -> float:
        while self.status()["under"] == 0:
            time.sleep(0.2)
        while self.status()["under"] > 0:
            time.sleep(0.2)
        return time.monotonic() - started


def show(what: str, predicted: float, real: float) -> None:
    error = "both negligible" if max(predicted, real) < NO_OUTAGE_S else f"{100 * (predicted / real - 1):+.0f} %"
    print(f"{what:22} predicted {predicted:5.1f} s, real {real:5.1f} s: {error}", flush=True)


def compare(cluster: DrilledCluster, kind: str) -> None:
    predicted = cluster.predict(kind)
    process = cluster.pid(cluster.leader() if kind == "leader" else predicted["target"])
    probes = Probes(cluster)
    probes.run(2)
    probes.longest = {"reads": 0.0, "writes": 0.0}
    started = time.monotonic()
    os.kill(process, signal.SIGKILL if kind == "disk" else signal.SIGSTOP)
    try:
        probes.run(8)
        if kind != "leader":
            show(f"{kind}: repair", predicted["repair_s"], cluster.wait_for_repair(started))
        probes.close()
    finally:
        if kind != "disk":
            os.kill(process, signal.SIGKILL)
    for name, seconds in probes.longest.items():
        show(f"{kind}: outage of {name}", predicted["outage_s"][name], seconds)


def measure_large(programs: pathlib.Path, top: pathlib.Path) -> None:
    (top / "large.json").write_text(json.dumps({"dfs_scenario": 1, "cluster": LARGE}))
    started = time.monotonic()
    subprocess.run([programs / "dfs-sim", "drill", top / "large.json", "-j", "1"], capture_output=True, check=True)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(f"20 servers with 100 TB: {time.monotonic() - started:.0f} s, {used.ru_utime + used.ru_stime:.0f} s of CPU, "
          f"{used.ru_maxrss / 1000:.0f} MB in the largest process", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path,
                        default=pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin"))
    parser.add_argument("only", nargs="?", choices=("real", "large"))
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dfs-drill-") as scratch:
        if options.only != "real":
            measure_large(options.bin, pathlib.Path(scratch))
        if options.only == "large":
            return
        cluster = DrilledCluster(options.bin, pathlib.Path(scratch), 2)
        with cluster:
            cluster.fill()
            for kind in ("disk", "host", "leader"):
                compare(cluster, kind)


if __name__ == "__main__":
    main()
