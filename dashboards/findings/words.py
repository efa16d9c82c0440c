"""Describes points, their hosts and comparisons in words."""

import math
from collections.abc import Iterable
from html import unescape

import pandas as pd

from dashboards.findings.bottleneck import capacities
from dashboards.findings.comparison import Comparison, Row, protocols_of
from dashboards.style import theme
from experiments.results.statistics import REPEATS_FOR_CONFIDENCE, ratio


def names_of(comparison: Comparison) -> tuple[str, str]:
    """Return the display names of the slower and the faster protocol."""
    slower, faster = map(theme.protocol_name, protocols_of(comparison))
    return slower, faster


def times_of(comparison: Comparison) -> str:
    """Return the ratio of the throughputs of the faster and the slower protocol."""
    times = ratio(comparison.faster, comparison.slower, "throughput_rps")
    return theme.format_interval(times, "times")


def at_least(comparison: Comparison) -> str:
    """Return a lower bound of the ratio of throughputs, such as "at least 2.4 times"."""
    low = ratio(comparison.faster, comparison.slower, "throughput_rps").low
    steps = 10 if low >= 1.1 else 100
    return f"at least {math.floor(steps * low) / steps:g} times"


def each_of(points: Iterable[Row], measure: str, unit: str) -> str:
    """Return a measure of points, such as "2.00 ms with S-Paxos and 4.00 ms with X"."""
    texts = {
        theme.protocol_name(each["protocol"]): theme.measured(each, measure, unit)
        for each in points
    }
    if len({*texts.values()}) == 1 < len(texts):
        return f"{next(iter(texts.values()))} with each protocol"
    return listed(f"{text} with {name}" for name, text in texts.items())


def settings_of(comparison: Comparison) -> str:
    """Return the settings that distinguish this comparison from others."""
    return unescape(comparison.curves[0].settings)


def listed(words: Iterable[str]) -> str:
    """Join words by commas and "and"."""
    *others, last = words
    return f"{', '.join(others)} and {last}" if others else last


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
    timeout = f"a silent leader is replaced after {point['suspect_timeout_ms']:g} ms"
    sized = "records" if point["service"] == "kv" else "requests"
    load = f"{sized} of {point['request_bytes']:,} bytes"
    return (
        "; ".join(
            [
                hosts_of(point, replicas),
                load,
                *([timeout] if point["faults"] else []),
                how_often(point, repeats),
            ]
        )
        + "."
    )


def how_often(point: Row, repeats: Iterable[int]) -> str:
    """Say how often points like this one were repeated, and what their intervals mean."""
    fewest, most = min(repeats), max(repeats)
    if most == 1:
        return "measured once, so there are no error bars"
    often = f"{most} repeats" if fewest == most else f"{fewest} to {most} repeats"
    has_confidence = most >= REPEATS_FOR_CONFIDENCE or point.get("precision", 0) > 0
    interval = "95% confidence interval" if has_confidence else "range"
    return f"{often}, with their {interval} in parentheses"


def hosts_of(point: Row, replicas: Iterable[int] = ()) -> str:
    """Describe the hosts of a point. `replicas` are as for `conditions_of`."""
    numbers = {*replicas} or {point["replicas"]}
    number = " to ".join(map(str, sorted({min(numbers), max(numbers)})))
    hosts = "host" if numbers == {1} else "hosts"
    is_simulated = point["backend"] == "simulation"
    where = f"{number} simulated {hosts}" if is_simulated else f"{number} {hosts} on Ray"
    has = capacities(point)
    limits = [
        f"{has[key]:,g} {unit}"
        for key, unit in (("cpu_cores", "CPU"), ("network_mbit_s_out", "Mbit/s"))
        if math.isfinite(has[key])
    ]
    if point["disk_mb_s"] and point["crash_model"] == "full":
        limits.append(f"a disk of {point['disk_mb_s']:,g} MB/s")
    return f"{where} with {listed(limits)}" if limits else f"{where} without limits"
