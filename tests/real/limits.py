#!/usr/bin/env python3
"""The limits of docs/reference/limits.md that the programs enforce: each one works, and one more is refused."""

import json
import os
import subprocess
import sys
import uuid

import harness
import ports
from harness import NEVER_EVICTS, Cluster, expect, program, run, wait_until

COVERS = ["core/base/limits.h", "core/auth/store.h", "core/meta/failover/servers.c", "apps/common/auth/*"]
TIER = "gate"

ACCOUNTS = 10_000
SECRETS = 64


def refused(result, words):
    """A refusal has an exit code of its own, and a message that contains `words`."""
    code, _, err = result
    expect(code in (2, 3) and words in err.decode(), f"expected {words!r}, got exit {code}: {err.decode()[-400:]}")


def restart(cluster, name):
    cluster.kill(name)
    cluster.up()


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def test_files():
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster:
        path, link = "p" * 1024, "l" * 1024
        source = cluster.random_file("source", 1000)
        cluster.good("put", source, path)
        cluster.good("ln", "-s", "t" * 1024, link)
        cluster.good("set", path, *[f"{i:0127}=v" for i in range(32)])
        cluster.good("set", link, "n" * 128 + "=" + "v" * (4096 - 128))
        refused(cluster.dfs("put", source, path + "p"), "1024")
        refused(cluster.dfs("mv", path, path + "p"), "1024")
        refused(cluster.dfs("mkdir", "d" * 1024), "1023")
        refused(cluster.dfs("ln", "-s", "t" * 1025, "link"), "1024")
        refused(cluster.dfs("set", path, "one=more"), "32")
        refused(cluster.dfs("set", path, "n" * 129 + "=v"), "128")
        refused(cluster.dfs("set", link, "n" * 128 + "=" + "v" * (4097 - 128)), "4096")
        refused(cluster.dfs("set", link, *[f"n{i}={'v' * 4000}" for i in range(32)]), "4096")
        block_sizes(cluster)
        restart(cluster, "meta")
        expect(len(cluster.json("stat", path)["properties"]) == 32, "properties after a restart")
        expect(cluster.good("ls").split() == [link.encode(), path.encode()], "the refusals have changed nothing")
        expect(b"t" * 1024 in cluster.good("ls", "-l"), "the target of the link")


def block_sizes(cluster):
    source = cluster.random_file("large", 20_000_000)
    for size, blocks in ((100_000, 200), (10_000_000, 2)):
        put = cluster.json("put", "--block-size", f"{size}B", source, "large")
        expect(put["blocks"] == blocks, f"blocks of {size}")
    for size in (99_999, 10_000_001):
        refused(cluster.dfs("put", "--block-size", f"{size}B", source, "large"), "--block-size")
    cluster.good("rm", "large")


def check_config(cluster, name, key, value):
    with open(cluster.path(f"{name}.json"), encoding="utf-8") as file:
        config = {**json.load(file), key: value}
    changed = write(cluster.path("changed.json"), json.dumps(config))
    return run(program(f"dfs-{cluster.daemons()[name]['role']}"), "--config", changed, "--check-config")


def test_data_servers():
    with Cluster(data=9, config=[NEVER_EVICTS, "replication=9"]) as cluster:
        cluster.stop("d1")
        for key in ("name", "zone"):
            refused(check_config(cluster, "d1", key, "x" * 65), "64")
            cluster.set("d1", key, "x" * 64)
        cluster.up()
        refused(cluster.dfs("config", "set", "replication", 10), "9")
        refused(cluster.dfs("config", "set", "replication", 0), "1")
        cluster.good("put", cluster.random_file("source", 1000), "file")
        expect(cluster.copies("file") == 9, "nine replicas")
        expect(any(node["name"] == node["zone"] == "x" * 64 for node in cluster.json("node", "list")),
               "the longest names")


def test_data_secrets():
    with Cluster(data=3, config=[NEVER_EVICTS]) as cluster:
        cluster.set("meta", "data_secrets", "data.secrets")
        restart(cluster, "meta")
        cluster.good("config", "set", "data_transport", "sealed")
        source = cluster.random_file("source", 1000)
        cluster.good("put", source, "first")
        add = (program("dfs"), "cluster", "secret", "--config-dir", cluster.dir)
        for _ in range(SECRETS - 1):
            expect(run(*add)[0] == 0, "dfs cluster secret")
        refused(run(*add), str(SECRETS))
        restart(cluster, "meta")
        cluster.good("put", source, "last")
        restart(cluster, "meta")
        for name in ("first", "last"):
            cluster.good("get", name, cluster.file(name))
            expect(harness.digest(cluster.file(name)) == harness.digest(source), f"{name} came back different")


