#!/usr/bin/env bash
# A search also completes if a change of placement or timing has removed the race that it is about. Only steps at the
# same virtual time are reordered, so this checks that the usual schedule of each scope has its steps at one time.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

# An impossible expectation makes the search print its schedule.
impossible='import json, sys
json.dump({**json.load(sys.stdin), "expect": [{"event": "brake_on", "at_least": 9}]}, sys.stdout)'

# together NAME FROM TIME STEP...: all steps happen at TIME, which is a regular expression.
together() {
    local name=$1 from=$2 time=$3 step
    shift 3
    python3 -c "$impossible" <"sim/scenarios/explore/$name.json" >"$work/$name.json"
    for features in "" --features; do
        "$BUILD_RELEASE/bin/dfs-sim" explore "$work/$name.json" --from "$from" --crashes 0 --losses 0 --overtakes 0 \
            --schedule "$work/schedule.json" ${features:+"$features"} >"$work/steps" || true
        for step in "$@"; do
            grep -qE "^ *[0-9]+ +$time s  .*$step" "$work/steps" && continue
            echo "$name $features: no step \"$step\" at $time s; adjust the scenario"
            failed=1
        done
    done
}

together one-put 0s 0.000000 "BLOCK_WRITTEN from d2" "PUT_DONE"
together one-copy 0s 0.000000 "BLOCK_WRITTEN from d1" "PUT_DONE"
together one-overwrite 10s 10.000000 "PUT_DONE" "REMOVE_DONE from d1" "REMOVE_DONE from d2"
together one-checkpoint 4s 4.000000 "REMOVE from c1" "publish checkpoint"
together one-repair 24.9s '24.9[0-9]*' "BLOCK_COPY" "COPY_DONE"
together one-takeover 20.01s 20.010000 "MAKE from c1 to meta " "append of meta$" "claim of meta2"
together two-renames 10s 10.000000 "RENAME from c1" "RENAME from c2"
together two-creates 1s 1.000000 "CREATE from c1" "CREATE from c2"
for name in two-appends two-edits commit-and-put; do
    together "$name" 1s 1.000000 "PUT_COMMIT_2 from c1" "PUT_COMMIT_2 from c2"
done
together commit-and-rename 1s 1.000000 "PUT_COMMIT_2 from c1" "RENAME from c2"
together commit-and-unlink 1s 1.000000 "PUT_COMMIT_2 from c1" "UNLINK from c2"
together open-and-purge 1s 1.000000 "LOOK from c1" "REMOVE from c2" "PURGE from c2"
together open-and-purge 1s '4.[0-9]*' "BLOCK_READ from c1"
for name in lock-handover lock-and-pause lock-and-failover; do
    together "$name" 1s 1.000000 "PUT_COMMIT_2 from c1" "LOCK from c2"
done
together renames-that-recall 3s 3.000000 "RENAME from c1" "RENAME from c2" "LEASE_RETURN from c1" "LEASE_RETURN from c2"
exit "$failed"
