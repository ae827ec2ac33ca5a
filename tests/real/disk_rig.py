"""Shared by tests that need a disk of their own: a file system on a loop device in place of a server's directory."""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import struct
from collections.abc import Iterator

from harness import Cluster, Skipped, expect, run, wait_until

FS_IOC_SHUTDOWN = 0x8004587D  # the same for ext4 and XFS
NO_LOG_FLUSH = 2


class Disk:
    def __init__(self, image: str, path: str) -> None:
        self.image = image
        self.path = path

    def mount(self) -> bool:
        return run("mount", "-o", "loop", self.image, self.path)[0] == 0

    def cut_power(self) -> None:
        """Nothing reaches the device any more, not even the file system's journal."""
        fd = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(fd, FS_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        os.close(fd)

    def reboot(self) -> None:
        wait_until(lambda: run("umount", self.path)[0] == 0, 5, f"{self.path} is unmounted")
        # Another mount namespace may keep the old device and its cache.
        expect(run("cp", self.image, f"{self.image}.new")[0] == 0, "the image is copied")
        os.rename(f"{self.image}.new", self.image)
        expect(self.mount(), f"{self.path} is mounted again")

    def used(self) -> int:
        return shutil.disk_usage(self.path).used


@contextlib.contextmanager
def own_disk(cluster: Cluster, name: str, kind: str, mib: int) -> Iterator[Disk]:
    """Stops the cluster, and moves the server's files to a new file system.

    A data server must have no blocks yet. Its logs are left behind, so that it creates ones that suit the new disk.
    """
    mkfs = shutil.which(f"mkfs.{kind}", path=f"{os.environ['PATH']}:/usr/sbin")
    if os.geteuid() != 0 or mkfs is None:
        raise Skipped(f"it needs root and mkfs.{kind}")
    disk = Disk(cluster.file(f"{name}.image"), cluster.path(name))
    cluster.good("local", "down", "--dir", cluster.dir)
    with open(disk.image, "wb") as image:
        image.truncate(mib << 20)
    expect(run(mkfs, "-q", *(("-b", 4096, "-m", 0) if kind == "ext4" else ()), disk.image)[0] == 0, "mkfs")
    os.rename(disk.path, f"{disk.path}.old")
    os.mkdir(disk.path)
    if not disk.mount():
        raise Skipped(f"{kind} cannot be mounted on a loop device")
    try:
        shutil.copytree(f"{disk.path}.old", disk.path, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("log-[12]*", "pack-*"))
        run("sync", "-f", disk.path)
        yield disk
    finally:
        run("umount", "-l", disk.path)
