#!/usr/bin/env python3
"""Unmodified S3 clients against a gateway, over HTTP and then TLS. A client that is not installed is skipped.

DFS_S3_PYTHON names the interpreter that has boto3, pyarrow and duckdb; the default is this one.
DuckDB's extension httpfs must be installed in ~/.duckdb, or beside the interpreter as conda does it.
"""

import hashlib
import json
import os
import shutil
import socket
import subprocess
import sys
import time
import urllib.request

import harness
from harness import Skipped, expect, run, wait_until
from s3_harness import S3Cluster

COVERS = ["apps/s3/*", "core/s3/*"]
TIER = "gate"

MB = 1000 * 1000
PYTHON = os.environ.get("DFS_S3_PYTHON", sys.executable)
NAMES = ("plain", "a b/c+d&e=f", "ü/日本/%41", "a+", "a/b", "a1")


class Gateway:
    def __init__(self, cluster, scheme):
        self.cluster = cluster
        self.bucket = scheme
        self.endpoint = f"{scheme}://{cluster.client.address}"
        self.directory = cluster.file(scheme)
        os.mkdir(self.directory)
        self.environment = {**cluster.environment(), "AWS_ENDPOINT_URL": self.endpoint, "HOME": self.directory,
                            "BUCKET": self.bucket, "S3_ENDPOINT_URL": self.endpoint}
        if scheme == "https":
            self.environment.update(dict.fromkeys(("SSL_CERT_FILE", "AWS_CA_BUNDLE"), cluster.file("tls.pem")))

    def file(self, name):
        return os.path.join(self.directory, name)

    def good(self, *command, **environment):
        code, out, err = run(*command, env={**self.environment, **environment})
        expect(code == 0, f"{' '.join(map(str, command))[:200]}: exit {code}: {err.decode()[-2000:]}")
        return out.decode()

    def start(self, *command):
        with open(self.file("log"), "ab") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       env={**os.environ, **self.environment})
        self.cluster.children.append(process)
        return process

    def make_tree(self, large_bytes=20 * MB):
        for name, size in {**dict.fromkeys(NAMES, 1000), "empty": 0, "large": large_bytes}.items():
            os.makedirs(os.path.dirname(self.file(f"tree/{name}")), exist_ok=True)
            with open(self.file(f"tree/{name}"), "wb") as file:
                file.write(os.urandom(size))
            # Listings have whole seconds, as on AWS. A file that is uploaded in the second of its last change would
            # look newer than its object.
            os.utime(self.file(f"tree/{name}"), (time.time() - 60,) * 2)
        return self.file("tree")

    def expect_tree(self, name):
        expect(harness.tree(self.file(name)) == harness.tree(self.file("tree")), f"{name} differs from the original")

    def stored(self):
        return self.cluster.good("ls", "-r", f"s3/{self.bucket}/").decode().splitlines()


def each_scheme(check, *programs, module=None):
    for name in programs:
        if shutil.which(name) is None:
            raise Skipped(f"{name} is not installed")
    if module and run(PYTHON, "-c", f"import {module}")[0] != 0:
        raise Skipped(f"the Python module {module} is not installed")
    with S3Cluster(buckets=("http", "https")) as cluster:
        check(Gateway(cluster, "http"))
        code, _, err = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                           "-subj", "/CN=gateway", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2",
                           "-keyout", cluster.file("tls.key"), "-out", cluster.file("tls.pem"))
        expect(code == 0, err.decode())
        cluster.reconfigure(tls_certificate=cluster.file("tls.pem"), tls_key=cluster.file("tls.key"))
        check(Gateway(cluster, "https"))


def test_awscli():
    def check(gateway):
        aws = ("aws", "--endpoint-url", gateway.endpoint, "s3")
        top = f"s3://{gateway.bucket}"
        gateway.good(*aws, "sync", gateway.make_tree(), f"{top}/one")
        expect(gateway.good(*aws, "sync", gateway.file("tree"), f"{top}/one") == "", "a second sync uploads again")
        gateway.good(*aws, "mv", "--recursive", f"{top}/one", f"{top}/two")
        gateway.good(*aws, "sync", f"{top}/two", gateway.file("back"))
        gateway.expect_tree("back")
        gateway.good(*aws, "rb", "--force", top)
    each_scheme(check, "aws")


