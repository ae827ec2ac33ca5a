#!/usr/bin/env python3
"""The commands in docs/reference/hosts.md, run on six hosts with the packages, create a cluster that stores and reads files."""

from __future__ import annotations

import json
import os
import re
import sys

import harness
from harness import expect, wait_until
from hosts_rig import Host, Site, page_commands, page_lines

PACKAGES = os.environ["DFS_PACKAGES"]
DATA_HOSTS = ("data1", "data2", "data3", "data4")
APP = """[Unit]
RequiresMountsFor=/mnt
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=sh -c 'sleep 2; cp /etc/hostname /mnt/state'
"""


def set_up(site: Site, data_hosts: tuple[str, ...] = DATA_HOSTS) -> None:
    """Types the commands of the page, with the texts that they show."""
    shown = ""
    for name in ("meta1", *data_hosts, "client1"):
        site[name]  # pylint: disable=expression-not-assigned

    def secret(words: str) -> str:
        found = re.search(rf"{words}.* (\S+)$", shown, re.MULTILINE)
        expect(found is not None, f"dfs cluster init shows: {words}")
        return found[1] if found else ""

    for place, line in page_commands():
        if place == "first":
            shown += site["meta1"].run(line)
        elif place == "data":
            for name in data_hosts:
                site[name].run(line.replace("TOKEN", secret("join token")))
        elif place == "client":
            site["client1"].run(line.replace("FINGERPRINT", secret("fingerprint of the CA")), stdin=secret("password of admin") + "\n")


def active(site: Site) -> int:
    return sum(node["state"] == "ACTIVE" for node in json.loads(site["client1"].run("dfs node list --json 2>/dev/null || echo []")))


def stop_and_start(site: Site, control_hosts: tuple[str, ...]) -> None:
    """Follows the manual. Afterwards the cluster has no failed check."""
    hosts = {"client": ("client1",), "control": control_hosts, "data": DATA_HOSTS}
    places: list[Host] = []
    for line in page_lines("operate.md", "Stop and start the whole cluster"):
        if found := re.match(r"# .*on each (client|control|data)", line):
            places = [site[name] for name in hosts[found[1]]]
            continue
        for host in places:
            host.run(line.replace("poweroff", "poweroff --no-block || true"))  # the shutdown may end the command
        for host in places if "poweroff" in line else ():
            host.wait_until_off()
    for name in (*DATA_HOSTS, *control_hosts):
        site[name].boot()
    wait_until(lambda: site["client1"].run("dfs status >/dev/null 2>&1; echo $?") == "0\n", 60, "the cluster is well")


def check_shutdown_order(site: Site) -> None:
    """A service on the control host saves its state to a mount when the host shuts down."""
    host = site["meta1"]
    host.run("cat >/etc/dfs/profile.json", stdin=site["client1"].run("cat ~/.config/dfs/profile.json"))
    host.run("cat >/etc/systemd/system/app.service", stdin=APP)
    host.run("chmod 600 /etc/dfs/profile.json && echo 'dfs:/ /mnt dfs _netdev,profile=/etc/dfs/profile.json' >>/etc/fstab")
    host.run("systemctl daemon-reload && systemctl start app")
    host.power_off()
    host.boot()
    wait_until(lambda: active(site) == len(DATA_HOSTS), 60, "the control host is back")
    expect(site["client1"].run("dfs get state -") == "meta1\n", "the service saved its state")
    wait_until(lambda: host.run("cat /mnt/state || true") == "meta1\n", 60, "the host mounts the cluster at boot")


def check_purge(host: Host) -> None:
    host.run("systemctl stop mnt.mount && systemctl enable --now dfs-mount@media")
    shown = host.run("dpkg --purge dfs-server dfs-mount dfs-client")
    expect(host.pids() == [], "a purge stops the daemons")
    expect(host.run("find /etc/systemd/system -name 'dfs-*'") == "", "a purge disables the units")
    expect("kept /etc/dfs" in shown and "kept /var/lib/dfs" in shown, f"a purge says what it keeps: {shown}")
    host.run("test -s /etc/dfs/ca.key")


def test_the_commands_of_the_page_make_a_cluster() -> None:
    with Site(PACKAGES, with_etcd=True) as site:
        set_up(site)
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "all data servers are active")
        site["client1"].run("dfs put -r /usr/share/common-licenses/GPL-3 /etc/apt docs && dfs get docs/GPL-3 /tmp/back && cmp /tmp/back /usr/share/common-licenses/GPL-3")
        # What root types leaves no file that the daemons, which run as another user, cannot read.
        site["meta1"].run("dfs ca renew /etc/dfs/auth.json /etc/dfs/meta.json && systemctl stop dfs-auth dfs-meta && "
                          "dfs-auth user add ann --password-file /etc/hostname && systemctl start dfs-auth dfs-meta")
        wait_until(lambda: active(site) == len(DATA_HOSTS), 20, "both start again")
        expect("root" not in site["meta1"].run("ps -o user= -p $(pgrep --ns $$ --nslist net -d, dfs-)"), "the daemons run as their own user")
        units = ("dfs-auth.service", "dfs-meta.service", "dfs-data@disk1.service")
        verdict = harness.run("systemd-analyze", "verify", "--man=no", "--recursive-errors=no", f"--root={site.system}", *units)
        expect(verdict == (0, b"", b""), f"systemd takes the units: {verdict}")
        stop_and_start(site, ("meta1",))
        site["client1"].run("dfs get docs/GPL-3 - | cmp - /usr/share/common-licenses/GPL-3")
        check_shutdown_order(site)
        check_purge(site["meta1"])


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
