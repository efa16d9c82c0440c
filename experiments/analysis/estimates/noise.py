"""How far noise may move the ratio of two medians. Every test of a difference rests on this.

A few repeats say little about their own variance, and a single run says nothing. So the test is a
moderated Welch test on logarithms: a point's variance is the weighted mean of its sample variance
and an assumed variance, the *prior*, which counts as one more repeat.

A point that was repeated to reach a precision keeps the interval from `precision` instead. Its
repeats ended when they happened to agree, which that interval allows for.

docs/internals/statistics.md#whether-two-values-differ gives the error rates.
"""

import math
from functools import cache
from statistics import NormalDist
from typing import Any, NamedTuple

import numpy as np
import pandas as pd

from actors.protocols.clients.latency_histogram import BUCKET_WIDTH
from actors.protocols.traits import Trait
from experiments.analysis.estimates.precision import outside
from experiments.metrics.p99_interval import BLOCKS, INTERVAL_COLUMNS
from experiments.metrics.student_t import simultaneous_t, student_t_975
from experiments.schema.measures import MEAN_LATENCY, THROUGHPUT
from experiments.schema.rows import RunOrPoint, cell
from experiments.schema.run_annotations import IMPLIED_OPTIONS, annotations_in
from experiments.schema.variants import Variant
from experiments.suite.randomness import is_random
from experiments.suite.run_config import RunConfig, settings_with

PRIOR_SHARE = 0.1
"""The assumed standard deviation of random runs, as a share of their value."""

SIMULATED_PRIOR_SHARE_MIN = 0.03
"""The smallest prior of a random simulation. A seed may bias a whole run."""

READING_ERRORS = "reading_errors"
"""An extra column of a curve's reading: the standard error of the logarithm of some measures."""

_ERROR_FACTOR = 2
"""A run estimates its own error from only three parts, so the true one may be twice as large."""

_FREEDOM_MIN = 2
"""A single run's degrees of freedom. With fewer, single runs would miss a 2x speedup."""

_SETTINGS = (
    *("protocol", "protocol_options", "backend", "faults"),
    *("crash_model", "disk_sync_ms", "disk_mb_s"),
    *settings_with(Trait.RANDOM),
)
"""The settings that `is_random` reads."""

_PRIOR_COLUMNS = {
    THROUGHPUT: "throughput_noise_share",
    MEAN_LATENCY: "latency_noise_share",
    "latency_ms_p50": "median_noise_share",
    "latency_ms_p95": "p95_noise_share",
    "latency_ms_p99": "p99_noise_share",
    "latency_ms_p999": "p999_noise_share",
}
"""The measures with their own prior. The others use `noise_share`."""

_EVIDENCE = (
    *("throughput_error_share", "burst_share", "completed"),
    *("latency_ms_p50", "latency_ms_p99", "p99_interval_share", "median_error_share"),
    *("latency_ms_p999", *INTERVAL_COLUMNS["latency_ms_p95"], *INTERVAL_COLUMNS["latency_ms_p999"]),
)
RANDOMNESS = (*_SETTINGS, "leader_changes")
"""The columns that a table of runs needs for `priors`."""


class Noise(NamedTuple):
    """The uncertainty of a median. The default is an exact number."""

    variance: float = 0.0
    """The variance of its logarithm."""
    repeats: int = 1
    reach_share: float = 0.0
    """The half-width of a `precision` interval, as a share of the median."""

    @property
    def standard_error(self) -> float:
        """The standard error of its logarithm. A 95% interval reaches about two of them."""
        return math.sqrt(self.variance) + self.reach_share / 2

    @classmethod
    def of(cls, point: RunOrPoint, measure: str) -> Noise:
        """Return the noise of a measure. A row without the columns of `priors` counts as random."""
        columns: Any = point
        if measure in columns.get(READING_ERRORS, ()):
            return cls(columns[READING_ERRORS][measure] ** 2, int(columns["repeats"]))
        prior_column = _PRIOR_COLUMNS.get(measure, "noise_share")
        prior_variance = columns.get(prior_column, columns.get("noise_share", PRIOR_SHARE)) ** 2
        # Repeats of a deterministic run are copies, which cannot narrow its p99 interval.
        are_copies = columns.get("noise_share") == 0 and prior_variance > 0
        if are_copies or not columns.get("repeats", 1) > 1:
            return cls(prior_variance)
        repeats = int(columns["repeats"])
        median = cell(point, measure)
        low = columns.get(f"{measure}_low", median)
        high = columns.get(f"{measure}_high", median)
        if columns.get("precision", 0) > 0:
            return cls(reach_share=high / median - 1 if median else 0.0)
        variance = (prior_variance + _sum_of_squares(low, high, repeats)) / repeats
        return cls(variance * _variance_of_median(repeats), repeats)


