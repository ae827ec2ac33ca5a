#!/usr/bin/env python3
"""What an operator does with data servers every day."""

import json
import os
import signal
import sys

import harness
from harness import NEVER_EVICTS, Cluster, expect, wait_until
from troubles import files_moved_away

COVERS = ["apps/cli/admin/cmd_node.c", "apps/cli/admin/cmd_rebalance.c", "apps/cli/admin/servers.*"]
TIER = "gate"


def restart_as(cluster, name, called):
    """The data server starts again with another name in its configuration."""
    cluster.kill(name)
    cluster.set(name, "name", called)
    with open(cluster.path("profile.json"), encoding="utf-8") as file:
        profile = json.load(file)
    profile.pop("names", None)
    with open(cluster.path("profile.json"), "w", encoding="utf-8") as file:
        json.dump(profile, file)
    cluster.up_without_waiting(name)
    node = cluster.daemons()[name]["node"]
    wait_until(lambda: [one["state"] for one in cluster.json("node", "list") if one["node"] == node and one["name"] == called] == ["ACTIVE"], 20,
               f"{name} is called {called!r}")


def test_names():
    """Two servers with one name are told apart by their ids, and a name cannot write to the terminal."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        cluster.good("put", "-", "kept", stdin=b"k")
        expect(sorted(cluster.states()) == ["d1", "d2", "d3"], "names of dfs local")
        expect("name=d2" in cluster.log("meta"), "the log of metadata names servers")
        node = {name: daemon["node"] for name, daemon in cluster.daemons().items()}

        restart_as(cluster, "d2", "d1")
        for words in (("node", "list"), ("stat", "kept")):
            shown = cluster.good(*words).decode()
            expect(f"d1 ({node['d1'][:8]})" in shown and f"d1 ({node['d2'][:8]})" in shown, f"{words}: {shown}")
        refused = cluster.bad(2, "BAD_USAGE", "node", "drain", "d1")
        expect(node["d1"] in refused and node["d2"] in refused, refused)
        cluster.good("node", "drain", node["d2"][:8])
        expect([one["node"] for one in cluster.json("node", "list") if one["state"] == "DRAINING"] == [node["d2"]], "a part of the id names it")
        cluster.good("node", "undrain", node["d2"])

        restart_as(cluster, "d2", "\x1b[31mred\u009b2J")
        shown = cluster.good("node", "list")
        expect(b"\x1b" not in shown and b"\xc2\x9b" not in shown, "control characters are quoted")


def test_take_one_away():
    """From the question whether it may stop to the day on which it comes back."""
    with Cluster(data=4, config=(NEVER_EVICTS, "maintenance=1h")) as cluster:
        cluster.good("put", "-", "kept", stdin=b"k" * 300_000)
        expect(cluster.good("node", "safe-to-stop", "d1").startswith(b"yes"), "three others have all")
        code, out, _ = cluster.dfs("node", "safe-to-stop", "d1", "d2", "d3", "d4")
        expect(code == 1 and b"files could not be stored" in out and b"  kept\n" in out, f"all at once: exit {code}: {out.decode()}")

        refused = cluster.bad(3, "REFUSED", "node", "forget", "d1")
        expect("member" in refused, refused)
        expect(b"can be switched off" in cluster.good("node", "drain", "--wait", "d1"), "the drain ends")
        code, out, _ = cluster.dfs("node", "drain", "--wait", "d2")
        expect(code == 1 and b"only 2 others can" in out, f"one too many: exit {code}: {out.decode()}")
        cluster.good("node", "undrain", "d2")

        cluster.kill("d1", signal.SIGTERM)
        cluster.wait_state("d1", "MAINTENANCE", 20)
        expect(cluster.dfs("status")[1].count(b"if the stopped server returns") == 2, "the tolerance is conditional")
        expect(b"d1" in cluster.good("node", "forget", "d1"), "forget confirms the removal")
        expect(b"if the stopped" not in cluster.dfs("status")[1], "no stopped server is left")
        expect(sorted(cluster.states()) == ["d2", "d3", "d4"], f"{cluster.states()}")
        expect(cluster.good("get", "kept", "-") == b"k" * 300_000, "the file is whole")
        wait_until(lambda: not cluster.is_running("d1"), 20, "d1 has stopped")
        cluster.up_without_waiting("d1")
        wait_until(lambda: "d1" in cluster.states(), 20, "it is listed again")


def test_forget_after_a_disk_failure():
    """A server whose disk has failed can be drained and forgotten without --yes."""
    with Cluster(data=4, config=(NEVER_EVICTS, "maintenance=1h", "repair_grace=0s")) as cluster:
        for number in range(8):
            cluster.good("put", "-", f"kept{number}", stdin=b"k" * 1000)
        cluster.kill("d1", signal.SIGTERM)
        cluster.wait_state("d1", "MAINTENANCE", 20)
        cluster.bad(3, "REFUSED", "node", "forget", "d1")
        cluster.good("node", "drain", "d1", "--wait")
        cluster.good("node", "forget", "d1")
        cluster.good("fsck")


def test_space_of_a_disk_that_accepts_no_writes():
    """Its free space is not known, and must not count as used by others."""
    with Cluster(data=1, config=(NEVER_EVICTS, "replication=1")) as cluster:
        def row():
            return cluster.good("node", "list").decode().splitlines()[1]

        address = cluster.json("node", "list")[0]["address"]
        position = row().split().index(address)
        expect("not known" not in row(), row())
        files_moved_away("d1")(cluster)
        wait_until(lambda: "not known" in row(), 20, "dfs node list admits that")
        expect(row().split().index(address) == position, f"the fields keep their positions: {row()}")
        expect(b" 0 B used by other programs" in cluster.dfs("status")[1], "nor does dfs status blame others")


def test_what_is_wrong():
    """`dfs status` names what is wrong, and why a server went; a lost file that was removed is not wrong any more."""
    with Cluster(data=4, config=("heartbeat_interval=1s", "replication=2", "repair_grace=0s")) as cluster:
        cluster.good("put", "-", "kept", stdin=b"k" * 100_000)
        wait_until(lambda: cluster.checks() == [], 20, "all is well")
        room = cluster.status()["room"]
        expect(room["own_bytes"] == 200_000 and 0 < room["usable_bytes"] < room["free_bytes"] <= room["capacity_bytes"], f"{room}")

        held = {replica["node"] for block in cluster.json("stat", "kept")["blocks"] for replica in block["replicas"]}
        names = [name for name, daemon in cluster.daemons().items() if daemon["node"] in held]
        for name in names:
            cluster.kill(name)
        wait_until(lambda: "LOST_BLOCKS" in cluster.checks() and cluster.checks().count("SERVER_GONE") == 2, 60, "the file is lost")
        code, out, _ = cluster.dfs("status")
        expect(code == 1 and f"{names[0]}: the server's connection closed".encode() in out,
               f"exit {code}: {out.decode()}")
        refused = cluster.bad(3, "REFUSED", "node", "forget", names[0])
        expect("last replicas" in refused, refused)
        cluster.good("rm", "kept")
        wait_until(lambda: "LOST_BLOCKS" not in cluster.checks(), 20, "the removed file is no alarm")


def test_rebalance():
    """A server that was away while files were stored gets its share of them."""
    with Cluster(data=4, config=("heartbeat_interval=1s", "replication=2", "repair_grace=0s", "rebalance_bandwidth=100MB/s")) as cluster:
        cluster.stop("d4")  # after a crash, the empty disk would count as a replacement, which is filled unasked
        cluster.wait_state("d4", "MAINTENANCE", 20)
        cluster.good("put", "-", "kept", "--block-size", "100KB", stdin=os.urandom(4_000_000))
        cluster.up_without_waiting("d4")
        cluster.wait_state("d4", "ACTIVE", 20)

        def own():
            return {node["name"]: node["own_bytes"] for node in cluster.json("node", "list")}

        plan = cluster.json("rebalance", "--dry-run")
        # Where the blocks lie is chance, so one of the three may have less than its share too.
        beyond = sum(max(server["has_bytes"] - server["share_bytes"], 0) for server in plan["servers"])
        expect(not plan["runs"] and plan["left_bytes"] == beyond > 1_500_000 and own()["d4"] == 0, f"{plan}")
        expect(b"rebalancing is running" in cluster.good("rebalance"), "it has begun")
        expect(cluster.status()["rebalance"]["runs"] or own()["d4"] > 1_600_000, "status says so until it is done")
        wait_until(lambda: 1_600_000 < own()["d4"] < 2_400_000, 60, "it has its share")
        expect(b"rebalancing is not running" in cluster.good("rebalance", "--stop"), "it can be stopped")
        expect(len(cluster.good("get", "kept", "-")) == 4_000_000, "the file is whole")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
