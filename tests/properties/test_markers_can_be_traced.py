"""The picture alone tells the settings of each marker, and a line follows only its own setting.

The picture is the legend, the titles of panels, the ticks, the labels at markers, and the notes.
The ids of the rows, which a marker carries for clicks, serve only to check what it says.
"""

import re
from collections.abc import Iterator
from itertools import product
from typing import Any, NamedTuple

import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.figures import headline
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.grid import NOTES
from dashboards.figures.drawing.layout import View
from dashboards.figures.latency_under_load import latency_under_load
from dashboards.figures.scatter import custom
from dashboards.figures.style import theme
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.schema.peak_roles import AT, BELOW
from experiments.schema.rows import records_of
from experiments.text.markup import plain_text
from tests.properties.drawn import Draw
from tests.support.results.result_set import runs_of

AXES: dict[str, list[Any]] = {
    "clients": [2, 24, 130],
    "arrival_rate_rps": [350.0, 650.0, 950.0],
    "replicas": [3, 7, 11],
    "request_bytes": [100, 400, 800],
    "window": [13, 17, 19],
    "batch_delay_ms": [0.25, 0.75],
    "egress_mbit_s": [60.0, 600.0],
    "crash_model": ["epoch", "full"],
    "faults": ["", "5 kill host leader", "6 pause host follower"],
    "regions": ["aws-2020", "aws-2021"],
    "case": ["near", "far", "remote"],
}
"""No value is a word of another, so a text that names one is about its setting."""

FAULT_NAMES = dict(
    zip(AXES["faults"], ("no fault", "leader crashes", "follower pauses"), strict=True)
)
SET_BY_CASE = {"near": (1.0, 0.1), "far": (9.0, 0.2), "remote": (40.0, 0.3)}
PROTOCOLS = ["jpaxos", "spaxos", "raft"]
SWEEPS_PER_SEED = 3


class Sweep(NamedTuple):
    points: pd.DataFrame
    varied: list[str]
    runs: pd.DataFrame | None = None
    """One for each point."""


def drawn_sweep(draw: Draw) -> Sweep:
    """Return up to four varying settings beside the protocol, maybe with gaps or with peaks."""
    varied = draw.sample(sorted(AXES), draw.choice((1, 2, 3, 4, 4)))
    has_peaks = not {"clients", "arrival_rate_rps"} & set(varied) and draw.chance(0.5)
    axes = {key: draw.sample(AXES[key], draw.choice((2, len(AXES[key])))) for key in varied}
    axes["protocol"] = draw.sample(PROTOCOLS, draw.choice((1, 2, 2, 3)))
    template = runs_of(("jpaxos",), clients=(10,), repeats=1).iloc[0].to_dict()
    gap_share = draw.choice((0, 0, 0.2))
    rows = []
    for number, values in enumerate(product(*axes.values())):
        row = template | dict(zip(axes, values, strict=True))
        if "case" in axes:
            row["network_delay_ms"], row["jitter_ms"] = SET_BY_CASE[row["case"]]
        if number and draw.chance(gap_share):
            continue
        loads = [{}]
        if has_peaks:
            tuned = {"tuned": "clients batch_bytes_max", "batch_bytes_max": 1000 + number}
            loads = [tuned | {"clients": 1000 + number, "peak_role": BELOW}]
            loads.append(tuned | {"clients": 5000 + number, "peak_role": AT})
        for load in loads:
            latencies = dict.fromkeys([key for key in row if "_ms_p" in key], draw.uniform(1, 50))
            rows.append(row | load | latencies | {"throughput_rps": draw.uniform(100, 900)})
    runs = pd.DataFrame(rows)
    points = aggregate_repeats(runs)
    return Sweep(points, [key for key in varied if points[key].nunique() > 1], runs)


def drawn_view(draw: Draw, sweep: Sweep) -> View:
    places = draw.sample(["x", "rows", "columns", "where"], len(sweep.varied))
    choices: dict[str, Any] = dict(zip(places, sweep.varied, strict=True))
    if key := choices.get("where"):
        choices["where"] = {key: draw.choice(sorted(set(sweep.points[key])))}
    return View(**{place: choice for place, choice in choices.items() if draw.chance(0.4)})


