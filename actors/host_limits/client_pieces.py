"""Groups the traffic of clients into *pieces*, the units in which a modelled host handles it.

Ideally each request would pass the network interface and the CPU by itself, as if each client had
its own connection, but that is too slow to compute. The messages that really arrive are not a good
unit either. A client actor sends the requests of many clients in one message. Those clients would
always be answered together, and a result would depend on the number of client actors.

So the model chooses its own unit. A piece has at most `Config.requests_per_piece` requests, which
is a fixed share of all clients. Only clients in the same piece are answered in step, and their
number does not depend on the client actors. Replies are treated like requests.

- A *message* carries requests of one client actor, at most as many as fit a piece.
- A *piece* is messages that are ready at the same time, of any client actors. It passes the network
  interface and the CPU as a whole, and the receiving process reads it as a whole.
- A *part* is those messages of a piece that one call of `Pieces.add` has contributed.

A piece goes from `Pieces.add` to the callback `carry`, which belongs to `ActorLimits` and reserves
the host's resources. `ActorLimits` then calls `finish`, which calls `passed` of each part.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from actors.host_limits.client_queue import Timer
from actors.protocols.config import Config
from actors.protocols.messages import InGroup, Message, Reads, Replies, Requests
from actors.protocols.request_batch import HEADER_BYTES, RequestBatch
from actors.transport.framing import FRAME_BYTES_MIN

Passed = Callable[[slice, float, bool], None]
"""Called when messages have passed a host.

It gets their positions, the time at which they have passed, and whether they end their piece.
"""


class Part(NamedTuple):
    """Consecutive messages between a host and one client actor."""

    messages: slice
    requests: int
    """How many requests, or replies, the messages carry."""
    size: float
    """The `modelled_bytes` of the messages."""
    passed: Passed
    """The callback that was given to `Pieces.add` with the messages."""


def modelled_bytes(message: Message, size: int, frame_requests_max: int) -> tuple[int, float]:
    """Return the number of requests in a message of `size` bytes, and the bytes that it costs.

    On the wire, a message is a frame with one row of bytes for each request, and headers, which are
    its *framing*. Each request pays for its row, and for its share of the framing of a full frame.
    So its cost does not depend on how many requests happen to share its message.

    A full frame has `frame_requests_max` requests. This is the setting `requests_per_frame_max`,
    which affects only the bytes here, not the piece size. With 0, frames have no limit, so the
    share of a request is 0 and framing is free.
    """
    if type(message) is InGroup:  # An envelope that names one of several logs on the same hosts.
        message = message.message
    if type(message) is Replies:
        batch = message.replies
    elif isinstance(message, Requests | Reads):
        batch = message.requests
    else:  # A message without requests, such as a redirect, pays for a whole frame.
        return 0, size + FRAME_BYTES_MIN
    requests, _ = RequestBatch.header(batch)
    rows_bytes = len(batch) - HEADER_BYTES
    framing_bytes = size + FRAME_BYTES_MIN - rows_bytes
    share_of_frame = requests / frame_requests_max if frame_requests_max else 0.0
    return requests, rows_bytes + share_of_frame * framing_bytes


class Pieces:
    """Groups the messages that are ready at one moment into pieces.

    It calls `carry` with that time and each piece, which is a list of `Part`s. `carry` must ensure
    that `finish` is called for the piece, once the time at which it passes the host is known.
    """

    def __init__(
        self, config: Config, timer: Timer, carry: Callable[[float, list[Part]], None]
    ) -> None:
        self._requests_max = config.requests_per_piece
        self._frame_requests_max = config.requests_per_frame_max
        self._timer = timer
        self._carry = carry
        self._pieces: list[list[Part]] = []
        self._last_piece_requests = 0

    def add(
        self, now: float, messages: Sequence[Message], sizes: Sequence[int], passed: Passed
    ) -> None:
        """Add messages of these sizes, and call `passed` once they have passed the host.

        The pieces are carried after all other events that are due, which may add more messages.
        """
        costs = [
            modelled_bytes(message, size, self._frame_requests_max)
            for message, size in zip(messages, sizes, strict=True)
        ]
        if not self._pieces:  # These are the first messages of this moment.
            self._pieces = [[]]
            self._last_piece_requests = 0
            self._timer.call_at(now, partial(self._carry_all, now))
        # The part that is being collected: its first message, its requests and its bytes.
        first = 0
        part_requests = 0
        part_bytes = 0.0
        for position, (requests, size) in enumerate(costs):
            filled = self._last_piece_requests
            if filled and filled + requests > self._requests_max:  # Begin a new piece.
                if position:  # The messages before this one stay in the old piece.
                    part = Part(slice(first, position), part_requests, part_bytes, passed)
                    self._pieces[-1].append(part)
                self._pieces.append([])
                self._last_piece_requests = 0
                first = position
                part_requests = 0
                part_bytes = 0.0
            self._last_piece_requests += requests
            part_requests += requests
            part_bytes += size
        self._pieces[-1].append(Part(slice(first, None), part_requests, part_bytes, passed))

    def _carry_all(self, ready_at: float) -> None:
        pieces, self._pieces = self._pieces, []
        for piece in pieces:
            self._carry(ready_at, piece)


def finish(piece: Sequence[Part], at: float) -> None:
    """Notify all parts of a piece that it has passed at this time."""
    for part in piece:
        part.passed(part.messages, at, part is piece[-1])
