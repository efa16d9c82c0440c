"""Builds the tables of a report, as text: results, constant settings, and machines and versions.

The repeats of a point share a row of `run_table`. `warnings` has a row for each run and each rule
that applies to it.
"""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import pandas as pd

from experiments.analysis import (
    SETTINGS,
    Baseline,
    SweepContext,
    are_external,
    medians,
    swept_settings,
)
from experiments.schema import (
    AT,
    FOLDER,
    MEAN_LATENCY,
    MEASURES,
    THROUGHPUT,
    Bottleneck,
    cell,
    in_tables,
    is_valid,
    points_in,
    short_name,
    with_variants,
)
from experiments.storage import MACHINE_COLUMNS, protocol_name
from experiments.suite import PERCENTILE_COLUMNS, SHOWN_CHOICES, SYSTEM_SETTINGS, RunConfig
from experiments.text import (
    MISSING_VALUE,
    format_si,
    format_value,
    measure_text,
    setting_phrase,
    unused_lengths,
    value_texts_among,
)

_SETTINGS_OF_A_PROTOCOL = (*SETTINGS, "clients")
_SETTINGS = ("protocol", *_SETTINGS_OF_A_PROTOCOL)


_SYSTEM_VERSION = "system_version"
_SETTINGS_OF_EXTERNAL_SYSTEMS = {
    "protocol", "replicas", "clients", "service", "crash_model", "heartbeat_interval_ms",
    "suspect_timeout_ms",
}  # fmt: skip
"""The settings that describe an external system, such as etcd, even at their default values."""


class RunTable(NamedTuple):
    """The table of runs, as text."""

    heads: Sequence[str]
    rows: Sequence[Sequence[str]]
    numeric: Sequence[str]
    """The heads of columns with numbers."""


def run_table(
    runs: pd.DataFrame, warnings: pd.DataFrame, context: SweepContext, shown: Sequence[str] = ()
) -> RunTable:
    """Return a table with one row per point: its varied settings, results and `warnings`.

    Results have intervals over the valid repeats. The settings `shown` always get a column.
    """
    runs = with_variants(runs)
    varied = swept_settings(runs, _SETTINGS_OF_A_PROTOCOL)
    sweeps = [FOLDER] if context.baseline.name else []
    settings = ["protocol", *sweeps, *(key for key in varied if key not in shown), *shown]
    measures = in_tables(runs, PERCENTILE_COLUMNS[context.suite.percentile])
    headings = {measure.column: measure.heading for measure in measures}
    if runs[MEAN_LATENCY].notna().any():
        headings = {THROUGHPUT: MEASURES[THROUGHPUT].heading, MEAN_LATENCY: "Mean (ms)"} | headings
    points = _summarise_points(runs, warnings, settings, list(headings))
    points = context.suite.order.sort(points, settings)
    rows = points_in(points)

    columns = {
        key: _setting_texts(key, [cell(row, key) for row in rows], runs, context.baseline)
        for key in settings
    }
    for measure, heading in headings.items():
        columns[heading] = [measure_text(row, measure) for row in rows]
    columns["repeats"] = [f"{row['repeats']:.0f}" for row in rows]
    if points["limited_by"].any():
        columns["bottleneck"] = [short_name(Bottleneck.of(row)) for row in rows]
    if points["rule"].any():
        columns["warnings"] = list(points["rule"])

    numeric_settings = [key for key in settings if pd.api.types.is_numeric_dtype(runs[key])]
    return RunTable(
        heads=list(columns),
        rows=[list(cells) for cells in zip(*columns.values(), strict=True)],
        numeric=[*numeric_settings, *headings.values(), "repeats"],
    )


def _summarise_points(
    runs: pd.DataFrame, warnings: pd.DataFrame, settings: list[str], measures: list[str]
) -> pd.DataFrame:
    """Return a row for each combination of `settings`, even if none of its runs is valid.

    It has the medians of `measures`, and the names of its warnings in the column `rule`.
    """
    results = medians(runs[is_valid(runs)], settings, measures)
    warned = runs[["run_id", *settings]].merge(warnings[["run_id", "rule"]])
    rules = warned.groupby(settings)["rule"].agg(lambda names: ", ".join(names.unique()))
    combinations = runs[settings].drop_duplicates()
    points = combinations.merge(results, "left").join(rules, on=settings)
    return points.fillna({"repeats": 0, "rule": "", "limited_by": ""})


def peak_table(
    runs: pd.DataFrame, warnings: pd.DataFrame, context: SweepContext
) -> RunTable | None:
    """Return the table of the runs at the peaks that a search found, or None.

    It has a column for the clients, and for other settings that the search has changed.
    """
    at_peaks = runs[runs["peak_role"] == AT]
    if at_peaks.empty:
        return None
    chosen = [key for key in SHOWN_CHOICES if not _is_default(at_peaks, key)]
    no_warnings = warnings.head(0)  # The table of all runs has them.
    return run_table(at_peaks, no_warnings, context, ["clients", *chosen])


def constant_settings(runs: pd.DataFrame, baseline: Baseline) -> list[tuple[str, str]]:
    """Return the settings that are equal in all runs, with their values."""
    constant = [key for key in _SETTINGS if runs[key].nunique() == 1]
    # An external system, such as etcd, ignores our protocol and host model settings.
    if are_external(runs).all():
        our_settings = set(SYSTEM_SETTINGS) - _SETTINGS_OF_EXTERNAL_SYSTEMS
        unused = {key for key in our_settings if _is_default(runs, key)}
        constant = [key for key in constant if key not in unused]
    return [(key, _setting_texts(key, runs[key].head(1), runs, baseline)[0]) for key in constant]


def _setting_texts(
    key: str, values: Iterable[Any], runs: pd.DataFrame, baseline: Baseline
) -> list[str]:
    if key == FOLDER:
        texts = value_texts_among(key, set(runs[key]), runs, baseline)
    else:
        texts = unused_lengths(key, runs)
    return [texts.get(value) or _format_cell(key, value) for value in values]


def _is_default(runs: pd.DataFrame, key: str) -> bool:
    """Return whether a setting has its default value in all runs."""
    return bool((runs[key] == getattr(RunConfig(), key)).all())


def environment(runs: pd.DataFrame) -> list[tuple[str, str]]:
    """Return the machines, versions and commits of the runs, each with all its values."""
    versions = [key for key in runs.columns if key.endswith("_version") and key != _SYSTEM_VERSION]
    keys = [*MACHINE_COLUMNS, "commit", *versions]
    facts = [(key, _distinct_values(key, runs[key])) for key in keys]
    for system, system_runs in runs[are_external(runs)].groupby("protocol"):
        version = _distinct_values(_SYSTEM_VERSION, system_runs[_SYSTEM_VERSION])
        facts.append((f"{system}_version", version))
    return facts


def _distinct_values(key: str, column: pd.Series[Any]) -> str:
    return ", ".join(_format_cell(key, value) for value in column.unique())


def _format_cell(key: str, value: Any) -> str:
    """Return a value in the format of its column."""
    if key == "protocol":
        return protocol_name(str(value))
    if key == "tuned":
        return setting_phrase(key, value)
    if key == "memory_bytes":
        return f"{format_si(value)}B"
    return format_value(value) if value != "" else MISSING_VALUE
