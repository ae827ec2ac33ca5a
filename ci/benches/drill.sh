#!/usr/bin/env bash
# How well dfs-sim drill predicts a real cluster, and what it costs for a large one.
set -euo pipefail
command -v etcd >/dev/null || { echo "skipped: etcd is not installed"; exit 0; }
python3 ci/benches/drill.py
