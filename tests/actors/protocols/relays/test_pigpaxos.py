"""PigPaxos: relays forward proposals and collect votes, without delays by silent replicas."""

import math

import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.log.consensus import RETRANSMIT
from actors.protocols.log.retransmission import BACKOFF_MAX
from actors.protocols.messages import Accept, Alive, AppendEntries, Message, Propose, Votes
from actors.protocols.node import Send, Store
from actors.protocols.relays.pigpaxos import COLLECT, Relay, RelayedPropose
from actors.protocols.types import NodeId, RemoteProtocolError
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.actors.protocols.manual_network import Envelope, replica, replied
from tests.support.protocols.jpaxos_cluster import JPaxosCluster

R0, R1 = replica(0), replica(1)
PROPOSAL = Propose(0, 0, b"value", 0)


def cluster(replicas: int = 7, **settings: object) -> JPaxosCluster:
    return JPaxosCluster("pigpaxos", replicas=replicas, **settings)


def relays(nodes: JPaxosCluster) -> list[NodeId]:
    return [envelope.receiver for envelope in nodes.on_wire(Relay)]


@pytest.mark.parametrize(
    ("replicas", "options", "groups"),
    [
        *((3, "", 1), (5, "", 2), (7, "", 2), (25, "", 2)),
        *((7, "relay_groups=1", 1), (7, "relay_groups=3", 3), (7, "relay_groups=9", 3)),
    ],
)
def test_the_leader_sends_and_receives_one_message_for_each_group(
    replicas: int, options: str, groups: int
) -> None:
    nodes = cluster(replicas, protocol_options=options)
    nodes.ask(R0, (1, 1))
    assert [type(each.message) for each in nodes.on_wire(sender=R0)] == [Relay] * groups
    nodes.deliver(Relay)
    assert len(nodes.on_wire(RelayedPropose)) == replicas - 1 - groups
    nodes.deliver(RelayedPropose)
    nodes.deliver(Accept)
    votes = nodes.on_wire(to=R0)
    voters = {voter for vote in votes for voter in vote.message.voters}  # type: ignore[union-attr]
    assert len(voters) >= replicas // 2, "with the leader, they decide"
    assert [type(each.message) for each in votes] == [Votes] * groups
    assert replied(nodes.settle_for_clients()) == [(1, 1)]


def test_without_groups_the_leader_sends_its_proposals_to_all_replicas() -> None:
    nodes = cluster(5, protocol_options="relay_groups=0")
    nodes.ask(R0, (1, 1))
    assert len(nodes.on_wire(Propose, sender=R0)) == 4
    nodes.deliver(Propose)
    assert {each.receiver for each in nodes.on_wire(Accept)} == {R0}
    assert replied(nodes.settle_for_clients()) == [(1, 1)]


@pytest.mark.parametrize("replicas", [3, 5, 7, 9])
def test_members_take_turns_as_relays(replicas: int) -> None:
    nodes = cluster(replicas)
    seen = set()
    for sequence in range(1, 5):
        nodes.ask(R0, (1, sequence))
        seen.update(relays(nodes))
        nodes.settle()
    assert len(seen) == replicas - 1


def _partner(member: int) -> int:
    """Return the other member of a replica's group. With 5 replicas, groups have 2 members."""
    return {1: 3, 3: 1, 2: 4, 4: 2}[member]


def test_a_relay_waits_for_a_silent_member_only_until_it_suspects_it() -> None:
    nodes = cluster(5)
    nodes.ask(R0, (1, 1))
    relay, other_relay = relays(nodes)
    (silent,) = {1, 2, 3, 4} - {relay.number, other_relay.number, _partner(other_relay.number)}

    def to_silent(envelope: Envelope) -> bool:
        return envelope.receiver == replica(silent)

    nodes.settle(without=to_silent)
    nodes.expire(relay, COLLECT)
    (votes,) = nodes.on_wire(Votes)
    assert votes.message == Votes(0, 0, [relay.number])
    nodes.now += 1
    nodes.give(R0, relay, Relay(Propose(0, 1, b"next", 0), [silent], 0.05))
    assert Votes(0, 1, [relay.number]) in [each.message for each in nodes.on_wire(Votes)]
    nodes.give(replica(silent), relay, Accept(0, 1))
    assert Votes(0, 1, [silent]) in [each.message for each in nodes.on_wire(Votes)]


