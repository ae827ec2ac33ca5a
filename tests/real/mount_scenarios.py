#!/usr/bin/env python3
"""`dfs-sim run --real` with programs on mounts."""

from __future__ import annotations

import contextlib
import glob
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import harness
from harness import COMMAND_S, expect, program, run, wait_until
from mount_rig import skip_without_fuse

COVERS = ["sim/real/*", "sim/workload/programs.*", "sim/model/closes.*", "tests/real/scenarios/mount-*"]
TIER = "gate"

FAILOVER = Path(__file__).parent / "scenarios" / "mount-failover.json"


class Site:
    """A directory for one run, whose $TMPDIR is `scratch`."""

    def __init__(self, top: str) -> None:
        self.top = Path(top).resolve()
        self.scratch = self.top / "tmp"
        self.scratch.mkdir()
        self.sim = program("dfs-sim")

    def scenario(self, duration: str, *workload: dict[str, Any], **settings: str) -> Path:
        path = self.top / "scenario.json"
        cluster = {"data": 3, "clients": 2, "config": {"heartbeat_interval": "10s", **settings}}
        path.write_text(json.dumps({"dfs_scenario": 1, "duration": duration, "settle": "10m", "cluster": cluster,
                                    "workload": workload}))
        return path

    def intercept(self, cases: str) -> None:
        """Runs these shell `case` branches before each `dfs` command of dfs-sim. $dfs is the real program."""
        self.sim = shutil.copy(self.sim, self.top)
        script = self.top / "dfs"
        script.write_text(f'#!/bin/sh\ndfs={shlex.quote(program("dfs"))}\ncase $* in\n{cases}\nesac\n'
                          'exec "$dfs" "$@"\n')
        script.chmod(0o700)

    def run(self, scenario: Path, code: int) -> tuple[bytes, bytes]:
        found, out, err = run(self.sim, "run", scenario, "--real", "--json", env={"TMPDIR": str(self.scratch)},
                              timeout=3 * COMMAND_S)
        expect(found == code, f"exit {found} instead of {code}: {err.decode()}{out.decode()}")
        return out, err

    def is_clean(self) -> bool:
        for path in ["/proc/self/mounts", *glob.glob("/proc/[0-9]*/cmdline")]:
            with contextlib.suppress(OSError):
                if self.top.name.encode() in Path(path).read_bytes():
                    return False
        return not os.listdir(self.scratch)


@contextlib.contextmanager
def clean_site() -> Iterator[Site]:
    with tempfile.TemporaryDirectory() as top:
        site = Site(top)
        yield site
        wait_until(site.is_clean, 60, "no mount, process or file of the run is left")


@harness.tier("soak")
def test_failover() -> None:
    if shutil.which("etcd") is None:
        raise harness.Skipped("etcd is not installed")
    code, out, err = run(program("dfs-sim"), "run", FAILOVER)
    expect(code == 0, f"the simulation failed: {err.decode()}{out.decode()}")
    with clean_site() as site:
        operations = json.loads(site.run(FAILOVER, 0)[0])["operations"]
    for kind in ("read", "edit", "log", "untar", "rsync", "database"):
        expect(operations[kind]["ok"] > 0, f"no {kind} succeeded: {operations[kind]}")


def test_damage_is_found() -> None:
    """dfs-sim runs `dfs node list` between the workload and the audit. Only the private mode makes the content of a
    file that is edited in place predictable."""
    with clean_site() as site:
        site.intercept("""
            mount*/mount-1\\ *) echo $$ >"$0.pid" ;;
            node\\ list*)
                    if [ ! -e "$0.empty" ]; then
                        : >"$0.empty"
                        "$dfs" put "$0" overwritten; "$dfs" put "$0.empty" emptied; "$dfs" rm removed
                        kill -9 "$(cat "$0.pid")"
                    fi >&2 ;;""")
        steps = [("database", "overwritten"), ("log", "emptied"), ("edit", "removed"), ("edit", "intact")]
        scenario = site.scenario("1s", *({"at": "0s", kind: path} for kind, path in steps), mount_mode="private")
        violations = json.loads(site.run(scenario, 1)[0])["violations"]
    found = sorted((each["checker"], each["message"]) for each in violations)
    wanted = [("append_once", '"emptied"'), ("close_to_open", '"overwritten"'), ("close_told", '"removed"'),
              ("exits", "mount 1 exited with signal 9")]
    expect(len(found) == len(wanted) and all(a[0] == b[0] and b[1] in a[1] for a, b in zip(found, wanted)), str(found))


def test_mount_fails() -> None:
    with clean_site() as site:
        site.intercept('mount*/mount-2\\ *) echo "not permitted" >&2; exit 3 ;;')
        _, err = site.run(site.scenario("1s", {"at": "0s", "edit": "a"}), 7)
    expect(b"mount 2 exited with code 3: not permitted" in err, err.decode())


def test_mounts_have_the_scenarios_modes() -> None:
    """The cluster's mount_mode must not decide. The command that repeats a failure keeps the option."""
    with clean_site() as site:
        site.intercept('mount*) echo "$*" >>"$0.mounts" ;;')
        path = site.top / "modes.json"
        path.write_text(json.dumps({
            "dfs_scenario": 1, "duration": "1s", "settle": "10m",
            "cluster": {"data": 3, "mount": {"posix": 1}, "config": {"heartbeat_interval": "10s"}},
            "workload": [{"at": "0s", "edit": "a"}, {"at": "0s", "get": "missing", "id": "read"}],
            "expect": [{"operation": "read", "is": "OK"}]}))
        code, out, err = run(site.sim, "run", path, "--real", "--recommended", env={"TMPDIR": str(site.scratch)})
        modes = [line.split()[-1] for line in (site.top / "dfs.mounts").read_text().splitlines()]
    expect(code == 1 and b"--seed 1 --recommended --real\n" in out, f"exit {code}: {err.decode()}{out.decode()}")
    expect(modes[:2] == ["--posix", "--no-posix"], modes)


def test_start_fails() -> None:
    message = "a long explanation, " * 10 + "and what to do"
    with clean_site() as site:
        site.intercept(f'local\\ up*) echo "{message}" >&2; exit 3 ;;')
        _, err = site.run(site.scenario("1s", {"at": "0s", "put": "a"}), 7)
    expect(err.decode().endswith(f"exited with code 3: {message}\n"), err.decode())


def test_killed() -> None:
    with clean_site() as site:
        scenario = site.scenario("10m", {"clients": "all", "rate": 50, "paths": 1, "mix": {"database": 1, "read": 1}})
        with subprocess.Popen([site.sim, "run", scenario, "--real"],
                              env={**os.environ, "TMPDIR": str(site.scratch)}) as sim:
            try:
                wait_until(lambda: sim.poll() is not None or glob.glob(f"{site.scratch}/*/mount-3/database-0"), 60,
                           "a program has written its file")
                expect(sim.poll() is None, f"dfs-sim exited with {sim.returncode}")
            finally:
                sim.kill()


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
