"""Optional text columns that say how a run behaved, where its settings do not.

Storage adds an annotation when it reads a folder, and only if one of the runs needs it. So read
them with the functions here, which return "" for any other run.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import pandas as pd

IMPLIED_OPTIONS = "implied_options"
"""The `protocol_options` that describe the run, including those that its protocol had built in."""

IGNORED_SETTINGS = "ignored_settings"
"""The settings whose values were not in force, separated by spaces."""

STOPPING_RULE = "stopping_rule"
"""How the run chose its length, as a clause that follows "Each run" in a methods paragraph."""

CHECK_GAP = "check_gap"
"""Why a linearizability check that passed may have missed a violation."""


def annotation_of(run: Mapping[str, object], column: str) -> str:
    """Return an annotation of a run, or ""."""
    text = run.get(column)
    return text if isinstance(text, str) else ""  # It is nan after tables were concatenated.


def annotations_in(runs: pd.DataFrame, column: str) -> pd.Series[str]:
    """Return an annotation of each run, or ""."""
    return runs.reindex(columns=[column], fill_value="")[column].fillna("").astype(str)
