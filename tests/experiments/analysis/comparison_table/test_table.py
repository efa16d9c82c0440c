"""The comparison table has two ratios for each row, and each caveat is a mark at its number."""

import math
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.estimates.cell import WARNED
from experiments.analysis.estimates.estimate import AT_LEAST, AT_MOST
from experiments.analysis.estimates.ratio import INCONCLUSIVE, TIE
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.schema.suite_order import SuiteOrder
from experiments.suite import Suite
from tests.support.results.folders import write_results
from tests.support.sweeps import below_peak, missed_peaks, speedup_by_hosts, sweep_of, without_noise

NAN = pytest.approx(math.nan, nan_ok=True)


def table_of(runs: pd.DataFrame, *, by_load: bool = False) -> pd.DataFrame:
    return as_frame(Sweep(without_noise(runs), NO_SUITE).table(), by_load=by_load)


def test_a_row_is_compared_with_the_first_protocol_and_the_first_value() -> None:
    table = table_of(sweep_of(speedup_by_hosts, replicas=[5, 3]))
    assert table[["replicas", "protocol", "vs_protocol", "vs_first"]].to_numpy().tolist() == [
        [3, "jpaxos", NAN, NAN],
        [3, "spaxos", 2.0, NAN],
        [5, "jpaxos", NAN, 0.5],
        [5, "spaxos", 4.0, 1.0],
    ]
    assert list(table["vs_first_direction"]) == ["", "", "worse", "tie"]
    assert list(table["vs_first_marks"]) == ["", "", "", TIE]


@pytest.mark.system
def test_protocols_and_cases_have_the_order_of_their_suite(tmp_path: Path) -> None:
    cases: dict[str, Any] = {"memory": {}, "ssd": {}, "cloud": {}}
    suite = Suite(name="synthetic", cases=cases, axes={"protocol": ["spaxos", "jpaxos"]})
    write_results(tmp_path, sweep_of(speedup_by_hosts, case=sorted(cases)), suite)
    table = as_frame(Sweep.read(tmp_path).table())
    assert list(table["case"][::2]) == list(cases)
    assert list(table["vs_protocol"][:2]) == [NAN, 0.5]


def test_the_cases_of_several_folders_keep_the_order_of_their_suites() -> None:
    listed = ["ssd", "cloud"], ["memory", "disk"]
    order = SuiteOrder.joined(
        LastSuite.of({"cases": {case: {} for case in cases}}).order for cases in listed
    )
    ordered = order.sort(pd.DataFrame({"case": ["cloud", "ssd", "disk", "memory"]}), ["case"])
    assert list(ordered["case"]) == ["ssd", "cloud", "memory", "disk"]


@pytest.mark.system
def test_a_folded_row_has_the_highest_throughput_and_the_latency_at_the_lowest_load() -> None:
    def results(clients: int, **_: Any) -> dict[str, Any]:
        return {
            "throughput_rps": {1: 50.0, 10: 400.0, 100: 300.0}[clients],
            "latency_ms_p50": clients,
        }

    runs = sweep_of(results, window=[1, 2], clients=[1, 10, 100])
    shown = ["throughput_rps", "clients", "latency_ms_p50", "latency_at_clients"]
    assert table_of(runs)[shown].to_numpy().tolist() == [[400, 10, 1, 1]] * 4
    assert len(table_of(runs, by_load=True)) == len(runs)


@pytest.mark.parametrize(
    ("without_peak", "marks", "direction"),
    [
        ("protocol == 'spaxos'", AT_LEAST, "better"),
        ("protocol == 'jpaxos'", AT_MOST, "open"),
        ("clients > 0", INCONCLUSIVE, "open"),
    ],
)
def test_a_throughput_below_the_peak_makes_its_ratio_a_bound(
    without_peak: str, marks: str, direction: str
) -> None:
    runs = missed_peaks(sweep_of(speedup_by_hosts), without_peak)
    table = table_of(runs)
    assert list(table["throughput_rps_marks"] == AT_LEAST) == list(runs.eval(without_peak))
    assert table.loc[1, ["vs_protocol_marks", "vs_protocol_direction"]].tolist() == [
        marks,
        direction,
    ]


