"""Mandator over Multi-Paxos: S-Paxos with fewer acknowledgements, and cuts instead of ids.

The rules follow the Mandator paper (arXiv:2209.06152).

- Each host runs one replica and one coordinator. The *owner* of a lane is the replica on the same
  host as the lane's coordinator.
- A replica acknowledges a batch only to the owner of its lane, with a `BatchAck`. The owner reports
  to the leader, with a `BatchStatus`, which replicas store the lane's batches. So a batch takes
  O(n) messages, not O(n^2).
- The leader orders a cut. One decision orders all batches up to there.
- Heartbeats carry what each replica stores, in case a message is lost or the leader changes.

The owner reports a batch as soon as it is stable, and does not wait for the lane's next batch. So
the last batches of a burst are ordered even if no further ones follow.

Replicas must keep what they have acknowledged. So Mandator does not support the crash model
`epoch`, in which a replica restarts without its batches.

It reuses the S-Paxos code, with two subclasses. `LaneDissemination` changes who receives acks and
statuses. `MandatorReplica` accepts statuses, and makes each ordered id stand for its whole lane up
to that id.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.peers import Peers
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.messages import Message
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.presentation import Paper
from actors.protocols.registry import LEADER, NUMBER, Formula, Protocol, Round
from actors.protocols.spaxos.batch_ids import SequenceSet, decode_ids
from actors.protocols.spaxos.coordinator import SPaxosCoordinator
from actors.protocols.spaxos.dissemination import Dissemination
from actors.protocols.spaxos.messages import MESSAGES, BatchAck, BatchPayload, BatchStatus
from actors.protocols.spaxos.protocol import disseminate, order_ids
from actors.protocols.spaxos.replica import SPaxosReplica
from actors.protocols.types import BatchId, NodeId, RemoteProtocolError, ReplicaId, host_of_origin


class LaneDissemination(Dissemination):
    """Stores the payloads (the requests of batches) of one replica, and acknowledges them.

    The base class decides when to send. After each event, it calls `_send_status` if more batches
    of this host are stable or `_is_status_due` is set. It calls `_acknowledge` shortly after a
    payload has arrived; `_ack_since` is the time of that arrival, or None if no ack is pending.
    This class changes the receivers: acks go to fewer replicas, and a status also to the leader.
    """

    def __init__(
        self,
        peers: Peers,
        config: Config,
        journal: DurableState,
        epochs: IncarnationVector,
        out: EffectBuffer,
    ) -> None:
        super().__init__(peers, config, journal, epochs, out)
        self._leader: ReplicaId = 0
        self._unacknowledged: set[ReplicaId] = set()
        """Hosts whose batches have arrived since the last acknowledgement."""

    def follow(self, leader: ReplicaId) -> None:
        """Record who leads. If the leader has changed, schedule a status for the new one."""
        if leader != self._leader:
            self._leader = leader
            self._is_status_due = True

    def on_payload(self, sender: NodeId, message: BatchPayload, now: float) -> None:
        """Store a payload, and schedule its acknowledgement."""
        super().on_payload(sender, message, now)
        self._unacknowledged.add(host_of_origin(message.origin, self._replicas))

    def on_heartbeat(self) -> None:
        """Repeat the status, and the ack to all replicas. Free old executed payloads."""
        self._unacknowledged.update(other.number for other in self._others)
        super().on_heartbeat()

    def _acknowledge(self) -> None:
        """Acknowledge to the owners of the lanes whose batches have arrived.

        The ack has a number for each origin: the sequence up to which this replica stores batches.
        """
        self._ack_since = None
        hosts = [other for other in self._others if other.number in self._unacknowledged]
        self._unacknowledged.clear()
        self._out.broadcast(hosts, BatchAck(self.held_up_to(), self._epochs.vector()))

    def _send_status(self, status: BatchStatus) -> None:
        """Send a status to this host's coordinator, as S-Paxos does, and also to the leader."""
        super()._send_status(status)
        if self._leader != self._me:
            self._out.send(NodeId("replica", self._leader), status)

    def on_status(self, message: BatchStatus, now: float) -> None:
        """Record which replicas store another host's batches, and fetch any that do not arrive.

        Unlike an ack, a status is about one origin, and `held` has a number for each replica: the
        sequence up to which that replica stores the origin's batches.
        """
        self.stability.record_holders(message.origin, message.held)
        self.fetcher.on_known(message.origin, max(message.held), now)


