"""The latency breakdown's bars, checked against hand arithmetic."""

from collections.abc import Sequence
from pathlib import Path

import pandas as pd
import plotly.graph_objects as go
import pytest

import paxoscope
from dashboards.app.figure_table import figure_to_table
from dashboards.figures.breakdown import latency_breakdown
from dashboards.figures.drawing.view import View
from dashboards.figures.style import theme
from experiments.errors import InputError
from experiments.schema.peak_roles import AT, BELOW
from experiments.schema.phases import ALL, PHASE_COLUMNS, PHASES, SLOWEST
from experiments.text.markup import plain_text
from tests.support.facts import numbers
from tests.support.results.result_set import legend_of, runs_of
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, with_price


def phases_of(runs: pd.DataFrame, ordering_ms: Sequence[float] = (4, 4, 4)) -> pd.DataFrame:
    """Each leg takes 1 ms. Host h serves 100 * (h + 1) requests, and host 0 has the slowest."""
    legs = dict.fromkeys(PHASE_COLUMNS, 0.0) | {"phase_ms_to_host": 1.0, "phase_ms_to_client": 1.0}
    rows = [(host, ALL, 100 * (host + 1), ms) for host, ms in enumerate(ordering_ms)]
    return pd.DataFrame(
        legs
        | {"run_id": run_id, "host": host, "leads": host == 0, "subset": subset}
        | {"requests": requests, "samples": 5, "phase_ms_ordering": ms}
        for run_id in runs["run_id"]
        for host, subset, requests, ms in [*rows, (0, SLOWEST, 6, 50)]
    )


def totals_ms(figure: go.Figure) -> dict[str, float]:
    """Return the length of each bar in the first panel."""
    totals: dict[str, float] = {}
    for trace in figure.select_traces({"type": "bar", "xaxis": "x"}):
        for name, length_ms in zip(map(plain_text, trace.y), trace.x, strict=True):
            totals[name] = totals.get(name, 0) + length_ms
    return totals


@pytest.fixture
def runs() -> pd.DataFrame:
    return runs_of(("spaxos",), clients=(10,), repeats=2)


@pytest.mark.parametrize(
    ("ordering_ms", "mean_ms", "hosts_ms"),
    [
        ((4, 4, 4.2), 6.1, {}),
        ((10, 4, 4), 7, {"leader's host": 12, "other hosts": 6}),
        ((4, 10, 4), 8, {"host 0 (leader)": 6, "host 1": 12, "host 2": 6}),
    ],
)
def test_hosts_are_weighted_by_requests_and_get_bars_only_if_they_differ(
    runs: pd.DataFrame, ordering_ms: Sequence[float], mean_ms: float, hosts_ms: dict[str, float]
) -> None:
    expected = {"S-Paxos": mean_ms} | {f"S-Paxos: {name}": ms for name, ms in hosts_ms.items()}
    figure = latency_breakdown(runs, phases_of(runs, ordering_ms))
    assert totals_ms(figure) == pytest.approx(expected)


def test_by_host_overrides_the_automatic_split(runs: pd.DataFrame) -> None:
    assert len(totals_ms(latency_breakdown(runs, phases_of(runs), by_host=True))) == 4
    assert len(totals_ms(latency_breakdown(runs, phases_of(runs, (9, 1, 1)), by_host=False))) == 1


def test_the_slowest_requests_keep_the_rows_of_all_requests(runs: pd.DataFrame) -> None:
    phases = phases_of(runs, (10, 4, 4))
    slowest = latency_breakdown(runs, phases, requests=SLOWEST)
    assert totals_ms(slowest) == {"S-Paxos": 52, "S-Paxos: leader's host": 52}
    assert slowest.layout.yaxis == latency_breakdown(runs, phases).layout.yaxis


def test_the_legend_omits_empty_phases(runs: pd.DataFrame) -> None:
    figure = latency_breakdown(runs, phases_of(runs))
    assert [name.partition(" + ")[0] for name in legend_of(figure)] == [
        "To host",
        "Ordering",
        "To client",
    ]
    meanings = {phase.full_label: phase.meaning for phase in PHASES}
    for segments in figure.select_traces({"type": "bar"}):
        assert meanings[segments.name] in plain_text(segments.hovertext[0])


