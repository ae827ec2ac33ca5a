"""The tests of ci/test, in groups. ci/check and ci/soak choose from them, and add their own."""

from __future__ import annotations

import ast
import dataclasses
import fnmatch
import functools
import glob
import os
import re
import sys
from collections.abc import Iterable

from change import ROOT
from schedule import PATHS, Test

SIM = "build/ci/release/bin/dfs-sim"
SCENARIOS = "sim/scenarios/*.json"
REGRESSIONS = "sim/scenarios/regressions/*.json"
SCRIPTS = "sim/scenarios/scripts/*/*.json"
SMALL_SCENARIOS = "sim/scenarios/explore/*.json"
RELEASE = ("build/release",)


@dataclasses.dataclass(frozen=True)
class Group:
    about: str
    budget_s: int  # of CPU time in a fresh clone, with its builds


GROUPS = {
    "quick": Group("unit tests, each scenario once, and the main features on real daemons", 900),
    "sanitize": Group("unit tests, daemons and fuzzing with sanitizers", 1600),
    "sim": Group("more seeds and settings, exhaustive searches, reports and mutants", 1200),
    "real": Group("all features on real daemons, upgrades and packages", 1500),
    "lint": Group("formatters, linters and the tests of the scripts in ci/", 1200),
}

# The tests with real daemons in the quick group. `ci/soak flaky` must pass before one is added.
QUICK_REAL = (
    "real/quick_start/tutorial", "real/round_trip/*", "real/library/*", "real/kills/metadata", "real/mount/two_hosts",
    "real/mount/ends", "real/mount_durability/*", "real/mount_locks/locks", "real/mount_sharing/appends",
    "real/two_metadata/*", "real/backup/backup_and_restore", "real/cluster_backup/restore_at_a_new_address",
    "real/first_store/journal", "real/second_store/etcd_sealed", "real/third_store/local", "real/version/*",
    "real/s3/requests")

# The sanitizer runtimes of Debian 12 do not start under a widely randomized address space.
SANITIZED = "$(setarch -R true 2>/dev/null && echo setarch -R)"

# These expect something that holds only with one metadata server, or only with three.
FIXED_METADATA = ("bad-before-commit|backup-for-good|failed-operations|folders-outlive-metadata|three-takeovers|"
                  "control-hosts-replaced|data-servers-away-together|secret-on-some-servers|"
                  "metadata-disks-fill-in-turn|udp-closed-on-two-leaders")

# Tests that take a minute or more each under sanitizers. ci/soak runs them that way.
UNSANITIZED = ("unit/sim/search/*", "unit/sim/holds", "unit/sim/settings", "unit/net_sim/partition",
               "unit/net_sim/chaos", "unit/meta/limits/sessions")

PATHS_PERCENT = 75  # of the reachable transitions, which the tests must take

# The unit tests whose transitions coverage/paths counts.
PATH_TESTS = ("unit/auth/*", "unit/client/*", "unit/data/*", "unit/meta/*", "story/*")

# Scripts of tests/real that have no COVERS, because they are run in another way.
REAL_ELSEWHERE = ("hosts", "hosts_backup", "hosts_control", "hosts_daily", "hosts_failover", "hosts_soak",
                  "hosts_upgrade", "discovery_control", "library_sanitized", "mount_soak", "old_kernel", "s3_suite",
                  "sim_exec_soak", "hosts_reboots", "hosts_mount", "mount_replace_soak", "packs_soak", "containers",
                  "kubernetes")

# A change to one of these adds the tests in fresh Debian systems, which download them.
PACKAGING = ("CMakeLists.txt", "apps/*CMakeLists.txt", "sim/CMakeLists.txt", "apps/packages/*", "ci/github/*",
             "ci/gitlab/*", "ci/make/*", "ci/stages/pipelines.sh", "tests/real/hosts*", "docs/deploy.md")

