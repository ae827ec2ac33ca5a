#!/usr/bin/env python3
"""Clients seal files, with keys from the data secrets of metadata. What the operator does with these, and what stops without them."""

from __future__ import annotations

import json
import os
import secrets
import sys
import threading

import harness
import two_metadata
from etcd_rig import is_installed
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until

COVERS = ["apps/cli/cluster_secret.*", "apps/common/secrets.*", "net_real/net_clear*"]

SEALED = (NEVER_EVICTS, "data_transport=sealed")


def check(cluster: Cluster) -> tuple[int, str]:
    """Exit code of `dfs-meta --check-config`, and what it says."""
    code, _, err = run(program("dfs-meta"), "--config", cluster.path("meta.json"), "--check-config")
    return code, err.decode()


def new_secret(cluster: Cluster) -> int:
    """Makes a data secret. Its number."""
    number: int = json.loads(cluster.good("cluster", "secret", "--config-dir", cluster.dir, "--json"))["number"]
    return number


def secrets_of(cluster: Cluster) -> dict[int, str]:
    with open(cluster.path("data.secrets"), encoding="utf-8") as file:
        return {int(line.split()[0]): line.split()[1] for line in file if not line.startswith("#")}


def test_metadata_needs_a_secret() -> None:
    """A cluster that was made before there were data secrets gets one by a command. Metadata refuses what is wrong in the file, and names the line."""
    with Cluster(data=1) as cluster:
        file = cluster.path("data.secrets")
        expect(list(secrets_of(cluster)) == [1], "a new cluster has a secret")
        cluster.stop("meta")
        os.remove(file)
        expect(check(cluster) == (0, ""), "without sealed files metadata needs no secret")
        cluster.set("meta", "data_transport", "sealed")
        code, said = check(cluster)
        expect(code == 2 and '"data_secrets"' in said and said.endswith(f"type: dfs cluster secret --config-dir {cluster.dir}\n"), f"sealed without a secret: {said}")

        first = new_secret(cluster)
        expect(check(cluster) == (0, "") and os.stat(file).st_mode & 0o777 == 0o600, "the command makes the file")
        before = secrets_of(cluster)
        second = new_secret(cluster)
        after = secrets_of(cluster)
        expect(second > first and after == {**before, second: after[second]} and after[first] != after[second], "a second secret is added to the first")

        with open(file, "a", encoding="utf-8") as lines:
            lines.write(f"{second} {'ab' * 32}\n")
        code, said = check(cluster)
        expect(code == 2 and f"data.secrets:4: number {second} is in line 3 already" in said, f"a number twice: {said}")
        expect("data.secrets:4:" in cluster.bad(2, "BAD_CONFIG", "cluster", "secret", "--config-dir", cluster.dir), "the command adds nothing to a wrong file")


def start_metadata(cluster: Cluster) -> None:
    cluster.up_without_waiting("meta")
    wait_until(lambda: cluster.dfs("nodes")[0] == 0 and set(cluster.states().values()) == {"ACTIVE"}, 30, "all data servers follow")


def blocks_with(cluster: Cluster, text: bytes) -> int:
    """How many block files on the disks of data servers have this text in them."""
    count = 0
    for name, facts in cluster.daemons().items():
        for block in os.listdir(cluster.path(name)) if facts["role"] == "data" else ():
            if harness.BLOCK_FILE.fullmatch(block):
                with open(os.path.join(cluster.path(name), block), "rb") as file:
                    count += text in file.read()
    return count


