"""Describes points, their hosts and comparisons in words."""

import math
from collections import Counter
from collections.abc import Sequence
from html import unescape

import pandas as pd

from dashboards.findings.comparison import VARIED, Comparison, protocols_of
from dashboards.plots.curves import split_into_curves, varying_settings
from dashboards.style import theme
from dashboards.style.markup import listed
from dashboards.style.phrases import count, either, kind_of_intervals, span, values
from dashboards.style.setting_labels import sized_item
from experiments.analysis.fault_words import only_slows
from experiments.results.estimate import SAME_SHARE, Contrast, contrast, in_words, leading, ranked
from experiments.results.guarantees import given_up
from experiments.results.limits import Row, better_options, own_capacities
from experiments.results.statistics import has_single_leader
from experiments.suite.run_config import config_of

SAME, UNCLEAR = "About the same", "The difference may be noise"

_LIMITS = {"link": "{} Mbit/s", "uplink": "{} Mbit/s up", "downlink": "{} Mbit/s down"}
_LIMITS |= {"cores": "{}", "disk": "a disk of {} MB/s"}


def names_of(comparison: Comparison) -> tuple[str, str]:
    """Return the display names of the slower and the faster protocol."""
    slower, faster = map(theme.protocol_name, protocols_of(comparison))
    return slower, faster


def with_value(point: Row, key: str) -> str:
    """Return the value of one of `VARIED` to follow "with", such as "records of 1,000 bytes"."""
    if key == "request_bytes":
        return f"{sized_item([point['service']])}s of {point[key]:,} bytes"
    return f"{point[key]:,.10g} {VARIED[key].removesuffix('s') if point[key] == 1 else VARIED[key]}"


def name_of(point: Row) -> str:
    """Return the name that `with_names` has given a point, or else that of its protocol."""
    return str(point.get("name") or theme.protocol_name(point["protocol"]))


def with_names(points: pd.DataFrame) -> list[Row]:
    """Return points with a `name`: their protocol, and the settings that distinguish them."""
    curves = split_into_curves(points, "protocol")
    counts = Counter(curve.protocol for curve in curves)
    named: list[Row] = []
    for curve in curves:
        point, name = curve.records[0], theme.protocol_name(curve.protocol)
        settings = unescape(curve.settings)
        if settings and (counts[curve.protocol] > 1 or settings != point["case"]):
            name = f"{name[:-1]}; {settings})" if name.endswith(")") else f"{name} ({settings})"
        named.append({**point, "name": name})
    return named


def each_of(points: Sequence[Row], measure: str) -> str:
    """Return a measure of a few points, such as "2.00 ms with S-Paxos and 4.00 ms with X"."""
    names: dict[str, list[str]] = {}
    for point in points:
        names.setdefault(in_words(point, measure), []).append(name_of(point))
    if len(names) == 1 < len(points):
        is_by_protocol = len({point["protocol"] for point in points}) == len(points)
        return f"{min(names)} {'with each protocol' if is_by_protocol else 'in each case'}"
    return listed(f"{text} with {' or '.join(whose)}" for text, whose in names.items())


def range_of(points: Sequence[Row], measure: str) -> str:
    """Return a measure of points, the best first. Of more than two, only the best and the worst."""
    ordered = ranked(points, measure)
    ends = ordered[0], ordered[-1]
    if len(points) <= 2 or len({in_words(each, measure) for each in ends}) == 1:
        return each_of(ordered, measure)
    return f"between {each_of(ends, measure)}"


def best_in_words(points: Sequence[Row], measure: str) -> str:
    """Return which points tie for the best value of a measure; "" if one is clearly ahead."""
    best, *tied = leading(points, measure)
    is_noise = any(contrast(best, each, measure).verdict == "unclear" for each in tied)
    if tied and len(points) == 2:
        return UNCLEAR if is_noise else SAME
    within = "within their noise" if is_noise else f"within {SAME_SHARE:.0%}"
    if len(tied) > 1:
        return f"{len(tied) + 1} of {len(points)} tie for the best, {within}"
    return f"{name_of(best)} and {name_of(tied[0])} tie, {within}" if tied else ""


def lowest_in_words(points: Sequence[Row], measure: str) -> str:
    """Return which of at least two points has the lowest latency, and by how much."""
    if tie := best_in_words(points, measure):
        return f"{tie} latency" if tie == SAME else tie
    best, second, *others = ranked(points, measure)
    if not (share := 1 - 1 / contrast(best, second, measure).times.value) > 0:
        return f"{name_of(second)} is overloaded"
    return f"{name_of(best)} has {share:.0%} lower latency" + " than the next best" * bool(others)