@pytest.mark.parametrize("protocol", ["pigpaxos", "pigraft", "compartmentalized"])
def test_after_a_relay_fails_the_leader_sends_directly_and_then_avoids_it(
    protocol: str,
) -> None:
    nodes = JPaxosCluster(protocol, replicas=3)
    nodes.ask(R0, (1, 1))
    ((_, failed, _),) = nodes.lose(sender=R0)
    nodes.crash(failed)
    nodes.expire(R0, RETRANSMIT)
    assert replied(nodes.settle_for_clients()) == [(1, 1)]
    nodes.ask(R0, (1, 2))
    assert all(
        isinstance(each.message, Propose | AppendEntries) for each in nodes.on_wire(sender=R0)
    )
    nodes.settle()
    nodes.now += 2
    nodes.hear_all()
    for sequence in range(3, 7):
        nodes.ask(R0, (1, sequence))
        ((_, relay, message),) = nodes.on_wire(sender=R0)
        assert isinstance(message, Relay)
        assert relay != failed
        nodes.settle()


def test_a_member_that_no_relay_reaches_gets_proposals_from_the_leader() -> None:
    nodes = cluster(3)
    nodes.give(R1, R0, Alive(0, 0, 0, silent=[2]))
    nodes.ask(R0, (1, 1))
    relay, direct = nodes.on_wire(sender=R0)
    assert (relay.message.members, type(direct.message)) == ([], Propose)
    assert {relay.receiver, direct.receiver} == {R1, replica(2)}


def test_a_replica_that_does_not_hear_the_leader_is_no_relay() -> None:
    """Its votes arrive by way of the other relay, and prove nothing."""
    nodes = cluster(3)
    nodes.give(R1, R0, Alive(0, 0, 0, has_leader=False, silent=[0]))
    for sequence in range(1, 6):
        nodes.ask(R0, (1, sequence))
        assert relays(nodes) == [replica(2)]
        nodes.settle()
    nodes.give(R1, R0, Alive(0, 0, 0))
    nodes.ask(R0, (1, 6))
    nodes.ask(R0, (2, 1))
    assert R1 in relays(nodes)


def test_the_leader_asks_members_that_their_relay_does_not_reach() -> None:
    nodes = cluster(5, protocol_options="relay_groups=1")
    nodes.ask(R0, (1, 1))
    (relay,) = relays(nodes)
    nodes.deliver(Relay)
    nodes.lose(RelayedPropose)
    nodes.expire(relay, COLLECT)
    nodes.deliver(Votes)
    while not nodes.on_wire(Propose):
        nodes.expire(R0, RETRANSMIT)
    others = {replica(number) for number in range(1, 5)} - {relay}
    assert {each.receiver for each in nodes.on_wire(Propose, sender=R0)} == others


def test_of_three_replicas_a_relay_waits_for_no_other_vote() -> None:
    nodes = cluster(3)
    nodes.ask(R0, (1, 1))
    nodes.deliver(Relay)
    nodes.deliver(Votes)
    assert replied([each.message for each in nodes.wire]) == [(1, 1)]
    assert len(nodes.on_wire(RelayedPropose)) == 1
    nodes.settle()
    assert not nodes.on_wire(Votes), "the late vote is not needed"


def test_a_slow_relay_is_set_aside() -> None:
    nodes = cluster(3)
    for sequence in range(1, 8):
        nodes.ask(R0, (1, sequence))
        (relay,) = relays(nodes)
        nodes.now += 0.02 if relay == R1 else 0.001
        nodes.settle()
    assert relay == replica(2)
    nodes.now += 10
    nodes.hear_all()
    seen = set()
    for sequence in range(8, 12):
        nodes.ask(R0, (1, sequence))
        seen.update(relays(nodes))
        nodes.settle()
    assert seen == {R1, replica(2)}


def test_a_relay_stores_its_vote_before_it_sends_votes() -> None:
    """Otherwise the vote could be lost in a crash after it was counted."""
    nodes = cluster(5, crash_model="full")
    relay = nodes.replicas[1]
    relay.on_message(R0, Relay(PROPOSAL, [3], 0.05), 0.0)
    relay.on_message(replica(3), Accept(0, 0), 0.0)
    effects = relay.drain()
    stored = next(at for at, each in enumerate(effects) if isinstance(each, Store))
    sent = next(
        at for at, each in enumerate(effects) if isinstance(each, Send) and each.to == (R0,)
    )
    assert stored < sent


