#!/usr/bin/env python3
"""A busy mount is replaced ten times, alternating between two builds. Prints the longest pause."""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

import harness
from harness import Cluster, expect, run, wait_until
from mount_replace import full_quota, installation, programs_continue, rejected_states, replace
from mount_rig import Mount, expect_content, read, skip_without_fuse, write
from postgres_rig import Postgres

SOURCES = 12
BALANCE = "select (select sum(abalance) from pgbench_accounts) - (select sum(delta) from pgbench_history)"


def second_build(cluster: Cluster) -> str:
    """mount.dfs with its own sources and core/files compiled without optimization."""
    tree, result = os.path.dirname(harness.BIN), str(cluster.file("second"))
    commands = run("ninja", "-C", tree, "-t", "commands", "mount.dfs")[1].decode().splitlines()
    link, objects = commands[-1], []
    for command in commands:
        if found := re.fullmatch(r"(.*) -MD .* -o (\S+\.o) -c (\S+/(?:apps/mount|core/files)/\S+)", command):
            objects.append(f"{result}-{len(objects)}.o")
            link = link.replace(f" {found[2]} ", " ")
            subprocess.run(f"{found[1]} -O0 -g0 -w -o {objects[-1]} -c {found[3]}", shell=True, cwd=tree, check=True)
    expect(objects and "-o bin/mount.dfs" in link, f"unexpected build commands: {link}")
    subprocess.run(link.replace("-o bin/mount.dfs", f"{' '.join(objects)} -o {result}"), shell=True, cwd=tree,
                   check=True)
    return result


@contextlib.contextmanager
def repeats(*jobs: Callable[[], None]) -> Iterator[None]:
    done = threading.Event()

    def loop(job: Callable[[], None]) -> None:
        while not done.wait(0.005):
            job()

    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        futures = [pool.submit(loop, job) for job in jobs]
        try:
            yield
        finally:
            done.set()
        for future in futures:
            future.result()


def parallel_build(directory: str) -> Callable[[], None]:
    os.mkdir(directory)
    for number in range(SOURCES):
        write(f"{directory}/{number}.c", b"int f%d(void); int f%d(void) { return f%d() + 1; }" %
              (number + 1, number, number + 1))
    write(f"{directory}/main.c", b"int f0(void); int f%d(void) { return 0; } int main(void) { return f0(); }" % SOURCES)

    def build() -> None:
        done = run("sh", "-ec", 'cd "$0"; rm -f *.o; ls *.c | xargs -P4 -n1 cc -c; cc *.o; ./a.out', directory)
        expect(done == (SOURCES, b"", b""), f"the build: {done}")

    return build


def test_ten_replacements() -> None:
    with (Cluster(data=3, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, name="other") as other,
          Mount(cluster, "--bg", folder=installation(cluster)) as mount):
        os.chmod(cluster.top, 0o755)
        builds = second_build(cluster), harness.program("mount.dfs")
        postgres = Postgres(mount.file("db"), cluster.file("postgres.log"))
        pauses, calls = [], []

        def probe() -> None:
            start = time.monotonic()
            os.statvfs(mount.path)
            calls.append(time.monotonic() - start)

        def transactions() -> int:
            return postgres.number("select count(*) from pgbench_history")

        with postgres.running(), programs_continue(mount, other):
            postgres.good("pgbench", "-i")
            with (postgres.background(signal.SIGTERM, "pgbench", "-n", "-c", "4", "-T", "86400"),
                  repeats(parallel_build(mount.file("build")))):
                with repeats(probe):
                    for number in range(10):
                        before = transactions()
                        wait_until(lambda: transactions() > before + 50, 10, "pgbench makes progress")
                        pauses.append(replace(mount, builds[number % 2]))
                rejected_states(mount)
                full_quota(mount)
            expect(postgres.number(BALANCE) == 0, "the accounts do not match the history")
            print(f"    {transactions()} transactions; pauses in ms: {pauses}; longest: {max(pauses)} (goal: 1000); "
                  f"longest statfs: {max(calls) * 1000:.0f} ms")
        postgres.at(other.file("db")).good("pg_checksums", "--check")
        expect(not re.search(rb"ERROR|PANIC|WARNING|aborted", read(postgres.log)), postgres.log_tail())


def test_invalidations_and_evictions() -> None:
    """Both wait in the kernel for requests, and large writes are read by a thread."""
    with (Cluster(data=1, config=[harness.NEVER_EVICTS]) as cluster, Mount(cluster, name="other") as other,
          Mount(cluster, "--cached-names", 1000, folder=installation(cluster)) as mount):
        for number in range(2000):
            os.makedirs(other.file("tree", str(number % 10), str(number)))
        write(other.file("shared"), bytes(2_000_000))

        def walk() -> None:
            code, out, err = run("find", mount.file("tree"), "-mindepth", 2, "-maxdepth", 2, "-ls")
            expect(code == 0 and out.count(b"\n") == 2000, f"find: {err.decode()}")

        def copy() -> None:
            content = os.urandom(4_000_000)
            write(mount.file("large"), content)
            expect_content(other.file("large"), content)

        def share() -> None:
            content = os.urandom(2_000_000)
            write(other.file("shared"), content, "r+b")
            expect_content(mount.file("shared"), content)

        with open(mount.file("shared"), "r+b") as shared:
            def scan() -> None:
                expect(len(os.pread(shared.fileno(), 2_000_000, 0)) == 2_000_000, "a short read")

            with repeats(walk, copy, share, scan):
                pauses = []
                for _ in range(30):
                    time.sleep(0.3)
                    pauses.append(replace(mount))
        print(f"    longest pause: {max(pauses)} ms")


if __name__ == "__main__":
    skip_without_fuse()
    sys.exit(harness.main(sys.modules[__name__]))
