import numpy as np
import pandas as pd
import pytest

from dashboards.figures.drawing.bar_groups import grouped_bars, groups_layout, measure_axis
from dashboards.figures.drawing.curves import split_into_curves
from dashboards.figures.drawing.hover import hover_text
from dashboards.figures.open_loop import open_loop_points
from dashboards.figures.style import theme
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import results_with_faults, runs_of


def test_each_protocol_has_one_curve_with_its_name() -> None:
    assert [series.name for series in split_into_curves(aggregate_repeats(runs_of()))] == [
        "JPaxos",
        "S-Paxos",
    ]


def test_each_value_of_a_swept_setting_has_a_named_curve() -> None:
    curves = split_into_curves(aggregate_repeats(runs_of(replicas=(3, 5))))
    names = [series.name for series in curves]
    assert names == ["JPaxos, 3 hosts", "JPaxos, 5 hosts", "S-Paxos, 3 hosts", "S-Paxos, 5 hosts"]
    assert [series.rank for series in curves] == [0, 1, 0, 1]


def test_a_case_is_shown_without_the_name_of_the_setting() -> None:
    points = aggregate_repeats(runs_of(("jpaxos",), replicas=(3, 5)))
    points["case"] = ["few" if n == 3 else "many" for n in points["replicas"]]
    assert "few" in split_into_curves(points)[0].name.split(", ")


def test_points_of_a_curve_are_sorted_by_clients() -> None:
    shuffled = aggregate_repeats(runs_of(clients=(1_000, 1, 30)))
    for series in split_into_curves(shuffled):
        assert list(series.rows["clients"]) == [1, 30, 1_000]


def test_values_of_settings_are_escaped() -> None:
    points = aggregate_repeats(runs_of(("jpaxos",), replicas=(3, 5)))
    points["service"] = ["<script>" if n == 3 else "kv" for n in points["replicas"]]
    assert split_into_curves(points)[0].name == "JPaxos, 3 hosts, service &lt;script&gt;"


@pytest.mark.system
def test_long_values_are_shortened_but_stay_distinct() -> None:
    words = ["", *(f"2 kill host leader; +3 {verb} it" for verb in ("pause", "restart", "resume"))]
    points = aggregate_repeats(results_with_faults(*words, protocols=("jpaxos",)).runs)
    labels = {series.settings for series in split_into_curves(points)}
    assert len(labels) == len(words)
    assert max(map(len, labels)) <= 40


def test_a_hover_label_has_four_lines() -> None:
    point = aggregate_repeats(runs_of(("jpaxos",), clients=(4_000,)))
    point["throughput_rps"] = 1_234_567.0
    text = hover_text("JPaxos", point.iloc[0].to_dict())
    for fact in ("4,000 clients", "1,230,000 requests/s", "p99"):
        assert fact in text
    assert len(text.split("<br>")) == 4


def test_a_table_without_rows_has_no_curves() -> None:
    assert split_into_curves(aggregate_repeats(runs_of()).iloc[:0]) == []


def test_curves_over_another_setting_are_named_by_their_clients() -> None:
    curves = split_into_curves(
        aggregate_repeats(runs_of(("jpaxos",), replicas=(5, 3), clients=(1, 10))), "replicas"
    )
    assert [series.name for series in curves] == ["JPaxos, 1 client", "JPaxos, 10 clients"]
    assert [list(series.rows["replicas"]) for series in curves] == [[3, 5], [3, 5]]


def test_a_hover_label_shows_the_plotted_measure() -> None:
    (point,) = aggregate_repeats(runs_of(("jpaxos",), clients=(10,))).to_dict("records")
    point["latency_ms_p95"] = 777.0
    assert "777" not in hover_text("JPaxos", point)
    assert "777" in hover_text("JPaxos", point, measure="latency_ms_p95")


@pytest.fixture
def points() -> pd.DataFrame:
    """Return both protocols with 5 replicas, then with 3."""
    table = aggregate_repeats(runs_of(replicas=(5, 3), clients=(1_000,)))
    return table.sort_values("replicas", ascending=False, ignore_index=True)


