#!/usr/bin/env python3
"""Measures the simulator's reach with mutants that nobody chose: random small changes to the protocol code.

A survey of the unmutated code finds the scenarios and swarm seeds that reach each mutant. The mutant faces those for
--seconds of CPU time, partly under sanitizers. Unit tests do not count. As in ci/test, an undeclared state machine path
is a failure. A survivor is equivalent, harmless, dead code or a gap in the simulator; this program cannot tell which.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import functools
import glob
import itertools
import json
import os
import random
import re
import resource
import subprocess
import sys
import tempfile
from collections.abc import Iterator

import probes
import table
from build import SIMULATOR, Builder
from table import ROOT, Mistake

sys.path.append(os.path.join(ROOT, "coverage"))
import path_set  # noqa: E402

PROTOCOL = tuple(f"core/{role}/" for role in ("auth", "meta", "data", "client", "files"))

# The formatter puts spaces around binary operators.
OPERATORS = {" < ": ("bound", " <= "), " <= ": ("bound", " < "), " > ": ("bound", " >= "), " >= ": ("bound", " > "),
             " == ": ("flip", " != "), " != ": ("flip", " == "), " && ": ("flip", " || "), " || ": ("flip", " && ")}
CONDITION = re.compile(r"^ +(?:\} else )?if \((.*)\)(?: \{)?$", re.M)
STATEMENT = re.compile(r"^ +(?!return\b|break\b|continue\b|goto\b)((?:\(void\))?[\w.>*\[\]-]+"
                       r"(?:\(.*\)|\+\+|--| [-+|&]?= .*);)$", re.M)
ASSERTION = re.compile(r"\b(?:DFS_ASSERT|dfs_unreachable)\([^;]*;")

SWARM_MODES = ("", "--metadata 3", "--write-behind", "--sealed", "", "--metadata 2", "--write-behind --metadata 2",
               "--metadata 3 --sealed")
SCENARIO_SEEDS = 20  # ci/test and ci/soak require so many to pass
SANITIZERS = ("-O1", "-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-ftrivial-auto-var-init=pattern")
SANITIZERS_AFTER_S = 4  # most mutants die before they need a second build
SHARES = {"scenarios": 4, "swarm": 4, "variants": 1.5, "sanitized": 1}  # of a mutant's time
HANG_S = 10
MEMORY_BYTES = 8 << 30  # a mutant may allocate in an endless loop


@dataclasses.dataclass(frozen=True)
class Change:
    path: str
    start: int
    end: int
    text: str
    kind: str

    def apply(self, source: str) -> str:
        return source[:self.start] + self.text + source[self.end:]

    def describe(self, source: str) -> str:
        line = source.count("\n", 0, self.start)
        before, after = (text.split("\n")[line].strip() for text in (source, self.apply(source)))
        return f"{self.path}:{line + 1}: {self.kind}\n    - {before}\n    + {after}"


def code_only(text: str) -> str:
    """The same length, with comments, literals and assertions blanked out."""
    def blank(match: re.Match[str]) -> str:
        return re.sub(r"[^\n]", "_" if match[0][0] in "\"'" else " ", match[0])

    hidden = ("/*", "//", '"', "'")
    return ASSERTION.sub(blank, table.TOKEN.sub(lambda at: blank(at) if at[0].startswith(hidden) else at[0], text))


def changes_of(source: table.Source) -> Iterator[Change]:
    code = re.sub(r" +$", lambda spaces: "\n" * len(spaces[0]), code_only(source.text), flags=re.M)
    found = [(*match.span(), *reversed(OPERATORS[match[0]]))
             for match in re.finditer("|".join(map(re.escape, OPERATORS)), code)]
    found += [(*at.span(1), f"!({source.text[slice(*at.span(1))]})", "flip") for at in CONDITION.finditer(code)]
    found += [(*match.span(1), ";", "drop") for match in STATEMENT.finditer(code)
              if code[:match.start()].rstrip().endswith((";", "{", "}", ")", ":", "else"))]
    for start, end, text, kind in sorted(found):
        if source.function_at(start):
            yield Change(source.path, start, end, text, kind)


def draw(tree: table.Tree, seed: int) -> list[Change]:
    """Every possible change, in the order of the seed."""
    changes = [change for path, source in sorted(tree.sources.items())
               if path.startswith(PROTOCOL) and path.endswith(".c") for change in changes_of(source)]
    random.Random(seed).shuffle(changes)
    return changes


@dataclasses.dataclass(frozen=True)
class Run:
    scenario: str
    seed: str
    mode: str = ""

    def __str__(self) -> str:
        return f"{self.scenario} --seeds {self.seed} {self.mode}".strip()


@dataclasses.dataclass(frozen=True)
class Outcome:
    failure: str  # "" if there is none
    seconds: float
    probes: collections.Counter[int]  # by mutant: the logarithm of how often it was reached


def simulate(program: str, declared: path_set.Declared, run: Run, sanitized: bool = False) -> Outcome:
    taken = path_set.Taken()
    with tempfile.NamedTemporaryFile(suffix=".paths") as paths, tempfile.TemporaryFile("w+", errors="replace") as log:
        command = [program, "sweep", *str(run).split(), "--json", "-j", "1", "--timeout", f"{HANG_S}s",
                   "--coverage", paths.name]
        if sanitized:  # the runtime reserves terabytes, and may not start in a randomized address space
            command = ["env", f"ASAN_OPTIONS=hard_rss_limit_mb={MEMORY_BYTES >> 20}", "setarch", "-R", *command]
        with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=log, text=True) as process:
            assert process.stdout is not None
            if not sanitized:
                resource.prlimit(process.pid, resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
            lines = process.stdout.readlines()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        taken.read(paths.name, str(run))
        log.seek(0)
        reached = collections.Counter(map(int, probes.REPORT.findall(log.read())))
    failure = ""
    if not lines:
        failure = f"exit code {process.returncode} without a result"
    elif causes := json.loads(lines[-1])["causes"]:
        failure = f"{causes[0]['verdict']} ({causes[0]['cause']})"
    # A path that is no longer taken does not count: it shows a difference, not an error.
    elif undeclared := taken.undeclared(declared):
        failure = f"undeclared path ({' '.join(undeclared[0])})"
    return Outcome(failure, usage.ru_utime + usage.ru_stime, reached)


def swarm(first: int) -> Iterator[Run]:
    return (Run("swarm", str(seed), SWARM_MODES[seed % len(SWARM_MODES)]) for seed in itertools.count(first))


def scenarios() -> list[Run]:
    paths = sorted(glob.glob("sim/scenarios/**/*.json", root_dir=ROOT, recursive=True))
    return [Run(path, "own" if "/regressions/" in path else "1") for path in paths]


def variants(runs: list[Run]) -> Iterator[Run]:
    """The same scenarios with other seeds, and the same swarm seeds in other modes."""
    modes = sorted(set(SWARM_MODES))
    for turn, run in itertools.product(range(SCENARIO_SEEDS - 1), runs):
        if run.scenario != "swarm":
            yield Run(run.scenario, str(turn + 2), "" if turn % 2 or "/scripts/" in run.scenario else "--sealed")
        elif turn < len(modes) and modes[turn] != run.mode:
            yield Run("swarm", run.seed, modes[turn])


class Trial:
    def __init__(self, tree: table.Tree, changes: list[Change], out: str) -> None:
        self.tree, self.changes, self.out = tree, changes, out
        self.builder = Builder("release", set())
        self.original = os.path.join(self.builder.folder, SIMULATOR)
        self.declared = path_set.Declared(self.original)
        self.surveyed: dict[Run, Outcome] = {}
        self.unprobed: set[str] = set()

    def instrumented(self) -> str:
        texts = {}
        for path in sorted({change.path for change in self.changes}):
            source = self.tree.sources[path].text
            spans = {i: (change.start, change.end) for i, change in enumerate(self.changes) if change.path == path}
            texts[path] = probes.instrument(source, code_only(source), spans)
        with contextlib.suppress(Mistake):
            return self.builder.build(SIMULATOR, texts, self.out)
        for path in list(texts):
            try:
                self.builder.build(SIMULATOR, {path: texts[path]}, self.out)
            except Mistake:  # a probe in a constant expression or an initializer
                del texts[path]
                self.unprobed.add(path)
        return self.builder.build(SIMULATOR, texts, self.out)

    def survey(self, runs: list[Run], pool: concurrent.futures.Executor) -> None:
        outcomes = pool.map(functools.partial(simulate, self.instrumented(), self.declared), runs)
        for run, outcome in zip(runs, outcomes):
            if outcome.failure:
                print(f"fails without a mutant: {outcome.failure} in {run}", flush=True)
            elif outcome.seconds < HANG_S / 3:  # a longer one could be mistaken for a hang
                self.surveyed[run] = outcome
        seconds = sum(outcome.seconds for outcome in self.surveyed.values())
        print(f"the survey has {len(self.surveyed)} runs, which took {seconds:.0f} CPU-seconds", flush=True)

    def reaching(self, number: int) -> list[Run]:
        """Cheap runs that reach the mutant often come first."""
        costs = {run: outcome.seconds / max(1, outcome.probes[number]) for run, outcome in self.surveyed.items()
                 if outcome.probes[number] or self.changes[number].path in self.unprobed}
        return sorted(costs, key=costs.__getitem__)

    def judge(self, number: int, seconds: float) -> str:
        change, runs = self.changes[number], self.reaching(number)
        source = self.tree.sources[change.path].text
        queues = {"scenarios": (run for run in runs if run.scenario != "swarm"),
                  "swarm": (run for run in runs if run.scenario == "swarm"),
                  "variants": variants(runs), "sanitized": iter(runs)}
        unsurveyed = (run for run in swarm(1) if run not in self.surveyed)
        spent = dict.fromkeys(SHARES, 0.0)
        with tempfile.TemporaryDirectory(dir=self.out) as out:
            @functools.cache
            def program(mutated: bool, sanitized: bool) -> str:
                return self.builder.build(SIMULATOR, {change.path: change.apply(source) if mutated else source},
                                          f"{out}/{mutated}-{sanitized}", SANITIZERS if sanitized else ())

            try:
                program(True, False)
            except Mistake:
                return "does not compile"
            while (total := sum(spent.values())) < seconds:
                queues = queues or {"swarm": unsurveyed}
                name = min(queues, key=lambda name: (name == "sanitized" and total < SANITIZERS_AFTER_S,
                                                     spent[name] / SHARES[name]))
                if (run := next(queues[name], None)) is None:
                    del queues[name]
                    continue
                sanitized = name == "sanitized"
                outcome = simulate(program(True, sanitized), self.declared, run, sanitized)
                spent[name] += outcome.seconds
                if not outcome.failure or total + outcome.seconds > seconds:
                    continue
                where = f"{run} with sanitizers" if sanitized else run
                control = simulate(program(False, True) if sanitized else self.original, self.declared, run, sanitized)
                if control.failure:
                    print(f"fails without a mutant: {control.failure} in {where}", flush=True)
                elif control.seconds < HANG_S / 3:
                    return f"killed after {total + outcome.seconds:.1f} s: {outcome.failure} in {where}"
        return f"SURVIVED; {len(runs)} runs of the survey reach it"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="selects the mutants (default 1)")
    parser.add_argument("--count", type=int, default=100, help="how many (default 100)")
    parser.add_argument("--seconds", type=float, default=60, help="CPU time for a survivor (default 60)")
    parser.add_argument("--survey", type=int, default=1200, metavar="N", help="swarm seeds to survey (default 1200)")
    parser.add_argument("--least", type=float, default=0, metavar="PERCENT", help="fail if fewer are killed")
    parser.add_argument("--show", action="store_true", help="only print the mutants")
    parser.add_argument("-j", type=int, default=len(os.sched_getaffinity(0)), help="mutants at a time")
    options = parser.parse_args()
    tree = table.Tree()
    changes = draw(tree, options.seed)[:options.count]
    if options.show:
        print("\n".join(change.describe(tree.sources[change.path].text) for change in changes))
        return 0
    verdicts = []
    with tempfile.TemporaryDirectory(prefix="dfs-mutant-") as out, \
            concurrent.futures.ThreadPoolExecutor(options.j) as pool:
        trial = Trial(tree, changes, out)
        trial.survey([*scenarios(), *itertools.islice(swarm(1), options.survey)], pool)
        judge = functools.partial(trial.judge, seconds=options.seconds)
        for change, verdict in zip(changes, pool.map(judge, range(len(changes)))):
            print(f"{change.describe(tree.sources[change.path].text)}\n    {verdict}", flush=True)
            verdicts += [] if verdict == "does not compile" else [verdict]
    killed = sum(verdict.startswith("killed") for verdict in verdicts)
    print(f"{killed} of {len(verdicts)} mutants of seed {options.seed} were killed")
    return 0 if verdicts and 100 * killed >= options.least * len(verdicts) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Mistake as mistake:
        sys.exit(str(mistake))
