"""Runs every test. The last line is "N passed, N failed, N skipped"; each test's output is in build/ci/log."""

from __future__ import annotations

import argparse
import sys
import time

import change
import schedule
import soak
import suite


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/test", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these tests, groups (unit/meta) or globs")
    parser.add_argument("--list", action="store_true", help="print the names instead of running")
    parser.add_argument("--base", metavar="COMMIT", help="where the change starts; see ci/README.md")
    parser.add_argument("--strict", action="store_true", help="fail if a test is skipped")
    options = parser.parse_args()
    started = time.monotonic()
    base = change.base(options.base, "day")
    tests = suite.everything(base)
    known = suite.builds() + tests
    for name in options.names:
        if not schedule.matching(known, [name]):
            parser.error(f"no such test: {name}; see ci/test --list")
    if options.names:
        tests = schedule.matching(known, options.names)
    elif base and not any(suite.matches(path, suite.PACKAGING) for path in change.changed(base)):
        tests = [test for test in tests if test not in suite.fresh_systems()]
    tests = schedule.with_needs(tests, known)
    if options.list:
        print(*(test.name for test in tests), sep="\n")
        return 0
    schedule.set_up("test")
    print(f"{len(tests)} tests on {schedule.CORES} cores; the change starts at {base[:8] or 'an unknown commit'}",
          flush=True)
    results = schedule.run(tests)
    if not options.names:
        print(f"\n{soak.status_line()}")
    good = schedule.summarize(results, started)
    return 0 if good and not (options.strict and any(result.outcome == "skipped" for result in results)) else 1


if __name__ == "__main__":
    sys.exit(main())
