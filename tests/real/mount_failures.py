#!/usr/bin/env python3
"""Three hosts share databases, counters, a log and a Git repository while mounts and the leader are killed or stopped.

Nothing that was acknowledged may be lost or repeated. A program may get an error only on a host that was killed or has
lost its session. The programs are in mount_workloads.py.
"""

from __future__ import annotations

import argparse
import collections
import contextlib
import itertools
import json
import math
import os
import random
import signal
import subprocess
import sys
import time
from typing import Any

import etcd_rig
import harness
from harness import COMMAND_S, Cluster, expect, wait_until
from mount_rig import Mount, end_silent_sessions, read, skip_without_fuse, write
from mount_workloads import WORKLOADS, Events, remove_stale_lock_files
from two_metadata import killed

COVERS = ["apps/mount/*", "core/files/*", "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*", "tests/real/mount_workloads.py"]
TIER = "soak"

HOSTS = 3

# Not the mount point itself, where programs would write to the local disk while the mount is down.
TOP = "work"


class Boot:
    """The workers of one host, from their start until the host is killed or the test ends."""

    def __init__(self, cluster: Cluster, mount: Mount, name: str) -> None:
        self.name = name
        self.logs = {workload: cluster.file(f"{name}-{workload}.events") for workload in WORKLOADS}
        self.errors_allowed_from = math.inf
        self.workers = []
        for workload, log in self.logs.items():
            write(log, b"")
            self.workers.append(subprocess.Popen(
                [sys.executable, "-c", "import mount_workloads; mount_workloads.work()", workload, cluster.file("stop"),
                 mount.file(TOP, workload), name, log, cluster.file("gate")],
                env={**os.environ, "PYTHONPATH": os.path.dirname(os.path.abspath(__file__))}, start_new_session=True))

    def allow_errors(self) -> None:
        self.errors_allowed_from = min(self.errors_allowed_from, time.monotonic())

    def kill(self) -> None:
        for worker in self.workers:
            if worker.poll() is None:
                os.killpg(worker.pid, signal.SIGKILL)

    def events(self, workload: str) -> list[tuple[float, str, Any]]:
        return [json.loads(line) for line in read(self.logs[workload]).split(b"\n")[:-1]]


class Run:
    def __init__(self, stack: contextlib.ExitStack, seed: int) -> None:
        self.stack = stack
        self.random = random.Random(seed)
        metadata = 3 if etcd_rig.is_installed() else 1
        config = [harness.NEVER_EVICTS, *(["mount_mode=private"] if seed % 4 == 0 else [])]
        self.cluster = stack.enter_context(Cluster(data=3, metadata=metadata, config=config))
        self.mounts = [stack.enter_context(Mount(self.cluster, name=f"host{host}")) for host in range(HOSTS)]
        for name, workload in WORKLOADS.items():
            os.makedirs(self.mounts[0].file(TOP, name))
            workload.set_up(self.mounts[0].file(TOP, name))
        self.healthy = 0  # a host that the last fault did not hit
        self.next_cleanup = 0.0
        self.boots: list[Boot] = []
        self.current = [self.boot(host) for host in range(HOSTS)]

    def boot(self, host: int) -> Boot:
        self.boots.append(Boot(self.cluster, self.mounts[host], f"host{host}.{len(self.boots)}"))
        self.stack.callback(self.boots[-1].kill)
        return self.boots[-1]

    def events(self, workload: str) -> Events:
        found = collections.defaultdict(list)
        for boot in self.boots:
            for when, kind, value in boot.events(workload):
                is_wrong = kind == "wrong" or (kind == "error" and when < boot.errors_allowed_from)
                expect(not is_wrong, f"{workload} on {boot.name}: {value}")
                found[kind].append(value)
        return found

    def wait_for_progress(self) -> None:
        def has_progressed(workload: str) -> bool:
            for boot in self.current:
                expect(all(worker.poll() is None for worker in boot.workers), f"a worker of {boot.name} has exited")
            for mount in self.mounts:
                expect(mount.process.poll() is None, f"{mount.path} has exited with {mount.process.returncode}")
            # Repeatedly, because a fenced program may fail and leave its lock file later.
            if time.monotonic() > self.next_cleanup:
                remove_stale_lock_files(self.mounts[self.healthy].file(TOP), self.cluster.file("gate"))
                self.next_cleanup = time.monotonic() + 10
            return len(self.events(workload)["done"]) > before[workload]

        before = {workload: len(self.events(workload)["done"]) for workload in WORKLOADS}
        self.next_cleanup = 0.0
        for workload in WORKLOADS:
            wait_until(lambda: has_progressed(workload), 20, f"{workload} makes progress")

    def kill_host(self, host: int) -> None:
        self.current[host].allow_errors()
        self.mounts[host].kill()
        self.current[host].kill()
        for worker in self.current[host].workers:
            worker.wait(timeout=COMMAND_S)
        end_silent_sessions(self.cluster, running=HOSTS - 1)
        self.mounts[host].start()
        self.current[host] = self.boot(host)

    @contextlib.contextmanager
    def stopped(self, host: int):
        self.mounts[host].send(signal.SIGSTOP)
        try:
            yield
            time.sleep(self.random.uniform(1, 4))  # leases last 2 s
        finally:
            self.mounts[host].send(signal.SIGCONT)

    def pause_host(self, host: int) -> None:
        with self.stopped(host):
            pass

    def fence_host(self, host: int) -> None:
        """The other hosts take over its locks, and then it resumes in the middle of its work."""
        with self.stopped(host):
            self.current[host].allow_errors()
            end_silent_sessions(self.cluster, running=HOSTS - 1)

    def kill_leader(self, _: int) -> None:
        if self.cluster.metadata > 1:
            killed(self.cluster)
        else:
            self.cluster.kill("meta")
            self.cluster.up()

    def inject_faults(self, seconds: float) -> None:
        """Each kind at least once, however slow the machine is."""
        faults = [self.kill_host, self.pause_host, self.fence_host, self.kill_leader]
        start = time.monotonic()
        self.wait_for_progress()
        for count in itertools.count():
            if count >= len(faults) and time.monotonic() > start + seconds:
                return
            if count % len(faults) == 0:
                self.random.shuffle(faults)
            time.sleep(self.random.uniform(1, 3))
            fault, host = faults[count % len(faults)], self.random.randrange(HOSTS)
            print(f"{time.monotonic() - start:6.1f} s  {fault.__name__} {host}", flush=True)
            fault(host)
            self.healthy = (host + 1) % HOSTS
            self.wait_for_progress()

    def check(self) -> None:
        write(self.cluster.file("stop"), b"")
        for boot in self.current:
            codes = [worker.wait(timeout=COMMAND_S) for worker in boot.workers]
            expect(not any(codes), f"the workers of {boot.name} exited with {codes}")
        for name, workload in WORKLOADS.items():
            events = self.events(name)
            for mount in self.mounts:
                workload.check(mount.file(TOP, name), events)
            print(f"{name}: {len(events['done'])} acknowledged, {len(events['error'])} errors after faults")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="how long faults are injected (default 60)")
    parser.add_argument("--seed", type=int, default=1, help="for the order of the faults (default 1); "
                        "multiples of 4 use the private mode")
    options = parser.parse_args()
    skip_without_fuse()
    harness.end_in_order()
    with contextlib.ExitStack() as stack:
        run = Run(stack, options.seed)
        try:
            run.inject_faults(options.seconds)
            run.check()
        except BaseException:
            for mount in run.mounts:
                print(f"{mount.log_file}:\n{mount.log()[-2000:]}")
            raise
    return 0


if __name__ == "__main__":
    sys.exit(main())
