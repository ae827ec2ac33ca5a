#!/usr/bin/env python3
"""The policy, CORS rules, tags and lifecycle rules of a bucket."""

import contextlib
import json
import os
import pathlib
import sys
import unittest.mock

import accounts
import harness
from certificates import FAKETIME, wrong_clock
from harness import Skipped, expect, wait_until
from s3 import begin_upload, client_with_scope
from s3_forms import post
from s3_harness import S3Cluster

COVERS = ["core/s3/*", "core/auth/access.c", "apps/s3/*", "apps/cli/local/local_s3*"]
TIER = "gate"
PAST = "<Expiration><Date>2001-01-01T00:00:00Z</Date></Expiration>"
WAIT_S = 120


def allow(action, resource="bucket/*", **more):
    return {"Effect": "Allow", "Principal": "*", "Action": f"s3:{action}", "Resource": f"arn:aws:s3:::{resource}",
            **more}


def put_policy(client, *statements, bucket="bucket"):
    return client.request("PUT", f"/{bucket}?policy", json.dumps({"Statement": statements}).encode())


def put_rules(client, *rules):
    body = "".join(f"<Rule><Status>Enabled</Status>{rule}</Rule>" for rule in rules)
    return client.request("PUT", "/bucket?lifecycle",
                          f"<LifecycleConfiguration>{body}</LifecycleConfiguration>".encode())


def put_cors(client, *rules):
    body = "".join("<CORSRule>" + "".join(f"<{name}>{value}</{name}>" for name, values in rule.items()
                                          for value in values.split(" ")) + "</CORSRule>" for rule in rules)
    return client.request("PUT", "/bucket?cors", f"<CORSConfiguration>{body}</CORSConfiguration>".encode())


def put_block(client, *flags, value="true"):
    body = "".join(f"<{flag}>{value}</{flag}>" for flag in flags)
    return client.request("PUT", "/bucket?publicAccessBlock",
                          f"<PublicAccessBlockConfiguration>{body}</PublicAccessBlockConfiguration>".encode())


def keys(cluster):
    return cluster.client.request("GET", "/bucket").expect(200).texts("Key")


def test_policy():
    with S3Cluster(buckets=("bucket", "other")) as cluster:
        client, public = cluster.client, cluster.client.anonymous()
        for path in ("/bucket/pub/a", "/bucket/secret", "/other/pub/a"):
            client.request("PUT", path, b"a").expect(200)
        public.request("GET", "/bucket/pub/a").expect(403)
        put_policy(client, allow("*", "bucket/pub/*"), allow("ListBucketMultipartUploads", "bucket"),
                   allow("ListBucket", "bucket", Condition={"StringLike": {"s3:prefix": "pub/*"}})).expect(204)
        stranger = client_with_scope(cluster, "ann", "rw:/s3/other")
        for visitor in (public, stranger):
            for target, status in (("/pub/a", 200), ("//pub/a", 200), ("/pub/b", 404), ("/pub/../secret", 400),
                                   ("/secret", 403), ("", 403), ("?prefix=pub", 403), ("?policy", 403)):
                visitor.request("GET", f"/bucket{target}").expect(status)
            listing = visitor.request("GET", "/bucket?prefix=pub%2F").expect(200)
            expect(listing.texts("Key") == ["pub/a"] and b"admin" not in listing.body, f"{listing.body}")
        for source, status in (("/bucket/pub/a", 200), ("/bucket/secret", 403), ("/other/pub/a", 403)):
            public.request("PUT", "/bucket/pub/copy", fields={"x-amz-copy-source": source}).expect(status)
        for override, status in (("disposition=attachment", 200), ("disposition=inline", 400), ("type=a%2Fb", 400)):
            public.request("GET", f"/bucket/pub/a?response-content-{override}").expect(status)
        post(public, {"key": "pub/form"}).expect(204)
        post(public, {"key": "form"}).expect(403)
        signed_upload = begin_upload(client, "/bucket/pub/parts")
        public.request("POST", *signed_upload).expect(404, "NoSuchUpload")
        expect(not public.request("GET", "/bucket?uploads").expect(200).texts("Key"), "a signed upload is visible")
        public.request("POST", *begin_upload(public, "/bucket/pub/parts")).expect(200)
        batch = b"<Delete><Object><Key>secret</Key></Object><Object><Key>pub/copy</Key></Object></Delete>"
        expect(public.request("POST", "/bucket?delete", batch).texts("Code") == ["AccessDenied"], "the batch")
        expect(keys(cluster) == ["pub/a", "pub/form", "pub/parts", "secret"], f"{keys(cluster)}")

        put_policy(client, allow("*", "*")).expect(204)
        for visitor in (public, stranger, client_with_scope(cluster, "bob", "w:/s3 r:/s3/bucket/pub")):
            put_policy(visitor).expect(403)
            visitor.request("DELETE", "/bucket?policy").expect(403)
        for method, target in (("DELETE", "/bucket"), ("GET", "/"), ("GET", "/other/pub/a")):
            public.request(method, target).expect(403)
        for level, status in (("read", 200), ("none", 403)):
            cluster.reconfigure(anonymous=level)
            public.request("GET", "/bucket/secret").expect(status)
            public.request("DELETE", "/bucket/secret").expect(403)
            expect(b"anonymous=write" in put_policy(client, allow("PutObject")).expect(403).body, "the advice")
        client.request("DELETE", "/bucket?policy").expect(204)
        expect(client.request("GET", "/bucket?policyStatus").texts("IsPublic") == ["false"], "the status")


