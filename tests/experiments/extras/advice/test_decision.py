"""The decision record, and the tables and sentences derived from it."""

import io
import re
from typing import Any

import pytest
from msgspec.structs import replace

from experiments.cli.advise import show
from experiments.extras.advice import design_table, recommendation, sentences
from experiments.extras.advice.answer import Advice, of_designs_alone
from experiments.extras.advice.assessment import Reservation
from experiments.extras.advice.conclusions import Nearness, NoneIsEnough, Recommended, TooFewHosts
from experiments.extras.advice.model_error import errors_of_peaks, peak_errors
from experiments.extras.advice.need import NeedVerdict
from experiments.extras.advice.question import Question
from experiments.model.model_errors import Situation, built_in_validation
from experiments.terminal import Terminal
from tests.experiments.extras.advice.questions import FIVE, named, with_p99

SPAN = re.compile(r"[+-]\d+%(?: to [+-]\d+%)?")
CALIBRATED = (
    "mine: error_percent=4 egress_mbit_s=1000 ingress_mbit_s=1000 network_delay_ms=0.1 "
    "cpu_us_per_client_request=50"
)
CPU_BOUND = {"link_mbit_s": None, "request_bytes": 100}


def answer(**given: Any) -> Advice:
    return of_designs_alone(Question.of(FIVE | given, {}))


def test_the_text_follows_the_decision_record_and_not_the_rules() -> None:
    advice = answer(load_rps=20_000, cpu_us=10)
    decision = advice.decision
    assert isinstance(decision.conclusion, Recommended)
    assert decision.recommended is recommendation.recommend(advice.question, advice.designs)
    other = decision.assessments[3]
    assert other.design.name not in advice.sentence
    overruled = decision._replace(conclusion=decision.conclusion._replace(chosen=other))
    assert other.design.name in sentences.headline(overruled)


def test_too_few_hosts_leave_nothing_to_explain() -> None:
    advice = answer(crashes=3)
    assert advice.decision.conclusion == TooFewHosts(needed_hosts=7)
    assert advice.details == []


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    ("given", "of_peak", "of_latency"),
    [
        ({}, Situation.LINK, Situation.LAN),
        ({"regions": "aws-2020"}, Situation.LINK, Situation.DISTANCE),
        ({"load_rps": 10_000}, Situation.LINK, Situation.QUEUE),
        ({"load_rps": 9_000_000}, Situation.LINK, None),
        ({"load_rps": 1000, "disk": "cloud-volume"}, Situation.LINK, Situation.DISK),
        ({"link_mbit_s": 10, "request_bytes": 100}, Situation.SMALL_REQUESTS, Situation.LAN),
        (CPU_BOUND | {"load_rps": 100}, None, Situation.LAN),
        (CPU_BOUND | {"load_rps": 40_000}, None, None),
        (CPU_BOUND | {"load_rps": 100, "profile": "java17"}, None, Situation.LAN),
        (CPU_BOUND | {"load_rps": 100, "profile": CALIBRATED}, Situation.CPU, Situation.LAN),
        (CPU_BOUND | {"load_rps": 100, "profile": CALIBRATED, "cpu_us": 90}, None, Situation.LAN),
        (CPU_BOUND | {"profile": CALIBRATED}, None, Situation.LAN),
    ],
)
def test_only_the_errors_of_a_situation_like_the_users_are_stated(
    given: dict[str, Any], of_peak: Situation | None, of_latency: Situation | None
) -> None:
    advice = answer(**given)
    accuracy = advice.decision.accuracy
    assert (accuracy.peak and accuracy.peak.situation) == of_peak
    assert (accuracy.latency and accuracy.latency.situation) == of_latency
    scorecard = built_in_validation()
    spans = []
    if of_peak:
        spans.append(scorecard.peak_errors()[of_peak].span)
    if of_latency:
        spans.append(scorecard.latency_errors(accuracy.statistic)[of_latency].span)
    assert SPAN.findall(repr(advice)) == SPAN.findall(" ".join(spans))


def test_other_links_keep_the_calibration_of_the_cpu_but_not_its_error() -> None:
    given = CPU_BOUND | {"load_rps": 100, "profile": CALIBRATED}
    assert answer(**given).decision.accuracy.calibrated_percent == 4
    faster = answer(**given | {"link_mbit_s": 10_000}).decision.accuracy
    assert (faster.calibrated_percent, faster.lacks_cpu_calibration) == (None, False)


def test_peaks_that_real_cpus_have_missed_are_marked_whatever_is_recommended() -> None:
    advice = answer(request_bytes=100, one_order=True)
    marked = [row.design.name for row in advice.decision.assessments if row.is_peak_overestimated]
    assert marked == ["relays", "rotating owners"]
    assert any(all(name in remark for name in marked) for remark in advice.remarks)


def test_a_post_hoc_miss_is_not_stated_but_still_sets_the_margin() -> None:
    advice = answer(request_bytes=100, one_order=True)
    assert Situation.ROTATING_OWNERS not in errors_of_peaks()
    margin = peak_errors(named(advice, "rotating owners")).highest
    assert margin > errors_of_peaks()[Situation.CPU].highest


def test_the_highest_peak_is_named_even_if_one_leader_is_about_as_near() -> None:
    advice = answer(link_mbit_s=10_000, disk="cloud-volume", load_rps=500_000, crashes=0)
    relays = advice.designs.index(named(advice, "relays"))
    higher_rps = 1.02 * max(each.peak_rps for each in advice.designs if each.total_order)
    advice.designs[relays] = replace(advice.designs[relays], computed_rps=higher_rps)
    conclusion = advice.decision.conclusion
    assert isinstance(conclusion, NoneIsEnough)
    assert conclusion.nearest.design.name != "relays"
    assert conclusion.highest.design.name == "relays"
    shortfall = advice.reasons[0]
    assert shortfall.index("relays") < shortfall.index(conclusion.nearest.design.name)


@pytest.mark.long
def test_if_the_load_is_served_latency_picks_the_nearest_design() -> None:
    advice = answer(load_rps=10_000, p99_ms=10)
    advice = with_p99(advice, {each.name: 20.0 for each in advice.designs} | {"relays": 19.0})
    conclusion = advice.decision.conclusion
    assert (conclusion.nearest.design.name, conclusion.nearness) == ("relays", Nearness.LATENCY)


def test_hosts_down_are_counted_in_the_heading_and_in_rows_that_differ() -> None:
    *_, under_load = answer(load_rps=10_000).tables()
    (column,) = (at for at, heading in enumerate(under_load.headings) if "2 hosts" in heading)
    assert [row[0] for row in under_load.rows if "(1 " in row[column]] == ["groups of three"]


def test_every_verdict_has_a_meaning() -> None:
    assert design_table.MEANINGS.keys() == {*NeedVerdict, *Reservation}


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("crashes", [None, 1])
def test_no_row_wraps_in_a_terminal_of_80_columns(crashes: int | None) -> None:
    advice = answer(load_rps=20_000, p99_ms=10, crashes=crashes)
    costs = {"latency_ms": 0.512, "leader_wait_s": 1.1, "follower_wait_s": 0.99}
    advice.designs[:] = [replace(design, **costs) for design in advice.designs]
    advice = with_p99(advice, {design.name: 12.5 for design in advice.designs[:3]})
    output = io.StringIO()
    show(advice, Terminal(file=output, width=80))
    printed = [line.split() for line in output.getvalue().splitlines()]
    for table in advice.tables():
        assert all(" ".join(row).split() in printed for row in table.rows)
