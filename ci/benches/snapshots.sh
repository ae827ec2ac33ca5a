#!/usr/bin/env bash
# What snapshots and clones cost the metadata server, and the traffic of a diff and of a mirror.
# Fails if a goal is missed.
set -uo pipefail
worst=0
"$BUILD_RELEASE/tests/bench/bench_snapshots" || worst=1
python3 ci/benches/snapshots.py || worst=1
exit $worst
