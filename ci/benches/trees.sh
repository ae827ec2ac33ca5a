#!/usr/bin/env bash
# The speed of dfs put -r and get -r against release 0.4, and the memory that copying a million names needs.
# Fails if a goal is missed.
set -euo pipefail
released=$(PYTHONPATH=tests/real python3 -c '
import releases
print(releases.old_programs(releases.FOURTH, optimized=True) or "")')
[ -n "$released" ] || { echo "this checkout lacks release 0.4; git fetch --unshallow brings it" >&2; exit 1; }
worst=0
python3 ci/benches/trees.py speed "$released" || worst=1
python3 ci/benches/trees.py memory || worst=1
exit $worst
