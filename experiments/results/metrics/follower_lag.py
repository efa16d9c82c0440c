"""Measures whether the slowest replica kept up with the others in the measurement window."""

import math

import pandas as pd

from experiments.results.metrics.measurement_window import in_window, sums_in_window
from experiments.results.model.capacity import open_batches
from experiments.suite.run_config import RunConfig


def follower_lag_share(config: RunConfig, counters: pd.DataFrame, hosts: pd.DataFrame) -> float:
    """Return by which share the slowest replica fell short; nan if that is not measured.

    `hosts` is the `usage_by_host` of the run.
    """
    if "written_bytes" in counters:  # Only the clients of a real system count these.
        samples = in_window(counters, config.warmup_s, config.duration_s)
        return _by_traffic(config, hosts, float(samples["written_bytes"].sum()))
    has_own_nodes = "own_node" in counters and counters["own_node"].min() > 0
    may_be_unequal = config.slow_hosts or (has_own_nodes and not config.is_limited)
    is_comparable = "batches_executed" in counters and config.group_size == config.replicas
    return _by_execution(config, counters) if may_be_unequal and is_comparable else math.nan


def _by_execution(config: RunConfig, counters: pd.DataFrame) -> float:
    """Return how many fewer batches the slowest replica executed, beyond those under way."""
    replicas = counters[counters["role"] == "replica"]
    span = config.warmup_s, config.duration_s
    sums = sums_in_window(replicas, *span, by="host", columns=["batches_executed"])
    executed = sums["batches_executed"]
    if not executed.max() > 0:
        return math.nan
    # Each open batch has the request of at least one client.
    under_way = min(open_batches(config)[1], config.clients)
    return max(0.0, float(1 - (executed.min() + under_way) / executed.max()))


def _by_traffic(config: RunConfig, hosts: pd.DataFrame, written_bytes: float) -> float:
    """Return how much less the slowest follower of a real system received than it needed.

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
