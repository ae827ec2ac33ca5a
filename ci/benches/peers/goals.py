"""What dfs wants to reach beside the others, judged by the medians of one comparison."""

import statistics
from typing import NamedTuple

import report

PEERS = ("GlusterFS", "MooseFS")


class Goal(NamedTuple):
    workload: str  # with {large} and {small} for the files
    system: str
    others: tuple[str, ...]  # the best of them counts
    factor: float
    of_cpu: bool = False


GOALS = (
    Goal("write {large}", "dfs mount sealed", PEERS, 2),
    Goal("write {large}", "dfs mount sealed", PEERS, 1 / 2, of_cpu=True),
    Goal("read {large}", "dfs mount sealed", PEERS, 1.8),
    Goal("read {large}", "dfs mount sealed", PEERS, 2 / 3, of_cpu=True),
    Goal("write {large}", "dfs plain", ("limit, plain",), 0.7),
    Goal("read {large}", "dfs plain", ("limit, plain",), 0.8),
    Goal("write {large}, synced", "dfs sealed", ("disk",), 0.7),
    Goal("write {small}", "dfs mount sealed", PEERS, 3),
    Goal("read {small}", "dfs mount sealed", PEERS, 3),
    Goal("write {small}, synced", "dfs mount sealed", ("GlusterFS",), 4),  # MooseFS does not sync
    Goal("repair {large}", "dfs sealed", ("MooseFS",), 1 / 2),
)


def row(goal: Goal, workload: str, measured: dict[str, list[report.Sample]]) -> str:
    medians = {name: statistics.median(sample[goal.of_cpu] for sample in measured[name]) for name in (goal.system, *goal.others)}
    is_cost = goal.of_cpu or report.is_repair(workload)
    best = (min if is_cost else max)(goal.others, key=medians.__getitem__)
    ratio = medians[goal.system] / medians[best]
    is_reached = ratio <= goal.factor if is_cost else ratio >= goal.factor
    cells = (workload, report.units_of(workload)[goal.of_cpu], f"{goal.system}: {report.number(medians[goal.system])}", f"{best}: {report.number(medians[best])}",
             f"{ratio:.2f}", f"{'at most' if is_cost else 'at least'} {goal.factor:.2g}", "yes" if is_reached else "**no**")
    return f"| {' | '.join(cells)} |"


def table(samples: report.Samples, large: str, small: str) -> str:
    """Has the goals whose systems were all measured; empty if there is none."""
    rows = []
    for goal in GOALS:
        workload = goal.workload.format(large=large, small=small)
        if all(name in samples.get(workload, {}) for name in (goal.system, *goal.others)):
            rows.append(row(goal, workload, samples[workload]))
    return "\n".join(["", "| | | dfs | beside | ratio | goal | reached |", "|---|---|---|---|---|---|---|", *rows, ""]) if rows else ""
