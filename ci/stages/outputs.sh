#!/usr/bin/env bash
# When its output cannot be written, dfs-sim ends with exit code 7 and one line, never with 0. It removes only files that it has made.
set -euo pipefail
sim=$(realpath "$BUILD_RELEASE/bin/dfs-sim")
history=$PWD/tests/history
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir "a folder"
cat >"a folder/a file.json" <<'JSON'
{"dfs_scenario": 1, "duration": "5s", "workload": [{"at": "1s", "put": "a/one"}], "faults": [{"at": "6s", "crash": "d1"}]}
JSON
file="a folder/a file.json"

# ends CODE WORDS COMMAND...: it ends with CODE, and standard error has WORDS
ends() {
    local want=$1 words=$2 code=0
    shift 2
    "$@" >out 2>err || code=$?
    [ "$code" -eq "$want" ] && { [ -z "$words" ] || grep -qF -- "$words" err; } || { echo "exit $code instead of $want, or without \"$words\": $*"; cat err; exit 1; }
}

for option in trace html pcap perfetto history record; do
    ends 7 "cannot write /dev/full: No space left" "$sim" run "$file" --$option /dev/full
    ends 7 "cannot write none/file: No such file" "$sim" run "$file" --$option none/file
done
for option in junit coverage; do
    ends 7 "cannot write /dev/full: No space left" "$sim" sweep "$file" --seeds 1 --$option /dev/full
    ends 7 "cannot write none/file: No such file" "$sim" sweep "$file" --seeds 1 --$option none/file
    [ ! -s out ] || { echo "sweep --$option none/file has run first"; exit 1; }
done
ends 3 "" "$sim" run "$file" --record /dev/null
ends 7 "not a regular file" "$sim" shrink "$file" -o /dev/full
[ -c /dev/full ] && [ -c /dev/null ] || { echo "a device was taken away"; exit 1; }

# A run whose results could not be printed must not pass.
full() { "$sim" "$@" >/dev/full; }
closed() { "$sim" "$@" >&-; }
for how in full closed; do
    for words in "schema" "check a_file" "sweep a_file --seeds 1 --json" "run b_file" "run b_file --json" "run --help"; do
        read -ra arguments <<<"$words"
        arguments=("${arguments[@]/#a_file/$file}")
        sed 's/, "faults".*/}/' "$file" >b_file
        [ "${arguments[0]}" = sweep ] && want=3 || want=7
        ends "$want" "cannot write standard output" "$how" "${arguments[@]}"
    done
done
ends 7 "cannot write standard output" closed run b_file --trace trace
! grep -q verdict trace || { echo "the result stands in the trace"; exit 1; }

# A run that does not fail leaves the scenario alone, even when the result should replace it.
cp b_file kept
ends 2 "there is no failure to shrink" "$sim" shrink b_file -o b_file
cmp b_file kept
ends 0 "" "$sim" shrink "$file" -o "$file"
ends 3 "" "$sim" run "$file"
[ ! -e "$file.record" ] || { echo "the record was left behind"; exit 1; }

# A failure without details is still reported, once.
ends 7 "dfs-sim: cannot read none: No such file or directory" "$sim" diverge none
[ "$(wc -l <err)" -eq 1 ] || { echo "diverge says it twice"; exit 1; }
ends 7 "diverge: /bin/true produced no trace" "$sim" diverge "$file" --against /bin/true
ends 2 "is not a whole number from 0 to 9223372036854775807" "$sim" run "$file" --seed 18446744073709551615
ends 2 "seeds are from 0 to 9223372036854775807" "$sim" sweep "$file" --seeds 1..18446744073709551615
echo "files that cannot be written, standard output that is full or closed, shrinking in place, a first scenario, runs that are ended"

# The first scenario runs as `init` says, editors find its schema, and nothing is written over it.
ends 0 "" "$sim" init "a folder/first.json"
[ "$(sed -n 's/^    //p' out | wc -l)" -eq 2 ] || { echo "init names no two commands"; cat out; exit 1; }
sed -n 's/^    //p' out | bash -e >/dev/null
schema=$(python3 -c 'import json; print(json.load(open("a folder/first.json"))["$schema"])')
"$sim" schema | cmp - "a folder/$schema"
ends 2 "already exists" "$sim" init "a folder/first.json"
ends 0 "" "$sim" check "a folder"/*.json
ends 0 "" "$sim" sweep "a folder/first.json" "a folder/$schema" --seeds 1

# --timeout ends a run that needs too long, and the sweep goes on.
echo '{"dfs_scenario": 1, "duration": "30d", "workload": [{"from": "0s", "rate": 1000, "clients": "all"}]}' >long.json
ends 6 "" "$sim" sweep long.json b_file --seeds 1 --timeout 1s
grep -q "after 1 s of CPU time" out && grep -q "^2 seeds, 1 failed" out || { echo "--timeout says nothing"; cat out; exit 1; }
ends 6 "" "$sim" run long.json --timeout 1s

# A sweep that is cut short names the files that it has not run, and still writes its report.
ends 3 "b_file was not run: --time ended first" "$sim" sweep b_file --seeds 1 --time 1ns --junit cut.xml
grep -q 'skipped="1"' cut.xml
"$sim" sweep b_file long.json --seeds 1 -j 1 --junit stopped.xml >out 2>err &
until [ -e stopped.xml ]; do sleep 0.01; done
kill -TERM $!
ends 143 "" wait $!
grep -q '<skipped' stopped.xml

# Nothing of a dfs-sim that was killed goes on.
alive() { { cat /proc/[0-9]*/stat 2>/dev/null || true; } | awk -v group="$1" '{ sub(/.*\) /, ""); if ($3 == group && $1 != "Z") count++ } END { print count + 0 }'; }
setsid "$sim" sweep long.json --seeds 1..4 -j 2 >/dev/null 2>&1 &
killed=$!
for _ in $(seq 600); do [ "$(alive $killed)" -lt 3 ] || break; sleep 0.1; done
children=$(alive $killed)
kill -9 $killed
[ "$children" -ge 3 ] || { echo "the sweep has no children"; exit 1; }
wait $killed 2>/dev/null || true
for _ in $(seq 600); do [ "$(alive $killed)" -gt 0 ] || break; sleep 0.1; done
[ "$(alive $killed)" -eq 0 ] || { echo "children of a killed sweep go on"; exit 1; }

# A history is what checkers of others take for one.
"$sim" run "$history/scenario.json" --seed 1 --history history.edn >/dev/null
python3 "$history/check.py" history.edn
