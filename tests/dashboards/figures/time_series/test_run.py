"""The figure of one run over time: lines, capacity, events and shaded periods."""

import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.figures.style import theme
from dashboards.figures.time_series.events import events_in_window
from dashboards.figures.time_series.run import run_over_time
from experiments.schema import as_run
from tests.support.results.result_set import FaultResults, counters_of, results_with_faults

pytestmark = pytest.mark.system

CUT = "2 cut host leader; +3 heal"
KILLED = "2 kill host leader"


def drawn(found: FaultResults, **changed: pd.DataFrame) -> go.Figure:
    run = found.runs.iloc[0]
    tables = {**found._asdict(), "counters": counters_of(found.runs.head(1)), **changed}
    names = ("timeline", "latency", "counters", "events")
    return run_over_time(run, *(_of(run, tables[name]) for name in names))


def _of(run: pd.Series[str], table: pd.DataFrame) -> pd.DataFrame:
    return table[table["run_id"] == run["run_id"]]


def lines(figure: go.Figure) -> dict[str, go.Scatter]:
    """Return the first line of each name. For hosts, this is the CPU."""
    return {trace.name: trace for trace in reversed(figure.data) if trace.name}


def shaded_periods(figure: go.Figure) -> list[tuple[float, float]]:
    """Return the start and end of each shaded period in the first panel, in seconds."""
    return [
        (shape.x0, shape.x1)
        for shape in figure.layout.shapes
        if shape.type == "rect" and shape.xref == "x"
    ]


def test_cpu_without_a_model_is_marked_and_the_next_panel_names_hosts() -> None:
    found = results_with_faults("", protocols=("jpaxos",))
    idle = counters_of(found.runs.head(1)).assign(cpu_s=0.0)
    figure = drawn(found, counters=idle)
    assert [each.text for each in figure.layout.annotations] == ["not modelled"]
    assert not [each for each in figure.data if each.yaxis == figure.layout.yaxis2.anchor]
    assert lines(figure)["other hosts"].yaxis == "y4"
    assert lines(figure)["other hosts"].showlegend


def test_warm_up_cool_down_and_the_duration_of_faults_are_shaded() -> None:
    """The warm-up lasts 2 s, the window 9 s."""
    assert shaded_periods(drawn(results_with_faults(CUT))) == [
        (-2.0, 0.0),
        (9.0, pytest.approx(9.0)),
        (2.0, 5.0),
    ]


def test_a_crash_without_recovery_is_shaded_until_the_window_ends() -> None:
    assert shaded_periods(drawn(results_with_faults(KILLED)))[-1] == (2.0, 9.0)


def test_events_and_lines_have_the_times_of_the_events_table() -> None:
    found = results_with_faults(KILLED)
    figure = drawn(found)
    marks = next(trace for trace in figure.data if trace.mode == "markers")
    in_table = events_in_window(as_run(found.runs.iloc[0]), found.events)
    assert list(marks.x) == pytest.approx([event.time_s for event in in_table])
    throughput = lines(figure)["throughput"]
    assert throughput.x[list(throughput.y).index(0)] == pytest.approx(marks.x[0], abs=0.2)


def test_a_fault_without_duration_is_a_line() -> None:
    figure = drawn(results_with_faults("1 every 2 suspect replica follower"))
    assert len(shaded_periods(figure)) == 2
    first = [s for s in figure.layout.shapes if s.type == "line" and s.xref == "x"]
    assert [line.line.dash for line in first] == ["solid", "dot"] * 4


def test_events_have_labels_and_hover_labels() -> None:
    figure = drawn(results_with_faults(KILLED))
    assert "host 0 (leader) killed" in [note.text for note in figure.layout.annotations]
    marks = next(trace for trace in figure.data if trace.mode == "markers")
    assert marks.x == pytest.approx((2.0, 2.6))
    assert "replica 1 leads view 1" in marks.hovertext[1]


def test_the_leader_has_its_own_colour_and_other_hosts_share_a_name() -> None:
    figure = drawn(results_with_faults(""))
    hosts = [trace for trace in figure.data if trace.legendgroup]
    leader = [trace for trace in hosts if trace.line.color == theme.colour("jpaxos")]
    assert {trace.name for trace in leader} == {"host 0 (leader)"}
    named = [trace.name for trace in hosts if trace.showlegend]
    assert sorted(named) == ["host 0 (leader)", "other hosts"]
    assert len(hosts) == 3 * 4  # CPU, network out and in, queued; of three hosts.


def test_the_cpu_time_of_a_late_sample_is_spread_over_its_bins() -> None:
    """The late sample covers two bins."""
    found = results_with_faults("", protocols=("jpaxos",))
    counters = counters_of(found.runs).assign(cpu_s=0.05)
    late = counters.drop(counters[(counters["host"] == 0) & (counters["bin"] == 23)].index)
    late.loc[(late["host"] == 0) & (late["bin"] == 24), "cpu_s"] = 0.1
    line = lines(drawn(found, counters=late))["host 0 (leader)"]
    busy = {round(x, 2): y for x, y in zip(line.x, line.y, strict=True)}
    assert [busy[middle_s] for middle_s in (0.25, 0.35, 0.45, 0.55)] == pytest.approx([0.5] * 4)
    assert busy[-0.05] == 0.0  # The warm-up has no samples.


def test_modelled_cpu_time_replaces_measured_cpu_time() -> None:
    found = results_with_faults("", protocols=("jpaxos",))
    limited = found._replace(runs=found.runs.assign(cpu_us_per_message=1.0))
    counters = counters_of(found.runs).assign(modelled_cpu_s=0.08)
    figure = drawn(limited, counters=counters)
    assert max(lines(figure)["host 0 (leader)"].y) == pytest.approx(0.8)
    assert [name for name in lines(figure) if "limit" in name] == ["limit: 1.00"]


def test_the_capacity_is_drawn_only_if_the_run_is_near_it() -> None:
    found = results_with_faults("", protocols=("jpaxos",))
    top = found.runs["throughput_rps"].iloc[0]
    for factor, count in ((1.1, 1), (10.0, 0)):
        limited = found._replace(runs=found.runs.assign(capacity_rps=factor * top))
        assert sum("limit" in name for name in lines(drawn(limited))) == count


def test_every_axis_has_a_unit_unless_it_counts_several_things() -> None:
    figure = drawn(results_with_faults(CUT))
    titles = [axis.title.text for axis in figure.select_yaxes()]
    assert len(titles) == 8
    assert all(title.endswith((")", "backlog")) for title in titles)


@pytest.mark.long
def test_a_panel_with_only_zeros_has_one_tick() -> None:
    found = results_with_faults("", protocols=("jpaxos",))
    counters = counters_of(found.runs).assign(queued_bytes=0.0)
    assert drawn(found, counters=counters).layout.yaxis8.tickvals == (0,)
