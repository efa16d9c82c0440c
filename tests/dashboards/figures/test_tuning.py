import re
from itertools import product

import numpy as np
import pandas as pd
import pytest

from actors.notation.formatting import format_si
from dashboards.figures.style import theme
from dashboards.figures.tuning import (
    ablation,
    best_settings,
    has_many_settings,
    has_readers,
    readers,
    reads_and_writes,
    throughput_by_batch_and_window,
)
from experiments.analysis.estimates.estimate import ENDS
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.schema.peak_roles import AT, BELOW
from experiments.suite import load_suite
from experiments.text.markup import plain_text
from experiments.text.setting_names import READS
from tests.support.results.result_set import runs_of, with_data

BATCHES = (512, 65_507)
WINDOWS = (1, 4, 16)


@pytest.fixture
def points() -> pd.DataFrame:
    """Return a sweep of each protocol's batch size and window. Throughput is their product."""
    tables = []
    for protocol, batch, window in product(("spaxos", "jpaxos"), BATCHES, WINDOWS):
        prefix = "dissemination_" if protocol == "spaxos" else ""
        swept = {f"{prefix}batch_bytes_max": batch, f"{prefix}window": window}
        tables.append(runs_of((protocol,), clients=(1_000,)).assign(**swept))
    points = aggregate_repeats(pd.concat(tables, ignore_index=True))
    is_jpaxos = points["protocol"] == "jpaxos"
    own = points["batch_bytes_max"] * points["window"]
    disseminated = points["dissemination_batch_bytes_max"] * points["dissemination_window"]
    points["throughput_rps"] = own.where(is_jpaxos, disseminated).astype(float)
    return points


def test_the_line_connects_the_pareto_optimal_settings() -> None:
    windows = (1, 2, 3, 4, 5)
    tables = [runs_of(("jpaxos",), clients=(100,)).assign(window=each) for each in windows]
    points = aggregate_repeats(pd.concat(tables, ignore_index=True)).assign(
        latency_ms_p99=[1.0, 2.0, 3.0, 4.0, 5.0], throughput_rps=[10.0, 9.0, 30.0, 20.0, 40.0]
    )
    line, markers = with_data(best_settings(points))
    assert [*zip(line.x, line.y, strict=True)] == [(1, 10), (3, 30), (5, 40)]
    assert len(markers.x) == 5
    disc, *_, accepted = with_data(best_settings(points, p99_ms_max=4.5))
    assert (disc.x, disc.y) == ((3,), (30,))
    assert {*accepted.x} == {4.5}


@pytest.mark.parametrize("windows", [(1, 2, 10), (10, 2, 1)])
def test_the_disc_and_the_note_break_a_tie_alike(windows: tuple[int, ...]) -> None:
    tables = [runs_of(("jpaxos",), clients=(100,)).assign(window=each) for each in windows]
    points = aggregate_repeats(pd.concat(tables, ignore_index=True)).assign(throughput_rps=10.0)
    points["latency_ms_p99"] = np.where(points["window"] == 1, 3.0, 2.0)
    figure = best_settings(points, p99_ms_max=4.5)
    assert with_data(figure)[0].x == (2,)
    assert {*re.findall(r"Best for JPaxos: \D*(\d+)", figure.to_json())} == {"2"}


def test_more_than_12_combinations_count_as_many_settings() -> None:
    windows = range(1, 14)
    tables = [runs_of(("jpaxos",), clients=(100,)).assign(window=each) for each in windows]
    points = aggregate_repeats(pd.concat(tables, ignore_index=True))
    assert has_many_settings(points)
    assert not has_many_settings(points[points["window"] < 13])


def test_each_protocol_has_a_heat_map_of_its_own_settings(points: pd.DataFrame) -> None:
    figure = throughput_by_batch_and_window(points)
    assert [note.text for note in figure.layout.annotations] == ["JPaxos", "S-Paxos"]
    for cells in figure.data:
        assert list(cells.x) == ["1", "4", "16"]
        assert list(cells.y) == ["512", "65,507"]
        np.testing.assert_array_equal(cells.z, np.outer(BATCHES, WINDOWS))
    titles = [axis.title.text for axis in (*figure.select_xaxes(), *figure.select_yaxes())]
    assert len(set(titles)) == 4
    assert sum(title.endswith("(bytes)") for title in titles) == 2


