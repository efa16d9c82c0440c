"""Classifies the runs of a peak search.

A search (`--peak`) varies the clients and other settings until it finds the highest throughput of a
protocol. The column `tuned` lists the settings that it has chosen, separated by spaces, and
`peak_role` says which part a run had in the search. Both are empty for runs without a search.

The chosen values differ between protocols. So runs are compared by the settings that the user
asked for, see `as_asked`. The repeats of a point differ only in seed and length.
"""

from typing import Any

import numpy as np
import pandas as pd

from experiments.schema.bottleneck import DELAYS
from experiments.schema.points import (
    POINT,
    masked_columns,
    rows_naming,
    varying_settings,
    without_fits,
)
from experiments.schema.rows import RunOrPoint
from experiments.schema.wide_tables import values_of, with_columns

TRIAL = "trial"
BELOW = "below"
AT = "at"
"""The values of `peak_role`: a step of a search, fewer clients, and the peak that was found."""

RATE = "rate"
"""The `peak_role` of an open-loop run with the design of a peak, as `load = "auto"` makes them."""

LOWER_LOADS = (BELOW, RATE)

BEST = "best"
"""The `peak_role` that a comparison gives to the best trial of `paxoscope tune`. No run has it."""

_UNLESS_FAIR: dict[str, Any] = {"cores_per_host": 0, "lagging_replicas": "leave_behind"}
"""The placeholders of the `fair_settings`: their values where a search does not set them."""


def as_asked(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points in which each value that Paxoscope has chosen is a placeholder.

    The placeholder is `CHOSEN`, `AUTO`, or the value that a fitted one replaced. So rows are equal
    in their settings if the user has asked for the same. For this, `peak_role` is also emptied, and
    `tuned` gets a normal form.
    """
    table = without_fits(table)
    chosen, tuned = rows_naming(table, "planned"), rows_naming(table, "tuned")
    if not tuned:
        return with_columns(table, masked_columns(table, chosen))
    texts = table["tuned"].to_numpy(object)
    for key, rows in tuned.items():
        chosen[key] = rows | chosen.get(key, False)
    delays = [key for key in DELAYS if key in table]
    # The searches of release 0.2.0 left the delays of batches at 0.
    for key, delays_ms in zip(delays, values_of(table, delays).T, strict=True):
        chosen[str(key)] = ((texts != "") & (delays_ms == 0)) | chosen.get(key, False)
    columns = masked_columns(table, chosen, _UNLESS_FAIR)
    normal_forms = {text: normalize_tuned(text.split()) for text in set(texts)}
    if any(text != form for text, form in normal_forms.items()):
        columns["tuned"] = np.array([normal_forms[text] for text in texts], object)
    if "peak_role" not in table or table["peak_role"].to_numpy(object).any():
        columns["peak_role"] = np.full(len(table), "", object)
    return with_columns(table, columns)


def normalize_tuned(tuned: list[str]) -> str:
    """Return a normal form of the tuned settings that is the same for all releases."""
    alphabetical = sorted(key for key in tuned if key not in (*DELAYS, *_UNLESS_FAIR))
    return " ".join(sorted(alphabetical, key=clients_first))


def clients_first(key: str) -> bool:
    """Return a sort key for the settings in the column `tuned`, which begins with the clients."""
    return key != "clients"


def has_peaks(table: pd.DataFrame) -> bool:
    """Return whether a search has chosen the number of clients of any run or point."""
    return any(map(_names_clients, set(table["tuned"].tolist())))


def is_searched_peak(row: RunOrPoint) -> bool:
    """Return whether a run or a point is a closed loop whose clients a search chose for a peak."""
    is_peak = row["peak_role"] in (AT, TRIAL) and not row["arrival_rate_rps"]
    return is_peak and _names_clients(row["tuned"])


def without_lower_loads(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points without the lower loads that lead up to a peak."""
    return table[~table["peak_role"].isin(LOWER_LOADS)] if "peak_role" in table else table


def has_rates(table: pd.DataFrame) -> bool:
    """Return whether any run or point is at a request rate of `load = "auto"`."""
    return "peak_role" in table and RATE in table["peak_role"].tolist()


def at_rates(table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points at the request rates of `load = "auto"`."""
    return table[table["peak_role"] == RATE]


def design_numbers(table: pd.DataFrame) -> pd.Series[int]:
    """Return a number for each run or point. A peak and all its request rates share one."""
    asked = as_asked(table)
    keys = varying_settings(asked, (key for key in POINT if key != "arrival_rate_rps"))
    numbers: dict[tuple[Any, ...], int] = {}
    designs = map(tuple, values_of(asked, keys).tolist())
    return pd.Series([numbers.setdefault(each, len(numbers)) for each in designs], table.index, int)


def with_most_clients(table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points at peaks or, without any, those with the most clients."""
    if has_peaks(table):
        return without_lower_loads(table[table["tuned"].map(_names_clients)])
    most: pd.DataFrame = table[table["clients"] == table["clients"].max()]
    return most


def _names_clients(tuned: str) -> bool:
    return tuned.startswith("clients")  # It is the first of the tuned settings.
