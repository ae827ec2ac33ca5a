#!/usr/bin/env python3
"""Versioned buckets and object lock on real daemons: errors, other ways to change a bucket, failover and copies."""

from __future__ import annotations

import errno
import os
import sys
import time

import harness
import mount_rig
from harness import expect, wait_until
from s3 import begin_upload, client_with_scope
from s3_harness import Client, Fields, Response, S3Cluster, quote
from stream import await_roles

COVERS = ["core/s3/*", "core/meta/tree/*", "core/meta/admit/*", "core/meta/names/*"]
TIER = "gate"

BYPASS = {"x-amz-bypass-governance-retention": "true"}


def set_versioning(client: Client, status: str = "Enabled", bucket: str = "bucket") -> Response:
    xml = f"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
    return client.request("PUT", f"/{bucket}?versioning", xml.encode())


def set_lock(client: Client, default: str = "", bucket: str = "bucket") -> Response:
    rule = f"<Rule><DefaultRetention>{default}</DefaultRetention></Rule>" if default else ""
    xml = f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
    return client.request("PUT", f"/{bucket}?object-lock", xml.encode())


def date(days: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + days * 86400))


def retention(mode: str, days: float) -> Fields:
    return {"x-amz-object-lock-mode": mode, "x-amz-object-lock-retain-until-date": date(days)}


def retain(client: Client, target: str, mode: str, days: float, fields: Fields | None = None) -> Response:
    xml = f"<Retention><Mode>{mode}</Mode><RetainUntilDate>{date(days)}</RetainUntilDate></Retention>"
    return client.request("PUT", f"{target}&retention", xml.encode(), fields)


def put(client: Client, path: str, body: bytes, fields: Fields | None = None) -> str:
    """Returns the target that names the new version."""
    return f"{path}?versionId={client.request('PUT', path, body, fields).expect(200).fields['x-amz-version-id']}"


def expect_body(client: Client, target: str, body: bytes) -> None:
    got = client.request("GET", target).expect(200).body
    expect(got == body, f"{target} has {got!r} instead of {body!r}")


def versions(client: Client, bucket: str = "bucket") -> list[tuple[str, str]]:
    response = client.request("GET", f"/{bucket}?versions").expect(200)
    return list(zip(response.texts("Key"), response.texts("VersionId")))


def test_bad_requests_change_nothing() -> None:
    with S3Cluster(buckets=("bucket", "plain")) as cluster:
        client = cluster.client
        set_versioning(client, "On").expect(400, "MalformedXML")
        set_lock(client).expect(409, "InvalidBucketState")
        set_versioning(client, bucket="absent").expect(404, "NoSuchBucket")
        set_versioning(client).expect(200)
        first = put(client, "/bucket/a", b"one")
        before = versions(client)
        client.request("PUT", "/bucket/a", b"two", retention("GOVERNANCE", 1)).expect(400, "InvalidRequest")
        set_lock(client, "<Mode>GOVERNANCE</Mode><Days>0</Days>").expect(400, "InvalidRetentionPeriod")
        expect(b"retention_max" in set_lock(client, "<Mode>COMPLIANCE</Mode><Days>1</Days>").expect(400).body, "limit")
        client.request("GET", "/bucket?object-lock").expect(404, "ObjectLockConfigurationNotFoundError")
        set_lock(client).expect(200)
        set_versioning(client, "Suspended").expect(409, "InvalidBucketState")
        client.request("PUT", "/bucket/a", b"two", retention("GOVERNANCE", -1)).expect(400, "InvalidArgument")
        client.request("PUT", "/bucket/a", b"two", retention("COMPLIANCE", 1)).expect(400, "InvalidRequest")
        cluster.good("config", "set", "retention_max", "2d")
        retain(client, first, "COMPLIANCE", 3).expect(400, "InvalidRequest")
        client.request("PUT", "/bucket/" + "/".join(["k" * 99] * 10), b"x").expect(400)
        for bucket in ("bucket", "plain"):
            client.request("PUT", f"/{bucket}/.dfs-versions/a", b"x").expect(400)
            client.request("DELETE", f"/{bucket}/a?versionId=1").expect(400, "InvalidArgument")
            client.request("GET", f"/{bucket}/a?versionId=ffffffffffffffff").expect(404, "NoSuchVersion")
        client.request("DELETE", "/bucket").expect(409, "BucketNotEmpty")
        expect(versions(client) == before, f"the bucket has changed: {versions(client)}")
        client.request("DELETE", first).expect(204)
        client.request("DELETE", "/bucket").expect(204)
        client.request("PUT", "/bucket").expect(200)
        expect(client.request("GET", "/bucket?versioning").texts("Status") == [], "the new bucket is versioned")


