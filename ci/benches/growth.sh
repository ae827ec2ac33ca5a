#!/usr/bin/env bash
# Checks that the metadata server's memory and CPU time per file rise by at most 20% from one to ten million files.
# Needs 4 GB of memory and about ten minutes.
"$BUILD_RELEASE/tests/bench/bench_meta" --growth