# Small scopes, enumerated completely. If the round with faults tries every order, one without would repeat part of it.
ANY_ORDER = "--overtakes 0 --fault-overtakes all"
SHARED_FILES = {"two-creates": "1s", "two-appends": "1s", "two-edits": "1s", "commit-and-rename": "1s",
                "commit-and-unlink": "1s", "commit-and-put": "1s", "open-and-purge": "1s", "lock-handover": "1s",
                "renames-that-recall": "3s"}  # scope -> when its race begins
LOCK_AND_PAUSE = "lock-and-pause --from 1s --disks fast --overtakes 0 --hosts clients --crashes 0 --losses 0"
LOCK_AND_FAILOVER = "lock-and-failover --from 1s --disks fast --overtakes 0 --hosts meta"
SCOPES = {
    "put": "one-put --disks fast",
    "put-overtakes": "one-put --overtakes 2 --losses 0",
    "put-losses": "one-put --overtakes 0 --crashes 0 --fault-overtakes 1",
    "overwrite": "one-overwrite --from 10s --disks fast --losses 0",
    "overwrite-slow-disks": "one-overwrite --from 10s --disks slow --overtakes 0 --losses 0",
    "overwrite-losses": "one-overwrite --from 10s --disks fast --overtakes 0 --crashes 0 --fault-overtakes 1",
    "checkpoint": "one-checkpoint --from 4s",
    "checkpoint-crashes": "one-checkpoint --from 4s --overtakes 0 --losses 0 --fault-overtakes 1",
    "checkpoint-any-order": f"one-checkpoint --from 4s --disks fast --losses 0 {ANY_ORDER}",
    "renames": "two-renames --from 10s",
    **{name: f"{name} --from {start} --disks fast --crashes 0 --overtakes 2" for name, start in SHARED_FILES.items()},
    **{f"{name}-crashes": f"{name} --from {start} --losses 0 --overtakes 0" for name, start in SHARED_FILES.items()},
    # The mount keeps its session after the first pause, may lose it with the second, and loses it with the third.
    **{f"lock-and-pause-{pause}": f"{LOCK_AND_PAUSE} --pause {pause}" for pause in ("3s", "60s", "70s")},
    "lock-and-failover-pauses": f"{LOCK_AND_FAILOVER} --crashes 0 --losses 0 --pause 5s",
    "lock-and-failover-crashes": f"{LOCK_AND_FAILOVER} --losses 0 --unsynced lose",
    "failover-losses": "one-takeover --from 20.01s --crashes 0 --overtakes 1",
    "failover-crashes": "one-takeover --from 20.01s --disks fast --losses 0 --overtakes 1",
    "copy-losses": f"one-copy --disks fast --crashes 0 {ANY_ORDER}",
    "copy-crashes": f"one-copy --disks fast --losses 0 {ANY_ORDER}",
    "repair": "one-repair --from 24.9s",
    "repair-crashes": "one-repair --from 24.9s --until 26s --overtakes 0 --losses 0",
    "repair-losses": "one-repair --from 24.9s --crashes 0",
}

# The cheapest, at two CPU seconds or less each.
QUICK_SCOPES = ("overwrite", "overwrite-slow-disks", "repair-crashes", "repair-losses", "open-and-purge",
                "lock-and-pause-3s", "lock-handover-crashes", "renames-that-recall-crashes",
                "commit-and-rename-crashes", "commit-and-put-crashes")