BOTO3 = """
import io, os, ssl, urllib.request, boto3, botocore.config
bucket, data = os.environ["BUCKET"], os.urandom(20_000_000)
for version in (None, "s3v4"):
    s3 = boto3.client("s3", endpoint_url=os.environ["AWS_ENDPOINT_URL"],
                      config=botocore.config.Config(signature_version=version))
    s3.upload_fileobj(io.BytesIO(data), bucket, "a b+c", ExtraArgs={"Metadata": {"color": "red"}})
    s3.copy({"Bucket": bucket, "Key": "a b+c"}, bucket, "copy")
    back = io.BytesIO()
    s3.download_fileobj(bucket, "copy", back)
    assert back.getvalue() == data and s3.head_object(Bucket=bucket, Key="a b+c")["Metadata"] == {"color": "red"}
    s3.put_object(Bucket=bucket, Key="empty")
    url = s3.generate_presigned_url("get_object", Params={"Bucket": bucket, "Key": "a b+c"})
    assert urllib.request.urlopen(url).read() == data
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
    assert [entry["Key"] for page in pages for entry in page["Contents"]] == ["a b+c", "copy", "empty"]
"""


def test_boto3():
    each_scheme(lambda gateway: gateway.good(PYTHON, "-c", BOTO3), module="boto3")


def test_rclone():
    def check(gateway):
        gateway.environment["AWS_CA_BUNDLE"] = ""  # rclone rejects one, even if it is inherited
        gateway.environment.update(RCLONE_CONFIG_DFS_TYPE="s3", RCLONE_CONFIG_DFS_PROVIDER="Other",
                                   RCLONE_CONFIG_DFS_ENV_AUTH="true", RCLONE_CONFIG_DFS_ENDPOINT=gateway.endpoint)
        top = f"dfs:{gateway.bucket}"
        gateway.good("rclone", "sync", "--s3-upload-cutoff", "6M", gateway.make_tree(), f"{top}/one")
        gateway.good("rclone", "move", f"{top}/one", f"{top}/two")
        gateway.good("rclone", "check", gateway.file("tree"), f"{top}/two")
        gateway.good("rclone", "sync", f"{top}/two", gateway.file("back"))
        gateway.expect_tree("back")
        gateway.good("rclone", "purge", top)
    each_scheme(check, "rclone")


def use_restic(gateway):
    gateway.environment.update(RESTIC_REPOSITORY=f"s3:{gateway.endpoint}/{gateway.bucket}/repository",
                               RESTIC_PASSWORD="test")
    gateway.good("restic", "init")


def test_restic():
    def check(gateway):
        use_restic(gateway)
        gateway.good("restic", "backup", gateway.make_tree())
        gateway.good("restic", "check", "--read-data")
        gateway.good("restic", "restore", "latest", "--target", gateway.file("back"))
        gateway.expect_tree(f"back{gateway.file('tree')}")
    each_scheme(check, "restic")


@harness.tier("soak")
def test_restic_survives_failures():
    """A gateway, a data server and the leader are killed, each while the backup is storing packs."""
    for name in ("restic", "etcd"):
        if shutil.which(name) is None:
            raise Skipped(f"{name} is not installed")
    with S3Cluster(data=4, metadata=3, buckets=("http",), config=[harness.EVICTS]) as cluster:
        gateway = Gateway(cluster, "http")
        use_restic(gateway)
        with open(gateway.file("log"), "ab") as log:
            backup = subprocess.Popen(["restic", "backup", "--stdin", "--pack-size", "4"], stdin=subprocess.PIPE,
                                      stdout=log, stderr=log, env={**os.environ, **gateway.environment})
        cluster.children.append(backup)
        digest = hashlib.sha256()

        def feed():
            piece = os.urandom(MB)
            digest.update(piece)
            backup.stdin.write(piece)
            time.sleep(0.02)

        address = next(server["address"] for server in cluster.status()["metadata"] if server["leads"])
        leader = next(name for name, facts in cluster.daemons().items() if address.endswith(f":{facts['port']}"))
        for victim in ("s3", "d1", leader, None):
            before = len(gateway.stored())
            while len(gateway.stored()) < before + 2:
                for _ in range(8):
                    feed()
            if victim is not None:
                cluster.kill(victim)
            if victim == "s3":
                cluster.up()
        backup.stdin.close()
        with open(gateway.file("log"), encoding="utf-8") as log:
            expect(backup.wait(harness.COMMAND_S) == 0, f"the backup has failed: {log.read()[-2000:]}")
        gateway.good("restic", "check", "--read-data")
        code, out, _ = run("restic", "dump", "latest", "stdin", env=gateway.environment)
        expect(code == 0 and hashlib.sha256(out).digest() == digest.digest(), "the backup has other bytes")


