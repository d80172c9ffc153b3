"""Samples, their medians and ratios, and the Markdown tables."""

from collections.abc import Iterable
from dataclasses import dataclass
from statistics import median

RATE = "/s"
MS = " ms"
LOSS_MAX = 0.05  # a comparison of two builds marks greater losses


class BenchError(Exception):
    """A failure that makes a measurement invalid."""


def expect(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise BenchError(f"{what}: expected {expected}, but found {found}")


@dataclass(frozen=True)
class Sample:
    """One round of a row. The baseline has the same unit, and is from the same round."""

    title: str
    unit: str
    value: float
    baseline: str = ""
    baseline_value: float = 0
    required: float | None = None  # the least acceptable ratio


def rounded(value: float, digits: int = 3) -> str:
    """Format a figure with a number of significant digits."""
    return f"{float(f'{value:.{digits}g}'):,.12g}"


def spread(values: list[float], unit: str = "") -> str:
    """Format the median, and the range if the values differ."""
    least, most = rounded(min(values)), rounded(max(values))
    text = rounded(median(values)) + unit
    return text if least == most else f"{text} ({least}–{most})"


def rows_of(samples: Iterable[Sample]) -> list[list[Sample]]:
    rows: dict[tuple[str, str], list[Sample]] = {}
    for sample in samples:
        rows.setdefault((sample.title, sample.baseline), []).append(sample)
    return list(rows.values())


def cells(row: list[Sample]) -> list[str]:
    first, values = row[0], [sample.value for sample in row]
    if not first.baseline:
        return [first.title, spread(values, first.unit), "", "", ""]
    baseline = rounded(median(sample.baseline_value for sample in row))
    ratios = [s.value / s.baseline_value for s in row if s.baseline_value > 0]
    required = ""
    if ratios and first.required is not None:
        ratio, is_time = median(ratios), first.unit == MS
        is_met = ratio <= first.required if is_time else ratio >= first.required
        verdict = "met" if is_met else "**missed**"
        required = f"{first.required:g}, {verdict}"
    return [
        first.title,
        rounded(median(values)) + first.unit,
        f"{first.baseline}: {baseline}{first.unit}",
        spread(ratios) if ratios else "",
        required,
    ]


def markdown(heads: list[str], rules: list[str], rows: list[list[str]]) -> str:
    """Format a table without its empty columns."""
    used = [i for i in range(len(heads)) if any(row[i] for row in rows)]
    lines = [heads, rules, *rows]
    return "\n".join(f"| {' | '.join(line[i] for i in used)} |" for line in lines)


def table(samples: list[Sample]) -> str:
    heads = ["Measurement", "Troupe", "Baseline", "Ratio", "Target"]
    rules = ["---", "---:", "---", "---:", "---"]
    return markdown(heads, rules, [cells(row) for row in rows_of(samples)])


def change(title: str, unit: str, ours: list[float], others: list[float]) -> list[str]:
    medians = [rounded(median(values)) + unit for values in (ours, others)]
    if min(ours + others) <= 0:
        return [title, *medians, "", ""]
    pairs = zip(ours, others, strict=True)
    gains = [a / b if unit.endswith(RATE) else b / a for a, b in pairs]
    mark = "**worse**" if median(gains) < 1 - LOSS_MAX else ""
    return [title, *medians, spread(gains), mark]


def comparison(ours: list[Sample], others: list[Sample]) -> str:
    """Compare two builds round by round. A gain above 1 favours the first build."""
    lines = []
    for pair in zip(rows_of(ours), rows_of(others), strict=True):
        first = pair[0][0]
        values = ([sample.value for sample in row] for row in pair)
        lines.append(change(first.title, first.unit, *values))
        if first.baseline:
            values = ([sample.baseline_value for sample in row] for row in pair)
            lines.append(change(f"Its baseline: {first.baseline}", first.unit, *values))
    heads = ["Measurement", "Build", "Other build", "Gain", f"By over {LOSS_MAX:.0%}"]
    return markdown(heads, ["---", "---:", "---:", "---:", "---"], lines)
