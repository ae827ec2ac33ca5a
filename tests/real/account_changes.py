#!/usr/bin/env python3
"""Changes of scopes under running gateways and mounts, and password files from other systems."""

import os
import pathlib
import sys

import harness
from access_keys import bad, good
from accounts import auth, login, write
from harness import NEVER_EVICTS, PATIENCE_S, Cluster, expect, wait_until
from mount_rig import Mount, skip_without_fuse
from s3_harness import Client, S3Cluster

COVERS = ["apps/dfs_auth.c", "apps/common/auth/auth_control.*", "apps/common/os/password.*",
          "core/s3/server/accounts.*"]
TIER = "gate"

SHORT_TOKENS = [NEVER_EVICTS, "token_lifetime=10s", "token_leeway=1s"]


def add_ann(cluster, scope):
    password = write(cluster, "password", "password\n")
    good(cluster, "user", "add", "ann", "--scope", scope, "--password-file", password)
    return password


def add_key(cluster, key):
    good(cluster, "access", "add", "ann", "--id", key, "--secret-file", cluster.file("password"))
    return Client(cluster.client.address, key, "password")


def test_scope_of_keys():
    with S3Cluster(buckets=("one", "two"), config=SHORT_TOKENS) as cluster:
        add_ann(cluster, "rw:/s3/one")
        ann = add_key(cluster, "ANN")
        ann.request("PUT", "/one/a", b"a").expect(200)
        bad(cluster, "--scope", "user", "set", "ann")
        bad(cluster, "NOT_FOUND", "user", "set", "nobody", "--scope", "r:/")
        good(cluster, "user", "set", "ann", "--scope", "rw:/s3/two")
        wait_until(lambda: ann.request("PUT", "/two/a", b"a").status == 200, PATIENCE_S, "the key has the new scope")
        ann.request("GET", "/one/a").expect(403)


def test_removed_key_gains_nothing():
    with S3Cluster(config=[NEVER_EVICTS]) as cluster:
        cluster.client.request("PUT", "/bucket/private", b"a").expect(200)
        add_ann(cluster, "r:/s3/bucket/open")
        old = add_key(cluster, "OLD")
        old.request("GET", "/bucket/private").expect(403)
        good(cluster, "user", "remove", "ann")
        add_ann(cluster, "rw:/s3/bucket")
        add_key(cluster, "NEW").request("GET", "/bucket/private").expect(200)
        old.request("GET", "/bucket/private").expect(403)


def can_write(path):
    try:
        pathlib.Path(path).write_bytes(b"x")
    except (PermissionError, FileNotFoundError):
        return False
    return True


def test_scope_of_a_mount():
    skip_without_fuse()
    with Cluster(data=1, config=SHORT_TOKENS) as cluster:
        for name in ("stays", "lost", "gained"):
            cluster.good("mkdir", name)
        profile = cluster.file("ann/profile.json")
        expect(login(cluster, "ann", add_ann(cluster, "rw:/stays rw:/lost"), profile)[0] == 0, "ann logs in")
        with Mount(cluster, profile=profile) as mount, open(mount.file("stays/f"), "wb", buffering=0) as file:
            file.write(b"before ")
            expect(can_write(mount.file("lost/f")) and not can_write(mount.file("gained/f")), "the old scope")
            good(cluster, "user", "set", "ann", "--scope", "rw:/stays rw:/gained")
            wait_until(lambda: can_write(mount.file("gained/f")), PATIENCE_S, "the mount has the new scope")
            expect(not can_write(mount.file("lost/g")), "it has lost the old one")
            file.write(b"after")
            os.fsync(file.fileno())
        expect(cluster.good("get", "stays/f", "-") == b"before after", "an open file survives the change")


def test_password_files():
    with Cluster(data=1, config=[NEVER_EVICTS]) as cluster:
        marked = write(cluster, "marked", "\ufeffpassword\r\n")
        good(cluster, "user", "add", "ann", "--password-file", marked)
        for password in (marked, write(cluster, "plain", "password\n")):
            expect(login(cluster, "ann", password, cluster.file("ann/profile.json"))[0] == 0, f"login with {password}")
        code, _, err = auth(cluster, "user", "passwd", "ann", "--password-file", write(cluster, "space", "password \n"))
        expect(code == 0 and b"space" in err, f"a trailing space causes a warning: {code} {err!r}")
        pathlib.Path(marked).write_text("password\r\n", encoding="utf-16")
        bad(cluster, "UTF-8", "user", "passwd", "ann", "--password-file", marked)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