def test_numbers_are_written_in_the_cells(points: pd.DataFrame) -> None:
    cells = throughput_by_batch_and_window(points).data[0]
    assert cells.text[0][1] == format_si(2_048)
    assert cells.texttemplate == "%{text}"


def test_each_colour_scale_ends_at_the_best_value_of_its_protocol(
    points: pd.DataFrame,
) -> None:
    slower = points.assign(
        throughput_rps=points["throughput_rps"].mask(points["protocol"] == "jpaxos", 7.0)
    )
    jpaxos, spaxos = throughput_by_batch_and_window(slower).data
    assert [(cells.zmin, cells.zmax) for cells in (jpaxos, spaxos)] == [(0, 7), (0, 16 * 65_507)]
    for cells, protocol in ((jpaxos, "jpaxos"), (spaxos, "spaxos")):
        strengths = [theme.with_opacity(protocol, share / 100) for share in range(101)]
        assert cells.colorscale[-1][1] in strengths
    assert jpaxos.colorbar.x < spaxos.colorbar.x


def test_hover_labels_show_the_settings_of_their_cell(points: pd.DataFrame) -> None:
    text = throughput_by_batch_and_window(points).data[1].hovertext[1][2]
    assert text.startswith("<b>S-Paxos")
    assert "window: 16" in text
    assert "(bytes): 65,507" in text


def test_settings_without_a_run_have_an_empty_cell(points: pd.DataFrame) -> None:
    missing = (points["protocol"] == "jpaxos") & (points["throughput_rps"] == 512)
    z = np.array(throughput_by_batch_and_window(points[~missing]).data[0].z, float)
    assert np.isnan(z[0, 0])
    assert np.isfinite(z).sum() == z.size - 1


def test_a_single_protocol_has_one_heat_map(points: pd.DataFrame) -> None:
    figure = throughput_by_batch_and_window(points[points["protocol"] == "spaxos"])
    assert len(figure.data) == 1
    assert figure.layout.annotations[0].text == "S-Paxos"


def test_a_cell_refers_to_the_row_of_its_point(points: pd.DataFrame) -> None:
    for cells in throughput_by_batch_and_window(points).data:
        for names, numbers in zip(cells.customdata, cells.z, strict=True):
            assert points.loc[list(names), "throughput_rps"].tolist() == list(numbers)


def test_reads_are_shown_with_the_most_and_with_the_fewest_clients() -> None:
    tables = [
        runs_of(("jpaxos",), clients=(10, 100, 1000)).assign(reads_from=reader)
        for reader in ("any_replica", "leader", "log")
    ]
    points = aggregate_repeats(pd.concat(tables, ignore_index=True))
    assert has_readers(points)
    assert not has_readers(points[points["reads_from"] == "log"])
    assert not has_readers(points.assign(window=range(len(points))))
    above, below = (trace for trace in readers(points).data if trace.type == "bar")
    assert list(above.x) == list(below.x)
    names = readers(points).layout.xaxis.categoryarray
    assert [plain_text(name) for name in names] == [f"reads {path}" for path in READS.values()]
    assert {points.loc[name, "clients"] for name in above.customdata} == {1000}
    assert {points.loc[name, "clients"] for name in below.customdata} == {10}


def test_reads_and_writes_have_a_panel_each() -> None:
    points = aggregate_repeats(runs_of().assign(read_ms_p50=1.0, write_ms_p50=2.0))
    bars = reads_and_writes(points).select_traces({"type": "bar"})
    assert {(trace.xaxis, *trace.y) for trace in bars} == {("x", 1.0), ("x2", 2.0)}


CASES = load_suite("srds12_ablation").cases


@pytest.fixture
def cases() -> pd.DataFrame:
    """Return every case of the suite, in reverse order."""
    tables = [
        runs_of(clients=(1_000,)).assign(case=case, **settings)
        for case, settings in reversed(CASES.items())
    ]
    return aggregate_repeats(pd.concat(tables, ignore_index=True))


