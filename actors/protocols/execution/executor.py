"""Applies batches of requests to the state machine, each request exactly once.

A client has one request outstanding and numbers its requests from 1. So a replica stores one
sequence and one reply per client. It executes a request if its sequence is higher than the last
executed one. Other requests get the stored reply.

A rolling digest covers all executed batches and replies, so that replicas can be compared.
`execution_count` is counted separately, to check the deduplication.
"""

import zlib
from typing import NamedTuple, cast

import msgspec
import numpy as np

from actors.protocols.execution.digests import DIGEST_BYTES, Digest, ExecutionDigests
from actors.protocols.execution.service import ReadableService, Service, has_canonical_snapshots
from actors.protocols.request_batch import (
    U32,
    VARIABLE_SIZE,
    Bytes,
    ByteStringArray,
    LastOccurrence,
    RequestBatch,
    U32s,
)
from actors.protocols.types import RemoteProtocolError

REPLY_BYTES_INLINE = 16


class Executed(NamedTuple):
    """Numbers of executed batches and requests, without duplicates."""

    batches: int
    requests: int


class Executor:
    """Executes batches on a service, each request exactly once."""

    def __init__(self, service: Service, clients: int) -> None:
        self.batches = 0
        self.requests = 0
        self.last_sequence: U32s = np.zeros(clients, U32)
        """Last executed sequence, by client."""
        self.execution_count: U32s = np.zeros(clients, U32)
        """Requests that the service has executed, by client."""
        self.digests = ExecutionDigests()
        self.by_thread: Executed | None = None
        """What a modelled execution thread has finished; None if the host has no such thread.

        The state runs ahead of that thread. Only what it has finished is reported as executed.
        """
        # The same memory: single elements are faster to access.
        self._sequence_of = self.last_sequence.data
        self._count_of = self.execution_count.data
        self._restored = 0  # Requests that other replicas have executed for this one.
        self._reads = 0  # Requests answered without being ordered.
        self._service = service
        self._replies = ReplyCache(clients)
        self._last_rows = LastOccurrence(clients)
        self._state_digest = -1, 0  # After how many batches it was computed, and its value.

    @property
    def executed_here(self) -> int:
        """Number of requests that were executed here, and not restored from a snapshot."""
        return self.requests - self._restored + self._reads

    @property
    def finished_batches(self) -> int:
        """Number of executed batches that do not wait for a modelled execution thread."""
        return self.batches if self.by_thread is None else self.by_thread.batches

    def execute(self, batch: bytes) -> RequestBatch:
        """Execute an encoded batch; return the reply to the last request of each client in it.

        The service may overwrite the replies in its next call, so encode or copy them before that.
        """
        replies = self._execute(RequestBatch.decode(batch))
        self.batches += 1
        self.digests.append(batch, replies.payloads)
        return replies

    def read(self, requests: RequestBatch) -> RequestBatch:
        """Return the replies to read-only requests. They last as long as those of `execute`."""
        self._reads += requests.count
        replies = cast(ReadableService, self._service).read(requests.payloads)
        return RequestBatch(requests.clients, requests.sequences, replies)

    def inspect(self, commands: ByteStringArray) -> ByteStringArray:
        """Return the replies to read-only commands that do not come from a client."""
        return self._service.execute(commands)

    def snapshot(self) -> bytes:
        """Return the service state and the deduplication state."""
        state = _State(
            self.batches,
            self.requests,
            self.digests.last,
            self.execution_count.tobytes(),
            self.last_replies().encode(),
            self._service.snapshot(),
        )
        return msgspec.msgpack.encode(state)

    def restore(self, snapshot: bytes) -> None:
        """Replace the state with a snapshot; raises RemoteProtocolError if it is invalid."""
        try:
            state = msgspec.msgpack.decode(snapshot, type=_State)
        except msgspec.DecodeError as error:
            raise RemoteProtocolError(f"not a snapshot: {error}") from error
        replies = RequestBatch.decode(state.replies)
        clients = len(self.last_sequence)
        of_batches, _ = state.digest
        if len(state.executions) != self.execution_count.nbytes or len(of_batches) != DIGEST_BYTES:
            raise RemoteProtocolError(f"not a snapshot of a system with {clients} clients")
        if replies.count and int(replies.clients.max()) >= clients:
            raise RemoteProtocolError(f"the snapshot contains a client above {clients - 1}")
        self._service.restore(state.service)
        self._state_digest = -1, 0
        self._restored += state.requests - self.requests
        self.batches, self.requests = state.batches, state.requests
        self.digests = ExecutionDigests(state.batches, state.digest)
        self.execution_count[:] = np.frombuffer(state.executions, U32)
        self.last_sequence[:] = 0
        self.last_sequence[replies.clients] = replies.sequences
        self._replies.store(replies.clients, replies.payloads)

    def state_digest(self) -> int:
        """Return a CRC-32 of the stored replies, and of the service's snapshot if it is canonical.

        `digests` cannot show a corrupt snapshot, because they are restored from it.
        """
        batches, digest = self._state_digest
        if batches != self.batches:  # A large state takes long, and a run asks several times.
            replies = msgspec.msgpack.encode(list(self.last_replies().payloads.values()))
            digest = zlib.crc32(replies)
            if has_canonical_snapshots(self._service):
                digest = zlib.crc32(self._service.snapshot(), digest)
            self._state_digest = self.batches, digest
        return digest

    def last_replies(self) -> RequestBatch:
        """Return the last reply to each client that has received one."""
        return self._last_replies_to(np.flatnonzero(self.last_sequence).astype(U32))

    def find_replies(self, requests: RequestBatch) -> RequestBatch:
        """Return the last reply to each client whose request has already been executed."""
        is_executed = requests.sequences <= self.last_sequence[requests.clients]
        return self._last_replies_to(requests.clients[is_executed])

    def _last_replies_to(self, clients: U32s) -> RequestBatch:
        return RequestBatch(clients, self.last_sequence[clients], self._replies.find(clients))

    def counts(self) -> dict[str, float]:
        """Return the numbers of executed batches and requests, without duplicates."""
        batches, requests = self.by_thread or (self.batches, self.requests)
        return {"batches_executed": batches, "requests_executed": requests}

    def _execute(self, requests: RequestBatch) -> RequestBatch:
        if not requests.count:
            return requests
        if self._are_new(requests):
            return self._execute_new(requests)
        return self._execute_with_duplicates(requests)

    def _are_new(self, requests: RequestBatch) -> bool:
        """Return whether these are distinct requests that were not executed before."""
        if requests.count == 1:
            client, sequence = requests.only
            return sequence > self._sequence_of[client]
        fresh = requests.sequences > self.last_sequence[requests.clients]
        return bool(fresh.all() and self._last_rows.mask(requests.clients).all())

    def _execute_new(self, requests: RequestBatch) -> RequestBatch:
        clients = requests.clients
        if requests.count == 1:
            client, sequence = requests.only
            self._sequence_of[client] = sequence
            self._count_of[client] += 1
        else:
            self.last_sequence[clients] = requests.sequences
            self.execution_count[clients] += U32.type(1)
        self.requests += requests.count
        replies = self._service.execute(requests.payloads)
        assert replies.count == requests.count, "a service gives one reply per command"
        self._replies.store(clients, replies)
        return RequestBatch(clients, requests.sequences, replies)

    def _execute_with_duplicates(self, requests: RequestBatch) -> RequestBatch:
        """Execute a batch that contains duplicates, of earlier requests or within the batch."""
        clients, sequences = requests.clients.tolist(), requests.sequences.tolist()
        # `_execute_new` needs distinct clients, so the new requests are executed in runs of those.
        executed: dict[int, int] = {}  # By client: the sequence of its request in the current run.
        fresh: list[int] = []  # The rows of the current run.
        for row, (client, sequence) in enumerate(zip(clients, sequences, strict=True)):
            last = executed.get(client)
            if sequence > (self.last_sequence[client] if last is None else last):
                if last is not None:  # A client's second new request: execute the first one.
                    self._execute_new(requests.take(np.array(fresh)))
                    executed.clear()
                    fresh.clear()
                executed[client] = sequence
                fresh.append(row)
        if fresh:
            self._execute_new(requests.take(np.array(fresh)))
        return self._last_replies_to(requests.clients[self._last_rows.mask(requests.clients)])


