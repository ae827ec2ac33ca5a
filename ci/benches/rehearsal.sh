#!/usr/bin/env bash
# What the rehearsals of a restart cost an idle cluster with a million files. Fails if a goal is missed.
set -euo pipefail
export DFS_BIN=$BUILD_RELEASE/bin PYTHONPATH=tests/real
exec python3 tests/bench/rehearsal_cost.py
