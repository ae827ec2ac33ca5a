#!/usr/bin/env python3
"""A tree is imported, mirrored, changed on the second site while the first is down, and moved back.

DFS_FAILBACK_FILES sets the number of files. rsync compares mounts of both sites with a local reference.
"""

from __future__ import annotations

import itertools
import json
import os
import random
import signal
import subprocess
import sys
import time
import urllib.request

import harness
from harness import Cluster, expect, program
from mirror import expect_equal, rsync, to
from mount_rig import Mount, skip_without_fuse, write
from trees_rig import Mirror, ends, expect_copy, expect_files, make, make_share, site, store

COVERS = ["core/sync/*", "apps/cli/sync/*", "apps/cli/snapshot/*", "apps/cli/transfer/*"]
TIER = "gate"

FILES = int(os.environ.get("DFS_FAILBACK_FILES", "300"))
PER_DIRECTORY = min(100, FILES // 10)
IMAGES = 2 + FILES // 5000
IMAGE_BYTES = 2_000_000
EDIT_BYTES = 65536
KINDS = 8  # of changes to small files
TIME_NS = 1_700_000_000_123_456_789


def directory_of(number: int) -> str:
    return f"group-{number // PER_DIRECTORY % 7}/project-{number // PER_DIRECTORY}"


def make_reference(top: str) -> str:
    draw = random.Random(1)
    for number in range(FILES):
        make(top, {f"{directory_of(number)}/{number}": draw.randbytes(draw.randrange(8000))})
    for number in range(IMAGES):
        make(top, {f"images/{number}": draw.randbytes(IMAGE_BYTES)})
    make_share(f"{top}/share")
    return top


def change_file(path: str, kind: int, draw: random.Random) -> int:
    """Returns the number of bytes that it has written."""
    content = draw.randbytes(4000 if kind < 3 else 0)
    name = f"{path}-new"
    [lambda: write(path, content), lambda: write(path, content, "ab"), lambda: write(name, content),
     lambda: os.remove(path), lambda: os.rename(path, name), lambda: os.chmod(path, 0o600),
     lambda: os.link(path, name), lambda: os.symlink(os.path.basename(path), name)][kind]()
    for changed in filter(os.path.lexists, (path, name, os.path.dirname(path))):
        if kind < 3 or not os.path.isfile(changed) or os.path.islink(changed):
            os.utime(changed, ns=(0, TIME_NS), follow_symlinks=False)
    return len(content)


def change(top: str) -> int:
    """Changes 1% of the files, alike in every tree. Returns the number of bytes that it has written."""
    draw = random.Random(2)
    numbers = draw.sample(range(FILES), max(KINDS, FILES // 100))
    written = sum(change_file(f"{top}/{directory_of(number)}/{number}", index % KINDS, draw)
                  for index, number in enumerate(numbers))
    for number in range(IMAGES):
        with open(f"{top}/images/{number}", "r+b") as file:
            file.seek(IMAGE_BYTES if number % 2 else draw.randrange(IMAGE_BYTES - EDIT_BYTES))
            written += file.write(draw.randbytes(EDIT_BYTES))
        os.utime(file.name, ns=(0, TIME_NS))
    for old, new in ((directory_of(0), "archived"), ("share/team", "team"), ("images/0", "renamed-image")):
        os.rename(f"{top}/{old}", f"{top}/{new}")
        for directory in (top, os.path.dirname(f"{top}/{old}")):
            os.utime(directory, ns=(0, TIME_NS))
    return written


def import_with_kills(cluster: Cluster, reference: str) -> None:
    """The command waits when its small pipe is full, so it cannot finish before it is killed."""
    words = ("put", "-r", "--archive", "--update", reference, "projects")
    stored: list[str] = []
    for _ in range(2):
        with subprocess.Popen([program("dfs"), *words, "--json", "--profile", cluster.path("profile.json")],
                              stdout=subprocess.PIPE, bufsize=512, pipesize=4096) as process:
            stored += [json.loads(line)["path"] for line in itertools.islice(process.stdout, FILES // 10)]
            process.kill()
        expect(process.returncode == -signal.SIGKILL, f"the import has ended with {process.returncode}")
    stored += [event["path"] for event in ends(cluster, 0, *words)[:-1]]
    expect(len(stored) == len(set(stored)), f"{len(stored) - len(set(stored))} files were stored again")
    cluster.good("put", "-r", "--archive", "--delete", "--verify", reference, "projects")


def traffic(cluster: Cluster, daemon: str, direction: str) -> int:
    with urllib.request.urlopen(f"http://{cluster.setting(daemon, 'http')}/metrics", timeout=harness.COMMAND_S) as page:
        return sum(int(line.split()[1]) for line in page if line.startswith(f"dfs_host_{direction}_bytes".encode()))


def move_back(first: Cluster, second: Cluster, written: int) -> None:
    """The data server's count confirms the command's own."""
    meters = ((first, "d1", "received"), (first, "meta", "received"), (first, "meta", "sent"))
    before = [traffic(*meter) for meter in meters]
    done = first.json("mirror", "projects", *to(first, "projects"), "--adopt", "--profile", second.path("profile.json"))
    data, *metadata = (traffic(*meter) - start for meter, start in zip(meters, before))
    print(f"    {written:,} bytes were changed, and {done['transferred']:,} transferred. The first site received "
          f"{data:,} bytes of data, and exchanged {sum(metadata):,} of metadata.")
    expect(0 < done["transferred"] <= data <= 2 * written, f"more than twice the change was sent: {done}")


def move_back_again(first: Cluster, second: Cluster) -> None:
    """Does not list the unchanged directories. The bound leaves room for heartbeats."""
    os.utime(make(first.file("reference/archived"), {"late": b"1"}), ns=(0, TIME_NS))
    second.good("put", "-r", "--archive", "--update", first.file("reference/archived"), "projects/archived")
    second.good("snapshot", "create", "projects", "rest")
    before = traffic(first, "meta", "sent")
    second.good("mirror", "projects", *to(first, "projects"), "--adopt")
    sent = traffic(first, "meta", "sent") - before
    print(f"    For one more file, the first site sent {sent:,} bytes of metadata.")
    expect(sent < 100_000 + 2000 * PER_DIRECTORY, "the whole tree was listed")


def fail_over_again(second: Cluster, copy: str, reference: str) -> None:
    """Nothing of the earlier clone remains."""
    second.good("touch", "projects/stale", "projects/gone/stale")
    second.good("chmod", "777", "projects", "projects/archived")
    second.bad(2, "outside the target", "cp", "-r", "--exact", "projects/gone/.", "projects")
    second.bad(2, "a single source", "cp", "-r", "--exact", copy, copy, "projects")
    second.good("cp", "-r", "--exact", "--share-all", "--force", copy, "projects")
    with Mount(second, "--xattrs") as mount:
        expect_equal(reference, mount.file("projects"))


def test_move_back() -> None:
    skip_without_fuse()
    rsync("--version")
    with site() as first, site() as second:
        reference, mirror = make_reference(first.file("reference")), Mirror(first, "projects", second)
        import_with_kills(first, reference)
        first.good("snapshot", "create", "projects", "daily-1")
        mirror.run()
        first.good("local", "down", "--dir", first.dir)

        second.good("cp", "-r", "--exact", "--share-all", f"{mirror.tree}/.snapshots/daily-1/.", "projects")
        written = change(reference)
        with Mount(second, "--xattrs") as mount:
            change(mount.file("projects"))

        first.up()
        second.good("snapshot", "create", "projects", "failback")
        move_back(first, second, written)
        move_back_again(first, second)
        for cluster in (first, second):
            with Mount(cluster, "--xattrs") as mount:
                expect_equal(reference, mount.file("projects"))

        first.good("snapshot", "create", "projects", "daily-2")
        sent = mirror.sent()
        expect(sent <= 2 * written, f"the mirror has sent {sent:,} bytes for a change of {written:,}")
        expect_copy(mirror.copy("daily-2"), reference)
        fail_over_again(second, f"{mirror.tree}/.snapshots/daily-2/.", reference)


def test_undo_snapshot_is_no_default() -> None:
    """It has the damage that the restore has removed. It is copied, but does not displace the good copy."""
    with site() as first, site() as second:
        store(first, "projects", {"a": b"good"}, "monday")
        mirror = ("mirror", "projects", *to(second, "mirror"), "--keep", "1s")
        first.good(*mirror)
        time.sleep(1.5)
        store(first, "projects", {"a": b"damaged"})
        undo = first.json("snapshot", "restore", "projects", "monday")["undo"]
        expect(f"copied {undo}" in first.good(*mirror).decode(), "the undo snapshot is not copied")
        back = ("mirror", "mirror/tree", *to(first, "back"))
        expect(second.json(*back, "--adopt")["adopted"] == "monday", "--adopt uses the undo snapshot")
        expect_files(first, "back", {"a": b"good"})
        expect(second.json(*back, "--repair")["repaired"] == "monday", "--repair uses the undo snapshot")
        second.good(*back, "--adopt", "--only", "before-restore")
        expect_files(first, "back", {"a": b"damaged"})
        second.good("snapshot", "delete", "mirror/tree", "monday")
        second.bad(3, "only undo snapshots", *back, "--adopt")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
