#!/usr/bin/env python3
"""Blocks that no file has: they stay, are listed, and are removed on an operator's order."""

import os
import shutil
import subprocess
import sys

import harness
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until

COVERS = ["apps/cli/admin/cmd_lost.c"]
TIER = "gate"

PIECE = 100_000


def start_metadata(cluster):
    cluster.up_without_waiting("meta")
    wait_until(lambda: cluster.dfs("node", "list")[0] == 0 and set(cluster.states().values()) == {"ACTIVE"}, 30, "all data servers follow")


def newest_seen(cluster):
    """For each data server, how far the journal went when metadata told it last."""
    return [int(name.split("-")[1], 16) for daemon in ("d1", "d2", "d3") for name in os.listdir(cluster.path(daemon)) if name.startswith("seen-")]


def lost_groups(cluster, blocks):
    """All groups, when they have this many blocks: data servers say what they have after they joined."""
    return wait_until(lambda: [groups for groups in (cluster.json("lost", "ls"),) if sum(group["blocks"] for group in groups) == blocks],
                      20, f"{blocks} blocks without a file")[0]


def answer(cluster, typed, *words):
    """Exit code and standard error of a command that asks on a terminal."""
    ours, terminal = os.openpty()
    with os.fdopen(ours, "wb", buffering=0) as keyboard:
        keyboard.write(typed)
        done = subprocess.run([program("dfs"), *words], stdin=terminal, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False,
                              env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}, timeout=harness.COMMAND_S)
        os.close(terminal)
    return done.returncode, done.stderr.decode()


def test_an_upload_that_metadata_forgot():
    """Metadata stops while a file is uploaded. It keeps the blocks, since its journal may be an older copy that lacks the file."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        expect(cluster.json("lost", "ls") == [] and b"no orphaned blocks" in cluster.good("lost", "ls"), "nothing yet")
        cluster.good("put", "-", "kept", stdin=b"k" * 3 * PIECE)
        kept = len(cluster.stored())
        with subprocess.Popen([program("dfs"), "put", "--block-size", "100KB", "-", "begun"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              env={**os.environ, "DFS_PROFILE": cluster.path("profile.json")}) as client:
            client.stdin.write(b"b" * 5 * PIECE)
            client.stdin.flush()
            wait_until(lambda: len(cluster.stored()) >= kept + 6, 20, "two blocks have three copies")
            cluster.kill("meta")
            client.kill()
        begun = len(cluster.stored()) - kept
        start_metadata(cluster)

        group, = lost_groups(cluster, begun)
        expect(not group["foreign"] and group["epoch"] > 0 and group["bytes"] == begun * PIECE and group["due_ms"] > 0, f"{group}")
        table = cluster.good("lost", "ls").decode()
        expect(group["mark"] in table and "will be removed on" in table, table)

        line = cluster.dfs("lost", "rm", group["mark"])[2].decode()
        expect("--yes" in line and len(cluster.stored()) == kept + begun, f"without a terminal nothing is removed: {line}")
        cluster.bad(3, "NOT_FOUND", "lost", "rm", "--yes", "0123456789abcdef")
        code, words = answer(cluster, b"n\n", "lost", "rm", group["mark"])
        expect(code == 2 and "nothing was removed" in words and len(cluster.stored()) == kept + begun, f"no: {words}")
        code, words = answer(cluster, b"y\n", "lost", "rm", group["mark"])
        expect(code == 0 and f"{begun} replicas" in words, f"yes: {words}")
        wait_until(lambda: len(cluster.stored()) == kept, 30, "the blocks of the upload are removed, and no others")
        expect(cluster.json("lost", "ls") == [], "none is left")
        expect(cluster.good("get", "kept", "-") == b"k" * 3 * PIECE, "the file is whole")


def test_after_a_restore():
    """A backup lacks files that were stored later. Those blocks stay until an operator removes them, and only an operator may."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        cluster.good("put", "-", "old", stdin=b"o" * PIECE)
        position = cluster.json("meta", "backup", cluster.file("backup.tar"))["position"]
        old = len(cluster.stored())
        cluster.good("put", "-", "new", stdin=b"n" * PIECE)
        new = len(cluster.stored()) - old
        wait_until(lambda: min(newest_seen(cluster)) > position, 20, "every data server has seen more of the journal than the backup has")
        cluster.kill("meta")
        shutil.rmtree(cluster.path("meta"))
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("meta"))
        start_metadata(cluster)

        group, = lost_groups(cluster, new)
        expect(group["foreign"] and group["due_ms"] == 0, f"{group}")
        expect(b"until you run dfs lost rm" in cluster.good("lost", "ls"), "who removes them")

        password, profile = cluster.file("password"), cluster.file("ann.json")
        with open(password, "w", encoding="ascii") as file:
            file.write("correct horse\n")
        code, _, err = run(program("dfs-auth"), "user", "add", "ann", "--scope", "rw:/", "--password-file", password,
                           "--config", cluster.path("auth.json"))
        expect(code == 0, f"user add: {err.decode()}")
        ports = {name: f"127.0.0.1:{daemon['port']}" for name, daemon in cluster.daemons().items()}
        cluster.good("login", "ann", "--password-file", password, "--auth", ports["auth"], "--metadata", ports["meta"],
                     "--ca", cluster.path("ca.pem"), profile=profile)
        cluster.bad(3, "DENIED", "lost", "ls", profile=profile)
        cluster.bad(3, "DENIED", "lost", "rm", "--yes", group["mark"], profile=profile)

        cluster.good("lost", "rm", "--yes", group["mark"])
        wait_until(lambda: len(cluster.stored()) == old, 30, "the newer blocks are removed, and no others")
        expect(cluster.good("get", "old", "-") == b"o" * PIECE, "the file of the backup is whole")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
