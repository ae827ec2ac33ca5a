"""Runs a set of tests through ctest, and reports the outcome."""

from __future__ import annotations

import dataclasses
import fcntl
import fnmatch
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Iterable
from xml.etree import ElementTree

from change import ROOT, SKIPPED

WORK = os.path.join(ROOT, "build", "ci")
PATHS = "build/ci/paths"  # for coverage/paths: the transitions that the tests of this run took
CORES = len(os.sched_getaffinity(0))
CLUSTERS_PER_CORE = 3  # a test with real daemons uses about a third of a core
HANG_S = 2400  # ten times what the slowest test takes
FAILURE_LINES = 60
REASON_CHARACTERS = 400
QUICK_FIRST = 10000  # above any cost
TIERS = ("quick", "gate", "soak")  # see tiers.py

# A test with real daemons is repeated only after one of these, and never after one of the second kind.
RETRIED = re.compile(r"not within \d+ s: |TimeoutExpired|local up: exit|still running after|Address already in use")
NEVER_RETRIED = re.compile(r"assertion failed|a sanitizer reports")


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    command: str  # for bash, in the project's root; exit code 77 means skipped
    needs: tuple[str, ...] = ()  # tests that must pass first
    cost: int = 1  # rough CPU seconds, until a run has measured them; the highest starts first
    waits: bool = False  # mostly idle, so it runs beside those that compute
    tools: tuple[str, ...] = ()  # it is skipped without these programs
    limit_s: int = HANG_S  # of CPU time for one that computes, unless it sleeps
    group: str = "quick"  # of suite.GROUPS, and of ci/packages
    tier: str = "soak"  # the first of TIERS that runs it
    replaces: tuple[str, ...] = ()  # tests that the gate leaves out because it runs this one
    sources: tuple[str, ...] = ()  # the gate also runs it if a file has changed that matches one of these


@dataclasses.dataclass(frozen=True)
class Result:
    name: str
    outcome: str  # passed, failed, skipped, blocked by a test that it needs, or flaky: passed when it was repeated
    seconds: float

    def log(self) -> list[str]:
        with open(log_of(self.name), encoding="utf-8", errors="replace") as file:
            return file.read().splitlines()


def log_of(name: str) -> str:
    return os.path.join(WORK, "log", f"{name}.log")


def paths_of(test: Test) -> str:
    """The directory in which the test records transitions. Its command finds it in $PATHS."""
    return f"{PATHS}/{test.tier}-{test.group}"


def cpu_of(name: str) -> float | None:
    """The CPU seconds of the test's last run."""
    try:
        with open(f"{log_of(name)}.cpu", encoding="ascii") as file:
            return float(file.read())
    except (FileNotFoundError, ValueError):
        return None


def cost_of(test: Test) -> float:
    # A build's last run may have had nothing to do, and a cluster mostly sleeps.
    measured = None if test.name.startswith("build/") or test.waits else cpu_of(test.name)
    return (test.cost if measured is None else measured) + (QUICK_FIRST if test.tier == "quick" else 0)


def matching(tests: Iterable[Test], patterns: Iterable[str]) -> list[Test]:
    """A pattern is a name, a directory of names, or a glob."""
    globs = [glob for pattern in patterns for glob in (pattern, pattern.rstrip("/") + "/*")]
    return [test for test in tests if any(fnmatch.fnmatchcase(test.name, glob) for glob in globs)]


def with_needs(chosen: Iterable[Test], known: Iterable[Test]) -> list[Test]:
    by_name = {test.name: test for test in known}
    found: dict[str, Test] = {}

    def add(test: Test) -> None:
        if test.name not in found:
            for name in test.needs:
                add(by_name[name])
            found[test.name] = test

    for test in chosen:
        add(test)
    return list(found.values())


