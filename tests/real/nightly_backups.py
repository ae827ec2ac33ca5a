#!/usr/bin/env python3
"""The setting backup_recipient: its keys, and the archives that the control agents write."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import socket
import sys
import threading
import time
from typing import Any
from unittest import mock

import harness
from cluster_backup import ECDSA_KEY, key_pair, start_with_a_data_server
from control import Host, Site
from etcd_rig import is_installed
from harness import expect, program, run, wait_until

COVERS = ["apps/control/backup*", "apps/common/backup/recipient.*", "apps/cli/admin/cmd_config.c"]
TIER = "gate"


def archives(host: Host) -> list[pathlib.Path]:
    return sorted(host.top.glob("var/backups/*.tar.age"))


def status(site: Site) -> Any:
    return json.loads(run(program("dfs"), "status", "--json", "--profile", site.top / "profile.json")[1])


def services(site: Site) -> list[str]:
    return [f"{service['state']} {service['error'] or ''}".strip() for service in status(site)["services"]]


def wait_for_success(host: Host, count: int, what: str) -> None:
    wait_until(lambda: len(archives(host)) == count and (host.etc / "backup.state").exists(), 30, what)


def restart_agent(host: Host) -> None:
    host.kill("control")
    host.start("control")


def ssh_key(path: pathlib.Path, *options: str) -> str:
    run("ssh-keygen", "-q", "-N", "", "-C", "ann at home", "-f", path, *options)
    return pathlib.Path(f"{path}.pub").read_text().strip()


def test_keys() -> None:
    if shutil.which("ssh-keygen") is None:
        raise harness.Skipped("ssh-keygen is not installed")
    with Site() as site:
        site.start().kill("control")
        age, file = key_pair(site.top / "age"), site.top / "keys"
        ed25519, rsa = ssh_key(site.top / "ed25519", "-t", "ed25519"), ssh_key(site.top / "rsa", "-t", "rsa")
        bare = [" ".join(key.split()[:2]) for key in (age, ed25519, rsa)]
        file.write_text(f"# the operators\n{age}\r\n\n{ed25519}\n{rsa}\n")
        for words, stored in ((ed25519.split(), bare[1:2]), ([rsa], bare[2:]), ([str(file)], bare)):
            site.client("config", "set", "backup_recipient", *words)
            expect(site.client("config", "get", "backup_recipient").splitlines() == stored, f"{words} is stored")
        file.write_text(f"{age}\n{ECDSA_KEY}\n")
        for typed, reason in ((age[:-1] + "qp"[age[-1] == "q"], "invalid age key"), (age[:-1], "invalid age key"),
                              (bare[1][:-4], "invalid SSH key"), ("ssh-rsa", "invalid SSH key"),
                              (ssh_key(site.top / "short", "-t", "rsa", "-b", "1024"), "2048"),
                              (f"{age} {age}", "separate lines"), ("\n".join([rsa] * 9), "too many"),
                              (site.top / "age", "private key"), (site.top / "rsa", "private key"),
                              (file, "line 2"), ("/dev/null", "no public key"), (site.top / "no", "No such file")):
            code, _, err = run(program("dfs"), "config", "set", "backup_recipient", typed,
                               "--profile", site.top / "profile.json")
            expect(code == 2 and reason in err.decode() and b"SECRET" not in err, f"{typed}: exit {code}: {err!r}")
        expect(f"{age[:7]}...  cluster" in site.client("config", "list"), "a refusal changes nothing")
        site.client("config", "unset", "backup_recipient")  # as in a cluster of an earlier release
        made = json.loads(site.client("cluster", "backup-key", "--json"))
        public = run("age-keygen", "-y", stdin=made["backup_key"].encode())[1].decode()
        expect(site.client("config", "get", "backup_recipient") == public, "age accepts the key that dfs creates")
        expect(made["fingerprint"] == site.made["fingerprint"], "it is shown with the fingerprint")


@harness.tier("soak")
def test_only_control_host() -> None:
    with Site() as site:
        new, key, store = site.host("new"), site.top / "key", site.top / "h1/var/backups"
        store.touch()
        first = start_with_a_data_server(site)
        site.client("config", "set", "backup_recipient", key_pair(key))
        wait_until(lambda: "is not a directory" in "".join(services(site)), 30, "the status shows the failure")
        store.unlink()
        wait_for_success(first, 1, "the backup is retried")
        expect(services(site) == ["ok"], f"the failure is cleared: {services(site)}")

        before = status(site)
        site.client("meta", "backup", str(site.top / "metadata.tar"))
        expect(status(site)["last_backup_ms"] == before["last_backup_ms"], "the archive remains the newest backup")
        code = run(program("dfs"), "cluster", "backup", site.top / "missing/archive", "--config-dir", first.etc,
                   "--recipient", first.etc / "backup.keys")[0]
        expect(code != 0 and before["services"][0] in status(site)["services"], "a typo is no failure of the schedule")
        site.client("node", "forget", before["services"][0]["name"] + ":metadata")

        restart_agent(first)
        time.sleep(2)
        expect(len(archives(first)) == 1, "a restart is no reason for another archive")
        old = [store / f"dfs-{site.made['cluster'][:8]}-20{year}0101T000000Z.tar.age" for year in range(10, 24)]
        partial = store / f"{old[0].name}.new-abcdef"
        for path in (*old, partial):
            path.touch()
            os.utime(path, (0, 0))
        state = json.loads((first.etc / "backup.state").read_text())
        (first.etc / "backup.state").write_text(json.dumps(state | {"began_s": state["began_s"] - 25 * 3600}))
        restart_agent(first)
        wait_until(lambda: len(list(store.iterdir())) == 14, 30, "a missed night is made up for, and old archives go")
        expect(archives(first)[:12] == old[2:], f"the newest stay: {archives(first)}")

        first.kill()
        new.good("cluster", "restore", archives(first)[-1], "--identity", key, *new.layout)
        new.start()
        wait_for_success(new, 1, "the restored host continues the backups")
        profile = site.top / "profile.json"
        moved = {"auth": new.address, "metadata": new.config("meta")["listen"].replace("0.0.0.0", "127.0.0.1")}
        profile.write_text(json.dumps(json.loads(profile.read_text()) | moved))
        site.client("config", "set", "backup_recipient", key_pair(site.top / "next"))
        wait_for_success(new, 2, "another key gets its first archive")
        new.good("cluster", "verify", archives(new)[-1], "--identity", site.top / "next")
        site.client("config", "unset", "backup_recipient")
        wait_until(lambda: not (new.etc / "backup.keys").exists(), 30, "the agent notices the end")
        expect(services(site) == [] and len(archives(new)) == 2, "no backup is expected, and the archives remain")


@harness.tier("soak")
def test_no_data_server_stores_the_archive() -> None:
    with Site() as site:
        first, store = start_with_a_data_server(site), site.top / "archives"
        first.kill("control")
        site.all[-1].kill()
        store.mkdir()
        backup = ("cluster", "backup", store, "--recipient", key_pair(site.top / "key"), "--every=1d", "--keep=2")
        for _ in range(2):
            first.bad("on no data disk", *backup)
        expect([path.name[13:] for path in store.iterdir()] == ["unsent.tar.age"], "failures keep one archive")
        expect("on no data disk" in "".join(services(site)), "the status shows the failure")
        site.all[-1].start("data")
        wait_until(lambda: run(program("dfs"), *backup, "--config-dir", first.etc)[0] == 0, 30, "the server is back")
        expect(not list(store.glob("*unsent*")) and services(site) == ["ok"], "a success clears both")


@harness.tier("soak")
def test_backup_hangs_and_is_killed() -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd, Site() as site:
        first, slow = start_with_a_data_server(site), site.top / "bin/age"
        slow.parent.mkdir()
        slow.write_text(f"#!/bin/sh\necho $PPID > {site.top}/pid.new\nmv {site.top}/pid.new {site.top}/pid\n"
                        f"while [ -e {slow} ]; do sleep 0.1; done\n")
        slow.chmod(0o755)
        systemd.bind(str(site.top / "notify"))
        with mock.patch.dict(os.environ, PATH=f"{slow.parent}:{os.environ['PATH']}",
                             NOTIFY_SOCKET=systemd.getsockname()):
            restart_agent(first)
        pings: list[bytes] = []
        threading.Thread(target=lambda: pings.extend(iter(lambda: systemd.recv(99), b"STOPPING=1")),
                         daemon=True).start()
        wait_until((site.top / "pid").exists, 30, "the backup begins")
        before = pings.count(b"WATCHDOG=1")
        wait_until(lambda: pings.count(b"WATCHDOG=1") > before + 2, 30, "the agent's rounds continue")
        os.kill(int((site.top / "pid").read_text()), signal.SIGKILL)
        slow.unlink()
        wait_until(lambda: "was killed" in "".join(services(site)), 30, "the agent reports it")
        wait_for_success(first, 1, "the backup is retried")


def test_host_joins_and_leaves() -> None:
    if not is_installed():
        raise harness.Skipped("etcd is not installed")
    with Site() as site:
        first, key = site.first, site.top / "key"
        shutil.rmtree(first.top / "var/meta")
        code, _, err = run(program("dfs-meta"), "--config", first.etc / "meta.json", "--make-store",
                           "--backup-recipient", key_pair(key))
        expect(code == 0, f"a new cluster with the setting: {err!r}")
        start_with_a_data_server(site)
        wait_for_success(first, 1, "the first archive")
        expect(status(site)["last_backup_ms"] == 0 and list(site.top.glob("data/disk/backup-*.tar.age")),
               "a directory on the system disk gets the archive, which does not count")
        second = site.host("second").join(first)
        wait_for_success(second, 1, "the new host's first archive")
        second.good("cluster", "verify", archives(second)[0], "--identity", key)

        second.kill()
        first.good("control", "remove", "second")
        wait_for_success(first, 2, "the remaining host replaces the archive that is gone")
        wait_until(lambda: "BACKUP" not in json.dumps(status(site)["checks"]), 30, "no check of backups fails")


def test_entry_of_a_removed_host_leaves() -> None:
    if not is_installed():
        raise harness.Skipped("etcd is not installed")
    with Site() as site:
        first = site.start()
        second = site.host("second").join(first)
        wait_until(lambda: first.hosts()["second"]["state"] == "up", 30, "the second host starts")
        second.good("cluster", "backup", site.top / "archive", "--recipient", key_pair(site.top / "key"), "--every=1d")
        first.processes["meta"].terminate()  # it writes a checkpoint
        first.processes["meta"].wait()
        first.start("meta")
        wait_until(lambda: harness.http_status(first.config("meta")["http"], "/readyz") == 200, 30, "it restarts")
        expect(services(site) == ["ok"], "the status lists the backup")
        second.kill()
        first.good("control", "remove", "second")
        wait_until(lambda: services(site) == [], 30, "the entry leaves with its host")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if shutil.which("age") else harness.SKIPPED)
