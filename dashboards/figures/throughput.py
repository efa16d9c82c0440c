"""Plots throughput by clients, replicas, request size or workload, with the computed capacity."""

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.bar_groups import bar_number
from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import has_closed_loads, varies
from dashboards.figures.drawing.facets import Shown, bars, lines, title_against
from dashboards.figures.drawing.layout import AUTOMATIC, View, place_settings
from dashboards.figures.drawing.peak_marks import throughput_lines
from dashboards.figures.style import theme
from experiments.analysis import ENDS, swept_settings
from experiments.schema import THROUGHPUT, as_asked, points_in, with_variants, without_lower_loads


@theme.plot(
    "Throughput vs. clients",
    "With closed-loop clients, a line flattens when a resource is saturated.",
    caption="Throughput vs. client count.",
    applies_to=has_closed_loads,
)
def throughput_by_clients(points: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot the median throughput vs. clients, one line per curve."""
    return _throughput_lines("clients", throughput_by_clients.title, points, view)


def _has_several_replicas(points: pd.DataFrame) -> bool:
    """Return whether `replicas` varies."""
    return varies(points["replicas"])


@theme.plot(
    "Throughput vs. hosts",
    "A flat line means that a protocol keeps its throughput as hosts are added.",
    applies_to=_has_several_replicas,
)
def throughput_by_replicas(points: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot the median throughput and the capacity vs. number of replicas."""
    return _throughput_lines("replicas", throughput_by_replicas.title, points, view)


def _has_several_sizes(points: pd.DataFrame) -> bool:
    """Return whether `request_bytes` varies."""
    return varies(points["request_bytes"])


@theme.plot(
    "Throughput vs. request or record size",
    "A flat line means that throughput does not depend on size.",
    caption="Throughput vs. {size}.",
    applies_to=_has_several_sizes,
)
def throughput_by_request_size(points: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot the median throughput and the capacity vs. request size."""
    return _throughput_lines("request_bytes", throughput_by_request_size.title, points, view)


def _throughput_lines(x: str, title: str, points: pd.DataFrame, view: View) -> go.Figure:
    layout = place_settings(points, view, x=x)
    title = title_against(layout, x, title, "Throughput")
    return throughput_lines(title, layout, has_capacity=True)


_RELATIVE = "relative_rps"


def has_workloads(points: pd.DataFrame) -> bool:
    """Return whether each protocol has one point for each of several workloads."""
    compared = with_variants(without_lower_loads(points))
    workloads_by_protocol = compared.groupby("protocol")["workload"]
    has_several = (workloads_by_protocol.nunique() > 1).all()
    has_one_point_each = (workloads_by_protocol.value_counts() == 1).all()
    return bool(has_several and has_one_point_each)


@theme.plot(
    "Throughput by workload",
    "Bars are relative to the fastest protocol in each workload, and labels are in requests/s. "
    "Writes are updates in YCSB A and B, inserts in D and E, and read-modify-writes in F.",
    caption="Throughput per workload, relative to the fastest protocol.",
    applies_to=has_workloads,
)
def throughput_by_workload(points: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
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
    return bars(throughput_by_workload.title, place_settings(points, view, x=x), [Shown(share)])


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
def landscape(points: pd.DataFrame, view: View = AUTOMATIC) -> go.Figure:
    """Plot throughput and latency vs. number of hosts, with a column per request size."""
    points = points.assign(**{_PER_HOST: points["throughput_rps"] / points["replicas"]})
    per_host = Axis(_PER_HOST, "Throughput per host (requests/s)")
    measures = [Shown(y) for y in (Axis.of(THROUGHPUT), per_host, Axis.of("latency_ms_p50"))]
    layout = place_settings(points, view, x="replicas", directions=["columns"])
    title = title_against(layout, "replicas", landscape.title, "Throughput and latency")
    return lines(title, layout, measures, has_capacity=True)
