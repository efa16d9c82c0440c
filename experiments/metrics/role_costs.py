"""Computes what the leader's host and the other hosts used, per second and per request."""

import pandas as pd

from experiments.metrics.host_usage import USAGE
from experiments.metrics.network_cost import network_costs
from experiments.schema.measures import quotient


def role_costs(hosts: pd.DataFrame, throughput_rps: float) -> dict[str, float]:
    """Return the CPU and network columns of a run from its `usage_by_role`."""
    leader = hosts[hosts["leads"]].mean()
    mean_follower = hosts[~hosts["leads"]].mean()
    us_per_core = quotient(1e6, throughput_rps)  # What one busy core spends per request.
    return {
        "cpu_us_per_request": float(hosts["cpu_cores"].sum(min_count=1)) * us_per_core,
        "cpu_us_per_request_leader_host": float(leader["cpu_cores"]) * us_per_core,
        "cpu_us_per_request_other_hosts": float(mean_follower["cpu_cores"]) * us_per_core,
        **network_costs(hosts, throughput_rps),
        **{f"{column}_leader_host": float(leader[column]) for column in USAGE},
        **{f"{column}_other_hosts": float(mean_follower[column]) for column in USAGE},
    }
