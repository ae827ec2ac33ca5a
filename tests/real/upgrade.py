#!/usr/bin/env python3
"""Clusters of the previous release are upgraded under load, one host at a time, as docs/upgrade.md describes.

That release is built from this repository's history. A clone without its commit skips these tests.
"""

from __future__ import annotations

import collections
import contextlib
import json
import os
import re
import shutil
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import harness
import mount_replace
from control import Host, Site
from etcd_rig import is_installed
from first_store import expect_migrated
from harness import BIN, NEVER_EVICTS, Cluster, Skipped, expect, program, run, wait_until
from model import Client, Model, at_work, check_everything
from mount_acls import ACCESS, encode
from mount_boot import expect_output, start_cat
from mount_rig import Mount, skip_without_fuse, write
from rehearsal import add_data_server, add_gateway
from releases import PREVIOUS_VERSION, current_version, previous_programs
from s3_harness import Client as S3Client

COVERS = ["core/wire/version.*", "core/wire/previous.*", "core/wire/release.*", "core/meta/journal/record.*",
          "core/meta/persist/earlier.*", "core/meta/access/releases.*", "apps/common/status/versions.*",
          "apps/common/control/call.*", "apps/mount/replace/*", "core/files/handover*"]
TIER = "gate"

# The ACLs let NAMED read. MEMBER has the entries' group, which they deny although the mode shows the mask there.
NAMED, MEMBER = 5001, 5002
SECRETS = ("secret", "closed/inside")

# The daemons of a local cluster, in the order of their upgrade.
ORDERS = {
    "mixed": ("d1", "meta", "d2", "auth", "d3", "d4"),
    "data-first": ("d1", "d2", "d3", "d4", "meta", "auth"),
    "metadata-first": ("meta", "auth", "d1", "d2", "d3", "d4"),
    "auth-first": ("auth", "d1", "d2", "d3", "d4", "meta"),
}

# Operations that each client does between two restarts.
QUIET_OPERATIONS = 4

# What the restart of one server may bring to an operation that is under way.
OF_A_RESTART = ("UPLOAD_LOST", "UNREACHABLE", "UNAVAILABLE", "TIMEOUT", "NOT_ENOUGH_NODES")


def content(path: str) -> bytes:
    """Some files fit into a pack, and others need block files."""
    return path.encode() * (10_000 if path.endswith("3") else 10)


class Load(threading.Thread):
    """Stores new files until it is stopped. Not one may fail."""

    def __init__(self, name: str, store: Callable[[str, bytes], object]) -> None:
        super().__init__(name=name, daemon=True)
        self.store = store
        self.stored: list[str] = []
        self.failure: Exception | None = None
        self.stops = threading.Event()
        self.is_storing = threading.Lock()

    def run(self) -> None:
        while not self.stops.wait(0.3):
            path = f"load/{self.name}-{len(self.stored)}"
            try:
                with self.is_storing:
                    self.store(path, content(path))
            except Exception as error:  # pylint: disable=broad-except
                self.failure = error
                return
            self.stored.append(path)


class Admin(Cluster):
    """The commands of a Cluster, for the profile of a Site."""

    def __init__(self, site: Site) -> None:  # pylint: disable=super-init-not-called
        self.top = self.dir = str(site.top)


