import pandas as pd
import pytest

from dashboards.figures.open_loop import LOAD_PANELS, latency_at_equal_load
from dashboards.figures.style import theme
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import runs_of, unchanged

RATES = (50_000.0, 20_000.0, 100_000.0)


@pytest.fixture
def points() -> pd.DataFrame:
    """Return both protocols at three loads. JPaxos answers only half of the highest."""
    parts = []
    for rate in RATES:
        runs = runs_of(clients=(1_000,), repeats=1).assign(arrival_rate_rps=rate)
        overloaded = (runs["protocol"] == "jpaxos") & (rate == max(RATES))
        runs["throughput_rps"] = rate * overloaded.map({True: 0.5, False: 1.0})
        runs["service_ms_p99"] = 0.4 * runs["latency_ms_p99"]
        parts.append(runs)
    return aggregate_repeats(pd.concat(parts, ignore_index=True))


def test_each_panel_has_a_line_per_protocol_over_the_offered_load(points: pd.DataFrame) -> None:
    figure = latency_at_equal_load(points)
    lines = [trace for trace in figure.data if trace.name != "overloaded"]
    assert len(lines) == 2 * len(LOAD_PANELS)
    assert all(list(line.x) == sorted(RATES) for line in lines)
    jpaxos = points[points["protocol"] == "jpaxos"].sort_values("arrival_rate_rps")
    for line, measure in zip(lines[::2], LOAD_PANELS, strict=True):
        assert line.line.color == theme.colour("jpaxos")
        assert list(line.y) == list(jpaxos[measure])
    panels = [note.text for note in figure.layout.annotations]
    assert panels == list(LOAD_PANELS.values())


def test_overloaded_points_are_hollow_and_explained_in_the_legend(points: pd.DataFrame) -> None:
    figure = latency_at_equal_load(points)
    assert list(figure.data[0].marker.symbol) == ["circle", "circle", "circle-open"]
    assert list(figure.data[1].marker.symbol) == ["circle"] * 3
    assert [trace.name for trace in figure.data if trace.showlegend is not False] == [
        *("JPaxos", "S-Paxos", "overloaded"),
    ]
    assert figure.data[0].hovertext[2].startswith("<b>JPaxos, overloaded")
    assert ": 50%" in figure.data[0].hovertext[2]


def test_axes_have_units(points: pd.DataFrame) -> None:
    figure = latency_at_equal_load(points)
    titles = {axis.title.text for axis in (*figure.select_xaxes(), *figure.select_yaxes())} - {""}
    assert titles == {"Offered load (requests/s)", "Latency (ms)"}


def test_drawing_does_not_change_the_table(points: pd.DataFrame) -> None:
    with unchanged(points):
        latency_at_equal_load(points)


def test_a_mark_refers_to_the_row_of_its_point(points: pd.DataFrame) -> None:
    for line in latency_at_equal_load(points).data[:2]:
        assert points.loc[list(line.customdata), "arrival_rate_rps"].tolist() == list(line.x)
