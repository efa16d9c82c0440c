"""Reads the names of regions and the unit of times from the titles of rows, columns and tables."""

import re
from collections.abc import Sequence

from experiments.suite.text_tables import Row

TITLE_ROWS_MAX = 50
"""A table must begin within so many rows."""

UNITS = {
    **dict.fromkeys(("ns", "nsec", "nanoseconds"), "ns"),
    **dict.fromkeys(("us", "\N{GREEK SMALL LETTER MU}s", "usec", "microseconds"), "us"),
    **dict.fromkeys(("ms", "msec", "milliseconds"), "ms"),
    **dict.fromkeys(("s", "sec", "secs", "seconds"), "s"),
}
"""The symbol of a unit, by each of its spellings."""

_QUANTITY = "rtt|trip|latency|ping|delay|time|avg|mean|median|p50"
_UNIT_IN_TITLE = re.compile(
    rf"""
    ( [(\[] | \bin[ ] | (?:{_QUANTITY})_ )  # Not any underscore, because east_us is a region.
    (?P<unit> (?a: {"|".join(UNITS)} ) )
    ( [)\]] | $ | (?=[ ,.]) )
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""A unit, as in "RTT (ms)", "time in ms" or "rtt_us"."""


def unit_in(titles: Sequence[str], default: str = "ms") -> str:
    """Return the last unit that these titles name. Raise ValueError if they name one-way delays."""
    unit = default
    for title in titles:
        if re.search(r"\bone[ _-]?way", title, re.IGNORECASE):
            raise ValueError(f"{title!r}: must have round-trip times, not one-way delays")
        for match in _UNIT_IN_TITLE.finditer(title):
            if not _is_place(match):
                unit = UNITS[match["unit"].lower()]
    return unit


def _is_place(match: re.Match[str]) -> bool:
    """Return whether what looks like a unit is a place, as in "Halifax (NS)" or "RTT in US"."""
    letters = match["unit"]
    if letters == "US":
        return "_" not in match[0]
    is_abbreviation = letters.isupper() and len(letters) <= 2
    ends_quantity = re.search(rf"({_QUANTITY})[ _](in |[(\[])?{letters}[)\]]?$", match.string, re.I)
    return is_abbreviation and not ends_quantity


_AWS_REGION = re.compile(r"(?<![\w-])[a-z]{2}(?:-[a-z]+)+-\d(?![\w-])")
"""The code of an AWS region, such as us-east-2."""


def region_name(title: str) -> str:
    """Return the name of a region as one word.

    "East US" becomes east-us. A title with the code of an AWS region, such as "Ohio (us-east-2)",
    becomes that code.
    """
    without_unit = _UNIT_IN_TITLE.sub(lambda match: match[0] if _is_place(match) else "", title)
    text = without_unit.lower()
    aws_code = _AWS_REGION.search(text)
    return aws_code[0] if aws_code else "-".join(re.findall(r"\w+", text))


def name_of(row: Row) -> str:
    """Return the first cell of a row as the name of a region."""
    return region_name(row.cells[0])


def names_in(row: Row) -> list[str]:
    """Return each cell of a row as the name of a region."""
    return [region_name(cell) for cell in row.cells]
