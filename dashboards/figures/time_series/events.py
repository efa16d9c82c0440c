"""Selects the runs with faults to plot, and describes their events.

An *event* is an injected fault, such as a killed host, or what follows from one, such as a new
leader.
"""

import math
from collections.abc import Hashable, Mapping, Sequence
from typing import Any, NamedTuple

import pandas as pd

from dashboards.figures.style import theme
from experiments.analysis import FAULTS, SETTINGS, has_single_leader, measured_window
from experiments.schema import Run, is_valid, runs_in
from experiments.text import figure_text

MAX_RUNS = 12
"""With more runs than this, a figure has rows for only one setting."""

_PHRASES = {
    "kill": "{} killed",
    "restart": "{} restarted",
    "pause": "{} paused",
    "resume": "{} resumed",
    "suspect": "{} suspects the leader",
    "cut": "{} cut off",
    "slow": "{} slowed down",
    "limit": "{} slowed down",
    "heal": "healed",
    "view": "{} leads",
    "recovered": "{} rejoins",
}
"""The description of each kind of event. Its target replaces the braces."""

_ENDED_BY = {"kill": "recovered", "pause": "resume", "cut": "heal", "slow": "heal", "limit": "heal"}
"""For each kind of fault that lasts, the kind of event that ends it."""


class FaultyRun(NamedTuple):
    """A run with faults: its name, as HTML, and its row in the table of runs."""

    name: str
    row: Run


class Event(NamedTuple):
    """An event in the measurement window of a run."""

    time_s: float
    """Time since the start of the window."""
    text: str
    """Description, as HTML."""
    is_fault: bool
    ended_s: float
    """End of the fault or of the window, or `time_s` if the event has no duration."""
    kind: str = ""
    """The value of the column `event`, such as "kill" or "view"."""


def has_faults(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return for each run whether it has a fault schedule."""
    return runs["faults"].str.strip() != ""


def select_runs(runs: pd.DataFrame) -> list[FaultyRun]:
    """Return `worst_repeats`, each named by its protocol."""
    return [FaultyRun(theme.label(row["protocol"]), row) for row in runs_in(worst_repeats(runs))]


def worst_repeats(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the valid repeat with the most downtime for each point with faults."""
    faulty = runs[is_valid(runs) & has_faults(runs)]
    worst_first = faulty.sort_values("unavailability_s", ascending=False, kind="stable")
    return worst_first.drop_duplicates(["protocol", *SETTINGS, "clients"])


def events_in_window(run: Run, events: pd.DataFrame, *, names_leader: bool = True) -> list[Event]:
    """Return the events in the window of a run, in order. `events` may contain other runs.

    The row `run` needs only `run_id` and the columns of its window. The text of a fault says if it
    has hit the leader, unless `names_leader` is false or the run has no single leader.
    """
    run_events = events[events["run_id"] == run["run_id"]].sort_values("time_s", kind="stable")
    rows = run_events.to_dict("records")
    warmup_s, duration_s = measured_window(run)
    marks_leader = names_leader and has_single_leader(run)
    leader = "0"  # Replica 0 leads the first view.
    all_events = []
    for index, row in enumerate(rows):
        if row["event"] == "view":
            _, _, leader = row["target"].rpartition("-")  # For example, "replica-1".
        is_fault = row["event"] in FAULTS
        hits_leader = row["target"] in (f"host-{leader}", f"replica-{leader}", f"node-{leader}")
        event = Event(
            time_s=row["time_s"] - warmup_s,
            text=_describe(row, is_leader=marks_leader and is_fault and hits_leader),
            is_fault=is_fault,
            ended_s=min(_ended_at(row, rows[index + 1 :]) - warmup_s, duration_s),
            kind=row["event"],
        )
        all_events.append(event)
    return [event for event in all_events if 0 <= event.time_s < duration_s]


def _ended_at(row: Mapping[Hashable, Any], later: Sequence[Mapping[Hashable, Any]]) -> float:
    """Return when a fault ended, or inf if it never did. Other events end immediately."""
    if row["event"] not in _ENDED_BY:
        return float(row["time_s"])
    for other in later:
        # An event without a target, such as `heal`, applies to all.
        if other["event"] == _ENDED_BY[row["event"]] and other["target"] in (row["target"], ""):
            return float(other["time_s"])
    return math.inf


def _describe(row: Mapping[Hashable, Any], *, is_leader: bool) -> str:
    """Return the text of an event as HTML, such as "host 0 (leader) killed"."""
    target = row["target"].replace("-", " ")
    if is_leader:
        target += " (leader)"
    phrase = _PHRASES.get(row["event"], "{} " + row["event"])
    text = phrase.replace("{}", target)
    if row["detail"]:
        text += f" {row['detail']}"
    return figure_text(text)
