#!/usr/bin/env bash
# What the rehearsals of a restart cost an idle cluster with a million files. Fails if a goal is missed.
set -euo pipefail
export DFS_BIN=$BUILD_RELEASE/bin PYTHONPATH=tests/real
released=$(python3 -c '
import releases
print(releases.old_programs(releases.FOURTH, "dfs-control", optimized=True) or "")')
[ -n "$released" ] || { echo "this checkout lacks release 0.4; git fetch --unshallow brings it" >&2; exit 1; }
exec python3 tests/bench/rehearsal_cost.py "$released"
