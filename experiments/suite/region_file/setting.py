"""Replaces the name of a file in the setting `regions` by the round trips in that file.

The setting then reads "paris tokyo 220, paris ohio 95, tokyo ohio 140", in milliseconds. So no
other machine needs the file.
"""

import re
from collections.abc import Collection, Sequence
from itertools import combinations
from statistics import fmean

from actors.notation import spelling
from actors.notation.text_files import REGION_TABLE, decode
from actors.operating_system import expand_home
from experiments.suite.region_file.cells import Table
from experiments.suite.region_file.layouts import find_table
from experiments.suite.region_file.numbered import site_name
from experiments.suite.region_file.titles import region_name

ASYMMETRY_MAX = 2
"""The round trips from a to b and from b to a may differ by at most this factor."""

NOISE_MS = 10
"""Round trips in both directions may always differ by this much, whatever their ratio."""

_HOW_TO_CHOOSE = "choose regions after the name of the file, as in FILE.csv: paris, tokyo, ohio"

_FILE_AND_SELECTION = re.compile(
    r"(.+\.(?:csv|tsv|txt|md))\s*(?::(.*))?", re.IGNORECASE | re.DOTALL
)


def names_file(setting: str) -> bool:
    """Return whether a value of `regions` names a file."""
    return bool(_FILE_AND_SELECTION.fullmatch(setting.strip()))


def expand(setting: str) -> str:
    """Return the table of round trips if a value of `regions` names a file, or else the value.

    "FILE.csv: a, b, c" selects these regions, in this order. Raise ValueError.
    """
    if not (match := _FILE_AND_SELECTION.fullmatch(setting.strip())):
        return setting
    path, selection = match.groups()
    table = find_table(_read_text(path))
    names = _select_regions(selection, table) if selection else _select_all_regions(table)
    if len(names) < 2:
        raise ValueError("must have at least two regions")
    _refuse_points_for_thousands(table, names)
    return ", ".join(
        f"{one} {other} {spelling.format_number(_round_trip_ms(table, one, other))}"
        for one, other in combinations(names, 2)
    )


def _read_text(path: str) -> str:
    try:
        text = decode(REGION_TABLE.read(expand_home(path)))
    except OSError as error:
        raise ValueError(f"cannot be read: {error.strerror}") from error
    if re.search("[\x1b\u2502\u2503\u2551]", text):
        raise ValueError("has a terminal's colour codes or box drawing; save the table as CSV")
    return spelling.plain(text)


def _select_all_regions(table: Table) -> Sequence[str]:
    """Return all regions. Raise ValueError if one of the names may be something else."""
    doubts = table.doubts
    if not doubts:
        return table.names
    # A misspelt name causes two doubts: the first about a column, and the last about a row.
    problem = doubts[0] if len(doubts) == 1 else f"{doubts[-1]}, and {doubts[0]}"
    raise ValueError(f"{problem}: correct or remove it, or {_HOW_TO_CHOOSE}")


def _select_regions(text: str, table: Table) -> Sequence[str]:
    """Return the regions of a table that a text lists, separated by commas. Raise ValueError."""
    wanted = [region_name(item) for item in text.split(",") if item.strip()]
    wanted = [name if name in table.names else site_name(name) for name in wanted]
    names = [spelling.find_name(name, table.names) for name in wanted]
    for name in names:
        if name not in table.names:
            hint = spelling.did_you_mean(name, table.names) or f"; it has {', '.join(table.names)}"
            raise ValueError(f"has no region {name}{hint}")
        if names.count(name) > 1:
            raise ValueError(f"{name} is chosen twice")
    return names


def _refuse_points_for_thousands(table: Table, names: Collection[str]) -> None:
    """Raise ValueError for a time such as 1.330 among whole numbers that reach the hundreds."""
    cells = [cell for cell in table.cells.values() if not cell.is_within_region]
    unambiguous = [cell.text for cell in cells if not cell.has_ambiguous_point]
    has_decimals = any("." in text for text in unambiguous)
    has_hundreds = any(re.match(r"\d{3}", text) for text in unambiguous)
    if has_decimals or not has_hundreds:
        return
    for cell in cells:
        if cell.has_ambiguous_point and cell.source in names and cell.target in names:
            whole = cell.text.replace(".", "")
            raise ValueError(f"{cell} may mean {whole}: write that, or two or four decimals")


def _round_trip_ms(table: Table, one: str, other: str) -> float:
    """Return the round trip between two regions: the mean of the directions that the table has.

    A zero counts as missing, because some triangular matrices are filled up with zeros.
    """
    cells = [table.cells[pair] for pair in ((one, other), (other, one)) if pair in table.cells]
    times_ms = [time_ms for cell in cells if (time_ms := cell.round_trip_ms()) != 0]
    if not times_ms:
        raise ValueError(f"{_describe_gap(table, one, other)}: add it, or {_HOW_TO_CHOOSE}")
    shorter_ms = min(times_ms)
    longer_ms = max(times_ms)
    if longer_ms > ASYMMETRY_MAX * shorter_ms and longer_ms > shorter_ms + NOISE_MS:
        there, back = cells
        raise ValueError(
            f"lines {there.line} and {back.line}: {there.text!r} and {back.text!r} differ too much "
            f"to be the round trip between {one} and {other}; remove one of them"
        )
    return round(fmean(times_ms), 6)


def _describe_gap(table: Table, one: str, other: str) -> str:
    """Return the line that lacks a round trip, or else the first line of each of its regions."""
    if line := table.lines.get((one, other)) or table.lines.get((other, one)):
        return f"line {line} has no round trip between {one} and {other}"
    return (
        f"has no round trip between {one} (line {table.first_line_of(one)}) "
        f"and {other} (line {table.first_line_of(other)})"
    )
