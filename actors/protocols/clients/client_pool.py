"""The clients of one client actor. Each has at most one request outstanding.

`clients.arrivals` decides when they send. Latency starts when a request arrives: in a closed loop
this is when it is first sent. State is kept in arrays indexed by client id.

A client without a reply retransmits its request after a timeout (`retry_timeouts`), with the same
sequence. It uses another host if its own has not replied to any client in that time, or after the
second time. If the connection to its host breaks, it uses another one at once.

Clients that follow the leader all use the same host (`leader_choice`). Other clients have hosts of
their own, the nearest ones. So do all clients for reads that any replica may answer (`reads_from`).
If a host fails, its clients leave it until it replies again. Now and then a client repeats its last
request there.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import cast

import numpy as np
from numpy.typing import NDArray

from actors.protocols.clients.answer_log import NO_ANSWERS, AnswerLog, Answers
from actors.protocols.clients.arrivals import ArrivalProcess, ClosedLoop, Floats, OpenLoop
from actors.protocols.clients.host_choice import HostChoice
from actors.protocols.clients.latency_histogram import LatencyTable, LatencyTimeline
from actors.protocols.clients.leader_choice import LeaderChoice
from actors.protocols.clients.loading import loading_requests
from actors.protocols.clients.operation_latency import OperationLatencies, operation_latencies
from actors.protocols.clients.retry_timeouts import CHECKS_PER_TIMEOUT, RETRIES_MIN, RetryTimeouts
from actors.protocols.config import Clients, WorkloadConfig
from actors.protocols.execution.service import CheckedWorkload, ReadableWorkload, Workload
from actors.protocols.messages import Message, Reads, Redirect, Replies, Requests
from actors.protocols.node import Effect, EffectBuffer
from actors.protocols.request_batch import (
    EMPTY,
    U32,
    LastOccurrence,
    RequestBatch,
    U32s,
)
from actors.protocols.types import NodeId, RemoteProtocolError, Role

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
    sizes = [len(client_range(config, each)) for each in range(config.client_actors)]
    return np.repeat(np.arange(config.client_actors, dtype=np.int16), sizes)


def make_arrival_process(config: WorkloadConfig, client_actor: int) -> ArrivalProcess:
    """Return the arrival process of a client actor, with its share of the load."""
    if not config.arrival_rate_rps:
        return ClosedLoop()
    rng = np.random.default_rng((config.seed, client_actor))
    share = len(client_range(config, client_actor)) / config.clients
    return OpenLoop(config.arrival_rate_rps * share, rng)


class ClientPool:
    """The clients of one client actor."""

    def __init__(
        self,
        client_actor: int,
        config: WorkloadConfig,
        workload: Workload,
        client_facing_role: Role,
        clients_go_to: Clients,
    ) -> None:
        share = client_range(config, client_actor)
        self.latencies = LatencyTimeline()
        """Latencies from the arrival of a request to its reply, by time since `start`."""
        self.service_times = LatencyTimeline()
        """Open loop only: times from sending a request to its reply."""
        self._answer_log = (
            AnswerLog(config.client_actors, workload)
            if isinstance(workload, CheckedWorkload)
            else None
        )
        self.retried = 0
        self._share = slice(share.start, share.stop)
        self._ids: U32s = np.arange(share.start, share.stop, dtype=U32)
        self._workload = workload
        self._client_facing_role = client_facing_role
        self._follows_leader = clients_go_to == "leader"
        self._hosts = config.replicas
        self._timeouts = RetryTimeouts(config)
        self._rows_per_frame = config.requests_per_frame
        self._aligns_first_frames = config.is_limited and client_actor > 0
        self._out = EffectBuffer()
        self._sequences: U32s = np.zeros(config.clients, U32)
        self._outstanding = np.zeros(config.clients, np.bool_)
        # The same memory: single elements are faster to access.
        self._sequence_of = self._sequences.data
        self._is_outstanding = self._outstanding.data
        self._arrived_at = np.zeros(config.clients)
        self._sent_at = np.zeros(config.clients)
        self._splits_reads = config.reads_from != "log"
        self._reads_elsewhere = self._follows_leader and config.reads_from == "any_replica"
        self._own_hosts = HostChoice(client_actor, config)
        self._leader_choice = LeaderChoice(config)
        chosen = self._leader_choice if self._follows_leader else self._own_hosts
        self._target_host = chosen.of_client
        self._read_host = self._own_hosts.of_client if self._reads_elsewhere else self._target_host
        self._is_read = np.zeros(config.clients, np.bool_)  # Of the last request; needs no order.
        self._reads_completed: U32s = np.zeros(config.clients, U32)
        self._clients = config.clients
        self._arrived: list[bytes] = []
        self._repliers: set[int] = set()  # Hosts that have replied lately.
        self._arrival_process = make_arrival_process(config, client_actor)
        self._is_open_loop = config.arrival_rate_rps > 0
        self._has_ready_clients = False  # False = no need to poll.
        # Of the last replies, until they are recorded.
        self._response_times_s: Floats | None = None
        self._service_times_s: Floats | None = None
        self._last_rows = LastOccurrence(config.clients)
        self._completed = 0
        self._running = False
        self._now = self._started_at = self._retry_at = 0.0

    # --- Load ---

    def start(self, now: float) -> None:
        """Start to send requests."""
        self._now = self._started_at = now
        self._running = True
        self._arrival_process.start(self._ids, now)
        self._has_ready_clients = True
        self._set_timer()

    def stop(self) -> None:
        """Send no new requests. Outstanding ones are still retransmitted."""
        self._running = False

    @property
    def outstanding(self) -> int:
        """Requests sent and not answered."""
        return int(np.count_nonzero(self._outstanding))

    @property
    def loaded_share(self) -> float:
        """The answered share of this pool's requests that load a store; 1 if it has none."""
        from_first = loading_requests(self._workload) - self._ids.astype(np.int64)
        needed = np.maximum(0, -(-from_first // self._clients))
        answered = np.minimum(self.completed_per_client(), needed)
        return float(answered.sum() / needed.sum()) if needed.any() else 1.0

    def unsent(self, load_s: float) -> LatencyTable:
        """Return how long requests had waited for a free client when `stop` ended the load.

        That was `load_s` seconds after `start`.
        """
        waits = LatencyTimeline()
        # At the boundary of two bins, rounding must not choose the earlier one.
        waits.record(self._started_at + load_s - self._arrival_process.queued_since, load_s + 1e-9)
        return waits.table()

    def completed_per_client(self) -> U32s:
        """Return the number of answered requests of each client in this pool."""
        return (self._sequences - self._outstanding)[self._share]

    def reads_per_client(self) -> U32s:
        """Return how many answered requests of each client in this pool were local reads."""
        return self._reads_completed[self._share]

    def answers(self) -> Answers:
        """Return the answered requests, or none if their replies cannot be checked."""
        return self._answer_log.answers() if self._answer_log else NO_ANSWERS

    def operation_latencies(self) -> OperationLatencies:
        """Return the latencies of reads and of writes; none if their replies cannot be checked."""
        return operation_latencies(self._workload, self.answers(), self._started_at)

    # --- Events ---

    def on_message(self, sender: NodeId, message: Message, now: float) -> None:
        """Handle a message of a host."""
        self._now = now
        if type(message) is Replies:
            RequestBatch.validate(message.replies, self._clients)
            self._arrived.append(message.replies)
            self._own_hosts.record_reply(sender.number, now)
            if not (self._reads_elsewhere and self._answers_read(message)):
                self._repliers.add(sender.number)
        elif type(message) is Redirect:
            self._on_redirect(sender, message)
        else:
            raise RemoteProtocolError(f"{sender} sends {type(message).__name__} to clients")

    def _answers_read(self, message: Replies) -> bool:
        """Return whether these are replies to reads. They share no frame with others."""
        clients = RequestBatch.decode(message.replies).clients
        return bool(self._is_read[clients[:1]].any())

    def _take_replies(self) -> None:
        """Complete the answered requests, of many frames at once."""
        replies = self._select_awaited(RequestBatch.decode_many(self._arrived))
        self._arrived.clear()
        if not replies.count:
            return
        rows, found = replies.clients, _index(replies.clients)
        self._outstanding[found] = False
        if self._splits_reads:
            self._reads_completed[found] += self._is_read[found]
        self._follow_repliers()
        self._completed += len(rows)
        if self._answer_log is not None:
            self._answer_log.add(replies, self._sent_at[rows], self._now)
        self._timeouts.record_replies(len(rows), self._now - self._sent_at.item(rows.item(0)))
        self._response_times_s = self._now - self._arrived_at[found]
        if self._is_open_loop:
            self._service_times_s = self._now - self._sent_at[found]
        if self._running:
            self._arrival_process.release(rows)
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

    def _follow_repliers(self) -> None:
        """Send the leader all requests when it replies."""
        choice = self._leader_choice
        if choice.on_replies(self._repliers):
            self._switch_to(choice.leader)
        elif not choice.has_all and choice.leader in self._repliers:
            self._resend(self._requests_elsewhere())
            choice.of_client[:] = choice.leader
            choice.has_all = True
        self._repliers.clear()

    def _on_redirect(self, sender: NodeId, message: Redirect) -> None:
        if not 0 <= message.leader < self._hosts:
            raise RemoteProtocolError(f"redirect to unknown replica {message.leader}")
        if self._follows_leader and self._leader_choice.on_redirect(
            sender.number, message.leader, self._now, self._retry_at
        ):
            self._switch_to(message.leader)

    def on_disconnect(self, peer: NodeId, now: float) -> None:
        """Use other hosts at once if the connection to `peer` has broken."""
        self._now = now
        if self._hosts == 1:
            return
        affected = self._own_hosts.leave_disconnected(peer.number)
        if self._follows_leader and self._leader_choice.on_disconnect(peer.number, now):
            self._switch_to(self._own_hosts.alternatives(peer.number)[0])
        self._resend(affected[self._waits_for_own_host[affected]])

    def on_timer(self, name: str, now: float) -> None:
        """Send new requests, or retransmit those that have timed out."""
        self._now = now
        if name == ARRIVAL:
            self._out.record_expiry(name)
            self._has_ready_clients = True
            return
        assert name == RETRY, name
        if self._reads_elsewhere or not self._follows_leader:
            self.ask_again(self._own_hosts.ask_failed())
        silent_since = now - self._timeouts.timeout_s
        if self._follows_leader:
            late = self._timeouts.find_late(self._waits_for_leader, now)
            replied_at = self._own_hosts.replied_at[self._leader_choice.leader]
            is_silent = self._hosts > 1 and bool(replied_at <= silent_since)
            self._find_leader(is_late=is_silent and len(late) > 0)
            if not is_silent:
                self._resend_late(late)
        late = self._timeouts.find_late(self._waits_for_own_host, now)
        if len(late):
            self._own_hosts.leave(late, silent_since, self._timeouts.have_retried(late))
            self._resend_late(late)
        self._timeouts.end_interval()
        self._set_timer()

    def _resend_late(self, clients: U32s) -> None:
        self._timeouts.back_off(clients)
        self._resend(clients)

    def ask_again(self, hosts: Iterable[int]) -> None:
        """Have the client that sent last repeat its request at each of these hosts.

        Only then may the reply arrive before its next request, which makes a host ignore this one.
        """
        sent_at = self._timeouts.sent_at[self._share]
        if self._reads_elsewhere:  # Only the leader replies to other requests.
            sent_at = sent_at * self._is_read[self._share]
        for host in hosts:
            client = self._ids[[np.argmax(sent_at)]]
            is_read = self._is_read[client[0]]
            receiver = NodeId("replica" if is_read else self._client_facing_role, host)
            self._send_to(receiver, Reads if is_read else Requests, client, are_copies=True)

    def _find_leader(self, *, is_late: bool) -> None:
        choice = self._leader_choice
        has_had_time = self._now - choice.switched_at >= self._timeouts.timeout_s
        if choice.is_probing(self._now):
            self._resend(_clients(self._waits_for_leader)[:1])
        elif choice.has_failed(self._now, is_silent=is_late and has_had_time):
            self._switch_to((choice.leader + 1) % self._hosts)

    @property
    def _waits_for_own_host(self) -> NDArray[np.bool_]:
        """Whether each client waits for a host of its own, and not for the leader."""
        if self._follows_leader:
            return self._outstanding & self._is_read & self._reads_elsewhere
        return self._outstanding

    @property
    def _waits_for_leader(self) -> NDArray[np.bool_]:
        """Whether each client waits for the leader."""
        return self._outstanding & ~self._waits_for_own_host

    def _switch_to(self, host: int) -> None:
        """Use another leader. A few clients ask it first, and all others when it replies."""
        self._leader_choice.switch_to(host, self._now)
        self._timeouts.reset()
        self._resend(self._requests_elsewhere()[:RETRIES_MIN])

    def _requests_elsewhere(self) -> U32s:
        """Return the clients whose requests the leader does not have."""
        return _clients(self._waits_for_leader & (self._target_host != self._leader_choice.leader))

    def _resend(self, rows: U32s) -> None:
        self.retried += len(rows)
        self._timeouts.sent_at[rows] = self._now
        if self._follows_leader:
            self._target_host[rows] = self._leader_choice.leader
        self._send(rows, are_copies=True)

    def _set_timer(self) -> None:
        self._retry_at = self._now + self._timeouts.shortest_s / CHECKS_PER_TIMEOUT
        self._out.set_timer(RETRY, self._retry_at)

    def drain(self) -> Sequence[Effect]:
        """Send new requests. Record latencies when there is nothing to send."""
        if self._arrived:
            self._take_replies()
        if self._has_ready_clients and self._running:
            self._send_due()
        if self._response_times_s is not None and not self._out:
            self._record_latencies(self._response_times_s)
        return self._out.drain()

    def _send_due(self) -> None:
        self._has_ready_clients = False
        rows, since = self._arrival_process.take_ready(self._now)
        if len(rows):
            found = _index(rows)
            if len(rows) == 1:
                self._sequence_of[rows.item()] += 1
            else:
                self._sequences[rows] += U32.type(1)
            self._outstanding[found] = True
            self._timeouts.start(found, self._now)
            self._arrived_at[found] = since
            self._sent_at[found] = self._now
            if not self._leader_choice.has_all:
                self._target_host[found] = self._leader_choice.leader
            if self._splits_reads:
                commands = self._workload.commands(rows, self._sequences[found])
                self._is_read[found] = cast(ReadableWorkload, self._workload).reads(commands)
            self._send(rows)
        self._out.wake_by(ARRIVAL, self._arrival_process.next_arrival_at)

    def _send(self, rows: U32s, *, are_copies: bool = False) -> None:
        if self._splits_reads:
            is_read = self._is_read[rows]
            for host, part in _group_by_host(rows[is_read], self._read_host):
                self._send_to(NodeId("replica", host), Reads, part)
            rows = rows[~is_read]
        for host, part in _group_by_host(rows, self._target_host):
            receiver = NodeId(self._client_facing_role, host)
            self._send_to(receiver, Requests, part, are_copies=are_copies)

    def _send_to(
        self,
        receiver: NodeId,
        kind: type[Reads | Requests],
        rows: U32s,
        *,
        are_copies: bool = False,
    ) -> None:
        sequences = self._sequences[_index(rows)]
        requests = RequestBatch(rows, sequences, self._workload.commands(rows, sequences))
        parts: Sequence[RequestBatch] = (requests,)
        if self._aligns_first_frames and not self._completed:
            # Cut them where a single client actor would, so that hosts form the same pieces.
            hosts = self._read_host if kind is Reads else self._target_host
            before = int(np.count_nonzero(hosts[: rows.item(0)] == receiver.number))
            parts = requests.split(min(len(rows), -before % self._rows_per_frame))
        for part in filter(len, parts):
            for frame in part.encode_chunks(self._rows_per_frame):
                message = Reads(frame) if kind is Reads else Requests(frame, are_copies)
                self._out.send(receiver, message)

    def _record_latencies(self, responses_s: Floats) -> None:
        time_s = self._now - self._started_at
        self.latencies.record(responses_s, time_s)
        if self._service_times_s is not None:
            self.service_times.record(self._service_times_s, time_s)
        self._response_times_s = self._service_times_s = None

    def gauges(self) -> dict[str, float]:
        """Return the numbers of outstanding and of queued requests."""
        return {"outstanding": self.outstanding, "waiting": self._arrival_process.queued_requests}

    def counts(self) -> dict[str, float]:
        """Return the numbers of completed and of retransmitted requests."""
        return {"completed": self._completed, "retried": self.retried}


def _group_by_host(rows: U32s, host_of: NDArray[np.int16]) -> Iterator[tuple[int, U32s]]:
    """Yield each host with its clients, of those in `rows`."""
    if len(rows) == 1:
        yield int(host_of[rows.item()]), rows
        return
    hosts = host_of[rows]
    while len(rows):
        host = int(hosts[0])
        chosen = hosts == host
        if chosen.all():
            yield host, rows
            return
        yield host, rows[chosen]
        rows, hosts = rows[~chosen], hosts[~chosen]


def _index(clients: U32s) -> U32s | slice:
    """Return an index for the rows of `clients`. For one client it is a slice, which is faster."""
    return slice(client := clients.item(), client + 1) if len(clients) == 1 else clients


def _clients(mask: NDArray[np.bool_]) -> U32s:
    """Return the ids of the clients for which `mask` is true."""
    return np.flatnonzero(mask).astype(U32)