def test_each_phase_has_its_own_colour_that_no_protocol_has(runs: pd.DataFrame) -> None:
    figure = latency_breakdown(runs, phases_of(runs).assign(**dict.fromkeys(PHASE_COLUMNS, 1.0)))
    colours = {trace.marker.color.lower() for trace in figure.select_traces({"type": "bar"})}
    assert len(colours - {*map(str.lower, theme.COLOURS)}) == len(PHASE_COLUMNS)


def test_three_loads_get_a_column_unless_the_view_chooses() -> None:
    runs = runs_of(clients=(1, 2, 4, 8, 16), repeats=1)

    def clients(view: View) -> set[int]:
        drawn = latency_breakdown(runs, phases_of(runs), view).layout.meta["run_ids"]
        return set(runs.loc[runs["run_id"].isin(drawn), "clients"])

    assert clients(View()) == {1, 4, 16}
    assert clients(View(where={"clients": 2})) == {2}
    assert clients(View(columns="clients")) == {1, 2, 4, 8, 16}


def test_a_protocol_without_a_breakdown_has_no_bar() -> None:
    runs = runs_of(clients=(10,), repeats=1)
    phases = phases_of(runs[runs["protocol"] == "jpaxos"])
    assert list(totals_ms(latency_breakdown(runs, phases))) == ["JPaxos"]


def test_a_peak_search_shows_its_lowest_load_beside_its_peak() -> None:
    runs = runs_of(clients=(1, 10, 100), repeats=1)
    runs = runs.assign(tuned="clients", peak_role=runs["clients"].map({100: AT}).fillna(BELOW))
    bars = latency_breakdown(runs, phases_of(runs)).select_traces({"name": "Ordering"})
    assert [set(runs.loc[list(each.customdata), "clients"]) for each in bars] == [{1}, {100}]


def test_an_overloaded_point_has_no_numbers() -> None:
    runs = runs_of(clients=(10,), repeats=1).assign(overloaded=[1.0, 0.0])
    assert list(totals_ms(latency_breakdown(runs, phases_of(runs)))) == ["S-Paxos"]


def test_the_help_says_if_the_only_client_uses_the_leaders_host() -> None:
    runs = runs_of(("spaxos",), clients=(1,), repeats=1)
    assert "leader" in latency_breakdown.describe(latency_breakdown(runs, phases_of(runs, [4])))


def test_the_rates_are_in_the_labels_and_no_note_is_above_the_bars() -> None:
    runs = at_equal_load(sweep_of(speedup_by_hosts), with_price).assign(clock_error_ms=0.25)
    figure = latency_breakdown(runs, phases_of(runs))
    titles = [panel["title"] for panel in figure.layout.meta["panels"]]
    assert list(map(numbers, titles)) == [["100"], ["250", "500"]]
    assert not figure.layout.meta["notes"]
    assert "0.25" in latency_breakdown.describe(figure)


def test_the_overload_that_ends_a_curve_gives_way_to_the_rate_before_it() -> None:
    runs = at_equal_load(sweep_of(speedup_by_hosts), with_price)
    runs["overloaded"] = 1.0 * (runs["arrival_rate_rps"] == 500)
    _, highest = latency_breakdown(runs, phases_of(runs)).layout.meta["panels"]
    assert set(numbers(highest["title"])) == {"250"}


def test_a_rate_that_all_panels_share_is_stated_once() -> None:
    runs = at_equal_load(sweep_of(replicas=[3, 5]), lambda **_: {100: 10.0})
    facts = latency_breakdown(runs, phases_of(runs)).layout.meta
    texts = [*facts["notes"], *(panel["title"] for panel in facts["panels"])]
    assert numbers(" ".join(texts)) == ["100", "3", "5"]


def test_an_unknown_subset_is_rejected(runs: pd.DataFrame) -> None:
    with pytest.raises(InputError, match="slowest"):
        latency_breakdown(runs, phases_of(runs), requests="p99")


def test_the_exported_phases_add_up_to_the_mean_latency(root: Path) -> None:
    results = paxoscope.load(root / "before")
    table = figure_to_table(results.figure("latency_breakdown", by_host=False).to_dict())
    sums_ms = table.groupby(["panel", "y"])["Mean latency (ms)"].sum()
    means_ms = results.runs.sort_values(["clients", "protocol"])["latency_ms_mean"]
    assert list(sums_ms) == pytest.approx(list(means_ms), rel=0.03)
    assert set(table["y"]) == {"JPaxos", "S-Paxos"}
