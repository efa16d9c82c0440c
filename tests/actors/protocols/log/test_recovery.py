"""Recovery of replicas that have forgotten their votes (`crash_model = "epoch"`)."""

import pytest

from actors.protocols.config import Config
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import RECOVER, IncarnationVector, Recovery
from actors.protocols.messages import (
    Accept,
    Alive,
    CatchUpQuery,
    Prepare,
    PrepareOk,
    Propose,
    Reads,
    RecoveryQuery,
    RecoveryResponse,
)
from actors.protocols.node import EffectBuffer, SetTimer
from actors.protocols.spaxos.messages import BatchAck, BatchPayload
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import BatchId, NodeId, RemoteProtocolError, ReplicaId
from tests.actors.protocols.manual_network import (
    Envelope,
    Loss,
    coordinator,
    replica,
    replied,
    requests,
)
from tests.actors.protocols.restartable_system import RestartableSystem, commands

R0, R1, R2, R3, R4 = map(replica, range(5))
C0, C1, C2 = map(coordinator, range(3))
BOTH = pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
REQUESTS = [(client, 1) for client in range(4)]


def system(protocol: str = "jpaxos", **settings: object) -> RestartableSystem:
    nodes = RestartableSystem(protocol, **{"crash_model": "epoch", **settings})
    nodes.lose()
    return nodes


# --- Incarnation numbers --------------------------------------------------------------------------


def epochs(me: ReplicaId = 0, epoch: int = 1, *, crash_model: str = "epoch") -> IncarnationVector:
    return IncarnationVector(me, Config(crash_model=crash_model), epoch)  # type: ignore[arg-type]


def test_the_highest_known_incarnation_number_is_stored() -> None:
    known = epochs(1, 4)
    assert known.learn(2, 3)
    assert not known.learn(2, 2), "of a former incarnation"
    assert known.learn(2, 3)
    assert known.vector() == [1, 4, 3]


def test_each_restart_is_reported_once() -> None:
    known = epochs()
    known.learn_all(1, [1, 1, 2])
    assert known.drain_restarted() == {2}
    known.learn_all(1, [1, 1, 2])
    assert known.drain_restarted() == set()


@pytest.mark.parametrize("crash_model", ["crash_stop", "full"])
def test_other_crash_models_do_not_send_incarnation_numbers(crash_model: str) -> None:
    known = epochs(crash_model=crash_model)
    assert known.vector() == []
    with pytest.raises(RemoteProtocolError):
        known.learn_all(1, [1, 1, 1])


@pytest.mark.parametrize("vector", [[], [1], [1] * 4])
def test_a_vector_of_the_wrong_length_is_rejected(vector: list[int]) -> None:
    with pytest.raises(RemoteProtocolError):
        epochs().learn_all(1, vector)


# --- Conditions for rejoining ---------------------------------------------------------------------


class RecoveringReplica:
    """The recovery of replica 4 of 5 in its second incarnation."""

    def __init__(self) -> None:
        self.out = EffectBuffer()
        self.now = 0.0
        config = Config(replicas=5, crash_model="epoch", retransmit_timeout_ms=100)
        self.peers = Peers(4, config)
        self.recovery = Recovery(self.peers, config, IncarnationVector(4, config, 2), self.out)

    def answer(
        self,
        sender: int,
        view: int,
        following: int = 0,
        held: tuple[int, ...] = (),
        *,
        epoch: int = 2,
        incarnation: int = 1,
    ) -> None:
        epochs = [incarnation if replica == sender else 1 for replica in range(4)]
        message = RecoveryResponse(epoch, view, following, list(held), [*epochs, 2])
        self.recovery.on_response(sender, message)


def test_rejoining_requires_responses_of_a_majority() -> None:
    recovering = RecoveringReplica()
    recovering.answer(0, 0, 7)
    recovering.answer(1, 0)
    assert recovering.recovery.rejoin_condition() is None
    recovering.answer(1, 0)
    assert recovering.recovery.rejoin_condition() is None, "one counts once"
    recovering.answer(2, 0)
    assert recovering.recovery.rejoin_condition() == (0, 7, [])


