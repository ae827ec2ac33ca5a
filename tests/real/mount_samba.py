#!/usr/bin/env python3
"""The Samba share of docs/nfs.md, on one mount, while another mount uses the same files."""

from __future__ import annotations

import contextlib
import fcntl
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator

import harness
from harness import COMMAND_S, Cluster, expect, run, wait_until
from mount_rig import Mount, expect_content, skip_without_fuse, write
from ports import free_ports

COVERS = ["apps/mount/handlers/xattrs.c"]
TIER = "gate"

MANUAL = pathlib.Path(__file__).parents[2] / "docs" / "nfs.md"
USER, UID = "daemon", 1
FINDER_INFO = (b"AFP\0\0\0\1\0" + bytes(4) + b"\x80\0\0\0" + b"TEXTttxt").ljust(60, b"\0")


def write_config(directory: str, share: str, port: int) -> str:
    """The manual's share, on a server that listens only on the loopback and keeps all its state in `directory`."""
    section, = re.findall(r"```ini\n(.*?)```", MANUAL.read_text(encoding="utf-8"), re.S)
    places = "private dir", "lock directory", "state directory", "cache directory", "pid directory", "ncalrpc dir"
    lines = ["[global]", "interfaces = 127.0.0.1", "bind interfaces only = yes", f"smb ports = {port}",
             "disable netbios = yes", "load printers = no", "multicast dns register = no",
             f"log file = {directory}/log", *(f"{place} = {directory}" for place in places),
             section.replace("/srv/projects", share)]
    os.mkdir(directory)
    write(f"{directory}/smb.conf", "\n".join(lines).encode())
    return f"{directory}/smb.conf"


@contextlib.contextmanager
def samba(cluster: Cluster, share: str) -> Iterator[Callable[[str], str]]:
    """Yields a function that runs commands of smbclient, and returns their output."""
    port, = free_ports(1)
    config = write_config(cluster.file("samba"), share, port)
    subprocess.run(["smbpasswd", "-c", config, "-s", "-a", USER], input=b"secret\nsecret\n", check=True,
                   stdout=subprocess.DEVNULL)

    def client(commands: str) -> str:
        _, out, err = run("smbclient", "-s", config, "-p", str(port), "-U", f"{USER}%secret", "//127.0.0.1/projects",
                          "-c", f"lcd {cluster.file('local')}; {commands}")
        return (out + err).decode()

    with subprocess.Popen(["smbd", "--foreground", "-s", config], stdin=subprocess.DEVNULL) as server:
        try:
            wait_until(lambda: "NT_STATUS_CONNECTION" not in client("ls"), 10, "smbd listens")
            yield client
        finally:
            server.terminate()
            server.wait(COMMAND_S)


def use_share(client: Callable[[str], str], local: str, other: Mount) -> None:
    def good(commands: str) -> str:
        said = client(commands)
        expect("NT_STATUS" not in said, f"{commands}: {said}")
        return said

    contents = {"": random.Random(1).randbytes(5_000_000), ":Zone.Identifier": b"[ZoneTransfer]\r\nZoneId=3\r\n",
                ":AFP_AfpInfo": FINDER_INFO, ":AFP_Resource": random.Random(2).randbytes(100_000)}
    good("mkdir Büro")
    for stream, content in contents.items():
        write(f"{local}/sent", content)
        good(f"put sent Büro/draft{stream}")
    good("rename Büro/draft Büro/Report.doc; setmode Büro/Report.doc +h")
    for stream, content in contents.items():
        good(f"get BÜRO/report.DOC{stream} got")
        expect_content(f"{local}/got", content)
    expect(re.search(r"attributes: \w*H", good("allinfo Büro/Report.doc")), "the DOS attribute was not kept")
    shared = other.file("projects", "Büro", "Report.doc")
    expect_content(shared, contents[""])
    expect(os.stat(shared).st_uid == UID, "the file does not belong to the Samba user")

    with open(shared, "wb") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        file.write(b"from Linux")
        file.flush()
        os.fsync(file.fileno())
        expect("LOCK_CONFLICT" in client("get Büro/Report.doc got"), "Samba ignored another host's lock")
    good("get Büro/Report.doc got")
    expect_content(f"{local}/got", b"from Linux")
    good("del Büro/Report.doc; rmdir Büro")
    expect(not os.listdir(other.file("projects")), "the share is not empty")


def test_share() -> None:
    if os.geteuid() != 0 or not all(map(shutil.which, ("smbd", "smbpasswd", "smbclient"))):
        raise harness.Skipped("needs root, and the packages samba, samba-vfs-modules and smbclient")
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, name="other") as other:
        os.chmod(cluster.file(""), 0o755)
        os.mkdir(cluster.file("local"))
        os.mkdir(other.file("projects"))
        os.chown(other.file("projects"), UID, UID)
        with Mount(cluster, "--path", "projects", "-o", "posix,xattrs,root_squash") as mount, \
                samba(cluster, mount.path) as client:
            use_share(client, cluster.file("local"), other)


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