def other_options(*points: Row) -> str:
    """Return a sentence for each peak that holds only for the default options of its protocol."""
    return " ".join(
        f"That is with the default options of {name_of(point)}: {options} has a higher peak."
        for point in points
        if (options := better_options(point))
    )


def price_of(gain: Contrast) -> str:
    """Return which guarantees a clear gain in throughput costs, to follow it; "" if none."""
    lost = given_up(gain.better, gain.worse) if gain.verdict == "ahead" else ""
    return lost and f", but {lost}"


def settings_of(comparison: Comparison) -> str:
    """Return the settings that distinguish this comparison from others."""
    return unescape(comparison.curves[0].settings)


def conditions(points: pd.DataFrame) -> str:
    """Describe the hosts and repeats of points. Return "" if the points had different hosts."""
    hosts = ["backend", "modelled_cores", "egress_mbit_s", "request_bytes"]
    return "" if varying_settings(points, hosts) else conditions_of(points.to_dict("records"))


def conditions_of(points: Sequence[Row], about: str = "") -> str:
    """Describe the hosts of the first of some points, and how all ran.

    `about` replaces the size of requests.
    """
    point = points[0]
    hosts = hosts_of(*points)
    sizes = {with_value(each, "request_bytes") for each in points}
    about = about or (f", with {min(sizes)}" if len(sizes) == 1 else "")
    text = f"Measured on {hosts}{about}.{_real_machines(point, max(e['dilation'] for e in points))}"
    if point["faults"] and not only_slows(point["faults"]):
        is_led = all(map(has_single_leader, points))
        who = "Followers suspect a silent leader" if is_led else "Hosts suspect a silent peer"
        text += f" {who} after at least {values(e['suspect_timeout_ms'] for e in points)} ms."
    if not (kind := kind_of_intervals(pd.DataFrame(points))):
        return f"{text} Each point was measured once, so there are no error bars."
    often = span([each["repeats"] for each in points])
    return f"{text} Each value is the median of {often} repeats, with {kind} in parentheses."


def _is_modelled_on_ray(point: Row) -> bool:
    """Return whether real processes ran a point, but a model gave its hosts their limits."""
    return bool(point["backend"] != "simulation" and config_of({"seed": 0, **point}).is_limited)


def _real_machines(point: Row, dilation: float) -> str:
    """Return a space and a sentence on where and how fast modelled hosts ran; "" for others."""
    if not _is_modelled_on_ray(point):
        return ""
    nodes = point.get("nodes", 1)
    where = f"{nodes:.0f} Ray nodes" if nodes > 1 else "one machine"
    if dilation == 1:
        return f" They ran as Ray actors on {where}."
    speed = f"{100 / dilation:.3g}% of real speed"
    return f" They ran as Ray actors on {where}, at {speed}. Results are in modelled time."


def hosts_of(*points: Row) -> str:
    """Describe the hosts of one or several runs or points."""
    kinds = (
        "simulated" if e["backend"] == "simulation" else "modelled" * _is_modelled_on_ray(e)
        for e in points
    )
    kind, replicas = either(each or "real" for each in kinds), [each["replicas"] for each in points]
    hosts = count(replicas, f"{kind} host".removeprefix("real ")) + " on Ray" * (kind == "real")
    has = pd.DataFrame(map(_limits_of, points))
    if has["uplink"].equals(has["downlink"]):
        has = has.drop(columns="downlink").rename(columns={"uplink": "link"})
    limits = [
        _LIMITS[str(key)].format(count(known, "core") if key == "cores" else values(known))
        + " or no limit" * (len(known) < len(column))
        for key, column in has.items()
        if len(known := column[column < math.inf])
    ]
    return f"{hosts} ({listed(limits)} each)" if limits else f"{hosts} without resource limits"


def _limits_of(point: Row) -> dict[str, float]:
    cores, uplink, downlink = own_capacities(point).values()
    if math.isfinite(cores) and point.get("host_cores", math.nan) > 0:
        cores = point["host_cores"]  # With the share of Ray.
    disk = point["disk_mb_s"] * (point["crash_model"] == "full") or math.inf
    return {"cores": cores, "uplink": uplink, "downlink": downlink, "disk": disk}
