#!/usr/bin/env python3
"""A cluster of the programs that were released first is upgraded server by server, while old and new clients work. Before that, the command line of either release
is used with the servers of the other. So is a sealed cluster of the second release, with two metadata servers on etcd.
Clusters of the later releases are upgraded too, that of 0.5 with the recommended settings. After each restart, the
commands must show the servers' versions. Running mounts of 0.5 are replaced while programs use them.

With DFS_ALL_ORDERS=1, the first release is upgraded in each of ORDERS.

The old programs are built from this repository's own history and kept in build/. A clone without those commits skips the test.
No acknowledged file is lost, and operations fail only while a server restarts, with what such a restart brings.
"""

from __future__ import annotations

import collections
import contextlib
import json
import os
import re
import shutil
import signal
import sys
import time
from typing import Any

import etcd_rig
import harness
import mount_replace
import move_journal
from bad_days import has_ended
from harness import BIN, NEVER_EVICTS, PATIENCE_S, Cluster, Failed, Skipped, digest, expect, program, tree, wait_until
from model import Client, Model, at_work, check_everything
from mount_rig import Mount, skip_without_fuse
from releases import FIFTH, FIRST, FOURTH, NUMBERS, SECOND, THIRD, current_version, old_programs

COVERS = ["core/wire/version.*", "core/meta/journal/record.*", "core/wire/release.*",
          "core/meta/access/releases.*", "apps/common/status/versions.*", "apps/mount/replace/*",
          "core/files/handover*"]
TIER = "soak"

# "-d1": this server goes back to the old program. Metadata does not, once a newer one has written its journal.
ORDERS = {
    "mixed": ("d1", "meta", "-d1", "d2", "auth", "d3", "d4", "d1"),
    "data-first": ("d1", "d2", "d3", "d4", "-d2", "meta", "auth", "d2"),
    "metadata-first": ("meta", "auth", "d1", "d2", "-d1", "d3", "d4", "d1"),
    "auth-first": ("auth", "-auth", "auth", "d1", "d2", "d3", "d4", "meta"),
}

# For the second release. Of several metadata servers, the leader is restarted last.
SECOND_ORDER = ("d1", "standby", "auth", "d2", "leader", "-d1")

# For the later releases. The workload needs no newer journal format, so their metadata servers can return.
RETURNING_ORDER = ("d1", "standby", "leader", "-standby", "auth", "-d1")

# For the previous release, which ends with all servers upgraded.
WHOLE_ORDER = (*RETURNING_ORDER, "standby", "d1", "d2", "d3", "d4")

# Operations that a client of either program does between two restarts.
QUIET_OPERATIONS = 6

# What the restart of one server may bring to an operation that is under way.
OF_A_RESTART = ("UPLOAD_LOST", "UNREACHABLE", "UNAVAILABLE", "TIMEOUT", "NOT_ENOUGH_NODES")

CONFIG = (NEVER_EVICTS, "repair_grace=0s", "trash_keep=5s")


def replace(cluster: Cluster, name: str, folder: str) -> None:
    """Ends a server as its supervisor does, and starts it with the programs of this folder."""
    pid = cluster.pid(name)
    os.kill(pid, signal.SIGTERM)
    wait_until(lambda: has_ended(pid), 10, f"{name} ends by SIGTERM")
    process = cluster.up_without_waiting(name, folder=folder)

    def all_serve() -> bool:
        expect(process.poll() is None, f"{name} ended with {process.returncode}: {cluster.log(name)[-1000:]}")
        code, out, _ = cluster.dfs("nodes")
        return code == 0 and out.count(b"ACTIVE") == 4

    wait_until(all_serve, 20, f"all data servers are active after the restart of {name}")


def work_quietly(model: Model, clients: list[Client]) -> None:
    """Until each client has done some more, without a restart."""
    goals = {client: client.steps + QUIET_OPERATIONS for client in clients}
    wait_until(lambda: model.broken or all(client.steps >= goal for client, goal in goals.items()), 30, "clients do some operations")


def server_of(cluster: Cluster, step: str) -> str:
    """The daemon that a step of an order means."""
    step = step.lstrip("-")
    if step not in ("leader", "standby"):
        return step
    names = {daemon["node"]: name for name, daemon in cluster.daemons().items() if daemon["role"] == "meta"}
    if len(names) == 1:
        return "meta"
    leader = next(server["node"] for server in cluster.status()["metadata"] if server["leads"])
    return next(name for node, name in names.items() if (node == leader) == (step == "leader"))


