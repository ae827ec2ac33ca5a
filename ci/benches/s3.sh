#!/usr/bin/env bash
# The S3 gateway beside MinIO, SeaweedFS and Garage, where those are installed. Fails if a goal is missed.
# A private network keeps their fixed ports, and their update checks, away from this host's.
set -euo pipefail
exec unshare --map-root-user --net sh -c 'ip link set lo up && exec python3 ci/benches/s3.py "$@"' sh "$@"
