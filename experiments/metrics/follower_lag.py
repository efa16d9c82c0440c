"""Measures whether the slowest replica kept up with the others in the measurement window."""

import math

import numpy as np
import pandas as pd

from experiments.metrics.measurement_window import in_window, sums_in_window
from experiments.model.capacity import open_batches
from experiments.suite.run_config import RunConfig


def follower_lag_share(config: RunConfig, counters: pd.DataFrame, hosts: pd.DataFrame) -> float:
    """Return the slowest replica's shortfall as a share; nan if that is not measured.

    `hosts` is the `usage_by_role` of the run.
    """
    if "written_bytes" in counters:  # Only an external system's clients count these.
        samples = in_window(counters, config.warmup_s, config.duration_s)
        return _by_traffic(config, hosts, float(samples["written_bytes"].sum()))
    has_own_nodes = "own_node" in counters and counters["own_node"].min() > 0
    has_real_limits = config.soft_quota_cores or (has_own_nodes and not config.is_modelled)
    may_be_unequal = config.slow_hosts or has_real_limits
    if not (may_be_unequal and "batches_executed" in counters):
        return math.nan
    replicas = counters[counters["role"] == "replica"]
    if config.group_size < config.replicas:  # The hosts execute different groups.
        return _by_acknowledgements(config, replicas)
    # A replica acknowledges only what it has executed, so both are lower bounds on the same lag.
    # Execution is the sharper one in short runs, and the only one without the shared log.
    return float(np.fmax(_by_acknowledgements(config, replicas), _by_execution(config, replicas)))


def _by_acknowledgements(config: RunConfig, replicas: pd.DataFrame) -> float:
    """Return the growth of the unacknowledged instances, as a share of the decided ones.

    Acknowledgements arrive in bursts. So the growth counts from the highest lag in the window's
    first quarter to the lowest lag in its last quarter. It counts only beyond the open batches and
    one heartbeat interval of decisions, because even a prompt follower's report can be that old.
    """
    quarter_s = config.duration_s / 4
    unreported_share = config.heartbeat_interval_ms / 1e3 / (2 * quarter_s)
    if "unacknowledged_instances" not in replicas or unreported_share >= 1:
        return math.nan
    first, middle, last = (
        in_window(replicas, config.warmup_s + start * quarter_s, length * quarter_s).groupby("host")
        for start, length in ((0, 1), (1, 2), (3, 1))
    )
    growth = last["unacknowledged_instances"].min() - first["unacknowledged_instances"].max()
    decided = middle["instances_decided"].sum()
    shares = (growth - _batches_under_way(config)) / decided[decided > 0] - unreported_share
    return float(shares.clip(0, 1).max())


def _by_execution(config: RunConfig, replicas: pd.DataFrame) -> float:
    """Return how many fewer batches the slowest replica executed, beyond those in flight."""
    span = config.warmup_s, config.duration_s
    sums = sums_in_window(replicas, *span, by="host", columns=["batches_executed"])
    executed = sums["batches_executed"]
    if not executed.max() > 0:
        return math.nan
    return max(0.0, float(1 - (executed.min() + _batches_under_way(config)) / executed.max()))


def _batches_under_way(config: RunConfig) -> float:
    """Return how many batches can be open. Each has the request of at least one client."""
    return min(open_batches(config)[1], config.clients)


def _by_traffic(config: RunConfig, hosts: pd.DataFrame, written_bytes: float) -> float:
    """Return how much less an external system's slowest follower received than it needed.

    It needs the written values, and as much as the fastest follower. nan if even that one received
    hardly any: the system may compress values, or not replicate them.
    """
    received_mbit_s = hosts.loc[~hosts["leads"], "network_mbit_s_in"]
    written_mbit_s = written_bytes * 8e-6 / config.duration_s
    replicates_values = received_mbit_s.max() > 0.1 * written_mbit_s > 0
    if not replicates_values:
        return math.nan
    needed_mbit_s = max(received_mbit_s.max(), written_mbit_s)
    return float(1 - received_mbit_s.min() / needed_mbit_s)
