#!/usr/bin/env bash
# How long clients stall when a control host is killed (at most 5 s), frozen or cut off (at most 10 s).
set -euo pipefail
DFS_CHECK_STALLS=1 ci/stages/hosts.sh hosts_failover || [ $? -eq 77 ]
