"""The clients that load a system. Each has at most one request outstanding.

The state of the clients of a client actor is in arrays indexed by client id. `Load` is what our
protocols' clients share with the clients of external systems such as etcd. `ClientPool` runs the
clients of a protocol. It does no I/O: it handles messages and timers, and `drain` returns the
messages to send. Its `Router` chooses their hosts, and retransmits.

The arrival process decides when clients send (`arrivals`).
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import cast

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.answer_log import NO_ANSWERS, AnswerLog, Answers
from actors.protocols.clients.arrivals import (
    ArrivalProcess,
    ClosedLoop,
    Floats,
    OpenLoop,
    OpenLoopAfterLoading,
)
from actors.protocols.clients.latency_histogram import LatencyTable, LatencyTimeline
from actors.protocols.clients.loading import loading_requests
from actors.protocols.clients.operation_latency import OperationLatencies, operation_latencies
from actors.protocols.clients.retry_timeouts import CHECKS_PER_TIMEOUT
from actors.protocols.clients.router import LastRequests, Router, RoutingType, index_of
from actors.protocols.config import Clients, WorkloadConfig
from actors.protocols.execution.service import CheckedWorkload, ReadableWorkload, Workload
from actors.protocols.messages import Message
from actors.protocols.milestones import ANSWERED, SENT, Tracer
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.request_batch import EMPTY, U32, LastOccurrence, RequestBatch, U32s
from actors.protocols.types import NodeId, ReplicaId, Role

RETRY = "retry"
ARRIVAL = "arrival"


def client_range(config: WorkloadConfig, client_actor: int) -> range:
    """Return the ids of the clients of a client actor."""
    return range(
        config.clients * client_actor // config.client_actors,
        config.clients * (client_actor + 1) // config.client_actors,
    )


def client_actors(config: WorkloadConfig) -> NDArray[np.int16]:
    """Return the client actor of each client."""
    sizes = [len(client_range(config, actor)) for actor in range(config.client_actors)]
    return np.repeat(np.arange(config.client_actors, dtype=np.int16), sizes)


def drain_timeout_s(config: WorkloadConfig) -> float:
    """Return how long to wait for the last replies of a run. Clients retry lost requests."""
    return 10.0 + 2 * config.client_timeout_ms / 1e3


def make_arrival_process(
    config: WorkloadConfig, client_actor: int, loading: NDArray[np.int64] | None = None
) -> ArrivalProcess:
    """Return the arrival process of a client actor, with its share of the load.

    `loading` is the number of requests with which each of its clients loads the store.
    """
    if not config.arrival_rate_rps:
        return ClosedLoop()
    rng = np.random.default_rng((config.seed, client_actor))
    share = len(client_range(config, client_actor)) / config.clients
    rate_rps, tick_s = config.arrival_rate_rps * share, config.arrival_tick_ms / 1e3
    if loading is None or not loading.any():
        return OpenLoop(rate_rps, rng, tick_s)
    return OpenLoopAfterLoading(rate_rps, rng, tick_s, loading)


class Load(ABC):
    """One client actor's clients and their latencies, for a protocol or an external system."""

    def __init__(self, client_actor: int, config: WorkloadConfig, workload: Workload) -> None:
        self.latencies = LatencyTimeline()
        """Latencies from the arrival of a request to its reply, by time since `started_at`."""
        self.service_times = LatencyTimeline()
        """Open loop only: times from sending a request to its reply."""
        self.started_at = 0.0
        self.is_running = False
        self._config = config
        self._workload = workload
        share = client_range(config, client_actor)
        self._share = slice(share.start, share.stop)
        self._ids: U32s = np.arange(share.start, share.stop, dtype=U32)
        # Client c sends the loading requests c, c + clients, c + 2 * clients, ... So it sends
        # (loading requests - c) / clients of them, rounded up.
        from_first = loading_requests(workload) - self._ids.astype(np.int64)
        self._loading = np.maximum(0, -(-from_first // config.clients))
        self._arrival_process = make_arrival_process(config, client_actor, self._loading)
        self._abandoned_since: list[float] = []  # When the requests arrived that were given up.
        self._answers_by_host = [0] * config.replicas

    @property
    @abstractmethod
    def outstanding(self) -> int:
        """Requests sent and not answered."""

    @abstractmethod
    def completed_per_client(self) -> U32s:
        """Return how many requests of each of these clients have ended."""

    @abstractmethod
    def _outstanding_by_host(self) -> Mapping[ReplicaId, int]:
        """Return how many clients wait for each host."""

    def stop(self) -> None:
        """Send no new requests. Outstanding ones continue."""
        self.is_running = False

    @property
    def loaded_share(self) -> float:
        """How far these clients have loaded the store, from 0 to 1; 1 if there is nothing to load.

        The first requests of some workloads load the store: they insert its initial keys. An open
        loop begins after them, so it also needs its first reply: until then, replies have a gap.
        """
        completed, needed = self.completed_per_client(), self._loading
        if not needed.any():
            return 1.0
        if self._config.arrival_rate_rps:
            return min(1.0, float(completed.sum() / (needed.sum() + 1)))
        return float(np.minimum(completed, needed).sum() / needed.sum())

    def unsent(self, load_s: float) -> LatencyTable:
        """Return how long the requests that will never be answered had waited at `load_s`."""
        since = np.append(self._arrival_process.queued_since, self._abandoned_since)
        waits = LatencyTimeline()
        # At the boundary of two bins, rounding must not choose the earlier one.
        waits.record(self.started_at + load_s - since, load_s + 1e-9)
        return waits.table()

    def gauges(self) -> dict[str, float]:
        """Return the numbers of outstanding and of queued requests."""
        by_host = self._outstanding_by_host().items()
        return {
            "outstanding": self.outstanding,
            "waiting": self._arrival_process.queued_requests,
            **{f"outstanding_at.{host}": count for host, count in by_host if count},
        }

    def _counts_by_host(self) -> dict[str, float]:
        by_host = enumerate(self._answers_by_host)
        return {f"answered_by.{host}": count for host, count in by_host if count}


class ClientPool(Load):
    """The clients of a protocol in one client actor."""

    def __init__(
        self,
        client_actor: int,
        config: WorkloadConfig,
        workload: Workload,
        client_facing_role: Role,
        clients_go_to: Clients,
        *,
        routing: RoutingType = Router,
    ) -> None:
        super().__init__(client_actor, config, workload)
        self._answer_log = (
            AnswerLog(config.client_actors, workload)
            if isinstance(workload, CheckedWorkload)
            else None
        )
        self._out = EffectBuffer()
        requests = self._requests = LastRequests(
            client_actor, self._share, config.clients, workload
        )
        self._router = routing(config, requests, client_facing_role, clients_go_to, self._out.send)
        self._sequences, self._outstanding = requests.sequences, requests.is_outstanding
        self._sent_at, self._is_read = requests.sent_at, requests.is_read
        # The same memory: single elements are faster to access.
        self._sequence_of = self._sequences.data
        self._is_outstanding = self._outstanding.data
        self._arrived_at = np.zeros(config.clients)
        self._reads_bypass_log = config.reads_from != "log"
        self._reads_completed: U32s = np.zeros(config.clients, U32)
        self._retry_interval_s = config.client_timeout_ms / 1e3 / CHECKS_PER_TIMEOUT
        self._arrived: list[bytes] = []  # Frames of replies that wait for the next drain.
        self._replier = 0  # Their sender. A measured run drains after each connection's read.
        self._answered_by = np.zeros(config.clients, np.int16)
        self._is_open_loop = config.arrival_rate_rps > 0
        self._has_ready_clients = False  # Whether a client may have a new request to send.
        # The latencies of the last replies. Recording them waits until new requests are sent.
        self._response_times_s: Floats | None = None
        self._service_times_s: Floats | None = None
        self._last_rows = LastOccurrence(config.clients)
        self._completed = 0
        self._now = self._retry_at = 0.0

    # --- Load ---

    def start(self, now: float) -> None:
        """Start to send requests."""
        self._now = self.started_at = now
        self.is_running = True
        self._arrival_process.start(self._ids, now)
        self._has_ready_clients = True
        self._set_timer()

    @property
    def outstanding(self) -> int:
        """Requests sent and not answered."""
        return int(np.count_nonzero(self._outstanding))

    def _outstanding_by_host(self) -> Mapping[ReplicaId, int]:
        return self._router.outstanding_by_host()

    @property
    def retried(self) -> int:
        """Requests that were retransmitted."""
        return self._router.retried

    def completed_per_client(self) -> U32s:
        """Return the number of answered requests of each client in this pool."""
        # Sequence numbers count from 1, so all requests are answered but an outstanding one.
        return (self._sequences - self._outstanding)[self._share]

    def reads_per_client(self) -> U32s:
        """Return how many answered requests of each client in this pool were local reads."""
        return self._reads_completed[self._share]

    def answers(self) -> Answers:
        """Return the answered requests, or none if their replies cannot be checked."""
        return self._answer_log.answers() if self._answer_log else NO_ANSWERS

    def operation_latencies(self) -> OperationLatencies:
        """Return the latencies of reads and of writes; none if their replies cannot be checked."""
        return operation_latencies(self._workload, self.answers(), self.started_at)

    def attach_tracer(self, tracer: Tracer) -> None:
        """Report the milestones of requests to `tracer`, for the latency breakdown."""
        self._out.tracer = tracer
        self._requests.trace_sent = self._trace_sent

    # --- Events ---

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a host."""
        self._now = now
        if replies := self._router.on_message(sender, message, now, self._retry_at):
            self._arrived.append(replies)
            self._replier = sender.number
            self._answers_by_host[sender.number] += RequestBatch.header(replies)[0]
            if self._answer_log is not None:
                self._answered_by[RequestBatch.clients_of(replies)] = sender.number

    def _take_replies(self) -> None:
        """Complete the answered requests, of many frames at once."""
        replies = self._select_awaited(RequestBatch.decode_many(self._arrived))
        batch = self._arrived[0] if len(self._arrived) == 1 else replies.encode_ids()
        self._out.tracer.mark(ANSWERED, batch, self._replier, self._now)
        self._arrived.clear()
        if not replies.count:
            return
        clients, index = replies.clients, index_of(replies.clients)
        self._outstanding[index] = False
        if self._reads_bypass_log:
            self._reads_completed[index] += self._is_read[index]
        self._router.record_completed(clients, self._now)
        self._completed += len(clients)
        if self._answer_log is not None:
            self._answer_log.add(
                replies, self._sent_at[clients], self._now, self._answered_by[clients]
            )
        self._response_times_s = self._now - self._arrived_at[index]
        if self._is_open_loop:
            self._service_times_s = self._now - self._sent_at[index]
        if self.is_running:
            self._arrival_process.release(clients)
            self._has_ready_clients = True

    def _select_awaited(self, replies: RequestBatch) -> RequestBatch:
        """Return the replies to outstanding requests, one for each client."""
        if replies.count == 1:
            client, sequence = replies.only
            is_awaited = self._is_outstanding[client] and self._sequence_of[client] == sequence
            return replies if is_awaited else EMPTY
        is_last_sent = self._sequences[replies.clients] == replies.sequences
        awaited = replies.where(self._outstanding[replies.clients] & is_last_sent)
        return awaited.where(self._last_rows.mask(awaited.clients))

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Use other hosts at once if the connection to `peer` has broken."""
        self._now = now
        self._router.on_disconnect(peer, now)

    def on_timer(self, name: str, now: float) -> None:
        """Send new requests, or retransmit those that have timed out."""
        self._now = now
        if name == ARRIVAL:
            self._out.record_expiry(name)
            self._has_ready_clients = True
            return
        assert name == RETRY, name
        self._router.on_retry_timer(now)
        self._set_timer()

    def ask_again(self, hosts: Iterable[int]) -> None:
        """Have the client that sent last repeat its request at each of these hosts."""
        self._router.ask_again(hosts)

    def _set_timer(self) -> None:
        self._retry_at = self._now + self._retry_interval_s
        self._out.set_timer(RETRY, self._retry_at)

    def drain(self) -> Sequence[Effect]:
        """Send new requests. Record latencies when there is nothing to send."""
        if self._arrived:
            self._take_replies()
        if self._has_ready_clients and self.is_running:
            self._send_due()
        if self._response_times_s is not None and not self._out:
            self._record_latencies(self._response_times_s)
        return self._out.drain()

    def _send_due(self) -> None:
        """Send the next request of each client that is ready, and wake up for the next arrival."""
        self._has_ready_clients = False
        clients, arrived_at = self._arrival_process.take_ready(self._now)
        if len(clients):
            index = index_of(clients)
            if len(clients) == 1:
                self._sequence_of[clients.item()] += 1
            else:
                self._sequences[clients] += U32.type(1)
            self._outstanding[index] = True
            self._arrived_at[index] = arrived_at
            self._sent_at[index] = self._now
            if self._reads_bypass_log:
                commands = self._workload.commands(clients, self._sequences[index])
                self._is_read[index] = cast(ReadableWorkload, self._workload).reads(commands)
            self._router.send_new(clients, self._now)
            if self._is_open_loop:
                sequences, due_at = self._sequences[clients], self._arrived_at[clients]
                self._out.tracer.mark_due(clients, sequences, due_at)
        self._out.wake_by(ARRIVAL, self._arrival_process.next_arrival_at)

    def _trace_sent(self, batch: bytes, host: ReplicaId) -> None:
        self._out.tracer.mark(SENT, batch, host, self._now)

    def _record_latencies(self, responses_s: Floats) -> None:
        time_s = self._now - self.started_at
        self.latencies.record(responses_s, time_s)
        if self._service_times_s is not None:
            self.service_times.record(self._service_times_s, time_s)
        self._response_times_s = self._service_times_s = None

    def gauges(self) -> dict[str, float]:
        """Return the gauges of any load, and the times of the longest wait for a retransmission."""
        from_s = at_s = 0.0
        if retry := self._requests.longest_retry:
            from_s = retry.first_sent_at - self.started_at
            at_s = retry.resent_at - self.started_at
        return {**super().gauges(), "longest_retry_from_s": from_s, "longest_retry_at_s": at_s}

    def counts(self) -> dict[str, float]:
        """Return the numbers of completed and of retransmitted requests."""
        totals = {"completed": self._completed, "retried": self._router.retried}
        return totals | self._counts_by_host()