def figures_of(points: pd.DataFrame, view: View) -> Iterator[go.Figure]:
    yield headline.throughput(None, points, view)
    yield headline.latency(points, view)
    yield custom(points, x="throughput_rps", y="latency", view=view)
    for name, entry in CATALOGUE.items():
        # The figure of the best settings says that its markers differ in many, and not how.
        is_of_sweep = entry.takes_view and entry.takes_points and name != "best_settings"
        if is_of_sweep and not entry.applies_to_suite and entry.applies_to(points):
            yield entry.plot(points, view=view)


def text_around(figure: go.Figure, trace: Any) -> str:
    """Return the legend's entry for a trace, the title of its panel, and the notes."""
    left, right = figure.layout[trace.xaxis.replace("x", "xaxis")].domain
    _, top = figure.layout[trace.yaxis.replace("y", "yaxis")].domain
    texts = [trace.name]
    for note in figure.layout.annotations:
        is_title = note.yref == "paper" and left < note.x < right and note.y == pytest.approx(top)
        if is_title or note.name == NOTES:
            texts.append(re.sub(r"Marker labels.*|Not drawn.*", "", plain_text(note.text)))
    return " ".join(texts)


def named_values(text: str, key: str) -> set[Any]:
    spellings = {value: value if isinstance(value, str) else f"{value:g}" for value in AXES[key]}
    spellings = {value: FAULT_NAMES.get(word, word) for value, word in spellings.items()}
    return {
        value
        for value, word in spellings.items()
        if re.search(rf"(?<![\w.,]){re.escape(word)}(?![\w]|[.,]\d)", text)
    }


def assert_is_traceable(figure: go.Figure, sweep: Sweep) -> None:
    along = figure.layout.meta["x"]
    traces = list(figure.select_traces({"hoverinfo": "text"}))
    assert traces
    # The markers of a point's percentiles lie above each other, and share one label.
    labels = {
        n: text
        for each in traces
        for n, text in zip(each.customdata, each.text or (), strict=False)
    }
    for trace in traces:
        rows = sweep.points.loc[list(trace.customdata)]
        (protocol,) = set(rows["protocol"])
        assert theme.label(protocol) in trace.name
        is_line = trace.type == "scatter" and "lines" in trace.mode
        if is_line:
            changing = {key for key in (*sweep.varied, "case") if rows[key].nunique() > 1}
            assert changing <= {along}, "a line joins points that differ in another setting"
            assert rows[along].is_monotonic_increasing
            assert rows[along].is_unique
        around = text_around(figure, trace)
        for index, row in enumerate(records_of(rows)):
            tick = trace.x[index]
            label = labels.get(trace.customdata[index])
            text = f"{around} {plain_text(tick) if isinstance(tick, str) else ''} {label}"
            for key in sweep.varied:
                is_read_off_axis = key == along and tick == row[key]
                is_counted_along_line = key == along and is_line and label == ""
                if not (is_read_off_axis or is_counted_along_line):
                    assert named_values(text, key) == {row[key]}, (key, text)


@pytest.mark.system
def test_markers_can_be_traced_to_their_settings(draw: Draw) -> None:
    for _ in range(SWEEPS_PER_SEED):
        sweep = drawn_sweep(draw)
        view = drawn_view(draw, sweep)
        for figure in figures_of(sweep.points, view):
            assert_is_traceable(figure, sweep)
        assert sweep.runs is not None
        of_runs = latency_under_load(sweep.runs, pd.DataFrame(), view=view)
        assert_is_traceable(of_runs, sweep._replace(points=sweep.runs))


def test_hosts_at_their_peaks_are_not_joined_as_if_they_were_loads() -> None:
    runs = runs_of(replicas=(3, 7, 11), clients=(10,), repeats=1)
    runs = runs.assign(clients=100 * runs["replicas"], tuned="clients", peak_role=AT)
    sweep = Sweep(aggregate_repeats(runs), ["replicas"])
    figure = CATALOGUE["latency_by_throughput"].plot(sweep.points)
    assert_is_traceable(figure, sweep)
    assert {len(trace.x) for trace in figure.data} == {1}
