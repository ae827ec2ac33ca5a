"""Runs a mutated program as its entry says, and decides whether the named checker caught the bug."""

from __future__ import annotations

import contextlib
import json
import multiprocessing
import os
import pathlib
import re
import signal
import subprocess
import tempfile
from typing import Any, NamedTuple

from table import ROOT, Mistake, Mutant

HANG_S = 1800  # a sweep or unit test that takes longer has hung
SWARM_CPU_S = 600  # the default for each mutant
SWARM_BATCH = 50  # seeds between two looks at the budget
LAST_SEEDS = pathlib.Path(ROOT, "build", "ci", "mutant-seeds")  # for each mutant, the swarm seed that last found it


class Outcome(NamedTuple):
    caught: bool
    seed: str  # the first that found it; "-": not a sweep from seed 1
    words: str


def is_swept(mutant: Mutant) -> bool:
    how = mutant.run.split()[0]
    return mutant.caught_by != "trace_hash" and how not in ("unit", "twice", "perturbed", "explore", "exec", "store")


def call(*command: str) -> tuple[int, str]:
    """Exit code and output. A mutant can leave a process behind, so output goes to a file and the session is killed."""
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
        with subprocess.Popen(command, cwd=ROOT, stdout=output, stderr=subprocess.STDOUT,
                              start_new_session=True) as process:
            try:
                code = process.wait(timeout=HANG_S)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        output.seek(0)
        return code, output.read()


def results(*command: str) -> list[dict[str, Any]]:
    """The results of runs that a command of dfs-sim prints."""
    code, text = call(*command[:2], "--json", *command[2:])
    if code == 2:
        raise Mistake(f"cannot run: {text.strip()}")
    found = []
    for start in re.finditer(r"^\{", text, re.M):
        with contextlib.suppress(ValueError):
            found.append(json.JSONDecoder().raw_decode(text, start.start())[0])
    return [result for result in found if "verdict" in result]


def reporters(result: dict[str, Any]) -> set[str]:
    """The verdict of a failed run, and everything that objected."""
    names = {result["verdict"], *(violation["checker"] for violation in result.get("violations", []))}
    if any(not expectation["ok"] for expectation in result.get("expectations", [])):
        names.add("expectation")
    if result["verdict"] == "fail" and result.get("lost"):
        names.add("read_back")
    if result["verdict"] == "stuck":
        names.add("progress")
    return names


def sweep(sim: str, run: str, seeds: int, checker: str) -> Outcome:
    command = [sim, "sweep", *(word for word in run.split() if word != "swarm")]
    has_own_seeds = "--seeds" in command
    command += [] if has_own_seeds else ["--seeds", f"1..{seeds}"]
    failed = results(*command, "--first")
    if not failed:
        return Outcome(False, f">{seeds}", "survived")
    if not any(checker in reporters(result) for result in failed):  # another effect of the bug came first
        failed = results(*command) or failed
    result = min(failed, key=lambda result: (checker not in reporters(result), result["seed"]))
    seed = "-" if has_own_seeds else str(result["seed"])
    return Outcome(checker in reporters(result), seed, " ".join(sorted(reporters(result))))


def search_swarm(sim: str, run: str, checker: str, budget_s: int) -> Outcome:
    """Runs seeds until the checker objects. Needs a process to itself, whose children's CPU time it counts."""
    seed, spent = 1, 0.0
    others: set[str] = set()
    while spent < budget_s:
        failed = results(sim, "sweep", *run.split()[1:], "--seeds", f"{seed}..{seed + SWARM_BATCH - 1}", "--first",
                         "-j", "1", "--timeout", "60s")
        spent = os.times().children_user + os.times().children_system
        names = reporters(failed[0]) if failed else set()
        if checker in names:
            return Outcome(True, str(failed[0]["seed"]), f"{' '.join(sorted(names))}; {spent:.0f} CPU-seconds")
        others |= names
        seed = failed[0]["seed"] + 1 if failed else seed + SWARM_BATCH
    return Outcome(False, f">{seed - 1}", " ".join(sorted(others)) or "survived")


