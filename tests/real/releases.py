"""Builds the previous release from this repository's history, and keeps it in build/released.

Earlier releases are represented by their stores in tests/golden.
"""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import subprocess

from harness import Skipped, expect

PREVIOUS = "b0df510b322fee6eaad2d182b60ca8091cf0f7a0"
PREVIOUS_VERSION = "0.6.0"

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
KEPT = os.path.join(ROOT, "build", "released", PREVIOUS[:7])
PREVIOUS_SOURCE = os.path.join(KEPT, "source")


def current_version() -> str:
    with open(os.path.join(ROOT, "CMakeLists.txt"), encoding="utf-8") as file:
        return str(re.findall(r"^project\(dfs VERSION (\S+)", file.read(), re.MULTILINE)[0])


def cmake(*words: str) -> None:
    done = subprocess.run(["cmake", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    expect(done.returncode == 0, f"cmake {' '.join(words)}:\n{done.stdout[-4000:]}")


def previous_programs(*more_targets: str, optimized: bool = False) -> str:
    """The directory with the servers and the command line of the previous release. Skips the test if this clone lacks
    the commit. Benchmarks need an `optimized` build, which takes longer."""
    if os.environ.get("DFS_PREVIOUS_BIN"):
        return os.path.abspath(os.environ["DFS_PREVIOUS_BIN"])
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", f"{PREVIOUS}^{{commit}}"], stderr=subprocess.DEVNULL,
                      check=False).returncode != 0:
        raise Skipped(f"this clone lacks the released commit {PREVIOUS[:8]}; git fetch --unshallow brings it")
    build = os.path.join(KEPT, "optimized" if optimized else "build")
    os.makedirs(PREVIOUS_SOURCE, exist_ok=True)
    with open(os.path.join(KEPT, "build.lock"), "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # several tests may want it at once
        if not os.path.exists(os.path.join(build, "build.ninja")):
            with subprocess.Popen(["git", "-C", ROOT, "archive", PREVIOUS], stdout=subprocess.PIPE) as archive:
                subprocess.run(["tar", "-x", "-C", PREVIOUS_SOURCE], stdin=archive.stdout, check=True)
            cmake("-S", PREVIOUS_SOURCE, "-B", build, "-G", "Ninja",
                  f"-DCMAKE_BUILD_TYPE={'Release' if optimized else 'Debug'}", "-DCMAKE_C_FLAGS_DEBUG=-O0",
                  "-DDFS_WERROR=OFF", "-DDFS_BUILD_TESTS=OFF", "-DDFS_BUILD_SIM=OFF", "-DCMAKE_C_COMPILER=gcc",
                  f"-DCMAKE_C_COMPILER_LAUNCHER={shutil.which('ccache') or ''}")
        cmake("--build", build, "--target", "dfs", "dfs-auth", "dfs-data", "dfs-meta", *more_targets)
    return os.path.join(build, "bin")


def previous_packages() -> str:
    """The directory with the client, server, mount and S3 packages of the previous release."""
    packaged = ("dfs", "dfs-auth", "dfs-meta", "dfs-data", "dfs-control", "mount.dfs", "dfs-s3")
    build = os.path.dirname(previous_programs(*(f"{name}-manual" for name in packaged)))
    packages = os.path.join(os.path.dirname(build), "packages")
    with open(f"{build}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(packages):
            cmake("-E", "chdir", build, "cpack", "-G", "DEB", "-B", f"{packages}.new",
                  "-D", "CPACK_COMPONENTS_ALL=dfs-client;dfs-server;dfs-mount;dfs-s3")
            os.rename(f"{packages}.new", packages)
    return packages
