"""Splits runs or points into curves, and selects them by their settings.

A *curve* has the points of one protocol that differ in only one setting, usually the number of
clients.

A peak search chooses the clients and some other settings itself, and also measures a few lower
loads. `as_asked` masks its choices, leaving only the settings that the user varied.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any, Self

import numpy as np
import pandas as pd

from dashboards.figures.style import theme
from experiments.analysis import (
    SETTINGS,
    SweepContext,
    aggregate_repeats,
    medians,
    named_by_variants,
    reference_order,
    rows_of,
    swept_settings,
)
from experiments.schema import (
    POINT,
    Point,
    as_asked,
    has_peaks,
    points_in,
    records_of,
    varying,
    with_variants,
    without_lower_loads,
)
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import figure_text, setting_phrase, shorten, sized_item

LATENCIES: Mapping[str, str] = MappingProxyType({**PERCENTILE_COLUMNS, "mean": "latency_ms_mean"})
"""Columns of the percentiles and the mean of the latency."""


_LINES_MAX = 12
"""More curves cannot be told apart in one figure."""


@dataclass(frozen=True)
class Curve:
    """The rows of one protocol with one combination of settings, in order."""

    protocol: str
    settings: str
    """The varied settings with their values, as HTML. Empty if there are none."""
    rank: int
    """Number of the combination of settings, the same for all protocols."""
    rows: pd.DataFrame
    records: Sequence[Point]
    """The same rows as dicts. To save time, `split_into_curves` converts all curves at once."""
    label: str = ""
    """A name for the legend that replaces the protocol and the settings, as HTML."""
    percentile: str = "p99"
    """The latency that hover labels show beside the median."""
    is_baseline: bool = False
    """Whether it belongs to the baseline sweep."""

    @classmethod
    def of(cls, protocol: str, rows: pd.DataFrame, label: str = "", rank: int = 0) -> Self:
        """Return the curve of rows that the caller has chosen and ordered."""
        return cls(protocol, "", rank, rows, points_in(rows), label)

    @property
    def name(self) -> str:
        """Name of the curve in the legend, as HTML."""
        if self.label:
            return self.label
        protocol = theme.label(self.protocol)
        return f"{protocol}, {self.settings}" if self.settings else protocol


def split_into_curves(table: pd.DataFrame, along: str = "clients", *ignored: str) -> list[Curve]:
    """Split a table with the columns protocol, clients and `SETTINGS` into curves.

    `along` is the setting on the x axis: "clients" or one of `SETTINGS`. With "protocol", each
    point is a curve. A protocol with groups counts as another one
    (`experiments.schema.variants`). The settings `ignored` distinguish no curves.
    """
    table = with_variants(table)
    left_out = {along, *ignored, *named_by_variants(table)}
    keys = [key for key in ("clients", *SETTINGS) if key not in left_out]
    if along != "clients":
        table = without_lower_loads(table)

    # A peak search may choose other settings at each point. That does not split a curve.
    asked = as_asked(table)
    swept = swept_settings(asked, keys)

    # Sort the rows by the swept settings, and then along the x axis.
    sort_keys = asked[swept].assign(**{along: table[along]}).reset_index(drop=True)
    order = sort_keys.sort_values([*swept, along]).index
    ordered = table.iloc[order]

    # Number the combinations of the swept settings in that order.
    combinations = rows_of(asked.iloc[order], swept)
    rank_of = {values: rank for rank, values in enumerate(dict.fromkeys(combinations))}
    ranks = np.array([rank_of[values] for values in combinations], int)
    services = set(table["service"])
    descriptions = number_duplicates(_describe(swept, values, services) for values in rank_of)

    # Each pair of a protocol and a combination is one curve.
    records = records_of(ordered)
    groups: Any = ordered.groupby([ordered["protocol"], ranks])  # The stubs lack the types of keys.
    positions = groups.indices
    curves = []
    for (protocol, rank), rows in groups:
        curve_records = [records[position] for position in positions[protocol, rank]]
        curves.append(Curve(protocol, descriptions[rank], rank, rows, curve_records))
    return curves


def _describe(keys: Sequence[str], values: Sequence[object], services: Iterable[str]) -> str:
    """Return settings with their values as HTML, such as "3 hosts, ordering window 10"."""
    pairs = zip(keys, values, strict=True)
    labels = [figure_text(shorten(setting_phrase(key, value, services))) for key, value in pairs]
    return ", ".join(label for label in labels if label)


def points_with(runs: pd.DataFrame, column: str) -> pd.DataFrame:
    """Aggregate valid runs to points, including a `column` that the caller has added to the runs.

    Each point has the index label of its first run.
    """
    numbered = runs.reset_index(drop=True)  # The runs of a point may share an index label.
    # These are the median of the column, and the ends of its interval.
    added = medians(numbered, POINT, [column]).filter(like=column)
    first_runs = runs.drop_duplicates(varying(runs, POINT))
    return aggregate_repeats(numbered).join(added).set_axis(first_runs.index)


def busiest(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs with the most clients of each curve."""
    if runs.empty:
        return runs
    busiest_by_curve = []
    for curve in split_into_curves(runs):
        clients = curve.rows["clients"]
        busiest_by_curve.append(curve.rows[clients == clients.max()])
    kept: pd.DataFrame = pd.concat(busiest_by_curve)
    return kept


