#!/usr/bin/env python3
"""Uploads by POST forms."""

import base64
import hashlib
import hmac
import json
import os
import sys

import harness
from harness import expect
from s3_harness import S3Cluster

COVERS = ["core/s3/*", "apps/s3/*"]
TIER = "gate"

SCOPE = "20260101/us-east-1/s3/aws4_request"
TYPE = {"content-type": "multipart/form-data; boundary=edge"}


def signed(client, fields, *conditions, expiration="2999-01-01T00:00:00.000Z", bucket="bucket",
           encode=base64.b64encode):
    """The fields, each with an exact condition, and their signature."""
    fields = {"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{client.key}/{SCOPE}", **fields}
    policy = {"expiration": expiration,
              "conditions": [{"bucket": bucket}, *({name: value} for name, value in fields.items()), *conditions]}
    fields["Policy"] = encode(json.dumps(policy).encode()).decode()
    digest = f"AWS4{client.secret}".encode()
    for part in (*SCOPE.split("/"), fields["Policy"]):
        digest = hmac.digest(digest, part.encode(), "sha256")
    return {**fields, "X-Amz-Signature": digest.hex()}


def part(name, more=""):
    return f'--edge\r\nContent-Disposition: form-data; name="{name}"{more}\r\n\r\n'.encode()


def post(client, fields, content=b"new", end=b"\r\n--edge--\r\n", headers=None, target="/bucket"):
    body = b"".join(part(name) + value.encode() + b"\r\n" for name, value in fields.items())
    body += part("file", '; filename="C:\\photos\\my cat.jpg"') + content + end
    return client.anonymous().request("POST", target, body, {**TYPE, **(headers or {})})


def test_accepted_forms():
    with S3Cluster() as cluster:
        client = cluster.client
        for size in (0, 1, 65535, 65536, 65537, 8 << 20, 40 << 20):
            content = ((b"\r\n--edg\r" + os.urandom(3)) * (size // 11 + 1))[:size]
            response = post(client, signed(client, {"key": "a"}, ["content-length-range", size, size]), content)
            expect(response.expect(204).fields["etag"] == f'"{hashlib.md5(content).hexdigest()}"', f"ETag at {size}")
            expect(client.request("GET", "/bucket/a").body == content, f"the content at {size}")

        tags = "<Tagging><TagSet><Tag><Key>a b</Key><Value>c+d</Value></Tag></TagSet></Tagging>"
        fields = signed(client, {"acl": "public-read", "x-amz-meta-by": "ann", "tagging": tags,
                                 "success_action_status": "201"},
                        ["starts-with", "$key", "/up/"], ["starts-with", "$Content-Type", "image/"],
                        encode=base64.encodebytes)
        response = post(client, {**fields, "key": "/up/${filename}", "Content-Type": "image/jpeg", "x-ignore-a": "b"},
                        end=b"\r\n" + part("submit") + b"OK\r\n--edge--",
                        headers={"x-forwarded-proto": "https", "x-amz-meta-unsigned": "1"}).expect(201)
        expect(response.texts("Location") == [f"https://{client.address}/bucket/up/my%20cat.jpg"], f"{response.body}")
        stored = client.request("HEAD", "/bucket/up/my%20cat.jpg").expect(200).fields
        expect([stored.get(name) for name in ("content-type", "x-amz-meta-by", "x-amz-meta-unsigned")]
               == ["image/jpeg", "ann", None], f"{stored}")
        expect(client.request("GET", "/bucket/up/my%20cat.jpg?tagging").texts("Value") == ["c+d"], "the tags")
        client.anonymous().request("GET", "/bucket/up/my%20cat.jpg").expect(403)

        fields = signed(client, {"key": "a&b", "success_action_redirect": "https://example.org/?id=1#top"})
        url = post(client, fields, target="/", headers={"host": "bucket.localhost"}).expect(303).fields["location"]
        etag = hashlib.md5(b"new").hexdigest()
        expect(url == f"https://example.org/?id=1&bucket=bucket&key=a%26b&etag=%22{etag}%22#top", url)


def test_refused_forms():
    with S3Cluster() as cluster:
        client = cluster.client
        client.request("PUT", "/bucket/a", b"old").expect(200)
        key = {"key": "a"}
        good = signed(client, key)
        images = signed(client, key, ["starts-with", "$content-type", "image/"])
        for fields, status, code in (
                (key, 403, "AccessDenied"),
                ({**good, "X-Amz-Signature": "0" * 64}, 403, "SignatureDoesNotMatch"),
                ({**good, "X-Amz-Signature": "0" * 999}, 403, "SignatureDoesNotMatch"),
                ({**key, "Policy": good["Policy"]}, 400, "InvalidArgument"),
                ({**good, "key": "b"}, 403, "AccessDenied"),
                ({**good, "KEY": "b"}, 400, "MalformedPOSTRequest"),
                ({**good, "Content-Type": "text/html"}, 403, "AccessDenied"),
                ({**good, "x-ignore-a": "a" * 21000}, 400, "MaxPostPreDataLengthExceededError"),
                (images, 403, "AccessDenied"),
                ({**images, "Content-Type": "image/png, text/html"}, 403, "AccessDenied"),
                (signed(client, key, expiration="2020-01-01T00:00:00Z"), 403, "AccessDenied"),
                (signed(client, key, expiration="tomorrow"), 400, "InvalidPolicyDocument"),
                (signed(client, key, ["ends-with", "$key", "a"]), 400, "InvalidPolicyDocument"),
                (signed(client, key, bucket="other"), 403, "AccessDenied"),
                (signed(client, key, ["content-length-range", 0, 2]), 400, "EntityTooLarge"),
                (signed(client, key, ["content-length-range", "4", 1e3]), 400, "EntityTooSmall"),
                (signed(client, {**key, "x-amz-checksum-crc32": "AAAAAA=="}), 400, "BadDigest"),
                (signed(client, {**key, "x-amz-meta-a": "b\r\nc: d"}), 400, "InvalidArgument"),
                (signed(client, {**key, "x-amz-server-side-encryption": "aws:kms"}), 501, "NotImplemented"),
                (signed(client, {"key": "d/../a"}), 400, "InvalidArgument"),
                (signed(client, {"key": "d/"}), 400, "InvalidArgument"),
                (signed(client, {}), 400, "InvalidArgument")):
            post(client, fields).expect(status, code)
        for end in (b"", b"\r\n--edge", b"\r\n--edges\r\n\r\n--edge--", b"\r\n" + part("file") + b"b\r\n--edge--"):
            post(client, good, end=end).expect(400, "MalformedPOSTRequest")
        post(client, good, bytes(9 << 20), end=b"").expect(400, "MalformedPOSTRequest")
        post(client, good, headers={"content-type": "multipart/form-data"}).expect(400, "MalformedPOSTRequest")
        post(client, signed(client, key, bucket="other"), target="/other").expect(404, "NoSuchBucket")
        client.anonymous().request("POST", "/bucket", fields={**TYPE, "transfer-encoding": "chunked"}).expect(411)
        expect(client.request("GET", "/bucket").texts("Key") == ["a"], "a refused form has created a key")
        expect(client.request("GET", "/bucket/a").body == b"old", "a refused form has changed the object")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
