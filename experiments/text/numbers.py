"""Writes the numbers of the comparison table with their marks, and names its measures."""

import math
from collections.abc import Callable, Mapping

from actors.notation.formatting import (
    MISSING_VALUE,
    format_short_ratio,
    format_three_digits,
    round_decimals,
)
from experiments.analysis.comparison_table.cells import TIE, Cell, Ratio
from experiments.analysis.comparison_table.marks import most_serious
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST
from experiments.schema.bottleneck import Bound
from experiments.schema.measures import MEASURES

TIMES = "\N{MULTIPLICATION SIGN}"
OVERLOADED = "overloaded"

_BEFORE = (AT_LEAST, AT_MOST, TIE)
"""The marks that stand before a number. The others follow it."""

_ROUNDINGS: Mapping[Bound, Callable[[float], int]] = {"at least": math.floor, "at most": math.ceil}

_NAMES = {
    "latency_ms_p50": "median latency",
    "latency_ms_p95": "p95",
    "latency_ms_p99": "p99",
    "latency_ms_p999": "p99.9",
    "cpu_us_per_request": "CPU time",
    "leaderless_s": "election",
    "retry_wait_s": "client retry",
}


def measure_name(measure: str) -> str:
    """Return the short name of a measure within a sentence, such as "p99"."""
    return _NAMES.get(measure, MEASURES[measure].name)


def measure_heading(measure: str) -> str:
    """Return the short name of a measure for a heading."""
    name = measure_name(measure)
    return name if name[1].isdigit() else name[0].upper() + name[1:]


def times_text(times: float, bound: Bound = "exact") -> str:
    """Return a ratio for a table. A bound is rounded to its safe side."""
    return format_short_ratio(times, _ROUNDINGS.get(bound, round))


def safely_rounded(value: float, bound: Bound) -> float:
    """Round a bound to three significant digits, to its safe side. Leave other values unchanged."""
    if bound not in _ROUNDINGS or value == 0:
        return value
    return round_decimals(value, 2 - math.floor(math.log10(abs(value))), _ROUNDINGS[bound])


def marked(number: str, mark: str) -> str:
    """Return the text of a number with its mark, which may be empty."""
    return f"{mark}\N{NO-BREAK SPACE}{number}" if mark in _BEFORE else number + mark


def marked_heading(heading: str, marks: str) -> str:
    """Return a heading with the marks that apply to its whole column."""
    spaced = (f"\N{NO-BREAK SPACE}{mark}" if mark in _BEFORE else mark for mark in marks)
    return heading + "".join(spaced)


def cell_text(cell: Cell, mark: str | None = None) -> str:
    """Return a number without its unit and interval. The default mark is its most serious one."""
    number = OVERLOADED if cell.estimate.is_overloaded else format_three_digits(cell.estimate.value)
    if mark is None:
        mark = most_serious(cell.marks) if cell.has_number else ""
    return marked(number, mark)


def interval_text(cell: Cell) -> str:
    """Return the interval of a number, or "" if it rounds to that number."""
    value, low, high = map(format_three_digits, cell.shown[:3])
    return "" if low == value == high else f"{low}\N{EN DASH}{high}"


def ratio_text(ratio: Ratio | None, mark: str | None = None) -> str:
    """Return a ratio, or "" if there is none. The default mark is its most serious one."""
    if ratio is None:
        return ""
    if not ratio.has_number:
        return MISSING_VALUE
    number = times_text(ratio.times.value, ratio.bound) + TIMES
    return marked(number, most_serious(ratio.marks) if mark is None else mark)
