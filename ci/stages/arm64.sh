#!/usr/bin/env bash
# Cross-compiles the programs for arm64, and runs them under qemu-user: simulations must have the same trace hashes as
# on this machine, and the stores that x86-64 has written must open.
set -euo pipefail
work=$PWD/build/ci/arm64
root=$work/root
programs=(dfs dfs-auth dfs-meta dfs-data dfs-control dfs-s3 dfs-csi dfs-sim mount.dfs)

fetch_libraries() {
    local packages
    packages=$(awk '$1 ~ /^(build|mount)$/ && $2 ~ /-dev$/ { print $2 }' ci/packages | paste -sd,)
    [ "$(cat "$root/packages" 2>/dev/null)" != "$packages" ] || return 0
    rm -rf "$root"
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include="$packages" --skip=check/qemu \
        "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$root"
    # Absolute links would lead to this machine's files.
    find "$root/usr/lib" -lname '/*' -printf '%p %l\n' | while read -r link target; do
        ln -sfn "$root$target" "$link"
    done
    echo "$packages" >"$root/packages"
}

# Debian's cross compiler is too old for C23, so it provides only the linker and the runtime library.
build() {
    CFLAGS=--gcc-install-dir=$(dirname "$(aarch64-linux-gnu-gcc -print-libgcc-file-name)")
    export CFLAGS
    export PKG_CONFIG_SYSROOT_DIR=$root
    export PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig
    cmake -B "$work/build" -G Ninja -DDFS_WERROR=ON -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 \
        -DCMAKE_C_COMPILER=clang-22 -DCMAKE_C_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_SYSROOT="$root" \
        -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER
    cmake --build "$work/build" --target "${programs[@]}"
}

# A program starts the others from its own directory, so the wrappers are there too.
wrap() {
    for name in "${programs[@]}"; do
        cp "$work/build/bin/$name" "$work/bin/$name.arm64"
        printf '#!/bin/bash\nexec qemu-aarch64 -cpu cortex-a72 -L %q -0 %q %q "$@"\n' \
            "$root" "$name" "$work/bin/$name.arm64" >"$work/bin/$name"
        chmod +x "$work/bin/$name"
    done
}

hash_of() { # DIRECTORY SEED
    "$1/bin/dfs-sim" run swarm --seed "$2" --json | grep -oE '"trace_hash": *"[0-9a-f]+"'
}

mkdir -p "$work/bin"
fetch_libraries
build
wrap
for seed in {1..20}; do
    native=$(hash_of "$BUILD_RELEASE" "$seed")
    emulated=$(hash_of "$work" "$seed")
    echo "seed $seed: $native, on arm64 $emulated"
    [ "$native" = "$emulated" ]
done
export DFS_BIN=$work/bin
python3 tests/real/first_store.py
python3 tests/real/second_store.py test_local_sealed