class Upgrade:
    """Three control hosts, three data hosts, a gateway and mounts, all of the previous release."""

    def __init__(self, stack: contextlib.ExitStack, *init_options: str, witness: bool = False) -> None:
        skip_without_fuse()
        if os.geteuid() != 0 or not is_installed():
            raise Skipped("it needs root and etcd")
        self.old = previous_programs("dfs-control", "dfs-s3", "mount.dfs")
        self.stack = stack
        self.site = stack.enter_context(Site(*init_options, folder=self.old))
        self.admin = Admin(self.site)
        first = self.site.start()
        self.controls = [first, self.site.host("h2").join(first),
                         self.site.host("h3").join(first, *(["--witness"] if witness else []))]
        self.data = [self.add_data_host(f"d{number}") for number in (1, 2, 3)]
        self.wait_for_control_hosts()
        wait_until(lambda: self.site.client("node", "list").count("ACTIVE") == 3, 20, "the data servers join")
        self.gateway, self.s3 = self.add_gateway_host()
        self.loads: dict[str, Load] = {}

    def add_data_host(self, name: str) -> Host:
        host = self.site.host(name)
        add_data_server(self.site, host)
        host.configure("data", name=name, host=name)
        host.start("data")
        return host

    def add_gateway_host(self) -> tuple[Host, S3Client]:
        """Its only bucket is the directory before/load."""
        host = self.site.host("gateway")
        host.etc.mkdir()
        shutil.copy(self.site.first.etc / "ca.pem", host.etc)
        self.site.client("mkdir", "before/load")
        add_gateway(self.site, host)
        code, out, err = run(program("dfs-auth", self.old), "access", "add", "admin", "--json",
                             "--config", self.site.first.etc / "auth.json")
        expect(code == 0, f"dfs-auth access add: {err.decode()}")
        key = json.loads(out)
        return host, S3Client(host.config("s3")["listen"], key["key"], key["secret"])

    def mount(self, name: str, *options: str, folder: str | None = None) -> Mount:
        """Each mount has its own installation, as on a host of its own."""
        installed = self.admin.file(f"{name}-bin")
        os.mkdir(installed)
        for file in ("dfs", "mount.dfs"):
            shutil.copy(program(file, folder or self.old), installed)
        mount = Mount(self.admin, *options, name=name, folder=installed)
        self.stack.push(lambda kind, *_: print(f"--- {name}\n{mount.log()[-1500:]}") if kind else None)
        return self.stack.enter_context(mount)

    def put(self, path: str, data: bytes) -> None:
        write(self.admin.file("upload"), data)
        self.admin.good("put", self.admin.file("upload"), f"before/{path}", folder=self.old)

    @contextlib.contextmanager
    def under_load(self, mount: Mount) -> Iterator[None]:
        """Afterward, everything that was stored must be there."""
        self.loads = {load.name: load for load in (
            Load("mount", lambda path, data: write(mount.file("before", path), data)), Load("put", self.put),
            Load("s3", lambda path, data: self.s3.request("PUT", f"/{path}", data).expect(200)))}
        for load in self.loads.values():
            load.start()
        try:
            self.await_writes("before the upgrade")
            yield
        finally:
            for load in self.loads.values():
                load.stops.set()
            for load in self.loads.values():
                load.join(harness.PATIENCE_S)
        expect(not any(load.failure for load in self.loads.values()), "the last writes fail")
        self.admin.good("get", "-r", "before/load", self.admin.file("back"))
        wanted = {os.path.basename(path): content(path) for load in self.loads.values() for path in load.stored}
        found = harness.tree(self.admin.file("back"))
        expect(found == wanted, f"lost or changed: {[name for name in wanted if found.get(name) != wanted[name]]}")

    def await_writes(self, step: str) -> None:
        """The second write of each load has begun after the step."""
        for load, goal in [(load, len(load.stored) + 2) for load in self.loads.values()]:
            wait_until(lambda: load.failure or len(load.stored) >= goal, 30, f"{step}: {load.name} writes")
            expect(load.failure is None, f"{step}: a write of {load.name} has failed: {load.failure!r}")

    def metadata_hosts(self) -> list[Host]:
        return [host for host in self.controls if "meta" in host.processes]

    def wait_for_control_hosts(self) -> None:
        self.site.first.wait_for_voters(3)
        wait_until(lambda: self.site.count_standbys() == len(self.metadata_hosts()) - 1, 30, "the standbys are ready")

    def leader(self) -> Host:
        name = self.admin.json("meta", "leader")["name"]
        return next(host for host in self.controls if host.name == name)

    def restart(self, host: Host) -> None:
        """Installs the current programs, and restarts the host's daemons as systemctl does."""
        host.folder, roles = BIN, list(host.processes)
        for process in host.processes.values():
            process.terminate()
        codes = {role: host.processes.pop(role).wait(harness.COMMAND_S) for role in roles}
        expect(not any(codes.values()), f"the daemons of {host.name} exit with {codes}")
        host.start(*roles)

    def wait_for_versions(self, key: str, hosts: list[Host]) -> None:
        wanted = collections.Counter(current_version() if host.folder == BIN else PREVIOUS_VERSION for host in hosts)
        wait_until(lambda: self.admin.status()["versions"][key] == wanted, 30, f"the status shows {key} {wanted}")

    def upgrade_control_hosts(self, after_each: Callable[[], None] = lambda: None) -> None:
        waiting = list(self.controls)
        while waiting:
            leader = self.leader()  # a restart of etcd can move the leadership
            host = next((host for host in waiting if host is not leader), leader)
            waiting.remove(host)
            self.restart(host)
            self.wait_for_versions("metadata", self.metadata_hosts())
            self.wait_for_control_hosts()
            self.await_writes(f"upgrade {host.name}")
            after_each()
        expect_migrated(self.admin)

    def upgrade_data_hosts(self) -> None:
        """With as many servers as replicas, one is safe to stop only because ack is "available" by now."""
        for host in self.data:
            wait_until(lambda: self.admin.dfs("node", "safe-to-stop", host.name)[0] == 0, 30, f"{host.name} may stop")
            self.restart(host)
            self.wait_for_versions("data", self.data)
            self.admin.wait_state(host.name, "ACTIVE", 20)
            self.await_writes(f"upgrade {host.name}")

    def upgrade_gateway(self) -> None:
        """It is the only one, so its client has to wait."""
        with self.loads["s3"].is_storing:
            self.restart(self.gateway)
            wait_until(lambda: self.gateway.log("s3").count("serving requests") == 2, 30, "the gateway starts")
        self.await_writes("upgrade the gateway")

    def replace(self, mount: Mount) -> None:
        mount_replace.replace(mount)
        versions = [(PREVIOUS_VERSION, current_version())]
        wait_until(lambda: re.findall(r"replaced version ([\d.]+).* with ([\d.]+)", mount.log()) == versions, 5,
                   f"{mount.path} logs the replacement")
        self.await_writes(f"replace {mount.path}")

    def is_streamed(self) -> bool:
        return any(server.get("in_sync") and not server["leads"] for server in self.admin.status()["metadata"])

    def expect_complete(self, checks_before: list[str]) -> None:
        """No new check fails, and the result survives a failover."""
        wait_until(lambda: self.admin.status()["versions"]["mixed"] is False, 30, "all servers run this release")
        wait_until(lambda: set(self.admin.checks()) <= set(checks_before), 30, f"only {checks_before} fail")
        is_expected = len(self.metadata_hosts()) == 3
        wait_until(lambda: self.is_streamed() == is_expected, 30, "only three servers stream the journal")
        self.leader().kill("meta")
        self.await_writes("a failover")
        expect_migrated(self.admin)


