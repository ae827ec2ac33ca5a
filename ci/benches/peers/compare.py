#!/usr/bin/env python3
"""Compares dfs with MooseFS, GlusterFS and SeaweedFS on ten workloads and four further ones, through their mounts.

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

import cliffs
import report
import rows
import systems
from worker import HANG_S, Worker


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--delay", type=float, default=0, metavar="MS",
                        help="round-trip time between mount and servers; runs only the workloads with small files")
    parser.add_argument("--runs", type=int, help="rounds; default 5, or 3 with --delay")
    parser.add_argument("--repeat", type=int, default=1, metavar="N",
                        help="run the whole comparison N times on new clusters, and report the range of the mean")
    parser.add_argument("--baseline", metavar="DIR", help="also measure the programs in DIR")
    parser.add_argument("--ten", action="store_true", help="leave out the four further workloads")
    parser.add_argument("--cliffs", action="store_true",
                        help="instead, count the bytes that dfs and MooseFS move at --size and at ten times that")
    parser.add_argument("--only", action="append", metavar="NAME", help="systems whose names begin so; may be repeated")
    parser.add_argument("--bin", metavar="DIR", help="where the programs of dfs are")
    parser.add_argument("--size", type=int, metavar="MIB", help="of the large file; default 512, or 128 with --cliffs")
    parser.add_argument("--files", type=int, help="small ones; default 1000, or 500 with --delay. The tree has twice "
                        "as many")
    parser.add_argument("--dir", help="where the systems store their files; default a temporary directory")
    parser.add_argument("--check-usage", action="store_true", help=argparse.SUPPRESS)  # for ci/bench, before it builds
    options = parser.parse_args()
    options.runs = options.runs or (3 if options.delay else 5)
    options.files = options.files or (500 if options.delay else 1000)
    options.size = options.size or (128 if options.cliffs else 512)
    if min(options.runs, options.files, options.size, options.repeat) < 1:
        parser.error("counts and sizes must be positive")
    if options.cliffs and (options.delay or options.size % cliffs.SIZE_STEP_MIB):
        parser.error(f"--cliffs needs a --size that is a multiple of {cliffs.SIZE_STEP_MIB}, and no --delay")
    if options.baseline and not os.access(f"{options.baseline}/mount.dfs", os.X_OK):
        parser.error(f"--baseline: {options.baseline} has no mount.dfs; name the directory of another build's programs")
    return options


def chosen(options: argparse.Namespace) -> list[type[systems.System]]:
    optional: dict[type[systems.System], bool] = {systems.DfsBaseline: bool(options.baseline)}
    usual = (systems.Dfs, systems.MooseFs) if options.cliffs and not options.only else tuple(systems.ALL.values())
    prefixes = tuple(only.lower() for only in options.only or [""])
    return [system for name, system in systems.ALL.items()
            if optional.get(system, system in usual and name.lower().startswith(prefixes))]


def is_available(system: type[systems.System]) -> bool:
    if not shutil.which(system.program) and system.packages and os.geteuid() == 0:
        for command in (["update", "-qq"], ["install", "-y", "-qq", "--no-install-recommends", *system.packages]):
            subprocess.run(["apt-get", *command], env={**os.environ, "DEBIAN_FRONTEND": "noninteractive"},
                           stdout=subprocess.DEVNULL, check=False)
    if not shutil.which(system.program):
        print(f"peers: {system.name} is skipped, because {system.program} is not in PATH")
    return shutil.which(system.program) is not None


def turns(work: list[rows.Row], extras: list[list[rows.Row]], runs: int) -> list[tuple[int, list[rows.Row]]]:
    """The round and the rows that each system runs before the next one does.

    A system reads files right after it has written them, while its servers still have them cached. Removals come last,
    because ext4 creates files more slowly for minutes after many were removed. Only the further workloads follow,
    so that they cannot disturb the ten.
    """
    groups: list[list[rows.Row]] = []
    for row in work[:-1]:
        if not row.is_cold:
            groups.append([])
        groups[-1].append(row)
    return [(number, group) for part in (groups, [work[-1:]], extras) for number in range(runs) for group in part]


def measure(workers: dict[str, Worker], schedule: list[tuple[int, list[rows.Row]]]) -> report.Samples:
    """A system that fails is removed from `workers`. At a further workload, it only loses that result."""
    samples: report.Samples = {row: {name: [] for name in workers} for _, group in schedule for row in group}
    for number, group in [(0, []), *schedule]:
        names = list(workers)
        for name in names[number:] + names[:number]:
            row = None
            try:
                if not group:
                    workers[name].reply()  # it has started
                for row in (row for row in group if name in samples[row]):
                    sample = workers[name].measure(row, number)
                    samples[row][name].append(sample)
                    print(f"round {number + 1}: {row.title}: {name}: {sample.seconds:.3f} s", flush=True)
            except (systems.Failed, OSError) as error:
                print(f"peers: {name} has failed: {error}", flush=True)
                if row and row.is_extra:
                    for lost in group[group.index(row):]:
                        samples[lost].pop(name, None)
                else:
                    workers.pop(name).end()
    return {row: {name: measured[name] for name in workers if name in measured} for row, measured in samples.items()}


def run_once(top: pathlib.Path, names: list[str], schedule: list[tuple[int, list[rows.Row]]],
             options: argparse.Namespace) -> report.Samples:
    hang_s = HANG_S * max(1, options.size / 512, options.files / 1000, options.delay)
    # A fixed name would get the block group in which the last run has just removed files.
    folders = {name: pathlib.Path(tempfile.mkdtemp(dir=top)) for name in names}
    workers: dict[str, Worker] = {}
    try:
        for name in names:
            workers[name] = Worker(name, folders[name], options.delay, hang_s)
        return measure(workers, schedule)
    finally:
        for worker in workers.values():
            worker.end()
        time.sleep(1)  # for the processes in their namespaces to end
        for folder in folders.values():
            shutil.rmtree(folder, ignore_errors=True)


def save(name: str, text: str) -> None:
    os.makedirs("reports", exist_ok=True)
    pathlib.Path("reports", name).write_text(text)
    print(f"wrote reports/{name}")


def describe_disk(top: pathlib.Path) -> str:
    """A journal makes each sync more expensive."""
    kind, device = systems.run("findmnt", "-no", "FSTYPE,MAJ:MIN", "-T", top).split()[-2:]
    if kind in ("ext3", "ext4"):
        name = pathlib.Path("/sys/dev/block", device).resolve().name
        return f"{kind} {'with' if any(pathlib.Path('/proc/fs/jbd2').glob(f'{name}-*')) else 'without'} a journal"
    return {"xfs": "XFS with a journal", "tmpfs": "tmpfs, where a sync is free"}.get(kind, f"{kind} (journal unknown)")


def write_report(runs: list[report.Samples], names: list[str], disk: str, options: argparse.Namespace) -> None:
    about = "\n".join([f"{os.cpu_count()} processors, Linux {platform.release()}, {disk}, three replicas, "
                       f"{options.delay:g} ms of added delay, medians of {options.runs * len(runs)} interleaved rounds.",
                       *(f"- {name} {systems.ALL[name].promise}." for name in names)])
    stem = f"bench-peers{'-delay' if options.delay else ''}"
    text = f"{about}\n\n{report.tables(runs, names)}"
    print(f"\n{text}")
    save(f"{stem}.md", text)
    save(f"{stem}.svg", report.plot(report.pooled(runs), names, about))


def compare_times(top: pathlib.Path, names: list[str], options: argparse.Namespace) -> bool:
    """Fails if a system fails at one of the ten workloads, or dfs at any."""
    subprocess.run(["chattr", "+T", top], stderr=subprocess.DEVNULL, check=False)  # separate ext4 block groups
    systems.run("cc", "-O2", "-D_GNU_SOURCE", "-o", top / "delay", rows.HERE / "delay.c")
    work = rows.prepare(top, 1 if options.delay else options.size, options.files, 2 * options.files)
    work = [row for row in work if row.with_delay or not options.delay]
    extras = [] if options.delay or options.ten else rows.extras(top, options.size, options.files)
    schedule = turns(work, extras, options.runs)
    firsts = [number * len(names) // options.repeat for number in range(options.repeat)]  # the order affects the times
    runs = [run_once(top, names[first:] + names[:first], schedule, options) for first in firsts]
    samples = report.pooled(runs)
    finished = list(samples[work[0]])
    if finished:
        write_report(runs, finished, describe_disk(top), options)
    return finished == names and all(name in measured for measured in samples.values()
                                     for name in names if issubclass(systems.ALL[name], systems.Dfs))


def compare_bytes(top: pathlib.Path, names: list[str], options: argparse.Namespace) -> bool:
    text, is_complete = cliffs.compare(top, names, options.size)
    print(f"\n{text}")
    save("bench-peers-cliffs.md", text)
    return is_complete


def main() -> int:
    options = arguments()
    wanted = chosen(options)
    if not wanted:
        sys.exit(f"peers: no such system; choose from: {', '.join(systems.ALL)}; see --help")
    if options.check_usage:
        return 0
    programs = os.path.abspath(options.bin or os.environ.get("BUILD_RELEASE", "build/release") + "/bin")
    tools = os.path.abspath("build/tools/usr/bin")  # where ci/setup puts etcd
    os.environ.update(PATH=f"{programs}:{os.environ['PATH']}:/usr/sbin:/sbin:{tools}", LC_ALL="C")
    os.environ["DFS_BASELINE"] = os.path.abspath(options.baseline or programs)
    names = [system.name for system in wanted if is_available(system)]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    top = pathlib.Path(tempfile.mkdtemp(prefix="dfs-peers-", dir=options.dir)).resolve()
    try:
        return 0 if (compare_bytes if options.cliffs else compare_times)(top, names, options) else 1
    finally:
        shutil.rmtree(top, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
