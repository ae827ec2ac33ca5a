#!/usr/bin/env python3
"""Multipart uploads with quotas, narrow scopes and restored backups."""

import os
import sys

import harness
from harness import expect, wait_until
from s3 import client_with_scope
from s3_harness import S3Cluster

COVERS = ["core/s3/operations/*", "core/meta/content/multipart*", "core/meta/content/quota*"]
TIER = "gate"
MB = 1000000


class Upload:
    def __init__(self, client, path):
        self.client = client
        self.target = f"{path}?uploadId=" + client.request("POST", f"{path}?uploads").expect(200).texts("UploadId")[0]
        self.etags = {}

    def part(self, number, size):
        response = self.client.request("PUT", f"{self.target}&partNumber={number}", bytes(size))
        if response.status == 200:
            self.etags[number] = response.fields["etag"]
        return response

    def complete(self, client=None):
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
                        for number, etag in sorted(self.etags.items()))
        return (client or self.client).request("POST", self.target,
                                               f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())


def uploaded(client, path, *sizes):
    upload = Upload(client, path)
    for number, size in enumerate(sizes, 1):
        upload.part(number, size).expect(200)
    return upload


def test_attributes_list_the_parts():
    def listed(marker, most):
        found = client.request("GET", "/bucket/a?attributes",
                               fields={**wanted, "x-amz-part-number-marker": str(marker), "x-amz-max-parts": str(most)})
        return [" ".join(found.expect(200).texts(name)) for name in ("PartNumber", "Size", "IsTruncated")]

    wanted = {"x-amz-object-attributes": "ObjectParts,StorageClass"}
    with S3Cluster() as cluster:
        client = cluster.client
        client.request("GET", "/bucket/a?attributes", fields=wanted).expect(404, "NoSuchKey")
        uploaded(client, "/bucket/a", 6 * MB, 6 * MB, 7).complete().expect(200)
        for page, parts in (((0, 2), ["1 2", "6000000 6000000", "true"]), ((2, 2), ["3", "7", "false"]),
                            ((3, 2), ["", "", "false"]), ((2**64 - 1, 2), ["", "", "false"])):
            expect(listed(*page) == parts, f"the page {page} has {listed(*page)}")
        classes = client.request("GET", "/bucket/a?attributes", fields=wanted).expect(200).texts("StorageClass")
        expect(classes == ["STANDARD"], f"the storage class is {classes}")


def test_a_writer_repeats_only_its_own_completion():
    with S3Cluster() as cluster:
        ann, bob = (client_with_scope(cluster, name, "w:/s3/bucket") for name in ("ann", "bob"))
        upload, aborted = uploaded(ann, "/bucket/a", 1), uploaded(ann, "/bucket/a", 1)
        ann.request("DELETE", aborted.target).expect(204)
        aborted.complete().expect(404, "NoSuchUpload")
        first = upload.complete().expect(200)
        expect(upload.complete().expect(200).body == first.body, "the repetition has another result")
        aborted.complete().expect(404, "NoSuchUpload")
        upload.complete(bob).expect(404, "NoSuchUpload")
        ann.request("HEAD", "/bucket/a").expect(403)
        ann.request("PUT", "/bucket/a", b"new").expect(200)
        upload.complete().expect(404, "NoSuchUpload")


def test_a_part_is_refused_once_its_object_cannot_fit():
    with S3Cluster() as cluster:
        ann = client_with_scope(cluster, "ann", "w:/s3/bucket")
        cluster.good("mkdir", "s3/bucket/d")
        for directory in ("s3", "s3/bucket", "s3/bucket/d"):  # the later rounds replace the object
            cluster.good("quota", "set", directory, "--size", "7MB")
            upload = uploaded(ann, "/bucket/d/e/a%0D", 6 * MB, 1)
            upload.part(2, MB + 1).expect(403, "QuotaExceeded")
            upload.part(2, MB).expect(200)
            upload.part(1, 6 * MB).expect(200)
            upload.part(3, 1).expect(403, "QuotaExceeded")
            upload.complete().expect(200)
            other = Upload(cluster.client, "/bucket/d/b")
            cluster.client.request("PUT", f"{other.target}&partNumber=1",
                                   fields={"x-amz-copy-source": "bucket/d/e/a%0D"}).expect(403, "QuotaExceeded")
            cluster.good("quota", "unset", directory)
        upload = uploaded(ann, "/bucket/d/c", 100)
        cluster.good("quota", "set", "s3/bucket/d", "--size", "1MB")
        upload.part(1, 99).expect(200)
        uploaded(ann, "/bucket/outside", 2 * MB).complete().expect(200)


def test_a_quota_on_the_root_counts_an_upload_once():
    with S3Cluster() as cluster:
        cluster.good("quota", "set", "/", "--size", "8MB")
        for upload in (uploaded(cluster.client, "/bucket/a", 6 * MB, MB), uploaded(cluster.client, "/bucket/b", MB)):
            upload.complete().expect(200)
            upload.complete().expect(200)
        Upload(cluster.client, "/bucket/c").part(1, 1).expect(403, "QuotaExceeded")
        expect(cluster.client.request("GET", "/bucket/a").body == bytes(7 * MB), "the object differs")


def test_a_backup_keeps_its_parts_and_settings():
    with S3Cluster() as cluster:
        listed = uploaded(cluster.client, "/bucket/a", 9)
        cluster.client.request("PUT", "/bucket?tagging", b"<Tagging/>").expect(200)
        cluster.good("meta", "backup", cluster.file("backup.tar"))
        later = uploaded(cluster.client, "/bucket/b", 9)
        for target in ("/bucket?tagging", listed.target, later.target):
            cluster.client.request("DELETE", target).expect(204)
        wait_until(lambda: len(cluster.stored()) < 3, 60, "the later part is deleted")
        cluster.stop("meta")
        os.rename(cluster.path("meta"), cluster.file("before"))
        cluster.good("meta", "restore", cluster.file("backup.tar"), "--dir", cluster.path("meta"))
        cluster.up()
        listed.complete(cluster.client).expect(200)
        expect(cluster.client.request("GET", "/bucket/a").body == bytes(9), "the part is lost")
        cluster.client.request("GET", "/bucket?tagging").expect(200)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