def test_wildcards_and_further_actions():
    with S3Cluster() as cluster:
        client, public = cluster.client, cluster.client.anonymous()
        put_policy(client, allow("GetObject", "bucket/*/public/*"), allow("GetObject", "b?cket/?.jpg"),
                   allow("PutObject", "bucket/in/*"), allow("DeleteObject", "bucket/in/*"),
                   allow("*", "bucket/all/*")).expect(204)
        for key, status in (("7/public/a", 200), ("7/8/public/a", 200), ("public/a", 403), ("7/private/a", 403),
                            ("%C3%A4.jpg", 200), ("ab.jpg", 403), ("a.jpg.txt", 403), ("in/a", 403), ("all/a", 200)):
            client.request("PUT", f"/bucket/{key}", b"a", {"x-amz-tagging": "k=v"}).expect(200)
            fields = public.request("GET", f"/bucket/{key}").expect(status).fields
            expect(("x-amz-tagging-count" in fields) == (key == "all/a"), f"{key}: {fields}")
        for prefix, is_allowed in (("in", False), ("all", True)):
            path, tags = f"/bucket/{prefix}/a", {"x-amz-tagging": "k=w"}
            for method, query, fields, status in (
                    ("PUT", "", tags, 200), ("POST", "?uploads", tags, 200), ("PUT", "", {"if-match": "guess"}, 412),
                    ("PUT", "", {"if-none-match": "guess"}, 200), ("DELETE", "", {"if-match": "guess"}, 412)):
                public.request(method, path + query, fields=fields).expect(status if is_allowed else 403)
            document = "<Tagging><TagSet><Tag><Key>k</Key><Value>w</Value></Tag></TagSet></Tagging>"
            post(public, {"key": f"{prefix}/a", "tagging": document}).expect(204 if is_allowed else 403)
            batch = f"<Delete><Object><Key>{prefix}/a</Key><ETag>guess</ETag></Object></Delete>"
            codes = public.request("POST", "/bucket?delete", batch.encode()).texts("Code")
            expect(codes == ["PreconditionFailed" if is_allowed else "AccessDenied"], f"{codes}")
        public.request("PUT", "/bucket/in/b", b"b", {"if-none-match": "*"}).expect(200)


