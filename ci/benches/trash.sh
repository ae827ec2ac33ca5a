#!/usr/bin/env bash
# Checks that early expiry does not stall a metadata server with a million versions in the trash.
"$BUILD_RELEASE/tests/bench/bench_trash"
