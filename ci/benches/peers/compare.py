#!/usr/bin/env python3
"""Compares dfs with MooseFS, GlusterFS and the limit of this machine.

    ci/bench peers [--runs 5] [--only NAME]... [--bin [NAME=]DIR]... [--size MIB] [--files N] [--dir DIR]

Each run starts each system anew, one after the other, with three copies of everything, and lets it write and read one large file and many of 4 KiB.
Then dfs and MooseFS get a fourth server, and repair the large file after one server was stopped.
Rates, the CPU time of all processes, and which goals of dfs are reached are written to reports/bench-peers.md; a plot to reports/bench-peers.svg.

Everything happens in a temporary directory, without a network, and in namespaces that end with this command. As root it installs the packages of the
other systems; a system that is missing is skipped. --bin may be given several times, to compare builds of dfs in turns.
"""

import argparse
import contextlib
import datetime
import functools
import mmap
import os
import pathlib
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from typing import Callable

import goals
import report
import systems

GIB = 1 << 30
SMALL_BYTES = 4096
MADV_POPULATE_WRITE = 23  # of Linux 5.14; Python has no name for it
TICKS = os.sysconf("SC_CLK_TCK")
OTHERS: tuple[type[systems.System], ...] = (systems.GlusterFs, systems.MooseFs, systems.LimitPlain, systems.LimitTls, systems.Disk)
HERE = pathlib.Path(__file__).resolve().parent


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--only", action="append", metavar="NAME", help="systems whose names begin so; may be repeated")
    parser.add_argument("--bin", action="append", metavar="[NAME=]DIR", help="where the programs of dfs are; may be repeated")
    parser.add_argument("--size", type=int, default=1024, metavar="MIB", help="of the large file")
    parser.add_argument("--files", type=int, default=2000, help="small ones")
    parser.add_argument("--touch", type=int, metavar="GIB", help="memory to use once before each measurement; default what it needs")
    parser.add_argument("--dir", help="where the systems store their files; default a temporary directory")
    parser.add_argument("--inside", type=pathlib.Path, help=argparse.SUPPRESS)  # the directory, once the namespaces are made
    parser.add_argument("--check-usage", action="store_true", help=argparse.SUPPRESS)  # for ci/bench, before it builds
    return parser.parse_args()


