#!/usr/bin/env python3
"""All control hosts are destroyed, and the commands in docs/backup.md bring the cluster back at a new address."""

from __future__ import annotations

import re
import shutil
import sys

import harness
from harness import expect, wait_until
from hosts import DATA_HOSTS, PACKAGES, active, set_up
from hosts_control import add_control_hosts, follow_manual, wait_until_redundant
from hosts_rig import Host, Site, page_lines

ARCHIVE = "/srv/cluster.tar.age"


def follow(host: Host, heading: str, more: str = "") -> list[str]:
    return [host.run(line + more, stdin="a passphrase\n") for line in page_lines("backup.md", heading)]


def check_timer(host: Host) -> None:
    public = host.run("age-keygen -o /srv/backup.key && age-keygen -y /srv/backup.key").strip()
    for line in page_lines("reference/backups.md", "The timer"):
        host.run(line.replace("PUBLIC_KEY", public))
    host.run("systemctl is-active dfs-backup.timer && systemctl start dfs-backup.service")
    host.run("dfs cluster verify /var/backups/dfs --identity /srv/backup.key")


def wait_for_archives(site: Site, *names: str) -> None:
    wait_until(lambda: all(site[name].run("find /etc/dfs -name backup.state") for name in names), 60,
               f"the agents of {names} write an archive")


def test_all_control_hosts_are_lost() -> None:
    with Site(PACKAGES, with_etcd=True) as site:
        set_up(site)
        client, new = site["client1"], site["meta4"]
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "all data servers are active")
        client.run("echo plain-text | dfs put - plain")
        add_control_hosts(site)
        client.run("dfs config set data_transport sealed && echo sealed-text | dfs put - sealed")
        check_timer(site["meta2"])
        public = site["meta2"].run("age-keygen -y /srv/backup.key").strip()
        wait_for_archives(site, "meta1", "meta2", "meta3")
        before = site["meta2"].run("cat /etc/dfs/backup.state")
        client.run(f"dfs config set backup_recipient {public}")
        wait_until(lambda: site["meta2"].run("cat /etc/dfs/backup.state") != before, 60, "the new key gets an archive")
        site["meta2"].run("dfs cluster verify $(ls /var/backups/dfs/* | tail -1) --identity /srv/backup.key")
        follow(site["meta3"], "Back up the cluster")
        shutil.copy(site["meta3"].root + ARCHIVE, new.root + ARCHIVE)
        running = {name: site[name].pids() for name in DATA_HOSTS}
        for name in ("meta1", "meta2", "meta3"):
            site[name].kill()
            site[name].plug(False)

        listed = follow(new, "Verify an archive", " --files")[0].split()
        expect(listed == ["plain", "sealed"], f"the archive lists {listed}")
        expect(len(follow(new, "Restore the cluster")) == 2, "two commands")
        client.run("sed -i s/meta1:/meta4:/ ~/.config/dfs/profile.json")
        wait_until(lambda: active(site) == len(DATA_HOSTS), 10, "the data servers follow")
        expect(all(client.run(f"dfs get {name} -") == f"{name}-text\n" for name in listed), "every file is back")

        follow_manual(site, "Add control hosts", meta1="meta4", meta2="meta5", meta3="meta6")
        wait_until_redundant(site, "meta4")
        wait_for_archives(site, "meta4", "meta5", "meta6")
        new.kill()
        client.run("echo later-text | dfs put - later")
        expect(all(client.run(f"dfs get {name} -") == f"{name}-text\n" for name in [*listed, "later"]), "it fails over")
        stored = "".join(site[name].run("grep -rhoa '[a-z]*-text' /srv/disk1 || true") for name in DATA_HOSTS)
        expect("plain" in stored and "sealed" not in stored and "later" not in stored, f"files stay sealed: {stored}")
        expect(running == {name: site[name].pids() for name in DATA_HOSTS}, "the data servers kept running")

        site["meta5"].run("dfs control remove meta4")
        wait_until(lambda: not re.search("BACKUP|backup@meta[1-4]", client.run("dfs status || true")), 60,
                   "the status has only the remaining hosts' backups")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
