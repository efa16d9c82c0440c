"""Selects the runs with faults to plot, and describes their events."""

import math
from collections.abc import Hashable, Mapping, Sequence
from typing import Any, NamedTuple

import pandas as pd

from dashboards.plots.curves import SETTINGS, split_into_curves
from dashboards.style.markup import figure_text
from dashboards.style.setting_labels import repeat_name
from experiments.results.statistics import FAULTS, has_single_leader, is_valid, measured_window

MAX_RUNS = 12
"""Maximum number of runs in a figure."""

_PHRASES = {
    "kill": "{} killed",
    "restart": "{} restarted",
    "pause": "{} paused",
    "resume": "{} resumed",
    "suspect": "{} suspects the leader",
    "cut": "{} cut off",
    "slow": "{} slowed down",
    "heal": "network healed",
    "view": "{} leads",
    "recovered": "{} rejoins",
}
_ENDED_BY = {"kill": "recovered", "pause": "resume", "cut": "heal", "slow": "heal"}


class FaultyRun(NamedTuple):
    """A run with faults: its name, as HTML, and its row in the table of runs."""

    name: str
    row: Mapping[Hashable, Any]


class Event(NamedTuple):
    """An event in the measurement window of a run."""

    time_s: float
    """Time since the start of the window."""
    text: str
    """Description, as HTML."""
    is_fault: bool
    ended_s: float
    """End of the fault or of the window, or `time_s` if the event has no duration."""


def has_faults(runs: pd.DataFrame) -> "pd.Series[bool]":
    """Return for each run whether it has a fault schedule."""
    return runs["faults"].str.strip() != ""


def select_runs(runs: pd.DataFrame) -> list[FaultyRun]:
    """Return the repeat with the longest wait of each point, ordered by protocol and settings.

    There are at most `MAX_RUNS`.
    """
    faulty = runs[is_valid(runs) & has_faults(runs)]
    worst_first = faulty.sort_values("unavailability_s", ascending=False, kind="stable")
    chosen = worst_first.drop_duplicates(["protocol", *SETTINGS, "clients"])[:MAX_RUNS]
    return [
        FaultyRun(_name(series.name, row, chosen), row)
        for series in split_into_curves(chosen)
        for row in series.rows.sort_values("clients").to_dict("records")
    ]


def _name(curve: str, row: Mapping[Hashable, Any], runs: pd.DataFrame) -> str:
    """Return the name of a run: its curve, and its clients and repeat if these vary."""
    clients = f"{row['clients']:,} clients" if runs["clients"].nunique() > 1 else ""
    repeat = repeat_name(row["repeat"]) if runs["repeat"].nunique() > 1 else ""
    return ", ".join(filter(None, (curve, clients, repeat)))


def events_in_window(
    run: Mapping[Any, Any], events: pd.DataFrame, *, names_leader: bool = True
) -> list[Event]:
    """Return the events in the window of a run, in order. `events` may contain other runs.

    The row `run` needs only `run_id` and the columns of its window. If it has a single leader, and
    with `names_leader`, faults say whether they hit it.
    """
    of_run = events[events["run_id"] == run["run_id"]].sort_values("time_s", kind="stable")
    rows = of_run.to_dict("records")
    warmup_s, duration_s = measured_window(run)
    found = []
    is_led = names_leader and has_single_leader(run)
    leader = "0"  # Of the first view.
    for index, row in enumerate(rows):
        _, _, number = row["target"].rpartition("-")
        leader = number if row["event"] == "view" else leader
        leads = row["target"] in {f"{part}-{leader}" for part in ("host", "replica", "node")}
        since_s = row["time_s"] - warmup_s
        until_s = min(_ended_at(row, rows[index + 1 :]) - warmup_s, duration_s)
        is_fault = row["event"] in FAULTS
        found.append(Event(since_s, _text(row, is_fault and leads and is_led), is_fault, until_s))
    return [event for event in found if 0 <= event.time_s < duration_s]


def _ended_at(row: Mapping[Hashable, Any], later: Sequence[Mapping[Hashable, Any]]) -> float:
    """Return when a fault ended, or inf if it never did. Other events end immediately."""
    if row["event"] not in _ENDED_BY:
        return float(row["time_s"])
    by = _ENDED_BY[row["event"]]
    times = (
        float(each["time_s"])
        for each in later
        if each["event"] == by and each["target"] in (row["target"], "")
    )
    return next(times, math.inf)


def _text(row: Mapping[Hashable, Any], leads: bool) -> str:
    phrase = _PHRASES.get(row["event"], "{} " + row["event"])
    target = row["target"].replace("-", " ") + (" (leader)" if leads else "")
    return figure_text(" ".join(filter(None, (phrase.replace("{}", target), row["detail"]))))
