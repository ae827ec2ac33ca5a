#!/usr/bin/env python3
"""Linux as the oracle: generated system calls on three mounts must give the same results as in a local directory.

A failing trace is shrunk and printed, one call on each line. Save these lines in a file to --replay them; the files in
traces/ are such regression tests. Without options, they and a few seeds are run, in the private mode, in the posix
mode, and in that with write-behind. With --seeds or --replay, the mode is private unless --posix is given.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import dataclasses
import glob
import itertools
import json
import os
import queue
import shutil
import sys
import time
from typing import Any

import harness
from harness import Cluster
from mount_rig import Mount, end_write_leases, skip_without_fuse, sync_directory
from trace_generator import BLOCK, generate
from trace_host import Call, Host, content
from trace_reference import COMMANDS, READS, Mode, Reference, Step, is_error

COVERS = ["apps/mount/*", "core/files/*", "core/meta/admit/*", "core/meta/content/*",
          "core/meta/sessions/*", "core/meta/tree/*", "tests/real/trace_*", "tests/real/traces/*"]
TIER = "soak"

HOSTS = 3
SAVED = os.path.join(os.path.dirname(os.path.abspath(__file__)), "traces", "*.jsonl")

# A release of a lock, or another host's change, that has not arrived after this time never will.
LAG_HANG_S = 30

# With write-behind, the mounts are synced and killed before the final comparison of one in so many seeds.
KILL_ONE_IN = 8

LOG_LINES = 5


@dataclasses.dataclass
class Mismatch:
    """`calls` ends with the one that failed, or with the last one before the final comparison."""
    calls: list[Call]
    call: Call
    words: str


def generated_calls(steps: list[Step]) -> list[Call]:
    return [step.call for step in steps if "implied" not in step.call]


def without_inode(result: Any) -> Any:
    return {**result, "ino": None} if isinstance(result, dict) else result


def is_lagging(step: Step, found: Any) -> bool:
    if not step.may_lag or without_inode(found) == without_inode(step.result):
        return False
    if step.call["call"] in READS:  # an old size explains ENXIO, but no other error
        return found == "ENXIO" or not is_error(found)
    return found in ("EAGAIN", "locked")


class Inodes:
    """Replaces inode numbers by their order of appearance, which must be the same on both sides."""

    def __init__(self) -> None:
        self.order: dict[int, int] = {}

    def rename(self, result: Any) -> Any:
        if not isinstance(result, dict):
            return result
        return {key: self.order.setdefault(value, len(self.order)) if key == "ino" else self.rename(value)
                for key, value in result.items()}


def brief(result: Any) -> str:
    if isinstance(result, bytes):
        return f"{len(result)} bytes"
    return "success" if result is None else ascii(result)[:300]


def difference(expected: Any, found: Any) -> str:
    if isinstance(expected, dict) and isinstance(found, dict):
        if expected.keys() != found.keys():
            return f"{list(found)} instead of {list(expected)}"
        key = next(key for key in expected if expected[key] != found[key])
        return f"{key!a}: {difference(expected[key], found[key])}"
    words = f"{brief(found)} instead of {brief(expected)}"
    if isinstance(expected, bytes) and isinstance(found, bytes):
        wrong = [at for at, (left, right) in enumerate(zip(expected, found)) if left != right]
        if wrong:
            shown = slice(wrong[0], wrong[0] + 8)
            words += f"; bytes {wrong[0]} to {wrong[-1]} differ: {found[shown].hex()} instead of "
            words += expected[shown].hex()
    return words


class Runner:
    """Runs one trace at a time, each in a new directory. It has its own mounts, so each sees one call at a time."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Cluster, name: str, mode: Mode) -> None:
        self.cluster = cluster
        self.mode = mode
        options = ["--xattrs", *mode.options()]
        self.mounts = mounts = [stack.enter_context(Mount(cluster, *options, name=f"{name}-{host}"))
                                for host in range(HOSTS)]
        self.local = [stack.enter_context(Host()) for _ in mounts]
        self.remote = [stack.enter_context(Host()) for _ in mounts]
        self.directories = (f"{name}/{number}" for number in itertools.count())
        self.local_top = cluster.file(name)
        os.mkdir(mounts[0].file(name))

    def reference(self) -> Reference:
        shutil.rmtree(self.local_top, ignore_errors=True)
        os.mkdir(self.local_top)
        return Reference(self.local, self.local_top, self.mode)

    def command(self, call: Call, directory: str) -> str | None:
        words = {"dfs put": ["put", "-"], "dfs mv": ["mv"], "dfs trash empty": ["trash", "empty", "--yes", directory]}
        paths = [f"{directory}/{call[key]}" for key in ("path", "to") if key in call]
        code, _, err = self.cluster.dfs(*words[call["call"]], *paths, stdin=content(call) if "tag" in call else None)
        return f"exit {code}: {err.decode().strip()}" if code else None

    def result(self, step: Step, directory: str) -> Any:
        if step.call["call"] in COMMANDS:
            return self.command(step.call, directory)
        deadline = time.monotonic() + LAG_HANG_S
        while True:
            found = self.remote[step.call["host"]].run(step.call)
            if not is_lagging(step, found) or time.monotonic() > deadline:
                return found
            time.sleep(0.1)

    def enter(self, directory: str) -> None:
        for host, mount in zip(self.remote, self.mounts):
            error = host.run({"call": "enter", "path": mount.file(directory)})
            harness.expect(error is None, f"cannot enter {mount.file(directory)}: {error}")

    def sync_mounts(self) -> str:
        """Returns the errors, with the end of each failed mount's log. Write-behind reports lost changes here."""
        errors = []
        for host, mount in enumerate(self.mounts):
            try:
                sync_directory(mount.path)
            except OSError as error:
                errors.append("\n#     ".join([f"host {host}: {error}", *mount.log().splitlines()[-LOG_LINES:]]))
        return "\n# ".join(errors)

    def kill_mounts(self, directory: str) -> None:
        for mount in self.mounts:
            mount.kill()
            harness.run("fusermount3", "-u", "-z", mount.path)
        end_write_leases(self.cluster, os.path.dirname(directory))
        for mount in self.mounts:
            mount.start()
        self.enter(directory)

    def compare(self, steps: list[Step], kills: bool = False) -> Mismatch | None:
        directory = next(self.directories)
        os.mkdir(self.mounts[0].file(directory))
        self.enter(directory)
        local, remote = Inodes(), Inodes()
        for index, step in enumerate(steps):
            if kills and index == len(steps) - HOSTS:
                if errors := self.sync_mounts():
                    return Mismatch(generated_calls(steps), {"call": "sync before the kill"}, errors)
                self.kill_mounts(directory)
            expected, found = local.rename(step.result), remote.rename(self.result(step, directory))
            if found != expected:
                return Mismatch(generated_calls(steps[:index + 1]), step.call, difference(expected, found))
        # Frees the space. A failure here is a bug as well.
        try:
            shutil.rmtree(self.mounts[0].file(directory))
        except OSError as error:
            return Mismatch(generated_calls(steps), {"call": "final removal"}, str(error))
        errors = self.sync_mounts()
        return Mismatch(generated_calls(steps), {"call": "final sync"}, errors) if errors else None

    def run_seed(self, seed: int, count: int) -> Mismatch | None:
        with self.reference() as reference:
            generate(seed, reference, count)
            return self.compare(reference.finish(), self.mode.write_behind and seed % KILL_ONE_IN == 0)

    def replay(self, calls: list[Call]) -> Mismatch | None:
        with self.reference() as reference:
            for call in calls:
                reference.run(call)
            return self.compare(reference.finish())

    def shrink(self, mismatch: Mismatch, seconds: float) -> Mismatch:
        """Drops ever shorter runs of calls, as long as the same kind of call still fails."""
        deadline = time.monotonic() + seconds
        length = len(mismatch.calls) // 2
        while length > 0 and time.monotonic() < deadline:
            before = len(mismatch.calls)
            start = 0
            while start < len(mismatch.calls) and time.monotonic() < deadline:
                shorter = self.replay(mismatch.calls[:start] + mismatch.calls[start + length:])
                if shorter and shorter.call["call"] == mismatch.call["call"]:
                    mismatch = shorter
                else:
                    start += length
            if length > 1 or len(mismatch.calls) == before:
                length //= 2
        return mismatch


