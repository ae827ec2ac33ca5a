#!/usr/bin/env python3
"""The current programs open the clusters that release 0.4 (3a34e1a1) created, restore its cluster backup, complete its
multipart uploads, and continue its mirrors.

tests/golden/fourth_store.py describes what is in them.
"""

from __future__ import annotations

import contextlib
import hashlib
import html
import json
import os
import pathlib
import re
import stat
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import Any

import harness
import third_store
from harness import Cluster, expect, program, run, wait_until
from mount_acls import ACCESS, acls_of
from mount_rig import Mount, skip_without_fuse, write
from s3_harness import Client, Response, quote
from second_store import differences, opened, read, sha256
from third_store import TOPS

COVERS = ["apps/cli/backup/*", "apps/cli/snapshot/*", "apps/common/backup/*", "apps/common/daemon/config.*",
          "apps/common/daemon/data_dir.*", "core/auth/store*", "core/data/store/*", "core/meta/journal/*",
          "core/meta/persist/*", "core/s3/operations/*", "core/wire/xattrs.*", "tests/golden/*store*"]
TIER = "gate"

STORES = ("local", "etcd-sealed", "backup-sealed")

UNMIRRORED = "newest"  # the snapshot that the mirrors lack

PART = 5 << 20  # the smallest part of an upload, except for the last

PROPERTIES = "user.dfs.properties"  # the attribute in which a local mirror keeps them

KEPT_FIELDS = ("etag", "last-modified", "content-type", "cache-control", "x-amz-meta-colour", "x-amz-meta-begun")


def tree(top: str) -> dict[str, Any]:
    """What snapshots, clones and mirrors keep of each entry."""
    def entry(path: pathlib.Path) -> dict[str, Any]:
        found = path.lstat()
        names = os.listxattr(path, follow_symlinks=False)
        facts = {"mode": found.st_mode, "owner": [found.st_uid, found.st_gid], "modified_ns": found.st_mtime_ns,
                 "xattrs": {name: os.getxattr(path, name).hex() for name in names}}
        if stat.S_ISREG(found.st_mode):
            return {**facts, "links": found.st_nlink, "sha256": sha256(path.read_bytes())}
        return {**facts, "target": os.readlink(path)} if path.is_symlink() else facts

    return {str(path.relative_to(top)): entry(path) for path in pathlib.Path(top).rglob("*")}


def trees(mount: str, dfs: Callable[..., bytes]) -> dict[str, Any]:
    """The directories "projects" and "clones", and each snapshot of the first by its name."""
    names = [name.rstrip("/").rpartition("/")[2] for name in dfs("ls", "projects/.snapshots").decode().split()]
    return {**{name: tree(f"{mount}/{name}") for name in ("projects", "clones")},
            **{name: tree(f"{mount}/projects/.snapshots/{name}") for name in names}}


def snapshots(dfs: Callable[..., bytes]) -> Any:
    return json.loads(dfs("snapshot", "list", "projects", "--json"))


def without_deadlines(listed: dict[str, Any]) -> dict[str, Any]:
    """The time of an expiry moves while the cluster is off, so only its presence counts."""
    return {**listed, "snapshots": [{**one, "expires_ms": bool(one.get("expires_ms"))} for one in listed["snapshots"]]}


def objects(s3: Callable[..., Response]) -> dict[str, Any]:
    found = {}
    for key in s3("GET", "/bucket?list-type=2").texts("Key"):
        target = "/bucket/" + "/".join(map(quote, key.split("/")))
        reply = s3("GET", target)
        found[key] = {"sha256": sha256(reply.body), "fields": {name: reply.fields.get(name) for name in KEPT_FIELDS},
                      "tags": s3("GET", f"{target}?tagging").texts("Value")}
    return found


def expect_same(expected: dict[str, Any], found: dict[str, Any], what: str) -> None:
    wrong = [f"{what} {key}: expected {expected.get(key)}, found {found.get(key)}"
             for key in sorted({*expected, *found}) if expected.get(key) != found.get(key)]
    expect(not wrong, "\n".join(wrong))


