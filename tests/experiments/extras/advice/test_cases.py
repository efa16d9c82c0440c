"""A run under load measures the steady latency of a design that can serve that load."""

import pytest

from experiments.extras.advice import cases
from experiments.extras.advice.answer import Advice
from experiments.extras.advice.design import Design, UnderLoad
from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from tests.experiments.extras.advice.questions import computed, named


def p99_ms(advice: Advice, design: Design, state: UnderLoad) -> float:
    question = advice.question
    config = question.config(cases.load_case(question, design, state, question.load_rps))
    return run_metrics(config, simulate(config).tables)["latency_ms_p99"]


def p99_ms_of_one_leader(advice: Advice) -> float:
    leader = advice.designs[0]
    return p99_ms(advice, leader, leader.healthy)


@pytest.mark.long
def test_loading_the_store_does_not_count_as_latency() -> None:
    """One record takes 1.1 ms to reach four followers, and loading the store takes 0.2 s."""
    advice = computed(link_mbit_s=200, workload="ycsb-a", request_bytes=7000, load_rps=3500)
    assert p99_ms_of_one_leader(advice) < 20


@pytest.mark.system
def test_requests_do_not_wait_for_a_small_window() -> None:
    """Two round trips take 8 ms. Waiting for a window could take a third one."""
    advice = computed(request_bytes=1000, delay_ms=2, load_rps=20_000)
    assert advice.designs[0].window < 20_000 * 0.004
    assert p99_ms_of_one_leader(advice) < 10


@pytest.mark.long
def test_distant_relays_carry_the_load_while_hosts_are_down() -> None:
    """The leader's uplink would be saturated if it sent each request twice, and some again."""
    hosts = {"regions": "aws-2020", "link_mbit_s": 200, "request_bytes": 32_000}
    advice = computed(**hosts, load_rps=320)
    relays = named(advice, "relays")
    assert p99_ms(advice, relays, relays.degraded) < 3 * relays.degraded.least_ms


@pytest.mark.long
def test_relays_do_not_wait_for_their_window_at_a_third_of_their_peak() -> None:
    """Three round trips take 18 ms."""
    advice = computed(link_mbit_s=50, request_bytes=1500, delay_ms=3, load_rps=1400)
    relays = named(advice, "relays")
    assert p99_ms(advice, relays, relays.healthy) < 2 * 18
