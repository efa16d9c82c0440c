"""A sweep is answered in one of a closed list of forms, or not at all."""

from collections.abc import Sequence
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.comparison_table.answer_form import (
    Cost,
    Enough,
    Form,
    Lead,
    Speedup,
    answer,
)
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.headline import headline_of
from tests.support.facts import facts
from tests.support.sweeps import (
    analysed,
    below_peak,
    missed_peaks,
    speedup_by_hosts,
    sweep_of,
    without_noise,
)

WINDOWS = [1, 2, 4, 8]


def form_of(sweep: Sweep) -> Form | None:
    found = answer(sweep.table())
    return found.form if found else None


def along_windows(**rates: Sequence[float]) -> Form | None:
    def results(protocol: str, window: int) -> dict[str, Any]:
        return {"throughput_rps": float(rates[protocol][WINDOWS.index(window)])}

    return form_of(analysed(results, protocol=list(rates), window=WINDOWS))


def test_a_speedup_is_stated_at_both_ends_of_the_subject() -> None:
    form = form_of(analysed(speedup_by_hosts, replicas=[3, 5, 7]))
    assert isinstance(form, Speedup)
    assert [(row.settings["replicas"], ratio.times.value) for row, ratio in form.ends] == [
        (3, 2.0),
        (7, 6.0),
    ]


def test_an_inconclusive_end_stays_in_the_range() -> None:
    runs = missed_peaks(sweep_of(speedup_by_hosts, replicas=[3, 5]), "replicas == 5")
    form = form_of(Sweep(without_noise(runs), NO_SUITE))
    assert isinstance(form, Speedup)
    assert [row.settings["replicas"] for row, _ in form.ends] == [3, 5]


@pytest.mark.parametrize(
    ("spaxos", "until", "since"),
    [
        ([200, 150, 100, 100], ("spaxos", 2), (None, 4)),
        ([200, 100, 50, 50], ("spaxos", 1), ("jpaxos", 4)),
        ([100, 100, 100, 300], None, ("spaxos", 8)),
    ],
)
def test_a_lead_that_changes_is_stated_with_the_values_on_both_sides(
    spaxos: list[float], until: tuple[str, int] | None, since: tuple[str | None, int]
) -> None:
    form = along_windows(jpaxos=[100] * 4, spaxos=spaxos)
    assert isinstance(form, Lead)
    assert (form.until and (form.until.protocol, form.until.settings["window"])) == until
    leader = form.since.protocol if form.has_leader_since else None
    assert (leader, form.since.settings["window"]) == since


def test_the_start_of_a_plateau_is_enough() -> None:
    form = along_windows(jpaxos=[100, 300, 310, 305])
    assert isinstance(form, Enough)
    assert form.row.settings == {"window": 2}


@pytest.mark.parametrize("rates", [[100, 200, 300, 400], [100, 300, 310, 150]])
def test_nothing_is_enough_without_a_plateau_to_the_end(rates: list[float]) -> None:
    assert isinstance(along_windows(jpaxos=rates), Cost)


@pytest.mark.system
def test_a_case_that_leaves_the_throughput_alone_costs_latency() -> None:
    def results(case: str, **_: Any) -> dict[str, Any]:
        return {"latency_ms_p50": {"a": 1.0, "b": 2.5}[case]}

    runs = without_noise(sweep_of(results, case=["a", "b"]))
    assert isinstance(form_of(Sweep(runs, NO_SUITE)), Speedup), (
        "under saturation, latency is queueing time"
    )
    form = form_of(Sweep(below_peak(runs, "clients > 0"), NO_SUITE))
    assert isinstance(form, Cost)
    assert [ratio.difference for _, ratio in form.changes] == [1.5, 1.5]


def test_ends_that_agree_do_not_hide_a_reversal_between_them() -> None:
    assert not isinstance(
        along_windows(jpaxos=[100] * 4, spaxos=[200, 50, 50, 200]), Speedup | Lead
    )


@pytest.mark.parametrize(("gain_of_large", "has_answer"), [(3.0, True), (0.5, False)])
def test_a_second_setting_must_not_contradict_the_answer(
    gain_of_large: float, has_answer: bool
) -> None:
    def results(protocol: str, request_bytes: int, **_: Any) -> dict[str, Any]:
        gain = gain_of_large if request_bytes == 200 else 2.0
        return {"throughput_rps": 100 * (gain if protocol == "spaxos" else 1.0)}

    table = analysed(results, replicas=[3, 5], request_bytes=[100, 200]).table("replicas")
    found = answer(table)
    assert (found and found.section) == ({"request_bytes": 100} if has_answer else None)


