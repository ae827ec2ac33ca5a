#!/usr/bin/env bash
# CPU time per gigabyte in the busiest thread of a mount and of a data server, with and without I/O threads.
set -euo pipefail
[ -e /dev/fuse ] || { echo "skipped: this machine has no /dev/fuse"; exit 0; }
python3 ci/benches/threads.py
