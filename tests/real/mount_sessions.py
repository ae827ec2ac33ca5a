#!/usr/bin/env python3
"""What an operator sees of mounts: dfs sessions."""

from __future__ import annotations

import fcntl
import json
import os
import sys

import harness
from harness import Cluster, expect, wait_until
from mount_rig import Mount, skip_without_fuse, write
from status_page import page_json, page_token
from trace_host import Host

COVERS = ["apps/cli/admin/cmd_sessions.c", "core/meta/admin/sessions_page.c", "core/meta/admin/checks.c"]
TIER = "gate"

# More than one page of the reply.
LOCKED_FILES = 40


def open_files(cluster: Cluster) -> list[str]:
    return sorted(file["path"] for file in cluster.json("sessions", "--files")[0]["files"] if file["path"] != "new")


def test_listing() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        expect(cluster.json("sessions") == [] and b"no sessions" in cluster.good("sessions"), "a new cluster")
        with Mount(cluster, "--no-posix") as mount, Host() as host:  # only this mode reserves names
            for number in range(LOCKED_FILES):
                write(mount.file(f"f{number}"), b"1")
            files = [open(mount.file(f"f{number}"), "r+b") for number in range(LOCKED_FILES)]
            try:
                for file in files:
                    fcntl.flock(file, fcntl.LOCK_EX)
                host.run({"call": "open", "handle": 1, "path": mount.file("new"), "flags": "WRONLY|CREAT|EXCL",
                          "commit": None})
                (session,) = cluster.json("sessions")
                holds = {hold["path"]: hold for hold in session["holds"]}
                table = cluster.good("sessions").decode()
                wait_until(lambda: open_files(cluster) == sorted(set(holds) - {"new"}), 20, "the open files are listed")
                expect(b"f1: open" in cluster.good("sessions", "--files"), "the table lists open files")
                expect("admin" not in json.dumps(page_json(cluster)), "the public status page names the account")
                (shown,) = page_json(cluster, token=page_token(cluster))["sessions"]
                expect((shown["account"], shown["locked_files"]) == ("admin", LOCKED_FILES), f"the page has {shown}")
            finally:
                for file in files:
                    file.close()
            expect((session["account"], session["kind"]) == ("admin", "mount"), f"the session is {session}")
            expect(len(holds) == LOCKED_FILES + 1 and holds["new"]["reserved"], f"it holds {sorted(holds)}")
            expect(holds["f1"]["first_lock"] == {"class": "flock", "type": "exclusive", "first": 0, "last": None},
                   f"f1 has {holds['f1']}")
            for words in (str(session["id"]), "f1: exclusive flock lock", "new: name reserved"):
                expect(words in table, f"{words} is missing in {table}")


def test_killed_mount() -> None:
    """A new mount takes its place at once, although the kernel has cached its root. Its session remains."""
    with Cluster(data=1, config=["replication=1"]) as cluster, Mount(cluster) as mount:
        os.mkdir(mount.file("d"))
        os.stat(mount.path)
        mount.kill()
        mount.start()
        os.rmdir(mount.file("d"))
        expect(len(cluster.json("sessions")) == 2, f"the sessions are {cluster.json('sessions')}")


def test_bad_input() -> None:
    with Cluster(data=1) as cluster:
        for words in (["end"], ["end", "--yes", "0"], ["end", "--yes", "1x"], ["end", "--yes", "9" * 30], ["ned", "1"],
                      ["end", "1"]):
            code, _, err = cluster.dfs("sessions", *words)
            expect(code == 2, f"dfs sessions {words}: exit {code}: {err.decode()}")
        cluster.bad(3, "NOT_FOUND", "sessions", "end", "--yes", "1")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
