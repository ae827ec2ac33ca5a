"""The tests of ci/test, with their tiers and groups. ci/check and ci/soak choose from them, and add their own."""

from __future__ import annotations

import ast
import dataclasses
import fnmatch
import functools
import glob
import os
import re
import shlex
import sys
import zlib
from collections.abc import Iterable
from typing import Any

from change import ROOT
from schedule import PATHS, TIERS, Test, paths_of

SIM = "build/release/bin/dfs-sim"
SCENARIOS = "sim/scenarios/*.json"
REGRESSIONS = "sim/scenarios/regressions/*.json"
SCRIPTS = "sim/scenarios/scripts/*/*.json"
SMALL_SCENARIOS = "sim/scenarios/explore/*.json"
RELEASE = ("build/release",)
PYTHON = shlex.quote(sys.executable)  # a version manager's python3 costs more than many tests


@dataclasses.dataclass(frozen=True)
class Group:
    about: str
    budget_s: int  # of CPU time in a fresh clone, with its builds


# The group quick is the tier of that name. The others divide the remaining tests by the packages that they need.
GROUPS = {
    "quick": Group("unit tests, each scenario once, and the main features on real daemons", 600),
    "sanitize": Group("unit tests, daemons and fuzzing with sanitizers", 1600),
    "sim": Group("the simulator's own tests, more seeds and settings, searches, reports and mutants", 1800),
    "real": Group("all features on real daemons, upgrades and packages", 1500),
    "lint": Group("formatters, linters and the tests of the scripts in ci/", 1200),
}

# The sanitizer runtimes of Debian 12 do not start under a widely randomized address space.
SANITIZED = "$(setarch -R true 2>/dev/null && echo setarch -R)"

# These cannot run with two metadata servers, whose journal is in etcd.
NEED_THREE_METADATA = ("three-takeovers|control-hosts-replaced|data-servers-away-together|secret-on-some-servers|"
                       "udp-closed-on-two-leaders|in-sync-.*")

# The options that make each variant of a cluster.
VARIANTS = {"three-metadata": "--metadata 3", "two-metadata": "--metadata 2", "sealed": "--sealed",
            "private": "--private"}

# Besides the main pass, the gate runs each scenario in one variant, which it draws from these. The soak runs the rest.
GATE_VARIANTS = ("three-metadata", "three-metadata", "two-metadata", "sealed", "private", "private")

# These take seconds each, mostly for what no variant changes, so only the soak runs them in variants.
LONG_SCENARIOS = ("quiet-rot|slow-answers|nearly-full-and-one-dies|two-sites-apart|one-port-for-all|"
                  "journal-room-is-used-up|repair-of-ten-terabytes|drain-of-a-terabyte|rebalance-in-time|"
                  "slow-server|rolling-restart|s3-slow-visitors|backup-for-good|repair-through-a-slow-uplink")

# The keys of a scenario, and the step of a script, that give a client a mount.
HAS_MOUNTS = re.compile(r'"(mounts?|calls|edit|log)":|("|; )mount \w')

PERTURBED_PART = 16  # in the gate, one in this many scenarios runs again in another environment

PATH_CHECKS = {"quick": "sim/quick/paths", "gate": "sim/paths"}
PATHS_PERCENT = 75  # of the reachable transitions, which the tests must take

# The unit tests whose transitions coverage/paths counts.
PATH_TESTS = ("unit/auth/*", "unit/client/*", "unit/data/*", "unit/meta/*", "story/*")

# Scripts of tests/real that have no COVERS, because they are run in another way.
REAL_ELSEWHERE = ("hosts", "hosts_backup", "hosts_control", "hosts_daily", "hosts_failover", "hosts_soak",
                  "hosts_three", "hosts_upgrade", "discovery_control", "library_sanitized", "mount_soak",
                  "old_kernel", "s3_suite",
                  "sim_exec_soak", "hosts_reboots", "hosts_mount", "mount_replace_soak", "packs_soak", "stream_soak",
                  "stream_upgrade", "erasure_soak", "containers", "kubernetes")

