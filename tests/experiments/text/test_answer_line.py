"""The answer line answers the question that was asked, also if the result is inconclusive."""

import math

import pandas as pd
import pytest

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.analysis.sweep_pair import Side, SweepPair
from experiments.text.headline import WORDS_MAX, count_words, headline_of
from experiments.text.text_table import text_table_of
from tests.support.facts import facts, numbers
from tests.support.sweeps import (
    at_equal_load,
    below_peak,
    context_of,
    missed_peaks,
    speedup_by_hosts,
    sweep_of,
    without_noise,
)

THREE = ["jpaxos", "pigpaxos", "spaxos"]
WITHIN_30_MS = context_of(load="auto", p99_limit_ms=30)


def line_of(runs: pd.DataFrame, context: SweepContext = NO_SUITE) -> str:
    sweep = Sweep(runs, context)
    return headline_of(sweep, sweep.table()).answer


def at_light_load(peaks: pd.DataFrame, **medians_ms: float) -> pd.DataFrame:
    return at_equal_load(peaks, lambda protocol, **_: {100: medians_ms[protocol]})


def flat_near_limit(jpaxos_rps: float) -> pd.DataFrame:
    """Return curves whose p99 stays close to 30 ms, so that the rate within it is uncertain."""

    def medians_ms(protocol: str, **_) -> dict[float, float]:
        met_rps = jpaxos_rps if protocol == "jpaxos" else 250
        return {20: 24.0, met_rps: 24.9, 1.04 * met_rps: 25.1, 280: 26.0}

    return at_equal_load(sweep_of(speedup_by_hosts), medians_ms).assign(p99_interval_share=0.2)


def test_an_inconclusive_ratio_comes_with_both_values_and_its_interval() -> None:
    line = line_of(sweep_of().assign(throughput_rps=[100.0, 120.0]))
    *_, times, own, base, _, low, high = numbers(line)
    assert (times, own, base) == ("1.20", "120", "100")
    assert float(low) < 1 < float(times) < float(high)
    assert "inconclusive" in line


def test_an_inconclusive_downtime_comes_with_both_values() -> None:
    runs = sweep_of().assign(faults="1 kill host leader", unavailability_s=[2.0, 2.4])
    assert numbers(line_of(runs))[:3] == ["1.20", "2.40", "2.00"]


def test_an_inconclusive_rate_within_a_limit_is_the_answer() -> None:
    assert numbers(line_of(flat_near_limit(125), WITHIN_30_MS))[:4] == ["30", "2.0", "250", "125"]


def test_a_baseline_is_answered_by_the_main_measure_although_that_is_inconclusive() -> None:
    before, after = flat_near_limit(125), flat_near_limit(200)
    after["latency_ms_p50"] *= 0.5
    pair = SweepPair(
        Side("before", Sweep(before, WITHIN_30_MS)), Side("after", Sweep(after, WITHIN_30_MS))
    )
    assert {"200", "125"} <= set(numbers(headline_of(pair.sweep, pair.sweep.table()).answer))


def test_an_inconclusive_price_comes_with_both_medians() -> None:
    runs = at_light_load(sweep_of(speedup_by_hosts), jpaxos=10.0, spaxos=12.0)
    line = line_of(runs.assign(median_error_share=0.2))
    assert numbers(line)[:5] == ["2.0", "1.20", "100", "12.0", "10.0"]


def test_one_protocol_with_an_inconclusive_change_has_an_answer() -> None:
    runs = sweep_of(protocol=["raft"], window=[1, 2]).assign(throughput_rps=[100.0, 120.0])
    assert {"1.20", "120", "100"} <= set(numbers(line_of(runs)))


def test_an_inconclusive_change_of_the_downtime_is_a_ratio_like_its_interval() -> None:
    runs = sweep_of(protocol=["raft"], window=[1, 2])
    runs = runs.assign(faults="1 kill host leader", unavailability_s=[2.0, 2.4])
    assert {"1.20", "2.40", "2.00"} <= set(numbers(line_of(runs)))


def test_an_unsustainable_value_stays_out() -> None:
    runs = sweep_of().assign(throughput_rps=[100.0, 120.0], limited_by=["CPU", "lagging follower"])
    assert line_of(runs) == ""


def test_three_rows_name_both_alternatives_with_gain_and_price() -> None:
    peaks = sweep_of(speedup_by_hosts, protocol=THREE)
    runs = at_light_load(peaks, jpaxos=10.0, pigpaxos=5.0, spaxos=15.0)
    gain_and_price = ["S-Paxos", "2.0", "JPaxos", "1.5", "100"]
    assert facts(line_of(runs)) == [*gain_and_price, "PigPaxos", "1.5", "0.50"]
    head = headline_of(Sweep(runs, NO_SUITE), Sweep(runs, NO_SUITE).table())
    shown = [head.title, head.answer, *(tag.text for tag in head.tags)]
    assert count_words(" ".join(shown)) <= WORDS_MAX


