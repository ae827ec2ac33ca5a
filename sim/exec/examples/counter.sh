#!/bin/bash
# counter.sh unlocked|locked
#
# Two hosts increment one counter. Without a lock they overwrite each other. A lock holds across hosts, and survives a
# failover.
set -eu
mode=$1

count() {
    for _ in {1..20}; do
        {
            if [ "$mode" = locked ]; then
                flock 9
            fi
            read -r value <"$1/counter"
            echo $((value + 1)) 1<>"$1/counter"
        } 9>>"$1/lock"
    done
}

echo 0 >"$DFS_MOUNT/counter"
count "$DFS_MOUNT" &
count "$DFS_MOUNT_2"
wait $!
read -r total <"$DFS_MOUNT/counter"
[ "$total" = 40 ] || { echo "$((40 - total)) of 40 updates were lost" >&2 && exit 1; }