def test_accounts() -> None:
    """A scope covers the versions of its keys, and only an administrator bypasses governance retention."""
    with S3Cluster() as cluster:
        admin, ann = cluster.client, client_with_scope(cluster, "ann", "rw:/s3/bucket/ann")
        set_versioning(ann).expect(403)
        set_versioning(admin).expect(200)
        set_lock(admin, "<Mode>GOVERNANCE</Mode><Days>1</Days>").expect(200)
        secret, own = put(admin, "/bucket/secret", b"secret"), put(ann, "/bucket/ann/a", b"one")
        target, xml = begin_upload(ann, "/bucket/ann/a")
        ann.request("POST", target, xml).expect(200)
        admin.request("DELETE", "/bucket/secret").expect(204)
        expect_body(ann, own, b"one")
        expect(ann.request("HEAD", "/bucket/ann/a").fields["x-amz-object-lock-mode"] == "GOVERNANCE", "the default")
        ann.request("GET", secret).expect(403)
        expect([key for key, _ in versions(ann)] == ["ann/a"] * 2, f"ann sees {versions(ann)}")
        ann.request("DELETE", own, fields=BYPASS).expect(403, "AccessDenied")
        retain(ann, own, "GOVERNANCE", 0.5, BYPASS).expect(403, "AccessDenied")
        admin.request("DELETE", own).expect(403, "AccessDenied")
        admin.request("DELETE", own, fields=BYPASS).expect(204)


def try_to_destroy(cluster: S3Cluster, mount: mount_rig.Mount, target: str, path: str) -> None:
    """Everything must fail. `path` is the version's file."""
    client, source = cluster.client, cluster.random_file("source", 10)
    client.request("DELETE", target, fields=BYPASS).expect(403, "AccessDenied")
    retain(client, target, "COMPLIANCE", 0.5, BYPASS).expect(403, "AccessDenied")
    retain(client, target, "GOVERNANCE", 2, BYPASS).expect(403, "AccessDenied")
    client.request("DELETE", "/bucket").expect(409)
    for words in (("rm", path), ("rm", "-r", "-f", "s3/bucket"), ("put", source, path), ("mv", path, "moved"),
                  ("mv", "s3/bucket", "s3/moved"), ("mv", "s3", "moved"), ("set", path, "s3.retention="),
                  ("put", source, "hard"), ("cp", "other", path), ("mv", "other", path),
                  ("snapshot", "restore", "s3", "empty")):
        code, _, err = cluster.dfs(*words)
        expect(code != 0 and b"versioned S3 bucket" in err, f"{words}: {code}: {err.decode()}")
    file = mount.file(path)
    for call in (lambda: os.unlink(file), lambda: os.rename(file, mount.file("moved")), lambda: os.chmod(file, 0)):
        mount_rig.expect_error(errno.EROFS, call, "a change of a version")
    for name in (file, mount.file("hard")):
        try:
            mount_rig.write(name, b"overwritten", "r+b")
        except OSError as error:
            expect(error.errno in (errno.EACCES, errno.EROFS), f"writing {name}: {error}")
        else:
            raise harness.Failed(f"{name} was written")
    cluster.good("trash", "empty", "--yes")
    expect_body(client, target, b"precious")


