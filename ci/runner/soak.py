"""Runs the long tests, one part after another, and records in build/ci/soak.json at which commit each passed."""

from __future__ import annotations

import argparse
import dataclasses
import datetime
import hashlib
import json
import os
import re
import sys
import time

import change
import schedule
import suite
from schedule import Test
from suite import REGRESSIONS, RELEASE, SCENARIOS, SIM

RECORD = os.path.join(schedule.WORK, "soak.json")
PART_HANG_S = 6 * 3600  # beyond its share of TIME

DEEP_SCOPES = ("one-put.json", "one-overwrite.json --from 10s", "one-repair.json --from 24.9s",
               "one-checkpoint.json --from 4s", "one-takeover.json --from 20.01s")
DEEP_FAULTS = ("--crashes 2 --losses 0", "--losses 2 --crashes 0 --fault-overtakes 1", "--fault-overtakes 1",
               "--losses 0 --fault-overtakes 2", "--late --losses 0", "--timeouts 1")


def all_orders(name: str, options: str = "") -> str:
    return f"{name} --from {suite.SHARED_FILES[name]} --disks fast --crashes 0 --losses 0 {options}"


# Where two whole uploads interleave, there are too many orders to try them all.
LARGE_SCOPES = {"overwrite": "one-overwrite --from 10s --disks fast",
                "failover": "one-takeover --from 20.01s --overtakes 0 --hosts meta",
                "set-change": "set-change-and-claim --from 9s --disks fast --hosts meta --overtakes 2",
                "repair": "one-repair --from 24.9s --crashes 0 --overtakes 0 --fault-overtakes 2",
                **{f"{name}-any-order": all_orders(name, "--private")
                   for name in ("commit-and-rename", "renames-that-recall")},
                **{f"{name}-any-order": all_orders(name)
                   for name in ("two-creates", "open-and-purge", "lock-handover", "commit-and-unlink")},
                **{f"{name}-overtakes": all_orders(name, "--overtakes 3") for name in ("two-edits", "two-appends")},
                "commit-and-put-overtakes": all_orders("commit-and-put", "--overtakes 3")}
FLAKY_ROUNDS = 20
THREADED = ("unit/net_real/*", "unit/apps/*", "unit/etcd/*")


def under_load(command: str) -> str:
    return (f"while :; do :; done & trap 'kill $!' EXIT; "
            f"for _ in $(seq {FLAKY_ROUNDS}); do {command} || exit; done")