def load(path: str) -> list[Call]:
    with open(path, encoding="utf-8") as file:
        return [json.loads(line) for line in file if line.strip() and not line.startswith("#")]


def run_trace(runners: queue.Queue[Runner], trace: int | str, options: argparse.Namespace) -> bool:
    """Runs a seed or a file, and reports a failure."""
    runner = runners.get()
    try:
        mismatch = runner.run_seed(trace, options.calls) if isinstance(trace, int) else runner.replay(load(trace))
        for mount in runner.mounts:
            harness.expect(mount.process.poll() is None, f"trace {trace}: a mount has exited: {mount.log()[-2000:]}")
        if mismatch is None:
            return True
        lines = [f"# FAILED: trace {trace}, after {len(mismatch.calls)} calls: {mismatch.call['call']}: "
                 f"{mismatch.words}"]
        mismatch = runner.shrink(mismatch, options.shrink)
        lines += [*map(json.dumps, mismatch.calls), f"# {json.dumps(mismatch.call)}: {mismatch.words}\n"]
        print("\n".join(lines), flush=True)
        return False
    finally:
        runners.put(runner)


def run_traces(traces: list[int | str], options: argparse.Namespace, mode: Mode) -> int:
    """Returns the number of failures."""
    with contextlib.ExitStack() as stack:
        pool = concurrent.futures.ThreadPoolExecutor(options.jobs)
        stack.callback(pool.shutdown)
        config = [harness.NEVER_EVICTS, f"block_max={BLOCK // 1000}KB"]
        if not mode.is_posix:
            config.append("mount_mode=private")
        cluster = stack.enter_context(Cluster(data=3, config=config))
        runners: queue.Queue[Runner] = queue.Queue()
        for job in range(options.jobs):
            runners.put(Runner(stack, cluster, f"job{job}", mode))
        stack.callback(pool.shutdown, wait=False, cancel_futures=True)
        failures = 0
        for done, passed in enumerate(pool.map(lambda trace: run_trace(runners, trace, options), traces), 1):
            failures += not passed
            if done % 50 == 0 or done == len(traces):
                print(f"{done} of {len(traces)} traces run, {failures} failed", flush=True)
        return failures


