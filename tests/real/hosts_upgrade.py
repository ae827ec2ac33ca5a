#!/usr/bin/env python3
"""The commands in docs/upgrade.md upgrade a cluster of the previous release's packages, under load.

It is a default cluster. client1 stays at that release, and keeps a file open and locked throughout. client2 is
upgraded after the servers, and its mount is replaced. Each has an S3 gateway and a local mirror. The cluster gets the
streamed journal and the new defaults by itself, and old files are then coded.
"""

from __future__ import annotations

import fcntl
import json
import os
import pathlib
import random
import re
import shutil
import sys
from typing import BinaryIO

import harness
from harness import expect, wait_until
from hosts import DATA_HOSTS, PACKAGES, active, set_up
from hosts_backup import ARCHIVE, follow
from hosts_control import add_control_hosts, move_leader, wait_until_redundant
from hosts_failover import Load, check_loads, content, longest_stall, start_loads
from hosts_reboots import InnerClient, start_gateway
from hosts_rig import Host, Site, page_lines
from releases import PREVIOUS_VERSION, current_version, previous_packages

CONTROL_HOSTS = ("meta1", "meta2", "meta3")
MIB = 1 << 20
FILES = {"plain": random.Random(1).randbytes(3 * MIB), "sealed": b"confidential-text\n" * 10000,
         "linked": b"one file with two names\n", "sparse": bytes(32 * MIB) + b"end"}


def mounted(host: Host, path: str) -> pathlib.Path:
    return pathlib.Path(f"/proc/{host.init}/root/mnt", path)  # only its own mount namespace has it


def mount(host: Host) -> None:
    host.run("dfs mount /mnt >>/var/log/mount.log 2>&1")


def get(host: Host, path: str) -> bytes:
    host.run(f"rm -f /tmp/got && dfs get {path} /tmp/got")
    return pathlib.Path(host.root, "tmp/got").read_bytes()


def store_files(client: Host) -> None:
    """Uses the features of the previous release. All later files are sealed."""
    client.run("dfs mkdir old && dfs mkdir limited && dfs quota set limited --size 1MB")
    mount(client)
    for name in ("plain", "linked"):
        mounted(client, f"old/{name}").write_bytes(FILES[name])
    client.run("ln /mnt/old/linked /mnt/old/link && truncate -s 32M /mnt/old/sparse && printf end >>/mnt/old/sparse")
    client.run("dfs umount /mnt && dfs config set data_transport sealed")
    client.run("dfs put - old/sealed", stdin=FILES["sealed"].decode())


def check_files(client: Host) -> None:
    for name, data in FILES.items():
        expect(get(client, f"old/{name}") == data, f"{client.name} gets {name}")
        expect(mounted(client, f"old/{name}").read_bytes() == data, f"the mount of {client.name} reads {name}")
    first, second, sparse = (mounted(client, f"old/{name}").stat() for name in ("linked", "link", "sparse"))
    expect(first.st_ino == second.st_ino and first.st_nlink == 2, f"{client.name} sees the hard link")
    expect(sparse.st_blocks * 512 < MIB, f"{client.name} sees the hole")
    refusal = client.run("head -c 2000000 /dev/zero | dfs put - limited/large 2>&1 || true")
    expect("QUOTA" in refusal, f"the quota stops {client.name}: {refusal}")


class Workload:
    """What client1 does during the upgrade: it stores files, and appends to one that it keeps open and locked."""

    def __init__(self, site: Site) -> None:
        self.rival = site["client2"]
        self.loads = start_loads(site["client1"], mount_pause_s=0.1)
        self.s3 = start_gateway(site)
        self.objects = Load("s3", lambda path, data: self.s3.request("PUT", f"/{path}", data).expect(200), 0.2)
        self.loads.append(self.objects)
        self.file: BinaryIO = open(mounted(site["client1"], "held"), "w+b", buffering=0)
        fcntl.flock(self.file, fcntl.LOCK_EX)
        self.written = b""

    def is_locked(self) -> bool:
        return self.rival.run("flock --nonblock --conflict-exit-code 9 /mnt/held true || echo $?") == "9\n"

    def check(self, step: str) -> None:
        longest_stall(self.loads, step)
        self.written += f"{step}\n".encode()
        self.file.write(f"{step}\n".encode())
        os.fsync(self.file.fileno())
        expect(get(self.rival, "held") == self.written, f"{step}: the open file has all its lines")
        expect(self.is_locked(), f"{step}: the lock still excludes another host")


