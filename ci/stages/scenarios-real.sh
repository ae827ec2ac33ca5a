#!/usr/bin/env bash
# Scenario files against daemons that dfs-sim starts on loopback, with heartbeats that a busy machine does not miss. They mostly wait, so all run at a time.
set -uo pipefail
scenarios=(crash partition lost-heartbeats metadata-paused one-lost-heartbeat operators failover preloaded)
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

printf '%s\n' "${scenarios[@]}" unmet |
    xargs -P 9 -I{} sh -c '"$0" run tests/real/scenarios/{}.json --seed 1 --real >"$1/{}.log" 2>&1; echo $? >"$1/{}.rc"' "$BUILD_RELEASE/bin/dfs-sim" "$logs"
bad=0
for scenario in "${scenarios[@]}"; do
    cat "$logs/$scenario.log"
    [ "$(cat "$logs/$scenario.rc" 2>/dev/null)" = 0 ] || bad=1
done
"$BUILD_RELEASE/bin/dfs-sim" run tests/real/scenarios/unmet.json >"$logs/simulated.log"
for log in "$logs/simulated.log" "$logs/unmet.log"; do
    grep -q 'expectations 0 of 9 met' "$log" || { cat "$log"; bad=1; }
done

# Killed in the middle, it leaves no daemon and no file behind.
mkdir "$logs/killed"
daemons() { { grep -las "$logs/[k]illed" /proc/[0-9]*/cmdline || true; } | wc -l; }
TMPDIR=$logs/killed "$BUILD_RELEASE/bin/dfs-sim" run tests/real/scenarios/crash.json --seed 1 --real >/dev/null 2>&1 &
for _ in $(seq 600); do [ "$(daemons)" -lt 5 ] || break; sleep 0.1; done
begun=$(daemons)
kill -9 $!
wait $! 2>/dev/null
for _ in $(seq 1200); do [ "$(daemons)" -gt 0 ] || [ -n "$(ls "$logs/killed")" ] || break; sleep 0.1; done
[ "$begun" -ge 5 ] && [ "$(daemons)" -eq 0 ] && [ -z "$(ls "$logs/killed")" ] || { echo "a killed run: $begun daemons were there, $(daemons) go on"; bad=1; }
exit $bad
