import tracemalloc
from dataclasses import make_dataclass
from typing import Annotated, Any, Literal, NamedTuple, TypedDict

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.messages import Accept, CatchUpResponse, InGroup, Message, Requests
from actors.protocols.types import LocalProtocolError, RemoteProtocolError
from actors.transport.codec import FrameDecoder, encode
from actors.transport.framing import frames
from tests.actors.transport.strategies import MESSAGE_TYPES, OWN_MESSAGES, messages, struct

FRAME_BYTES_MAX = 1 << 20
DECODER = FrameDecoder(OWN_MESSAGES)


def body_of(encoded: list[bytes]) -> bytes:
    frame = b"".join(frames(encoded, FRAME_BYTES_MAX).chunks)
    return frame[4:]


@pytest.mark.parametrize("kind", MESSAGE_TYPES)
@given(data=st.data())
@pytest.mark.sampled(every=3, first=2)
def test_every_message_type_survives_the_round_trip(kind: type, data: st.DataObject) -> None:
    message = data.draw(struct(kind))
    assert DECODER.decode(body_of([encode(message)])) == ([message], [len(encode(message))])


@given(st.lists(messages, min_size=1, max_size=40))
def test_messages_that_share_a_frame_keep_their_order_and_sizes(sent: list[Message]) -> None:
    encoded = [encode(message) for message in sent]
    assert DECODER.decode(body_of(encoded)) == (sent, [len(each) for each in encoded])


def test_the_number_of_messages_is_encoded_as_a_msgpack_array_header() -> None:
    """The header has three forms: for up to 15 elements, for up to 65,535, and for more."""
    for count in (1, 15, 16, 65_535, 65_536):
        decoded, sizes = DECODER.decode(body_of([encode(Accept(1, 2))] * count))
        assert decoded == [Accept(1, 2)] * count
        assert sizes == [len(encode(Accept(1, 2)))] * count


def test_decoded_messages_do_not_refer_to_the_read_buffer() -> None:
    buffer = bytearray(body_of([encode(Requests(b"abc")), encode(CatchUpResponse(7, 0, [b"d"]))]))
    decoded, _ = DECODER.decode(memoryview(buffer))
    buffer[:] = bytes(len(buffer))
    assert decoded == [Requests(b"abc"), CatchUpResponse(7, 0, [b"d"])]


class Tree(msgspec.Struct):
    children: list[Tree]
    leaf: memoryview


class Pair(NamedTuple):
    number: int
    view: memoryview


class Keyed(TypedDict):
    view: memoryview


VIEW = memoryview(b"payload")
Record = make_dataclass("Record", [("view", memoryview)])
FIELDS = {
    "memoryview": (memoryview, VIEW),
    "Raw": (msgspec.Raw, msgspec.Raw(msgspec.msgpack.encode("payload"))),
    "optional": (memoryview | None, VIEW),
    "annotated": (Annotated[memoryview, msgspec.Meta(description="a view")], VIEW),
    "list": (list[memoryview], [VIEW]),
    "tuple": (tuple[int, memoryview], (1, VIEW)),
    "dict": (dict[int, memoryview], {1: VIEW}),
    "named tuple": (Pair, Pair(1, VIEW)),
    "typed dict": (Keyed, {"view": VIEW}),
    "dataclass": (Record, Record(VIEW)),
    "recursive struct": (Tree, Tree([Tree([], VIEW)], VIEW)),
    "mixed literal": (tuple[Literal[1, "all"], memoryview], ("all", VIEW)),
    "bytearray": (bytearray, bytearray(VIEW)),
    "extension": (msgspec.msgpack.Ext, msgspec.msgpack.Ext(1, b"payload")),
    "any": (Any, [b"payload", msgspec.msgpack.Ext(1, b"payload")]),
}


@pytest.mark.parametrize(("field_type", "value"), FIELDS.values(), ids=FIELDS)
def test_a_decoded_message_outlives_the_read_buffer_whatever_its_fields(
    field_type: Any, value: Any
) -> None:
    kind = msgspec.defstruct("Own", [("field", field_type)], bases=(Message,), tag=90)
    decoder, message = FrameDecoder([kind]), kind(value)
    for sent in ([message], [message, Accept(1, 2), message], [InGroup(1, message)]):
        encoded = [encode(each) for each in sent]
        buffer = bytearray(body_of(encoded))
        decoded, sizes = decoder.decode(memoryview(buffer))
        buffer[:] = bytes(len(buffer))
        assert [encode(each) for each in decoded] == encoded
        assert sizes == [len(each) for each in encoded]


def test_messages_without_views_are_decoded_without_copying_their_frame() -> None:
    body = memoryview(body_of([encode(Requests(bytes(500_000)))]))
    tracemalloc.start()
    try:
        DECODER.decode(body)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 2 * len(body)


def test_a_message_that_hosts_cannot_decode_is_not_sent() -> None:
    class Unlisted(Message, frozen=True, tag=98):
        pass

    with pytest.raises(LocalProtocolError, match="add Unlisted to the `messages` of the PROTOCOL"):
        DECODER.check(Unlisted())


WRONG_BODIES = {
    "empty": b"",
    "no array": msgspec.msgpack.encode({"view": 1}),
    "no message": msgspec.msgpack.encode([1]),
    "unknown tag": msgspec.msgpack.encode([[99, 1, 2]]),
    "missing field": msgspec.msgpack.encode([[4, 1]]),
    "text for a number": msgspec.msgpack.encode([[4, "1", 2]]),
    "fraction for a number": msgspec.msgpack.encode([[4, 1.0, 2]]),
    "text for bytes": msgspec.msgpack.encode([[10, "abc"]]),
    "wrong second message": msgspec.msgpack.encode([[4, 1, 2], [4, None, 2]]),
    "more messages than bytes": b"\xdd\xff\xff\xff\xff",
    "bytes after the array": msgspec.msgpack.encode([[4, 1, 2]]) + b"\x00",
    "nesting without end": b"\x92" + b"\x91" * 100_000,
    "pickle": b"\x80\x04N.",
}


@pytest.mark.parametrize("body", WRONG_BODIES.values(), ids=WRONG_BODIES.keys())
def test_a_malformed_body_is_a_remote_protocol_error(body: bytes) -> None:
    with pytest.raises(RemoteProtocolError):
        DECODER.decode(body)


@given(st.binary(max_size=200))
def test_random_bodies_are_decoded_or_raise_a_remote_protocol_error(body: bytes) -> None:
    try:
        decoded, sizes = DECODER.decode(body)
    except RemoteProtocolError:
        return
    assert len(decoded) == len(sizes)
    assert sum(sizes) < len(body)
