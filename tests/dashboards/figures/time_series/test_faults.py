import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.figures.style import theme
from dashboards.figures.time_series.event_marks import event_shapes, labels
from dashboards.figures.time_series.events import Event
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.time_series.panels import line_over_time
from tests.support.results.result_set import (
    SCENARIOS,
    legend_of,
    results_with_faults,
    unchanged,
    with_data,
)

KILL = "2 kill host leader"


def titles(figure: go.Figure) -> list[str]:
    return [note.text for note in figure.layout.annotations if note.text.startswith("<b>")]


def texts(figure: go.Figure) -> list[str]:
    return [note.text for note in figure.layout.annotations if not note.text.startswith("<b>")]


def event(time_s: float, text: str = "host 0 (leader) killed", is_fault: bool = True) -> Event:
    return Event(time_s, text, is_fault, time_s)


def test_each_run_has_a_row_in_the_colour_of_its_protocol() -> None:
    figure = runs_with_faults(*results_with_faults(KILL))
    assert titles(figure) == ["<b>JPaxos</b>", "<b>S-Paxos</b>"]
    lines = [trace.line.color for trace in with_data(figure) if "lines" in (trace.mode or "lines")]
    assert lines == [theme.colour("jpaxos")] * 3 + [theme.colour("spaxos")] * 3
    # Each run has a panel for throughput and events, and one for two percentiles.
    assert len({trace.yaxis for trace in with_data(figure)}) == 4


@pytest.mark.system
def test_a_row_names_its_repeat_if_the_worst_ones_differ() -> None:
    tables = results_with_faults(KILL, repeats=2)
    runs = tables.runs.assign(unavailability_s=[1.0, 2.0, 2.0, 1.0])
    figure = runs_with_faults(*tables._replace(runs=runs))
    assert titles(figure) == ["<b>JPaxos, repeat 2</b>", "<b>S-Paxos, repeat 1</b>"]


@pytest.mark.system
def test_a_setting_without_rows_has_the_value_with_the_longest_downtime() -> None:
    tables = results_with_faults(KILL)
    runs = [
        tables.runs.assign(replicas=hosts, suspect_timeout_ms=ms, unavailability_s=ms / 1e3 + hosts)
        for hosts in (3, 5, 7)
        for ms in (300.0, 600.0, 1200.0)
    ]
    figure = runs_with_faults(*tables._replace(runs=pd.concat(runs, ignore_index=True)))
    (printed,) = figure.layout.meta["printed"]
    assert printed["value"] == max(printed["values"])


def test_a_row_shows_the_throughput_and_the_latency_of_every_bin() -> None:
    tables = results_with_faults(KILL, protocols=("jpaxos",))
    replies, _, median, tail = with_data(runs_with_faults(*tables))
    window = tables.timeline[tables.timeline["time_s"] > 2.05]
    assert replies.y.tolist() == pytest.approx((window["completed"] * 10).tolist())
    assert (replies.x[0], replies.x[-1]) == (pytest.approx(0.05), pytest.approx(8.95))
    silent = replies.y == 0
    assert silent.sum() == 6
    assert (median.y != median.y).tolist() == silent.tolist()  # nan
    assert (median.y[~silent] < tail.y[~silent]).all()
    assert (median.line.dash, tail.line.dash) == ("solid", "dash")


def test_all_rows_have_the_same_axes_and_these_fit_every_run() -> None:
    figure = runs_with_faults(*results_with_faults(KILL))
    (throughput,), (latency,) = (
        {tuple(axis.range) for axis in figure.select_yaxes(col=column)} for column in (1, 2)
    )
    assert max(np.nanmax(line.y) for line in with_data(figure)) <= throughput[1]
    assert max(np.nanmax(line.y) for line in figure.select_traces(col=2)) <= 10 ** latency[1]


def test_the_legend_explains_the_lines_and_the_background() -> None:
    figure = runs_with_faults(*results_with_faults(KILL))
    assert legend_of(figure) == ["p50", "p99", "fault", "new leader"]


