"""Check the contract of `transport.transport` over sockets, with correct and hostile peers."""

import asyncio
import itertools
import logging
import math
import socket
import struct
import tracemalloc
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from actors.protocols.messages import Accept, Alive, Decide, Message, Requests
from actors.protocols.types import LocalProtocolError, NodeId
from actors.transport.codec import encode
from actors.transport.framing import frame, frames
from actors.transport.handshake import HELLO_BYTES_MAX, accept
from actors.transport.transport import Transport, TransportAddress
from tests.actors.transport.peers import (
    LOOPBACK,
    LOOPS,
    SECRET,
    TIMEOUT_S,
    Peer,
    Raw,
    closing,
    hello_of,
    ping,
    run,
)

A, B, C = (NodeId("replica", number) for number in range(3))
CLIENT_ACTOR = NodeId("client_actor", 0)
CHUNK = Requests(bytes(60_000))


def test_the_socket_transport_implements_transport() -> None:
    transport: Transport = Peer(A).transport
    assert transport.queued_bytes() == 0
    assert set(transport.counts().values()) == {0}


# --- Correct peers ------------------------------------------------------------------------------


def test_messages_arrive_in_order_both_ways_with_their_sizes(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b):
            await b.dial(a)
            sent = [Requests(bytes((7 * i * i) % 3000)) for i in range(3000)]
            for start in range(0, len(sent), 13):
                assert b.send(A, *sent[start : start + 13])
                assert a.send(B, *sent[start : start + 13])
            for one, other in ((a, b), (b, a)):
                await one.recorder.until(
                    lambda one=one, other=other: len(one.recorder.messages(other.me)) == len(sent)
                )
                assert one.recorder.messages(other.me) == sent
                sizes = [size for _, _, sizes in one.recorder.reads for size in sizes]
                assert sizes == [len(encode(message)) for message in sent]

    on_loop(test)


def test_peers_on_one_machine_use_a_unix_socket_if_both_allow_it(on_loop) -> None:
    async def test() -> None:
        a = await Peer(A, transport="sockets").listen()
        b, c = Peer(B, transport="sockets"), Peer(C)
        async with closing(a, b, c):
            await b.dial(a)
            await c.dial(a)
            await ping(b, a)
            await ping(c, a)
            connections = [each.count("unix_connections") for each in (a, b, c)]
            assert connections == [1, 1, 0]

    on_loop(test)


@pytest.mark.parametrize("backlog", [4096, 1])
def test_any_number_of_peers_on_one_machine_use_unix_sockets(
    on_loop, monkeypatch: pytest.MonkeyPatch, backlog: int
) -> None:
    """Also if they connect faster than the listener accepts them."""
    monkeypatch.setattr("actors.transport.transport.BACKLOG", backlog)
    dialling = [NodeId("client_actor", number) for number in range(150)]

    async def test() -> None:
        a = Peer(A, transport="sockets")
        a.transport.peers = dialling
        await a.listen()
        peers = [Peer(each, transport="sockets") for each in dialling]
        async with closing(a, *peers):
            for each in peers:
                each.transport.dial({A: a.endpoint})
            await a.transport.wait_connected(dialling, TIMEOUT_S)
            assert a.count("unix_connections") == len(dialling)

    on_loop(test)


@pytest.mark.parametrize("asked_bytes", [50_000, 1 << 30], ids=["granted", "capped"])
def test_a_transport_reports_the_unix_buffer_that_the_kernel_grants(
    on_loop, monkeypatch: pytest.MonkeyPatch, asked_bytes: int
) -> None:
    monkeypatch.setattr("actors.transport.transport.UNIX_BUFFER_BYTES", asked_bytes)
    limit_bytes = int(Path("/proc/sys/net/core/wmem_max").read_text())

    async def test() -> None:
        a = await Peer(A, transport="sockets").listen()
        b, over_tcp = Peer(B, transport="sockets"), Peer(C)
        async with closing(a, b, over_tcp):
            await b.dial(a)
            await over_tcp.dial(a)
            sizes = [each.transport.gauges()["unix_buffer_bytes"] for each in (a, b, over_tcp)]
            assert sizes[:2] == [min(asked_bytes, limit_bytes)] * 2
            assert math.isnan(sizes[2])

    on_loop(test)


