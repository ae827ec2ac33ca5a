#!/usr/bin/env bash
# The scenario language: each file of tests/scenarios-broken holds one mistake, and `check` says exactly what stands beside it; the JSON Schema accepts what the
# reader accepts and refuses the mistakes that it can express, checked by an independent validator. So is the schema of results.
set -euo pipefail
sim=$(realpath "$BUILD_RELEASE/bin/dfs-sim")
bad=0

cd tests/scenarios-broken
for file in *.json; do
    code=0
    said=$("$sim" check "$file" 2>&1) || code=$?
    if [ "$code" -ne 2 ] || [ "$said" != "$(cat "${file%.json}.txt")" ]; then
        printf '%s: exit %s instead of 2, or other words\n  said  %s\n  not   %s\n' "$file" "$code" "$said" "$(cat "${file%.json}.txt")"
        bad=1
    fi
done
cd ../..
echo "$(ls tests/scenarios-broken/*.json | wc -l) broken scenarios, each with its message"
for file in sim/scenarios/*.json; do
    name=$(basename "$file" .json)
    grep -qw -- "$name" sim/scenarios/README.md || { echo "$name does not stand in sim/scenarios/README.md"; bad=1; }
done
python=python3
python3 -c 'import jsonschema' 2>/dev/null || python=/usr/bin/python3 # another python3 stands in front of the one that has Debian's packages
"$python" tests/scenarios-broken/schema.py "$sim" || bad=1

# What runs print is what the schema of results says: one that passes, and sweeps with runs that fail, and that are ended.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"$sim" run sim/scenarios/crash-one-node.json --json >"$work/run.json" || bad=1
"$sim" sweep tests/why/unlucky-heartbeats.json sim/scenarios/every-operation.json --seeds 7..8 --json >"$work/sweep.json" || true
"$python" tests/scenarios-broken/result.py "$sim" "$work/run.json" "$work/sweep.json" || bad=1

# `check` warns of impossible times, and of no others.
warns() { # DURATION BY WARNING
    echo '{"dfs_scenario": 1, "duration": "'"$1"'", "cluster": {"data": 4},
        "faults": [{"at": "10s", "leave": "data", "for": "2s", "in_turn": "8s"}],
        "expect": [{"replicated": "all", "by": "'"$2"'"}]}' >"$work/times.json"
    said=$("$sim" check "$work/times.json" | sed -n 's/.*warning: //p')
    [ "$said" = "$3" ] || { echo "duration $1, by $2: the warning is '$said', not '$3'"; bad=1; }
}
warns 39s 39s '"in_turn" cannot reach the last host before 40.000 s, but "duration" is 39.000 s'
warns 60s 42s '"replicated" is checked only after the last fault; choose a "by" later than 42.000 s'
warns 60s 43s ''
if "$sim" check sim/scenarios/*.json | grep warning:; then bad=1; fi
exit $bad