def expect_snapshots(cluster: Cluster, expected: dict[str, Any], when: str) -> None:
    with Mount(cluster, name="all") as mount:
        found = trees(mount.path, cluster.good)
    expect(found.keys() == expected["trees"].keys(), f"{when} the snapshots are {list(found)}")
    for name, old in expected["trees"].items():
        expect_same(old, found[name], f"{when} {name}")
    wrong = list(differences(*map(without_deadlines, (expected["snapshots"], snapshots(cluster.good))), when))
    expect(not wrong, "\n".join(wrong))
    cluster.good("fsck", "--snapshots")


@contextlib.contextmanager
def gateway(cluster: Cluster) -> Iterator[Callable[..., Response]]:
    """Starts the gateway with its old configuration. Yields a function that sends a request with the old key."""
    for key in ("auth", "metadata"):
        cluster.set("s3.profile", key, cluster.setting("profile", key))
    key = read(cluster, "s3.access.json")
    client = Client(cluster.setting("s3", "listen"), key["key"], key["secret"])

    def serves() -> bool:
        expect(process.poll() is None, f"dfs-s3 ended: {cluster.log('s3')}")
        with contextlib.suppress(ConnectionRefusedError):
            return client.request("HEAD", "/bucket").status == 200
        return False

    with open(cluster.path("s3.log"), "ab") as log, \
            subprocess.Popen([program("dfs-s3"), "--config", cluster.path("s3.json")], stderr=log) as process:
        try:
            wait_until(serves, 20, "the gateway accepts the old key")
            yield lambda *request, status=200: client.request(*request).expect(status)
        finally:
            process.terminate()


def renew_uploads(cluster: Cluster) -> None:
    """An upload expires seven days after its entry arrived at its path, and these are years old."""
    cluster.good("mv", ".s3", "uploads")
    cluster.good("mv", "uploads", ".s3")


def complete(s3: Callable[..., Response], key: str, upload: dict[str, Any]) -> None:
    """The release has stored the parts 1 and 3."""
    target = f"/bucket/{key}?uploadId={upload['id']}"
    listed = s3("GET", target)
    expect([html.unescape(etag) for etag in listed.texts("ETag")] == [one["etag"] for one in upload["parts"].values()],
           f"the parts of {key}: {listed.body!r}")
    middle = bytes(PART)
    etag = s3("PUT", f"{target}&partNumber=2", middle).fields["etag"]
    parts = sorted({**upload["parts"], "2": {"etag": etag, "size": PART, "sha256": sha256(middle)}}.items())
    body = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{part['etag']}</ETag></Part>"
                   for number, part in parts)
    s3("POST", target, f"<CompleteMultipartUpload>{body}</CompleteMultipartUpload>".encode())
    reply = s3("GET", f"/bucket/{key}")
    digests = b"".join(bytes.fromhex(part["etag"].strip('"')) for _, part in parts)
    expect(reply.fields["etag"] == f'"{hashlib.md5(digests).hexdigest()}-3"', f"the ETag of {key}: {reply.fields}")
    expect(reply.fields["x-amz-meta-begun"] == key, f"the metadata of {key}: {reply.fields}")
    rest = reply.body
    for number, part in parts:
        expect(sha256(rest[:part["size"]]) == part["sha256"], f"part {number} of {key} has its content")
        rest = rest[part["size"]:]
    expect(not rest, f"{key} is too long")


def continue_s3(cluster: Cluster, expected: dict[str, Any]) -> None:
    renew_uploads(cluster)
    with gateway(cluster) as s3:
        expect_same(expected["objects"], objects(s3), "object")
        expect(s3("GET", "/bucket?uploads").texts("Key") == sorted(expected["uploads"]), "the uploads are listed")
        for key, upload in expected["uploads"].items():
            complete(s3, key, upload)
        expect(s3("GET", "/bucket?uploads").texts("Key") == [], "no upload is left")


def continue_snapshots(cluster: Cluster, expected: dict[str, Any]) -> None:
    """Schedules and default ACLs still apply, and a clone keeps the blocks that it shared with deleted snapshots."""
    for top in TOPS:
        wait_until(lambda: len(cluster.good("ls", f"scheduled/{top}/.snapshots").split()) > 1, 20,
                   f"the schedule of {top} takes another snapshot")
    cluster.good("snapshot", "restore", "projects", "first-before")
    for name in expected["trees"].keys() - {"projects", "clones"}:
        cluster.good("snapshot", "delete", "projects", name)
    with Mount(cluster, name="all") as mount:
        expect_same(expected["trees"]["first-before"], tree(mount.file("projects")), "restored")
        expect_same(expected["trees"]["clones"], tree(mount.file("clones")), "clone")
        write(mount.file("projects/first/shared/new"), b"new")
        inherited = acls_of(mount.file("projects/first/shared/new"))[ACCESS].hex()
    expect(inherited == expected["trees"]["projects"]["first/shared/inherits"]["xattrs"][ACCESS], "the default ACL")


