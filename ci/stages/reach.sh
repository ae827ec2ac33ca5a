#!/usr/bin/env bash
# Checks that each scope still contains its race. A search reorders only steps at the same virtual time. If a change of
# placement or timing separates them, the search passes without testing anything.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

# An impossible expectation makes the search print its schedule.
impossible='import json, sys
json.dump({**json.load(sys.stdin), "expect": [{"event": "brake_on", "at_least": 9}]}, sys.stdout)'

# together NAME FROM STEP...: without faults or reordering, all steps (regular expressions) happen at the same time.
together() {
    local name=$1 from=$2 step
    shift 2
    python3 -c "$impossible" <"sim/scenarios/explore/$name.json" >"$work/$name.json"
    for mode in "" --private; do
        "$BUILD_RELEASE/bin/dfs-sim" explore "$work/$name.json" --from "$from" --crashes 0 --losses 0 --overtakes 0 \
            --schedule "$work/schedule.json" ${mode:+"$mode"} >"$work/steps" || true
        # Counts the steps that happen at each time.
        for step in "$@"; do
            awk -v step="$step" '$3 == "s" && $0 ~ step { print $2 }' "$work/steps" | sort -u
        done | sort | uniq -c >"$work/counts"
        if ! grep -q "^ *$# " "$work/counts"; then
            echo "$name $mode: these steps do not happen at the same time; adjust the scenario:"
            printf '    %s\n' "$@"
            failed=1
        fi
    done
}

together one-put 0s "BLOCK_WRITTEN from d2" "PUT_DONE"
together one-copy 0s "BLOCK_WRITTEN from d1" "PUT_DONE"
together one-overwrite 10s "PUT_DONE" "REMOVE_DONE from d1" "REMOVE_DONE from d2"
together one-checkpoint 4s "REMOVE from c1" "publish checkpoint"
together one-repair 24.9s "BLOCK_COPY" "COPY_DONE"
together one-takeover 20.01s "MAKE from c1 to meta " "append of meta$" "claim of meta2"
together set-change-and-claim 9s "claim of meta$" "claim of meta2"
together two-renames 10s "RENAME from c1" "RENAME from c2"
together two-creates 1s "CREATE from c1" "CREATE from c2"
for name in two-appends two-edits commit-and-put; do
    together "$name" 1s "PUT_COMMIT_2 from c1" "PUT_COMMIT_2 from c2"
done
together commit-and-rename 1s "PUT_COMMIT_2 from c1" "RENAME from c2"
together commit-and-unlink 1s "PUT_COMMIT_2 from c1" "UNLINK from c2"
together open-and-purge 1s "LOOK from c1" "REMOVE from c2" "PURGE from c2"
together open-and-purge 1s "BLOCK_READ from c1"
for name in lock-handover lock-and-pause lock-and-failover; do
    together "$name" 1s "PUT_COMMIT_2 from c1" "LOCK from c2"
done
together renames-that-recall 3s "RENAME from c1" "RENAME from c2" "LEASE_RETURN from c1" "LEASE_RETURN from c2"
exit "$failed"