def test_data_servers_have_no_plain_text() -> None:
    """A cluster begins to seal files. Those from before stay readable, on the disks too. Nobody can read the new ones there."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        cluster.good("put", "-", "before", stdin=b"an open word " * 100_000)
        expect(blocks_with(cluster, b"an open word") == 3, "the text of a file that is not sealed is on every disk")
        cluster.stop("meta")
        for name in ("meta", "profile"):
            cluster.set(name, "data_transport", "sealed")
        start_metadata(cluster)
        for path, count in (("short", 1), ("long", 100_000)):
            cluster.good("put", "-", path, stdin=b"a sealed word " * count)
        expect(len(cluster.stored()) == 9 and blocks_with(cluster, b"an open word") == 3 and blocks_with(cluster, b"sealed word") == 0, "sealed files are on no disk")
        expect(cluster.good("get", "before", "-") == b"an open word " * 100_000, "the file from before comes back")
        for path, count in (("short", 1), ("long", 100_000)):
            expect(cluster.good("get", path, "-") == b"a sealed word " * count, f"the {path} file comes back")


def test_a_secret_is_lost() -> None:
    """Metadata does not start when files need a secret that is gone, and names it. A copy of the file brings them back."""
    with Cluster(data=3, config=SEALED) as cluster:
        cluster.good("put", "-", "file", stdin=b"under the first secret")
        cluster.stop("meta")
        os.rename(cluster.path("data.secrets"), cluster.file("copy"))
        new_secret(cluster)
        process = cluster.up_without_waiting("meta")
        expect(process.wait(timeout=harness.COMMAND_S) == 2 and "under data secret 1, which this" in cluster.log("meta"), f"secret 1 is missing: {cluster.log('meta')[-500:]}")
        os.rename(cluster.file("copy"), cluster.path("data.secrets"))
        start_metadata(cluster)
        expect(cluster.good("get", "file", "-") == b"under the first secret", "the file comes back")


def test_secrets_change_while_a_client_stores() -> None:
    """Metadata is killed, and gets a new root secret, and then a new data secret. All files that were stored open."""
    with Cluster(data=3, config=SEALED) as cluster:
        digests: dict[str, str] = {}
        ended = threading.Event()

        def store() -> None:
            number = 0
            while not ended.is_set():
                number += 1
                file = cluster.random_file("file", 1_500_000)
                if cluster.dfs("put", file, f"files/{number}")[0] == 0:
                    digests[f"files/{number}"] = harness.digest(file)

        def stores_more() -> None:
            goal = len(digests) + 3
            wait_until(lambda: len(digests) >= goal, 20, "the client stores files")

        client = threading.Thread(target=store)
        client.start()
        try:
            stores_more()
            cluster.kill("meta")
            with open(cluster.path("root.secret"), "w", encoding="utf-8") as file:
                file.write(secrets.token_hex(32))
            start_metadata(cluster)
            stores_more()
            new_secret(cluster)
            cluster.kill("meta")
            start_metadata(cluster)
            stores_more()
        finally:
            ended.set()
            client.join()
        for path, digest in digests.items():
            cluster.good("get", path, cluster.file("back"))
            expect(harness.digest(cluster.file("back")) == digest, f"{path} comes back")


def test_two_metadata_servers_take_a_new_secret() -> None:
    """They are restarted one after the other, the one that leads last, as the manual says. Files are stored between these steps, and either server opens all."""
    if not is_installed():
        raise harness.Skipped("it needs etcd")
    with Cluster(data=3, metadata=2, config=SEALED) as cluster:
        first = two_metadata.leader(cluster)
        second = next(name for name in two_metadata.SERVERS if name != first)
        stored: list[bytes] = []

        def store_and_read() -> None:
            stored.append(f"text {len(stored)}".encode())
            cluster.good("put", "-", f"file{len(stored)}", stdin=stored[-1])
            expect([cluster.good("get", f"file{number}", "-") for number in range(1, len(stored) + 1)] == stored, "all files open")

        store_and_read()
        new_secret(cluster)
        for name in (second, first):
            cluster.stop(name)
            cluster.up_without_waiting(name)
            wait_until(lambda: len(cluster.status()["metadata"]) == 2, 20, "there are two metadata servers again")
            store_and_read()
        cluster.kill(two_metadata.leader(cluster))
        store_and_read()


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
