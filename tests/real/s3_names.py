#!/usr/bin/env python3
"""How changes from mounts and commands affect the dates and keys that S3 clients see."""

import os
import sys

import harness
import mount_rig
from harness import expect, wait_until
from s3_harness import S3Cluster

COVERS = ["core/meta/state/arrival.*", "core/meta/tree/*", "core/meta/names/*"]
TIER = "gate"

TAGS = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"


def dates(cluster):
    listing = cluster.client.request("GET", "/bucket?list-type=2").expect(200)
    return dict(zip(listing.texts("Key"), listing.texts("LastModified")))


def expect_keys(cluster, *keys):
    found = tuple(dates(cluster))
    expect(found == keys, f"the keys are {found} instead of {keys}")


def put(cluster, key, body=b""):
    """Returns the object's Last-Modified."""
    cluster.client.request("PUT", f"/bucket/{key}", body).expect(200)
    return cluster.client.request("HEAD", f"/bucket/{key}").expect(200).fields["last-modified"]


def delete(cluster, key):
    cluster.client.request("DELETE", f"/bucket/{key}").expect(204)


def await_next_second(cluster):
    first = put(cluster, "clock")
    wait_until(lambda: put(cluster, "clock") != first, harness.PATIENCE_S, "the dates do not advance")
    delete(cluster, "clock")


def test_attributes_keep_dates():
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster:
        put(cluster, "d/")
        header = put(cluster, "d/price", b"10")
        before = dates(cluster)
        await_next_second(cluster)
        with mount_rig.Mount(cluster, "--xattrs") as mount:
            for path in map(mount.file, ("s3/bucket", "s3/bucket/d", "s3/bucket/d/price")):
                os.chmod(path, 0o770)
                os.chown(path, os.getuid(), os.getgid())
                os.utime(path, (5, 5))
                os.setxattr(path, "user.note", b"x")
            os.link(path, mount.file("link"))
            os.rename(mount.file("link"), mount.file("moved"))
            os.unlink(mount.file("moved"))
        cluster.client.request("PUT", "/bucket/d/price?tagging", TAGS).expect(200)
        cluster.client.request("GET", "/bucket/d/price", b"", {"if-modified-since": header}).expect(304)
        for end in (cluster.kill, cluster.stop):
            end("meta")
            cluster.up()
            expect(dates(cluster) == before, f"the dates were {before}, and are {dates(cluster)}")


def test_arrivals_advance_dates():
    with S3Cluster() as cluster:
        for key in ("next/d/page", "live/d/page", "draft", "renamed", "cloned", "restored", "itself", "untouched"):
            header = put(cluster, key, key.encode())
        await_next_second(cluster)
        cluster.good("mv", "s3/bucket/live", "previous")
        cluster.good("mv", "s3/bucket/next", "s3/bucket/live")
        cluster.good("mv", "s3/bucket/draft", "s3/bucket/renamed")
        cluster.good("cp", "s3/bucket/untouched", "s3/bucket/cloned")
        delete(cluster, "restored")
        cluster.good("restore", "s3/bucket/restored")
        copied = cluster.client.request("PUT", "/bucket/itself", b"", {
            "x-amz-copy-source": "/bucket/itself", "x-amz-metadata-directive": "REPLACE"}).expect(200)
        expect(copied.texts("LastModified") == [dates(cluster)["itself"]], "the copy has reported another date")
        for key in dates(cluster):
            response = cluster.client.request("GET", f"/bucket/{key}", b"", {"if-modified-since": header})
            response.expect(304 if key == "untouched" else 200)


def test_quotas_and_snapshots_keep_keys():
    with S3Cluster() as cluster:
        put(cluster, "q/a")
        put(cluster, "s/a")
        cluster.good("quota", "set", "s3/bucket/q", "--size", "1KB")
        cluster.good("snapshot", "create", "s3/bucket/s", "monday")
        expect_keys(cluster, "q/a", "s/a")
        cluster.good("cp", "-r", "s3/bucket", "s3/copy")
        copied = cluster.client.request("GET", "/copy").expect(200).texts("Key")
        expect(copied == ["q/a", "s/a"], f"the copy has the keys {copied}")
        put(cluster, "q/")
        put(cluster, "s/")
        for key in ("q/a", "q/", "s/", "s/a"):
            delete(cluster, key)
        expect_keys(cluster)
        cluster.client.request("PUT", "/bucket/q/large", bytes(2000)).expect(403, "QuotaExceeded")
        cluster.good("stat", "s3/bucket/s/.snapshots/monday/a")
        cluster.good("quota", "unset", "s3/bucket/q")
        cluster.good("snapshot", "delete", "s3/bucket/s", "monday")
        delete(cluster, "q/")
        delete(cluster, "s/")
        cluster.client.request("DELETE", "/bucket").expect(204)


def test_new_file_adds_directory_key():
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster:
        put(cluster, "d/object")
        for mode in ("--no-posix", "--posix", "--write-behind"):
            with mount_rig.Mount(cluster, mode) as mount:
                for number in range(3):
                    mount_rig.write(mount.file(f"s3/bucket/d/{number}{mode}"), b"x")
                    expect("d/" in dates(cluster), f"file {number} from a mount with {mode} has not added the key")
                    delete(cluster, "d/")
                    expect("d/" not in dates(cluster), "the key was not deleted")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
