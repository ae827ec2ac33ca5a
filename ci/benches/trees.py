#!/usr/bin/env python3
"""The speed and memory of the commands that copy trees, on real clusters of this host.

Goals: dfs put -r and get -r take no longer than in the previous release, and copying a million names needs at most
100 MB in the command. The releases take turns, each with its own servers. Times are noisy, so the first goal counts as
missed only if this version is slower in every round.
"""

from __future__ import annotations

import argparse
import collections
import dataclasses
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from takeover import Cluster

FILES = 1000  # in each directory
MB = 1_000_000
MEMORY_GOAL = 100 * MB


@dataclasses.dataclass
class Cost:
    wall: float
    command_cpu: float
    server_cpu: float
    peak_bytes: int


class RecommendedCluster(Cluster):
    """Release 0.6 needs the option to have the same settings."""

    def up(self) -> None:
        self.run("local", "up", "--recommended", "--data", "3", "--dir", self.dir)


class SmallCluster(Cluster):
    def up(self) -> None:
        self.run("local", "up", "--data", "1", "--dir", self.dir)


def server_cpu(cluster: Cluster) -> float:
    ticks = 0
    for file in cluster.dir.glob("*.pid"):
        fields = pathlib.Path(f"/proc/{cluster.pid(file.stem)}/stat").read_text().rpartition(")")[2].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def measure(cluster: Cluster, *words: str | pathlib.Path) -> Cost:
    """Uses GNU time, because the peak memory of a direct child would include that of this interpreter."""
    usage = cluster.dir / "usage"
    before, started = server_cpu(cluster), time.monotonic()
    subprocess.run(["time", "-o", usage, "-f", "%U %S %M", cluster.dfs, *words], env=cluster.environment,
                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True)
    wall = time.monotonic() - started
    user, system, kibibytes = usage.read_text().split()
    return Cost(wall, float(user) + float(system), server_cpu(cluster) - before, int(kibibytes) * 1024)


def make_tree(top: pathlib.Path, count: int, size: int) -> None:
    for number in range(count):
        directory = top / f"directory-{number // FILES}"
        if number % FILES == 0:
            directory.mkdir(parents=True)
        (directory / f"file-{number}").write_bytes(os.urandom(size))


def check_and_remove(top: pathlib.Path, count: int, size: int) -> None:
    found = sum(os.path.getsize(f"{directory}/{name}") == size
                for directory, _, names in os.walk(top) for name in names)
    if found != count:
        raise SystemExit(f"{top} has {found} files of {size} bytes instead of {count}")
    shutil.rmtree(top)


def report_speed(title: str, new: list[Cost], old: list[Cost]) -> bool:
    ratios = [ours.wall / theirs.wall for ours, theirs in zip(new, old)]
    met = min(ratios) <= 1
    print(f"{title}: {statistics.median(ratios):.2f} times as long as before, from {min(ratios):.2f} to "
          f"{max(ratios):.2f} (goal: at most 1){'' if met else '  MISSED'}")
    for field, label in (("wall", "wall time"), ("command_cpu", "command's CPU"), ("server_cpu", "servers' CPU")):
        now, then = (statistics.median(getattr(cost, field) for cost in costs) for costs in (new, old))
        print(f"    {label}: {now:.2f} s against {then:.2f} s{f' ({now / then:.2f})' if then else ''}", flush=True)
    return met


def compare(options: argparse.Namespace, top: pathlib.Path, count: int, size: int) -> bool:
    make_tree(top / "source", count, size)
    for name in ("new", "old"):
        (top / name).mkdir()
    costs: dict[tuple[str, Cluster], list[Cost]] = collections.defaultdict(list)
    with Cluster(options.bin, top / "new", 1) as new, RecommendedCluster(options.released, top / "old", 1) as old:
        for number in range(options.rounds):
            for cluster in (new, old) if number % 2 else (old, new):
                os.sync()  # so that no run pays for the writes of the previous one
                costs["put", cluster].append(measure(cluster, "put", "-r", top / "source", f"tree-{number}"))
                costs["get", cluster].append(measure(cluster, "get", "-r", f"tree-{number}", top / "copy"))
                check_and_remove(top / "copy", count, size)
    shutil.rmtree(top)
    return all([report_speed(f"{command} -r of {count:,} files of {size:,} bytes", costs[command, new],
                             costs[command, old]) for command in ("put", "get")])


def speed(options: argparse.Namespace, top: pathlib.Path) -> bool:
    return all([compare(options, top / "small", options.small_files, 4096),
                compare(options, top / "large", 4, options.large_mb * MB)])


def report_memory(command: str, names: int, cost: Cost) -> bool:
    met = cost.peak_bytes <= MEMORY_GOAL
    print(f"{command} of {names:,} names: {cost.peak_bytes / MB:.1f} MB (goal: at most {MEMORY_GOAL // MB})"
          f"{'' if met else '  MISSED'}\n    {cost.wall:.1f} s; CPU per name: {cost.command_cpu / names * 1e6:.0f} us "
          f"in the command, {cost.server_cpu / names * 1e6:.0f} us in the servers", flush=True)
    return met


def memory(options: argparse.Namespace, top: pathlib.Path) -> bool:
    names, local = options.names, top / "local"
    make_tree(local, names, 0)
    with SmallCluster(options.bin, top, 1) as cluster:
        met = report_memory("put -r", names, measure(cluster, "put", "-r", local, "tree"))
        shutil.rmtree(local)
        met &= report_memory("cp -r", names, measure(cluster, "cp", "-r", "tree", "copy"))
        met &= report_memory("get -r", names, measure(cluster, "get", "-r", "copy", local))
        check_and_remove(local, names, 0)
        cluster.run("snapshot", "create", "tree", "first")
        met &= report_memory("mirror --local", names, measure(cluster, "mirror", "tree", local, "--local"))
        check_and_remove(local / "first", names, 0)
    return met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path,
                        default=pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin"))
    parts = parser.add_subparsers(dest="part", required=True)
    part = parts.add_parser("speed", help="put -r and get -r against the previous release")
    part.add_argument("released", type=pathlib.Path, help="the programs of an optimized build of that release")
    part.add_argument("--rounds", type=int, default=6)
    part.add_argument("--small-files", type=int, default=5000)
    part.add_argument("--large-mb", type=int, default=50, help="the size of each of four large files")
    part = parts.add_parser("memory", help="the peak memory of put -r, cp -r, get -r and a local mirror")
    part.add_argument("--names", type=int, default=1_000_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dfs-trees-") as scratch:
        met = (speed if options.part == "speed" else memory)(options, pathlib.Path(scratch))
    return 0 if met else 1


if __name__ == "__main__":
    sys.exit(main())
