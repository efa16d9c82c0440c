"""Writes the sentences about measuring: how long and how often, the intervals, and the checks."""

from collections.abc import Iterator

import pandas as pd

from dashboards.findings import listed
from dashboards.paper.references import cite
from dashboards.paper.wording import for_each, protocol_names
from dashboards.style.phrases import checked_replies, kind_of_intervals, values
from experiments.analysis.comparison import group_by_point
from experiments.results.host_resources import are_real
from experiments.results.limit_detection import SATURATED_SHARE
from experiments.results.limits import RESOURCES
from experiments.results.measurement_window import measured_window
from experiments.results.peaks import AT
from experiments.results.points import POINT, aggregate_repeats, is_valid
from experiments.results.precision import (
    MEASURES,
    REPEATS_FOR_CONFIDENCE,
    WIDENING,
    is_given,
    why_repeats_cannot_tell,
)
from experiments.results.rows import runs_in
from experiments.suite.run_config import WINDOW_ERROR_MAX

DESCRIBED = ("warmup_s", "duration_s", "run_length", "tuned", "peak_role")
"""The settings that these sentences describe, so that the methods need not list them."""


def peaks(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how peaks were searched, and whether they were reached."""
    points = aggregate_repeats(runs)
    found = points[points["peak_role"] == AT]
    if found.empty:
        return
    chosen = [name for key, name in _CHOSEN.items() if found["tuned"].str.contains(key).any()]
    yield (
        f"For each protocol and configuration, we searched for the peak throughput by adjusting "
        f"{listed([*chosen, 'timeouts'])} until a resource of a host was at least "
        f"{SATURATED_SHARE:.0%} utilized, and the throughput was near the computed capacity or no "
        "longer grew."
    )
    if missed := int((~found["limited_by"].isin(RESOURCES)).sum()):
        yield f"In {missed} of {len(found)} configurations, no resource was saturated."


_CHOSEN = {
    "^clients": "the number of clients",
    "(?:^| )window": "the window",
    "(?:^| )batch_bytes_max": "the batch size",
    "(?:^| )batch_delay_ms": "the delay of batches",
    "protocol_options": "the options of the protocol",
}


def durations(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how often and how long each point was measured."""
    points = aggregate_repeats(runs)
    often = "once"
    if points["repeats"].max() > 1:
        often = f"{values(points['repeats'])} times"
        if (runs["backend"] == "simulation").all():
            often += ", with different seeds"
        elif not points["precision"].any():
            often += ", in random order"
    warmups, lengths = zip(*map(measured_window, runs_in(runs)), strict=True)
    warmup = f"after a warm-up of {values(warmups)} s" if any(warmups) else "without a warm-up"
    yield f"We measured each point {often}, for {values(lengths)} s {warmup}."


def steady_state(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how runs that took as long as needed found their window."""
    judged = runs[runs["run_length"] == "as_needed"]
    unsteady = int(judged.reindex(columns=["window_s"])["window_s"].isna().sum())
    if steady := len(judged) - unsteady:
        which = "The" if steady == len(runs) else f"In {steady} of {len(runs)} runs, the"
        yield (
            f"{which} warm-up lasted at least until the throughput was steady by White's marginal "
            f"standard error rule{cite('white1997')}, and the measurement until omitting any third "
            f"of it changed the throughput and the 99th percentile by at most "
            f"{WINDOW_ERROR_MAX:.0%}."
        )
    if unsteady:
        yield (
            f"In {unsteady} of {len(runs)} runs, the results had not converged within the time "
            "limit, so we used the fixed warm-up and duration."
        )


def intervals(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what the numbers and their intervals are."""
    if kind := kind_of_intervals(aggregate_repeats(runs)):
        yield (
            f"We report the median of the repeats and {kind}, and call two results different only "
            "if their intervals do not overlap."
        )


def stopping_rule(runs: pd.DataFrame) -> Iterator[str]:
    """Describe when the repeats ended, if a precision decided that."""
    points = aggregate_repeats(runs)
    precision = points["precision"].max()
    if not precision or points["repeats"].max() == 1:
        return
    yield (
        "We repeated a point until the intervals of its throughput and of its 99th percentile were "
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
    if single := int((points["repeats"] == 1).sum()):
        yield f"Of the {len(points)} points, {single} had one run and therefore no interval."
    is_undetermined = _is_undetermined(runs)
    if undetermined := int(is_undetermined.sum()):
        yield (
            f"At {undetermined} of {len(points)} points, an interval is not reliable, because the "
            "system was overloaded, requests were still waiting at the end, or the store was still "
            "filling."
        )
    if wider := int((_is_wider(points) & ~is_undetermined).sum()):
        yield f"An interval stayed wider than {precision:g}% at {wider} of {len(points)} points."


def _is_undetermined(runs: pd.DataFrame) -> "pd.Series[bool]":
    """Return whether each point has a measure that no number of repeats determines."""
    points = group_by_point(runs, POINT).values()
    return pd.Series([any(why_repeats_cannot_tell(e, key) for key in MEASURES) for e in points])


def _is_wider(points: pd.DataFrame) -> "pd.Series[bool]":
    """Return whether an interval of each point is wider than the precision of its suite."""
    reach = pd.DataFrame({key: points[f"{key}_high"] / points[key] - 1 for key in MEASURES})
    reach.loc[is_given(points["throughput_rps"], points["arrival_rate_rps"]), "throughput_rps"] = 0
    return reach.max(axis=1).round(6) > points["precision"] / 100


def checks(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what was checked after a run."""
    if ((runs["backend"] != "null_actor") & ~are_real(runs)).any():
        replicas = "surviving replicas" if runs["faults"].str.contains("kill").any() else "replicas"
        if are_real(runs).any():
            replicas += f" of {protocol_names(runs[~are_real(runs)])}"
        ordered = "request" if (runs["reads_from"] == "log").all() else "write"
        yield (
            f"After each run, we checked that the {replicas} had executed the same requests in the "
            f"same order, and every acknowledged {ordered} exactly once."
        )

    def describe(some: pd.DataFrame) -> str:
        least = some["linearizability_checked"].fillna(0).min()
        replies = f"at least {checked_replies(least)}" if least < 1 else checked_replies(least)
        return f"we checked {replies} for linearizability" if least else ""

    checked = runs["linearizability_checked"]
    yield from for_each(runs, [checked > 0, checked == 1], describe)


def exclusions(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how many of all runs, valid or not, were left out, and why."""
    excluded = runs[~is_valid(runs)]
    unsafe = int((excluded["outcome"] == "ok").sum())
    if unsafe:
        yield f"We left out {unsafe} of {len(runs)} runs for violating safety."
    if failed := len(excluded) - unsafe:
        yield f"We left out {failed} of {len(runs)} runs, which failed or were invalid."