@pytest.mark.parametrize(
    ("sender", "message"),
    [
        (2, Relay(PROPOSAL, [3], 0.05)),  # The sender does not lead view 0.
        (0, Relay(PROPOSAL, [1], 0.05)),  # The receiver is the relay itself.
        (0, Relay(PROPOSAL, [0], 0.05)),
        (0, Relay(PROPOSAL, [9], 0.05)),
        (2, RelayedPropose(Propose(1, 0, b"value", 0))),  # The receiver leads view 1.
        (2, Votes(0, 0, [3])),  # The receiver does not lead view 0.
        (2, Votes(1, 0, [9])),
        (9, Votes(1, 0, [2])),  # There is no such replica.
    ],
)
def test_invalid_messages_are_rejected(sender: int, message: Message) -> None:
    nodes = cluster(5)
    with pytest.raises(RemoteProtocolError):
        nodes.give(replica(sender), R1, message)


def test_who_replaces_a_failed_relay_is_not_taken_for_silent() -> None:
    """Otherwise all members would count as silent, and the failed one would be a relay again."""
    nodes = cluster(3, window=50)
    nodes.ask(R0, (1, 1))
    (failed,) = relays(nodes)
    nodes.crash(failed)
    nodes.deliver(Relay)
    while not nodes.on_wire(Propose):
        nodes.expire(R0, RETRANSMIT)
    for client in range(2, 6):
        nodes.ask(R0, (client, 1))
    assert failed not in relays(nodes)


@pytest.mark.parametrize("protocol", ["pigpaxos", "compartmentalized"])
def test_relays_have_more_time_on_a_busy_network(protocol: str) -> None:
    """Otherwise the leader would send each proposal twice, and the network would get busier."""
    nodes = JPaxosCluster(protocol, replicas=5)
    for sequence in range(1, 30):
        nodes.ask(R0, (1, sequence))
        nodes.now += 0.4
        nodes.settle()
        nodes.hear_all()
    nodes.ask(R0, (1, 30))
    relay, *_ = relays(nodes)
    nodes.deliver(Relay)
    asked_at = nodes.now
    for address, timer in ((relay, COLLECT), (R0, RETRANSMIT)):
        while nodes.timers.get((address, timer), math.inf) < asked_at + 0.4:
            nodes.expire(address, timer)
    assert not nodes.on_wire(Propose)


@pytest.mark.parametrize("protocol", ["pigpaxos", "compartmentalized"])
def test_lost_proposals_make_the_leader_wait_longer_only_up_to_a_limit(protocol: str) -> None:
    """Its own wait for a relay is not part of the round trip."""
    nodes = JPaxosCluster(protocol, replicas=5)
    for sequence in range(1, 30):
        nodes.ask(R0, (1, sequence))
        asked_at = nodes.now
        nodes.lose(Relay)
        while not nodes.on_wire(Propose):
            nodes.expire(R0, RETRANSMIT)
        assert nodes.now <= asked_at + BACKOFF_MAX * 0.25
        nodes.settle()


def test_a_slow_network_gets_relayed_proposals_only_once() -> None:
    """An answer that came after a second copy once counted as one to this copy."""
    config = WorkloadConfig(protocol="pigpaxos", replicas=5, clients=2, client_timeout_ms=60_000)
    running = System(config, Network(delay_min_s=0.1, delay_max_s=0.1))
    running.world.run(30)
    copies = running.world.sent[Propose]
    running.world.run(10)
    assert running.world.sent[Propose] == copies


@pytest.mark.system
def test_a_slow_relay_is_not_tried_again_at_each_heartbeat() -> None:
    """Each try costs the time after which the leader gives it up."""
    config = WorkloadConfig(protocol="pigpaxos", replicas=3, clients=2)
    running = System(config, Network(0.0005, 0.001))
    running.world.run(1)
    before = running.completed
    for other in (0, 2):
        running.slow(1, other, 0.1)
    running.world.run(2)
    assert running.completed > 2 * before


def test_proxies_without_a_link_to_each_other_take_few_turns() -> None:
    """They get each other's decisions late. Then they once got the next instances, too."""
    config = WorkloadConfig(protocol="compartmentalized", replicas=3, clients=4)
    running = System(config, Network(0.005, 0.006))
    running.world.run(2)
    before = running.completed
    running.cut(1, 2)
    running.world.run(8)
    assert running.completed > 3 * before
