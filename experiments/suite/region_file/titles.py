"""Reads the names of regions and the unit of times from the titles of rows, columns and tables."""

import re
from collections.abc import Sequence

from experiments.errors import brief
from experiments.suite.text_tables import Row

TITLE_ROWS_MAX = 50
"""A table must begin within this many rows."""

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

_STATED_UNIT = re.compile(
    r"""
    (?<![^\W_])
    (?: rtts? | round[ _-]?trips? | latency | latencies | times | values | units? | all )
    (?: [ ] (?: are | is | given | measured ) )*  [ ,:/=(\[]+  (?: in[ ] )?
    (?P<unit>
        (?a: (?: nano | micro | milli )? seconds | secs | [num]?sec )
      | (?-i: [nm\u03bc]?s | us (?=[\W_]*$) )  # In capitals, they may be places.
    )
    (?![^\W_] | [-'])
    """,
    re.IGNORECASE | re.VERBOSE,
)
"""A unit stated for the times, as in "RTT/s" or "All values are in seconds".

Only at the end is "us" a unit, because of "latency us to eu".
"""

_UNCLEAR_UNIT = re.compile(r"[\W_]*(?i:(nano|micro)?seconds)\b|us$")
"""A heading such as "Seconds between regions", "Seconds between probes" or a mere "us"."""

_STATED_ONE_WAY = re.compile(r"(^[\W_]*|: |\bare )one[ _-]?way", re.IGNORECASE)
"""A caption such as "Table 1: one-way delays", unlike "Halve them for one-way delays"."""


def unit_of_table(headings: Sequence[str], footnotes: Sequence[str]) -> str:
    """Return the unit that the texts above and below a table name, by default ms. Raise ValueError.

    The last heading is the nearest to the times, so its unit takes precedence. A footnote
    may be about anything, so it counts only if it speaks of the times.
    """
    unit = ""
    for footnote in footnotes:
        if _STATED_ONE_WAY.search(footnote):
            raise _one_way_error(footnote)
        unit = unit or _stated_unit(footnote)
    for heading in headings:
        # A heading may be a mere unit, which as the title of a column would be a region.
        title = f"({heading})" if heading.lower() in UNITS.keys() - {"us"} else heading
        unit = unit_in(title, default=_stated_unit(heading) or unit)
    if not unit and (unclear := next(filter(_UNCLEAR_UNIT.match, headings), "")):
        raise ValueError(
            f"{brief(unclear)!r} may name the unit of the times; "
            "state it above the table, as in RTT (s), RTT (ms) or RTT (us)"
        )
    return unit or "ms"


def names_round_trips(title: str) -> bool:
    """Return whether the title of a column says that it holds times, as in rtt_ms or Latency."""
    return bool(re.search(_QUANTITY, title, re.IGNORECASE)) or title.lower() in UNITS


def _stated_unit(text: str) -> str:
    match = _STATED_UNIT.search(text)
    return UNITS[match["unit"].lower()] if match else ""


def _one_way_error(title: str) -> ValueError:
    return ValueError(f"{title!r}: must have round-trip times, not one-way delays")


def unit_in(title: str, default: str) -> str:
    """Return the last unit that a title names. Raise ValueError if it names one-way delays."""
    if re.search(r"\bone[ _-]?way", title, re.IGNORECASE):
        raise _one_way_error(title)
    units = [match["unit"] for match in _UNIT_IN_TITLE.finditer(title) if not _is_place(match)]
    return UNITS[units[-1].lower()] if units else default


def _is_place(match: re.Match[str]) -> bool:
    """Return whether an apparent unit is part of a name, as in "Halifax (NS)" or "Site(s)"."""
    letters = match["unit"]
    if letters == "US":
        return "_" not in match[0]
    if re.search(r"(region|site|host|zone)\(s\)$", match.string[: match.end()], re.IGNORECASE):
        return True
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
