#!/usr/bin/env bash
# The package dfs-sim installs in a fresh Debian, and runs the pipelines of ci/github, ci/gitlab and ci/make there.
set -euo pipefail
# The packages depend on the libraries of the system that built them.
release=$(. /etc/os-release && [ "$ID" = debian ] && echo "$VERSION_CODENAME") || { echo "skipped: this is not Debian"; exit 77; }
[ "$(id -u)" -eq 0 ] || unshare --user --map-auto true 2>/dev/null || { echo "skipped: a fresh Debian needs root or user namespaces"; exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

# A team's own repository: scenarios, and the package in tools/.
team=$work/team
mkdir -p "$team/tools" "$team/scenarios"
(cd "$BUILD_RELEASE" && cpack -G DEB -B "$work/packages") >"$work/cpack.log" 2>&1 || { cat "$work/cpack.log"; exit 1; }
mv "$work"/packages/dfs-sim_*.deb "$team/tools"

"$BUILD_RELEASE/bin/dfs-sim" init "$team/scenarios/first.json" >/dev/null
sed -n 's/^      - run: //p' ci/github/workflow.yml >"$team/github.sh"
sed -n '/^  script:/,/^  [a-z]*:$/s/^    - //p' ci/gitlab/gitlab-ci.yml >"$team/gitlab.sh"
cp ci/make/dfs-sim.mk "$team/Makefile"

cat >"$team/try.sh" <<'END'
set -eu
cd /team
export DEBIAN_FRONTEND=noninteractive
for pipeline in github gitlab; do
    [ "$(wc -l <$pipeline.sh)" -eq 2 ] || { echo "$pipeline: other commands than expected"; exit 1; }
    sh -e $pipeline.sh
    grep -c '<testcase' dfs-sim.xml | grep -qx 100 || { echo "$pipeline: no 100 test cases"; exit 1; }
    rm dfs-sim.xml
done
apt-get install -y make
make dfs-sim
make dfs-sim | grep -q "Nothing to be done"
cd /usr/share/dfs
dfs-sim check scenarios/*.json scenarios/regressions/*.json
dfs-sim run scenarios/crash-one-node.json
dfs-sim costs --check costs.txt
dfs-sim schema | cmp - scenario.schema.json
dfs-sim schema --result | cmp - result.schema.json
dfs-sim dissector | cmp - dfs.lua
END
mmdebstrap --quiet --variant=apt --format=null --customize-hook="copy-in $team /" --customize-hook='chroot "$1" sh /team/try.sh' $release \
    >"$work/log" 2>&1 </dev/null || { tail -n 40 "$work/log"; exit 1; }
grep -E '^(100 seeds|first, seed|crash-one-node, seed)' "$work/log"
dpkg-deb -f "$team"/tools/*.deb Package Version Depends
