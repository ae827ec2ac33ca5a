#!/usr/bin/env python3
"""Where files and objects meet: unfinished files, the ETags of files, and copies of objects' metadata."""

import hashlib
import html
import os
import subprocess
import sys

import harness
import mount_rig
from harness import expect, wait_until
from s3_harness import S3Cluster

COVERS = ["core/meta/tree/completion.*", "core/files/state/unfinished.*", "core/files/commit/finish.*",
          "core/s3/server/digests.*", "core/s3/operations/page_etags.*", "apps/cli/sync/properties.c"]
TIER = "gate"

MD5_BYTES_MAX = 256 << 10
OLD = b"the previous object"
FIELDS = {"content-type": "application/json", "content-encoding": "gzip", "x-amz-meta-color": "red"}
TAGS = b"<Tagging><TagSet><Tag><Key>a</Key><Value>other</Value></Tag></TagSet></Tagging>"


def etag_of(content):
    return f'"{hashlib.md5(content).hexdigest()}"'


def listed(cluster, bucket="bucket"):
    listing = cluster.client.request("GET", f"/{bucket}?list-type=2").expect(200)
    return dict(zip(listing.texts("Key"), map(html.unescape, listing.texts("ETag"))))


def expect_shown(cluster, key, content):
    """`content` None: there is no such object."""
    client = cluster.client
    status = 404 if content is None else 200
    etag = listed(cluster).get(key)
    expect(etag == (None if content is None else etag_of(content)), f"{key} is listed with {etag}, not as {content}")
    head = client.request("HEAD", f"/bucket/{key}").expect(status)
    body = client.request("GET", f"/bucket/{key}").expect(status).body
    copied = client.request("PUT", "/bucket/copy", b"", {"x-amz-copy-source": f"/bucket/{key}"}).expect(status)
    if content is not None:
        expect(body == content == client.request("GET", "/bucket/copy").body, f"{key} has {body}, not {content}")
        expect(head.fields["etag"] == etag == html.unescape(copied.texts("ETag")[0]), f"{key} has several ETags")


def await_commit(cluster, key, size):
    wait_until(lambda: len(cluster.good("get", f"s3/bucket/{key}", "-")) == size, 60, f"{key} is committed")


def test_unfinished_files_are_no_objects():
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster, mount_rig.Mount(cluster, "--posix") as mount:
        cluster.client.request("PUT", "/bucket/page", OLD).expect(200)
        with open(mount.file("s3/bucket/page"), "wb", 0) as page, open(mount.file("s3/bucket/new"), "wb", 0) as new:
            expect_shown(cluster, "page", OLD)
            expect_shown(cluster, "new", None)
            page.write(b"half")
            new.write(b"half")
            subprocess.run(["true"], check=True)  # it closes the descriptors that it inherits
            await_commit(cluster, "page", 4)
            await_commit(cluster, "new", 4)
            onto_itself = {"x-amz-copy-source": "/bucket/page", "x-amz-metadata-directive": "REPLACE"}
            refusal = cluster.client.request("PUT", "/bucket/page", b"", onto_itself).expect(503)
            expect(b"still being written" in refusal.body, f"a copy onto itself gets {refusal.body!r}")
            for end in (cluster.kill, cluster.stop):
                end("meta")
                cluster.up()
                expect_shown(cluster, "page", OLD)
                expect_shown(cluster, "new", None)
            os.fsync(new.fileno())
            expect_shown(cluster, "new", b"half")
        expect_shown(cluster, "page", b"half")
        mount_rig.write(mount.file("s3/bucket/empty"), b"")
        expect_shown(cluster, "empty", b"")
        with open(mount.file("s3/bucket/draft"), "wb", 0) as draft:
            draft.write(b"next")
            os.rename(draft.name, mount.file("s3/bucket/page"))
            expect_shown(cluster, "page", b"half")
        expect_shown(cluster, "page", b"next")


def test_unfinished_file_survives_a_handover():
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster, mount_rig.Mount(cluster, "--posix") as mount:
        with open(mount.file("s3/bucket/new"), "wb", 0) as new:
            cluster.good("mount", "--replace", mount.path)
            new.write(b"half")
            await_commit(cluster, "new", 4)
            expect_shown(cluster, "new", None)
        wait_until(lambda: "new" in listed(cluster), 60, "the file is an object")


