"""The figures of the first screen: throughput, latency, downtime and costs, along the subject."""

from dataclasses import replace

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.compared_pair import ProtocolPair
from dashboards.figures.drawing.curves import LATENCIES
from dashboards.figures.drawing.layout import (
    AT_LOWEST_LOADS,
    AT_PEAKS,
    AUTOMATIC,
    Layout,
    View,
    place_settings,
)
from dashboards.figures.drawing.measure_axes import ThroughputAxis
from dashboards.figures.drawing.measure_panels import measure_panels
from dashboards.figures.style import theme
from experiments.analysis import (
    IS_HIGHEST,
    IS_REFERENCE,
    LOADS,
    NO_SUITE,
    PROTOCOL,
    REGION,
    Baseline,
    Cell,
    Question,
    SweepContext,
    as_read,
    with_roles,
)
from experiments.errors import InputError
from experiments.schema import (
    DOWNTIME,
    FOLDER,
    MEASURES,
    MEDIAN,
    P99,
    THROUGHPUT,
    as_asked,
    at_rates,
    has_peaks,
    has_rates,
    points_in,
    with_variants,
)
from experiments.suite import MAIN_MEASURES, PERCENTILE_COLUMNS, one_of
from experiments.text import both_limits_phrase, limit_phrase, load_phrase, measure_heading

COSTS = [key for key in MAIN_MEASURES if key not in (THROUGHPUT, DOWNTIME, *LATENCIES.values())]
"""The main measures that `request_cost` plots: CPU time, network cost and the phases."""

LATENCY_MEASURES = list(LATENCIES.values())
"""The main measures that `latency_at_rate` plots."""

_SHADES_MAX = 4
"""With one protocol, a setting with more values gets panels instead of shades."""

_SUBJECT_PANELS_MAX = 12

_RATE = "arrival_rate_rps"


