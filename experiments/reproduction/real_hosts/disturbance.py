"""Tells whether other programs have disturbed a measurement."""

from pathlib import Path

import pandas as pd

from experiments.analysis.warnings.result_checks import check_results, group_by_rule
from experiments.reproduction.real_hosts.stored import runs_by_suite
from experiments.schema.validity import is_valid

_RULE = "busy-machine"


def disturbance_of(folder: Path) -> str:
    """Return the warning about other programs in the runs of a measurement; "" if there is none."""
    tables = runs_by_suite(folder).values()
    if not tables:
        return ""
    runs = pd.concat(tables, ignore_index=True)
    summaries = group_by_rule(check_results(runs[is_valid(runs)]))
    return next((summary.text for summary in summaries if summary.name == _RULE), "")
