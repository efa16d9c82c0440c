"""JPaxos: Multi-Paxos with batching and pipelining, whose leader receives all requests.

Every replica executes the decided batches. The leader replies, and other replicas redirect clients
to it. Multi-Paxos is the same with one request per instance.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, get_args

from msgspec.structs import replace

from actors.protocols.config import AcceptTo, Config, ReadsFrom, WorkloadConfig
from actors.protocols.execution.admission import Admission
from actors.protocols.execution.batcher import Batcher
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.jpaxos.routes import OwnRoutes, Routes, add_voters
from actors.protocols.log.durable_state import DurableState
from actors.protocols.log.leader_log import LeaderLog
from actors.protocols.log.replica import LogReplica
from actors.protocols.messages import Accept, Message, Propose, Requests
from actors.protocols.milestones import BATCHED, DECIDED, Tracer
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.paxos.paxos import NO_OP
from actors.protocols.paxos.replicated_log import ReplicatedLog
from actors.protocols.presentation import Paper
from actors.protocols.quorums import Quorums
from actors.protocols.registry import LEADER, Formula, Protocol, Round, order, quorums_of
from actors.protocols.request_batch import RequestBatch
from actors.protocols.types import Instance, NodeId, ReplicaId, other_replicas


class JPaxosReplica(LogReplica):
    """A replica of JPaxos. A protocol that overrides `replicate` chooses its own routes."""

    _requests_per_instance_max = 0  # As many as fit a batch.
    _quorums: Callable[[int], Quorums] | None = None  # In place of the declared ones.
    _log_type: type[LeaderLog] = ReplicatedLog
    _routes_type: type[Routes] = Routes

    def __init_subclass__(cls) -> None:
        """Give a subclass that overrides `replicate` the `OwnRoutes`, unless it names others."""
        if cls.replicate is not JPaxosReplica.replicate and "_routes_type" not in vars(cls):
            cls._routes_type = OwnRoutes

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        self._me = me
        self._out = EffectBuffer()
        # A user's subclass may rebind `me`, `others` and `out`, so this class uses private names.
        self.me = me
        """This replica's id, from 0."""
        self.others: Sequence[NodeId] = other_replicas(me, config.replicas)
        """The other responsive replicas. The log sends unresponsive ones what they missed."""
        self.out = self._out
        """Collects the messages to send."""
        if not self._routes_type.is_direct:
            config = replace(config, accept_to="leader")
        self.executor = Executor(service, config.clients)
        journal = DurableState(config, self._out, records)
        quorums = self._create_quorums(config)
        self.ordering = self._log_type(
            me, config, journal, self._out, self.executor, quorums=quorums
        )
        self._routes = self._routes_type(self, config, self._out)
        self._batcher = Batcher(
            config.batch_bytes_max, config.batch_delay_ms / 1e3, self._requests_per_instance_max
        )
        self._sessions = Admission(config, self._out, self._batcher)
        self._has_lease = config.reads_from == "leader"
        self._admitted_under = 0, LEADER  # The view and leader when requests were last admitted.

    def _create_quorums(self, config: Config) -> Quorums:
        create_quorums = type(self)._quorums
        return create_quorums(config.replicas) if create_quorums else quorums_of(config)

    # --- Routes that a protocol may choose ---

    def replicate(self, proposal: Propose) -> None:
        """Send a new proposal to the other replicas. Only the leader calls this.

        A protocol sends it to `self.others` in its own messages.
        """
        self._out.broadcast(self.others, proposal)

    def pass_on(self, message: Any) -> None:
        """Send the proposal in `message`, a `PassedPropose`, to the next replicas.

        This replica has accepted it. If it sends the proposal to nobody, all votes so far go to the
        leader.
        """
        raise NotImplementedError(f"{type(self).__name__} must define `pass_on`")

    def send_vote(self, vote: Accept, sender: NodeId, message: Any) -> None:  # noqa: ARG002 - for subclasses.
        """Send this replica's vote for the proposal that `sender` has sent in `message`.

        By default it travels on with the proposal. A protocol whose replicas collect votes
        overrides this.
        """
        voters = [*message.voters, self._me]
        self.pass_on(message)
        if not add_voters(self._out, message.proposal, voters):
            self.send_votes(vote, voters)

    def send_votes(self, vote: Accept, voters: Sequence[ReplicaId]) -> None:
        """Send the same vote of several replicas to the leader, which counts them."""
        self._routes.send_votes(vote, voters)

    # --- Events ---

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message from a replica or a client actor."""
        self._now = now
        if type(message) is Requests:
            self._sessions.on_requests(sender, message)
        elif self._routes.is_direct or not self._routes.on_message(sender, message, now):
            super().on_message(sender, message, now)

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        super().on_timer(name, now)
        self._routes.on_timer(name, now)

    def drain(self) -> Sequence[Effect]:
        """Admit and propose requests. Execute decided ones if there is nothing to send."""
        while effects := self._take_step():
            if routed := self._routes.route(effects, self._now):
                return routed
        return ()

    def _take_step(self) -> Sequence[Effect]:
        """Do the work that is possible now, and return its effects before they are routed."""
        if self.ordering.take_restored():
            self._reply_after_restore(self.executor.last_replies())
        if self._sessions.has_arrivals or self.ordering.view_and_leader != self._admitted_under:
            self._admit_requests()
        if self._batcher.queued_requests:
            self._propose()
        self.ordering.finish_step(self._now)
        if self.ordering.log.has_new_decisions and not self._out:
            self._execute()
        return self._out.drain()

    def _admit_requests(self) -> None:
        view, leader = self.ordering.view_and_leader
        if (view, leader) != self._admitted_under:
            # Requests of another view may or may not be ordered. Clients retransmit them.
            self._admitted_under = view, leader
            self._batcher.clear()
            self._sessions.redirect(leader)
        elif leader != self._me:
            self._sessions.redirect(leader)
        elif requests := self._sessions.take_unexecuted(self.executor, self._send_due):
            self._batcher.add(requests, self._now)

    def _propose(self) -> None:
        for batch in self._sessions.due_batches(lambda: self.ordering.can_propose, self._now):
            value = batch.encode()
            self._out.tracer.mark(BATCHED, value)
            self.ordering.propose(value, self._now)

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
        """Send replies to the clients that wait here, if this replica may reply."""
        # With a lease only the leader replies, or its reads could miss an acknowledged write. A
        # candidate replies once it leads: the request is still in its queue, and is ordered again.
        if self._sessions.pending and (not self._has_lease or self.ordering.is_leader):
            self._sessions.send_replies(replies)

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report request milestones to `tracer`, for the latency breakdown."""
        self._out.tracer = tracer
        self.ordering.log.trace_decision = self._trace_decision

    def _trace_decision(self, instance: Instance) -> None:
        if self._sessions.pending:
            self._out.tracer.mark(DECIDED, self.ordering.log.value_at(instance))

    def gauges(self) -> dict[str, float]:
        """Return the state of the log and the queues."""
        pending = self._sessions.pending + self.ordering.reads.pending
        return {**super().gauges(), **self._sessions.gauges(), "pending_requests": pending}

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, batched, decided and executed requests."""
        return {**self._sessions.counts(), **super().counts()}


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
    clients="leader",
    specification="paxos",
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
