"""Raft nodes whose messages a test delivers."""

from typing import Any

from actors.protocols.config import Config
from actors.protocols.messages import RequestVote, VoteGranted, VoteWithEntries
from actors.protocols.raft.entries import value_of
from actors.protocols.raft.replicated_log import RaftLog
from actors.protocols.types import NodeId, ReplicaId
from tests.actors.protocols.manual_network import Loss, OrderingCluster, OrderingNode, replica

R0, R1, R2, R3, R4 = map(replica, range(5))


class RaftNode(OrderingNode):
    log_type = RaftLog


class RaftCluster(OrderingCluster):
    node_type = RaftNode

    def entries(self, number: ReplicaId) -> list[tuple[int, bytes]]:
        """Return the term and the value of each uncommitted entry of a replica."""
        log = self.replicas[number].ordering.log
        return [
            (each.view, value_of(each.value)) for each in log.accepted_from(log.first_undecided)
        ]

    def elect(self, candidate: ReplicaId, *voters: ReplicaId) -> None:
        """Let a candidate lead with the votes of these replicas, which arrive in this order."""
        self.lose()
        self.promote(candidate)
        for voter in voters:
            self.deliver(RequestVote, to=replica(voter))
        self.deliver(VoteGranted, VoteWithEntries)


def cluster(n: int = 3, **settings: Any) -> RaftCluster:
    return RaftCluster(Config(**{"replicas": n, "window": 8} | settings))


def without(*cut_off: NodeId) -> Loss:
    return lambda envelope: envelope.sender in cut_off or envelope.receiver in cut_off
