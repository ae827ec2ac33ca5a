#!/usr/bin/env python3
"""The clients and proxies of web applications, with default settings. One that is not installed is skipped."""

import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import socket
import sys

import harness
from harness import Skipped, expect, run, wait_until
from s3 import begin_upload, make_certificate
from s3_clients import Gateway, each_scheme
from s3_forms import post, signed
from s3_harness import S3Cluster
from s3_settings import allow, put_cors, put_policy

COVERS = ["apps/s3/*", "core/s3/*"]
TIER = "gate"


def require(name):
    if shutil.which(name) is None:
        raise Skipped(f"{name} is not installed")


def require_mc():
    require("mc")
    if b"MinIO" not in run("mc", "--version")[1]:
        raise Skipped("mc is not MinIO's client")


def test_mc():
    def check(gateway):
        client, top = gateway.cluster.client, f"dfs/{gateway.bucket}"
        gateway.good("mc", "alias", "set", "dfs", gateway.endpoint, client.key, client.secret)
        gateway.good("mc", "ready", "dfs")
        gateway.good("mc", "mb", "--ignore-existing", top)
        gateway.good("mc", "mirror", "--preserve", gateway.make_tree(), f"{top}/one")
        gateway.good("mc", "mv", "--recursive", f"{top}/one/", f"{top}/two/")
        gateway.good("mc", "mirror", f"{top}/two", gateway.file("back"))
        gateway.expect_tree("back")
        gateway.good("mc", "stat", top)
        expect("private" in gateway.good("mc", "anonymous", "get", top), "a new bucket is not private")
        command = json.loads(gateway.good("mc", "share", "upload", "--json", f"{top}/shared"))["share"]
        gateway.good(*command.replace("<FILE>", gateway.file("tree/plain")).split(), "--fail",
                     CURL_CA_BUNDLE=gateway.cluster.file("tls.pem"))
        expect(json.loads(gateway.good("mc", "stat", "--json", f"{top}/shared"))["size"] == 1000, "the shared upload")
        gateway.good("mc", "rb", "--force", top)
    require_mc()
    each_scheme(check, "curl")


def test_mc_settings():
    require_mc()
    with S3Cluster(buckets=("http",)) as cluster:
        gateway, client, public = Gateway(cluster, "http"), cluster.client, cluster.client.anonymous()
        gateway.good("mc", "alias", "set", "dfs", gateway.endpoint, client.key, client.secret)
        for target in ("dfs/http", "dfs/http/d/"):
            for name, writing, reading in (("upload", 200, 403), ("download", 403, 200), ("public", 200, 200),
                                           ("private", 403, 403)):
                gateway.good("mc", "anonymous", "set", name, target)
                expect(name in gateway.good("mc", "anonymous", "get", target), f"{target} is not {name}")
                public.request("PUT", "/http/d/a", b"a").expect(writing)
                public.request("GET", "/http/d/a").expect(reading)
        gateway.good("mc", "ilm", "rule", "add", "--expire-days", "7", "dfs/http")
        gateway.good("mc", "ilm", "rule", "add", "--expire-days", "1", "--prefix", "tmp/", "--tags", "a=b&c=d",
                     "--size-gt", "1KiB", "--noncurrent-expire-days", "3", "dfs/http")
        rules = json.loads(gateway.good("mc", "ilm", "rule", "export", "dfs/http"))["Rules"]
        expect([rule["Expiration"]["Days"] for rule in rules] == [7, 1], f"{rules}")
        gateway.good("mc", "ilm", "rule", "rm", "--all", "--force", "dfs/http")
        gateway.good("mc", "tag", "set", "dfs/http/d/a", "k=v")
        expect("d/a" in gateway.good("mc", "find", "dfs/http", "--tags", "k=v"), "the search by tag")
        gateway.good("mc", "tag", "set", "dfs/http", "team=web")
        expect("web" in gateway.good("mc", "tag", "list", "dfs/http"), "the tags")


