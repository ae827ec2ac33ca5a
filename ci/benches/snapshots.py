#!/usr/bin/env python3
"""The traffic of dfs snapshot diff and dfs mirror, on real clusters of this host.

    ci/benches/snapshots.py [--bin DIR] [--directories N]

Goals: a diff of one change among 1,000 directories of 1,000 files, 20 requests; a mirror of a 4 KiB edit in 1 GB, or
of its rename, 1 MB. The servers' metrics give the counts, which include the cluster's own traffic during the command.
"""

from __future__ import annotations

import argparse
import json
import os
import pathlib
import random
import sys
import tempfile
import urllib.request

from takeover import Cluster

FILES = 1000  # in each directory
MB = 1_000_000
FILE_BYTES = 1000 * MB


def report(measure: str, value: int, goal: int) -> bool:
    print(f"{measure}: {value:,} (goal: at most {goal:,}){'' if value <= goal else '  MISSED'}", flush=True)
    return value <= goal


def total(cluster: Cluster, metric: str) -> int:
    """The sum of a metric over all daemons."""
    values = []
    for daemon in json.loads((cluster.dir / "cluster.json").read_text())["daemons"]:
        address = json.loads((cluster.dir / f"{daemon['name']}.json").read_text())["http"]
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=30) as page:
            values += [int(line.split()[1]) for line in page.read().decode().splitlines() if line.startswith(metric)]
    return sum(values)


def diff(cluster: Cluster, top: pathlib.Path, directories: int) -> bool:
    files = top / "files"
    files.mkdir()
    for number in range(FILES):
        (files / str(number)).touch()
    for number in range(directories):
        cluster.run("put", "-r", f"{files}/.", f"tree/{number}")
    cluster.run("snapshot", "create", "tree", "before")
    (files / "0").write_text("changed")
    changed = f"{directories // 2}/{FILES // 2}"
    cluster.run("put", files / "0", f"tree/{changed}")
    cluster.run("snapshot", "create", "tree", "after")
    before = total(cluster, "dfs_meta_messages_total")
    found = cluster.run("snapshot", "diff", "tree", "before", "after")
    used = total(cluster, "dfs_meta_messages_total") - before
    if found != f"M {changed}\n":
        raise SystemExit(f"wrong diff: {found}")
    return report(f"requests for a diff of one change among {directories * FILES:,} files", used, 20)


def mirror(cluster: Cluster, second: Cluster, top: pathlib.Path) -> bool:
    targets = {"a local directory": (str(top / "copy"), "--local"),
               "a cluster": ("copy", "--to-profile", second.environment["DFS_PROFILE"])}

    def transferred(name: str) -> dict[str, int]:
        cluster.run("snapshot", "create", "data", name)
        sent = {}
        for kind, words in targets.items():
            before = total(cluster, "dfs_host_sent_bytes_total")
            cluster.run("mirror", "data", *words)
            sent[kind] = total(cluster, "dfs_host_sent_bytes_total") - before
        return sent

    draw = random.Random(1)
    with open(top / "large", "wb") as file:
        for _ in range(FILE_BYTES // MB):
            file.write(draw.randbytes(MB))
    cluster.run("put", top / "large", "data/large")
    transferred("first")
    mount = top / "mount"
    mount.mkdir()
    cluster.run("mount", mount)
    try:
        with open(mount / "data/large", "r+b") as file:
            file.seek(FILE_BYTES // 2 + 1)
            file.write(draw.randbytes(4096))
        figures = {"a 4 KiB edit": transferred("edit")}
        os.renames(mount / "data/large", mount / "data/moved/large")
        figures["a rename"] = transferred("rename")
    finally:
        cluster.run("umount", mount)
    for words in targets.values():
        cluster.run("mirror", "data", *words, "--verify")
    return all([report(f"bytes to mirror {change} of a 1 GB file to {kind}", value, MB)
                for change, values in figures.items() for kind, value in values.items()])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path,
                        default=pathlib.Path(os.environ.get("BUILD_RELEASE", "build/release"), "bin"))
    parser.add_argument("--directories", type=int, default=1000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dfs-snapshots-") as scratch:
        top = pathlib.Path(scratch)
        (top / "second").mkdir()
        with Cluster(options.bin, top, 1) as cluster, Cluster(options.bin, top / "second", 1) as second:
            met = [mirror(cluster, second, top), diff(cluster, top, options.directories)]
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
