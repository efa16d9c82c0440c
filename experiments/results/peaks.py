"""Classifies the runs of a search for peaks.

A search chooses the settings that the column `tuned` names, so they differ between protocols. Runs
are compared by the settings that the user asked for.
"""

from itertools import chain

import pandas as pd
from pandas.api.types import is_numeric_dtype

from experiments.results.limits import DELAYS
from experiments.results.points import POINT, is_valid, varying
from experiments.suite import AUTO

TRIAL = "trial"
BELOW = "below"
AT = "at"
"""The values of `peak_role`: a step of a search, a lower load, and the peak that was found."""

CHOSEN = -1
"""What `as_asked` has in place of a number that a search has chosen. For a text it has `AUTO`."""


def as_asked(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points in which all that a search has chosen is `CHOSEN`."""
    if "tuned" not in table or not table["tuned"].any():
        return table
    tuned = table["tuned"]
    settings_by_text = {text: text.split() for text in tuned.unique()}
    chosen = {}
    for key in set(chain(DELAYS, *settings_by_text.values())).intersection(table.columns):
        is_chosen = tuned.isin([text for text, keys in settings_by_text.items() if key in keys])
        if key in DELAYS:  # The searches of release 0.2.0 left the delays of batches at 0.
            is_chosen |= (tuned != "") & (table[key] == 0)
        mark = CHOSEN if is_numeric_dtype(table[key]) else AUTO
        chosen[str(key)] = table[key].mask(is_chosen, mark)
    alike = {text: _in_every_release(keys) for text, keys in settings_by_text.items()}
    return table.assign(**chosen, peak_role="", tuned=tuned.map(alike))


def _in_every_release(tuned: list[str]) -> str:
    """Return a text for some tuned settings that is the same whichever release has listed them."""
    alphabetical = sorted(key for key in tuned if key not in DELAYS)
    return " ".join(sorted(alphabetical, key=clients_first))


def clients_first(key: str) -> bool:
    """Return a sort key for the settings in the column `tuned`, which begins with the clients."""
    return key != "clients"


def found_by_searches(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs that searches have found last. Valid trials stay only if there is no other.

    A precision gives a peak longer runs. These replace the shorter ones of an earlier sweep.
    """
    is_trial = (runs["peak_role"] == TRIAL) & is_valid(runs)
    if is_trial.all():
        return runs
    runs = runs[~is_trial]
    # All valid runs at the peak of a search have one place, and so have those of each lower load.
    places = as_asked(runs).assign(peak_role=runs["peak_role"])
    places["clients"] = runs["clients"].mask(runs["peak_role"] == AT, places["clients"])
    place = places.groupby(varying(places, POINT)).ngroup()
    point = runs.groupby(varying(runs, POINT)).ngroup()
    is_latest = point == point.groupby(place).transform("last")
    return runs[is_latest | (runs["peak_role"] == TRIAL)].reset_index(drop=True)


def has_peaks(table: pd.DataFrame) -> bool:
    """Return whether a search has chosen the number of clients of any run or point."""
    return bool(_has_chosen_load(table).any())


def without_lower_loads(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs or points without those that only lead up to a peak."""
    return table[table["peak_role"] != BELOW] if "peak_role" in table else table


def with_most_clients(table: pd.DataFrame) -> pd.DataFrame:
    """Return the runs or points at peaks or, without any, those with the most clients."""
    if has_peaks(table):
        return without_lower_loads(table[_has_chosen_load(table)])
    most: pd.DataFrame = table[table["clients"] == table["clients"].max()]
    return most


def _has_chosen_load(table: pd.DataFrame) -> "pd.Series[bool]":
    return table["tuned"].str.startswith("clients")  # It is the first of the tuned settings.