def test_rejoining_requires_a_response_of_the_leader_of_the_highest_view() -> None:
    """Only it knows in which instances the former incarnation may have voted."""
    recovering = RecoveringReplica()
    for sender in (0, 2, 3):
        recovering.answer(sender, 1, 5 if sender == 0 else 0)
    assert recovering.recovery.rejoin_condition() is None
    recovering.answer(1, 1, 9)
    assert recovering.recovery.rejoin_condition() == (1, 9, [])


def test_a_response_of_the_leader_in_an_earlier_view_is_not_enough() -> None:
    recovering = RecoveringReplica()
    for sender in (0, 1, 2):
        recovering.answer(sender, 0, 5)
    recovering.answer(2, 5)
    assert recovering.recovery.rejoin_condition() is None
    recovering.answer(0, 5, 11)
    assert recovering.recovery.rejoin_condition() == (5, 11, [])


def test_responses_to_a_former_incarnation_are_ignored() -> None:
    recovering = RecoveringReplica()
    for sender in (0, 1, 2):
        recovering.answer(sender, 0, 7, epoch=1)
    assert recovering.recovery.rejoin_condition() is None


def test_the_first_response_of_a_view_counts() -> None:
    """The log grows under load, but the instance to reach must stay the same."""
    recovering = RecoveringReplica()
    for following in (7, 8, 9):
        for sender in (0, 1, 2):
            recovering.answer(sender, 0, following)
    assert recovering.recovery.rejoin_condition() == (0, 7, [])


def test_batches_of_a_replica_that_has_restarted_are_not_required() -> None:
    """Perhaps no replica stores them any more."""
    recovering = RecoveringReplica()
    recovering.answer(0, 0, 7)
    recovering.answer(1, 0, 0, (0, 9, 0, 0, 0))
    recovering.answer(2, 0)
    assert recovering.recovery.rejoin_condition() == (0, 7, [0, 9, 0, 0, 0])
    recovering.answer(1, 0, 0, (0, 4, 0, 0, 0), incarnation=2)
    assert recovering.recovery.rejoin_condition() == (0, 7, [0, 4, 0, 0, 0])


def test_rejoining_requires_all_batches_that_any_responding_replica_stores() -> None:
    recovering = RecoveringReplica()
    recovering.answer(0, 0, 7, (3, 0, 1, 0, 0))
    recovering.answer(1, 0, 0, (2, 2, 1, 0, 0))
    recovering.answer(2, 0, 0, (0, 0, 1, 0, 0, 4))
    assert recovering.recovery.rejoin_condition() == (0, 7, [3, 2, 1, 0, 0, 4])


def test_queries_repeat_until_the_replica_has_rejoined() -> None:
    recovering = RecoveringReplica()
    recovering.recovery.send_queries(1.0)
    assert recovering.out.broadcasts == 1
    assert SetTimer(RECOVER, 1.1) in recovering.out.drain()
    for sender in (0, 1, 2):
        recovering.answer(sender, 0, 7)
    assert recovering.recovery.finish(executed=6, held=[]) is None
    assert recovering.recovery.finish(executed=7, held=[]) == 0
    recovering.recovery.send_queries(1.1)
    assert recovering.out.drain() == []
    assert recovering.recovery.rejoin_condition() is None


def test_the_response_of_a_suspected_replica_expires() -> None:
    """The sender may have restarted since."""
    recovering = RecoveringReplica()
    for sender in (0, 1, 2):
        recovering.answer(sender, 0, 7)
    recovering.peers[0].heard_at = recovering.peers[1].heard_at = 5.0
    recovering.recovery.send_queries(5.0)
    assert recovering.recovery.rejoin_condition() is None
    recovering.answer(3, 0)
    assert recovering.recovery.rejoin_condition() == (0, 7, [])