def recheck_or_search_swarm(sim: str, mutant: Mutant, budget_s: int) -> Outcome:
    """The seed that found it last time usually finds it again, which saves the search."""
    last = LAST_SEEDS / mutant.name
    if last.exists() and (seed := last.read_text()).isdigit():
        failed = results(sim, "sweep", *mutant.run.split()[1:], "--seeds", f"{seed}..{seed}", "--timeout", "60s")
        if failed and mutant.caught_by in reporters(failed[0]):
            return Outcome(True, seed, f"{' '.join(sorted(reporters(failed[0])))}; as last time")
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        outcome = pool.apply(search_swarm, (sim, mutant.run, mutant.caught_by, budget_s))
    if outcome.caught:
        LAST_SEEDS.mkdir(parents=True, exist_ok=True)
        last.write_text(outcome.seed)
    return outcome


def explore(sim: str, mutant: Mutant, also_swarm: bool) -> Outcome:
    with tempfile.TemporaryDirectory() as folder:
        found = results(sim, *mutant.run.split(), "--schedule", os.path.join(folder, "schedule.json"))
    if not found or found[0]["verdict"] == "pass":
        return Outcome(False, "-", "survived" if found else "no result")
    names = reporters(found[0])
    if str(found[0].get("reason")).startswith("expectation "):  # a search does not list its expectations
        names.add("expectation")
    words = " ".join(sorted(names))
    if also_swarm:
        seen = sweep(sim, "swarm", mutant.seeds, mutant.caught_by)
        if seen.caught:
            return Outcome(False, seen.seed, f"{words}; but the swarm finds it too")
        words += f"; {mutant.seeds} seeds of the swarm do not find it"
    return Outcome(mutant.caught_by in names, "-", words)


def one_run(sim: str, key: str, *words: str) -> str:
    found = results(sim, "run", *words, "--seed", "7")
    return str(found[0][key]) if found else "no result"


def judge(mutant: Mutant, program: str, plain_sim: str, also_swarm: bool, budget_s: int = SWARM_CPU_S) -> Outcome:
    """`program` is the mutated one (build.program_of), `plain_sim` a dfs-sim without the mutation."""
    how, _, rest = mutant.run.partition(" ")
    if how == "unit":
        code, output = call(program, os.path.basename(rest))
        failed = re.findall(r"(?:FAILED|ERROR) +\] (\w*[a-z]\w*)", output)
        return Outcome(code != 0, "-", "survived" if code == 0 else f"fails {failed[0] if failed else 'by crashing'}")
    if how == "twice":
        verdict = one_run(program, "verdict", rest, "--twice")
        return Outcome(verdict == mutant.caught_by, "1", verdict)
    if how == "perturbed":
        code = call(os.path.join(ROOT, "tests", "perturbed"), program, program, rest)[0]
        return Outcome(code == 5, "1", "nondeterministic" if code == 5 else f"exit {code}")
    if how == "store":
        script = os.path.join(ROOT, "tests", "golden", "simulated_stores.py")
        names = set(re.findall(r"violation +(\w+),", call(script, program, f"1..{mutant.seeds}", rest)[1]))
        return Outcome(mutant.caught_by in names, "-", " ".join(sorted(names)) or "survived")
    if how == "exec":
        with tempfile.TemporaryDirectory() as folder:
            found = results(program, "exec", "--recordings", folder, *rest.split())
        names = reporters(found[-1]) if found else {"no result"}
        return Outcome(mutant.caught_by in names, "-", " ".join(sorted(names)))
    if how == "explore":
        return explore(program, mutant, also_swarm)
    if how == "swarm":
        return recheck_or_search_swarm(program, mutant, budget_s)
    if mutant.caught_by == "trace_hash":
        plain, mutated = (one_run(sim, "trace_hash", mutant.run) for sim in (plain_sim, program))
        return Outcome(mutated not in (plain, "no result"), "1", f"hash {mutated}")
    return sweep(program, mutant.run, mutant.seeds, mutant.caught_by)