def with_reach(value: float, standard_error: float) -> tuple[float, float, float]:
    """Return a value and the ends of its 95% interval, given the standard error of its log."""
    factor = math.exp(2 * standard_error)
    return value, value / factor, value * factor


def ends_of_ratio(
    times: float, dividend: Noise, divisor: Noise, choices: int = 1
) -> tuple[float, float]:
    """Return the 95% confidence interval of a ratio of two medians, given the noise of each.

    If one of several `choices` is picked by its result, the interval widens so that all of them
    hold at once. Intervals from `precision` need no widening, because their worst cases are added.
    """
    margin = _welch_margin(dividend, divisor, choices=choices)
    least = math.exp(-margin) * max(0.0, 1 - dividend.reach_share) / (1 + divisor.reach_share)
    inverse = math.exp(-margin) * max(0.0, 1 - divisor.reach_share) / (1 + dividend.reach_share)
    return times * least, times / inverse if inverse else math.inf


def with_pooled_prior(points: pd.DataFrame) -> pd.DataFrame:
    """Return points that were measured alike, with a throughput prior from the other points.

    The assumed noise counts as one repeat among theirs. So two repeats give a narrow interval if
    those of the other points agree too, and a wide one if they agree only by chance. A
    disturbed point was not measured alike, so it neither adds to the prior nor takes it.
    """
    prior_column = _PRIOR_COLUMNS[THROUGHPUT]
    low, high = f"{THROUGHPUT}_low", f"{THROUGHPUT}_high"
    known = points.reindex(columns=[low, high, "repeats", "precision", "disturbance", prior_column])
    known = known.fillna({prior_column: PRIOR_SHARE, "precision": 0})
    has_spread = (known["repeats"] > 1) & (known["precision"] == 0) & (known[low] > 0)
    pool = known[has_spread & (known[prior_column] == PRIOR_SHARE) & ~(known["disturbance"] > 1)]
    if len(pool) < 2:
        return points
    squares = np.array(
        list(map(_sum_of_squares, pool[low], pool[high], pool["repeats"], strict=True))
    )
    freedom = pool["repeats"] - 1
    variances = (PRIOR_SHARE**2 + squares.sum() - squares) / (1 + freedom.sum() - freedom)
    return points.assign(**{prior_column: (variances**0.5).combine_first(known[prior_column])})


def priors(runs: pd.DataFrame) -> dict[str, pd.Series[float]]:
    """Return each run's assumed noise; nothing if the table lacks their settings.

    No machine disturbs a simulation, so one without faults shows its own noise. A deterministic
    run has none, except that a tail percentile is never more certain than the run's own interval.
    """
    if not set(RANDOMNESS) <= set(runs.columns):
        return {}
    is_noisy = were_random(runs)
    shows_noise = is_noisy & (runs["backend"] == "simulation") & (runs["faults"] == "")
    noise_share = PRIOR_SHARE * is_noisy
    evidence = runs.reindex(columns=_EVIDENCE).astype(float)
    p99_share, latency_share = _p99_noise_share(evidence), _latency_noise_share(evidence)
    # Poisson arrivals make the parts of a run independent samples, which show the median's error.
    median_share = (_ERROR_FACTOR * evidence["median_error_share"]).where(
        runs["arrival_rate_rps"] > 0
    )

    def where_shown(share: pd.Series[float]) -> pd.Series[float]:
        return share.clip(lower=SIMULATED_PRIOR_SHARE_MIN).where(shows_noise).fillna(noise_share)

    def of_tail(share: pd.Series[float]) -> pd.Series[float]:
        is_constant = evidence["latency_ms_p999"] == evidence["latency_ms_p50"]
        return where_shown(share.mask(share.isna() & is_constant, 0.0)).clip(lower=share)

    return {
        "noise_share": noise_share,
        "throughput_noise_share": where_shown(_throughput_noise_share(evidence)),
        "latency_noise_share": where_shown(latency_share),
        "median_noise_share": where_shown(median_share.fillna(latency_share)),
        "p95_noise_share": of_tail(_tail_noise_share(evidence, "latency_ms_p95")),
        "p99_noise_share": of_tail(p99_share),
        "p999_noise_share": of_tail(_tail_noise_share(evidence, "latency_ms_p999")),
    }


