#!/usr/bin/env python3
"""What web applications and their libraries send by default."""

import base64
import contextlib
import email.utils
import hashlib
import hmac
import os
import pathlib
import sys

import harness
from harness import expect
from s3_harness import UNSIGNED, Client, S3Cluster, quote
from s3_settings import allow, put_policy

COVERS = ["core/s3/*", "apps/s3/*", "apps/cli/local/local_s3*"]
TIER = "gate"


def send(client, head, body=b""):
    with client.connect() as connection:
        connection.send(head + body)
        return connection.read()


def test_closed_by_default():
    """Without --recommended, the gateway allows neither anonymous requests nor pages from the loopback address."""
    with S3Cluster(recommended=False) as cluster:
        cluster.client.request("PUT", "/bucket/a", b"a").expect(200)
        put_policy(cluster.client, allow("GetObject")).expect(403)
        cluster.client.anonymous().request("GET", "/bucket/a").expect(403)
        fields = cluster.client.request("GET", "/bucket/a", fields={"origin": "http://localhost:3000"}).fields
        expect("access-control-allow-origin" not in fields, f"{fields}")


def test_acls_and_absent_settings():
    with S3Cluster() as cluster:
        request = cluster.client.request
        request("PUT", "/bucket/a", b"a", {"x-amz-acl": "public-read", "x-amz-expected-bucket-owner": "admin",
                                           "x-amz-storage-class": "REDUCED_REDUNDANCY"}).expect(200)
        for path in ("/bucket", "/bucket/a"):
            acl = request("GET", f"{path}?acl").expect(200)
            expect(acl.texts("Permission") == ["FULL_CONTROL"], f"{acl.body}")
            request("PUT", f"{path}?acl", acl.body).expect(200)
            request("PUT", f"{path}?acl", acl.body.replace(b"admin", b"ann")).expect(501)
            request("PUT", f"{path}?acl", fields={"x-amz-acl": "public-read-write"}).expect(200)
            request("PUT", f"{path}?acl", fields={"x-amz-acl": "public"}).expect(400)
            request("PUT", f"{path}?acl", fields={"x-amz-grant-read": "id=ann"}).expect(501)
            cluster.client.anonymous().request("GET", path).expect(403)
        request("GET", "/bucket/b?acl").expect(404, "NoSuchKey")
        request("DELETE", "/bucket/a", fields={"x-amz-expected-bucket-owner": "ann"}).expect(403)
        expect(request("GET", "/bucket/a").body == b"a", "the object has changed")
        request("DELETE", "/bucket/a").expect(204)
        for name in "cors encryption lifecycle ownershipControls publicAccessBlock replication tagging website".split():
            request("DELETE", f"/bucket?{name}").expect(204)
            expect(request("GET", f"/bucket?{name}").expect(404).code != "NoSuchBucket", f"{name} deleted the bucket")
        for name in "object-lock policy".split():
            request("GET", f"/bucket?{name}").expect(404)
        for name in "accelerate logging notification requestPayment versioning".split():
            expect(b"Enabled" not in request("GET", f"/bucket?{name}").expect(200).body, name)
            request("GET", f"/other?{name}").expect(404, "NoSuchBucket")


