"""If the leader sends no messages, exactly one other replica replaces it."""

import msgspec
import pytest

from actors.protocols.config import Config
from actors.protocols.log.failure_detector import HEARTBEAT, SUSPECT
from actors.protocols.messages import (
    Accept,
    Alive,
    CatchUpResponse,
    Prepare,
    PrepareOk,
    Propose,
    RecoveryQuery,
)
from actors.protocols.types import NodeId
from tests.actors.protocols.manual_network import Envelope, OrderingCluster, replica

R0, R1, R2, R3, R4 = map(replica, range(5))
CONFIG = Config(replicas=5, suspect_timeout_ms=1000, heartbeat_interval_ms=100)


def pass_time(nodes: OrderingCluster, seconds: float, *, without: tuple[type, ...] = ()) -> None:
    """Let timers expire in order and deliver all messages, except some types."""
    end = nodes.now + seconds
    while True:
        (address, name), at = min(nodes.timers.items(), key=lambda timer: timer[1])
        if at > end:
            break
        nodes.expire(address, name)
        nodes.settle(without=lambda envelope: type(envelope.message) in without)
    nodes.now = end


def views(nodes: OrderingCluster) -> set[int]:
    return {
        node.ordering.view for i, node in enumerate(nodes.replicas) if replica(i) in nodes.nodes
    }


def test_a_leader_that_sends_messages_is_not_suspected() -> None:
    nodes = OrderingCluster(CONFIG)
    pass_time(nodes, 30)
    assert views(nodes) == {0}


@pytest.mark.parametrize("crashes_at_s", [0.0, 2.05, 2.5])
def test_only_the_next_replica_replaces_a_crashed_leader(crashes_at_s: float) -> None:
    """Replicas further behind wait longer, so that candidates rarely compete."""
    nodes = OrderingCluster(CONFIG)
    pass_time(nodes, crashes_at_s)
    nodes.crash(R0)
    pass_time(nodes, 1.2)
    assert views(nodes) == {1}
    assert nodes.replicas[1].ordering.is_leader
    pass_time(nodes, 30)
    assert views(nodes) == {1}


def test_after_a_long_outage_a_crashed_leader_is_replaced_as_soon_as_before() -> None:
    """The timeout does not grow while there is no leader."""
    nodes = OrderingCluster(CONFIG)
    pass_time(nodes, 60, without=(Alive, PrepareOk))
    pass_time(nodes, 1)
    leader = max(views(nodes)) % 5
    nodes.propose(leader, b"a")
    nodes.settle()
    nodes.crash(replica(leader))
    pass_time(nodes, 1.2)
    assert nodes.replicas[(leader + 1) % 5].ordering.is_leader


def test_a_leader_whose_connections_break_is_replaced_within_two_heartbeats() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.crash(R0)
    for follower in nodes.replicas[1:]:
        follower.ordering.on_disconnect(R0, nodes.now)
    nodes.settle()
    pass_time(nodes, 0.25)
    assert views(nodes) == {1}
    assert nodes.replicas[1].ordering.is_leader


def test_a_leader_that_connects_again_keeps_leading() -> None:
    nodes = OrderingCluster(CONFIG)
    for follower in nodes.replicas[1:]:
        follower.ordering.on_disconnect(R0, nodes.now)
    nodes.settle()
    pass_time(nodes, 30)
    assert views(nodes) == {0}


def test_if_the_next_replica_has_crashed_too_the_one_after_it_leads() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.crash(R0)
    nodes.crash(R1)
    pass_time(nodes, 1.7)
    assert views(nodes) == {2}
    assert nodes.replicas[2].ordering.is_leader


def test_a_replica_that_is_behind_lets_the_others_lead() -> None:
    """It would first have to fetch what it has missed, and meanwhile nobody would lead."""
    nodes = OrderingCluster(CONFIG)
    for value in range(CONFIG.window + 1):
        nodes.propose(0, b"%d" % value)
        nodes.settle(without=lambda envelope: envelope.receiver == R1)
    pass_time(nodes, 0.2, without=(CatchUpResponse,))
    nodes.crash(R0)
    pass_time(nodes, 2, without=(CatchUpResponse,))
    assert views(nodes) == {2}


