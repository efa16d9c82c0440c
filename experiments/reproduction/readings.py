"""Reads peaks and their ratios from the points of suites.

A throughput that is not a peak is a lower or an upper bound (`Bottleneck.bound`), and stays a bound
in every ratio. The points, the ratios and their intervals come from the functions that fill the
comparison table.
"""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.speedups import best_of, peak_cell, speedup
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.schema.points import POINT
from experiments.schema.rows import Point, cell, points_in
from experiments.storage import presentations

Points = Mapping[str, pd.DataFrame]
"""The result of `points_of` for each suite that was run, by its name."""

COMPARED = {"jpaxos": "JPaxos", "spaxos": "S-Paxos"}
"""The two protocols that the paper compares, each with its label."""


class NotMeasuredError(Exception):
    """There is no measurement to judge a claim by. The message names the one that is missing."""


def points_of(runs: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each point of some runs. A point without a valid run has nan."""
    all_points = runs[list(POINT)].drop_duplicates()
    return all_points.merge(aggregate_repeats(runs), how="left", on=list(POINT))


def select(table: pd.DataFrame, settings: Mapping[str, object]) -> pd.DataFrame:
    """Return the rows of a table that have these settings."""
    for key, value in settings.items():
        table = table[table[key] == value]
    return table


def measured(points: Points, suite: str, protocol: str, **settings: object) -> pd.DataFrame:
    """Return the points of a protocol with these settings.

    Raises NotMeasuredError if there are none, or if one of them has answered no request.
    """
    rows = pd.DataFrame()
    if suite in points:
        rows = select(points[suite], {"protocol": protocol, **settings})
    if rows.empty or not (rows["throughput_rps"] > 0).all():
        which = "".join(f", {key} = {value}" for key, value in settings.items())
        raise NotMeasuredError(f"Runs of {protocol}{which} in {suite} failed or are missing.")
    return rows


def fastest(rows: pd.DataFrame) -> Point:
    """Return the point with the highest throughput, on any number of hosts."""
    by_hosts = (best_of(points_in(part)) for _, part in rows.groupby("replicas"))
    return max(by_hosts, key=lambda point: point["throughput_rps"])


def peak_of(rows: pd.DataFrame) -> Estimate:
    """Return the highest throughput of some points, as a bound unless it is a peak."""
    return peak_cell(fastest(rows)).estimate


def ratio_of_peaks(rows: pd.DataFrame, baseline: pd.DataFrame) -> Estimate:
    """Return the highest throughput of some points, relative to a baseline's."""
    return speedup(fastest(rows), fastest(baseline)).times


def peaks_by(key: str, rows: pd.DataFrame) -> dict[Any, Estimate]:
    """Return the peak for each value of a setting, in ascending order of that value."""
    return {value: peak_of(part) for value, part in rows.groupby(key)}


def ratios_by(key: str, rows: pd.DataFrame, baseline: pd.DataFrame) -> dict[Any, Estimate]:
    """Return the speedup over a baseline, for each value of a setting.

    Raises NotMeasuredError unless both have the same values.
    """
    parts = dict(list(rows.groupby(key)))
    of_baseline = dict(list(baseline.groupby(key)))
    if parts.keys() != of_baseline.keys():
        raise NotMeasuredError(f"The protocols were measured with different values of {key}.")
    return {value: ratio_of_peaks(part, of_baseline[value]) for value, part in parts.items()}


def growth_by(key: str, rows: pd.DataFrame) -> dict[Any, Estimate]:
    """Return the peak for each value of a setting, relative to the peak at its lowest value."""
    (lowest, baseline), *others = rows.groupby(key)
    ratios = {value: ratio_of_peaks(part, baseline) for value, part in others}
    return {lowest: Estimate.single(1.0), **ratios}


def cpu_times_us(point: Point) -> tuple[float, ...]:
    """Return the CPU time per request at the leader's host, and at each other host."""
    cores = (cell(point, f"cpu_cores_{hosts}") for hosts in ("leader_host", "other_hosts"))
    return tuple(float(1e6 * used / point["throughput_rps"]) for used in cores)


def why_bounded(key: str, *tables: pd.DataFrame) -> str:
    """Return a sentence that names the first peak that is only a bound, or "" if none is.

    Each table has one peak for each value of the setting `key`.
    """
    for table in tables:
        for value, rows in table.groupby(key):
            best = fastest(rows)
            name = presentations.find_presentation(best["protocol"]).label
            bound = Bottleneck.of(best).bound
            if bound == "at most":
                return (
                    f"With {key} = {value}, a replica of {name} fell behind, so the throughput is "
                    "an upper bound on the sustainable peak."
                )
            if bound == "at least":
                bottleneck = describe_bottleneck(best) or "something other than its hosts"
                return (
                    f"With {key} = {value}, {name} was limited by {bottleneck}, so its throughput "
                    "is only a lower bound on its peak."
                )
    return ""
