#!/usr/bin/env python3
"""The warnings and options that keep a mistake from looking like a success."""

import os
import pathlib
import subprocess
import sys
import time

import harness
from harness import Cluster, expect, run, wait_until
from mount_acls import ACCESS, encode
from mount_rig import Mount, skip_without_fuse
from s3_harness import S3Cluster

COVERS = ["apps/cli/*", "apps/lib/files.c", "apps/lib/profile.c", "core/sync/*", "apps/common/setup/local_directory.c"]
TIER = "gate"


def expect_output(result, code, *parts):
    text = (result[1] + result[2]).decode()
    expect(result[0] == code and all(part in text for part in parts), f"expected {code} and {parts}: {result}")


def test_commands():
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("mkdir", "empty")
        for command in ("ls", "fsck"):
            expect_output(cluster.dfs(command, "emtpy"), 0, "warning: nothing matches")
            expect_output(cluster.dfs(command, "--must-exist", "emtpy"), 3, "NOT_FOUND")
            cluster.good(command, "--must-exist", "empty")
        expect_output(cluster.dfs("get", "s3://b/k", "-"), 2, 'did you mean "s3/b/k"')

        cluster.good("touch", "d/database", "d/journal")
        cluster.good("rm", "d/journal")
        time.sleep(3.1)
        cluster.good("rm", "-r", "--yes", "d")
        expect_output(cluster.dfs("restore", "-r", "--last", "d"), 0, "1 file restored", "1 file: d/journal")
        expect(cluster.good("ls", "d/") == b"d/database\n", "the journal stays deleted")

        local = cluster.random_file("private", 10)
        os.setxattr(local, ACCESS, encode("u::6,u:1234:6,g::0,m::6,o::0"))
        cluster.good("put", local, "private")
        expect_output(cluster.dfs("ls", "-l", "private"), 0, "-rw-------")


def test_mirror_copies_snapshot_with_adopt_prefix():
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("touch", "d/file")
        cluster.good("snapshot", "create", "d", "before-adopt-rust")
        expect_output(cluster.dfs("mirror", "d", cluster.file("mirror"), "--local"), 0, "before-adopt-rust")


def test_moved_file():
    """The move happens while the command cannot print, between its visits of the two directories."""
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        source = pathlib.Path(cluster.file("source"))
        (source / "z").mkdir(parents=True)
        for name in ("z/f", *(f"{number:0200}" for number in range(1000))):
            (source / name).touch()
        with subprocess.Popen([harness.program("dfs"), "put", "-r", source, "copy", "--profile",
                               cluster.path("profile.json")], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as put:
            put.stdout.readline()
            (source / "z/f").rename(source / "0")
            errors = put.communicate(timeout=harness.COMMAND_S)[1]
        expect_output((put.returncode, b"", errors), 0, "moved files may be missing")
        expect(cluster.dfs("put", "-r", "--update", source, "copy")[::2] == (0, b""), "the repetition is quiet")


def test_local_mirror_keeps_objects():
    def keys():
        return cluster.client.request("GET", "/bucket?list-type=2").texts("Key")

    def metadata():
        fields = cluster.client.request("HEAD", "/bucket/a/b").expect(200).fields
        return [fields.get(name) for name in ("etag", "content-type", "x-amz-meta-owner")]

    with S3Cluster() as cluster:
        mirror = ("mirror", "s3", cluster.file("mirror"), "--local", "--verify")
        for key in ("a", "a.dfs-file", *(f"{'n' * length}{end}" for length in (250, 300) for end in ("", "/below"))):
            cluster.client.request("PUT", f"/bucket/{key}", b"no local file can have this name").expect(200)
        for name in ("ann", "bob"):
            cluster.client.request("PUT", "/bucket/a/b", b"text", {"content-type": "x/y", "x-amz-meta-owner": name})
            cluster.client.request("PUT", "/bucket/explicit/").expect(200)
            cluster.good("snapshot", "create", "s3", name)
            cluster.good(*mirror, "--strict")
        before = keys(), metadata()
        cluster.good("rm", "-r", "--yes", "s3/bucket")
        cluster.good("trash", "empty", "--yes")
        recover = ("put", "-r", "--archive", "--update", cluster.file("mirror/bob"), "s3")
        cluster.good(*recover)
        expect((keys(), metadata()) == before, f"recovered {keys()} with {metadata()} instead of {before}")

        copy = pathlib.Path(cluster.file("mirror/bob/bucket/a/b"))
        copy.chmod(0o666)
        expect_output(cluster.dfs(*mirror), 0, "the attributes of 1 entry differ")
        expect_output(cluster.dfs(*mirror, "--strict"), 1, "bucket/a/b: the copy differs in its owner, mode")
        copy.write_text("edit")
        cluster.good(*recover)
        expect(metadata()[0] != before[1][0], "an edited copy has kept its ETag")


def test_mounts():
    skip_without_fuse()
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster) as mount:
        def is_stored():
            return run("grep", "-rq", "a secret", cluster.path("d1"))[0] == 0

        cluster.good("put", "-", "f", stdin=b"a secret" + os.urandom(500_000))
        with open(mount.file("f"), "r+b", buffering=0) as file:
            file.write(b"redacted")
        expect(is_stored(), "the edit has kept the old block")
        cluster.good("cp", "-r", "f", "new")
        cluster.good("mv", "new", "f")
        wait_until(lambda: cluster.dfs("trash", "empty", "--yes") and not is_stored(), 30, "the secret is erased")
        expect(cluster.good("get", "f", "-").startswith(b"redacted"), "the content afterward")
        expect_output(cluster.dfs("local", "down", "--dir", cluster.dir), 0, f"dfs umount {mount.path}")
        cluster.up()


def test_local_clusters():
    def typed(program, *words, profile=""):
        return run(harness.program(program), *words,
                   env={**os.environ, "HOME": cluster.top, "XDG_DATA_HOME": cluster.top, "DFS_PROFILE": profile})

    with Cluster(data=1) as cluster:
        own = cluster.path("profile.json")
        expect_output(typed("dfs", "ls"), 2, "start a test cluster with dfs local up")
        expect_output(typed("dfs", "local", "down", profile=own), 3, f"dfs local down --dir {cluster.dir}")
        if not os.path.exists("/etc/dfs/auth.json"):
            expect_output(typed("dfs-auth", "user", "list", profile=own), 2, f"--config {cluster.path('auth.json')}")
        os.mkdir(cluster.file("dfs"))
        os.symlink(cluster.dir, cluster.file("dfs/local"))
        expect_output(typed("dfs", "ls"), 2, f"export DFS_PROFILE={cluster.file('dfs/local/profile.json')}")
        expect(typed("dfs", "local", "down", profile=own)[::2] == (0, b""), "both name the same cluster")
        expect_output(typed("dfs", "local", "down"), 0, "already stopped")
        expect_output(typed("dfs", "status", "--timeout", "1s", profile=own), 3, f"dfs local up --dir {cluster.dir}")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