def test_public_access_block():
    def expect_public(status):
        for visitor, key in ((client.anonymous(), "pub"), (client.anonymous(), "listed"), (stranger, "pub")):
            visitor.request("GET", f"/bucket/{key}").expect(status)
        client.request("GET", "/bucket/pub").expect(200)

    with S3Cluster() as cluster:
        cluster.reconfigure(public=["bucket/listed"])
        client, policy = cluster.client, allow("GetObject", "bucket/pub")
        ann = client_with_scope(cluster, "ann", "rw:/s3/bucket")
        stranger = client_with_scope(cluster, "bob", "r:/s3/other")
        for key in ("pub", "listed"):
            client.request("PUT", f"/bucket/{key}", b"a").expect(200)
        put_policy(client, policy).expect(204)
        put_block(client, "BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy").expect(200)
        expect_public(200)
        put_policy(client, allow("GetObject")).expect(403, "AccessDenied")
        for target in ("/bucket/pub", "/bucket/pub?acl", "/bucket?acl"):
            client.request("PUT", target, fields={"x-amz-acl": "public-read"}).expect(403, "AccessDenied")
        client.request("PUT", "/bucket/pub", b"a", {"x-amz-acl": "private"}).expect(200)
        put_block(client, "RestrictPublicBuckets", "BlockPublicPolicy", value="false").expect(200)
        put_policy(client, policy).expect(204)

        put_block(ann, "RestrictPublicBuckets").expect(200)
        put_block(client, "RestrictPublicBuckets", value="no").expect(400, "MalformedXML")
        put_block(client, "BlockPublicAcls", "BlockPublicAcls").expect(400, "MalformedXML")
        put_block(client, "RestrictPublicBucket").expect(400, "MalformedXML")
        put_block(stranger).expect(403)
        expect(client.request("GET", "/bucket?publicAccessBlock").texts("RestrictPublicBuckets") == ["true"], "GET")
        expect_public(403)
        expect(accounts.auth(cluster, "user", "remove", "ann")[0] == 0, "the author is removed")
        cluster.reconfigure()
        expect_public(403)
        cluster.good("put", cluster.random_file("junk", 10), "/.s3/buckets/user-s3/bucket/publicAccessBlock")
        cluster.reconfigure()
        expect_public(403)
        client.request("DELETE", "/bucket?publicAccessBlock").expect(204)
        expect_public(200)


def test_creation_and_deletion():
    def create(creator, bucket, *names, fields=None):
        tags = "".join(f"<Tag><Key>{name}</Key><Value>&lt;</Value></Tag>" for name in names)
        body = f"<CreateBucketConfiguration><Tags>{tags}</Tags></CreateBucketConfiguration>"
        return creator.request("PUT", f"/{bucket}", body.encode(), fields)

    with S3Cluster() as cluster:
        client, writer = cluster.client, client_with_scope(cluster, "ann", "w:/s3")
        lock = {"x-amz-bucket-object-lock-enabled": "true"}
        for bucket, fields in (("plain", None), ("locked", lock), ("locked", lock)):
            create(client, bucket, "a", "b", fields=fields).expect(200)
            tags = client.request("GET", f"/{bucket}?tagging").expect(200)
            expect(tags.texts("Key") + tags.texts("Value") == ["a", "b", "&lt;", "&lt;"], f"{tags.body}")
            client.request("GET", f"/{bucket}?object-lock").expect(200 if fields else 404)
        for bucket in ("refused", "plain"):
            create(client, bucket, "a", "a", fields=lock).expect(400, "InvalidTag")
            create(writer, bucket, "a", fields=lock).expect(403)
        client.request("GET", "/plain?object-lock").expect(404)
        cluster.good("quota", "set", "/.s3", "--size", "1B")
        create(client, "refused", "a", fields=lock).expect(403, "QuotaExceeded")
        client.request("HEAD", "/refused").expect(404)
        writer.request("DELETE", "/plain").expect(403)
        client.request("DELETE", "/plain").expect(204)


