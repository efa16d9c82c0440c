"""Aggregates the repeats of each configuration into a point, with medians and intervals.

`medians` does the work. `aggregate_repeats` applies it to a table, and `summarise` to lists of
runs.
"""

import math
from collections.abc import Iterable, Sequence

import numpy as np
import pandas as pd

from experiments.analysis.estimates import duets, noise, precision
from experiments.analysis.estimates.estimate import ENDS, MEASURED_REPEATS
from experiments.analysis.estimates.rate_gap import RATE_GAP, rate_gaps
from experiments.metrics.p99_interval import INTERVAL_COLUMNS
from experiments.schema import measures
from experiments.schema.measures import REAL_LIMITS, SURVEYED_LINK
from experiments.schema.points import FOLDER, POINT, varying
from experiments.schema.rows import Point, Run, as_point
from experiments.schema.validity import is_valid

METRICS = tuple(measures.MEASURES)
"""The metrics of a point, each over its repeats."""


BOTTLENECK_COLUMNS = ("limited_by", "busiest_resource", "busiest_share")
"""The columns that record a run's bottleneck (see `experiments.schema.bottleneck`)."""


def aggregate_repeats(runs: pd.DataFrame) -> pd.DataFrame:
    """Return a row per point: its settings, capacity, bottleneck, and the `medians` of `METRICS`.

    `dilation` is the largest of its repeats. Only valid runs count, and points without any are left
    out. `observed_ms_p50` and `observed_ms_p99` hold latencies even for overloaded points.
    """
    valid = duets.with_duet_columns(runs[is_valid(runs)])
    by_point = valid.groupby(varying(valid, POINT), sort=False, dropna=False)
    limits = (*REAL_LIMITS, *SURVEYED_LINK, "link_capacity_rps")
    of_weakest_hosts = (*limits, "own_node", "nodes", "system_version", duets.SERIES)
    medians_of_runs = "batch_bytes_mean", "ray_cores", "machine_share"
    aggregations = {
        "dilation": "max",
        "run_length": "first",
        # The capacity follows from the configuration, so all repeats share it.
        "capacity_rps": "first",
        "bottleneck": "first",
        **({FOLDER: "first"} if FOLDER in valid else {}),
        **{key: "min" for key in of_weakest_hosts if key in valid},
        **{key: "median" for key in medians_of_runs if key in valid},
        "latency_ms_p50": "median",
        "latency_ms_p99": "median",
    }
    further_columns = by_point.agg(aggregations).reset_index(drop=True)
    if "disturbance" in valid:  # Both middle repeats of an even number decide a median.
        upper_medians = by_point["disturbance"].quantile(0.5, interpolation="higher")
        further_columns["disturbance"] = upper_medians.to_numpy()
    further_columns = further_columns.rename(
        columns=lambda column: column.replace("latency", "observed")
    )
    measured = (*METRICS, duets.RELATIVE) if duets.RELATIVE in valid else METRICS
    points = pd.concat([medians(valid, POINT, measured), further_columns], axis=1)
    return points.copy()  # Copying joins the columns; pandas warns of fragmented tables.


def summarise(groups: Sequence[Sequence[Run]]) -> list[Point]:
    """Return the `medians` of `METRICS` for each group of valid runs. An empty one has nan."""
    empty_point = dict.fromkeys(METRICS, math.nan) | dict.fromkeys(BOTTLENECK_COLUMNS, "")
    runs = pd.DataFrame(
        [{**run, "group": number} for number, group in enumerate(groups) for run in group]
    )
    measured_columns = [key for key in METRICS if key in runs]
    by_group = {}
    if measured_columns:
        by_group = medians(runs, ["group"], measured_columns).set_index("group").to_dict("index")
    return [as_point(empty_point | by_group.get(number, {})) for number in range(len(groups))]


