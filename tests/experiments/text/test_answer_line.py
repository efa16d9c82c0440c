"""The answer line answers the question that was asked, also if the result is inconclusive."""

import pandas as pd

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import Side, SweepPair
from experiments.schema import suite_order
from experiments.text.headline import WORDS_MAX, count_words, headline_of
from tests.support.facts import facts, numbers
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, without_noise

THREE = ["jpaxos", "pigpaxos", "spaxos"]


def line_of(runs: pd.DataFrame) -> str:
    sweep = Sweep(runs)
    return headline_of(sweep, sweep.table()).answer


def at_light_load(peaks: pd.DataFrame, **medians_ms: float) -> pd.DataFrame:
    return at_equal_load(peaks, lambda protocol, **_: {100: medians_ms[protocol]})


def flat_near_limit(jpaxos_rps: float) -> pd.DataFrame:
    """Return curves whose p99 stays close to 30 ms, so that the rate within it is uncertain."""

    def medians_ms(protocol: str, **_) -> dict[float, float]:
        met_rps = jpaxos_rps if protocol == "jpaxos" else 250
        return {20: 24.0, met_rps: 24.9, 1.04 * met_rps: 25.1, 280: 26.0}

    runs = at_equal_load(sweep_of(speedup_by_hosts), medians_ms).assign(p99_interval_share=0.2)
    suite_order.remember(runs, {"load": "auto", "p99_limit_ms": 30})
    return runs


def test_an_inconclusive_ratio_comes_with_both_values_and_its_interval() -> None:
    line = line_of(sweep_of().assign(throughput_rps=[100.0, 120.0]))
    *_, times, own, base, _, low, high = numbers(line)
    assert (times, own, base) == ("1.20", "120", "100")
    assert float(low) < 1 < float(times) < float(high)
    assert "?" in line


def test_an_inconclusive_downtime_comes_with_both_values() -> None:
    runs = sweep_of().assign(faults="1 kill host leader", unavailability_s=[2.0, 2.4])
    assert numbers(line_of(runs))[:3] == ["1.20", "2.40", "2.00"]


def test_an_inconclusive_rate_within_a_limit_is_the_answer() -> None:
    assert numbers(line_of(flat_near_limit(125)))[:4] == ["30", "2.0", "250", "125"]


def test_a_baseline_is_answered_by_the_main_measure_although_that_is_inconclusive() -> None:
    before, after = flat_near_limit(125), flat_near_limit(200)
    after["latency_ms_p50"] *= 0.5
    pair = SweepPair(Side("before", Sweep(before)), Side("after", Sweep(after)))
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
    head = headline_of(Sweep(runs), Sweep(runs).table())
    shown = [head.title, head.answer, *(tag.text for tag in head.tags)]
    assert count_words(" ".join(shown)) <= WORDS_MAX


def test_three_cases_of_one_protocol_name_both_alternatives() -> None:
    runs = sweep_of(protocol=["raft"], case=["a", "b", "c"]).assign(throughput_rps=[1.0, 2.0, 3.0])
    assert numbers(line_of(without_noise(runs)))[1:] == ["3.0", "2.0"]


def test_an_unsustainable_alternative_is_not_named() -> None:
    runs = sweep_of(speedup_by_hosts, protocol=THREE)
    runs.loc[1, "limited_by"] = "lagging follower"
    assert facts(line_of(without_noise(runs)))[1:] == ["S-Paxos", "2.0", "JPaxos"]
