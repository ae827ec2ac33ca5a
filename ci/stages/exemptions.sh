#!/usr/bin/env bash
# Each exemption belongs to a checker and is used by its code, and runs and sweeps report those that they have used.
set -euo pipefail
sim=$BUILD_RELEASE/bin/dfs-sim
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "$1"
    exit 1
}

while read -r row; do
    grep -rqE "(SIM_EXEMPT_|, |^ +)$row\b" sim --include='*.c' || fail "no checker uses the exemption $row"
done < <(sed -nE 's/^(X|STOPS)\(([A-Z0-9_]*),.*/\2/p' sim/world/exemptions.def)
"$sim" exemptions | grep -v '^ ' >"$work/names"
[ -z "$(sort "$work/names" | uniq -d)" ] || fail "two exemptions have the same name"
while read -r name; do
    [ "$name" = rest.unhealed ] && continue # all checkers share it
    grep -q "&sim_checker_${name%%.*}," sim/checkers/table.c || fail "$name does not begin with the name of a checker"
done <"$work/names"

echo '{"dfs_scenario": 1, "duration": "20s", "cluster": {"data": 3, "replication": 1},
       "workload": [{"at": "1s", "put": "a", "size": "1KB"}],
       "faults": [{"at": "5s", "start_on": {"host": "data", "disk": "new"}}],
       "expect": [{"lost": {"at_least": 1}}]}' >"$work/lost.json"
"$sim" run "$work/lost.json" | grep '^  exemptions .*acked_data.destroyed' || fail "the run does not name its exemption"
"$sim" sweep "$work/lost.json" sim/scenario/first.json --seeds 1..3 | grep 'acked_data.destroyed 3\b' ||
    fail "the sweep does not count three runs"
"$sim" sweep "$work/lost.json" --seeds 2 --json >"$work/summary"
grep -q '"name":"acked_data.destroyed","runs":1,"repeat":"[^"]* --seed 2"' "$work/summary" ||
    fail "the summary lacks the run"
[ "$(grep -o '"runs":' "$work/summary" | wc -l)" -eq "$(wc -l <"$work/names")" ] || fail "the summary lacks some rows"
for file in tests/exemptions/*.json; do
    "$sim" run "$file" --json >"$work/result" || fail "$file does not pass"
    grep -qF "\"$(basename "$file" .json)\"" <(sed 's/.*"exemptions"//' "$work/result") ||
        fail "$file does not use its exemption"
done
echo "$(wc -l <"$work/names") exemptions"