# --- Recovery -------------------------------------------------------------------------------------


@BOTH
def test_a_first_start_needs_no_recovery(protocol: str) -> None:
    nodes = RestartableSystem(protocol, crash_model="epoch")
    assert not any(node.ordering.is_recovering for node in nodes.replicas.values())
    assert nodes.on_wire(RecoveryQuery) == []


@BOTH
@pytest.mark.parametrize("accept_to", ["all", "leader"])
@pytest.mark.parametrize("returning", [0, 1, 2])
def test_a_restarted_replica_catches_up_and_rejoins(
    protocol: str, accept_to: str, returning: int
) -> None:
    nodes = system(protocol, accept_to=accept_to)
    assert sorted(nodes.serve(0, *REQUESTS)) == REQUESTS
    nodes.restart(replica(returning))
    assert nodes.replicas[returning].ordering.is_recovering
    nodes.pass_time(3)
    assert not nodes.replicas[returning].ordering.is_recovering
    crashed = replica((returning + 1) % 3)
    nodes.crash(crashed)
    nodes.pass_time(5)
    leader = nodes.replicas[returning].ordering.leader
    assert nodes.serve(leader, (9, 1)) == [(9, 1)], "only a majority with the restarted replica"
    nodes.pass_time(1)
    assert sorted(nodes.executed(returning)) == commands(*REQUESTS, (9, 1))


@BOTH
def test_a_replica_can_restart_many_times(protocol: str) -> None:
    nodes = system(protocol)
    for sequence in range(1, 5):
        assert nodes.serve(0, (7, sequence)) == [(7, sequence)]
        nodes.restart(R2)
        nodes.pass_time(3)
        assert not nodes.replicas[2].ordering.is_recovering
    assert nodes.executed(2) == commands(*((7, sequence) for sequence in range(1, 5)))


@BOTH
def test_a_replica_rejoins_under_load(protocol: str) -> None:
    nodes = system(protocol)
    nodes.serve(0, *REQUESTS)
    nodes.restart(R2)
    for sequence in range(1, 40):
        nodes.serve(0, (9, sequence))
        nodes.pass_time(0.1)
    assert not nodes.replicas[2].ordering.is_recovering
    assert nodes.executed(2) == nodes.executed(0)


def test_a_recovering_replica_neither_votes_nor_promises() -> None:
    nodes = system(replicas=5)
    nodes.restart(R2)
    nodes.lose()
    nodes.give(R0, R2, Propose(0, 0, b"a", 0))
    nodes.give(R1, R2, Prepare(1, 0), CatchUpQuery(0, 1), RecoveryQuery(2))
    assert nodes.on_wire() == []


def test_a_recovering_replica_does_not_suspect_the_leader() -> None:
    nodes = system()
    nodes.restart(R1)
    nodes.lose()
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    assert nodes.on_wire(Prepare) == []
    assert nodes.replicas[1].ordering.view == 0


def test_a_recovering_replica_does_not_lead_view_0() -> None:
    nodes = system()
    nodes.restart(R0)
    nodes.ask(0, (1, 1))
    assert not nodes.replicas[0].ordering.is_leader
    assert nodes.on_wire(Propose) == []


def test_a_decision_is_not_overruled_after_a_vote_is_lost() -> None:
    """Replica 1 has forgotten its vote, so it must not help to elect a leader."""
    nodes = system()
    nodes.ask(0, (7, 1))
    nodes.deliver(Propose, to=R1)
    nodes.deliver(Accept, to=R0)
    assert nodes.executed(0) == commands((7, 1))
    nodes.lose()
    nodes.restart(R1)
    nodes.crash(R0)
    nodes.pass_time(20)
    assert nodes.replicas[1].ordering.is_recovering
    assert not nodes.replicas[2].ordering.is_leader


