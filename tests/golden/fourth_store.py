#!/usr/bin/env python3
"""Creates fourth-store-*.tar.xz: small clusters as the programs of release 0.4 (3a34e1a1) left them.

    tests/golden/fourth_store.py PROGRAMS LIBFAKETIME [STORE...]

The arguments and requirements are those of third_store.py, but PROGRAMS must have dfs-s3 too.

Beside what that script stores, these stores have snapshots, schedules, clones, ACLs, trusted attributes, changed
replication, S3 keys and objects, and unfinished multipart uploads, each in the checkpoint and in the journal after it.
The store "local" has been mirrored to a directory and to a second cluster, which is the store "mirror". Both lack its
newest snapshot.

    mirror.tar        the directory that is a mirror, with its ACLs and hard links
    s3*.json          of the gateway, which cluster.json does not list, so that the test decides when it starts
    ...               as in third_store.py
"""

from __future__ import annotations

import os
import sys
from typing import Any

from store_maker import BLOCK, PAST, Maker, lines, main

from fourth_store import PART, STORES, UNMIRRORED, objects, snapshots, trees  # that of tests/real
from golden.third_store import ThirdMaker
from mount_acls import ACCESS, DEFAULT, SHARED, encode
from mount_rig import Mount, write
from s3_harness import Client, Response, client_of
from second_store import drop_daemons, sha256
from trace_host import Call

PAST_S = int(PAST.removesuffix("d")) * 86400


