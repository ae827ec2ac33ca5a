#!/usr/bin/env python3
"""mount.dfs --env-file, as dfs-mount@.service runs it: root takes nothing from a file that another user can change."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import sys

import harness
from harness import Cluster, expect, program, run
from mount_rig import Mount, skip_without_fuse

COVERS = ["apps/mount/env_file.*", "apps/mount/main.c", "apps/mount/options.*", "apps/common/os/file.*",
          "apps/common/os/password.*", "apps/lib/profile.*", "apps/packages/dfs-mount@.service"]
TIER = "gate"

OTHER_USER = 1234


def etc_of_a_server(cluster: Cluster) -> pathlib.Path:
    """A directory of another user with files of root: profile.json, the four files that it names, and mount.env."""
    if os.geteuid() != 0:
        raise harness.Skipped("the unit runs as root")
    etc = pathlib.Path(cluster.file("etc"))
    etc.mkdir()
    os.chown(etc, OTHER_USER, OTHER_USER)
    profile = json.loads(pathlib.Path(cluster.path("profile.json")).read_text())
    for key in ("ca", "certificate", "key", "password_file"):
        shutil.copy(cluster.path(profile[key]), etc / key)
    profile = {**{key: profile[key] for key in ("auth", "metadata", "user")},
               **{key: key for key in ("ca", "certificate", "key", "password_file")}}
    (etc / "profile.json").write_text(json.dumps(profile))
    (etc / "mount.env").write_text(f"DFS_PROFILE={etc}/profile.json\n")
    for path in etc.iterdir():
        path.chmod(0o600)
    return etc


def test_options_are_read_as_systemd_reads_them() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        etc = etc_of_a_server(cluster)
        cluster.good("put", "-", "my albums/x", stdin=b"1")
        for text in ('OPTIONS=--path "my albums" --uid 77',
                     '\ufeffexport OPTIONS=--path "my albums" --uid 77',
                     "# it's a comment\n OPTIONS=\"'my albums' \\\n -o uid=77\" "):
            (etc / "mount.env").write_text(f"{text}\r\nDFS_PROFILE={etc}/profile.json\n")
            with Mount(cluster, "--env-file", etc / "mount.env", profile="/nonexistent") as mount:
                seen = os.listdir(mount.path), os.stat(mount.path).st_uid
                expect(seen == (["x"], 77), f"{text}: the mount shows {seen}")
        (etc / "mount.env").write_text("the albums - for now\nMOUNT_OPTIONS=ro\nOPTIONS=--nope\nOPTIONS=\n")
        with Mount(cluster, "--env-file", etc / "mount.env", profile=str(etc / "profile.json")) as mount:
            expect(all(words in mount.log() for words in ("ignoring", "did you mean", "only the last line")),
                   f"no warnings: {mount.log()}")
        with Mount(cluster, "--env-file", etc / "missing.env", profile=str(etc / "profile.json")) as mount:
            expect(os.listdir(mount.path) == ["my albums"], "without the file, all of the cluster is mounted")


def test_files_of_other_users_are_refused() -> None:
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        etc = etc_of_a_server(cluster)
        place = cluster.file("mnt")
        os.mkdir(place)

        def refused(path: pathlib.Path, how: str) -> None:
            code, _, err = run(program("mount.dfs"), "--env-file", etc / "mount.env", "--cache", cluster.file("cache"),
                               place)
            if code == 0:
                run(program("dfs"), "umount", place)
            expect(code == 2 and path.name in err.decode(), f"{path.name} {how}: exit {code}: {err.decode()}")

        for path in sorted(etc.iterdir()):
            os.chown(path, OTHER_USER, 0)
            refused(path, "of another user")
            os.chown(path, 0, 0)
            path.chmod(0o620)
            refused(path, "that a group may write")
            path.chmod(0o600)
            elsewhere = path.rename(cluster.file("elsewhere"))
            path.symlink_to(elsewhere)
            refused(path, "as a link")
            path.unlink()
            os.mkfifo(path)
            os.chown(path, OTHER_USER, 0)
            refused(path, "as a FIFO")
            elsewhere.rename(path)
        (etc / "mount.env").write_text('OPTIONS=--path "albums\n')
        refused(etc / "mount.env", "with an open quote")
        (etc / "mount.env").write_text("OPTIONS=--nope\n")
        refused(etc / "mount.env", "with an unknown option")
        for text in ("OPTIONS=-r\n--path albums", "OPTIONS+=--path albums", "MOUNT_OPTIONS='--path albums'", "-r"):
            (etc / "mount.env").write_text(f"{text}\nDFS_PROFILE={etc}/profile.json\n")
            refused(etc / "mount.env", f"with {text}")
        (etc / "mount.env").write_text("OPTIONS=-r\n", encoding="utf-16")
        refused(etc / "mount.env", "in UTF-16")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
