#!/bin/bash
# sqlite.sh job|check: two hosts commit transactions to one database. Each number must be issued exactly once.
set -eu

sql() { sqlite3 -bail -cmd '.timeout 600000' "$1/db" "$2"; }

issue() {
    sql "$1" "$(for _ in {1..8}; do
        echo "BEGIN IMMEDIATE; UPDATE counter SET n = n + 1;"
        echo "INSERT INTO issued SELECT n, printf('%.3000c', char(64 + n)) FROM counter; COMMIT;"
    done)"
}

if [ "$1" = job ]; then
    sql "$DFS_MOUNT" "CREATE TABLE counter AS SELECT 0 AS n; CREATE TABLE issued (n UNIQUE, filler)"
    issue "$DFS_MOUNT" &
    issue "$DFS_MOUNT_2"
    wait $!
fi
for mount in "$DFS_MOUNT" "$DFS_MOUNT_2"; do
    found=$(sql "$mount" "PRAGMA integrity_check;
        SELECT count(*), max(n) FROM issued WHERE filler = printf('%.3000c', char(64 + n))")
    [ "$found" = $'ok\n16|16' ] || { echo "$mount has: $found" >&2 && exit 1; }
done