def test_a_candidate_that_crashes_is_replaced() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.promote(1)
    nodes.deliver(Prepare)
    nodes.crash(R1)
    nodes.lose()
    pass_time(nodes, 1.2)
    assert views(nodes) == {2}


def test_every_message_of_the_leader_counts_as_a_heartbeat() -> None:
    nodes = OrderingCluster(CONFIG)
    for value in range(8):
        nodes.now += 0.5
        nodes.propose(0, b"%d" % value)
        nodes.settle()
        if nodes.timers[R1, SUSPECT] <= nodes.now:
            nodes.expire(R1, SUSPECT)
    nodes.lose()
    assert views(nodes) == {0}


def test_messages_of_other_replicas_do_not_count_as_heartbeats() -> None:
    nodes = OrderingCluster(CONFIG)
    for _ in range(12):
        nodes.now += 0.1
        nodes.give(R2, R1, Alive(0, 0, 0))
    nodes.expire(R1, SUSPECT)
    assert reports(nodes, R1) == [False] * 4


def test_a_leader_does_not_suspect_itself() -> None:
    nodes = OrderingCluster(CONFIG)
    for _ in range(5):
        nodes.expire(R0, SUSPECT)
    assert nodes.replicas[0].ordering.view == 0


def test_the_silence_of_the_old_leader_does_not_count_against_the_new_one() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.now = 0.9
    nodes.give(R1, R2, Alive(0, 0, 0))
    nodes.now = 1.1
    nodes.give(R3, R2, Alive(1, 0, 0))
    assert reports(nodes, R2) == []
    nodes.expire(R2, HEARTBEAT)
    assert reports(nodes, R2) == [True] * 4


def test_followers_send_heartbeats_too() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.lose()
    for sender in (R0, R3):
        nodes.expire(sender, HEARTBEAT)
        assert len(nodes.lose(Alive, sender=sender)) == 4
        assert nodes.timers[sender, HEARTBEAT] == pytest.approx(nodes.now + 0.1)


def test_a_single_replica_suspects_nobody() -> None:
    nodes = OrderingCluster(Config(replicas=1))
    assert (R0, SUSPECT) not in nodes.timers
    nodes.expire(R0, HEARTBEAT)
    assert nodes.on_wire(Alive, Propose) == []


# --- Partial partitions -------------------------------------------------------------------------


def reports(nodes: OrderingCluster, sender: NodeId) -> list[bool]:
    """Return whether a replica says that it has a leader, once for each receiver."""
    return [envelope.message.has_leader for envelope in nodes.lose(Alive, sender=sender)]


def test_an_isolated_leader_says_so() -> None:
    """Otherwise replicas that receive its messages would never replace it."""
    nodes = OrderingCluster(CONFIG)
    nodes.propose(0, b"a")
    nodes.lose()
    nodes.now = 1.1
    nodes.give(R1, R0, Alive(0, 0, 0))
    nodes.expire(R0, HEARTBEAT)
    assert reports(nodes, R0) == [False] * 4, "two of five"
    nodes.give(R2, R0, Alive(0, 0, 0))
    nodes.expire(R0, HEARTBEAT)
    assert reports(nodes, R0) == [True] * 4


def test_a_leader_counts_only_replicas_that_hear_it() -> None:
    """With links that are cut in one direction, it may hear a majority that does not hear it."""
    nodes = OrderingCluster(CONFIG)
    nodes.lose()
    nodes.now = 1.1
    nodes.give(R1, R0, Alive(0, 0, 0))
    nodes.give(R2, R0, Alive(0, 0, 0, silent=[0]))
    assert reports(nodes, R0) == [False] * 4


@pytest.mark.parametrize("silent", [[0, 0], [-1, 0], [0, 1 << 62]], ids=str)
def test_a_heartbeat_with_odd_replicas_still_says_whom_its_sender_does_not_hear(
    silent: list[int],
) -> None:
    """It must neither stop this replica nor count for another one."""
    nodes = OrderingCluster(CONFIG)
    for sender in (R1, R2, R3):
        nodes.give(sender, R0, Alive(0, 0, 0, silent=silent))
    nodes.lose()
    nodes.expire(R0, HEARTBEAT)
    assert reports(nodes, R0) == [False] * 4