def test_s5cmd():
    def check(gateway):
        top = f"s3://{gateway.bucket}"
        gateway.good("s5cmd", "cp", "--part-size", "6", f"{gateway.make_tree()}/", f"{top}/one/")
        gateway.good("s5cmd", "mv", f"{top}/one/large", f"{top}/moved")
        gateway.good("s5cmd", "cp", f"{top}/moved", f"{top}/one/large")
        gateway.good("s5cmd", "cp", f"{top}/one/*", f"{gateway.file('back')}/")
        gateway.expect_tree("back")
        gateway.good("s5cmd", "rm", f"{top}/*")
        gateway.good("s5cmd", "rb", top)
    each_scheme(check, "s5cmd")


PYARROW = """
import os, pyarrow, pyarrow.dataset, pyarrow.fs
s3 = pyarrow.fs.S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"], region="us-east-1")
top = os.environ["BUCKET"] + "/table"
table = pyarrow.table({"part": [n % 3 for n in range(30000)], "blob": [os.urandom(1200) for _ in range(30000)]})
pyarrow.dataset.write_dataset(table, top, filesystem=s3, format="parquet", partitioning=["part"],
                              partitioning_flavor="hive")
back = pyarrow.dataset.dataset(top, filesystem=s3, partitioning="hive").to_table()
assert sorted(back["blob"].to_pylist()) == sorted(table["blob"].to_pylist())
s3.delete_dir(top)
assert s3.get_file_info(top).type == pyarrow.fs.FileType.NotFound
"""


def test_pyarrow():
    each_scheme(lambda gateway: gateway.good(PYTHON, "-c", PYARROW), module="pyarrow")


DUCKDB_LOAD = f"""
import os, sys, duckdb
config = dict(autoinstall_known_extensions=False, extension_directory={os.path.expanduser("~/.duckdb/extensions")!r})
if os.path.isdir(sys.prefix + "/duckdb/extensions"):  # conda-forge's own builds, which DuckDB has not signed
    config.update(extension_directory=sys.prefix + "/duckdb/extensions", allow_unsigned_extensions=True)
db = duckdb.connect(config=config)
db.execute("LOAD httpfs")
"""
DUCKDB = DUCKDB_LOAD + """
scheme, address = os.environ["AWS_ENDPOINT_URL"].split("://")
if scheme == "https":
    db.execute("SET enable_server_cert_verification = true; SET ca_cert_file = ?", [os.environ["SSL_CERT_FILE"]])
db.execute(f"CREATE SECRET (TYPE s3, KEY_ID '{os.environ['AWS_ACCESS_KEY_ID']}', URL_STYLE path, "
           f"SECRET '{os.environ['AWS_SECRET_ACCESS_KEY']}', ENDPOINT '{address}', USE_SSL {scheme == 'https'})")
top = f"s3://{os.environ['BUCKET']}/table"
db.execute(f"COPY (SELECT range AS n, n % 3 AS part, uuid() AS id FROM range(1000000)) TO '{top}' "
           "(FORMAT parquet, PARTITION_BY part)")
assert db.execute(f"SELECT sum(n), count(DISTINCT id) FROM '{top}/*/*.parquet'").fetchone() == (499999500000, 1000000)
"""


def test_duckdb():
    if run(PYTHON, "-c", DUCKDB_LOAD)[0] != 0:
        raise Skipped("the Python module duckdb or its extension httpfs is not installed")
    each_scheme(lambda gateway: gateway.good(PYTHON, "-c", DUCKDB))


