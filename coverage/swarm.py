#!/usr/bin/env python3
"""Measures which lines and branches of core the swarm executes, without scenario files or unit tests.

core/conf and calls of dfs_unreachable are left out. coverage/report puts the result on its page.
"""

from __future__ import annotations

import argparse
import collections
import dataclasses
import glob
import json
import os
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = "build/reach"
RESULT = "reports/coverage/swarm.json"
FLOOR_PERCENT = 90
MODES = ("", "--metadata 3", "--sealed", "--metadata 2 --sealed")


@dataclasses.dataclass
class Source:
    lines: int = 0
    branches: int = 0
    branches_taken: int = 0
    missed: dict[str, list[int]] = dataclasses.field(default_factory=dict)  # line numbers by function

    @property
    def lines_run(self) -> int:
        return self.lines - sum(map(len, self.missed.values()))


def sweep(seeds: int, jobs: int) -> bool:
    """Runs the seeds 1 to `seeds`, divided among the modes. False: one of them failed."""
    for counters in glob.glob(f"{BUILD}/**/*.gcda", recursive=True):
        os.remove(counters)
    share = max(1, seeds // len(MODES))
    codes = [subprocess.call([f"{BUILD}/bin/dfs-sim", "sweep", "--seeds", f"{i * share + 1}..{(i + 1) * share}",
                              "-j", str(jobs), *mode.split()]) for i, mode in enumerate(MODES)]
    return not any(codes)


def text_of(path: str) -> list[str]:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read().split("\n")


def measure() -> dict[str, Source]:
    """Reads the counters of every object, including those that dfs-sim does not link."""
    notes = sorted(glob.glob("core/**/*.gcno", root_dir=BUILD, recursive=True))
    output = subprocess.run(["gcov", "--json-format", "--stdout", "--branch-probabilities", *notes], cwd=BUILD,
                            capture_output=True, text=True, check=True).stdout
    # A line of a header appears once for each object that uses it.
    counts: collections.Counter[tuple[str, int]] = collections.Counter()
    branches: collections.Counter[tuple[str, int, int]] = collections.Counter()
    functions = {}
    for entry in (entry for report in output.splitlines() for entry in json.loads(report)["files"]):
        path = os.path.relpath(os.path.join(BUILD, entry["file"]))
        if not path.startswith("core/") or path.startswith("core/conf/") or not os.path.exists(path):
            continue
        text = text_of(path)
        for line in entry["lines"]:
            number = line["line_number"]
            if text[number - 1].lstrip().startswith("dfs_unreachable("):
                continue
            counts[path, number] += line["count"]
            functions[path, number] = line.get("function_name", "")
            for index, branch in enumerate([] if "DFS_ASSERT(" in text[number - 1] else line["branches"]):
                branches[path, number, index] += branch["count"]
    sources: dict[str, Source] = collections.defaultdict(Source)
    for (path, number), count in sorted(counts.items()):
        sources[path].lines += 1
        if count == 0:
            sources[path].missed.setdefault(functions[path, number], []).append(number)
    for (path, _, _), count in branches.items():
        sources[path].branches += 1
        sources[path].branches_taken += count > 0
    return sources


def percentages(sources: list[Source]) -> tuple[float, float]:
    """Of lines and of branches."""
    return (100 * sum(source.lines_run for source in sources) / max(1, sum(source.lines for source in sources)),
            100 * sum(source.branches_taken for source in sources) / max(1, sum(source.branches for source in sources)))


def load() -> dict[str, Source]:
    """The result of the last measurement."""
    if not os.path.exists(os.path.join(ROOT, RESULT)):
        sys.exit(f"{RESULT} does not exist; run coverage/swarm.py first")
    with open(os.path.join(ROOT, RESULT), encoding="utf-8") as file:
        return {path: Source(**fields) for path, fields in json.load(file).items()}


def show_missed(sources: dict[str, Source], prefix: str) -> None:
    for path in filter(lambda path: path.startswith(prefix), sources):
        text = text_of(path)
        for function, numbers in sources[path].missed.items():
            print(f"{path}: {function}")
            print("\n".join(f"{number:6} {text[number - 1]}" for number in numbers))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=2000, metavar="N",
                        help=f"how many (default 2000); 0 reports what {BUILD}/bin/dfs-sim has run so far")
    parser.add_argument("--missed", metavar="PREFIX", help="print the missed lines of the files with this prefix")
    parser.add_argument("-j", type=int, default=len(os.sched_getaffinity(0)), help="seeds at a time")
    options = parser.parse_args()
    os.chdir(ROOT)
    if subprocess.call(["ci/build", "reach", "dfs-sim"], stdout=subprocess.DEVNULL) != 0:
        sys.exit("the build failed; see the output of: ci/build reach dfs-sim")
    passed = options.seeds == 0 or sweep(options.seeds, options.j)
    sources = measure()
    os.makedirs(os.path.dirname(RESULT), exist_ok=True)
    with open(RESULT, "w", encoding="utf-8") as file:
        json.dump({path: dataclasses.asdict(source) for path, source in sources.items()}, file)
    if options.missed is not None:
        show_missed(sources, options.missed)
    for directory in [*sorted({"/".join(path.split("/")[:2]) for path in sources}), "core"]:
        inside = [source for path, source in sources.items() if path.startswith(f"{directory}/")]
        lines, branches = percentages(inside)
        print(f"{directory:12} {lines:5.1f} % of {sum(source.lines for source in inside):6,} lines, "
              f"{branches:5.1f} % of branches")
    if lines < FLOOR_PERCENT:
        print(f"the swarm must execute at least {FLOOR_PERCENT} % of the lines of core; --missed core lists the rest")
    return 0 if passed and lines >= FLOOR_PERCENT else 1


if __name__ == "__main__":
    sys.exit(main())