def test_a_heartbeat_lists_the_replicas_that_its_sender_does_not_hear() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.lose()
    nodes.now = 1.1
    nodes.give(R1, R0, Alive(0, 0, 0))
    nodes.give(R4, R0, Alive(0, 0, 0))
    nodes.expire(R0, HEARTBEAT)
    assert [each.message.silent for each in nodes.lose(Alive, sender=R0)] == [[2, 3]] * 4


def test_a_candidate_waits_for_promises_as_long_as_a_quorum_hears_it() -> None:
    """On a network that is slower than the timeout, it would otherwise never lead."""
    nodes = OrderingCluster(CONFIG)
    nodes.promote(1)
    promises = nodes.lose(Prepare)
    pass_time(nodes, 5.0, without=(Prepare,))
    assert views(nodes) == {1}
    nodes.arrive(promises)
    nodes.settle()
    assert nodes.replicas[1].ordering.is_leader


def test_a_leader_does_not_count_replicas_that_have_restarted_and_do_not_vote_yet() -> None:
    """They may wait for a decision that needs their votes."""
    nodes = OrderingCluster(msgspec.structs.replace(CONFIG, crash_model="epoch"))
    nodes.lose()
    nodes.now = 1.1
    nodes.give(R1, R0, Alive(0, 0, 0))
    nodes.give(R2, R0, RecoveryQuery(2))
    nodes.lose()
    nodes.expire(R0, HEARTBEAT)
    assert reports(nodes, R0) == [False] * 4


def test_a_leader_is_replaced_only_if_a_quorum_has_lost_it() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.now = 1.1
    nodes.expire(R1, SUSPECT)
    nodes.give(R2, R1, Alive(0, 0, 0, has_leader=False))
    assert nodes.on_wire(Prepare) == [], "two of five"
    nodes.give(R3, R1, Alive(0, 0, 0, has_leader=False))
    assert len(nodes.on_wire(Prepare, sender=R1)) == 4


def test_a_leader_that_is_heard_again_is_not_replaced() -> None:
    nodes = OrderingCluster(CONFIG)
    nodes.now = 1.1
    nodes.expire(R1, SUSPECT)
    nodes.give(R2, R1, Alive(0, 0, 0, has_leader=False))
    nodes.give(R0, R1, Alive(0, 0, 0))
    nodes.give(R3, R1, Alive(0, 0, 0, has_leader=False))
    assert nodes.on_wire(Prepare) == []


def test_a_replica_that_has_heard_its_leader_again_waits_for_its_turn_the_next_time() -> None:
    """Otherwise all that have ever waited would compete."""
    nodes = OrderingCluster(CONFIG)
    for lost_at in (1.1, 3.0):
        nodes.now = lost_at
        for sender in (R3, R4):
            nodes.give(sender, R2, Alive(0, 0, 0, has_leader=False))
        assert nodes.on_wire(Prepare) == []
        for sender in (R0, R3, R4):
            nodes.give(sender, R2, Alive(0, 0, 0))


def test_a_replica_that_nobody_hears_does_not_replace_the_leader() -> None:
    """It would never lead, and disturb those that can."""
    nodes = OrderingCluster(CONFIG)
    nodes.now = 1.1
    nodes.expire(R1, SUSPECT)
    for sender in (R2, R3, R4):
        nodes.give(sender, R1, Alive(0, 0, 0, has_leader=False, silent=[0, 1]))
    assert nodes.on_wire(Prepare) == []
    for sender in (R2, R3):
        nodes.give(sender, R1, Alive(0, 0, 0, has_leader=False, silent=[0]))
    assert len(nodes.on_wire(Prepare, sender=R1)) == 4


