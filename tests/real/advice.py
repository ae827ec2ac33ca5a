#!/usr/bin/env python3
"""The commands that dfs tells its user to run work as they are printed."""

from __future__ import annotations

import os
import signal
import stat
import sys

import harness
from harness import Cluster, expect, program, run
from trees_rig import make, need_root

COVERS = ["apps/cli/cli.c", "apps/cli/files/cmd_rm.c", "apps/cli/transfer/tree_options.c", "apps/common/os/shell.*",
          "apps/mount/connect.c"]
TIER = "gate"

NAMES = ("-old", "my dir", "-it's $HOME")


def follow(cluster: Cluster, said: bytes, lead: str, zone: str = "UTC0") -> None:
    """Gives the rest of the line after `lead` to a shell."""
    command = said.decode().partition(lead)[2].partition("\n")[0]
    code, _, err = run("sh", "-c", command, env={"DFS_PROFILE": cluster.path("profile.json"), "TZ": zone,
                                                 "PATH": f"{harness.BIN}:{os.environ['PATH']}"})
    expect(command.startswith("dfs ") and code == 0, f"{said!r}: exit {code}: {err!r}")


def test_undo_of_a_removal() -> None:
    """Another zone stands for the repeated hour when summer time ends."""
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        for name in NAMES:
            cluster.good("put", "-", f"/{name}/file", stdin=b"kept")
            _, said, _ = run(program("dfs"), "rm", "-r", "--yes", "--", name,
                             env={"DFS_PROFILE": cluster.path("profile.json"), "TZ": "EAST-5:30"})
            follow(cluster, said, "to undo: ", zone="WEST+3")
            expect(cluster.good("get", f"/{name}/file", "-") == b"kept", f"{name} is not restored")


def test_times_with_zones() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        cluster.good("touch", "file")
        for time in ("2027-01-04T01:00:00Z", "2027-01-04 02:00:00+01:00", "2027-01-03 21:30 -0330",
                     "2027-01-04 03:00:00.000+02"):
            cluster.good("touch", "--date", time, "file")
            cluster.good("get", "-r", "--archive", "file", cluster.top)
            found = os.stat(cluster.file("file")).st_mtime
            expect(found == 1_799_024_400, f"{time} is {found}")
        for time in ("2027-01-04Z", "2027-01-04 01:00:00+25:00", "2027-01-04 01:00:00 CET", "2027-02-31 01:00:00Z"):
            cluster.bad(2, "invalid time", "touch", "--date", time, "file")


def test_missing_directory_of_a_mount() -> None:
    if not os.access("/dev/fuse", os.R_OK | os.W_OK):
        raise harness.Skipped("no /dev/fuse")
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        os.mkdir(cluster.file("mnt"))
        for name in NAMES:
            _, _, said = cluster.dfs("mount", f"--path={name}", "--cache", cluster.file("cache"), cluster.file("mnt"))
            follow(cluster, said, "create it with: ")
        listed = cluster.good("ls").decode().splitlines()
        expect(listed == sorted(f"{name}/" for name in NAMES), f"the directories are {listed}")


def test_verdict_despite_a_device() -> None:
    need_root()
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        source = make(cluster.file("source"), {"file": b"same"})
        os.mknod(f"{source}/null", stat.S_IFCHR | 0o600, os.makedev(1, 3))
        expect(cluster.dfs("put", "-r", source, "copy")[0] == 1, "the import skips the device")
        for verdict in (b"have 0 differences", b"have 1 difference\n"):
            code, out, _ = cluster.dfs("put", "-r", "--verify", source, "copy")
            expect(code == 3 and b"1 could not be compared" in out and verdict in out, f"exit {code}: {out!r}")
            make(source, {"new": b"new"})


def test_hung_auth_server() -> None:
    with Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster:
        os.kill(cluster.pid("auth"), signal.SIGSTOP)
        try:
            cluster.bad(3, "does not respond", "login", "admin", "--cluster", cluster.setting("auth", "listen"),
                        "--fingerprint", "0" * 64, profile=cluster.file("new.json"), stdin=b"password")
        finally:
            os.kill(cluster.pid("auth"), signal.SIGCONT)


def test_ambiguous_option() -> None:
    code, _, err = run(program("dfs"), "get", "--ver", "1", "a", "b")
    expect(code == 2 and b"ambiguous; write --version or --verify" in err, err)


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
