"""Runs one test for ctest, with its output in LOG and its CPU seconds in LOG.cpu.

    one.py LOG SECONDS waits|computes "TOOL..." COMMAND...

A sanitizer's report fails the test, from whichever process it comes.
"""

from __future__ import annotations

import contextlib
import ctypes
import glob
import os
import resource
import shutil
import signal
import sys
import time

from change import SKIPPED

PR_SET_CHILD_SUBREAPER = 36
KILL_AFTER_S = 60  # for its clean-up after SIGTERM
SAMPLES = 10
TIMED_OUT = 124


def descendants() -> list[list[str]]:
    """The fields of /proc/PID/stat, from the state on, of each process below this one."""
    children: dict[str, list[tuple[str, list[str]]]] = {}
    for path in glob.glob("/proc/[0-9]*/stat"):
        with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as file:
            fields = file.read().rpartition(")")[2].split()
            children.setdefault(fields[1], []).append((path.split("/")[2], fields))
    found = list(children.get(str(os.getpid()), []))
    for pid, _ in found:
        found += children.get(pid, [])
    return [fields for _, fields in found]


def cpu_seconds() -> float:
    reaped = resource.getrusage(resource.RUSAGE_CHILDREN)
    ticks = sum(int(field) for fields in descendants() for field in fields[11:15])
    return reaped.ru_utime + reaped.ru_stime + ticks / os.sysconf("SC_CLK_TCK")


def is_starved(limit_s: int) -> bool:
    """Whether the test wants the processor, and has not had its limit of it yet."""
    runnable = 0
    for _ in range(SAMPLES):
        runnable += any(fields[0] == "R" for fields in descendants())
        time.sleep(0.1)
    return runnable > SAMPLES // 2 and cpu_seconds() < limit_s


def wait_for(pid: int, seconds: float) -> int | None:
    """Its exit code, or None if it is still running. Detached daemons are reaped too, so that their CPU time counts."""
    until = time.monotonic() + seconds
    while True:
        ended, status = os.waitpid(-1, os.WNOHANG)
        if ended == pid:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code
        if ended == 0 and signal.sigtimedwait([signal.SIGCHLD], max(0.0, until - time.monotonic())) is None:
            return None


def supervise(command: list[str], limit_s: int, computes: bool) -> int:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD, signal.SIGINT])  # Ctrl-C reaches the test itself
    pid = os.posix_spawnp(command[0], command, os.environ, setsigmask=[], setsigdef=[signal.SIGPIPE, signal.SIGXFSZ])
    code = wait_for(pid, limit_s)
    while code is None and computes and is_starved(limit_s):
        code = wait_for(pid, limit_s / 100)
    if code is None and (code := wait_for(pid, 0)) is None:
        print(f"FAILED: still running after {limit_s} s", flush=True)
        for number in (signal.SIGTERM, signal.SIGKILL):
            os.kill(pid, number)
            if wait_for(pid, KILL_AFTER_S) is not None:
                break
        return TIMED_OUT
    return code


def send_reports_to(prefix: str) -> None:
    """Daemons have no terminal, and a test may expect them to fail."""
    defaults = {"ASAN": "detect_leaks=1:strict_string_checks=1:detect_stack_use_after_return=1",
                "UBSAN": "print_stacktrace=1", "TSAN": ""}
    for name, options in defaults.items():
        os.environ[f"{name}_OPTIONS"] = f"{options}:{os.environ.get(f'{name}_OPTIONS', '')}:log_path='{prefix}'"
    os.environ["LSAN_OPTIONS"] = f"suppressions='{os.getcwd()}/tests/leaks.supp':print_suppressions=0"


def main() -> int:
    log, limit_s, kind, tools, *command = sys.argv[1:]
    reports = f"{glob.escape(log)}.sanitizer.*"
    os.makedirs(os.path.dirname(log), exist_ok=True)
    for path in glob.glob(reports):
        os.remove(path)
    with open(log, "wb") as output, open(os.devnull, "rb") as nothing:
        for file, descriptor in ((nothing, 0), (output, 1), (output, 2)):
            os.dup2(file.fileno(), descriptor)
    for tool in tools.split():
        if shutil.which(tool) is None:
            print(f"skipped: {tool} is not installed")
            return SKIPPED
    send_reports_to(f"{log}.sanitizer")
    code = supervise(command, int(limit_s), kind == "computes")
    with open(f"{log}.cpu", "w", encoding="ascii") as record:
        record.write(f"{cpu_seconds():.1f}\n")
    for path in glob.glob(reports):
        with open(path, encoding="utf-8", errors="replace") as report:
            print(f"FAILED: a sanitizer reports:\n{report.read()}")
        code = 1
    return code


if __name__ == "__main__":
    sys.exit(main())
