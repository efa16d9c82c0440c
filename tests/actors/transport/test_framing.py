import itertools
import struct
from collections.abc import Iterable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from actors.protocols.types import LocalProtocolError, RemoteProtocolError
from actors.transport.framing import READ_BYTES, FrameReader, frame, frames

LIMIT = 1000


def feed(reader: FrameReader, chunk: bytes) -> list[bytes]:
    """Pass a chunk of the stream to a reader, as a socket does. Return the completed bodies."""
    bodies = []
    while chunk:
        room = reader.writable_buffer()
        count = min(len(room), len(chunk))
        room[:count] = chunk[:count]
        reader.advance(count)
        chunk = chunk[count:]
        bodies += [bytes(body) for body in reader.take_frames()]
    return bodies


def cut(stream: bytes, places: Iterable[int]) -> list[bytes]:
    """Cut a stream at these places, modulo its length."""
    ends = [0, *sorted(place % (len(stream) + 1) for place in places), len(stream)]
    return [stream[start:stop] for start, stop in itertools.pairwise(ends)]


@given(st.lists(st.binary(max_size=LIMIT), max_size=20), st.lists(st.integers(0), max_size=20))
def test_any_chunking_of_a_stream_gives_the_same_bodies(bodies: list[bytes], places: list[int]):
    reader = FrameReader(LIMIT)
    stream = b"".join(frame(body) for body in bodies)
    assert [body for chunk in cut(stream, places) for body in feed(reader, chunk)] == bodies
    assert not reader.is_mid_frame


def test_frames_may_arrive_one_byte_at_a_time() -> None:
    reader = FrameReader(LIMIT)
    stream = frame(b"first") + frame(b"") + frame(b"third")
    arrived = [body for place in range(len(stream)) for body in feed(reader, stream[place:][:1])]
    assert arrived == [b"first", b"", b"third"]


@pytest.mark.parametrize("size", [READ_BYTES - 1, READ_BYTES, READ_BYTES + 1, 5 * READ_BYTES])
def test_the_buffer_grows_for_large_frames(size: int) -> None:
    reader = FrameReader(10 * READ_BYTES)
    bodies = [bytes([fill]) * size for fill in range(3)]
    assert feed(reader, b"".join(frame(body) for body in bodies)) == bodies


def test_a_frame_may_have_the_maximum_size_but_no_more() -> None:
    assert feed(FrameReader(LIMIT), frame(bytes(LIMIT))) == [bytes(LIMIT)]
    with pytest.raises(RemoteProtocolError):
        feed(FrameReader(LIMIT), frame(bytes(LIMIT + 1)))


def test_a_too_large_frame_is_refused_before_its_body_arrives() -> None:
    """A peer cannot make a reader allocate more than its limit."""
    reader = FrameReader(LIMIT)
    with pytest.raises(RemoteProtocolError):
        feed(reader, struct.pack("<I", 0xFFFF_FFFF))
    assert len(FrameReader(LIMIT).writable_buffer()) <= LIMIT + 4


def test_a_raised_limit_applies_to_bytes_that_were_read_before() -> None:
    """The frame after a handshake may be large, and its beginning may arrive with the handshake."""
    reader = FrameReader(8)
    stream = frame(b"hello") + frame(bytes(LIMIT))
    room = reader.writable_buffer()
    room[:] = stream[: len(room)]
    reader.advance(len(room))
    assert next(reader.take_frames()) == b"hello"
    reader.frame_bytes_max = LIMIT
    assert list(reader.take_frames()) == []
    assert reader.is_mid_frame
    assert feed(reader, stream[len(room) :]) == [bytes(LIMIT)]


@given(st.lists(st.binary(min_size=1, max_size=500), max_size=30))
def test_packing_keeps_the_order_of_bytes_and_the_size_limit(encoded: list[bytes]):
    reader = FrameReader(LIMIT)
    packed = frames(encoded, LIMIT)
    bodies = [body for each in packed.chunks for body in feed(reader, each)]
    assert (packed.count, packed.size_bytes) == (len(bodies), sum(map(len, packed.chunks)))
    payloads = [body[1 if body[0] < 0xDC else 3 :] for body in bodies]
    assert b"".join(payloads) == b"".join(encoded)


def test_no_messages_make_no_frame() -> None:
    assert frames([], LIMIT).chunks == []


def test_a_message_too_large_for_a_frame_is_a_local_protocol_error() -> None:
    assert frames([bytes(LIMIT - 1)], LIMIT).count == 1
    with pytest.raises(LocalProtocolError):
        frames([bytes(LIMIT)], LIMIT)
