"""Finds the runs of the last suite in a folder that has no record of them.

A result folder stores only the suite that ran last. A run belongs to that suite if each setting
that varies in the folder has a value that the suite can produce.

The planner and a peak search choose some settings themselves. `as_asked` replaces these with
placeholders, so that they match any choice.
"""

from collections.abc import Mapping, Sequence
from itertools import product

import numpy as np
import pandas as pd

from experiments.schema.bottleneck import DELAYS
from experiments.schema.peak_roles import BELOW, RATE, as_asked
from experiments.schema.points import CHOSEN, POINT, has_derived_default, varying_settings
from experiments.schema.rows import runs_in
from experiments.storage.importer.revisions import FORMER_SOURCES, Revision, former_values
from experiments.suite import AUTO, Suite
from experiments.suite.defaults import default_settings
from experiments.suite.derived import DERIVED, SOURCES
from experiments.suite.links import AS_UPLINK, DOWNLINK, UPLINK
from experiments.suite.run_config import NAMES, WINDOWS, config_of, has_peak


def is_of_suite(table: pd.DataFrame, suite: Suite, rules: Revision) -> pd.Series[bool]:
    """Return, for each run of a folder, whether it has settings that the suite can produce."""
    belongs = pd.Series(data=True, index=table.index)
    # `tuned` lists the settings that a search has chosen. Only whether there was one counts.
    asked = as_asked(table).assign(tuned=table["tuned"] != "")
    if suite.peak:  # Runs that have no peak may have had no search.
        has_no_peak = [not has_peak(config_of(run)) for run in runs_in(table)]
        asked["tuned"] |= np.array(has_no_peak)
    if suite.load:  # The rates depend on the peaks, unless the suite gives them.
        asked["arrival_rate_rps"] = _rates_as_asked(table, suite)
    varying = [key for key in varying_settings(asked, POINT) if key != "suite"]
    # `NAMES` are the columns that name the case, the host profile, the workload and the disk.
    for names, runs in asked.groupby(list(NAMES)):
        possible = _possible_values(suite, rules, *map(str, names))
        matches = [_has_any(runs, key, possible.get(key, ())) for key in varying]
        belongs[runs.index] = np.logical_and.reduce(matches)
    # Each kind of search has its own loads below the peak.
    belongs &= table["peak_role"] != (BELOW if suite.load else RATE)
    return belongs


def _rates_as_asked(table: pd.DataFrame, suite: Suite) -> pd.Series[float]:
    """Return each run's request rate, or 0 if `load = "auto"` may have chosen it."""
    is_chosen = table["case"].map(suite.chooses_rates) & (table["peak_role"] == RATE)
    return table["arrival_rate_rps"].mask(is_chosen, 0.0)


def _has_any(runs: pd.DataFrame, key: str, values: Sequence[object]) -> pd.Series[bool]:
    """Return which runs have one of the values. A derived default replaces the global one."""
    if key == DOWNLINK and AS_UPLINK in values:
        return runs[key].isin(values) | (runs[key] == runs[UPLINK])
    default = default_settings().get(key)
    if key not in DERIVED or AUTO not in values or default not in values:
        return runs[key].isin(values)
    is_derived = pd.Series(has_derived_default(runs, key), runs.index)
    # A protocol that does not support the derived default keeps the global one.
    is_supported = is_derived.groupby([runs[each] for each in ("protocol", *SOURCES)]).transform(
        "any"
    )
    return is_derived | (runs[key].isin(values) & ~(is_supported & (runs[key] == default)))


def _possible_values(
    suite: Suite, rules: Revision, case: str, *names: str
) -> Mapping[str, Sequence[object]]:
    """Return the values that each setting can have in the runs of one case of a suite.

    `names` are the host profile, the workload and the disk, on which the defaults depend. The
    result is empty if the suite has no such case.
    """
    cases = suite.cases or {"": {}}
    if case not in cases:
        return {}
    chosen_by_search = [CHOSEN, AUTO] if suite.searches_peaks else []
    defaults = default_settings(*names)
    values = {key: [value, *chosen_by_search] for key, value in defaults.items()}
    # Only open loops have their clients planned, so that default remains possible.
    values |= {key: [CHOSEN] if key in WINDOWS else [*values[key], CHOSEN] for key in rules.planned}
    values |= {key: [*values[key], AUTO] for key in rules.derived}
    values["soft_quota_cores"].append(suite.survey.soft_quota_cores if suite.survey else 0.0)
    # A value in the suite replaces the default. A case overrides an axis, and an axis the base.
    given = {**suite.base, "case": case, "tuned": suite.searches_peaks, **cases[case]}
    values |= {key: [value] for key, value in given.items()}
    values |= {key: list(axis) for key, axis in suite.axes.items() if key not in cases[case]}
    sources = product(*(values[key] for key in FORMER_SOURCES))
    former = [former_values(dict(zip(FORMER_SOURCES, each, strict=True))) for each in sources]
    for key in rules.lacked:
        values[key] = [*suite.values_of(key, case)] or [each[key] for each in former]
    if suite.load:
        values["arrival_rate_rps"].append(0.0)  # The peaks.
    for delay in DELAYS:
        if 0 in values[delay]:  # `as_asked` takes a delay of 0 for one that a search has chosen.
            values[delay] += chosen_by_search
    # An older suite may spell its options differently from the table of runs, so accept both.
    # Only Raft's options have changed, so all are translated as if they were Raft's.
    options_as_written = values.get("protocol_options", [])
    current_options = [rules.options_today("raft", str(each)) for each in options_as_written]
    values["protocol_options"] = options_as_written + current_options
    return values