def test_three_cases_of_one_protocol_name_both_alternatives() -> None:
    runs = sweep_of(protocol=["raft"], case=["a", "b", "c"]).assign(throughput_rps=[1.0, 2.0, 3.0])
    assert numbers(line_of(without_noise(runs)))[1:] == ["3.0", "2.0"]


def test_an_unsustainable_alternative_is_not_named() -> None:
    runs = sweep_of(speedup_by_hosts, protocol=THREE)
    runs.loc[1, "limited_by"] = "lagging follower"
    assert facts(line_of(without_noise(runs)))[1:] == ["S-Paxos", "2.0", "JPaxos"]


def along_clients(spaxos_rps: list[float]) -> pd.DataFrame:
    """Return a client sweep in which JPaxos always reaches 100 requests/s."""
    runs = sweep_of(clients=[6, 60, 600, 6000]).assign(throughput_rps=[100.0] * 4 + spaxos_rps)
    return without_noise(runs)


@pytest.mark.parametrize(
    ("spaxos_rps", "stated"),
    [
        ([50, 50, 150, 240], ["2.4", "6,000", "60", "600"]),
        ([100, 50, 100, 240], ["2.4", "6,000", "60", "6,000"]),
        ([101, 150, 200, 240], ["2.4", "6,000", "60"]),
        ([200, 50, 50, 50], ["0.50", "6,000", "6", "60"]),
        ([150, 150, 200, 240], ["2.4", "6,000", "1.5", "6"]),
        ([50, 50, 100, 100], ["1.00", "6,000", "0.50", "60"]),
    ],
)
def test_a_client_sweep_leads_with_the_highest_load_and_the_crossover(spaxos_rps, stated) -> None:
    assert numbers(line_of(along_clients(spaxos_rps))) == stated


def test_a_sentence_has_words_in_place_of_marks() -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5])
    lines = [
        line_of(sweep_of().assign(throughput_rps=[100.0, 120.0])),
        line_of(without_noise(sweep_of())),
        line_of(without_noise(missed_peaks(runs, "protocol == 'spaxos'"))),
        line_of(without_noise(runs).assign(leader_changes=[0, 0, 0, 3])),
    ]
    assert all("about" in line or "at least" in line for line in lines)
    assert not set("".join(lines)) & set("?†≈≥≤~")


def unsaturated(**axes) -> pd.DataFrame:
    """Return closed loops in which S-Paxos takes twice as long as JPaxos."""

    def results(protocol: str, clients: int = 100, **_) -> dict[str, float]:
        mean_ms = 20.0 if protocol == "spaxos" else 10.0
        return {"latency_ms_mean": mean_ms, "throughput_rps": 1e3 * clients / mean_ms}

    return without_noise(below_peak(sweep_of(results, **axes), "clients > 0"))


@pytest.mark.parametrize(
    "axes",
    [
        {},
        {"clients": [1, 8, 64]},
        {"replicas": [3, 5], "clients": [1, 8]},
        {"replicas": [3, 5], "window": [1, 2]},
    ],
)
def test_below_saturation_a_closed_loop_compares_latencies(axes) -> None:
    line = line_of(unsaturated(**axes))
    assert "2.0" in numbers(line)
    assert "latency" in line
    assert "throughput" not in line


def test_one_saturated_point_makes_it_a_ratio_of_throughputs() -> None:
    runs = unsaturated(clients=[1, 8, 64])
    runs.loc[2, ["limited_by", "busiest_share"]] = "CPU", 0.99
    assert numbers(line_of(runs))[:2] == ["0.50", "64"]


@pytest.mark.parametrize("is_saturated", [True, False])
def test_a_client_sweep_of_one_protocol_states_its_capacity(*, is_saturated: bool) -> None:
    runs = sweep_of(protocol=["raft"], clients=[6, 60]).assign(throughput_rps=[100.0, 640.0])
    line = line_of(without_noise(below_peak(runs, f"clients <= {6 if is_saturated else 60}")))
    assert facts(line) == ["Raft", "640"]
    assert ("at least" in line) != is_saturated


def test_the_automatic_load_of_one_protocol_states_its_capacity() -> None:
    runs = at_light_load(sweep_of(speedup_by_hosts, protocol=["jpaxos"]), jpaxos=10.0)
    assert facts(line_of(runs)) == ["JPaxos", "300"]