@theme.plot(
    "Throughput",
    "The requests that clients completed per second. Higher is better.",
    caption="Throughput vs. the swept setting.",
)
def throughput(
    comparison: ProtocolPair | None,
    points: pd.DataFrame | None = None,
    view: View = AUTOMATIC,
    subject: str = "",
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the throughput of `points` or, without them, of the curves of a comparison."""
    if points is None:
        assert comparison, "there must be a comparison or points"
        points = pd.concat([curve.rows for curve in comparison.curves], ignore_index=True)
    question = Question.of(points, context, subject)
    points = with_roles(points, question, context)
    if not _shows_rows(points, question, context, view):
        return _draw(throughput.title, place(points, question, context, view), question, THROUGHPUT)
    layout = _place_rows(as_read(points[points[IS_HIGHEST]]), question, context, view)
    if both_limits := both_limits_phrase(context):
        return _draw(throughput.title, replace(layout, tuning=both_limits), question, THROUGHPUT)
    limit_ms = context.operating_point(points).p99_limit_ms
    title = f"Throughput at {limit_phrase(limit_ms)}" if limit_ms else "Peak throughput"
    return _draw(title, layout, question, THROUGHPUT)


@theme.plot(
    "Latency",
    "The time that a client waited for its reply, including all queueing. Lower is better.",
    caption="Latency vs. the swept setting.",
)
def latency(
    points: pd.DataFrame,
    view: View = AUTOMATIC,
    subject: str = "",
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the median latency and a further percentile, for each region if the points have one.

    A percentile that the view or the suite's `measure` has chosen is drawn with its interval.
    """
    offered = PERCENTILE_COLUMNS if REGION in points else LATENCIES
    question, suite = Question.of(points, context, subject), context.suite
    of_suite = (name for name, column in offered.items() if column == suite.measure != MEDIAN)
    percentile = view.percentile or next(of_suite, suite.percentile)
    if percentile not in offered:
        raise InputError(f"percentile {percentile!r}: {one_of(percentile, offered)}")
    further = {} if offered[percentile] == MEDIAN else {percentile: offered[percentile]}
    is_chosen = bool(view.percentile) or offered[percentile] == question.measure
    if is_chosen:
        points = _with_shown_interval(points, offered[percentile])
    layout = _place_at_equal_load(with_roles(points, question, context), question, context, view)
    x = ThroughputAxis(layout) if is_against_throughput(layout) else None
    title = _with_load(latency.title, layout)
    if (
        x and context.operating_point(points).p99_limit_ms and offered[percentile] == P99
    ):  # The limit is about the p99.
        return measure_panels(title, layout, question.subject, P99, {"median": MEDIAN}, against=x)
    return measure_panels(
        title, layout, question.subject, MEDIAN, further, against=x, has_intervals=is_chosen
    )


@theme.plot(
    "Latency at one rate",
    "Each protocol's latency at the same request rate. Lower is better.",
)
def latency_at_rate(
    points: pd.DataFrame,
    view: View = AUTOMATIC,
    subject: str = "",
    measure: str = "",
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot a latency `measure` at the chosen rate, or else at the reference rate."""
    measure = measure or PERCENTILE_COLUMNS[context.suite.percentile]
    if measure not in LATENCY_MEASURES:
        raise InputError(f"measure {measure!r}: {one_of(measure, LATENCY_MEASURES)}")
    question = Question.of(points, context, subject)
    points = with_roles(_with_shown_interval(points, measure), question, context)
    layout = _place_references(points, question, context, view)
    return _draw(_with_load(measure_heading(measure), layout), layout, question, measure)


@theme.plot(
    "Downtime",
    "The longest time that any client waited for a reply. Lower is better.",
    caption="Downtime: the longest time that any client waited for a reply. {faults}",
)
def longest_wait(
    points: pd.DataFrame,
    view: View = AUTOMATIC,
    subject: str = "",
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot the downtime that clients observe."""
    question = Question.of(points, context, subject)
    return _draw(longest_wait.title, place(points, question, context, view), question, DOWNTIME)


@theme.plot(
    "Cost per request",
    "Bytes, messages, CPU time or phase duration per request. Lower is better.",
)
def request_cost(
    points: pd.DataFrame,
    view: View = AUTOMATIC,
    subject: str = "",
    measure: str = "",
    *,
    context: SweepContext = NO_SUITE,
) -> go.Figure:
    """Plot a cost `measure`: by default the suite's, or else `bytes_per_request`."""
    of_suite = context.suite.measure
    measure = measure or (of_suite if of_suite in COSTS else "bytes_per_request")
    if measure not in COSTS:
        raise InputError(f"measure {measure!r}: {one_of(measure, COSTS)}")
    question = Question.of(points, context, subject)
    points = with_roles(points, question, context)
    title = MEASURES[measure].label
    if MEASURES[measure].needs_equal_load(has_rates=has_rates(points)):
        is_at_rate = context.operating_point(points).rate_rps
        layout = (_place_references if is_at_rate else _place_at_equal_load)(
            points, question, context, view
        )
        title = _with_load(title, layout)
    elif _shows_rows(points, question, context, view):
        layout = _place_rows(points[points[IS_HIGHEST]], question, context, view)
        title += " at the peak"
    else:
        layout = place(points, question, context, view)
    return _draw(title, layout, question, measure)


def _with_shown_interval(points: pd.DataFrame, measure: str) -> pd.DataFrame:
    """Return points in which a measure has the interval of the table, also for a single run."""
    shown = [Cell.of(point, measure).shown for point in points_in(points)]
    lows, highs = [each.low for each in shown], [each.high for each in shown]
    return points.assign(**{f"{measure}_low": lows, f"{measure}_high": highs})


def _with_load(title: str, layout: Layout) -> str:
    """Add the load to a title, if all points share it or each sweep has its own reference rate."""
    if rates := _rates_by_sweep(layout.points, layout.context.baseline):
        return f"{title} at {rates[1]} (baseline: {rates[0]})"
    load, *other_loads = {load_phrase(point) for point in points_in(layout.points)}
    return title if other_loads else f"{title} at {load}"


def _rates_by_sweep(points: pd.DataFrame, baseline: Baseline) -> tuple[str, str] | None:
    """Return the baseline's rate and the sweep's, if each has only one after its peak searches."""
    if not (baseline.name and points["tuned"].all() and points[_RATE].all()):
        return None
    is_baseline = points[FOLDER] == baseline.name
    before, after = (
        {load_phrase(point) for point in points_in(points[is_side])}
        for is_side in (is_baseline, ~is_baseline)
    )
    has_two_rates = len(before) == len(after) == 1 and before != after
    return (before.pop(), after.pop()) if has_two_rates else None


def _draw(title: str, layout: Layout, question: Question, measure: str) -> go.Figure:
    return measure_panels(title, layout, question.subject, measure, further={})


def is_against_throughput(layout: Layout) -> bool:
    """Return whether the latencies of a layout form curves that lead up to a peak.

    Request rates that the user has chosen keep their own axis, and so does a view's `x`.
    """
    is_along_load = layout.x == "clients" or (layout.x in LOADS and has_rates(layout.points))
    return is_along_load and layout.is_x_numeric and layout.has_lines and not layout.view.x


def has_whole_curves(points: pd.DataFrame, question: Question, context: SweepContext) -> bool:
    """Return whether `load = "auto"` has measured several rates, and only the protocol varies."""
    if not has_rates(points) or _own_subjects(question, context.baseline) or REGION in points:
        return False
    return _most_loads(as_asked(with_variants(at_rates(points))), question) > 1


def _own_subjects(question: Question, baseline: Baseline) -> list[str]:
    """Return the varied settings, except for the folder if a baseline is overlaid."""
    return [key for key in question.varied if key != FOLDER or not baseline.name]


def _shows_rows(
    points: pd.DataFrame, question: Question, context: SweepContext, view: View
) -> bool:
    """Return whether a figure has a point per table row, because searches chose the loads."""
    asks_for_loads = not {view.x, view.rows, view.columns, *view.where}.isdisjoint(LOADS)
    if asks_for_loads or question.has_common_loads or not has_peaks(points):
        return False
    return has_rates(points) or bool(_own_subjects(question, context.baseline))


def _place_rows(
    points: pd.DataFrame, question: Question, context: SweepContext, view: View
) -> Layout:
    """Return the layout of one point per table row. The figure's title says which."""
    return replace(place(points.assign(peak_role=""), question, context, view), tuning="")


def _place_at_equal_load(
    points: pd.DataFrame, question: Question, context: SweepContext, view: View
) -> Layout:
    has_curves = has_whole_curves(points, question, context)
    if has_curves or not _shows_rows(points, question, context, view):
        return place(at_rates(points) if has_rates(points) else points, question, context, view)
    return _place_references(points, question, context, view)


def _place_references(
    points: pd.DataFrame, question: Question, context: SweepContext, view: View
) -> Layout:
    references = points[points[IS_REFERENCE]]
    if context.operating_point(points).rate_rps:
        references = as_read(references)
    layout = _place_rows(references, question, context, view)
    if references["clients"].nunique() == 1 or has_rates(points):
        return layout
    return replace(layout, tuning=AT_PEAKS if references[IS_HIGHEST].all() else AT_LOWEST_LOADS)


def place(
    points: pd.DataFrame, question: Question, context: SweepContext, view: View = AUTOMATIC
) -> Layout:
    """Return the layout of a first screen, as far as the view leaves the choices open.

    The x axis has the subject, or the load if that has more values. If the points are split by
    region, it is left to the regions. With one protocol, the next setting gets shades,
    unless they could be mistaken for a baseline.
    """
    asked = as_asked(with_variants(points))[view.is_shown(points)]
    chosen = view.x, view.rows, view.columns
    counts = {key: asked[key].nunique() for key in question.varied}
    counts[question.load] = _most_loads(asked, question)
    keys = dict.fromkeys([question.subject, *question.varied, question.load])
    has_baseline = bool(context.baseline.name)
    if has_baseline:
        keys.pop(FOLDER, None)  # `place_settings` overlays the two sweeps.
    free = [key for key in keys if counts.get(key, 0) > 1 and key not in chosen]

    x = view.x
    if not x and REGION not in points:
        candidates = [key for key in free if key in (free[0], question.load)]
        x = max(candidates, key=counts.__getitem__, default="")
        x = x or (PROTOCOL if PROTOCOL not in chosen else question.load)
    further = [key for key in free if key != x]
    has_one_protocol = len(asked.drop_duplicates(question.contender.keys)) == 1
    in_legend = []
    if further and has_one_protocol and not has_baseline and counts[further[0]] <= _SHADES_MAX:
        in_legend.append(further[0])
    elif question.subject in further and not (view.rows or view.columns):
        fits = counts[question.subject] <= _SUBJECT_PANELS_MAX
        view = replace(view, columns=question.subject if fits else "")
    # Two reference rates are no setting of the sweeps, and neither are the rates within a limit.
    is_result = _rates_by_sweep(points, context.baseline) or _are_within_limit(points, context)
    pooled = [_RATE] if is_result and _RATE not in (x, *chosen) else []
    return place_settings(points, context, view, x=x, in_legend=in_legend, pooled=pooled)


def _are_within_limit(points: pd.DataFrame, context: SweepContext) -> bool:
    are_highest = IS_HIGHEST in points and points[IS_HIGHEST].all()
    has_limit = (context.chosen_point or context.suite).p99_limit_ms
    return bool(are_highest and has_limit and points["tuned"].all())


def _most_loads(asked: pd.DataFrame, question: Question) -> int:
    """Return the maximum number of loads per protocol and combination of settings."""
    return int(asked.groupby([*question.contender.keys, *question.varied]).size().max())