def matches(path: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def files(pattern: str) -> list[str]:
    return sorted(glob.glob(pattern, root_dir=ROOT, recursive=True))


def in_group(group: str, *tests: Test) -> list[Test]:
    return [dataclasses.replace(test, group=group) for test in tests]


def unit_names() -> list[str]:
    """tests/unit/base/test_heap.c is unit/base/heap."""
    return [re.sub(r"^tests/(.*/)test_(.*)\.c$", r"\1\2", path)
            for path in files("tests/unit/**/test_*.c") + files("tests/story/test_*.c")]


def builds() -> list[Test]:
    folders = sorted({os.path.dirname(name) for name in unit_names()})
    return [
        Test("build/release", "ci/build release programs decode log_verbs reference-facts", cost=1000),
        Test("build/asan", "ci/build asan programs test-programs", cost=900, group="sanitize"),
        Test("build/clang", "ci/build clang all", cost=300, group="sanitize"),
        Test("build/o0", "ci/build o0 dfs-sim", cost=300),
        Test("build/tsan", "ci/build tsan programs test-programs", cost=900, group="sanitize"),
        *(Test(f"build/{folder}", f"ci/build release tests/{folder}/tests", RELEASE, cost=200) for folder in folders),
    ]


def gates(base: str) -> list[Test]:
    """`base`: where the change starts; "": unknown."""
    return [
        Test("lint/layers", "ci/check_layers.py"),
        Test("lint/handover", "ci/check_handover.py"),
        Test("lint/text", "ci/check_text.sh"),
        Test("lint/links", "ci/check_links.py"),
        Test("lint/width", "ci/check_lint.py width"),
        Test("lint/reference", "ci/reference --check --build build/ci/release", RELEASE, cost=5),
        Test("lint/pure", "ci/check_pure.sh build/ci/release", RELEASE),
        Test("lint/calls", "ci/check_layers.py --calls build/ci/release", RELEASE),
        *in_group("lint",
                  Test("lint/format", "ci/check_format.sh", cost=10),
                  *(Test(f"lint/{tool}", f"ci/check_lint.py {tool}") for tool in ("flake8", "mypy", "shellcheck")),
                  Test("lint/mutants", "tests/mutants/run --check", cost=5),
                  tidy(base)),
    ]


def self_tests() -> list[Test]:
    """Each gate plants violations and must report them. tests/ci does the same for the other scripts."""
    return [*(Test(f"self-test/{gate.split('.')[0]}", f"ci/check_{gate} --self-test")
              for gate in ("layers.py", "text.sh", "format.sh", "pure.sh")),
            *(Test(f"self-test/{os.path.basename(path)[5:-3]}", f"python3 {path}", cost=5)
              for path in files("tests/ci/test_*.py"))]


def unit(name: str, tree: str, called: str = "", paths_of: str = "") -> Test:
    """`paths_of`: the group among whose transitions those of this test are recorded."""
    folder, noun = os.path.split(name)
    command = f"{'' if tree == 'release' else SANITIZED} build/ci/{tree}/tests/{folder}/tests {noun}"
    if paths_of and matches(name, PATH_TESTS):
        file = f"{PATHS}/{paths_of}/{'stories' if folder == 'story' else 'units'}.paths"
        command = f"DFS_PATHS_FILE=$PWD/{file} {command}"
    return Test(called or name, command, (f"build/{folder if tree == 'release' else tree}",),
                cost=10 if matches(name, ("unit/sim/*", "unit/net_*", "unit/files/*")) else 2)


def sweep(group: str, name: str, words: str, cost: int) -> Test:
    return Test(f"sim/{name}", f"{SIM} sweep {words} --coverage {PATHS}/{group}/{name.replace('/', '-')}.paths",
                RELEASE, cost, group=group)


def may_be_vacuous(test: Test) -> Test:
    """A regression's faults are timed for its own seed, so with others it may be vacuous, which is exit code 3."""
    return dataclasses.replace(test, command=f"{test.command} || [ $? = 3 ]")


def paths(name: str, group: str, sources: list[Test]) -> Test:
    """No transition of coverage/paths.baseline is missing from those that `sources` took, and none is undeclared."""
    sources = [test for test in sources if PATHS in test.command]
    folders = " ".join(sorted({f"{PATHS}/{test.group}" for test in sources}))
    taken = " ".join(f"{folder}/*.paths" for folder in folders.split())
    threshold = f"{SIM} coverage {taken} --fail-under {PATHS_PERCENT} -o {PATHS}/{group}.html"
    return Test(name, f"coverage/paths --build build/ci/release --from {folders} && {threshold}",
                tuple(test.name for test in sources), group=group)


def stage(name: str, cost: int, tools: tuple[str, ...] = ()) -> Test:
    return Test(f"sim/{name}", f"ci/stages/{name}.sh", RELEASE, cost, tools=tools)


def explore(name: str) -> Test:
    return Test(f"sim/explore/{name}", f"ci/stages/explore.sh {SCOPES[name]} --features", RELEASE, 15)


def explore_old(name: str) -> Test:
    """The same in a cluster without features."""
    return Test(f"sim/explore-old/{name}", f"ci/stages/explore.sh {SCOPES[name]}", RELEASE, 15)


def variants(old: list[str], two_metadata: list[str], sealed: list[str]) -> list[Test]:
    """These scenarios in a cluster without features: as they are, with two metadata servers, and with sealed files."""
    return [sweep("sim", f"scenarios/{name}", f"{' '.join(scenarios)} --seeds 1 {options}", 60)
            for name, scenarios, options in (("old", old, ""), ("two-metadata", two_metadata, "--metadata 2"),
                                             ("sealed", sealed, "--sealed"))]


def allows_two_metadata(scenario: str) -> bool:
    return not re.fullmatch(rf".*/({FIXED_METADATA})[.]json", scenario)


def determinism(scenarios: list[str]) -> Test:
    return Test("sim/determinism", f"ci/stages/determinism.sh {' '.join(scenarios)}", (*RELEASE, "build/asan"), 100,
                group="sanitize")


def tidy(base: str, options: str = "") -> Test:
    return Test("lint/tidy", f"ci/check_tidy.py {f'--since {base}' if base else ''} {options}", RELEASE, cost=100,
                limit_s=14400, group="lint")


def quick_simulator() -> list[Test]:
    return [
        sweep("quick", "quick/scenarios", f"{SCENARIOS} {SCRIPTS} {SMALL_SCENARIOS} --seeds 1 --features", 80),
        sweep("quick", "quick/regressions", f"{REGRESSIONS} --seeds own", 20),
        sweep("quick", "quick/swarm", "--seeds 1..200", 40),
        *map(explore, QUICK_SCOPES),
    ]


def simulator(base: str) -> list[Test]:
    return in_group(
        "sim",
        sweep("sim", "scenarios/plain", f"{SCENARIOS} --seeds 2", 60),
        *variants([SCENARIOS, SMALL_SCENARIOS], list(filter(allows_two_metadata, files(SCENARIOS))), [SCENARIOS]),
        may_be_vacuous(sweep("sim", "scenarios/regressions", f"{REGRESSIONS} --seeds 1", 20)),
        sweep("sim", "scenarios/old-scripts", f"{SCRIPTS} --seeds 1", 30),
        sweep("sim", "scenarios/scripts", f"{SCRIPTS} --seeds 2..3", 30),
        sweep("sim", "swarm/plain", "--seeds 201..600", 70),
        sweep("sim", "swarm/two-metadata", "--seeds 1..100 --metadata 2", 30),
        sweep("sim", "swarm/three-metadata", "--seeds 101..150 --metadata 3", 20),
        *(explore(name) for name in SCOPES if name not in QUICK_SCOPES),
        *map(explore_old, SCOPES),
        stage("reach", 3),
        stage("language", 20),
        stage("why", 20),
        Test("sim/risk", f"tests/risk/run.py {SIM}", RELEASE, 10),
        Test("sim/drill", f"tests/drill/run.py {SIM}", RELEASE, 40),
        stage("junit", 2, tools=("xmllint",)),
        stage("exemptions", 6),
        stage("outputs", 30),
        stage("pcap", 50, tools=("tshark",)),
        stage("perfetto", 3),
        Test("sim/page", f"tests/page/run {SIM} && tests/page/coverage {SIM}", RELEASE, 30, tools=("chromium",)),
        Test("sim/drill-page", f"tests/page/drill {SIM}", RELEASE, 10, tools=("chromium",)),
        Test("mutants", "tests/mutants/run --without swarm exec --most 20" +
             (f" --changed {base} --sample 4" if base else ""), RELEASE, 80))


@functools.cache
def syntax(script: str) -> ast.Module:
    path = f"tests/real/{script}.py"
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        try:
            return ast.parse(file.read())
        except SyntaxError as error:
            sys.exit(f"{path}:{error.lineno}: {error.msg}")


def functions(script: str) -> list[str]:
    return [node.name for node in syntax(script).body
            if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")]


def real_scripts() -> dict[str, list[str]]:
    """The scripts of tests/real that ci/test runs, each with its COVERS: globs of the sources that it exercises."""
    found = {}
    for path in files("tests/real/*.py"):
        script = os.path.basename(path)[:-3]
        body = syntax(script).body
        for node in body:
            if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "COVERS":
                try:
                    found[script] = ast.literal_eval(node.value)
                except ValueError:
                    sys.exit(f"{path}:{node.lineno}: COVERS must be a plain list of strings")
        has_main = any(isinstance(node, ast.If) and "__main__" in ast.unparse(node.test) for node in body)
        is_listed = script in (*found, *REAL_ELSEWHERE)
        if (has_main or is_listed or functions(script)) and not (has_main and is_listed):
            sys.exit(f"{path} would never run: it needs both COVERS and a __main__ block (see tests/README.md)")
    return found


def real(script: str, tree: str = "release", prefix: str = "real/") -> list[Test]:
    """A test for each function test_NAME of the script, or one for all of a script without them."""
    command = f"DFS_BIN=build/ci/{tree}/bin {'' if tree == 'release' else SANITIZED} python3 tests/real/{script}.py"
    return [Test(f"{prefix}{script}/{name[5:]}".rstrip("/"), f"{command} {name}", (f"build/{tree}",),
                 cost=20 if name else 400, waits=True) for name in functions(script) or [""]]


def library(tree: str, sanitizers: str, name: str) -> Test:
    return Test(name, f"BUILD_ASAN=build/ci/{tree} SANITIZERS={sanitizers} python3 tests/real/library_sanitized.py",
                (*RELEASE, f"build/{tree}"), 10, waits=True)


def real_clusters() -> list[Test]:
    tests = [*(test for script in real_scripts() for test in real(script)),
             Test("real/scenarios", "ci/stages/scenarios-real.sh", RELEASE, 40, waits=True)]
    return [dataclasses.replace(test, group="quick" if matches(test.name, QUICK_REAL) else "real") for test in tests]


def sanitized() -> list[Test]:
    return in_group(
        "sanitize",
        *(unit(name, "asan", f"unit-asan/{name.removeprefix('unit/')}", "sanitize")
          for name in unit_names() if not matches(name, UNSANITIZED)),
        Test("sim/swarm/sanitized", f"{SANITIZED} $BUILD_ASAN/bin/dfs-sim sweep --seeds 601..612", ("build/asan",), 20),
        determinism([SCENARIOS, REGRESSIONS]),
        *(test for script in ("round_trip", "move_journal", "mount") for test in real(script, "asan", "real-asan/")),
        library("asan", "address,undefined", "real-asan/library"),
        Test("fuzz", "ci/fuzz --quick", ("build/asan",), 30))


def hosts(name: str, script: str, environment: str = "") -> Test:
    return Test(name, f"{environment} ci/stages/hosts.sh {script}".strip(), RELEASE, 400, waits=True,
                tools=("mmdebstrap", "ip", "dpkg", "systemd-nspawn"))


def fresh_systems() -> list[Test]:
    return [Test("packages/pipelines", "ci/stages/pipelines.sh", RELEASE, 400, True, ("mmdebstrap", "dpkg")),
            hosts("packages/hosts", "hosts")]


def everything(base: str) -> list[Test]:
    quick = [*(unit(name, "release", paths_of="quick") for name in unit_names()), *quick_simulator()]
    more = simulator(base)
    return [
        *gates(base), *in_group("lint", *self_tests()),
        *quick, paths("sim/quick/paths", "quick", quick), *more, paths("sim/paths", "sim", quick + more),
        *sanitized(), *real_clusters(),
        *in_group("real", *fresh_systems(),
                  Test("packages/contents", "python3 tests/packages.py", RELEASE, 10, tools=("dpkg-deb",))),
    ]
