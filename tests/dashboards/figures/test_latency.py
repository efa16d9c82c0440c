import numpy as np
import pandas as pd
import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from dashboards.figures.distribution import latency_distribution
from dashboards.figures.drawing.layout import place_settings
from dashboards.figures.latency import (
    delays,
    knee,
    latency_by_clients,
    latency_by_region,
    latency_by_throughput,
    latency_map,
    latency_without_load,
    relative_to_jpaxos,
    waits_after_faults,
)
from dashboards.figures.style import theme
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.regions import latency_by_region as latency_of_regions
from experiments.analysis.sweep_context import NO_SUITE
from experiments.metrics.latency_tables import percentiles
from experiments.metrics.measurement_window import in_window
from experiments.metrics.window_latency import PERCENTILES
from tests.support.results.designs import REGIONS
from tests.support.results.result_set import (
    failed,
    legend_of,
    results_in_regions,
    results_with_faults,
    runs_of,
    with_data,
)


@pytest.fixture
def points() -> pd.DataFrame:
    """Return points with both `accept_to`. JPaxos takes n ms, S-Paxos 1 ms more."""
    tables = [
        runs_of(replicas=(5, 3), clients=(1,)).assign(accept_to=accept_to)
        for accept_to in ("leader", "all")
    ]
    points = aggregate_repeats(pd.concat(tables, ignore_index=True))
    return points.assign(
        latency_ms_mean=points["replicas"] + 1.0 * (points["protocol"] == "spaxos")
    )


def test_each_receiver_of_votes_has_a_panel_of_bars_by_replicas(points: pd.DataFrame) -> None:
    layout = latency_without_load(points).layout
    assert layout.meta["columns"] == "accept_to"
    assert list(layout.xaxis.categoryarray) == ["3 hosts", "5 hosts"]


def test_bars_show_the_extra_latency_over_jpaxos_in_percent(points: pd.DataFrame) -> None:
    _, jpaxos, _, spaxos = latency_without_load(points).data[:4]
    assert list(jpaxos.text) == ["3.00", "5.00"]
    assert list(spaxos.text) == ["4.00<br><b>+33%</b>", "6.00<br><b>+20%</b>"]


def test_latency_is_compared_with_jpaxos_at_the_same_settings(points: pd.DataFrame) -> None:
    is_halved = (points["protocol"] == "jpaxos") & (points["accept_to"] == "all")
    halves = points["latency_ms_mean"].where(~is_halved, points["latency_ms_mean"] / 2)
    faster = points.assign(latency_ms_mean=halves)
    faster["more"] = relative_to_jpaxos(faster)
    more = faster.set_index(["protocol", "accept_to", "replicas"])["more"]
    assert more["spaxos", "all", 3] == pytest.approx(4 / 1.5 - 1)
    assert more["spaxos", "leader", 3] == pytest.approx(4 / 3 - 1)
    assert more["jpaxos"].isna().all()


def test_without_jpaxos_there_is_nothing_to_compare_with(points: pd.DataFrame) -> None:
    figure = latency_without_load(points[points["protocol"] == "spaxos"])
    assert list(figure.data[1].text) == ["4.00", "6.00"]


def test_the_latency_axis_has_a_unit(points: pd.DataFrame) -> None:
    assert latency_without_load(points).layout.yaxis.title.text == "Mean latency (ms)"


FOUND = results_with_faults("", protocols=("jpaxos",))
RUN = FOUND.runs.iloc[0]


def test_the_line_passes_through_the_percentiles_of_the_window() -> None:
    solid, dotted, _ = latency_distribution(RUN, FOUND.latency, FOUND.timeline).data
    assert solid.line.shape == dotted.line.shape == "vh", "a step, so that the median is one number"
    window = in_window(FOUND.timeline, RUN["warmup_s"], RUN["duration_s"])
    exact = percentiles(window, FOUND.latency)
    x, y = (np.concatenate([solid[key], dotted[key]]) for key in ("x", "y"))
    for column, q in PERCENTILES.items():
        reached = y[np.searchsorted(x, 1 / (1 - q / 100) - 1e-6)]
        assert reached == pytest.approx(exact[column])


