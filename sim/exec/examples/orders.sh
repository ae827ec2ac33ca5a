#!/bin/bash
# orders.sh close|sync|check LOG
#
# Stores orders, and confirms each in the local file LOG. With write-behind, closing a file does not store it, so an
# order is safe to confirm only after a sync.
set -eu
orders=$DFS_MOUNT/orders
if [ "$1" = check ]; then
    while read -r i; do
        grep -qsx "order $i" "$orders/$i" || { echo "order $i was confirmed, but is lost" >&2 && exit 1; }
    done <"$2"
    exit
fi
mkdir "$orders"
for i in {1..100}; do
    tee "$orders/$i" <<<"order $i" >/dev/null
    if [ "$1" = sync ]; then
        sync "$orders"
    fi
    echo "$i"
done >"$2"
