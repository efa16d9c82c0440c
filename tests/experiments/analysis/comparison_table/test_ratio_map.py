"""A sweep over two settings has a map, and its answer line gives the range of the ratios."""

import re

import pandas as pd
import pytest

from experiments.analysis.comparison_table.ratio_map import RatioMap
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.schema.measures import MEDIAN
from experiments.text.headline import headline_of
from tests.support.results.sweep_pairs import pair_of
from tests.support.results.two_settings import TOP, automatic, peaks
from tests.support.sweeps import below_peak, without_noise


def map_of(runs: pd.DataFrame) -> RatioMap | None:
    return RatioMap.of(Sweep(runs, NO_SUITE).table())


def line_of(runs: pd.DataFrame) -> str:
    sweep = Sweep(runs, NO_SUITE)
    return headline_of(sweep, sweep.table()).answer


def numbers_of(runs: pd.DataFrame) -> list[float]:
    return [float(each) for each in re.findall(r"\b\d+(?:\.\d+)?", line_of(runs))]


def test_the_line_has_both_ends_of_the_gain_their_settings_and_the_price() -> None:
    assert numbers_of(automatic()) == [0.5, 5, 100, 4, 5, 1, 1.2, 1.6, 100]


def test_a_chosen_load_is_named_and_has_no_price() -> None:
    runs = without_noise(peaks()).assign(clients=12)
    assert numbers_of(runs) == [0.5, 5, 100, 4, 5, 1, 12]


def test_the_line_counts_the_cells_if_one_is_missing_or_has_two_bounds() -> None:
    missing = automatic().query(f"not ({TOP} and protocol == 'jpaxos')")
    both_bounded = below_peak(automatic(), f"{TOP} and peak_role == 'at'")
    for runs in (missing, both_bounded):
        assert numbers_of(runs)[:8] == [3, 4, 0.5, 5, 100, 2, 3, 1]
        assert map_of(runs).cells_by_gain()[0] == {"replicas": 3, "request_bytes": 1000}


def test_an_inconclusive_gain_stays_in_the_range() -> None:
    runs = peaks()  # Single runs on Ray cannot tell 1.2 from 1.
    runs.loc[runs.eval("request_bytes == 100 and protocol == 'spaxos'"), "throughput_rps"] = 1200.0
    assert map_of(runs).answer().gain.cells == 4
    assert "1,200 vs. 1,000" in line_of(runs)


def test_a_bound_is_stated_as_one() -> None:
    runs = below_peak(automatic(), f"{TOP} and peak_role == 'at' and protocol == 'spaxos'")
    assert "at least 4.0" in line_of(runs)


def test_equal_ends_name_no_cell() -> None:
    assert numbers_of(automatic(protocol=["jpaxos", "raft"])) == [4, 1, 1, 100]


def test_the_line_is_about_the_protocol_with_the_highest_gain() -> None:
    assert line_of(automatic(protocol=["jpaxos", "pigpaxos", "spaxos"])) == line_of(automatic())


def test_the_latency_at_peaks_is_no_price_even_with_equal_clients() -> None:
    assert not map_of(automatic().query("peak_role == 'at'")).ratios(MEDIAN)


@pytest.mark.parametrize(
    "axes",
    [
        {"protocol": ["spaxos"]},
        {"replicas": [3]},
        {"window": [1, 2]},
        {"clients": [1, 10]},
        {"replicas": [3], "clients": [1, 10]},
        {"replicas": [3], "kv_keys": [10, 20]},
    ],
    ids=str,
)
def test_a_map_needs_protocols_and_exactly_two_settings_with_an_effect(axes: dict) -> None:
    assert map_of(peaks(**axes)) is None


def test_a_baseline_is_no_axis_of_a_map() -> None:
    before, after = (peaks(replicas=[3]).assign(window=window) for window in (1, 2))
    assert RatioMap.of(pair_of(before, after).sweep.table()) is None
