#!/usr/bin/env python3
"""`dfs status` ends by its own timeout whatever is down, and names the cause and the remedy.

The other timeouts of its profile are an hour, far longer than a test waits for a command. So it cannot end by them.
"""

from __future__ import annotations

import json
import os
import pathlib
import signal
import sys
import time

import control
import etcd_rig
import harness
import ports
from harness import NEVER_EVICTS, Cluster, expect, wait_until

COVERS = ["apps/cli/admin/cmd_health.c", "apps/common/os/deadline.*", "apps/lib/account.*", "core/client/cause.*",
          "core/meta/dispatch.c", "apps/cli/admin/data_reach.*", "apps/cli/admin/status_*", "apps/common/log*",
          "apps/common/status/agent.*"]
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


def test_a_data_server_is_closed_to_this_host() -> None:
    """Its heartbeats arrive, and it has no peer that could notice."""
    with Cluster(data=1, config=("replication=1", NEVER_EVICTS)) as cluster:
        closed = f"127.0.0.1:{ports.reserve()[0]}"
        cluster.stop("d1")
        cluster.set("d1", "advertise", closed)
        cluster.up_without_waiting("d1")
        wait_until(lambda: cluster.checks() == ["DATA_UNREACHABLE"], 10, "the status fails")
        status = cluster.status()
        (check,) = status["problems"]
        expect([(each["name"], each["address"]) for each in check["servers"]] == [("d1", closed)], f"{check}")
        expect(check["severity"] == "critical" and status["health"] == check["text"], f"{status}")
        expect_status(cluster, (1,), f"cannot connect to 1 of 1 data server: d1 ({closed})", "firewall")

        cluster.bad(2, "NO_FAILOVER", "config", "set", "acknowledged_checks", "LOST_BLOCKS")
        cluster.good("config", "set", "acknowledged_checks", "data_unreachable,", "NO_BACKUP")
        expect(cluster.good("config", "get", "acknowledged_checks") == b"DATA_UNREACHABLE,NO_BACKUP\n", "the setting")
        expect_status(cluster, (0,), "well", "note     DATA_UNREACHABLE is acknowledged", closed)
        cluster.good("config", "set", "acknowledged_checks", "none")
        expect(cluster.checks() == ["DATA_UNREACHABLE"], "the check fails again")


def test_refused_tokens_are_logged_once() -> None:
    with Cluster(data=1, config=(NEVER_EVICTS,)) as cluster:
        cluster.status()
        cluster.kill("auth")
        for _ in range(3):
            expect_status(cluster, (3,), token="a.b.c", token_expires_s=int(time.time()) + 3600)
        lines = [line for line in cluster.log("meta").splitlines() if "token_refused" in line]
        expect(len(lines) in (1, 2) and "127.0.0.1:" in lines[0], f"{lines}")


def test_the_agent_explains_an_outage() -> None:
    if not etcd_rig.is_installed():
        raise harness.Skipped("no etcd")
    with control.Site() as site:
        host = site.start()
        host.kill("control")
        findings = pathlib.Path(host.etc, "meta.json.findings")

        def status(*options: str) -> tuple[int, str]:
            findings.write_text("etcd has lost its data; run dfs control recover\n\nan \x1b[2J escape\n")
            code, out, err = harness.run(harness.program("dfs"), "status", "--config-dir", host.etc, *options)
            return code, out.decode() if "--json" in options else harness.without_retries(out + err)

        wait_until(lambda: "agent    etcd has lost its data" in status()[1], 10, "the findings appear with a leader")
        host.kill("meta")
        code, text = status("--timeout", "1s")
        expect(code == 3 and "\n  etcd has lost its data; run dfs control recover\n" in text, text)
        expect("Connection refused" in text and "start dfs-meta" not in text and "\x1b" not in text, text)
        code, text = status("--timeout", "1s", "--json")
        expect(code == 3 and len(json.loads(text)["agent_findings"]) == 2, text)
        os.utime(findings, (0, 0))
        err = harness.run(harness.program("dfs"), "status", "--config-dir", host.etc, "--timeout", "1s")[2]
        expect(b"start dfs-meta" in err and b"etcd has lost" not in err, f"old findings lapse: {err.decode()}")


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
