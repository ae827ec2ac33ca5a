#!/usr/bin/env bash
# Builds the Debian packages, and runs tests/real/SCRIPT.py on hosts that have them installed.
#
#   hosts.sh SCRIPT [TEST...]
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

# Each host is a container on an overlay of one installed system.
can_make_hosts() {
    [ "$(id -u)" -eq 0 ] && mkdir "$work"/{lower,upper,layer,whole} || return 1
    [ -c /dev/fuse ] && [ -w "$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)" ] &&
        unshare --mount --net --pid --fork mount -t overlay overlay -o \
            "lowerdir=$work/lower,upperdir=$work/upper,workdir=$work/layer" "$work/whole"
}
grep -qx ID=debian /etc/os-release || { echo "skipped: this is not Debian"; exit 77; }
can_make_hosts 2>/dev/null || { echo "skipped: hosts need root, namespaces, cgroups, overlays and FUSE"; exit 77; }

(cd "$BUILD_RELEASE" && cpack -G DEB -B "$work/packages")
# The containers keep their state in /run.
DFS_PACKAGES=$work/packages unshare --mount sh -c 'mount -t tmpfs tmpfs /run && exec "$@"' sh \
    python3 "tests/real/$1.py" "${@:2}"