class _State(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The content of a snapshot."""

    batches: int
    requests: int
    digest: Digest
    executions: bytes
    replies: bytes
    """The last reply to each client, as an encoded `RequestBatch`."""
    service: bytes


class ReplyCache:
    """The last reply to each client: short ones in a matrix, longer ones in a dictionary."""

    def __init__(self, clients: int) -> None:
        self._short: Bytes = np.zeros((clients, REPLY_BYTES_INLINE), np.uint8)
        self._sizes: U32s = np.zeros(clients, U32)  # VARIABLE_SIZE: in `_long`.
        self._long: dict[int, bytes] = {}
        # The same memory: single elements are faster to access.
        self._short_bytes = self._short.reshape(-1).data
        self._size_of = self._sizes.data

    def store(self, clients: U32s, replies: ByteStringArray) -> None:
        """Replace the replies to `clients`, which are distinct."""
        size = replies.size
        if replies.sizes is not None or size > REPLY_BYTES_INLINE:
            for client, reply in zip(clients.tolist(), replies.values(), strict=True):
                self._sizes[client] = VARIABLE_SIZE
                self._long[client] = reply
        elif replies.count == 1:
            client = clients.item()
            start = client * REPLY_BYTES_INLINE
            self._size_of[client] = size
            self._short_bytes[start : start + size] = replies.buffer.tobytes()
        else:
            self._sizes[clients] = size
            self._short[clients, :size] = replies.matrix

    def find(self, clients: U32s) -> ByteStringArray:
        """Return the last replies to `clients`."""
        sizes = self._sizes[clients]
        if len(sizes) and sizes[0] != VARIABLE_SIZE and (sizes == sizes[0]).all():
            return ByteStringArray.from_matrix(self._short[clients, : int(sizes[0])])
        return ByteStringArray.from_bytes_list([self._find(client) for client in clients.tolist()])

    def _find(self, client: int) -> bytes:
        size = int(self._sizes[client])
        return self._long[client] if size == VARIABLE_SIZE else self._short[client, :size].tobytes()
