"""Classifies the runs of a peak search.

A search (`--peak`) varies the clients and other settings until it finds the highest throughput of a
protocol. The column `tuned` lists the settings that it has chosen, separated by spaces, and
`peak_role` says which part a run had in the search. Both are empty for runs without a search.

The chosen values differ between protocols. So runs are compared by the settings that the user
asked for, see `as_asked`. The repeats of a point differ only in seed and length.
"""

from collections.abc import Hashable
from itertools import chain
from typing import Any

import pandas as pd
from pandas.api.types import is_numeric_dtype

from experiments.schema.bottleneck import DELAYS
from experiments.schema.points import CHOSEN, POINT, varying, without_plans
from experiments.schema.rows import RunOrPoint
from experiments.schema.validity import is_valid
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

_LENGTHS = ("warmup_s", "duration_s", "cooldown_s")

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
    normal_forms = {text: _normalize_tuned(keys) for text, keys in settings_by_text.items()}
    return table.assign(**masked_columns, peak_role="", tuned=tuned.map(normal_forms))


def _normalize_tuned(tuned: list[str]) -> str:
    """Return a normal form of the tuned settings that is the same for all releases."""
    alphabetical = sorted(key for key in tuned if key not in (*DELAYS, *_UNLESS_FAIR))
    return " ".join(sorted(alphabetical, key=clients_first))


def clients_first(key: str) -> bool:
    """Return a sort key for the settings in the column `tuned`, which begins with the clients."""
    return key != "clients"


def found_by_searches(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs that count, without the steps of searches and without superseded results.

    A valid trial is dropped, unless all runs are valid trials, or it is the best of a search whose
    peak has no run yet. If a peak or a lower load was measured again with other chosen settings,
    only the runs with the latest settings stay. That happens if a later sweep asks for a precision,
    which needs longer runs.
    """
    is_trial = (runs["peak_role"] == TRIAL) & is_valid(runs)
    if is_trial.all():
        return runs
    runs = runs[~is_trial | runs.index.isin(_unconfirmed_peaks(runs, is_trial))]
    # A target is what a run is to measure: the peak of one search, or one of its lower loads.
    targets = as_asked(runs).assign(peak_role=runs["peak_role"])
    has_chosen_clients = runs["peak_role"].isin((AT, RATE))
    targets["clients"] = runs["clients"].mask(has_chosen_clients, targets["clients"])
    target_id = targets.groupby(varying(targets, POINT)).ngroup()
    point_id = runs.groupby(varying(runs, POINT)).ngroup()
    is_latest = point_id == point_id.groupby(target_id).transform("last")
    return runs[is_latest | (runs["peak_role"] == TRIAL)].reset_index(drop=True)


def _unconfirmed_peaks(runs: pd.DataFrame, is_trial: "pd.Series[bool]") -> list[Hashable]:
    """Return the index of the best trial of each search that has no run at its peak."""
    is_step = is_trial & (runs["arrival_rate_rps"] == 0)
    if not is_step.any():
        return []
    asked = as_asked(runs)
    # Trials may be shorter than the run at their peak.
    settings = varying(asked[is_step], (key for key in POINT if key not in _LENGTHS))
    search_id = asked.groupby(settings).ngroup()
    is_waiting = is_step & ~search_id.isin(search_id[runs["peak_role"] == AT])
    by_throughput = runs.loc[is_waiting, "throughput_rps"].sort_values().index
    return list(search_id[by_throughput].drop_duplicates(keep="last").index)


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