def test_mirror_and_restore():
    def stored(client):
        return [client.request("GET", f"/bucket?{kind}").expect(200).body for kind in kinds]

    def expect_restorable(client):
        client.anonymous().request("GET", "/bucket/a").expect(403)
        client.request("GET", "/bucket?lifecycle").expect(404)
        restored = client.request("POST", "/bucket?restore-settings").expect(200)
        expect(restored.texts("Restored") == kinds and stored(client) == before, f"{restored.body}")
        client.anonymous().request("GET", "/bucket/a").expect(200)

    kinds = ["cors", "lifecycle", "policy", "tagging", "publicAccessBlock"]
    with S3Cluster() as cluster, S3Cluster(buckets=()) as second:
        client = cluster.client
        client.request("PUT", "/bucket/a", b"a").expect(200)
        put_policy(client, allow("GetObject", "*")).expect(204)
        put_rules(client, f"<Prefix>logs/</Prefix>{PAST}").expect(200)
        put_cors(client, {"AllowedOrigin": "*", "AllowedMethod": "GET"}).expect(200)
        client.request("PUT", "/bucket?tagging", b"<Tagging><TagSet/></Tagging>").expect(200)
        put_block(client, "BlockPublicPolicy").expect(200)
        before = stored(client)
        cluster.good("snapshot", "create", "s3", "first")
        cluster.good("mirror", "s3", cluster.file("mirror"), "--local", "--verify", "--strict")
        cluster.good("mirror", "s3", "mirror", "--to-profile", second.path("profile.json"))
        for copy in (("put", "-r", "--archive", cluster.file("mirror/first/bucket"), "s3/bucket"),
                     ("cp", "-r", "--exact", "--force", "--share-all", "mirror/tree/.snapshots/first/.", "s3")):
            second.good(*copy)
            second.reconfigure()  # empties the caches
            expect_restorable(second.client)
            second.good("rm", "-r", "--yes", "s3/bucket")
        for restore in (("restore", "-r", "s3/bucket"), ("snapshot", "restore", "s3", "first")):
            cluster.good("rm", "-r", "--yes", "s3/bucket")
            cluster.good(*restore)
            cluster.reconfigure()
            expect_restorable(client)

        cluster.good("cp", "-r", "--exact", "s3/bucket", "s3/copy")
        for visitor in (client.anonymous(), client_with_scope(cluster, "ann", "w:/s3")):
            visitor.request("POST", "/copy?restore-settings").expect(403)
        cluster.reconfigure(anonymous="none")
        client.request("POST", "/copy?restore-settings").expect(403)
        client.request("GET", "/copy?cors").expect(404)
        cluster.reconfigure(anonymous="read")
        client.anonymous().request("GET", "/copy/a").expect(403)

        client.request("DELETE", "/bucket?policy").expect(204)
        put_rules(client, *(f"<Prefix>{number}/</Prefix>{PAST}" for number in range(100))).expect(200)
        expect("will not have its present lifecycle" in cluster.log("s3"), "the log does not warn")
        cluster.good("mv", "s3/bucket", "s3/renamed")
        restored = client.request("POST", "/renamed?restore-settings").expect(200)
        expect(restored.texts("Missing") == ["lifecycle"] and b"policy" not in restored.body, f"{restored.body}")


def test_deploying_a_site_keeps_its_policy():
    with S3Cluster() as cluster:
        for _ in range(2):
            put_policy(cluster.client, allow("GetObject")).expect(204)
        os.mkdir(cluster.file("site"))
        cluster.random_file("site/index.html", 10)
        cluster.good("put", "-r", "--archive", "--delete", "--force", cluster.file("site") + "/.", "s3/bucket")
        cluster.reconfigure()
        cluster.client.anonymous().request("GET", "/bucket/index.html").expect(200)


