"""Tables of the runs with their results, warnings, settings and environment."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import msgspec
import pandas as pd

from dashboards.plots.curves import SETTINGS, distinguishing_settings
from dashboards.style import setting_labels, theme
from experiments.analysis.result_checks import at_percentile
from experiments.results.limits import is_real, limit_name
from experiments.results.measures import in_tables
from experiments.results.peaks import AT
from experiments.results.statistics import is_valid, medians
from experiments.results.store import MACHINE_COLUMNS
from experiments.results.variants import with_variants
from experiments.suite import SHOWN_CHOICES
from experiments.suite.run_config import SYSTEM_SETTINGS, RunConfig, format_value

_SETTINGS = ("protocol", *SETTINGS, "clients")

_SYSTEM = "system_version"
_OF_SYSTEMS = {
    "protocol", "replicas", "clients", "service", "crash_model", "heartbeat_interval_ms",
    "suspect_timeout_ms",
}  # fmt: skip
"""The settings of a replicated system that also describe a real one."""


class RunTable(NamedTuple):
    """The table of runs, as text."""

    heads: Sequence[str]
    rows: Sequence[Sequence[str]]
    numeric: Sequence[str]
    """The heads of columns with numbers."""


def run_table(runs: pd.DataFrame, warnings: pd.DataFrame, shown: Sequence[str] = ()) -> RunTable:
    """Return a table with one row per point: its varied settings, results and warnings.

    Results have intervals over the valid repeats. The settings `shown` always get a column.
    """
    runs = with_variants(runs)
    varied = [key for key in distinguishing_settings(runs, _SETTINGS[1:]) if key not in shown]
    swept = ["protocol", *varied, *shown]
    measures = {each.column: each.heading for each in in_tables(runs)}
    found = runs[["run_id", *swept]].merge(at_percentile(warnings), on="run_id")
    rules = found.groupby(swept)["rule"].agg(lambda each: ", ".join(each.unique()))
    results = medians(runs[is_valid(runs)], swept, measures)
    points = runs[swept].drop_duplicates().merge(results, "left").join(rules, on=swept)
    points = points.fillna({"repeats": 0, "rule": "", "limited_by": ""}).sort_values(swept)
    rows = points.to_dict("records")
    settings = {key: [_format_cell(key, row[key]) for row in rows] for key in swept}
    numbers = {head: [theme.measured(row, key) for row in rows] for key, head in measures.items()}
    numbers["repeats"] = [f"{row['repeats']:.0f}" for row in rows]
    columns = settings | numbers
    if points["limited_by"].any():
        columns["limited by"] = [*map(limit_name, rows)]
    if len(rules):
        columns["warnings"] = [*points["rule"]]
    numeric = [key for key in swept if pd.api.types.is_numeric_dtype(runs[key])]
    cells = [list(row) for row in zip(*columns.values(), strict=True)]
    return RunTable([*columns], cells, [*numeric, *numbers])


def peak_table(runs: pd.DataFrame, warnings: pd.DataFrame) -> RunTable | None:
    """Return the table of the runs at peaks, with the settings that were chosen; None if none."""
    at_peaks = runs[runs["peak_role"] == AT]
    if at_peaks.empty:
        return None
    usual = msgspec.structs.asdict(RunConfig())
    chosen = [key for key in SHOWN_CHOICES if (at_peaks[key] != usual[key]).any()]
    return run_table(at_peaks, warnings.head(0), ["clients", *chosen])


def constant_settings(runs: pd.DataFrame) -> list[tuple[str, str]]:
    """Return the settings that are equal in all runs, with their values."""
    constant = [key for key in _SETTINGS if runs[key].nunique() == 1]
    if is_real(runs).all():  # The defaults of protocols and of the model mean nothing.
        usual = {key: getattr(RunConfig(), key) for key in SYSTEM_SETTINGS}
        unused = {key for key in usual.keys() - _OF_SYSTEMS if (runs[key] == usual[key]).all()}
        constant = [key for key in constant if key not in unused]
    return [(key, _distinct_values(key, runs[key])) for key in constant]


def environment(runs: pd.DataFrame) -> list[tuple[str, str]]:
    """Return the machines, versions and commits of the runs, each with all its values."""
    versions = [key for key in runs.columns if key.endswith("_version") and key != _SYSTEM]
    systems = runs[is_real(runs)].groupby("protocol")[_SYSTEM]
    return [
        *(
            (key, _distinct_values(key, runs[key]))
            for key in [*MACHINE_COLUMNS, "commit", *versions]
        ),
        *((f"{name}_version", _distinct_values(_SYSTEM, column)) for name, column in systems),
    ]


def _distinct_values(key: str, column: "pd.Series[Any]") -> str:
    return ", ".join(_format_cell(key, value) for value in column.unique())


def _format_cell(key: str, value: Any) -> str:
    """Return a value in the format of its column."""
    if key == "protocol":
        return theme.protocol_name(str(value))
    if key == "tuned":
        return setting_labels.label(key, value)
    if key == "memory_bytes":
        return f"{theme.format_si(value)}B"
    return format_value(value) if value != "" else theme.MISSING_VALUE
