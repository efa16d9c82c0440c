"""Attaches a suite's order of axes, cases and other text values to its table.

Runs are shuffled, so their rows do not have that order. A table carries it in `DataFrame.attrs`,
which pandas passes on to selections of the table. Texts that are not listed there come last.
"""

import math
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec
import pandas as pd

from experiments.schema.points import CHOSEN, FOLDER
from experiments.schema.wide_tables import Attribute
from experiments.suite.definition import PERCENTILE_COLUMNS
from experiments.suite.run_config import RunConfig

_ORDER = "suite_order"
_NAMED = "suite_names"
_TITLES = "sweep_titles"
_LIMITS = "sweep_limits_ms"

CHOSEN_POINT = "operating_point"
"""The attribute with the operating point that a reader has chosen, if any."""

SortKey = Callable[[Any], tuple[Any, ...]]


class _Listed(msgspec.Struct):
    """The parts of a suite that list values."""

    cases: dict[str, dict[str, Any]] = {}
    axes: dict[str, list[Any]] = {}
    base: dict[str, Any] = {}
    subject: str = ""
    measure: str = ""
    percentile: str = ""
    load: str = ""
    p99_limit_ms: float = 0.0
    fills_link: bool = False
    fills_cpu: bool = False


class Named(NamedTuple):
    """What a suite says about its question. A table without a suite has the defaults."""

    axes: tuple[str, ...] = ()
    subject: str = ""
    measure: str = ""
    percentile: str = "p99"
    first_rate_rps: float = 0.0
    """The first request rate that the suite gives, or 0."""
    load: str = ""
    fills_link: bool = False
    gives_rates: bool = False
    """Whether the suite gives a request rate, in any of its cases, and searches no others."""
    p99_limit_ms: float = 0.0
    stored_rate_rps: float = 0.0
    """The reference rate that the runner has chosen for the folder, or 0."""
    fills_cpu: bool = False

    @property
    def order(self) -> tuple[str, ...]:
        """The settings that the suite varies, the slowest first."""
        return "case", *self.axes


def remember(table: pd.DataFrame, suite: Mapping[str, Any], stored_rate_rps: float = 0.0) -> None:
    """Give a table the order of a stored suite. Raise ValueError if that is malformed."""
    listed = msgspec.convert(suite, _Listed)
    values = {**listed.axes, "case": list(listed.cases), "protocol": _protocols(listed)}
    order = [f"{key}={text}" for key in values for text in values[key] if isinstance(text, str)]
    if order:
        table.attrs[_ORDER] = Attribute(order)
    shown = listed.subject, listed.measure, listed.percentile
    loads = _first_rate_rps(listed), listed.load
    of_cases = (case.get("arrival_rate_rps") for case in listed.cases.values())
    gives_rates = any([_first_rate_rps(listed), *of_cases]) and not listed.p99_limit_ms
    named = Named(tuple(listed.axes), *shown, *loads, listed.fills_link, gives_rates)
    named = named._replace(stored_rate_rps=stored_rate_rps, p99_limit_ms=listed.p99_limit_ms)
    _attach(table, named._replace(fills_cpu=listed.fills_cpu))


def _attach(table: pd.DataFrame, named: Named) -> None:
    # It is flat, because pandas may store the attributes as JSON.
    table.attrs[_NAMED] = Attribute((*named[1:], *named.axes))


def _first_rate_rps(listed: _Listed) -> float:
    rates = listed.axes.get("arrival_rate_rps", [listed.base.get("arrival_rate_rps")])
    return next((rate for rate in rates if isinstance(rate, int | float) and rate), 0.0)


def remember_baseline(table: pd.DataFrame, titles: Mapping[str, str], asked: Named) -> None:
    """Give a two-sweep table the title of each folder. The first folder is the baseline."""
    baseline, _ = titles
    table.attrs[_ORDER] = Attribute((*table.attrs.get(_ORDER, ()), f"{FOLDER}={baseline}"))
    table.attrs[_TITLES] = Attribute(titles.items())
    _attach(table, asked)


def searched_limit_ms(table: pd.DataFrame) -> float:
    """Return the p99 limit that the suite of one sweep searches, or 0. It needs `load = "auto"`."""
    named = named_by_suite(table)
    return named.p99_limit_ms if named.load else 0.0


