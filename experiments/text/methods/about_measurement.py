"""Writes the sentences of a paper's methods paragraph that say how the results were measured.

Each public function covers one subject, such as the run length or the confidence intervals. It
takes a table of runs, and yields whole sentences, or none if the subject does not apply. The module
`paragraph` joins them.
"""

from collections import Counter
from collections.abc import Iterator

import pandas as pd

from actors.notation.formatting import format_values, listed
from experiments.analysis.curves.curve import RESOLUTION
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.estimates.precision import (
    MEASURES,
    REPEATS_FOR_CONFIDENCE,
    WIDENING,
    is_given,
    why_repeats_cannot_tell,
)
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.regressions import group_by_point
from experiments.analysis.sweep_context import SweepContext
from experiments.metrics.measurement_window import measured_window
from experiments.metrics.stopping_rule import CHANGE_SHARE_MAX, INTERVAL_SHARE_MAX
from experiments.schema.bottleneck import RESOURCES, SATURATED_SHARE
from experiments.schema.peak_roles import AT as AT_PEAK
from experiments.schema.points import POINT, varying
from experiments.schema.rows import Run, are_external, runs_in
from experiments.schema.run_annotations import STOPPING_RULE, annotation_of
from experiments.schema.validity import has_failed, is_on_other_hardware, is_unsafe
from experiments.suite.run_config import WINDOW_ERROR_MAX
from experiments.text.methods.clauses import for_each, protocol_names
from experiments.text.methods.references import cite
from experiments.text.phrases import checked_replies, kind_of_intervals
from experiments.text.two_limits import both_limits_phrase

DESCRIBED = ("warmup_s", "duration_s", "run_length", "tuned", "planned", "fitted", "peak_role")
"""The settings that these sentences describe, so that the methods need not list them."""

_TUNED_SETTINGS = {
    "^clients": "the number of clients",
    "(?:^| )window": "the window",
    "(?:^| )batch_bytes_max": "the batch size",
    "(?:^| )batch_delay_ms": "the batch delay",
    "protocol_options": "the protocol options",
}
"""The text for each setting that a peak search may adjust.

The keys are patterns for the column `tuned`, a space-separated list of the adjusted settings.
"""


