#!/usr/bin/env bash
# Builds the Debian packages, and runs tests/real/SCRIPT.py on hosts that have them installed.
#
#   hosts.sh SCRIPT
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

# Each host has a network namespace, and an overlay on one installed system.
can_make_hosts() {
    [ "$(id -u)" -eq 0 ] && mkdir "$work"/{lower,upper,layer,whole} || return 1
    ip netns add dfs-probe-$$ && ip netns delete dfs-probe-$$ &&
        unshare --mount mount -t overlay overlay -o "lowerdir=$work/lower,upperdir=$work/upper,workdir=$work/layer" \
            "$work/whole"
}
grep -qx ID=debian /etc/os-release || { echo "skipped: this is not Debian"; exit 77; }
can_make_hosts 2>/dev/null || { echo "skipped: hosts need root, network namespaces and overlay mounts"; exit 77; }

(cd "$BUILD_RELEASE" && cpack -G DEB -B "$work/packages")
DFS_PACKAGES=$work/packages python3 "tests/real/$1.py"
