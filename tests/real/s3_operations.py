#!/usr/bin/env python3
"""The less common S3 operations and parameters, without third-party clients."""

from __future__ import annotations

import base64
import hashlib
import os
import sys
import zlib

import harness
from harness import expect
from s3 import begin_upload, expect_object, keys
from s3_harness import Client, Response, S3Cluster, quote

COVERS = ["core/s3/operations/*", "core/s3/format/head.*"]
TIER = "gate"


def expect_texts(response: Response, **wanted: list[str]) -> None:
    found = {element: response.texts(element) for element in wanted}
    expect(found == wanted, f"expected {wanted}, got {response.body!r}")


def put_all(client: Client, *names: str) -> None:
    for name in names:
        client.request("PUT", f"/bucket/{name}", name.encode()).expect(200)


def send_xml(client: Client, method: str, target: str, xml: str) -> Response:
    md5 = base64.b64encode(hashlib.md5(xml.encode()).digest()).decode()
    return client.request(method, target, xml.encode(), {"content-md5": md5})


def test_buckets() -> None:
    def create(name: str, setting: str) -> Response:
        return send_xml(client, "PUT", f"/{name}", f"<CreateBucketConfiguration>{setting}</CreateBucketConfiguration>")

    with S3Cluster() as cluster:
        client = cluster.client
        create("regional", "<LocationConstraint>eu-west-1</LocationConstraint>").expect(200)
        create("zonal", "<Bucket><Type>Directory</Type></Bucket>").expect(501, "NotImplemented")
        expect_texts(client.request("GET", "/").expect(200), Name=["bucket", "regional"])
        for parameter, element in (("location", b"<LocationConstraint"), ("versioning", b"<VersioningConfiguration")):
            body = client.request("GET", f"/regional?{parameter}").expect(200).body
            expect(element in body and b"Status" not in body, f"{parameter}: {body!r}")
            client.request("GET", f"/zonal?{parameter}").expect(404, "NoSuchBucket")


def test_list_versions() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        put_all(client, "a", "b", "c", "a")
        expect_texts(client.request("GET", "/bucket?versions&max-keys=2").expect(200), Key=["a", "b"],
                     VersionId=["null", "null"], IsTruncated=["true"], NextKeyMarker=["b"])
        expect_texts(client.request("GET", "/bucket?versions&key-marker=b&version-id-marker=null").expect(200),
                     Key=["c"], IsTruncated=["false"])
        expect_texts(client.request("GET", "/bucket?list-type=2&start-after=a").expect(200), Key=["b", "c"],
                     StartAfter=["a"])


def test_list_uploads() -> None:
    def page(query: str = "") -> Response:
        return client.request("GET", f"/bucket?uploads{query}").expect(200)

    with S3Cluster(buckets=("bucket", "other")) as cluster:
        client = cluster.client
        begin_upload(client, "/other/elsewhere")
        started = [(key, begin_upload(client, f"/bucket/{quote(key)}")[0].split("=")[1])
                   for key in ("z z", "d/2", "a", "d/1", "a")]
        listed: list[tuple[str, str]] = []
        response = page("&max-uploads=1")
        for _ in started:
            listed += zip(response.texts("Key"), response.texts("UploadId"))
            expect_texts(response, IsTruncated=["true" if len(listed) < len(started) else "false"])
            response = page(f"&max-uploads=1&key-marker={quote(response.texts('NextKeyMarker')[0])}"
                            f"&upload-id-marker={response.texts('NextUploadIdMarker')[0]}")
        expect(listed == sorted(started) and not response.texts("Key"), f"started {started}, listed {listed}")
        expect_texts(page("&prefix=d/"), Key=["d/1", "d/2"])
        expect_texts(page("&delimiter=/"), Key=["a", "a", "z z"], CommonPrefixes=["<Prefix>d/</Prefix>"])
        expect_texts(page("&key-marker=d/2&encoding-type=url"), Key=["z%20z"])
        aborted = f"/bucket/d/2?uploadId={started[1][1]}"
        client.request("DELETE", aborted).expect(204)
        expect_texts(page("&prefix=d/"), Key=["d/1"])
        client.request("GET", aborted).expect(404, "NoSuchUpload")
        client.request("GET", "/absent?uploads").expect(404, "NoSuchBucket")