def parts(seconds: int) -> dict[str, tuple[str, list[Test]]]:
    """Description and tests of each part. `seconds` is TIME; new seeds come from the time of day."""
    now = int(time.time())
    seeds = f"--seeds {now * 1000}..{now * 1000 + 10**9}"
    units = suite.unit_names()
    # The parts tidy and mutants do the whole of what these two sample.
    last_tier = [test for test in suite.everything("")
                 if test.tier == "soak" and test.name not in ("lint/tidy", "mutants")]

    def one(name: str, command: str, needs: tuple[str, ...] = RELEASE, tools: tuple[str, ...] = ()) -> list[Test]:
        return [Test(f"soak/{name}", f"set -x; {command}", needs, tools=tools)]

    def scenarios(name: str, options: str) -> list[Test]:
        return [*one(name, f"{SIM} sweep {SCENARIOS} {options}"),
                *map(suite.may_be_vacuous, one(f"{name}-regressions", f"{SIM} sweep {REGRESSIONS} {options}"))]

    def real(name: str, words: str) -> list[Test]:
        return [dataclasses.replace(test, waits=True) for test in one(name, f"python3 tests/real/{words}")]

    return {
        "tidy": ("clang-tidy on every file", one("tidy", "ci/check_tidy.py")),
        "tests": ("the tests that ci/test --all adds to the gate, except those of the parts unit and packages",
                  [test for test in last_tier if not suite.matches(test.name, ("unit-asan/*", "packages/*"))]),
        "unit": ("the unit tests that are too slow for the gate with sanitizers",
                 schedule.matching(last_tier, ["unit-asan"])),
        "flaky": (f"the quick tests with real daemons, {FLAKY_ROUNDS} times each beside busy loops",
                  [dataclasses.replace(test, name=f"soak/{test.name}", command=under_load(test.command))
                   for test in suite.real_clusters() if test.tier == "quick"]),
        "limits": ("the documented limits that take minutes and 5 GB to reach",
                   [dataclasses.replace(test, command=f"DFS_SLOW_LIMITS=1 {test.command}")
                    for name in units if suite.matches(name, ("unit/meta/limits/*", "unit/files/limits"))
                    for test in [suite.unit(name, "release", f"soak/{name}")]]),
        "compilers": ("gcc -O0 and clang -O2 give the same traces as gcc -O2",
                      [test for tree in ("dev", "clang") for test in
                       one(f"compilers/{tree}", f"tests/perturbed {SIM} build/{tree}/bin/dfs-sim {SCENARIOS} "
                           f"{REGRESSIONS} swarm", (*RELEASE, f"build/{tree}"))]),
        "scenarios": ("all scenarios and scripts with the seeds up to 20",
                      [*scenarios("scenarios", "--seeds 3..20"),
                       *one("scripts", f"{SIM} sweep {suite.SCRIPTS} --seeds 4..20")]),
        "shared-files": ("5,000 random traces of system calls with faults",
                         one("shared-files", f"{SIM} sweep sim/scenarios/shared-calls-*.json --seeds 1..1000")),
        "scenarios-sealed": ("all scenarios with seeds 5 to 20 and client-side encryption",
                             scenarios("scenarios-sealed", "--seeds 5..20 --sealed")),
        "fuzz": ("each fuzz target for a tenth of TIME", one("fuzz", f"ci/fuzz {seconds // 10 + 1}", ())),
        "mutants": ("the tests catch every mutant (deliberate bug)", one("mutants", "tests/mutants/run")),
        "mutants-sealed": ("simulator sweeps still catch their mutants with client-side encryption on",
                           one("mutants-sealed", "tests/mutants/run --sealed")),
        "mechanical": ("reports the kill rate of random mutants, one per 30 s of TIME; it has no threshold",
                       one("mechanical", f"tests/mutants/mechanical.py --seed {now} --count {seconds // 30 + 5} "
                           f"--survey {min(2 * seconds, 1200)}")),
        "shrink": ("dfs-sim shrink minimizes the failures of five mutants", one("shrink", "tests/mutants/shrink")),
        "merging": ("dfs-sim explore misses no state by merging equal ones", one("merging", "ci/stages/merging.sh")),
        "scopes": ("complete searches with dfs-sim explore that are too slow for ci/test",
                   [test for name, scope in LARGE_SCOPES.items()
                    for test in one(f"scopes/{name}", f"ci/stages/explore.sh {scope}")]),
        "explore": ("partial searches with dfs-sim explore and more faults, for TIME",
                    [test for i, scope in enumerate(DEEP_SCOPES) for k, faults in enumerate(DEEP_FAULTS) for test in
                     one(f"explore/{i}-{k}", f"{SIM} explore sim/scenarios/explore/{scope} {faults} "
                         f"--time {seconds // 30 + 1}s --schedule build/ci/log/soak/explore/{i}-{k}.schedule.json")]),
        "risk": ("dfs-sim risk agrees with brute force and with a complete simulation",
                 one("risk", f"tests/risk/run.py {SIM} --long")),
        "porcupine": ("an independent checker finds histories linearizable",
                      one("porcupine", f"tests/history/porcupine {SIM}")),
        "tsan": ("threads of the daemons, the mount and libdfs under ThreadSanitizer",
                 [*(suite.unit(name, "tsan", f"soak/tsan/{name}") for name in units
                    if suite.matches(name, THREADED)),
                  *(test for script in ("round_trip", "move_journal", "mount")
                    for test in suite.real(script, "tsan", "soak/tsan/")),
                  suite.library("tsan", "thread", "soak/tsan/library")]),
        "io-threads": ("data servers fail while I/O threads move large files, for TIME under each sanitizer",
                       [dataclasses.replace(test, command=f"{test.command} --seconds {seconds} --seed {now}")
                        for tree in ("tsan", "asan") for test in suite.real("io_threads", tree, f"soak/{tree}/")]),
        "coverage": ("the thresholds of line and branch coverage", one("coverage", "coverage/report", ())),
        "marks": ("the scenarios and 3,000 swarm seeds reach every mark", one("marks", "ci/stages/marks.sh")),
        "rehearsal": ("--check-config agrees with a start for each damaged file of a host",
                      real("rehearsal", "rehearsal.py --full")),
        "everyday": ("ordinary work at its real size, and the cost of each step",
                     real("everyday", "everyday_work.py --full")),
        "failback": ("50,000 files are imported, mirrored, changed on the second site, and moved back",
                     [dataclasses.replace(test, command=f"DFS_FAILBACK_FILES=50000 {test.command}")
                      for test in suite.real("trees_failback", prefix="soak/")]),
        "packs": ("50 power cuts on ext4 and XFS, the space of 300,000 small files, and swarm seeds for TIME",
                  [*suite.real("packs_soak", prefix="soak/"),
                   *one("packs-swarm", f"{SIM} sweep --packs {seeds} --time {seconds}s")]),
        "erasure": ("30 power cuts while blocks are converted, and swarm seeds with erasure coding for TIME",
                    [*suite.real("erasure_soak", prefix="soak/"),
                     *one("erasure-swarm", f"{SIM} sweep --erasure {seeds} --time {seconds}s")]),
        "stream": ("50 power cuts, and 100 kills or pauses, of metadata servers that stream their journal",
                   suite.real("stream_soak", prefix="soak/")),
        "stream-upgrade": ("a cluster of the previous release with a million files gets the stream under load",
                           suite.real("stream_upgrade", prefix="soak/")),
        "troubles": ("every fault that dfs status must name", real("troubles", "troubles.py --all")),
        "mount": ("third-party programs and test suites on a mount", suite.real("mount_soak", prefix="soak/")),
        "exec": ("SQLite and git for 200 seeds each, fsx and other programs under dfs-sim exec, and their replays",
                 suite.real("sim_exec_soak", prefix="soak/")),
        "s3-tests": ("the tests of ceph/s3-tests that lie within the gateway's scope", real("s3-tests", "s3_suite.py")),
        "old-kernel": ("tests of the mount on Debian's kernel, under qemu",
                       one("old-kernel", "tests/real/old_kernel.py")),
        "mount-replace": ("a mount is replaced ten times by another build, under pgbench, a parallel build and locks",
                          suite.real("mount_replace_soak", prefix="soak/")),
        "mount-unit": ("under systemd, a mount boots before its cluster, and is killed, restarted and reloaded",
                       [suite.hosts("soak/mount-unit", "hosts_mount")]),
        "mount-names": ("a mount that caches 10,000 names walks 200,000 files",
                        real("mount-names", "mount_names.py --cached-names 10000 --files 200000")),
        "mount-traces": ("500 new system-call traces on three mounts in each mode",
                         [*real("mount-traces", f"mount_traces.py --seeds {now}..{now + 499}"),
                          *real("posix-traces", f"mount_traces.py --posix --jobs 8 --seeds {now}..{now + 499}")]),
        "write-behind": ("swarm seeds and traces with write-behind, and faults under a writing program for TIME",
                         [*one("write-behind-swarm", f"{SIM} sweep --write-behind --seeds {now}..{now + 2999}"),
                          *real("write-behind-traces",
                                f"mount_traces.py --write-behind --posix --seeds {now}..{now + 499}"),
                          *real("write-behind-private-traces",
                                f"mount_traces.py --write-behind --seeds {now}..{now + 99}"),
                          *real("write-behind-faults", f"mount_write_behind.py --seconds {seconds} --seed {now}")]),
        "mount-failures": ("programs share files on three mounts while hosts and the leader fail, for TIME",
                           real("mount-failures", f"mount_failures.py --seconds {seconds} --seed {now}")),
        "containers": ("three hosts run the production image as in the manual", real("containers", "containers.py")),
        "kubernetes": ("pods use volumes of dfs-csi under a real kubelet", real("kubernetes", "kubernetes.py")),
        "recipes": ("the toolchains of docs/install.md, in a fresh Debian 12 and 13",
                    [*one("recipe-12", "ci/stages/recipe.sh 12", tools=("mmdebstrap", "micromamba")),
                     *one("recipe-13", "ci/stages/recipe.sh 13", tools=("mmdebstrap",))]),
        "arm64": ("the programs for arm64 under qemu-user: trace hashes, and stores from x86-64",
                  one("arm64", "ci/stages/arm64.sh", tools=("aarch64-linux-gnu-gcc", "qemu-aarch64", "mmdebstrap"))),
        "packages": ("the packages in fresh Debian systems", suite.fresh_systems()),
        "hosts": ("the manual's maintenance procedures on six Debian systems, under load",
                  [suite.hosts("soak/hosts", "hosts_daily")]),
        "control-hosts": ("control hosts are added as in the manual, then fail and are replaced under load",
                          [suite.hosts("soak/control-hosts", "hosts_control"),
                           suite.hosts("soak/control-backup", "hosts_backup"),
                           suite.hosts("soak/control-failover", "hosts_failover")]),
        "three-hosts": ("three hosts are set up, replaced and moved as in the manual, under systemd and load",
                        [suite.hosts("soak/three-hosts", "hosts_three")]),
        "reboots": ("three hosts with every role are rebooted and killed in turn, under load by a mount and S3",
                    [suite.hosts("soak/reboots", "hosts_reboots")]),
        "upgrade-hosts": ("the previous release's packages are upgraded as in the manual, under load",
                          [suite.hosts("soak/upgrade-hosts", "hosts_upgrade")]),
        "partial-failures": ("partial failures, joins, removals, reboots and upgrades on five hosts, for TIME",
                             [suite.hosts("soak/partial-failures", "hosts_soak",
                                          f"DFS_SOAK_SEED={now} DFS_SOAK_SECONDS={seconds}")]),
        "discovery": ("a client and a data server outlive the control host that they joined",
                      real("discovery", "discovery_control.py")),
        "chaos": ("faults of real daemons, for TIME", real("chaos", f"chaos.py --seconds {seconds} --seed {now}")),
        "metadata-days": ("faults of two metadata servers and etcd, for TIME",
                          real("metadata-days", f"metadata_days.py --seconds {seconds} --seed {now}")),
        "recovery": ("etcd loses its data under load, 20 times",
                     [dataclasses.replace(test, waits=True) for test in
                      one("recovery", "DFS_RECOVERY_ROUNDS=20 python3 tests/real/recovery.py test_under_load")]),
        "files": ("the cost of access patterns of open files, five new seeds for each second of TIME",
                  one("files/patterns", f"DFS_FILES_SEEDS={now}..{now + seconds * 5} "
                      "build/release/tests/unit/files/tests patterns", ("build/unit/files",))),
        "sweep": ("random simulated clusters (the swarm) with new seeds, for TIME",
                  one("sweep", f"{SIM} sweep {seeds} --time {seconds * 2 // 3 + 1}s; first=$?; "
                      f"{SIM} sweep {seeds} --time {seconds // 3 + 1}s --metadata 2 && exit $first")),
    }


