"""Runs the tests closest to the changed files: all that changed since the merge base, committed or not."""

from __future__ import annotations

import argparse
import ast
import os
import re
import sys
import time

import change
import same
import schedule
import suite

CORE = ("story", "sim/quick", "sim/regressions", "sim/swarm/more", "unit/sim/features", "lint/pure", "lint/calls")
CORE_UNITS = tuple(f"unit/{area}" for area in "base env wire conf auth client data meta files".split())
SIMULATOR = ("story", "sim/quick/scenarios", "sim/quick/scripts", "sim/language", "sim/junit", "sim/outputs")
ALWAYS = tuple(f"lint/{name}" for name in "layers text links format width flake8 mypy shellcheck mutants".split())

# The generated reference, and the sources of the programs that it describes.
REFERENCE = r"docs/.*|(apps|core|sim)/.*\.(c|h|def)"

# The first row that matches a changed path names its tests. A path that matches none needs the whole quick tier.
# Real tests are added by their COVERS, and clang-tidy for any C file.
ROWS: tuple[tuple[str, tuple[str, ...]], ...] = (
    (r"sim/scenarios/README\.md", ("sim/language",)),
    (r"sim/exec/.*|tests/exec/.*|docs/exec\.md", ("real/sim_exec",)),
    (r"README\.md|docs/quick-start\.md", ("real/quick_start",)),
    (r".*\.md|LICENSE|docs/.*|\.gitignore|\.flake8|\.clang-format|ci/bench.*", ()),
    (r"core/(base|env|wire|conf|setup)/.*\.(c|h|def)", (*CORE, *CORE_UNITS)),
    (r"core/client/.*\.[ch]", (*CORE, "unit/client", "unit/files")),
    (r"core/(\w+)/.*\.[ch]", (*CORE, r"unit/\1")),
    (r"sim/scenarios/explore/.*", ("sim/explore", "sim/explore-private", "sim/reach")),
    (r"sim/scenarios/.*|coverage/path.*", ("sim/quick", "sim/regressions", "sim/scripts", "sim/language")),
    (r"sim/search/.*", ("unit/sim/search", "unit/sim/job", "sim/why", "sim/junit", "sim/explore/copy-losses")),
    (r"sim/real/.*|tests/real/scenarios/.*", ("real/scenarios",)),
    (r"sim/report/.*", ("unit/sim/[!s]*", "sim/page", "sim/pcap", "sim/perfetto", "sim/junit")),
    (r"sim/.*\.(c|h|json)", (*SIMULATOR, "unit/sim", "sim/quick/swarm", "sim/swarm/more")),
    (r"net_sim/.*\.[ch]", (*SIMULATOR, "unit/net_sim", "sim/quick/swarm", "sim/swarm/more")),
    (r"net_real/etcd/.*\.(c|h|proto)", ("unit/etcd",)),
    (r"net_real/.*\.[ch]", ("unit/net_real",)),
    (r"apps/packages/.*|tests/packages\.py", ("packages/contents",)),
    (r"apps/.*\.(c|h|map|in)", ("unit/apps",)),
    (r"tests/((?:unit/.*|story)/)test_(\w+)\.c", (r"\1\2",)),
    (r"tests/(unit/\w+|story)/.*", (r"\1",)),
    (r"tests/support/.*", ("unit", "story")),
    (r"tests/real/hosts.*", ("packages/hosts",)),
    (r"tests/real/library_sanitized\.py", ("real-asan/library",)),
    (r"tests/real/.*|tests/mounted/.*|tests/golden/.*store.*", ("self-test/runner",)),
    (r"tests/golden/.*", ("unit/wire", "unit/sim")),
    (r"tests/fuzz/.*", ("fuzz",)),
    (r"ci/reference", ("lint/reference",)),
    (r"ci/pure_allow\.txt", ("lint/pure",)),
    (r"tests/scenarios-broken/.*", ("sim/language",)),
    (r"tests/(why|page)/.*", (r"sim/\1",)),
    (r"tests/mutants/.*", ("mutants",)),
    (r"tests/ci/.*|ci/check_.*|ci/setup|ci/packages|ci/runner/.*", ("self-test",)),
    (r"ci/stages/(determinism|exemptions|explore|language|why|junit|outputs|pcap|perfetto|reach)\.sh", (r"sim/\1",)),
)


def imports(script: str) -> set[str]:
    """This script of tests/real, and the files of that directory that it would import."""
    found, todo = set(), [script]
    while todo:
        name = todo.pop()
        is_new = name not in found
        found.add(name)  # also one that has been removed
        if is_new and os.path.exists(os.path.join(change.ROOT, "tests", "real", f"{name}.py")):
            for node in suite.syntax(name).body:
                todo += [alias.name for alias in node.names] if isinstance(node, ast.Import) else []
                todo += [node.module] if isinstance(node, ast.ImportFrom) and node.module else []
    return {f"tests/real/{name}.py" for name in found}


def patterns_for(changed: set[str]) -> tuple[set[str], list[str]]:
    """The tests for these paths, and the paths that no row matches."""
    patterns, unknown = set(ALWAYS), []
    covers = {script: [*globs, *imports(script)] for script, globs in suite.real_scripts().items()}
    for path in sorted(changed):
        for expression, names in ROWS:
            if found := re.fullmatch(expression, path):
                patterns |= {found.expand(name) for name in names}
                break
        else:
            unknown.append(path)
        if not path.endswith(".md"):
            patterns |= {f"real/{script}" for script, globs in covers.items() if suite.matches(path, globs)}
        if path.endswith((".c", ".h", ".def")):
            patterns.add("lint/tidy")
        if re.fullmatch(REFERENCE, path):
            patterns.add("lint/reference")
    return patterns, unknown


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/check", description=__doc__)
    parser.add_argument("--base", metavar="COMMIT", help="where the change starts, instead of the merge base")
    instead = parser.add_mutually_exclusive_group()
    instead.add_argument("--list", action="store_true", help="print the chosen tests instead of running them")
    instead.add_argument("--same", action="store_true",
                         help="instead, show that every scenario and 200 swarm seeds have the base's trace hashes")
    options = parser.parse_args()
    started = time.monotonic()
    base = change.base(options.base, "HEAD") or sys.exit("ci/check needs a git checkout; run ci/test instead")
    if options.same:
        schedule.set_up("quick")
        return same.compare(base)
    changed = change.changed(base)
    if not changed:
        print(f"nothing has changed since {base[:8]}; to check earlier commits, use --base COMMIT")
        return 0
    patterns, unknown = patterns_for(changed)
    for path in sorted(set(unknown) & change.untracked()):
        print(f"ignoring {path}: git does not track it, and no test is known for it", file=sys.stderr)
        unknown.remove(path)
    if "tests/real/mount_soak.py" in changed:
        print("tests/real/mount_soak.py is run only by: ci/soak mount", file=sys.stderr)
    known = suite.everything(base)
    if unknown:
        print(f"{unknown[0]} can affect anything, so all quick tests run too", file=sys.stderr, flush=True)
        patterns |= {test.name for test in known if test.tier == "quick"}
    tests = schedule.with_needs(schedule.matching(known, patterns), suite.builds() + known)
    if options.list:
        print(*(test.name for test in tests), sep="\n")
        return 0
    schedule.set_up(*{test.group for test in tests})
    print(f"{len(changed)} files changed since {base[:8]}: {len(tests)} tests", flush=True)
    return 0 if schedule.summarize(schedule.run(tests), started, slowest=3) else 1


if __name__ == "__main__":
    sys.exit(main())