@BOTH
def test_no_replica_rejoins_if_a_majority_has_lost_its_state(protocol: str) -> None:
    nodes = system(protocol)
    nodes.serve(0, *REQUESTS)
    nodes.restart(R1, R2)
    nodes.pass_time(20)
    assert nodes.replicas[1].ordering.is_recovering
    assert nodes.replicas[2].ordering.is_recovering
    assert nodes.serve(0, (9, 1)) == []


@BOTH
def test_two_of_five_replicas_can_recover_together(protocol: str) -> None:
    nodes = system(protocol, replicas=5)
    nodes.serve(2, *REQUESTS)
    nodes.serve(0, *REQUESTS)
    nodes.restart(R0, R3)
    nodes.pass_time(5)
    assert not any(node.ordering.is_recovering for node in nodes.replicas.values())
    assert [sorted(nodes.executed(host)) for host in range(5)] == [commands(*REQUESTS)] * 5


# --- Responses of other replicas ------------------------------------------------------------------


def test_a_leader_responds_with_its_next_instance() -> None:
    nodes = system(window=4)
    for client in range(3):
        nodes.ask(0, (client, 1))
    nodes.lose()
    nodes.give(R2, R0, RecoveryQuery(2))
    ((_, receiver, message),) = nodes.on_wire()
    assert (receiver, message) == (R2, RecoveryResponse(2, 0, 3, [], [1, 1, 2]))


def test_a_follower_responds_only_with_its_view() -> None:
    nodes = system()
    nodes.serve(0, *REQUESTS)
    nodes.lose()
    nodes.give(R2, R1, RecoveryQuery(2))
    assert [e.message for e in nodes.on_wire()] == [RecoveryResponse(2, 0, 0, [], [1, 1, 2])]


def test_a_candidate_responds_only_when_it_leads() -> None:
    """Before that, it does not know in which instances the former incarnation may have voted."""
    nodes = system(replicas=5)
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.give(R2, R1, RecoveryQuery(2))
    assert nodes.on_wire(RecoveryResponse) == []
    nodes.settle()
    assert nodes.replicas[1].ordering.is_leader
    nodes.give(R2, R1, RecoveryQuery(2))
    assert nodes.on_wire(RecoveryResponse)


def test_queries_of_a_former_incarnation_are_ignored() -> None:
    nodes = system()
    nodes.give(R2, R0, RecoveryQuery(3))
    nodes.lose()
    nodes.give(R2, R0, RecoveryQuery(2))
    assert nodes.on_wire() == []


def test_when_a_leader_restarts_only_the_next_replica_starts_a_view() -> None:
    nodes = system(replicas=5)
    nodes.restart(R0)
    nodes.deliver(RecoveryQuery)
    nodes.deliver(Alive)
    assert {envelope.sender for envelope in nodes.on_wire(Prepare)} == {R1}


def test_a_leader_that_must_recover_is_lost_at_once() -> None:
    """Its queries are no heartbeats. Otherwise a leader that cannot rejoin would stay for ever."""
    nodes = system(replicas=5)
    nodes.give(R0, R2, RecoveryQuery(2))
    lost = nodes.lose(Alive, sender=R2)
    assert [envelope.message.has_leader for envelope in lost] == [False] * 4


def test_a_promise_of_a_former_incarnation_does_not_count() -> None:
    nodes = system(replicas=5)
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.lose()
    candidate = nodes.replicas[1].ordering
    nodes.give(R2, R1, PrepareOk(1, 0, [], [1] * 5))
    nodes.give(R3, R1, PrepareOk(1, 0, [], [1, 1, 2, 1, 1]))
    assert not candidate.is_leader, "replica 2 has started again since it promised"
    nodes.give(R2, R1, PrepareOk(1, 0, [], [1, 1, 2, 1, 1]))
    assert candidate.is_leader


