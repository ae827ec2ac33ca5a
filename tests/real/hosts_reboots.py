#!/usr/bin/env python3
"""Three hosts are rebooted in turn, and then killed in turn, each while it is the leader.

A fourth host works through a mount and S3, without retries. Prints the longest operations.
"""

from __future__ import annotations

import ctypes
import itertools
import json
import os
import pathlib
import sys
import time
from collections.abc import Callable

import harness
from harness import expect, wait_until
from hosts import PACKAGES, active, set_up
from hosts_control import add_control_hosts, move_leader, status
from hosts_failover import Load, check_loads, longest_stall
from hosts_rig import Host, Site, sh
from s3_harness import Client, Connection

HOSTS = ("meta1", "meta2", "meta3")
SLOW_PIECES = 24
PIECE = os.urandom(500_000)


class InnerClient(Client):
    """Connects from the network of the gateway's host."""

    space = ""

    def connect(self) -> Connection:
        with open(f"/run/netns/{self.space}", "rb") as network:
            expect(ctypes.CDLL(None).setns(network.fileno(), 0) == 0, "this thread enters the host's network")
        return super().connect()


def start_gateway(site: Site) -> Client:
    first, host = site["meta1"], site["client1"]
    host.run("umask 077 && echo gateway-password >/var/lib/dfs-s3/password")
    first.run("dfs-auth gateway add gw --root /load", stdin="gateway-password\n")
    key = json.loads(first.run("dfs-auth access add admin --json"))
    profile = {"auth": "meta1:7400", "metadata": "meta1:7401", "ca": "ca.pem", "user": "gw",
               "password_file": "password"}
    host.run("cat >/var/lib/dfs-s3/ca.pem", stdin=first.run("cat /etc/dfs/ca.pem"))
    host.run("cat >/var/lib/dfs-s3/profile.json", stdin=json.dumps(profile))
    host.run("cat >/etc/dfs/s3.json", stdin='{"listen": "127.0.0.1:7480"}')
    host.run("chown dfs-s3: /var/lib/dfs-s3/* && chmod 600 /var/lib/dfs-s3/*")
    host.run("dfs mkdir -p load/load && systemctl enable --now dfs-s3")
    InnerClient.space = host.space
    return InnerClient("127.0.0.1:7480", key["key"], key["secret"])


def slow_upload(s3: Client) -> Callable[[str, bytes], None]:
    """Each call sends a piece of a large object, so that every outage interrupts an upload that cannot start again."""
    turns = itertools.cycle(range(SLOW_PIECES))
    connections: list[Connection] = []

    def send(path: str, data: bytes) -> None:
        turn = next(turns)
        if turn == 0:
            connections.append(s3.connect())
            connections[0].send(s3.head("PUT", "/load/large", PIECE * SLOW_PIECES))
        connections[0].send(PIECE)
        if turn == SLOW_PIECES - 1:
            with connections.pop() as connection:
                connection.read("PUT").expect(200)
            expect(s3.request("GET", "/load/large").expect(200).body == PIECE * SLOW_PIECES, "the large object")
        s3.request("PUT", f"/{path}", data).expect(200)

    return send


def start_loads(site: Site) -> list[Load]:
    s3 = start_gateway(site)
    site["client1"].run("dfs mount /mnt >/var/log/mount.log 2>&1")
    mount = pathlib.Path(f"/proc/{site['client1'].init}/root/mnt")

    def write(path: str, data: bytes) -> None:
        with open(mount / f"{path}.new", "wb", buffering=0) as file:
            file.write(data)
            os.fsync(file.fileno())
        os.rename(mount / f"{path}.new", mount / path)

    def put(path: str, data: bytes) -> None:
        s3.request("PUT", f"/{path}", data).expect(200)
        expect((mount / "load" / path).read_bytes() == data, f"the mount reads {path}")

    return [Load("mount", write, 0.1), Load("s3", put, 0.2), Load("s3-slow", slow_upload(s3), 0.4)]