def peaks(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how the peak throughputs were searched, and whether they were reached.

    A search tries several settings. The column `peak_role` marks its final point.
    """
    at_peaks = runs[runs["peak_role"] == AT_PEAK]
    if at_peaks.empty:
        return
    peak_points = aggregate_repeats(at_peaks)
    adjusted = [
        words
        for pattern, words in _TUNED_SETTINGS.items()
        if peak_points["tuned"].str.contains(pattern).any()
    ]
    yield (
        f"For each protocol and configuration, we searched for the peak throughput by adjusting "
        f"{listed([*adjusted, 'timeouts'])} until a host resource was at least "
        f"{SATURATED_SHARE:.0%} utilized, and the throughput was near the computed capacity or no "
        "longer grew."
    )
    is_saturated = peak_points["limited_by"].isin(RESOURCES)
    if unsaturated := int((~is_saturated).sum()):
        yield f"In {unsaturated} of {len(peak_points)} configurations, no resource was saturated."


def rates(runs: pd.DataFrame, context: SweepContext) -> Iterator[str]:
    """Describe how `load = "auto"` has measured the latency."""
    if rates_rps := reference_order(runs, context):
        yield (
            "We measured latency in open loops, and compare it at a reference rate of "
            f"{format_values(rates_rps[:1])} requests/s."
        )
    if both := both_limits_phrase(context):
        yield f"We report the throughput {both}."
    elif limit_ms := context.operating_point(runs).p99_limit_ms:
        yield (
            f"We report the highest request rate with a p99 latency of at most {limit_ms:,g} ms, "
            f"found to within {RESOLUTION - 1:.0%}."
        )


def durations(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how often and how long each point was measured."""
    points = _repeats_by_point(runs)
    how_often = "once"
    if points["repeats"].max() > 1:
        how_often = f"{format_values(points['repeats'])} times"
        if (runs["backend"] == "simulation").all():
            how_often += ", with different seeds"
        elif not points["precision"].any():  # The repeats were fixed, without a `stopping_rule`.
            how_often += ", in random order"
    warmups_s, lengths_s = zip(*map(measured_window, runs_in(runs)), strict=True)
    warmup = (
        f"after a warm-up of {format_values(warmups_s)} s"
        if any(warmups_s)
        else "without a warm-up"
    )
    yield f"We measured each point {how_often}, for {format_values(lengths_s)} s {warmup}."


def _repeats_by_point(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the `repeats` and the `precision` of each point, without the cost of its medians."""
    precisions = runs.get("precision", pd.Series(0.0, runs.index))
    by_point = precisions.groupby([runs[key] for key in varying(runs, POINT)], dropna=False)
    return pd.DataFrame({"repeats": by_point.size(), "precision": by_point.max()})


def steady_state(runs: pd.DataFrame) -> Iterator[str]:
    """Describe when the warm-up and the measurement ended, in runs without a fixed length."""
    adaptive = runs[runs["run_length"] != "fixed"]
    # An `as_needed` run that never converged has no `window_s`.
    fell_back = adaptive["window_s"].isna() & (adaptive["run_length"] == "as_needed")
    for rule, count in Counter(map(_run_length_rule, runs_in(adaptive[~fell_back]))).items():
        opening = "Each run" if count == len(runs) else f"{count} of {len(runs)} runs"
        yield f"{opening} {rule}."
    if fell_back.any():
        yield (
            f"In {fell_back.sum()} of {len(runs)} runs, the results had not converged within the "
            "time limit, so we used the fixed warm-up and duration."
        )


def _run_length_rule(run: Run) -> str:
    """Return how long a run lasted."""
    change_share = CHANGE_SHARE_MAX if run["backend"] == "simulation" else WINDOW_ERROR_MAX
    return annotation_of(run, STOPPING_RULE) or (
        "lasted, up to a time limit, until omitting any third of the measurement changed the "
        f"throughput and the percentiles by at most {change_share:.0%}, and the 95% batch-means "
        f"interval of the 99th percentile was within {INTERVAL_SHARE_MAX:.0%} or could not be "
        "halved in the time left"
    )


def intervals(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what the numbers and their intervals are."""
    if kind := kind_of_intervals(_repeats_by_point(runs)):
        yield (
            f"We report the median of the repeats and {kind}, and call two results different only "
            "if the 95% interval of their ratio excludes 1."
        )


def stopping_rule(runs: pd.DataFrame) -> Iterator[str]:
    """Describe when the repeats of a point stopped, if the experiment asked for a precision.

    The precision is the largest accepted distance from a median to the end of its confidence
    interval, in percent of the median.
    """
    counts = _repeats_by_point(runs)
    precision = counts["precision"].max()
    if not precision or counts["repeats"].max() == 1:
        return
    points = aggregate_repeats(runs)
    yield (
        "We repeated a point until the intervals of its throughput and 99th percentile were "
        f"within {precision:g}% of the median."
    )
    yield (
        f"This stopping rule is adapted from that of Chow and Robbins{cite('chow1965')}, which is "
        "for a mean and for many samples: we centre Student's t interval on the median, widen it "
        f"by a factor of {WIDENING:g}, and from {REPEATS_FOR_CONFIDENCE} repeats on extend it to "
        "cover the interval from order statistics."
    )
    if runs["protocol"].nunique() > 1:
        yield (
            f"We added repeats where the medians of two protocols differed by over {precision:g}% "
            "but their intervals overlapped."
        )
    yield from _exceptions_to_precision(runs, points, precision)


def _exceptions_to_precision(
    runs: pd.DataFrame, points: pd.DataFrame, precision: float
) -> Iterator[str]:
    """Say how many points have no interval, an unreliable one, or one wider than `precision`."""
    if unrepeated := int((points["repeats"] == 1).sum()):
        yield f"Of the {len(points)} points, {unrepeated} had one run and therefore no interval."
    is_unreliable = _has_unreliable_interval(runs)
    if unreliable := int(is_unreliable.sum()):
        yield (
            f"At {unreliable} of {len(points)} points, an interval is not reliable, because the "
            "system was overloaded, requests were still waiting at the end, or the store was still "
            "filling."
        )
    is_too_wide = _misses_precision(points) & ~is_unreliable
    if too_wide := int(is_too_wide.sum()):
        yield f"An interval stayed wider than {precision:g}% at {too_wide} of {len(points)} points."


def _has_unreliable_interval(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return, for each point, whether it has a measure that more repeats would not make precise."""
    is_unreliable = []
    for repeats in group_by_point(runs, POINT).values():
        reasons = (why_repeats_cannot_tell(repeats, measure) for measure in MEASURES)
        is_unreliable.append(any(reasons))
    return pd.Series(is_unreliable)


def _misses_precision(points: pd.DataFrame) -> pd.Series[bool]:
    """Return, for each point, whether one of its intervals is wider than its precision allows."""
    # From the median to the upper end of its interval, as a share of the median.
    half_widths = pd.DataFrame(
        {measure: points[f"{measure}_high"] / points[measure] - 1 for measure in MEASURES}
    )
    # If a system keeps up with an open-loop load, its throughput merely repeats the arrival rate.
    # That throughput interval does not count.
    equals_offered_load = is_given(points["throughput_rps"], points["arrival_rate_rps"])
    half_widths.loc[equals_offered_load, "throughput_rps"] = 0
    widest = half_widths.max(axis=1).round(6)  # Floating-point error must not count as a miss.
    return widest > points["precision"] / 100


def checks(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the safety checks after a run: agreement of the replicas, and linearizability."""
    is_external_system = are_external(
        runs
    )  # Such as etcd, which is observed only through its clients.
    # On the backend "null_actor", clients call a process that does nothing, so there are no
    # replicas.
    has_checked_replicas = (runs["backend"] != "null_actor") & ~is_external_system
    if has_checked_replicas.any():
        replicas = "surviving replicas" if runs["faults"].str.contains("kill").any() else "replicas"
        if is_external_system.any():
            replicas += f" of {protocol_names(runs[~is_external_system])}"
        # Reads that bypass the log are not executed by all replicas.
        operation = "request" if (runs["reads_from"] == "log").all() else "write"
        yield (
            f"After each run, we checked that the {replicas} had executed the same requests in the "
            f"same order, and every acknowledged {operation} exactly once."
        )
    checked_share = runs["linearizability_checked"]
    # Runs in which none, some or all of the replies were checked are described separately.
    yield from for_each(runs, [checked_share > 0, checked_share == 1], _linearizability_clause)


def _linearizability_clause(runs: pd.DataFrame) -> str:
    """Return which share of the replies was checked in each of these runs; "" if one had none."""
    lowest_share = runs["linearizability_checked"].fillna(0).min()
    replies = checked_replies(lowest_share)
    if lowest_share < 1:
        replies = f"at least {replies}"
    return f"we checked {replies} for linearizability" if lowest_share else ""


def exclusions(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how many of all runs, valid or not, were left out, and why."""
    if unsafe := is_unsafe(runs).sum():
        yield f"We left out {unsafe} of {len(runs)} runs for violating safety."
    if failed := has_failed(runs).sum():
        yield f"We left out {failed} of {len(runs)} runs, which failed or were invalid."
    if apart := is_on_other_hardware(runs).sum():
        yield f"We left out {apart} of {len(runs)} runs, which ran on other hardware."
