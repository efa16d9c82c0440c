"""Which design is recommended for a load and a latency, given what simulations have shown."""

import pytest
from msgspec.structs import replace

from experiments.extras.advice import plan
from experiments.extras.advice.answer import (
    Advice,
    of_designs_alone,
    with_stored_results,
    with_what_ifs,
)
from experiments.extras.advice.design import COSTS
from experiments.extras.advice.design_table import column_meanings
from experiments.extras.advice.what_if import Quantity
from tests.experiments.extras.advice.questions import computed, named, with_p99


@pytest.mark.system
def test_a_simulated_latency_holds_for_another_target_but_not_for_another_load() -> None:
    stored = with_p99(computed(load_rps=5000, p99_ms=20), {"one leader": 15.0})
    assert stored.recommended.name == "one leader"
    stricter = with_stored_results(computed(load_rps=5000, p99_ms=14), stored)
    assert stricter.table.set_index("design").loc["one leader", "verdict"] == "too slow"
    assert stricter.recommended is not stricter.designs[0]
    lighter = with_stored_results(computed(load_rps=4000, p99_ms=14), stored)
    assert lighter.table["p99_ms"].isna().all()


def test_every_column_of_the_tables_has_a_meaning() -> None:
    advice = with_p99(computed(load_rps=5000, p99_ms=20), {"one leader": 15.0})
    meanings = column_meanings(advice.decision)
    assert all(meanings[heading] for table in advice.tables() for heading in table.headings[1:])


def test_a_load_must_also_be_served_after_the_tolerated_crash() -> None:
    """Three CPUs serve 6,000 requests/s of 500 µs each, and two only 4,000."""
    hosts = {"replicas": 3, "cpu_us": 500, "request_bytes": 500, "load_rps": 4500}
    advice = computed(**hosts)
    shared = advice.table.set_index("design").loc["shared dissemination"]
    assert shared["peak_rps"] == pytest.approx(6000, rel=0.03)
    assert shared["degraded_peak_rps"] == pytest.approx(4000, rel=0.03)
    assert advice.recommended is None
    assert {(remedy.quantity, remedy.value) for remedy in advice.remedies} == {
        (Quantity.CORES, 2),
        (Quantity.HOSTS, 5),
    }
    assert computed(**hosts, crashes=0).recommended.name == "shared dissemination"


@pytest.mark.long
def test_a_high_enough_peak_is_not_enough_if_the_load_makes_it_slow() -> None:
    advice = computed(request_bytes=1000, disk="cloud-volume", load_rps=20_000, p99_ms=10)
    assert advice.recommended.name == "one leader"
    advice = with_p99(advice, {design.name: 18.0 for design in advice.designs})
    assert advice.recommended is None
    assert {*advice.table["verdict"]} == {"too slow"}
    assert [remedy.quantity for remedy in advice.remedies] == [Quantity.DISK]


@pytest.mark.sampled(every=4)
@pytest.mark.parametrize(
    ("shared_ms", "recommended"),
    [(3.0, "shared dissemination"), (8.5, None), (9.9, None), (12.0, None)],
)
def test_a_lower_latency_counts_only_beyond_the_error_of_the_model(
    shared_ms: float, recommended: str | None
) -> None:
    advice = computed(load_rps=10_000, p99_ms=10)
    too_slow = {design.name: 11.0 for design in advice.designs}
    advice = with_p99(advice, too_slow | {"shared dissemination": shared_ms})
    assert (advice.recommended and advice.recommended.name) == recommended


@pytest.mark.long
def test_a_built_design_must_clearly_beat_the_best_setting() -> None:
    """Relays double the peak of five replicas, but so do three replicas."""
    advice = computed(request_bytes=1000, cpu_us=12.7, crashes=1, load_rps=54_000)
    assert advice.table.set_index("design")["verdict"]["relays"] == "no clear gain"
    assert advice.recommended.name == "shared dissemination"


@pytest.mark.long
def test_no_hardware_helps_against_distance() -> None:
    advice = computed(regions="aws-2020", load_rps=100, p99_ms=20)
    assert advice.recommended is None
    assert advice.remedies == []


def test_designs_are_tried_in_turn_until_one_passes() -> None:
    advice = computed(load_rps=10_000, p99_ms=10)

    def awaited() -> list[str]:
        return [design.name for design in plan.awaiting_load(advice.question, advice.designs)]

    assert awaited() == ["one leader"]
    advice = with_p99(advice, {"one leader": 20.0})
    assert awaited() == ["relays"]
    advice = with_p99(advice, {"relays": 20.0})
    assert awaited() == ["shared dissemination"]
    advice = with_p99(advice, {"shared dissemination": 2.0})
    assert awaited() == []


def test_a_failed_simulation_is_neither_recommended_nor_complete() -> None:
    advice = with_p99(computed(load_rps=10_000), {"one leader": 2.0})
    costs = dict.fromkeys(COSTS, 1.0)
    advice.designs[:] = [replace(each, is_peak_skipped=True, **costs) for each in advice.designs]
    assert advice
    leader = advice.recommended
    failed = [replace(state, has_failed=True) for state in leader.under_load]
    advice.designs[0] = replace(leader, under_load=failed)
    assert advice.recommended is None
    assert not advice


