#!/usr/bin/env python3
"""dfs local up restarts a metadata server that was killed."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time

import harness
from harness import Cluster, expect, program

COVERS = ["apps/cli/local/cmd_local.c"]
TIER = "gate"


def test_restart() -> None:
    with Cluster(data=4, config=[harness.EVICTS]) as cluster:
        cluster.good("node", "drain", "d1")  # which is never ACTIVE again
        stopped = cluster.pid("meta")
        os.kill(stopped, signal.SIGSTOP)  # as one that is exiting, it looks alive at first
        with subprocess.Popen([program("dfs"), "local", "up", "--dir", cluster.dir], stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE) as up:
            time.sleep(0.5)
            os.kill(stopped, signal.SIGKILL)
            _, err = up.communicate(timeout=harness.COMMAND_S)
        expect(up.returncode == 0, f"local up: exit {up.returncode}: {err.decode()}")
        expect(cluster.states()["d1"] == "DRAINING", f"{cluster.states()}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
