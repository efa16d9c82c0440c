"""Derives costs from the counters of runs that were stored without them, or with wrong ones."""

from contextlib import suppress
from functools import lru_cache
from pathlib import Path

import pandas as pd

from experiments.metrics.host_usage import usage_by_role
from experiments.metrics.measurement_window import measured_window
from experiments.metrics.role_costs import NETWORK_COSTS, role_costs
from experiments.schema.rows import runs_in
from experiments.storage.table_files import (
    ResultsError,
    digests_of,
    read_table,
    table_path,
    to_pandas,
)

_VERSIONS_WITH_ONE_LEADER = r"0\.([0-6]\.|7\.0$)"
"""These versions charged a whole window to the host that led longest."""


def with_derived_costs(runs: pd.DataFrame, folder: Path) -> pd.DataFrame:
    """Return runs with their `NETWORK_COSTS`, and with `role_costs` that follow a leader change.

    A run stays as it is if its counters cannot be read.
    """
    versions = runs.reindex(columns=["paxoscope_version"])["paxoscope_version"].astype(str)
    is_wrong = versions.str.match(_VERSIONS_WITH_ONE_LEADER) & (runs["leader_changes"] > 0)
    outdated = runs[(runs["bytes_per_request"].isna() | is_wrong) & (runs["throughput_rps"] > 0)]
    costs = {}
    for index, run in zip(outdated.index, runs_in(outdated), strict=True):
        digest = digests_of(run["checksums"])["counters"]
        # Readers of the counters report a damaged file or a missing column.
        with suppress(ResultsError, KeyError):
            costs[index] = _costs(
                folder.absolute(),
                run["run_id"],
                digest,
                measured_window(run),
                run["throughput_rps"],
            )
    if not costs:
        return runs
    derived = pd.DataFrame.from_dict(costs, orient="index")
    filled = runs.fillna({column: derived[column] for column in NETWORK_COSTS})
    filled.update(derived[is_wrong[derived.index]])
    return filled.copy()  # As one block: pandas warns of many.


@lru_cache(maxsize=100_000)  # The most runs in a suite. A report reads its runs many times.
def _costs(
    folder: Path, run_id: str, digest: str, window: tuple[float, float], throughput_rps: float
) -> dict[str, float]:
    counters = to_pandas(read_table(table_path(folder, "counters", run_id), folder, digest))
    return role_costs(usage_by_role(counters, *window), throughput_rps)