def test_peers_use_tcp_if_another_process_has_the_unix_socket(on_loop) -> None:

    async def test() -> None:
        a = await Peer(A).listen()
        b = Peer(B, transport="sockets")
        b.transport.handshake_timeout_s = 0.2
        with socket.socket(socket.AF_UNIX) as other:
            other.bind(f"\0paxoscope {a.endpoint.host}:{a.endpoint.port}")
            other.listen()
            async with closing(a, b):
                await b.dial(a)
                await ping(b, a)
                assert b.count("unix_connections") == 0

    on_loop(test)


def test_small_frames_are_delivered_together(on_loop) -> None:
    """So a node runs one step for many frames."""

    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b):
            await b.dial(a)
            sent = [Accept(0, instance) for instance in range(1000)]
            for message in sent:
                b.send(A, message)
            await a.recorder.until(lambda: len(a.recorder.messages(B)) == len(sent))
            assert a.recorder.messages(B) == sent
            assert a.count("network_frames_in") == len(sent)
            assert len(a.recorder.reads) < len(sent) / 2

    on_loop(test)


def test_messages_larger_than_any_buffer_arrive(on_loop) -> None:
    async def test() -> None:
        limit = 8 << 20
        a, b = await Peer(A, frame_bytes_max=limit).listen(), Peer(B, frame_bytes_max=limit)
        async with closing(a, b):
            await b.dial(a)
            sent = [Requests(bytes([fill]) * (limit - 9)) for fill in range(2)]
            b.send(A, sent[0], Accept(1, 1), sent[1])
            await a.recorder.until(lambda: len(a.recorder.messages(B)) == 3)
            assert a.recorder.messages(B) == [sent[0], Accept(1, 1), sent[1]]
            with pytest.raises(LocalProtocolError):
                b.send(A, Requests(bytes(limit)))
            await ping(a, b)

    on_loop(test)


def test_a_broadcast_sends_the_same_bytes_to_all_peers(on_loop) -> None:
    """A message is encoded once, not once for each receiver."""

    async def test() -> None:
        a = await Peer(A).listen()
        async with closing(a):
            raws = [await Raw.authenticated(a, peer) for peer in (B, C)]
            encoded = [encode(Decide(3, 14)), encode(CHUNK)]
            for peer in (B, C):
                assert a.transport.send(peer, encoded)
            packed = b"".join(frames(encoded, 1 << 20).chunks)
            assert [await raw.body() for raw in raws] == [packed[4:]] * 2
            for raw in raws:
                raw.close()

    on_loop(test)


def test_both_sides_count_the_same_traffic_and_separate_that_within_a_host(on_loop) -> None:
    async def test() -> None:
        replica, coordinator, other = Peer(A), Peer(NodeId("coordinator", A.number)), Peer(B)
        await replica.listen()
        async with closing(replica, coordinator, other):
            await coordinator.dial(replica)
            await other.dial(replica)
            await ping(coordinator, replica)
            other.send(A, CHUNK)
            await ping(other, replica)
            for what in ("frames", "bytes"):
                assert coordinator.count(f"local_{what}_out") == replica.count(f"local_{what}_in")
                assert other.count(f"network_{what}_out") == replica.count(f"network_{what}_in")
                assert coordinator.count(f"network_{what}_out") == 0
            assert replica.count("local_frames_in") == replica.count("local_frames_out") == 1
            assert replica.count("network_frames_in") == 2
            packed = frames([encode(CHUNK)], 1 << 20)
            assert replica.count("network_bytes_in") > packed.size_bytes

    on_loop(test)


def test_a_timeout_of_connecting_names_the_missing_peers(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b):
            await b.dial(a)
            with pytest.raises(
                TimeoutError, match="replica-1 misses client_actor-0, replica-2 after"
            ):
                await b.transport.wait_connected([A, C, CLIENT_ACTOR], 0.01)

    on_loop(test)


# --- Connections come and go --------------------------------------------------------------------


