"""Reads peaks and their ratios from the points of suites.

A throughput that is not a peak is a lower or an upper bound (`Bottleneck.bound`), and stays a bound
in every ratio. So is the throughput of disturbed runs. The points, the ratios and their intervals
come from the functions that fill the comparison table.
"""

from collections.abc import Mapping
from typing import Any

import pandas as pd

from experiments.analysis.estimates.cell import is_worsened
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.noise import with_pooled_prior
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.ratio import times_of
from experiments.analysis.estimates.speedups import best_of, peak_cell
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.schema.measures import THROUGHPUT
from experiments.schema.points import POINT, varying
from experiments.schema.rows import Point, cell, points_in
from experiments.schema.validity import is_valid
from experiments.storage import presentations

Points = Mapping[str, pd.DataFrame]
"""The result of `points_of` for each suite that was run, by its name."""

COMPARED = {"jpaxos": "JPaxos", "spaxos": "S-Paxos"}
"""The two protocols that the paper compares, each with its label."""

DISTURBED = "disturbed_share"
"""The column with the share of a point's valid runs that other programs have disturbed."""


class NotMeasuredError(Exception):
    """There is no measurement to judge a claim by. The message names the one that is missing."""


def points_of(runs: pd.DataFrame) -> pd.DataFrame:
    """Return a row for each point of some runs. A point without a valid run has nan."""
    all_points = runs[list(POINT)].drop_duplicates()
    valid = runs[is_valid(runs)]
    is_disturbed = valid.reindex(columns=["disturbance"])["disturbance"] > 1
    by_point = valid.assign(**{DISTURBED: is_disturbed}).groupby(
        varying(valid, POINT), sort=False, dropna=False
    )
    points = aggregate_repeats(runs).assign(**{DISTURBED: by_point[DISTURBED].mean().to_numpy()})
    return all_points.merge(points, how="left", on=list(POINT))


def has_disturbed_runs(rows: pd.DataFrame) -> bool:
    """Return whether other programs have disturbed any run of some points."""
    return DISTURBED in rows and bool((rows[DISTURBED] > 0).any())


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
        rows = select(with_pooled_prior(select(points[suite], {"protocol": protocol})), settings)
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
    return peak_estimate(fastest(rows))


def peak_estimate(point: Point) -> Estimate:
    """Return a point's throughput, as a bound unless it is an undisturbed peak."""
    return peak_cell(point).estimate


def ratio_of_peaks(rows: pd.DataFrame, baseline: pd.DataFrame, choices: int = 1) -> Estimate:
    """Return the highest throughput of some points, relative to a baseline's.

    The interval allows for picking this ratio as the best of several `choices`.
    """
    point, base = fastest(rows), fastest(baseline)
    bound = peak_estimate(point).over(peak_estimate(base)).bound
    return times_of(point, base, THROUGHPUT, choices)._replace(bound=bound)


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
            if is_worsened(best, THROUGHPUT):
                return (
                    f"With {key} = {value}, other programs disturbed the runs of {name}, so its "
                    "peak may be higher."
                )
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
