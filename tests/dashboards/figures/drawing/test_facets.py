import numpy as np
import pandas as pd
import pytest

from dashboards.figures.drawing.builders import CAPACITY_LABEL
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.drawing.layout import View
from dashboards.figures.latency import latency_by_throughput
from dashboards.figures.scatter import custom
from dashboards.figures.style import theme
from dashboards.figures.throughput import throughput_by_clients
from experiments.analysis.estimates.estimate import ENDS
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import runs_of


def two_cases(factor: float) -> pd.DataFrame:
    points = aggregate_repeats(runs_of(clients=(10, 100), repeats=1))
    scaled = {f"throughput_rps{end}": factor * points["throughput_rps"] for end in ENDS}
    return pd.concat([points.assign(case="a"), points.assign(case="b", **scaled)])


@pytest.mark.parametrize(("factor", "kind"), [(0.2, None), (0.01, "log")])
def test_panels_share_an_axis_which_is_logarithmic_if_they_differ_widely(
    factor: float, kind: str | None
) -> None:
    axis = throughput_by_clients(two_cases(factor)).layout.yaxis2
    assert (axis.matches, axis.showticklabels, axis.type) == ("y", False, kind)


def test_panels_that_a_linear_axis_would_flatten_have_their_own_and_say_so() -> None:
    unlike = throughput_by_clients(two_cases(0.01), View(log_y=False))
    assert (unlike.layout.yaxis2.matches, unlike.layout.yaxis2.showticklabels) == (None, None)
    assert facts_of(unlike)["notes"]


def test_a_throughput_that_rises_with_the_load_keeps_a_linear_axis() -> None:
    points = aggregate_repeats(runs_of(repeats=1))
    assert throughput_by_clients(points).layout.yaxis.type is None
    assert custom(points, x="clients", y="latency_ms_p50").layout.yaxis.type == "log"


def test_a_view_chooses_the_scales() -> None:
    layout = throughput_by_clients(two_cases(1), View(log_x=False, log_y=True)).layout
    assert (layout.xaxis.type, layout.yaxis.type) == (None, "log")


def test_a_description_names_only_the_marks_that_were_drawn() -> None:
    plot = throughput_by_clients
    plain = two_cases(1)
    assert plot.describe(plot(plain)) == plot.description
    assert "limit" in plot.describe(plot(plain.assign(capacity_rps=3e5, bottleneck="CPU")))
    assert theme.ERROR_BARS not in plot.description
    assert theme.ERROR_BARS in plot.describe(plot(aggregate_repeats(runs_of(repeats=3))))


def test_points_without_a_marker_are_counted_in_the_picture() -> None:
    points = aggregate_repeats(runs_of(clients=(10, 100), repeats=1))
    points.loc[0, ["latency_ms_p50", "overloaded"]] = np.nan, 1
    notes = facts_of(latency_by_throughput(points))["notes"]
    assert any("1 of 4" in note and "overloaded" in note for note in notes)


def test_a_protocol_is_not_hidden_by_another_with_the_same_results() -> None:
    alone = aggregate_repeats(runs_of(("jpaxos",), clients=(10, 100), repeats=1))
    below, above = throughput_by_clients(pd.concat([alone, alone.assign(protocol="raft")])).data
    assert below.marker.size > above.marker.size


@pytest.mark.parametrize(("times", "is_drawn"), [(2, True), (100, False)])
def test_a_distant_capacity_is_named_instead_of_drawn(times: int, *, is_drawn: bool) -> None:
    points = two_cases(1)
    limited = points.assign(capacity_rps=times * points["throughput_rps"].max(), bottleneck="CPU")
    figure = throughput_by_clients(limited)
    assert any(trace.meta == CAPACITY_LABEL for trace in figure.data) == is_drawn
    assert any(CAPACITY_LABEL in note for note in facts_of(figure)["notes"]) != is_drawn


@pytest.mark.parametrize(("windows", "kind"), [((1, 2, 8), "log"), ((2, 4, 6), None)])
def test_values_that_crowd_a_linear_axis_get_a_logarithmic_one(
    windows: tuple[int, ...], kind: str | None
) -> None:
    one = aggregate_repeats(runs_of(clients=(10,), repeats=1))
    points = pd.concat([one.assign(window=each) for each in windows], ignore_index=True)
    assert custom(points, x="window").layout.xaxis.type == kind


def test_two_values_far_apart_get_a_third_tick_that_shows_the_logarithmic_scale() -> None:
    points = aggregate_repeats(runs_of(clients=(1, 200), repeats=1))
    assert throughput_by_clients(points).layout.xaxis.tickvals == (1, 10, 200)