def test_a_peer_that_restarts_on_its_port_is_reconnected(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(b):
            await b.dial(a)
            await ping(a, b)
            await a.transport.close()
            await b.recorder.until(lambda: ("disconnected", A) in b.recorder.events)
            assert not b.send(A, Accept(0, 0))
            assert b.count("frames_dropped") == 1
            async with closing(restarted := await Peer(A).listen(a.endpoint.port)):
                await b.recorder.until(lambda: b.recorder.events[-1] == ("connected", A))
                await ping(b, restarted)
                assert [event for event, _ in b.recorder.events] == [
                    "connected",
                    "disconnected",
                    "connected",
                ]
                assert b.count("reconnects") == 1
                assert Accept(0, 0) not in restarted.recorder.messages(B)

    on_loop(test)


def test_a_peer_that_moved_is_dialled_at_its_new_address(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b):
            await b.dial(a)
            tasks = len(asyncio.all_tasks())
            async with closing(moved := await Peer(A).listen()):
                await b.dial(moved)
                await b.recorder.until(lambda: len(b.recorder.events) == 3)
                await ping(b, moved)
                await a.recorder.until(lambda: ("disconnected", B) in a.recorder.events)
                assert len(asyncio.all_tasks()) == tasks, "nobody dials the old place any more"

    on_loop(test)


def test_a_peer_may_be_dialled_before_it_listens(on_loop) -> None:
    async def test() -> None:
        placeholder = await Peer(A).listen()
        await placeholder.transport.close()
        b = Peer(B)
        async with closing(b):
            b.transport.dial({A: placeholder.endpoint})
            with pytest.raises(TimeoutError):
                await b.transport.wait_connected([A], 0.01)
            async with closing(a := await Peer(A).listen(placeholder.endpoint.port)):
                await b.transport.wait_connected([A], TIMEOUT_S)
                await ping(b, a)

    on_loop(test)


def test_a_second_connection_from_an_address_replaces_the_first(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b):
            first = await Raw.authenticated(a, B)
            await b.dial(a)
            await first.wait_closed()
            assert a.recorder.events == [("connected", B), ("disconnected", B), ("connected", B)]
            await ping(a, b)
            assert a.count("reconnects") == 1

    on_loop(test)


def test_closing_disconnects_both_sides(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a):
            await b.dial(a)
            await b.transport.close()
            assert b.recorder.events[-1] == ("disconnected", A)
            await a.recorder.until(lambda: a.recorder.events[-1] == ("disconnected", B))
            assert not b.send(A, Accept(0, 0))
            assert a.count("frames_rejected") == 0

    on_loop(test)


# --- Peers that send invalid data ---------------------------------------------------------------


def too_long(limit: int) -> bytes:
    return struct.pack("<I", limit + 1) + b"x"


INVALID_OPENINGS = {
    "wrong proof": hello_of(B) + frame(bytes(32)),
    "address that the run does not have": hello_of(NodeId("client_actor", 1)),
    "garbage": b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "frame too long": too_long(HELLO_BYTES_MAX),
    "empty frame": frame(b""),
    "message before the handshake": frame(b"\x91" + encode(Accept(0, 0))),
    "silence": b"",
    "half a hello": hello_of(B)[:-1],
    "half a handshake": hello_of(B),
}


@pytest.mark.parametrize("opening", INVALID_OPENINGS.values(), ids=INVALID_OPENINGS.keys())
def test_an_unauthenticated_peer_is_disconnected_without_effect_on_others(
    on_loop, caplog, opening
) -> None:
    async def test() -> None:
        a, c = await Peer(A).listen(), Peer(C)
        async with closing(a, c):
            await c.dial(a)
            # Set after C has connected, which may take longer on a busy machine.
            a.transport.handshake_timeout_s = 0.05
            stranger = await Raw.connect(a)
            stranger.writer.write(opening)
            await ping(c, a)
            await stranger.wait_closed()
            await ping(c, a)
            assert a.count("handshakes_rejected") == 1
            assert a.count("frames_rejected") == 0
            assert a.recorder.events == [("connected", C)]

    with caplog.at_level(logging.WARNING):
        on_loop(test)
    [record] = caplog.records
    assert "\n" not in record.getMessage()
    assert SECRET.decode() not in record.getMessage()


def test_an_interrupted_handshake_is_counted(on_loop) -> None:
    async def test() -> None:
        a, c = await Peer(A).listen(), Peer(C)
        async with closing(a, c):
            await c.dial(a)
            stranger = await Raw.connect(a)
            stranger.writer.write_eof()
            await stranger.wait_closed()
            assert a.count("handshakes_rejected") == 1
            await ping(c, a)

    on_loop(test)


INVALID_FRAMES = {
    "garbage": b"\x05\x00\x00\x00hello",
    "frame too long": too_long(1 << 20),
    "empty frame": frame(b""),
    "unknown message": frame(b"\x91\x92\x63\x01"),
    "second handshake": hello_of(B),
    "what the receiver refuses": frame(b"\x91" + encode(Decide(0, 0))),
}


@pytest.mark.parametrize("invalid", INVALID_FRAMES.values(), ids=INVALID_FRAMES.keys())
def test_a_peer_that_sends_invalid_data_is_disconnected_without_effect_on_others(
    on_loop, invalid
) -> None:
    async def test() -> None:
        a, c = await Peer(A).listen(), Peer(C)
        a.recorder.refused = Decide
        async with closing(a, c):
            await c.dial(a)
            raw = await Raw.authenticated(a, B)
            raw.writer.write(invalid)
            await ping(c, a)
            await raw.wait_closed()
            await ping(c, a)
            assert a.count("frames_rejected") == 1
            assert a.count("handshakes_rejected") == 0
            assert a.recorder.messages(B) == []
            assert a.recorder.events == [("connected", C), ("connected", B), ("disconnected", B)]

    on_loop(test)


def test_a_connection_cut_in_the_middle_of_a_frame_is_counted(on_loop) -> None:
    async def test() -> None:
        a, c = await Peer(A).listen(), Peer(C)
        async with closing(a, c):
            await c.dial(a)
            raw = await Raw.authenticated(a, B)
            whole = frame(b"\x91" + encode(Accept(0, 1)))
            raw.writer.write(whole + whole[:-1])
            raw.writer.write_eof()
            await raw.wait_closed()
            assert a.count("frames_rejected") == 1
            assert a.recorder.messages(B) == [Accept(0, 1)]
            await ping(c, a)

    on_loop(test)


def answered_as(who: NodeId, secret: bytes) -> Callable[[bytes, TransportAddress], bytes]:
    def answered(hello: bytes, at: TransportAddress) -> bytes:
        side = accept(at.listener(who), secret, [B])
        next(side)
        return frame(side.send(hello))

    return answered


ANSWERS: dict[str, Callable[[bytes, TransportAddress], bytes]] = {
    "other address": answered_as(C, SECRET),
    "wrong secret": answered_as(CLIENT_ACTOR, b"wrong"),
    "passed on from elsewhere": lambda hello, _: answered_as(CLIENT_ACTOR, SECRET)(
        hello, TransportAddress(LOOPBACK, 1)
    ),
    "sent back": lambda hello, _: frame(hello),
    "garbage": lambda *_: b"garbage",
    "frame too long": lambda *_: too_long(1 << 20),
}


@pytest.mark.parametrize("answered", ANSWERS.values(), ids=ANSWERS.keys())
def test_a_dialled_impostor_is_rejected(on_loop, answered) -> None:
    async def test() -> None:
        tried_twice = asyncio.Event()
        connections = []

        async def impostor(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            raw = Raw(reader, writer)
            writer.write(answered(await raw.body(), endpoint))
            assert await reader.read() == b"", "no proof is sent"
            raw.close()
            connections.append(raw)
            if len(connections) == 2:
                tried_twice.set()

        server = await asyncio.start_server(impostor, LOOPBACK, 0)
        endpoint = TransportAddress(LOOPBACK, server.sockets[0].getsockname()[1])
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b), server:
            await b.dial(a)
            b.transport.dial({CLIENT_ACTOR: endpoint})
            await tried_twice.wait()
            await ping(b, a)
            assert b.count("handshakes_rejected") >= 2
            assert b.recorder.events == [("connected", A)]

    on_loop(test)


def test_an_impostor_that_dials_does_not_replace_a_peer(on_loop) -> None:
    async def test() -> None:
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b):
            await b.dial(a)
            raw = await Raw.connect(a)
            raw.writer.write(hello_of(B))
            raw.writer.write(frame((await raw.body())[-32:]))  # The listener's own proof.
            await raw.wait_closed()
            await ping(b, a)
            assert a.recorder.events == [("connected", B)]
            assert a.count("handshakes_rejected") == 1

    on_loop(test)