def test_compliance_survives_administrators_and_failover() -> None:
    mount_rig.skip_without_fuse()
    with S3Cluster(metadata=3) as cluster, mount_rig.Mount(cluster) as mount:
        client = cluster.client
        cluster.good("config", "set", "retention_max", "2d")
        cluster.good("snapshot", "create", "s3", "empty")
        cluster.good("touch", "other")
        client.request("PUT", "/bucket/a", b"precious").expect(200)
        cluster.good("ln", "s3/bucket/a", "hard")
        set_versioning(client).expect(200)
        set_lock(client).expect(200)
        target = "/bucket/a?versionId=null"
        retain(client, target, "COMPLIANCE", 1).expect(200)
        try_to_destroy(cluster, mount, target, "s3/bucket/a")
        client.request("DELETE", "/bucket/a").expect(204)
        cluster.good("config", "set", "retention_max", "0s")
        cluster.kill(await_roles(cluster)["leader"])
        wait_until(lambda: client.request("GET", target).status == 200, 30, "a new leader answers")
        try_to_destroy(cluster, mount, target, "s3/bucket/.dfs-versions/a  fffffffffffffffe.null")


def test_copies_of_a_bucket() -> None:
    """A copy has the history and the locks, and hides them until its settings are restored."""
    with S3Cluster() as cluster:
        client = cluster.client
        cluster.good("config", "set", "retention_max", "10d")
        set_versioning(client).expect(200)
        set_lock(client, "<Mode>GOVERNANCE</Mode><Days>3</Days>").expect(200)
        long = put(client, "/bucket/long", b"", retention("COMPLIANCE", 5)).replace("/bucket/", "/copy/")
        old = put(client, f"/bucket/d/{quote('a b')}", b"one", {"x-amz-object-lock-legal-hold": "ON"})
        put(client, f"/bucket/d/{quote('a b')}", b"two")
        put(client, "/bucket/gone", b"three")
        client.request("DELETE", "/bucket/gone").expect(204)
        cluster.good("snapshot", "create", "s3/bucket", "monday")
        cluster.good("cp", "-r", "s3/bucket/.snapshots/monday", "s3/copy")
        keys = client.request("GET", "/copy").expect(200).texts("Key")
        expect([key for key in keys if not key.endswith("/")] == ["d/a b", "long"], f"the copy lists {keys}")
        cluster.good("config", "set", "retention_max", "2d")
        restored = client.request("POST", "/copy?restore-settings").expect(200).texts("Restored")
        expect(restored == ["object-lock"] and client.request("GET", "/copy?object-lock").texts("Days") == ["3"],
               f"restored: {restored}")
        got = [entry for entry in versions(client, "copy") if not entry[0].endswith("/")]
        expect(got == versions(client), f"the copy has {got} instead of {versions(client)}")
        expect_body(client, old.replace("/bucket/", "/copy/"), b"one")
        client.request("DELETE", old.replace("/bucket/", "/copy/"), fields=BYPASS).expect(403, "AccessDenied")
        for version, hold in (old.replace("/bucket/", "/copy/"), "ON"), (long, "OFF"):
            expect(client.request("GET", f"{version}&legal-hold").texts("Status") == [hold], f"the hold of {version}")
        for limit, mode in (("2d", "GOVERNANCE"), ("10d", "COMPLIANCE"), ("0s", "COMPLIANCE")):
            cluster.good("config", "set", "retention_max", limit)
            client.request("POST", "/copy?restore-settings").expect(200)
            expect(client.request("GET", f"{long}&retention").texts("Mode") == [mode], f"retention_max {limit}")
        client.request("DELETE", long, fields=BYPASS).expect(403, "AccessDenied")


