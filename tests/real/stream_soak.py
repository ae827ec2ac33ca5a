#!/usr/bin/env python3
"""The streamed journal under power cuts, kills and pauses. Needs root, loop devices, FUSE and etcd.

A power cut shuts down the file systems of metadata servers without a flush. etcd keeps running, but has no batches.
"""

from __future__ import annotations

import contextlib
import os
import random
import signal
import sys
import time

import harness
from disk_rig import Disk, own_disk
from etcd_rig import is_installed
from harness import Cluster, expect, run, wait_until
from mount_rig import Mount, skip_without_fuse
from packs_soak import NO_SYNCS
from stream import CONFIG, SERVERS, Writer, await_roles

CUTS = 50
KILLS = 100
QUICK = [*CONFIG, "lead_timeout=1s"]


def cut_power(cluster: Cluster, disks: dict[str, Disk], names: tuple[str, ...]) -> None:
    for name in names:
        disks[name].cut_power()
    for name in names:
        with contextlib.suppress(ProcessLookupError):
            cluster.kill(name)
    for name in names:
        disks[name].reboot()


def start(cluster: Cluster, name: str, syncs: bool = True) -> None:
    if not syncs:
        os.environ["LD_PRELOAD"] = cluster.file("no-syncs.so")
    cluster.up_without_waiting(name)
    os.environ.pop("LD_PRELOAD", None)


def power_cuts(cuts: int, standbys_sync: bool) -> None:
    """Every fifth cut takes all servers, and the leader stays down until the standbys have shown every change."""
    with Cluster(data=1, metadata=3, config=QUICK) as cluster, contextlib.ExitStack() as stack:
        disks = {name: stack.enter_context(own_disk(cluster, name, "ext4", 300)) for name in SERVERS}
        cluster.up()
        writer = stack.enter_context(Writer(stack.enter_context(Mount(cluster))))
        if not standbys_sync:
            expect(run("cc", "-shared", "-xc", "-o", cluster.file("no-syncs.so"), "-", stdin=NO_SYNCS)[0] == 0, "cc")
            for role, name in await_roles(cluster).items():
                if role != "leader":
                    cluster.stop(name)
                    start(cluster, name, syncs=False)
                    writer.await_progress()
        for cut in range(cuts):
            leader = await_roles(cluster)["leader"]
            writer.await_progress(random.randint(20, 60))
            names = SERVERS if cut % 5 == 0 else tuple(random.sample(SERVERS, random.randint(1, 3)))
            late = (leader,) if cut % 5 == 0 else ()
            cut_power(cluster, disks, names)
            for name in set(names) - set(late):
                start(cluster, name)
            if not standbys_sync:
                wait_until(lambda: any("has lost a part of its journal" in cluster.log(name) for name in SERVERS), 30,
                           "the standby notices its loss")
                start(cluster, leader)  # the writer waits for a leader
                raise harness.Failed("lost: the in-sync standby lacks committed changes")
            writer.await_progress()
            writer.check(cluster)
            for name in late:
                start(cluster, name)
        print(f"    {cuts} cuts, {len(writer.made)} changes")


def test_power_cuts() -> None:
    power_cuts(CUTS, standbys_sync=True)


def test_power_cut_without_syncs() -> None:
    try:
        power_cuts(1, standbys_sync=False)
    except harness.Failed as failure:
        expect(str(failure).startswith("lost: "), str(failure))


def test_kills_and_pauses() -> None:
    """A control host is a metadata server with its etcd member."""
    with Cluster(data=1, metadata=3, config=QUICK) as cluster, Mount(cluster) as mount, Writer(mount) as writer:
        members = sorted(name for name, daemon in cluster.daemons().items() if daemon["role"] == "etcd")
        await_roles(cluster)
        for _ in range(KILLS):
            host = random.choice(list(zip(SERVERS, members, strict=True)))
            number = random.choice((signal.SIGKILL, signal.SIGSTOP))
            for name in host:
                cluster.kill(name, number)
            time.sleep(random.uniform(0, 2))
            for name in host if number == signal.SIGSTOP else ():
                cluster.kill(name, signal.SIGCONT)
            if number == signal.SIGKILL:
                cluster.up()
            writer.await_progress()
            writer.check(cluster)
        print(f"    {KILLS} kills and pauses, {len(writer.made)} changes")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]) if is_installed() else harness.SKIPPED)
