#!/usr/bin/env python3
"""What operators do in a year, on hosts with the packages, while a client stores files all the time. Nothing that was acknowledged may be lost.

Takes some minutes, so ci/soak runs it.
"""

from __future__ import annotations

import os
import re
import sys
import threading

import harness
from harness import expect, wait_until
from hosts import DATA_HOSTS, PACKAGES, active, set_up
from hosts_rig import Host, Site

# Stores files one after another until /tmp/stop exists, and writes down each that was acknowledged.
LOAD = """i=0
while [ ! -e /tmp/stop ]; do
    i=$((i + 1))
    head -c $((i % 7 * 40000 + 1000)) /dev/urandom >/tmp/file
    if dfs put /tmp/file load/$$-$i >/dev/null 2>>/tmp/errors; then echo "$(sha256sum </tmp/file | cut -c1-64) load/$$-$i" >>/tmp/stored; fi
done
"""

# Reads back what was acknowledged, and prints what is not there or is different.
CHECK = """while read -r sum path; do
    [ "$(dfs get "$path" - 2>/dev/null | sha256sum | cut -c1-64)" = "$sum" ] || echo "$path"
done </tmp/stored
"""


class Load:
    """A client that stores files for as long as this lasts. At the end all of them must be there."""

    def __init__(self, client: Host) -> None:
        self.client = client
        self.thread = threading.Thread(target=client.run, args=(LOAD,))

    def __enter__(self) -> Load:
        self.client.run("rm -f /tmp/stop; touch /tmp/stored")
        self.thread.start()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.client.run("touch /tmp/stop")
        self.thread.join()
        if kind is None:
            self.check()

    def stored(self) -> int:
        return int(self.client.run("wc -l </tmp/stored"))

    def goes_on(self, what: str) -> None:
        before = self.stored()
        wait_until(lambda: self.stored() > before + 2, 20, f"{what}: files are stored again; {self.client.run('tail -n 3 /tmp/errors 2>/dev/null || true')}")

    def check(self) -> None:
        lost = self.client.run(CHECK)
        expect(lost == "", f"acknowledged files are lost or changed: {lost[:500]}")


def join_again(site: Site, name: str, disk: str) -> None:
    token = site["meta1"].run("dfs cluster token").strip()
    site[name].run(f"dfs node join meta1 --token {token} --disk /srv/{disk}; systemctl enable --now dfs-data@{disk}")


def test_a_year_of_operations() -> None:
    with Site(PACKAGES) as site:
        set_up(site)
        client, meta = site["client1"], site["meta1"]
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "all data servers are active")
        with Load(client) as load:
            load.goes_on("at the start")

            print("    add a host", flush=True)
            join_again(site, "data5", "disk1")
            wait_until(lambda: active(site) == 5, 20, "data5 is active")

            print("    take one away for good", flush=True)
            client.run("dfs node drain data1 --wait")
            site["data1"].run("systemctl stop dfs-data@disk1")
            client.run("dfs node forget data1")
            wait_until(lambda: active(site) == 4, 20, "data1 is gone")
            load.goes_on("after the drain")

            print("    replace a broken disk", flush=True)
            site["data2"].run("systemctl stop dfs-data@disk1; rm -r /srv/disk1 /etc/dfs/disk1.json")
            join_again(site, "data2", "disk2")
            gone = re.findall(r"^(\S+ \(\w+\)|\S+) +(?:EVICTED|MAINTENANCE)", client.run("dfs node list"), re.MULTILINE)
            expect(len(gone) == 1, f"the old disk is listed: {gone}")
            identity = re.sub(r".*\((.*)\)", r"\1", gone[0])  # of "data2 (1234abcd)": its successor has the same name
            client.run(f"dfs node forget {identity} --yes")
            wait_until(lambda: client.run("dfs fsck >/dev/null; echo $?").strip() == "0", 60, "the blocks of the old disk are copied")

            print("    move metadata to another address", flush=True)
            meta.move("10.77.0.101")
            wait_until(lambda: active(site) == 4, 60, "data servers find metadata at its new address")
            load.goes_on("after the move")

            print("    renew certificates, revoke one", flush=True)
            meta.run("dfs ca renew /etc/dfs/auth.json /etc/dfs/meta.json && systemctl reload dfs-auth dfs-meta")
            meta.run("systemctl stop dfs-auth; dfs-auth user add somebody --password-file /etc/hostname; systemctl start dfs-auth")
            site["data3"].run("dfs ca renew /etc/dfs/disk1.json && systemctl reload dfs-data@disk1")
            client.run("dfs node forget data4 --revoke")
            wait_until(lambda: active(site) == 3, 20, "data4 is out")
            site["data4"].run("systemctl stop dfs-data@disk1; rm -r /srv/disk1 /etc/dfs/disk1.json")
            join_again(site, "data4", "disk1")
            wait_until(lambda: active(site) == 4, 20, "data4 is back with a new certificate")
            load.goes_on("after the certificates")

        print("    back up metadata, lose its disk, restore it", flush=True)
        client.run("dfs meta backup /tmp/metadata.tar")
        meta.run("systemctl stop dfs-meta; rm -r /var/lib/dfs/meta")
        with open(os.path.join(client.root, "tmp/metadata.tar"), "rb") as source, open(os.path.join(meta.root, "tmp/metadata.tar"), "wb") as target:
            target.write(source.read())
        meta.run("dfs meta restore /tmp/metadata.tar --dir /var/lib/dfs/meta; systemctl start dfs-meta")
        wait_until(lambda: active(site) == 4, 60, "the data servers follow the restored metadata")
        with Load(client) as load:
            load.goes_on("after the restore")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