def open_loops(protocols: list[str], capacity_rps: float) -> pd.DataFrame:
    """Return runs at two rates, of which the higher one overloads JPaxos."""

    def results(protocol: str, arrival_rate_rps: float) -> dict:
        if protocol == "jpaxos" and arrival_rate_rps > 250:
            return {"throughput_rps": 237.0, "overloaded": 1.0}
        return {"throughput_rps": arrival_rate_rps + 2, "limited_by": "offered rate"}

    runs = sweep_of(results, protocol=protocols, arrival_rate_rps=[230.0, 275.0])
    return without_noise(runs).assign(capacity_rps=capacity_rps, window_s=60.0)


@pytest.mark.parametrize(
    ("capacity_rps", "stated"), [(250, ["250", "230", "275"]), (math.nan, ["237", "275"])]
)
def test_open_loops_state_the_capacity_and_the_overload(capacity_rps, stated) -> None:
    line = line_of(open_loops(["jpaxos"], capacity_rps))
    assert numbers(line) == stated
    assert ("computed" in line) == (capacity_rps > 0)


def test_a_comparison_of_open_loops_names_the_overloaded_protocol() -> None:
    assert facts(line_of(open_loops(["jpaxos", "spaxos"], 250)))[-2:] == ["JPaxos", "275"]


def on_shared_cores(limited_by: list[str], **axes) -> pd.DataFrame:
    runs = sweep_of(speedup_by_hosts, **axes).assign(limited_by=limited_by, machine_share=0.97)
    return runs.assign(own_node=0.0, link_mbit_s=math.nan, nodes=1)


@pytest.mark.parametrize(
    "runs",
    [
        on_shared_cores(["machine", "machine"]),
        on_shared_cores(["CPU", "machine"]),
        on_shared_cores(["clients", "machine"] * 2, clients=[6, 600]),
        on_shared_cores(["machine"] * 8, replicas=[3, 5], window=[1, 2]),
    ],
)
def test_a_saturated_machine_ranks_no_protocols(runs: pd.DataFrame) -> None:
    table = Sweep(runs, NO_SUITE).table()
    assert "machine" in line_of(runs)
    assert "of JPaxos" not in line_of(runs)
    assert table.against_protocol(table.rows[-1]) is None


def test_hosts_with_a_quota_keep_their_ratio_on_a_busy_machine() -> None:
    runs = on_shared_cores(["CPU", "CPU"]).assign(soft_quota_cores=0.2)
    assert "2.0" in numbers(line_of(runs))


def test_a_saturated_machine_still_shows_the_effect_of_a_setting() -> None:
    runs = on_shared_cores(["machine"] * 2, protocol=["jpaxos"], replicas=[3, 5])
    assert "0.50" in numbers(line_of(runs))
    assert "machine" in line_of(runs)


@pytest.mark.parametrize("protocols", [["jpaxos"], ["jpaxos", "spaxos"]])
def test_runs_with_and_without_a_quota_share_no_ratio(protocols: list[str]) -> None:
    sweep = Sweep(sweep_of(protocol=protocols, soft_quota_cores=[0.0, 0.25]), NO_SUITE)
    table = sweep.table()
    ratios = [table.against_first(row) for row in table.rows]
    assert not any(ratio and ratio.has_number for ratio in ratios)
    assert any("quota" in tag.detail for tag in headline_of(sweep, table).tags)


def test_a_recovery_that_only_some_repeats_have_is_counted() -> None:
    runs = sweep_of(protocol=["raft"], repeat=[0, 1, 2])
    sweep = Sweep(
        runs.assign(faults="1 kill host leader", recovery_s=[1.0, math.nan, 2.0]), NO_SUITE
    )
    table = text_table_of(sweep, sweep.table(), 10)
    cells = dict(zip((each.measure for each in table.columns), table.rows[0].cells, strict=True))
    assert numbers(cells["recovery_s"].text) == ["1", "3"]


@pytest.mark.parametrize("measure", ["latency_ms_p95", "latency_ms_p999"])
def test_a_constant_latency_of_a_random_simulation_is_no_noise(measure: str) -> None:
    def results(protocol: str, **_) -> dict[str, float]:
        latencies = ["latency_ms_p50", "latency_ms_p95", "latency_ms_p99", "latency_ms_p999"]
        return dict.fromkeys(latencies, 75.0 if protocol == "spaxos" else 60.0)

    runs = without_noise(sweep_of(results)).assign(loss_fraction=0.001)
    table = Sweep(runs, NO_SUITE).table(measure=measure)
    assert table.against_protocol(table.rows[1]).verdict.is_clear
