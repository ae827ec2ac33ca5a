#!/usr/bin/env python3
"""Ordinary work on a cluster with the streamed journal: import, export, mounts, S3, the trash, erasure
coding, snapshots, mirrors, a repair and a failover. Each result is compared with the source.

    everyday_work.py           at a small size that still fills the pages of listings
    everyday_work.py --full    at a tenth of the real size and at the real size, which needs 50 GB of disk space.
                               Fails if a step's user CPU time grows more than 15-fold
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

import erasure_rig
import everyday_input
import harness
from etcd_rig import is_installed
from everyday_input import PIECE_BYTES, Size, digest_of, expect_equal, part_of
from everyday_meter import Cost, Meter
from harness import Cluster, expect, program, wait_until
from mount_rig import Mount, skip_without_fuse
from s3_harness import S3Cluster, quote
from stream import await_roles

COVERS = ["net_real/net_read.c", "net_real/net_write.c", "core/meta/server/*", "core/client/session.*"]
TIER = "soak"

FULL = Size(tree_names=50_000, flat_names=50_000, wide_directories=32, wide_names=1000, big_bytes=5 << 30)
TENTH = Size(tree_names=5000, flat_names=5000, wide_directories=32, wide_names=100, big_bytes=512 << 20, tree_stride=10)
SMALL = Size(tree_names=100, flat_names=100, wide_directories=10, wide_names=200, big_bytes=25 << 20)
FULL_DISK_BYTES = 50 * 10**9
GROWTH_MAX = 15
CLIENTS = 32
STEP_HANG_S = 3600
WORK = "s3/bucket/work"
HOSTS = {**erasure_rig.HOSTS, "fourth": ("d7",)}  # the shards of a lost disk need a spare one


def at_once(count: int, work: Callable[[int], object]) -> None:
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        list(pool.map(work, range(count)))


class Site:
    """The source files, a cluster with two mounts and a gateway, and a second cluster."""

    def __init__(self, size: Size, stack: contextlib.ExitStack) -> None:
        self.size = size
        self.cluster = S3Cluster(data=7, metadata=3, config=[
            harness.EVICTS, "repair_grace=1s", "erasure_after=0s", "rebalance_bandwidth=500MB/s"])
        stack.enter_context(self.cluster)
        erasure_rig.form_hosts(self.cluster, HOSTS)
        await_roles(self.cluster)
        self.second = stack.enter_context(Cluster(data=1, config=[harness.NEVER_EVICTS]))
        self.a, self.b = (stack.enter_context(Mount(self.cluster, name=name)) for name in "ab")
        self.source = self.cluster.file("source")
        everyday_input.create(self.source, size)
        self.manifest = everyday_input.manifest_of(self.source)
        self.meter = Meter()
        self.meter.pid_files = [self.cluster.path("*.pid"), self.second.path("*.pid")]
        self.meter.children = [mount.process.pid for mount in (self.a, self.b) if mount.process]

    def run(self, *words: str, cluster: Cluster | None = None) -> bytes:
        """Standard output of a command that must succeed."""
        environment = {**os.environ, "DFS_PROFILE": (cluster or self.cluster).path("profile.json")}
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env=environment) as process:
            self.meter.commands.add(process.pid)
            try:
                out, err = process.communicate(timeout=harness.COMMAND_S if self.size == SMALL else STEP_HANG_S)
            finally:
                process.kill()
                self.meter.commands.discard(process.pid)
        expect(process.returncode == 0, f"{' '.join(words)}: exit {process.returncode}: {err.decode()[-2000:]}")
        return out

    def dfs(self, *words: str, cluster: Cluster | None = None) -> bytes:
        return self.run(program("dfs"), *words, cluster=cluster)

    def expect_stored(self, path: str, part: str = "", cluster: Cluster | None = None) -> None:
        """A download of `path` equals the source, or that directory of it."""
        with tempfile.TemporaryDirectory(dir=self.cluster.top) as target:
            self.dfs("get", "-r", path, f"{target}/got", cluster=cluster)
            expect_equal(f"{target}/got", part_of(self.manifest, part) if part else self.manifest)

    def wait_for(self, condition: Callable[[], object], words: str) -> None:
        """Polls slowly, so that the polling is no large part of the step's cost."""
        def is_met() -> bool:
            if condition():
                return True
            time.sleep(1)
            return False

        wait_until(is_met, harness.PATIENCE_S, words)

    def replicas(self) -> int:
        return len(self.cluster.stored())

    def discard(self, path: str, replicas_left: int) -> None:
        """Deletes a directory permanently, and waits until its blocks have left the disks."""
        self.dfs("rm", "-r", "--yes", path)
        self.dfs("trash", "empty", "--yes", path)
        self.wait_for(lambda: self.replicas() <= replicas_left, f"the blocks of {path} are deleted")