def page_steps(place: str) -> list[str]:
    """The commands for each host of one kind: control, data or client."""
    steps: dict[str, list[str]] = {}
    for line in page_lines("upgrade.md", "Upgrade a cluster"):
        if found := re.match(r"# on each (control|data|client)", line):
            current = steps[found[1]] = []
        else:
            current.append(line)
    return steps[place]


def upgrade(host: Host, place: str) -> None:
    shutil.copytree(PACKAGES, host.root + "/srv/new", ignore=shutil.ignore_patterns("_CPack*"))
    running = host.pids()
    for line in page_steps(place):
        host.run(f"cd /srv/new && {line}" + (" ./dfs-s3_*.deb" if place == "client" else ""))
        if line.startswith("apt "):
            expect(host.pids() == running, f"the packages restart nothing on {host.name}")
    stale = [program for pid in host.pids() if (program := os.readlink(f"/proc/{pid}/exe")).endswith("(deleted)")]
    expect(not stale or place == "client", f"{host.name} still runs {stale}")  # a mount runs until it is replaced


def leader(site: Site) -> str:
    def names() -> list[str]:
        hosts = json.loads(site["client1"].run("dfs control list --json || true") or "{}").get("hosts", [])
        return [host["name"] for host in hosts if host["metadata"] == "leader"]

    return str(wait_until(names, 10, "a metadata server leads")[0])


def upgrade_servers(site: Site, workload: Workload) -> None:
    waiting = list(CONTROL_HOSTS)
    while waiting:
        leading = leader(site)  # a restart of etcd can move the leadership
        name = next((name for name in waiting if name != leading), leading)
        waiting.remove(name)
        upgrade(site[name], "control")
        wait_until_redundant(site, name)
        workload.check(f"upgrade {name}")
    for name in DATA_HOSTS:
        ask = f"dfs node safe-to-stop {name} >/dev/null 2>&1; echo $?"
        wait_until(lambda: site["client1"].run(ask) == "0\n", 30, f"{name} is safe to stop")
        upgrade(site[name], "data")
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, f"{name} is back")
        workload.check(f"upgrade {name}")


def replace_mount(client: Host) -> None:
    with open(mounted(client, "old/plain"), "rb") as file:
        shown = client.run("dfs mount --replace /mnt")
        expect(file.read() == FILES["plain"], "an open file outlasts the replacement")
    versions = re.findall(r"replaced version ([\d.]+).* with ([\d.]+)", shown)
    expect(versions == [(PREVIOUS_VERSION, current_version())], f"dfs mount --replace: {shown}")


def check_status(client: Host) -> None:
    shown = ""

    def is_well() -> bool:
        nonlocal shown
        shown = client.run("dfs status 2>&1; echo exit $?")
        return f" {current_version()} on all servers\n" in shown and shown.endswith("exit 0\n")

    try:
        wait_until(is_well, 30, "all servers run this version, and no check fails")
    except harness.Failed:
        print(shown)
        raise


def check_stream(client: Host) -> None:
    wait_until(lambda: "standby (in sync)" in client.run("dfs status || true"), 60, "the journal is streamed")


def code_old_files(site: Site, client: Host) -> None:
    """Two hosts get the second disks that the code needs."""
    for name in DATA_HOSTS[:2]:
        (line,) = re.findall(r"dfs join .*", site["meta1"].run("dfs host token"))
        site[name].run("mkdir /srv/disk2 && " + re.sub(r"( --disk \S+)+", " --disk /srv/disk2", line))
    client.run("dfs config set erasure_after 0s && dfs storage set old coded --yes")

    def coded_bytes() -> int:
        return int(json.loads(client.run("dfs storage list --json"))["labels"][0]["done_bytes"])

    wait_until(lambda: coded_bytes() >= len(FILES["plain"]), 120, "the files of the previous release are coded")


