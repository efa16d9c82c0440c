"""A caption reports what its figure shows, and nothing that the runs did not have."""

import re
from pathlib import Path

import pandas as pd
import pytest

from dashboards.export import captions
from dashboards.export.images import for_paper
from dashboards.figures.catalogue import CATALOGUE, entry_of
from dashboards.figures.latency import delays, latency_by_throughput
from dashboards.figures.open_loop import latency_at_equal_load
from dashboards.figures.style import theme
from dashboards.figures.throughput import throughput_by_clients, throughput_by_request_size
from dashboards.figures.time_series.faults import runs_with_faults
from dashboards.figures.tuning import readers, reads_and_writes
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.markup import latex_text
from tests.support.results.grids import grid_runs
from tests.support.results.result_set import results_with_faults, runs_of


def caption(plot: theme.FigureType[...], runs: pd.DataFrame) -> str:
    return captions.of_figure(
        plot, entry_of(plot).draw_all(Sweep(runs, NO_SUITE, Path())), runs, NO_SUITE
    )


def offered(*served_shares: float) -> pd.DataFrame:
    runs = runs_of(clients=(100,), repeats=1).assign(service_ms_p99=1.0)
    each = [
        runs.assign(arrival_rate_rps=1e5 * at, throughput_rps=1e5 * at * share)
        for at, share in enumerate(served_shares, 1)
    ]
    return pd.concat(each, ignore_index=True)


def test_the_captions_of_the_catalogue_use_exactly_the_known_phrases() -> None:
    used = re.findall(r"\{(\w+)\}", " ".join(each.plot.caption for each in CATALOGUE.values()))
    assert {*used} == {*captions._phrases(NO_SUITE)}


@pytest.mark.long
def test_only_the_marks_that_a_figure_has_are_explained() -> None:
    plain = caption(throughput_by_clients, runs_of(repeats=1))
    assert "limit" not in plain.partition("Setup")[0]
    assert "error bars" not in plain
    full = caption(throughput_by_clients, runs_of().assign(capacity_rps=2e6))
    assert "computed limit" in full
    assert "error bars show their range" in full
    assert "knee" in caption(latency_by_throughput, runs_of())
    assert "knee" not in caption(latency_by_throughput, runs_of(clients=(1, 10)))
    assert "Hollow" in caption(latency_at_equal_load, offered(1, 0.5))
    assert "Hollow" not in caption(latency_at_equal_load, offered(1, 1))


def test_on_paper_exactly_the_overloaded_points_are_hollow() -> None:
    figure = for_paper(latency_at_equal_load(aggregate_repeats(offered(1, 0.5))), 8.4)
    lines = [*figure.select_traces({"mode": "lines+markers"})]
    assert {tuple("open" in each for each in line.marker.symbol) for line in lines} == {
        (False, True)
    }
    assert len({line.marker.symbol for line in lines}) == 2


@pytest.mark.system
@pytest.mark.parametrize("plot", [readers, reads_and_writes])
def test_a_lease_is_named_only_if_a_run_had_one(plot: theme.FigureType[...]) -> None:
    runs = runs_of(clients=(10, 100)).assign(read_ms_p50=1.0, write_ms_p50=2.0)
    for other, has_lease in (("any_replica", False), ("leader", True)):
        both = pd.concat([runs, runs.assign(reads_from=other)], ignore_index=True)
        assert ("lease" in caption(plot, both)) == has_lease


def test_the_setup_describes_the_shown_runs() -> None:
    runs = runs_of(clients=(10, 100)).assign(read_ms_p50=1.0, write_ms_p50=2.0, regions="aws-2020")
    text = caption(reads_and_writes, runs.assign(client_actors=5, replicas=5))
    assert "; 10 closed-loop clients" in text
    assert "21.1 to 204.4 ms" in text


def test_the_setup_has_only_the_value_that_a_figure_prints() -> None:
    runs = grid_runs(case=("a", "b"), request_bytes=(20, 200))
    assert "Setup: 3 hosts" in caption(throughput_by_clients, runs)


@pytest.mark.system
def test_a_caption_over_time_names_the_fault_and_no_repeats_that_are_missing() -> None:
    results = results_with_faults("2 kill host leader")
    text = captions.of_figure(runs_with_faults, runs_with_faults(*results), results.runs, NO_SUITE)
    assert "killed at 2 s" in text
    assert "repeats" not in text


def test_record_size_is_not_called_request_size() -> None:
    runs = runs_of(clients=(10,)).assign(service="kv")
    runs = pd.concat([runs, runs.assign(request_bytes=1000)], ignore_index=True)
    figure = entry_of(throughput_by_request_size).draw_all(Sweep(runs, NO_SUITE, Path()))
    assert "record size" in captions.of_figure(throughput_by_request_size, figure, runs, NO_SUITE)
    assert "Request size" not in figure.to_json()


@pytest.mark.parametrize("faults", ["", "1 kill host leader"])
def test_the_caption_of_delays_names_only_the_measure_that_is_drawn(faults: str) -> None:
    text = caption(delays, runs_of(clients=(3,)).assign(faults=faults, unavailability_s=0.5))
    assert ("fault" in text, "latency" in text) == (bool(faults), not faults)


def test_the_setup_says_where_the_clients_were() -> None:
    runs = runs_of(clients=(3,)).assign(regions="aws-2020", client_actors=1)
    assert "clients in Virginia" in caption(delays, runs)


@pytest.mark.system
def test_the_grey_of_a_fault_is_explained_once() -> None:
    tables = results_with_faults("2 cut host leader; +3 heal")
    assert (
        captions.of_figure(
            runs_with_faults, runs_with_faults(*tables), tables.runs, NO_SUITE
        ).count("Grey")
        == 1
    )


def test_the_setup_places_clients_whose_region_has_several_names() -> None:
    runs = runs_of(clients=(3,), repeats=1).assign(client_actors=1)
    both = pd.concat([runs.assign(regions=each) for each in ("aws-2020", "aws-2021")])
    assert "host 0" in caption(delays, both.reset_index(drop=True))


def test_the_setup_adds_the_network_delay_to_the_inter_region_delay() -> None:
    runs = runs_of(clients=(3,), repeats=1).assign(client_actors=1, network_delay_ms=5.0)
    both = pd.concat([runs.assign(regions=each) for each in ("", "a b 90, a c 120, b c 30")])
    text = caption(delays, both.reset_index(drop=True))
    assert re.search("10 ms or 30 to 120 ms [a-z ]* 10 ms", text)
    assert "host 0" in text


@pytest.mark.system
def test_a_lower_bound_keeps_its_mark_on_narrow_bars_and_is_explained() -> None:
    runs = runs_of(clients=(1, 2, 3, 4, 5, 6), repeats=1)
    runs = runs.assign(faults="1 kill host leader", unavailability_s=0.005, unanswered=0)
    assert AT_LEAST not in caption(delays, runs)
    runs.loc[0, "unanswered"] = 1
    printed = for_paper(delays(aggregate_repeats(runs)), 8.4)
    numbers = printed.select_traces({"mode": "text"})
    assert [text for each in numbers for text in each.text if text] == [AT_LEAST]
    assert AT_LEAST in caption(delays, runs)
    assert latex_text(caption(delays, runs)).isascii()