@pytest.mark.parametrize(("lower_load_limit", "gain"), [("CPU", 4.0), ("clients", 3.0)])
def test_a_throughput_above_the_capacity_gives_way_to_another_peak(
    lower_load_limit: str, gain: float
) -> None:
    def results(protocol: str, clients: int, **_: Any) -> dict[str, Any]:
        if protocol == "spaxos":
            return {"throughput_rps": 600.0, "capacity_rps": 620.0}
        if clients == 100:
            return {"throughput_rps": 200.0, "capacity_rps": 155.0}
        return {"throughput_rps": 150.0, "capacity_rps": 155.0, "limited_by": lower_load_limit}

    assert table_of(sweep_of(results, window=[1, 2], clients=[10, 100]))["vs_protocol"][1] == gain


@pytest.mark.system
@pytest.mark.parametrize(("times", "direction"), [(1.2, "open"), (2.0, "better")])
def test_one_noisy_run_each_shows_only_a_large_speedup(times: float, direction: str) -> None:
    runs = sweep_of().assign(throughput_rps=[1000.0, 1000.0 * times])
    assert as_frame(Sweep(runs, NO_SUITE).table())["vs_protocol_direction"][1] == direction
    assert table_of(runs)["vs_protocol_direction"][1] == "better", "a simulation has no noise"


def test_a_warning_marks_the_numbers_that_it_concerns_and_their_ratios() -> None:
    table = table_of(sweep_of(speedup_by_hosts).assign(warmup_s=[0.0, 2.0]))
    assert list(table["warnings"]) == ["no-warmup", ""]
    assert list(table["throughput_rps_marks"]) == [WARNED, ""]
    assert table["vs_protocol_marks"][1] == WARNED


def test_a_short_tail_marks_the_p99_and_not_the_median() -> None:
    table = table_of(sweep_of(speedup_by_hosts).assign(completed=300.0))
    assert (table["latency_ms_p99_marks"][0], table["latency_ms_p50_marks"][0]) == (WARNED, "")


def test_an_overloaded_system_loses_although_its_latency_has_no_ratio() -> None:
    runs = sweep_of(arrival_rate_rps=[900.0]).assign(
        overloaded=[1.0, 0.0], latency_ms_p99=[math.nan, 5.0]
    )
    assert table_of(runs).loc[1, ["vs_protocol", "vs_protocol_direction"]].tolist() == [
        NAN,
        "better",
    ]


def test_protocols_are_compared_only_with_equal_settings() -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5, 7]).query(
        "protocol == 'spaxos' or replicas > 3"
    )
    table = table_of(runs).query("protocol == 'spaxos'")
    assert list(table["vs_protocol"]) == [NAN, 4.0, 6.0]


def test_a_simulated_case_is_not_compared_with_one_on_ray() -> None:
    runs = sweep_of(speedup_by_hosts, case=["a", "b"]).assign(backend=["ray", "simulation"] * 2)
    assert as_frame(Sweep(runs, NO_SUITE).table())["vs_first"].isna().all()


def test_the_light_load_of_an_unfinished_curve_is_no_peak() -> None:
    runs = below_peak(sweep_of(speedup_by_hosts, replicas=[3, 5], clients=[1, 100]), "clients == 1")
    table = table_of(runs.query("protocol == 'spaxos' or clients == 1"))
    assert set(table["vs_protocol_marks"][1::2]) == {AT_MOST}


@pytest.mark.parametrize("axes", [{}, {"replicas": [3, 5]}, {"clients": [10, 100]}])
def test_a_throughput_at_a_chosen_load_is_exact(axes: dict[str, Any]) -> None:
    table = table_of(below_peak(sweep_of(speedup_by_hosts, **axes), "clients > 0"))
    assert {*table["throughput_rps_marks"], *table["vs_protocol_marks"]} == {""}
    assert set(table["limited_by"]) == {"clients"}
    assert set(table["vs_protocol_direction"][1::2]) == {"better"}


def test_an_overloaded_row_says_so_without_a_latency() -> None:
    runs = sweep_of(arrival_rate_rps=[900.0])
    table = table_of(runs.assign(overloaded=[1.0, 0.0], throughput_rps=[500.0, 900.0]))
    shown = table[["overloaded", "warnings", "latency_ms_p99_marks"]].to_numpy().tolist()
    assert shown == [[True, "offered-rate-missed", WARNED], [False, "", ""]]
