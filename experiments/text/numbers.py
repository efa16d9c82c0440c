"""Writes estimates and ratios with their units, intervals and marks, and names the measures."""

import math
from collections.abc import Callable, Mapping
from functools import partial

from actors.notation.formatting import (
    MISSING_VALUE,
    format_ratio,
    format_short_ratio,
    format_significant,
    format_three_digits,
    joined,
    round_decimals,
    round_significant,
)
from experiments.analysis.comparison_table.marks import most_serious
from experiments.analysis.estimates.cell import Cell
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST, BOUND_MARKS, Estimate
from experiments.analysis.estimates.ratio import INCONCLUSIVE, TIE, TIE_SHARE, Ratio, compare
from experiments.analysis.estimates.spread import Spread, over_repeats
from experiments.schema.bottleneck import Bound
from experiments.schema.measures import MEASURES
from experiments.schema.rows import RunOrPoint

TIMES = "\N{MULTIPLICATION SIGN}"
OVERLOADED = "overloaded"

_BEFORE = (AT_LEAST, AT_MOST, TIE)
"""The marks that precede a number. The others follow it."""

_ROUNDINGS: Mapping[Bound, Callable[[float], int]] = {"at least": math.floor, "at most": math.ceil}

_QUALIFIERS: Mapping[Bound, str] = {
    "exact": "{}",
    "at least": "at least {}",
    "at most": "at most {}",
    "unknown": "{} (not at the peaks)",
}

_SECONDS_MIN = 0.1
"""Shorter times are written in ms."""

_DASH = "\N{EN DASH}"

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


# --- In sentences, hover labels and papers ------------------------------------------------------


def format_ends(
    low: float, high: float, format_number: Callable[[float], str], joint: str = " to "
) -> str:
    """Return the ends of an interval, or "" if they look alike."""
    texts = format_number(low), format_number(high)
    return joint.join(texts) if low < high and texts[0] != texts[1] else ""


def ends_text(estimate: Estimate, digits: Callable[[float], str] = format_significant) -> str:
    """Return the interval in parentheses. A lower bound has none."""
    ends = format_ends(estimate.low, estimate.high, partial(_format_end, digits=digits), _DASH)
    return f"({ends})" if ends and not estimate.may_be_higher else ""


def estimate_text(estimate: Estimate, unit: str = "") -> str:
    """Return the `number_text` with its unit and its interval."""
    if unit == "s" and 0 < estimate.value < _SECONDS_MIN:
        return estimate_text(estimate.per(1e-3), "ms")
    unit = "" if estimate.is_overloaded else unit
    return joined(number_text(estimate), unit, ends_text(estimate, format_three_digits))


def measure_text(point: RunOrPoint, measure: str, unit: str = "") -> str:
    """Return the `estimate_text` of a measure of a run or a point."""
    return estimate_text(Estimate.of(point, measure), unit)


def measure_with_unit(point: RunOrPoint, measure: str) -> str:
    """Return one of `MEASURES` with its own unit, or "unbounded" for an overloaded latency."""
    is_overloaded = Estimate.of(point, measure).is_overloaded
    return "unbounded" if is_overloaded else measure_text(point, measure, MEASURES[measure].unit)


def with_bound(number: str, bound: Bound) -> str:
    """Prefix a number with the sign of its bound. An unknown ratio goes in parentheses."""
    return f"({number})" if bound == "unknown" else BOUND_MARKS.get(bound, "") + number


def spelled_out(estimate: Estimate, format_number: Callable[[float], str], unit: str = "") -> str:
    """Return an estimate for a sentence, such as "at least 4.3 times (4.1 to 4.6)"."""
    ends = format_ends(estimate.low, estimate.high, format_number)
    number = _QUALIFIERS[estimate.bound].format(format_number(estimate.value) + unit)
    return f"{number} ({ends})" if ends else number


def spelled_out_rate(rate: Estimate) -> str:
    """Return a throughput for a sentence, with three significant digits."""
    return spelled_out(rate, lambda rps: f"{round_significant(rps):,.0f}", " requests/s")


def spelled_out_times(times: Estimate) -> str:
    """Return a ratio for a sentence, with one decimal."""
    return spelled_out(times, "{:.1f}".format, " times")


def cautious_times(times: Estimate) -> str:
    """Return a ratio, such as "2.5 times", "2.51 times (2.44 to 2.58)" or "at least 2.4 times".

    "At least" states the low end of the interval, rounded down, and "at most" the high end, rounded
    up. Both have one decimal, or two if they are below 1 + `TIE_SHARE`.
    """
    end = times.low if times.bound == "at least" else times.high
    if times.bound in _ROUNDINGS and math.isfinite(times.low) and math.isfinite(end):
        scale = 10 if end >= 1 + TIE_SHARE else 100
        text = f"{_ROUNDINGS[times.bound](scale * end) / scale:g} times"
    elif ends := format_ends(times.low, times.high, _format_end):
        text = f"{format_significant(times.value)} times ({ends})"
    else:
        text = f"{format_ratio(times.value)} times"
    return _QUALIFIERS[times.bound].format(text)