def test_request_styles():
    with S3Cluster() as cluster:
        client = cluster.client
        request, anonymous = client.request, client.anonymous()
        request("PUT", "/bucket//d/a%20b", b"old").expect(200)
        request("DELETE", "/bucket//").expect(204)
        request("PUT", "/bucket/t", fields={"x-amz-meta-snowball-auto-extract": "true"}).expect(501)
        request("PUT", "/bucket/t").expect(200)
        for key, status in (("d", 501), ("d/", 501), ("t", 204)):
            request("DELETE", f"/bucket/{key}", fields={"x-minio-force-delete": "true"}).expect(status)
        for prefix, keys in (("%2Fd%2F", ["d/a b"]), ("%2F", [])):
            expect(request("GET", f"/bucket?prefix={prefix}").texts("Key") == keys, f"the prefix {prefix}")
        request("PUT", "/bucket/c", fields={"x-amz-copy-source": "/bucket//d/a+b"}).expect(200)
        request("GET", "/bucket/c?v=2&v=1&v=%C3%A4&v=z").expect(200)
        for method, query in (("GET", "versionId=null&versionId=null"), ("GET", "partNumber=1&partNumber=2"),
                              ("DELETE", "v=1&v=2")):
            request(method, f"/bucket/c?{query}").expect(400, "InvalidArgument")
        request("GET", "/c", fields={"host": "bucket.LOCALHOST"}).expect(200)
        for host, status in ((client.address, 200), ("example.org", 400)):
            send(client, client.head("GET", "/bucket/c").replace(b" /", f" http://{host}/".encode(), 1)).expect(status)
        head = client.head("PUT", "/bucket/c", fields={"x-amz-content-sha256": UNSIGNED, "x-amz-meta-user_id": "7"})
        send(client, head.replace(b"content-length: 0\r\n", b"")).expect(411, "MissingContentLength")
        response = send(client, head.replace(b"x-amz-meta-user_id: 7\r\n", b"")).expect(403)
        expect(b"user_id" in response.body, f"{response.body}")

        date = email.utils.formatdate(usegmt=True)
        mac = hmac.digest(client.secret.encode(), f"GET\n\n\n{date}\n/bucket/c".encode(), "sha1")
        fields = {"date": date, "authorization": f"AWS {client.key}:{base64.b64encode(mac).decode()}"}
        expect(anonymous.request("GET", "/bucket/c", fields=fields).body == b"old", "version 2")
        anonymous.request("DELETE", "/bucket/c", fields=fields).expect(403, "SignatureDoesNotMatch")
        for name, status in (("live", 200), ("ready", 200), ("cluster", 200), ("other", 403)):
            anonymous.request("GET", f"/minio/health/{name}").expect(status)


def test_version_2_selectors():
    def url(method, signed, sent=None):
        mac = hmac.digest(client.secret.encode(), f"{method}\n\n\n4000000000\n{signed}".encode(), "sha1")
        query = f"AWSAccessKeyId={client.key}&Expires=4000000000&Signature={quote(base64.b64encode(mac).decode())}"
        target = sent or signed
        return client.anonymous().request(method, f"{target}{'&' if '?' in target else '?'}{query}")

    def header(method, signed, sent):
        date = email.utils.formatdate(usegmt=True)
        mac = hmac.digest(client.secret.encode(), f"{method}\n\n\n{date}\n{signed}".encode(), "sha1")
        return client.anonymous().request(method, sent, fields={
            "date": date, "authorization": f"AWS {client.key}:{base64.b64encode(mac).decode()}"})

    with S3Cluster() as cluster:
        client = cluster.client
        for query in ("", "?encryption", "?publicAccessBlock", "?ownershipControls"):
            url("DELETE", "/bucket", f"/bucket{query}").expect(400, "InvalidRequest")
        for query in ("?retention", "?legal-hold"):
            for send_as in (url, header):
                send_as("PUT", "/bucket/a", f"/bucket/a{query}").expect(400, "InvalidRequest")
        url("POST", "/bucket", "/bucket?restore-settings").expect(400, "InvalidRequest")
        for path, query in (("/bucket", "?versioning"), ("/bucket", "?object-lock"), ("/bucket/a", "?versionId=null")):
            url("GET", path, path + query).expect(403, "SignatureDoesNotMatch")
            url("GET", path + query, path).expect(403, "SignatureDoesNotMatch")
        url("PUT", "/bucket/a").expect(200)
        signed = "/bucket/a?response-content-type=a&versionId=null"
        url("GET", signed).expect(200)
        url("GET", signed, signed.replace("&versionId=", "%26versionId%3D")).expect(403, "SignatureDoesNotMatch")
        url("GET", "/bucket/a?response-content-type=a&b", "/bucket/a?response-content-type=a%26b").expect(200)
        url("GET", "/bucket", "/bucket?list-type=2").expect(200)
        url("DELETE", "/bucket?cors").expect(204)
        url("DELETE", "/bucket/a").expect(204)
        header("GET", "/bucket", "/bucket?policyStatus").expect(200)
        header("DELETE", "/bucket", "/bucket").expect(204)