# A change to one of these adds the tests in fresh Debian systems, which download them.
PACKAGING = ("CMakeLists.txt", "apps/*CMakeLists.txt", "sim/CMakeLists.txt", "apps/packages/*", "ci/github/*",
             "ci/gitlab/*", "ci/make/*", "ci/stages/pipelines.sh", "tests/real/hosts*", "docs/reference/hosts.md")

# Small scopes, enumerated completely. If the round with faults tries every order, one without would repeat part of it.
ANY_ORDER = "--overtakes 0 --fault-overtakes all"
SHARED_FILES = {"two-creates": "1s", "two-appends": "1s", "two-edits": "1s", "commit-and-rename": "1s",
                "commit-and-unlink": "1s", "commit-and-put": "1s", "open-and-purge": "1s", "lock-handover": "1s",
                "renames-that-recall": "3s"}  # scope -> when its race begins
LOCK_AND_PAUSE = "lock-and-pause --from 1s --disks fast --overtakes 0 --hosts clients --crashes 0 --losses 0"
LOCK_AND_FAILOVER = "lock-and-failover --from 1s --disks fast --overtakes 0 --hosts meta"
MIGRATION = "--hosts metadata --disks fast --overtakes 0 --losses 0"


@dataclasses.dataclass(frozen=True)
class Scope:
    words: str
    tier: str
    private_tier: str | None = None  # of the same search in the private mode; None: it has no mounts


def orders(name: str, tier: str, private_tier: str = "soak") -> dict[str, Scope]:
    return {name: Scope(f"{name} --from {SHARED_FILES[name]} --disks fast --crashes 0 --overtakes 2", tier,
                        private_tier)}


def crashes(name: str, tier: str, private_tier: str = "soak") -> dict[str, Scope]:
    words = f"{name} --from {SHARED_FILES[name]} --losses 0 --overtakes 0"
    return {f"{name}-crashes": Scope(words, tier, private_tier)}


# The quick ones take about two CPU seconds each. The gate has one for each scenario of sim/scenarios/explore.
SCOPES = {
    "put": Scope("one-put --disks fast", "soak"),
    "put-overtakes": Scope("one-put --overtakes 2 --losses 0", "soak"),
    "put-losses": Scope("one-put --overtakes 0 --crashes 0 --fault-overtakes 1", "gate"),
    "overwrite": Scope("one-overwrite --from 10s --disks fast --losses 0", "quick"),
    "overwrite-slow-disks": Scope("one-overwrite --from 10s --disks slow --overtakes 0 --losses 0", "gate"),
    "overwrite-losses": Scope("one-overwrite --from 10s --disks fast --overtakes 0 --crashes 0 --fault-overtakes 1",
                              "soak"),
    "checkpoint": Scope("one-checkpoint --from 4s", "soak"),
    "checkpoint-crashes": Scope("one-checkpoint --from 4s --overtakes 0 --losses 0 --fault-overtakes 1", "soak"),
    "checkpoint-crashes-in-order": Scope("one-checkpoint --from 4s --overtakes 0 --losses 0", "gate"),
    "checkpoint-orders": Scope("one-checkpoint --from 4s --disks fast --losses 0 --overtakes 0 --fault-overtakes 2",
                               "soak"),
    "renames": Scope("two-renames --from 10s", "gate"),
    **orders("two-creates", "soak"), **crashes("two-creates", "gate"),
    **orders("two-appends", "soak"), **crashes("two-appends", "gate"),
    **orders("two-edits", "soak"), **crashes("two-edits", "gate"),
    **orders("commit-and-rename", "soak"), **crashes("commit-and-rename", "quick"),
    **orders("commit-and-unlink", "soak"), **crashes("commit-and-unlink", "gate"),
    **orders("commit-and-put", "soak"), **crashes("commit-and-put", "gate", private_tier="gate"),
    **orders("open-and-purge", "quick", private_tier="gate"), **crashes("open-and-purge", "soak"),
    **orders("lock-handover", "soak"), **crashes("lock-handover", "quick"),
    **orders("renames-that-recall", "soak"), **crashes("renames-that-recall", "quick"),
    # The mount keeps its session after the first pause, may lose it with the second, and loses it with the third.
    "lock-and-pause-3s": Scope(f"{LOCK_AND_PAUSE} --pause 3s", "quick", "soak"),
    "lock-and-pause-60s": Scope(f"{LOCK_AND_PAUSE} --pause 60s", "soak", "soak"),
    "lock-and-pause-70s": Scope(f"{LOCK_AND_PAUSE} --pause 70s", "soak", "soak"),
    "lock-and-failover-pauses": Scope(f"{LOCK_AND_FAILOVER} --crashes 0 --losses 0 --pause 5s", "gate", "soak"),
    "lock-and-failover-crashes": Scope(f"{LOCK_AND_FAILOVER} --losses 0 --unsynced lose", "soak", "soak"),
    "failover-losses": Scope("one-takeover --from 20.01s --crashes 0 --overtakes 1", "gate"),
    "failover-crashes": Scope("one-takeover --from 20.01s --disks fast --losses 0 --overtakes 1", "soak"),
    "set-change": Scope("set-change-and-claim --from 9s --disks fast --crashes 0 --losses 0 --overtakes 1", "gate"),
    "migration-local": Scope(f"migration-local --from 2s {MIGRATION}", "gate"),
    "migration-first": Scope(f"migration-first-of-three --from 2s {MIGRATION} --unsynced lose", "gate"),
    "migration-last": Scope(f"migration-last-of-three --from 3s {MIGRATION} --unsynced lose", "gate"),
    "migration-first-torn": Scope(f"migration-first-of-three --from 2s {MIGRATION}", "soak"),
    "migration-last-torn": Scope(f"migration-last-of-three --from 3s {MIGRATION}", "soak"),
    "copy-losses": Scope(f"one-copy --disks fast --crashes 0 {ANY_ORDER}", "gate"),
    "copy-crashes": Scope(f"one-copy --disks fast --losses 0 --hosts data,clients {ANY_ORDER}", "soak"),
    "copy-metadata-crashes": Scope("one-copy --disks fast --losses 0 --hosts meta --overtakes 0 --fault-overtakes 2",
                                   "soak"),
    "repair": Scope("one-repair --from 24.9s", "soak"),
    "repair-crashes": Scope("one-repair --from 24.9s --until 26s --overtakes 0 --losses 0", "quick"),
    "repair-losses": Scope("one-repair --from 24.9s --crashes 0", "gate"),
}

