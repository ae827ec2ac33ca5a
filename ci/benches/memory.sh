#!/usr/bin/env bash
# Checks that no process needs more than 128 MiB of memory for a PUT and a GET of 10 GiB, with each data transport. The disk has to have 41 GiB of room.
set -euo pipefail
python3 ci/benches/cluster.py --memory --json reports/bench-memory.json
for transport in sealed plain; do
    echo "data_transport $transport"
    python3 ci/benches/cluster.py --memory --config "data_transport=$transport" --json "reports/bench-memory-$transport.json"
done