def test_checksum_of_an_upload() -> None:
    def crc32(content: bytes) -> dict[str, str]:
        return {"x-amz-checksum-crc32": base64.b64encode(zlib.crc32(content).to_bytes(4, "big")).decode()}

    with S3Cluster() as cluster:
        client = cluster.client
        kind = {"x-amz-checksum-algorithm": "CRC32", "x-amz-checksum-type": "FULL_OBJECT"}
        upload = client.request("POST", "/bucket/key?uploads", fields=kind).expect(200).texts("UploadId")[0]
        target = f"/bucket/key?uploadId={upload}"
        etag = client.request("PUT", f"{target}&partNumber=1", b"part", crc32(b"part")).expect(200).fields["etag"]
        expect_texts(client.request("GET", target).expect(200), ChecksumAlgorithm=["CRC32"],
                     ChecksumType=["FULL_OBJECT"])
        body = (f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
                "</CompleteMultipartUpload>").encode()
        client.request("POST", target, body, crc32(b"other")).expect(400, "BadDigest")
        client.request("POST", target, body, {"x-amz-checksum-crc32c": "AAAAAA=="}).expect(400, "InvalidRequest")
        expect(keys(client) == [], "a refused upload became an object")
        client.request("POST", target, body, crc32(b"part")).expect(200)
        expect_object(client, "/bucket/key", b"part")


def test_delete_objects() -> None:
    def delete(*objects: str, quiet: str = "") -> Response:
        xml = "".join(f"<Object>{entry}</Object>" for entry in objects)
        return send_xml(client, "POST", "/bucket?delete", f"<Delete>{quiet}{xml}</Delete>")

    def if_match(key: str, content: bytes) -> str:
        return f'<Key>{key}</Key><ETag>"{hashlib.md5(content).hexdigest()}"</ETag>'

    with S3Cluster() as cluster:
        client = cluster.client
        put_all(client, "a", "b", "c", "d", "e")
        response = delete(if_match("a", b"a"), if_match("b", b"other"), if_match("absent", b""),
                          "<Key>c</Key><VersionId>7</VersionId>", quiet="<Quiet>true</Quiet>").expect(200)
        expect_texts(response, Key=["b", "c"], Code=["PreconditionFailed", "NoSuchVersion"], Deleted=[])
        expect_texts(delete("<Key>d</Key><VersionId>null</VersionId>").expect(200),
                     Deleted=["<Key>d</Key><VersionId>null</VersionId>"])
        delete("<Key>e</Key>", "<Key></Key>").expect(400, "MalformedXML")
        delete(*["<Key>e</Key>"] * 1001).expect(400, "MalformedXML")
        delete("<Key>e</Key>", f"<Key>{'k' * 1025}</Key>").expect(400, "KeyTooLongError")
        expect(keys(client) == ["b", "c", "e"], f"the bucket has {keys(client)}")


def test_copy() -> None:
    def copy(source: str, target: str, fields: dict[str, str] | None = None) -> Response:
        return client.request("PUT", f"/bucket/{target}",
                              fields={"x-amz-copy-source": f"/bucket/{source}", **(fields or {})})

    with S3Cluster() as cluster:
        client = cluster.client
        put_all(client, "a")
        client.request("PUT", "/bucket/empty").expect(200)
        copy("a", "b", {"x-amz-copy-source-if-match": '"0"'}).expect(412, "PreconditionFailed")
        copy("a", "b", {"x-amz-copy-source-range": "bytes=0-0"}).expect(400, "InvalidArgument")
        copy("a", "b", {"x-amz-metadata-directive": "MERGE"}).expect(400, "InvalidArgument")
        copy("a", "a").expect(400, "InvalidRequest")
        copy("a", "full/").expect(400, "InvalidArgument")
        copy("empty", "directory/").expect(200)
        expect(keys(client) == ["a", "directory/", "empty"], f"the bucket has {keys(client)}")


def test_tags() -> None:
    def put_tag(key: str) -> Response:
        return send_xml(client, "PUT", f"/bucket/{key}?tagging",
                        "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>")

    with S3Cluster() as cluster:
        client = cluster.client
        put_all(client, "a")
        put_tag("a").expect(200)
        expect_texts(client.request("GET", "/bucket/a?tagging").expect(200), Key=["k"], Value=["v"])
        client.request("DELETE", "/bucket/a?tagging").expect(204)
        expect_texts(client.request("GET", "/bucket/a?tagging").expect(200), Key=[])
        expect_object(client, "/bucket/a", b"a")
        put_tag("absent").expect(404, "NoSuchKey")


def test_unsupported_headers_change_nothing() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        defaults = {"x-amz-acl": "private", "x-amz-storage-class": "STANDARD"}
        client.request("PUT", "/bucket/a", b"a", defaults).expect(200)
        for name, value in (("x-amz-grant-read", "id=ann"), ("x-amz-server-side-encryption", "AES256"),
                            ("x-amz-write-offset-bytes", "1"), ("content-range", "bytes 0-0/2")):
            client.request("PUT", "/bucket/a", b"b", {name: value}).expect(501, "NotImplemented")
        for name in ("if-match", "if-none-match"):
            client.request("POST", "/bucket/a?uploads", fields={name: "*"}).expect(501, "NotImplemented")
        expect_object(client, "/bucket/a", b"a")


