"""Computes what a resource of the busiest host is spent on, such as the leader's CPU.

Each use is the difference between the cost per request with and without it.
"""

from enum import StrEnum

from msgspec.structs import replace

from experiments.model.capacity import UsagePerRequest, busiest_cpu_s, usage_per_host
from experiments.schema.bottleneck import Cause
from experiments.suite.run_config import RunConfig


class Use(StrEnum):
    """What a resource is spent on."""

    CLIENTS = "clients"
    REPLICATION = "replication"
    EXECUTION = "execution"
    WRITING = "writing"
    SYNCING = "syncing"


def spending(config: RunConfig, resource: Cause) -> dict[str, float]:
    """Return the share of each `Use` of a resource, the largest first; empty for another cause."""
    total = _cost(config, resource)
    if not total:
        return {}
    if resource is Cause.DISK:
        writing = _cost(replace(config, disk_sync_ms=0.0), resource)
        costs = {Use.WRITING: writing, Use.SYNCING: total - writing}
    else:
        without_messages = _cost(config, resource, between_hosts=False)
        without_execution = replace(config, cpu_us_per_executed_request=0.0)
        of_clients = _cost(without_execution, resource, between_hosts=False)
        costs = {
            Use.CLIENTS: of_clients,
            Use.EXECUTION: without_messages - of_clients,
            Use.REPLICATION: total - without_messages,
        }
    largest_first = sorted(costs, key=costs.__getitem__, reverse=True)
    return {use.value: costs[use] / total for use in largest_first if costs[use] > 0}


def cpu_share(config: RunConfig, throughput_rps: float) -> float:
    """Return the utilization of the busiest CPU at a throughput."""
    return throughput_rps * busiest_cpu_s(config) / config.modelled_cores


def _cost(config: RunConfig, resource: Cause, *, between_hosts: bool = True) -> float:
    """Return a request's use of a resource at the bottleneck host."""

    def of_resource(usage: UsagePerRequest) -> float:
        by_resource = {
            Cause.UPLINK: usage.bytes_out,
            Cause.DOWNLINK: usage.bytes_in,
            Cause.CPU: usage.cpu_s,
            Cause.EXECUTION: usage.execution_s,
            Cause.DISK: usage.disk_s,
        }
        return by_resource.get(resource, 0.0)

    in_full = usage_per_host(config)
    busiest = max(in_full, key=lambda place: of_resource(in_full[place]))
    counted = in_full if between_hosts else usage_per_host(config, between_hosts=False)
    return of_resource(counted[busiest])
