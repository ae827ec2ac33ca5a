#!/usr/bin/env python3
"""CPU seconds per gigabyte that a mount and a data server spend on a large file, in the busiest thread and in all.

The busiest thread limits the rate on a host with enough cores: 10 Gbit/s needs 0.8. There are three data servers with
three replicas. The goal for four I/O threads is a third of the baseline in the busiest thread, and at most 15 % more
in all.
"""

import argparse
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import tempfile
from typing import Callable, Iterator

MIB = 1 << 20

Threads = dict[str, int]  # nanoseconds of CPU time, by thread ID
Figures = dict[str, tuple[float, float]]  # in the busiest thread and in all, by row


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    built = pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin")
    parser.add_argument("--bin", type=pathlib.Path, default=built, metavar="DIR", help="where the programs are")
    parser.add_argument("--baseline", type=pathlib.Path, metavar="DIR",
                        help="programs of another release; default: the same programs without I/O threads")
    parser.add_argument("--transport", default="tls", choices=("tls", "sealed", "plain"))
    parser.add_argument("--size", type=int, default=512, metavar="MIB")
    parser.add_argument("--runs", type=int, default=3, help="interleaved; the medians are reported")
    return parser.parse_args()


def threads_of(pid: int) -> Threads:
    return {task.name: int((task / "schedstat").read_text().split()[0])
            for task in pathlib.Path(f"/proc/{pid}/task").iterdir()}


class Cluster:
    def __init__(self, programs: pathlib.Path, top: pathlib.Path) -> None:
        self.dfs = programs.resolve() / "dfs"
        self.top = top
        self.directory = top / "cluster"
        self.environment = {**os.environ, "DFS_PROFILE": str(self.directory / "profile.json")}

    def run(self, *words: str | pathlib.Path) -> bytes:
        return subprocess.run([self.dfs, *words], env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, check=True).stdout

    def data_servers(self) -> list[int]:
        daemons = json.loads(self.run("local", "status", "--dir", self.directory, "--json"))
        return [daemon["pid"] for daemon in daemons if daemon["role"] == "data"]

    @contextlib.contextmanager
    def mounted(self) -> Iterator[tuple[pathlib.Path, int]]:
        """A new mount, which has nothing cached, and its process ID."""
        place = pathlib.Path(tempfile.mkdtemp(dir=self.top))
        with subprocess.Popen([self.dfs, "mount", place, "--foreground", "--cache", self.top / "cache"],
                              env=self.environment, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE) as mount:
            try:
                assert mount.stderr is not None
                if not any(b"mounted: " in line for line in mount.stderr):
                    raise SystemExit("dfs mount has failed")
                yield place, mount.pid
            finally:
                mount.terminate()


def spent(work: Callable[[], None], groups: list[list[int]], size: int) -> list[tuple[float, float]]:
    """For each group of processes, the figures of its busiest one."""
    before = {pid: threads_of(pid) for group in groups for pid in group}
    work()
    used = {pid: [(ns - old.get(thread, 0)) / size for thread, ns in threads_of(pid).items()]
            for pid, old in before.items()}
    return [max((max(used[pid]), sum(used[pid])) for pid in group) for group in groups]


def write_file(path: pathlib.Path, size: int) -> None:
    piece = os.urandom(MIB)
    with open(path, "wb", buffering=0) as file:
        for _ in range(size // MIB):
            file.write(piece)


def read_file(path: pathlib.Path) -> None:
    with open(path, "rb", buffering=0) as file:
        while file.read(MIB):
            pass


def measure(programs: pathlib.Path, settings: list[str], size: int) -> Figures:
    figures: Figures = {}
    with tempfile.TemporaryDirectory(prefix="dfs-threads-") as top:
        cluster = Cluster(programs, pathlib.Path(top))
        try:
            cluster.run("local", "up", "--data", "3", "--dir", cluster.directory, *(f"--config={s}" for s in settings))
            servers = cluster.data_servers()
            with cluster.mounted() as (place, mount):
                figures["mount, write"], figures["data server, write"] = spent(
                    lambda: write_file(place / "file", size), [[mount], servers], size)
            with cluster.mounted() as (place, mount):
                figures["mount, read"], figures["data server, read"] = spent(
                    lambda: read_file(place / "file"), [[mount], servers], size)
        finally:
            cluster.run("local", "down", "--dir", cluster.directory)
    return figures


def main() -> None:
    options = arguments()
    common = [f"data_transport={options.transport}"]
    baseline = (options.baseline, common) if options.baseline else (options.bin, [*common, "io_threads=1"])
    kinds = [baseline, (options.bin, [*common, "io_threads=4"])]
    runs = [[measure(programs, settings, options.size * MIB) for programs, settings in kinds]
            for _ in range(options.runs)]
    print(f"{'CPU seconds per GB of the file':32}{'busiest thread':>26}{'all threads':>26}")
    print(f"{'':32}" + f"{'baseline':>10}{'threads':>9}{'ratio':>7}" * 2)
    for row in sorted(runs[0][0]):
        cells = ""
        for column in (0, 1):
            old, new = (statistics.median(run[kind][row][column] for run in runs) for kind in (0, 1))
            cells += f"{old:10.2f}{new:9.2f}{new / old:7.2f}"
        print(f"{row:32}{cells}")


if __name__ == "__main__":
    main()
