"""Describes the conditions under which points were measured: their hosts, timeouts and repeats.

A *point* is one combination of settings, and its *repeats* are its runs. The hosts of the replicas
are of three kinds: *simulated*, *real* processes on Ray, or *modelled*, which are real processes
whose messages are delayed as if there were a network delay, or a limited link, CPU or disk.
"""

import math
from collections.abc import Iterator, Sequence

import pandas as pd

from dashboards.findings.words import with_value
from dashboards.plots.curves import varying_settings
from dashboards.style.phrases import count, either, kind_of_intervals, span, values
from experiments.analysis.fault_words import only_slows
from experiments.analysis.wording import sentences
from experiments.results.host_resources import has_real_hosts, own_capacities
from experiments.results.host_usage import has_single_leader
from experiments.results.rows import Point, RunOrPoint, points_in
from experiments.results.variants import Variant
from experiments.results.word_lists import listed
from experiments.suite.run_config import config_of

_UNITS = {
    "link": "{} Mbit/s",
    "uplink": "{} Mbit/s up",
    "downlink": "{} Mbit/s down",
    "disk": "a disk of {} MB/s",
}
"""How the amount of each resource other than the cores is written."""


def conditions(points: pd.DataFrame) -> str:
    """Describe the hosts and repeats of points. Return "" if the points had different hosts."""
    host_settings = ["backend", "modelled_cores", "egress_mbit_s", "request_bytes"]
    return "" if varying_settings(points, host_settings) else conditions_of(points_in(points))


def conditions_of(points: Sequence[Point], about: str = "") -> str:
    """Describe the hosts of some points, and how they ran.

    `about` is the end of the first sentence, with its leading punctuation. By default, it gives the
    size of the requests if all points have the same.
    """
    sizes = {with_value(point, "request_bytes") for point in points}
    if not about and len(sizes) == 1:
        about = f", with {sizes.pop()}"
    hosts = f"Measured on {hosts_of(*points)}{about}."
    return sentences(
        hosts, _machines_sentence(points), _timeouts_sentence(points), _repeats_sentence(points)
    )


def _is_modelled_on_ray(point: RunOrPoint) -> bool:
    """Return whether real processes ran a point, but a model gave its hosts their limits."""
    # A configuration needs a seed, which a point lacks because each of its runs has another one.
    if point["backend"] == "simulation":
        return False
    protocol = Variant.named(point["protocol"]).protocol
    return config_of({"seed": 0, **point, "protocol": protocol}).is_limited


def _machines_sentence(points: Sequence[Point]) -> str:
    """Return a sentence on where and how fast modelled hosts ran on Ray; "" for other hosts."""
    modelled = [point for point in points if _is_modelled_on_ray(point)]
    if not modelled:
        return ""
    subject = "They" if len(modelled) == len(points) else "The modelled hosts"
    nodes = modelled[0].get("nodes", 1)
    where = f"{nodes:.0f} Ray nodes" if nodes > 1 else "one machine"
    dilation = max(point["dilation"] for point in modelled)
    if dilation == 1:
        return f"{subject} ran as Ray actors on {where}."
    speed = f"{100 / dilation:.3g}% of real speed"
    return f"{subject} ran as Ray actors on {where}, at {speed}. Results are in modelled time."


def _timeouts_sentence(points: Sequence[Point]) -> str:
    """Return a sentence on how soon a failure is suspected; "" if no host failed."""
    points = [point for point in points if point["faults"] and not only_slows(point["faults"])]
    if not points:
        return ""
    timeouts_ms = values(point["suspect_timeout_ms"] for point in points)
    if all(map(has_single_leader, points)):
        return f"Followers suspect a silent leader after at least {timeouts_ms} ms."
    return f"Hosts suspect a silent peer after at least {timeouts_ms} ms."


def _repeats_sentence(points: Sequence[Point]) -> str:
    """Return a sentence on the number of repeats, and on what the intervals mean."""
    intervals = kind_of_intervals(pd.DataFrame(points))
    if not intervals:
        return "Each point was measured once, so there are no error bars."
    repeats = span([point["repeats"] for point in points])
    return f"Each value is the median of {repeats} repeats, with {intervals} in parentheses."


def hosts_of(*points: RunOrPoint) -> str:
    """Describe the hosts of some points, such as "3 simulated hosts (100 Mbit/s each)"."""
    replicas = [point["replicas"] for point in points]
    kinds = [_kind_of_hosts(point) for point in points]
    if set(kinds) == {"real"}:
        hosts = f"{count(replicas, 'host')} on Ray"
    else:
        hosts = count(replicas, f"{either(kinds)} host")
    limits = list(_limits_in_words(points))
    return f"{hosts} ({listed(limits)} each)" if limits else f"{hosts} without resource limits"


def _kind_of_hosts(point: RunOrPoint) -> str:
    if point["backend"] == "simulation":
        return "simulated"
    return "modelled" if _is_modelled_on_ray(point) else "real"


def _limits_in_words(points: Sequence[RunOrPoint]) -> Iterator[str]:
    """Yield a text for each resource that is limited at any of the points, such as "4 cores"."""
    amounts = pd.DataFrame([_resources_of(point) for point in points])
    if amounts["uplink"].equals(amounts["downlink"]):
        amounts = amounts.drop(columns="downlink").rename(columns={"uplink": "link"})
    for resource in amounts.columns:
        limited = amounts.loc[amounts[resource] < math.inf, resource]
        if limited.empty:
            continue
        if resource == "cores":
            text = count(limited, "core")
        else:
            text = _UNITS[resource].format(values(limited))
        yield text if len(limited) == len(amounts) else f"{text} or no limit"


def _resources_of(point: RunOrPoint) -> dict[str, float]:
    """Return how much each host of a point has of each resource; inf if there is no limit."""
    cores, uplink, downlink = own_capacities(point).values()
    if math.isfinite(cores) and has_real_hosts(point):
        cores = point["host_cores"]  # All cores of a real host, including those that Ray uses.
    disk_mb_s = math.inf
    if point["crash_model"] == "full" and point["disk_mb_s"]:
        disk_mb_s = point["disk_mb_s"]
    return {"cores": cores, "uplink": uplink, "downlink": downlink, "disk": disk_mb_s}