def test_s3fs():
    @contextlib.contextmanager
    def mounted(gateway):
        process = gateway.start("s3fs", gateway.bucket, gateway.file("m"), "-f", "-o",
                                f"url={gateway.endpoint},use_path_request_style")
        wait_until(lambda: os.path.ismount(gateway.file("m")), 60, "s3fs has mounted the bucket")
        try:
            yield
        finally:
            process.terminate()
            process.wait(harness.COMMAND_S)

    require("s3fs")
    if not os.access("/dev/fuse", os.W_OK):
        raise Skipped("FUSE is not available")
    with S3Cluster(buckets=("http",)) as cluster:
        gateway = Gateway(cluster, "http")
        gateway.environment.update(AWSACCESSKEYID=cluster.client.key, AWSSECRETACCESSKEY=cluster.client.secret)
        os.mkdir(gateway.file("m"))
        with mounted(gateway):
            gateway.good("cp", "-rp", gateway.make_tree(), gateway.file("m/one"))
            os.chmod(gateway.file("m/one/a"), 0o701)
            os.rename(gateway.file("m/one"), gateway.file("m/two"))
        with mounted(gateway):
            gateway.expect_tree("m/two")
            expect(os.stat(gateway.file("m/two/a")).st_mode & 0o777 == 0o701, "a directory has lost its mode")


JAVASCRIPT = """
const assert = require("assert"), {S3, PutObjectCommand} = require("@aws-sdk/client-s3");
const {Upload} = require("@aws-sdk/lib-storage"), {getSignedUrl} = require("@aws-sdk/s3-request-presigner");
const {createPresignedPost} = require("@aws-sdk/s3-presigned-post");
(async () => {
    const s3 = new S3(), Bucket = process.env.BUCKET, Body = "0123456789".repeat(1200000);
    const read = async Key => (await s3.getObject({Bucket, Key})).Body.transformToString();
    const done = await new Upload({client: s3, params: {Bucket, Key: "large", Body, ACL: "public-read"}}).done();
    assert.equal(done.Location, `${process.env.AWS_ENDPOINT_URL}/${Bucket}/large`);
    assert.equal((await s3.getObjectAcl({Bucket, Key: "large"})).Grants[0].Permission, "FULL_CONTROL");
    const found = await s3.getObjectAttributes({Bucket, Key: "large", ObjectAttributes: ["ObjectParts"]});
    assert.equal(found.ObjectParts.TotalPartsCount, 3);
    await s3.copyObject({Bucket, Key: "/copy", CopySource: `${Bucket}/large`, ChecksumAlgorithm: "SHA1"});
    assert(await read("copy") == Body);
    await fetch(await getSignedUrl(s3, new PutObjectCommand({Bucket, Key: "url"})), {method: "PUT", body: "by URL"});
    assert.equal(await read("url"), "by URL");
    const {url, fields} = await createPresignedPost(s3, {Bucket, Key: "up/${filename}"}), body = new FormData();
    Object.entries(fields).forEach(field => body.append(...field));
    body.append("file", new Blob(["by form"]), "ü.txt");
    assert.equal((await fetch(url, {method: "POST", body})).status, 204);
    assert.equal(await read("up/ü.txt"), "by form");
})();
"""


def test_javascript_sdk():
    def check(gateway):
        gateway.good("node", "-e", JAVASCRIPT, NODE_PATH=os.environ["DFS_S3_NODE"], AWS_REGION="us-east-1",
                     NODE_EXTRA_CA_CERTS=gateway.environment.get("SSL_CERT_FILE", ""))
    if not os.environ.get("DFS_S3_NODE"):
        raise Skipped("DFS_S3_NODE does not name a node_modules with the AWS SDK")
    each_scheme(check, "node")


