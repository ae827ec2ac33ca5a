#!/usr/bin/env python3
"""Failure domains: replicas are spread over hosts and zones, status and fsck report that, and space counts once."""

import json
import os
import pathlib
import sys

import harness
from harness import NEVER_EVICTS, Cluster, expect, wait_until

COVERS = ["core/meta/nodes/*.c", "core/meta/copies/rebalance.c", "core/meta/copies/repair_domains.c",
          "core/meta/admin/fsck.c", "apps/cli/admin/cmd_health.c", "apps/dfs_data.c"]
TIER = "gate"

FILES = 30
GROUPS = (("d1", "d2"), ("d3", "d4"), ("d5", "d6"))


def store_files(cluster, name):
    os.mkdir(cluster.file(name))
    for number in range(FILES):
        cluster.random_file(f"{name}/{number}", 100)
    cluster.good("put", "-r", cluster.file(name), name)


def restart(cluster, change):
    """Starts the cluster again after `change(server, number of its group)` was called for each data server."""
    cluster.stop("meta")  # first, so that it waits for all data servers afterwards and repairs nothing
    for number, group in enumerate(GROUPS):
        for name in group:
            cluster.kill(name)
            change(name, number)
    cluster.up()


def is_spread(cluster, path):
    """Tells whether each group has exactly one replica of the file's only block."""
    names = {daemon["node"]: name for name, daemon in cluster.daemons().items()}
    holders = [names[replica["node"]] for replica in cluster.json("stat", path)["blocks"][0]["replicas"]]
    return all(sum(name in group for name in holders) == 1 for group in GROUPS)


def all_are_spread(cluster, name):
    return all(is_spread(cluster, f"{name}/{number}") for number in range(FILES))


def test_replicas_move_apart_when_addresses_differ():
    with Cluster(data=6, config=(NEVER_EVICTS,)) as cluster:
        store_files(cluster, "before")
        text = cluster.good("status").decode()
        expect("all data servers are on one host" in text and "1 host, of which 0 can fail" in text, text)
        expect(cluster.status()["hosts_total"] == 1, "the other servers are on that host too")
        expect(cluster.json("fsck")["misplaced"] == [], "with one host nothing could be placed better")

        def move(name, number):
            address = cluster.setting(name, "listen").replace("127.0.0.1", f"127.0.0.{number + 1}")
            cluster.set(name, "listen", address)
            cluster.set(name, "advertise", address)

        restart(cluster, move)
        store_files(cluster, "after")
        wanted = {"hosts": 3, "zones": 1, "host_losses_survivable": 2, "zone_losses_survivable": 0,
                  "misplaced_blocks": 0}
        wait_until(lambda: cluster.status()["domains"] == wanted, 30, "no block is misplaced")
        wait_until(lambda: all_are_spread(cluster, "before"), 30, "each host has one replica of the old files")
        expect(all_are_spread(cluster, "after"), "each host has one replica of the new files")
        status = cluster.json("status")
        usual = ("no snapshots are scheduled", "all data servers share one disk")
        notes = [note for note in status["notes"] if not note.startswith(usual)]
        expect(status["losses_survivable"] == 2 and notes == [], f"{status}")


def test_hosts_that_may_stop():
    with Cluster(data=3, config=("heartbeat_interval=2s", "ack=all")) as cluster:
        for number in "123":
            cluster.stop(f"d{number}")
            cluster.set(f"d{number}", "host", f"host{number}")
        cluster.up()
        cluster.good("put", "-", "kept", stdin=b"k")

        def verdict(*hosts):
            code, out, _ = cluster.dfs("node", "safe-to-stop", "--json", "--host", *hosts)
            return code, json.loads(out)["stops"]

        expect(verdict("host2") == (1, ["writes"]), f"with ack all: {verdict('host2')}")
        cluster.good("config", "set", "ack", "available")
        wait_until(lambda: verdict("host2") == (0, []), 30, "one host may stop")
        expect(verdict("host2", "host3") == (1, ["writes"]), "but not two")
        cluster.bad(3, "NOT_FOUND", "node", "safe-to-stop", "--host", "host4")
        cluster.kill("d2")
        wait_until(lambda: cluster.status()["hosts_down"] == ["host2"], 30, "the host is down")
        cluster.good("put", "-", "later", stdin=b"l")
        text = cluster.dfs("status")[1].decode()
        expect("1 problem\nHOST_DOWN  host2 " in text and "writes stop if host1 or host3 fails" in text, text)


def test_misplaced_files_are_reported_while_the_other_host_is_full():
    with Cluster(data=4, config=(NEVER_EVICTS, "reserve=0")) as cluster:
        cluster.stop("d4")
        store_files(cluster, "small")
        cluster.good("put", cluster.random_file("large", 95_000), "large")
        for log in pathlib.Path(cluster.path("d4")).glob("log-*"):  # they would fill it, and so delay all moves
            log.unlink()
        cluster.set("d4", "host", "other")
        cluster.set("d4", "capacity", "100KB")  # a move leaves an eighth of it free, so the large file stays
        cluster.up()
        wait_until(lambda: cluster.json("fsck")["misplaced"] == ["large"], 30, "only the small files were moved")
        expect(b"MISPLACED  large\n" in cluster.good("fsck"), "fsck names the file")
        expect(cluster.json("fsck", "small")["misplaced"] == [], "fsck keeps to its directory")
        expect(b"misplaced" in cluster.good("explain", "large"), "explain gives the reason")
        wait_until(lambda: b"cannot be moved now" in cluster.dfs("status")[1], 30, "status has a note")
        status = cluster.status()
        expect([check["name"] for check in status["checks"]] == ["ONE_HOST"], f"one host has all replicas: {status}")
        expect(status["losses_survivable"] == 0 and status["domains"]["misplaced_blocks"] == 1, f"{status}")
        cluster.good("put", cluster.random_file("larger", 500_000), "larger")


def test_shared_space_counts_once_and_capacities_add_up():
    with Cluster(data=6, config=(NEVER_EVICTS,)) as cluster:
        disk = os.statvfs(cluster.dir)
        room = cluster.json("status")["room"]
        expect(room["free_bytes"] <= room["capacity_bytes"] <= disk.f_blocks * disk.f_frsize, f"{room}")
        expect(0 < room["usable_bytes"] <= room["capacity_bytes"] // 3, f"{room}")
        restart(cluster, lambda name, _: cluster.set(name, "capacity", "100MB"))
        usable = 6 * (95_000_000 - 2 * (256 << 10)) // 3  # each server has a reserve of 5%, and two logs of 256 KiB
        wait_until(lambda: cluster.status()["room"]["usable_bytes"] == usable, 30, "a third of the space is usable")
        expect(cluster.json("status")["room"]["capacity_bytes"] == 600_000_000, "capacities add up")
        expect(cluster.json("df")["usable"] == usable, "dfs df agrees")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
