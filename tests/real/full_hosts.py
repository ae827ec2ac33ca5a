#!/usr/bin/env python3
"""Three hosts with two disks each are 85% full. One dies and is replaced, while the power of the others fails.

A cut shuts down a host's system disk and data disks without a flush of their journals. Needs root and loop devices.
"""

from __future__ import annotations

import hashlib
import json
import random
import shutil
import sys
import time
from typing import Any

import harness
from disk_rig import Disk
from harness import expect, wait_until
from lan_rig import DISKS, Host, Lan, Writer

COVERS = ["core/meta/copies/risk.*", "core/meta/nodes/room.*"]
TIER = "soak"
SIZES = {"/var/lib": "2G", **dict.fromkeys(DISKS, "200M")}
FILL = 0.85
FILE_BYTES = 2_000_000
CUTS = 30


def image(host: Host, path: str) -> str:
    return f"{host.top}/{path.replace('/', '-')}.image"


def add_host(lan: Lan, name: str, number: int) -> Host:
    host = lan.add(name, number)
    for path, size in SIZES.items():
        file = image(host, path)
        host.run(f"truncate -s {size} {file} && /usr/sbin/mkfs.ext4 -q -b 4096 -m 0 {file}")
        if host.attempt(f"mount -o loop {file} {path}")[0] != 0:
            raise harness.Skipped("ext4 cannot be mounted on a loop device")
    host.run("mkdir /var/lib/home")
    return host


def outside(host: Host, path: str) -> str:
    return f"/proc/{host.holder.pid}/root{path}"


def fills(*hosts: Host) -> list[float]:
    usages = [shutil.disk_usage(outside(host, disk)) for host in hosts for disk in DISKS]
    return [round(1 - usage.free / usage.total, 3) for usage in usages]


def cut_power(*hosts: Host) -> None:
    for host in hosts:
        for path in SIZES:
            Disk(image(host, path), outside(host, path)).cut_power()
    for host in hosts:
        host.kill()
        for path in SIZES:
            wait_until(lambda: host.attempt(f"umount {path}")[0] == 0, 10, f"{path} is unmounted")  # noqa: B023
            host.run(f"mount -o loop {image(host, path)} {path}")
        host.start()


def status(client: Host) -> Any:
    return json.loads(client.attempt("dfs status --json")[1] or "{}")


def wait_for_rest(*hosts: Host) -> None:
    before = None
    while (now := [round(fill, 2) for fill in fills(*hosts)]) != before:
        before = now
        time.sleep(8)


class Files:
    """What the cluster has acknowledged."""

    def __init__(self, client: Host) -> None:
        self.client = client
        self.sums: dict[str, str] = {}

    def put(self, directory: str, size: int) -> None:
        name, content = f"{directory}/{len(self.sums)}", random.randbytes(size)
        (self.client.top / "lib/home/new").write_bytes(content)
        self.client.run(f"dfs put ~/new {name}")
        self.sums[name] = hashlib.sha256(content).hexdigest()

    def are_coded(self) -> bool:
        labels = self.client.json("dfs storage list")["labels"]
        return bool(sum(label["done_bytes"] for label in labels) == len(self.sums) * FILE_BYTES)

    def check(self) -> None:
        lines = self.client.run("rm -rf ~/all && dfs get -r data ~/all >/dev/null && cd ~/all && "
                                "find . -type f -exec sha256sum {} +").splitlines()
        found = {"data" + name[1:]: digest for digest, name in map(str.split, lines)}
        expect(found == self.sums, f"files differ: {sorted(set(found.items()) ^ set(self.sums.items()))}")


def fill_up(files: Files, hosts: list[Host], is_coded: bool) -> None:
    while (lacking := FILL - sum(fills(*hosts)) / len(fills(*hosts))) > 0:
        # A block is first stored as three replicas, so coding approaches the level in ever smaller steps.
        for _ in range(1 + int(lacking * 180)):
            files.put("data/large", FILE_BYTES)
        if is_coded:
            wait_until(files.are_coded, 30, "the blocks are coded")
        time.sleep(1)


def cut_often(files: Files, hosts: list[Host], count: int) -> None:
    for _ in range(count):
        time.sleep(random.uniform(0, 3))
        files.put("data/small", 1000)
        cut_power(*random.sample(hosts, random.randint(1, len(hosts))))
        wait_until(lambda: files.client.attempt("dfs put /etc/hosts probe")[0] == 0, 15, "writes resume")


def replace_a_full_host(is_coded: bool) -> None:
    with Lan() as lan:
        h1, h2, h3 = (add_host(lan, f"h{number}", number) for number in (1, 2, 3))
        client = lan.add("client", 9)
        line = lan.create(h1)
        h2.set_up(line)
        h3.set_up(line)
        lan.log_in(client, h1)
        files = Files(client)
        client.run("dfs mkdir -p data/large data/small gone")
        if is_coded:
            client.run("dfs config set erasure_after 0s && dfs storage set data/large coded --yes")
        client.run("head -c 5000000 /dev/urandom >~/gone && dfs put ~/gone gone/file && dfs rm gone/file")
        fill_up(files, [h1, h2, h3], is_coded)
        print("filled:", fills(h1, h2, h3), flush=True)

        with Writer(client, "outage"):
            h3.kill()
            wait_until(lambda: "SERVER_GONE" in str(status(client)), 15, "the host is evicted")
            time.sleep(15)  # repair_grace
            wait_for_rest(h1, h2)
            files.put("data/small", FILE_BYTES)
        print("at rest:", fills(h1, h2), flush=True)
        cut_often(files, [h1, h2], CUTS // 3)

        h1.run("dfs config set repair_bandwidth 1MB/s")  # so that the refill lasts through the cuts
        wait_until(lambda: h1.attempt("dfs host remove h3")[0] == 0, 15, "the host is removed")
        new = add_host(lan, "h4", 4)
        new.set_up(h1.run("dfs host token --control").strip().replace("--disk DIR", "--disk " + " --disk ".join(DISKS)))
        cut_often(files, [h1, h2, new], CUTS - CUTS // 3)
        print("after the cuts:", fills(h1, h2, new), flush=True)
        h1.run("dfs config unset repair_bandwidth")
        wait_until(lambda: new.attempt("dfs node safe-to-stop --host h1")[0] == 0, 60, "any host may fail again")
        print("refilled:", fills(h1, h2, new), flush=True)
        client.run("dfs fsck --deep")

        h1.kill()
        files.check()
        client.run("dfs restore gone/file && dfs get gone/file - | cmp - ~/gone")


def test_replicas() -> None:
    replace_a_full_host(is_coded=False)


def test_coded() -> None:
    replace_a_full_host(is_coded=True)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
