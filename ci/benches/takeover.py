#!/usr/bin/env python3
"""Two metadata servers and three members of etcd on this host.

    ci/benches/takeover.py [--bin DIR] [--files N] [--runs 3]

Goals: from the loss of the leading server to the first PUT that succeeds 5 s after SIGKILL, 10 s after SIGSTOP, 1 s after a clean stop. Small files: half the rate of a
cluster whose journal is local, or more, and 5 ms more for one at a time, or less.
"""

import argparse
import json
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile
import time

KEPT = 4096  # bytes of a small file


class Cluster:
    """A cluster by `dfs local`."""

    def __init__(self, programs: pathlib.Path, top: pathlib.Path, metadata: int) -> None:
        self.dfs = programs.resolve() / "dfs"
        self.programs = programs.resolve()
        self.dir = top / f"metadata-{metadata}"
        self.metadata = metadata
        self.environment = {**os.environ, "DFS_PROFILE": str(self.dir / "profile.json")}

    def __enter__(self) -> "Cluster":
        self.up()
        return self

    def __exit__(self, *_: object) -> None:
        self.run("local", "down", "--dir", self.dir)

    def up(self) -> None:
        self.run("local", "up", "--data", "3", "--metadata", str(self.metadata), "--dir", self.dir)

    def run(self, *command: str | pathlib.Path) -> str:
        done = subprocess.run([self.dfs, *command], env=self.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise SystemExit(f"dfs {' '.join(map(str, command))}: {done.stderr}")
        return done.stdout

    def pid(self, name: str) -> int:
        return int((self.dir / f"{name}.pid").read_text())

    def leader(self) -> str:
        """The name of the server that leads, by the address in `dfs status`."""
        done = subprocess.run([self.dfs, "status", "--json"], env=self.environment, capture_output=True, text=True, check=False)
        address = next(server["address"] for server in json.loads(done.stdout)["metadata"] if server["leads"])
        return next(name for name in ("meta", "meta2") if json.loads((self.dir / f"{name}.json").read_text())["listen"].endswith(address.rsplit(":", 1)[1]))


def small_files(cluster: Cluster, folder: pathlib.Path, count: int) -> tuple[float, float]:
    """Files a second with many at a time, and the median of one at a time in ms."""
    started = time.monotonic()
    cluster.run("put", "-r", folder, f"rate-{started}")
    rate = count / (time.monotonic() - started)
    times = []
    for number in range(50):
        started = time.monotonic()
        cluster.run("put", folder / "0", f"one/{number}")
        times.append(time.monotonic() - started)
    return rate, 1000 * statistics.median(times)


def first_put(cluster: Cluster, folder: pathlib.Path, number: int) -> float:
    """Seconds from the signal to the first PUT that succeeds."""
    name = cluster.leader()
    process = cluster.pid(name)
    started = time.monotonic()
    os.kill(process, number)
    cluster.run("put", folder / "0", f"after/{started}")
    took = time.monotonic() - started
    if number == signal.SIGSTOP:
        os.kill(process, signal.SIGCONT)
    time.sleep(1)
    cluster.up()
    time.sleep(5)  # the one that was lost follows again
    return took


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path, default=pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin"))
    parser.add_argument("--files", type=int, default=100000, help="that the cluster has when servers are lost")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dfs-takeover-") as scratch:
        top = pathlib.Path(scratch)
        folder = top / "small"
        folder.mkdir()
        for number in range(2000):
            (folder / str(number)).write_bytes(os.urandom(KEPT))
        with Cluster(options.bin, top, 1) as alone, Cluster(options.bin, top, 2) as two:
            figures = {cluster.metadata: [small_files(cluster, folder, 2000) for _ in range(options.runs)] for cluster in (alone, two)}
            for metadata, found in figures.items():
                rate, one = (statistics.median(values) for values in zip(*found))
                print(f"{'local' if metadata == 1 else 'shared'} journal: {rate:.0f} files of {KEPT} bytes a second; one at a time {one:.1f} ms", flush=True)
        with Cluster(options.bin, top, 2) as two:
            for number in range(0, options.files, 2000):
                two.run("put", "-r", folder, f"many/{number}", "--durability", "async")
            for name, number in (("SIGKILL", signal.SIGKILL), ("SIGSTOP", signal.SIGSTOP), ("SIGTERM", signal.SIGTERM)):
                times = [first_put(two, folder, number) for _ in range(options.runs)]
                print(f"{name}: first PUT after {', '.join(f'{one:.1f}' for one in times)} s, with {options.files} files", flush=True)


if __name__ == "__main__":
    main()
