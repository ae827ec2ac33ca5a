#!/usr/bin/env python3
"""`dfs status` ends by its own timeout whatever is down, and names the cause and the remedy.

The other timeouts of its profile are an hour, far longer than a test waits for a command. So it cannot end by them.
"""

from __future__ import annotations

import json
import os
import signal
import sys
import time

import etcd_rig
import harness
from harness import NEVER_EVICTS, Cluster, expect, wait_until

COVERS = ["apps/cli/admin/cmd_health.c", "apps/common/os/deadline.*", "apps/lib/account.*", "core/client/cause.*",
          "core/meta/dispatch.c"]
TIER = "gate"


def expect_status(cluster: Cluster, codes: tuple[int, ...], *words: str, **keys: object) -> None:
    """Waits until a run with these keys in its profile exits with one of the codes, and has printed all the words."""
    with open(cluster.path("profile.json"), encoding="utf-8") as file:
        profile = {**json.load(file), "request_timeout": "1h", "connect_timeout": "10m", **keys}
    with open(cluster.path("patient.json"), "w", encoding="utf-8") as file:
        json.dump(profile, file)

    def reports() -> bool:
        code, out, err = cluster.dfs("status", "--timeout", "1s", profile=cluster.path("patient.json"), timeout=300)
        shown = harness.without_retries(out + err)
        print(f"    exit {code}: {shown.splitlines()[:3]}")
        return code in codes and all(word in shown for word in words)

    wait_until(reports, 10, f"dfs status says {words}")


def test_servers_are_frozen() -> None:
    with Cluster(data=1, config=(NEVER_EVICTS,)) as cluster:
        cluster.bad(2, "--timeout", "status", "--timeout", "0s")
        for name, words, keys in (("meta", "metadata server at", {}), ("auth", "auth server at", {"token": ""})):
            cluster.kill(name, signal.SIGSTOP)
            try:
                expect_status(cluster, (3,), f"{words} {cluster.setting(name, 'listen')}", f"start dfs-{name}", **keys)
            finally:
                cluster.kill(name, signal.SIGCONT)

        cluster.kill("auth")
        expect_status(cluster, (3,), "Connection refused", "start dfs-auth", token="")
        expect_status(cluster, (1,), "AUTH_AWAY", "start dfs-auth", token_expires_s=int(time.time()) - 60)
        expect("logins are unavailable" in cluster.status()["health"], "the summary in JSON is not \"well\"")


def test_the_start_hangs() -> None:
    """A file that never opens stands for a name server that never answers: neither call can be interrupted."""
    with Cluster(data=1, config=(NEVER_EVICTS,)) as cluster:
        os.mkfifo(cluster.file("never"))
        cluster.bad(3, "name server", "status", "--timeout", "1s", profile=cluster.file("never"))


def test_etcd_has_no_majority() -> None:
    if not etcd_rig.is_installed():
        raise harness.Skipped("no etcd")
    with Cluster(data=1, metadata=2, config=(NEVER_EVICTS,)) as cluster:
        cluster.kill("etcd1")
        cluster.kill("etcd2")
        expect_status(cluster, (1, 3), "shared journal", "start the etcd members")
        for name in ("meta", "meta2"):  # now none has ever led
            cluster.kill(name)
            cluster.up_without_waiting(name)
        expect_status(cluster, (3,), "shared journal", "start the etcd members")
        cluster.up()
        expect_status(cluster, (0,), "well")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