def visible_versions(cluster: Cluster, running: dict[str, str]) -> dict[str, str]:
    """What can be known of the versions that the daemons run."""
    leader, reporting = server_of(cluster, "leader"), (NUMBERS[FOURTH], NUMBERS[FIFTH], current_version())
    if running[leader] not in reporting:
        return {**dict.fromkeys(running, "unknown"), leader: running[leader]}
    return {**running, "auth": running["auth"] if running["auth"] in reporting else "<0.4"}


def wrong_versions(cluster: Cluster, running: dict[str, str]) -> list[str]:
    visible, daemons = visible_versions(cluster, running), cluster.daemons()
    mixed = None if "unknown" in visible.values() else len(set(visible.values())) > 1
    counts = {key: collections.Counter(visible[name] for name in daemons if daemons[name]["role"] == role)
              for key, role in (("metadata", "meta"), ("auth", "auth"), ("data", "data"))}
    nodes = {daemon["node"]: visible[name] for name, daemon in daemons.items() if daemon["role"] == "data"}

    def ask(*words: str) -> Any:
        return json.loads(cluster.dfs(*words, "--json")[1] or "{}")

    pairs = ((ask("status").get("versions"), {**counts, "mixed": mixed}),
             (b"version  MIXED: " in cluster.dfs("status")[1], bool(mixed)),
             ({node["node"]: node["version"] or "unknown" for node in ask("node", "list")}, nodes))
    return [f"{found} instead of {expected}" for found, expected in pairs if found != expected]


def expect_versions(cluster: Cluster, running: dict[str, str], old: str) -> None:
    """The leader asks the auth server only every few seconds, and may itself change on a busy machine."""
    deadline = time.monotonic() + PATIENCE_S
    while wrong := wrong_versions(cluster, running):
        expect(time.monotonic() < deadline, f"the versions of {running}: {wrong}")
        time.sleep(1)
    expect(cluster.good("nodes", folder=old).count(b"\n") == 5, "the old dfs nodes reads the longer reply")


def upgrade(order: str, steps: tuple[str, ...], commit: str, config: tuple[str, ...] = CONFIG,
            metadata: int = 1, recommended: bool = False) -> None:
    model, old = Model(), released(commit)
    restarts: list[tuple[float, float]] = []
    with Cluster(data=4, config=config, folder=old, metadata=metadata, released_defaults=not recommended) as cluster:
        clients = [Client(cluster, model, number, number, folder) for number, folder in enumerate((old, BIN), 1)]
        running = {name: NUMBERS[commit] for name in cluster.daemons() if not name.startswith("etcd")}
        try:
            with at_work(clients):
                work_quietly(model, clients)
                for step in steps:
                    begin, name = time.monotonic(), server_of(cluster, step)
                    replace(cluster, name, old if step.startswith("-") else BIN)
                    restarts.append((begin, time.monotonic()))
                    running[name] = NUMBERS[commit] if step.startswith("-") else current_version()
                    work_quietly(model, clients)
                    expect_versions(cluster, running, old)
        except Failed as error:
            model.complain(str(error))
        for begin, end, words in model.outages:
            if not any(begin <= last and end >= first for first, last in restarts):
                model.complain(f"without a restart: {words}")
            elif not any(name in words for name in OF_A_RESTART):
                model.complain(f"not as by a restart: {words}")
        if not model.broken:
            wait_until(lambda: cluster.dfs("fsck")[0] == 0, 30, "dfs fsck finds all copies")
            check_everything(cluster, model)
    print(f"{order}: {model}")
    expect(not model.broken, "\n".join(f"{order}: {words}" for words in model.broken))


def use_files(cluster: Cluster, folder: str, local: str) -> None:
    """What the first release could do, typed with the programs in this folder."""
    def good(*words: str, stdin: bytes | None = None) -> bytes:
        return cluster.good(*words, stdin=stdin, folder=folder)

    good("put", "-", "a/one", stdin=b"one")
    good("put", os.path.join(local, "sub", "big"), "a/big")
    expect(good("get", "a/one", "-") == b"one" and len(good("get", "a/big", "-")) == 3_000_000, "get")
    expect(good("ls", "a/").split() == [b"a/big", b"a/one"] and b"a/one" in good("ls", "-l", "a/") and good("ls", "-r").split() == [b"a/big", b"a/one"], "ls")
    expect(b"3000000 bytes" in good("stat", "a/big"), "stat")
    good("mv", "a/one", "b/moved")
    good("rm", "a/big")
    good("restore", "a/big")
    expect(len(good("versions", "a/big").splitlines()) > 0 and good("ls", "-r").split() == [b"a/big", b"b/moved"], "mv, rm, restore, versions")
    good("rm", "a/big", "b/moved")
    expect(good("ls") == b"", "rm leaves nothing behind")