def medians(rows: pd.DataFrame, keys: Iterable[str], columns: Iterable[str]) -> pd.DataFrame:
    """Return one row for each combination of `keys`, in order of their first row.

    Each row has the number of `repeats`, the `precision` that their suite has asked for, and three
    columns for each measure in `columns`: the median, `<measure>_low` and `<measure>_high`. All
    three are nan if one of the repeats has no value. Overloaded points have no latencies.

    The interval is the 95% confidence interval of the median or, with fewer than
    `REPEATS_FOR_CONFIDENCE` repeats, their range. Its ends are measured values, so they are never
    impossible. If a precision was asked for, the interval comes from the module `precision`. A
    point also has the highest `noise.priors` of its repeats.
    """
    keys = list(keys)
    point_id = rows.groupby(varying(rows, keys), sort=False, dropna=False).ngroup()
    numbers = rows.reindex(columns=list(columns)).astype(float)
    by_point = numbers.groupby(point_id)
    repeats = by_point.size()
    median = by_point.median()
    low, high = _order_statistics(numbers, point_id)
    asked_precision = rows.get("precision", pd.Series(0.0, rows.index)).groupby(point_id).max()
    has_precision = (repeats > 1) & (asked_precision > 0)
    if has_precision.any():
        reach = _reach_with_precision(rows, numbers, point_id, has_precision)
        low.loc[has_precision] = (median - reach).clip(lower=0.0)
        high.loc[has_precision] = median + reach
    is_measured = by_point.count().eq(repeats, axis=0)
    measure_tables = [
        table.where(is_measured).add_suffix(end)
        for end, table in zip(ENDS, (median, low, high), strict=True)
    ]
    # Only its load shows whether a mean latency is a lower bound.
    loads = ("clients", "arrival_rate_rps") if measures.MEAN_LATENCY in numbers else ()
    keys += [key for key in ("planned", "fitted", *loads) if key in rows and key not in keys]
    settings = rows.loc[~point_id.duplicated(), keys].reset_index(drop=True)
    priors = {name: share.groupby(point_id).max() for name, share in noise.priors(rows).items()}
    about_repeats = settings.assign(repeats=repeats, precision=asked_precision, **priors)
    points = pd.concat([about_repeats, *measure_tables], axis=1)
    return _with_caveats(points, rows, point_id)


def _order_statistics(
    numbers: pd.DataFrame, point_id: pd.Series[int]
) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Return the lower and the upper end of the confidence interval of each point's median.

    `point_id` maps each row of `numbers` to its point.
    """
    by_point = numbers.groupby(point_id)
    ranks = by_point.rank(method="first")
    repeats = point_id.map(by_point.size())
    excluded_at_each_end = precision.outside(repeats)
    low = numbers.where(ranks.gt(excluded_at_each_end, axis=0)).groupby(point_id).min()
    high = numbers.where(ranks.le(repeats - excluded_at_each_end, axis=0)).groupby(point_id).max()
    return low, high


def _reach_with_precision(
    rows: pd.DataFrame,
    numbers: pd.DataFrame,
    point_id: pd.Series[int],
    has_precision: pd.Series[bool],
) -> pd.DataFrame:
    """Return the interval half-widths, for the points that have a precision."""
    by_point = numbers.groupby(point_id)
    median = by_point.median()
    values = numbers.to_numpy()
    reach = 0.0 * median  # Zeros in the shape of the medians; nan stays nan.
    for number in has_precision.index[has_precision]:
        reach.loc[number] = precision.interval_reach(values[by_point.indices[number]])
    rounding = {name: precision.rounding(rows, name) for name in numbers.columns}
    rounding_share = pd.DataFrame(rounding, rows.index).groupby(point_id).median()
    return reach + median * rounding_share


def _with_caveats(
    points: pd.DataFrame, rows: pd.DataFrame, point_id: pd.Series[int]
) -> pd.DataFrame:
    """Add the bottleneck and the latency caveats of the repeats to each point.

    `lower_bound_percentile` is the lowest of the repeats, and `unanswered` the highest. A point has
    the `outage` of any repeat. It is `overloaded` if half of them are. Then it has no latencies.
    """
    aggregations = {
        "lower_bound_percentile": "min",
        "unanswered": "max",
        "unrecovered": "max",
        "outage": "max",
        "p99_interval_share": "max",
        **{low: "min" for low, _ in INTERVAL_COLUMNS.values()},
        **{high: "max" for _, high in INTERVAL_COLUMNS.values()},
        "compaction_cycle_s": "max",
    }
    for key, aggregation in aggregations.items():
        if key in rows:
            points[key] = rows[key].groupby(point_id).agg(aggregation)
    # Take the bottleneck of the repeat with the median throughput.
    if set(BOTTLENECK_COLUMNS) <= set(rows.columns):
        rates = rows["throughput_rps"].groupby(point_id)
        ranks, repeats = rates.rank(method="first", na_option="bottom"), rates.transform("size")
        is_median = ranks == (repeats + 1) // 2
        points[list(BOTTLENECK_COLUMNS)] = rows.loc[is_median, list(BOTTLENECK_COLUMNS)].set_axis(
            point_id[is_median]
        )
        if "follower_lag_share" in rows:  # Either of two middle repeats can inflate the median.
            lags = rows["follower_lag_share"].where(is_median | (ranks == repeats // 2 + 1))
            points["follower_lag_share"] = lags.groupby(point_id).max()
    for measure in rows.columns.intersection([*measures.AFTER_FAULTS]):
        points[measure + MEASURED_REPEATS] = rows[measure].groupby(point_id).count()
    gaps = rows[RATE_GAP] if RATE_GAP in rows else rate_gaps(rows)
    points[RATE_GAP] = np.sign(gaps.groupby(point_id).median())
    if "overloaded" in rows:
        points["overloaded"] = np.ceil(rows["overloaded"].groupby(point_id).median())
        is_latency = points.columns.str.startswith(measures.LATENCY_PREFIXES)
        points.loc[points["overloaded"] > 0, is_latency] = math.nan
    return points
