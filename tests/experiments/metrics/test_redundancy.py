"""A run says when its replicas had caught up after a fault, or which one never did."""

import math
from typing import Any

import pandas as pd
import pytest

from actors.protocols.registry import replicated_protocols
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.suite.run_config import BIN_S
from tests.benchmarks import catch_up
from tests.properties.drawn import row
from tests.support.simulated import point

pytestmark = pytest.mark.system

LOAD = {"protocol": "raft", "network_delay_ms": 10, "clients": 3, "warmup_s": 0.5, "duration_s": 4}
NEAR_HOSTS = {
    "profile": "tcp-100mbit",
    "network_delay_ms": 0.05,
    "crash_model": "full",
    "request_bytes": 10_000,
    "arrival_rate_rps": 350,
    "arrival_tick_ms": 5,
    "clients": 1000,
    "duration_s": 11,
}
SATURATED_HOSTS = {
    "profile": "tcp-10mbit",
    "network_delay_ms": 0.1,
    "crash_model": "full",
    "request_bytes": 5000,
    "clients": 30,
    "window": 4,
    "dissemination_window": 4,
    "duration_s": 8,
}


def run_with(faults: str, **settings: Any) -> dict[str, Any]:
    provenance = {"commit": "", "paxoscope_version": "0", "ray_version": "0"}
    return provenance | row(point(**LOAD | settings, faults=faults))


def warnings(run: dict[str, Any], rule: str = "replica-behind") -> list[str]:
    found = check_results(pd.DataFrame([run]), NO_SUITE)
    return list(found.loc[found["rule"] == rule, "words"])


@pytest.mark.sampled(every=7)
@pytest.mark.parametrize("protocol", replicated_protocols())
def test_the_time_counts_from_the_heal(protocol: str) -> None:
    run = run_with("0.5 cut host 2; +1.5 heal", protocol=protocol)
    assert 0 < run["catch_up_s"] < 1
    assert warnings(run) == []


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("crash_model", ["epoch", "full"])
def test_a_restarted_replica_counts_its_batches_anew(crash_model: str) -> None:
    faults = "1 kill host 2; +1.5 restart it"
    run = run_with(faults, protocol="jpaxos", crash_model=crash_model)
    assert 0 < run["catch_up_s"] < 1
    assert warnings(run) == []


def test_a_warning_names_the_replica_that_stays_behind() -> None:
    run = run_with("0.5 cut host 2")
    (warning,) = warnings(run)
    assert math.isnan(run["catch_up_s"])
    assert "replica 2" in warning


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(("verb", "behind"), [("kill", ""), ("pause", "replica 2")])
def test_a_replica_that_stays_down_leaves_the_time_unknown(verb: str, behind: str) -> None:
    run = run_with(f"0.5 {verb} host 2")
    assert math.isnan(run["catch_up_s"])
    assert run["replicas_behind"] == behind, "a paused replica is alive"
    assert len(warnings(run)) == bool(behind)


def test_nothing_is_measured_without_faults() -> None:
    run = run_with("", duration_s=0.5)
    assert math.isnan(run["catch_up_s"])
    assert warnings(run) == []


@pytest.mark.sampled(every=8, first=6)
@pytest.mark.parametrize("needs_snapshot", [True, False])
@pytest.mark.parametrize("protocol", ["raft", "jpaxos", "spaxos", "mencius"])
def test_a_distant_follower_catches_up_under_load_at_half_the_speed_of_its_link(
    protocol: str, needs_snapshot: bool
) -> None:
    timing = catch_up.measure(protocol, needs_snapshot=needs_snapshot)
    assert timing.snapshots == needs_snapshot
    catch_up_s = round(timing.catch_up_s, 6)  # A sum of bins, which may be exactly the bound.
    sampled_late_s = BIN_S  # The replica counts as behind until its next sample.
    assert catch_up_s <= 2 * timing.link_s + 4 * catch_up.ROUND_TRIP_S + sampled_late_s


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["raft", "jpaxos", "spaxos"])
def test_a_returning_follower_leaves_the_clients_their_share_of_the_links(protocol: str) -> None:
    """The load takes 57% of a leader's uplink. If it gave way, its backlog would take a second."""
    run = run_with("1 kill host 2; +5 restart it", protocol=protocol, **NEAR_HOSTS)
    assert run["catch_up_s"] < 5
    assert run["unavailability_s"] < 0.3
    assert warnings(run, "costly-catch-up") == []


@pytest.mark.long
def test_a_warning_names_a_catch_up_that_slows_the_clients_down() -> None:
    """Payloads are fetched on connections of their own, which take a share of the uplinks."""
    run = run_with("2 kill host 2; +3 restart it", protocol="spaxos", **SATURATED_HOSTS)
    assert len(warnings(run, "costly-catch-up")) == 1


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["raft", "jpaxos"])
def test_a_follower_of_a_saturated_leader_stays_behind_and_costs_the_clients_nothing(
    protocol: str,
) -> None:
    """As on real links: its connection gets no more bandwidth than the other follower's."""
    run = run_with("2 kill host 2; +3 restart it", protocol=protocol, **SATURATED_HOSTS)
    assert len(warnings(run)) == 1
    assert warnings(run, "costly-catch-up") == []


@pytest.mark.long
@pytest.mark.parametrize(("protocol", "arrival_rate_rps"), [("jpaxos", 30), ("mencius", 37)])
def test_a_follower_catches_up_although_new_values_take_half_of_its_link(
    protocol: str, arrival_rate_rps: int
) -> None:
    run = run_with(
        "1 cut host 2; +4 heal",
        protocol=protocol,
        arrival_rate_rps=arrival_rate_rps,
        clients=100,
        client_timeout_ms=2000,
        request_bytes=50_000,
        egress_mbit_s=25,
        ingress_mbit_s=25,
        frame_bytes_max=4 << 20,
        window=4,
        duration_s=13,
    )
    assert run["catch_up_s"] < 7
