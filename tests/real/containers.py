#!/usr/bin/env python3
"""Three hosts follow docs/containers.md with Podman. One is lost, and then all containers are created again."""

import contextlib
import os
import pathlib
import re
import sys

import harness
from harness import expect, run, wait_until
from s3_harness import Client
from sandbox import ARCHIVE, TOP, examples, output, sandboxed

HOSTS = ("host1", "host2", "host3")
CONFIGURATION = {
    "containers.conf": '[containers]\ncgroups = "disabled"\ndefault_sysctls = []\n'
                       'default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\n'
                       '[engine]\nevents_logger = "none"\ncgroup_manager = "cgroupfs"\n',
    "policy.json": '{"default": [{"type": "insecureAcceptAnything"}]}'}


def on(host, script):
    """Each host has its network, name, directory and Compose project."""
    script = script.replace("docker compose", f"docker-compose -p {host} -f {TOP}/apps/image/compose.yaml")
    return output("nsenter", f"--net=/run/netns/{host}", "unshare", "--uts", "bash", "-ec",
                  f"hostname {host}; export DFS_DIR=/srv/dfs DOCKER_HOST=unix:///run/{host}.sock\n{script}"
                  .replace("/srv/dfs", f"/var/lib/{host}"))


def follow_manual():
    """Returns all that its commands have printed."""
    printed = ""
    for where, script in re.findall(r"# on (.*)\n([^#]*)", "".join(examples("containers.md", "sh"))):
        for host in (host for host in HOSTS if host in where or "every" in where):
            tokens = re.findall(r"--token (\S+)", printed)
            printed += on(host, script.replace("TOKEN", tokens[-1] if tokens else ""))
    return printed


def wait_for_health():
    for name in (f"{host}-{service}-1" for host in HOSTS for service in ("dfs", "s3")):
        wait_until(lambda: run("podman", "healthcheck", "run", name)[0] == 0, 30, f"{name} is healthy")
    wait_until(lambda: run("podman", "exec", "host2-dfs-1", "dfs", "control", "list")[1].split().count(b"up") == 3
               and run("podman", "exec", "host2-dfs-1", "dfs", "status")[0] == 0, 30, "the cluster has failover")


@contextlib.contextmanager
def hosts():
    os.mkdir("/etc/containers")
    for name, text in CONFIGURATION.items():
        pathlib.Path("/etc/containers", name).write_text(text)
    output("podman", "load", "-i", ARCHIVE)
    for host in HOSTS:
        output("ip", "netns", "add", host)
        output("ip", "link", "add", host, "master", "bridge0", "up", "type", "veth", "peer", "eth0", "netns", host)
        on(host, f"ip link set lo up; ip link set eth0 up; ip address add 192.0.2.{host[-1]}/25 dev eth0")
        on(host, f"podman system service --time 0 $DOCKER_HOST &> {host}.log &")
        wait_until(lambda: os.path.exists(f"{host}.sock"), 10, "Podman listens")
    try:
        yield
    except harness.Failed:
        for name in output("podman", "ps", "-a", "--format", "{{.Names}}").split():
            print(name, run("podman", "logs", "--tail", "15", name)[2].decode(), sep="\n")
        raise


def add_disk(host):
    """It is mounted while the container runs, and at first has the wrong owner."""
    token = on(host, "docker compose exec dfs dfs cluster token").strip()
    join = f"docker compose exec dfs dfs node join host1 --token {token} --disk /disks/disk2"
    on(host, "mkdir /srv/dfs/disks/disk2 && mount -t tmpfs -o mode=755 none /srv/dfs/disks/disk2")
    expect("writable for the user 65532" in on(host, f"! {join} 2>&1"), "the error names the remedy")
    on(host, f"chown 65532 /srv/dfs/disks/disk2; {join}; test -e /srv/dfs/disks/disk2/marker")
    on(host, f"mv /srv/dfs/config/disk2.{{json,joining}}; {join}")  # as if it had been interrupted
    on(host, "docker compose exec dfs dfs-host reload; test -e /srv/dfs/config/disk2.json")


@sandboxed("podman", "docker-compose", "crun")
def test_three_hosts():
    def store(host, key):
        files[key] = os.urandom(3_000_000)
        wait_until(lambda: gateways[host].request("PUT", f"/bucket/{key}", files[key]).status == 200, 30, key)
        for name, content in files.items():
            expect(gateways[host].request("GET", f"/bucket/{name}").body == content, f"{name} differs {key}")

    with hosts():
        printed = follow_manual()
        keys = re.findall(r"AWS_\w+=(\S+)", printed)
        gateways, files = {host: Client(f"{host}:7480", *keys) for host in HOSTS}, {}
        wait_for_health()
        users = output("podman", "exec", "host1-dfs-1", "sh", "-c", "grep -hs Uid /proc/*/status || true")
        expect(set(users.split()) == {"Uid:", "65532"}, f"the users of the processes: {users}")
        gateways["host1"].request("PUT", "/bucket").expect(200)
        store("host1", "at-first")
        add_disk("host3")
        on("host3", "docker compose exec dfs sh -c 'dfs-host stop && ! pidof dfs-meta etcd && dfs-host reload'")
        output("podman", "exec", "host2-dfs-1", "sh", "-c", "kill -9 $(pidof dfs-data)")
        wait_for_health()
        output("podman", "rm", "--force", "--time", "0", "host1-dfs-1", "host1-s3-1")
        store("host3", "without-host1")
        for host in HOSTS[1:]:
            output("podman", "stop", "--time", "600", f"{host}-dfs-1")
            stopped = re.findall(r"(dfs-\w+) stopped", run("podman", "logs", f"{host}-dfs-1")[2].decode())
            expect(stopped[-3:] == ["dfs-data", "dfs-meta", "dfs-auth"], f"{host} has stopped {stopped}")
            on(host, "docker compose down")
        for host in HOSTS:
            on(host, "docker compose up -d")
        wait_for_health()
        store("host1", "in-new-containers")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
