#!/usr/bin/env python3
"""Clients seal files, with keys from the data secrets of metadata. What the operator does with these, and what stops without them."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import secrets
import sys
import threading

import harness
import two_metadata
from etcd_rig import is_installed
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until
from mount_rig import Mount

COVERS = ["apps/cli/setup/cluster_secret.*", "apps/common/daemon/secrets.*", "net_real/net_clear*",
          "apps/cli/cmd_login.c", "apps/cli/files/cmd_stat.c"]
TIER = "gate"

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
        expect(code == 2 and '"data_secrets"' in said and said.endswith(f"dfs cluster secret --config-dir {cluster.dir}\n"), f"sealed without a secret: {said}")

        first = new_secret(cluster)
        expect(check(cluster) == (0, "") and os.stat(file).st_mode & 0o777 == 0o600, "the command makes the file")
        before = secrets_of(cluster)
        second = new_secret(cluster)
        after = secrets_of(cluster)
        expect(second > first and after == {**before, second: after[second]} and after[first] != after[second], "a second secret is added to the first")

        with open(file, "a", encoding="utf-8") as lines:
            lines.write(f"{second} {'ab' * 32}\n")
        code, said = check(cluster)
        expect(code == 2 and f":4: secret number {second} is already used on line 3" in said, f"a number twice: {said}")
        expect("data.secrets:4:" in cluster.bad(2, "BAD_CONFIG", "cluster", "secret", "--config-dir", cluster.dir), "the command adds nothing to a wrong file")


def start_metadata(cluster: Cluster) -> None:
    cluster.up_without_waiting("meta")
    wait_until(lambda: cluster.dfs("node", "list")[0] == 0 and set(cluster.states().values()) == {"ACTIVE"}, 30, "all data servers follow")


def blocks_with(cluster: Cluster, text: bytes) -> int:
    """How many files of the data servers contain this text: block files, logs, packs and unfinished writes."""
    count = 0
    for name in cluster.data_servers():
        for path in pathlib.Path(cluster.path(name)).iterdir():
            with contextlib.suppress(FileNotFoundError):
                count += text in path.read_bytes()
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
        expect(process.wait(timeout=harness.COMMAND_S) == 2 and "data secret 1, which this" in cluster.log("meta"), f"secret 1 is missing: {cluster.log('meta')[-500:]}")
        os.rename(cluster.file("copy"), cluster.path("data.secrets"))
        start_metadata(cluster)
        expect(cluster.good("get", "file", "-") == b"under the first secret", "the file comes back")


def sealing(cluster: Cluster, path: str) -> tuple[object, ...]:
    stat = json.loads(cluster.good("stat", "--json", path))
    return stat["sealed"], stat["data_secrets"], stat["lost_data_secrets"]


def test_a_secret_is_declared_lost() -> None:
    """The metadata server then serves all other files, and lists those that it cannot."""
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        declare = ("cluster", "secret", "--config-dir", cluster.dir, "--lost", "1")
        cluster.good("put", "-", "plain", stdin=b"plain")
        cluster.stop("meta")
        cluster.set("meta", "data_transport", "sealed")
        start_metadata(cluster)
        cluster.good("put", "-", "old", stdin=b"old")
        cluster.stop("meta")
        cluster.bad(2, "contains data secret 1", *declare)
        line = f"1 {secrets_of(cluster)[1]}"
        os.remove(cluster.path("data.secrets"))
        new_secret(cluster)
        code, said = check(cluster)
        expect(code == 2 and "dfs cluster secret --lost 1" in said, f"--check-config reports the loss: {said}")

        cluster.good(*declare)
        cluster.bad(2, "already marks", *declare)
        expect(check(cluster) == (0, ""), "--check-config accepts a declared loss")
        start_metadata(cluster)
        wait_until(lambda: "without data secret 1: old" in cluster.log("meta"), 20, "the log lists the file")
        cluster.good("put", "-", "new", stdin=b"new")
        expect([cluster.good("get", path, "-") for path in ("plain", "new")] == [b"plain", b"new"], "others are read")
        cluster.bad(3, "data secret 1, which was declared lost", "get", "old", "-")
        code, out, _ = cluster.dfs("fsck", "--json")
        expect(code == 1 and json.loads(out)["paths"] == [{"path": "old", "status": "DATA_LOST"}], f"fsck: {out!r}")
        found = [sealing(cluster, path) for path in ("plain", "old", "new")]
        expect(found == [(False, [], []), (True, [1], [1]), (True, [2], [])], f"dfs stat: {found}")

        cluster.stop("meta")
        kept = secrets_of(cluster)
        with open(cluster.path("data.secrets"), "w", encoding="utf-8") as file:
            file.write(f"{line}\n2 {kept[2]}\n")
        start_metadata(cluster)
        expect(cluster.good("get", "old", "-") == b"old", "the file is back with its secret")


def log_in(cluster: Cluster, **keys: object) -> object:
    """Logs in with a copy of the profile that has these keys in place of those about encryption. Its require_sealed."""
    with open(cluster.path("profile.json"), encoding="utf-8") as file:
        profile = json.load(file)
    del profile["require_sealed"], profile["data_transport"]
    with open(cluster.path("other.json"), "w", encoding="utf-8") as file:
        json.dump({**profile, **keys}, file)
    password = cluster.path(profile["password_file"])
    cluster.good("login", profile["user"], "--password-file", password, profile=cluster.path("other.json"))
    with open(cluster.path("other.json"), encoding="utf-8") as file:
        return json.load(file).get("require_sealed")


def test_encryption_does_not_stop_silently() -> None:
    """The metadata server loses its setting. Clients refuse to store files, or warn."""
    with Cluster(data=3, config=SEALED) as cluster:
        expect(log_in(cluster) is True, "dfs login requires encryption in a sealed cluster")
        expect(log_in(cluster, require_sealed=False) is False, "dfs login keeps the user's choice")
        code, _, err = cluster.dfs("put", "-", "one", stdin=b"word one")
        expect(code == 0 and b"warning" not in err, f"no warning while files are sealed: {err!r}")
        expect(b"sealed   yes, data secret 1\n" in cluster.good("stat", "one"), "dfs stat shows the secret")

        cluster.stop("meta")
        cluster.set("meta", "data_transport", "tls")
        start_metadata(cluster)
        cluster.bad(3, "require_sealed", "put", cluster.random_file("two", 1000), "two")
        expect(len(cluster.stored()) == 3, "with the profile of dfs local up, no block was sent")
        expect(cluster.good("get", "one", "-") == b"word one", "reading still works")
        expect(log_in(cluster, require_sealed=True) is True, "dfs login does not remove the requirement")
        expect(log_in(cluster, data_transport="sealed") is None, "dfs login adds none in an unsealed cluster")
        code, _, err = cluster.dfs("put", "-", "three", stdin=b"word three", profile=cluster.path("other.json"))
        expect(code == 0 and err.count(b"warning: files are stored unencrypted") == 1, f"one warning: {err!r}")
        expect(b"sealed   no\n" in cluster.good("stat", "three"), "dfs stat shows that the file is not sealed")


def test_the_mount_warns_or_refuses() -> None:
    """Its profile says "sealed", and the metadata server does not."""
    if not os.access("/dev/fuse", os.R_OK | os.W_OK) or not os.path.exists(program("mount.dfs")):
        raise harness.Skipped("it needs /dev/fuse and mount.dfs")
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster:
        cluster.set("profile", "data_transport", "sealed")
        with Mount(cluster, name="warns") as mount:
            pathlib.Path(mount.file("one")).write_bytes(b"word one")
            wait_until(lambda: "files are stored unencrypted" in mount.log(), 20, "the mount warns in its log")
        expect(blocks_with(cluster, b"word one") == 3, "the unencrypted file is on every disk")
        cluster.set("profile", "require_sealed", True)
        with Mount(cluster, name="refuses") as mount:
            try:
                pathlib.Path(mount.file("two")).write_bytes(b"word two")
            except PermissionError:
                wait_until(lambda: "require_sealed" in mount.log(), 20, "the log gives the reason")
            else:
                raise harness.Failed("the mount accepted a file that it cannot encrypt")
        expect(blocks_with(cluster, b"word two") == 0, "the refused file is on no disk")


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


def test_three_metadata_servers_take_a_new_secret() -> None:
    """They are restarted one after the other, the one that leads last, as the manual says. Files are stored between these steps, and each server opens all."""
    if not is_installed():
        raise harness.Skipped("it needs etcd")
    with Cluster(data=3, metadata=3, config=SEALED) as cluster:
        first = two_metadata.leader(cluster)
        standbys = [name for name in cluster.metadata_servers() if name != first]
        stored: list[bytes] = []

        def store_and_read() -> None:
            stored.append(f"text {len(stored)}".encode())
            cluster.good("put", "-", f"file{len(stored)}", stdin=stored[-1])
            expect([cluster.good("get", f"file{number}", "-") for number in range(1, len(stored) + 1)] == stored, "all files open")

        store_and_read()
        new_secret(cluster)
        for name in (*standbys, first):
            cluster.stop(name)
            cluster.up_without_waiting(name)
            wait_until(lambda: len(cluster.status().get("metadata", [])) == 3, 20, "all metadata servers report")
            store_and_read()
        cluster.kill(two_metadata.leader(cluster))
        store_and_read()


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
