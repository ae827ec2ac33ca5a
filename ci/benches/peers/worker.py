"""Runs one system in network, mount and process namespaces of its own, which have no route out and end with it."""

import contextlib
import json
import mmap
import os
import pathlib
import select
import subprocess
import sys
import time

import systems
from report import Sample
from rows import Row
from systems import HOST, Failed, run

HANG_S = 60  # for one workload of the default size
QUIET_S = 1
QUIET_BYTES = 50000  # heartbeats are less
MADV_POPULATE_WRITE = 23  # of Linux 5.14; Python has no name for it


class Worker:
    """The outer side. Each request and reply is a line of JSON."""

    def __init__(self, name: str, top: pathlib.Path, delay_ms: float, hang_s: float = 5 * HANG_S) -> None:
        self.hang_s = hang_s
        spaces = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child",
                  "--mount-proc", *([] if os.geteuid() == 0 else ["--map-root-user"])]
        self.process = subprocess.Popen([*spaces, sys.executable, __file__, name, top, str(delay_ms)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)

    def reply(self) -> Sample:
        assert self.process.stdout is not None
        line = self.process.stdout.readline() if select.select([self.process.stdout], [], [], self.hang_s)[0] else ""
        if not line:
            self.end()  # a late reply would be taken for that of the next row
        reply = json.loads(line) if line else f"it has ended, or has not finished within {self.hang_s:.0f} s"
        if isinstance(reply, str):
            raise Failed(reply)
        return Sample(*reply)

    def measure(self, row: Row, round_number: int) -> Sample:
        print(json.dumps([round_number, row]), file=self.process.stdin, flush=True)
        return self.reply()

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


def cpu_seconds() -> float:
    """Of all processes in the namespace. This one inherits the times of those that have ended."""
    ticks = 0
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            ticks += sum(map(int, stat.read_text(errors="replace").rsplit(")", 1)[1].split()[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def touch_memory(mib: int) -> None:
    """On a virtual machine, the first use of a page costs more than the work that is measured."""
    with mmap.mmap(-1, mib << 20, flags=mmap.MAP_PRIVATE) as memory, contextlib.suppress(OSError):
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory.madvise(MADV_POPULATE_WRITE)


def uncache_large_files(system: systems.System) -> None:
    """Those of earlier rounds would make later ones reclaim memory."""
    for path in run("find", system.top, "-xdev", "-ignore_readdir_race", "-type", "f", "-size", "+1M").splitlines():
        with contextlib.suppress(OSError), open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def network_bytes() -> int:
    return int(pathlib.Path("/proc/net/dev").read_text().split(" lo:")[1].split()[0])


def network_bytes_when_quiet() -> int:
    """Includes what a system sends late, but not the heartbeats of the final wait."""
    while True:
        before = network_bytes()
        time.sleep(QUIET_S)
        if network_bytes() - before < QUIET_BYTES:
            return before


def shell(command: str, folders: list[pathlib.Path]) -> str:
    variables = "".join(f"D{number or ''}={folder}; " for number, folder in enumerate(folders))
    return run("bash", "-o", "pipefail", "-c", variables + command).strip()


def measure(system: systems.System, row: Row, round_number: int) -> Sample:
    folder = system.mount / f"round{round_number}"
    if row.setup:
        folder.mkdir(exist_ok=True)
        shell(row.setup, [folder])
        system.settle()
    if row.is_cold:
        system.remount()
    folder.mkdir(exist_ok=True)
    with system.other_mounts(row.other_mounts) as others:
        if row.counts_bytes:
            network_bytes_when_quiet()
        else:
            os.sync()
        if row.memory_mib and not row.is_cold:
            uncache_large_files(system)
        if row.memory_mib:
            touch_memory(row.memory_mib)
        moved, cpu, started = network_bytes(), cpu_seconds(), time.monotonic()
        output = shell(row.command, [folder, *(mount / folder.name for mount in others)])
        system.settle()
        sample = Sample(time.monotonic() - started, cpu_seconds() - cpu)
        if row.counts_bytes:
            sample = sample._replace(moved_bytes=network_bytes_when_quiet() - moved)
    if output != row.output:
        raise Failed(f"{row.title}: printed {output[-300:]!r} instead of {row.output!r}")
    return sample


def add_delay(system: systems.System, delay_ms: float) -> None:
    link = subprocess.Popen([system.top.parent / "delay", str(int(delay_ms * 500))], stdout=subprocess.PIPE)
    assert link.stdout is not None
    link.stdout.readline()
    system.client = ("nsenter", f"--net=/proc/{link.pid}/ns/net")
    for side, device, own, other in (((), "servers", 1, 2), (system.client, "client", 2, 1)):
        run(*side, "ip", "address", "add", f"10.77.1.{own}", "peer", f"10.77.1.{other}", "dev", device)
        run(*side, "ip", "link", "set", device, "mtu", "65000", "txqueuelen", "10000", "up")
        run(*side, "sh", "-c", f"echo 1 > /proc/sys/net/ipv4/conf/{device}/route_localnet")
    if system.address == HOST:
        run(*system.client, "ip", "link", "set", "lo", "up")
    run(*system.client, "ip", "route", "add", system.address, "dev", "client", "src", "10.77.1.2")


def serve(name: str, top: str, delay_ms: str) -> None:
    system = systems.ALL[name](pathlib.Path(top))
    system.mount.mkdir(parents=True)
    run("ip", "link", "set", "lo", "up")
    run("ip", "address", "add", f"{HOST}/32", "dev", "lo")
    if float(delay_ms) > 0:
        add_delay(system, float(delay_ms))
    system.start()
    print(json.dumps(Sample(0, 0)), flush=True)
    for line in sys.stdin:
        round_number, row = json.loads(line)
        try:
            print(json.dumps(measure(system, Row(*row), round_number)), flush=True)
        except (Failed, OSError) as error:
            print(json.dumps(str(error)), flush=True)


if __name__ == "__main__":
    try:
        serve(*sys.argv[1:])
    except (Failed, OSError) as error:
        print(json.dumps(str(error)), flush=True)
