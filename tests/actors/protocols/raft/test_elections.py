"""Raft's elections: the rules in the docstring of `actors.protocols.raft.elections`."""

from itertools import combinations, permutations
from typing import Any

import pytest

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.log.durable_state import TermRecord, decode
from actors.protocols.log.failure_detector import HEARTBEAT, SUSPECT
from actors.protocols.messages import (
    AppendEntries,
    PreVote,
    PreVoteOk,
    RequestVote,
    VoteGranted,
    VoteRefused,
)
from actors.protocols.types import NodeId
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.actors.protocols.manual_network import replica
from tests.support.own_protocols import load
from tests.support.protocols.raft_cluster import RaftCluster

R0, R1, R2, R3, R4 = map(replica, range(5))
PROTOCOLS = ["raft", "pigraft", "sraft"]
TIMEOUT_S = 1.0
STEP_S = 0.01


def terms(nodes: RaftCluster) -> list[int]:
    return [each.ordering.term for each in nodes.replicas]


def leaders(nodes: RaftCluster) -> list[int]:
    return [number for number, each in enumerate(nodes.replicas) if each.ordering.is_leader]


# --- Votes ----------------------------------------------------------------------------------------


def test_votes_can_split_and_the_next_term_tries_again() -> None:
    nodes = RaftCluster(Config())
    nodes.crash(R0)
    nodes.promote(1)
    nodes.promote(2)
    nodes.settle()
    assert (terms(nodes)[1:], leaders(nodes)[1:]) == ([1, 1], [])
    nodes.expire(R1, SUSPECT)
    nodes.settle()
    assert (terms(nodes)[1:], leaders(nodes)[1:]) == ([2, 2], [1])


@pytest.mark.parametrize(("winner", "loser"), [(1, 2), (2, 1)])
def test_the_first_request_gets_the_vote_and_the_loser_follows(winner: int, loser: int) -> None:
    nodes = RaftCluster(Config())
    nodes.promote(winner)
    nodes.promote(loser)
    nodes.deliver(RequestVote)
    assert [each.receiver for each in nodes.on_wire(VoteGranted)] == [replica(winner)]
    nodes.settle()
    nodes.propose(winner, b"a")
    nodes.settle()
    assert (terms(nodes), leaders(nodes)) == ([1, 1, 1], [winner])
    assert nodes.ordered(loser)[-1] == b"a"


def test_a_voter_that_has_refused_an_older_log_votes_for_another_in_the_same_term() -> None:
    nodes = RaftCluster(Config(crash_model="full"))
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries, to=R1)
    nodes.lose()
    nodes.promote(2)
    nodes.promote(1)
    nodes.deliver(RequestVote, to=R0)
    (vote,) = nodes.on_wire(VoteGranted)
    assert (vote.receiver, terms(nodes)) == (R1, [1, 1, 1])
    last = decode(each.record for each in nodes.stored[R0] if not each.lazy)[-1]
    assert last == TermRecord(1, voted_for=1)


def test_a_refusal_is_sent_and_brings_a_stale_candidate_the_current_term() -> None:
    nodes = RaftCluster(Config())
    nodes.promote(1)
    nodes.promote(1)
    nodes.deliver(to=R0)
    nodes.lose()
    nodes.promote(2)
    nodes.deliver(to=R0)
    assert [each.message for each in nodes.on_wire(sender=R0)] == [VoteRefused(2)]
    nodes.deliver(VoteRefused)
    assert (terms(nodes)[2], nodes.replicas[2].ordering.promises) == (2, 0)


def test_a_candidate_asks_again_only_those_that_have_not_answered() -> None:
    nodes = RaftCluster(Config(replicas=5))
    nodes.promote(1)
    nodes.give(R2, R1, VoteGranted(1))
    nodes.give(R3, R1, VoteRefused(1))
    nodes.lose()
    for _ in range(2):
        nodes.expire(R1, HEARTBEAT)
    assert [each.receiver for each in nodes.on_wire(RequestVote)] == [R0, R4]