def test_a_promise_of_a_former_incarnation_does_not_count_if_the_restart_is_known() -> None:
    nodes = system(replicas=5)
    nodes.give(R2, R1, RecoveryQuery(2))
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.give(R2, R1, PrepareOk(1, 0, [], [1] * 5))
    nodes.give(R3, R1, PrepareOk(1, 0, [], [1] * 5))
    assert not nodes.replicas[1].ordering.is_leader
    nodes.give(R4, R1, PrepareOk(1, 0, [], [1] * 5))
    assert nodes.replicas[1].ordering.is_leader


def test_a_late_response_of_a_former_incarnation_does_not_replace_a_newer_one() -> None:
    nodes = system(replicas=5)
    nodes.restart(R4)
    nodes.give(R1, R4, RecoveryResponse(2, 0, 0, [], [1, 2, 1, 1, 2]))
    nodes.give(R1, R4, RecoveryResponse(2, 0, 0, [9], [1, 1, 1, 1, 2]))
    for sender in (R0, R2):
        nodes.give(sender, R4, RecoveryResponse(2, 0, 0, [], [1, 1, 1, 1, 2]))
    assert not nodes.replicas[4].ordering.is_recovering


def test_a_restart_that_a_responder_has_forgotten_does_not_lead_to_two_decisions() -> None:
    """Candidate 1 holds a promise of replica 2, and could lead without learning of its restart."""
    nodes = system(replicas=7)

    def settle_among(*hosts: ReplicaId) -> None:
        nodes.settle_for_clients(lambda sent: not {sent[0].number, sent[1].number} <= {*hosts})

    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.deliver(Prepare, to=R2)
    nodes.deliver(PrepareOk)
    late_prepares = [sent for sent in nodes.lose(Prepare) if sent.receiver.number in (3, 6)]

    nodes.restart(R2)
    nodes.deliver(RecoveryQuery, to=R3)
    nodes.deliver(RecoveryResponse)
    late_queries = [sent for sent in nodes.lose(RecoveryQuery) if sent.receiver.number in (0, 4, 5)]
    nodes.restart(R3)
    settle_among(0, 3, 4, 5, 6)
    nodes.arrive(late_queries)
    settle_among(0, 2, 4, 5)

    nodes.ask(0, (7, 1))
    settle_among(0, 2, 4, 5)
    nodes.arrive(late_prepares)
    settle_among(1, 3, 6)
    nodes.ask(1, (8, 1))
    settle_among(1, 2, 3, 6)
    assert (nodes.executed(0), nodes.executed(1)) != (commands((7, 1)), commands((8, 1)))
    assert nodes.replicas[2].ordering.is_recovering


def test_a_promise_without_incarnation_numbers_is_rejected() -> None:
    with pytest.raises(RemoteProtocolError):
        system().give(R2, R1, PrepareOk(1, 0, [], []))


# --- Payloads (S-Paxos) ---------------------------------------------------------------------------


def spaxos(nodes: RestartableSystem, host: int) -> SPaxosReplica:
    node = nodes.replicas[host]
    assert isinstance(node, SPaxosReplica)
    return node


def test_a_restarted_replica_no_longer_counts_as_storing_a_payload() -> None:
    """A batch must not be ordered because of a lost copy."""
    nodes = system("spaxos", replicas=5)
    nodes.ask(1, (7, 1))
    nodes.deliver(BatchPayload, to=R1)
    nodes.deliver(BatchPayload, to=R2)
    nodes.deliver(BatchAck, to=R0)
    nodes.give(R2, R0, RecoveryQuery(2))
    nodes.give(R3, R0, BatchAck([0, 1, 0, 0, 0], [1, 1, 1, 1, 1]))
    assert nodes.on_wire(Propose) == [], "two of five"
    nodes.give(R4, R0, BatchAck([0, 1, 0, 0, 0], [1, 1, 1, 1, 1]))
    assert nodes.on_wire(Propose)


