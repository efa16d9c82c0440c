"""Computes what the leader's host and the other hosts used, per second and per request.

Replies count as traffic. Requests do not, because clients send them, and neither do messages within
a host.
"""

import pandas as pd

from experiments.metrics.host_usage import USAGE
from experiments.schema.measures import quotient

NETWORK_COSTS = (
    "bytes_per_request", "bytes_per_request_leader_host",
    "messages_per_request", "messages_per_request_leader_host",
)  # fmt: skip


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


def network_costs(hosts: pd.DataFrame, throughput_rps: float) -> dict[str, float]:
    """Return the `NETWORK_COSTS` of a run from its `usage_by_role`; nan where none was counted."""
    sent_per_s = {
        "bytes_per_request": hosts["network_mbit_s_out"] * 1e6 / 8,
        "messages_per_request": hosts["messages_per_s_out"],
    }
    costs = {}
    for column, by_host in sent_per_s.items():
        answered_rps = throughput_rps if by_host.any() else 0.0
        costs[column] = quotient(float(by_host.sum()), answered_rps)
        leader = float(by_host[hosts["leads"]].mean())
        costs[f"{column}_leader_host"] = quotient(leader, answered_rps)
    return costs
