#!/usr/bin/env bash
# The simulator's CPU time for unpacking files on a mount and reading them back.
# Goal: four times the files take at most six times as long.
set -euo pipefail
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
TIMEFORMAT='%U %S'

for count in 500 2000; do
    cat >"$scratch/untar.json" <<END
{
  "dfs_scenario": 1,
  "duration": "60s",
  "cluster": {"data": 3, "clients": 1, "mounts": 1, "mount": {"write_behind": true}},
  "workload": [{"at": "1s", "client": "c1", "untar": "tree", "file_count": $count, "size": "4KB"}]
}
END
    { time "$BUILD_RELEASE/bin/dfs-sim" run "$scratch/untar.json" >"$scratch/log" 2>&1; } 2>"$scratch/time" ||
        { cat "$scratch/log" >&2; exit 1; }
    echo "$count $(cat "$scratch/time")"
done | awk '{ cpu[NR] = $2 + $3; printf "%d files: %.2f CPU s\n", $1, cpu[NR] }
            END { if (NR != 2) exit 1; printf "ratio: %.1f\n", cpu[2] / cpu[1]; exit cpu[2] > 6 * cpu[1] }'
