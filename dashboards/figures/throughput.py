"""Plots throughput by clients, replicas, request size or workload, with the computed capacity."""

from collections.abc import Sequence
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing import bound_marks
from dashboards.figures.drawing.bar_groups import bar_number
from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import Curve, has_closed_loads, varies
from dashboards.figures.drawing.facets import Shown, bars, lines, title_against
from dashboards.figures.drawing.guides import legend_entry
from dashboards.figures.drawing.layout import AUTOMATIC, Layout, View, place_settings
from dashboards.figures.drawing.traces import measured_line
from dashboards.figures.style import theme
from experiments.analysis import ENDS, NO_SUITE, SweepContext, swept_settings
from experiments.schema import (
    AT,
    THROUGHPUT,
    Bottleneck,
    Bound,
    Point,
    as_asked,
    points_in,
    with_variants,
    without_lower_loads,
)
from experiments.suite import SUITES_OF_PEAKS

_MEASURES = (Shown(Axis.of(THROUGHPUT)),)


@theme.plot(
    "Throughput vs. clients",
    "With closed-loop clients, a line flattens when a resource is saturated.",
    caption="Throughput vs. client count.",
    applies_to=has_closed_loads,
)
def throughput_by_clients(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the median throughput vs. clients, one line per curve."""
    return _throughput_lines("clients", throughput_by_clients.title, points, context, view)


def _has_several_replicas(points: pd.DataFrame) -> bool:
    """Return whether `replicas` varies."""
    return varies(points["replicas"])


@theme.plot(
    "Throughput vs. hosts",
    "A flat line means that a protocol keeps its throughput as hosts are added.",
    applies_to=_has_several_replicas,
)
def throughput_by_replicas(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the median throughput and the capacity vs. number of replicas."""
    return _throughput_lines("replicas", throughput_by_replicas.title, points, context, view)


def _has_several_sizes(points: pd.DataFrame) -> bool:
    """Return whether `request_bytes` varies."""
    return varies(points["request_bytes"])


@theme.plot(
    "Throughput vs. request or record size",
    "A flat line means that throughput does not depend on size.",
    caption="Throughput vs. {size}.",
    applies_to=_has_several_sizes,
)
def throughput_by_request_size(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the median throughput and the capacity vs. request size."""
    return _throughput_lines(
        "request_bytes", throughput_by_request_size.title, points, context, view
    )


def _throughput_lines(
    x: str, title: str, points: pd.DataFrame, context: SweepContext, view: View
) -> go.Figure:
    # A suite of peaks may give each point its own clients and warm-up. They still form one curve.
    is_of_peaks = points["suite"].isin(SUITES_OF_PEAKS).all()
    has_own_loads = is_of_peaks and points.groupby("protocol")["clients"].nunique().max() > 1
    pooled = ["case", "clients", "warmup_s"] if has_own_loads else []
    layout = place_settings(points, context, view, x=x, pooled=pooled)
    title = title_against(layout, x, title, "Throughput")
    notes = ["Each point's client count was chosen to saturate."] if has_own_loads else []
    return throughput_lines(title, layout, notes, has_capacity=True)


_RELATIVE = "relative_rps"


def has_workloads(points: pd.DataFrame) -> bool:
    """Return whether each protocol has one point for each of several workloads."""
    compared = with_variants(without_lower_loads(points))
    workloads_by_protocol = compared.groupby("protocol")["workload"]
    has_several = (workloads_by_protocol.nunique() > 1).all()
    has_one_point_each = (workloads_by_protocol.value_counts() == 1).all()
    return bool(len(compared) and has_several and has_one_point_each)


@theme.plot(
    "Throughput by workload",
    "Bars are relative to the fastest protocol in each workload, and labels are in requests/s. "
    "Writes are updates in YCSB A and B, inserts in D and E, and read-modify-writes in F.",
    caption="Throughput per workload, relative to the fastest protocol.",
    applies_to=has_workloads,
)
def throughput_by_workload(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot the median throughput by workload, relative to the highest with the same settings."""
    points = without_lower_loads(points)
    case_counts = points.groupby("workload")["case"].nunique()
    x = "case" if varies(points["case"]) and case_counts.max() == 1 else "workload"
    shown_rps = points[THROUGHPUT].where(view.is_shown(points))
    highest = shown_rps.groupby(points["workload"].to_numpy()).transform("max")
    relative = {f"{_RELATIVE}{end}": points[f"{THROUGHPUT}{end}"] / highest for end in ENDS}
    numbers = [bar_number(point, THROUGHPUT) for point in points_in(points)]
    points = points.assign(**relative, number=numbers)
    share = Axis(_RELATIVE, "Throughput (% of the highest)", ".0%")
    return bars(
        throughput_by_workload.title, place_settings(points, context, view, x=x), [Shown(share)]
    )


# --- All protocols ------------------------------------------------------------------------------


_PER_HOST = "throughput_rps_per_host"


def _is_landscape(points: pd.DataFrame) -> bool:
    """Return whether exactly the protocol, the replicas and the request size vary."""
    return set(swept_settings(as_asked(points))) == {"protocol", "replicas", "request_bytes"}


@theme.plot(
    "Throughput and latency vs. hosts",
    "A flat line means that a protocol keeps its throughput as hosts are added. The middle row "
    "shows throughput per host.",
    caption="Throughput, throughput per host and median latency vs. host count, for each {size}.",
    applies_to=_is_landscape,
)
def landscape(
    points: pd.DataFrame, view: View = AUTOMATIC, *, context: SweepContext = NO_SUITE
) -> go.Figure:
    """Plot throughput and latency vs. number of hosts, with a column per request size."""
    points = points.assign(**{_PER_HOST: points["throughput_rps"] / points["replicas"]})
    per_host = Axis(_PER_HOST, "Throughput per host (requests/s)")
    measures = [Shown(y) for y in (Axis.of(THROUGHPUT), per_host, Axis.of("latency_ms_p50"))]
    layout = place_settings(points, context, view, x="replicas", directions=["columns"])
    title = title_against(layout, "replicas", landscape.title, "Throughput and latency")
    return lines(title, layout, measures, has_capacity=True)


def throughput_lines(
    title: str, layout: Layout, notes: Sequence[str] = (), **options: Any
) -> go.Figure:
    """Plot the throughput as `lines` does, with hollow markers where it is only a bound."""
    if bounds := set(map(_bound, points_in(layout.points))) - {"exact"}:
        explained = bound_marks.explanations(bounds, has_bars=False)
        notes = [*notes, *(sentence for _, sentence in explained)]
        options["draw"] = _marked_line
    return lines(title, layout, _MEASURES, notes=notes, **options)


def _bound(point: Point) -> Bound:
    """Return a marker's bound. A throughput at a load that the user chose is no lower bound."""
    bound = Bottleneck.of(point).bound
    stands_for_peak = point["peak_role"] == AT or point["suite"] in SUITES_OF_PEAKS
    return "exact" if bound == "at least" and not stands_for_peak else bound


def _marked_line(curve: Curve, x: str, y: str) -> list[dict[str, Any]]:
    trace = measured_line(curve, x, y)
    shape = trace["marker"]["symbol"]
    symbols = [bound_marks.symbol(shape, _bound(point)) for point in curve.records]
    outline = {"width": 2, "color": theme.colour(curve.protocol)}
    marked = trace | {"marker": trace["marker"] | {"symbol": symbols, "line": outline}}
    if symbols[0] == shape:
        return [marked]
    # The legend would show the first marker, and a hollow one never stands for a protocol.
    entry = legend_entry(curve.name, marker=trace["marker"], line=trace["line"])
    return [marked | {"showlegend": False}, entry.update(legendgroup=curve.name).to_plotly_json()]
