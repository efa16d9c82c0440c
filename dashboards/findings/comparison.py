"""Compares the slowest and the fastest protocol that have equal settings.

`compare` makes a `Comparison` of each combination of a `Sweep`. A curve holds its points twice: as
the DataFrame `rows`, and as the dicts `records`.
"""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from types import MappingProxyType
from typing import Any, NamedTuple

import pandas as pd

from dashboards.findings.sweep import Settings, Sweep
from dashboards.plots.curves import Curve
from experiments.results.bottlenecks.host_resources import own_capacities
from experiments.results.estimates.estimate import Contrast, contrast
from experiments.results.estimates.gains import (
    Gain,
    Peak,
    compare_peaks,
    exceeds_capacity,
    reached_peak,
    shows_limit,
)
from experiments.results.estimates.peaks import AT, has_peaks
from experiments.results.measures import THROUGHPUT
from experiments.results.rows import Point, RunOrPoint, cell, points_in

LOADS = {"clients": "clients", "arrival_rate_rps": "requests/s offered"}
"""Settings that define the load, with their units."""


def limits_of(row: RunOrPoint) -> dict[str, float]:
    """Return the capacity of each resource that is limited on a host. There may be none."""
    return {
        resource: capacity
        for resource, capacity in own_capacities(row).items()
        if math.isfinite(capacity)
    }


class Comparison(NamedTuple):
    """The slowest and the fastest protocol with equal settings, and their compared points."""

    along: str
    """The load: a key of `LOADS`."""
    curves: tuple[Curve, ...]
    """The curves of all protocols, the slowest first."""
    slower: Point
    faster: Point
    cut_off_at: float = math.inf
    """The value of `along` at which the curves were cut off, because only one protocol has more.

    It is inf if nothing was cut off.
    """
    settings: Settings = MappingProxyType({})
    """The values of the varied settings, if the study has other combinations."""

    @property
    def contrast(self) -> Contrast:
        """The measured throughputs of both protocols, whether they are peaks or not."""
        return contrast(self.faster, self.slower, THROUGHPUT)

    @property
    def gain(self) -> Gain:
        """The peak of the faster protocol relative to that of the slower one."""
        slower, faster = (peak_of(self.curves[end], self.along) for end in (0, -1))
        return compare_peaks(faster, slower)

    @property
    def ratio(self) -> float:
        """Throughput of the faster protocol divided by that of the slower one."""
        return self.contrast.times.value

    @property
    def is_equal(self) -> bool:
        """Whether the throughputs differ too little to count."""
        return self.contrast.verdict == "equal"

    @property
    def may_be_chance(self) -> bool:
        """Whether the throughputs differ, but the interval of their ratio includes 1."""
        return self.contrast.verdict == "unclear"

    @property
    def is_limited(self) -> bool:
        """Whether each host had its own limits."""
        return bool(limits_of(self.slower))

    @property
    def points_at_limit(self) -> tuple[Point, Point]:
        """The `limiting_point` of the slower and of the faster protocol."""
        slower, faster = (limiting_point(self.curves[end], self.along) for end in (0, -1))
        return slower, faster


def compare(sweep: Sweep) -> Iterator[Comparison]:
    """Yield the slowest and the fastest protocol of each combination that has several."""
    for settings, by_protocol in sweep.combinations:
        curves = list(by_protocol.values())
        # A search, or a case for each protocol, gives each curve its own loads.
        if has_peaks(curves[0].rows) or not common_values(curves[:2], sweep.along):
            compared = compare_curves(curves, sweep.along)
        else:
            compared = _compare_at_last_common_value(curves, sweep.along)
        if compared:
            yield compared._replace(settings=settings)


