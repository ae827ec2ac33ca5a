#!/usr/bin/env bash
# Simulates a failover with a million blocks. The longest latency is the outage that clients see.
"$BUILD_RELEASE/bin/dfs-sim" run ci/benches/failover.json
