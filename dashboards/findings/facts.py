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
    lowest_in_words,
    name_of,
    names_of,
    price_of,
    values_of,
    with_value,
)
from dashboards.plots.curves import Curve
from dashboards.plots.latency import with_most_hosts
from dashboards.style import theme
from dashboards.style.markup import listed
from dashboards.style.setting_labels import sized_item
from experiments.analysis.wording import sentences
from experiments.results.estimate import SAME_SHARE, contrast, leading
from experiments.results.limits import is_peak
from experiments.results.measures import MEAN_LATENCY as LATENCY
from experiments.results.measures import THROUGHPUT
from experiments.results.offered_load import sustained_load
from experiments.results.rows import Point, as_point, cell, points_in

NO_PEAK = "Peak not reached"


def more_hosts(main: Comparison, comparisons: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare at the largest number of hosts, or at the smallest if hosts are on the axis."""
    if main.along == "replicas":
        other = next(compare_by_value(main), main)
    else:
        on_like_hosts = [found for found in comparisons if found.is_limited == main.is_limited]
        other = max(on_like_hosts, key=lambda found: int(found.slower["replicas"]))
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
    if not choices:
        return ""
    hosts = points["replicas"].max()
    return f"With {hosts} hosts, the fastest protocol is {', and '.join(choices)}."


def _fastest_by_size(points: pd.DataFrame) -> dict[str, list[Any]]:
    """Return the request sizes at which a protocol, or several that tie, are the fastest."""
    most = with_most_hosts(points).dropna(subset=THROUGHPUT)
    sizes = defaultdict(list)
    for size, rows in most.groupby("request_bytes"):
        names = map(name_of, leading(points_in(rows), THROUGHPUT))
        sizes[" or ".join(dict.fromkeys(names))].append(size)
    return sizes


def choice(points: pd.DataFrame) -> Iterator[Fact]:
    """Name the fastest protocols, if there are more than two protocols."""
    if points["protocol"].nunique() > 2 and points["request_bytes"].nunique() > 1:
        winners = list(_fastest_by_size(points))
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
    points = [_quickest_at(rate, slow), _quickest_at(rate, fast)]
    fact = _latency_fact(f"At about {theme.format_si(rate, 'requests/s')}", points, {})
    needed = [int(point["clients"]) for point in points]
    if main.along == "clients" and needed[0] != needed[1]:
        slower, faster = names_of(main)
        clients = f"{slower} needs {needed[0]:,} clients for this load, and {faster} {needed[1]:,}."
        fact = fact._replace(text=f"{fact.text} {clients}")
    yield fact


def _quickest_at(rate_rps: float, points: Sequence[Point]) -> Point:
    """Return the point with the lowest latency among those that have about this throughput."""
    near = [point for point in points if abs(rate_rps / throughput_of(point) - 1) <= SAME_SHARE]
    return min(near, key=lambda point: point[LATENCY])


def _up_to_knee(curve: Curve) -> Sequence[Point]:
    """Return the points `_with_latency` up to the highest ratio of throughput and latency.

    Beyond it, further clients only wait, so the latency is as high as their number.
    """
    points = _with_latency(curve)
    power = [throughput_of(point) / float(point[LATENCY]) for point in points]
    return points[: power.index(max(power)) + 1] if points else []


def _with_latency(curve: Curve) -> Sequence[Point]:
    """Return the points whose latency counts.

    That of overloaded open-loop clients depends on the length of the run.
    """
    rows = curve.rows
    return points_in(rows[sustained_load(rows) & rows[LATENCY].notna()])


def _is_ahead(main: Comparison, other: Comparison) -> bool:
    """Return whether the faster protocol of `main` is ahead in `other`, too."""
    return other.faster["protocol"] == main.faster["protocol"] and not other.is_equal


def before_gain(main: Comparison) -> Iterator[Fact]:
    """Compare at the highest load at which the faster protocol is not ahead yet."""
    if main.along not in LOADS or main.is_equal or main.slower["tuned"]:
        return
    # With the fewest clients, `least_load` reports the same as a latency.
    above_least_load = list(compare_by_value(main))[1:]
    not_ahead = [found for found in above_least_load if not _is_ahead(main, found)]
    if not_ahead:
        other = not_ahead[-1]
        load = cell(other.curves[0].records[-1], main.along)
        title = f"With up to {load:,.0f} {LOADS[main.along]}"
        value = _throughput_value(main, other, other.contrast.in_words)
        yield _throughput_fact(title, value, main, other, main.along)


def least_load(main: Comparison) -> Iterator[Fact]:
    """Compare latencies with the fewest clients that use all hosts, and not only the leader's."""
    slow, fast = (
        {point["clients"]: point for point in _with_latency(curve)}
        for curve in (main.curves[0], main.curves[-1])
    )
    hosts = main.slower["replicas"]
    spread = [clients for clients in slow.keys() & fast.keys() if clients >= hosts]
    # The number of open-loop clients is no load.
    if main.along == "clients" and spread and not main.slower["arrival_rate_rps"]:
        few = min(spread)
        only = "" if is_peak(slow[few]) and is_peak(fast[few]) else "only "
        title = f"With {only}{few:,} clients"
        yield _latency_fact(title, [slow[few], fast[few]], {"clients": few})


def _latency_fact(title: str, points: Sequence[Point], settings: Mapping[str, Any]) -> Fact:
    """Compare the mean latencies of two points."""
    found = contrast(points[0], points[1], LATENCY)
    value = lowest_in_words(points, LATENCY)
    lag_ms = max(point["lag_ms"] for point in points)  # This adds to the latency.
    if found.verdict == "ahead" and found.worse[LATENCY] - found.better[LATENCY] < lag_ms:
        value = UNCLEAR
    return Fact(title, value, f"The mean latency is {values_of(points, LATENCY)}.", settings)


def largest_difference(main: Comparison, comparisons: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare at the request size at which the difference is largest."""
    other = max(comparisons, key=lambda found: found.ratio)
    key = "request_bytes"
    if cell(other.slower, key) != cell(main.slower, key):
        yield compared_fact(f"With {with_value(other.slower, key)}", main, other, key)


def cost(main: Comparison) -> Iterator[Fact]:
    """Compare the CPU time that all hosts need for a request."""
    points = [main.slower, main.faster]
    measure = "cpu_us_per_request"
    if all(cell(point, measure) > 0 for point in points):
        found = contrast(main.slower, main.faster, measure)
        more = f"{name_of(as_point(found.worse))} needs {found.in_words} as much"
        value = {"ahead": more, "equal": SAME, "unclear": UNCLEAR}[found.verdict]
        text = f"All hosts together spend {values_of(points, measure, 'µs')}."
        yield Fact("CPU time per request", value, text, {})


def elsewhere(main: Comparison, others: Sequence[Comparison]) -> Iterator[Fact]:
    """Compare with reads that any replica serves, and on hosts without limits."""
    local = [found for found in others if found.slower["reads_from"] == "any_replica"]
    if main.slower["reads_from"] == "log" and local:
        yield compared_fact("When any replica serves reads", main, local[0], "reads_from")
    unlimited = next((found for found in others if not found.is_limited), None)
    if main.is_limited and unlimited:
        case = unlimited.slower["case"]
        # The table has a column for the profile only if the name of the case does not imply it.
        if case == main.slower["case"]:
            yield compared_fact("Without resource limits", main, unlimited, "profile")
        else:
            title = f'In the case "{case}", without resource limits'
            yield compared_fact(title, main, unlimited, "case")


def compared_fact(title: str, main: Comparison, other: Comparison, key: str) -> Fact:
    """Compare the peaks of the protocols with another value of the setting `key`."""
    gain = other.gain
    times: str | None
    if other.slower["faults"]:  # Such runs have no peak, so what they have measured counts.
        times = other.contrast.in_words
    else:
        times = gain.in_words if gain.is_over_a_peak else None
    value = _throughput_value(main, other, times)
    fact = _throughput_fact(title, value, main, other, key)
    return fact._replace(text=sentences(fact.text, what_limited(other.limits)))


def _throughput_value(main: Comparison, other: Comparison, times: str | None) -> str:
    """Return the result of `other` in a few words. `times` is its ratio, if that is known."""
    if other.is_equal:
        behind = _behind(main, other)
        return f"{name_of(behind.faster)} is ahead" if behind else "About the same throughput"
    if other.may_be_chance:
        return UNCLEAR
    if other.faster["protocol"] != main.faster["protocol"]:
        return f"{name_of(other.faster)} is ahead"
    if times is None:
        return NO_PEAK
    return f"{times.capitalize()} the throughput"


def _throughput_fact(title: str, value: str, main: Comparison, other: Comparison, key: str) -> Fact:
    """Return a fact whose text gives the throughputs of `other`, and the price of the gain."""
    parts = []
    if behind := _behind(main, other):
        load = with_value(behind.slower, other.along)
        slower, faster = names_of(behind)
        times = behind.contrast.in_words
        parts.append(f"With {load}, {faster} reaches {times} the throughput of {slower}.")
    measure = "highest throughput" if other.along in LOADS else "throughput"
    parts.append(f"The {measure} is {values_of([other.slower, other.faster], THROUGHPUT)}.")
    if price := price_of(other.gain):
        parts.append(f"{name_of(other.faster)} is faster{price}.")
    return Fact(title, value, " ".join(parts), {key: cell(other.slower, key)})


def _behind(main: Comparison, other: Comparison) -> Comparison | None:
    """Return the load at which the faster protocol of `main` is furthest behind, or None.

    Protocols with the same highest throughput can differ much before they reach it.
    """
    along = other.along
    if along not in LOADS or other.slower["tuned"]:  # Searches choose different loads.
        return None
    pair = [curve for curve in other.curves if curve.protocol in protocols_of(main)]
    behind = []
    for load in common_values(pair, along):
        at_load = compare_curves([part_of(curve, along, load, load) for curve in pair], along)
        if at_load is None or at_load.may_be_chance:
            continue
        if at_load.faster["protocol"] != main.faster["protocol"]:
            behind.append(at_load)
    furthest = max(behind, key=lambda found: found.ratio, default=None)
    if furthest and not furthest.is_equal and furthest.ratio > other.ratio:
        return furthest
    return None