# Steps. Each begins and ends with WORK equal to the source.

def put_r(site: Site) -> None:
    site.dfs("put", "-r", site.source, WORK)


def get_r(site: Site) -> None:
    site.expect_stored(WORK)


def cp_r(site: Site) -> None:
    site.dfs("cp", "-r", WORK, "copy")


def mount_read(site: Site) -> None:
    found = site.run("find", site.a.file("copy"), "-mindepth", "1", "-printf", ".")
    expect(len(found) == len(site.manifest), f"find sees {len(found)} of {len(site.manifest)} names")
    expect_equal(site.b.file("copy"), site.manifest)


def mount_write(site: Site) -> None:
    """One host writes, and the other reads."""
    replicas, small = site.replicas(), os.path.join(site.source, "flat", "0" * 20)
    os.mkdir(site.a.file("written"))
    site.run("cp", "-a", f"{site.source}/tree", f"{site.source}/big", site.a.file("written"))
    site.run("sh", "-c", 'cat "$1/big" "$2" >"$1/joined"', "sh", site.a.file("written"), small)
    expect_equal(site.b.file("written", "tree"), part_of(site.manifest, "tree"))
    expect(digest_of(site.b.file("written", "joined")) == digest_of(f"{site.source}/big", small), "the joined file")
    site.run("rm", "-r", site.b.file("written", "tree"))
    site.discard("written", replicas)


def many_clients(site: Site) -> None:
    """Half of them are commands, and half are programs on the two mounts."""
    def work(client: int) -> None:
        part, target = f"wide/{client % site.size.wide_directories}", f"clients/{client}"
        if client % 2 == 0:
            site.dfs("put", "-r", f"{site.source}/{part}", target)
            site.expect_stored(target, part)
        else:
            writer, reader = (site.a, site.b) if client % 4 == 1 else (site.b, site.a)
            site.run("cp", "-a", f"{site.source}/{part}", writer.file(target))
            expect_equal(reader.file(target), part_of(site.manifest, part))

    replicas = site.replicas()
    site.dfs("mkdir", "clients")
    at_once(site.size.wide_directories if site.size == SMALL else CLIENTS, work)
    site.discard("clients", replicas)


def s3_keys(site: Site, part: str, together: threading.Barrier | None = None) -> list[str]:
    """Lists a directory, page by page. With a barrier, all first pages are requested at the same moment."""
    client, keys, token = site.cluster.client, [], ""
    with client.connect() as connection:
        if together:
            together.wait(harness.PATIENCE_S)
        while True:
            target = f"/bucket?list-type=2&prefix={quote(f'work/{part}/')}{token}"
            page = client.request("GET", target, over=connection).expect(200)
            keys += [key.removeprefix(f"work/{part}/") for key in page.texts("Key") if not key.endswith("/")]
            if page.texts("IsTruncated") != ["true"]:
                expect(keys == sorted(part_of(site.manifest, part)), f"S3 lists {len(keys)} keys of {part}")
                return keys
            token = f"&continuation-token={quote(page.texts('NextContinuationToken')[0])}"


