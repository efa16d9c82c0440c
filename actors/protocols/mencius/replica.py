"""The Mencius replica: every host serves its nearest clients, and orders their requests itself.

`MenciusLog` has the rules for suggestions, skips and revocations. This file adds the clients.

`PROTOCOL` registers Mencius, with a `cost` model that lists the messages of one round. `NUMBER`
stands for any instance in these.
"""

from collections.abc import Sequence

from actors.protocols.config import Config, WorkloadConfig
from actors.protocols.display import Slot
from actors.protocols.execution.admission import Admission
from actors.protocols.execution.batcher import Batcher
from actors.protocols.execution.executor import Executor
from actors.protocols.execution.service import Service
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.durable_state import DurableState
from actors.protocols.mencius.messages import MESSAGES, Learn, Suggest, SuggestOk
from actors.protocols.mencius.replicated_log import MenciusLog
from actors.protocols.messages import Message, Requests
from actors.protocols.milestones import BATCHED, DECIDED, Tracer
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.presentation import Paper
from actors.protocols.registry import NUMBER, Formula, Protocol, Round
from actors.protocols.request_batch import RequestBatch
from actors.protocols.status import Status
from actors.protocols.types import Instance, NodeId, ReplicaId


class MenciusReplica:
    """A replica of Mencius."""

    def __init__(
        self, me: ReplicaId, config: Config, service: Service, records: Sequence[bytes] = ()
    ) -> None:
        self._out = EffectBuffer()
        self.executor = Executor(service, config.clients)
        journal = DurableState(config, self._out, records)
        self.shared = MenciusLog(me, config, journal, self._out, self.executor)
        """This replica's copy of the log that all owners share."""
        self._batcher = Batcher(config.batch_bytes_max, config.batch_delay_ms / 1e3)
        self._sessions = Admission(config, self._out, self._batcher)
        """The client sessions: they admit each request once, and route its reply."""
        # Only a host without a quorum queues this many requests. It drops further ones, because its
        # clients get their replies from other hosts.
        self._queued_max = 2 * config.clients
        self._now = 0.0

    # --- Events ---

    def start(self, now: float) -> None:
        """Start the replica."""
        self._now = now
        self.shared.start(now)

    def suspect_leader(self, now: float) -> None:
        """Revoke the owner that the log waits for."""
        self._now = now
        self.shared.suspect_owner(now)

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a replica or a client actor."""
        self._now = now
        if type(message) is Requests:
            self._sessions.on_requests(sender, message)
        else:
            self.shared.on_message(sender, message, now)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Suspect `peer` soon."""
        self._now = now
        self.shared.on_disconnect(peer, now)

    def on_timer(self, name: str, now: float) -> None:
        """Handle a timer."""
        self._now = now
        self.shared.on_timer(name, now)

    def drain(self) -> Sequence[Effect]:
        """Admit and suggest requests. Execute decided ones if there is nothing to send."""
        if self.shared.take_restored():
            self._sessions.send_replies(self.executor.last_replies())
        if self._sessions.has_arrivals:
            self._admit_requests()
        while True:
            self._suggest()
            self.shared.finish_step(self._now)
            if self._out or not self.shared.log.has_new_decisions:
                return self._out.drain()
            self._execute()

    def _admit_requests(self) -> None:
        requests = self._sessions.take_unexecuted(self.executor, self._sessions.send_replies)
        if requests is None:
            return
        if self._batcher.queued_requests < self._queued_max:
            self._batcher.add(requests, self._now)
        else:
            self._sessions.release(requests)

    def _suggest(self) -> None:
        """Queue again the requests that a revoker has displaced, and suggest the due batches."""
        owner = self.shared.owner
        for value in owner.take_lost():
            self._batcher.add(self._sessions.select_pending(RequestBatch.decode(value)), self._now)
        for batch in self._sessions.due_batches(lambda: self.shared.can_suggest, self._now):
            value = batch.encode()
            self._out.tracer.mark(BATCHED, value)
            owner.suggest(value, self._now)

    def _execute(self) -> None:
        for instance, value in self.shared.take_decided():
            if value != NO_OP:
                self._sessions.send_replies(self.executor.execute(value))
            self.shared.mark_executed(instance)

    # --- State ---

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report the milestones of requests to `tracer`, for the latency breakdown."""
        self._out.tracer = tracer
        self.shared.log.trace_decision = self._trace_decision

    def _trace_decision(self, instance: Instance) -> None:
        log = self.shared.log
        if instance % len(log.turns) == self.shared.peers.me:
            self._out.tracer.mark(DECIDED, log.value_at(instance))

    def status(self) -> Status:
        """Return the progress of the log. No replica leads."""
        return Status(decided=self.shared.log.first_undecided)

    def show_slot(self, instance: Instance) -> Slot:
        """Return for the playground what this replica knows of an instance."""
        return self.shared.log.show_slot(instance, self.shared.peers.me)

    def show_state(self) -> str:
        """Return for the playground the instance in which this owner may suggest next."""
        return f"next turn: instance {self.shared.owner.next}"

    def gauges(self) -> dict[str, float]:
        """Return the state of the log and the queues."""
        return {
            **self.status().gauges(),
            "open_instances": self.shared.owner.open_instances,
            "log_instances": len(self.shared.log),
            "unacknowledged_instances": self.shared.unacknowledged,
            **self._sessions.gauges(),
        }

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted, batched, decided and executed requests."""
        return {**self._sessions.counts(), **self.shared.counts(), **self.executor.counts()}


def cost(round_: Round, config: WorkloadConfig) -> None:
    """Order one batch of each host. Nobody skips."""
    batch, hosts = round_.batch(config.batch_bytes_max), range(config.replicas)
    for owner in hosts:
        round_.serve(owner, batch)
        round_.send(owner, Suggest(NUMBER, batch, NUMBER, NUMBER))
        for voter in hosts:
            if voter != owner:
                receiver = None if config.accept_to == "all" else owner
                round_.send(voter, SuggestOk(NUMBER, NUMBER, NUMBER), receiver)
        if config.accept_to == "leader":
            round_.send(owner, Learn(NUMBER))
        round_.execute(batch)


PROTOCOL = Protocol(
    "mencius",
    "Mencius: hosts take turns in one log, and each orders the requests of its own clients",
    MenciusReplica,
    messages=MESSAGES,
    crash_models=("crash_stop", "full"),
    clients="nearest",
    specification="mencius",
    cost=cost,
    syncs=2,
    formulas={
        "all": Formula("n² + n + 2", lambda n: n**2 + n + 2),
        "leader": Formula("n² + 4", lambda n: n**2 + 4),
    },
    label="Mencius",
    colour="#C98500",
    paper=Paper(
        "Mencius: Building Efficient Replicated State Machines for WANs",
        ("Mao, Yanhua", "Junqueira, Flavio P.", "Marzullo, Keith"),
        2008,
        conference="8th USENIX Symposium on Operating Systems Design and Implementation",
        pages="369-384",
    ),
    offloading="rotating owners",
    baseline="jpaxos",
    is_advised=True,
    rank=10,
)