def relative_text(point: RunOrPoint, baseline: RunOrPoint, measure: str) -> str:
    """Return the `cautious_times` of a measure, or a dash if the ratio says nothing."""
    ratio = compare(point, baseline, measure)
    is_known = ratio.cell.has_number and ratio.base.has_number and ratio.times.bound != "unknown"
    return cautious_times(ratio.times) if is_known and ratio.has_number else MISSING_VALUE


def _format_end(value: float, digits: Callable[[float], str] = format_significant) -> str:
    return "\N{INFINITY}" if value == math.inf else digits(value)


# --- In the comparison table --------------------------------------------------------------------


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


def number_text(estimate: Estimate, mark: str | None = None) -> str:
    """Return a median as all pages show it, such as "6,140". The default mark is its bound."""
    number = estimate.tilde + format_three_digits(estimate.value)
    return marked(number, estimate.mark if mark is None else mark)


def cell_text(cell: Cell, mark: str | None = None) -> str:
    """Return a number without its unit and interval. The default mark is its most serious one."""
    if missing := cell.repeats_without_value:
        return f"none in {missing} of {cell.point['repeats']}"
    if mark is None:
        mark = most_serious(cell.marks) if cell.has_number else ""
    return (
        marked(OVERLOADED, mark)
        if cell.estimate.is_overloaded
        else number_text(cell.estimate, mark)
    )


def interval_text(cell: Cell) -> str:
    """Return the interval of a number, or "" if it rounds to that number."""
    return format_ends(cell.shown.low, cell.shown.high, format_three_digits, _DASH)


def ratio_text(ratio: Ratio | None, mark: str | None = None) -> str:
    """Return a ratio, or "" if there is none. The default mark is its most serious one."""
    if ratio is None:
        return ""
    if not ratio.has_number:
        return MISSING_VALUE
    number = ratio.times.tilde + times_text(ratio.times.value, ratio.times.bound) + TIMES
    return marked(number, most_serious(ratio.marks) if mark is None else mark)


def ratio_spread_text(ratio: Ratio) -> str:
    """Return a ratio's interval over the repeats, or "" if it has none or rounds to one number."""
    times = over_repeats(ratio)
    return format_ends(times.low, times.high, times_text, _DASH) if times else ""


def spread_text(spread: Spread, measure: str) -> str:
    """Say what a table's intervals are, given the spread of its main measure."""
    kinds = {"range": spread.has_ranges, "95% CI": spread.has_confidence_intervals}
    kind = " or ".join(name for name, is_shown in kinds.items() if is_shown)
    text = f"Median and {kind} of the repeats."
    if spread.are_identical:
        where = " at the peak" if spread.are_peaks else ""
        return f"{text} All had the same {measure_name(measure)}{where}."
    return text


def ratio_with_interval(ratio: Ratio) -> str:
    """Return the `ratio_text`, and its interval if it is no bound."""
    times = ratio.times
    is_exact = ratio.has_number and times.bound == "exact" and math.isfinite(times.high)
    ends = format_ends(times.low, times.high, times_text, _DASH) if is_exact else ""
    return joined(ratio_text(ratio), ends and f"({ends})")


# --- In the answer line -------------------------------------------------------------------------


def worded(number: str, estimate: Estimate, mark: str) -> str:
    """Return a number for a sentence, in which a word takes the place of a table's mark."""
    if estimate.bound in _ROUNDINGS:
        return _QUALIFIERS[estimate.bound].format(number)
    return f"about {number}" if mark or estimate.is_interpolated else number


def cell_words(cell: Cell, mark: str | None = None) -> str:
    """Return the `cell_text` for a sentence, such as "at least 6,140"."""
    if cell.estimate.is_overloaded:
        return OVERLOADED
    mark = most_serious(cell.marks) if mark is None else mark
    return worded(format_three_digits(cell.estimate.value), cell.estimate, mark)


def ratio_words(ratio: Ratio, mark: str | None = None) -> str:
    """Return the `ratio_text` for a sentence. An inconclusive ratio also needs `both_values`."""
    mark = most_serious(ratio.marks) if mark is None else mark
    # A difference that may be noise is no bound on the true ratio.
    times = ratio.times._replace(bound="exact") if mark == INCONCLUSIVE else ratio.times
    return worded(times_text(times.value, times.bound) + TIMES, times, mark)


def both_values(*ratios: Ratio) -> str:
    """Return the numbers behind ratios, such as "inconclusive: 345 vs. 144 requests/s"."""
    pairs = (
        f"{cell_words(each.cell, '')} vs. {cell_words(each.base, '')} "
        f"{MEASURES[each.cell.measure].unit}"
        for each in ratios
    )
    text = "; ".join(dict.fromkeys(pairs))
    is_open = any(INCONCLUSIVE in each.marks for each in ratios)
    return f"inconclusive: {text}" if is_open else text
