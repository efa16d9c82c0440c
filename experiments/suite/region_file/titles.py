"""Reads the names of regions and the unit of times from the titles of rows, columns and tables."""

import re
from collections.abc import Sequence

from experiments.errors import brief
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
    ( [(\[] | \bin[ ] | (?:{_QUANTITY})_  # Not any underscore, because east_us is a region.
    | (?:{_QUANTITY}) [ ,:/]+ (?=\w+$) )  # Only at the end, because of "latency us to eu".
    (?P<unit> (?a: {"|".join(UNITS)} ) )
    ( [)\]] | (?= [_*]* (?: [ ,.:;] | $ ) ) )
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""A unit, as in "RTT (ms)", "time in ms", "rtt_us" or "RTT/s"."""

_UNIT_AS_WORD = re.compile(
    r"""
    (?<![^\W_]) (?<!\d[ ])
    ( (nano|micro)?seconds | [nu]?secs? | \u03bcs )
    (?![^\W_])
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""A word that can only be a unit, other than milliseconds, and that follows no number."""

_ONE_WAY = re.compile(r"\bone[ _-]?way", re.IGNORECASE)
_ROUND_TRIP = re.compile(r"rtt|round[ _-]?trip", re.IGNORECASE)


def unit_of_table(headings: Sequence[str], footnotes: Sequence[str]) -> str:
    """Return the unit that the texts above and below a table name, by default ms. Raise ValueError.

    The last heading is the nearest to the times, so its unit counts before any other.
    """
    texts = [*footnotes, *headings]
    if any(map(_ROUND_TRIP.search, texts)):  # Then one-way delays are only a remark.
        texts = [*(text for text in footnotes if not _ONE_WAY.search(text)), *headings]
    # A heading may be a mere unit, which as the title of a column would be a region.
    unit = unit_in([f"({text})" if _is_unit(text) else text for text in texts], default="")
    if not unit and (unclear := next(filter(_UNIT_AS_WORD.search, texts), "")):
        raise ValueError(
            f"{brief(unclear)!r} may name the unit of the times; "
            "state it above the table, as in RTT (s) or RTT (ms)"
        )
    return unit or "ms"


def unit_in(titles: Sequence[str], default: str) -> str:
    """Return the last unit that these titles name. Raise ValueError if they name one-way delays."""
    unit = default
    for title in titles:
        if _ONE_WAY.search(title):
            raise ValueError(f"{title!r}: must have round-trip times, not one-way delays")
        for match in _UNIT_IN_TITLE.finditer(title):
            if not _is_no_unit(match):
                unit = UNITS[match["unit"].lower()]
    return unit


def _is_unit(text: str) -> bool:
    return text.lower() in UNITS


def _is_no_unit(match: re.Match[str]) -> bool:
    """Return whether what looks like a unit is a place or a plural.

    Examples are "Halifax (NS)", "RTT in US" and "Region(s)".
    """
    letters, title = match["unit"], match.string
    if letters == "US":
        return "_" not in match[0]
    is_abbreviation = letters.isupper() and len(letters) <= 2
    is_plural = match[0] == "(s)" and title[: match.start()][-1:].isalpha()
    after_quantity = rf"({_QUANTITY})[ _,:/]*(in |[(\[])?{letters}[)\]]?$"
    return (is_abbreviation or is_plural) and not re.search(after_quantity, title, re.IGNORECASE)


_AWS_REGION = re.compile(r"(?<![\w-])[a-z]{2}(?:-[a-z]+)+-\d(?![\w-])")
"""The code of an AWS region, such as us-east-2."""


def region_name(title: str) -> str:
    """Return the name of a region as one word.

    "East US" becomes east-us. A title with the code of an AWS region, such as "Ohio (us-east-2)",
    becomes that code.
    """
    without_unit = _UNIT_IN_TITLE.sub(lambda match: match[0] if _is_no_unit(match) else "", title)
    text = without_unit.lower()
    aws_code = _AWS_REGION.search(text)
    return aws_code[0] if aws_code else "-".join(re.findall(r"\w+", text))


def name_of(row: Row) -> str:
    """Return the first cell of a row as the name of a region."""
    return region_name(row.cells[0])


def names_in(row: Row) -> list[str]:
    """Return each cell of a row as the name of a region."""
    return [region_name(cell) for cell in row.cells]
