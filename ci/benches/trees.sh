#!/usr/bin/env bash
# The speed of dfs put -r and get -r against the previous release, and the memory that copying a million names needs.
# Fails if a goal is missed.
set -euo pipefail
released=$(PYTHONPATH=tests/real python3 -c '
import releases
print(releases.previous_programs(optimized=True))')
worst=0
python3 ci/benches/trees.py speed "$released" || worst=1
python3 ci/benches/trees.py memory || worst=1
exit $worst
