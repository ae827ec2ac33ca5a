"""Runs the quick tests, those of --gate, or --all. Each test's output is in build/ci/log."""

from __future__ import annotations

import argparse
import sys
import time

import change
import schedule
import soak
import suite
import tiers
from schedule import Test


def parse() -> tuple[argparse.ArgumentParser, argparse.Namespace]:
    parser = argparse.ArgumentParser(prog="ci/test", description=__doc__)
    which = parser.add_mutually_exclusive_group()
    which.add_argument("names", nargs="*", default=[], metavar="NAME",
                       help="only these tests, directories of tests (unit/meta) or globs, of any group")
    which.add_argument("--gate", action="store_true", help="the second tier too: what continuous integration runs")
    which.add_argument("--all", action="store_true", help="all three tiers: what a release must pass")
    which.add_argument("--group", action="append", choices=suite.GROUPS, help="only this group; may be repeated")
    which.add_argument("--failed", action="store_true", help="only the tests that have failed and not passed since")
    parser.add_argument("--list", action="store_true", help="print the names instead of running")
    parser.add_argument("--base", metavar="COMMIT", help="where the change starts; see ci/README.md")
    parser.add_argument("--strict", action="store_true", help="fail if a test is skipped or flaky")
    return parser, parser.parse_args()


def of_groups(tests: list[Test], groups: list[str], base: str) -> list[Test]:
    if base and not any(suite.matches(path, suite.PACKAGING) for path in change.changed(base)):
        tests = [test for test in tests if test.name not in {fresh.name for fresh in suite.fresh_systems()}]
    return [test for test in tests if test.group in groups]


def print_groups(tests: list[Test], groups: list[str], left_out: list[Test]) -> None:
    """A budget shows when a group has grown too large. Machines differ, so exceeding it is not a failure."""
    print()
    for name, group in suite.GROUPS.items():
        if name in groups:
            used = sum(schedule.cpu_of(test.name) or 0 for test in tests if test.group == name)
            print(f"{name:9} {used:5.0f} CPU seconds, with a budget of {group.budget_s}")
        else:
            print(f"{name:9} not run: {sum(test.group == name for test in left_out)} tests; {group.about}")
    print(soak.status_line() if len(groups) == len(suite.GROUPS) else "ci/test --all runs every group")


def main() -> int:
    parser, options = parse()
    started = time.monotonic()
    base = change.base(options.base, "day")
    everything = suite.everything(base)
    known = suite.builds() + everything
    for name in options.names:
        if not schedule.matching(known, [name]):
            parser.error(f"no such test: {name}; see ci/test --all --list")
    groups = list(suite.GROUPS) if options.all else options.group or []
    tier = "gate" if options.gate else None if groups or options.names or options.failed else "quick"
    if options.failed:
        failed = schedule.failed_names()
        tests = [test for test in known if test.name in failed]
    elif tier:
        tests = tiers.tests(tier, base)
    else:
        tests = schedule.matching(known, options.names) + of_groups(everything, groups, base)
    tests = schedule.with_needs(tests, known + tests)  # a tier's check of paths replaces that of the same name
    if options.list:
        print("".join(f"{test.name}\n" for test in tests), end="")
        return 0
    if not tests:
        print("no test has failed in this checkout")
        return 0
    schedule.set_up(*{test.group for test in tests})
    print(f"{len(tests)} tests on {schedule.CORES} cores. The builds come first, and take a few minutes", flush=True)
    results = schedule.run(tests)
    if groups:
        print_groups(tests, groups, everything)
    if tier:
        print(f"\n{sum(schedule.cpu_of(test.name) or 0 for test in tests):.0f} CPU seconds, with a budget of "
              f"{tiers.BUDGETS_S[tier]}; {'ci/test --gate' if tier == 'quick' else 'ci/soak'} runs the next tier")
    good = schedule.summarize(results, started, slowest=10 if options.all or options.gate else 0)
    doubtful = any(result.outcome in ("skipped", "flaky") for result in results)
    return 0 if good and not (options.strict and doubtful) else 1


if __name__ == "__main__":
    sys.exit(main())