def _throughput_noise_share(runs: pd.DataFrame) -> pd.Series[float]:
    """Return each run's largest throughput error; nan if the run is too short."""
    error_share = _ERROR_FACTOR * runs["throughput_error_share"]
    counting_share = runs["completed"].clip(lower=1) ** -0.5  # For Poisson arrivals.
    return error_share.clip(lower=np.fmax(runs["burst_share"], counting_share))


def _latency_noise_share(runs: pd.DataFrame) -> pd.Series[float]:
    """Return less than the usual prior if nearly all requests of a run take about equally long."""
    tail_share = runs["latency_ms_p99"] / runs["latency_ms_p50"] - 1
    return PRIOR_SHARE * tail_share.clip(upper=1)


def _p99_noise_share(runs: pd.DataFrame) -> pd.Series[float]:
    """Return the standard error behind each run's p99 interval, without the bucket rounding."""
    return _standard_error(runs["p99_interval_share"].map(math.log1p))


def _tail_noise_share(runs: pd.DataFrame, measure: str) -> pd.Series[float]:
    """Return the standard error behind each run's interval of another tail percentile."""
    low, high = INTERVAL_COLUMNS[measure]
    return _standard_error((runs[high] / runs[low]).map(math.log) / 2)


def _standard_error(reach: pd.Series[float]) -> pd.Series[float]:
    """Return the standard error behind the half-width of a run's interval of a log latency."""
    return (reach - BUCKET_WIDTH).round(6).clip(lower=0) / float(student_t_975(BLOCKS - 1))


def were_random(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run depended on its seed."""
    settings = zip(*(runs[key].tolist() for key in _SETTINGS), strict=True)
    has_new_leader = (runs["leader_changes"] > 0).tolist()
    implied_options = annotations_in(runs, IMPLIED_OPTIONS).tolist()
    verdicts = map(_was_random, settings, implied_options, has_new_leader, strict=True)
    return pd.Series(list(verdicts), runs.index, dtype=bool)


@cache
def _was_random(values: tuple[Any, ...], implied_options: str, has_new_leader: bool) -> bool:
    settings = dict(zip(_SETTINGS, values, strict=True))
    protocol = Variant.named(settings["protocol"]).protocol
    options = implied_options or settings["protocol_options"]
    settings.update(protocol=protocol, protocol_options=options)
    config = RunConfig(**settings)
    return is_random(config, leader_changes=has_new_leader)


def _sum_of_squares(low: float, high: float, repeats: int) -> float:
    """Return the squared deviations of the repeats' logarithms, estimated from their interval."""
    return (repeats - 1) * (_log_distance(low, high) / _expected_width(repeats)) ** 2


def _log_distance(low: float, high: float) -> float:
    if low == high:
        return 0.0
    return math.log(high / low) if low > 0 else math.inf


@cache
def _expected_width(repeats: int) -> float:
    """Return the mean width of the interval of normal repeats, in standard deviations.

    Its ends are order statistics, whose means follow from Blom's approximation.
    """
    rank_of_high = repeats - outside(repeats)
    return 2 * NormalDist().inv_cdf((rank_of_high - 3 / 8) / (repeats + 1 / 4))


def _variance_of_median(repeats: int) -> float:
    """Return the variance of the median of normal repeats, relative to a single repeat."""
    if repeats <= 2:  # The median is the mean.
        return 1 / repeats
    return math.pi / (2 * repeats + 1)


def _welch_margin(*sides: Noise, choices: int) -> float:
    """Return the half-width of the 95% interval of a log ratio.

    The degrees of freedom are Welch's, so a quiet side with many repeats lends none to a noisy one.
    Each side has `repeats - 1` from its runs, and one from the prior.
    """
    variance = sum(side.variance for side in sides)
    if not 0 < variance < math.inf:
        return variance
    freedom = 1 / sum(
        (side.variance / variance) ** 2 / max(side.repeats, _FREEDOM_MIN) for side in sides
    )
    return simultaneous_t(freedom, choices) * math.sqrt(variance)