def test_reports_of_replicas_that_have_fallen_silent_do_not_count() -> None:
    """With them a replica would start a view that it cannot lead, and disturb the others."""
    nodes = OrderingCluster(CONFIG)
    nodes.now = 1.1
    nodes.expire(R1, SUSPECT)
    nodes.give(R2, R1, Alive(0, 0, 0, has_leader=False))
    nodes.now += 1.1
    nodes.give(R3, R1, Alive(0, 0, 0, has_leader=False))
    assert nodes.on_wire(Prepare) == []
    nodes.give(R4, R1, Alive(0, 0, 0, silent=[2]))
    assert nodes.on_wire(Prepare) == [], "it has enough links, but replica 2 may hear the leader"


@pytest.mark.parametrize(
    ("links", "changes"),
    [
        pytest.param([(0, 1), (1, 2)], 0, id="chained: one link of three is broken"),
        pytest.param([(0, 1), (0, 3), (3, 4), (4, 2)], 0, id="a chain, the leader in it"),
        pytest.param([(0, 1), (0, 2), (0, 3), (0, 4)], 0, id="only the leader has a majority"),
        pytest.param([(2, 0), (2, 1), (2, 3), (2, 4)], 1, id="quorum loss: only 2 has a majority"),
        pytest.param(
            [(0, 1), (1, 2), (1, 3), (2, 3)], 1, id="the leader reaches one of the others"
        ),
    ],
)
def test_in_a_partial_partition_the_leader_changes_at_most_once(
    links: list[tuple[int, int]], changes: int
) -> None:
    nodes = OrderingCluster(msgspec.structs.replace(CONFIG, replicas=max(map(max, links)) + 1))
    working = {(replica(a), replica(b)) for pair in links for a, b in (pair, pair[::-1])}
    views_led: list[tuple[float, int]] = []
    while nodes.now < 30:
        (address, name), _ = min(nodes.timers.items(), key=lambda timer: timer[1])
        nodes.expire(address, name)
        nodes.settle(without=lambda envelope: (envelope.sender, envelope.receiver) not in working)
        for log in (node.ordering for node in nodes.replicas):
            if log.is_leader and log.view not in [view for _, view in views_led]:
                views_led.append((nodes.now, log.view))
    assert len(views_led) == 1 + changes
    since, view = views_led[-1]
    assert since < 2 * CONFIG.suspect_timeout_ms / 1e3
    leader = view % len(nodes.replicas)
    nodes.propose(leader, b"a")
    nodes.settle(without=lambda envelope: (envelope.sender, envelope.receiver) not in working)
    assert nodes.ordered(leader) == [b"a"]


def test_a_replica_without_a_link_to_the_leader_gets_decisions_at_once() -> None:
    """Otherwise it would wait for a heartbeat of another replica each time."""
    nodes = OrderingCluster(CONFIG)

    def is_lost(envelope: Envelope) -> bool:
        return {envelope.sender, envelope.receiver} == {R0, R1}

    while nodes.now < 2.0:
        (address, name), _ = min(nodes.timers.items(), key=lambda timer: timer[1])
        nodes.expire(address, name)
        nodes.settle(without=is_lost)
    nodes.propose(0, b"a")
    nodes.settle(without=is_lost)
    assert nodes.ordered(1) == [b"a"]


def test_a_leader_does_not_send_decisions_to_a_replica_that_does_not_hear_it() -> None:
    """It has the most to do, and only the others reach that replica."""
    nodes = OrderingCluster(CONFIG)
    nodes.give(R4, R0, Alive(0, 0, 0, has_leader=False, silent=[0]))
    nodes.propose(0, b"a")
    for accepting in (R1, R2):
        nodes.give(accepting, R0, Accept(0, 0))
    assert nodes.ordered(0) == [b"a"]
    assert nodes.on_wire(Alive, sender=R0) == []


def test_an_isolated_follower_still_sends_heartbeats() -> None:
    """Another replica may need them to keep its majority."""
    nodes = OrderingCluster(CONFIG)
    nodes.lose()
    nodes.now = 5.0
    nodes.expire(R1, HEARTBEAT)
    assert len(nodes.on_wire(Alive, sender=R1)) == 4
