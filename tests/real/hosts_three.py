#!/usr/bin/env python3
"""The manual's commands for three hosts, from the packages under systemd: set-up, replacement and new addresses."""

from __future__ import annotations

import json
import os
import re
import sys

import harness
from harness import expect, wait_until
from hosts_rig import Host, Site, page_lines, sh

PACKAGES = os.environ["DFS_PACKAGES"]
DISKS = {"/srv/disk1": "size=1g", "/srv/disk2": "size=1g"}
WRITER = """cd; n=0; until [ -e stop ]; do
    n=$((n + 1)); echo $n >/mnt/$n && echo $n | dfs put - put-$n >/dev/null || echo $n >>failed
    echo $n >count; sleep 0.3
done; touch stopped"""


def commands(page: str, heading: str) -> list[str]:
    return [line.partition("    #")[0] for line in page_lines(page, heading) if not line.startswith("#")]


def join_line(shown: str, documented: str) -> str:
    """The printed line differs from the manual's only in the host and the token."""
    line = re.findall(r"dfs join .*", shown)[0]
    expect(re.sub(r"join \S+ --token \S+", "", line) == re.sub(r"join \S+ --token \S+", "", documented), line)
    return str(line)


def wait_until_well(host: Host) -> None:
    def is_well() -> bool:
        status = json.loads(host.run("dfs status --json || true") or "{}")
        return status.get("checks") == [] and len(status["metadata"]) == 3

    try:
        wait_until(is_well, 30, "the cluster is well")
    except harness.Failed:
        print(host.run("dfs status 2>&1; dfs host list 2>&1; true"))
        raise


def set_up(site: Site) -> str:
    """Returns the CA's fingerprint. The writer starts as soon as the first host works."""
    _, init, join, login = commands("deploy.md", "Set up a cluster")
    first, client = site["host1"], site["client"]
    key = client.run("age-keygen -o ~/backup.key 2>&1").split()[-1]
    shown = first.run(init.replace("KEY", key))
    print(shown)
    fingerprint, password = (re.findall(rf"{words}.* (\S+)$", shown, re.MULTILINE)[0]
                             for words in ("fingerprint of the CA", "password of admin"))
    client.run(login.replace("FINGERPRINT", fingerprint), stdin=password + "\n")
    client.run("cat >~/password", stdin=password + "\n")
    client.run("cat >~/writer && dfs mount /mnt && systemd-run --quiet -E HOME=$HOME sh ~/writer", stdin=WRITER)
    for name in ("host2", "host3"):
        print(site[name].run(join_line(shown, join)))
    return str(fingerprint)


def replace_dead_host(site: Site) -> None:
    remove, token, join = commands("operate.md", "Replace a host")
    old, via, new = site["host1"], site["host2"], site["host4"]
    old.kill()
    for disk in DISKS:
        sh("cp", "-a", f"{old.root}{disk}/.", new.root + disk)
    print(via.run(remove))
    shown = new.run(join_line(via.run(token), join))
    print(shown)
    expect(shown.count("adopted with its blocks") == len(DISKS), f"the disks are kept: {shown}")


def replace_disk(site: Site) -> None:
    """A container cannot change its volumes, so the disk is emptied instead."""
    stop, _, _, token, join = commands("operate.md", "Replace or move a disk")
    site["host2"].run(stop)
    site["host2"].run("rm -r /srv/disk2/*")
    line = site["host3"].run(token).replace("--disk DIR", "--disk /srv/disk2")
    shown = site["host2"].run(join_line(line, join))
    expect("new and empty" in shown and "is working" in shown, shown)


def check_writer(client: Host) -> None:
    client.run("touch ~/stop")
    wait_until(lambda: client.run("ls ~/stopped || true"), 30, "the writer stops")
    expect(client.run("cat ~/failed || true") == "", "no write has failed")
    client.run("dfs umount /mnt")


def check_files(client: Host) -> None:
    client.run("cd $(mktemp -d) && dfs get -r / . >/dev/null && for n in $(seq $(cat ~/count)); do "
               'test "$(cat $(find . -name $n -o -name put-$n) | xargs)" = "$n $n" || exit 1; done')


def move_cluster(site: Site, hosts: list[Host], fingerprint: str) -> None:
    """No name resolves to a new address."""
    for host in hosts:
        host.power_off()
    for host in hosts:
        host.move(f"10.77.0.{100 + host.number}")
    for host in site.hosts.values():
        sh("sh", "-c", f"echo 127.0.0.1 localhost >{host.root}/etc/hosts")
    for host in hosts:
        host.boot()
    wait_until(lambda: hosts[0].run("systemctl is-active dfs-auth || true") == "active\n", 30, "a host has started")
    (reconnect,) = commands("operate.md", "Change addresses")
    for host in hosts:
        host.run(reconnect.replace("10.1.0.1", hosts[0].address))
    wait_until_well(hosts[1])
    site["client"].run(f"dfs login admin --cluster {hosts[2].address} --fingerprint {fingerprint} <~/password")


def add_gateway(control: Host, gateway: Host) -> None:
    line = control.run("dfs host token --gateway").replace("--tls-certificate FILE --tls-key FILE", "--allow-http")
    print(gateway.run(line))
    expect(gateway.run("systemctl is-enabled dfs-s3") == "enabled\n", "the gateway starts at boot")
    wait_until(lambda: "control,data,gateway" in control.run("dfs host list"), 30, "the gateway is listed")


def test_the_commands_of_the_manual() -> None:
    with Site(PACKAGES, with_etcd=True, volumes=DISKS, with_s3=True) as site:
        client = site["client"]
        for name in ("host1", "host2", "host3", "host4"):
            expect(site[name].init, f"{name} runs")
        fingerprint = set_up(site)
        wait_until_well(client)
        replace_dead_host(site)
        wait_until_well(client)
        check_writer(client)
        replace_disk(site)
        wait_until_well(client)
        hosts = [site[name] for name in ("host2", "host3", "host4")]
        for host in hosts:
            wait_until(lambda: host.run("ls /var/backups/dfs"), 60, f"{host.name} has written a backup")
        add_gateway(hosts[0], hosts[1])
        move_cluster(site, hosts, fingerprint)
        wait_until_well(client)
        print(client.run("dfs status && dfs host list"))
        hosts[0].kill()
        check_files(client)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
