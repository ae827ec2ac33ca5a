#!/usr/bin/env bash
# What small synced writes to a large file cost, and how fast the file can be read afterwards.
set -euo pipefail
[ -e /dev/fuse ] || { echo "skipped: this machine has no /dev/fuse"; exit 0; }
DFS_FULL_SIZE=1 python3 tests/real/small_writes.py
