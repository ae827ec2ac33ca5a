#!/usr/bin/env python3
"""dfs-s3 over raw HTTP: framing, bad input, limits, TLS, signals, its configuration, and dfs local up --s3."""

from __future__ import annotations

import base64
import contextlib
import ctypes
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import resource
import shlex
import shutil
import select
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest.mock
from collections.abc import Iterator
from typing import Any

import accounts
import harness
import mount_rig
from harness import expect, program, run, wait_until
from s3_harness import UNSIGNED, Client, S3Cluster, client_of

COVERS = ["apps/s3/*", "apps/cli/local/*"]
TIER = "gate"

MIB = 1 << 20
EXPECT = "Expect: 100-continue\r\n"
ANY_PORT = "127.0.0.1:0"


def expect_object(client: Client, path: str, content: bytes) -> None:
    expect(client.request("GET", path).expect(200).body == content, f"{path} has other content")


def keys(client: Client, bucket: str = "bucket") -> list[str]:
    return client.request("GET", f"/{bucket}?list-type=2").expect(200).texts("Key")


def wait_for_connections(cluster: S3Cluster, count: int) -> None:
    wait_until(lambda: cluster.metrics()["dfs_s3_http_connections"] == count, 10, f"{count} connections are open")


def wait_for_log(cluster: S3Cluster, text: str, times: int = 1) -> None:
    wait_until(lambda: cluster.log("s3").count(text) >= times, 10, f"the gateway logs {text!r}")


# Requests ------------------------------------------------------------------------------------------------------------

def check_keep_alive(client: Client) -> None:
    """All on one connection, where a stray byte would break the next response."""
    content = os.urandom(4096)
    with client.connect() as one:
        etag = client.request("PUT", "/bucket/a%20b%2B", content, {"x-amz-meta-empty": ""}, over=one,
                              extra="Cache-Control: private\r\nCache-Control: no-store\r\n").expect(200).fields["etag"]
        expect(etag == f'"{hashlib.md5(content).hexdigest()}"', f"ETag {etag}")
        fields = client.request("HEAD", "/bucket/a%20b%2B", over=one).expect(200).fields
        expect((fields["content-length"], fields["x-amz-meta-empty"], fields["cache-control"])
               == ("4096", "", "private,no-store"), f"HEAD: {fields}")
        unchanged = client.request("GET", "/bucket/a%20b%2B", fields={"if-none-match": etag}, over=one).expect(304)
        expect(unchanged.fields.get("content-length", "4096") == "4096", f"304: {unchanged.fields}")
        client.request("HEAD", "/bucket/missing", over=one).expect(404)
        client.request("GET", "/bucket/missing", over=one).expect(404, "NoSuchKey")
        client.anonymous().request("PUT", "/bucket/refused", content, over=one).expect(403, "AccessDenied")
        one.send(client.head("GET", "/bucket/a%20b%2B") + client.head("GET", "/a%20b%2B", fields={
            "host": "bucket.localhost", "range": "bytes=5-9"}) + client.head("DELETE", "/bucket/a%20b%2B"))
        expect([one.read().expect(status).body for status in (200, 206, 204)] == [content, content[5:10], b""],
               "pipelined requests")


