#!/usr/bin/env python3
"""A cluster that was created without any option loses all system disks, and is restored from its data disks."""

from __future__ import annotations

import io
import json
import pathlib
import shutil
import sys
import tarfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
from harness import expect, run, wait_until
from hosts_rig import page_lines
from lan_rig import DISKS, Host, Lan, wait_until_well

COVERS = ["apps/cli/backup/*", "apps/common/backup/*", "apps/control/backups.*", "core/client/archive_sender.*",
          "core/data/blocks/archives.*"]
TIER = "gate"


def archives(host: Host) -> list[pathlib.Path]:
    return sorted(host.top.glob("srv/*/backup-*.tar.age"), key=lambda path: path.name)


def status(host: Host) -> Any:
    return json.loads(host.attempt("dfs status --json")[1])


def with_systemd(host: Host, line: str, stdin: str = "") -> str:
    """Runs the line with a systemctl that only notes the units, whose programs this function then starts."""
    units = host.top / "lib/units"
    units.touch()
    host.run("mkdir -p /run/systemd/system /run/bin && cat >/run/bin/systemctl && chmod +x /run/bin/systemctl",
             '#!/bin/sh\n[ "$2" != enable ] || echo "$4" >>/var/lib/units\n')
    with ThreadPoolExecutor() as pool:
        result = pool.submit(host.run, f"PATH=/run/bin:$PATH {line}", stdin)
        while not result.done():
            for unit in units.read_text().split():
                program, _, disk = unit.partition("@")
                command = f"{program} --config /etc/dfs/{disk or program[4:]}.json"
                command = program if program == "dfs-control" else command
                host.start([command] if command not in host.processes else [])
            time.sleep(0.1)
        return result.result()


def forge(host: Host, key: str, genuine: pathlib.Path) -> None:
    """A newer archive with another CA, below which the cluster's certificate still appears as the root."""
    host.run("dfs cluster init --config-dir /var/lib/other/etc --data-dir /var/lib/other/lib")
    other, forged = host.top / "lib/other/etc", io.BytesIO()
    plain = run("age", "-d", "-i", "-", genuine, stdin=key.encode())[1]
    with tarfile.open(fileobj=io.BytesIO(plain)) as tar:
        rest = tar.getmember("root.secret").offset
        root = tar.extractfile("ca.pem")
        assert root is not None
        files = {"ca.pem": (other / "ca.pem").read_bytes() + root.read(), "ca.key": (other / "ca.key").read_bytes()}
    for name, content in files.items():
        entry = tarfile.TarInfo(name)
        entry.size = len(content)
        forged.write(entry.tobuf(tarfile.USTAR_FORMAT) + content + bytes(-len(content) % tarfile.BLOCKSIZE))
    path = genuine.with_name("backup-9999999999999.tar.age")
    public = run("age-keygen", "-y", stdin=key.encode())[1].decode().strip()
    expect(run("age", "-r", public, "-o", path, stdin=forged.getvalue() + plain[rest:])[0] == 0, "it is forged")


def commands(fingerprint: str) -> list[str]:
    lines = page_lines("backup.md", "Restore from the data disks")
    return [line.replace("FINGERPRINT", fingerprint) for line in lines if not line.startswith("#")]


def test_search_for_the_archive() -> None:
    with Lan() as lan:
        old, new = lan.add("h1", 1), lan.add("h2", 2)
        lan.create(old)
        key, fingerprint = lan.made["backup_key"], lan.made["fingerprint"]
        wait_until(lambda: status(old)["last_backup_ms"] > 0, 60, "the cluster takes its first backup by itself")
        expect(len(archives(old)) == 2, "a sole host has it on both disks")
        old.refuses("dfs cluster backup-key", "--replace")
        old.kill()
        expect(not any(key.encode() in (content or b"") for content in old.files().values()), "the key is not stored")
        restore = f"echo {key} | {commands(fingerprint)[0]}"
        new.refuses(restore, "no archive was found")
        for disk in DISKS:
            new.take_disk(old, disk)
        new.refuses(f"dfs cluster restore {DISKS[0]}", "missing option --fingerprint")
        new.refuses(restore.replace(fingerprint, fingerprint[::-1]), "does not match --fingerprint")
        new.refuses(restore.replace(f"echo {key}", "age-keygen | tail -1"), "wrong private key")
        new.refuses(restore.replace(key, "a password"), "expected the backup key")

        damaged, intact = sorted(archives(new), reverse=True)
        forge(new, key, intact)
        damaged.write_bytes(damaged.read_bytes()[:-1])
        for reason in ("so it is forged", "damaged", "is not the newest"):
            new.refuses(restore, reason)
        expect(new.json(f"{restore} --yes")["file"] == f"{DISKS[0]}/{intact.name}", "the intact archive is restored")


@harness.tier("soak")
def test_all_system_disks_are_lost() -> None:
    with Lan() as lan:
        *old, client = lan.three_hosts()
        key, fingerprint = lan.made["backup_key"], lan.made["fingerprint"]
        client.run("head -c 3000000 /dev/urandom >~/file && dfs put ~/file file")
        wait_until(lambda: all(archives(host) for host in old), 60, "the joins cause a backup on each host")
        tonight = old[1].json("dfs cluster backup /var/lib/tonight --recipient /etc/dfs/backup.keys --every 1d")
        expect(tonight["data_disks"] == 3 and status(client)["last_backup_ms"] >= tonight["taken_ms"], f"{tonight}")

        for host in old:
            host.kill()
            host.move(100 + old.index(host))
        new = [lan.add(host.name, number) for number, host in enumerate(old, 1)]
        for before, after in zip(old, new, strict=True):
            for disk in DISKS:
                after.take_disk(before, disk)
        restore, join = commands(fingerprint)
        printed = with_systemd(new[1], restore, key + "\n").splitlines()[-1].split()
        join = join.replace("host1", printed[2]).replace("TOKEN", printed[4])
        for host in (new[1], new[0], new[2]):
            with_systemd(host, join)
        wait_until_well(client)
        client.run("dfs get file - | cmp - ~/file")

        key = new[0].json("dfs cluster backup-key --replace")["backup_key"]
        verify = f"echo {key} | dfs cluster verify /srv/disk* --fingerprint {fingerprint}"
        wait_until(lambda: new[2].attempt(verify)[0] == 0, 60, "the restored cluster takes backups for a new key")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]) if shutil.which("age") else harness.SKIPPED)
