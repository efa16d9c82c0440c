"""Derives the network cost per request from the counters of runs that were stored without it."""

from contextlib import suppress
from functools import lru_cache
from pathlib import Path

import pandas as pd

from experiments.results.metrics.host_usage import usage_by_host
from experiments.results.metrics.measurement_window import measured_window
from experiments.results.metrics.network_cost import NETWORK_COSTS, network_costs
from experiments.results.rows import runs_in
from experiments.results.storage.table_files import ResultsError, read_table, to_pandas
from experiments.results.storage.table_list import digests_of, table_path


def with_network_costs(runs: pd.DataFrame, folder: Path) -> pd.DataFrame:
    """Return runs with their `NETWORK_COSTS`. They stay nan if the counters cannot be read."""
    lacking = runs[runs["bytes_per_request"].isna() & (runs["throughput_rps"] > 0)]
    costs = {}
    for index, run in zip(lacking.index, runs_in(lacking), strict=True):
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
    return filled.copy()  # As one block: pandas warns of many.


@lru_cache(maxsize=100_000)  # The most runs in a suite. A report reads its runs many times.
def _costs(
    folder: Path, run_id: str, digest: str, window: tuple[float, float], throughput_rps: float
) -> dict[str, float]:
    counters = to_pandas(read_table(table_path(folder, "counters", run_id), folder, digest))
    return network_costs(usage_by_host(counters, *window), throughput_rps)
