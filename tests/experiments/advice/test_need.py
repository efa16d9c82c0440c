"""Which design is recommended for a load and a latency, given what simulations have shown."""

import pytest
from msgspec.structs import replace

from experiments.advice import plan
from experiments.advice.answer import Advice
from experiments.advice.what_if import Quantity
from tests.experiments.advice.questions import computed, named, with_p99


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


def test_a_high_enough_peak_is_not_enough_if_the_load_makes_it_slow() -> None:
    advice = computed(request_bytes=1000, disk="cloud-volume", load_rps=20_000, p99_ms=10)
    assert advice.recommended.name == "one leader"
    advice = with_p99(advice, {design.name: 18.0 for design in advice.designs})
    assert advice.recommended is None
    assert {*advice.table["verdict"]} == {"too slow"}
    assert [remedy.quantity for remedy in advice.remedies] == [Quantity.DISK]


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


def test_a_built_design_must_clearly_beat_the_best_setting() -> None:
    """Relays double the peak of five replicas, but so do three replicas."""
    advice = computed(request_bytes=1000, cpu_us=12.7, crashes=1, load_rps=54_000)
    assert advice.table.set_index("design")["verdict"]["relays"] == "no clear gain"
    assert advice.recommended.name == "shared dissemination"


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
    advice = computed(load_rps=10_000)
    leader = named(advice, "one leader")
    failed = [replace(state, has_failed=True) for state in leader.under_load]
    advice.designs[0] = replace(leader, under_load=failed)
    assert advice.recommended is not advice.designs[0]
    assert not advice


def test_a_run_whose_queues_may_still_grow_is_repeated_once_for_longer() -> None:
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


def test_an_unfinished_answer_says_nothing_about_better_hardware() -> None:
    question = computed(load_rps=80_000).question
    unfinished = Advice.of_designs_alone(question)
    assert unfinished.remedies is None
    assert len(unfinished.reasons) == len(unfinished.with_what_ifs().reasons) - 1
