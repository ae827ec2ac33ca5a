#!/usr/bin/env python3
"""Replicas that are damaged or forged on the disks, and a cloned data server."""

import json
import pathlib
import shutil
import sys

import harness
from harness import NEVER_EVICTS, PATIENCE_S, Cluster, expect, program, run, wait_until

COVERS = ["apps/cli/admin/cmd_fsck.c", "apps/cli/admin/deep_check.c", "apps/cli/admin/findings.*",
          "apps/cli/admin/resolve.c", "core/data/blocks/digest.*", "core/meta/members/duplicate.*"]
TIER = "gate"

CONFIG = [NEVER_EVICTS, "repair_grace=0s", "block_min=1MB"]

# Adding the polynomial of CRC32C leaves all checksums valid.
FORGERY = (0x105EC76F1).to_bytes(5, "little")


def store(cluster):
    """Stores the file f, of one block, and returns its content."""
    local = pathlib.Path(cluster.random_file("f", 300_000))
    cluster.good("put", local, "f")
    return local.read_bytes()


def replicas(cluster):
    """The block's files, by server. It is too large for a pack."""
    return {name: replica.path for name in cluster.data_servers() for replica in cluster.replicas(name)}


def alter(path, change):
    with open(path, "r+b") as file:
        file.seek(290_000)
        old = file.read(len(change))
        file.seek(290_000)
        file.write(bytes(a ^ b for a, b in zip(old, change)))


def failing(cluster, *words):
    code, out, err = cluster.dfs(*words)
    expect(code == 1, f"{words}: exit {code}: {out!r} {err!r}")
    return (out + err).decode()


def await_health(cluster):
    wait_until(lambda: cluster.dfs("fsck", "--deep")[0] == 0, PATIENCE_S, "all replicas are intact again")


def test_deep_check():
    with Cluster(data=3, config=CONFIG) as cluster:
        store(cluster)
        expect(cluster.json("fsck", "--deep")["deep"]["verified"] == 3, "it reads each replica")
        expect("\nscrub " in cluster.good("status").decode(), "the status shows the scrubs")
        alter(replicas(cluster)["d1"], b"\1")
        cluster.good("fsck")
        out = failing(cluster, "fsck", "--deep", "f")
        expect("DAMAGED  f  bytes 0-299999: d1 (BLOCK_CORRUPT)" in out, out)
        expect("1 with a corrupt replica" in out and "1 damaged" in out, out)
        await_health(cluster)
        cluster.stop("d2")
        out = failing(cluster, "fsck", "--deep")
        expect("UNVERIFIED  f  bytes 0-299999: d2" in out, out)


def test_drain_and_keep():
    with Cluster(data=5, config=[*CONFIG, "replication=2", "data_transport=tls"]) as cluster:
        content = store(cluster)
        forger, honest = replicas(cluster)
        alter(replicas(cluster)[forger], FORGERY)
        expect(cluster.dfs("fsck", "--keep", honest, "f")[0] == 2, "--keep requires --resolve")
        cluster.bad(3, "REFUSED", "fsck", "--resolve", "--keep", honest, "f")
        expect("only intact" in failing(cluster, "node", "drain", honest, "--wait"), "the drain cannot complete")
        expect("REPLICAS_DIFFER" in cluster.checks(), "the status fails")
        out = failing(cluster, "fsck", "--resolve")
        expect("REPLICAS_DIFFER  f  bytes 0-299999: " in out and " vs. " in out, out)
        for server in (forger, honest):
            expect((cluster.good("get", "--prefer", server, "f", "-") == content) == (server == honest), server)
        wait_until(lambda: sum(pathlib.Path(path).read_bytes().startswith(content)
                               for path in replicas(cluster).values()) == 2,
                   PATIENCE_S, "a server that stays has the drained server's content")
        without = min(set(cluster.data_servers()) - set(replicas(cluster)))
        cluster.bad(3, "REFUSED", "fsck", "--resolve", "--keep", without, "f")
        expect(b"resolved 1 block" in cluster.dfs("fsck", "--resolve", "--keep", honest, "f")[1], "it is resolved")
        cluster.good("node", "drain", honest, "--wait")
        cluster.stop(honest)
        expect(cluster.good("get", "f", "-") == content, "the intact content outlasts the drained server")


def test_sealed_minority_wins():
    with Cluster(data=3, config=[*CONFIG, "data_transport=sealed"]) as cluster:
        content = store(cluster)
        for server in ("d1", "d2"):
            alter(replicas(cluster)[server], FORGERY)
        expect(json.loads(cluster.dfs("fsck", "--deep", "--resolve", "--json")[1])["resolved"] == 1, "it is resolved")
        await_health(cluster)
        expect(cluster.good("get", "--prefer", "d1", "f", "-") == content, "the forgery is replaced")


def test_cloned_server():
    with Cluster(data=1, config=CONFIG) as cluster:
        shutil.copytree(cluster.path("d1"), cluster.path("clone"))
        shutil.copy(cluster.path("d1.json"), cluster.path("clone.json"))
        cluster.set("clone", "data_dir", cluster.path("clone"))
        cluster.set("clone", "listen", cluster.setting("d1", "listen").replace("127.0.0.1", "127.0.0.2"))
        cluster.set("clone", "http", "off")
        code, _, err = run(program("dfs-data"), "--config", cluster.path("clone.json"), timeout=PATIENCE_S)
        expect(code != 0 and b"SUPERSEDED" in err, f"the clone exits: {code} {err!r}")
        expect("DUPLICATE_SERVER" in cluster.checks() and cluster.is_running("d1"), "the original stays")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