def call(method, url, body=None, **fields):
    with urllib.request.urlopen(urllib.request.Request(url, body, fields, method=method),
                                timeout=harness.PATIENCE_S) as response:
        return response.headers, response.read()


def push_blob(registry, content):
    digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
    location = call("POST", f"{registry}/blobs/uploads/")[0]["Location"]
    for offset in range(0, len(content), 12 * MB):  # each request resumes the multipart upload
        location = call("PATCH", location, content[offset:offset + 12 * MB],
                        **{"Content-Type": "application/octet-stream"})[0]["Location"]
    call("PUT", f"{location}&digest={digest}")
    return {"mediaType": "application/octet-stream", "digest": digest, "size": len(content)}


def test_docker_registry():
    def check(gateway):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            address = f"127.0.0.1:{probe.getsockname()[1]}"
        with open(gateway.file("config.yml"), "w", encoding="utf-8") as file:
            json.dump({"version": 0.1, "http": {"addr": address}, "storage": {"delete": {"enabled": True}, "s3": {
                "region": "us-east-1", "regionendpoint": gateway.endpoint, "bucket": gateway.bucket,
                "secure": gateway.bucket == "https"}}}, file)
        gateway.environment["AWS_CA_BUNDLE"] = ""  # the registry cannot start with one; it reads SSL_CERT_FILE
        gateway.start("docker-registry", "serve", gateway.file("config.yml"))
        wait_until(lambda: harness.http_status(address, "/v2/") == 200, 10, "the registry listens")
        registry = f"http://{address}/v2/image"
        layer = os.urandom(40 * MB)
        kind = "application/vnd.oci.image.manifest.v1+json"
        manifest = {"schemaVersion": 2, "mediaType": kind, "layers": [push_blob(registry, layer)],
                    "config": {**push_blob(registry, b"{}"), "mediaType": "application/vnd.oci.image.config.v1+json"}}
        fields, _ = call("PUT", f"{registry}/manifests/v1", json.dumps(manifest).encode(), **{"Content-Type": kind})
        expect(json.loads(call("GET", f"{registry}/tags/list")[1])["tags"] == ["v1"], "the tag is missing")
        os.environ["SSL_CERT_FILE"] = gateway.environment.get("SSL_CERT_FILE", "")  # it redirects to the gateway
        expect(call("GET", f"{registry}/blobs/{manifest['layers'][0]['digest']}")[1] == layer, "the layer differs")
        call("DELETE", f"{registry}/manifests/{fields['Docker-Content-Digest']}")
        expect(not any("/tags/v1" in line for line in gateway.stored()), "the deleted tag is still stored")
    each_scheme(check, "docker-registry")


TOFU = """
terraform {
  backend "s3" {
    bucket                      = "%s"
    key                         = "state"
    use_lockfile                = true
    use_path_style              = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    skip_metadata_api_check     = true
  }
}
resource "terraform_data" "gate" {
  provisioner "local-exec" { command = "touch waiting; while [ ! -e open ]; do sleep 0.1; done" }
}
"""


def test_opentofu():
    def check(gateway):
        with open(gateway.file("main.tf"), "w", encoding="utf-8") as file:
            file.write(TOFU % gateway.bucket)
        tofu = ("tofu", f"-chdir={gateway.directory}")
        gateway.good(*tofu, "init")
        first = gateway.start(*tofu, "apply", "-auto-approve")
        try:
            wait_until(lambda: os.path.exists(gateway.file("waiting")), 30, "the first apply holds the lock")
            code, _, err = run(*tofu, "plan", env=gateway.environment)
        finally:
            os.mkdir(gateway.file("open"))
        expect(code != 0 and b"state lock" in err, f"the lock did not exclude a second run: {err.decode()}")
        expect(first.wait(harness.COMMAND_S) == 0, "the apply has failed")
        expect("terraform_data.gate" in gateway.good(*tofu, "state", "list"), "the state lacks the resource")
        gateway.good(*tofu, "plan", "-detailed-exitcode")
    each_scheme(check, "tofu")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
