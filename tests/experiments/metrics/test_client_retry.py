"""Failover downtime is split into the protocol's part and the client's part."""

import math
from typing import Any

import pytest

from actors.protocols.clients.retry_timeouts import CHECKS_PER_TIMEOUT
from tests.properties.drawn import row
from tests.support.simulated import point

DELAY_S = 0.002

LOAD = {
    "network_delay_ms": 1e3 * DELAY_S,
    "clients": 2,
    "suspect_timeout_ms": 500,
    "warmup_s": 0.5,
    "duration_s": 2,
}


def run_with(fault: str, **settings: Any) -> dict[str, Any]:
    return row(point(**LOAD | settings, faults=f"0.5 {fault}"))


def assert_parts_add_up(run: dict[str, Any]) -> None:
    """Allow for a few messages until the reply, and for the histogram bucket width."""
    parts_s = run["leaderless_s"] + run["retry_wait_s"]
    assert run["unavailability_s"] == pytest.approx(parts_s, abs=8 * DELAY_S + 0.02 * parts_s)


@pytest.mark.system
@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("protocol", "timeout_ms"), [("jpaxos", 2000), ("jpaxos", 1000), ("raft", 2000)]
)
def test_after_a_crash_clients_wait_for_their_next_timer(protocol: str, timeout_ms: int) -> None:
    run = run_with("kill host leader", protocol=protocol, client_timeout_ms=timeout_ms)
    interval_s = timeout_ms / 1e3 / CHECKS_PER_TIMEOUT
    # The fault strikes 1 s after the clients start, when their timer has just expired.
    until_timer_s = -run["leaderless_s"] % interval_s
    # A redirect may follow, and one client asks before the others do.
    assert until_timer_s - 1e-6 <= run["retry_wait_s"] <= until_timer_s + 8 * DELAY_S
    assert_parts_add_up(run)


@pytest.mark.long
def test_after_a_pause_clients_wait_for_their_whole_timeout() -> None:
    run = run_with("pause host leader", protocol="jpaxos", client_timeout_ms=1000)
    assert 1.0 <= run["leaderless_s"] + run["retry_wait_s"] <= 1.25 + 8 * DELAY_S
    assert_parts_add_up(run)


@pytest.mark.long
def test_clients_that_have_moved_to_another_host_before_the_election_add_nothing() -> None:
    run = run_with("kill host leader", protocol="spaxos")
    assert run["retry_wait_s"] == 0
    assert_parts_add_up(run)


@pytest.mark.system
@pytest.mark.sampled(every=3, first=1)
@pytest.mark.parametrize(
    ("fault", "settings"),
    [
        ("kill host follower", {"protocol": "jpaxos"}),
        ("kill host 0", {"protocol": "mencius"}),
        ("pause host leader", {"protocol": "jpaxos", "client_timeout_ms": 8000}),
    ],
)
def test_downtime_is_not_split_without_a_failover_or_if_the_run_ends_first(
    fault: str, settings: dict[str, Any]
) -> None:
    assert math.isnan(run_with(fault, **settings)["retry_wait_s"])
