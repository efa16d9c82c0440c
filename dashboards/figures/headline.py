"""The figures of the first screen: throughput, latency, downtime and costs, along the subject."""

from collections.abc import Mapping
from dataclasses import replace

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.compared_pair import ProtocolPair
from dashboards.figures.drawing.curves import LATENCIES
from dashboards.figures.drawing.layout import AUTOMATIC, Layout, View, place_settings
from dashboards.figures.drawing.measure_panels import measure_panels
from dashboards.figures.style import theme
from experiments.analysis import BELOW_PEAK, PROTOCOL, REGION, Question, with_bounds
from experiments.errors import InputError
from experiments.schema import (
    DOWNTIME,
    FOLDER,
    MEASURES,
    MEDIAN,
    THROUGHPUT,
    as_asked,
    baseline_name,
    named_by_suite,
    with_variants,
)
from experiments.suite import MAIN_MEASURES, PERCENTILE_COLUMNS, one_of

COSTS = [key for key in MAIN_MEASURES if key not in (THROUGHPUT, DOWNTIME, *LATENCIES.values())]
"""The main measures that `request_cost` plots: CPU time, network cost and the phases."""

_SHADES_MAX = 4
"""With one protocol, a setting with more values gets panels instead of shades."""

_SUBJECT_PANELS_MAX = 12


@theme.plot("Throughput", "Higher is better.", caption="Throughput vs. the swept setting.")
def throughput(
    comparison: ProtocolPair | None,
    points: pd.DataFrame | None = None,
    view: View = AUTOMATIC,
    subject: str = "",
) -> go.Figure:
    """Plot the throughput of `points` or, without them, of the curves of a comparison."""
    if points is None:
        assert comparison, "there must be a comparison or points"
        points = pd.concat([curve.rows for curve in comparison.curves], ignore_index=True)
    return _draw(throughput.title, points, view, subject, THROUGHPUT)


@theme.plot("Latency", "Lower is better.", caption="Latency vs. the swept setting.")
def latency(points: pd.DataFrame, view: View = AUTOMATIC, subject: str = "") -> go.Figure:
    """Plot the median latency and a further percentile, for each region if the points have one."""
    percentile = view.percentile or named_by_suite(points).percentile
    offered = PERCENTILE_COLUMNS if REGION in points else LATENCIES
    if percentile not in offered:
        raise InputError(f"percentile {percentile!r}: {one_of(percentile, offered)}")
    further = {} if offered[percentile] == MEDIAN else {percentile: offered[percentile]}
    return _draw(latency.title, points, view, subject, MEDIAN, further=further)


@theme.plot(
    "Downtime",
    "The longest time that any client waited for a reply. Lower is better.",
    caption="Downtime: the longest time that any client waited for a reply. {faults}",
)
def longest_wait(points: pd.DataFrame, view: View = AUTOMATIC, subject: str = "") -> go.Figure:
    """Plot the downtime that clients observe."""
    return _draw(longest_wait.title, points, view, subject, DOWNTIME)


@theme.plot(
    "Cost per request",
    "Bytes, messages, CPU time or phase duration per request. Lower is better.",
)
def request_cost(
    points: pd.DataFrame,
    view: View = AUTOMATIC,
    subject: str = "",
    measure: str = "",
) -> go.Figure:
    """Plot a cost `measure`: by default the suite's, or else `bytes_per_request`."""
    of_suite = named_by_suite(points).measure
    measure = measure or (of_suite if of_suite in COSTS else "bytes_per_request")
    if measure not in COSTS:
        raise InputError(f"measure {measure!r}: {one_of(measure, COSTS)}")
    return _draw(MEASURES[measure].label, points, view, subject, measure)


def _draw(
    title: str,
    points: pd.DataFrame,
    view: View,
    subject: str,
    measure: str,
    *,
    further: Mapping[str, str] = {},
) -> go.Figure:
    question = Question.of(points, subject)
    marked = (
        with_bounds(points, question)
        if measure == THROUGHPUT
        else points.assign(**{BELOW_PEAK: False})
    )
    layout = place(marked, question, view)
    return measure_panels(title, layout, question.subject, measure, further)


def place(points: pd.DataFrame, question: Question, view: View = AUTOMATIC) -> Layout:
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
    has_baseline = bool(baseline_name(points))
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
    return place_settings(points, view, x=x, in_legend=in_legend)


def _most_loads(asked: pd.DataFrame, question: Question) -> int:
    """Return the maximum number of loads per protocol and combination of settings."""
    return int(asked.groupby([*question.contender.keys, *question.varied]).size().max())
