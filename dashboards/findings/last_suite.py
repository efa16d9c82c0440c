"""Finds the runs of the last suite in a folder that also has runs with earlier settings."""

import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
import numpy as np
import pandas as pd

from dashboards.plots.curves import varying_settings
from dashboards.style.setting_labels import defaults
from experiments.results import store
from experiments.results.limits import DELAYS
from experiments.results.peaks import CHOSEN, as_asked
from experiments.results.statistics import POINT
from experiments.suite import AUTO, Suite
from experiments.suite.revisions import BALANCED_SINCE, options_today
from experiments.suite.run_config import NAMES, config_of, has_peak


def is_of_last_suite(table: pd.DataFrame, folder: Path) -> "pd.Series[bool]":
    """Return which runs of a folder have settings of its suite, as it was run last.

    These are all if the suite cannot be read.
    """
    found = pd.Series(data=True, index=table.index)
    with suppress(ValueError):
        suite = msgspec.convert(store.read_suite(folder), Suite)
        asked = as_asked(table).assign(tuned=table["tuned"] != "")
        if suite.peak:  # It runs these as they are.
            asked["tuned"] |= np.array(
                [not has_peak(config_of(r)) for r in table.to_dict("records")]
            )
        varying = [key for key in varying_settings(asked, POINT) if key != "suite"]
        for names, rows in asked.groupby([*NAMES]):
            values = _values(suite, *map(str, names))
            found[rows.index] = np.logical_and.reduce(
                [rows[key].isin(values.get(key, ())) for key in varying]
            )
    return found


def accepted_p99_ms(folder: Path | None) -> float:
    """Return the highest latency that `paxoscope tune` accepted in a result folder, or inf."""
    if folder is not None:
        with suppress(ValueError, TypeError, KeyError):  # Other programs may have written it.
            return float(store.read_suite(folder)["p99_ms_max"])
    return math.inf


def _values(suite: Suite, case: str, *names: str) -> Mapping[str, Sequence[object]]:
    """Return the values of each setting in runs of a suite with these names. It may have none."""
    cases = suite.cases or {"": {}}
    if case not in cases:
        return {}
    given = {**suite.base, "case": case, "tuned": suite.peak} | cases[case]
    chosen = [CHOSEN, AUTO] if suite.peak else []
    several = {key: values for key, values in suite.axes.items() if key not in cases[case]}
    unset = {key: [value, *chosen] for key, value in defaults(*names).items()}
    unset["group_leaders"] += ["sticky"] * (suite.revision < BALANCED_SINCE)
    values = unset | {key: [value] for key, value in given.items()} | several
    values |= {
        key: [*values[key], *chosen] for key in DELAYS if 0 in values[key]
    }  # See `as_asked`.
    written = values.get("protocol_options", [])
    meant = [options_today("raft", str(each), suite.revision) for each in written]
    return values | {"protocol_options": [*written, *meant]}