PAGE = """<!DOCTYPE html><link rel=stylesheet href=site.css><body><script>
const [endpoint, target, fields] = %s, form = new FormData();
function send(method, url, body) {
    const request = new XMLHttpRequest();
    request.open(method, url, false);
    request.withCredentials = true;
    request.send(body);
    return request.getResponseHeader("ETag") && request.status;
}
Object.entries(fields).forEach(field => form.append(...field));
form.append("file", new Blob(["by form"]));
document.body.textContent = [getComputedStyle(document.body).color, send("POST", endpoint + "/bucket", form),
                             send("PUT", endpoint + target, "by URL")].join(" ");
</script>"""


def test_chromium():
    require("chromium")
    with S3Cluster(buckets=("bucket", "site")) as cluster:
        origin = "http://" + cluster.client.address.replace("127.0.0.1", "site.localhost")
        client = cluster.client
        put_policy(client, allow("GetObject", "site/*"), bucket="site").expect(204)
        put_cors(client, {"AllowedOrigin": origin, "AllowedMethod": "PUT POST", "ExposeHeader": "ETag"}).expect(200)
        page = PAGE % json.dumps([f"http://{client.address}", client.presign("PUT", "/bucket/url"),
                                  signed(client, {"key": "form"})])
        pathlib.Path(cluster.file("css")).write_text("body {color: rgb(1, 2, 3)}")
        cluster.good("put", cluster.file("css"), "s3/site/site.css")
        client.request("PUT", "/site/object.html", page.encode(), {"content-type": "text/html"}).expect(200)
        shown = run("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--dump-dom",
                    "--host-resolver-rules=MAP site.localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                    f"--user-data-dir={cluster.file('browser')}", f"{origin}/object.html")[1].decode()
        expect("rgb(1, 2, 3) 204 200" in shown, shown)
        expect([client.request("GET", f"/bucket/{key}").body for key in ("form", "url")] == [b"by form", b"by URL"],
               "the uploads")


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def check_proxy(name, frame, *options):
    """Runs the example of the manual within `frame`."""
    require(name)
    manual = (pathlib.Path(__file__).parents[2] / "docs/minio.md").read_text()
    with S3Cluster() as cluster:
        gateway, context = Gateway(cluster, "http"), make_certificate(cluster, "proxy")
        with open(cluster.path("proxy.pem"), "a") as file:
            file.write(pathlib.Path(cluster.path("proxy.key")).read_text())
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        text = re.sub(":?443", f"127.0.0.1:{port}", re.findall(f"```{name}\n(.*?)```", manual, re.DOTALL)[0])
        text = re.sub(r"gateway\d:7480", cluster.client.address, text)
        pathlib.Path(gateway.file("conf")).write_text(frame.replace("DIR", gateway.directory) % text.replace(
            "/etc/ssl/private/s3.pem", cluster.path("proxy.pem")))
        gateway.start(name, *options, gateway.file("conf"))
        wait_until(lambda: is_listening(port), 60, f"{name} listens")
        client = dataclasses.replace(cluster.client, address=f"127.0.0.1:{port}", tls=context)
        content = os.urandom(20_000_000)
        client.request("PUT", "/bucket//a%20%2Bb", content, {"x-amz-meta-user_id": "7"}).expect(200)
        response = client.request("GET", "/bucket/a%20%2Bb")
        expect(response.body == content and response.fields["x-amz-meta-user_id"] == "7", "the object differs")
        post(client, signed(client, {"key": "form"}), content).expect(204)
        urls = client.request("POST", *begin_upload(client, "/bucket/parts")).texts("Location")
        expect(urls == [f"https://{client.address}/bucket/parts"], f"{urls}")
        expect("DOWN" not in pathlib.Path(gateway.file("log")).read_text(), "a health check has failed")


def test_nginx():
    paths = "".join(f"{name}_temp_path DIR; " for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    frame = "daemon off; master_process off; pid DIR/pid; events {} http {access_log off; " + paths + "%s}"
    check_proxy("nginx", frame, "-e", "stderr", "-c")


def test_haproxy():
    check_proxy("haproxy", "global\n    maxconn 64\n%s", "-db", "-f")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