def test_the_line_is_dotted_where_fewer_than_10_requests_remain() -> None:
    rows = pd.DataFrame({"client_actor": 0, "bin": 25, "bucket": [100, 200, 300, 400], "count": 1})
    rows["count"] = [900, 85, 10, 5]
    solid, dotted, _ = latency_distribution(RUN, rows, FOUND.timeline).data
    # 15 requests are slower than the second bucket, and 5 are slower than the third.
    assert (solid.line.dash, dotted.line.dash) == ("solid", "dot")
    assert solid.x == pytest.approx((1.0, 10.0, 1000 / 15, 200.0))
    assert dotted.x == pytest.approx((1000 / 15, 200.0, 12_000))


def test_the_histogram_counts_every_request_of_the_window() -> None:
    *_, histogram = latency_distribution(RUN, FOUND.latency, FOUND.timeline).data
    window = in_window(FOUND.timeline, RUN["warmup_s"], RUN["duration_s"])["bin"]
    assert sum(histogram.y) == FOUND.latency[FOUND.latency["bin"].isin(window)]["count"].sum()


def test_a_run_without_a_reply_can_be_drawn() -> None:
    figure = latency_distribution(RUN, FOUND.latency.head(0), FOUND.timeline)
    assert all(len(trace.x) == 0 for trace in figure.data)


def test_the_percentile_axis_ends_at_four_nines_and_others_have_units() -> None:
    figure = latency_distribution(RUN, FOUND.latency, FOUND.timeline)
    assert figure.layout.xaxis.ticktext == ("50", "90", "99", "99.9", "99.99")
    assert figure.layout.yaxis.title.text == figure.layout.xaxis2.title.text == "Latency (ms)"


def test_equal_latencies_are_drawn_as_a_line_and_a_mark() -> None:
    rows = pd.DataFrame({"client_actor": 0, "bin": [25], "bucket": [100], "count": [900]})
    solid, _, histogram = latency_distribution(RUN, rows, FOUND.timeline).data
    assert solid.x == pytest.approx((1.0, 12_000))
    assert solid.y[0] == solid.y[1]
    assert histogram.mode == "markers"


# --- Against clients and throughput --------------------------------------------------------------


LATENCIES = ["latency_ms_p50", "latency_ms_p95", "latency_ms_p99", "latency_ms_p999"]

positive = st.floats(0.01, 1000)


@pytest.fixture
def closed_loop() -> pd.DataFrame:
    return aggregate_repeats(runs_of())


def column_of(points: pd.DataFrame, protocol: str, column: str) -> list[float]:
    return list(points[points["protocol"] == protocol].sort_values("clients")[column])


def test_each_percentile_has_a_panel_with_one_line_per_protocol(closed_loop: pd.DataFrame) -> None:
    figure = latency_by_clients(closed_loop)
    drawn = [list(trace.y) for trace in figure.data]
    assert drawn == [
        column_of(closed_loop, protocol, column)
        for column in LATENCIES
        for protocol in ("jpaxos", "spaxos")
    ]
    assert [note.text for note in figure.layout.annotations] == ["p50", "p95", "p99", "p99.9"]
    assert len({trace.xaxis for trace in figure.data}) == len(LATENCIES)


def test_latency_over_throughput_has_a_solid_median_and_a_dotted_p99(
    closed_loop: pd.DataFrame,
) -> None:
    figure = latency_by_throughput(closed_loop)
    lines = [trace for trace in with_data(figure) if "lines" in trace.mode]
    assert [(trace.name, trace.line.dash) for trace in lines] == [
        ("JPaxos", "solid"),
        ("JPaxos, p99", "dot"),
        ("S-Paxos", "solid"),
        ("S-Paxos, p99", "dot"),
    ]
    tail = lines[3]
    assert list(tail.x) == column_of(closed_loop, "spaxos", "throughput_rps")
    assert list(tail.y) == column_of(closed_loop, "spaxos", "latency_ms_p99")


def test_another_percentile_can_be_drawn_beside_the_median(closed_loop: pd.DataFrame) -> None:
    p95, *_ = latency_by_throughput(closed_loop, "p95").select_traces({"mode": "lines+markers"})
    assert (p95.name, list(p95.y)) == (
        "JPaxos, p95",
        column_of(closed_loop, "jpaxos", "latency_ms_p95"),
    )
    names = [trace.name for trace in with_data(latency_by_throughput(closed_loop, "p50"))]
    assert [name for name in names if "Paxos" in name and "knee" not in name] == [
        "JPaxos",
        "S-Paxos",
    ]
    assert not [name for name in names if name.endswith("p99")]


def test_the_knee_is_where_latency_begins_to_grow_faster_than_throughput() -> None:
    throughput_rps = [10, 50, 80, 90, 91]
    latency_ms = [1.0, 1.1, 1.3, 5.0, 50.0]  # Throughput grows by 60% up to 1.3 ms, then by 12%.
    assert knee(throughput_rps, latency_ms) == 2


