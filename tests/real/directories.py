#!/usr/bin/env python3
"""Each server is started on directories that are not its own. It ends with one sentence that says what to do, and leaves them as they were."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Callable

import harness
from harness import NEVER_EVICTS, Cluster, expect, program

COVERS = ["apps/common/daemon/data_dir.*", "apps/common/daemon/daemon.*", "net_real/disk*"]
TIER = "gate"

SERVERS = ("auth", "meta", "d1")

# The contents of the directory, the exit code of every server, and the message of each.
Case = tuple[str, Callable[[str, str], None], int, dict[str, str]]


def files(folder: str) -> list[tuple[str, int]]:
    return sorted((name, os.path.getsize(os.path.join(folder, name))) for name in os.listdir(folder)) if os.path.isdir(folder) else []


def start(cluster: Cluster, name: str, *options: str) -> tuple[int, str]:
    """Exit code and output of a server that is to end by itself."""
    done = subprocess.run([program(f"dfs-{cluster.daemons()[name]['role']}"), "--config", cluster.path(f"{name}.json"), *options],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=harness.PATIENCE_S, check=False)
    return done.returncode, done.stdout.decode()


def test_directories_of_others() -> None:
    with Cluster(data=3, config=(NEVER_EVICTS,)) as cluster, Cluster(data=3, config=(NEVER_EVICTS,)) as other:
        cluster.good("put", "-", "file", stdin=b"file")
        for each in (cluster, other):
            each.good("local", "down", "--dir", each.dir)
        behind = dict(zip(SERVERS, ("meta", "d1", "auth")))

        def empty(folder: str, _name: str) -> None:
            os.mkdir(folder)

        def lost_and_found(folder: str, _name: str) -> None:
            os.makedirs(os.path.join(folder, "lost+found"))

        def somebodys(folder: str, _name: str) -> None:
            os.mkdir(folder)
            with open(os.path.join(folder, "letter.txt"), "w", encoding="utf-8") as file:
                file.write("Dear Ann")

        cases: tuple[Case, ...] = (
            ("somebody's", somebodys, 2, dict.fromkeys(SERVERS, "letter")),
            ("missing", lambda folder, name: None, 2, dict.fromkeys(SERVERS, "mount")),
            ("empty", empty, 2, dict.fromkeys(SERVERS, "mount")),
            ("lost+found", lost_and_found, 2, dict.fromkeys(SERVERS, "mount")),
            ("another role's", lambda folder, name: shutil.copytree(cluster.path(behind[name]), folder) and None, 3,
             {"auth": "belongs to a metadata server", "meta": "belongs to a data server", "d1": "belongs to an auth server"}),
            ("another cluster's", lambda folder, name: shutil.copytree(other.path(name), folder) and None, 3, dict.fromkeys(SERVERS, "cluster")),
        )
        for what, make, code, words in cases:
            for name in SERVERS:
                folder = cluster.file(f"{what} {name}")
                make(folder, name)
                before = files(folder)
                cluster.set(name, "data_dir", folder)
                got, said = start(cluster, name, "--check-config")
                expect(got == code and words[name] in said, f"--check-config of {name} on {what} directory: exit {got}: {said}")
                got, said = start(cluster, name)
                expect(got == code and words[name] in said, f"{name} on {what} directory: exit {got}: {said}")
                expect(files(folder) == before and os.path.exists(folder) == (what != "missing"), f"{name} on {what} directory has written there: {files(folder)}")
                if code == 3:
                    got, said = start(cluster, name, "--fresh-store")
                    expect(got == code and files(folder) == before, f"{name} on {what} directory with --fresh-store: exit {got}: {said}")
                cluster.set(name, "data_dir", name)
        cluster.up()
        expect(cluster.good("get", "file", "-") == b"file", "on their own directories all servers go on")


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