def test_tree_commands() -> None:
    """Each names a versioned bucket once, with a way that works, and handles the rest of its tree."""
    def expect_refusal(site: S3Cluster, *words: str, buckets: tuple[str, ...] = ("bucket", "other")) -> bytes:
        code, out, err = site.dfs(*words)
        lines = sorted(line for line in err.decode().splitlines() if "READ_ONLY" in line or "NOT_EMPTY" in line)
        expect(code == 3 and len(lines) == len(buckets), f"{words}: {code}: {err.decode()}")
        for line, bucket in zip(lines, buckets):
            expect(f"s3/{bucket}: READ_ONLY" in line and "dfs cp -r" in line and "rclone" in line, line)
        expect(b"again" not in err.replace(b"store them again", b"") and b"to finish" not in err, err.decode())
        return bytes(out)

    def spoil() -> None:
        cluster.good("put", cluster.random_file("junk", 10), "s3/plain/a")

    with S3Cluster(buckets=("bucket", "plain")) as cluster, S3Cluster(buckets=()) as second:
        client, local = cluster.client, cluster.file("local")
        set_versioning(client).expect(200)
        for key in ("bucket/a", "bucket/d/b", "bucket/d/c", "plain/a"):
            client.request("PUT", f"/{key}", b"good").expect(200)
        cluster.good("snapshot", "create", "s3", "good")
        cluster.good("get", "-r", "s3/.snapshots/good", local)
        cluster.good("mirror", "s3", "mirror", "--to-profile", second.path("profile.json"))
        for key in ("a", "d/b", "d/new"):
            put(client, f"/bucket/{key}", b"bad")
        client.request("PUT", "/other").expect(200)
        set_versioning(client, bucket="other").expect(200)
        put(client, "/other/a", b"bad")
        adopt = ("mirror", "mirror/tree", "s3", "--adopt", "--discard", "--to-profile", cluster.path("profile.json"))
        for site, words in ((cluster, ("snapshot", "restore", "s3", "good")), (second, adopt),
                            (cluster, ("put", "-r", "--delete", "--force", f"{local}/.", "s3"))):
            spoil()
            listed = expect_refusal(site, *words, "--dry-run")
            expect(b"M plain/a" in listed and b"bucket/a" not in listed, f"{words} lists {listed!r}")
            expect_refusal(site, *words)
            expect(client.request("GET", "/plain/a").body == b"good", f"{words} has skipped the rest")
        expect_refusal(cluster, "cp", "-r", "--exact", "--force", "s3/.snapshots/good/.", "s3/other",
                       buckets=("other",))
        cluster.good("cp", "-r", "s3/.snapshots/good", "copy")
        expect_refusal(cluster, "cp", "-r", "--exact", "--force", "copy/.", "s3")
        for words in (("snapshot", "restore", "s3/bucket", "good"), ("snapshot", "restore", "s3/bucket/d", "good"),
                      ("put", "-r", f"{local}/plain", "s3/bucket/absent")):
            expect_refusal(cluster, *words, "--dry-run", buckets=("bucket",))
            expect_refusal(cluster, *words, buckets=("bucket",))
        expect(b"M bucket/a" in cluster.good("snapshot", "diff", "s3", "good"), "a diff changes nothing")
        cluster.good("cp", "-r", "s3/bucket/.snapshots/good", "s3/restored")
        expect(client.request("GET", "/restored/a").body == b"good", "the advice does not work")


def test_remains_of_a_bucket() -> None:
    """DeleteBucket names what no listing shows, and its advice works."""
    def message(bucket: str) -> str:
        return str(client.request("DELETE", f"/{bucket}").expect(409, "BucketNotEmpty").texts("Message")[0])

    with S3Cluster() as cluster:
        client = cluster.client
        set_versioning(client).expect(200)
        put(client, "/bucket/a", b"one")
        client.request("DELETE", "/bucket/a").expect(204)
        cluster.good("cp", "-r", "s3/bucket", "s3/copy")
        client.request("PUT", "/links").expect(200)
        client.request("PUT", "/links/d/a", b"a").expect(200)
        cluster.good("ln", "-s", "a", "s3/links/d/link")
        for bucket in ("bucket", "links"):
            expect("dfs rm" not in message(bucket), f"{bucket} has objects or versions: {message(bucket)}")
        for key in ("d/a", "d/"):
            client.request("DELETE", f"/links/{key}").expect(204)
        for bucket, remains, name in (("copy", ".dfs-versions", ".dfs-versions"), ("links", "symbolic links", "d")):
            expect(remains in message(bucket) and f"dfs ls -lR /s3/{bucket}," in message(bucket), message(bucket))
            expect(name in cluster.good("ls", "-lR", f"/s3/{bucket}").decode(), f"{name} is not listed")
            cluster.good("rm", "-r", "--yes", f"s3/{bucket}/{name}")
            cluster.good("snapshot", "create", f"s3/{bucket}", "last")
            expect("snapshot" in message(bucket), message(bucket))
            cluster.good("snapshot", "delete", f"s3/{bucket}", "last")
            client.request("DELETE", f"/{bucket}").expect(204)


