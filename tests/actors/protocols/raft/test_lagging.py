"""Replicas of Raft that lag or have restarted keep a log without gaps."""

import pytest

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.failure_detector import HEARTBEAT
from actors.protocols.messages import (
    AppendEntries,
    AppendOk,
    AppendRejected,
    CatchUpResponse,
    LogTruncated,
    PreVote,
    PreVoteOk,
    SnapshotChunk,
    SnapshotQuery,
)
from actors.protocols.node import EffectBuffer, ReplaceRecords, Store
from actors.protocols.raft.entries import RaftEntries, encode_entry
from actors.protocols.raft.replicated_log import RaftLog
from actors.simulation.network import Network
from actors.simulation.system import System
from tests.actors.protocols.manual_network import OrderedValues, replica
from tests.support.protocols.raft_cluster import RaftCluster, cluster, without

R0, R1, R2 = map(replica, range(3))
FULL = Config(accept_to="leader", crash_model="full", window=8)


def test_decisions_that_a_former_incarnation_has_requested_leave_no_gap() -> None:
    """Otherwise its next vote would count for entries that it lacks."""
    nodes = cluster()
    nodes.lose()
    nodes.give(R1, R2, CatchUpResponse(0, 3, [encode_entry(0, b"d")]))
    nodes.give(R0, R2, AppendEntries(0, 0, 3, 0, [encode_entry(0, b"e")], -1))
    assert nodes.on_wire(AppendOk) == []
    assert nodes.entries(2) == []


def test_a_replica_accepts_all_entries_of_a_leader_that_has_forgotten_decisions() -> None:
    """A crash may undo them. Then more instances are open than the window allows."""
    nodes = RaftCluster(Config(accept_to="leader", window=1, frame_bytes_max=100))
    nodes.lose()
    for instance in range(3):
        nodes.give(R0, R2, AppendEntries(0, 0, instance - 1, 0, [encode_entry(0, b"value")], -1))
    assert len(nodes.on_wire(AppendOk)) == 3


def restored(records: list[bytes]) -> RaftEntries:
    """Return the log to which a journal leads."""
    out = EffectBuffer()
    journal = DurableState(FULL, out, records)
    return RaftLog(2, FULL, journal, out, OrderedValues()).log


def test_a_crash_while_a_snapshot_is_stored_leaves_no_gap() -> None:
    nodes = RaftCluster(FULL)
    nodes.propose(0, b"a", b"b")
    nodes.settle(without=lambda envelope: R2 in envelope[:2])
    nodes.give(R0, R2, LogTruncated(2))
    nodes.deliver(SnapshotQuery)
    nodes.propose(0, b"c")
    lagging = nodes.replicas[2]
    for sender, _, message in nodes.lose(SnapshotChunk, AppendEntries, to=R2):
        lagging.on_message(sender, message, nodes.now)
    records: list[bytes] = []
    for effect in lagging.drain():
        if isinstance(effect, Store):
            records.append(effect.record)
        elif isinstance(effect, ReplaceRecords):
            records = [*effect.records]
        log = restored(records)
        assert len(log) == log.end - log.first_retained
    assert log.last == (0, 2)


def test_one_snapshot_serves_a_follower_whose_round_trip_outlasts_the_retained_log() -> None:
    timers = {"suspect_timeout_ms": 200, "heartbeat_interval_ms": 20}
    short = {"retained_log_bytes_max": 1500, "window": 8}
    config = WorkloadConfig(protocol="raft", clients=4, crash_model="full", **timers, **short)
    system = System(config, Network(0.002, 0.002))
    for one, other in ((2, None), (0, 2), (1, 2)):
        system.slow(one, other, 0.03)
    system.world.run(0.1)
    system.crash(2)
    system.world.run(0.3)
    system.restart(2)
    system.world.run(1.0)
    assert system.replicas[2].counts()["snapshots_installed"] == 1


def offered_a_snapshot(n: int = 3, **settings: int) -> RaftCluster:
    """Return replicas whose leader has dropped what replica 1 lacks, and has sent its offer."""
    nodes = cluster(n, retained_log_bytes_max=1, **settings)
    nodes.propose(0, b"a", b"b")
    nodes.settle(without(R1))
    nodes.expire(R0, HEARTBEAT)
    nodes.lose()
    nodes.propose(0, b"c")
    nodes.deliver(AppendEntries, to=R1)
    nodes.deliver(AppendRejected)
    return nodes


def test_a_late_query_for_a_snapshot_does_not_move_the_next_index_back() -> None:
    """Behind matchIndex, the leader would offer snapshots for ever that the follower ignores."""
    nodes = offered_a_snapshot(5, frame_bytes_max=3200)
    nodes.deliver(LogTruncated)
    late = nodes.on_wire(SnapshotQuery)
    nodes.settle()
    nodes.propose(0, *[b"x" * 200] * 3)
    nodes.deliver(AppendEntries, to=R1)
    nodes.deliver(AppendOk)
    nodes.propose(0, b"lost")
    nodes.lose()
    nodes.propose(0, b"rejected")
    nodes.deliver(AppendEntries, to=R1)
    nodes.deliver(AppendRejected)
    peer = nodes.replicas[0].ordering.peers[1]
    before = peer.next_index
    nodes.arrive(late)
    assert peer.next_index == before > peer.match_index


@pytest.mark.parametrize("kind", [LogTruncated, SnapshotChunk])
def test_a_follower_that_gets_only_a_snapshot_does_not_help_to_depose_its_leader(
    kind: type,
) -> None:
    nodes = offered_a_snapshot(frame_bytes_max=32)
    if kind is SnapshotChunk:
        nodes.deliver(LogTruncated)
        nodes.deliver(SnapshotQuery)
    follower = nodes.replicas[1].ordering
    follower._consensus.convert_to_follower()  # As after a restart.
    nodes.deliver(kind)
    nodes.give(R2, R1, PreVote(1, 10, 0))
    assert (follower.leader_of(0), nodes.on_wire(PreVoteOk)) == (0, [])


def test_a_chunk_of_another_follower_names_no_leader() -> None:
    nodes = cluster()
    nodes.propose(0, b"a")
    nodes.settle(without(R1))
    follower = nodes.replicas[1].ordering
    follower._consensus.convert_to_follower()
    nodes.give(R2, R1, LogTruncated(0))
    nodes.settle(without(R0))
    assert (nodes.ordered(1), follower.leader_of(0)) == ([b"a"], None)
