#!/usr/bin/env python3
"""Logs and packs under power cuts, under overwrites, and with 300,000 files. Needs root, loop devices and FUSE.

A power cut shuts down the file systems of the only metadata server and the only data server, without a flush of their
journals, while programs change files through a mount. A device that reorders or tears writes is left to the simulator.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import sys
import threading
import time
import urllib.request

import harness
from disk_rig import Disk, own_disk
from harness import NEVER_EVICTS, Cluster, expect, run, tree, wait_until
from mount_rig import Mount, skip_without_fuse
from packs import make_files, packs, wait_for_logs

CUTS = 25  # for each file system
WRITERS = 4
FILES = 300000
CONFIG = ["replication=1", "trash_keep=1s"]
NO_SYNCS = b"int fsync(int fd) { return 0; } int fdatasync(int fd) { return 0; } int syncfs(int fd) { return 0; }"


class Writer:
    """Creates, appends to, renames and removes its own files. `allowed` has their possible contents; None: absent."""

    def __init__(self, number: int) -> None:
        self.random = random.Random(number)
        self.names = (f"w{number}-{serial}" for serial in itertools.count())
        self.allowed: dict[str, list[bytes | None]] = {}
        self.changes = 0

    def change(self, directory: int) -> None:
        present = [name for name, (content,) in self.allowed.items() if content is not None]
        kind = self.random.choice(("append", "rename", "remove", "remove")) if len(present) > 60 else "create"
        name = next(self.names) if kind == "create" else self.random.choice(present)
        old = self.allowed.setdefault(name, [None])[0] or b""
        data = self.random.randbytes(self.random.choice((1, 1000, 4096, 30000, 90000, 120000)))
        target = next(self.names)
        results = {"rename": {name: None, target: old}, "remove": {name: None}}.get(kind, {name: old + data})
        for key, content in results.items():
            self.allowed.setdefault(key, [None]).append(content)
        if kind == "rename":
            os.rename(name, target, src_dir_fd=directory, dst_dir_fd=directory)
        elif kind == "remove":
            os.unlink(name, dir_fd=directory)
        else:
            with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644, dir_fd=directory), "wb") as file:
                file.write(data)
        self.allowed.update({key: [content] for key, content in results.items()})
        self.changes += 1

    def work(self, directory: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                self.change(directory)
                time.sleep(0.01)

    def check(self, found: dict[str, bytes]) -> None:
        for name, contents in self.allowed.items():
            expect(found.get(name) in contents, f"lost: {name} has {len(found[name]) if name in found else 'no'} bytes")
            self.allowed[name] = [found.get(name)]


def cut_under_load(cluster: Cluster, disks: list[Disk], writers: list[Writer], in_rewrite: bool) -> None:
    # In the private mode, a file appears whole or not at all, which leaves two possible contents.
    with Mount(cluster, "--no-posix", name=f"mount-{time.monotonic_ns()}") as mount:
        directory = os.open(mount.file("work"), os.O_RDONLY)
        goal = sum(writer.changes for writer in writers) + random.randint(100, 600)
        until = time.monotonic() + random.uniform(0, 4)  # deletions begin after some seconds
        threads = [threading.Thread(target=writer.work, args=(directory,), daemon=True) for writer in writers]
        for thread in threads:
            thread.start()
        wait_until(lambda: sum(writer.changes for writer in writers) >= goal, 30, "the writers make progress")
        time.sleep(max(0, until - time.monotonic()))
        until = time.monotonic() + 10
        while in_rewrite and time.monotonic() < until and not any(pathlib.Path(disks[0].path).glob("pack-*.tmp-*")):
            pass
        expect(all(thread.is_alive() for thread in threads), "no write has failed before the cut")
        for disk in disks:
            disk.cut_power()
        mount.kill()
        for thread in threads:
            thread.join()
        os.close(directory)
        for name in ("d1", "meta"):
            with contextlib.suppress(ProcessLookupError):
                cluster.kill(name)
    for disk in disks:
        disk.reboot()


def power_cuts(kind: str, syncs: bool) -> None:
    writers = [Writer(number) for number in range(WRITERS)]
    with Cluster(data=1, config=[*CONFIG, "heartbeat_interval=1s"]) as cluster, contextlib.ExitStack() as stack:
        disks = [stack.enter_context(own_disk(cluster, "d1", kind, 400)),  # so its logs have 1 MiB
                 stack.enter_context(own_disk(cluster, "meta", kind, 2000))]
        cluster.up()
        wait_for_logs(cluster)
        cluster.good("mkdir", "work")
        if not syncs:
            expect(run("cc", "-shared", "-xc", "-o", cluster.file("no-syncs.so"), "-", stdin=NO_SYNCS)[0] == 0, "cc")
            cluster.stop("d1")
            os.environ["LD_PRELOAD"] = cluster.file("no-syncs.so")
            cluster.up()
            del os.environ["LD_PRELOAD"]
        for cut in range(CUTS if syncs else 1):
            cut_under_load(cluster, disks, writers, in_rewrite=cut % 2 == 1)
            cluster.up()
            for session in cluster.json("sessions"):  # it would delay deletions
                cluster.good("sessions", "end", "--yes", session["id"])
            code, out, err = cluster.dfs("fsck")
            expect(code == 0, f"lost: {(out + err)[-300:]!r}")
            cluster.good("get", "-r", "work", cluster.file("copy"))
            found = tree(cluster.file("copy"))
            shutil.rmtree(cluster.file("copy"))
            for writer in writers:
                writer.check(found)
        print(f"    {kind}: {sum(writer.changes for writer in writers)} changes, "
              f"{len(packs(cluster, 'd1'))} packs up to {packs(cluster, 'd1')[-1].name}")


def test_power_cuts_on_ext4() -> None:
    power_cuts("ext4", syncs=True)


def test_power_cuts_on_xfs() -> None:
    power_cuts("xfs", syncs=True)


def test_power_cuts_without_syncs() -> None:
    for kind in ("ext4", "xfs"):
        try:
            power_cuts(kind, syncs=False)
        except harness.Failed as failure:
            expect(str(failure).startswith("lost: "), str(failure))
        else:
            raise harness.Failed(f"{kind}: a data server without syncs has lost nothing, so the cuts prove nothing")


def memory(cluster: Cluster) -> int:
    return int(re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{cluster.pid('d1')}/status").read_text())[0]) << 10


def test_space() -> None:
    with Cluster(data=1, config=[NEVER_EVICTS, *CONFIG]) as cluster, own_disk(cluster, "d1", "ext4", 4096) as disk:
        empty = disk.used()
        cluster.up()
        wait_for_logs(cluster)
        idle = disk.used()
        source = make_files(cluster, "in", FILES // 30, 1000)
        for number in range(30):
            cluster.good("put", "-r", source, f"in/{number}")
        cluster.stop("d1")
        cluster.up()
        used = disk.used() - empty
        print(f"    {FILES} files of 1,000 bytes: {used:,} bytes on the disk, {memory(cluster):,} in memory")
        expect(used <= 1300 * FILES, "they take at most 1.3 times their size")
        cluster.good("rm", "-r", "--yes", "in")
        wait_until(lambda: disk.used() - idle < 10 * FILES, 300, "the space has returned")
        print(f"    after their removal: {disk.used() - empty:,} bytes, of which {idle - empty:,} for logs and reserve")


def test_a_deep_check_reads_each_pack_once() -> None:
    with Cluster(data=1, config=[NEVER_EVICTS, "replication=1"]) as cluster, own_disk(cluster, "d1", "ext4", 2200):
        cluster.up()
        wait_for_logs(cluster)
        cluster.good("put", "-r", make_files(cluster, "in", 20000, 2000), "in")
        counters = pathlib.Path(f"/proc/{cluster.pid('d1')}/io")

        def read_bytes() -> int:
            return int(re.findall(r"^read_bytes: (\d+)", counters.read_text(), re.M)[0])

        for _ in range(2):
            before = read_bytes()
            cluster.good("fsck", "--deep")
            count = read_bytes() - before
            print(f"{count} bytes were read for 40,000,000")
            expect(40000000 <= count < 70000000, "each check reads all blocks from the disk, and only once")


def metric(cluster: Cluster, name: str) -> int:
    url = f"http://{cluster.setting('d1', 'http')}/metrics"
    with urllib.request.urlopen(url, timeout=harness.PATIENCE_S) as answer:
        return int(float(re.findall(rf"^dfs_data_{name}(?:_total)?(?:{{.*}})? (\S+)", answer.read().decode(), re.M)[0]))


def test_overwrites_on_a_disk_that_is_80_percent_full() -> None:
    """Prints the bytes written to packs for each byte that is overwritten, once dead bytes have built up."""
    size, batch, warm_up, measured = 16000, 40, 200, 200
    chooser = random.Random(1)
    with Cluster(data=1, config=[NEVER_EVICTS, "replication=1", "trash_keep=0s"]) as cluster, \
            own_disk(cluster, "d1", "ext4", 256) as disk:
        cluster.up()
        wait_for_logs(cluster)
        usage = shutil.disk_usage(disk.path)
        count = int(0.8 * (usage.used + usage.free) - usage.used) // (size + 150)
        cluster.good("put", "-r", make_files(cluster, "in", count, size), "in")

        def overwrite(batches: int) -> int:
            for _ in range(batches):
                shutil.rmtree(cluster.file("in"))
                os.mkdir(cluster.file("in"))
                for number in chooser.sample(range(count), batch):
                    pathlib.Path(cluster.file("in"), f"f{number:06}").write_bytes(os.urandom(size))
                cluster.good("put", "-r", cluster.file("in"), "in")
                wait_until(lambda: metric(cluster, "blocks") == count, 60, "old versions are deleted")
            return metric(cluster, "packs_written_bytes")

        before = overwrite(warm_up)
        ratio = (overwrite(measured) - before) / (measured * batch * size)
        print(f"{count} files: {ratio:.1f} pack bytes for each byte; {disk.used() / usage.total:.0%} full at the end")
        expect(ratio < 5, "rewrites are rare")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
