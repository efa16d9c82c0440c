"""Describes points, their hosts and comparisons in words."""

import math
from collections.abc import Iterable
from html import unescape

import pandas as pd

from dashboards.findings.bottleneck import capacities
from dashboards.findings.comparison import VARIED, Comparison, Row, protocols_of
from dashboards.style import theme
from dashboards.style.markup import listed
from dashboards.style.setting_labels import sized_item
from experiments.results.statistics import (
    REPEATS_FOR_CONFIDENCE,
    Interval,
    has_single_leader,
    ratio,
)
from experiments.suite.run_config import config_of


def names_of(comparison: Comparison) -> tuple[str, str]:
    """Return the display names of the slower and the faster protocol."""
    slower, faster = map(theme.protocol_name, protocols_of(comparison))
    return slower, faster


def times_of(comparison: Comparison) -> str:
    """Return the ratio of the throughputs of the faster and the slower protocol."""
    return format_times(ratio(comparison.faster, comparison.slower, "throughput_rps"))


def format_times(times: Interval) -> str:
    """Return a ratio, such as "2.5 times" or "2.51 times (2.44 to 2.58)".

    It has a third digit only if its interval needs one, or if it is below 2.
    """
    value, low, high = map(theme.format_significant, times)
    if {low, high} != {value}:
        upper = high if math.isfinite(times.high) else "\N{INFINITY}"
        return f"{value} times ({low} to {upper})"
    return f"{times.value:.1f} times" if 2 <= times.value < 10 else f"{value} times"


def with_value(point: Row, key: str) -> str:
    """Return the value of one of `VARIED` to follow "with", such as "records of 1,000 bytes"."""
    if key == "request_bytes":
        return f"{sized_item([point['service']])}s of {point[key]:,} bytes"
    return f"{point[key]:,.0f} {VARIED[key]}"


def at_least(comparison: Comparison) -> str:
    """Return a lower bound of the ratio of throughputs, such as "at least 2.4 times"."""
    return format_at_least(ratio(comparison.faster, comparison.slower, "throughput_rps"))


def format_at_least(times: Interval) -> str:
    """Return the lower end of a ratio, rounded down."""
    steps = 10 if times.low >= 1.1 else 100
    return f"at least {math.floor(steps * times.low) / steps:g} times"


def each_of(points: Iterable[Row], measure: str, unit: str) -> str:
    """Return a measure of points, such as "2.00 ms with S-Paxos and 4.00 ms with X"."""
    names: dict[str, list[str]] = {}
    for point in points:
        text = theme.measured(point, measure, unit)
        names.setdefault(text, []).append(theme.protocol_name(point["protocol"]))
    if len(names) == 1 < len(names[text]):
        return f"{text} with each protocol"
    return listed(f"{text} with {' or '.join(whose)}" for text, whose in names.items())


def settings_of(comparison: Comparison) -> str:
    """Return the settings that distinguish this comparison from others."""
    return unescape(comparison.curves[0].settings)


def conditions(points: pd.DataFrame) -> str:
    """Describe the hosts and repeats of points. Return "" if the points had different hosts."""
    hosts = points[["backend", "modelled_cores", "egress_mbit_s", "request_bytes"]]
    hosts = hosts.drop_duplicates()
    if len(hosts) != 1:
        return ""
    return conditions_of(points.iloc[0].to_dict(), points["repeats"], points["replicas"])


def conditions_of(point: Row, repeats: Iterable[int], replicas: Iterable[int] = ()) -> str:
    """Describe the hosts of a point, and how often points were repeated.

    `replicas` are the numbers of hosts of all points, if they differ.
    """
    text = f"Measured on {hosts_of(point, replicas)}, with {with_value(point, 'request_bytes')}."
    text += real_machines(point)
    if point["faults"]:
        is_led = has_single_leader(point)
        who = "Followers suspect a silent leader" if is_led else "Hosts suspect a silent peer"
        text += f" {who} after {point['suspect_timeout_ms']:,g} ms."
    return f"{text} {how_often(point, repeats)}"


def _is_modelled_on_ray(point: Row) -> bool:
    """Return whether real processes ran a point, but a model gave its hosts their limits."""
    return bool(point["backend"] != "simulation" and config_of({"seed": 0, **point}).is_limited)


def real_machines(point: Row) -> str:
    """Return a space and a sentence on where and how fast modelled hosts ran; "" for others."""
    if not _is_modelled_on_ray(point):
        return ""
    nodes, dilation = point.get("nodes", 1), point["dilation"]
    where = f"{nodes:.0f} Ray nodes" if nodes > 1 else "one machine"
    if dilation == 1:
        return f" They ran as Ray actors on {where}."
    speed = f"{100 / dilation:.3g}% of real speed"
    return f" They ran as Ray actors on {where}, at {speed}. Results are in modelled time."


def how_often(point: Row, repeats: Iterable[int]) -> str:
    """Return a sentence on how often points like this one ran, and what their intervals are."""
    fewest, most = min(repeats), max(repeats)
    if most == 1:
        return "Each point was measured once, so there are no error bars."
    often = f"{most}" if fewest == most else f"{fewest} to {most}"
    has_confidence = most >= REPEATS_FOR_CONFIDENCE or point.get("precision", 0) > 0
    interval = "95% confidence interval" if has_confidence else "range"
    return f"Values are medians of {often} repeats, with their {interval} in parentheses."


def kind_of_hosts(point: Row, noun: str = "hosts") -> str:
    """Return what the hosts of a point were, such as "simulated hosts"."""
    if point["backend"] == "simulation":
        return f"simulated {noun}"
    return f"modelled {noun}" if _is_modelled_on_ray(point) else f"{noun} on Ray"


def hosts_of(point: Row, replicas: Iterable[int] = ()) -> str:
    """Describe the hosts of a point. `replicas` are as for `conditions_of`."""
    numbers = {*replicas} or {point["replicas"]}
    number = " to ".join(map(str, sorted({min(numbers), max(numbers)})))
    where = f"{number} {kind_of_hosts(point, 'host' if numbers == {1} else 'hosts')}"
    has = capacities(point)
    cores, mbit_s = has["cpu_cores"], has["network_mbit_s_out"]
    if math.isfinite(cores) and point.get("host_cores", math.nan) > 0:
        cores = point["host_cores"]  # With the share of Ray.
    limits = [f"{cores:,g} {'core' if cores == 1 else 'cores'}"] if math.isfinite(cores) else []
    if math.isfinite(mbit_s):
        limits.append(f"{mbit_s:,g} Mbit/s")
    if point["disk_mb_s"] and point["crash_model"] == "full":
        limits.append(f"a disk of {point['disk_mb_s']:,g} MB/s")
    return f"{where} ({listed(limits)} each)" if limits else f"{where} without resource limits"
