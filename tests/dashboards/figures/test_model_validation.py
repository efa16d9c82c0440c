import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.figures.model_validation import (
    BAR_LABELS,
    calibration,
    capacity_and_throughput,
    throughput_by_split,
)
from dashboards.figures.style import theme
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import failed, runs_of, unchanged

LIMITS = {"jpaxos": 173e3, "spaxos": 445e3}


def runs(repeats: int = 3) -> pd.DataFrame:
    """Return simulated runs at 98% of capacity and live runs at about 95%."""
    parts = []
    for backend, share in (("simulation", 0.98), ("ray", 0.95)):
        part = runs_of(clients=(8_000,), repeats=repeats)
        part["capacity_rps"] = part["protocol"].map(LIMITS)
        noise = 0.01 * (part["repeat"] - 1) * (backend == "ray")
        part["throughput_rps"] = part["capacity_rps"] * (share + noise)
        limited = {"bottleneck": "egress of the leader", "backend": backend}
        parts.append(part.assign(**limited, run_id=part["run_id"] + backend))
    return pd.concat(parts, ignore_index=True)


def bars_of(figure: go.Figure) -> list[go.Bar]:
    """Return the bars of capacity, simulation and live runs, without legend entries."""
    return [trace for trace in figure.data if trace.type == "bar" and trace.showlegend is False]


def test_capacity_simulation_and_live_runs_are_side_by_side() -> None:
    figure = capacity_and_throughput(aggregate_repeats(runs()))
    limit, sim, live = bars_of(figure)
    names = [trace.name for trace in (limit, sim, live)]
    assert names == list(BAR_LABELS.values())
    assert {tuple(trace.x) for trace in (limit, sim, live)} == {
        ("JPaxos, 3 hosts", "S-Paxos, 3 hosts")
    }
    assert len({trace.offsetgroup for trace in (limit, sim, live)}) == 3
    assert list(limit.y) == list(LIMITS.values())
    assert list(sim.y) == pytest.approx([0.98 * rate for rate in LIMITS.values()])
    assert list(live.marker.color) == [theme.colour("jpaxos"), theme.colour("spaxos")]


def test_bars_show_their_value_and_share_of_the_capacity() -> None:
    figure = capacity_and_throughput(aggregate_repeats(runs()))
    assert [tuple(trace.text) for trace in figure.select_traces({"type": "scatter"})] == [
        *(("173 k", "445 k"), ("170 k<br>98%", "436 k<br>98%"), ("164 k<br>95%", "423 k<br>95%"))
    ]


def test_a_number_is_above_the_error_bar() -> None:
    figure = capacity_and_throughput(aggregate_repeats(runs()))
    live, numbers = bars_of(figure)[2], figure.data[-1]
    assert list(numbers.y) == pytest.approx(list(live.y + live.error_y.array))


def test_measured_bars_have_error_bars_and_the_capacity_has_none() -> None:
    points = aggregate_repeats(runs())
    limit, _, live = bars_of(capacity_and_throughput(points))
    assert not limit.error_y.visible
    of_live = points[points["backend"] == "ray"].sort_values("protocol")
    low = of_live["throughput_rps"] - of_live["throughput_rps_low"]
    assert list(live.error_y.arrayminus) == pytest.approx(list(low))
    assert min(live.error_y.arrayminus) > 0


def test_an_invalid_live_run_has_a_text_instead_of_a_bar() -> None:
    table = runs(repeats=1)
    row = table.index[(table["backend"] == "ray") & (table["protocol"] == "spaxos")][0]
    points = aggregate_repeats(failed(table, row, outcome="invalid: 1.4 ms behind its model"))
    figure = capacity_and_throughput(points)
    assert np.isnan(bars_of(figure)[2].y).tolist() == [False, True]
    assert list(figure.data[-1].text) == ["163 k<br>94%", "no valid<br>run"]
    assert figure.data[-1].y[-1] == 0


def test_a_protocol_without_a_computed_capacity_has_no_percentage() -> None:
    """Only protocols with a `cost` have one."""
    points = aggregate_repeats(runs()).assign(capacity_rps=np.nan)
    limits, _, live = capacity_and_throughput(points).select_traces({"mode": "text"})
    assert {*limits.text} == {"not<br>known"}
    assert not any("%" in text for text in live.text)