def create_secrets(mount: Mount) -> None:
    """Only root may read them, until they get their ACLs. Everybody may read the file "plain"."""
    os.mkdir(mount.file("closed"))
    for name in ("plain", *SECRETS):
        write(mount.file(name), b"content")
    for name, mode in (("plain", 0o644), ("secret", 0o600), ("closed", 0o700), ("closed/inside", 0o644)):
        os.chown(mount.file(name), 0, MEMBER)
        os.chmod(mount.file(name), mode)


def add_acls(mount: Mount) -> None:
    os.setxattr(mount.file("secret"), ACCESS, encode(f"u::6,u:{NAMED}:6,g::0,m::6,o::0"))
    os.setxattr(mount.file("closed"), ACCESS, encode(f"u::7,u:{NAMED}:7,g::0,m::7,o::0"))


def expect_access(mount: Mount, allowed: tuple[int, ...], denied: tuple[int, ...]) -> None:
    expect_output(start_cat(mount.file("plain"), MEMBER), b"content")
    for name in SECRETS:
        for user in allowed:
            expect_output(start_cat(mount.file(name), user), b"content")
        for user in denied:
            expect_output(start_cat(mount.file(name), user), b"Permission denied")


def expect_posix_mode(upgrade: Upgrade, mount: Mount) -> None:
    """In the private mode, no other client would see the file before it is closed."""
    name = f"open-in-{os.path.basename(mount.path)}"
    with mount_replace.pending_write(mount, name):
        wait_until(lambda: upgrade.admin.dfs("get", name, "-")[1], 20, f"{mount.path} is in the posix mode")