def versions_meet(old: str) -> None:
    """Old clients and new servers, and the other way round."""
    with Cluster(data=3, config=(NEVER_EVICTS,), folder=old, released_defaults=True) as cluster:
        local = local_tree(cluster)
        use_files(cluster, BIN, local)
        with open(cluster.path("profile.json"), encoding="utf-8") as file:
            known = json.load(file)
        cluster.good("login", "admin", "--password-file", cluster.path("admin.password"), "--auth", known["auth"], "--metadata", known["metadata"],
                     "--ca", cluster.path("ca.pem"), "--profile", cluster.file("login.json"))
        cluster.good("ls", profile=cluster.file("login.json"))
        code, _, err = cluster.dfs("put", "-r", local, "tree")
        expect(code == 1 and b"tree/link: REFUSED" in err and b"2 stored, 1 not stored (1 links" in err,
               f"put -r: {err.decode()}")
        cluster.good("get", "-r", "tree", cluster.file("back"))
        expect(tree(cluster.file("back")) == tree(local), "a tree comes back")
        for words in (["mkdir", "x"], ["rmdir", "tree"], ["ln", "-s", "a", "b"], ["chmod", "600", "tree/file"], ["chown", "0", "tree/file"], ["touch", "tree/file"],
                      ["set", "tree/file", "a=b"], ["df"], ["mv", "tree/", "x"]):
            cluster.bad(3, "protocol version 1", *words)
        cluster.bad(3, "NOT_FOUND", "mv", "tree", "x")
        cluster.good("rm", "-r", "tree", "--yes")
    with Cluster(data=3, config=(NEVER_EVICTS,), released_defaults=True) as cluster:
        local = local_tree(cluster)
        use_files(cluster, old, local)
        cluster.good("put", "-r", local, "tree")
        cluster.good("mkdir", "tree/empty")
        expect(cluster.good("ls", "tree/", folder=old).split() == [b"tree/empty/", b"tree/file", b"tree/link", b"tree/sub/"], "old clients list folders and links")
        cluster.bad(3, "BAD_REQUEST", "get", "tree/link", "-", folder=old)
        cluster.good("rm", "tree/link", folder=old)
        cluster.good("mv", "tree/file", "tree/empty/file", folder=old)
        cluster.good("put", "-r", local, "tree", folder=old)
        expect(cluster.good("get", "tree/empty/file", "-", folder=old) == b"x" and cluster.good("get", "tree/file", "-") == b"x", "an old client stores and reads in folders")


def old_clients_meet_sealed_files(old: str) -> None:
    """A client of the first release cannot seal. It stores files as before, and cannot read those that are sealed."""
    with Cluster(data=3, config=(NEVER_EVICTS, "data_transport=sealed"), released_defaults=True) as cluster:
        with open(cluster.path("profile.json"), encoding="utf-8") as file:
            profile = json.load(file)
        del profile["data_transport"], profile["require_sealed"]  # keys that it does not know
        with open(cluster.path("old.json"), "w", encoding="utf-8") as file:
            json.dump(profile, file)
        cluster.good("put", "-", "old", stdin=b"from an old client", folder=old, profile=cluster.path("old.json"))
        cluster.good("put", "-", "new", stdin=b"from a new client")
        expect(cluster.good("get", "old", "-") == b"from an old client" and cluster.good("get", "new", "-") == b"from a new client", "a new client reads both")
        expect(cluster.good("get", "old", "-", folder=old, profile=cluster.path("old.json")) == b"from an old client", "an old client reads its file")
        cluster.bad(3, "upgrade dfs", "get", "new", "-", folder=old, profile=cluster.path("old.json"))


