#!/usr/bin/env python3
"""Power cuts while blocks are converted to shards and back. Needs root and loop devices.

Each cut shuts down the file systems of all servers at once, without a flush of their journals.
"""

from __future__ import annotations

import contextlib
import os
import random
import signal
import sys
import time

import harness
from disk_rig import own_disk
from erasure_rig import CONFIG, expect_tree, form_hosts, label, put_tree, stored_bytes, wait_converted
from harness import Cluster, expect, wait_until

CUTS = 30
SIZES = [2_000_000] * 12


def test_power_cuts_during_conversions() -> None:
    config = (CONFIG[0], "rebalance_bandwidth=10MB/s", "repair_grace=0s", "heartbeat_interval=500ms")
    with Cluster(data=6, config=config) as cluster, contextlib.ExitStack() as stack:
        form_hosts(cluster)
        names = [*cluster.data_servers(), "meta"]
        disks = [stack.enter_context(own_disk(cluster, name, "ext4", 400 if name == "meta" else 80)) for name in names]
        cluster.up()
        files = put_tree(cluster, "cold", *SIZES)
        label(cluster, "cold")
        to_shards = True
        for _ in range(CUTS):
            if stored_bytes(cluster, not to_shards) < sum(SIZES) / 3:
                to_shards = not to_shards
                cluster.good("storage", "set", "cold", "coded" if to_shards else "replicated", "--yes")
            before = stored_bytes(cluster, not to_shards)
            wait_until(lambda: stored_bytes(cluster, not to_shards) < before, 120, "the old form is being deleted")
            time.sleep(random.uniform(0, 0.2))
            for disk in disks:
                disk.cut_power()
            for name in names:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(cluster.pid(name), signal.SIGKILL)
            for disk in disks:
                disk.reboot()
            cluster.up()
            expect_tree(cluster, "cold", files)
        cluster.good("storage", "set", "cold", "coded", "--yes")
        wait_converted(cluster)
        code, out, err = cluster.dfs("fsck", "--deep")
        expect(code == 0, out + err)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
