#!/usr/bin/env python3
"""Under systemd, a service never writes beneath its mounts, whatever happens to them."""

from __future__ import annotations

import sys

import harness
from harness import expect, wait_until
from hosts import PACKAGES, set_up
from hosts_rig import Host, Site

UNIT = "dfs-mount@media"
APP = """[Unit]
After=remote-fs.target
[Service]
ExecStart=sh -c 'while sleep 0.05; do echo >>/media/unit; echo >>/mnt/fstab; done'
PrivateTmp=yes
ProtectSystem=full
[Install]
WantedBy=multi-user.target
"""


def mounts(host: Host) -> int:
    return host.run("cat /proc/mounts").count(" /media ")


def show(host: Host, name: str) -> str:
    return host.run(f"systemctl show --value -p {name} {UNIT}").strip()


def await_writes(host: Host) -> None:
    for name in "unit", "fstab":
        command = f"dfs get {name} - | wc -c"
        before = int(host.run(command))
        wait_until(lambda: int(host.run(command)) > before + 1, 20, f"the service writes through the {name} mount")
    expect(host.run("ls -A /bare/media; ls -A /bare/mnt") == "", "the service wrote to the local disk")


def boot_first(site: Site, host: Host) -> None:
    """The cluster is down, and its name does not resolve."""
    host.run("install -D -m 600 ~/.config/dfs/profile.json /etc/dfs/profile.json")
    host.run("echo 'dfs:/ /mnt dfs _netdev,bg,profile=/etc/dfs/profile.json' >>/etc/fstab")
    host.run("cat >/etc/systemd/system/app.service", stdin=APP)
    host.run(f"systemctl enable app {UNIT} && echo 127.0.0.1 localhost >/etc/hosts")
    host.power_off()
    site["meta1"].run("systemctl stop dfs-auth dfs-meta")
    host.boot()
    wait_until(lambda: host.run("pgrep -c -f '^sh -c while' || true") != "0\n", 30, "the service starts")
    host.run(f"systemctl is-active {UNIT} && systemctl is-active mnt.mount && systemctl daemon-reload")
    host.run("mkdir /bare && mount --bind --make-private / /bare")
    expect(show(host, "StatusText") != "", "systemctl status does not say that the mount is waiting")
    site.name_all()
    site["meta1"].run("systemctl start dfs-auth dfs-meta")
    await_writes(host)


def upgrade(host: Host) -> None:
    pid = show(host, "MainPID")
    shown = host.run(f"""set -e; cd /media; exec 3>held; flock 3; echo 1 >&3; dpkg -i ~/dfs-mount_*.deb
                         systemctl reload {UNIT}; dfs mount --replace /mnt; echo 2 >&3; cat held""")
    expect("keep the old version" in shown and shown.endswith("1\n2\n"), f"an upgrade: {shown}")
    expect(show(host, "MainPID") == pid and "deleted" not in host.run(f"readlink /proc/{pid}/exe"), host.log(UNIT))


def crash_and_restart(host: Host) -> None:
    for command in "restart", "kill --signal=KILL", "restart", "reload":
        host.run(f"systemctl {command} {UNIT}")
        await_writes(host)
        expect(mounts(host) == 2, f"after systemctl {command}, there are {mounts(host)} mounts")
    host.run(f"systemctl stop app && systemctl stop {UNIT}")
    expect(mounts(host) == 0, "systemctl stop left a mount")


def refused_start(host: Host) -> None:
    host.run("echo OPTIONS=--path missing >/etc/dfs/mount-media.env")
    host.run(f"systemctl start {UNIT}", code=1)
    host.run("touch /media/f", code=1)
    host.run(f"systemctl stop {UNIT}")
    wait_until(lambda: mounts(host) == 0, 5, "stopping the failed unit frees the mount point")


def ordinary_user(host: Host) -> None:
    host.run("umount -l /dev/fuse && rm /dev/fuse && mknod -m 666 /dev/fuse c 10 229")  # the container has no udev
    host.run("useradd -m ann && cp -r ~/.config ~ann && chown -R ann ~ann")
    shown = host.run("""su - ann -c 'set -e; mkdir m; dfs mount m --bg; exec 3<m/held
                                     dfs mount --replace m; cat <&3'""")
    expect(shown.endswith("1\n2\n"), f"a user's replacement: {shown}")
    expect("belongs to user" in host.run("dfs mount --replace ~ann/m 2>&1", code=3), "root replaces a user's mount")
    host.run("su - ann -c 'dfs umount m'")


def test_the_path_never_leaves_the_cluster() -> None:
    with Site(PACKAGES, with_etcd=True) as site:
        set_up(site, ("data1",))
        host = site["client1"]
        host.run("dfs config set replication 1")
        boot_first(site, host)
        upgrade(host)
        crash_and_restart(host)
        refused_start(host)
        ordinary_user(host)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