class FourthMaker(ThirdMaker):
    release = "fourth"
    mirrored = "local"  # the store that has mirrors

    def __init__(self, programs: str, faketime: str, top: str, store: str) -> None:
        super().__init__(programs, faketime, top, store)
        self.environment |= {"NO_FAKE_STAT": "1", "FAKE_UTIME": "0"}  # the mirror's files keep the times of dfs
        self.client = Client("")
        self.uploads: dict[str, dict[str, Any]] = {}  # by key
        self.remote = Maker(programs, faketime, os.path.join(top, "remote"), "mirror")
        self.remote.release, self.remote.up_options = self.release, self.up_options

    def up(self, *options: str) -> None:
        super().up(*options)
        self.client = client_of(self.dfs("local", "up", "--dir", self.dir, "--s3-listen", "127.0.0.1:0",
                                         "--bucket", "bucket", "--json"))

    def s3(self, method: str, target: str, body: bytes = b"", fields: dict[str, str] | None = None,
           status: int = 200) -> Response:
        return self.client.request(method, target, body, fields, skew_s=PAST_S).expect(status)

    def begin_upload(self, key: str) -> None:
        fields = {"content-type": "text/x-parts", "x-amz-meta-begun": key}
        [upload] = self.s3("POST", f"/bucket/{key}?uploads", fields=fields).texts("UploadId")
        self.uploads[key] = {"id": upload, "parts": {}}

    def upload_part(self, key: str, number: int, size: int) -> None:
        upload, content = self.uploads[key], lines(f"{key} {number}", size)
        reply = self.s3("PUT", f"/bucket/{key}?partNumber={number}&uploadId={upload['id']}", content)
        upload["parts"][number] = {"etag": reply.fields["etag"], "size": size, "sha256": sha256(content)}

    def preload(self, top: str) -> None:
        super().preload(top)
        self.put(f"projects/{top}/large", 1000 if "sealed" in self.store else 2 * BLOCK)  # its clone is sealed anew
        for key in (f"{top}/unfinished", f"{top}/assembled"):
            self.begin_upload(key)
            self.upload_part(key, 1, PART)
        self.upload_part(f"{top}/assembled", 2, 200)
        upload = self.uploads.pop(f"{top}/assembled")
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{part['etag']}</ETag></Part>"
                        for number, part in upload["parts"].items())
        self.s3("POST", f"/bucket/{top}/assembled?uploadId={upload['id']}",
                f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())

    def store_objects(self, top: str) -> None:
        self.s3("PUT", f"/bucket/{top}/empty")
        self.s3("PUT", f"/bucket/{top}/marker/")
        self.s3("PUT", f"/bucket/{top}/caf%C3%A9", b"an object", {
            "content-type": "text/plain", "cache-control": "no-cache", "x-amz-meta-colour": "blue",
            "x-amz-tagging": "kind=test"})
        self.s3("PUT", f"/bucket/{top}/copy", fields={"x-amz-copy-source": f"/bucket/{top}/caf%C3%A9"})
        self.upload_part(f"{top}/unfinished", 3, 300)

    def mount_all(self) -> Mount:
        os.environ.update(self.environment)
        return Mount(self, "--acl", name="all", folder=self.programs)

    def snapshot(self, name: str, *options: str) -> None:
        self.dfs("snapshot", "create", "projects", name, *options)
        if self.store == self.mirrored:
            self.dfs("mirror", "projects", self.file("mirror"), "--local")
            self.dfs("mirror", "projects", "backup", "--to-profile", self.remote.path("profile.json"))

    def take_snapshots(self, top: str) -> None:
        with self.mount_all() as mount:
            def at(name: str) -> str:
                return mount.file("projects", top, name)

            os.mkdir(at("shared"))
            os.setxattr(at("shared"), DEFAULT, encode(SHARED))
            for name in ("shared/inherits", "private", "removed", "renamed-from"):
                write(at(name), name.encode())
            os.chown(at("private"), 1234, 5678)
            os.setxattr(at("private"), ACCESS, encode("u::6,u:5001:4,g::0,m::4,o::0"))
            os.setxattr(at("private"), "trusted.origin", b"fourth")
            os.link(at("private"), at("shared/link"))
            os.symlink("private", at("symlink"))
            self.snapshot(f"{top}-before")
            self.dfs("cp", "-r", f"projects/.snapshots/{top}-before/{top}", f"clones/{top}")
            for path in (at("large"), mount.file("clones", top, "large")):
                write(path, path[-20:].encode(), "r+b")
            self.dfs("snapshot", "create", "projects", "deleted")
            os.remove(at("removed"))
            os.rename(at("renamed-from"), at("shared/renamed"))
            os.setxattr(at("private"), ACCESS, encode("u::6,g::0,g:6003:6,m::6,o::0"))
            self.dfs("snapshot", "delete", "projects", "deleted")
            self.snapshot(f"{top}-after", "--protect", "--keep", "30d")

    def work(self, top: str, calls: list[Call]) -> None:
        if top == "first":
            self.dfs("features", "enable", "acls", "--yes")
            self.dfs("config", "set", "metrics_access", "local")
            self.dfs("quota", "set", "--account", "admin", "--links", 1000)
            self.dfs("mkdir", "clones")
        self.store_objects(top)
        self.take_snapshots(top)
        self.put(f"scheduled/{top}/fewer", 100)
        self.dfs("replication", "set", 2, f"scheduled/{top}/fewer", "--wait")
        self.dfs("snapshot", "schedule", f"scheduled/{top}", "weekly", "--every", "7d", "--keep", "30d")
        super().work(top, calls)

    def described(self) -> dict[str, Any]:
        with self.mount_all() as mount:
            write(mount.file("projects/first/large"), b"newest", "r+b")
            write(mount.file("projects/added"), b"added")
            self.dfs("snapshot", "create", "projects", UNMIRRORED)
            found = trees(mount.path, self.dfs)
        self.dfs("config", "set", "mount_mode", "posix")
        assert found["projects"] == found[UNMIRRORED] != found["second-after"]
        return {**super().described(), "trees": found, "snapshots": snapshots(self.dfs), "uploads": self.uploads,
                "objects": objects(self.s3)}

    def make(self) -> None:
        if self.store != self.mirrored:
            super().make()
        else:
            os.mkdir(os.path.dirname(self.remote.dir))
            try:
                self.remote.up()
                self.remote.dfs("features", "enable", "acls")
                super().make()
                self.remote.kill(("auth", "meta", "data"))
            finally:
                self.remote.down()
            self.remote.pack()
            self.run("tar", "--xattrs", "--xattrs-include=*", "--numeric-owner", "--format=posix",
                     "-cf", self.path("mirror.tar"), "-C", self.file(""), "mirror")
        self.down()
        drop_daemons(self, "s3")


if __name__ == "__main__":
    sys.exit(main(FourthMaker, STORES, __doc__))