def seed_range(text: str) -> list[int]:
    first, _, last = text.partition("..")
    return list(range(int(first), int(last or first) + 1))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=seed_range, default=[], metavar="FIRST[..LAST]", help="generate these traces")
    parser.add_argument("--replay", nargs="+", default=[], metavar="FILE", help="run these saved traces")
    parser.add_argument("--calls", type=int, default=200, help="calls in a generated trace (default 200)")
    parser.add_argument("--jobs", type=int, default=4, help="traces that run at a time (default 4)")
    parser.add_argument("--shrink", type=float, default=120, metavar="SECONDS", help="for each failure (default 120)")
    parser.add_argument("--posix", action="store_true", help="mount with this option, and expect what it promises")
    parser.add_argument("--write-behind", action="store_true", help="mount with this option, and kill some mounts")
    options = parser.parse_args()
    skip_without_fuse()
    harness.end_in_order()
    os.umask(0o022)
    traces = options.replay + options.seeds or [*seed_range("1..8"), *sorted(glob.glob(SAVED))]
    mode = Mode(options.posix, options.write_behind)
    failures = run_traces(traces, options, mode)
    if not (options.replay or options.seeds or mode.options()):
        print("posix", flush=True)
        failures += run_traces(traces, options, Mode(is_posix=True))
        print("write-behind", flush=True)
        failures += run_traces([*seed_range("1..8")], options, Mode(is_posix=True, write_behind=True))
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