def test_replaced_bucket():
    """The settings of the first site neither publish nor expire what comes back from the second."""
    def move_back(name):
        second.good("snapshot", "create", "s3/bucket", name)
        adopt = ("mirror", "s3/bucket", "s3/bucket", "--adopt", "--discard", "--to-profile",
                 cluster.path("profile.json"))
        for words, verb in ((adopt + ("--dry-run",), "would change"), (adopt, "has changed")):
            code, _, err = second.dfs(*words)
            expect(code == 0 and f"s3/bucket: this {verb} the copies" in err.decode(), f"{code}: {err.decode()}")

    def restore(site, element):
        return site.client.request("POST", "/bucket?restore-settings").expect(200).texts(element)

    with S3Cluster() as cluster, S3Cluster(buckets=()) as second:
        client, public = cluster.client, cluster.client.anonymous()
        client.request("PUT", "/bucket/a", b"a").expect(200)
        put_policy(client, allow("GetObject")).expect(204)
        put_rules(client, *(f"<Prefix>{number}/</Prefix>{PAST}" for number in range(100))).expect(200)  # has no copy
        put_block(client, "BlockPublicAcls").expect(200)
        cluster.good("snapshot", "create", "s3/bucket", "public")
        cluster.good("mirror", "s3/bucket", "mirror", "--to-profile", second.path("profile.json"))
        second.good("cp", "-r", "--exact", "--force", "mirror/tree/.snapshots/public/.", "s3/bucket")
        restore(second, "Restored")
        for kind in ("policy", "lifecycle", "publicAccessBlock"):
            second.client.request("DELETE", f"/bucket?{kind}").expect(204)
        second.client.request("PUT", "/bucket/1/private", b"secret").expect(200)
        public.request("GET", "/bucket/a").expect(200)  # the policy is now cached
        move_back("private")
        public.request("GET", "/bucket/1/private").expect(403)
        cluster.reconfigure()  # applies the rules
        wait_until(lambda: cluster.metrics()["dfs_s3_failed_settings"] == 2, WAIT_S, "the gateway reports both")
        expect("lifecycle is not applied: a restore or copy" in cluster.log("s3"), "the log does not say why")
        expect(keys(cluster) == ["1/private", "a"], f"{keys(cluster)}")
        client.request("GET", "/bucket?lifecycle").expect(404)
        expect(restore(cluster, "Removed") == ["lifecycle", "policy"], "what the copies lack is not removed")
        client.request("GET", "/bucket?publicAccessBlock").expect(200)
        wait_until(lambda: cluster.metrics()["dfs_s3_failed_settings"] == 0, WAIT_S, "the warning ends")

        # The second site only adds a block, so the copy of the policy stays the same.
        put_policy(client, allow("PutObject")).expect(204)
        public.request("PUT", "/bucket/b", b"b").expect(200)
        cluster.good("snapshot", "create", "s3/bucket", "writable")
        cluster.good("mirror", "s3/bucket", "mirror", "--only", "writable", "--to-profile", second.path("profile.json"))
        second.good("cp", "-r", "--exact", "--force", "mirror/tree/.snapshots/writable/.", "s3/bucket")
        put_block(second.client, "RestrictPublicBuckets").expect(200)
        move_back("blocked")
        cluster.reconfigure()
        public.request("PUT", "/bucket/b", b"b").expect(403)

        # Release 0.5 stores the same file, but without the property that names an anchor.
        path = "/.s3/buckets/user-s3/bucket/policy"
        cluster.good("set", path, f"anchor-{cluster.json('stat', path)['version']}=")
        cluster.reconfigure()
        public.request("PUT", "/bucket/b", b"b").expect(200)


def test_author_and_bucket():
    def auth(*words):
        code, _, err = accounts.auth(cluster, *words)
        expect(code == 0, err.decode())

    def expect_public(status):
        cluster.reconfigure()  # empties the caches
        cluster.client.anonymous().request("GET", "/bucket").expect(status)

    with S3Cluster() as cluster:
        ann = client_with_scope(cluster, "ann", "rw:/s3/bucket")
        put_policy(ann, allow("ListBucket", "bucket")).expect(204)
        auth("access", "add", "ann")
        auth("access", "remove", ann.key)
        auth("user", "passwd", "ann", "--password-file", accounts.write(cluster, "new", "another password\n"))
        cluster.stop("auth")
        expect_public(200)
        auth("user", "remove", "ann")
        ann = client_with_scope(cluster, "ann", "rw:/s3/bucket")
        expect_public(403)
        wait_until(lambda: cluster.metrics()["dfs_s3_failed_settings"] == 1, WAIT_S, "the gateway reports the policy")
        wait_until(lambda: "author ann" in cluster.log("s3"), WAIT_S, "the log names the author")
        wait_until(lambda: b"policies or lifecycle rules" in cluster.dfs("status")[1], WAIT_S, "the status warns")

        put_policy(ann, allow("ListBucket", "bucket")).expect(204)
        wait_until(lambda: cluster.metrics()["dfs_s3_failed_settings"] == 0, WAIT_S, "the warning ends")
        path = "/.s3/buckets/user-s3/bucket/policy"
        cluster.good("get", path, cluster.file("policy"))
        cluster.good("put", cluster.file("policy"), path)
        expect_public(403)
        put_policy(ann, allow("ListBucket", "bucket")).expect(204)
        expect_public(200)
        cluster.good("mv", "/s3/bucket", "/s3/renamed")
        cluster.good("mkdir", "/s3/bucket")
        for target in ("/bucket", "/renamed"):
            cluster.client.anonymous().request("GET", target).expect(403)
        expect_public(403)
        wait_until(lambda: cluster.dfs("stat", path)[0] != 0, WAIT_S, "the policy of the old bucket is removed")


