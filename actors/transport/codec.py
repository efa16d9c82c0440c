"""Encodes messages as msgpack, and checks their types when it decodes them.

A frame is encoded as an array of its messages. If the hosts run several groups, each message is
wrapped in an `InGroup`.
"""

from collections.abc import Sequence
from functools import cache, reduce
from operator import or_
from typing import Any

import msgspec
from msgspec import inspect

from actors.protocols.messages import (
    RAFT_MESSAGES,
    SHARED_MESSAGES,
    AppendEntries,
    Heartbeats,
    InGroup,
    Message,
    ReadMark,
    kind_of,
)
from actors.protocols.types import LocalProtocolError, NodeId, RemoteProtocolError

ARRAY_OF_ONE = 0x91
"""How msgpack begins an array of one element, and so the body of a frame with one message."""

_encoder = msgspec.msgpack.Encoder()
_array_splitter = msgspec.msgpack.Decoder(list[msgspec.Raw])

# Pyodide ships msgspec 0.20, which on Python 3.14 gives decoded named tuples the hash 0. The
# messages of a user's protocol may contain addresses, and these are keys of dictionaries.
if hash(msgspec.msgpack.decode(_encoder.encode(("replica", 0)), type=NodeId)) == 0:
    NodeId.__hash__ = lambda self: hash((*self,))  # type: ignore[method-assign] # See above.


def encode(message: Message) -> bytes:
    """Encode a message once for all its receivers."""
    return _encoder.encode(message)


class FrameDecoder:
    """Decodes the messages that all protocols share, and those of one protocol, also in groups."""

    def __init__(self, messages: Sequence[type[Message]] = ()) -> None:
        raft_kinds = RAFT_MESSAGES if AppendEntries in messages else ()
        kinds = (*SHARED_MESSAGES, *messages, *raft_kinds)
        self._kinds = frozenset((*kinds, Heartbeats))
        self._has_views = any(map(_has_views, kinds))
        ungrouped: Any = reduce(or_, kinds)  # The union of these types.
        any_message: Any = ungrouped | InGroup[ungrouped] | Heartbeats | ReadMark
        self._frame_of_one: msgspec.msgpack.Decoder[list[Message]] = msgspec.msgpack.Decoder(
            list[any_message]
        )
        self._message: msgspec.msgpack.Decoder[Message] = msgspec.msgpack.Decoder(any_message)

    def check(self, message: Message) -> None:
        """Raise LocalProtocolError if hosts cannot decode a message."""
        if type(message) not in self._kinds and kind_of(message) not in self._kinds:
            name = kind_of(message).__name__
            raise LocalProtocolError(f"add {name} to the `messages` of the PROTOCOL that sends it")

    def decode(self, body: bytes | memoryview) -> tuple[list[Message], list[int]]:
        """Return copies of the messages in a frame, and their bytes; raise RemoteProtocolError."""
        if self._has_views:
            body = bytes(body)  # The caller may reuse its buffer.
        try:
            # Most small frames hold one message. Decoding it directly halves the cost.
            if len(body) > 0 and body[0] == ARRAY_OF_ONE:
                return self._frame_of_one.decode(body), [len(body) - 1]
            raw_messages = _array_splitter.decode(body)
            messages = [self._message.decode(raw) for raw in raw_messages]
            return messages, [len(raw) for raw in raw_messages]
        except (msgspec.DecodeError, RecursionError) as error:  # Deeply nested garbage recurses.
            raise RemoteProtocolError(f"frame of {len(body)} bytes: {error}") from error


@cache
def _has_views(kind: type[Message]) -> bool:
    """Return whether msgspec may decode any part of a message as a view of its input."""
    try:
        unvisited: list[object] = [inspect.type_info(kind)]
    except TypeError:  # msgspec 0.21 decodes `Literal[1, "a"]`, but cannot inspect it.
        return True
    visited: set[int] = set()  # Types may be recursive.
    while unvisited:
        part = unvisited.pop()
        if isinstance(part, inspect.MemoryViewType | inspect.RawType):
            return True
        if isinstance(part, tuple):
            unvisited += part
        elif isinstance(part, inspect.Type | inspect.Field) and id(part) not in visited:
            visited.add(id(part))
            unvisited += msgspec.structs.astuple(part)
    return False
