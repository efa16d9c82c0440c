"""Dissemination of batches in S-Paxos: stores payloads, and decides which batches are stable.

The rules follow the S-Paxos paper (SRDS 2012) and, where the release falls short of it, HT-Paxos.

- A coordinator numbers its batches from 1. Each replica acknowledges, per origin, the sequence up
  to which it stores all batches. Lost or repeated acknowledgements do no harm.
- A batch is stable when f + 1 replicas store it, because one of them survives any f crashes. Only
  stable batches may be ordered.
- A replica that lacks a batch requests it from a replica that stores it. It sends no query while
  earlier batches arrive without one. It does not wait if the coordinator has been silent for long,
  because the link between them may be broken.
- A replica drops an executed payload when all replicas store it. It also drops executed payloads
  that exceed `retained_log_bytes_max`. Lagging replicas then fetch a snapshot.
- A replica that restarts without its memory (`epoch`) stores nothing.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence

from actors.protocols.config import Config
from actors.protocols.log.backoff import ExponentialBackoff
from actors.protocols.log.durable_state import DurableState, PayloadRecord
from actors.protocols.log.recovery import IncarnationVector
from actors.protocols.node import EffectBuffer
from actors.protocols.request_batch import RequestBatch
from actors.protocols.spaxos.batch_ids import SequenceSet
from actors.protocols.spaxos.messages import BatchAck, BatchPayload, BatchQuery, BatchStatus
from actors.protocols.types import (
    MAX_RESTARTS,
    BatchId,
    NodeId,
    RemoteProtocolError,
    ReplicaId,
    host_of_origin,
    other_replicas,
)

FETCH = "fetch"
ACK = "ack"
FETCH_BATCHES_MAX = 64
OVERSHOOT_MAX = 16
"""How much larger than `response_bytes_max` an answer may get if payloads have become larger."""

KEPT_BYTES = 256
"""Approximate memory of an executed payload, not counting its requests."""


def stable_up_to(held: Sequence[int], holders: int) -> int:
    """Return the sequence up to which at least `holders` replicas store all batches."""
    return sorted(held, reverse=True)[holders - 1]


class MissingBatches:
    """The missing batches of one origin, at the last expiry of FETCH."""

    __slots__ = ("backoff", "first_missing", "in_flight", "last_known")

    def __init__(self) -> None:
        self.first_missing = 0
        """The lowest missing sequence."""
        self.last_known = 0
        """The highest known sequence."""
        self.in_flight: set[int] = set()
        """Requested sequences that have not arrived."""
        self.backoff = ExponentialBackoff()


class Dissemination:
    """The payloads of one replica, and what it knows of the others. Lists are indexed by origin."""

    def __init__(
        self,
        me: ReplicaId,
        config: Config,
        journal: DurableState,
        epochs: IncarnationVector,
        out: EffectBuffer,
    ) -> None:
        replicas = config.replicas
        self.stable = [0] * replicas
        """Per origin, the sequence up to which all batches are stable."""
        self.executed = [SequenceSet() for _ in range(replicas)]
        """Per origin, the batches that this replica has executed."""
        self.fetched = 0
        """Payloads requested from other replicas."""
        self._me = me
        self._replicas = replicas
        self._clients = config.clients
        self._stability_quorum = config.stability_quorum
        self._retained_log_bytes_max = config.retained_log_bytes_max
        self._journal = journal
        self._epochs = epochs
        self._out = out
        self._coordinator = NodeId("coordinator", me)
        self._coordinator_origin = me  # Of its latest incarnation.
        self._others = other_replicas(me, replicas)
        self._fetch_delay_s = config.fetch_delay_ms / 1e3
        self._silence_s = config.suspect_timeout_ms / 1e3
        self._silent_since: dict[ReplicaId, float] = {}
        """Since when payloads of a host's coordinator are missing, and it has sent none."""
        self._late_s = 0.0
        """How long coordinators take to send payloads that other replicas have, on average."""
        self._ack_delay_s = config.ack_delay_ms / 1e3
        self._payloads: list[dict[int, bytes]] = [{} for _ in range(replicas)]
        self._held: list[list[int]] = [[0] * replicas for _ in range(replicas)]  # [replica][origin]
        self._executed_payloads: deque[BatchId] = deque()  # In order of execution.
        self._kept_bytes = 0
        # Per origin, how many replicas store unstable batches. Most acks make no batch stable, and
        # this count avoids comparing all replicas for each of them.
        self._replicas_ahead_of_stable = [0] * replicas
        self._last_seen = [0] * replicas  # Per origin, the highest sequence stored here or decided.
        self._ack_since: float | None = None  # Since when an ack is pending.
        self._ack_timer_set = False
        self._fetch_timer_set = False
        self._wanted: dict[int, MissingBatches] = {}  # By origin.
        self._response_bytes_max = config.response_bytes_max
        self._payload_bytes = float(config.dissemination_batch_bytes_max)
        """The size of recent payloads. It falls slowly, and grows at once."""
        fitting = OVERSHOOT_MAX * config.response_bytes_max // config.dissemination_batch_bytes_max
        self._fetch_max = min(max(1, fitting), FETCH_BATCHES_MAX)
        self._coordinator_update_due = False
        for record in journal.recovered_records:
            if isinstance(record, PayloadRecord):
                self.store(record.origin, record.sequence, record.requests)

    # --- State ---

    def find(self, batch: BatchId) -> bytes | None:
        """Return the payload of a batch, or None."""
        self.ensure_origin(batch.origin)
        return self._payloads[batch.origin].get(batch.sequence)

    def is_executed(self, batch: BatchId) -> bool:
        """Return whether a batch is executed. Its payload may be dropped."""
        self.ensure_origin(batch.origin)
        return batch.sequence in self.executed[batch.origin]

    def held_up_to(self) -> list[int]:
        """Return, per origin, the sequence up to which all batches are stored or executed."""
        return list(self._held[self._me])

    @property
    def stored_batches(self) -> int:
        """Number of stored payloads."""
        return sum(map(len, self._payloads))

    def unexecuted(self) -> Iterator[PayloadRecord]:
        """Yield the payloads that a checkpoint must include."""
        for origin, payloads in enumerate(self._payloads):
            for sequence, requests in payloads.items():
                if sequence not in self.executed[origin]:
                    yield PayloadRecord(origin, sequence, requests)

    def ensure_origin(self, origin: int) -> None:
        """Extend all lists to `origin`; raises RemoteProtocolError if it is too high."""
        if origin < len(self.stable):
            return
        if origin >= self._replicas * MAX_RESTARTS:
            raise RemoteProtocolError(f"invalid origin {origin}")
        more = range(len(self.stable), origin + 1)
        self.stable += [0 for _ in more]
        self._replicas_ahead_of_stable += [0 for _ in more]
        self.executed += [SequenceSet() for _ in more]
        self._payloads += [{} for _ in more]
        self._last_seen += [0 for _ in more]
        for held in self._held:
            held += [0 for _ in more]

    # --- Payloads ---

    def on_payload(self, sender: NodeId, message: BatchPayload, now: float) -> None:
        """Store a payload, and schedule its acknowledgement."""
        origin, sequence = message.origin, message.sequence
        if origin < 0 or sequence < 1:
            raise RemoteProtocolError(f"invalid batch id ({origin}, {sequence})")
        host = host_of_origin(origin, self._replicas)
        if sender.role == "client_actor" or (
            sender.role == "coordinator" and sender.number != host
        ):
            raise RemoteProtocolError(f"{sender} sent a payload of origin {origin}")
        self.ensure_origin(origin)
        RequestBatch.validate(message.requests, self._clients)
        if sender == self._coordinator and origin > self._coordinator_origin:
            self._coordinator_origin = origin
            self._coordinator_update_due = True
        if sender.role == "coordinator":
            self._record_arrival(origin, sequence, now)
        self._schedule_ack(now)  # Also repeat the ack of a repeated payload.
        if (
            sequence <= self._held[self._me][origin]
            or sequence in self._payloads[origin]
            or sequence in self.executed[origin]
        ):
            return
        self._journal.payload(origin, sequence, message.requests)
        self.store(origin, sequence, message.requests)
        if sequence > self._held[self._me][origin]:
            self._set_fetch_timer(now)
        if self._wanted and sender.role == "replica":
            self._continue_fetch(sender, origin, sequence)

    def _record_arrival(self, origin: int, sequence: int, now: float) -> None:
        """Learn how long to wait for payloads of coordinators: all share the network."""
        late_s = now - self._silent_since.pop(host_of_origin(origin, self._replicas), now)
        if late_s and sequence > self._highest_known(origin):
            late_s = 0.0  # Nobody has had it earlier. Another payload is missing, which was lost.
        self._late_s += 0.1 * (min(late_s, self._wait_s(self._silence_s)) - self._late_s)

    def _wait_s(self, shortest_s: float) -> float:
        """Return how long to wait before missing payloads are requested from other replicas."""
        return max(shortest_s, 3 * self._late_s)

    def store(self, origin: int, sequence: int, requests: bytes) -> None:
        """Store a payload."""
        self.ensure_origin(origin)
        self._payloads[origin][sequence] = requests
        size = len(requests)
        self._payload_bytes = max(size, 0.9 * self._payload_bytes + 0.1 * size)
        self._last_seen[origin] = max(self._last_seen[origin], sequence)
        self._advance(origin)

    def _advance(self, origin: int) -> None:
        held, payloads, executed = (
            self._held[self._me],
            self._payloads[origin],
            self.executed[origin],
        )
        while (following := held[origin] + 1) in payloads or following in executed:
            held[origin] = following
        self._update_stable(origin)

    def mark_missing(self, batch: BatchId, now: float) -> None:
        """Record that the payload of a decided batch is missing, so that it is fetched."""
        self._last_seen[batch.origin] = max(self._last_seen[batch.origin], batch.sequence)
        self._want(batch.origin, now)

    def mark_executed_by_snapshot(self, origin: int, executed: SequenceSet) -> None:
        """Record that a restored snapshot covers these batches."""
        self.ensure_origin(origin)
        self.executed[origin].update(executed)
        payloads = self._payloads[origin]
        for sequence in [s for s in payloads if s in executed]:
            del payloads[sequence]
        self._advance(origin)

    def drop_executed_payloads(self) -> None:
        """Drop all executed payloads, before a snapshot is restored."""
        for batch in self._executed_payloads:
            self._payloads[batch.origin].pop(batch.sequence, None)
        self._executed_payloads.clear()
        self._kept_bytes = 0

    # --- Acknowledgements ---

    def on_ack(self, sender: ReplicaId, message: BatchAck, now: float) -> None:
        """Record which batches another replica stores."""
        if len(message.held) < self._replicas:
            raise RemoteProtocolError(f"an ack of only {len(message.held)} origins")
        self.ensure_origin(len(message.held) - 1)
        known = self._held[sender]
        mine = self._held[self._me]
        for origin, sequence in enumerate(message.held):
            before = known[origin]
            if sequence > before:
                known[origin] = sequence
                if before <= self.stable[origin] < sequence:
                    self._replicas_ahead_of_stable[origin] += 1
                    if self._replicas_ahead_of_stable[origin] >= self._stability_quorum:
                        self._update_stable(origin)
                if sequence > mine[origin]:
                    self._want(origin, now)

    def reset_replica(self, replica: ReplicaId) -> None:
        """Record that a replica has restarted and stores nothing."""
        self._held[replica] = [0] * len(self.stable)
        for origin in range(len(self.stable)):
            self._update_stable(origin)

    def _update_stable(self, origin: int) -> None:
        held = [of_replica[origin] for of_replica in self._held]
        stable = stable_up_to(held, self._stability_quorum)
        self._replicas_ahead_of_stable[origin] = sum(sequence > stable for sequence in held)
        if stable != self.stable[origin]:
            self.stable[origin] = stable
            self._coordinator_update_due |= origin == self._coordinator_origin

    def _schedule_ack(self, now: float) -> None:
        if self._ack_since is None:
            self._ack_since = now

    @property
    def has_news(self) -> bool:
        """Whether `send_pending_acks` has anything to do."""
        return self._ack_since is not None or self._coordinator_update_due

    def send_pending_acks(self, now: float, *, piggyback: bool) -> None:
        """Send pending acknowledgements, once per drain.

        With `piggyback` they do not wait, because a broadcast leaves now or no instance is open.
        """
        if self._coordinator_update_due:
            self._notify_coordinator()
        if self._ack_since is None or not self._others:
            return
        due_at = self._ack_since + self._ack_delay_s
        if piggyback or now >= due_at:
            self._acknowledge()
        elif not self._ack_timer_set:
            self._ack_timer_set = True
            self._out.set_timer(ACK, due_at)

    def _acknowledge(self) -> None:
        """Send the other replicas what this one stores."""
        self._ack_since = None
        self._out.broadcast(
            self._others, BatchAck(list(self._held[self._me]), self._epochs.vector())
        )

    def _notify_coordinator(self) -> None:
        """Send the host's coordinator which replicas store its batches."""
        self._coordinator_update_due = False
        held = [of_replica[self._coordinator_origin] for of_replica in self._held]
        self._send_status(BatchStatus(self._coordinator_origin, held))

    def _send_status(self, status: BatchStatus) -> None:
        self._out.send(self._coordinator, status)

    def on_heartbeat(self) -> None:
        """Repeat messages that may have been lost, and drop payloads."""
        if any(self._held[self._me]):
            self._acknowledge()
        if self._held[self._me][self._coordinator_origin]:
            self._notify_coordinator()
        self._prune()

    def on_ack_timer(self) -> None:
        """Let the next `send_pending_acks` send all acknowledgements that are due."""
        self._ack_timer_set = False

    # --- Fetching ---

    def on_query(self, sender: ReplicaId, message: BatchQuery) -> bool:
        """Send the requested payloads that this replica stores.

        Return whether one of them is executed and dropped, so that the sender needs a snapshot.
        """
        if message.origin < 0:
            raise RemoteProtocolError(f"invalid origin {message.origin}")
        self.ensure_origin(message.origin)
        is_dropped = False
        for sequence in message.sequences[:FETCH_BATCHES_MAX]:
            requests = self._payloads[message.origin].get(sequence)
            if requests is not None:
                payload = BatchPayload(message.origin, sequence, requests)
                self._out.send(NodeId("replica", sender), payload)
            elif sequence in self.executed[message.origin]:
                # A query may come late: its sender has acknowledged the batch meanwhile.
                is_dropped |= sequence > self._held[sender][message.origin]
        return is_dropped

    def _want(self, origin: int, now: float) -> None:
        """Fetch the missing batches of an origin: soon, or at once if its coordinator is silent."""
        self._set_fetch_timer(now)
        host = host_of_origin(origin, self._replicas)
        if now < self._silent_since.setdefault(host, now) + self._wait_s(self._silence_s):
            return
        wanted = self._wanted.setdefault(origin, MissingBatches())
        wanted.last_known = self._highest_known(origin)
        if not wanted.in_flight and (sequences := self._missing_up_to(origin, wanted.last_known)):
            self._fetch(self._choose_holder(origin, sequences[0], 0), origin, sequences)

    def on_fetch_timer(self, now: float) -> None:
        """Request batches that were missing at the last expiry too, if none have arrived."""
        self._fetch_timer_set = False
        missing = self._missing_by_origin()
        self._wanted = {origin: self._wanted.get(origin) or MissingBatches() for origin in missing}
        for origin, sequences in missing.items():
            wanted = self._wanted[origin]
            wanted.last_known = self._highest_known(origin)
            if wanted.first_missing != sequences[0]:
                wanted.first_missing = sequences[0]
                wanted.backoff.reset()
            elif wanted.backoff.tick():
                turn = wanted.backoff.attempts
                self._fetch(self._choose_holder(origin, sequences[0], turn), origin, sequences)
                wanted.backoff.record_attempt()
        if missing:
            self._set_fetch_timer(now)

    def _continue_fetch(self, sender: NodeId, origin: int, sequence: int) -> None:
        """Request more missing batches from `sender` when it has sent all requested ones.

        Batches that a coordinator sends do not count: it sends all of them without a query.
        """
        wanted = self._wanted.get(origin)
        if wanted is None or sequence not in wanted.in_flight:
            return
        wanted.in_flight.remove(sequence)
        if not wanted.in_flight:
            wanted.backoff.reset()
            if sequences := self._missing_up_to(origin, wanted.last_known):
                self._fetch(sender, origin, sequences)
                wanted.backoff.record_attempt(between_ticks=True)

    def _missing_by_origin(self) -> dict[int, list[int]]:
        """Return the first missing sequences in order, for each origin that has any."""
        return {
            origin: gaps
            for origin in range(len(self.stable))
            if (gaps := self._missing_up_to(origin, self._highest_known(origin)))
        }

    def _highest_known(self, origin: int) -> int:
        """Return the highest known sequence of an origin."""
        acknowledged = max(of_replica[origin] for of_replica in self._held)
        return max(acknowledged, self._last_seen[origin])

    def _missing_up_to(self, origin: int, known: int) -> list[int]:
        """Return the first missing sequences up to `known`."""
        held, payloads = self._held[self._me][origin], self._payloads[origin]
        executed = self.executed[origin]
        last = min(known, held + FETCH_BATCHES_MAX)
        return [s for s in range(held + 1, last + 1) if s not in payloads and s not in executed]

    def _choose_holder(self, origin: int, sequence: int, turn: int) -> NodeId:
        """Return a replica that stores the batch, another one for each `turn`.

        The host of its coordinator comes last, because the link to it may be broken.
        """
        holders = [
            other for other in self._others if self._held[other.number][origin] >= sequence
        ] or self._others
        after_host = host_of_origin(origin, self._replicas) + 1
        ring = sorted(holders, key=lambda each: (each.number - after_host) % self._replicas)
        return ring[turn % len(ring)]

    def _fetch(self, holder: NodeId, origin: int, sequences: list[int]) -> None:
        """Request as many of the batches as fit one response."""
        fitting = int(self._response_bytes_max / max(1.0, self._payload_bytes))
        sequences = sequences[: min(max(1, fitting), self._fetch_max)]
        self._wanted[origin].in_flight = set(sequences)
        self.fetched += len(sequences)
        self._out.send(holder, BatchQuery(origin, sequences))

    def _set_fetch_timer(self, now: float) -> None:
        if not self._fetch_timer_set and self._others:
            self._fetch_timer_set = True
            self._out.set_timer(FETCH, now + self._wait_s(self._fetch_delay_s))

    # --- Pruning ---

    def mark_executed(self, batches: Iterable[BatchId]) -> None:
        """Record that batches were executed, and drop payloads that nobody needs."""
        for batch in batches:
            self.executed[batch.origin].add(batch.sequence)
            self._executed_payloads.append(batch)
            self._kept_bytes += len(self._payloads[batch.origin][batch.sequence]) + KEPT_BYTES
        self._prune()

    def _prune(self) -> None:
        """Drop executed payloads that all replicas store, or that exceed the limit."""
        while self._executed_payloads and (
            self._kept_bytes > self._retained_log_bytes_max
            or self._is_fully_replicated(self._executed_payloads[0])
        ):
            batch = self._executed_payloads.popleft()
            payload = self._payloads[batch.origin].pop(batch.sequence)
            self._kept_bytes -= len(payload) + KEPT_BYTES

    def _is_fully_replicated(self, batch: BatchId) -> bool:
        return all(of_replica[batch.origin] >= batch.sequence for of_replica in self._held)