def test_harmless_requests() -> None:
    """Proxies add headers, and rclone deletes keys that cannot exist."""
    with S3Cluster() as cluster:
        client = cluster.client
        client.request("PUT", "/bucket/d/a", b"a", {"x-amz-request-id": "1", "x-amz-cf-id": "2"}).expect(200)
        for key in ("d//", "d/./a", "d/../d/a"):
            client.request("DELETE", f"/bucket/{key}").expect(204)
            response = send_xml(client, "POST", "/bucket?delete", f"<Delete><Object><Key>{key}</Key></Object></Delete>")
            expect_texts(response.expect(200), Key=[key], Code=[])
        client.request("DELETE", "/absent/d//").expect(404, "NoSuchBucket")
        expect_object(client, "/bucket/d/a", b"a")


def test_files_have_a_type_and_a_time() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        os.mkdir(cluster.file("site"))
        os.utime(cluster.random_file("site/page.html", 10), ns=(0, 1_000_000_000_123_456_789))
        cluster.good("put", "-r", cluster.file("site") + "/.", "s3/bucket")
        client.request("PUT", "/bucket/blob", fields={"x-amz-copy-source": "/bucket/page.html"}).expect(200)
        page, copy = (client.request("HEAD", f"/bucket/{key}").expect(200).fields for key in ("page.html", "blob"))
        expect(page["x-amz-meta-mtime"] == "1000000000.123456789", f"the file has {page}")
        for name in ("content-type", "content-security-policy"):
            expect(copy[name] == page[name], f"the copy has {copy}")


def test_presigned_uploads_of_the_javascript_sdk() -> None:
    """Version 3 presigns the checksum of an empty body, and version 2 moves Cache-Control into the URL."""
    def digests(body: bytes) -> dict[str, str]:
        found = {"crc32": zlib.crc32(body).to_bytes(4, "big"), "sha1": hashlib.sha1(body).digest(),
                 "sha256": hashlib.sha256(body).digest()}
        found |= {} if body else {"crc32c": bytes(4), "crc64nvme": bytes(8)}
        return {name: base64.b64encode(digest).decode() for name, digest in found.items()}

    def put(target: str, name: str, digest: str, body: bytes, fields: dict[str, str] | None = None) -> Response:
        query = f"&x-amz-checksum-{name}={quote(digest)}&x-amz-sdk-checksum-algorithm={name.upper()}"
        return client.anonymous().request("PUT", client.presign("PUT", target + query), body, fields)

    with S3Cluster() as cluster:
        client, target = cluster.client, "/bucket/a?x-id=PutObject"
        for name, empty in digests(b"").items():
            for body in (b"", name.encode()):
                put(target, name, empty, body).expect(200)
                got = client.request("GET", "/bucket/a", fields={"x-amz-checksum-mode": "ENABLED"}).expect(200)
                stored = got.fields[f"x-amz-checksum-{name}"]
                expect(got.body == body and stored == digests(body).get(name, stored), f"{name}: {got}")
                expect((stored == empty) == (body == b""), f"{name}: {got}")
            client.request("PUT", "/bucket/a", b"x", {f"x-amz-checksum-{name}": empty}).expect(400, "BadDigest")
        for name, digest in digests(b"right").items():
            put(target, name, digest, b"right").expect(200)
            put(target, name, digest, b"wrong").expect(400, "BadDigest")
        md5 = base64.b64encode(hashlib.md5(b"right").digest()).decode()
        put(target, "crc32", "AAAAAA==", b"wrong", {"content-md5": md5}).expect(400, "BadDigest")
        expect_object(client, "/bucket/a", b"right")

        upload = client.request("POST", "/bucket/b?uploads").expect(200).texts("UploadId")[0]
        etag = put(f"/bucket/b?partNumber=1&uploadId={upload}", "crc32", "AAAAAA==", b"part").expect(200).fields["etag"]
        part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
        client.request("POST", f"/bucket/b?uploadId={upload}",
                       f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()).expect(200)
        expect_object(client, "/bucket/b", b"part")

        client.anonymous().request("PUT", client.presign("PUT", "/bucket/c?Cache-Control=no-store"), b"c").expect(200)
        expect(client.request("HEAD", "/bucket/c").fields["cache-control"] == "no-store", "Cache-Control is not stored")


def test_harmless_parameters() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        put_all(client, "a", "d/b")
        client.request("POST", "/bucket/c?uploads&x-trace=1").expect(200)
        for listing in ("list-type=2", "versions", "uploads", "marker="):
            plain = client.request("GET", f"/bucket?{listing}").expect(200)
            for extra in ("metadata=true", "allow-unordered=true", "x-user=ann"):
                got = client.request("GET", f"/bucket?{listing}&{extra}").expect(200)
                expect(got.body == plain.body and got.texts("Key"), f"{listing}&{extra}: {got}")
        for method, target in (("PUT", "/bucket/a?metadata=true"), ("DELETE", "/bucket?metadata"),
                               ("GET", "/bucket?metadataTable"), ("PUT", "/bucket/a?x-amz-grant-read=ann")):
            client.request(method, target).expect(501, "NotImplemented")
        expect_object(client, "/bucket/a", b"a")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