@pytest.mark.system
@given(st.lists(st.tuples(positive, positive), min_size=1), positive, positive)
def test_the_knee_does_not_depend_on_units(
    line: list[tuple[float, float]], throughput_scale: float, latency_scale: float
) -> None:
    rates, latencies = zip(*line, strict=True)
    power = np.array(rates) / latencies
    assume(len(power) == 1 or np.diff(np.sort(power))[-1] > 1e-9 * power.max())
    scaled = [rate * throughput_scale for rate in rates], [ms * latency_scale for ms in latencies]
    assert knee(*scaled) == knee(rates, latencies)


@pytest.mark.parametrize(
    ("throughput_rps", "latency_ms"),
    [
        pytest.param([10, 20, 30], [1, 1, 1], id="never saturated"),
        pytest.param([90, 91, 92], [5, 50, 500], id="saturated from the start"),
        pytest.param([10], [1], id="one point"),
        pytest.param([0, 0], [np.nan, np.nan], id="no latency"),
        pytest.param([], [], id="no points"),
    ],
)
def test_a_line_that_does_not_bend_has_no_knee(
    throughput_rps: list[float], latency_ms: list[float]
) -> None:
    assert knee(throughput_rps, latency_ms) is None


def test_the_knee_ignores_points_without_latency() -> None:
    assert knee([0, 10, 80, 90, 0], [np.nan, 1, 1, 9, np.nan]) == 2
    assert knee([0, 80, 90], [np.nan, 1, 9]) is None


def test_a_disc_behind_the_data_marks_the_knee_of_each_median_line(
    closed_loop: pd.DataFrame,
) -> None:
    data = latency_by_throughput(closed_loop).data
    for protocol, name in (("jpaxos", "JPaxos"), ("spaxos", "S-Paxos")):
        rates = column_of(closed_loop, protocol, "throughput_rps")
        latencies = column_of(closed_loop, protocol, "latency_ms_p50")
        at_knee = knee(rates, latencies)
        assert at_knee is not None
        (disc,) = [trace for trace in data if trace.name == f"{name}, knee"]
        assert (*disc.x, *disc.y) == (rates[at_knee], latencies[at_knee])
        assert data.index(disc) < 2, "the discs are drawn first"
        (line,) = [trace for trace in data if trace.name == name]
        assert ["Knee" in text for text in line.hovertext] == [
            index == at_knee for index in range(len(rates))
        ]


def test_without_a_knee_the_legend_has_no_entry_for_it() -> None:
    figure = latency_by_throughput(aggregate_repeats(runs_of(clients=(10,))))
    assert legend_of(figure) == ["JPaxos", "S-Paxos", "p50", "p99"]


for measure in ("latency_ms_p50", "latency_ms_p99"):
    REGIONS[f"{measure}_low"] = REGIONS[measure] - 4
    REGIONS[f"{measure}_high"] = REGIONS[measure] + 2


def test_each_region_has_a_bar_per_protocol_with_its_interval() -> None:
    bars = latency_by_region(REGIONS).select_traces({"type": "bar", "yaxis": "y2"})
    jpaxos, spaxos = bars
    assert (jpaxos.name, spaxos.name) == ("JPaxos", "S-Paxos")
    assert (*jpaxos.x,) == (*spaxos.x,) == ("Oregon", "Tokyo")
    assert (*jpaxos.error_y.array, *jpaxos.error_y.arrayminus) == pytest.approx((2, 2, 4, 4))


def test_the_legend_explains_the_dots_above_the_bars() -> None:
    assert legend_of(latency_by_region(REGIONS)) == ["JPaxos", "S-Paxos", "p99"]


def test_a_map_names_each_region_and_its_fastest_protocol_with_the_most_hosts() -> None:
    figure = latency_map(REGIONS)
    assert sorted(note.text.split("<br>") for note in figure.layout.annotations) == [
        ["3 hosts"],
        ["<b>Oregon</b>", "S-Paxos", "75.2 ms (71.2\N{EN DASH}77.2)"],
        ["<b>Tokyo</b>", "JPaxos", "152 ms (148\N{EN DASH}154)"],
    ]
    _, marks = figure.data
    assert marks.marker.color == (theme.colour("spaxos"), theme.colour("jpaxos"))
    assert marks.marker.symbol == ("square", "circle")
    assert marks.x[0] < 0 < marks.x[1]
    assert {line.x0 for line in figure.layout.shapes} == {*marks.x}


