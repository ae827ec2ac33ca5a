#!/usr/bin/env python3
"""The commands in the README and in docs/quick-start.md work exactly as they are written.

The lines of a page's `sh` blocks run in one shell, with a temporary home directory and a stand-in for the source tree.
Only ci/ and cmake are left out. A command must exit with 0, unless its comment says "exits with N".
"""

from __future__ import annotations

import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile

import harness
from harness import COMMAND_S, PATIENCE_S, expect
from mount_rig import is_mounted, skip_without_fuse

COVERS = ["apps/cli/*", "apps/mount/*.[ch]"]
TIER = "gate"

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = "ci/setup build && cmake --workflow --preset local"

# These wait for heartbeats or report on them, so a busy machine can make them fail for a while.
RETRIED = ("dfs local up", "dfs status")

# step COMMAND EXIT_CODE SECONDS_TO_RETRY
STEP = """step() {
    local deadline=$((SECONDS + $3)) code
    while :; do
        echo "$ $1"
        eval "$1"
        code=$?
        [ $code -ne "$2" ] || return 0
        [ $SECONDS -lt $deadline ] || { echo "exit code $code, expected $2"; exit 1; }
        sleep 1
    done
}
"""


def script(text: str) -> str:
    lines = [line for block in re.findall(r"^```sh\n(.*?)^```$", text, re.M | re.S) for line in block.splitlines()]
    expect(lines[:1] == [BUILD] and len(lines) > 1, f"the page starts with the build, and continues: {lines}")
    steps = [STEP]
    for line in (line for line in lines if not line.startswith(("ci/", "cmake "))):
        code = re.search(r"# exits with (\d+)", line)
        steps.append(f"step {shlex.quote(line)} {code[1] if code else 0} "
                     f"{PATIENCE_S if line.startswith(RETRIED) else 0}")
    return "\n".join(steps)


def clean_up(home: pathlib.Path) -> list[str]:
    """Removes the mounts and stops the clusters below `home`. Returns those that were still there."""
    left = []
    for top, directories, files in os.walk(home):
        for name in [name for name in directories if is_mounted(os.path.join(top, name))]:
            left.append(os.path.join(top, name))
            directories.remove(name)
            harness.run("fusermount3", "-u", "-z", left[-1])
        if "cluster.json" in files:
            if harness.run(harness.program("dfs"), "local", "status", "--dir", top)[0] == 0:
                left.append(top)
            harness.run(harness.program("dfs"), "local", "down", "--dir", top)
    return left


def follow(text: str, *wrapper: str) -> None:
    with tempfile.TemporaryDirectory(prefix="dfs-real-") as top:
        home = pathlib.Path(top).resolve()
        source, log = home / "source", home / "log"
        (source / "build/release").mkdir(parents=True)
        (source / "build/release/bin").symlink_to(harness.BIN)
        (source / "LICENSE").write_bytes((ROOT / "LICENSE").read_bytes())
        for examples in ("sim/scenarios", "sim/exec/examples"):
            shutil.copytree(ROOT / examples, source / examples)
        env = {key: value for key, value in os.environ.items() if not key.startswith(("DFS_PROFILE", "XDG_", "AWS_"))}
        with log.open("wb") as output:
            shell = subprocess.Popen([*wrapper, "bash", "-c", script(text)], cwd=source, env=env | {"HOME": str(home)},
                                     stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
        try:
            shell.wait(timeout=2 * COMMAND_S)
        finally:
            if shell.poll() is None:
                os.killpg(shell.pid, signal.SIGKILL)
                shell.wait()
            left = clean_up(home)
            print(log.read_text(encoding="utf-8", errors="replace"))
        expect(shell.returncode == 0, "the last command above failed")
        expect(not left, f"the page leaves nothing running: {left}")


def test_readme() -> None:
    """It has a network of its own, where the gateway's fixed port is free, and Amazon cannot be reached."""
    private = ("unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")
    if not shutil.which("aws") or harness.run(*private, "true")[0] != 0:
        raise harness.Skipped("needs aws, and the right to create a network namespace")
    follow((ROOT / "README.md").read_text(encoding="utf-8"), *private)


@harness.tier("quick")
def test_tutorial() -> None:
    follow((ROOT / "docs/quick-start.md").read_text(encoding="utf-8"))


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
