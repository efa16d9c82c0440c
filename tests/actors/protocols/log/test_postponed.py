"""A replica that is far behind keeps the proposals that it may not accept yet."""

import pytest

from actors.protocols.config import AcceptTo, Config
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.log.postponed import Postponed
from actors.protocols.mencius.messages import Suggest
from actors.protocols.messages import Accept, CatchUpQuery, CatchUpResponse, Prepare, Propose
from tests.actors.protocols.manual_network import Envelope, OrderingCluster, replica
from tests.actors.protocols.restartable_system import CLIENTS, RestartableSystem

R0, R1, R2, R3, R4 = map(replica, range(5))

MISSED = 10
"""More instances than a follower may accept ahead of its log."""


def value_of(instance: int) -> bytes:
    return b"%1000d" % instance


def after_a_gap(accept_to: AcceptTo) -> OrderingCluster:
    """Return a cluster whose replica 1 has missed some proposals, and has got the next ten."""
    config = Config(replicas=5, accept_to=accept_to, window=1, frame_bytes_max=4000)
    nodes = OrderingCluster(config)
    for instance in range(MISSED, MISSED + 10):
        nodes.give(R0, R1, Propose(0, instance, value_of(instance), instance))
    assert not nodes.on_wire(Accept)
    return nodes


def fill_the_gap(nodes: OrderingCluster) -> None:
    nodes.give(R2, R1, CatchUpResponse(0, 0, [value_of(instance) for instance in range(MISSED)]))


@pytest.mark.parametrize("accept_to", ["all", "leader"])
def test_a_follower_need_not_fetch_what_was_proposed_while_it_caught_up(
    accept_to: AcceptTo,
) -> None:
    nodes = after_a_gap(accept_to)
    fill_the_gap(nodes)
    assert nodes.ordered(1) == [value_of(instance) for instance in range(MISSED + 9)]
    assert nodes.on_wire(Accept, to=R0)[-1].message == Accept(0, MISSED + 9)


def test_a_follower_accepts_no_postponed_proposal_after_a_higher_promise() -> None:
    nodes = after_a_gap("all")
    nodes.give(R2, R1, Prepare(2, 0))
    fill_the_gap(nodes)
    assert len(nodes.ordered(1)) == MISSED
    assert not nodes.on_wire(Accept)


def test_the_earliest_messages_are_kept_within_a_bound() -> None:
    postponed = Postponed[int](Config(frame_bytes_max=3 * ENTRY_BYTES, retained_log_bytes_max=1))
    for number in range(5):
        postponed.add(number)
    postponed.drop_first()
    postponed.add(5, value_bytes=1)
    postponed.add(6)
    assert (postponed.first, postponed.last) == (1, 6)


@pytest.mark.parametrize("accept_to", ["all", "leader"])
@pytest.mark.parametrize("protocol", ["jpaxos", "mencius"])
def test_a_replica_far_behind_fetches_only_what_it_has_missed(
    protocol: str, accept_to: AcceptTo
) -> None:
    nodes = RestartableSystem(
        protocol, replicas=5, accept_to=accept_to, window=1, frame_bytes_max=1000
    )
    nodes.pass_time(0.2)
    fetched: list[bytes] = []

    def is_missed(envelope: Envelope) -> bool:
        has_value = type(envelope.message) in (Propose, Suggest)
        return (has_value and envelope.receiver == R4) or is_query(envelope)

    def is_query(envelope: Envelope) -> bool:
        return type(envelope.message) is CatchUpQuery

    def count_fetched(envelope: Envelope) -> bool:
        if type(envelope.message) is CatchUpResponse and envelope.receiver == R4:
            fetched.extend(value for value in envelope.message.values if value)
        return False

    for client in range(CLIENTS):
        nodes.ask(0, (client, 1))
        nodes.pass_time(0.05, without=is_missed if client < 2 else is_query)
    assert not nodes.executed(4)
    nodes.pass_time(3, without=count_fetched)
    assert len(nodes.executed(4)) == CLIENTS
    assert len(fetched) < CLIENTS // 2
