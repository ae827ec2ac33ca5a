#!/usr/bin/env python3
"""Mixes partial failures with joins, removals, reboots and upgrades on five hosts that run systemd.

No write may fail or be lost. `dfs status` must name each failure, and must succeed again without any command once the
cause is gone. DFS_SOAK_SEED selects the events, and DFS_SOAK_SECONDS limits the run.
"""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import harness
from certificates import FAKETIME, wrong_clock
from harness import expect, wait_until
from hosts import PACKAGES, active, set_up
from hosts_control import add_control_hosts, move_leader, replace, status, wait_until_redundant
from hosts_failover import check_loads, start_loads
from hosts_rig import Host, Site, page_lines, sh

HOSTS = ("meta1", "meta2", "meta3", "meta4", "meta5")  # each has a data disk, and three are control hosts
DISK, STATE = "/srv/disk1", "/var/lib/dfs"
ROOMY = "size=4g,nr_inodes=1m"
META_PORT, DATA_PORT = 7401, 7402


@contextlib.contextmanager
def delayed_syncs(host: Host, program: str, delay: str) -> Iterator[None]:
    pid = sh("pgrep", "--ns", host.init, "--nslist", "pid", "-x", program).strip()
    calls = ("--trace=fsync,fdatasync", f"--inject=fsync,fdatasync:delay_enter={delay}")
    with subprocess.Popen(["strace", "-qqf", "--output=/dev/null", *calls, "--attach", pid]) as tracer:
        try:
            yield
        finally:
            tracer.terminate()


class Driver:
    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.client, self.random = site, site["client1"], random.Random(seed)
        self.control = list(HOSTS[:3])
        self.loads = start_loads(self.client, mount_pause_s=0.2, put_pause_s=1)

    def any_host(self, names: tuple[str, ...] | list[str] = HOSTS) -> Host:
        host = self.site[self.random.choice(names)]
        print(host.name, end=" ", flush=True)
        return host

    def primary(self) -> Host:
        hosts = json.loads(self.site[self.control[0]].run("dfs control list --json"))["hosts"]
        return self.site[next(host["name"] for host in hosts if host["auth"] == "primary")]

    def wait_for(self, condition: Callable[[], object], words: str) -> None:
        try:
            wait_until(lambda: condition() or time.sleep(1), 30, words)
        except harness.Failed:
            print(self.client.run("dfs status 2>&1; dfs node list 2>&1 || true"))
            raise

    def endure(self, host: Host) -> None:
        """Status names the failed host, and the clients keep working."""
        self.wait_for(lambda: host.name in json.dumps(status(self.site).get("checks")), f"status names {host.name}")
        time.sleep(self.random.choice((0, 5, 20)))
        for load in self.loads:
            load.goes_on()

    def settle(self) -> None:
        def is_well() -> bool:
            return self.client.run("dfs status >/dev/null 2>&1; echo $?") == "0\n" and active(self.site) == len(HOSTS)

        self.wait_for(is_well, "the cluster is well")
        wait_until_redundant(self.site, self.control[0])
        for load in self.loads:
            load.goes_on()

    def reboot(self) -> None:
        host = self.any_host()
        host.power_off()
        host.boot()

    def crash(self) -> None:
        host = self.any_host()
        host.kill()
        self.endure(host)
        if host.name in self.control:
            other = next(name for name in self.control if name != host.name)
            self.wait_for(lambda: "its majority" in self.client.run(f"dfs node safe-to-stop --host {other} || true"),
                          "a refusal to stop a second control host")
        host.boot()

    def freeze(self) -> None:
        host = self.any_host()
        host.signal(signal.SIGSTOP)
        self.endure(host)
        host.signal(signal.SIGCONT)

    def cut_cable(self) -> None:
        host = self.any_host()
        host.plug(False)
        self.endure(host)
        host.plug(True)

    def close_data_port(self) -> None:
        """Heartbeats still arrive."""
        host = self.any_host()
        side = self.random.choice(("sport", "dport"))  # of incoming, or of outgoing connections
        print(side, end=" ", flush=True)
        rule = ("ipproto", "tcp", side, DATA_PORT, "blackhole")
        sh("ip", "-n", host.space, "rule", "add", *rule)
        self.endure(host)
        sh("ip", "-n", host.space, "rule", "delete", *rule)

    def close_leader_port(self) -> None:
        """Only its own host's data server still reaches the leader."""
        host = self.any_host(self.control)
        move_leader(self.site, host.name)
        rule = ("sport", META_PORT, "blackhole")
        sh("ip", "-n", host.space, "rule", "add", *rule)
        time.sleep(5)
        for load in self.loads:
            load.goes_on()
        sh("ip", "-n", host.space, "rule", "delete", *rule)

    def hang_etcd_disk(self) -> None:
        host = self.any_host(self.control)
        other = self.site[next(name for name in self.control if name != host.name)]

        def is_listed() -> bool:  # "down" if the sync holds a lock that etcd needs to respond
            rows = json.loads(other.run("dfs control list --json || true") or "{}").get("hosts", [])
            return any(row["name"] == host.name and row["state"] in ("not ready", "down") for row in rows)

        with delayed_syncs(host, "etcd", "40s"):
            self.wait_for(is_listed, "the list shows the hang")
            self.endure(host)

    def drop_large_packets(self) -> None:
        """Only small messages pass, such as heartbeats."""
        host = self.any_host()
        port = ("ip", "-n", self.site.switch, "link", "set", f"port{host.number}", "mtu")
        sh(*port, 1000)
        self.endure(host)
        sh(*port, 1500)

    def slow_disk(self) -> None:
        host = self.any_host()
        with delayed_syncs(host, "dfs-data", "1200ms"):
            self.endure(host)

    def set_wrong_clock(self) -> None:
        """The daemons run with it for long enough to renew their certificates, and then restart."""
        host = self.any_host()
        units = ["dfs-data@disk1", *(("dfs-control", "dfs-auth", "dfs-meta") if host.name in self.control else ())]
        days = self.random.choice((-30, 1, 300, 400))
        print(f"{days:+} days", end=" ", flush=True)
        shutil.copy(FAKETIME, host.root + "/usr/lib/libfaketime.so")
        clock = wrong_clock(days) | {"LD_PRELOAD": "/usr/lib/libfaketime.so"}
        override = pathlib.Path(host.root, "etc/systemd/system/dfs-.service.d/clock.conf")
        override.parent.mkdir(exist_ok=True)
        override.write_text("[Service]\n" + "".join(f"Environment={name}={value}\n" for name, value in clock.items()))
        host.run(f"systemctl daemon-reload && systemctl restart --no-block {' '.join(units)}")
        time.sleep(15)
        for load in self.loads:
            load.goes_on()
        override.unlink()
        host.power_off()
        host.boot()

    def exhaust(self, host: Host, path: str, limit: Callable[[os.statvfs_result], str]) -> None:
        def shrink() -> bool:  # fails if the usage grew in the meantime
            options = limit(os.statvfs(host.root + path))
            return harness.run("mount", "-o", f"remount,{options}", host.root + path)[0] == 0

        wait_until(shrink, 10, f"{path} shrinks")
        self.endure(host)
        sh("mount", "-o", f"remount,{ROOMY}", host.root + path)

    def exhaust_inodes(self) -> None:
        self.exhaust(self.any_host(), DISK, lambda usage: f"nr_inodes={usage.f_files - usage.f_ffree}")

    def fill_leader_disk(self) -> None:
        host = self.any_host(self.control)
        move_leader(self.site, host.name)
        self.exhaust(host, STATE, lambda usage: f"size={(usage.f_blocks - usage.f_bfree) * usage.f_frsize}")

    def replace_disk(self) -> None:
        host = self.any_host()
        host.run(f"systemctl stop dfs-data@disk1 && find {DISK} -mindepth 1 -delete")
        lines = page_lines("reference/hosts.md", "Replace a failed disk")
        ask, *rest = (line for line in lines if not line.startswith("#"))
        token = self.primary().run(ask.replace("NAME", host.name)).strip()
        for line in rest:
            host.run(line.replace("meta1", self.control[0]).replace("TOKEN", token))

    def add_and_remove_disk(self) -> None:
        host = self.any_host()
        token = self.primary().run("dfs cluster token").strip()
        host.run(f"dfs node join {self.control[0]} --token {token} --disk /srv/extra --name extra")
        host.run("systemctl enable --now dfs-data@extra")
        self.wait_for(lambda: active(self.site) == len(HOSTS) + 1, "the disk joins")
        time.sleep(5)
        self.client.run("dfs node drain extra --wait")
        host.run("systemctl disable --now dfs-data@extra && rm -r /srv/extra /etc/dfs/extra.*")
        self.client.run("dfs node forget extra")

    def replace_control_host(self) -> None:
        old = self.any_host(self.control).name
        new = self.any_host([name for name in HOSTS if name not in self.control]).name
        self.control = [name for name in self.control if name != old] + [new]
        replace(self.site, old, self.control[0], new)

    def upgrade(self) -> None:
        """The steps of an upgrade, with packages of the same version."""
        shown = self.client.run(f"dfs node safe-to-stop {' '.join(self.control[:2])} 2>&1 || true")
        expect("stop only these data servers" in shown, f"two hosts at once would stop the cluster: {shown}")
        for name in HOSTS:
            host = self.site[name]
            host.run("dpkg --install ~/dfs-*.deb")
            self.client.run(f"dfs node safe-to-stop {name}")
            host.run("systemctl restart dfs-data@disk1")
            if name in self.control:
                host.run("systemctl restart dfs-control dfs-auth dfs-meta")
            self.settle()