def remember_limits(table: pd.DataFrame, limits_ms: Mapping[str, float]) -> None:
    """Give a two-sweep table the `searched_limit_ms` of each folder, the baseline first.

    Its `Named.p99_limit_ms` becomes the current sweep's limit or else the baseline's, so that it
    is 0 only if no row has a limit.
    """
    before_ms, after_ms = limits_ms.values()
    if before_ms != after_ms:
        table.attrs[_LIMITS] = Attribute(limits_ms.items())
        _attach(table, named_by_suite(table)._replace(p99_limit_ms=after_ms or before_ms))


def differing_limits_ms(table: pd.DataFrame) -> dict[str, float]:
    """Return the p99 limit of each value of `FOLDER`, the baseline first. 0 stands for none.

    The result is empty unless the table compares two sweeps with different limits, and no reader
    has chosen one operating point for both.
    """
    return {} if CHOSEN_POINT in table.attrs else dict(table.attrs.get(_LIMITS, ()))


def baseline_name(table: pd.DataFrame) -> str:
    """Return the baseline's value of `FOLDER`, or "" unless the table compares two sweeps."""
    return next(iter(positions(table, FOLDER)), "")


def sweep_titles(table: pd.DataFrame) -> dict[str, str]:
    """Return the title of each value of `FOLDER`, if the table compares two sweeps."""
    return dict(table.attrs.get(_TITLES, ()))


def _protocols(listed: _Listed) -> list[Any]:
    """Return the protocols of a suite in the order of its points."""
    usual = listed.axes.get("protocol") or [listed.base.get("protocol", RunConfig().protocol)]
    cases = [*listed.cases.values()] or [{}]
    of_cases = ([case["protocol"]] if "protocol" in case else usual for case in cases)
    return [protocol for protocols in of_cases for protocol in protocols]


def named_by_suite(table: pd.DataFrame) -> Named:
    """Return what the suite of a table says about its question."""
    values, count = table.attrs.get(_NAMED, ()), len(Named._fields) - 1
    named = Named(tuple(values[count:]), *values[:count])
    return named if named.percentile in PERCENTILE_COLUMNS else named._replace(percentile="p99")


def concatenated(tables: Sequence[pd.DataFrame]) -> pd.DataFrame:
    """Return the rows of several tables, with the orders of their suites one after the other."""
    whole = pd.concat(tables)
    if order := tuple(entry for table in tables for entry in table.attrs.get(_ORDER, ())):
        whole.attrs[_ORDER] = Attribute(dict.fromkeys(order))
    return whole


def positions(table: pd.DataFrame, key: str) -> dict[str, int]:
    """Return the position of each text that the suite of a table lists for a setting."""
    entries = (entry.partition("=") for entry in table.attrs.get(_ORDER, ()))
    texts = dict.fromkeys(text for setting, _, text in entries if setting == key)
    return {text: position for position, text in enumerate(texts)}


def sort_key(table: pd.DataFrame, key: str) -> SortKey:
    """Return a sort key for the values of a setting. Texts have the order of the table's suite."""
    listed = positions(table, key)
    return lambda value: (listed.get(value, len(listed)), _naturally(value))


def _naturally(value: Any) -> tuple[Any, ...]:
    """Return a sort key by which "5 ms" comes before "10 ms", and a peak after all other loads."""
    if isinstance(value, str):
        parts = re.split(r"(\d+(?:\.\d+)?)", re.sub(r"(?<=\d),(?=\d{3})", "", value))
        return [float(part) if index % 2 else part for index, part in enumerate(parts)], value
    return (math.inf if value == CHOSEN else value,)


def in_order(table: pd.DataFrame, keys: Sequence[str]) -> pd.DataFrame:
    """Return a table sorted by some columns, with texts in the order of its suite."""

    def ranks(column: pd.Series[Any]) -> pd.Series[Any]:
        listed = positions(table, str(column.name))
        if not listed or not pd.api.types.is_string_dtype(column):
            return column
        texts = sorted(set(column), key=lambda text: (listed.get(text, len(listed)), text))
        return column.map({text: rank for rank, text in enumerate(texts)})

    return table.sort_values(list(keys), key=ranks)
