#!/usr/bin/env python3
"""Servers keep their identity through wrong clocks, expired certificates, and lost disks."""

from __future__ import annotations

import glob
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

import harness
from harness import COMMAND_S, expect, program, run, wait_until
from setup import Site

COVERS = ["apps/cli/setup/cmd_join.c", "apps/cli/setup/cmd_ca.c", "apps/cli/admin/host_session.*",
          "apps/common/auth/renewal.*", "apps/common/auth/roster.*", "core/auth/enroll.*", "net_real/ca.*"]
TIER = "gate"

DAY_S = 86400
FAKETIME = next(iter(glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")), "")


def start_cluster(site: Site, *disks: str) -> None:
    site.init()
    site.start_first_host()
    for name in disks:
        site.join(name, "--name", name, "--zone", "zone-" + name)
        site.start_data(name)
    site.login()
    wait_until(lambda: site.active() == len(disks), 30, "the data servers are active")


def nodes(site: Site) -> dict[str, tuple[str, str]]:
    listed = json.loads(site.dfs("ca", "list", "--json", "--config", site.path("first", "auth.json")))
    return {node["name"]: (node["node"], node["zone"]) for node in listed}


def days_left(site: Site, *names: str) -> float:
    end_ms: int = json.loads(site.dfs("ca", "show", site.path(*names), "--json").splitlines()[-1])["expires_ms"]
    return (end_ms / 1000 - time.time()) / DAY_S


def configure(site: Site, lifetime: str) -> None:
    file = pathlib.Path(site.path("first", "auth.json"))
    file.write_text(json.dumps({**json.loads(file.read_text()), "certificate_lifetime": lifetime}))


def wrong_clock(days: int) -> dict[str, str]:
    """The environment of a program whose clock is ahead."""
    return {"LD_PRELOAD": FAKETIME, "FAKETIME": f"{days:+}d", "DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0"}  # or every timed wait for a condition variable ends at once


def restart(site: Site, day: int, *disks: str) -> None:
    """Stops all servers, and starts the first host and `disks` with clocks that are `day` days ahead."""
    for name in reversed(list(site.processes)):
        site.stop(name)
    for name in ("auth", "meta", *disks):
        config = site.path("host-" + name if name in disks else "first", name + ".json")
        with open(site.path(name + ".log"), "wb") as log:
            site.processes[name] = subprocess.Popen(
                [program("dfs-data" if name in disks else "dfs-" + name), "--config", config], stdout=log, stderr=log,
                stdin=subprocess.DEVNULL, env=os.environ | (wrong_clock(day) if day else {}), start_new_session=True)


def wait_for_start(site: Site, *names: str) -> None:
    for name in names:
        wait_until(lambda: site.has_started(name), 60, f"{name} starts")


def test_a_cluster_survives_years_off_and_a_wrong_clock() -> None:
    """Four years ahead are the same as four years off, until the clock is corrected."""
    if not FAKETIME:
        raise harness.Skipped("needs libfaketime")
    with Site() as site:
        start_cluster(site, "disk1", "stolen")
        expect(364 < days_left(site, "first", "meta.pem") < 366, "the first host's certificates last a year")
        site.stop("stolen")
        site.dfs("node", "forget", "stolen", "--revoke")
        before = nodes(site)

        restart(site, 1461, "disk1", "stolen")
        wait_for_start(site, "auth", "meta", "disk1")
        expect(site.processes.pop("stolen").wait(timeout=COMMAND_S) != 0, "the revoked server does not start")
        expect(b"was revoked" in site.log("stolen") and b"dfs ca issue data --node" in site.log("stolen"),
               f"it names the reason and the remedy: {site.log('stolen')!r}")
        expect(days_left(site, "host-stolen", "stolen.pem") < 366, "it got no certificate")
        expect(days_left(site, "host-disk1", "disk1.pem") > 1461, "the other server got one")

        restart(site, 0, "disk1")
        wait_for_start(site, "auth", "meta", "disk1")
        wait_until(lambda: site.active() == 1, 30, "the cluster works with the right time")
        expect(nodes(site) == before, "the identities are the same")

        # A clock that is far behind must not cost a good certificate.
        kept = harness.digest(site.path("first", "auth.pem"))
        restart(site, -3000)
        expect(site.processes.pop("auth").wait(timeout=COMMAND_S) != 0, "the auth server does not start")
        expect(b"Check the clocks" in site.log("auth"), f"it names the clock: {site.log('auth')!r}")
        expect(harness.digest(site.path("first", "auth.pem")) == kept, "its certificate is unchanged")


def test_a_short_lifetime_is_renewed() -> None:
    with Site() as site:
        site.init()
        configure(site, "1m")
        site.dfs("ca", "renew", site.path("first", "auth.json"))
        site.start_first_host()
        site.join("disk1")
        files = {"auth": site.path("first", "auth.pem"), "disk1": site.path("host-disk1", "disk1.pem")}
        before = {name: harness.digest(file) for name, file in files.items()}
        site.start_data("disk1")
        for name, file in files.items():
            wait_until(lambda: b"reloaded the log level" in site.log(name), 120, f"{name} reads a new certificate")
            expect(harness.digest(file) != before[name], f"{name} has a new certificate")
            expect(site.log(name).count(b"valid until") == 1, f"{name} renewed it once")


def test_disks_are_adopted_and_replaced() -> None:
    with Site() as site:
        def token(name: str) -> str:
            return site.dfs("cluster", "token", "--config-dir", site.path("first"), "--replace", name).decode().strip()

        def states() -> dict[str, str]:
            return {node["name"]: node["state"] for node in json.loads(site.dfs("node", "list", "--json"))}

        def stop(name: str) -> None:
            site.stop(name)
            wait_until(lambda: states()[name] != "ACTIVE", 30, f"{name} has left")
            time.sleep(1)  # the auth server may reuse the previous list for this long

        start_cluster(site, "disk1", "disk2", "disk3")
        site.dfs("put", __file__, "file")
        before = nodes(site)
        tokens = {name: token(name) for name in before}
        site.dfs("cluster", "token", "--config-dir", site.path("first"), "--replace", "x", code=3, says="no data")
        site.join("other", "--replace", token=tokens["disk1"], code=3, says="is running")
        for name in before:
            stop(name)

        # The system disk is lost.
        shutil.rmtree(site.path("host-disk1"))
        site.join("disk1", code=2, says=f"dfs cluster token --replace {before['disk1'][0]}")
        site.join("disk1", "--replace", code=2, says="requires a token for that server")
        site.join("disk1", "--replace", token=tokens["disk2"], code=2, says="other than the token's")
        site.join("disk1", token=tokens["disk1"], code=2, says="add --replace")
        site.join("disk1", "--replace", "--name", "disk1", "--zone", "zone-disk1", token=tokens["disk1"])
        site.start_data("disk1")
        wait_until(lambda: site.active() == 1, 30, "the adopted disk is active")
        expect(site.dfs("get", "file", "-") == pathlib.Path(__file__).read_bytes(), "it alone serves the file")

        # A data disk has failed.
        shutil.rmtree(site.path("disk2"))
        site.join("disk2", "--replace", token=tokens["disk2"])
        site.start_data("disk2")
        wait_until(lambda: site.active() == 2, 30, "the new disk is active")
        expect(nodes(site) == before, "IDs, names and zones are the same")

        site.dfs("node", "forget", "disk3", "--revoke")
        time.sleep(1)
        site.join("disk3", "--replace", token=tokens["disk3"], code=3, says="was revoked")
        wait_until(lambda: any(node["name"] == "disk2" and node["blocks"] == 1
                               for node in json.loads(site.dfs("node", "list", "--json"))),
                   120, "the new disk is refilled")


def test_a_replaced_host_stays_out() -> None:
    with Site() as site:
        start_cluster(site, "old")
        site.dfs("config", "set", "replication", "1")
        site.dfs("put", __file__, "file")
        site.stop("old")
        wait_until(lambda: site.active() == 0, 30, "the server has left")
        site.dfs("node", "drain", "old")
        time.sleep(1)  # tenures are dated in seconds
        token = site.dfs("cluster", "token", "--config-dir", site.path("first"), "--replace", "old",
                         says="last replicas of 1 blocks").decode().strip()
        site.join("new", "--replace", "--name", "new", token=token, says="the old disk may hold the last replicas")
        site.start_data("new")
        wait_until(lambda: site.active() == 1, 30, "the replacement is active, and is not drained")
        for name in ("old", "new"):
            site.dfs("ca", "renew", site.path("host-" + name, name + ".json"))
        site.stop("new")
        site.start_data("old")
        wait_until(lambda: b"was replaced" in site.log("old"), 30, "the old host is told")
        site.stop("old")  # both have the same port
        site.start_data("new")
        wait_until(lambda: site.active() == 1 and list(nodes(site)) == ["new"], 30, "the renewed replacement joins")


def test_a_host_name_that_maps_to_loopback_is_not_advertised() -> None:
    if run("unshare", "--map-root-user", "--mount", "--net", "ip", "link", "add", "type", "veth")[0] != 0:
        raise harness.Skipped("needs namespaces")
    with Site() as site:
        script = """set -e; cd "$1"; PATH=$2:$PATH
            ip link set lo up; ip link add eth0 type veth; ip address add 10.9.0.1/24 dev eth0; ip link set eth0 up
            echo 127.0.1.1 meta1 > hosts; mount --bind hosts /etc/hosts
            echo root:x:0:0::/:/bin/sh > passwd; mount --bind passwd /etc/passwd
            dfs cluster init --address meta1 --config-dir etc --data-dir var > /dev/null
            token=$(dfs cluster token --config-dir etc)
            dfs-auth --config etc/auth.json 2> log & trap "kill $!" EXIT
            until grep -q started log; do sleep 0.1; done
            dfs node join meta1 --token "$token" --disk disk1 --config-dir etc --json
            ip address add 10.8.0.1/24 dev eth0
            dfs node join meta1 --token "$token" --disk disk2 --config-dir etc"""
        code, out, err = run("unshare", "--map-root-user", "--mount", "--net", "bash", "-c", script, "-", site.top,
                             os.path.dirname(program("dfs")))
        expect(code == 2 and b"with --address" in err, f"of two addresses, none is guessed: {code} {err!r}")
        config = json.loads(pathlib.Path(site.path("etc", "disk1.json")).read_text())
        expect(json.loads(out)["address"] == "10.9.0.1:7402" and "advertise" not in config,
               f"the only address is used, but not fixed: {out!r} {config}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