EVENTS = (Driver.reboot, Driver.crash, Driver.freeze, Driver.cut_cable, Driver.close_data_port, Driver.exhaust_inodes,
          Driver.fill_leader_disk, Driver.replace_disk, Driver.add_and_remove_disk, Driver.replace_control_host,
          Driver.upgrade, Driver.drop_large_packets, Driver.slow_disk, Driver.set_wrong_clock, Driver.close_leader_port,
          Driver.hang_etcd_disk)


def test_mixed_failures() -> None:
    seed, seconds = int(os.environ.get("DFS_SOAK_SEED", 1)), int(os.environ.get("DFS_SOAK_SECONDS", 900))
    if not FAKETIME or not shutil.which("strace"):
        raise harness.Skipped("needs libfaketime and strace")
    print(f"    DFS_SOAK_SEED={seed}")
    with Site(PACKAGES, with_etcd=True, volumes={DISK: ROOMY, STATE: ROOMY}) as site:
        set_up(site, HOSTS)
        wait_until(lambda: active(site) == len(HOSTS), 10, "all data servers are active")
        add_control_hosts(site)
        driver, began = Driver(site, seed), time.monotonic()
        events: list[Callable[[Driver], None]] = []
        while time.monotonic() - began < seconds:
            events = events or driver.random.sample(EVENTS, len(EVENTS))
            event = events.pop()
            print(f"    {time.monotonic() - began:4.0f} s  {event.__name__}", end=" ", flush=True)
            event(driver)
            driver.settle()
            print(flush=True)
        check_loads(driver.client, driver.loads)
        expect(driver.client.run("dfs fsck >/dev/null; echo $?") == "0\n", "every block has its replicas")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