def write_project(folder: str, tests: list[Test]) -> None:
    def quoted(*words: object) -> str:
        return " ".join(f"[==[{word}]==]" for word in words)

    with open(os.path.join(folder, "CTestTestfile.cmake"), "w", encoding="utf-8") as file:
        for test in tests:
            # Real clusters depend on timely heartbeats, so they get the processor first. Everything waits for builds.
            priority = [] if test.waits or test.name.startswith("build/") else ["nice"]
            file.write("add_test({})\nset_tests_properties({} PROPERTIES {})\n".format(
                quoted(test.name, sys.executable, "-S", os.path.join(ROOT, "ci/runner/one.py"), log_of(test.name),
                       test.limit_s, "waits" if test.waits else "computes", " ".join(test.tools),
                       *priority, "bash", "-o", "pipefail", "-c", test.command),
                quoted(test.name),
                quoted("WORKING_DIRECTORY", ROOT, "COST", cost_of(test), "SKIP_RETURN_CODE", SKIPPED,
                       "TIMEOUT", 0, "FIXTURES_SETUP", test.name, "FIXTURES_REQUIRED", ";".join(test.needs),
                       "ENVIRONMENT", f"PATHS={paths_of(test)}",
                       "RESOURCE_GROUPS", "clusters:1" if test.waits else "cores:1")))
    slots = {"cores": CORES, "clusters": CLUSTERS_PER_CORE * CORES}
    with open(os.path.join(folder, "resources.json"), "w", encoding="utf-8") as file:
        json.dump({"version": {"major": 1, "minor": 0},
                   "local": [{kind: [{"id": "0", "slots": count}] for kind, count in slots.items()}]}, file)


def read_results(report: str) -> list[Result]:
    results = []
    for case in ElementTree.parse(report).iter("testcase"):
        skip = case.find("skipped")
        outcome = "passed" if case.get("status") == "run" else "failed"
        if skip is not None:
            outcome = "skipped" if "SKIP_RETURN_CODE" in skip.get("message", "") else "blocked"
        results.append(Result(case.get("name", ""), outcome, float(case.get("time", "0"))))
    return results


def show_progress(command: list[str], environment: dict[str, str]) -> list[str]:
    """Runs ctest, and prints a line for each test that ends. Returns the rest of its output."""
    others = []
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as ctest:
        try:
            for line in ctest.stdout or ():
                if re.match(r" *\d+/\d+ Test ", line):
                    print(re.sub(r"Test +#\d+: ", "", line), end="", flush=True)
                else:
                    others.append(line)
        except KeyboardInterrupt:
            print("\ninterrupted", file=sys.stderr)
            sys.exit(130)
    return others


def set_up(*groups: str) -> None:
    """Installs missing packages. Call it only after the arguments have been checked."""
    code = subprocess.call([os.path.join(ROOT, "ci", "setup"), *sorted(groups)])
    if code != 0:
        sys.exit(code)


def run_ctest(tests: list[Test], report: str) -> list[Result]:
    folder = os.path.join(WORK, "ctest")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    if os.path.exists(report):
        os.remove(report)
    write_project(folder, tests)
    environment = {**os.environ, "PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin:{ROOT}/build/tools/usr/bin",
                   **{f"BUILD_{tree.upper()}": f"{ROOT}/build/{tree}" for tree in ("release", "asan")}}
    command = ["ctest", "--test-dir", folder, "-j", str(CORES * (1 + CLUSTERS_PER_CORE)), "--output-junit", report,
               "--resource-spec-file", os.path.join(folder, "resources.json")]
    others = show_progress(command, environment)
    results = read_results(report) if os.path.exists(report) else []
    if len(results) != len(tests):
        sys.exit(f"{shlex.join(command)} ran {len(results)} of {len(tests)} tests:\n{''.join(others[-20:])}")
    return results


def may_retry(test: Test, result: Result) -> bool:
    """Only a set-up or a timeout can fail because of the machine. Wrong data and crashes are always the product's."""
    if not test.waits or result.outcome != "failed":
        return False
    log = "\n".join(result.log())
    failures = re.split(r"\bFAILED\b", log)[1:]
    return bool(failures) and all(map(RETRIED.search, failures)) and not NEVER_RETRIED.search(log)