def check_bodies(client: Client) -> None:
    """The large one exceeds the buffers of the gateway and the sockets in both directions."""
    with client.connect() as one:
        for size in (0, 65536, 65537, 45 * MIB + 1):
            content = os.urandom(size)
            client.request("PUT", "/bucket/sized", content, over=one).expect(200)
            expect(client.request("GET", "/bucket/sized", over=one).expect(200).body == content, f"{size} bytes")
        one.send(client.head("PUT", "/bucket/chunks", fields={
            "transfer-encoding": "chunked", "content-encoding": "aws-chunked", "x-amz-decoded-content-length": "5",
            "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "x-amz-trailer": "x-amz-checksum-crc32"}))
        for piece in (b"5\r\nhe", b"llo\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n", b""):
            one.send(b"%x\r\n%s\r\n" % (len(piece), piece))
        one.read().expect(200)
    expect_object(client, "/bucket/chunks", b"hello")


def check_expect(client: Client) -> None:
    with client.connect() as one:
        for content in (b"", b"", b"content"):
            one.send(client.head("PUT", "/bucket/expected", content, extra=EXPECT))
            one.read().expect(100)
            one.send(content)
            one.read().expect(200)
        one.send(dataclasses.replace(client, secret="wrong").head("PUT", "/bucket/expected", b"other", extra=EXPECT))
        one.read().expect(403, "SignatureDoesNotMatch")
        one.expect_closed()
    # A client that got no 100 Continue must not use the connection again: botocore would misread the next response.
    with client.connect() as one:
        one.send(client.anonymous().head("PUT", "/bucket/expected", extra=EXPECT))
        expect(one.read().expect(403, "AccessDenied").fields["connection"] == "close", "the connection stays open")
        one.expect_closed()
    with client.connect() as one:
        one.send(client.head("PUT", "/bucket/old", extra=EXPECT).replace(b"HTTP/1.1", b"HTTP/1.0"))
        one.read().expect(200)
    expect_object(client, "/bucket/expected", b"content")


def check_early_errors(client: Client) -> None:
    """They reach a client that first sends a large body, and one that never sends its body."""
    client.anonymous().request("PUT", "/bucket/refused", bytes(24 * MIB)).expect(403, "AccessDenied")
    with client.connect() as one:
        one.send(client.anonymous().head("PUT", "/bucket/refused", b"never sent"))
        expect(one.read().expect(403, "AccessDenied").fields["connection"] == "close", "the connection stays open")
    with client.connect() as one:
        one.send(client.anonymous().head("PUT", "/bucket/refused", fields={"transfer-encoding": "chunked"})
                 + b"1;" + b"x" * 70000)
        one.read().expect(403, "AccessDenied")
        one.expect_closed()


@harness.tier("quick")
def test_requests() -> None:
    with S3Cluster() as cluster:
        for check in (check_keep_alive, check_bodies, check_expect, check_early_errors):
            check(cluster.client)
        expect(cluster.good("get", "s3/bucket/chunks", "-") == b"hello", "dfs get reads other content")
        source = cluster.random_file("source", 3 * MIB)
        cluster.good("put", source, "s3/bucket/put")
        expect_object(cluster.client, "/bucket/put", mount_rig.read(source))


def test_mount() -> None:
    mount_rig.skip_without_fuse()
    with S3Cluster() as cluster, mount_rig.Mount(cluster) as mount:
        cluster.client.request("PUT", "/created").expect(200)
        for bucket in ("bucket", "created"):
            cluster.client.request("PUT", f"/{bucket}/d/object", b"from S3").expect(200)
            path = mount.file("s3", bucket, "d", "object")
            mount_rig.expect_content(path, b"from S3")
            for each in (path, os.path.dirname(path), mount.file("s3", bucket)):
                facts = os.stat(each)
                expect(facts.st_uid == os.getuid() and facts.st_mode & 0o600 == 0o600, f"{each}: {facts}")
            mount_rig.write(path, b" and a mount", "ab")
            expect_object(cluster.client, f"/{bucket}/d/object", b"from S3 and a mount")
        with open(path, "ab", buffering=0) as log:
            cluster.client.request("PUT", "/created/d/object", b"", {
                "x-amz-copy-source": "/created/d/object", "x-amz-metadata-directive": "REPLACE"}).expect(200)
            log.write(b", later")
        expect_object(cluster.client, "/created/d/object", b"from S3 and a mount, later")
        with open(path, "r+b", buffering=0) as editor:
            editor.write(b"FROM")
            cluster.client.request("PUT", "/created/d/object", b"", {
                "x-amz-copy-source": "/created/d/object", "x-amz-metadata-directive": "REPLACE"}).expect(200)
        expect_object(cluster.client, "/created/d/object", b"FROM S3 and a mount, later")
        os.symlink("d", mount.file("s3/created/current"))
        for key in ("current/new", "current/deeper/new", "current/", "current/deeper/"):
            cluster.client.request("PUT", f"/created/{key}", b"").expect(400)
        expect(os.readlink(mount.file("s3/created/current")) == "d", "a key hides the symbolic link")


def test_bucket_made_by_put() -> None:
    with S3Cluster() as cluster:
        cluster.good("put", __file__, "s3/implied/d/file")
        cluster.client.request("DELETE", "/implied/d/file").expect(204)
        expect(keys(cluster.client, "implied") == [], "the bucket is not empty")


def test_copies_have_the_same_keys() -> None:
    wanted = ["explicit/", "explicit/a", "implied/deep/b", "kept/c"]
    with S3Cluster() as cluster:
        client = cluster.client
        for key in wanted:
            client.request("PUT", f"/bucket/{key}", b"" if key.endswith("/") else b"old").expect(200)
        cluster.good("cp", "-r", "s3/bucket", "s3/live")
        cluster.good("snapshot", "create", "s3/bucket", "one")
        for key in ("explicit/", "implied/deep/b"):
            client.request("DELETE", f"/bucket/{key}").expect(204)
        client.request("PUT", "/bucket/kept/c", b"new").expect(200)
        client.request("PUT", "/bucket/kept/").expect(200)
        cluster.good("snapshot", "restore", "s3/bucket", "one")
        cluster.good("cp", "-r", "s3/bucket/.snapshots/one", "s3/past")
        for bucket in ("live", "bucket", "past"):
            expect(keys(client, bucket) == wanted, f"{bucket}: {keys(client, bucket)}")
        again = cluster.json("snapshot", "restore", "s3/bucket", "one")
        expect(again["added"] + again["modified"] + again["removed"] == 0, f"the restore left differences: {again}")


def test_not_modified_renews_caches() -> None:
    with S3Cluster() as cluster:
        stored = {"cache-control": "max-age=60", "x-amz-meta-color": "red"}
        etag = cluster.client.request("PUT", "/bucket/a", b"text", stored).expect(200).fields["etag"]
        fields = cluster.client.request("HEAD", "/bucket/a", fields={"if-none-match": etag}).expect(304).fields
        expect(fields["cache-control"] == "max-age=60" and "x-amz-meta-color" not in fields, f"{fields}")


def test_cp_keeps_metadata() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        etag = client.request("PUT", "/bucket/a", b"text", {"x-amz-meta-color": "red"}).expect(200).fields["etag"]
        cluster.good("snapshot", "create", "s3/bucket", "one")
        cluster.good("cp", "s3/bucket/a", "s3/bucket/live")
        client.request("PUT", "/bucket/a", b"other").expect(200)
        cluster.good("cp", "s3/bucket/.snapshots/one/a", "s3/bucket/a")
        for key in ("live", "a"):
            fields = client.request("HEAD", f"/bucket/{key}").expect(200).fields
            expect(fields["etag"] == etag and fields["x-amz-meta-color"] == "red", f"{key}: {fields}")


def client_with_scope(cluster: S3Cluster, name: str, scope: str) -> Client:
    password = accounts.write(cluster, "password", "password\n")
    code, _, err = accounts.auth(cluster, "user", "add", name, "--scope", scope, "--password-file", password)
    expect(code == 0, err.decode())
    key = json.loads(accounts.auth(cluster, "access", "add", name, "--json")[1])
    return Client(cluster.client.address, key["key"], key["secret"])


def begin_upload(client: Client, path: str) -> tuple[str, bytes]:
    """With one part. Returns the target and the body that complete it."""
    upload = client.request("POST", f"{path}?uploads").expect(200).texts("UploadId")[0]
    etag = client.request("PUT", f"{path}?partNumber=1&uploadId={upload}", b"part").expect(200).fields["etag"]
    part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
    return f"{path}?uploadId={upload}", f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()


def test_write_only_scope() -> None:
    with S3Cluster() as cluster:
        for name, scope in (("all", "w:/s3"), ("bucket", "w:/s3/bucket"), ("prefix", "w:/s3/bucket/prefix")):
            client = client_with_scope(cluster, name, scope)
            client.request("PUT", f"/bucket/{name}/large", bytes(MIB)).expect(200)
            complete = begin_upload(client, f"/bucket/{name}/parts")
            client.request("POST", *complete).expect(200)
            client.request("POST", *complete).expect(200)
            client.request("DELETE", f"/bucket/{name}/absent").expect(204)
            for method, target in (("GET", f"/{name}/large"), ("HEAD", f"/{name}/large"), ("GET", f"?prefix={name}/")):
                client.request(method, f"/bucket{target}").expect(403)
            expect_object(cluster.client, f"/bucket/{name}/large", bytes(MIB))
            expect_object(cluster.client, f"/bucket/{name}/parts", b"part")


def test_deleting_a_bucket_ends_its_uploads() -> None:
    with S3Cluster(buckets=("bucket", "other")) as cluster:
        ann = client_with_scope(cluster, "ann", "rw:/s3")
        begin_upload(ann, "/bucket/key")
        begin_upload(cluster.client, "/bucket/key")
        kept = begin_upload(ann, "/other/key")
        cluster.client.request("DELETE", "/bucket").expect(204)
        wait_until(lambda: len(cluster.good("ls", "-r", ".s3/").splitlines()) == 2, 10, "one upload and part remain")
        ann.request("POST", *kept).expect(200)
        expect_object(ann, "/other/key", b"part")


# Bad input -----------------------------------------------------------------------------------------------------------

def check_refusals(client: Client) -> None:
    wrong_md5 = base64.b64encode(hashlib.md5(b"other").digest()).decode()
    dataclasses.replace(client, key="UNKNOWN").request("PUT", "/bucket/k", b"x").expect(403, "InvalidAccessKeyId")
    client.request("PUT", "/bucket/k", b"x", extra="x-amz-meta-unsigned: 1\r\n").expect(403, "AccessDenied")
    client.request("PUT", "/bucket/k", b"x", skew_s=-3600).expect(403, "RequestTimeTooSkewed")
    client.anonymous().request("PUT", client.presign("PUT", "/bucket/k", 60, -600), b"x").expect(403, "AccessDenied")
    client.request("PUT", "/bucket/k", b"x", {"content-md5": wrong_md5}).expect(400, "BadDigest")
    client.request("PUT", "/bucket/k", b"x", {"x-amz-content-sha256": "0" * 64}).expect(400,
                                                                                        "XAmzContentSHA256Mismatch")
    client.request("PUT", "/bucket/k%00.jpg", b"x").expect(400)  # libmicrohttpd 1.0.10 refuses it without an S3 code
    for key in ("a//b", "a/../k", "./k", "%FF", "d/"):
        client.request("PUT", f"/bucket/{key}", b"x").expect(400, "InvalidArgument")
    client.request("GET", "/bucket/kept?response-content-type=a%0D%0Ab").expect(400)
    client.request("PUT", "/bucket/k?restore", b"x").expect(501, "NotImplemented")
    client.request("POST", "/bucket?delete", b"<Delete>").expect(400)
    client.request("GET", "/bucket/kept", extra=f"Padding: {'x' * 15000}\r\n").expect(200)
    client.request("PUT", "/bucket/k", b"x", extra=f"Padding: {'x' * 17000}\r\n").expect(400)
    client.request("PUT", "/bucket/k", b"x", extra="".join(f"F{i}: x\r\n" for i in range(300))).expect(400)


def check_conflicting_lengths(client: Client) -> None:
    """What follows such a request is never taken for another one."""
    hidden = client.head("DELETE", "/bucket/kept")
    for extra, body in ((f"Content-Length: {len(hidden)}\r\n", b""), ("Transfer-Encoding: chunked\r\n", b"0\r\n\r\n"),
                        (f"Content-Length : {len(hidden)}\r\n", b"")):
        with client.connect() as one:
            one.send(client.head("PUT", "/bucket/k", extra=extra) + body + hidden)
            one.read().expect(400)
            one.expect_closed()


def check_malformed_http(client: Client) -> None:
    """libmicrohttpd answers these itself, or just closes the connection."""
    chunked = client.head("PUT", "/bucket/k", fields={"transfer-encoding": "chunked", "x-amz-content-sha256": UNSIGNED})
    for request in (b"nonsense\r\n\r\n", b"GET /\r\n\r\n", b"GET / HTTP/1.1\r\nno colon\r\n\r\n",
                    chunked + b"1\r\nx\r\nzz\r\n", client.head("PUT", "/bucket/k", fields={"content-length": "-1"}),
                    client.head("GET", "/" + "x" * 200000), client.anonymous().head("GET", "/?" + "a&" * 20000),
                    client.head("GET", "/", extra=f"Cookie: {'a=b;' * 10000}\r\n"),
                    client.head("GET", "/", extra="a:\r\n" * 10000)):
        with client.connect() as one, contextlib.suppress(ConnectionError):
            one.send(request)
            line = one.reader.readline()
            expect(re.match(rb"$|HTTP/1.1 (4|505)", line), f"{request[:40]!r}: {line!r}")


def check_disconnects(cluster: S3Cluster) -> None:
    client = cluster.client
    for size in (1000, 20 * MIB):
        with client.connect() as one:
            head = client.head("PUT", "/bucket/kept", bytes(size), {"x-amz-content-sha256": UNSIGNED}, extra=EXPECT)
            one.send(head)
            one.read().expect(100)
            one.send(bytes(size - 1))
    wait_for_connections(cluster, 0)
    cluster.kill("meta", signal.SIGSTOP)
    try:
        with client.connect() as one:
            one.send(client.head("GET", "/bucket/waiting"))
            wait_until(lambda: cluster.metrics()["dfs_s3_requests"] == 1, 10, "the request arrives")
        wait_for_connections(cluster, 0)
    finally:
        cluster.kill("meta", signal.SIGCONT)
    wait_for_log(cluster, "path=/bucket/waiting")
    expect(re.search(r"status=0 .*complete=no .*path=/bucket/waiting", cluster.log("s3")), "it waited for the cluster")


def test_bad_input() -> None:
    with S3Cluster() as cluster:
        cluster.reconfigure(access_log=True)
        client = cluster.client
        client.request("PUT", "/bucket/kept", b"kept").expect(200)
        for check in (check_refusals, check_conflicting_lengths, check_malformed_http):
            check(client)
        check_disconnects(cluster)
        expect(keys(client) == ["kept"], f"the bucket has {keys(client)}")
        expect_object(client, "/bucket/kept", b"kept")


# Limits --------------------------------------------------------------------------------------------------------------

def test_stalled_connections() -> None:
    """More stalled forms and heads than the gateway takes, and then 1,000 uploads without a body."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < 4096:
        raise harness.Skipped("the limit on open files is below 4096")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with S3Cluster() as cluster:
        client = cluster.client
        form = client.anonymous().head("POST", "/bucket", b"never", {"content-type": "multipart/form-data; boundary=b"})
        for count, start in ((1100, form), (1100, b"GET /bucket/"),
                             (1000, client.head("PUT", "/bucket/stalled", b"never sent"))):
            with contextlib.ExitStack() as stack:
                for _ in range(count):
                    stack.enter_context(client.connect()).send(start)
                client.request("PUT", "/bucket/served", b"served").expect(200)
                expect_object(client, "/bucket/served", b"served")
                metrics = cluster.metrics()
                expect(metrics["dfs_s3_http_connections"] <= 1024 and metrics["dfs_s3_http_evicted_total"] > 0,
                       f"{metrics}")
            wait_for_connections(cluster, 0)


def test_time_limits() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        client.request("PUT", "/bucket/large", bytes(40 * MIB)).expect(200)
        with client.connect() as head, client.connect() as body, client.connect() as unread:
            head.send(b"GET / HTTP/1.1\r\nHost: ")
            unread.send(client.head("GET", "/bucket/large"))
            body.send(client.head("PUT", "/bucket/silent", b"12345") + b"123")
            head.expect_closed()
            body.read().expect(400, "RequestTimeout")
            body.close()
            with client.connect() as endless:  # a chunk header that exceeds the buffer of libmicrohttpd
                endless.send(client.head("PUT", "/bucket/c", fields={"transfer-encoding": "chunked"}))
                with contextlib.suppress(ConnectionError):
                    endless.send(b"1;" + b"a" * 70_000)
                time.sleep(1)
            wait_for_connections(cluster, 1)
            expect(cluster.metrics()["dfs_s3_buffered_bytes"] < 10 * MIB, "the gateway buffers the whole object")
            expect(len(unread.read().expect(200).body) == 40 * MIB, "a slow reader was cut off")
        expect(keys(client) == ["large"], f"the bucket has {keys(client)}")


def test_endless_chunk_header() -> None:
    """The gateway's loop must go to sleep although libmicrohttpd cannot get past the header."""
    def is_asleep() -> bool:
        with open(f"/proc/{cluster.pid('s3')}/stat", encoding="utf-8") as file:
            return file.read().rpartition(")")[2].split()[0] == "S"

    with S3Cluster() as cluster, cluster.client.connect() as endless:
        endless.send(cluster.client.head("PUT", "/bucket/a", fields={"transfer-encoding": "chunked"}, extra=EXPECT))
        endless.read().expect(100)
        endless.send(b"1;" + b"a" * 70_000)
        cluster.client.request("PUT", "/bucket/b", b"b").expect(200)
        wait_until(is_asleep, harness.PATIENCE_S, "the gateway sleeps")
        expect(not select.select([endless.socket], [], [], 0)[0], "the gateway was busy until the request timed out")


def test_slow_copy() -> None:
    """Its status and white space arrive while it waits for the cluster."""
    with S3Cluster() as cluster, cluster.client.connect() as one:
        client = cluster.client
        client.request("PUT", "/bucket/source", b"content").expect(200)
        upload = client.request("POST", "/bucket/copy?uploads").expect(200).texts("UploadId")[0]
        cluster.kill("d1", signal.SIGSTOP)
        try:
            one.send(client.head("PUT", f"/bucket/copy?partNumber=1&uploadId={upload}", fields={
                "x-amz-copy-source": "/bucket/source", "x-amz-copy-source-range": "bytes=1-3"}))
            expect(one.read_head().expect(200).fields.get("transfer-encoding") == "chunked", "it did not wait")
            expect(one.read_chunk().endswith(b" "), "the first chunk has no white space")
        finally:
            cluster.kill("d1", signal.SIGCONT)
        expect(b"</CopyPartResult>" in b"".join(iter(one.read_chunk, b"")), "the copy failed")
        sizes = client.request("GET", f"/bucket/copy?uploadId={upload}", over=one).expect(200).texts("Size")
        expect(sizes == ["3"], f"the parts have the sizes {sizes}")


# Operation -----------------------------------------------------------------------------------------------------------

def make_certificate(cluster: S3Cluster, name: str) -> ssl.SSLContext:
    """NAME.pem and NAME.key. Returns a context that trusts nothing else."""
    code, _, err = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                       "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-days", 2,
                       "-out", cluster.path(f"{name}.pem"), "-keyout", cluster.path(f"{name}.key"))
    expect(code == 0, f"openssl: {err.decode()}")
    return ssl.create_default_context(cafile=cluster.path(f"{name}.pem"))


def test_tls() -> None:
    with S3Cluster() as cluster:
        contexts = [make_certificate(cluster, name) for name in ("tls", "next")]
        cluster.reconfigure(tls_certificate="tls.pem", tls_key="tls.key")
        first, second = (dataclasses.replace(cluster.client, tls=context) for context in contexts)
        for check in (check_keep_alive, check_bodies, check_expect, check_early_errors):
            check(first)
        for version, works in (("-tls1_1", False), ("-tls1_2", True), ("-tls1_3", True)):
            code, _, err = run("openssl", "s_client", "-connect", first.address, version, "-cipher", "ALL:@SECLEVEL=0")
            expect((code == 0) == works, f"{version}: exit {code}: {err.decode()}")
        with first.connect() as kept:
            shutil.copy(cluster.path("next.pem"), cluster.path("tls.pem"))
            cluster.kill("s3", signal.SIGHUP)
            wait_for_log(cluster, "keeping the current certificate")
            first.request("GET", "/").expect(200)
            shutil.copy(cluster.path("next.key"), cluster.path("tls.key"))
            cluster.kill("s3", signal.SIGHUP)
            wait_for_log(cluster, "and the certificate")
            second.request("GET", "/").expect(200)
            first.request("GET", "/", over=kept).expect(200)
        expect(cluster.metrics()["dfs_s3_certificate_end_seconds"] > 0, "no expiry time")
        for days, words in ((1, b"expires within two weeks"), (0, b"certificate has expired")):
            code, _, err = run("openssl", "x509", "-in", cluster.path("next.pem"), "-signkey", cluster.path("next.key"),
                               "-days", days, "-out", cluster.path("tls.pem"))
            expect(code == 0, err.decode())
            cluster.kill("s3", signal.SIGHUP)
            wait_until(lambda: words in cluster.dfs("status")[1], 60, f"the status says {words}")
        expect("SERVICE_FAILED" in cluster.checks(), "an expired certificate fails no check")


def test_newer_http_library() -> None:
    """libmicrohttpd 1.0 sends no 100 Continue for an empty body, so the gateway does."""
    library = os.environ.get("DFS_MICROHTTPD", "")
    with S3Cluster() as cluster, unittest.mock.patch.dict(os.environ, {"LD_PRELOAD": library} if library else {}):
        cluster.reconfigure()
        maps = pathlib.Path(f"/proc/{cluster.pid('s3')}/maps").read_text(encoding="utf-8")
        loaded = set(re.findall(r"/\S*libmicrohttpd\S*", maps))
        expect(len(loaded) == 1 and (not library or loaded == {os.path.realpath(library)}), f"it has loaded {loaded}")
        get_version = ctypes.CDLL(loaded.pop()).MHD_get_version
        get_version.restype = ctypes.c_char_p
        if get_version().startswith(b"0."):
            raise harness.Skipped("this needs libmicrohttpd 1.0 or later; set DFS_MICROHTTPD")
        checks = (check_keep_alive, check_bodies, check_expect, check_early_errors)
        for check in checks:
            check(cluster.client)
        context = make_certificate(cluster, "tls")
        cluster.reconfigure(tls_certificate="tls.pem", tls_key="tls.key")
        for check in checks:
            check(dataclasses.replace(cluster.client, tls=context))


def test_readiness_follows_the_metadata_server() -> None:
    with S3Cluster() as cluster:
        def readiness() -> int | None:
            return harness.http_status(cluster.setting("s3", "http"), "/readyz")

        expect(readiness() == 200, "it is not ready")
        cluster.kill("meta")
        wait_until(lambda: readiness() == 503, 60, "the gateway is not ready without the metadata server")
        cluster.up()
        wait_until(lambda: readiness() == 200, 60, "it is ready again, without any request")


def test_drain() -> None:
    with S3Cluster() as cluster:
        client = cluster.client
        with client.connect() as idle, client.connect() as busy:
            client.request("GET", "/", over=idle).expect(200)
            busy.send(client.head("PUT", "/bucket/drained", b"finished", extra=EXPECT))
            busy.read().expect(100)
            cluster.kill("s3", signal.SIGTERM)
            idle.expect_closed()
            expect(harness.http_status(cluster.setting("s3", "http"), "/readyz") == 503, "it is still ready")
            expect(harness.http_status(client.address, "/") is None, "it still accepts connections")
            busy.send(b"finished")
            expect(busy.read().expect(200).fields["connection"] == "close", "the connection stays open")
        wait_for_log(cluster, "all requests have finished")
        wait_until(lambda: not cluster.is_running("s3"), 10, "the gateway exits")
        expect(cluster.good("get", "s3/bucket/drained", "-") == b"finished", "the object has other content")


def test_browsers_and_logs() -> None:
    origin = "https://app.example.org"
    with S3Cluster() as cluster:
        cluster.reconfigure(public=["bucket/open ly/"], cors_origins=[origin], domains=["s3.test"], access_log=True)
        client, anyone = cluster.client, cluster.client.anonymous()
        for key in ("open%20ly/page", "opener"):
            client.request("PUT", f"/bucket/{key}", b"page").expect(200)
        expect_object(anyone, "/bucket/open%20ly/page", b"page")
        anyone.request("GET", "/open%20ly/page", fields={"host": "bucket.s3.test"}).expect(200)
        anyone.request("GET", "/bucket/opener").expect(403)
        anyone.request("PUT", "/bucket/open%20ly/page", b"defaced").expect(403)
        for sender, allowed in ((origin, origin), ("https://other.example.org", None)):
            for method, more in (("OPTIONS", {"access-control-request-method": "PUT"}), ("GET", {})):
                fields = anyone.request(method, "/bucket/open%20ly/page", fields={"origin": sender, **more}).fields
                expect(fields.get("access-control-allow-origin") == allowed, f"{method} from {sender}: {fields}")
        target = client.presign("GET", "/bucket/opener")
        request_id = anyone.request("GET", target).expect(200).fields["x-amz-request-id"]
        anyone.request("GET", "/bucket/\x1b[2J").expect(400)
        wait_for_log(cluster, "[2J")
        log = cluster.log("s3")
        expect(re.search(rf"id={request_id} peer=127.0.0.1 account=admin operation=GetObject status=200 .* sent=4 .*"
                         r"path=/bucket/opener\b", log), log)
        expect(not any(text in log for text in (target[-64:], client.secret, "Signature", "\x1b")), log)
        metrics = cluster.metrics()
        expect(metrics["dfs_s3_http_accepted_total"] == 12 and any("GetObject" in name for name in metrics),
               f"{metrics}")


def test_configuration() -> None:
    with S3Cluster() as cluster:
        file = pathlib.Path(cluster.path("other.json"))

        def configure(**keys: Any) -> list[str]:
            file.write_text(json.dumps({"profile": "s3.profile.json", "listen": ANY_PORT, "http": "off", **keys}))
            return [program("dfs-s3"), str(file)]

        mistakes: list[tuple[dict[str, Any], str]] = [
            ({"listen": "0.0.0.0:0"}, "allow_http"), ({"tls_key": "ca.key"}, '"tls_certificate"'),
            ({"tls_certificate": "ca.pem", "tls_key": "auth.key"}, "its unencrypted key"),
            ({"buffers": "1MiB"}, "at least"), ({"domains": ["s3.test:80"]}, "without a port"),
            ({"public": "bucket"}, "a list"), ({"public": [""]}, "BUCKET/PREFIX"), ({"public": ["/a"]}, "BUCKET"),
            ({"cors_origins": ["https://example.org/"]}, "without a path"), ({"profile": "absent"}, "absent"),
            ({"lisen": ""}, "listen")]
        for mistake, advice in mistakes:
            code, _, err = run(*configure(**mistake), "--check-config")
            expect(code == 2 and str(file) in err.decode() and advice in err.decode(), f"{mistake}: {code}: {err!r}")
        expect(run(*configure(listen="0.0.0.0:0", allow_http=True), "--check-config")[0] == 0, "allow_http is refused")
        code, _, err = run(*configure(listen=cluster.client.address))
        expect(code == 3 and b"another port" in err, f"a port in use: exit {code}: {err!r}")

        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(cluster.file("notify"))
            systemd.settimeout(harness.PATIENCE_S)
            gateway = subprocess.Popen(configure(), stderr=subprocess.PIPE, text=True,
                                       env={**os.environ, "NOTIFY_SOCKET": cluster.file("notify")})
            cluster.children.append(gateway)
            expect(systemd.recv(100) == b"READY=1", "no readiness")
            address = re.findall(r"endpoint http://(\S+),", next(line for line in gateway.stderr if "started" in line))
            dataclasses.replace(cluster.client, address=address[0]).request("GET", "/").expect(200)
            gateway.terminate()
            expect(systemd.recv(100) == b"STOPPING=1" and gateway.wait(harness.COMMAND_S) == 0, "no clean stop")

        pathlib.Path(cluster.path("s3.password")).write_text("a wrong password")
        code, _, err = run(*configure())
        expect(code == 2 and b"s3.profile.json" in err, f"a wrong password: exit {code}: {err!r}")


# dfs local -----------------------------------------------------------------------------------------------------------

def test_local_up() -> None:
    with S3Cluster() as cluster:
        def up(*options: str, **environment: str) -> tuple[int, bytes, bytes]:
            return run(program("dfs"), "local", "up", "--dir", cluster.dir, *options, env=environment)

        client = cluster.client
        client.request("PUT", "/bucket/kept", b"kept").expect(200)
        status = next(daemon for daemon in cluster.json("local", "status", "--dir", cluster.dir)
                      if daemon["role"] == "s3")
        expect(status["address"] == client.address and status["pid"] == cluster.pid("s3"), f"{status}")
        cluster.good("local", "down", "--dir", cluster.dir)
        expect(harness.http_status(client.address, "/") is None, "the gateway still runs")
        printed = dict(shlex.split(line)[1].split("=", 1) for line in up()[1].decode().splitlines() if "AWS_" in line)
        expect({**printed, "AWS_EC2_METADATA_DISABLED": "true"} == cluster.environment(), f"{printed}")

        for options, environment in ((["--bucket", "Not_Valid"], {}), (["--s3-listen", "7480"], {}),
                                     (["--foreground"], {}), ([], {"DFS_S3_ACCESS_KEY": "alone"}),
                                     ([], {"DFS_S3_ACCESS_KEY": client.key, "DFS_S3_SECRET_KEY": "x"})):
            code, _, err = up(*options, **environment)
            expect(code == 2, f"{options} {environment}: exit {code}: {err!r}")
        expect_object(client, "/bucket/kept", b"kept")

        chosen = client_of(up("--json", DFS_S3_ACCESS_KEY="chosen", DFS_S3_SECRET_KEY="a/chosen+secret")[1])
        expect(chosen == Client(client.address, "chosen", "a/chosen+secret") == client_of(up("--json")[1]), f"{chosen}")
        expect_object(chosen, "/bucket/kept", b"kept")
        client.request("GET", "/").expect(403, "InvalidAccessKeyId")


@contextlib.contextmanager
def foreground(log: pathlib.Path, *command: object) -> Iterator[tuple[subprocess.Popen[bytes], Client]]:
    with log.open("wb") as errors, subprocess.Popen([*map(str, command), "--json"], stdin=subprocess.DEVNULL,
                                                    stdout=subprocess.PIPE, stderr=errors) as process:
        try:
            printed = b""
            while not printed.endswith(b"\n}\n"):
                line = process.stdout.readline()
                expect(line, f"it did not start: {log.read_text()}")
                printed += line
            yield process, client_of(printed)
        finally:
            process.terminate()


def test_foreground() -> None:
    with tempfile.TemporaryDirectory(prefix="dfs-real-") as top:
        log, directory = pathlib.Path(top, "log"), pathlib.Path(top, "cluster")
        local = (program("dfs"), "local", "--dir", directory)
        for victim, number, code in ((None, signal.SIGTERM, 0), ("d1", signal.SIGKILL, 3), (None, signal.SIGKILL, -9)):
            with foreground(log, *local, "up", "--foreground", "--data", 1, "--s3-listen", ANY_PORT,
                            "--bucket", "bucket") as (process, client):
                client.request("PUT", f"/bucket/{code}", b"kept").expect(200)
                expect_object(client, "/bucket/0", b"kept")
                os.kill(int((directory / f"{victim}.pid").read_text()) if victim else process.pid, number)
                expect(process.wait(harness.COMMAND_S) == code, f"exit {process.returncode}: {log.read_text()}")
            wait_until(lambda: b'"running": true' not in run(*local, "status", "--json")[1], 10, "all daemons exit")
            expect("dfs-s3" in log.read_text() and not list(directory.glob("*.log")), "the logs are elsewhere")


def test_image() -> None:
    """Runs the image's own command, but on a free port of the loopback address."""
    if not shutil.which("buildah") or os.getuid() != 0:
        raise harness.Skipped("needs buildah and root")
    with tempfile.TemporaryDirectory(prefix="dfs-real-") as top:
        storage = pathlib.Path(top, "storage.conf")
        storage.write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{top}/graph"\nrunroot = "{top}/run"\n')
        os.chmod(top, 0o755)
        private = ("env", f"CONTAINERS_STORAGE_CONF={storage}")

        def output(*command: object) -> str:
            code, out, err = run(*private, *command)
            expect(code == 0, f"{command}: exit {code}: {err.decode()}")
            return out.decode().strip()

        if run("unshare", "--mount", "true")[0] != 0:
            raise harness.Skipped("buildah cannot create a mount namespace here")
        output(pathlib.Path(__file__).resolve().parents[2] / "ci/image", "--bin", harness.BIN, "tested")
        config = json.loads(output("buildah", "inspect", "--type", "image", "tested"))["OCIv1"]["config"]
        expect(config["User"] == "65532:65532" and "/data" in config["Volumes"] and "7480" in
               "".join(config["ExposedPorts"]) and not config.get("Cmd"), f"{config}")
        container = output("buildah", "from", "--pull-never", "tested")
        with foreground(pathlib.Path(top, "log"), *private, "buildah", "run", "--isolation", "chroot", container, "--",
                        *config["Entrypoint"], "--s3-listen", ANY_PORT,
                        "--bucket", "bucket") as (process, client):
            gateway = pathlib.Path("/proc", next(pathlib.Path(top).glob("graph/**/s3.pid")).read_text().strip())
            status = dict(line.split()[:2] for line in (gateway / "status").read_text().splitlines() if "id:" in line)
            try:
                client.request("PUT", "/bucket/object", b"in a container").expect(200)
                expect_object(client, "/bucket/object", b"in a container")
                expect(status["Uid:"] == "65532", f"{status}")
            finally:
                os.kill(int(status["PPid:"]), signal.SIGTERM)  # as a container runtime does
            expect(process.wait(harness.COMMAND_S) == 0, f"exit {process.returncode}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
