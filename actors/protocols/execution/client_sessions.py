"""The client sessions of a host: admits requests and routes replies.

A client has one request outstanding. Retries of a pending request are dropped, so a host admits
each request once. If some of the admitted requests are retransmissions (`has_copies`), hosts answer
those that are executed, and do not order them again. The executor detects all other duplicates.
State is kept in arrays indexed by client.
"""

from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray

from actors.protocols.config import CLIENT_ACTORS_MAX, Config
from actors.protocols.messages import Redirect, Replies, Requests
from actors.protocols.milestones import ADMITTED, REPLIED, RETRY_ADMITTED
from actors.protocols.node import EffectBuffer
from actors.protocols.request_batch import EMPTY, U32, LastOccurrence, RequestBatch, U32s
from actors.protocols.types import NodeId, RemoteProtocolError

_CLIENT_ACTORS = [NodeId("client_actor", number) for number in range(CLIENT_ACTORS_MAX)]
"""The addresses by number, so that a reply need not create one."""


class ClientSessions:
    """The pending requests of a host, and the client actor of each client."""

    def __init__(self, config: Config, out: EffectBuffer) -> None:
        self.pending = 0
        """Requests admitted and not answered."""
        self.has_copies = False
        """Whether the most recently taken requests include retransmissions."""
        self._admitted = 0
        self._answered = 0
        self._pending_max = config.pending_requests_max
        self._out = out
        self._arrived: list[tuple[int, Requests]] = []
        self._copies_arrived = False
        self._clients = config.clients
        self._sequences: U32s = np.zeros(config.clients, U32)  # Of the pending request; 0 = none.
        self.client_actors: NDArray[np.int16] = np.zeros(config.clients, np.int16)
        """The client actor of each client, as far as known."""
        # The same memory: single elements are faster to access.
        self._sequence_of = self._sequences.data
        self._client_actor_of = self.client_actors.data
        self._last_rows = LastOccurrence(config.clients)
        self._rows_per_frame = config.requests_per_frame
        self._rows_per_piece = config.requests_per_piece
        self._throttled = False

    def on_requests(self, sender: NodeId, message: Requests) -> None:
        """Store a frame until `take_new_requests`, which handles many frames at once."""
        if sender.role != "client_actor" or sender.number >= CLIENT_ACTORS_MAX:
            raise RemoteProtocolError(f"{sender} sends requests, but is not a client actor")
        RequestBatch.validate(message.requests, self._clients)
        self._arrived.append((sender.number, message))
        self._copies_arrived |= message.are_copies

    @property
    def has_arrivals(self) -> bool:
        """Whether requests have arrived since the last `take_new_requests`."""
        return bool(self._arrived)

    def take_new_requests(self) -> RequestBatch | None:
        """Return the requests that have arrived and are not pending, or None."""
        if not self._arrived:
            return None
        frames = [message.requests for _, message in self._arrived]
        requests = RequestBatch.decode_many(frames)
        # A redirect may have dropped the copies.
        if self._copies_arrived and any(message.are_copies for _, message in self._arrived):
            self._trace_with_retries()
        else:
            self._out.tracer.mark(
                ADMITTED, frames[0] if len(frames) == 1 else requests.encode_ids()
            )
        if requests.count == 1:
            requests = self._admit_one(requests)
        else:
            self.client_actors[requests.clients] = self._client_actors_of_arrived()
            requests = requests.where(requests.sequences > self._sequences[requests.clients])
            requests = requests.where(self._last_rows.mask(requests.clients))
            superseded = np.count_nonzero(self._sequences[requests.clients])
            self.pending += requests.count - int(superseded)
            self._sequences[requests.clients] = requests.sequences
        self._arrived.clear()
        self.has_copies, self._copies_arrived = self._copies_arrived, False
        self._admitted += requests.count
        self._throttle()
        return requests if requests.count else None

    def _trace_with_retries(self) -> None:
        """Mark first attempts, and the retransmissions of requests that this host lacks."""
        copies = [message.requests for _, message in self._arrived if message.are_copies]
        retries = RequestBatch.decode_many(copies).without_payloads()
        is_new = retries.sequences > self._sequences[retries.clients]
        if firsts := [message.requests for _, message in self._arrived if not message.are_copies]:
            first_attempts = RequestBatch.decode_many(firsts)
            self._out.tracer.mark(ADMITTED, first_attempts.encode_ids())
            is_new &= ~np.isin(retries.clients, first_attempts.clients)
        self._out.tracer.mark(RETRY_ADMITTED, retries.where(is_new).encode())

    def _admit_one(self, request: RequestBatch) -> RequestBatch:
        """Admit a single request unless it is pending or outdated. This is faster than arrays."""
        client, sequence = request.only
        self._client_actor_of[client] = self._arrived[0][0]
        last_admitted = self._sequence_of[client]
        if sequence <= last_admitted:
            return EMPTY
        self.pending += not last_admitted
        self._sequence_of[client] = sequence
        return request

    def _client_actors_of_arrived(self) -> NDArray[np.int16] | int:
        """Return the client actor of each arrived request, or one number if all have the same."""
        first_actor = self._arrived[0][0]
        if all(client_actor == first_actor for client_actor, _ in self._arrived):
            return first_actor
        counts = [RequestBatch.header(message.requests)[0] for _, message in self._arrived]
        return np.repeat(
            np.array([client_actor for client_actor, _ in self._arrived], np.int16), counts
        )

    def select_pending(self, requests: RequestBatch) -> RequestBatch:
        """Return the admitted requests that are still pending."""
        if requests.count == 1:
            client, sequence = requests.only
            return requests if self._sequence_of[client] == sequence else EMPTY
        return requests.where(self._sequences[requests.clients] == requests.sequences)

    def send_replies(self, replies: RequestBatch) -> None:
        """Send the replies to requests that are pending here."""
        if self.pending:
            self.answer(self._take_pending(replies))
            self._throttle()

    def release(self, replies: RequestBatch) -> None:
        """Forget requests that are pending here, because another host answers them."""
        if self.pending:
            self._take_pending(replies)
            self._throttle()

    def answer(self, replies: RequestBatch) -> None:
        """Send replies to all requests, including requests admitted by another host."""
        self._answered += replies.count
        if replies.count == 1:
            client_actor, frame = self._client_actor_of[replies.clients.item()], replies.encode()
            self._out.tracer.mark(REPLIED, frame)
            self._out.send(_CLIENT_ACTORS[client_actor], Replies(frame))
            return
        for client_actor, rows in self._group_by_client_actor(replies):
            self._send(client_actor, rows)

    def _take_pending(self, replies: RequestBatch) -> RequestBatch:
        """Return the replies to pending requests.

        These requests are then no longer pending, and neither are older ones of the same clients,
        which another host has answered.
        """
        if replies.count == 1:
            client, sequence = replies.only
            last_admitted = self._sequence_of[client]
            if 0 < last_admitted <= sequence:
                self._sequence_of[client] = 0
                self.pending -= 1
            return replies if last_admitted == sequence else EMPTY
        admitted = self._sequences[replies.clients]
        ended = replies.clients[(admitted > 0) & (admitted <= replies.sequences)]
        self._sequences[ended] = 0
        self.pending -= len(ended)
        return replies.where(admitted == replies.sequences)

    def _group_by_client_actor(self, replies: RequestBatch) -> Iterator[tuple[int, RequestBatch]]:
        if not replies.count:
            return
        client_actors = self.client_actors[replies.clients]
        first_actor = int(client_actors[0])
        if (client_actors == first_actor).all():
            yield first_actor, replies
            return
        # A modelled host sends replies in pieces of a fixed size. Split by piece first, so that the
        # order of the replies does not depend on how clients are spread over client actors.
        for start in range(0, replies.count, self._rows_per_piece):
            piece = replies.slice(start, min(start + self._rows_per_piece, replies.count))
            actors_of_piece = client_actors[start : start + self._rows_per_piece]
            for client_actor in np.unique(actors_of_piece).tolist():
                yield client_actor, piece.where(actors_of_piece == client_actor)

    def _send(self, client_actor: int, replies: RequestBatch) -> None:
        frames = [*replies.encode_chunks(self._rows_per_frame)]
        self._out.tracer.mark(REPLIED, frames[0] if len(frames) == 1 else replies.encode_ids())
        for frame in frames:
            self._out.send(_CLIENT_ACTORS[client_actor], Replies(frame))

    def counts(self) -> dict[str, float]:
        """Return the numbers of admitted requests and sent replies."""
        return {"requests_in": self._admitted, "replies_out": self._answered}

    def redirect(self, leader: int) -> None:
        """Redirect all clients with pending requests to the leader, and drop these requests."""
        if not self._arrived and not self.pending:
            return
        client_actors = {client_actor for client_actor, _ in self._arrived}
        waiting = np.flatnonzero(self._sequences)
        client_actors.update(np.unique(self.client_actors[waiting]).tolist())
        self._arrived.clear()
        self._sequences[waiting] = 0
        self.pending = 0
        for client_actor in sorted(client_actors):
            self._out.send(_CLIENT_ACTORS[client_actor], Redirect(leader))
        self._throttle()

    def _throttle(self) -> None:
        """Apply backpressure to clients if too many requests are pending, or release it."""
        # Resume at half of the limit, so that not every request switches the throttle.
        limit = (self._pending_max + 1) // 2 if self._throttled else self._pending_max
        if (self.pending >= limit) != self._throttled:
            self._throttled = not self._throttled
            self._out.throttle(self._throttled)
