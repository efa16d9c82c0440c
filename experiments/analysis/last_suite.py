"""Finds the suite that runs are read with, and what it says about them.

A result folder stores only the suite that ran last, and another sweep may replace it at any time.
A reader that keeps runs for later attaches that suite to them with `with_last_suite`. The other
functions prefer an attached suite to the folder's.
"""

import math
import tomllib
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
import pandas as pd
import tomli_w

from experiments.storage import store
from experiments.storage.table_files import ResultsError
from experiments.suite.definition import Chosen, Survey

_SUITE = "suite_toml"
"""The key in `DataFrame.attrs`. It holds a text, because pandas copies attributes at each step."""


def with_last_suite(runs: pd.DataFrame, folder: Path) -> pd.DataFrame:
    """Return the runs with their `last_suite` attached. Selections of them keep it."""
    attached = runs.copy(deep=False)
    attached.attrs[_SUITE] = tomli_w.dumps(last_suite(folder, runs))
    return attached


def last_suite(folder: Path | None, runs: pd.DataFrame | None = None) -> dict[str, Any]:
    """Return the TOML document attached to the runs, or else the folder's. It may be empty."""
    if runs is not None and _SUITE in runs.attrs:
        return tomllib.loads(runs.attrs[_SUITE])
    with suppress(ResultsError):  # The runs can be read without their suite.
        return store.read_suite(folder) if folder else {}
    return {}


def last_survey(folder: Path | None, runs: pd.DataFrame | None = None) -> Survey | None:
    """Return the survey in the `last_suite`, if it has one."""
    with suppress(ValueError):  # Other programs may have written it.
        return msgspec.convert(last_suite(folder, runs).get("survey"), Survey)
    return None


def last_chosen(runs: pd.DataFrame) -> Chosen | None:
    """Return what Paxoscope chose for the suite that is attached to some runs, if anything."""
    with suppress(ValueError):  # Other programs may have written it.
        return msgspec.convert(last_suite(None, runs).get("chosen"), Chosen)
    return None


def accepted_p99_ms(folder: Path | None, runs: pd.DataFrame | None = None) -> float:
    """Return the highest latency that `paxoscope tune` accepted in the `last_suite`, or inf."""
    with suppress(ValueError, TypeError, KeyError):  # Other programs may have written it.
        return float(last_suite(folder, runs)["p99_ms_max"])
    return math.inf