def crc32c(data):
    table = list(range(256))
    for _ in range(8):
        table = [value >> 1 ^ (0x82F63B78 if value & 1 else 0) for value in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[crc & 0xFF ^ byte] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def json_line(value):
    return json.dumps(value, separators=(",", ":")) + "\n"


def add_accounts(cluster, count, scope):
    """Writes them into the stopped server's file, because each command would rewrite all of it."""
    directory = cluster.daemons_file("auth", "data_dir")
    path = os.path.join(directory, next(name for name in os.listdir(directory) if name.startswith("accounts-")))
    with open(path, encoding="utf-8") as file:
        admin, trailer = (json.loads(line) for line in file)
    accounts = [{**admin, "user": f"{i:064}", "scope": scope} for i in range(count)] + [admin]
    text = "".join(json_line(account) for account in accounts)
    write(path, text + json_line({**trailer, "bytes": len(text), "crc32c": crc32c(text.encode())}))


@harness.tier("soak")
def test_accounts():
    with Cluster(data=1, config=[NEVER_EVICTS, "replication=1"]) as cluster:
        def auth(*words):
            return run(program("dfs-auth"), "user", *words, "--config", cluster.path("auth.json"))

        user, scope = "u" * 64, "rw:/" + '"' * 1020
        password = write(cluster.file("password"), "p" * 1024 + "\n")
        too_long = write(cluster.file("too-long"), "p" * 1025 + "\n")
        cluster.stop("auth")
        add_accounts(cluster, ACCOUNTS - 2, scope)
        cluster.up()
        refused(auth("add", user + "u", "--password-file", password), "64")
        refused(auth("add", user, "--password-file", too_long), "1024")
        refused(auth("add", user, "--password-file", password, "--scope", scope + "s"), "1024")
        code, _, err = auth("add", user, "--password-file", password, "--scope", scope)
        expect(code == 0, f"the last account: {err.decode()}")
        refused(auth("add", "one-more", "--password-file", password), str(ACCOUNTS))
        restart(cluster, "auth")
        code, out, err = auth("list", "--json")
        expect(code == 0 and len(json.loads(out)) == ACCOUNTS, f"user list: exit {code}: {err.decode()}")
        refused(cluster.dfs("login", user, "--password-file", too_long), "1024")
        cluster.good("login", user, "--password-file", password)
        cluster.good("put", cluster.random_file("source", 1000), '"' * 1020 + "/abc")


def tenth_server(cluster):
    """Starts it, and returns its process."""
    cluster.set("auth", "ca_key", "ca.key")
    node = str(uuid.uuid4())
    cluster.good("ca", "issue", "meta", "--node", node,
                 "--config", cluster.path("auth.json"), "--out", cluster.path("ten.pem"))
    with open(cluster.path("meta9.json"), encoding="utf-8") as file:
        config = json.load(file)
    listen, http = (f"127.0.0.1:{port}" for port in ports.free_ports(2))
    config.update(node=node, name="ten", certificate="ten.pem", key="ten.pem", data_dir="ten", listen=listen,
                  http=http)
    os.mkdir(cluster.path("ten"), 0o700)
    with open(cluster.path("ten.log"), "wb") as log:
        cluster.children.append(subprocess.Popen(
            [program("dfs-meta"), "--config", write(cluster.path("ten.json"), json.dumps(config))], stderr=log))
    return cluster.children[-1]


@harness.tier("soak")
def test_metadata_servers():
    with Cluster(data=1, config=[NEVER_EVICTS, "replication=1"], metadata=9) as cluster:
        def listed():
            return sorted(server["name"] for server in cluster.status()["metadata"])

        names = sorted(name for name, daemon in cluster.daemons().items() if daemon["role"] == "meta")
        wait_until(lambda: listed() == names, 10, "all nine are listed")
        tenth = tenth_server(cluster)
        wait_until(lambda: tenth.poll() is not None, 10, "the tenth exits")
        expect(tenth.returncode > 0 and "maximum number of metadata servers" in cluster.log("ten"), cluster.log("ten"))
        restart(cluster, "meta9")
        wait_until(lambda: listed() == names, 10, "the nine are listed as before")
        cluster.good("put", cluster.random_file("source", 1000), "file")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
