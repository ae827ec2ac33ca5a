#!/usr/bin/env python3
"""A file handle, as an NFS server gives to its clients, never opens another file after a remount."""

from __future__ import annotations

import ctypes
import errno
import os
import sys

import harness
from harness import Cluster, expect
from mount_rig import Mount, skip_without_fuse

COVERS = ["apps/mount/handlers/attributes.c"]
TIER = "gate"

AT_FDCWD = -100
HANDLE_BYTES = 128
LIBC = ctypes.CDLL(None, use_errno=True)


def handle_of(path: str) -> bytes:
    handle = ctypes.create_string_buffer(HANDLE_BYTES.to_bytes(4, sys.byteorder), 8 + HANDLE_BYTES)
    failed = LIBC.name_to_handle_at(AT_FDCWD, path.encode(), handle, ctypes.byref(ctypes.c_int()), 0)
    expect(not failed, f"no handle for {path}: {os.strerror(ctypes.get_errno())}")
    return handle.raw


def read_by(mount: Mount, handle: bytes) -> bytes | int:
    """The content, or the error number."""
    root = os.open(mount.path, os.O_RDONLY)
    try:
        fd = LIBC.open_by_handle_at(root, handle, os.O_RDONLY)
        if fd < 0:
            return ctypes.get_errno()
        with open(fd, "rb") as file:
            return file.read()
    finally:
        os.close(root)


def fill(cluster: Cluster) -> None:
    for name in "ann", "bob":
        cluster.good("put", "-", name, stdin=name.encode())


def expect_stale(mount: Mount, handle: bytes, name: str) -> None:
    """`name` is the first that the mount looks up, so it gets the node number in the handle."""
    expect(handle_of(mount.file(name)) != handle, f"{name} has the handle of another file")
    found = read_by(mount, handle)
    expect(found in (errno.ESTALE, errno.EPERM), f"the old handle gave {found!r}")  # EPERM: only root may try


def test_remount() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        fill(cluster)
        with Mount(cluster) as mount:
            handle = handle_of(mount.file("ann"))
            expect(read_by(mount, handle) in (b"ann", errno.EPERM), "a new handle does not open its file")
        with Mount(cluster) as mount:
            expect_stale(mount, handle, "bob")
        with Mount(cluster) as mount:
            expect(handle_of(mount.file("ann")) == handle, "the same file and node number have another handle")
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as other:
        fill(other)
        with Mount(other) as mount:
            expect_stale(mount, handle, "ann")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
