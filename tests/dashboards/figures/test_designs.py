"""The figure that compares the ways to offload a leader."""

import pandas as pd
import pytest

from dashboards.figures.designs import designs, has_designs
from dashboards.figures.selection import figures
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.results.designs import GAINS, PEAKS, PRICES, runs_with


def test_peaks_are_lines_against_hosts_from_one_leader_to_groups() -> None:
    figure = designs(aggregate_repeats(PEAKS))
    assert [(line.x, line.y) for line in figure.data] == [
        ((3, 5), (rate, rate)) for rate in (1000, 2000, 3000, 4000)
    ]
    assert len({line.name for line in figure.data}) == len(GAINS)
    assert len({line.line.color for line in figure.data}) == len(GAINS)


def test_each_price_has_the_measure_that_shows_it() -> None:
    figure = designs(aggregate_repeats(pd.concat([PEAKS, PRICES], ignore_index=True)))
    bars = [trace.x for trace in figure.data if trace.type == "bar"]
    assert bars == [
        pytest.approx([unit * gain for gain in (1, 2, 3, 4)]) for unit in (0.5, 1e3, 0.1)
    ]


def test_bars_beside_lines_name_their_number_of_hosts() -> None:
    figure = designs(aggregate_repeats(pd.concat([PEAKS, PRICES], ignore_index=True)))
    assert ["5 hosts" in note.text for note in figure.layout.annotations] == [
        *(False, False, False),
        *(True, True, True),
    ]


def test_a_throughput_below_the_peak_has_a_hollow_marker() -> None:
    runs = PEAKS.assign(limited_by=PEAKS["limited_by"].mask(PEAKS["replicas"] == 5, "clients"))
    for line in designs(aggregate_repeats(runs)).data:
        assert [symbol.endswith("-open") for symbol in line.marker.symbol] == [False, True]


def test_a_report_of_prices_has_no_other_figure() -> None:
    assert [*figures.of_report(aggregate_repeats(PRICES), NO_SUITE)] == [designs]


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    "runs",
    [
        PEAKS[PEAKS["groups"] == 1],
        PEAKS.assign(tuned="", peak_role=""),
        runs_with(faults="1 pause host 0"),
        pd.concat([runs_with(arrival_rate_rps=rate) for rate in (100.0, 200.0)]),
        pd.concat([PEAKS, runs_with(egress_mbit_s=10.0)]),
        pd.concat([runs_with((3,)), runs_with((5,), egress_mbit_s=10.0)]),
    ],
    ids=[
        "no groups",
        "no peaks",
        "one fault",
        "a sweep of the load",
        "two networks",
        "a network for each number of hosts",
    ],
)
def test_other_suites_keep_their_figures(runs: pd.DataFrame) -> None:
    assert not has_designs(aggregate_repeats(runs))
