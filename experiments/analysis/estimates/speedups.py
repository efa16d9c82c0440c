"""Compares peak throughputs, and picks the point that stands for a protocol's peak.

`Bottleneck.bound` says whether a throughput is a peak, or a lower or upper bound on it. A speedup
with a bound is a bound as well, or says nothing about the peaks.
"""

import math
from collections.abc import Sequence

from experiments.analysis.estimates.cell import Cell, with_disturbance
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.ratio import Ratio
from experiments.metrics.bottlenecks.detection import AT_CAPACITY_SHARE
from experiments.schema.bottleneck import (
    BURST_FACTOR,
    Bottleneck,
    is_peak,
    is_unsustainable,
    measures_latency,
)
from experiments.schema.measures import THROUGHPUT
from experiments.schema.peak_roles import BEST, RATE
from experiments.schema.rows import Point, RunOrPoint, as_point


def peak_cell(row: RunOrPoint) -> Cell:
    """Return the throughput of a run or a point, as a bound unless it is a peak."""
    estimate = Estimate.stored(row, THROUGHPUT)._replace(bound=Bottleneck.of(row).bound)
    return Cell(as_point(row), THROUGHPUT, with_disturbance(estimate, row, THROUGHPUT))


def speedup(row: RunOrPoint, baseline: RunOrPoint) -> Ratio:
    """Return the ratio of two peaks."""
    return Ratio.of(peak_cell(row), peak_cell(baseline))


def best_of[AnyRow: RunOrPoint](points: Sequence[AnyRow]) -> AnyRow:
    """Return the point that stands for the highest throughput of one protocol.

    `points` differ in their load. A peak is preferred to a slightly higher throughput, to a burst
    that is further from the computed capacity, and to any unsustainable throughput.
    """
    points = [point for point in points if point.get("peak_role") != RATE] or points
    highest = max(points, key=_throughput_rps)
    peaks = [point for point in points if is_peak(point) and not exceeds_capacity(point)]
    if not peaks:
        return highest
    peak = max(peaks, key=_throughput_rps)
    if is_unsustainable(highest):
        return peak
    if exceeds_capacity(highest):
        return min(peak, highest, key=_distance_from_capacity)
    return peak if highest[THROUGHPUT] <= BURST_FACTOR * peak[THROUGHPUT] else highest


def _throughput_rps(row: RunOrPoint) -> float:
    return row[THROUGHPUT] if row[THROUGHPUT] > 0 else 0.0  # It is nan without a valid run.


def _distance_from_capacity(row: RunOrPoint) -> float:
    return abs(row[THROUGHPUT] / row["capacity_rps"] - 1)


def exceeds_capacity(row: RunOrPoint) -> bool:
    """Return whether a throughput is more than the hosts can sustain, so it includes a burst."""
    return bool(row[THROUGHPUT] > BURST_FACTOR * row.get("capacity_rps", math.inf))


def falls_short_of_peak(point: Point, *, is_one_of_several_loads: bool = False) -> bool:
    """Return whether a point stands for a peak that it has not reached.

    Runs with faults have no peak, and neither have simulated hosts without limits. A single light
    load is meant to stay below the peak, and so is the best trial within a latency bound.
    """
    has_no_limits = point["backend"] == "simulation" and not point["busiest_resource"]
    if point["faults"] or has_no_limits or point["peak_role"] == BEST:
        return False
    bound = Bottleneck.of(point).bound
    if bound != "at least":
        return bound == "exact" and _is_capped_by_clients(point)
    return is_one_of_several_loads or not measures_latency(point)


def _is_capped_by_clients(point: Point) -> bool:
    """Return whether a search had to keep the user's clients, and stayed below the capacity.

    More clients make larger batches, which get more out of a saturated resource.
    """
    has_given_clients = bool(point["tuned"]) and "clients" not in point["tuned"].split()
    return has_given_clients and not point[THROUGHPUT] >= AT_CAPACITY_SHARE * point["capacity_rps"]
