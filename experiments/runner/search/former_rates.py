"""Finds the stored runs at request rates that `load = "auto"` no longer chooses.

The rates depend on all peaks of a suite. So another axis, another protocol or a corrected peak may
replace them. Only the plan knows the current ones, and it records them in the column `former_rate`:
once a suite has finished, each of its peaks has exactly the rates that a new folder would have.
"""

from collections.abc import Collection

import pandas as pd

from experiments.schema.peak_roles import RATE, design_numbers
from experiments.suite import Suite

_RATE = "arrival_rate_rps"


def former_rates(suite: Suite, stored: pd.DataFrame, run_ids: Collection[str]) -> dict[str, float]:
    """Return the column `former_rate` by run_id, given the `run_ids` of a finished suite.

    Runs with earlier settings are left out, and so are other rates beside those that a user gives,
    and the rates at which a protocol that the suite leaves out is compared.
    """
    runs = stored[["run_id", "case", "peak_role", _RATE]].assign(design=design_numbers(stored))
    current = runs[runs["run_id"].isin(run_ids)]
    loads = set(zip(current["design"], current[_RATE], strict=True))
    at_rates = runs[(runs["peak_role"] == RATE) & runs["design"].isin(current["design"])]
    protocols = stored.loc[current.index, "protocol"]
    of_others = stored[~stored["protocol"].isin(protocols) & ~(stored["former_rate"] > 0)]
    shared_rps = set(of_others[_RATE])
    marks = {}
    for run_id, case, _, rate_rps, design in at_rates.itertuples(index=False):
        if (design, rate_rps) in loads:
            marks[run_id] = 0.0
        elif rate_rps not in shared_rps and suite.chooses_rates(case):
            marks[run_id] = 1.0
    return marks
