#!/usr/bin/env bash
# Fails unless some run reaches each mark. The seeds are fixed, so the result is too.
set -euo pipefail
cd "$(dirname "$0")/../.."
sim=build/release/bin/dfs-sim
out=build/ci/marks
mkdir -p "$out"

"$sim" sweep sim/scenarios/*.json --seeds 1 --coverage "$out/scenarios.paths"
"$sim" sweep sim/scenarios/regressions/*.json --seeds own --coverage "$out/regressions.paths"
"$sim" sweep sim/scenarios/scripts/*/*.json --seeds 1 --coverage "$out/scripts.paths"
"$sim" sweep --seeds 1..3000 --coverage "$out/swarm.paths"
"$sim" coverage "$out"/*.paths --all-marks -o "$out/coverage.html"
