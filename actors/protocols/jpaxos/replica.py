"""JPaxos: Multi-Paxos with batching and pipelining, whose leader receives all requests.

Every replica executes the decided batches. The leader replies, and other replicas redirect clients
to it. Multi-Paxos is the same with one request per instance.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import get_args

from msgspec.structs import replace

from actors.protocols.config import AcceptTo, Config, ReadsFrom, WorkloadConfig
from actors.protocols.execution.batcher import Batcher
from actors.protocols.execution.client_sessions import ClientSessions
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.routes import RoutedReplica
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.quorums import Majority, Quorums
from actors.protocols.log.replicated_log import ReplicatedLog
from actors.protocols.messages import Message, Requests
from actors.protocols.node import Effect
from actors.protocols.paxos.paxos import NO_OP
from actors.protocols.presentation import Paper
from actors.protocols.registry import LEADER, Formula, Protocol, Round, order
from actors.protocols.request_batch import RequestBatch
from actors.protocols.types import Instance, NodeId, ReplicaId

BATCH = "batch"


class JPaxosReplica(RoutedReplica):
    """A replica of JPaxos. A protocol that overrides `replicate` chooses its own routes."""

    _requests_per_instance_max = 0  # As many as fit a batch.
    _quorums: Callable[[int], Quorums] = Majority
    _log_type: type[ReplicatedLog] = ReplicatedLog

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        super().__init__(me, config)
        if self._has_own_ways:
            config = replace(config, accept_to="leader")
        self.executor = Executor(service, config.clients)
        journal = DurableState(config, self._out, records)
        quorums = self._create_quorums(config)
        self.ordering = self._log_type(
            me, config, journal, self._out, self.executor, quorums=quorums
        )
        self._sessions = ClientSessions(config, self._out)
        self._batcher = Batcher(
            config.batch_bytes_max, config.batch_delay_ms / 1e3, self._requests_per_instance_max
        )
        self._has_lease = config.reads_from == "leader"
        self._admitting_view = 0  # The view in which requests were last admitted.
        self._batch_timer_at: float | None = None

    def _create_quorums(self, config: Config) -> Quorums:
        return type(self)._quorums(config.replicas)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a replica or a client actor."""
        if type(message) is Requests:
            self._now = now
            self._sessions.on_requests(sender, message)
        else:
            super().on_message(sender, message, now)

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        super().on_timer(name, now)
        if name == BATCH:
            self._batch_timer_at = None

    def drain(self) -> Sequence[Effect]:
        """Admit and propose requests. Execute decided ones if there is nothing to send."""
        while effects := self._take_step():
            if routed := self._route(effects):
                return routed
        return ()

    def _take_step(self) -> Sequence[Effect]:
        if self.ordering.take_restored():
            self._reply_after_restore(self.executor.last_replies())
        if self._sessions.has_arrivals or self.ordering.view != self._admitting_view:
            self._admit_requests()
        if self._batcher.queued_requests:
            self._propose()
        self.ordering.finish_step(self._now)
        if not self._out:
            self._execute()
        return self._out.drain()

    def _admit_requests(self) -> None:
        view, leader = self.ordering.view, self.ordering.leader
        if view != self._admitting_view:
            # Requests of another view may or may not be ordered. Clients retransmit them.
            self._admitting_view = view
            self._batcher.clear()
            self._sessions.redirect(leader)
        elif leader != self._me:
            self._sessions.redirect(leader)
        elif (requests := self._sessions.take_new_requests()) is not None:
            if self._sessions.has_copies:
                self._send_due(self.executor.find_replies(requests))
                requests = self._sessions.select_pending(requests)
            self._batcher.add(requests, self._now)

    def _propose(self) -> None:
        while self.ordering.can_propose and self._batcher.is_due(self._now):
            self.ordering.propose(self._batcher.take().encode(), self._now)
        due_at = self._batcher.due_at
        if due_at is not None and due_at > self._now and due_at != self._batch_timer_at:
            self._batch_timer_at = due_at
            self._out.set_timer(BATCH, due_at)

    def _execute(self) -> None:
        for instance, value in self.ordering.take_decided():
            if value != NO_OP:
                self._reply(instance, self.executor.execute(value))
            self.ordering.mark_executed(instance)

    def _reply(self, instance: Instance, replies: RequestBatch) -> None:  # noqa: ARG002 - see subclass.
        self._send_due(replies)

    def _reply_after_restore(self, replies: RequestBatch) -> None:
        """Send the replies that are due here. The snapshot contains those to all clients."""
        self._send_due(replies)

    def _send_due(self, replies: RequestBatch) -> None:
        # A candidate may know of a decision before the leader, which answers reads. It replies when
        # it leads: the request is still in its queue, and is ordered again.
        if self.ordering.is_leader or not self._has_lease:
            self._sessions.send_replies(replies)

    def gauges(self) -> dict[str, float]:
        """Return the state of the log and the queues."""
        return {
            **super().gauges(),
            "pending_requests": self._sessions.pending,
            "batcher_requests": self._batcher.queued_requests,
        }

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, batched, decided and executed requests."""
        return {**self._sessions.counts(), **self._batcher.counts(), **super().counts()}


def cost(round_: Round, config: WorkloadConfig, *, is_batched: bool = True) -> None:
    """Order one batch."""
    batch = round_.batch(config.batch_bytes_max if is_batched else 1)
    round_.serve(LEADER, batch)
    order(round_, config, batch)
    round_.execute(batch)


FORMULAS: Mapping[AcceptTo, Formula] = {
    "all": Formula("n² + n + 2", lambda n: n**2 + n + 2),
    "leader": Formula("2n + 2", lambda n: 2 * n + 2),
}

PROTOCOL = Protocol(
    "jpaxos",
    "Multi-Paxos, batched and pipelined: clients talk to the leader",
    JPaxosReplica,
    cost=cost,
    formulas=FORMULAS,
    reads_from=get_args(ReadsFrom),
    label="JPaxos",
    colour="#0072B2",
    paper=Paper(
        "JPaxos: State Machine Replication Based on the Paxos Protocol",
        (
            "Kończak, Jan",
            "Santos, Nuno",
            "Żurkowski, Tomasz",
            "Wojciechowski, Paweł T.",
            "Schiper, André",
        ),
        2011,
        institution="EPFL",
        number=167765,
        url="https://infoscience.epfl.ch/record/167765",
    ),
    rank=1,
    comparisons=(("jpaxos",),),
)
