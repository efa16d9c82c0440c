"""Finds facts beside the main one: when protocols are equal, and what a gain costs."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Any

import pandas as pd

from dashboards.findings.comparison import (
    LOADS,
    Comparison,
    common_values,
    compare_by_value,
    compare_curves,
    part_of,
    protocols_of,
    throughput_of,
)
from dashboards.findings.peaks import what_limited
from dashboards.findings.study import Fact
from dashboards.findings.words import (
    SAME,
    UNCLEAR,
    each_of,
    lowest_in_words,
    name_of,
    names_of,
    price_of,
    with_value,
)
from dashboards.plots.curves import Curve
from dashboards.plots.latency import with_most_hosts
from dashboards.style import theme
from dashboards.style.markup import listed
from dashboards.style.setting_labels import sized_item
from experiments.results.estimate import SAME_SHARE, contrast, leading
from experiments.results.limits import Row, is_peak
from experiments.results.measures import MEAN_LATENCY as LATENCY
from experiments.results.measures import THROUGHPUT
from experiments.results.offered_load import sustained_load

NO_PEAK = "Peak not reached"


def more_hosts(main: Comparison, comparisons: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare at the largest number of hosts, or at the smallest if hosts are on the axis."""
    if main.along == "replicas":
        other = next(compare_by_value(main), main)
    else:
        same = (each for each in comparisons if each.is_limited == main.is_limited)
        other = max(same, key=lambda each: int(each.slower["replicas"]))
    hosts = other.slower["replicas"]
    if hosts != main.slower["replicas"]:
        yield compared_fact(f"With {hosts} hosts", main, other, "replicas")


def fastest(points: pd.DataFrame) -> str:
    """Name the protocol with the highest throughput for each request size, with the most hosts.

    The text also names protocols that are about as fast.
    """
    item = sized_item(points["service"])
    choices = [
        f"{names} for {item}s of {listed(f'{size:,}' for size in sizes)} bytes"
        for names, sizes in _fastest_by_size(points).items()
    ]
    hosts, names = points["replicas"].max(), ", and ".join(choices)
    return names and f"With {hosts} hosts, the fastest protocol is {names}."


def _fastest_by_size(points: pd.DataFrame) -> dict[str, list[Any]]:
    most = with_most_hosts(points).dropna(subset=THROUGHPUT)
    sizes = defaultdict(list)
    for size, rows in most.groupby("request_bytes"):
        names = map(name_of, leading(rows.to_dict("records"), THROUGHPUT))
        sizes[" or ".join(dict.fromkeys(names))].append(size)
    return sizes


def choice(points: pd.DataFrame) -> Iterator[Fact]:
    """Name the fastest protocols, if there are more than two protocols."""
    if points["protocol"].nunique() > 2 and points["request_bytes"].nunique() > 1:
        winners = [*_fastest_by_size(points)]
        depends = f"Depends on the {sized_item(points['service'])} size"
        value = winners[0] if len(winners) == 1 else depends
        yield Fact("Highest throughput", value, fastest(points), {})


def equal_throughput(main: Comparison) -> Iterator[Fact]:
    """Compare latencies where both protocols have a point at about the same throughput."""
    slow, fast = map(_up_to_knee, (main.curves[0], main.curves[-1]))
    rates = [
        throughput_of(one)
        for one, other in product(slow, fast)
        if abs(throughput_of(one) / throughput_of(other) - 1) <= SAME_SHARE
    ]
    if not rates:
        return
    rate = max(rates)
    points = [
        min(
            (each for each in of if abs(rate / throughput_of(each) - 1) <= SAME_SHARE),
            key=lambda point: float(point[LATENCY]),
        )
        for of in (slow, fast)
    ]
    fact = _latency_fact(f"At about {theme.format_si(rate, 'requests/s')}", points, {})
    needed = [int(point["clients"]) for point in points]
    if main.along == "clients" and needed[0] != needed[1]:
        slower, faster = names_of(main)
        clients = f"{slower} needs {needed[0]:,} clients for this load, and {faster} {needed[1]:,}."
        fact = fact._replace(text=f"{fact.text} {clients}")
    yield fact


def _up_to_knee(curve: Curve) -> Sequence[Row]:
    """Return the points `_with_latency` up to the highest ratio of throughput and latency.

    Beyond it, further clients only wait, so the latency is as high as their number.
    """
    points = _with_latency(curve)
    power = [throughput_of(point) / float(point[LATENCY]) for point in points]
    return points[: power.index(max(power)) + 1] if points else []


def _with_latency(curve: Curve) -> Sequence[Row]:
    """Return the points whose latency counts.

    That of overloaded open-loop clients depends on the length of the run.
    """
    rows = curve.rows
    return rows[sustained_load(rows) & rows[LATENCY].notna()].to_dict("records")


def _is_ahead(main: Comparison, other: Comparison) -> bool:
    """Return whether the faster protocol of `main` is ahead in `other`, too."""
    return other.faster["protocol"] == main.faster["protocol"] and not other.is_equal


def before_gain(main: Comparison) -> Iterator[Fact]:
    """Compare at the highest load at which the faster protocol is not ahead yet."""
    if main.along not in LOADS or main.is_equal or main.slower["tuned"]:
        return
    # With the fewest clients, `least_load` reports the same as a latency.
    for other in [each for each in [*compare_by_value(main)][1:] if not _is_ahead(main, each)][-1:]:
        load = other.curves[0].records[-1][main.along]
        title = f"With up to {load:,.0f} {LOADS[main.along]}"
        yield _throughput_fact(title, main, other, main.along)