def at_lowest_load(table: pd.DataFrame, context: SweepContext) -> pd.DataFrame:
    """Return the runs or points with the fewest clients.

    A peak search gives each curve its own loads, so the minimum is then taken per curve. With
    `load = "auto"`, return those at the reference rate.
    """
    if rates_rps := reference_order(table, context):
        return table[table["arrival_rate_rps"] == rates_rps[0]].assign(peak_role="")
    if not has_peaks(table):
        fewest: pd.DataFrame = table[table["clients"] == table["clients"].min()]
        return fewest
    clients = table["clients"].to_numpy()
    is_lowest = np.zeros(len(table), bool)
    for curve in split_into_curves(table.reset_index(drop=True)):
        positions = curve.rows.index.to_numpy()
        is_lowest[positions] = clients[positions] == clients[positions].min()
    # Figures leave out rows whose `peak_role` marks them as loads below the peak, so clear it.
    return table[is_lowest].assign(peak_role="")


def varies(column: pd.Series[Any]) -> bool:
    """Return whether a nonempty column has several values. Much faster than `nunique`."""
    return bool((column != column.iloc[0]).any())


def has_closed_loads(points: pd.DataFrame) -> bool:
    """Return whether all points are closed-loop, with different numbers of clients."""
    return bool((points["arrival_rate_rps"] == 0).all()) and varies(points["clients"])


def has_latency(points: pd.DataFrame) -> bool:
    """Return whether any point has a latency. An overloaded point has none."""
    return bool(points["latency_ms_p50"].notna().any())


def has_curves_by_clients(points: pd.DataFrame) -> bool:
    """Return whether something was measured with several numbers of clients."""
    return any(len(curve.records) > 1 for curve in split_into_curves(points, "clients"))


def has_few_settings(points: pd.DataFrame) -> bool:
    """Return whether there are few enough curves to give each a line."""
    return len(split_into_curves(points)) <= _LINES_MAX


def size_name(points: pd.DataFrame) -> str:
    """Return the title of `request_bytes`: "Request size", "Record size", or one for both."""
    items = {sized_item([service]) for service in points["service"].unique()}
    alternatives = " or ".join(sorted(items, reverse=True))
    return f"{alternatives.capitalize()} size"


def number_duplicates(labels: Iterable[str]) -> list[str]:
    """Append (2), (3) and so on to repeated labels. Long names may be equal once shortened."""
    unique: dict[str, None] = {}  # An ordered set.
    for label in labels:
        numbered = label
        number = 1
        while numbered in unique:
            number += 1
            numbered = f"{label} ({number})"
        unique[numbered] = None
    return list(unique)