def _compare_at_last_common_value(curves: Sequence[Curve], along: str) -> Comparison | None:
    """Compare curves up to the last value of the setting `along` that at least two of them have.

    Curves can lack points, because runs have failed or are missing.
    """
    curve_count_by_value = Counter(value for curve in curves for value in curve.rows[along])
    common = [value for value, count in curve_count_by_value.items() if count > 1]
    if not common:
        return None
    last = max(common)
    shortened = [part_of(curve, along, last) for curve in curves if last in set(curve.rows[along])]
    compared = compare_curves(shortened, along)
    if compared and max(curve_count_by_value) > last:
        return compared._replace(cut_off_at=last)
    return compared


def compare_best_settings(points: pd.DataFrame, p99_ms_max: float) -> Iterator[Comparison]:
    """Compare the best settings of each protocol in each case, as `paxoscope tune` finds them."""
    description = "the best settings found"
    if math.isfinite(p99_ms_max):
        description += f" with a 99th percentile of at most {p99_ms_max:g} ms"
    best = points.sort_values("throughput_rps").drop_duplicates(
        ["case", "protocol", "clients"], keep="last"
    )
    has_cases = best["case"].nunique() > 1
    for case, case_points in best.sort_values("clients").groupby("case"):
        curves = [
            Curve(str(protocol), description, rank=0, rows=rows, records=points_in(rows))
            for protocol, rows in case_points.groupby("protocol")
        ]
        if compared := compare_curves(curves, "clients"):
            yield compared._replace(settings={"case": case} if has_cases else {})


def compare_curves(curves: Iterable[Curve], along: str) -> Comparison | None:
    """Compare the slowest and the fastest curve at their `compared_point`, if it has replies."""
    answering = [curve for curve in curves if throughput_of(compared_point(curve, along))]
    if len(answering) < 2:
        return None
    ordered = sorted(answering, key=lambda curve: throughput_of(compared_point(curve, along)))
    slower = compared_point(ordered[0], along)
    faster = compared_point(ordered[-1], along)
    return Comparison(along, tuple(ordered), slower, faster)


def compare_by_value(main: Comparison) -> Iterator[Comparison]:
    """Compare the slowest and the fastest protocol up to each value that both have."""
    along = main.along
    pair = main.curves[0], main.curves[-1]
    for value in common_values(pair, along):
        if compared := compare_curves([part_of(curve, along, value) for curve in pair], along):
            yield compared


def common_values(curves: Sequence[Curve], along: str) -> list[Any]:
    """Return the values of the setting `along` that all curves have, in order."""
    values = [set(curve.rows[along]) for curve in curves]
    return sorted(set.intersection(*values)) if values else []


def part_of(curve: Curve, along: str, last: float, first: float = -math.inf) -> Curve:
    """Return the points of a curve whose setting `along` is from `first` to `last`."""
    records = [point for point in curve.records if first <= cell(point, along) <= last]
    return replace(curve, rows=curve.rows[curve.rows[along].between(first, last)], records=records)


def compared_point(curve: Curve, along: str) -> Point:
    """Return the point with the highest throughput, or the last one if `along` is not a load.

    Points above the computed capacity do not count if another one has reached the peak.
    """
    last = curve.records[-1]
    if along not in LOADS:
        return last
    # The role `AT` marks the peak that a search has found. Lower loads exceed it only by noise.
    if along == "clients" and last["peak_role"] == AT:
        return last
    possible = [point for point in curve.records if not exceeds_capacity(point)]
    return max(possible if any(map(reached_peak, possible)) else curve.records, key=throughput_of)


def limiting_point(curve: Curve, along: str) -> Point:
    """Return the point that shows what limits a curve."""
    return shows_limit(compared_point(curve, along), curve.records[-1])


def peak_of(curve: Curve, along: str) -> Peak:
    """Return the throughput of the `compared_point`, with the limit of the `limiting_point`."""
    return Peak.of_curve(compared_point(curve, along), curve.records[-1])


def throughput_of(point: Point) -> float:
    """Return the median throughput of a point, in requests/s."""
    return float(point["throughput_rps"])


def protocols_of(comparison: Comparison) -> tuple[str, str]:
    """Return the slower and the faster protocol."""
    return comparison.slower["protocol"], comparison.faster["protocol"]