def old_data_servers_hold_sealed_files(old: str) -> None:
    """Data servers of the first release are upgraded, and go back. Each release keeps, serves and copies what the other has stored."""
    with Cluster(data=4, config=CONFIG, folder=old, released_defaults=True) as cluster:
        source = cluster.random_file("source", 3_000_000)
        cluster.good("cluster", "secret", "--config-dir", cluster.dir)
        cluster.set("meta", "data_transport", "sealed")
        replace(cluster, "meta", BIN)
        steps = (((), old), (("d1", "d2"), BIN), (("d3", "d4"), BIN), (("d1", "d2", "d3", "d4"), old))
        for number, (servers, folder) in enumerate(steps):
            for server in servers:
                cluster.set(server, "data_transport", None if folder == old else "sealed")  # the first release does not know the key
                replace(cluster, server, folder)
            cluster.good("put", source, f"f{number}")
            if folder == old:
                cluster.good("drain", "d1", "--wait")
                cluster.good("undrain", "d1")
            for each in range(number + 1):
                cluster.good("get", f"f{each}", cluster.file("back"))
                expect(digest(cluster.file("back")) == digest(source), f"f{each} is whole in step {number}")
        cluster.bad(3, "upgrade dfs", "get", "f0", "-", folder=old)
        wait_until(lambda: cluster.dfs("fsck")[0] == 0, 30, "dfs fsck finds all copies")


def old_journal_moves(old: str) -> None:
    """What the first release has stored goes to a journal in etcd, and back."""
    if not etcd_rig.is_installed():
        return
    with etcd_rig.Etcd(members=1) as etcd, \
            Cluster(data=3, config=(NEVER_EVICTS,), folder=old, released_defaults=True) as cluster:
        for number in range(8):
            cluster.good("put", cluster.random_file(f"f{number}", 1 + 70_000 * number), f"a/f{number}", folder=old)
        cluster.good("mv", "a/f1", "b/moved", folder=old)
        cluster.good("rm", "a/f2", folder=old)
        before = move_journal.files_of(cluster)
        for name in cluster.daemons():
            cluster.stop(name)
        move_journal.use_etcd(cluster, etcd)
        move_journal.move(cluster, "etcd")
        cluster.folder = BIN
        cluster.up()
        expect(move_journal.files_of(cluster) == before, "the files of the first release are whole with a journal in etcd")
        cluster.stop("meta")
        move_journal.move(cluster, "local")
        move_journal.use_none(cluster)
        cluster.up()
        expect(move_journal.files_of(cluster) == before, "the files of the first release are whole after the way back")


def local_tree(cluster: Cluster) -> str:
    local = cluster.file("local")
    os.makedirs(os.path.join(local, "sub"))
    with open(os.path.join(local, "file"), "wb") as file:
        file.write(b"x")
    os.symlink("file", os.path.join(local, "link"))
    os.rename(cluster.random_file("big", 3_000_000), os.path.join(local, "sub", "big"))
    return local


def released(commit: str, *more_targets: str) -> str:
    programs = old_programs(commit, *more_targets)
    if programs is None:
        raise Skipped(f"this clone lacks the released commit {commit[:7]}; git fetch --unshallow brings it")
    return programs


def metadata_servers() -> int:
    return 2 if etcd_rig.is_installed() else 1


def replace_mount(mount: Mount, folder: str, versions: tuple[str, str]) -> None:
    """Installs the mount.dfs of this folder, and switches to it from the first of the versions to the second."""
    mount_replace.replace(mount, program("mount.dfs", folder))
    wait_until(lambda: re.findall(r"replaced version ([\d.]+).* with ([\d.]+)", mount.log())[-1:] == [versions], 5,
               f"{mount.path} logs the replacement {versions}")


@harness.tier("gate")
def test_from_0_5() -> None:
    upgrade("fifth release", WHOLE_ORDER, FIFTH, CONFIG, metadata_servers(), recommended=True)


@harness.tier("gate")
def test_mounts_from_0_5() -> None:
    """As in the manual, the servers are upgraded first. Each mount then returns to the release."""
    skip_without_fuse()
    old, versions = released(FIFTH, "mount.dfs"), (NUMBERS[FIFTH], current_version())
    with Cluster(data=4, config=(NEVER_EVICTS,), folder=old) as cluster, contextlib.ExitStack() as stack:
        def start(name: str, *options: str) -> Mount:
            installed = cluster.file(f"{name}-bin")
            os.mkdir(installed)
            for file in ("dfs", "mount.dfs"):
                shutil.copy(program(file, old), installed)
            return stack.enter_context(Mount(cluster, *options, name=name, folder=installed))

        other, posix = start("other"), start("posix")
        private, behind = start("private", "--no-posix"), start("behind", "--write-behind")
        for folder, change in ((BIN, versions), (old, versions[::-1])):
            with mount_replace.programs_continue(posix, other):
                for name in cluster.daemons() if folder == BIN else ():
                    replace(cluster, name, BIN)
                for mount in (posix, private, behind):
                    name = f"{os.path.basename(mount.path)}-{change[0]}"
                    with mount_replace.pending_write(mount, name):
                        replace_mount(mount, folder, change)
                        if mount is private:
                            cluster.bad(3, "NOT_FOUND", "get", name, "-")
            cluster.good("rm", "-r", "--yes", "job")