def test_many_public_buckets():
    with S3Cluster() as cluster, contextlib.ExitStack() as stack:
        public, statuses = cluster.client.anonymous(), []
        for number in range(64):
            cluster.client.request("PUT", f"/box{number}").expect(200)
            put_policy(cluster.client, allow("PutObject", "*"), bucket=f"box{number}").expect(204)
        for number in range(64):
            visitor = stack.enter_context(public.connect())
            visitor.send(public.head("PUT", f"/box{number}/a", b"a", {"expect": "100-continue"}))
            statuses.append(visitor.read_head().status)
        # The gateway's first sweep of the settings may still hold one of the 48 clients.
        expect(set(statuses[:47]) == {100}, f"{statuses}")
        cluster.client.request("GET", "/bucket").expect(200)


def test_cors_and_tags():
    def preflight(origin, method, headers=""):
        return client.anonymous().request("OPTIONS", "/bucket/a", fields={
            "origin": origin, "access-control-request-method": method, "access-control-request-headers": headers})

    with S3Cluster() as cluster:
        client, named = cluster.client, "https://example.org"
        put_cors(client, {"AllowedOrigin": named, "AllowedMethod": "PUT", "AllowedHeader": "Content-Type x-amz-*",
                          "ExposeHeader": "ETag", "MaxAgeSeconds": "7"},
                 {"AllowedOrigin": "https://*.example.org", "AllowedMethod": "GET"}).expect(200)
        fields = preflight(named, "PUT", "content-type, x-amz-acl").expect(200).fields
        expect([fields[f"access-control-{name}"] for name in ("allow-origin", "allow-credentials", "max-age")]
               == [named, "true", "7"], f"{fields}")
        fields = preflight("https://a.example.org", "GET").expect(200).fields
        expect("access-control-allow-credentials" not in fields, "a wildcard allows credentials")
        for refused in ((named, "GET"), (named, "PUT", "range"), ("https://a.example.org.example", "GET"),
                        ("http://localhost:3000", "GET")):
            expect("access-control-allow-origin" not in preflight(*refused).expect(403).fields, f"{refused}")
        fields = client.request("PUT", "/bucket/a", b"a", {"origin": named}).expect(200).fields
        expect(fields["access-control-expose-headers"] == "ETag", f"{fields}")
        client.request("DELETE", "/bucket?cors").expect(204)
        empty_form = {"origin": named, "content-type": "multipart/form-data; boundary=edge"}
        client.anonymous().request("POST", "/bucket", fields=empty_form).expect(400)
        preflight("http://localhost:3000", "GET").expect(200)

        for count, status in ((50, 200), (51, 400)):
            tags = "".join(f"<Tag><Key>{number}</Key><Value>&lt;</Value></Tag>" for number in range(count))
            body = f"<Tagging><TagSet>{tags}</TagSet></Tagging>".encode()
            client.request("PUT", "/bucket?tagging", body).expect(status)
            expect(len(client.request("GET", "/bucket?tagging").texts("Key")) == 50, "the tags")


def test_bad_input():
    def stored():
        return [client.request("GET", f"/bucket?{kind}").expect(200).body for kind in ("policy", "lifecycle", "cors")]

    with S3Cluster() as cluster:
        client, cors = cluster.client, {"AllowedOrigin": "*", "AllowedMethod": "GET"}
        put_policy(client, allow("GetObject")).expect(204)
        put_rules(client, *(f"<Prefix>{number}/</Prefix>{PAST}" for number in range(1000))).expect(200)
        put_cors(client, cors).expect(200)
        before = stored()
        for name, value in (("Effect", "Deny"), ("Principal", {"AWS": ["*", "ann"]}), ("Principal", []),
                            ("NotResource", "*"), ("Action", "s3:PutBucketPolicy"), ("Action", None),
                            ("Resource", "arn:aws:s3:::other/*"), ("Resource", "arn:aws:s3:::bucket/${a}/*"),
                            ("Condition", {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}), ("Condition", []),
                            ("Condition", {"StringLike": {"aws:Referer": "*"}})):
            response = put_policy(client, allow("GetObject", **{name: value})).expect(400, "MalformedPolicy")
            expect(name.encode() in response.body, f"{name} is not named: {response.body}")
        for statement in (allow("GetObject", "bucket"), allow("GetObject", Sid="a" * 21000)):
            put_policy(client, statement).expect(400, "MalformedPolicy")
        for status, *rules in ((400,), (400, ""), (400, *[PAST] * 1001), (400, *[f"<ID>a</ID>{PAST}"] * 2),
                               (400, "<Expiration><Days>0</Days></Expiration>"), (400, PAST.replace("T00", "T01")),
                               (400, f"<Filter>logs/</Filter>{PAST}"), (400, f"<Filter><Tag/></Filter>{PAST}"),
                               (400, f"<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>{PAST}"),
                               (400, PAST.replace("<Date>", "<Days>1</Days><Date>")),
                               (400, f"<Filter><ObjectSizeLessThan>0</ObjectSizeLessThan></Filter>{PAST}"),
                               (501, f"<Filter><Suffix>.log</Suffix></Filter>{PAST}"),
                               (501, f"<Transition><Days>1</Days></Transition>{PAST}")):
            put_rules(client, *rules).expect(status)
        for change in ({"AllowedMethod": "get"}, {"AllowedOrigin": "*.*"}, {"ExposeHeader": "a&#10;b"}, {"Other": "a"}):
            put_cors(client, cors | change).expect(400)
        for kind in ("policy", "lifecycle", "cors", "tagging"):
            client.request("PUT", f"/bucket?{kind}").expect(400)
        put_policy(client, bucket="absent").expect(404, "NoSuchBucket")
        expect(stored() == before, "a refused request has changed a setting")


