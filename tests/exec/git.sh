#!/bin/bash
# git.sh job|check: two hosts commit to one repository at the same time. Then one merges, and the other repacks.
set -eu
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=test
one=$DFS_MOUNT/one two=$DFS_MOUNT_2/two

commit() {
    seq "$2" >"$1/$2"
    git -C "$1" add "$2"
    git -C "$1" -c maintenance.auto=false commit -qm "$2"
}

if [ "$1" = job ]; then
    git init -q --template= -b one "$one"
    commit "$one" 10
    git -C "$DFS_MOUNT_2/one" worktree add -q "$two"
    commit "$one" 2000 &
    commit "$two" 3000
    wait $!
    git -C "$one" merge -q --no-edit two
    git -C "$two" repack -qad
else
    git -C "$one" fsck --strict --no-dangling --no-progress
    [ "$(git -C "$two" rev-list --count one)" = 4 ]
    for count in 10 2000 3000; do
        seq "$count" | cmp - "$one/$count"
    done
fi
