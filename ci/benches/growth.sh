#!/usr/bin/env bash
# Checks that the metadata server's memory and CPU time per file rise by at most 20% from one to ten million files,
# and that its checkpoint bytes per file on a control host rise by at most 50%.
# Needs 4 GB of memory and about twenty minutes.
status=0
for mode in --growth --growth-etcd; do
    "$BUILD_RELEASE/tests/bench/bench_meta" "$mode" || status=1
done
exit $status