@pytest.mark.parametrize(
    ("median_ms", "low_ms", "verdict"), [(155.0, 154.0, "tie"), (175.0, 150.0, "inconclusive")]
)
def test_a_map_tells_a_tie_from_noise(median_ms: float, low_ms: float, verdict: str) -> None:
    of_raft = REGIONS.loc[[2]].assign(
        protocol="raft",
        latency_ms_p50=median_ms,
        latency_ms_p50_low=low_ms,
        latency_ms_p50_high=median_ms + 2,
    )
    figure = latency_map(pd.concat([REGIONS, of_raft], ignore_index=True))
    (tokyo,) = (note.text for note in figure.layout.annotations if "Tokyo" in note.text)
    assert f"{verdict}: JPaxos, Raft<br>" in tokyo
    assert figure.data[1].marker.color[1] == theme.MUTED


def test_the_distributions_of_trials_end_at_the_share_that_did_not_fail() -> None:
    runs = results_with_faults("2 kill host leader", protocols=("jpaxos",), repeats=4).runs
    runs["unavailability_s"] = [0.3, 0.1, 0.2, 0.4]
    without_leader, waits = waits_after_faults(runs).data
    assert list(without_leader.x) == pytest.approx([0.6] * 5)
    assert list(waits.x) == [0.1, 0.1, 0.2, 0.3, 0.4]
    assert list(waits.y) == [0, 0.25, 0.5, 0.75, 1]
    _, waits = waits_after_faults(failed(runs, 3, outcome="lost")).data
    assert list(waits.y) == [0, 0.25, 0.5, 0.75]


def test_without_a_view_change_only_the_downtime_is_shown() -> None:
    runs = results_with_faults("2 kill host leader").runs.assign(leaderless_s=np.nan)
    assert {trace.xaxis for trace in waits_after_faults(runs).data} == {"x"}


def test_regions_have_a_panel_for_each_value_of_another_setting() -> None:
    runs, tables = results_in_regions()
    runs = runs.assign(window=1 + runs["repeat"] % 2)
    regions = latency_of_regions(runs, tables["timeline"], tables["latency"])
    panels = latency_by_region(regions).layout.meta["panels"]
    assert [panel["title"] for panel in panels] == ["ordering window 1", "ordering window 2"]


@pytest.mark.parametrize(
    ("shared", "first", "second"),
    [
        ({}, {"duration_s": 4.0}, {"duration_s": 3.0}),
        ({}, {"duration_s": 5.0, "run_length": "until_steady"}, {"duration_s": 3.0}),
        ({"crash_model": "full"}, {"disk": "none"}, {"disk": "ssd"}),
        ({"service": "kv"}, {"request_bytes": 10}, {"request_bytes": 100}),
    ],
)
def test_regions_name_a_setting_as_other_figures_do(shared, first, second) -> None:
    """These names depend on settings that do not vary."""
    runs, tables = results_in_regions()
    runs = runs.assign(**shared, run_length="fixed")
    is_first = runs["repeat"] == 0
    runs = pd.concat([runs[is_first].assign(**first), runs[~is_first].assign(**second)])
    regions = latency_of_regions(runs, tables["timeline"], tables["latency"])
    titles = [panel["title"] for panel in latency_by_region(regions).layout.meta["panels"]]
    usual = place_settings(aggregate_repeats(runs), NO_SUITE, x="", directions=["rows"])
    assert len(titles) == 2
    assert titles == [", ".join(panel.labels) for panel in usual.panels]
    assert latency_map(regions).data


def test_delays_name_the_only_fault_of_a_sweep() -> None:
    points = aggregate_repeats(results_with_faults("2 kill host leader").runs)
    assert "leader crashes" in delays(points).layout.meta["notes"][0]


@pytest.mark.parametrize(("fault_count", "bar_count"), [(1, 4), (12, 24)])
def test_delays_show_runs_without_faults_unless_they_displace_others(
    fault_count: int, bar_count: int
) -> None:
    one = aggregate_repeats(runs_of(("jpaxos",), clients=(10, 20), repeats=1))
    schedules = ["", *(f"{at + 1} kill host leader" for at in range(fault_count))]
    tables = [one.assign(faults=each, unavailability_s=0.5) for each in schedules]
    figure = delays(pd.concat(tables, ignore_index=True))
    assert sum(len(trace.x) for trace in figure.select_traces({"type": "bar"})) == bar_count