def check_snapshot(old: Host, new: Host, workload: Workload) -> None:
    """What the old client changes after a snapshot does not change the snapshot."""
    old.run("echo before >/mnt/edited && echo before | dfs put - replaced")
    new.run("dfs snapshot create / upgraded")
    held = workload.written
    old.run("printf B | dd of=/mnt/edited conv=notrunc && echo after | dfs put - replaced")
    workload.check("take a snapshot")
    for path, data in {"edited": b"Before\n", "replaced": b"after\n", ".snapshots/upgraded/edited": b"before\n",
                       ".snapshots/upgraded/replaced": b"before\n", ".snapshots/upgraded/held": held,
                       **{f".snapshots/upgraded/old/{name}": data for name, data in FILES.items()}}.items():
        expect(get(new, path) == data, f"{path} has its content")


def mirror(name: str, *clients: Host) -> None:
    """The files of the first copy are shared, whichever release has made it."""
    clients[0].run(f"echo {name} | dfs put - old/{name} && dfs snapshot create old {name}")
    for client in clients:
        client.run(f"dfs mirror old /srv/mirror --local --verify && cd /srv/mirror && [ {name}/plain -ef first/plain ]")


def copy_gateway(source: Host, host: Host) -> None:
    for path in ("/etc/dfs/s3.json", *(f"/var/lib/dfs-s3/{name}" for name in ("ca.pem", "profile.json", "password"))):
        host.run(f"umask 077 && cat >{path} && chown dfs-s3: {path}", stdin=source.run(f"cat {path}"))
    host.run("systemctl enable --now dfs-s3")


def check_objects(workload: Workload, client: Host) -> None:
    InnerClient.space = client.space
    for number in range(workload.objects.stored):
        response = workload.s3.request("GET", f"/load/s3-{number}").expect(200)
        expect(response.body == content(number), f"the gateway of {client.name} serves object {number}")


def test_upgrade_under_load() -> None:
    with Site(previous_packages(), with_etcd=True, with_s3=True) as site:
        set_up(site)
        old, new = site["client1"], site["client2"]
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "all data servers are active")
        add_control_hosts(site)
        for name, host in site.hosts.items():  # each keeps only the packages that the page names for it
            host.run(f"dpkg --purge {'dfs-server' if name.startswith('client') else 'dfs-mount dfs-s3'}")
            host.run("echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes")
        store_files(old)
        shutil.copytree(f"{old.root}/root/.config", f"{new.root}/root/.config")
        mount(new)
        workload = Workload(site)
        copy_gateway(old, new)
        mirror("first", old, new)
        with workload.file:
            old_mount = old.pids()
            check_files(old)
            workload.check("before the upgrade")
            follow(site["meta1"], "Back up the cluster")
            upgrade_servers(site, workload)

            mirror("servers-upgraded", old, new)
            upgrade(new, "client")
            new.run("systemctl restart dfs-s3")
            replace_mount(new)
            workload.check("upgrade client2")
            check_status(new)
            site["meta1"].run(f"dfs cluster verify {ARCHIVE}", stdin="a passphrase\n")

            expect(new.run("dfs config get ack") == "available\n", "the new defaults apply")
            check_stream(new)
            code_old_files(site, new)
            workload.check("code the old files")
            mirror("coded", old, new)
            check_snapshot(old, new, workload)
            move_leader(site, "meta3" if leader(site) == "meta2" else "meta2")
            workload.check("move the leader")
        wait_until(lambda: not workload.is_locked(), 10, "closing the file releases the lock")

        check_loads(old, workload.loads)
        check_loads(new, workload.loads)
        for client in (old, new):
            check_files(client)
            check_objects(workload, client)
        stored = "".join(site[name].run("grep -rl confidential-text /srv/disk1 || true") for name in DATA_HOSTS)
        expect(not stored, f"the sealed file is readable in {stored}")
        check_status(new)
        wait_until(lambda: new.run("dfs fsck >/dev/null; echo $?") == "0\n", 30, "every block has its replicas")
        old.run("dfs status")
        expect(old.pids() == old_mount and current_version() not in old.run("dfs --version"), "client1 is unchanged")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
