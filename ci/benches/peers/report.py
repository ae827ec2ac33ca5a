"""The table and the plot of a comparison: medians with the least and the greatest value."""

import html
import statistics
from typing import NamedTuple

from rows import Row
from systems import ALL, Dfs


class Sample(NamedTuple):
    seconds: float
    cpu: float  # seconds, of all processes
    moved_bytes: int = 0  # if the row counts them


Samples = dict[Row, dict[str, list[Sample]]]  # by workload and system; absent if the system failed at it

COLOURS = ("#2b6cb0", "#2f855a", "#c05621", "#a0aec0", "#718096", "#805ad5", "#b7791f")
LABEL, BAR, GAP, ROW = 110, 330, 90, 22
UNITS = ("seconds", "CPU seconds")


def spread(values: list[float]) -> tuple[float, float, float]:
    return min(values), statistics.median(values), max(values)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def cell(values: list[float]) -> str:
    if not values:
        return "failed"
    least, median, most = spread(values)
    return f"**{number(median)}** ({number(least)}–{number(most)})"


def table(samples: Samples, systems: list[str]) -> str:
    lines = ["| | | " + " | ".join(systems) + " |", "|---|---|" + "---|" * len(systems)]
    for workload, measured in samples.items():
        for column, unit in enumerate(UNITS):
            cells = [cell([sample[column] for sample in measured.get(system, [])]) for system in systems]
            lines.append(f"| {workload.title if column == 0 else ''} | {unit} | {' | '.join(cells)} |")
    return "\n".join(lines) + "\n"


def pooled(runs: list[Samples]) -> Samples:
    """All rounds of the systems that did not fail at a workload in any run."""
    return {row: {name: [sample for run in runs for sample in run[row][name]]
                  for name in measured if all(name in run[row] for run in runs)} for row, measured in runs[0].items()}


def median_time(samples: list[Sample]) -> float:
    return statistics.median(sample.seconds for sample in samples)


def fastest_peers(samples: Samples, systems: list[str]) -> dict[Row, str]:
    """Of the workloads that have one."""
    fastest = {}
    for row, measured in samples.items():
        times = {name: median_time(measured[name]) for name in systems
                 if name in measured and not issubclass(ALL[name], Dfs) and (ALL[name].syncs or not row.syncs)}
        if times:
            fastest[row] = min(times, key=times.__getitem__)
    return fastest


def ratios(samples: Samples, systems: list[str], name: str) -> list[float]:
    """The speed of `name` relative to the fastest peer of each workload."""
    return [median_time(samples[row][peer]) / median_time(samples[row][name])
            for row, peer in fastest_peers(samples, systems).items()]


def speeds(runs: list[Samples], systems: list[str]) -> str:
    samples = pooled(runs)
    fastest = fastest_peers(samples, systems)
    titles = [*(f"{row.title} | {peer}" for row, peer in fastest.items()), "geometric mean |",
              "slower than the fastest peer |", *([f"range of the mean in {len(runs)} runs |"] if runs[1:] else [])]
    columns = {}
    for name in systems:
        if fastest and issubclass(ALL[name], Dfs) and all(name in measured for measured in samples.values()):
            own = ratios(samples, systems, name)
            means = [statistics.geometric_mean(ratios({row: run[row] for row in fastest}, systems, name))
                     for run in runs]
            columns[name] = [*(f"{ratio:.2f}" for ratio in own), f"{statistics.geometric_mean(own):.2f}",
                             f"{sum(ratio < 1 for ratio in own)} of {len(own)}", f"{min(means):.2f}–{max(means):.2f}"]
    if not columns:
        return ""
    lines = [f"| speed | fastest peer | {' | '.join(columns)} |", "|---|---|" + "---|" * len(columns),
             *(f"| {' | '.join(cells)} |" for cells in zip(titles, *columns.values()))]
    return "\n".join([*lines, ""])


def tables(runs: list[Samples], systems: list[str]) -> str:
    """Times and speeds of the ten workloads, and then those of the further ones."""
    parts = []
    for is_extra in (False, True):
        part = [{row: measured for row, measured in run.items() if row.is_extra == is_extra} for run in runs]
        if part[0]:
            parts += ["Further workloads:\n"] * is_extra + [table(pooled(part), systems), speeds(part, systems)]
    return "\n".join(parts)


def bars(measured: dict[str, list[Sample]], column: int, systems: list[str], left: int, top: int) -> list[str]:
    """One bar a system, and a thin line from the least to the greatest value."""
    longest = max((sample[column] for values in measured.values() for sample in values), default=0) or 1.0
    parts = []
    for row, system in enumerate(systems):
        if system not in measured:
            continue
        values = measured[system]
        least, median, most = (value / longest * BAR for value in spread([sample[column] for sample in values]))
        y = top + row * ROW
        colour = COLOURS[systems.index(system) % len(COLOURS)]
        parts += [f'<text x="{left + LABEL - 6}" y="{y + 13}" text-anchor="end">{html.escape(system)}</text>',
                  f'<rect x="{left + LABEL}" y="{y + 2}" width="{median:.1f}" height="{ROW - 7}" fill="{colour}"/>',
                  f'<path d="M{left + LABEL + least:.1f} {y + 9.5}H{left + LABEL + most:.1f}" '
                  'stroke="#1a202c" stroke-width="1.5"/>',
                  f'<text x="{left + LABEL + most + 5:.1f}" y="{y + 13}">{number(median / BAR * longest)}</text>']
    return parts


def plot(samples: Samples, systems: list[str], about: str) -> str:
    """An SVG: a row a workload, times on the left, CPU time on the right."""
    width = 2 * (LABEL + BAR + GAP)
    parts = [f'<text x="10" y="{20 + 16 * row}">{html.escape(line)}</text>'
             for row, line in enumerate(about.splitlines())]
    top = 16 * len(parts) + 40
    for workload, measured in samples.items():
        for column, unit in enumerate(UNITS):
            left = column * width // 2
            parts.append(f'<text x="{left + LABEL}" y="{top}" font-weight="bold">'
                         f'{html.escape(workload.title)}, {unit}</text>')
            parts += bars(measured, column, systems, left, top + 6)
        top += len(systems) * ROW + 40
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{top}" '
            'font-family="sans-serif" font-size="12">\n'
            '<rect width="100%" height="100%" fill="white"/>\n' + "\n".join(parts) + "\n</svg>\n")