@pytest.mark.parametrize("voter", [R0, R2])
def test_only_a_forced_election_replaces_a_leader_that_was_just_heard(voter: NodeId) -> None:
    nodes = RaftCluster(Config())
    nodes.give(R1, voter, RequestVote(1, -1, 0))
    assert (nodes.on_wire(), terms(nodes)) == ([], [0, 0, 0])
    nodes.give(R1, voter, RequestVote(1, -1, 0, is_forced=True))
    assert [each.message for each in nodes.on_wire()] == [VoteGranted(1)]


# --- Pre-votes ------------------------------------------------------------------------------------


def test_a_timeout_raises_no_term_before_a_majority_has_granted_pre_votes() -> None:
    nodes = RaftCluster(Config(replicas=5))
    nodes.expire(R1, SUSPECT)
    nodes.deliver(PreVote)
    nodes.deliver(PreVoteOk, sender=R2)
    assert terms(nodes) == [0] * 5
    nodes.deliver(PreVoteOk, sender=R3)
    assert terms(nodes) == [0, 1, 0, 0, 0]


def test_a_replica_that_has_a_leader_grants_no_pre_vote() -> None:
    nodes = RaftCluster(Config())
    nodes.expire(R1, SUSPECT)
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries, to=R2)
    nodes.give(R1, R2, PreVote(1, 0, 0))
    nodes.give(R1, R0, PreVote(1, 0, 0))
    assert nodes.on_wire(PreVoteOk) == []


def test_late_pre_votes_start_no_election_once_the_leader_is_back() -> None:
    nodes = RaftCluster(Config())
    nodes.expire(R1, SUSPECT)
    nodes.deliver(PreVote)
    nodes.propose(0, b"a")
    nodes.deliver(AppendEntries)
    assert nodes.on_wire(PreVoteOk)
    nodes.settle()
    assert terms(nodes) == [0, 0, 0]


# --- In virtual time ------------------------------------------------------------------------------


def running(delay_s: float = 0.005, **settings: Any) -> System:
    config = WorkloadConfig(**{"protocol": "raft", "clients": 2} | settings)
    system = System(config, Network(delay_min_s=delay_s, delay_max_s=delay_s))
    system.world.run(0.25)
    return system


def silence_s(system: System, at_most_s: float) -> float:
    """Return the time until clients get new replies, beyond those in flight."""
    began_s = system.world.now
    system.world.run(5 * STEP_S)
    answered = system.completed
    system.world.wait(lambda: system.completed > answered, at_most_s, STEP_S)
    return system.world.now - began_s


@pytest.mark.system
@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.sampled(every=3)
def test_with_the_settings_of_etcd_a_crash_costs_between_one_and_two_timeouts(
    protocol: str,
) -> None:
    """The broken connection does not shorten it. etcd took 0.97 to 1.79 s."""
    waits_s = []
    for seed in range(8):
        system = running(0.0005, protocol=protocol, seed=seed, client_timeout_ms=200)
        system.crash(0)
        system.disconnect(0)
        waits_s.append(silence_s(system, 10.0))
    assert TIMEOUT_S - 0.1 < min(waits_s) < max(waits_s) < 2 * TIMEOUT_S
    assert max(waits_s) - min(waits_s) > TIMEOUT_S / 4


@pytest.mark.system
@pytest.mark.parametrize("protocol", ["raft", "pigraft"])
def test_the_wait_after_a_silent_crash_does_not_follow_the_retransmission_timeout(
    protocol: str,
) -> None:
    for seed in range(3):
        settings = {"protocol": protocol, "replicas": 5, "seed": seed, "client_timeout_ms": 200}
        system = running(0.0005, retransmit_timeout_ms=5000, **settings)
        system.crash(0)
        assert silence_s(system, 10.0) < 2 * TIMEOUT_S


def terms_until_a_leader(spread: float, seed: int) -> int | None:
    """Crash the leader of five, with the dissertation's timeouts. Give up after 10 s."""
    system = running(
        0.0075,
        replicas=5,
        seed=seed,
        protocol_options=f"timeout_spread={spread}",
        suspect_timeout_ms=150,
        heartbeat_interval_ms=75,
    )
    system.crash(0)
    logs = [each.ordering for each in system.replicas.values()]
    is_led = system.world.wait(lambda: any(log.is_leader for log in logs), 10.0, STEP_S)
    return max(log.term for log in logs) if is_led else None


