"""Measures the CPU time and the peak memory of daemons, mounts and commands during one step of a test."""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import os
import resource
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

SAMPLE_S = 0.1
RESET_PEAK = "5"  # see clear_refs in proc(5)

Process = tuple[int, str]  # PID and start time: another process can get the PID of a killed daemon


class Usage(NamedTuple):
    program: str
    user_s: float = 0
    system_s: float = 0


@dataclasses.dataclass
class Cost:
    seconds: float = 0
    user_s: float = 0  # the part of the CPU time that was spent outside the kernel
    cpu_s: dict[str, float] = dataclasses.field(default_factory=dict)  # by program
    peak_bytes: dict[str, int] = dataclasses.field(default_factory=dict)  # of the largest process of each program

    @property
    def total_cpu_s(self) -> float:
        return sum(self.cpu_s.values())

    def add(self, before: Usage, after: Usage) -> None:
        user_s, system_s = after.user_s - before.user_s, after.system_s - before.system_s
        assert min(user_s, system_s) >= 0, f"negative CPU time would pass any limit: {before}, {after}"
        self.user_s += user_s
        self.cpu_s[after.program] = self.cpu_s.get(after.program, 0) + user_s + system_s

    def __str__(self) -> str:
        programs = sorted(self.cpu_s, key=lambda name: -self.cpu_s[name])
        return f"{self.seconds:6.1f} s {self.total_cpu_s:7.1f} CPU s:  " + ", ".join(
            f"{name} {self.cpu_s[name]:.1f} s {self.peak_bytes.get(name, 0) / 1e6:.0f} MB" for name in programs
            if self.cpu_s[name] >= 0.05)


def read(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def reaped_usage() -> Usage:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return Usage("commands", usage.ru_utime, usage.ru_stime)


class Meter:
    """The test's own work, such as comparing files, is not counted."""

    def __init__(self) -> None:
        self.pid_files: list[str] = []  # globs
        self.children: list[int] = []  # that outlast the measurements, such as mounts
        self.commands: set[int] = set()  # running children; their CPU time counts when they are reaped

    def daemons(self) -> list[int]:
        return self.children + [int(read(path)) for pattern in self.pid_files for path in glob.glob(pattern)]

    def sample(self, usages: dict[Process, Usage], peak_bytes: dict[str, int]) -> None:
        daemons = self.daemons()
        for pid in (*daemons, *self.commands.copy()):
            with contextlib.suppress(OSError, IndexError):  # it has exited
                name = read(f"/proc/{pid}/comm").strip() if pid in daemons else "commands"
                peak = int(read(f"/proc/{pid}/status").split("VmHWM:")[1].split()[0]) * 1024
                peak_bytes[name] = max(peak_bytes.get(name, 0), peak)
                if pid in daemons:
                    fields = read(f"/proc/{pid}/stat").rpartition(")")[2].split()
                    user_s, system_s = (int(ticks) / os.sysconf("SC_CLK_TCK") for ticks in fields[11:13])
                    usages[pid, fields[19]] = Usage(name, user_s, system_s)

    @contextlib.contextmanager
    def measure(self) -> Iterator[Cost]:
        """The cost is complete after the block. Processes are sampled meanwhile, because a step may kill some."""
        def keep_sampling() -> None:
            while not is_over.wait(SAMPLE_S):
                self.sample(after, cost.peak_bytes)

        cost, is_over = Cost(), threading.Event()
        before: dict[Process, Usage] = {}
        after: dict[Process, Usage] = {}
        for pid in self.daemons():
            with contextlib.suppress(OSError), open(f"/proc/{pid}/clear_refs", "w", encoding="ascii") as file:
                file.write(RESET_PEAK)
        self.sample(before, {})
        began, reaped = time.monotonic(), reaped_usage()
        sampler = threading.Thread(target=keep_sampling)
        sampler.start()
        try:
            yield cost
        finally:
            is_over.set()
            sampler.join()
        self.sample(after, cost.peak_bytes)
        cost.seconds = time.monotonic() - began
        cost.add(reaped, reaped_usage())
        for process, usage in after.items():
            cost.add(before.get(process, Usage(usage.program)), usage)