def test_metadata():
    with S3Cluster() as cluster:
        request = cluster.client.request
        copy = {"x-amz-copy-source": "/bucket/d/"}
        for key, fields, mode in (("d/", {"x-amz-meta-mode": "1"}, "1"), ("e/", copy, "1"), ("e/", {}, None),
                                  ("d/", {**copy, "x-amz-metadata-directive": "REPLACE", "x-amz-meta-mode": "2"}, "2")):
            request("PUT", f"/bucket/{key}", fields=fields).expect(200)
            expect(request("HEAD", f"/bucket/{key}").fields.get("x-amz-meta-mode") == mode, f"{key} after {fields}")
        content = os.urandom(5_000_001)
        request("PUT", "/bucket/d/a", content).expect(200)
        request("DELETE", "/bucket/d/").expect(204)
        request("PUT", "/bucket/d/").expect(200)
        expect("x-amz-meta-mode" not in request("HEAD", "/bucket/d/").fields, "deleted metadata has returned")
        request("PUT", "/bucket/b",
                fields={"x-amz-copy-source": "/bucket/d/a", "x-amz-checksum-algorithm": "SHA256"}).expect(200)
        found = request("GET", "/bucket/b?attributes", fields={"x-amz-object-attributes": "ETag,Checksum, ObjectSize"})
        expect(found.texts("ETag") + found.texts("ChecksumSHA256") + found.texts("ObjectSize")
               == [hashlib.md5(content).hexdigest(), base64.b64encode(hashlib.sha256(content).digest()).decode(),
                   "5000001"], f"{found.body}")


def test_browsers():
    def answer(key, origin, *names):
        fields = cluster.client.request("GET", f"/bucket/{key}", fields={"origin": origin}).expect(200).fields
        return [fields.get(name) for name in names]

    types = ("content-type", "content-security-policy")
    cors = ("access-control-allow-origin", "access-control-allow-credentials")
    local, named = "http://localhost:3000", "https://example.org"
    with S3Cluster() as cluster:
        pathlib.Path(cluster.file("page")).write_text("text")
        for name, wanted in (("a.CSS", ["text/css", None]), ("a.html", ["text/html", "sandbox"]),
                             ("a.svg", ["image/svg+xml", "sandbox"]), ("a", ["application/octet-stream", None])):
            cluster.good("put", cluster.file("page"), f"s3/bucket/{name}")
            expect(answer(name, local, *types) == wanted, f"the type of {name}")
        cluster.client.request("PUT", "/bucket/b.html", b"text").expect(200)
        expect(answer("b.html", local, *types) == ["application/octet-stream", None], "an object's type was guessed")
        expect(answer("a", local, *cors) == [local, None], "a loopback origin")
        for origin in (named, "http://localhost.example.org", "http://localhost:1.example.org"):
            expect(answer("a", origin, *cors) == [None, None], origin)
        cluster.good("local", "down", "--dir", cluster.dir)
        for pair in ("public=/bucket", "public=bucket/*", "domains=[1]", f"cors_origins={local}/", "sandbox=off"):
            cluster.bad(2, "an example is", "local", "up", "--dir", cluster.dir, "--config", pair)
        cluster.up("--config", f"cors_origins=*, {named}", "--config", "sandbox=false")
        expect(answer("a", named, *cors) + answer("a", local, *cors) == [named, "true", local, None], "credentials")
        expect("ETag" in answer("a", named, "access-control-expose-headers")[0], "scripts cannot read the ETag")
        expect(answer("a.html", local, *types) == ["text/html", None], "the sandbox stays on")


def test_many_visitors():
    """They take turns, so none can finish and make room for the others."""
    content = os.urandom(7_000_000)
    with S3Cluster() as cluster, contextlib.ExitStack() as stack:
        cluster.reconfigure(buffers="160MiB")
        client = cluster.client
        visitors = [stack.enter_context(client.connect()) for _ in range(24)]
        for visitor in visitors:  # more new keys than the gateway looks up at a time
            visitor.send(Client(client.address, f"KEY{id(visitor)}", "secret").head("GET", "/bucket"))
        for number, visitor in enumerate(visitors):
            visitor.read().expect(403, "InvalidAccessKeyId")
            visitor.send(client.head("PUT", f"/bucket/{number}", content))
        for offset in range(0, len(content), 500_000):
            client.request("PUT", "/bucket/photo", content[:300_000]).expect(200)
            if offset == 2_000_000:
                client.request("PUT", "/bucket/film", 6 * content).expect(200)
            for visitor in visitors:
                visitor.send(content[offset:offset + 500_000])
        for number, visitor in enumerate(visitors):
            visitor.read().expect(200)
            expect(client.request("GET", f"/bucket/{number}").body == content, f"upload {number} differs")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