def test_a_process_on_the_port_of_a_peer_receives_no_proof(on_loop) -> None:
    async def test() -> None:
        received: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()

        async def impostor(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            if not received.done():
                received.set_result(await reader.read(1 << 16))
            writer.close()

        server = await asyncio.start_server(impostor, LOOPBACK, 0)
        a, b = await Peer(A).listen(), Peer(B)
        async with closing(a, b), server:
            b.transport.dial({A: TransportAddress(LOOPBACK, server.sockets[0].getsockname()[1])})
            assert SECRET not in await received
            raw = await Raw.connect(a)
            raw.writer.write(await received)
            raw.writer.write_eof()
            await raw.wait_closed()
            assert a.recorder.events == []

    on_loop(test)


@pytest.mark.system
@settings(max_examples=25)
@given(st.sampled_from(sorted(LOOPS)), st.lists(st.tuples(st.booleans(), st.binary(max_size=300))))
def test_random_bytes_do_not_disturb_a_listener(
    loop: str, attacks: list[tuple[bool, bytes]]
) -> None:
    """Random bytes arrive before or after a valid handshake."""

    async def test() -> None:
        a, c = await Peer(A).listen(), Peer(C)
        async with closing(a, c):
            await c.dial(a)
            for is_authenticated, garbage in attacks:
                raw = await (Raw.authenticated(a, B) if is_authenticated else Raw.connect(a))
                raw.writer.write(garbage)
                raw.writer.write_eof()
                await raw.wait_closed()
                await ping(c, a)
            assert a.count("handshakes_rejected") == sum(not each for each, _ in attacks)
            assert ("disconnected", C) not in a.recorder.events

    run(loop, test())


# --- Slow peers and throttling ------------------------------------------------------------------


def test_frames_for_a_slow_peer_are_dropped_when_its_queue_is_full(on_loop) -> None:
    async def test() -> None:
        limit = 1 << 20
        a, c = await Peer(A, queue_bytes_max=limit).listen(), Peer(C)
        async with closing(a, c):
            await c.dial(a)
            raw = await Raw.authenticated(a, B)
            raw.writer.transport.pause_reading()
            while a.send(B, CHUNK):
                await ping(c, a)
            assert [a.send(B, CHUNK) for _ in range(100)] == [False] * 100
            assert a.count("frames_dropped") == 101
            assert limit < a.transport.queued_bytes() <= limit + len(encode(CHUNK)) + 5
            await ping(c, a)
            raw.writer.transport.resume_reading()
            for _ in range(int(a.count("network_frames_out") - c.count("network_frames_in"))):
                assert await raw.body() == b"\x91" + encode(CHUNK)
            assert a.send(B, Accept(0, 0))
            assert await raw.body() == b"\x91" + encode(Accept(0, 0))
            raw.close()

    on_loop(test)


@pytest.mark.parametrize("sizes", [(20,), (20, 20, 5000)], ids=["small", "mixed"])
def test_a_stalled_peer_takes_at_most_twice_its_queue_in_memory(on_loop, sizes) -> None:
    limit = 1 << 17

    async def test() -> None:
        a = Peer(CLIENT_ACTOR, transport="sockets", queue_bytes_max=limit)
        stalled = Peer(B, transport="sockets")
        async with closing(a, stalled):
            await a.dial(await stalled.listen())
            stalled.transport.throttle(True)
            while not a.transport.queued_bytes():  # The kernel's buffer fills first.
                a.send(B, Requests(bytes(1000)))
            tracemalloc.start()
            try:
                for size in itertools.cycle(sizes):
                    if not a.send(B, Requests(bytes(size))):
                        break
                    await asyncio.sleep(0)  # uvloop submits its writes once per iteration.
                _, peak_bytes = tracemalloc.get_traced_memory()
            finally:
                tracemalloc.stop()
            assert limit < a.transport.queued_bytes()
            assert peak_bytes <= 2 * limit

    on_loop(test)


@pytest.mark.parametrize("transport", ["sockets", "tcp"])
def test_small_and_large_messages_keep_their_order_through_a_stall(on_loop, transport) -> None:
    """Later messages are sent while the queue drains."""
    sizes = [*[20] * 30, 5000, *[3000] * 100, 300_000] * 25
    sent = [Requests(bytes([number % 256]) * size) for number, size in enumerate(sizes)]

    async def test() -> None:
        a, stalled = (Peer(me, transport=transport) for me in (CLIENT_ACTOR, B))
        async with closing(a, stalled):
            await a.dial(await stalled.listen())
            stalled.transport.throttle(True)
            assert all(a.send(B, message) for message in sent)
            assert a.transport.queued_bytes() > 0
            stalled.transport.throttle(False)
            for message in sent[:200]:
                assert a.send(B, message)
                await asyncio.sleep(0)
            await stalled.recorder.until(lambda: len(stalled.recorder.messages(a.me)) > len(sent))
            await ping(a, stalled)
            assert stalled.recorder.messages(a.me)[:-1] == sent + sent[:200]
            assert a.transport.queued_bytes() == 0

    on_loop(test)


def test_the_queue_of_a_stalled_peer_ends_with_its_connection(on_loop) -> None:
    async def test() -> None:
        a, stalled = Peer(CLIENT_ACTOR, queue_bytes_max=1 << 20), Peer(B)
        async with closing(a, stalled):
            await a.dial(await stalled.listen())
            stalled.transport.throttle(True)
            while a.send(B, CHUNK):
                pass
            await stalled.transport.close()
            await a.recorder.until(lambda: ("disconnected", B) in a.recorder.events)
            assert a.transport.queued_bytes() == 0

    on_loop(test)


@pytest.mark.parametrize("connects", ["before", "later"])
def test_throttling_stops_reading_only_from_client_actors_and_loses_nothing(
    on_loop, connects
) -> None:
    async def test() -> None:
        a, c, client_actor = await Peer(A).listen(), Peer(C), Peer(CLIENT_ACTOR)
        async with closing(a, c, client_actor):
            await c.dial(a)
            if connects == "before":
                await client_actor.dial(a)
            a.transport.throttle(True)
            if connects == "later":
                await client_actor.dial(a)
            sent: list[Message] = [Requests(bytes([i % 256]) * 60_000) for i in range(500)]
            assert all(client_actor.send(A, message) for message in sent)
            for _ in range(50):
                await ping(c, a)
            assert a.recorder.messages(CLIENT_ACTOR) == []
            assert client_actor.transport.queued_bytes() > 0
            assert a.send(CLIENT_ACTOR, Alive(0, 0, 0))
            await client_actor.recorder.until(
                lambda: client_actor.recorder.messages(A) == [Alive(0, 0, 0)]
            )
            a.transport.throttle(False)
            await a.recorder.until(lambda: len(a.recorder.messages(CLIENT_ACTOR)) == len(sent))
            assert a.recorder.messages(CLIENT_ACTOR) == sent

    on_loop(test)


@pytest.mark.parametrize("transport", ["sockets", "tcp"])
def test_a_stalled_peer_gets_the_bytes_that_the_others_got(on_loop, transport) -> None:
    """Its queue outlives many later writes, and each received message many later reads."""
    sent = [Requests(bytes([number]) * 200_000) for number in range(100)]

    async def test() -> None:
        a, quick, stalled = (Peer(me, transport=transport) for me in (CLIENT_ACTOR, B, C))
        async with closing(a, quick, stalled):
            await a.dial(await quick.listen(), await stalled.listen())
            stalled.transport.throttle(True)
            for encoded in map(encode, sent):
                assert all(a.transport.send(peer, [encoded]) for peer in (B, C))
            await quick.recorder.until(lambda: len(quick.recorder.messages(a.me)) == len(sent))
            assert a.transport.queued_bytes() > 0
            stalled.transport.throttle(False)
            await stalled.recorder.until(lambda: len(stalled.recorder.messages(a.me)) == len(sent))
            for peer in (quick, stalled):
                assert peer.recorder.messages(a.me) == sent
                assert {type(each.requests) for each in peer.recorder.messages(a.me)} == {bytes}

    on_loop(test)
