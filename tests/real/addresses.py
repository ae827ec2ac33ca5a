#!/usr/bin/env python3
"""Hosts keep their roles when their addresses change: one, all, or with each other's."""

from __future__ import annotations

import os
import pathlib
import sys

import harness
from harness import Cluster, expect, wait_until
from lan_rig import Host, Lan, Writer, wait_until_well

COVERS = ["apps/control/search.*", "apps/control/relay.*", "apps/control/findings.*", "apps/common/control/moves.*",
          "apps/common/daemon/route.*", "apps/cli/host/cmd_reconnect.c"]
TIER = "soak"


def wait_until_settled(hosts: tuple[Host, ...]) -> None:
    """The journal and etcd have the new addresses once no agent needs the former ones."""
    wanted = [(host.name, host.address, "up") for host in hosts]

    def is_settled() -> bool:
        if any((host.top / "etc/dfs/control/moves.json").exists() for host in hosts):
            return False
        return hosts[0].attempt("dfs status")[0] == 0 and wanted == [
            (row["name"], row["address"], row["state"]) for row in hosts[0].json("dfs host list")]

    wait_until(is_settled, 20, "all hosts are listed at their new addresses")
    wait_until_well(hosts[0], len(hosts))


def restart(hosts: tuple[Host, ...], numbers: tuple[int, ...] = ()) -> None:
    for host in hosts:
        host.kill()
    for host, number in zip(hosts, numbers):
        host.move(number)
    for host in hosts:
        host.start()


def check_failover(lan: Lan, hosts: tuple[Host, ...], client: Host) -> None:
    """After a restart, which ends the relays, the cluster still survives the loss of a host."""
    restart(hosts)
    wait_until_well(hosts[1])
    hosts[0].kill()
    lan.log_in(client, hosts[1])
    expect(client.run("echo new | dfs put - after >/dev/null && dfs get before -") == "old\n", "the files are there")


def test_all_addresses_change_and_the_names_do_not_follow() -> None:
    with Lan() as lan:
        h1, h2, h3, client = lan.three_hosts()
        hosts = (h1, h2, h3)
        client.run("echo old | dfs put - before")
        restart(hosts, (21, 22, 23))
        findings = h2.top / "etc/dfs/meta.json.findings"
        wait_until(lambda: findings.exists() and "no longer has its address 10.78.0.2," in findings.read_text(), 30,
                   "the agent names the cause")
        h2.refuses(f"dfs host reconnect {client.address}", "UNREACHABLE")
        client.refuses(f"dfs host reconnect {h3.address}", "dfs login")
        for host in hosts:
            host.run(f"dfs host reconnect {h3.address}")
        wait_until_settled(hosts)
        check_failover(lan, hosts, client)


def test_all_hosts_take_each_others_addresses() -> None:
    with Lan() as lan:
        h1, h2, h3, client = lan.three_hosts()
        client.run("echo old | dfs put - before")
        restart((h1, h2, h3), (2, 3, 1))
        wait_until_settled((h1, h2, h3))
        check_failover(lan, (h1, h2, h3), client)


def test_one_running_host_after_the_other_moves() -> None:
    with Lan() as lan:
        h1, h2, h3, client = lan.three_hosts()
        client.run("echo old | dfs put - before")
        lan.publish_names(follows=False)
        with Writer(client, "moving"):
            for number, host in enumerate((h1, h2, h3), 21):
                host.move(number)
                wait_until_settled((h1, h2, h3))
        check_failover(lan, (h1, h2, h3), client)


def test_two_hosts_and_a_witness_move_with_their_names() -> None:
    with Lan() as lan:
        h1, h2, witness = lan.add("h1", 1), lan.add("h2", 2), lan.add("w", 3)
        h2.set_up(lan.create(h1))
        witness.run("dfs control join h1 --witness", h1.run("dfs control token w --witness"))
        witness.start(["dfs-control"])

        def are_up() -> bool:
            code, out, _ = h1.attempt("dfs control list")
            return code == 0 and all(f" {host.address}:" in out for host in lan.hosts) and out.count("voter    up") == 3

        wait_until(lambda: are_up() and "standby   secondary" in h1.run("dfs control list"), 30, "there is failover")
        restart((h1, h2, witness), (21, 22, 23))
        lan.publish_names()
        wait_until(lambda: are_up() and not list(lan.top.glob("*/etc/dfs/control/moves.json")), 30, "all have moved")


def test_the_only_control_host_moves() -> None:
    with Lan() as lan:
        h1, h2, client = lan.add("h1", 1), lan.add("h2", 2), lan.add("client", 3)
        h2.set_up(lan.create(h1) + " --no-control")
        lan.log_in(client, h1)
        client.run("echo old | dfs put - before")
        h2.run("sed -i 's/\"auth\"/\"advertise\": \"10.78.0.2:7402\", &/' /etc/dfs/disk1.json")  # as in release 0.5
        restart((h1, h2), (21, 22))
        for host in (h1, h2):
            wait_until(lambda: host.attempt(f"dfs host reconnect {h1.address}")[0] == 0, 20, "the auth server runs")
        wait_until(lambda: [(row["address"], row["disks_up"]) for row in h1.json("dfs host list")] ==
                   [(h1.address, 2), (h2.address, 2)], 20, "all data servers have their new addresses")
        lan.log_in(client, h1)
        expect(client.run("dfs get before -") == "old\n", "the files are there")


def test_a_configuration_is_replaced_while_its_server_starts() -> None:
    """As by dfs host reconnect just after a boot. A pipe holds the server while it reads the old file."""
    with Cluster(data=1, config=["replication=1"]) as cluster:
        cluster.stop("d1")
        path = pathlib.Path(cluster.path("d1.json"))
        saved = path.rename(cluster.file("saved.json"))
        os.mkfifo(path)
        cluster.up_without_waiting("d1")
        with open(path, "wb") as pipe:
            saved.rename(path)
            pipe.write(path.read_bytes())
        wait_until(lambda: "restarting with a new configuration" in cluster.log("d1"), 20, "it reads the new file")
        wait_until(lambda: cluster.dfs("put", "-", "file", stdin=b"1")[0] == 0, 20, "it stores files")
        expect(cluster.log("d1").count("restarting with") == 1, "it restarts once")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
