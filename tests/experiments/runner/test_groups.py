"""Tests of whole runs with groups in virtual time: throughput, capacity, faults and verdicts."""

from typing import Any

import pytest

from actors.checker.mutants.groups import group_of_the_client
from experiments.model.capacity import capacity
from experiments.runner.simulated.simulated_backend import simulate
from tests.support.simulated import measure, point

LINKS = {"egress_mbit_s": 10, "ingress_mbit_s": 10, "network_delay_ms": 1}
LINK_RPS = 10e6 / 8 / 4000
"""B / s."""
LOADED: dict[str, Any] = {
    **LINKS,
    "protocol": "raft",
    "replicas": 5,
    "request_bytes": 4000,
    "batch_bytes_max": 8200,
    "clients": 200,
    "window": 4,
    "client_timeout_ms": 20_000,
    "warmup_s": 3,
    "duration_s": 3,
}
STORE: dict[str, Any] = {
    "service": "kv",
    "kv_writes": "put",
    "kv_keys": 20,
    "clients": 10,
    "client_actors": 2,
    "network_delay_ms": 20,
    "replicas": 5,
    "groups": 5,
    "warmup_s": 0.5,
    "duration_s": 1,
}


@pytest.mark.long
def test_five_groups_reach_at_least_three_and_a_half_times_one_raft() -> None:
    one, five = (measure(**LOADED, groups=groups)["throughput_rps"] for groups in (1, 5))
    assert five >= 3.5 * one
    assert five == pytest.approx(capacity(point(**LOADED, groups=5)).throughput_rps, rel=0.1)


@pytest.mark.parametrize(
    ("settings", "share"),
    [
        ({"groups": 0}, 1),
        ({"groups": 0, "group_replicas": 3, "replicas": 9}, 3),
        ({"groups": 2}, 1 / 2),
        ({"groups": 5, "service": "kv", "kv_writes": "put", "kv_get_fraction": 0}, 1),
    ],
    ids=str,
)
def test_the_capacity_is_that_of_the_formula(settings: dict[str, Any], share: float) -> None:
    found = capacity(point(**LOADED | settings))
    assert found.throughput_rps == pytest.approx(share * LINK_RPS, rel=0.05)
    assert (found.bottleneck.place == "every host") == (settings["groups"] != 2)


@pytest.mark.long
def test_one_hot_key_brings_the_single_leader_back() -> None:
    hot = {"service": "kv", "kv_writes": "put", "kv_get_fraction": 0, "kv_keys": 10}
    settings = LOADED | hot | {"groups": 5, "kv_conflict_fraction": 1, "clients": 20}
    assert capacity(point(**settings)).throughput_rps == pytest.approx(LINK_RPS / 4, rel=0.05)
    assert measure(**settings)["throughput_rps"] == pytest.approx(LINK_RPS / 4, rel=0.1)


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    "settings",
    [
        {"protocol": "raft", "reads_from": "leader"},
        {"protocol": "pigpaxos", "regions": "aws-2020", "reads_from": "any_replica"},
        {"protocol": "compartmentalized", "group_replicas": 3, "arrival_rate_rps": 50},
    ],
    ids=str,
)
def test_all_replies_of_a_store_with_groups_are_checked(settings: dict[str, Any]) -> None:
    result = simulate(point(**STORE | settings))
    assert (result.safety, result.linearizability_checked) == ("ok", 1)


def test_a_run_notices_if_a_key_is_in_several_groups() -> None:
    with group_of_the_client.patched():
        assert simulate(point(**STORE)).safety.startswith("not linearizable")


@pytest.mark.system
def test_other_groups_go_on_while_the_leader_of_the_first_is_down() -> None:
    faults = {"faults": "0.2 kill host leader; +2.5 restart it", "crash_model": "full"}
    load = {"arrival_rate_rps": 100, "clients": 200, "duration_s": 3.5, "group_replicas": 3}
    result = simulate(point(**STORE | faults | load, protocol="raft"))
    events, timeline = result.tables["events"], result.tables["timeline"]
    assert result.safety == "ok"
    assert [*events["event"]] == ["kill", "view", "restart", "recovered"]
    assert events["target"].iloc[0] == "host-0"
    leaderless = timeline[timeline["time_s"].between(1.0, 1.6)]
    assert leaderless["completed"].sum() > 20
