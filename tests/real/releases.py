"""Builds released versions from this repository's history, and keeps them in build/released."""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import subprocess

from harness import expect

FIRST = "80d0c8f8b8f829e278ee5615f6d7b50f9891aaab"
SECOND = "74427e82310da5aace8e1dc3b5b0da89500cab9d"
THIRD = "825c8e74067076feef9c23d6a18cdaf434eb9825"
FOURTH = "3a34e1a10803310113f201e829af8e71775a48d8"
FIFTH = "c4fef269ade0b4068c91ec3745a2f4de317327b9"
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# The releases were written for compilers that cleared whole unions.
CLEAR_UNIONS = "-fzero-init-padding-bits=all"

# The numbers that the manual gives them.
NUMBERS = {FIRST: "0.1", SECOND: "0.2", THIRD: "0.3", FOURTH: "0.4.0", FIFTH: "0.5.0"}


def current_version() -> str:
    with open(os.path.join(ROOT, "CMakeLists.txt"), encoding="utf-8") as file:
        return str(re.findall(r"^project\(dfs VERSION (\S+)", file.read(), re.MULTILINE)[0])


def old_source(commit: str) -> str:
    return os.path.join(ROOT, "build", "released", commit[:7], "source")


def cmake(*words: str) -> None:
    done = subprocess.run(["cmake", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    expect(done.returncode == 0, f"cmake {' '.join(words)}:\n{done.stdout[-4000:]}")


def old_programs(commit: str, *more_targets: str, optimized: bool = False) -> str | None:
    """The directory with the servers and the command line of a release, or None if this clone lacks the commit.
    Benchmarks need an `optimized` build, which takes longer."""
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", f"{commit}^{{commit}}"], stderr=subprocess.DEVNULL,
                      check=False).returncode != 0:
        return None
    source = old_source(commit)
    build = os.path.join(os.path.dirname(source), "optimized" if optimized else "build")
    os.makedirs(source, exist_ok=True)
    with open(os.path.join(os.path.dirname(source), "build.lock"), "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # several tests may want this release at once
        if not os.path.exists(os.path.join(build, "build.ninja")):
            with subprocess.Popen(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE) as archive:
                subprocess.run(["tar", "-x", "-C", source], stdin=archive.stdout, check=True)
            cmake("-S", source, "-B", build, "-G", "Ninja", f"-DCMAKE_BUILD_TYPE={'Release' if optimized else 'Debug'}",
                  "-DCMAKE_C_FLAGS_DEBUG=-O0", "-DDFS_WERROR=OFF", "-DDFS_BUILD_TESTS=OFF", "-DDFS_BUILD_SIM=OFF",
                  "-DCMAKE_C_COMPILER=gcc", f"-DCMAKE_C_FLAGS={CLEAR_UNIONS}",
                  f"-DCMAKE_C_COMPILER_LAUNCHER={shutil.which('ccache') or ''}")
        cmake("--build", build, "--target", "dfs", "dfs-auth", "dfs-data", "dfs-meta", *more_targets)
    return os.path.join(build, "bin")


def old_packages(commit: str) -> str | None:
    """The directory with the client, server, mount and S3 packages of a release, or None if this clone lacks it."""
    packaged = ("dfs", "dfs-auth", "dfs-meta", "dfs-data", "dfs-control", "mount.dfs", "dfs-s3")
    programs = old_programs(commit, *(f"{name}-manual" for name in packaged))
    if not programs:
        return None
    build = os.path.dirname(programs)
    packages = os.path.join(os.path.dirname(build), "packages")
    with open(f"{build}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(packages):
            cmake("-E", "chdir", build, "cpack", "-G", "DEB", "-B", f"{packages}.new",
                  "-D", "CPACK_COMPONENTS_ALL=dfs-client;dfs-server;dfs-mount;dfs-s3")
            os.rename(f"{packages}.new", packages)
    return packages