def test_default_cluster() -> None:
    """Its mounts are in the private mode, and only one of them supports ACLs."""
    with contextlib.ExitStack() as stack:
        upgrade = Upgrade(stack)
        admin = upgrade.admin
        busy, idle, private = upgrade.mount("busy"), upgrade.mount("idle"), upgrade.mount("private", "--no-posix")
        with_acls = upgrade.mount("with-acls", "--acl")
        features = admin.json("features")["features"]
        expect(not (features["acls"] or features["packs"] or upgrade.is_streamed()), f"it begins with {features}")
        create_secrets(idle)
        checks = admin.checks()
        with upgrade.under_load(busy), mount_replace.programs_continue(idle, with_acls):
            upgrade.upgrade_control_hosts()
            expect_access(busy, allowed=(0,), denied=(NAMED, MEMBER))  # so it has cached the entries
            add_acls(with_acls)
            expect_access(with_acls, allowed=(0, NAMED), denied=(MEMBER,))
            for mount in (busy, idle):
                expect_access(mount, allowed=(0,), denied=(MEMBER,))
            upgrade.upgrade_data_hosts()
            upgrade.upgrade_gateway()

            for mount in (busy, idle, private, with_acls):
                name = f"pending-in-{os.path.basename(mount.path)}"
                with mount_replace.pending_write(mount, name):
                    upgrade.replace(mount)
                    admin.bad(3, "NOT_FOUND", "get", name, "-")
                expect_access(mount, allowed=(0, NAMED) if mount is with_acls else (0,), denied=(MEMBER,))
            expect_access(upgrade.mount("new", folder=BIN), allowed=(0, NAMED), denied=(MEMBER,))
            upgrade.expect_complete(checks)
        for mount in (busy, idle):
            wait_until(lambda: "posix" in mount.log().rpartition("replaced version")[2], 10,
                       f"{mount.path} leaves the private mode")
            expect_posix_mode(upgrade, mount)
        with mount_replace.pending_write(private, "still-private"):
            admin.bad(3, "NOT_FOUND", "get", "still-private", "-")


def test_recommended_cluster() -> None:
    """It has the stream and ACLs from the start, and they work at every step."""
    with contextlib.ExitStack() as stack:
        upgrade = Upgrade(stack, "--recommended")
        busy, behind = upgrade.mount("busy"), upgrade.mount("behind", "--write-behind")
        wait_until(upgrade.is_streamed, 30, "it begins with the stream")
        create_secrets(busy)
        add_acls(busy)
        checks = upgrade.admin.checks()

        def expect_acls() -> None:
            for mount in (busy, behind):
                expect_access(mount, allowed=(NAMED,), denied=(MEMBER,))

        with upgrade.under_load(busy), mount_replace.programs_continue(busy, behind):
            upgrade.upgrade_control_hosts(expect_acls)
            upgrade.upgrade_data_hosts()
            upgrade.upgrade_gateway()
            for mount in (busy, behind):
                with mount_replace.pending_write(mount, f"pending-in-{os.path.basename(mount.path)}"):
                    upgrade.replace(mount)
                expect_acls()
            upgrade.expect_complete(checks)


@harness.tier("soak")
def test_cluster_with_a_witness() -> None:
    """Its journal stays in etcd."""
    with contextlib.ExitStack() as stack:
        upgrade = Upgrade(stack, witness=True)
        mount, checks = upgrade.mount("busy"), upgrade.admin.checks()
        with upgrade.under_load(mount):
            upgrade.upgrade_control_hosts()
            upgrade.upgrade_data_hosts()
            upgrade.upgrade_gateway()
            upgrade.replace(mount)
            upgrade.expect_complete(checks)