def test_redirection_is_finished_by_its_command():
    mount_rig.skip_without_fuse()
    for mode in ("--posix", "--no-posix"):
        with S3Cluster() as cluster, mount_rig.Mount(cluster, mode) as mount:
            cluster.client.request("PUT", "/bucket/page", OLD).expect(200)
            with subprocess.Popen(["sh", "-c", 'exec cat >"$0"', mount.file("s3/bucket/page")],
                                  stdin=subprocess.PIPE) as shell:
                await_commit(cluster, "page", 0)
                expect_shown(cluster, "page", OLD)
                shell.communicate(b"whole")
            expect_shown(cluster, "page", b"whole")


def test_dead_writer_finishes_nothing():
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster:
        cluster.client.request("PUT", "/bucket/page", OLD).expect(200)
        with mount_rig.Mount(cluster, "--posix") as mount, subprocess.Popen(
                ["sh", "-c", 'exec cat >"$0"', mount.file("s3/bucket/page")], stdin=subprocess.PIPE):
            await_commit(cluster, "page", 0)
            mount.kill()
        with mount_rig.Mount(cluster, "--posix") as mount:  # it ends its predecessor's session
            mount_rig.expect_content(mount.file("s3/bucket/page"), b"")
            expect_shown(cluster, "page", OLD)
            mount_rig.write(mount.file("s3/bucket/page"), b"again")
            expect_shown(cluster, "page", b"again")


def test_small_files_have_their_md5():
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster, mount_rig.Mount(cluster) as mount:
        contents = {f"f{size}": os.urandom(size) for size in (*range(40), MD5_BYTES_MAX)}
        for key, content in contents.items():
            mount_rig.write(mount.file("s3/bucket", key), content)
        cluster.good("put", cluster.random_file("large", MD5_BYTES_MAX + 1), "s3/bucket/large")
        etags = listed(cluster)
        expect(etags.pop("large").endswith('-1"'), "a large file was read for its ETag")
        expect(etags == {key: etag_of(content) for key, content in contents.items()}, f"the ETags are {etags}")
        mount_rig.write(mount.file("s3/bucket/f4"), b"same", "r+b")
        cluster.client.request("DELETE", "/bucket/f4", b"", {"if-match": etags["f4"]}).expect(412)
        expect_shown(cluster, "f4", b"same")
        cluster.good("put", __file__, "s3/bucket/put.txt")
        head = cluster.client.request("HEAD", "/bucket/put.txt").expect(200).fields
        expect(head["etag"] == etag_of(mount_rig.read(__file__)), f"the ETag is {head['etag']}")
        expect(head["content-type"].startswith("text/plain") and "x-amz-meta-mtime" in head, f"the fields are {head}")


def expect_metadata(cluster, bucket):
    fields = cluster.client.request("HEAD", f"/{bucket}/d/object").expect(200).fields
    tags = cluster.client.request("GET", f"/{bucket}/d/object?tagging").expect(200).texts("Value")
    expect(FIELDS.items() <= fields.items() and tags == ["b"], f"{bucket} has {fields} and the tags {tags}")
    expect(listed(cluster, bucket) == {"d/object": etag_of(OLD)}, f"{bucket} has the keys {listed(cluster, bucket)}")


def expect_difference(cluster, command, source, target):
    code, out, _ = cluster.dfs(command, "-r", "--archive", "--verify", source, target)
    expect((code, out) == (1, b"M d/object\n"), f"{command} --verify: exit {code}: {out}")


def test_exact_copies_keep_metadata():
    with S3Cluster() as cluster:
        export = cluster.file("export")
        cluster.client.request("PUT", "/bucket/d/object", OLD, {**FIELDS, "x-amz-tagging": "a=b"}).expect(200)
        cluster.good("get", "-r", "--archive", "s3/bucket", export)
        cluster.good("get", "-r", "--archive", "--verify", "s3/bucket", export)
        cluster.good("put", "-r", "--archive", export, "s3/imported")
        cluster.good("put", "-r", "--archive", "--verify", export, "s3/imported")
        cluster.good("cp", "-r", "s3/bucket", "s3/copied")
        cluster.good("snapshot", "create", "s3/bucket", "before")
        cluster.client.request("PUT", "/bucket/d/object?tagging", TAGS).expect(200)
        expect_difference(cluster, "get", "s3/bucket", export)
        cluster.good("snapshot", "restore", "s3/bucket", "before")
        for bucket in ("imported", "copied", "bucket"):
            expect_metadata(cluster, bucket)
        os.removexattr(os.path.join(export, "d/object"), "user.dfs.properties")
        expect_difference(cluster, "put", export, "s3/imported")
        cluster.good("get", "-r", "--archive", "--update", "s3/bucket", export)
        cluster.good("put", "-r", "--archive", "--verify", export, "s3/imported")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