def s3_small_objects(site: Site) -> None:
    def work(number: int) -> None:
        part = f"wide/{number % site.size.wide_directories}"
        keys = s3_keys(site, part, together)
        with client.connect() as connection:
            for key in keys[::10]:
                body = client.request("GET", f"/bucket/work/{part}/{key}", over=connection).expect(200).body
                expect(hashlib.sha256(body).hexdigest() == site.manifest[f"{part}/{key}"][-1], f"{part}/{key}")
                client.request("PUT", f"/bucket/uploads/{number}/{key}", body, over=connection).expect(200)
        for key in keys[::10]:
            expect(digest_of(site.b.file("s3/bucket/uploads", str(number), key)) == site.manifest[f"{part}/{key}"][-1],
                   f"the upload of {part}/{key}")

    client, replicas, together = site.cluster.client, site.replicas(), threading.Barrier(CLIENTS)
    at_once(CLIENTS, work)
    s3_keys(site, "flat")
    site.discard("s3/bucket/uploads", replicas)


def s3_large_object(site: Site) -> None:
    """Downloads the large file in ranges, and uploads them as the parts of another object."""
    part_bytes, client, replicas = 8 * PIECE_BYTES, site.cluster.client, site.replicas()
    upload = client.request("POST", "/bucket/large/big?uploads").expect(200).texts("UploadId")[0]

    def copy_part(number: int) -> str:
        wanted = {"range": f"bytes={(number - 1) * part_bytes}-{number * part_bytes - 1}"}
        body = client.request("GET", "/bucket/work/big", fields=wanted).expect(206).body
        stored = client.request("PUT", f"/bucket/large/big?partNumber={number}&uploadId={upload}", body).expect(200)
        return f"<Part><PartNumber>{number}</PartNumber><ETag>{stored.fields['etag']}</ETag></Part>"

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        parts = "".join(pool.map(copy_part, range(1, (site.size.big_bytes - 1) // part_bytes + 2)))
    client.request("POST", f"/bucket/large/big?uploadId={upload}",
                   f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()).expect(200)
    expect(digest_of(site.a.file("s3/bucket/large/big")) == site.manifest["big"][-1], "the assembled object")
    site.discard("s3/bucket/large", replicas)


def trash(site: Site) -> None:
    site.dfs("rm", "-r", "--yes", "copy")
    site.dfs("restore", "-r", "copy")
    site.expect_stored("copy")
    site.discard("copy", site.replicas())


def erasure_coding(site: Site) -> None:
    """The later steps work on coded blocks."""
    erasure_rig.label(site.cluster, WORK)
    site.wait_for(lambda: site.cluster.json("storage", "list")["labels"][0]["done_bytes"] >= site.size.big_bytes,
                  "the large file is coded")
    site.expect_stored(WORK)


def damage(site: Site) -> None:
    """Deletes, renames and overwrites."""
    site.dfs("rm", "-r", "--yes", f"{WORK}/wide")
    site.dfs("mv", f"{WORK}/flat", f"{WORK}/renamed")
    with open(site.a.file(WORK, "big"), "r+b") as file:
        for offset in range(0, site.size.big_bytes, 10 * PIECE_BYTES):
            os.pwrite(file.fileno(), b"overwritten" * 400, offset)


def snapshot_and_restore(site: Site) -> None:
    site.dfs("snapshot", "create", WORK, "monday")
    damage(site)
    site.dfs("snapshot", "create", WORK, "damaged")
    site.dfs("snapshot", "restore", WORK, "monday")
    site.expect_stored(WORK)


def local_mirror(site: Site) -> None:
    """A first copy, and an incremental one."""
    target = site.cluster.file("mirror")
    for name in ("monday", "damaged"):
        site.dfs("mirror", WORK, target, "--local", "--only", name, "--verify")
    expect_equal(f"{target}/monday", site.manifest)
    shutil.rmtree(target)


def cluster_mirror(site: Site) -> None:
    for name in ("monday", "damaged"):
        site.dfs("mirror", WORK, "mirror", "--to-profile", site.second.path("profile.json"), "--only", name, "--verify")
    site.expect_stored("mirror/tree/.snapshots/monday", cluster=site.second)


def repair(site: Site) -> None:
    """A data server is lost. After the repair, everything can be read without two more."""
    site.wait_for(lambda: site.cluster.status()["under"] == site.cluster.json("storage", "list")["waiting_bytes"] == 0,
                  "all blocks have their final form")
    replicas = site.replicas()
    site.cluster.kill("d1")
    site.cluster.wait_state("d1", "EVICTED", 10)
    site.wait_for(lambda: site.cluster.status()["under"] == 0, "all blocks are repaired")
    site.dfs("fsck")
    site.cluster.kill("d2")
    site.cluster.kill("d3")
    site.expect_stored(WORK)
    site.cluster.up()
    site.wait_for(lambda: site.cluster.checks() == [], "the cluster is well again")
    # Each deletion is preceded by reading the other replicas, which must not count toward the next step.
    site.wait_for(lambda: site.replicas() <= replicas, "the surplus replicas are deleted")


def failover(site: Site) -> None:
    """The leader dies in the middle of an import."""
    leader = await_roles(site.cluster)["leader"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        importing = pool.submit(site.dfs, "put", "-r", f"{site.source}/wide", "imported")
        wait_until(lambda: importing.done() or site.cluster.dfs("stat", "imported/0")[0] == 0, 10, "the import begins")
        site.cluster.kill(leader)
        importing.result()
    site.expect_stored("imported", "wide")
    site.wait_for(lambda: site.cluster.status()["under"] == 0, "all data servers have joined the new leader")
    site.dfs("fsck")


STEPS = (put_r, get_r, cp_r, mount_read, mount_write, many_clients, s3_small_objects, s3_large_object, trash,
         erasure_coding, snapshot_and_restore, local_mirror, cluster_mirror, repair, failover)


def run_steps(size: Size) -> dict[str, Cost]:
    costs = {}
    with contextlib.ExitStack() as stack:
        site = Site(size, stack)
        print(f"{len(site.manifest)} names, and a file of {size.big_bytes >> 20} MiB", flush=True)
        for step in STEPS:
            with site.meter.measure() as cost:
                step(site)
            costs[step.__name__] = cost
            print(f"    {step.__name__:20} {cost}", flush=True)
            overflows = [name for name in (*site.cluster.daemons(), "../a", "../b")
                         if "has not read the last" in site.cluster.log(name)]
            expect(not overflows, f"a send queue overflowed in {step.__name__}: {overflows}")
    return costs


def test_small() -> None:
    run_steps(SMALL)


def columns(tenth_s: float, full_s: float) -> str:
    return f"{tenth_s:7.1f} {full_s:7.1f} {full_s / tenth_s:7.1f}"


def compare_sizes() -> int:
    harness.end_in_order()
    if shutil.disk_usage(tempfile.gettempdir()).free < FULL_DISK_BYTES:
        raise harness.Skipped(f"{tempfile.gettempdir()} has less than {FULL_DISK_BYTES / 1e9:.0f} GB free; set TMPDIR")
    tenth, full = run_steps(TENTH), run_steps(FULL)
    sizes = f"{'tenth':>7} {'full':>7}"
    print(f"{'':20} {'CPU seconds':>23} {'in user mode':>23} {'largest, MB':>15}")
    print(f"{'':20} {sizes} {'growth':>7} {sizes} {'growth':>7} {sizes}")
    for name in full:
        both = (tenth[name], full[name])
        print(f"{name:20}", columns(*(cost.total_cpu_s for cost in both)), columns(*(cost.user_s for cost in both)),
              *(f"{max(cost.peak_bytes.values()) / 1e6:7.0f}" for cost in both))
    # The kernel's time is not judged, because only the smaller size stays in the page cache.
    steep = [name for name in full if full[name].user_s > GROWTH_MAX * tenth[name].user_s]
    if steep:
        print(f"FAILED: more than {GROWTH_MAX} times the user CPU time at ten times the size: {', '.join(steep)}")
    return 1 if steep else 0


if __name__ == "__main__":
    skip_without_fuse()
    if not is_installed():
        sys.exit(harness.SKIPPED)
    try:
        sys.exit(compare_sizes() if sys.argv[1:] == ["--full"] else harness.main(sys.modules[__name__]))
    except harness.Skipped as reason:
        print(f"skipped: {reason}")
        sys.exit(harness.SKIPPED)
