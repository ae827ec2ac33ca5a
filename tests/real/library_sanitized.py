#!/usr/bin/env python3
"""Sixteen threads call all functions of a libdfs that was built with sanitizers, in the folder BUILD_ASAN."""

import os
import sys

import harness
from harness import Cluster
from library import CALLS, EXAMPLES, THREADS, good, write_names

BUILD = os.environ.get("BUILD_ASAN", os.path.join("build", "ci", "asan"))
SANITIZERS = os.environ.get("SANITIZERS", "address,undefined")


def test_threads():
    with Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster:
        header = os.path.dirname(EXAMPLES)
        program = cluster.file("calls")
        libraries = [flag for flag in good("pkg-config", "--static", "--libs-only-l", os.path.join(BUILD, "apps", "lib", "dfs.pc")).split() if flag != "-ldfs"]
        write_names(cluster, os.path.join(header, "dfs.h"))
        good("clang-22", "-g", f"-fsanitize={SANITIZERS}", "-I", header, "-I", cluster.top, CALLS, "-o", program, os.path.join(BUILD, "lib", "libdfs.a"), *libraries)
        good("setarch", "-R", program, "all", THREADS, env={"DFS_PROFILE": cluster.path("profile.json")})


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
