#!/usr/bin/env bash
# Merging equal states loses none, in every order of two requests. unit/sim/search/explore compares smaller scopes.
set -euo pipefail
file=$(mktemp)
trap 'rm -f "$file"' EXIT
cat >"$file" <<'END'
{"dfs_scenario": 1, "name": "two-requests", "duration": "60s",
 "cluster": {"data": 2, "clients": 2, "replication": 2,
             "config": {"heartbeat_interval": "60s", "scrypt_n": 16, "token_lifetime": "1d"}},
 "workload": [{"at": "0s", "client": "c1", "list": ""}, {"at": "0s", "client": "c2", "list": ""}]}
END
counts() {
    "$BUILD_RELEASE/bin/dfs-sim" explore "$file" --crashes 0 --losses 0 --json "$@" |
        grep -oE '"(states|outcomes|complete)": *[a-z0-9]+' | paste -sd ' '
}
merged=$(counts)
unmerged=$(counts --no-merge)
printf '%s\n' "merged:   $merged" "unmerged: $unmerged"
[ "$merged" = "$unmerged" ] && [[ $merged == *'"complete": true' ]]