def test_three_varied_settings_have_no_answer() -> None:
    axes = {"replicas": [3, 5], "window": [1, 2], "request_bytes": [1, 2]}
    assert form_of(analysed(speedup_by_hosts, **axes)) is None


def test_if_protocols_tie_the_answer_is_the_effect_of_the_subject() -> None:
    assert isinstance(along_windows(jpaxos=[100, 200, 300, 400], raft=[100, 200, 300, 400]), Cost)
    assert isinstance(along_windows(jpaxos=[100] * 4, raft=[100] * 4), Speedup)


def test_a_protocol_that_ties_does_not_hide_one_that_is_behind() -> None:
    form = along_windows(jpaxos=[100] * 4, raft=[50] * 4, spaxos=[101] * 4)
    assert isinstance(form, Speedup)
    assert {row.protocol for row, _ in form.ends} == {"raft"}


def test_no_value_is_named_best_while_another_is_below_its_peak() -> None:
    runs = sweep_of(protocol=["raft"], case=["a", "b", "c"]).assign(throughput_rps=[1.0, 2.0, 3.0])
    assert isinstance(form_of(Sweep(without_noise(runs), NO_SUITE)), Cost)
    assert form_of(Sweep(without_noise(missed_peaks(runs, "case == 'b'")), NO_SUITE)) is None


def test_a_change_that_may_be_noise_does_not_hide_a_clear_one() -> None:
    form = form_of(
        Sweep(sweep_of(case=["a", "b"]).assign(throughput_rps=[9.0, 7.0, 9.0, 3.0]), NO_SUITE)
    )
    assert isinstance(form, Cost)
    assert [ratio.verdict.name for _, ratio in form.changes] == ["INCONCLUSIVE", "WORSE"]


@pytest.mark.parametrize(("spread", "is_enough"), [(0.0, True), (80.0, False)])
def test_a_plateau_has_no_start_if_its_first_point_is_noisy(
    spread: float, *, is_enough: bool
) -> None:
    runs = sweep_of(protocol=["raft"], window=WINDOWS).drop_duplicates("window")
    repeats = [
        runs.assign(
            repeat=repeat,
            run_id=runs["run_id"] + str(repeat),
            throughput_rps=[100.0, 300.0 + (repeat - 1) * spread, 310.0, 305.0],
        )
        for repeat in range(3)
    ]
    form = form_of(Sweep(pd.concat(repeats, ignore_index=True), NO_SUITE))
    assert isinstance(form, Enough) == is_enough


def test_nothing_is_enough_if_larger_values_are_below_their_peaks() -> None:
    runs = sweep_of(protocol=["raft"], window=WINDOWS).assign(throughput_rps=[1.0, 5.0, 5.0, 5.0])
    assert not isinstance(
        form_of(Sweep(without_noise(below_peak(runs, "window > 2")), NO_SUITE)), Enough
    )


@pytest.mark.parametrize(("busy_ms", "load"), [(3.0, 100.0), (400.0, None)])
def test_a_latency_is_stated_with_its_load_if_the_other_loads_agree(
    busy_ms: float, load: float | None
) -> None:
    def results(protocol: str, arrival_rate_rps: float, **_: Any) -> dict[str, Any]:
        of_jpaxos = 2.0 if arrival_rate_rps == 100 else busy_ms
        p99_ms = of_jpaxos if protocol == "jpaxos" else 8.0
        return {"latency_ms_p99": p99_ms, "throughput_rps": arrival_rate_rps}

    found = answer(analysed(results, replicas=[3, 5], arrival_rate_rps=[100.0, 200.0]).table())
    assert (found and found.section["arrival_rate_rps"]) == load


def test_an_unsustainable_protocol_does_not_hide_the_cost_for_another() -> None:
    runs = sweep_of(slow_hosts=["", "leader cpu 50%"]).assign(
        throughput_rps=[100.0, 50.0, 300.0, 280.0], limited_by=[*["CPU"] * 3, "lagging follower"]
    )
    sweep = Sweep(without_noise(runs), NO_SUITE)
    assert facts(headline_of(sweep, sweep.table()).answer) == ["100", "50%", "0.50", "JPaxos"]


def test_a_point_without_a_reply_has_no_ratio_and_no_answer() -> None:
    runs = sweep_of(protocol=["raft"], window=[1, 2]).assign(throughput_rps=[100.0, 0.0])
    sweep = Sweep(without_noise(runs), NO_SUITE)
    assert sweep.table().against_first(sweep.table().rows[1]) is None
    assert form_of(sweep) is None
    assert "no-replies" in set(sweep.warnings["rule"])