@pytest.fixture
def grouped(points: pd.DataFrame) -> pd.DataFrame:
    return points.assign(group=[f"n = {count}" for count in points["replicas"]])


def test_a_bar_refers_to_the_row_of_its_point(points: pd.DataFrame, grouped: pd.DataFrame) -> None:
    for bar in list(grouped_bars(grouped, "throughput_rps"))[::2]:
        assert points.loc[list(bar.customdata), "throughput_rps"].tolist() == list(bar.y)


def test_groups_keep_the_given_order(grouped: pd.DataFrame) -> None:
    assert groups_layout(grouped)["xaxis"]["categoryarray"] == ["n = 5", "n = 3"]


def test_a_bar_has_an_error_bar_and_its_number_above(grouped: pd.DataFrame) -> None:
    numbers = [f"number {index}" for index in range(len(grouped))]
    traces = list(grouped_bars(grouped.assign(number=numbers), "throughput_rps"))
    assert [trace.name for trace in traces] == ["JPaxos", "JPaxos", "S-Paxos", "S-Paxos"]
    for bar, text, protocol in zip(traces[::2], traces[1::2], ("jpaxos", "spaxos"), strict=True):
        rows = grouped[grouped["protocol"] == protocol]
        assert list(bar.y) == list(rows["throughput_rps"])
        assert bar.marker.color == theme.colour(protocol)
        np.testing.assert_allclose(bar.y + bar.error_y.array, rows["throughput_rps_high"])
        assert (list(text.x), text.offsetgroup) == (list(bar.x), bar.offsetgroup)
        assert list(text.y) == list(rows["throughput_rps_high"])
        assert list(text.text) == [numbers[index] for index in rows.index]


def test_the_axis_ends_above_the_highest_error_bar(grouped: pd.DataFrame) -> None:
    axis = measure_axis(grouped, "throughput_rps", "Throughput (requests/s)")
    low, high = axis["range"]
    assert low == 0
    assert high > grouped["throughput_rps_high"].max()


def test_a_hover_label_names_the_protocol_and_the_group(grouped: pd.DataFrame) -> None:
    broken = grouped.assign(group=grouped["group"] + "<br>votes to all")
    trace = next(grouped_bars(broken, "throughput_rps"))
    assert trace.hovertext[0].startswith("<b>JPaxos, n = 5, votes to all")


def offered_points(*rows: tuple[float, float], duration_s: float = 100.0) -> pd.DataFrame:
    table = pd.DataFrame(rows, columns=["arrival_rate_rps", "throughput_rps"])
    return table.assign(duration_s=duration_s, observed_ms_p50=1.0, observed_ms_p99=2.0)


def test_open_loop_points_are_sorted_by_offered_load() -> None:
    offered = open_loop_points(offered_points((3e4, 3e4), (1e4, 1e4), (2e4, 2e4)))
    assert offered["arrival_rate_rps"].tolist() == [1e4, 2e4, 3e4]


def test_a_point_that_answers_nearly_all_requests_keeps_up() -> None:
    offered = open_loop_points(
        offered_points((1_000.0, 1_010.0), (10_000.0, 9_700.0), (100_000.0, 96_800.0))
    )
    assert offered["kept_up"].tolist() == [True, True, False]


def test_a_short_run_keeps_up_even_if_few_requests_arrive_by_chance() -> None:
    """Among 2,500 random arrivals, a deviation of 50 is normal."""
    offered = open_loop_points(
        offered_points((5_000.0, 4_800.0), (5_000.0, 4_400.0), duration_s=0.5)
    )
    assert offered["kept_up"].tolist() == [True, False]


def test_closed_loop_points_are_left_out() -> None:
    assert open_loop_points(offered_points((0.0, 5e4), (1e4, 1e4)))["throughput_rps"].tolist() == [
        1e4
    ]