def with_a_setting_that_gains_too_little(shared_ms: float) -> Advice:
    advice = computed(crashes=1, load_rps=10_000, p99_ms=10)
    p99_ms = {design.name: 20.0 for design in advice.designs}
    p99_ms |= {"one leader": 11.0, "3 replicas": 7.3, "shared dissemination": shared_ms}
    return with_p99(advice, p99_ms)


@pytest.mark.long
def test_a_built_design_must_clearly_beat_a_setting_that_gains_too_little() -> None:
    assert with_a_setting_that_gains_too_little(shared_ms=7.2).recommended is None
    advice = with_a_setting_that_gains_too_little(shared_ms=2.0)
    assert advice.recommended.name == "shared dissemination"
    assert any("keep only 3 replicas" in reason for reason in advice.reasons)


@pytest.mark.system
def test_more_hosts_are_no_fix_if_they_only_slow_the_baseline_down() -> None:
    remedies = with_a_setting_that_gains_too_little(shared_ms=20.0).remedies
    assert (Quantity.LINK, "one leader") in {(each.quantity, each.design) for each in remedies}
    assert "3 replicas" not in {each.design for each in remedies}


@pytest.mark.long
def test_a_setting_that_has_met_the_need_is_offered_if_nothing_is_recommended() -> None:
    hosts = {"replicas": 3, "regions": "a b 100, a c 104, b c 101", "crashes": 0}
    advice = computed(**hosts, load_rps=100, p99_ms=204)
    p99_ms = {design.name: 210.0 for design in advice.designs}
    advice = with_p99(advice, p99_ms | {"one leader": 205.4, "leader in b": 202.4})
    assert (advice.recommended, advice.remedies) == (None, [])
    assert any("move the leader to b" in reason for reason in advice.reasons)


@pytest.mark.long
def test_a_design_that_gives_up_the_order_is_named_if_it_may_be_quick_enough() -> None:
    def answer(**waiver: bool) -> Advice:
        advice = computed(load_rps=10_000, p99_ms=10, **waiver)
        return with_p99(advice, {each.name: 20.0 for each in advice.designs if each.total_order})

    assert any("groups" in reason for reason in answer().reasons)
    strict = answer(one_order=True)
    assert not any("groups" in reason for reason in strict.reasons)
    assert strict.table.set_index("design")["verdict"]["groups"] == "excluded"


def test_the_no_reserve_verdict_needs_no_simulation() -> None:
    assert computed(load_rps=14_500).table["verdict"][0] == "no reserve"


@pytest.mark.long
def test_writes_wait_for_the_disks_even_if_reads_do_not() -> None:
    def least_ms(workload: str) -> float:
        advice = computed(workload=workload, disk="cloud-volume", load_rps=1000)
        return named(advice, "reads at the leader").healthy.least_ms

    assert least_ms("ycsb-a") == pytest.approx(2 * 0.2 + 2)
    assert least_ms("ycsb-c") == pytest.approx(0.2)


def test_an_overloaded_design_is_shown_below_the_load_that_it_misses() -> None:
    """Shared dissemination serves 6,000 requests/s with three hosts, and 4,000 with two."""
    advice = computed(replicas=3, cpu_us=500, request_bytes=500, load_rps=4100)
    shown = plan.further_cases(advice.question, advice.designs, {})
    (case,) = (case for case in shown if case.design == "shared dissemination")
    assert case.settings["arrival_rate_rps"] == pytest.approx(0.7 * 4000, rel=0.03)


def test_an_overload_below_the_peak_is_believed_only_after_a_longer_run() -> None:
    advice = computed(load_rps=10_000)
    first = {case.name: case for case in plan.further_cases(advice.question, advice.designs, {})}
    leader = advice.designs[0]
    overloaded = [replace(state, is_overloaded=True) for state in leader.under_load]
    advice.designs[0] = replace(leader, under_load=overloaded)
    again = {case.name: case for case in plan.further_cases(advice.question, advice.designs, first)}
    assert again == {name: case.lengthened() for name, case in first.items()}
    later = plan.further_cases(advice.question, advice.designs, again)
    assert {case.design for case in later} == {"relays"}


def test_a_run_whose_queues_may_still_grow_is_retried_once_for_longer() -> None:
    advice = computed(load_rps=10_000, p99_ms=100)
    first = {case.name: case for case in plan.further_cases(advice.question, advice.designs, {})}
    advice = with_p99(advice, {"one leader": 40.0})
    again = {case.name: case for case in plan.further_cases(advice.question, advice.designs, first)}
    assert again.keys() == first.keys()
    assert all(
        again[name].settings["duration_s"] > first[name].settings["duration_s"] for name in first
    )
    later = plan.further_cases(advice.question, advice.designs, again)
    assert not any(case.design == "one leader" for case in later)


@pytest.mark.long
def test_an_unfinished_answer_says_nothing_about_better_hardware() -> None:
    question = computed(load_rps=80_000).question
    unfinished = of_designs_alone(question)
    assert unfinished.remedies is None
    assert len(unfinished.reasons) == len(with_what_ifs(unfinished).reasons) - 1
