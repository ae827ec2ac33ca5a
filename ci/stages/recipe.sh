#!/usr/bin/env bash
# Follows the recipe of docs/install.md in a fresh Debian, and then builds the last commit and stores a file.
#
#   recipe.sh 12|13
set -euo pipefail
version=${1:?usage: recipe.sh 12|13}
[ "$(id -u)" -eq 0 ] || { echo "skipped: a fresh Debian needs root"; exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

release=trixie
hooks=()
if [ "$version" = 12 ]; then
    release=bookworm
    hooks+=(--customize-hook="copy-in $(command -v micromamba) /usr/local/bin")
fi
git archive --prefix=dfs/ HEAD | tar -x -C "$work"
sed -n "/^### Debian $version/,/^\`\`\`$/p" docs/install.md | sed '1,/^```sh/d;$d' >"$work/dfs/recipe"
cat >"$work/dfs/try" <<'END'
set -eu
cd /dfs
export DEBIAN_FRONTEND=noninteractive HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin
unset CC
sudo() { "$@"; }
if ci/setup build 2>said || ! grep -q docs/install.md said; then
    echo "ci/setup does not point to the recipe"
    exit 1
fi
. ./recipe
ci/setup build
cmake --workflow --preset local
PATH=$PWD/build/release/bin:$PATH
trap 'dfs local down' EXIT
dfs local up
. ~/.local/share/dfs/local/variables.sh
dfs put LICENSE first
dfs get first - | cmp - LICENSE
echo "built with $("$CC" --version | head -n 1) and $(cmake --version | head -n 1)"
END
# The host's certificates let it reach the same mirrors.
mmdebstrap --quiet --variant=apt --format=null --customize-hook="copy-in $work/dfs /" "${hooks[@]}" \
    --include=ca-certificates --customize-hook="copy-in /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs" \
    --customize-hook="chroot \"\$1\" bash /dfs/try" "$release" >"$work/log" 2>&1 </dev/null ||
    { tail -n 40 "$work/log"; exit 1; }
grep -E 'warning:|^built with' "$work/log"