def install(system: type[systems.System]) -> None:
    """Installs the packages that are missing, or says why the system is skipped."""
    missing = system.missing()
    if not missing:
        return
    if os.geteuid() != 0:
        print(f"peers: {system.name} is skipped: only root can install {' '.join(missing)}")
        return
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    for command in (["update", "-q"], ["install", "-y", "-q", "--no-install-recommends", *missing]):
        done = subprocess.run(["apt-get", *command], env=environment, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print(f"peers: {system.name} is skipped: its packages do not install: {done.stderr.strip()[-300:]}")


def is_wanted(name: str, options: argparse.Namespace) -> bool:
    return not options.only or any(name.lower().startswith(only.lower()) for only in options.only)


def makers(options: argparse.Namespace) -> dict[str, Callable[[pathlib.Path], systems.System]]:
    """How to make each system that takes part, by name."""
    made: dict[str, Callable[[pathlib.Path], systems.System]] = {}
    for given in options.bin or [os.path.join(os.environ.get("BUILD_RELEASE", "build/release"), "bin")]:
        name, _, folder = given.rpartition("=")
        programs = pathlib.Path(folder).resolve()
        if not (programs / "dfs").exists():
            sys.exit(f"peers: {programs} has no program dfs: build it, or name the folder with --bin")
        name = name or "dfs"
        for suffix, transport in (("", "tls"), (" sealed", "sealed"), (" plain", "plain")):
            kinds: dict[str, type[systems.Dfs] | type[systems.DfsMounted]] = {f"{name}{suffix}": systems.Dfs, f"{name} mount{suffix}": systems.DfsMounted}
            if not (programs / "mount.dfs").exists():
                del kinds[f"{name} mount{suffix}"]
            for full, kind in kinds.items():
                made[full] = functools.partial(kind, programs=programs, name=full, transport=transport)
    made.update({system.name: system for system in OTHERS if not system.missing()})
    return {name: make for name, make in made.items() if is_wanted(name, options)}


def cpu_seconds() -> float:
    """Of all processes so far. The namespace has only ours, and this one inherits the times of those that have ended."""
    total = 0
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = stat.read_text(errors="replace").rsplit(")", 1)[1].split()
        except OSError:
            continue  # it has just ended
        total += sum(int(field) for field in fields[11:15])
    return total / TICKS


def touch_memory(gib: int) -> None:
    """Uses free memory once. On a virtual machine the first use of a page costs more than all that is measured here."""
    free = next(int(line.split()[1]) * 1024 for line in pathlib.Path("/proc/meminfo").read_text().splitlines() if line.startswith("MemFree:"))
    size = min(free * 9 // 10, gib * GIB)
    if size == 0:
        return
    with mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE) as memory, contextlib.suppress(OSError):  # an older kernel
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory.madvise(MADV_POPULATE_WRITE)


def measure(workload: str, work: Callable[[], None], source: pathlib.Path, touch: int | None) -> report.Sample:
    files = len(os.listdir(source))
    os.sync()
    size = sum(len(file.read_bytes()) for file in source.iterdir())  # the source is in the cache now
    touch_memory(1 + 5 * size // GIB if touch is None else touch)
    cpu, started = cpu_seconds(), time.monotonic()
    work()
    seconds, cpu = time.monotonic() - started, cpu_seconds() - cpu
    if files > 1:
        return report.Sample(files / seconds, 1000 * cpu / files)
    return report.Sample(seconds if report.is_repair(workload) else size / 1e6 / seconds, cpu * GIB / size)


def end_all() -> None:
    """Ends all processes of the namespace but this one, which is its first, and removes their mounts."""
    with contextlib.suppress(ProcessLookupError, ChildProcessError):  # there is none
        os.kill(-1, signal.SIGKILL)
        while True:
            os.wait()


def put_away(top: pathlib.Path) -> None:
    """Ends the system in this folder, and frees its room. Its files stay, empty: for minutes after many were removed, ext4 is slower to make new ones."""
    end_all()
    subprocess.run(["umount", "-l", top / "mount"], stderr=subprocess.DEVNULL, check=False)
    if not top.exists():
        return
    for file in top.rglob("*"):
        if file.is_file() and not file.is_symlink():
            os.truncate(file, 0)
    top.rename(tempfile.mkdtemp(prefix="used-", dir=top.parent))


def run_one(system: systems.System, sources: dict[str, pathlib.Path], samples: report.Samples, touch: int | None) -> None:
    """All workloads on a fresh system."""
    def note(workload: str, source: pathlib.Path, work: Callable[[], None]) -> None:
        sample = measure(workload, work, source, touch)
        samples.setdefault(workload, {}).setdefault(system.name, []).append(sample)
        rate, cpu = report.units_of(workload)
        print(f"{system.name}: {workload}: {sample.rate:.4g} {rate}, {sample.cpu:.3g} {cpu}", flush=True)

    stored = list(sources.items())[:None if system.stores_small_files else 1]
    system.top.mkdir()
    system.start()
    for what, source in stored:
        note(f"write {what}", source, lambda: system.write(source, f"{source.name}1", False))
        system.forget()
        note(f"read {what}", source, lambda: system.read(source, f"{source.name}1"))
    system.before_syncs()
    for what, source in stored:
        note(f"write {what}, synced", source, lambda: system.write(source, f"{source.name}2", True))
    if not system.repairs:
        return
    what, source = stored[0]
    put_away(system.top)
    system.top.mkdir()
    system.has_spare = True
    system.start()
    system.write(source, source.name, True)
    note(f"repair {what}", source, system.lose_server)


def make_sources(top: pathlib.Path, mib: int, files: int) -> dict[str, pathlib.Path]:
    """Folders by what is in them: the large file first, then the small ones."""
    (top / "large").mkdir()
    with open(top / "large" / "file", "wb") as file:
        for _ in range(mib):
            file.write(os.urandom(1 << 20))
    (top / "small").mkdir()
    for number in range(files):
        (top / "small" / f"{number}").write_bytes(os.urandom(SMALL_BYTES))
    return {f"{mib} MiB": top / "large", f"{files} files of 4 KiB": top / "small"}


def inside(options: argparse.Namespace) -> int:
    """The first process of the namespaces."""
    top: pathlib.Path = options.inside
    systems.run("ip", "link", "set", "lo", "up")
    systems.run("ip", "address", "add", f"{systems.HOST}/32", "dev", "lo")
    for folder in ("/var/log/glusterfs", "/var/lib/glusterd", "/run/gluster"):  # GlusterFS writes there whatever it is told
        if os.path.isdir(folder):
            systems.run("mount", "-t", "tmpfs", "tmpfs", folder)
    systems.run("cc", "-std=gnu11", "-O2", "-o", top / "limit", HERE / "limit.c", "-lssl", "-lcrypto", "-lisal")
    systems.run("cc", "-std=gnu11", "-O2", "-o", top / "load", HERE / "load.c", "-pthread")
    sources = make_sources(top, options.size, options.files)
    samples: report.Samples = {}
    made = makers(options)
    started = list(made)
    for number in range(1, options.runs + 1):
        for name, make in list(made.items()):
            print(f"-- run {number} of {options.runs}: {name}", flush=True)
            try:
                run_one(make(top / "system"), sources, samples, options.touch)
            except (systems.Failed, OSError, subprocess.CalledProcessError) as error:
                print(f"peers: {name} is left out from now on: {error}", flush=True)
                del made[name]
            put_away(top / "system")
    about = (f"{datetime.date.today()}, {os.cpu_count()} processors, Linux {platform.release()}, three copies, medians of {options.runs} interleaved runs "
             "(least–greatest).\n"
             "dfs encrypts on the way, and on the disks too if \"sealed\"; with \"plain\" (data_transport) it does not, like the others. "
             "Without \"mount\" it is its command line; GlusterFS and MooseFS are mounts.\n"
             "For synced writes dfs is mounted with its default, durability sync; otherwise with async. \"disk\" writes three local copies at once.")
    reports = pathlib.Path("reports")
    reports.mkdir(exist_ok=True)
    names = [name for name in started if any(name in measured for measured in samples.values())]
    (reports / "bench-peers.md").write_text(report.table(samples, names, about) + goals.table(samples, *sources))
    (reports / "bench-peers.svg").write_text(report.plot(samples, names, about))
    print((reports / "bench-peers.md").read_text() + "\nreports/bench-peers.md and reports/bench-peers.svg are written")
    return 0 if len(made) == len(started) else 1


def main() -> int:
    options = arguments()
    if options.check_usage:
        return 0
    if options.inside:
        return inside(options)
    for system in OTHERS:
        if is_wanted(system.name, options):
            install(system)
    if not makers(options):
        sys.exit(f"peers: no system is called {' or '.join(options.only)}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    top = pathlib.Path(tempfile.mkdtemp(prefix="dfs-peers-", dir=options.dir))
    spaces = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    spaces += [] if os.geteuid() == 0 else ["--map-root-user"]
    # A session of its own, so that Ctrl-C ends only this process. The namespaces end with their first one, and with them all that runs there.
    with subprocess.Popen([*spaces, sys.executable, __file__, *sys.argv[1:], "--inside", top], start_new_session=True) as child:
        try:
            return child.wait()
        except KeyboardInterrupt:
            return 130
        finally:
            child.kill()
            child.wait()
            while top.exists():  # until the last process has ended
                shutil.rmtree(top, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
