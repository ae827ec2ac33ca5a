#!/usr/bin/env python3
"""Begins simulations on the stores of earlier releases, so that each migration meets crashes and power failures.

    tests/golden/simulated_stores.py DFS_SIM [SEEDS [ARCHIVE]]      by default, seeds 1..6 on all archives

Each run reads back every version of which the release that made the store has recorded a digest.
"""

from __future__ import annotations

import glob
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
PROGRAM = os.path.abspath(sys.argv[1])
SEEDS = sys.argv[2] if len(sys.argv) > 2 else "1..6"

# The others keep their journal in etcd, or are backups and mirrors.
ARCHIVES = [os.path.join(HERE, "first-store.tar.xz"), *sorted(glob.glob(os.path.join(HERE, "*-store-local*.tar.xz")))]

# These continue what the seeded crashes before time 0 have begun.
FAULTS = [{"at": {"between": ["0s", "50ms"]}, "crash": "meta", "for": "100ms"},
          {"at": {"between": ["1s", "3s"]}, "crash": "d1", "for": "100ms"},
          {"at": {"between": ["3s", "4s"]}, "crash": "meta", "for": "100ms"}]
WORKLOAD = [{"at": "1ms", "client": "c1", "put": "new-small", "size": "1KB"},
            {"at": "2s", "client": "c1", "put": "new-large", "size": "300KB"}]


def manifest_of(store: str) -> list[dict[str, Any]]:
    """Each version by its number, and each current one also by its path alone."""
    with open(os.path.join(store, "expected.json"), encoding="utf-8") as file:
        expected = json.load(file)
    if "digests" in expected:
        digests = {int(number): (path, digest) for path, versions in expected["digests"].items()
                   for number, digest in versions.items()}
        current = expected["listing"]
    else:
        files = expected.get("files") or expected["last"]
        digests = {int(number): (one["stat"]["path"], one["sha256"]) for number, one in files["versions"].items()}
        current = [entry for entry in files["entries"].values() if entry["kind"] == "file"]
    numbers = {entry["version"] for entry in current}
    return [*({"path": entry["path"], "sha256": digests[entry["version"]][1]} for entry in current),
            *({"path": path, "version": number, "sha256": digest} for number, (path, digest) in digests.items()
              if number not in numbers)]


def sweep(store: str, manifest: object, seeds: str, **changes: Any) -> subprocess.CompletedProcess[str]:
    holds = {"store": store, "manifest": f"{store}.manifest.json"}
    scenario = {"dfs_scenario": 1, "duration": "5s", "cluster": {"data": 3, "clients": 1, "holds": holds},
                "workload": WORKLOAD, "faults": FAULTS}
    scenario["cluster"].update(changes)
    for name, value in ((holds["manifest"], manifest), (f"{store}.json", scenario)):
        with open(name, "w", encoding="utf-8") as file:
            json.dump(value, file, indent=1)
    return subprocess.run([PROGRAM, "sweep", f"{store}.json", "--seeds", seeds], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)


def expect(done: subprocess.CompletedProcess[str], code: int, words: str) -> None:
    if done.returncode != code or words not in done.stdout:
        sys.exit(f"expected exit code {code} and \"{words}\", but got {done.returncode}:\n{done.stdout}")


def check_mistakes(store: str) -> None:
    manifest = manifest_of(store)
    expect(sweep(store, [*manifest, {**manifest[0], "sha256": 64 * "0"}], "1"), 1, "has other content")
    expect(sweep(store, [{**manifest[0], "path": "absent"}], "1"), 1, "cannot be read")
    expect(sweep(store, [], "1"), 2, "must list objects")
    expect(sweep(store, manifest, "1", data=4), 2, "set \"data\": 3")


def main() -> None:
    for archive in [os.path.join(HERE, name) for name in sys.argv[3:]] or ARCHIVES:
        with tempfile.TemporaryDirectory() as top:
            with tarfile.open(archive) as packed:
                packed.extractall(top)
            for store in sorted(os.path.dirname(name) for name in glob.glob(f"{top}/*/expected.json")):
                manifest = manifest_of(store)
                print(f"{os.path.basename(archive)}, {os.path.basename(store)}: {len(manifest)} versions", flush=True)
                expect(sweep(store, manifest, SEEDS), 0, " 0 failed")
            if archive == ARCHIVES[0]:
                check_mistakes(store)


main()