def version() -> str:
    """The commit, with a digest of what is not committed."""
    difference = change.git("diff", "HEAD") + change.git("hash-object", "--", *sorted(change.untracked()))
    suffix = "+" + hashlib.sha256(os.fsencode(difference)).hexdigest()[:6] if difference else ""
    return (change.commit_of("HEAD")[:8] or "unknown") + suffix


def read_record() -> dict[str, dict[str, str]]:
    """For each part that has run: outcome, version, date and time of its last run."""
    try:
        with open(RECORD, encoding="utf-8") as file:
            return dict(json.load(file))
    except (FileNotFoundError, ValueError):
        return {}


def status_line() -> str:
    known = parts(1)
    passed = [last for part, last in read_record().items() if part in known and last["outcome"] == "passed"]
    oldest = min(passed, key=lambda last: last["date"], default=None)
    return (f"ci/soak: {len(passed)} of {len(known)} parts have passed in this checkout" +
            (f", the oldest on {oldest['date']} at {oldest['version']}" if oldest else "") + "; see ci/soak --list")


def run_part(part: str, tests: list[Test], duration: str, seconds: int) -> list[schedule.Result]:
    print(f"== {part}", flush=True)
    tests = [dataclasses.replace(test, limit_s=PART_HANG_S + 10 * seconds) for test in tests]
    at = version()
    results = schedule.run(schedule.with_needs(tests, suite.builds()), retries=False)
    outcomes = {result.outcome for result in results}
    outcome = "failed" if outcomes & {"failed", "blocked"} else "skipped" if "skipped" in outcomes else "passed"
    record = read_record()
    record[part] = {"outcome": outcome, "version": at, "date": datetime.date.today().isoformat(), "time": duration}
    with open(f"{RECORD}.new", "w", encoding="utf-8") as file:
        json.dump(record, file, indent=2)
    os.rename(f"{RECORD}.new", RECORD)
    return [result for result in results if result.outcome != "passed" or not result.name.startswith("build/")]


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/soak", description=__doc__, usage="%(prog)s [TIME] [PART...] [options]")
    parser.add_argument("words", nargs="*", metavar="TIME, PART",
                        help="TIME is a duration such as 90s, 20m or 8h (default 10m); without PART, all parts run")
    parser.add_argument("--list", action="store_true", help="print the parts and their last outcomes")
    parser.add_argument("--resume", action="store_true", help="leave out what has passed with these sources and TIME")
    options = parser.parse_intermixed_args()
    started = time.monotonic()
    duration = next((word for word in options.words if word[:1].isdigit()), "10m")
    options.words = [word for word in options.words if word != duration]
    if not re.fullmatch(r"[1-9][0-9]*[smh]", duration):
        parser.error(f"invalid TIME: {duration}; write a whole number above 0 with s, m or h")
    seconds = int(duration[:-1]) * {"s": 1, "m": 60, "h": 3600}[duration[-1]]
    known, record = parts(seconds), read_record()
    for word in options.words:
        if word not in known:
            parser.error(f"no such part: {word}; see ci/soak --list")
    if not options.list:
        schedule.set_up("soak")
    results = []
    for part in options.words or known:
        last = record.get(part, {})
        if options.list:
            status = "{outcome} {date} {version}".format(**last) if last else "never run"
            print(f"{part:17} {status:35} {known[part][0]}")
        elif options.resume and [last.get(key) for key in ("outcome", "version", "time")] == \
                ["passed", version(), duration]:
            print(f"== {part}: passed on {last['date']}")
        else:
            results += run_part(part, known[part][1], duration, seconds)
    return 0 if options.list or schedule.summarize(results, started) else 1


if __name__ == "__main__":
    sys.exit(main())
