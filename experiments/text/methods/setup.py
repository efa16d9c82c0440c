"""Describes the hosts of some points, and where their clients were, for captions and methods."""

import math
from collections.abc import Iterator, Sequence

import pandas as pd

from actors.notation.formatting import counted_values, either, format_values, listed
from experiments.analysis.regions import Placement, place_in_regions
from experiments.metrics.bottlenecks.host_resources import has_own_resources, own_capacities
from experiments.schema.rows import RunOrPoint
from experiments.schema.variants import Variant
from experiments.suite.run_config import config_of
from experiments.text.places import place_name

BESIDE_HOST_0 = "beside host 0"

_UNITS = {
    "link": "{} Mbit/s",
    "uplink": "{} Mbit/s up",
    "downlink": "{} Mbit/s down",
}
"""The format of each resource amount, except cores and disk."""


def where_clients_were(points: Sequence[RunOrPoint]) -> str:
    """Return a phrase such as "in Ireland" or "beside host 0" that holds for all points; or ""."""
    deployments = {(point["regions"], point["client_actors"]) for point in points}
    hosts = max(point["replicas"] for point in points)
    phrases = {
        regions_of_clients(place_in_regions(regions, hosts, client_actors)) if regions else ""
        for regions, client_actors in deployments
    }
    if len(phrases) == 1:
        return phrases.pop()
    return BESIDE_HOST_0 if all(map(has_clients_beside_host_0, points)) else ""


def has_clients_beside_host_0(point: RunOrPoint) -> bool:
    """Return whether a point has regions and a single client actor, which is in the first one."""
    return bool(point["regions"]) and point["client_actors"] == 1


def regions_of_clients(places: Placement) -> str:
    """Return a phrase such as "in Ireland" or "spread evenly over all 5 regions"."""
    actors_by_region = pd.Series(places.client_actors).value_counts(sort=False)
    region_names = listed(map(place_name, actors_by_region.index))
    if len(actors_by_region) <= 1:
        return f"in {region_names}"
    if set(places.hosts) == set(places.client_actors):
        region_names = f"all {len(actors_by_region)} regions"
    if actors_by_region.nunique() == 1:
        return f"spread evenly over {region_names}"
    return f"spread over {region_names}"


def _is_modelled_on_ray(point: RunOrPoint) -> bool:
    """Return whether a point ran in real processes, but with modelled host limits."""
    if point["backend"] == "simulation":
        return False
    protocol = Variant.named(point["protocol"]).protocol
    # A configuration needs a seed, which a point lacks because its runs have different seeds.
    return config_of({"seed": 0, **point, "protocol": protocol}).is_modelled


def hosts_of(*points: RunOrPoint) -> str:
    """Describe the hosts of some points, such as "3 simulated hosts (100 Mbit/s each)"."""
    replicas = [point["replicas"] for point in points]
    kinds = [_kind_of_hosts(point) for point in points]
    if set(kinds) == {"real"}:
        hosts = f"{counted_values(replicas, 'host')} on Ray"
    else:
        hosts = counted_values(replicas, f"{either(kinds)} host")
    limits = list(_describe_limits(points))
    return f"{hosts} ({listed(limits)} each)" if limits else f"{hosts} without resource limits"


def _kind_of_hosts(point: RunOrPoint) -> str:
    if point["backend"] == "simulation":
        return "simulated"
    return "modelled" if _is_modelled_on_ray(point) else "real"


def _describe_limits(points: Sequence[RunOrPoint]) -> Iterator[str]:
    """Yield a text for each resource that is limited at any of the points, such as "4 cores"."""
    amounts = pd.DataFrame([_resources_of(point) for point in points])
    if amounts["uplink"].equals(amounts["downlink"]):
        amounts = amounts.drop(columns="downlink").rename(columns={"uplink": "link"})
    for resource in amounts.columns:
        limited = amounts.loc[amounts[resource] < math.inf, resource]
        if limited.empty:
            continue
        if resource == "cores":
            text = counted_values(limited, "core")
        else:
            text = _UNITS[resource].format(format_values(limited))
        yield text if len(limited) == len(amounts) else f"{text} or no limit"
    yield from _describe_disks(points)


def _describe_disks(points: Sequence[RunOrPoint]) -> Iterator[str]:
    """Yield a text such as "a disk of 125 MB/s with syncs of 1 ms", if any point models a disk."""
    with_disk = [
        point
        for point in points
        if point["crash_model"] == "full" and (point["disk_mb_s"] or point["disk_sync_ms"])
    ]
    if not with_disk:
        return
    text = "a disk" if len(with_disk) == len(points) else "in some runs a disk"
    disks = sorted({(point["disk_mb_s"], point["disk_sync_ms"]) for point in with_disk})
    rates, syncs_ms = zip(*disks, strict=True)
    if len(disks) == len({*rates}) * len({*syncs_ms}):  # Each rate goes with each sync.
        yield f"{text} {_disk_values(rates, syncs_ms)}"
    else:
        yield f"{text} {either(_disk_values([rate], [sync_ms]) for rate, sync_ms in disks)}"


def _disk_values(rates: Sequence[float], syncs_ms: Sequence[float]) -> str:
    parts = []
    if limited := [rate for rate in rates if rate]:
        amount = f"of {format_values(limited)} MB/s"
        parts.append(amount if all(rates) else f"{amount} or no limit")
    if any(syncs_ms):
        parts.append(f"with syncs of {format_values(syncs_ms)} ms")
    return " ".join(parts)


def _resources_of(point: RunOrPoint) -> dict[str, float]:
    """Return how much each host of a point has of each resource; inf if there is no limit."""
    available = own_capacities(point)
    cores = available["cpu_cores"]
    if math.isfinite(cores) and has_own_resources(point):
        cores = point["host_cores"]  # All cores of a real host, including those that Ray uses.
    return {
        "cores": cores,
        "uplink": available["network_mbit_s_out"],
        "downlink": available["network_mbit_s_in"],
    }
