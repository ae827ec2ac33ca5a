#!/usr/bin/env python3
"""Measures the simulator's reach with mutants that nobody chose: random small changes to the protocol code.

Each mutant faces the same runs of the scenarios and the swarm, which cost --seconds of CPU time. Unit tests do not
count. As in ci/test, some swarm seeds run under sanitizers, and an undeclared state machine path is a failure. A
survivor is equivalent, harmless, dead code or a gap in the simulator; this program cannot tell which.
"""

from __future__ import annotations

import argparse
import concurrent.futures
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

SWARM_MODES = ("", "--metadata 3", "--sealed", "--metadata 2")
SWARM_CHUNK = 20
SANITIZED_SWEEPS = ("--seeds 1001..1012", "--seeds 1013..1024 --metadata 3 --sealed")
SANITIZERS = ("-O1", "-fsanitize=address,undefined", "-fno-sanitize-recover=all")
SANITIZED_SHARE = 0.15  # of a mutant's time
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


def run_sweep(program: str, arguments: list[str], sanitized: bool) -> tuple[str, float]:
    """The first failing verdict, or "" if there is none, and the CPU time."""
    command = [program, "sweep", *arguments, "--first", "--json", "-j", "1", "--timeout", f"{HANG_S}s"]
    if sanitized:  # the runtime reserves terabytes, and may not start in a randomized address space
        command = ["env", f"ASAN_OPTIONS=hard_rss_limit_mb={MEMORY_BYTES >> 20}", "setarch", "-R", *command]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        assert process.stdout is not None
        if not sanitized:
            resource.prlimit(process.pid, resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
        lines = process.stdout.readlines()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if not lines:
        raise Mistake(f"{' '.join(command)} exited with {process.returncode} and printed nothing")
    return (json.loads(lines[0])["verdict"] if len(lines) > 1 else ""), usage.ru_utime + usage.ru_stime


def sweep(program: str, declared: path_set.Declared, words: str, sanitized: bool = False) -> tuple[str, float]:
    """The first failure, or "" if there is none, and the CPU time."""
    taken = path_set.Taken()
    with tempfile.NamedTemporaryFile(suffix=".paths") as paths:
        failure, cost = run_sweep(program, [*words.split(), "--coverage", paths.name], sanitized)
        taken.read(paths.name, words)
    # A path that is no longer taken does not count: it shows a difference, not an error.
    if not failure and (undeclared := taken.undeclared(declared)):
        failure = f"undeclared path ({' '.join(undeclared[0])})"
    where = f"{words} with sanitizers" if sanitized else words
    return (f"{failure} in {where}" if failure else ""), cost


def plan(program: str, declared: path_set.Declared, seconds: float) -> list[str]:
    """Sweeps that pass without a mutant: half of the time for the cheapest scenarios, and half for the swarm."""
    def timed(words: str) -> tuple[float, str]:
        failure, cost = sweep(program, declared, words)
        if failure:
            raise Mistake(f"the simulator fails without a mutant: {failure}")
        return cost, words

    def scenarios(pattern: str, seeds: str) -> list[str]:
        return [f"{path} --seeds {seeds}" for path in sorted(glob.glob(f"sim/scenarios/{pattern}", root_dir=ROOT))]

    swarm = (timed(f"--seeds {1 + chunk * SWARM_CHUNK}..{(chunk + 1) * SWARM_CHUNK} {mode}")
             for chunk, mode in enumerate(itertools.cycle(SWARM_MODES)))
    chosen = []
    files = scenarios("*.json", "1") + scenarios("scripts/*.json", "1") + scenarios("regressions/*.json", "own")
    for runs in (sorted(map(timed, files)), swarm):
        spent = 0.0
        for cost, words in runs:
            if (spent := spent + cost) > seconds / 2:
                break
            chosen.append((spent, words))
    return [words for _, words in sorted(chosen)]


def judge(builder: Builder, source: str, change: Change, sweeps: list[str], seconds: float) -> str | None:
    """What killed it, or "" if it survives. None: it does not compile."""
    with tempfile.TemporaryDirectory(prefix="dfs-mutant-") as out:
        try:
            program = builder.build(SIMULATOR, {change.path: change.apply(source)}, out)
        except Mistake:
            return None
        declared = path_set.Declared(os.path.join(builder.folder, SIMULATOR))
        with_sanitizers = functools.cache(lambda: builder.build(SIMULATOR, {change.path: change.apply(source)},
                                                                os.path.join(out, "sanitized"), SANITIZERS))
        early = len(sweeps) // 2  # most mutants die before they need a second build
        for words in (*sweeps[:early], *SANITIZED_SWEEPS, *sweeps[early:]):
            sanitized = words in SANITIZED_SWEEPS
            failure, cost = sweep(with_sanitizers() if sanitized else program, declared, words, sanitized)
            seconds -= cost
            if failure or seconds < 0:
                return failure if seconds >= 0 else ""
        return ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="selects the mutants (default 1)")
    parser.add_argument("--count", type=int, default=100, help="how many (default 100)")
    parser.add_argument("--seconds", type=float, default=60, help="CPU time for a survivor (default 60)")
    parser.add_argument("--least", type=float, default=0, metavar="PERCENT", help="fail if fewer are killed")
    parser.add_argument("--show", action="store_true", help="only print the mutants")
    parser.add_argument("-j", type=int, default=len(os.sched_getaffinity(0)), help="mutants at a time")
    options = parser.parse_args()
    tree = table.Tree()
    changes = draw(tree, options.seed)[:options.count]
    if options.show:
        print("\n".join(change.describe(tree.sources[change.path].text) for change in changes))
        return 0
    builder = Builder("release", set())
    program = os.path.join(builder.folder, SIMULATOR)
    sweeps = plan(program, path_set.Declared(program), options.seconds * (1 - SANITIZED_SHARE))
    nothing = Change(changes[0].path, 0, 0, "", "none")
    if (failure := judge(builder, tree.sources[nothing.path].text, nothing, [], float("inf"))) != "":
        raise Mistake(f"the simulator fails without a mutant: {failure or 'it does not build'}")
    verdicts = []

    def try_one(change: Change) -> str | None:
        return judge(builder, tree.sources[change.path].text, change, sweeps, options.seconds)

    with concurrent.futures.ThreadPoolExecutor(options.j) as pool:
        for change, verdict in zip(changes, pool.map(try_one, changes)):
            words = "does not compile" if verdict is None else f"killed: {verdict}" if verdict else "SURVIVED"
            print(f"{change.describe(tree.sources[change.path].text)}\n    {words}", flush=True)
            verdicts += [] if verdict is None else [verdict]
    killed = sum(map(bool, verdicts))
    print(f"{killed} of {len(verdicts)} mutants of seed {options.seed} were killed by {len(sweeps)} sweeps")
    return 0 if verdicts and 100 * killed >= options.least * len(verdicts) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Mistake as mistake:
        sys.exit(str(mistake))
