#!/usr/bin/env python3
"""SQLite and git on two simulated mounts for 200 seeds each, and all checks of tests/mounted, under faults."""

import json
import os
import shlex
import shutil
import sys

import harness
from harness import expect
from sim_exec import JOBS, PROGRAMS, ROOT, SIM, execute, expect_replay, faults, needs_fuse

SEEDS = 200
REPLAYED = 20
RECORDINGS = ROOT / "build/ci/exec"  # those of failed runs stay there


def sweep(name):
    """A run is vacuous, and so fails this test, unless each fault takes effect before the job ends."""
    needs_fuse()
    program, calls = PROGRAMS[name]
    file = faults(calls)
    if shutil.which(program) is None:
        raise harness.Skipped(f"{program} is not installed")
    script = str(JOBS / f"{name}.sh")
    RECORDINGS.mkdir(parents=True, exist_ok=True)
    for seed in range(1, SEEDS + 1):
        code, out, err = harness.run(SIM, "exec", file, "--seeds", seed, "--json", "--record-all", "--recordings",
                                     RECORDINGS / name, "--check", f"{shlex.quote(script)} check", "--", script, "job")
        expect(code == 0, f"seed {seed}: exit {code}\n{err.decode()}{out.decode()}")
        result = json.loads(out)
        recording = result["recording"]
        expect(result["job"]["ended_at_ms"] > 11_000, f"the job did not have to wait for the partition: {result}")
        if seed <= REPLAYED:
            expect_replay(result, 0)
        os.remove(recording)


def test_sqlite():
    sweep("sqlite")


def test_git():
    sweep("git")


def test_mounted():
    execute(0, faults(50_000), '"$TESTS/mounted/run.py" "$DFS_MOUNT" --without fsx fsx_variants pjdfstest')


def test_fsx():
    if not os.environ.get("DFS_FSX"):
        raise harness.Skipped("DFS_FSX is not set")
    execute(0, faults(10_000), '"$TESTS/mounted/run.py" "$DFS_MOUNT" --only fsx fsx_variants')


if __name__ == "__main__":
    sys.exit(harness.main(sys.modules[__name__]))
