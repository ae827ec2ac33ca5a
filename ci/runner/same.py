"""ci/check --same: compares the simulator's trace hashes with those of another commit."""

from __future__ import annotations

import concurrent.futures
import glob
import hashlib
import io
import json
import os
import subprocess
import sys
import tarfile

import change
from change import ROOT
from schedule import CORES, WORK

SWARM_SEEDS = 200
FOLDER = os.path.join(WORK, "same")
INPUTS = ("CMakeLists.txt", "core", "net_sim", "sim", "apps/options")  # all that a run depends on


def call(*command: str) -> None:
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{done.stdout[-4000:]}\n{' '.join(command)} failed")


def base_files(base: str) -> dict[str, bytes]:
    archive = subprocess.check_output(["git", "archive", base], cwd=ROOT)
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {member.name: file.read() for member in tar if member.isfile() and (file := tar.extractfile(member))}


def read(path: str) -> bytes | None:
    if not os.path.isfile(path):
        return None
    with open(path, "rb") as file:
        return file.read()


def cache_of(contents: dict[str, bytes]) -> str:
    """The file for the hashes of these sources. It is named by content, so a commit inherits that of its work tree."""
    digest = hashlib.sha256(str(SWARM_SEEDS).encode())
    for path in sorted(path for path in contents if path.startswith(INPUTS) and not path.endswith(".md")):
        digest.update(os.fsencode(path) + hashlib.sha256(contents[path]).digest())
    return os.path.join(FOLDER, f"{digest.hexdigest()[:32]}.json")


def build_base(contents: dict[str, bytes]) -> tuple[str, str]:
    """The source directory and dfs-sim of the base. Unchanged files keep their times, so the next base builds fast."""
    source, build = os.path.join(FOLDER, "source"), os.path.join(FOLDER, "build")
    for path in glob.glob("**/*", root_dir=source, recursive=True):
        if path not in contents and os.path.isfile(os.path.join(source, path)):
            os.remove(os.path.join(source, path))
    for path, content in contents.items():
        target = os.path.join(source, path)
        if read(target) != content:
            os.makedirs(os.path.dirname(target), exist_ok=True)
            with open(target, "wb") as file:
                file.write(content)
    call("cmake", "-S", source, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-O1",
         "-DDFS_BUILD_TESTS=OFF", "-DDFS_BUILD_APPS=OFF", "-DDFS_WERROR=OFF")
    call("cmake", "--build", build, "--target", "dfs-sim")
    return source, os.path.join(build, "bin", "dfs-sim")


def hashes(source: str, sim: str, cache: str) -> dict[str, str]:
    """Trace hash and verdict of each run, by its arguments."""
    def one(run: str) -> str:
        done = subprocess.run([sim, "run", *run.rsplit(" ", 2), "--json"], cwd=source, capture_output=True, check=False)
        try:
            result = json.loads(done.stdout)
            return f"{result['trace_hash']} {result['verdict']}"
        except (ValueError, KeyError):
            sys.exit(f"{sim} run {run}: exit {done.returncode}: {done.stderr.decode(errors='replace')}")

    scenarios = sorted(glob.glob("sim/scenarios/**/*.json", root_dir=source, recursive=True))
    runs = [f"{path} --seed 1" for path in scenarios]
    runs += [f"swarm --seed {seed}" for seed in range(1, SWARM_SEEDS + 1)]
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        found = dict(zip(runs, pool.map(one, runs)))
    os.makedirs(FOLDER, exist_ok=True)
    with open(f"{cache}.new", "w", encoding="utf-8") as file:
        json.dump(found, file)
    os.rename(f"{cache}.new", cache)
    return found


def compare(base: str) -> int:
    before = base_files(base)
    names = change.paths("ls-files") | change.untracked()
    now = {path: content for path in names if (content := read(os.path.join(ROOT, path))) is not None}
    if cache_of(before) == cache_of(now):
        print(f"no source of the simulator or of core has changed since {base[:8]}")
        return 0
    print("running the work tree", flush=True)
    call("ci/build", "release", "dfs-sim")
    new = hashes(ROOT, os.path.join(ROOT, "build", "release", "bin", "dfs-sim"), cache_of(now))
    if (cached := read(cache_of(before))) is not None:
        old = json.loads(cached)
    else:
        print(f"building and running {base[:8]}", flush=True)
        old = hashes(*build_base(before), cache_of(before))
    different = [run for run in old if new.get(run) != old[run]]
    for run in different[:10]:
        print(f"{run}: was {old[run]}, is {new.get(run, 'gone')}")
    if first := next((run for run in different if run in new), None):
        other = os.path.relpath(build_base(before)[1], ROOT)
        print(f"the first different event: build/release/bin/dfs-sim diverge {first} --against {other}")
    print(f"{len(old) - len(different)} of {len(old)} runs have the same trace hash as at {base[:8]}")
    return 1 if different else 0