def test_acknowledgements_announce_restarts_of_other_replicas() -> None:
    """Otherwise a lost copy could still count."""
    nodes = system("spaxos", replicas=5)
    held = [0, 1, 0, 0, 0]
    nodes.give(R1, R0, BatchAck(held, [1, 1, 1, 1, 1]))
    nodes.give(R2, R0, BatchAck(held, [1, 1, 1, 1, 1]))
    nodes.give(R3, R0, BatchAck(held, [1, 1, 2, 1, 1]))
    assert nodes.on_wire(Propose) == [], "stored by two of five"
    nodes.give(R2, R0, BatchAck(held, [1, 1, 2, 1, 1]))
    assert nodes.on_wire(Propose)


def test_an_ack_of_a_former_incarnation_is_ignored() -> None:
    nodes = system("spaxos", replicas=5)
    nodes.give(R2, R0, RecoveryQuery(2))
    for sender in (R1, R2, R3):
        nodes.give(sender, R0, BatchAck([0, 1, 0, 0, 0], [1, 1, 1, 1, 1]))
    assert nodes.on_wire(Propose) == []
    nodes.give(R2, R0, BatchAck([0, 1, 0, 0, 0], [1, 1, 2, 1, 1]))
    assert nodes.on_wire(Propose)


def test_a_batch_that_a_restarted_replica_has_forgotten_becomes_stable_again() -> None:
    nodes = RestartableSystem("spaxos", replicas=5, crash_model="epoch")
    nodes.ask(1, (7, 1))
    nodes.lose(to=R0)
    nodes.lose(BatchPayload, to=R3)
    nodes.lose(BatchPayload, to=R4)
    nodes.deliver(BatchPayload)
    nodes.lose()
    nodes.restart(R2)
    assert (7, 1) in replied(nodes.pass_time(5))


def test_a_replica_rejoins_when_it_stores_all_batches_of_the_others() -> None:
    """Each stable batch is stored by at least one of the responding replicas."""
    nodes = system("spaxos")
    nodes.ask(1, (7, 1))
    nodes.deliver(BatchPayload)
    nodes.lose()
    nodes.restart(R2)
    nodes.deliver(RecoveryQuery)
    nodes.deliver(RecoveryResponse)
    assert nodes.replicas[2].ordering.is_recovering
    nodes.give(R1, R2, BatchPayload(1, 1, requests((7, 1))))
    assert not nodes.replicas[2].ordering.is_recovering
    assert spaxos(nodes, 2).has_payload(BatchId(1, 1))


def test_a_restarted_host_serves_its_clients() -> None:
    nodes = system("spaxos")
    assert nodes.serve(2, *REQUESTS) == REQUESTS
    nodes.restart(R2, C2)
    nodes.pass_time(3)
    assert nodes.serve(2, (7, 1)) == [(7, 1)]
    nodes.pass_time(1)
    assert [nodes.executed(host) for host in range(3)] == [commands(*REQUESTS, (7, 1))] * 3


def test_a_retry_at_a_restarted_coordinator_is_executed_once() -> None:
    nodes = system("spaxos")
    nodes.serve(2, (7, 1))
    nodes.restart(C2)
    assert nodes.serve(2, (7, 1)) == [(7, 1)]
    assert [nodes.executed(host) for host in range(3)] == [commands((7, 1))] * 3


def test_a_recovering_replica_catches_up_after_a_heartbeat() -> None:
    nodes = system()
    nodes.serve(0, *REQUESTS)
    nodes.restart(R2)
    nodes.lose(RecoveryQuery)
    nodes.give(R0, R2, Alive(0, 4, 4))
    nodes.expire(R2, "catch_up")
    nodes.settle()
    assert nodes.executed(2) == commands(*REQUESTS)
    assert nodes.replicas[2].ordering.is_recovering, "it does not know yet that nothing is missing"


# --- A recovering replica vouches for nothing -----------------------------------------------------


