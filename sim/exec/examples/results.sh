#!/bin/bash
# results.sh write|check
#
# A shell ignores errors from close(2), even with `set -e`. So on a soft mount, an outage can empty a file although the
# job succeeds.
set -eu
cd "$DFS_MOUNT"
for i in {1..10}; do
    if [ "$1" = write ]; then
        echo "result $i" >"result-$i"
    elif [ "$(cat "result-$i")" != "result $i" ]; then
        echo "result-$i has lost its contents" >&2
        exit 1
    fi
done
