"""Classifies the runs of a peak search.

A search (`--peak`) varies the clients and other settings until it finds the highest throughput of a
protocol. The column `tuned` lists the settings that it has chosen, separated by spaces, and
`peak_role` says which part a run had in the search. Both are empty for runs without a search.

The chosen values differ between protocols. So runs are compared by the settings that the user
asked for, see `as_asked`. The repeats of a point differ only in seed and length.
"""

from itertools import chain
from typing import Any

import pandas as pd
from pandas.api.types import is_numeric_dtype

from experiments.schema.bottleneck import DELAYS
from experiments.schema.points import CHOSEN, POINT, varying, without_plans
from experiments.schema.rows import RunOrPoint
from experiments.suite import AUTO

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
"""The placeholders of the `fair_settings`: the values of external systems and older searches."""


def as_asked(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points in which each value that Paxoscope has chosen is a placeholder.

    The placeholder is `CHOSEN` or `AUTO`. So rows are equal in their settings if the user has asked
    for the same. For this, `peak_role` is also emptied, and `tuned` gets a normal form.
    """
    table = without_plans(table)
    if "tuned" not in table or not table["tuned"].any():
        return table
    tuned = table["tuned"]
    settings_by_text = {text: text.split() for text in tuned.unique()}
    tunable_keys = set(chain(DELAYS, *settings_by_text.values()))
    masked_columns = {}
    for key in tunable_keys.intersection(table.columns):
        texts_with_key = [text for text, keys in settings_by_text.items() if key in keys]
        is_chosen = tuned.isin(texts_with_key)
        if key in DELAYS:  # The searches of release 0.2.0 left the delays of batches at 0.
            is_chosen |= (tuned != "") & (table[key] == 0)
        placeholder = CHOSEN if is_numeric_dtype(table[key]) else AUTO
        masked_columns[str(key)] = table[key].mask(is_chosen, _UNLESS_FAIR.get(key, placeholder))
    normal_forms = {text: normalize_tuned(keys) for text, keys in settings_by_text.items()}
    return table.assign(**masked_columns, peak_role="", tuned=tuned.map(normal_forms))


def normalize_tuned(tuned: list[str]) -> str:
    """Return a normal form of the tuned settings that is the same for all releases."""
    alphabetical = sorted(key for key in tuned if key not in (*DELAYS, *_UNLESS_FAIR))
    return " ".join(sorted(alphabetical, key=clients_first))


def clients_first(key: str) -> bool:
    """Return a sort key for the settings in the column `tuned`, which begins with the clients."""
    return key != "clients"


def has_peaks(table: pd.DataFrame) -> bool:
    """Return whether a search has chosen the number of clients of any run or point."""
    return bool(_has_chosen_load(table).any())


def is_searched_peak(row: RunOrPoint) -> bool:
    """Return whether a run or a point is a closed loop whose clients a search chose for a peak."""
    is_peak = row["peak_role"] in (AT, TRIAL) and not row["arrival_rate_rps"]
    return is_peak and row["tuned"].startswith("clients")


def without_lower_loads(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points without the lower loads that lead up to a peak."""
    return table[~table["peak_role"].isin(LOWER_LOADS)] if "peak_role" in table else table


def has_rates(table: pd.DataFrame) -> bool:
    """Return whether any run or point is at a request rate of `load = "auto"`."""
    return "peak_role" in table and bool((table["peak_role"] == RATE).any())


def at_rates(table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points at the request rates of `load = "auto"`."""
    return table[table["peak_role"] == RATE]


def design_numbers(table: pd.DataFrame) -> "pd.Series[int]":
    """Return a number for each run or point. A peak and all its request rates share one."""
    asked = as_asked(table)
    return asked.groupby(varying(asked, (k for k in POINT if k != "arrival_rate_rps"))).ngroup()


def with_most_clients(table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points at peaks or, without any, those with the most clients."""
    if has_peaks(table):
        return without_lower_loads(table[_has_chosen_load(table)])
    most: pd.DataFrame = table[table["clients"] == table["clients"].max()]
    return most


def _has_chosen_load(table: pd.DataFrame) -> "pd.Series[bool]":
    return table["tuned"].str.startswith("clients")  # It is the first of the tuned settings.
