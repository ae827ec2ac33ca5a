#!/usr/bin/env bash
# Reads of coded data beside replicas and MinIO, and replicas beside the previous release. Fails if a goal is missed.
# A private network keeps MinIO's fixed ports, and its update check, off this host's.
set -euo pipefail
export PYTHONPATH=tests/real
exec unshare --map-root-user --net \
    sh -c 'ip link set lo up && ip address add 192.0.2.1/32 dev lo && exec python3 ci/benches/erasure.py "$@"' sh "$@"