def test_from_0_4() -> None:
    upgrade("fourth release", RETURNING_ORDER, FOURTH, CONFIG, metadata_servers())


def test_format_7() -> None:
    """Only the feature converts the journal, and only once no standby runs 0.4."""
    old = released(FOURTH)
    if not etcd_rig.is_installed():
        raise Skipped("a standby needs etcd")
    with Cluster(data=4, config=(NEVER_EVICTS,), folder=old, metadata=2, released_defaults=True) as cluster:
        first, second = server_of(cluster, "standby"), server_of(cluster, "leader")
        replace(cluster, first, BIN)
        cluster.stop(second)
        cluster.good("mkdir", "-p", "d/empty")
        cluster.good("put", "-", "d/f", stdin=b"x")
        cluster.good("rm", "-r", "--yes", "d")
        cluster.up_without_waiting(second, folder=old)
        cluster.bad(3, "standby", "features", "enable", "format7")
        cluster.bad(3, "dfs features enable format7", "snapshot", "keep", "d", "s", "1d")
        replace(cluster, first, old)
        expect(cluster.good("restore", "-r", "d") == b"1 file restored\n", "0.4 reads what this build has written")
        for name in (first, second):
            replace(cluster, name, BIN)
        wait_until(lambda: cluster.dfs("features", "enable", "format7")[0] == 0, 10, "the feature is enabled")
        cluster.good("mkdir", "d/empty", folder=old)
        cluster.good("rm", "-r", "--yes", "d", folder=old)
        leader = server_of(cluster, "leader")
        cluster.stop(leader)
        expect(cluster.good("restore", "-r", "d", folder=old) == b"1 file restored\n", "a client of 0.4")
        expect(cluster.good("restore", "-r", "d") == b"1 empty directory restored\n", "the trash after a failover")
        code = cluster.up_without_waiting(leader, folder=old).wait(timeout=harness.COMMAND_S)
        refused = "written by a newer version" in cluster.log(leader)
        expect(code != 0 and refused, f"0.4 refuses the journal: exit {code}")


@harness.tier("gate")
def test_format_8() -> None:
    """Only the feature converts the journal, and only once no standby runs 0.5."""
    old = released(FIFTH)
    if not etcd_rig.is_installed():
        raise Skipped("a standby needs etcd")
    with Cluster(data=4, config=(NEVER_EVICTS,), folder=old, metadata=2) as cluster:
        first, second = server_of(cluster, "standby"), server_of(cluster, "leader")
        replace(cluster, first, BIN)
        cluster.stop(second)
        cluster.good("put", "-", "f", stdin=b"x")
        cluster.up_without_waiting(second, folder=old)
        cluster.bad(3, "standby", "features", "enable", "format8")
        replace(cluster, second, BIN)
        wait_until(lambda: b"dfs features enable format8" in cluster.dfs("config", "set", "risky_copies", "refuse")[2],
                   10, "the setting needs the feature")
        wait_until(lambda: cluster.dfs("features", "enable", "format8")[0] == 0, 10, "the feature is enabled")
        cluster.good("config", "set", "risky_copies", "refuse")
        leader = server_of(cluster, "leader")
        cluster.stop(leader)
        expect(cluster.good("get", "f", "-", folder=old) == b"x", "a client of 0.5")
        expect(cluster.json("config", "get", "risky_copies")["value"] == "refuse", "the setting after a failover")
        code = cluster.up_without_waiting(leader, folder=old).wait(timeout=harness.COMMAND_S)
        expect(code != 0 and "format 8" in cluster.log(leader), f"0.5 refuses the journal: exit {code}")


def test_from_0_3() -> None:
    upgrade("third release", RETURNING_ORDER, THIRD, CONFIG, metadata_servers())


def test_from_0_2() -> None:
    upgrade("second release", SECOND_ORDER, SECOND, (*CONFIG, "data_transport=sealed"), metadata_servers())


def test_from_0_1() -> None:
    for order in ORDERS if os.environ.get("DFS_ALL_ORDERS") else ["mixed"]:
        upgrade(order, ORDERS[order], FIRST)


def test_beside_0_1() -> None:
    old = released(FIRST)
    versions_meet(old)
    old_clients_meet_sealed_files(old)
    old_data_servers_hold_sealed_files(old)
    old_journal_moves(old)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
