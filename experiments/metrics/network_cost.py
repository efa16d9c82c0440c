"""Computes how many bytes and messages the hosts send over the network per request.

Replies count. Requests do not, because clients send them, and neither do messages within a host.
"""

import pandas as pd

from experiments.schema.measures import quotient

NETWORK_COSTS = (
    "bytes_per_request", "bytes_per_request_leader_host",
    "messages_per_request", "messages_per_request_leader_host",
)  # fmt: skip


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
