#!/usr/bin/env python3
"""Erasure coding on three hosts with two disks each, all of which are processes and directories of this machine.

    ci/benches/erasure.sh [--mib N] [--runs N] [--tree DIR] [--only PART...]

Goals: coded data is read at 0.6 of the speed of replicas, and at 0.5 with a host down. Replicated data is as fast as in
the previous release, and its servers need no more memory. That goal is missed only if every round is worse by a tenth.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import pathlib
import shutil
import statistics
import sys
import tempfile
import time
from typing import Callable

import s3
from erasure_rig import CONFIG, HOSTS, form_hosts, label, stored_bytes, wait_converted  # type: ignore[import]
from harness import BIN, Cluster, wait_until  # type: ignore[import]
from releases import previous_programs  # type: ignore[import]

MB = 1_000_000
SETTINGS = (*CONFIG[:2], "heartbeat_interval=2s", "repair_grace=1h")
GOALS = {"all hosts up": 0.6, "one host down": 0.5}
MINIO_HOST = "192.0.2.1"  # on the private loopback device; in a container, MinIO refuses 127.0.0.1
MINIO_PORTS = (7480, 7481, 7482)
NOISE = 1.1


def speed(action: Callable[[], object], size: int) -> float:
    started = time.monotonic()
    action()
    return size / MB / (time.monotonic() - started)


def read_speeds(readers: list[Callable[[], object]], large: pathlib.Path, runs: int) -> list[float]:
    """The readers take turns. Each writes the file `back` beside `large`."""
    def once(reader: Callable[[], object]) -> float:
        figure = speed(reader, large.stat().st_size)
        s3.run("cmp", large, large.with_name("back"))
        large.with_name("back").unlink()
        return figure

    os.sync()
    return [statistics.median(column) for column in zip(*([once(reader) for reader in readers] for _ in range(runs)))]


def dfs_speeds(large: pathlib.Path, runs: int) -> list[list[float]]:
    """Of replicas and of shards, with all hosts and without one."""
    with Cluster(data=6, config=SETTINGS) as cluster:
        form_hosts(cluster)
        cluster.good("put", large, "cold/large")
        label(cluster, "cold")
        wait_converted(cluster)
        cluster.good("put", large, "hot/large")
        readers: list[Callable[[], object]] = [lambda: cluster.good("get", "hot/large", large.with_name("back")),
                                               lambda: cluster.good("get", "cold/large", large.with_name("back"))]
        whole = read_speeds(readers, large, runs)
        for name in HOSTS["right"]:
            cluster.kill(name)
        for name in HOSTS["right"]:
            cluster.wait_state(name, "EVICTED", 30)
        return [whole, read_speeds(readers, large, runs)]


def minio_speeds(large: pathlib.Path, runs: int) -> list[float]:
    def copy(source: str | pathlib.Path, target: str | pathlib.Path) -> None:
        s3.run("s5cmd", "--endpoint-url", f"http://{s3.ADDRESS}", "cp", source, target)

    s3.ENVIRONMENT.update(MINIO_STORAGE_CLASS_STANDARD="EC:2", MINIO_CI_CD="on")  # the latter permits the root disk
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        top = pathlib.Path(directory)
        disks = [f"http://{MINIO_HOST}:{port}{top}/{port}-{disk}" for port in MINIO_PORTS for disk in (1, 2)]
        servers = [stack.enter_context(contextlib.ExitStack()) for _ in MINIO_PORTS]
        for server, port in zip(servers, MINIO_PORTS):
            s3.spawn(top, server, "minio", "server", "--quiet", "--address", f":{port}", *disks)
        s3.retry(lambda: s3.request("PUT", "/bench"))
        wait_until(lambda: len(list(top.glob("*/bench"))) == len(disks), 60, "all disks of MinIO are online")
        copy(large, "s3://bench/large")
        reader: list[Callable[[], object]] = [lambda: copy("s3://bench/large", large.with_name("back"))]
        whole = read_speeds(reader, large, runs)
        servers[-1].close()
        degraded = read_speeds(reader, large, runs)
    return whole + degraded


def reads(large: pathlib.Path, runs: int) -> bool:
    has_minio = all(map(shutil.which, ("minio", "s5cmd")))
    others = [f"{figure:.0f}" for figure in minio_speeds(large, runs)] if has_minio else ["not installed"] * 2
    is_met = True
    print(f"{'MB/s':14} {'replicas':>9} {'coded':>9} {'ratio':>6} {'MinIO 4+2':>14}")
    for (state, goal), (replicas, coded), other in zip(GOALS.items(), dfs_speeds(large, runs), others):
        missed = "" if coded >= goal * replicas else f"  MISSED {goal}"
        print(f"{state:14} {replicas:9.0f} {coded:9.0f} {coded / replicas:6.2f} {other:>14}{missed}")
        is_met &= not missed
    return is_met


def peak_mb(cluster: Cluster) -> float:
    statuses = (pathlib.Path(f"/proc/{cluster.pid(name)}/status") for name in ("meta", *cluster.data_servers()))
    return sum(int(status.read_text().split("VmHWM:")[1].split()[0]) for status in statuses) * 1024 / MB


def replica_costs(programs: str, large: pathlib.Path) -> list[float]:
    """Seconds for a GB in each direction, and the peak memory of all servers."""
    with Cluster(data=6, config=SETTINGS[2:], folder=programs, recommended=True) as cluster:
        os.sync()
        writing = speed(lambda: cluster.good("put", large, "large", folder=programs), large.stat().st_size)
        reading, = read_speeds([lambda: cluster.good("get", "large", large.with_name("back"), folder=programs)],
                               large, 3)
        return [1000 / writing, 1000 / reading, peak_mb(cluster)]


def replicas(large: pathlib.Path, runs: int) -> bool:
    released = previous_programs(optimized=True)
    rounds = [(replica_costs(BIN, large), replica_costs(released, large)) for _ in range(runs)]
    is_met = True
    for i, what in enumerate(("s per GB written", "s per GB read", "MB of memory")):
        missed = "  MISSED" if all(new[i] > NOISE * old[i] for new, old in rounds) else ""
        print(f"replicas: {statistics.median(new[i] for new, _ in rounds):.2f} {what}, "
              f"and {statistics.median(old[i] for _, old in rounds):.2f} in the previous release{missed}")
        is_met &= not missed
    return is_met


def saving(tree: str) -> None:
    with Cluster(data=6, config=SETTINGS) as cluster:
        def stored() -> int:
            return int(stored_bytes(cluster, True) + stored_bytes(cluster, False))

        form_hosts(cluster)
        cluster.good("put", "-r", tree, "cold")
        before = stored()
        label(cluster, "cold")
        wait_until(lambda: cluster.json("storage", "list")["waiting_bytes"] == 0, 600, "the tree is converted")
        listed, = cluster.json("storage", "list")["labels"]
        wait_converted(cluster, int(3.1 * listed["small_bytes"]))
        size = listed["done_bytes"] + listed["small_bytes"]
        print(f"{tree}: {size / MB:.0f} MB, of which {listed['small_bytes'] / size:.0%} are in small blocks, take "
              f"{stored() / size:.2f} bytes per byte instead of {before / size:.2f}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mib", type=int, default=512, help="of the file that is read")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--tree", default="/usr/lib", help="a directory for which the saving is measured")
    parts = ["reads", "replicas", "saving"]
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dfs-erasure-") as scratch:
        large = pathlib.Path(scratch, "large")
        with open(large, "wb") as file:
            for _ in range(options.mib):
                file.write(os.urandom(s3.MIB))
        met = ["reads" not in options.only or reads(large, options.runs),
               "replicas" not in options.only or replicas(large, options.runs)]
    if "saving" in options.only:
        saving(options.tree)
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
