"""Formats numbers, ratios, percentages, plurals and lists for people to read.

`experiments.text.numbers` adds the intervals and marks of measured numbers.
"""

import math
from collections.abc import Callable, Collection, Iterable, Sequence
from numbers import Integral, Real
from typing import Any

MISSING_VALUE = "\N{EN DASH}"

_PLAIN_MIN, _PLAIN_END = 1e-9, 1e15
"""Numbers in this range are written without an exponent."""

_SI_PREFIXES = ((1e9, "G"), (1e6, "M"), (1e3, "k"))

_VALUES_MAX = 3
"""Up to this many numbers are listed. More are given as a range."""


# --- Numbers ------------------------------------------------------------------------------------


def round_significant(value: float, digits: int = 3) -> float:
    """Round a number to significant digits."""
    return float(f"{value:.{digits}g}")


def format_significant(value: float) -> str:
    """Format with at least three significant digits: 0.470 or 6,143. Infinity counts as missing."""
    if not math.isfinite(value):
        return MISSING_VALUE
    if value == 0:
        return "0"
    if not _PLAIN_MIN <= abs(value) < _PLAIN_END:
        return f"{value:.2e}"
    exponent = math.floor(math.log10(abs(value)))
    return f"{value:,.{max(0, 2 - exponent)}f}"


def format_three_digits(value: float) -> str:
    """Format with exactly three significant digits: 0.470 or 6,140."""
    return format_significant(round_significant(value))


def format_rounded(value: float, digits: int = 3) -> str:
    """Format with at most `digits` significant digits: 0.47 or 6,140."""
    return f"{round_significant(value, digits):,.12g}"


def si_prefix(value: float) -> tuple[float, str]:
    """Return the largest scale that a value reaches, and its prefix: 1,000 and "k"."""
    return next((each for each in _SI_PREFIXES if abs(value) >= each[0]), (1.0, ""))


def format_si(value: float, unit: str = "") -> str:
    """Format with an SI prefix: "1.23 M requests/s"."""
    scale, prefix = si_prefix(value)
    return joined(format_significant(value / scale), prefix, unit)


def format_duration(seconds: float) -> str:
    """Format a time: "1 h 05 min", "3 min 20 s" or "45 s"."""
    whole = round(seconds)
    if whole >= 3600:
        return f"{whole // 3600} h {whole % 3600 // 60:02} min"
    if whole >= 60:
        return f"{whole // 60} min {whole % 60:02} s"
    return f"{whole} s"


def format_value(value: object) -> str:
    """Format the value of a setting or a column as one line of text."""
    if isinstance(value, Real):
        return f"{value:,}" if isinstance(value, Integral) else f"{value:,.12g}"
    line = " ".join(str(value).split()) or "none"
    return "".join(character if character.isprintable() else "?" for character in line)


# --- Ratios and percentages ---------------------------------------------------------------------


def format_ratio(times: float) -> str:
    """Format a ratio with one decimal, or with two if it is below 2."""
    # From 1.995 on, two decimals would round to 2.00.
    return f"{times:.1f}" if 1.995 <= times < 100 else format_significant(times)


def format_short_ratio(times: float, rounding: Callable[[float], int] = round) -> str:
    """Format a ratio for a table: two significant digits, or three just above 1."""
    exponent = int(f"{times:.1e}".partition("e")[2])
    decimals = 2 if times == 0 or 0.995 <= times < 1.495 else 1 - exponent
    return f"{round_decimals(times, decimals, rounding):,.{max(decimals, 0)}f}"


def round_decimals(value: float, decimals: int, rounding: Callable[[float], int]) -> float:
    """Round to decimal places with `round`, `math.floor` or `math.ceil`."""
    scale: float = 10**decimals
    return rounding(round(value * scale, 6)) / scale  # 6 digits hide floating-point error.


def format_percent(share: float) -> str:
    """Format a relative error in whole percent: "+12%", "-3%" or "0%"."""
    return f"{round(100 * share):+d}%".replace("+0%", "0%")


# --- Plurals and lists --------------------------------------------------------------------------


def counted(count: int, noun: str, plural: str = "") -> str:
    """Return a number with a noun: "1 run" or "1,200 runs"."""
    if count != 1:
        noun = plural or f"{noun}s"
    return f"{count:,} {noun}"


def joined(*parts: str) -> str:
    """Join the words or sentences that are not empty."""
    return " ".join(filter(None, parts))


def listed(words: Iterable[str], conjunction: str = "and") -> str:
    """Join words as in "a, b and c". Return "" if there are none."""
    *leading, last = list(words) or [""]
    return f"{', '.join(leading)} {conjunction} {last}" if leading else last


def either(words: Iterable[str]) -> str:
    """Join distinct words as in "a, b or c"."""
    return listed(dict.fromkeys(words), "or")


def format_span(numbers: Sequence[float]) -> str:
    """Format the range of some numbers: "3 to 9", or one number if all are equal."""
    lowest, highest = min(numbers), max(numbers)
    return f"{lowest:,.12g}" if lowest == highest else f"{lowest:,.12g} to {highest:,.12g}"


def format_values(column: Iterable[Any]) -> str:
    """Format the distinct values of a column: "3 or 5", or "3 to 9" if there are many."""
    distinct = sorted(set(column))
    texts = [format_value(value) for value in distinct]
    if len(distinct) > _VALUES_MAX and isinstance(distinct[0], Real):
        return f"{texts[0]} to {texts[-1]}"
    return either(texts)


def counted_values(column: Collection[Any], noun: str) -> str:
    """Format the distinct values of a column with a noun: "3 or 5 hosts"."""
    ending = "" if set(column) == {1} else "s"
    return f"{format_values(column)} {noun}{ending}"


def format_shares(shares: Iterable[float]) -> str:
    """Format distinct shares in percent: "5 or 50%"."""
    return f"{format_values(round(100 * share, 6) for share in shares)}%"
