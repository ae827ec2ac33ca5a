#!/usr/bin/env python3
"""Large files pass through the I/O threads of two mounts, the `dfs` command and four data servers, which fail in turn.

Every file must read back as it was written, no call may fail, and no sanitizer may report anything.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import glob
import os
import random
import signal
import sys
import threading
import time

import harness
from harness import Cluster, expect, wait_until
from mount_rig import Mount, read, skip_without_fuse, write

COVERS = ["net_real/*", "apps/mount/handlers/calls.c", "core/client/frame.c"]
TIER = "soak"

THREADS = 4
MIB = 1 << 20


def io_threads(pid: int) -> list[int]:
    """How often each I/O thread of the process has slept."""
    found = []
    for task in glob.glob(f"/proc/{pid}/task/*/status"):
        try:
            fields = dict(line.split(":\t", 1) for line in read(task).decode().splitlines() if ":\t" in line)
        except OSError:  # the thread has ended
            continue
        if fields.get("Name") == "dfs-io":
            found.append(int(fields["voluntary_ctxt_switches"]))
    return found


class Copier:
    """Writes files through one mount, and reads them through the other."""

    def __init__(self, writer: Mount, reader: Mount, seed: int) -> None:
        self.writer = writer
        self.reader = reader
        self.name = f"file-{seed}"
        self.random = random.Random(seed)
        self.copied = 0

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(0.2):
            content = self.random.randbytes(self.random.randrange(MIB, 24 * MIB))
            with open(self.writer.file(self.name), "wb") as file:
                file.write(content)
            with open(self.reader.file(self.name), "rb", buffering=0) as file:  # abandons its read-ahead
                expect(file.read(MIB) == content[:MIB], f"the beginning of {self.name} is wrong")
            expect(read(self.reader.file(self.name)) == content, f"{self.name} is wrong")
            self.copied += 1

    def run_commands(self, cluster: Cluster, stop: threading.Event) -> None:
        """The same with `dfs put` and `dfs get`."""
        source, target = cluster.file(f"{self.name}.in"), cluster.file(f"{self.name}.out")
        while not stop.wait(0.2):
            content = self.random.randbytes(self.random.randrange(MIB, 24 * MIB))
            write(source, content)
            cluster.good("put", source, f"put-{self.name}")
            cluster.good("get", f"put-{self.name}", target)
            expect(read(target) == content, f"put-{self.name} is wrong")
            os.remove(target)


def inject(cluster: Cluster, name: str, fault: int, seconds: float) -> None:
    if fault == 0:
        for peer in cluster.daemons().values():
            expect(cluster.fault(name, {"reset": {"addr": f"127.0.0.1:{peer['port']}"}}).get("ok"), "reset is refused")
    elif fault == 1:
        cluster.kill(name, signal.SIGSTOP)
        time.sleep(seconds)
        cluster.kill(name, signal.SIGCONT)
    else:
        (cluster.kill if fault == 2 else cluster.stop)(name)
        cluster.up()


def exercise(cluster: Cluster, mounts: list[Mount], seconds: float, seed: int) -> None:
    """Injects each kind of fault at least once, however slow the machine is."""
    chance = random.Random(seed)
    servers = [name for name, daemon in cluster.daemons().items() if daemon["role"] == "data"]
    copiers = [Copier(mounts[0], mounts[1], 2 * seed), Copier(mounts[1], mounts[0], 2 * seed + 1)]
    stop = threading.Event()
    until = time.monotonic() + seconds
    faults = 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(copier.run, stop) for copier in copiers]
        runs.append(pool.submit(Copier(mounts[0], mounts[1], -1 - seed).run_commands, cluster, stop))
        try:
            while (faults < 4 or time.monotonic() < until) and not any(run.done() for run in runs):
                time.sleep(chance.uniform(0, 1))
                inject(cluster, chance.choice(servers), faults % 4, chance.uniform(0.2, 2))
                faults += 1
                before = copiers[0].copied
                wait_until(lambda: copiers[0].copied > before or runs[0].done(), 60, "another file is copied")
        finally:
            stop.set()
        for run in runs:
            run.result()
    print(f"    {faults} faults, {sum(copier.copied for copier in copiers)} files")
    for pids in ([mount.process.pid for mount in mounts if mount.process], [cluster.pid(name) for name in servers]):
        threads = [io_threads(pid) for pid in pids]
        expect(all(len(each) == THREADS for each in threads), f"not every process has {THREADS} I/O threads: {threads}")
        expect(sum(map(sum, threads)) > 10 * THREADS * len(pids), f"the I/O threads were hardly used: {threads}")


def run_with(transport: str, seconds: float, seed: int) -> None:
    print(transport, flush=True)
    config = [harness.NEVER_EVICTS, f"io_threads={THREADS}", f"data_transport={transport}", "trash_keep=5s"]
    with Cluster(data=4, config=config, faults=True) as cluster:
        # libfuse does not free its copy of the mount point's name.
        write(cluster.file("leaks"), b"leak:fuse_session_mount\n")
        os.environ["LSAN_OPTIONS"] = f"suppressions={cluster.file('leaks')}:print_suppressions=0"
        try:
            with Mount(cluster, name="a") as a, Mount(cluster, name="b") as b:
                exercise(cluster, [a, b], seconds, seed)
            cluster.good("local", "down", "--dir", cluster.dir)
        finally:
            del os.environ["LSAN_OPTIONS"]
            for log in glob.glob(cluster.path("*.log")) + glob.glob(cluster.file("*.log")):
                text = read(log).decode(errors="replace")
                at = max(text.find(word) for word in ("Sanitizer", "runtime error:", "assertion failed"))
                expect(at < 0, f"{log}: {text[max(at - 200, 0):at + 6000]}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=0, help="how long faults are injected (default: one of each)")
    parser.add_argument("--seed", type=int, default=1, help="for the files and the faults (default 1)")
    options = parser.parse_args()
    skip_without_fuse()
    harness.end_in_order()
    for transport in ("tls", "sealed", "plain"):
        run_with(transport, options.seconds / 3, options.seed)
    return 0


if __name__ == "__main__":
    sys.exit(main())