def _only(*sides: set[int]) -> Loss:
    """Lose all messages that do not stay within one of these sets of hosts."""
    return lambda sent: not any({sent.sender.number, sent.receiver.number} <= s for s in sides)


def test_no_write_is_acknowledged_through_a_holder_that_has_forgotten_a_restart() -> None:
    nodes = system("spaxos", replicas=5)
    nodes.ask(0, (7, 1))
    nodes.settle_for_clients(_only({0, 1}))
    nodes.restart(R1)  # It rejoins without the batch, unknown to host 0.
    nodes.pass_time(4, _only({0}, {1, 2, 3, 4}))
    nodes.restart(R3)  # It forgets that restart, and fetches the batch.
    nodes.pass_time(0.5, _only({0, 3}, {1, 2, 4}))

    def without_3_and_payloads(sent: Envelope) -> bool:
        return _only({0, 1, 2, 4})(sent) or type(sent.message) is BatchPayload

    nodes.pass_time(0.1, without_3_and_payloads)
    nodes.replicas[0].suspect_leader(nodes.now)
    nodes.drain(R0)
    assert replied(nodes.settle_for_clients(without_3_and_payloads)) == []
    for address in (R0, C0, R3, coordinator(3)):
        nodes.crash(address)
    nodes.pass_time(5)
    nodes.ask(1, (8, 1))
    assert replied(nodes.pass_time(5)) == [(8, 1)]


def test_a_coordinator_keeps_a_batch_that_only_a_former_incarnation_has_acknowledged() -> None:
    nodes = system("spaxos")
    nodes.ask(1, (7, 1))
    nodes.deliver(BatchPayload, to=R2)
    late_ack = nodes.lose(BatchAck, to=R1)
    nodes.lose()
    nodes.restart(R2)
    nodes.settle_for_clients()
    nodes.restart(R1)  # It forgets that replica 2 has restarted.
    nodes.arrive(late_ack)
    nodes.pass_time(0.25, lambda sent: R1 in sent[:2] and C1 not in sent[:2])
    assert nodes.nodes[C1].gauges()["unstable_batches"] == 1
    nodes.restart(R1)
    assert (7, 1) in replied(nodes.pass_time(5))


def test_a_recovering_replica_keeps_only_one_copy_of_a_retried_read() -> None:
    nodes = system(reads_from="any_replica")
    nodes.restart(R2)
    for _ in range(50):
        nodes.give(NodeId("client_actor", 0), R2, Reads(requests((7, 1))))
    nodes.pass_time(1, lambda _: True)
    assert nodes.replicas[2].ordering.is_recovering
    assert nodes.replicas[2].gauges()["pending_requests"] == 1


@pytest.mark.parametrize("restarted_later", [(), (R2,)])
def test_a_late_copy_of_its_query_does_not_depose_a_recovered_leader(
    restarted_later: tuple,
) -> None:
    nodes = system()
    nodes.restart(R1)
    late_copies = nodes.on_wire(RecoveryQuery)
    nodes.pass_time(1)
    nodes.restart(*restarted_later)
    nodes.pass_time(1)
    nodes.replicas[1].suspect_leader(nodes.now)
    nodes.drain(R1)
    nodes.pass_time(1)
    nodes.arrive(late_copies)
    nodes.pass_time(1)
    assert [replica.ordering.view for replica in nodes.replicas.values()] == [1, 1, 1]


def test_a_restarted_leader_is_replaced_at_once_if_an_ack_reveals_the_restart_first() -> None:
    nodes = system("spaxos")
    nodes.pass_time(0.5)
    nodes.restart(R0)
    late_query = nodes.lose(RecoveryQuery, to=R1)
    nodes.settle_for_clients()
    nodes.serve(2, (7, 1))  # Replica 2 acknowledges this batch, with the new incarnation number.
    nodes.arrive(late_query)
    nodes.pass_time(0.02)
    assert nodes.replicas[1].ordering.is_leader
