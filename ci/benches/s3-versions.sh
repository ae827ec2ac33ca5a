#!/usr/bin/env bash
# Listings of many versions and delete markers. Fails if their cost grows faster than their number.
set -euo pipefail
PYTHONPATH=tests/real exec python3 ci/benches/s3_versions.py "$@"
