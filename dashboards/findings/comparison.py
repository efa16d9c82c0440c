"""Compares the slowest and the fastest protocol that have equal settings."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import pandas as pd

from dashboards.plots.curves import Curve, split_into_curves
from experiments.results.estimate import Contrast, contrast
from experiments.results.limits import Row, is_peak, own_capacities
from experiments.results.measures import THROUGHPUT
from experiments.results.peaks import AT, as_asked, has_peaks

LOADS = {"clients": "clients", "arrival_rate_rps": "requests/s offered"}
"""Settings that define the load, with their units."""

VARIED = {**LOADS, "replicas": "hosts", "request_bytes": "bytes of payload"}
"""Settings that can be on the horizontal axis, with their units."""


def limits_of(point: Row) -> dict[str, float]:
    """Return those `own_capacities` of each host that are limited. There may be none."""
    return {usage: most for usage, most in own_capacities(point).items() if math.isfinite(most)}


class Comparison(NamedTuple):
    """The slowest and the fastest protocol with equal settings, and their compared points."""

    along: str
    """The varied setting: a key of `VARIED`."""
    curves: tuple[Curve, ...]
    """The curves of all protocols, the slowest first."""
    slower: Row
    faster: Row
    last: float = math.inf
    """The last value on the axis that several protocols have, if others have more; else inf."""

    @property
    def contrast(self) -> Contrast:
        """The throughputs of both protocols."""
        return contrast(self.faster, self.slower, THROUGHPUT)

    @property
    def ratio(self) -> float:
        """Throughput of the faster protocol divided by that of the slower one."""
        return self.contrast.times.value

    @property
    def is_under_load(self) -> bool:
        """Whether the load was varied, with at least three points for each protocol."""
        return self.along in LOADS and all(len(curve.rows) > 2 for curve in self.curves)

    @property
    def is_equal(self) -> bool:
        """Whether the throughputs differ too little to count."""
        return self.contrast.verdict == "equal"

    @property
    def may_be_chance(self) -> bool:
        """Whether they differ, but the interval of their ratio includes 1."""
        return self.contrast.verdict == "unclear"

    @property
    def is_limited(self) -> bool:
        """Whether each host had its own limits."""
        return bool(limits_of(self.slower))

    @property
    def limits(self) -> tuple[Row, Row]:
        """The points that show what limits the slower and the faster protocol.

        If a compared point is no peak, this is the point with the highest load.
        """
        slower, faster = (
            point if is_peak(point) else curve.records[-1]
            for point, curve in ((self.slower, self.curves[0]), (self.faster, self.curves[-1]))
        )
        return slower, faster


def compare(points: pd.DataFrame, *ignored: str) -> Iterator[Comparison]:
    """Yield the slowest and the fastest protocol for each combination of settings but `ignored`."""
    asked = as_asked(points)
    along = max(VARIED, key=lambda key: asked[key].nunique())
    by_settings: defaultdict[int, list[Curve]] = defaultdict(list)
    for curve in split_into_curves(points, along, *ignored):
        by_settings[curve.rank].append(curve)
    for curves in by_settings.values():
        if along == "clients" and has_peaks(curves[0].rows):  # Each has its own loads.
            yield from filter(None, [compare_curves(curves, along)])
            continue
        # Curves can lack points, because runs have failed or are missing.
        number = Counter(value for curve in curves for value in curve.rows[along])
        common = [value for value, of_curves in number.items() if of_curves > 1]
        if not common:
            continue
        last = max(common)
        parts = [part_of(curve, along, last) for curve in curves if last in {*curve.rows[along]}]
        compared = compare_curves(parts, along)
        if compared:
            yield compared._replace(last=last) if max(number) > last else compared


def compare_best_settings(points: pd.DataFrame, p99_ms_max: float) -> Iterator[Comparison]:
    """Compare the best settings of each protocol in each case, as `paxoscope tune` finds them."""
    found = "the best settings found"
    if math.isfinite(p99_ms_max):
        found += f" with a 99th percentile of at most {p99_ms_max:g} ms"
    best = points.sort_values("throughput_rps").drop_duplicates(
        ["case", "protocol", "clients"], keep="last"
    )
    for _, of_case in best.sort_values("clients").groupby("case"):
        curves = [
            Curve(str(protocol), found, 0, rows, rows.to_dict("records"))
            for protocol, rows in of_case.groupby("protocol")
        ]
        if compared := compare_curves(curves, "clients"):
            yield compared


def compare_curves(curves: Iterable[Curve], along: str) -> Comparison | None:
    """Compare the slowest and the fastest curve at their `compared_point`, if it has replies."""
    points = [(compared_point(curve, along), curve) for curve in curves]
    points = sorted((e for e in points if throughput_of(e[0])), key=lambda e: throughput_of(e[0]))
    if len(points) < 2:
        return None
    ordered = tuple(curve for _, curve in points)
    return Comparison(along, ordered, points[0][0], points[-1][0])


def compare_by_value(main: Comparison) -> Iterator[Comparison]:
    """Compare the slowest and the fastest protocol up to each value that both have."""
    pair, along = (main.curves[0], main.curves[-1]), main.along
    for value in common_values(pair, along):
        if compared := compare_curves([part_of(curve, along, value) for curve in pair], along):
            yield compared


def common_values(curves: Sequence[Curve], along: str) -> list[Any]:
    """Return the values of the setting `along` that all curves have, in order."""
    values = [{*curve.rows[along]} for curve in curves]
    return sorted(set.intersection(*values)) if values else []


def part_of(curve: Curve, along: str, last: float, first: float = -math.inf) -> Curve:
    """Return the points of a curve whose setting `along` is from `first` to `last`."""
    records = [each for each in curve.records if first <= each[along] <= last]
    return replace(curve, rows=curve.rows[curve.rows[along].between(first, last)], records=records)


def compared_point(curve: Curve, along: str) -> Row:
    """Return the point with the highest throughput, or the last one if `along` is not a load."""
    last = curve.records[-1]
    is_found = along == "clients" and last["peak_role"] == AT  # Others may be higher by noise.
    return max(curve.records, key=throughput_of) if along in LOADS and not is_found else last


def throughput_of(point: Row) -> float:
    """Return the median throughput of a point, in requests/s."""
    return float(point["throughput_rps"])


def protocols_of(comparison: Comparison) -> tuple[str, str]:
    """Return the slower and the faster protocol."""
    return comparison.slower["protocol"], comparison.faster["protocol"]