def least_load(main: Comparison) -> Iterator[Fact]:
    """Compare latencies with the fewest clients that use all hosts, and not only the leader's."""
    slow, fast = (
        {point["clients"]: point for point in _with_latency(curve)}
        for curve in (main.curves[0], main.curves[-1])
    )
    spread = [each for each in slow.keys() & fast.keys() if each >= main.slower["replicas"]]
    # The number of open-loop clients is no load.
    if main.along == "clients" and spread and not main.slower["arrival_rate_rps"]:
        few = min(spread)
        only = "" if is_peak(slow[few]) and is_peak(fast[few]) else "only "
        title = f"With {only}{few:,} clients"
        yield _latency_fact(title, [slow[few], fast[few]], {"clients": few})


def _latency_fact(title: str, points: Sequence[Row], settings: Mapping[str, Any]) -> Fact:
    found, value = contrast(points[0], points[1], LATENCY), lowest_in_words(points, LATENCY)
    lag_ms = max(point["lag_ms"] for point in points)  # This adds to the latency.
    if found.verdict == "ahead" and found.worse[LATENCY] - found.better[LATENCY] < lag_ms:
        value = UNCLEAR
    return Fact(title, value, f"The mean latency is {each_of(points, LATENCY)}.", settings)


def largest_difference(main: Comparison, comparisons: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare at the request size at which the difference is largest."""
    other = max(comparisons, key=lambda each: each.ratio)
    key = "request_bytes"
    if other.slower[key] != main.slower[key]:
        yield compared_fact(f"With {with_value(other.slower, key)}", main, other, key)


def cost(main: Comparison) -> Iterator[Fact]:
    """Compare the CPU time that all hosts need for a request."""
    points, measure = [main.slower, main.faster], "cpu_us_per_request"
    if all(point[measure] > 0 for point in points):
        found = contrast(main.slower, main.faster, measure)
        more = f"{name_of(found.worse)} needs {found.in_words} as much"
        value = {"ahead": more, "equal": SAME, "unclear": UNCLEAR}[found.verdict]
        text = f"All hosts together spend {each_of(points, measure).replace('/request', '')}."
        yield Fact("CPU time per request", value, text, {})


def elsewhere(main: Comparison, others: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare with reads that any replica serves, and on hosts without limits."""
    local = [each for each in others if each.slower["reads_from"] == "any_replica"]
    if main.slower["reads_from"] == "log" and local:
        yield compared_fact("When any replica serves reads", main, local[0], "reads_from")
    shared = [each for each in others if not each.is_limited]
    if main.is_limited and shared:
        # The table has a column for the profile only if the name of the case does not imply it.
        key = "case" if shared[0].slower["case"] != main.slower["case"] else "profile"
        case = f'In the case "{shared[0].slower["case"]}", without resource limits'
        title = case if key == "case" else "Without resource limits"
        yield compared_fact(title, main, shared[0], key)


def compared_fact(title: str, main: Comparison, other: Comparison, key: str) -> Fact:
    """Compare the peaks of the protocols with another value of the setting `key`."""
    fact = _throughput_fact(title, main, other, key)
    if not (limited := what_limited(other.limits)):
        return fact
    if fact.value == f"{other.contrast.in_words} the throughput":
        least = f"{other.contrast.at_least.capitalize()} the throughput"
        fact = fact._replace(value=least if is_peak(other.limits[0]) else NO_PEAK)
    return fact._replace(text=f"{fact.text} {limited}")


def _throughput_fact(title: str, main: Comparison, other: Comparison, key: str) -> Fact:
    value = f"{other.contrast.in_words} the throughput"
    behind = _behind(main, other)
    if other.is_equal:
        value = f"{names_of(behind)[1]} is ahead" if behind else "About the same throughput"
    elif other.may_be_chance:
        value = UNCLEAR
    elif other.faster["protocol"] != main.faster["protocol"]:
        value = f"{names_of(other)[1]} is ahead"
    rates = each_of([other.slower, other.faster], THROUGHPUT)
    text = f"The {'highest ' if other.along in LOADS else ''}throughput is {rates}."
    if price := price_of(other.contrast):
        text += f" {names_of(other)[1]} is faster{price}."
    if behind:
        times = behind.contrast.in_words
        load, (slower, faster) = with_value(behind.slower, other.along), names_of(behind)
        text = f"With {load}, {faster} reaches {times} the throughput of {slower}. {text}"
    return Fact(title, value, text, {key: other.slower[key]})


def _behind(main: Comparison, other: Comparison) -> Comparison | None:
    """Return the load at which the faster protocol of `main` is furthest behind, or None.

    Protocols with the same highest throughput can differ much before they reach it.
    """
    along = other.along
    if along not in LOADS or other.slower["tuned"]:  # Searches choose different loads.
        return None
    pair = [each for each in other.curves if each.protocol in {*protocols_of(main)}]
    found = [
        compared
        for load in common_values(pair, along)
        if (compared := compare_curves([part_of(each, along, load, load) for each in pair], along))
        and compared.faster["protocol"] != main.faster["protocol"]
        and not compared.may_be_chance
    ]
    most = max(found, key=lambda each: each.ratio, default=None)
    return most if most and not most.is_equal and most.ratio > other.ratio else None