def is_safe(site: Site, name: str) -> bool:
    return site["client1"].run(f"dfs node safe-to-stop --host {name} >/dev/null 2>&1; echo $?") == "0\n"


def cut_power(host: Host) -> None:
    """The cable goes first, so that no connection is closed."""
    host.plug(False)
    host.kill()


def check_status(site: Site, down: str) -> None:
    def shows_one_problem() -> bool:
        time.sleep(1)
        now = status(site)
        return [problem["name"] for problem in now.get("problems", [])] == ["HOST_DOWN"] and now["hosts_down"] == [down]

    try:
        wait_until(shows_one_problem, 30, f"the only problem is that {down} is down")
    finally:
        print(site["client1"].run("dfs status || true").partition("nodes")[0], end="")
    expect(not any(is_safe(site, name) for name in HOSTS if name != down), "no second host may stop")


def check_rehearsal(site: Site) -> None:
    """The daemons rehearse inside their units' sandboxes, as their own user."""
    host = site["meta2"]
    host.run("chown root /etc/dfs/meta.key")
    expect(host.run("systemctl reload dfs-meta 2>/dev/null; echo $?") != "0\n", "the reload fails")
    wait_until(lambda: "CANNOT_RESTART" in str(status(site).get("checks")) or time.sleep(1), 60, "the status warns")
    expect(not is_safe(site, "meta2"), "the host must not be rebooted")
    host.run("chown dfs /etc/dfs/meta.key && systemctl reload dfs-auth dfs-meta")
    site["meta3"].run("systemctl disable dfs-data@disk1 2>&1")
    wait_until(lambda: "systemctl enable dfs-data@disk1" in str(status(site).get("checks")) or time.sleep(1), 60,
               "the status names the disabled unit")
    expect(not is_safe(site, "meta3"), "the host would boot without its data server")
    site["meta3"].run("systemctl enable dfs-data@disk1 2>&1")


def check_hidden_standby(site: Site) -> None:
    """The servers reach each other, but the client's packets to one standby are lost."""
    move_leader(site, "meta1")
    wait_until(lambda: is_safe(site, "meta1") or time.sleep(1), 60, "the leader is safe to stop")
    neighbors, address = ("ip", "-n", site["client1"].space, "neighbor"), site["meta3"].address
    sh(*neighbors, "replace", address, "dev", "eth0", "lladdr", "02:00:00:00:00:99")
    text = site["client1"].run("dfs status --timeout 60s", code=1)
    expect("STANDBY_UNREACHABLE" in text and f"connect to {address}:7401, {address}:7400\n" in text, text)
    expect(not is_safe(site, "meta1"), "this client could not follow a failover")
    sh(*neighbors, "delete", address, "dev", "eth0")


def test_three_hosts_survive_any_reboot() -> None:
    with Site(PACKAGES, with_etcd=True, with_s3=True) as site:
        set_up(site, HOSTS)
        wait_until(lambda: active(site) == len(HOSTS), 10, "all data servers are active")
        add_control_hosts(site)
        check_hidden_standby(site)
        loads = start_loads(site)
        check_rehearsal(site)
        pauses = []
        for (what, stop), name in itertools.product((("reboot", Host.power_off), ("kill", cut_power)), HOSTS):
            move_leader(site, name)
            wait_until(lambda: is_safe(site, name) or time.sleep(1), 60, f"{name} is safe to stop")
            stop(site[name])
            pauses.append(longest_stall(loads, f"{what} {name}"))
            check_status(site, name)
            site[name].plug(True)
            site[name].boot()
            wait_until(lambda: sorted(status(site).get("hosts_stoppable", [])) == list(HOSTS) or time.sleep(1), 60,
                       "every host can stop again")
            pauses.append(longest_stall(loads, f"boot {name}"))
        check_loads(site["client1"], loads)
        print(site["client1"].run("dfs fsck --deep"), f"   longest pause: {max(pauses):.1f} s")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
