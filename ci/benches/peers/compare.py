#!/usr/bin/env python3
"""Compares dfs with MooseFS, GlusterFS and SeaweedFS on ten workloads, through their mounts.

The results go to reports/bench-peers.md and .svg. As root, this installs the Debian packages of MooseFS and GlusterFS.
SeaweedFS needs the program "weed" in PATH (conda-forge package seaweedfs). A missing system is skipped.
"""

import argparse
import os
import pathlib
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import report
import rows
import systems
from worker import Worker


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--delay", type=float, default=0, metavar="MS",
                        help="round-trip time between mount and servers; runs only the workloads with small files")
    parser.add_argument("--runs", type=int, help="rounds; default 5, or 3 with --delay")
    parser.add_argument("--only", action="append", metavar="NAME", help="systems whose names begin so; may be repeated")
    parser.add_argument("--bin", metavar="DIR", help="where the programs of dfs are")
    parser.add_argument("--size", type=int, default=512, metavar="MIB", help="of the large file")
    parser.add_argument("--files", type=int, help="small ones; default 1000, or 500 with --delay. The tree has twice "
                        "as many")
    parser.add_argument("--dir", help="where the systems store their files; default a temporary directory")
    parser.add_argument("--check-usage", action="store_true", help=argparse.SUPPRESS)  # for ci/bench, before it builds
    options = parser.parse_args()
    options.runs = options.runs or (3 if options.delay else 5)
    options.files = options.files or (500 if options.delay else 1000)
    return options


def is_available(system: type[systems.System]) -> bool:
    if not shutil.which(system.program) and system.packages and os.geteuid() == 0:
        for command in (["update", "-qq"], ["install", "-y", "-qq", "--no-install-recommends", *system.packages]):
            subprocess.run(["apt-get", *command], env={**os.environ, "DEBIAN_FRONTEND": "noninteractive"},
                           stdout=subprocess.DEVNULL, check=False)
    if not shutil.which(system.program):
        print(f"peers: {system.name} is skipped, because {system.program} is not in PATH")
    return shutil.which(system.program) is not None


def turns(work: list[rows.Row], runs: int) -> list[tuple[int, list[rows.Row]]]:
    """The round and the rows that each system runs before the next one does.

    A system reads files right after it has written them, while its servers still have them cached. Removals come last,
    because ext4 creates files more slowly for minutes after many were removed.
    """
    groups: list[list[rows.Row]] = []
    for row in work[:-1]:
        if not row.is_cold:
            groups.append([])
        groups[-1].append(row)
    return [(number, group) for part in (groups, [work[-1:]]) for number in range(runs) for group in part]


def measure(workers: dict[str, Worker], work: list[rows.Row], runs: int) -> report.Samples:
    """A system that fails is removed from `workers`."""
    samples: report.Samples = {row: {} for row in work}
    for number, group in [(0, []), *turns(work, runs)]:
        names = list(workers)
        for name in names[number:] + names[:number]:
            try:
                if not group:
                    workers[name].reply()  # it has started
                for row in group:
                    sample = workers[name].measure(row, number)
                    samples[row].setdefault(name, []).append(sample)
                    print(f"round {number + 1}: {row.title}: {name}: {sample.seconds:.3f} s", flush=True)
            except (systems.Failed, OSError) as error:
                print(f"peers: {name} has failed: {error}", flush=True)
                workers.pop(name).end()
    return samples


def write_report(samples: report.Samples, names: list[str], options: argparse.Namespace) -> None:
    about = "\n".join([f"{os.cpu_count()} processors, Linux {platform.release()}, three replicas, "
                       f"{options.delay:g} ms of added delay, medians of {options.runs} interleaved rounds.",
                       *(f"- {name} {systems.ALL[name].promise}." for name in names)])
    stem = f"reports/bench-peers{'-delay' if options.delay else ''}"
    text = f"{about}\n\n{report.table(samples, names)}\n{report.speeds(samples, names)}"
    os.makedirs("reports", exist_ok=True)
    pathlib.Path(f"{stem}.md").write_text(text)
    pathlib.Path(f"{stem}.svg").write_text(report.plot(samples, names, about))
    print(f"\n{text}\nwrote {stem}.md and {stem}.svg")


def main() -> int:
    options = arguments()
    wanted = [system for name, system in systems.ALL.items()
              if name.lower().startswith(tuple(only.lower() for only in options.only or [""]))]
    if not wanted:
        sys.exit(f"peers: no such system; choose from: {', '.join(systems.ALL)}")
    if options.check_usage:
        return 0
    programs = os.path.abspath(options.bin or os.environ.get("BUILD_RELEASE", "build/ci/release") + "/bin")
    os.environ.update(PATH=f"{programs}:{os.environ['PATH']}:/usr/sbin:/sbin", LC_ALL="C")
    names = [system.name for system in wanted if is_available(system)]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    top = pathlib.Path(tempfile.mkdtemp(prefix="dfs-peers-", dir=options.dir)).resolve()
    workers: dict[str, Worker] = {}
    try:
        subprocess.run(["chattr", "+T", top], stderr=subprocess.DEVNULL, check=False)  # separate ext4 block groups
        systems.run("cc", "-O2", "-D_GNU_SOURCE", "-o", top / "delay", rows.HERE / "delay.c")
        work = rows.prepare(top, 1 if options.delay else options.size, options.files, 2 * options.files)
        for name in names:  # a fixed name would get the block group in which the last run has just removed files
            workers[name] = Worker(name, pathlib.Path(tempfile.mkdtemp(dir=top)), options.delay)
        samples = measure(workers, [row for row in work if row.with_delay or not options.delay], options.runs)
        if workers:
            write_report(samples, list(workers), options)
        return 0 if list(workers) == names else 1
    finally:
        for worker in workers.values():
            worker.end()
        time.sleep(1)  # for the processes in their namespaces to end
        shutil.rmtree(top, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