def test_the_legend_explains_the_bars_in_neutral_colours() -> None:
    figure = capacity_and_throughput(aggregate_repeats(runs()))
    shown = [trace for trace in figure.data if trace.showlegend is not False]
    assert [trace.name for trace in shown] == list(BAR_LABELS.values())
    colours = {theme.colour(protocol) for protocol in LIMITS}
    assert not colours & {trace.marker.color for trace in shown}


def test_a_hover_label_names_the_bottleneck() -> None:
    texts = bars_of(capacity_and_throughput(aggregate_repeats(runs())))[2].hovertext
    assert "(egress of the leader)" in texts[0]
    assert "Share of limit: 95.0%" in texts[0]


@pytest.mark.system
def test_drawing_does_not_change_the_table() -> None:
    points = aggregate_repeats(runs())
    with unchanged(points):
        capacity_and_throughput(points)


def test_a_bar_refers_to_the_row_of_its_point() -> None:
    points = aggregate_repeats(runs())
    for bars in bars_of(capacity_and_throughput(points))[1:]:
        assert points.loc[list(bars.customdata), "throughput_rps"].tolist() == list(bars.y)


SHARES = (0.0, 0.1, 0.4)
RATES = {
    "jpaxos": {share: {3: 70e3, 7: 69e3} for share in SHARES},
    "spaxos": {
        0.0: {3: 190e3, 7: 400e3},
        0.1: {3: 170e3, 7: 280e3},
        0.4: {3: 115e3, 7: 140e3},
    },
}


@pytest.fixture
def points() -> pd.DataFrame:
    parts = []
    for share in SHARES:
        runs = runs_of(replicas=(3, 7), clients=(4_000,), repeats=1).assign(
            case=f"{share:.0%}",
            cpu_us_per_client_request=14.1 * (1 - share),
            cpu_us_per_executed_request=14.1 * share,
        )
        runs["throughput_rps"] = [
            RATES[protocol][share][n]
            for protocol, n in zip(runs["protocol"], runs["replicas"], strict=True)
        ]
        parts.append(runs)
    return aggregate_repeats(pd.concat(parts, ignore_index=True))


def test_the_share_of_execution_follows_from_the_settings(points: pd.DataFrame) -> None:
    rows = throughput_by_split(points.assign(case="whatever it is called"))
    assert sorted(rows["share"].unique()) == list(SHARES)
    found = rows[(rows["protocol"] == "spaxos") & (rows["share"] == 0.4)]
    assert dict(zip(found["replicas"], found["throughput_rps"], strict=True)) == {
        3: 115e3,
        7: 140e3,
    }


def test_the_band_reaches_from_the_worst_split_to_the_best(points: pd.DataFrame) -> None:
    low, high, *_ = calibration(points).data
    assert (list(low.y), list(high.y)) == ([115e3, 140e3], [190e3, 400e3])
    assert high.fill == "tonexty"
    assert high.name == "S-Paxos, 0% to 40%"


def test_the_split_of_the_profile_is_solid_and_others_are_dotted(
    points: pd.DataFrame,
) -> None:
    lines = calibration(points).data[2:]
    solid = [line for line in lines if line.line.dash == "solid"]
    assert [(line.name, line.line.color) for line in solid] == [
        ("JPaxos (fitted at 3 hosts)", theme.colour("jpaxos")),
        ("S-Paxos (predicted)", theme.colour("spaxos")),
    ]
    assert list(solid[1].y) == [170e3, 280e3]
    assert {line.line.dash for line in lines} == {"solid", "dot"}
    assert [line for line in lines if line.showlegend] == solid


def test_every_line_ends_with_the_label_of_its_split(points: pd.DataFrame) -> None:
    notes = calibration(points).layout.annotations
    assert [(note.text, note.x, note.y) for note in notes] == [
        ("0%", 7, 400e3),
        ("<b>10%</b>", 7, 280e3),
        ("40%", 7, 140e3),
    ]


def test_axes_have_units(points: pd.DataFrame) -> None:
    layout = calibration(points).layout
    assert layout.xaxis.title.text == "Hosts"
    assert list(layout.xaxis.tickvals) == [3, 7]
    assert layout.yaxis.title.text == "Throughput (requests/s)"


def test_drawing_splits_does_not_change_the_table(points: pd.DataFrame) -> None:
    with unchanged(points):
        calibration(points)


def test_a_mark_refers_to_the_row_of_its_point(points: pd.DataFrame) -> None:
    for line in calibration(points).data[2:]:
        assert points.loc[list(line.customdata), "throughput_rps"].tolist() == list(line.y)
