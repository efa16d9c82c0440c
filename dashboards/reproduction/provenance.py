"""Computes the part of a reproduction's report that says how its runs were made.

Each public function returns one item of the report. Its argument `runs` is a table of runs.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import pandas as pd

from dashboards.figures.style.setting_labels import point_name, repeat_name
from experiments.metrics.health import failure_reason
from experiments.schema import Run, is_valid, runs_in
from experiments.storage.reproduction_files import COMMANDS
from experiments.suite.evaluations import Figure
from experiments.suite.run_config import Trait, settings_with
from experiments.text import MISSING_VALUE, format_duration, setting_title
from experiments.text.tags import places

_LIMITS = ("egress_mbit_s", "ingress_mbit_s", "network_delay_ms", "modelled_cores")
_FITTED_PROFILE = "srds12"
"""The hosts of the S-Paxos paper (SRDS 2012), with CPU costs that were fitted to its results."""


class Fit(NamedTuple):
    """The fitted CPU time of a request at the leader of JPaxos, and its assumed parts, in µs."""

    leader_us: str
    client_us: str
    execution_us: str


def fit(runs: pd.DataFrame) -> Fit | None:
    """Return the fitted CPU time, or None if no run has the fitted profile."""
    fitted_runs = runs[runs["profile"] == _FITTED_PROFILE]
    if fitted_runs.empty:
        return None
    client_us = fitted_runs["cpu_us_per_client_request"]
    execution_us = fitted_runs["cpu_us_per_executed_request"]
    leader_us = (client_us + execution_us).round(3)
    return Fit(
        leader_us=f"{_most_common(leader_us):.3g}",
        client_us=f"{_most_common(client_us):.3g}",
        execution_us=f"{_most_common(execution_us):.3g}",
    )


def limits(runs: pd.DataFrame, profiles: Sequence[str]) -> list[list[str]]:
    """Return one row per limit of hosts: its name, then its value in each profile."""
    costs = [key for key in settings_with(Trait.CPU_COST | Trait.OVERHEAD) if runs[key].any()]
    runs_by_profile = [runs[runs["profile"] == profile] for profile in profiles]
    rows = []
    for key in (*_LIMITS, *costs):
        values = [_describe_setting(profile_runs, key) for profile_runs in runs_by_profile]
        rows.append([setting_title(key), *values])
    return rows


def _most_common(column: pd.Series[float]) -> float:
    return float(column.mode().iloc[0])


def _describe_setting(runs: pd.DataFrame, key: str) -> str:
    """Return the most common value of a setting and, if it was varied, its range."""
    usual = _most_common(runs[key])
    text = f"{usual:,g}" if usual else MISSING_VALUE
    low = runs[key].min()
    high = runs[key].max()
    if low != high:
        text += f" (swept: {low:g} to {high:g})"
    return text


class ExcludedRun(NamedTuple):
    """A failed, unsafe or invalid run, which the figures leave out."""

    figures: list[Figure]
    """The figures of its suite."""
    suite: str
    name: str
    reason: str


def excluded_runs(runs: pd.DataFrame, figures: Sequence[Figure]) -> list[ExcludedRun]:
    """Return the runs that the figures leave out, each with the reason."""
    return [
        ExcludedRun(
            [figure for figure in figures if run["suite"] in figure.suites],
            run["suite"],
            _run_name(run),
            failure_reason(run),
        )
        for run in runs_in(runs[~is_valid(runs)])
    ]


def _run_name(run: Run) -> str:
    case = f", case {run['case']}" if run["case"] else ""
    where = backends(pd.DataFrame([run]))
    return f"{point_name(run)}{case}, {where}, {repeat_name(run['repeat'])}"


def durations(runs: pd.DataFrame) -> list[tuple[str, str, int, str]]:
    """Return one row per suite and a total: suite, backends, number of runs, time."""
    rows = []
    for suite, suite_runs in runs.groupby("suite", sort=False):
        duration = format_duration(suite_runs["wall_s"].sum())
        rows.append((str(suite), backends(suite_runs), len(suite_runs), duration))
    return [*rows, ("all", "", len(runs), format_duration(runs["wall_s"].sum()))]


def backends(runs: pd.DataFrame) -> str:
    """Return where some runs ran, such as "on 3 machines; simulated"."""
    return "; ".join(places(runs))


def commands(folder: Path) -> str:
    """Return the commands that created a reproduction."""
    path = folder / COMMANDS
    return path.read_text(encoding="utf-8").rstrip() if path.is_file() else "paxoscope reproduce"