def test_cases_keep_the_order_of_the_suite(cases: pd.DataFrame) -> None:
    figure = ablation(cases)
    for axis in figure.select_xaxes():
        assert list(axis.categoryarray) == list(CASES)


def test_throughput_is_above_and_median_latency_below(cases: pd.DataFrame) -> None:
    figure = ablation(cases)
    above, below = figure.select_yaxes()
    assert above.title.text == "Throughput (requests/s)"
    assert below.title.text == "Median latency (ms)"
    bars = [trace for trace in figure.data if trace.type == "bar"]
    panels = [("y", "throughput_rps"), ("y2", "latency_ms_p50")]
    expected = list(product(panels, ("jpaxos", "spaxos")))
    for bar, ((axis, measure), protocol) in zip(bars, expected, strict=True):
        own = cases[cases["protocol"] == protocol].set_index("case")
        assert (bar.yaxis, bar.name) == (axis, theme.label(protocol))
        assert list(bar.y) == list(own.loc[list(CASES), measure])


def test_throughput_is_written_on_the_bars(cases: pd.DataFrame) -> None:
    cases["throughput_rps"] = 70_000.0
    numbers = ablation(cases).data[1]
    assert list(numbers.text) == ["70,000"] * len(CASES)


def test_the_legend_names_each_protocol_once(cases: pd.DataFrame) -> None:
    data = ablation(cases).data
    assert [trace.name for trace in data if trace.showlegend is not False] == ["JPaxos", "S-Paxos"]


def test_the_name_of_a_case_cannot_become_markup(cases: pd.DataFrame) -> None:
    cases["case"] = cases["case"].replace("both", "<script>")
    assert "<script>" not in str(ablation(cases).to_json())


def test_reads_after_a_search_are_drawn_at_the_lowest_load_of_each_curve() -> None:
    """These are loads below the peaks, so bars that left those out would be empty."""
    runs = runs_of(clients=(3, 5, 260), repeats=1).assign(tuned="clients", read_ms_p50=1.0)
    runs = runs[(runs["clients"] != 3) | (runs["protocol"] == "jpaxos")]
    roles = runs["clients"].map({3: BELOW, 5: BELOW, 260: AT})
    points = aggregate_repeats(runs.assign(peak_role=roles, write_ms_p50=runs["clients"]))
    *_, jpaxos, spaxos = reads_and_writes(points).select_traces({"type": "bar"})
    assert (list(jpaxos.y), list(spaxos.y)) == ([3], [5])


@pytest.mark.parametrize("windows", [(1,), (1, 2)])
def test_a_frontier_is_explained_only_if_it_is_drawn(windows: tuple[int, ...]) -> None:
    one = aggregate_repeats(runs_of(("jpaxos",), clients=(100,), repeats=1))
    tables = [one.assign(window=n, latency_ms_p99=1.0 * n, throughput_rps=9.0 * n) for n in windows]
    figure = best_settings(pd.concat(tables, ignore_index=True))
    assert ("Pareto frontier" in [trace.name for trace in figure.data]) == (len(windows) > 1)
    assert ("Pareto" in best_settings.describe(figure)) == (len(windows) > 1)


def test_many_bars_of_reads_and_writes_get_the_whole_width() -> None:
    one = aggregate_repeats(runs_of(clients=(10,), repeats=1))
    one = one.assign(**{f"{k}_ms_p50{e}": 1.0 for k in ("read", "write") for e in ENDS})
    points = pd.concat([one.assign(window=each) for each in range(1, 7)], ignore_index=True)
    assert list(reads_and_writes(points).layout.meta["shape"]) == [2, 1]


def test_a_trials_hover_label_names_its_tuned_settings() -> None:
    runs = runs_of(("jpaxos",), clients=(10, 100), repeats=1).assign(window=[7777, 8888])
    (markers,) = best_settings(aggregate_repeats(runs)).select_traces({"hoverinfo": "text"})
    assert ["7,777" in text for text in markers.hovertext] == [True, False]