def restart_daemon(cluster: Cluster, name: str) -> None:
    cluster.stop(name)
    process = cluster.up_without_waiting(name, folder=BIN)

    def all_serve() -> bool:
        expect(process.poll() is None, f"{name} exited with {process.returncode}: {cluster.log(name)[-1000:]}")
        code, out, _ = cluster.dfs("node", "list")
        return code == 0 and out.count(b"ACTIVE") == 4

    wait_until(all_serve, 20, f"all data servers are active after the restart of {name}")


def work_quietly(model: Model, clients: list[Client]) -> None:
    """Waits until each client has done some more operations, without a restart."""
    goals = {client: client.steps + QUIET_OPERATIONS for client in clients}
    wait_until(lambda: model.broken or all(client.steps >= goal for client, goal in goals.items()), 30,
               "the clients do some operations")


def wrong_versions(cluster: Cluster, running: dict[str, str]) -> list[str]:
    daemons, mixed = cluster.daemons(), len(set(running.values())) > 1
    counts = {key: collections.Counter(running[name] for name in daemons if daemons[name]["role"] == role)
              for key, role in (("metadata", "meta"), ("auth", "auth"), ("data", "data"))}
    nodes = {daemons[name]["node"]: running[name] for name in cluster.data_servers()}

    def ask(*words: str) -> Any:
        return json.loads(cluster.dfs(*words, "--json")[1] or "{}")

    pairs = ((ask("status").get("versions"), {**counts, "mixed": mixed}),
             (b"version  MIXED: " in cluster.dfs("status")[1], mixed),
             ({node["node"]: node["version"] for node in ask("node", "list")}, nodes))
    return [f"{found} instead of {expected}" for found, expected in pairs if found != expected]


def expect_versions(cluster: Cluster, running: dict[str, str]) -> None:
    """The leader asks the auth server only every few seconds."""
    deadline = time.monotonic() + harness.PATIENCE_S
    while wrong := wrong_versions(cluster, running):
        expect(time.monotonic() < deadline, f"the versions of {running}: {wrong}")
        time.sleep(1)


def upgrade_local_cluster(order: str) -> None:
    """Clients of both releases, and a mount of the previous one, outlast the restart of the only metadata server.
    No acknowledged file is lost, and an operation fails only while a server restarts."""
    skip_without_fuse()
    model, old = Model(), previous_programs("mount.dfs")
    restarts: list[tuple[float, float]] = []
    config = (NEVER_EVICTS, "repair_grace=0s", "trash_keep=5s")
    with Cluster(data=4, config=config, folder=old) as cluster, Mount(cluster, folder=old) as mount:
        clients = [Client(cluster, model, number, number, folder) for number, folder in enumerate((old, BIN), 1)]
        running = dict.fromkeys(cluster.daemons(), PREVIOUS_VERSION)
        with at_work(clients):
            work_quietly(model, clients)
            for name in ORDERS[order]:
                begin = time.monotonic()
                restart_daemon(cluster, name)
                restarts.append((begin, time.monotonic()))
                running[name] = current_version()
                write(mount.file("mounted"), name.encode())
                expect(cluster.good("get", "mounted", "-") == name.encode(), f"the mount writes after {name}")
                os.unlink(mount.file("mounted"))
                work_quietly(model, clients)
                expect_versions(cluster, running)
        for begin, end, words in model.outages:
            if not any(begin <= last and end >= first for first, last in restarts):
                model.complain(f"without a restart: {words}")
            elif not any(name in words for name in OF_A_RESTART):
                model.complain(f"not as by a restart: {words}")
        if not model.broken:
            wait_until(lambda: cluster.dfs("fsck")[0] == 0, 30, "dfs fsck finds all replicas")
            check_everything(cluster, model)
            expect_migrated(cluster)
    print(f"{order}: {model}")
    expect(not model.broken, "\n".join(f"{order}: {words}" for words in model.broken))


def test_single_metadata_server() -> None:
    upgrade_local_cluster("mixed")


@harness.tier("soak")
def test_other_orders() -> None:
    for order in ORDERS.keys() - {"mixed"}:
        upgrade_local_cluster(order)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