# The line above main() in each unit test.
UNIT_TIER = re.compile(r"^/\* Tier: (\w+)(?:; with sanitizers: (gate|soak))?\. \*/$", re.MULTILINE)

PAGES = ("sim/report/*.html", "sim/report/*.css", "sim/report/*.js", "sim/report/html*", "sim/report/coverage_page.*",
         "tests/page/*")
CAPTURES = ("sim/report/pcap.*", "sim/report/dissector.*", "tests/wireshark/*", "ci/stages/pcap.sh",
            "core/wire/schema*")


def matches(path: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def files(pattern: str) -> list[str]:
    return sorted(glob.glob(pattern, root_dir=ROOT, recursive=True))


def part_of(scenario: str, parts: int) -> int:
    """It depends only on the name, so that no other change moves a scenario to another part."""
    return zlib.crc32(os.path.basename(scenario).encode()) % parts


def in_tier(tier: str, group: str, *tests: Test) -> list[Test]:
    """`group` applies unless the tier is quick."""
    assert tier in TIERS and group in GROUPS
    return [dataclasses.replace(test, tier=tier, group="quick" if tier == "quick" else group) for test in tests]


def unit_names() -> list[str]:
    """tests/unit/base/test_heap.c is unit/base/heap."""
    return [re.sub(r"^tests/(.*/)test_(.*)\.c$", r"\1\2", path)
            for path in files("tests/unit/**/test_*.c") + files("tests/story/test_*.c")]


def unit_tiers(name: str) -> tuple[str, str]:
    """The tiers of the test without sanitizers, and with them."""
    path = f"tests/{os.path.dirname(name)}/test_{os.path.basename(name)}.c"
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        found = UNIT_TIER.search(file.read())
    if found is None or found[1] not in TIERS:
        sys.exit(f"{path} names no tier; write /* Tier: quick. */ above main() (see tests/README.md)")
    return found[1], found[2] or ("soak" if found[1] == "soak" else "gate")


def builds() -> list[Test]:
    folders = sorted({os.path.dirname(name) for name in unit_names()})
    return [
        Test("build/release", "ci/build release programs decode log_verbs reference-facts", cost=1000, tier="quick"),
        Test("build/asan", "ci/build asan programs", cost=900, group="sanitize"),
        Test("build/clang", "ci/build clang all", cost=300, group="sanitize"),
        Test("build/dev", "ci/build dev dfs-sim", cost=300),
        Test("build/tsan", "ci/build tsan programs", cost=900, group="sanitize"),
        *(Test(f"build/{folder}", f"ci/build release tests/{folder}/tests", RELEASE, cost=200, tier="quick")
          for folder in folders),
        *(Test(f"build/{tree}-{folder}", f"ci/build {tree} tests/{folder}/tests", (f"build/{tree}",), cost=200,
               group="sanitize") for tree in ("asan", "tsan") for folder in folders),
    ]


def linters(base: str) -> list[Test]:
    """`base`: where the change starts; "": unknown."""
    tidy = Test("lint/tidy", f"ci/check_tidy.py {f'--since {base}' if base else ''}", RELEASE, 100, limit_s=14400)
    return [
        *in_tier("quick", "lint",
                 Test("lint/layers", "ci/check_layers.py"),
                 Test("lint/handover", "ci/check_handover.py"),
                 Test("lint/text", "ci/check_text.sh"),
                 Test("lint/links", "ci/check_links.py"),
                 Test("lint/width", "ci/check_lint.py width"),
                 Test("lint/reference", "ci/reference --check --build build/release", RELEASE, cost=5),
                 Test("lint/pure", "ci/check_pure.sh build/release", RELEASE),
                 Test("lint/calls", "ci/check_layers.py --calls build/release", RELEASE)),
        *in_tier("gate", "lint",
                 Test("lint/format", "ci/check_format.sh", cost=10),
                 *(Test(f"lint/{tool}", f"ci/check_lint.py {tool}") for tool in ("flake8", "mypy", "shellcheck")),
                 Test("lint/mutants", "tests/mutants/run --check", cost=5),
                 Test("lint/benches", "ci/build release benches", RELEASE, cost=5),
                 dataclasses.replace(tidy, name="lint/tidy-fast", command=f"{tidy.command} --no-analyzer"),
                 *self_tests()),
        *in_tier("soak", "lint", tidy),
    ]


def self_tests() -> list[Test]:
    """Each linter plants violations and must report them. tests/ci does the same for the other scripts."""
    return [*(Test(f"self-test/{linter.split('.')[0]}", f"ci/check_{linter} --self-test")
              for linter in ("layers.py", "text.sh", "format.sh", "pure.sh")),
            *(Test(f"self-test/{os.path.basename(path)[5:-3]}", f"python3 {path}", cost=5)
              for path in files("tests/ci/test_*.py"))]


def unit(name: str, tree: str, called: str = "") -> Test:
    folder, noun = os.path.split(name)
    command = f"{'' if tree == 'release' else SANITIZED} build/{tree}/tests/{folder}/tests {noun}"
    if matches(name, PATH_TESTS):
        command = f"DFS_PATHS_FILE=$PWD/$PATHS/{'stories' if folder == 'story' else 'units'}.paths {command}"
    return Test(called or name, command, (f"build/{folder}" if tree == "release" else f"build/{tree}-{folder}",),
                cost=10 if matches(name, ("unit/sim/*", "unit/net_*", "unit/files/*")) else 2)


def units() -> list[Test]:
    tests = []
    for name in unit_names():
        tier, sanitized_tier = unit_tiers(name)
        sanitized = unit(name, "asan", f"unit-asan/{name.removeprefix('unit/')}")
        tests += in_tier(tier, "sim", unit(name, "release"))
        tests += in_tier(sanitized_tier, "sanitize", dataclasses.replace(sanitized, replaces=(name,)))
    return tests


def sweep(name: str, words: str, cost: int) -> Test:
    return Test(f"sim/{name}", f"{SIM} sweep {words} --coverage $PATHS/{name.replace('/', '-')}.paths", RELEASE, cost)


def may_be_vacuous(test: Test) -> Test:
    """A regression's faults are timed for its own seed, so with others it may be vacuous, which is exit code 3."""
    return dataclasses.replace(test, command=f"{test.command} || [ $? = 3 ]")


def paths(tier: str, tests: list[Test]) -> Test:
    """The tests up to this tier take no undeclared transition. Those of the gate take all of paths.baseline."""
    sources = [test for test in tests if "$PATHS" in test.command and TIERS.index(test.tier) <= TIERS.index(tier)]
    directories = sorted(set(map(paths_of, sources)))
    command = f"coverage/paths --build build/release --from {' '.join(directories)}"
    taken = " ".join(f"{directory}/*.paths" for directory in directories)
    threshold = f"{SIM} coverage {taken} --fail-under {PATHS_PERCENT} -o {PATHS}/report.html"
    [test] = in_tier(tier, "sim", Test(PATH_CHECKS[tier], f"{command} --partial", tuple(t.name for t in sources)))
    if tier == "quick":
        return test
    return dataclasses.replace(test, command=f"{command} && {threshold}", replaces=(PATH_CHECKS["quick"],))


def stage(name: str, cost: int, tools: tuple[str, ...] = (), sources: tuple[str, ...] = ()) -> Test:
    return Test(f"sim/{name}", f"ci/stages/{name}.sh", RELEASE, cost, tools=tools, sources=sources)


def searches() -> list[Test]:
    def search(name: str, words: str) -> Test:
        return Test(f"sim/{name}", f"ci/stages/explore.sh {words}", RELEASE, 15)

    tests = []
    for name, scope in SCOPES.items():
        tests += in_tier(scope.tier, "sim", search(f"explore/{name}", scope.words))
        if scope.private_tier is not None:
            tests += in_tier(scope.private_tier, "sim", search(f"explore-private/{name}", f"{scope.words} --private"))
    return tests


@functools.cache
def text_of(scenario: str) -> str:
    with open(os.path.join(ROOT, scenario), encoding="utf-8") as file:
        return file.read()


def allows(scenario: str, variant: str) -> bool:
    """Whether the variant changes the scenario's cluster, but nothing that the scenario is about."""
    text = text_of(scenario)
    if variant == "private":
        return HAS_MOUNTS.search(text) is not None and not re.search(r'"(mount_mode|posix)":', text)
    if variant == "sealed":
        return True
    stated = re.search(r'"metadata": *(\S)', text)
    if stated is None:
        return True
    # A scenario that asks for three servers, or draws their number, must also pass with a witness in place of one.
    needs_three = "meta3" in text or re.fullmatch(rf".*/({NEED_THREE_METADATA})[.]json", scenario)
    return variant == "two-metadata" and stated[1] in "3{" and not needs_three


def gate_variant(scenario: str) -> str | None:
    if re.fullmatch(rf".*/({LONG_SCENARIOS})[.]json", scenario):
        return None
    names = [name for name in GATE_VARIANTS if allows(scenario, name)]
    return names[part_of(scenario, len(names))]


def variants() -> list[Test]:
    tests = []
    for name, options in VARIANTS.items():
        allowed = [path for path in files(SCENARIOS) if allows(path, name)]
        first = [path for path in allowed if gate_variant(path) == name]
        rest = [path for path in allowed if path not in first]
        tests += in_tier("gate", "sim", sweep(f"scenarios/{name}", f"{' '.join(first)} --seeds 1 {options}", 20))
        tests += in_tier("soak", "sim", sweep(f"scenarios/{name}-rest", f"{' '.join(rest)} --seeds 1 {options}", 60))
    for name in ("three-metadata", "private"):
        allowed = [path for path in files(SCRIPTS) if allows(path, name)]
        tests += in_tier("gate", "sim", sweep(f"scripts/{name}", f"{' '.join(allowed)} --seeds 1 {VARIANTS[name]}", 30))
    return tests


def simulator(base: str) -> list[Test]:
    changed = f" --changed {base} --sample 4" if base else ""
    return [
        *in_tier("quick", "sim",
                 sweep("quick/scenarios", f"{SCENARIOS} {SMALL_SCENARIOS} --seeds 1", 80),
                 sweep("quick/scripts", f"{SCRIPTS} --seeds 1", 40),
                 sweep("quick/swarm", "--seeds 1..40", 15)),
        *in_tier("gate", "sim",
                 sweep("regressions", f"{REGRESSIONS} --seeds own", 20),
                 sweep("swarm/more", "--seeds 41..200", 60),
                 sweep("swarm/three-metadata", "--seeds 1..50 --metadata 3", 20),
                 sweep("swarm/two-metadata", "--seeds 51..90 --metadata 2", 15),
                 stage("reach", 3),
                 stage("language", 20),
                 stage("why", 20),
                 stage("junit", 2, tools=("xmllint",)),
                 stage("exemptions", 6),
                 stage("outputs", 30),
                 stage("perfetto", 3),
                 Test("sim/stores", f"tests/golden/simulated_stores.py {SIM}", RELEASE, 12),
                 Test("sim/risk", f"tests/risk/run.py {SIM}", RELEASE, 10),
                 Test("mutants-few", "tests/mutants/run --without swarm explore unit exec --most 5", RELEASE, 20)),
        *in_tier("soak", "sim",
                 sweep("scenarios/plain", f"{SCENARIOS} --seeds 2", 60),
                 may_be_vacuous(sweep("scenarios/regressions", f"{REGRESSIONS} --seeds 1", 20)),
                 sweep("scripts/more", f"{SCRIPTS} --seeds 2..3", 30),
                 sweep("swarm/plain", "--seeds 201..600", 70),
                 sweep("swarm/three-metadata-more", "--seeds 101..150 --metadata 3", 20),
                 sweep("swarm/two-metadata-more", "--seeds 151..210 --metadata 2", 20),
                 stage("pcap", 50, tools=("tshark",), sources=CAPTURES),
                 Test("sim/drill", f"tests/drill/run.py {SIM}", RELEASE, 40),
                 Test("sim/page", f"tests/page/run {SIM} && tests/page/coverage {SIM}", RELEASE, 30,
                      tools=("chromium",), sources=PAGES),
                 Test("sim/drill-page", f"tests/page/drill {SIM}", RELEASE, 10, tools=("chromium",),
                      sources=(*PAGES, "sim/drill/*")),
                 Test("mutants", f"tests/mutants/run --without swarm exec --most 20{changed}", RELEASE, 80)),
        *variants(), *searches(),
    ]


@functools.cache
def syntax(script: str) -> ast.Module:
    path = f"tests/real/{script}.py"
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        try:
            return ast.parse(file.read())
        except SyntaxError as error:
            sys.exit(f"{path}:{error.lineno}: {error.msg}")


def functions(script: str) -> list[ast.FunctionDef]:
    return [node for node in syntax(script).body if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")]


def literal(script: str, node: ast.expr) -> Any:
    try:
        return ast.literal_eval(node)
    except ValueError:
        sys.exit(f"tests/real/{script}.py:{node.lineno}: this must be a literal, because ci/runner reads it")


def constant(script: str, name: str) -> Any:
    """The value that the script assigns to this name, or None."""
    return next((literal(script, node.value) for node in syntax(script).body
                 if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == name), None)


def real_scripts() -> dict[str, list[str]]:
    """The scripts of tests/real that ci/test runs, each with its COVERS: globs of the sources that it exercises."""
    found = {}
    for path in files("tests/real/*.py"):
        script = os.path.basename(path)[:-3]
        if (covers := constant(script, "COVERS")) is not None:
            found[script] = covers
        has_main = any(isinstance(node, ast.If) and "__main__" in ast.unparse(node.test)
                       for node in syntax(script).body)
        is_listed = script in (*found, *REAL_ELSEWHERE)
        if (has_main or is_listed or functions(script)) and not (has_main and is_listed):
            sys.exit(f"{path} would never run: it needs both COVERS and a __main__ block (see tests/README.md)")
    return found


def real_tier(script: str, function: ast.FunctionDef | None, sanitized: bool) -> str | None:
    """The tier from the function's @harness.tier, or else from the script. None: it never runs with sanitizers."""
    tier = constant(script, "SANITIZED_TIER" if sanitized else "TIER")
    for call in function.decorator_list if function else ():
        if isinstance(call, ast.Call) and ast.unparse(call.func) == "harness.tier":
            nodes = [word.value for word in call.keywords] if sanitized else call.args
            tier = literal(script, nodes[0]) if nodes else tier
    if tier not in TIERS and not (sanitized and tier is None):
        sys.exit(f"tests/real/{script}.py names no valid tier; set TIER to one of {', '.join(TIERS)}")
    return None if tier is None else str(tier)


def real_test(script: str, function: ast.FunctionDef | None, tree: str, prefix: str) -> Test:
    name = function.name if function else ""
    command = (f"DFS_BIN=build/{tree}/bin {'' if tree == 'release' else SANITIZED} {PYTHON} "
               f"tests/real/{script}.py {name}")
    return Test(f"{prefix}{script}/{name[5:]}".rstrip("/"), command, (f"build/{tree}",), cost=20 if name else 400,
                waits=True)


def cases(script: str) -> list[ast.FunctionDef | None]:
    """Each function test_NAME is a test. A script without them is one test."""
    return [*functions(script)] or [None]


def real(script: str, tree: str = "release", prefix: str = "real/") -> list[Test]:
    return [real_test(script, function, tree, prefix) for function in cases(script)]


def library(tree: str, sanitizers: str, name: str) -> Test:
    return Test(name, f"BUILD_ASAN=build/{tree} SANITIZERS={sanitizers} python3 tests/real/library_sanitized.py",
                (*RELEASE, f"build/{tree}"), 10, waits=True)


def real_clusters() -> list[Test]:
    tests = in_tier("gate", "real", Test("real/scenarios", "ci/stages/scenarios-real.sh", RELEASE, 40, waits=True))
    for script in real_scripts():
        for function in cases(script):
            plain = real_test(script, function, "release", "real/")
            tests += in_tier(str(real_tier(script, function, sanitized=False)), "real", plain)
            if tier := real_tier(script, function, sanitized=True):
                sanitized = real_test(script, function, "asan", "real-asan/")
                tests += in_tier(tier, "sanitize", dataclasses.replace(sanitized, replaces=(plain.name,)))
    return tests


def gate_functions() -> list[str]:
    """The script and function of each test in tests/real that the gate runs, with or without sanitizers."""
    return [f"tests/real/{script}.py {function.name if function else ''}".strip()
            for script in real_scripts() for function in cases(script)
            if {real_tier(script, function, sanitized) for sanitized in (False, True)} & {"quick", "gate"}]


def determinism(name: str, scenarios: list[str]) -> Test:
    return Test(name, f"ci/stages/determinism.sh {' '.join(scenarios)}", (*RELEASE, "build/asan"), 100)


def sanitized() -> list[Test]:
    some = [path for path in files(SCENARIOS) + files(REGRESSIONS) if part_of(path, PERTURBED_PART) == 0]
    return [
        *in_tier("gate", "sanitize",
                 Test("sim/swarm/sanitized", f"{SANITIZED} $BUILD_ASAN/bin/dfs-sim sweep --seeds 601..612",
                      ("build/asan",), 20),
                 determinism("sim/determinism", some),
                 library("asan", "address,undefined", "real-asan/library"),
                 Test("fuzz", "ci/fuzz --quick", ("build/asan",), 30)),
        *in_tier("soak", "sanitize", determinism("sim/determinism-all", [SCENARIOS, REGRESSIONS])),
    ]


def hosts(name: str, script: str, environment: str = "") -> Test:
    return Test(name, f"{environment} ci/stages/hosts.sh {script}".strip(), RELEASE, 400, waits=True,
                tools=("mmdebstrap", "ip", "dpkg", "systemd-nspawn"))


def fresh_systems() -> list[Test]:
    return [Test("packages/pipelines", "ci/stages/pipelines.sh", RELEASE, 400, True, ("mmdebstrap", "dpkg")),
            hosts("packages/hosts", "hosts")]


def everything(base: str) -> list[Test]:
    tests = [
        *linters(base), *units(), *simulator(base), *sanitized(), *real_clusters(),
        *in_tier("gate", "real", Test("packages/contents", "python3 tests/packages.py", RELEASE, 10,
                                      tools=("dpkg-deb",))),
        *in_tier("soak", "real", *fresh_systems()),
    ]
    unsanitized = [test for test in tests if test.group != "sanitize"]
    return [*tests, *(paths(tier, unsanitized) for tier in PATH_CHECKS)]
