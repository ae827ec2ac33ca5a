"""Paths of the machines: those that core declares, those that runs and tests took, and descriptions of both.

A path is (machine, state, event, next state). Declarations come from `dfs-sim paths --json`; what was taken from files of one JSON object a line,
as `dfs-sim sweep --coverage` and the unit tests (DFS_PATHS_FILE) write them.
"""

import json
import subprocess


class Declared:
    """The machines, in the order of their declaration."""

    def __init__(self, program):
        text = subprocess.run([program, "paths", "--json"], check=True, stdout=subprocess.PIPE, text=True).stdout
        self.machines = json.loads(text)
        self.by_name = {machine["machine"]: machine for machine in self.machines}
        self.paths = [(machine["machine"], *path) for machine in self.machines for path in machine["paths"]]
        self.all = set(self.paths)

    def is_outcome(self, path):
        """Tells whether the event is a status that ends an operation. A peer may answer with any status, so not all are declared."""
        return path[2].isupper()


class Taken:
    """How often each path was taken, by where it was seen."""

    def __init__(self):
        self.counts = {}   # path: times
        self.sources = {}  # path: {source: runs}

    def read(self, file_name, source):
        try:
            with open(file_name, encoding="utf-8") as file:
                lines = file.readlines()
        except FileNotFoundError:
            lines = []
        for number, line in enumerate(lines, 1):
            try:
                said = json.loads(line)
                path = (said["machine"], said["from"], said["why"], said["to"])
                count, runs = int(said["count"]), int(said["runs"])
            except (ValueError, KeyError) as error:
                raise SystemExit(f"{file_name}:{number}: invalid path record: {error}") from error
            if path[0] == "mark":  # `dfs-sim coverage` reports these
                continue
            self.counts[path] = self.counts.get(path, 0) + count
            by = self.sources.setdefault(path, {})
            by[source] = by.get(source, 0) + runs
        return len(lines)

    def by_units_alone(self, path):
        """Tells whether unit tests took the path, and no simulated cluster did."""
        return set(self.sources.get(path, ())) == {"units"}

    def undeclared(self, declared):
        """Paths that machines took and core does not declare."""
        return sorted(path for path in self.counts if path not in declared.all and not declared.is_outcome(path))


def in_words(declared, path):
    """One path: "metadata's member in DRAINING received JOIN and went to JOINING"."""
    machine, state, event, after = path
    known = declared.by_name.get(machine)
    if known is None or event not in known["events"]:
        return f"{machine} in {state}: {event} -> {after}"
    end = "stayed there" if after == state else f"went to {after}"
    return f"{known['who']} in {state} {known['events'][event]['words']} and {end}"


def or_list(words):
    return words[0] if len(words) == 1 else f"{', '.join(words[:-1])} or {words[-1]}"


def never_of(who, state, words, afters, missing):
    """Describes the paths of one event in one state that were never taken."""
    stays, others = state in missing, [after for after in missing if after != state]

    if len(missing) == len(afters):
        ends = (["stay there"] if stays else []) + ([f"go to {or_list(others)}"] if others else [])
        return f"{who} in {state} never {words} (it would {or_list(ends)})"
    ends = (["stayed there"] if stays else []) + ([f"went to {or_list(others)}"] if others else [])
    return f"{who} in {state} {words}, but never {or_list(ends)} as a result"


# Who notices what happens to a machine: the gaps that matter most come first.
NOTICED = {"clients": "visible to applications", "operators": "visible to operators", "inside": "internal to the servers"}


def by_notice(declared):
    return sorted(declared.machines, key=lambda machine: list(NOTICED).index(machine["noticed_by"]))


def never(declared, taken):
    """[(machine, [(sentence, how a scenario reaches it), ...], paths), ...]: what was never taken, by state and event, and how many paths that is."""
    result = []
    for machine in by_notice(declared):
        name = machine["machine"]
        groups = {}
        for state, event, after in machine["paths"]:
            groups.setdefault((state, event), []).append(after)
        sentences, paths = [], 0
        for (state, event), afters in groups.items():
            missing = [after for after in afters if (name, state, event, after) not in taken.counts]
            paths += len(missing)
            if missing:
                sentences.append((never_of(machine["who"], state, machine["events"][event]["words"], afters, missing), machine["events"][event]["reached_by"]))
        if sentences:
            result.append((name, sentences, paths))
    return result


def units_alone(declared, taken):
    """[(machine, [(path in words, how a scenario reaches it), ...]), ...]: what unit tests took alone."""
    result = []
    for machine in by_notice(declared):
        paths = [(machine["machine"], *path) for path in machine["paths"]]
        found = [(in_words(declared, path), machine["events"][path[2]]["reached_by"]) for path in paths if taken.by_units_alone(path)]
        if found:
            result.append((machine["machine"], found))
    return result


def figures(declared, taken):
    """[(machine, taken, of these by unit tests alone, declared), ...]"""
    result = []
    for machine in declared.machines:
        paths = [(machine["machine"], *path) for path in machine["paths"]]
        result.append((machine["machine"], sum(path in taken.counts for path in paths), sum(map(taken.by_units_alone, paths)), len(paths)))
    return result
