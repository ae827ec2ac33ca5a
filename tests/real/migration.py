#!/usr/bin/env python3
"""The migration of the stores of all releases survives crashes, and a store that cannot be migrated is not changed.

The tests *_store.py open each store without faults.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import pathlib
import signal
import struct
import subprocess
import sys
from collections.abc import Iterator
from unittest import mock

import etcd_rig
import first_store
import harness
from disk_rig import own_disk
from first_store import expect_migrated, make_certificates
from harness import Cluster, expect, program, run, tree, wait_until
from second_store import GOLDEN, expect_state, load_etcd, read, unpack

COVERS = ["core/meta/journal/*", "core/meta/persist/*", "tests/golden/*store*", "tests/real/crash_at.c"]
TIER = "gate"

# The two states in the archive of the first release.
FIRST_STORES = ("journal", "checkpoint")

# As in core/meta/journal/batch.h and record.h.
BATCH_MAGIC, BATCH_HEADER_BYTES, BYTES_AT, CRC_AT = b"DFSJRNL1", 64, 48, 56
FORMAT_RECORD = struct.pack(">HI", 11, 8)


def stores(in_etcd: bool) -> list[str]:
    """A backup has no metadata server of its own, and a mirror is an ordinary local cluster."""
    names = [path.name.removesuffix(".tar.xz") for path in sorted(pathlib.Path(GOLDEN).glob("*-store-*.tar.xz"))]
    if in_etcd:
        return [name for name in names if "etcd" in name]
    return [*FIRST_STORES, *(name for name in names if "local" in name)]


@contextlib.contextmanager
def unstarted(store: str) -> Iterator[Cluster]:
    """Its etcd has no TLS, so that crash_at.c sees the batches that go there."""
    with contextlib.ExitStack() as stack:
        if "etcd" in store and not etcd_rig.is_installed():
            raise harness.Skipped("no etcd")
        etcd = stack.enter_context(etcd_rig.Etcd(members=1, tls=False)) if "etcd" in store else None
        cluster = stack.push(first_store.unpack(store) if store in FIRST_STORES else unpack(store))
        if etcd is not None:
            load_etcd(cluster, etcd)
        make_certificates(cluster)
        yield cluster


def expect_whole(cluster: Cluster, store: str, when: str) -> None:
    cluster.good("local", "down", "--dir", cluster.dir)
    cluster.up("--config", harness.NEVER_EVICTS)
    expect_migrated(cluster, store)
    expected = read(cluster, "expected.json")
    if store in FIRST_STORES:
        first_store.expect_whole(cluster, expected)
    else:
        expect_state(cluster, expected.get("files") or expected["last"], f"{store}, {when}:")


def crashes_at(cluster: Cluster, step: int) -> bool:
    """Starts the metadata servers, and kills all when one has reached the step. False: they have migrated before."""
    library = cluster.file("crash_at.so")
    if not os.path.exists(library):
        code, _, err = run("cc", "-std=c23", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library,
                           pathlib.Path(__file__).with_name("crash_at.c"))
        expect(code == 0, f"cc: {err.decode()}")
        cluster.up_without_waiting("auth")
    with mock.patch.dict(os.environ, LD_PRELOAD=library, DFS_CRASH_AT=str(step)):
        servers = [cluster.up_without_waiting(name) for name in cluster.metadata_servers()]

    def has_crashed() -> bool:
        return any(server.poll() is not None for server in servers)

    def has_migrated() -> bool:
        """The command would wait for minutes if the servers crashed meanwhile."""
        with subprocess.Popen([program("dfs"), "features", "--json", "--profile", cluster.path("profile.json")],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as asker:
            wait_until(lambda: has_crashed() or asker.poll() is not None, 30, "the leader answers")
            asker.kill()
            out = asker.communicate()[0]
        return asker.returncode == 0 and all(json.loads(out)["features"].values())

    wait_until(lambda: has_crashed() or has_migrated(), 30, f"the servers reach step {step}, or migrate")
    crashed = has_crashed()
    for name, server in zip(cluster.metadata_servers(), servers):
        server.kill()
        expect(server.wait() == -signal.SIGKILL, f"step {step}: {name} has exited: {cluster.log(name)[-1000:]}")
    return crashed


def crash_repeatedly(store: str, steps: tuple[int, ...]) -> None:
    """Each start resumes from the previous crash, and first rewrites what that has left unconfirmed."""
    with unstarted(store) as cluster:
        crashes = [step for step in steps if crashes_at(cluster, step)]
        expect(len(crashes) >= 2, f"{store} has crashed only at the steps {crashes}")
        expect_whole(cluster, store, f"after crashes at the steps {crashes}")


def crash_at_each_step(store: str) -> None:
    """Each crash hits the store as its release left it."""
    for step in itertools.count(1):
        with unstarted(store) as cluster:
            if not crashes_at(cluster, step):
                break
            expect_whole(cluster, store, f"after a crash at step {step}")
    expect(step > 3, f"{store} was migrated before step {step}")
    print(f"    {store}: {step - 1} steps", flush=True)


def test_repeated_crashes() -> None:
    for store in ("journal", "sixth-store-local"):
        crash_repeatedly(store, (1, 3, 5, 6, 8, 11, 14, 17))


def test_repeated_crashes_in_etcd() -> None:
    """Each start waits until the term of the crashed leader has expired, so it has fewer of them."""
    crash_repeatedly("second-store-etcd", (2, 5, 8))


@harness.tier("soak")
def test_each_step() -> None:
    for store in stores(in_etcd=False):
        crash_at_each_step(store)


@harness.tier("soak")
def test_each_step_in_etcd() -> None:
    for store in stores(in_etcd=True):
        crash_at_each_step(store)


def crc32c(data: bytes) -> int:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def with_format(journal: bytes, number: int) -> bytes:
    """The journal as if its last start had been that of a release with this format."""
    record = journal.rindex(FORMAT_RECORD) + len(FORMAT_RECORD)
    changed = bytearray(journal[:record] + struct.pack(">II", number, number) + journal[record + 8:])
    batch = changed.rindex(BATCH_MAGIC, 0, record)
    end = batch + BATCH_HEADER_BYTES + struct.unpack_from(">I", changed, batch + BYTES_AT)[0]
    struct.pack_into(">I", changed, batch + CRC_AT, 0)
    struct.pack_into(">I", changed, batch + CRC_AT, crc32c(changed[batch:end]))
    return bytes(changed)


def expect_refusal(cluster: Cluster, *texts: str) -> None:
    before = tree(cluster.path("meta"))
    code = cluster.up_without_waiting("meta").wait(harness.PATIENCE_S)
    log = cluster.log("meta")
    expect(code > 0 and all(text in log for text in texts), f"expected {texts}, got exit {code}: {log}")
    after = tree(cluster.path("meta"))
    expect(after == before, f"changed: {[name for name in {*before, *after} if before.get(name) != after.get(name)]}")


def test_newer_format() -> None:
    with unstarted("sixth-store-local") as cluster:
        journal = max(pathlib.Path(cluster.path("meta")).glob("journal-*"))
        journal.write_bytes(with_format(journal.read_bytes(), 99))
        expect_refusal(cluster, "format 99", "run the newer version")


def test_unwritable_disk() -> None:
    """On a read-only disk, the server exits. On a full one it waits for free space, and then migrates."""
    store = "second-store-local"
    with unstarted(store) as cluster, own_disk(cluster, "meta", "ext4", 300) as disk:
        expect(run("mount", "-o", "remount,ro", disk.path)[0] == 0, "the disk becomes read-only")
        expect_refusal(cluster, "Read-only file system", "cannot write the metadata journal")
        expect(run("mount", "-o", "remount,rw", disk.path)[0] == 0, "the disk becomes writable")
        filler = os.open(disk.path, os.O_TMPFILE | os.O_WRONLY)
        try:
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(filler, os.fstat(filler).st_size, 4096)
            before = tree(disk.path)
            pathlib.Path(cluster.path("meta.log")).unlink()
            cluster.up_without_waiting("meta")
            wait_until(lambda: "the metadata disk is full" in cluster.log("meta"), 10, "the log names the cause")
            after = {name: content for name, content in tree(disk.path).items() if content or name in before}
            expect(after == before, "the store on the full disk has changed")
        finally:
            os.close(filler)
        cluster.up_without_waiting("auth")
        expect_migrated(cluster, store)
        expect_whole(cluster, store, "with free space")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