def test_an_axis_has_labels_even_if_the_latency_hardly_changes() -> None:
    tables = results_with_faults(KILL, protocols=("jpaxos",))
    steady = tables.latency.assign(bucket=tables.latency["bucket"].max())
    figure = runs_with_faults(*tables._replace(latency=steady))
    assert len(figure.layout.yaxis2.tickvals) > 2


@pytest.mark.parametrize("words", SCENARIOS)
@pytest.mark.sampled(every=3)
def test_every_event_has_a_labelled_mark_and_a_line_in_both_panels(words: str) -> None:
    figure = runs_with_faults(*results_with_faults(words, protocols=("jpaxos",)))
    marks = figure.data[1]
    times = [time_s for time_s, *_ in SCENARIOS[words].events]
    assert marks.x == pytest.approx(times)
    for time_s, text in zip(times, marks.hovertext, strict=True):
        assert f"Time: {time_s:.2f} s" in text
    lines = [shape.x0 for shape in figure.layout.shapes if shape.type == "line"]
    assert sorted(lines) == pytest.approx(sorted([*times, *times]))


def test_faults_are_labelled_and_shaded_until_their_repair() -> None:
    figure = runs_with_faults(
        *results_with_faults("2 cut host leader; +3 heal", protocols=("jpaxos",))
    )
    assert texts(figure) == ["host 0 (leader) cut off", "replica 1 leads view 1", "healed"]
    shades = [shape for shape in figure.layout.shapes if shape.type == "rect"]
    assert [(shade.x0, shade.x1) for shade in shades] == [(2.0, 5.0)] * 2


def test_faults_at_the_same_time_share_one_background() -> None:
    cuts = [event(start_s)._replace(ended_s=end_s) for start_s, end_s in ((2, 5), (2, 5), (4, 6))]
    shades = [each for each in event_shapes({}, cuts, "grey") if each["type"] == "rect"]
    assert [(each["x0"], each["x1"]) for each in shades] == [(2.0, 5.0), (5.0, 6.0)]


def test_close_labels_are_side_by_side_or_above_each_other() -> None:
    times_s = (4.0, 4.1, 3.9, 3.6)
    placed = labels([event(time_s, "host 0 killed") for time_s in times_s], 9.0)
    assert [(label.level, label.is_left_of_mark) for label in placed] == [
        *((0, False), (1, False), (2, False), (0, True)),
    ]


def test_labels_stay_inside_their_panel() -> None:
    early, late = labels([event(0.0), event(8.9)], 9.0)
    assert (early.is_left_of_mark, late.is_left_of_mark) == (False, True)


def test_faults_are_labelled_first_if_there_is_little_space() -> None:
    crowd = [event(4.0 + index / 100, is_fault=index >= 6) for index in range(8)]
    placed = [label.event for label in labels(crowd, 9.0)]
    assert placed[:2] == crowd[6:]
    assert len(placed) < len(crowd)


def test_marks_refer_to_their_run() -> None:
    tables = results_with_faults(KILL)
    runs = tables.runs.set_axis(tables.runs["run_id"].tolist())
    figure = runs_with_faults(*tables._replace(runs=runs))
    of_rows = [{*trace.customdata} for trace in with_data(figure)]
    assert of_rows == [{"jpaxos-3-1000-0-0"}] * 4 + [{"spaxos-3-1000-0-0"}] * 4


def test_a_run_without_any_reply_is_drawn() -> None:
    tables = results_with_faults(KILL, protocols=("jpaxos",))
    silent = tables._replace(
        timeline=tables.timeline.assign(completed=0), latency=tables.latency.iloc[:0]
    )
    assert (runs_with_faults(*silent).data[0].y == 0).all()


def test_drawing_does_not_change_the_tables() -> None:
    tables = results_with_faults(KILL)
    with unchanged(*tables):
        runs_with_faults(*tables)


def test_a_value_between_two_gaps_gets_a_dot() -> None:
    line = line_over_time([*range(7)], [1, None, 2, 3, np.nan, 950, np.nan], "p99", {})
    assert "markers" in line.mode
    assert list(np.flatnonzero(line.marker.opacity)) == [0, 5]