@pytest.mark.system
def test_votes_split_without_randomness_and_rarely_with_enough() -> None:
    assert terms_until_a_leader(0, seed=1) is None
    little, enough = ([terms_until_a_leader(each, seed) for seed in range(20)] for each in (0.1, 1))
    assert little.count(1) < 10
    assert enough.count(1) >= 18


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_replica_that_rejoins_does_not_disturb_the_leader(protocol: str) -> None:
    system = running(protocol=protocol)
    system.cut(2)
    system.world.run(3 * TIMEOUT_S)
    system.reconnect()
    assert system.settle(3 * TIMEOUT_S)
    assert {each.ordering.term for each in system.replicas.values()} == {0}


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_leader_without_a_majority_steps_down_so_that_pre_votes_are_granted(
    protocol: str,
) -> None:
    """Only replica 2 reaches a majority, and it is connected to the leader."""
    system = running(protocol=protocol, replicas=5, client_timeout_ms=200)
    for one, other in combinations((0, 1, 3, 4), 2):
        system.cut(one, other)
    assert silence_s(system, 10.0) < 4 * TIMEOUT_S
    assert [host for host, each in system.replicas.items() if each.ordering.is_leader] == [2]


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("elections", ["helped", "published"])
def test_the_only_replica_that_reaches_a_majority_leads_only_if_others_help(
    protocol: str, elections: str
) -> None:
    """The constrained election of OmniPaxos: its log is older than all other logs."""
    options = f"elections={elections}"
    system = running(protocol=protocol, protocol_options=options, replicas=5, client_timeout_ms=200)
    system.cut(2)
    system.world.run(0.3)
    system.reconnect()
    system.cut(0)
    for one, other in combinations((1, 3, 4), 2):
        system.cut(one, other)
    system.world.run(6 * TIMEOUT_S)
    assert system.replicas[2].ordering.is_leader == (elections == "helped")
    system.reconnect()
    assert system.settle(6 * TIMEOUT_S)


def test_a_restarted_leader_that_waits_for_its_lease_delays_no_election() -> None:
    settings = {"service": "kv", "reads_from": "leader", "protocol_options": "timeout_spread=0.2"}
    config = WorkloadConfig(protocol="raft", crash_model="full", clients=1, **settings)
    system = System(config, Network(0.003, 0.003))
    system.world.run(0.25)
    system.crash(0)
    system.world.run(0.9 * TIMEOUT_S)
    system.restart(0)
    system.world.run(0.3 * TIMEOUT_S)
    assert any(each.is_leader for each in system.statuses.values())


# --- Own protocols --------------------------------------------------------------------------------

GRID = """
from actors.protocols.raft.replica import PROTOCOL as RAFT
from paxoscope.protocol import Grid
PROTOCOL = RAFT._replace(name="own", quorums=Grid)
"""

WITHOUT_ANSWERS = """
from actors.protocols.messages import AppendEntries, PreVote, PreVoteOk, RequestVote
from actors.protocols.raft.replica import PROTOCOL as RAFT
PROTOCOL = RAFT._replace(name="own", messages=(AppendEntries, PreVote, PreVoteOk, RequestVote))
"""


def test_two_rows_of_a_grid_do_not_elect_two_leaders(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, "own", GRID)
    system = System(WorkloadConfig(protocol="own", replicas=9, clients=1), Network(0.003, 0.003))
    system.world.run(0.02)
    for one, other in permutations(range(9), 2):
        if one // 3 != other // 3:
            system.slow(one, other, 0.004)
    system.suspect(3)
    system.suspect(6)
    system.world.run(0.05)
    led = [each.term for each in system.statuses.values() if each.is_leader]
    assert len(led) == len(set(led))


def test_a_protocol_need_not_name_the_answers_of_raft(monkeypatch: pytest.MonkeyPatch) -> None:
    load(monkeypatch, "own", WITHOUT_ANSWERS)
    system = System(WorkloadConfig(protocol="own", clients=1), Network(0.003, 0.003))
    system.world.run(0.05)
    assert all(each.decided for each in system.statuses.values())
