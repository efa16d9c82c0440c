"""Names the bottlenecks of the first release's runs, which stored only their mean usage."""

import math
from typing import Any

import numpy as np
import pandas as pd

from experiments.metrics.bottlenecks.detection import limited_by
from experiments.metrics.bottlenecks.evidence import (
    EVIDENCE,
    busiest_resource_columns,
    utilizations_of,
)
from experiments.metrics.bottlenecks.host_resources import capacities
from experiments.metrics.host_usage import USAGE
from experiments.model.capacity import batch_settings, open_batches
from experiments.schema.bottleneck import Cause
from experiments.schema.rows import Run, as_run, cell, runs_in
from experiments.suite.run_config import config_of


def with_bottlenecks(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs with `limited_by` and its evidence, which older results do not store."""
    stored = runs.reindex(columns=["limited_by", "busiest_resource", *EVIDENCE])
    older = runs[stored["limited_by"].isna()]
    if older.empty:
        return runs
    rows = []
    for run in runs_in(older):
        evidence = _estimated_evidence(run)
        rows.append({"limited_by": limited_by(as_run({**run, **evidence})).value, **evidence})
    all_limits = pd.concat([stored.drop(older.index), pd.DataFrame(rows, older.index)])
    return runs.assign(**all_limits.astype({"limited_by": str, "busiest_resource": str}))


def _estimated_evidence(run: Run) -> dict[str, Any]:
    """Estimate `evidence` from the mean usage in a run's row."""
    config = config_of(run)
    host_kinds = ["leader_host", "other_hosts"] if config.replicas > 1 else ["leader_host"]
    usage = {}
    for key in USAGE:
        usage[key] = np.array([cell(run, f"{key}_{kind}") for kind in host_kinds], float)
    utilizations = utilizations_of(usage, capacities(run))
    machine_share = math.nan
    if not config.is_modelled:
        actors_per_host = 2 if batch_settings(config).disseminates else 1
        utilizations[Cause.CPU] = usage["cpu_cores"] / actors_per_host
        host_cores = run["cpu_us_per_request"] * run["throughput_rps"] / 1e6
        client_cores = run["cpu_cores_busiest_client_actor"] * config.client_actors
        if run["nodes"] == 1:
            machine_share = (host_cores + client_cores) / run["cores"] + run["background_cpu_share"]
    requests_per_batch, batches = open_batches(config)  # The first is negative if it is unknown.
    requests_in_window = requests_per_batch * batches
    has_backlog = 0 < requests_in_window < run["in_flight"]
    return {
        **busiest_resource_columns(utilizations, [kind == "leader_host" for kind in host_kinds]),
        "batch_loss_share": 1 - run["throughput_rps"] / run["capacity_rps"],
        "backlog_share": run["window_full_share"] if has_backlog else 0.0,
        "machine_share": machine_share,
        "client_link_share": math.nan,
        "batch_bytes_mean": math.nan,
    }