def test_a_copied_bucket_can_be_deleted() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        cluster.good("mkdir", "-p", "s3/bucket/.dfs-versions/d/e", "s3/bucket/.dfs-versions/f")
        set_versioning(client).expect(200)
        older, newer = put(client, "/bucket/d/a", b"one"), put(client, "/bucket/d/a", b"two")
        client.request("DELETE", newer).expect(204)
        client.request("DELETE", "/bucket").expect(409, "BucketNotEmpty")
        client.request("DELETE", older).expect(204)
        client.request("DELETE", "/bucket").expect(204)


def test_a_deleted_key_keeps_its_permissions() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        client.request("PUT", "/bucket/a", b"secret").expect(200)
        cluster.good("chmod", "640", "s3/bucket/a")
        mode = cluster.json("stat", "s3/bucket/a")["mode"]
        set_versioning(client).expect(200)
        for _ in range(2):
            client.request("DELETE", "/bucket/a").expect(204)
        client.request("PUT", "/bucket/a", b"", {"x-amz-copy-source": "/bucket/a?versionId=null"}).expect(200)
        put(client, "/bucket/b", b"public")
        modes = [cluster.json("stat", f"s3/bucket/{key}")["mode"] for key in "ab"]
        expect(modes[0] == mode != modes[1], f"{mode} became {modes}")


def test_repair() -> None:
    """A lost version keeps its ID and its lock."""
    with S3Cluster(config=[harness.NEVER_EVICTS, "replication=1"]) as cluster:
        client, content, mirror = cluster.client, os.urandom(300_000), cluster.file("mirror")
        set_versioning(client).expect(200)
        set_lock(client, "<Mode>GOVERNANCE</Mode><Days>1</Days>").expect(200)
        targets = [put(client, "/bucket/a", content) for _ in range(2)]
        cluster.good("snapshot", "create", "s3/bucket", "monday")
        cluster.good("mirror", "s3/bucket", mirror, "--local")
        cluster.stop("d1")
        for replica in cluster.replicas():
            replica.destroy()
        cluster.up()
        wait_until(lambda: "LOST_BLOCKS" in cluster.checks(), 30, "the blocks are lost")
        cluster.bad(3, "only a copy of the same version", "put", cluster.random_file("other", 300_000), "s3/bucket/a")
        cluster.good("put", "-r", "--repair", f"{mirror}/monday", "s3/bucket")
        for target in targets:
            expect_body(cluster.client, target, content)
            cluster.client.request("DELETE", target).expect(403, "AccessDenied")


def test_quota() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        set_versioning(client).expect(200)
        cluster.good("quota", "set", "s3/bucket", "--files", "2")
        first = put(client, "/bucket/a", b"one")
        put(client, "/bucket/a", b"two")
        client.request("PUT", "/bucket/a", b"three").expect(403, "QuotaExceeded")
        marker = client.request("DELETE", "/bucket/a").expect(204).fields["x-amz-version-id"]
        client.request("DELETE", "/bucket/absent").expect(403, "QuotaExceeded")
        client.request("DELETE", f"/bucket/a?versionId={marker}").expect(204)
        client.request("DELETE", first).expect(204)
        put(client, "/bucket/a", b"three")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