def expect_whole(cluster: Cluster, expected: dict[str, Any], when: str) -> None:
    third_store.expect_whole(cluster, expected, when)
    expect_snapshots(cluster, expected, when)


def continue_work(cluster: Cluster, expected: dict[str, Any]) -> None:
    third_store.continue_work(cluster)
    continue_s3(cluster, expected)
    continue_snapshots(cluster, expected)


def check(store: str, verify: Callable[..., None] = expect_whole, resume: Callable[..., None] = continue_work) -> None:
    with opened(store) as cluster:
        expected = read(cluster, "expected.json")
        verify(cluster, expected, "as opened:")
        expect(cluster.json("lost", "ls") == [], "every block belongs to a file")
        cluster.good("local", "down", "--dir", cluster.dir)
        started = time.monotonic()
        cluster.up()
        verify(cluster, expected, "from a new checkpoint:")
        third_store.end_sessions(cluster, expected["administered"]["sessions"], started)
        resume(cluster, expected)


def continue_mirror(cluster: Cluster, *target: str) -> None:
    """Only the newest snapshot is missing, and only a few bytes of it differ from the last copy."""
    code, out, err = cluster.dfs("mirror", "projects", *target, "--existing", "--verify")
    expect(code == 0 and not err, f"dfs mirror: exit {code}: {err.decode()}")
    expect(re.fullmatch(rf"copied {UNMIRRORED}: 1 added, 1 modified, 0 removed, [\d.]+ K?B transferred\n"
                        rf"verified {UNMIRRORED}\b.*\n", out.decode()) is not None, f"dfs mirror: {out.decode()}")


def expect_copies(expected: dict[str, Any], directory: str) -> None:
    """The copies of a local mirror share their files, so link counts differ. They also have PROPERTIES."""
    def comparable(entries: dict[str, Any]) -> dict[str, Any]:
        return {path: {**entry, "links": None, "xattrs": {**entry["xattrs"], PROPERTIES: None}}
                for path, entry in entries.items()}

    for name in expected["trees"].keys() - {"projects", "clones"}:
        expect_same(comparable(expected["trees"][name]), comparable(tree(f"{directory}/{name}")), f"copy {name}")


def unpack_mirror(cluster: Cluster) -> None:
    code, _, err = run("tar", "--xattrs", "--xattrs-include=*", "--numeric-owner", "-xpf", cluster.path("mirror.tar"),
                       "-C", cluster.top)
    if b"not supported" in err:
        raise harness.Skipped("the temporary directory does not support ACLs or extended attributes")
    expect(code == 0 and not err, f"tar: {err.decode()}")


def continue_mirrors(cluster: Cluster, remote: Cluster) -> None:
    expected = read(cluster, "expected.json")
    continue_mirror(cluster, cluster.file("mirror"), "--local")
    expect_copies(expected, cluster.file("mirror"))
    continue_mirror(cluster, "backup", "--to-profile", remote.path("profile.json"))
    with Mount(remote) as mount:
        expect_copies(expected, mount.file("backup/tree/.snapshots"))


def main(module: ModuleType) -> int:
    skip_without_fuse()
    if os.geteuid() != 0:
        print("skipped: only root can read the private files and trusted attributes of the stores")
        return harness.SKIPPED
    return int(harness.main(module))


def test_local() -> None:
    check("fourth-store-local")


def test_etcd_sealed() -> None:
    check("fourth-store-etcd-sealed")


def test_cluster_backup() -> None:
    with third_store.restored("fourth-store-backup-sealed") as cluster:
        expected = third_store.expected_after_restore(cluster)
        expect_whole(cluster, expected, "from the backup:")
        continue_work(cluster, expected)


def test_mirrors() -> None:
    with opened("fourth-store-local") as cluster, opened("fourth-store-mirror") as remote:
        unpack_mirror(cluster)
        continue_mirrors(cluster, remote)


if __name__ == "__main__":
    sys.exit(main(sys.modules[__name__]))
