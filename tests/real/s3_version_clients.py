#!/usr/bin/env python3
"""Unmodified S3 clients on versioned buckets. A client that is not installed is skipped.

DFS_S3_PROVIDERS names a directory of OpenTofu's providers that has hashicorp/aws.
"""

from __future__ import annotations

import json
import os
import sys
import time

import harness
from harness import Skipped, expect, run
from s3_clients import Gateway
from s3_harness import S3Cluster
from s3_versions import expect_body, put, set_versioning, versions
from s3_web_clients import require, require_mc

COVERS = ["core/s3/*"]
TIER = "gate"

TOFU = """
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
provider "aws" {
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
}
resource "aws_s3_bucket" "backups" {
  bucket              = "backups"
  object_lock_enabled = true
  force_destroy       = true
  tags                = { team = "storage" }
}
resource "aws_s3_bucket_versioning" "backups" {
  bucket = aws_s3_bucket.backups.id
  versioning_configuration { status = "Enabled" }
}
resource "aws_s3_bucket_object_lock_configuration" "backups" {
  bucket = aws_s3_bucket_versioning.backups.id
  rule {
    default_retention {
      mode = "GOVERNANCE"
      days = 5
    }
  }
}
resource "aws_s3_bucket_public_access_block" "backups" {
  bucket              = aws_s3_bucket.backups.id
  block_public_policy = true
}
"""


def test_mc() -> None:
    require_mc()
    with S3Cluster(buckets=()) as cluster:
        gateway, client = Gateway(cluster, "http"), cluster.client
        gateway.good("mc", "alias", "set", "dfs", gateway.endpoint, client.key, client.secret)
        gateway.good("mc", "mb", "--with-lock", "dfs/bucket")
        first = put(client, "/bucket/d/a", b"one")
        put(client, "/bucket/d/a", b"two")
        gateway.good("mc", "rm", "dfs/bucket/d/a")
        lines = gateway.good("mc", "ls", "--versions", "--recursive", "--json", "dfs/bucket").splitlines()
        listed = [(entry["size"], entry.get("isDeleteMarker", False)) for entry in map(json.loads, lines)]
        expect(listed == [(0, True), (3, False), (3, False)], f"mc lists {lines}")
        for body in (b"two", b"one"):
            gateway.good("mc", "undo", "dfs/bucket/d/a")
            expect_body(client, "/bucket/d/a", body)
        gateway.good("mc", "retention", "set", "governance", "1d", "dfs/bucket/d/a")
        remove = ("mc", "rm", "--version-id", first.split("=")[1], "dfs/bucket/d/a")
        expect(run(*remove, env=gateway.environment)[0] != 0, "mc has removed a retained version")
        gateway.good(*remove, "--bypass")
        put(client, "/bucket/b", b"one")
        put(client, "/bucket/b", b"two")
        gateway.good("mc", "rm", "--recursive", "--versions", "--force", "dfs/bucket")
        gateway.good("mc", "rb", "dfs/bucket")


def test_rclone() -> None:
    require("rclone")
    with S3Cluster() as cluster:
        gateway, client = Gateway(cluster, "http"), cluster.client
        gateway.environment.update(AWS_CA_BUNDLE="", RCLONE_CONFIG_DFS_TYPE="s3", RCLONE_CONFIG_DFS_PROVIDER="Other",
                                   RCLONE_CONFIG_DFS_ENV_AUTH="true", RCLONE_CONFIG_DFS_ENDPOINT=gateway.endpoint)
        set_versioning(client).expect(200)
        gateway.good("rclone", "sync", gateway.make_tree(large_bytes=1000), "dfs:bucket")
        then = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
        time.sleep(2)  # dates have whole seconds
        for path in ("/bucket/plain", "/bucket/new"):
            put(client, path, b"later")
        client.request("DELETE", "/bucket/a/b").expect(204)
        gateway.good("rclone", "sync", "--s3-version-at", then, "dfs:bucket", gateway.file("back"))
        gateway.expect_tree("back")
        gateway.good("rclone", "backend", "cleanup-hidden", "dfs:bucket")
        keys = [key for key, _ in versions(client)]
        expect(len(keys) == len(set(keys)) and "a/b" not in keys, f"old versions remain: {keys}")
        gateway.good("rclone", "purge", "dfs:bucket")


def test_opentofu() -> None:
    require("tofu")
    if "DFS_S3_PROVIDERS" not in os.environ:
        raise Skipped("DFS_S3_PROVIDERS does not name a directory with the provider hashicorp/aws")
    with S3Cluster(buckets=()) as cluster:
        gateway, client = Gateway(cluster, "http"), cluster.client
        with open(gateway.file("main.tf"), "w", encoding="utf-8") as file:
            file.write(TOFU)
        tofu = ("tofu", f"-chdir={gateway.directory}")
        gateway.good(*tofu, "init", f"-plugin-dir={os.environ['DFS_S3_PROVIDERS']}")
        gateway.good(*tofu, "apply", "-auto-approve")
        gateway.good(*tofu, "plan", "-detailed-exitcode")
        expect(client.request("GET", "/backups?tagging").texts("Value") == ["storage"], "the bucket has no tags")
        client.request("DELETE", put(client, "/backups/a", b"one")).expect(403, "AccessDenied")
        gateway.good(*tofu, "destroy", "-auto-approve")
        client.request("HEAD", "/backups").expect(404)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
