"""How much CPU and bandwidth each host of a run has, whether modelled or real.

A modelled host's limits are settings of the run. A real host's are recorded in the
columns `host_cores` and `link_mbit_s`, and in the two columns of its surveyed link.
"""

import math
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from actors.protocols.config import CPU_COSTS, MODELLED_LIMITS
from experiments.schema.bottleneck import Cause
from experiments.schema.measures import SURVEYED_DOWNLINK, SURVEYED_UPLINK
from experiments.schema.rows import RunOrPoint, cell, is_external

RAY_CORES = 0.05
"""The cores that Ray is assumed to use on a real host, if the run did not measure `ray_cores`."""


class Resource(NamedTuple):
    """A resource that a host can have a limited amount of."""

    name: Cause
    setting: str
    """The setting with the limit. 0 means unlimited."""


RESOURCE_OF_USAGE: Mapping[str, Resource] = {
    "cpu_cores": Resource(Cause.CPU, "modelled_cores"),
    "network_mbit_s_out": Resource(Cause.UPLINK, "egress_mbit_s"),
    "network_mbit_s_in": Resource(Cause.DOWNLINK, "ingress_mbit_s"),
}
"""Resources by their column in the table that `usage_by_host` returns."""


def capacities(row: RunOrPoint) -> dict[str, float]:
    """Return how much a host has of each of `RESOURCE_OF_USAGE`; inf if there is no limit.

    A modelled limit takes precedence over a real one.
    """
    # `modelled_cores` limits only modelled CPU.
    models_cpu = any(cell(row, key) for key in CPU_COSTS)
    modelled_cores = row["modelled_cores"] if models_cpu else 0
    # Beside a modelled link or disk, only a soft quota limits the CPU.
    real_cores = _usable_cores(row) if has_own_resources(row) else row["soft_quota_cores"]
    stated_mbit_s = row.get("link_mbit_s", math.nan)
    uplink_mbit_s = float(np.fmin(stated_mbit_s, row.get(SURVEYED_UPLINK, math.nan)))
    downlink_mbit_s = float(np.fmin(stated_mbit_s, row.get(SURVEYED_DOWNLINK, math.nan)))
    return {
        "cpu_cores": _first_limit(modelled_cores, real_cores),
        "network_mbit_s_out": _first_limit(row["egress_mbit_s"], uplink_mbit_s),
        "network_mbit_s_in": _first_limit(row["ingress_mbit_s"], downlink_mbit_s),
    }


def _usable_cores(row: RunOrPoint) -> float:
    """Return a real host's cores, less Ray's overhead."""
    host_cores = row.get("host_cores", math.nan)
    if row.get("ray_cores", math.nan) < host_cores:
        return host_cores - row["ray_cores"]
    # However small a host is, at least half of it is assumed to be available.
    return max(host_cores - RAY_CORES, host_cores / 2)


def _first_limit(*limits: float) -> float:
    """Return the first limit that is set, or inf. Neither 0 nor nan is a limit."""
    return next((limit for limit in limits if limit > 0), math.inf)


def own_capacities(row: RunOrPoint) -> dict[str, float]:
    """Return the `capacities` of a host, without the cores of a machine that real hosts share."""
    available = capacities(row)
    if is_external(row) and not is_isolated(row):
        available["cpu_cores"] = math.inf
    return available


def limits_of(row: RunOrPoint) -> dict[str, float]:
    """Return the capacity of each resource that is limited on a host. There may be none."""
    return {
        resource: capacity
        for resource, capacity in own_capacities(row).items()
        if math.isfinite(capacity)
    }


def has_own_resources(row: RunOrPoint) -> bool:
    """Return whether the hosts of a run or a point are limited by their Ray nodes' cores and links.

    That holds for an external system, and for a protocol whose unmodelled hosts have their own
    nodes, cores or soft quotas.
    """
    if is_external(row):
        return True
    is_measured = row.get("host_cores", math.nan) > 0
    return is_measured and is_isolated(row) and not any(map(row.get, MODELLED_LIMITS))


def is_isolated(row: RunOrPoint) -> bool:
    """Return whether each host had its own node, cores or quota. Older results show a link."""
    has_node = row.get("own_node", math.nan) > 0 or row.get("link_mbit_s", math.nan) > 0
    return bool(has_node or row["cores_per_host"] or row["soft_quota_cores"])