class MandatorReplica(SPaxosReplica):
    """A replica of Mandator."""

    _dissemination: LaneDissemination
    _dissemination_type = LaneDissemination

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a replica or a coordinator."""
        if type(message) is not BatchStatus:
            super().on_message(sender, message, now)
            return
        self._now = now
        is_owner = sender == NodeId("replica", host_of_origin(message.origin, self._replicas))
        if not is_owner or message.origin < 0 or len(message.held) != self._replicas:
            raise RemoteProtocolError(f"{sender} sends a status of origin {message.origin}")
        self._dissemination.on_status(message, now)

    def drain(self) -> Sequence[Effect]:
        """Do the work of S-Paxos, and keep the leader informed."""
        self._dissemination.follow(self.ordering.leader)
        return super().drain()

    # --- Cuts ---
    # The base class keeps two sets of sequences for each origin: `_ordered` has decided batches,
    # and the leader's `proposed` also has those in open proposals. S-Paxos adds one batch to them
    # for each id. The id in a cut also stands for all earlier batches, which `_add_cut` adds.

    def _iter_stable_unproposed(self, proposed: defaultdict[int, SequenceSet]) -> Iterator[BatchId]:
        """Yield the last stable batch of each lane that has new ones, as far as there is room.

        The lanes take turns at being first, so that none starves.
        """
        batches = list(super()._iter_stable_unproposed(proposed))
        batches = self._within_room(batches, proposed)
        last = {batch.origin: batch for batch in batches}
        yield from (batch for batch in batches if batch is last[batch.origin])

    def _next_to_propose(self, proposed: defaultdict[int, SequenceSet]) -> list[BatchId]:
        """Return the next cut to propose, and add all batches that it covers to `proposed`."""
        cut = super()._next_to_propose(proposed)
        _add_cut(proposed, cut)
        return cut

    def _rebuild_proposed(self) -> defaultdict[int, SequenceSet]:
        """Return, for a new leader, the batches that decided cuts or its open proposals cover."""
        proposed = super()._rebuild_proposed()
        for value in self.ordering.proposed_values():
            _add_cut(proposed, decode_ids(value))
        return proposed

    def _newly_ordered(self, value: bytes) -> list[BatchId]:
        """Return, lane by lane, the batches of a decided cut that no earlier cut has ordered."""
        cut, ordered = decode_ids(value), self._ordered
        # Only a statistic: it counts the ids that are ordered a second time.
        self._repeated += sum(last in ordered[origin] for origin, last in cut)
        new_batches = [
            BatchId(origin, sequence)
            for origin, last in cut
            for sequence in ordered[origin].missing(last)
        ]
        _add_cut(ordered, cut)
        return new_batches


def _add_cut(lanes: defaultdict[int, SequenceSet], cut: Iterable[BatchId]) -> None:
    """Add all batches of each lane up to the one that a cut names."""
    for origin, last in cut:
        up_to_last = SequenceSet.from_ranges(contiguous_up_to=last, sparse=[])
        lanes[origin].update(up_to_last)


def _cost(round_: Round, config: WorkloadConfig) -> None:
    """List the messages of one round of full batches, from which the capacity is computed.

    `NUMBER` stands for any sequence, because only the size of a message matters.
    """
    held = [NUMBER] * config.replicas
    for host in range(config.replicas):
        disseminate(round_, config, host)
        for replica in range(config.replicas):
            round_.send(replica, BatchAck(held, []), host)
        round_.send(host, BatchStatus(host, held), LEADER)
    order_ids(round_, config, per_host=1)


PROTOCOL = Protocol(
    "mandator",
    "Mandator over Multi-Paxos: S-Paxos with fewer acks, and one id for many batches",
    MandatorReplica,
    SPaxosCoordinator,
    messages=MESSAGES,
    crash_models=("crash_stop", "full"),
    reads_from=("log", "any_replica"),
    cost=_cost,
    # The messages that one request takes with n replicas if nothing is batched. The key is the
    # setting `accept_to`: whether the votes of Paxos go to all replicas, or only to the leader.
    formulas={
        "all": Formula("n² + 3n + 2", lambda n: n**2 + 3 * n + 2),
        "leader": Formula("5n + 2", lambda n: 5 * n + 2),
    },
    clients="nearest",
    specification="paxos",
    disseminates=True,
    label="Mandator",
    colour="#8458BD",
    paper=Paper(
        "Mandator and Sporades: Robust Wide-Area Consensus with Efficient Request Dissemination",
        ("Tennage, Pasindu", "Desjardins, Antoine", "Kokoris Kogias, Eleftherios"),
        2022,
        arxiv="2209.06152",
    ),
    offloading="shared dissemination",
    baseline="jpaxos",
    rank=6,  # The position among the protocols in menus and in the palette.
    comparisons=(("spaxos", "mandator"), ("jpaxos", "pigpaxos", "spaxos", "mandator")),
    ignores=("batch_delay_ms",),
)