def retry(test: Test) -> Result:
    print(f"{test.name} failed in its set-up or by a timeout; running it again, alone", flush=True)
    os.rename(log_of(test.name), log_of(f"{test.name}.first"))
    [result] = run_ctest([dataclasses.replace(test, needs=())], os.path.join(WORK, "retry.xml"))
    return dataclasses.replace(result, outcome="flaky" if result.outcome == "passed" else "failed")


def failed_names() -> set[str]:
    """The tests that failed or were blocked when they last ran."""
    try:
        with open(os.path.join(WORK, "failed"), encoding="utf-8") as file:
            return set(file.read().split())
    except FileNotFoundError:
        return set()


def record_failures(results: list[Result]) -> None:
    names = failed_names() - {result.name for result in results}
    names |= {result.name for result in results if result.outcome in ("failed", "blocked")}
    with open(os.path.join(WORK, "failed"), "w", encoding="utf-8") as file:
        file.writelines(f"{name}\n" for name in sorted(names))


def run(tests: list[Test], retries: bool = True) -> list[Result]:
    """`tests` includes everything that they need. Leaves build/ci/junit.xml and a log for each test."""
    os.makedirs(WORK, exist_ok=True)
    with open(os.path.join(WORK, "lock"), "w", encoding="ascii") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print("waiting for another run in this checkout to finish", flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(os.path.join(ROOT, PATHS), ignore_errors=True)
        for directory in set(map(paths_of, tests)):
            os.makedirs(os.path.join(ROOT, directory))
        by_name = {test.name: test for test in tests}
        results = [retry(by_name[result.name]) if retries and may_retry(by_name[result.name], result) else result
                   for result in run_ctest(tests, os.path.join(WORK, "junit.xml"))]
        record_failures(results)
        return results


def skips(result: Result) -> list[str]:
    """What a test says that it left out."""
    lines = result.log() if result.outcome in ("passed", "skipped") else []
    found = (line.removeprefix("[  SKIPPED ]") for line in lines if re.search(r"\bskipped: |^\[  SKIPPED \] \D", line))
    return list(dict.fromkeys(" ".join(line.split()) for line in found))


def reason(result: Result) -> str:
    """The line of a failed test's log that most likely says why."""
    lines = [line for line in result.log() if line.strip()]
    found = [line for line in lines if re.search(r"FAILED: (?!Traceback)", line)][:1] or lines[-1:]
    return " ".join("".join(found).split())[:REASON_CHARACTERS]


def summarize(results: list[Result], started: float, slowest: int = 10) -> bool:
    """Prints the failures' logs, the slowest tests, the skips and the totals. Returns whether none failed."""
    def having(outcome: str) -> list[Result]:
        return [result for result in results if result.outcome == outcome]

    for result in having("failed"):
        print(f"\n==== {result.name}", *result.log()[-FAILURE_LINES:], sep="\n")
    if slowest:
        print("\nslowest:")
        for result in sorted(results, key=lambda result: -result.seconds)[:slowest]:
            print(f"  {result.seconds:6.0f} s  {cpu_of(result.name) or 0:6.0f} CPU s  {result.name}")
    print()
    for result in results:
        for line in skips(result):
            print(f"{'skipped' if result.outcome == 'skipped' else 'partly skipped'}: {result.name}: "
                  f"{line.removeprefix('skipped: ')}")
    for result in having("failed"):
        # CI systems often keep only the end of the output.
        print(f"FAILED: {result.name} ({os.path.relpath(log_of(result.name), ROOT)})\n    {reason(result)}")
    for result in having("flaky"):
        print(f"FLAKY: {result.name} passed only when it was repeated; find the cause in "
              f"{os.path.relpath(log_of(f'{result.name}.first'), ROOT)}")
    if having("blocked"):
        print(f"{len(having('blocked'))} tests did not run, because one that they need failed; they count as failed")
    failed = len(having("failed") + having("blocked"))
    if failed:
        print("ci/test --failed repeats them")
    print("{} min {:02} s".format(*divmod(round(time.monotonic() - started), 60)))
    print(f"{len(having('passed') + having('flaky'))} passed, {failed} failed, {len(having('skipped'))} skipped")
    return failed == 0
