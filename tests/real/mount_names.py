#!/usr/bin/env python3
"""A mount walks many more files than --cached-names, without an error and in flat memory."""

from __future__ import annotations

import argparse
import os
import sys

import harness
from harness import Cluster, expect
from mount_rig import Mount, read, skip_without_fuse, sync_directory, write

COVERS = ["apps/mount/*", "core/files/cache/evict.*", "core/files/state/nodes.*",
          "core/files/cache/dircache.*", "core/files/cache/prefetch.*"]
TIER = "soak"

NAMES = sorted(map(str, range(200)))
# A name that stays cached takes over 400 bytes.
GROWTH_BYTES_PER_FILE_MAX = 100


def resident_bytes(mount: Mount) -> int:
    assert mount.process is not None
    return 1024 * int(read(f"/proc/{mount.process.pid}/status").split(b"RssAnon:")[1].split()[0])


def create(mount: Mount, directories: list[str]) -> None:
    for directory in directories:
        os.makedirs(mount.file(directory))
        for name in NAMES:
            write(mount.file(directory, name), b"")
        sync_directory(mount.file(directory))


def walk(mount: Mount, directories: list[str]) -> list[int]:
    """Returns the inode numbers of all files."""
    inodes = []
    for directory in directories:
        expect(sorted(os.listdir(mount.file(directory))) == NAMES, f"the listing of {directory} is wrong")
        inodes += [os.stat(mount.file(directory, name)).st_ino for name in NAMES]
    return inodes


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cached-names", type=int, default=1000)
    parser.add_argument("--files", type=int, default=20_000)
    options = parser.parse_args()
    skip_without_fuse()
    harness.end_in_order()
    directories = [f"tree/{number}" for number in range(options.files // len(NAMES))]
    quarter = len(directories) // 4
    limit = ("--cached-names", options.cached_names)
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        with Mount(cluster, "--write-behind", *limit, name="writer") as mount:
            create(mount, directories)
        with Mount(cluster, *limit) as mount:
            first = walk(mount, directories[:quarter])
            before = resident_bytes(mount)
            rest = walk(mount, directories[quarter:])
            after = resident_bytes(mount)
            print(f"{before // 1000} KB after {len(first)} files, {after // 1000} KB after {len(rest)} more")
            expect(after - before <= GROWTH_BYTES_PER_FILE_MAX * len(rest), "the mount's memory grows with each file")
            expect(walk(mount, directories[:quarter]) == first, "evicted files came back with other inode numbers")
    return 0


if __name__ == "__main__":
    sys.exit(main())