def test_expiry():
    with S3Cluster() as cluster:
        client, logs = cluster.client, pathlib.Path(cluster.file("logs"))
        logs.mkdir()
        for number in range(1100):  # more than a page
            (logs / str(number)).touch()
        cluster.good("put", "-r", logs, "s3/bucket/logs")
        for key, size, tags in (("logs/", 0, ""), ("logs2", 1, ""), ("a", 2, "k=v"), ("b", 2, "k=w"), ("c", 1, "k=v")):
            client.request("PUT", f"/bucket/{key}", b"x" * size, {"x-amz-tagging": tags}).expect(200)
        put_rules(client, f"<Prefix>/logs/</Prefix>{PAST}", f"<Prefix>/</Prefix>{PAST}", PAST.replace("2001", "2999"),
                  "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>",
                  "<Filter><And><Tag><Key>k</Key><Value>v</Value></Tag>"
                  f"<ObjectSizeGreaterThan>1</ObjectSizeGreaterThan></And></Filter>{PAST}").expect(200)
        wait_until(lambda: cluster.metrics()["dfs_s3_expired_objects_total"] == 1101, WAIT_S, "the objects expire")
        expect(keys(cluster) == ["b", "c", "logs/", "logs2"], f"{keys(cluster)}")
        wait_until(lambda: "bucket bucket have expired 1101 " in cluster.log("s3"), WAIT_S, "the gateway logs it")
        wait_until(lambda: "file expired by a lifecycle rule" in cluster.log("meta"), WAIT_S, "the audit log says why")
        client.request("DELETE", "/bucket?lifecycle").expect(204)
        cluster.good("restore", "s3/bucket/a")
        expect(client.request("GET", "/bucket/a").body == b"xx", "the object from the trash")


def test_days():
    if not FAKETIME:
        raise Skipped("needs libfaketime")
    with S3Cluster() as cluster:
        for key in ("long/a", "short/a"):
            cluster.client.request("PUT", f"/bucket/{key}", b"a").expect(200)
            begin_upload(cluster.client, f"/bucket/{key}")
        put_rules(cluster.client, *(
            f"<Prefix>{prefix}</Prefix><Expiration><Days>{days}</Days></Expiration><AbortIncompleteMultipartUpload>"
            f"<DaysAfterInitiation>{days}</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
            for prefix, days in (("long/", 3), ("short/", 1)))).expect(200)
        cluster.stop("s3")
        with unittest.mock.patch.dict(os.environ, wrong_clock(5)):
            cluster.up_without_waiting("s3")
        wait_until(lambda: "clocks of the gateway" in cluster.log("s3"), WAIT_S, "the gateway notices its wrong clock")
        cluster.good("local", "down", "--dir", cluster.dir)
        with unittest.mock.patch.dict(os.environ, wrong_clock(2)):
            cluster.up()
        for target in ("/bucket", "/bucket?uploads"):
            wait_until(lambda: cluster.client.request("GET", target, skew_s=2 * 86400).texts("Key") == ["long/a"],
                       WAIT_S, f"only the short rule applies to {target}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
