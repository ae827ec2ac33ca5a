"""The table and the plot of a comparison: medians with the least and the greatest value."""

import html
import statistics
from typing import NamedTuple

from rows import Row
from systems import ALL, Dfs


class Sample(NamedTuple):
    seconds: float
    cpu: float  # seconds, of all processes


Samples = dict[Row, dict[str, list[Sample]]]  # by workload and system

COLOURS = ("#2b6cb0", "#2f855a", "#c05621", "#a0aec0", "#718096", "#805ad5", "#b7791f")
LABEL, BAR, GAP, ROW = 110, 330, 90, 22
UNITS = ("seconds", "CPU seconds")


def spread(values: list[float]) -> tuple[float, float, float]:
    return min(values), statistics.median(values), max(values)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def cell(values: list[float]) -> str:
    least, median, most = spread(values)
    return f"**{number(median)}** ({number(least)}–{number(most)})"


def table(samples: Samples, systems: list[str]) -> str:
    lines = ["| | | " + " | ".join(systems) + " |", "|---|---|" + "---|" * len(systems)]
    for workload, measured in samples.items():
        for column, unit in enumerate(UNITS):
            cells = [cell([sample[column] for sample in measured[system]]) for system in systems]
            lines.append(f"| {workload.title if column == 0 else ''} | {unit} | {' | '.join(cells)} |")
    return "\n".join(lines) + "\n"


def speeds(samples: Samples, systems: list[str]) -> str:
    """The speed of dfs relative to the fastest peer of each workload."""
    ratios: dict[str, list[float]] = {name: [] for name in systems if issubclass(ALL[name], Dfs)}
    lines = ["| speed | fastest peer | " + " | ".join(ratios) + " |", "|---|---|" + "---|" * len(ratios)]
    for row, measured in samples.items():
        times = {name: statistics.median(sample.seconds for sample in measured[name]) for name in systems}
        peers = [(times[name], name) for name in systems if name not in ratios and (ALL[name].syncs or not row.syncs)]
        if not peers:
            continue
        for name, own in ratios.items():
            own.append(min(peers)[0] / times[name])
        lines.append(f"| {row.title} | {min(peers)[1]} |" + "".join(f" {own[-1]:.2f} |" for own in ratios.values()))
    if not any(ratios.values()):
        return ""
    means = "".join(f" {statistics.geometric_mean(own):.2f} |" for own in ratios.values())
    return "\n".join([*lines, f"| geometric mean | |{means}", ""])


def bars(measured: dict[str, list[Sample]], column: int, systems: list[str], left: int, top: int) -> list[str]:
    """One bar a system, and a thin line from the least to the greatest value."""
    longest = max(sample[column] for values in measured.values() for sample in values) or 1.0
    parts = []
    for row, system in enumerate(systems):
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
